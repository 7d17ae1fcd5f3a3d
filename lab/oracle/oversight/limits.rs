//! Oversight of the market orders that wait for an auction: a repair leaves none with a limit that came from the wrong price, and
//! keeps it from trading at the right one.

use super::prices::Prices;
use super::{Breach, ensure};
use rialto_base::types::*;
use rialto_exchange::act::{Deed, Limit, Target};
use rialto_exchange::event::{Conditioned, EventBody, Executed};
use rialto_exchange::roster::Roster;
use std::collections::{BTreeMap, BTreeSet};

/// A market order for an auction.
struct Waiting {
    locate: Locate,
    side: Side,
    limit: Price,
    /// The price of record with its match, if the limit may have come from it.
    source: Option<(u64, Price)>,
    /// A repair has replaced what the limit came from.
    is_repaired: bool,
    /// Its limit does not accept the symbol's price after that repair.
    is_stale: bool,
}

/// A repair and an auction cost O(such orders).
#[derive(Default)]
pub(super) struct Limits {
    waiting: BTreeMap<OrderRef, Waiting>,
    conditioned: Option<Conditioned>,
    /// The symbols whose auction has made a match, and has not said Crossed.
    in_auction: BTreeSet<Locate>,
    /// The command that is being read has a repair.
    has_repair: bool,
}

impl Limits {
    /// The next event, before `prices` has followed it. `roster` has followed it.
    pub(super) fn on_event(
        &mut self,
        event: &EventBody,
        prices: &Prices,
        roster: &Roster,
    ) -> Result<(), Breach> {
        let mut enter = |order_ref, (locate, side): (Locate, Side), (price, cross): (Price, u8)| {
            let terms = self.conditioned.take().filter(|it| it.order_ref == order_ref);
            let Some(Conditioned { limit, .. }) =
                terms.filter(|_| price == Price::MARKET && cross != b'N')
            else {
                return;
            };
            let listing = roster.listing(locate);
            let is_derived =
                side == Side::Buy && listing.band == 0 && limit < listing.spec.price_max;
            let source = is_derived.then(|| prices.record(locate));
            let order =
                Waiting { locate, side, limit, source, is_repaired: false, is_stale: false };
            self.waiting.insert(order_ref, order);
        };
        match *event {
            EventBody::Accepted(m) => enter(m.order_ref, (m.locate, m.side), (m.price, m.cross)),
            EventBody::Replaced(m) => {
                enter(m.order_ref, (m.locate, m.side), (m.price, m.cross));
                self.waiting.remove(&m.old_ref);
            }
            EventBody::Conditioned(m) => match self.waiting.get_mut(&m.order_ref) {
                Some(order) => {
                    (order.limit, order.source) = (m.limit, None);
                    (order.is_repaired, order.is_stale) = (false, false);
                }
                None => self.conditioned = Some(m),
            },
            EventBody::Canceled(m) if m.leaves.0 == 0 => drop(self.waiting.remove(&m.order_ref)),
            EventBody::Executed(m) if m.in_auction() => return self.on_auction(&m),
            EventBody::Crossed(m) if !self.in_auction.remove(&m.locate) => {
                return self.ensure_fresh(m.locate);
            }
            EventBody::Broken(m) => {
                self.repair(m.locate, roster, Some((m.match_number.0, m.price)))
            }
            EventBody::Enacted(m) => {
                m.deed.open().into_iter().for_each(|it| self.on_deed(it, prices, roster))
            }
            _ => {}
        }
        Ok(())
    }

    fn on_deed(&mut self, deed: Deed, prices: &Prices, roster: &Roster) {
        let Some(Target::Symbol(symbol)) = deed.subject().1 else { return };
        let Some(locate) = roster.locate(symbol) else { return };
        match deed {
            Deed::SetLimit { limit: Limit::Reference, .. } => self.repair(locate, roster, None),
            // After a bust this deed only says the price that stands.
            Deed::Price { .. } if !self.has_repair => {
                self.repair(locate, roster, Some(prices.record(locate)));
            }
            _ => {}
        }
    }

    /// `wrong`: a price of record with its match; `None` = the reference price.
    fn repair(&mut self, locate: Locate, roster: &Roster, wrong: Option<(u64, Price)>) {
        self.has_repair = true;
        let listing = roster.listing(locate);
        for order in self.waiting.values_mut().filter(|order| order.locate == locate) {
            let is_derived = listing.band == 0 && order.limit < listing.spec.price_max;
            order.is_repaired |= wrong.is_none() || (order.source == wrong && is_derived);
        }
    }

    fn on_auction(&mut self, m: &Executed) -> Result<(), Breach> {
        if self.in_auction.insert(m.locate) {
            self.ensure_fresh(m.locate)?;
        }
        if m.leaves.0 == 0 {
            self.waiting.remove(&m.order_ref);
        }
        Ok(())
    }

    fn ensure_fresh(&self, locate: Locate) -> Result<(), Breach> {
        let is_stale = |order: &Waiting| order.locate == locate && order.is_stale;
        ensure(!self.waiting.values().any(is_stale), Breach::StaleLimit)
    }

    pub(super) fn end_command(&mut self, prices: &Prices, roster: &Roster) {
        if !std::mem::take(&mut self.has_repair) {
            return;
        }
        for order in self.waiting.values_mut().filter(|order| order.is_repaired) {
            let (listing, (_, last)) = (roster.listing(order.locate), prices.record(order.locate));
            let price = if last.0 > 0 { last } else { listing.reference };
            let can_trade =
                last.0 > 0 || listing.ladder().band(listing.book, price, 0) == (price, price);
            let is_inside = (listing.spec.price_min..=listing.spec.price_max).contains(&price);
            let accepts =
                if order.side == Side::Buy { order.limit >= price } else { order.limit <= price };
            order.is_stale = can_trade && is_inside && !accepts;
        }
    }
}
