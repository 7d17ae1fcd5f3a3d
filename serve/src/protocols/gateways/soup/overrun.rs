//! The end of a connection whose cancel or logout waits behind orders that cannot be answered in time.
//!
//! Over SoupBinTCP only the exchange can refuse an order, because each report has the exchange's number. It takes twice the
//! session's rate at most. If that is too slow, the gateway drops the orders, sends the cancels among them, and ends the connection.
//! The client then knows that an order without an answer was not entered, as after any lost connection.

use crate::protocols::gateways::End;
use rialto_base::types::*;
use rialto_base::wire::ouch::{self, Request};
use rialto_client::broker::is_cancel;
use std::collections::BTreeSet;

/// See the module's head.
pub struct Overrun {
    pub since: Nanos,
    pub end: End,
    /// No order of the exchange has this reference or a higher one. 0 = any may exist.
    next_urn: u32,
    /// Orders that were sent a cancel of all their shares since then.
    canceled: BTreeSet<Urn>,
}

impl Overrun {
    pub fn new(since: Nanos, end: End, next_urn: u32) -> Overrun {
        Overrun { since, end, next_urn, canceled: BTreeSet::new() }
    }

    /// What the exchange still gets of `message`. Above the rate it takes a replace for a cancel of the old order, and so does this.
    pub fn rest_of(&self, message: &[u8]) -> Option<Vec<u8>> {
        let may_be_open = |urn: Urn| {
            (self.next_urn == 0 || urn.0 < self.next_urn) && !self.canceled.contains(&urn)
        };
        match Request::decode(message) {
            Ok(Request::Cancel(cancel)) => may_be_open(cancel.urn).then(|| message.into()),
            Ok(Request::Replace(replace)) if !replace.keeps_old && may_be_open(replace.old_urn) => {
                Some(Request::Cancel(ouch::Cancel::new(replace.old_urn, Quantity(0))).to_bytes())
            }
            Ok(_) if is_cancel(message[0]) => Some(message.into()),
            _ => None,
        }
    }

    /// A result of [`Overrun::rest_of`] is on its way.
    pub fn note_sent(&mut self, message: &[u8]) {
        if let Ok(Request::Cancel(cancel)) = Request::decode(message)
            && cancel.quantity == Quantity(0)
        {
            self.canceled.insert(cancel.urn);
        }
    }
}
