//! The orders and replaces of a session that have no answer yet, read from its window.

use super::Session;
use rialto_base::types::{Price, Side, Symbol, Urn};
use rialto_base::wire::ouch::Request;
use rialto_net::Port;

/// Where an order or a replace would rest.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Unanswered {
    pub urn: Urn,
    pub symbol: Symbol,
    pub side: Side,
    pub price: Price,
}

impl<P: Port> Session<P> {
    /// Those with a reference above `urn`, oldest first. O(messages taken since that reference).
    pub(crate) fn unanswered_after(&self, urn: Urn) -> impl Iterator<Item = Unanswered> + '_ {
        self.protocol.under_way_after(urn).filter_map(|message| {
            let (urn, symbol, side, price) = match Request::decode(message).ok()? {
                Request::Enter(m) => (m.urn, m.symbol, Side::of_order(m.side)?, m.price),
                Request::Replace(m) => {
                    let old = self.orders().get(m.old_urn)?;
                    (m.urn, old.symbol, old.side, m.price)
                }
                _ => return None,
            };
            Some(Unanswered { urn, symbol, side, price: Price(price.try_into().ok()?) })
        })
    }
}
