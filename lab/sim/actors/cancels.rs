//! What becomes of a broker's cancels, in both worlds.

use rialto_client::broker::{Sent, SettledBy};
use std::collections::BTreeSet;

/// Counts the cancels that the exchange has not applied.
#[derive(Default)]
pub(crate) struct Cancels {
    /// Their client sequences.
    unsettled: BTreeSet<u64>,
    pub lost: u64,
}

impl Cancels {
    /// The library has taken a cancel, or (`None`) has refused it.
    pub(crate) fn sent(&mut self, cancel: Option<Sent>) {
        self.unsettled.extend(cancel.map(|cancel| cancel.sequence));
    }

    /// Any message of the broker is settled.
    pub(crate) fn settle(&mut self, sequence: u64, by: SettledBy) {
        self.lost += u64::from(self.unsettled.remove(&sequence) && by == SettledBy::NotApplied);
    }
}
