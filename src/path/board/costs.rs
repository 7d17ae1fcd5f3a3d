//! Costs: what the firms' messages put on the feed.
//!
//! The gateway's meter writes them as it reads the event log, and ingress reads them.

use rialto_base::types::SessionSlot;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};

/// The public messages of the committed events.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct PublicMessages {
    /// The feed number of the last one.
    pub(crate) last: u64,
    /// How many of them were not the first one of a session's message. Only differences count.
    pub(crate) extra: u64,
}

/// See the module's head. Every method panics for a slot outside the table.
#[derive(Debug)]
#[repr(align(64))]
pub(crate) struct Costs {
    last: AtomicU64,
    extra: AtomicU64,
    /// An `f32` for each firm, in the place of its first session.
    firms: Box<[AtomicU32]>,
}

impl Costs {
    pub(super) fn new(sessions: usize) -> Costs {
        let firms = (0..sessions).map(|_| AtomicU32::new(1f32.to_bits())).collect();
        Costs { last: AtomicU64::new(0), extra: AtomicU64::new(0), firms }
    }

    /// `last` covers all messages that `extra` counts.
    pub(crate) fn public_messages(&self) -> PublicMessages {
        let extra = self.extra.load(Ordering::Acquire);
        PublicMessages { last: self.last.load(Ordering::Relaxed), extra }
    }

    /// The meter only.
    pub(crate) fn set_public_messages(&self, messages: PublicMessages) {
        self.last.store(messages.last, Ordering::Relaxed);
        self.extra.store(messages.extra, Ordering::Release);
    }

    /// The mean cost of the recent messages of the firm whose first session is `first`. A message costs as much as the public
    /// messages that it causes, and at least 1.
    pub(crate) fn of_firm(&self, first: SessionSlot) -> f64 {
        f32::from_bits(self.firms[usize::from(first.0)].load(Ordering::Relaxed)).into()
    }

    /// The meter only.
    pub(crate) fn set_firm(&self, first: SessionSlot, cost: f64) {
        self.firms[usize::from(first.0)].store((cost as f32).to_bits(), Ordering::Relaxed);
    }
}
