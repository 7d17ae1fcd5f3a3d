//! The orders and replaces of a session that have no answer yet, read from its window.

use super::Session;
use rialto_base::types::{Price, Side, Symbol, Urn};
use rialto_base::wire::itch::Add;
use rialto_base::wire::ouch::Request;
use rialto_net::Port;

/// Where an order or a replace would rest.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Unanswered {
    pub urn: Urn,
    pub symbol: Symbol,
    pub side: Side,
    /// `None`: at any price. The venue sets the limit of a stop market order.
    pub price: Option<Price>,
}

impl Unanswered {
    /// True if the feed's `add` can be this order.
    pub(crate) fn can_be(&self, add: &Add) -> bool {
        self.price.is_none_or(|price| price == add.price)
            && (self.side, self.symbol) == (add.side, add.symbol)
    }
}

impl<P: Port> Session<P> {
    /// Those with a reference above `urn`, oldest first. O(messages taken since that reference).
    pub(crate) fn unanswered_after(&self, urn: Urn) -> impl Iterator<Item = Unanswered> + '_ {
        self.protocol.under_way_after(urn).filter_map(|message| {
            let (urn, symbol, side, price, is_immediate) = match Request::decode(message).ok()? {
                Request::Enter(m) => {
                    (m.urn, m.symbol, Side::of_order(m.side)?, m.price, m.tif == b'3')
                }
                Request::Replace(m) => {
                    let old = self.orders().get(m.old_urn)?;
                    (m.urn, old.symbol, old.side, m.price, m.tif == b'3')
                }
                _ => return None,
            };
            let price = Price(price.try_into().ok()?);
            let price = (price != Price::MARKET || is_immediate).then_some(price);
            Some(Unanswered { urn, symbol, side, price })
        })
    }
}
