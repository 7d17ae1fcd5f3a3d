//! Events of a day as rows: one for each order, one for each side of a match or of a bust.
//!
//! Consumes all events of a day in order. An order's row is made once, when it has ended. So memory is that of the tracker.

use super::acts::{Acts, firm_of};
use super::rows::{Batch, Bust, Execution, Order};
use crate::common::columns::Name;
use crate::live::records::{load::Load, ratios::Ratios};
use rialto_base::types::*;
use rialto_exchange::event::{Broken, Event, EventBody, Executed};
use rialto_exchange::genesis::StoredGenesis;
use rialto_exchange::identity::{DayCode, OrderId, OrderKey};
use rialto_exchange::roster::Roster;
use rialto_replay::tracker::{self, Change, NotOpen, Tracker};
use std::collections::BTreeSet;

/// Makes the rows of one day.
pub struct Maker {
    /// The rows that are finished, until somebody takes them.
    pub finished: Batch,
    /// The busiest second so far.
    pub load: Load,
    /// Orders and transactions so far.
    pub ratios: Ratios,
    acts: Acts,
    day: DayCode,
    tracker: Tracker,
    first_side: Option<(Order, Executed)>,
    /// Orders with an event since [`Maker::unfinished`]; `None` until that is called.
    changed: Option<BTreeSet<OrderRef>>,
}

impl Maker {
    /// Before the first event of the day of this name.
    pub fn new(day: &str, stored: &StoredGenesis) -> Maker {
        Maker {
            finished: Batch::default(),
            load: Load::default(),
            ratios: Ratios::new(stored.genesis()),
            acts: Acts::new(stored),
            day: DayCode::new(day, stored.genesis().incarnation),
            tracker: Tracker::new(day, stored),
            first_side: None,
            changed: None,
        }
    }

    /// The day's names after the last event.
    pub fn roster(&self) -> &Roster {
        &self.acts.roster
    }

    /// Takes the next event. O(log pairs of a firm and a symbol).
    pub fn take(&mut self, seq: Seq, time: Nanos, event: &Event) -> Result<(), NotOpen> {
        self.acts.take(&event.body, &mut self.finished);
        self.load.apply(time, event);
        self.ratios.apply(event, &self.acts.roster);
        let (names, finished) = (Names(&self.acts.roster, self.day), &mut self.finished);
        let Some(Change { order, replaced }) = self.tracker.take(seq, time, event)? else {
            if let EventBody::Broken(m) = &event.body {
                finished.busts.push(names.bust(seq, time, event.head.session, m));
            }
            return Ok(());
        };
        finished.orders.extend(replaced.map(|old| names.order(old)));
        match &event.body {
            // What it asked for stands as it was sent: it may name no symbol or account that exists.
            EventBody::Rejected(m) => {
                let is_limit =
                    i64::try_from(m.price).is_ok() && m.price != u64::from(Price::MARKET.0);
                let (firm, price) =
                    (names.firm_of(order.key.session), if is_limit { m.price } else { 0 });
                finished.orders.push(Order {
                    firm,
                    account: names.0.numbers.shown(m.account).into(),
                    price,
                    ..names.order(order)
                });
                return Ok(());
            }
            EventBody::Executed(m) => match (self.first_side.take(), names.order(order)) {
                (Some((first, event)), second) if event.match_number == m.match_number => {
                    let others = [&second, &first].map(|other| (other.of.changed_seq, other.firm));
                    for ((order, event), (other_seq, other_firm)) in
                        [(first, event), (second, *m)].into_iter().zip(others)
                    {
                        finished.executions.push(Execution { order, other_seq, other_firm, event });
                    }
                }
                (_, first) => self.first_side = Some((first, *m)),
            },
            _ => {}
        }
        if !order.is_open() {
            finished.orders.push(names.order(order));
        } else if let Some(changed) = &mut self.changed {
            changed.insert(order.reference);
        }
        Ok(())
    }

    /// The day has ended: what is not finished stays as it is.
    pub fn end(&mut self) {
        let names = Names(&self.acts.roster, self.day);
        self.finished.orders.extend(self.tracker.open().map(|order| names.order(order)));
        self.finished.acts.append(&mut self.acts.canceling);
    }

    /// The rows that will change again: at first all of them, then those that have changed since the last call.
    pub fn unfinished(&mut self) -> Batch {
        let orders = match self.changed.replace(BTreeSet::new()) {
            Some(changed) => changed.iter().filter_map(|of| self.tracker.order(*of)).collect(),
            None => Vec::from_iter(self.tracker.open()),
        };
        let names = Names(&self.acts.roster, self.day);
        let orders =
            orders.into_iter().filter(|order| order.is_open()).map(|order| names.order(order));
        Batch { orders: orders.collect(), acts: self.acts.canceling.clone(), ..Batch::default() }
    }
}

/// Gives rows their names.
struct Names<'a>(&'a Roster, DayCode);

impl Names<'_> {
    fn order(&self, order: &tracker::Order) -> Order {
        Order {
            of: *order,
            id: OrderId { day: self.1, key: order.key },
            firm: firm_of(self.0, order.account),
            account: self.account(order.account),
            session: self.session(order.key.session),
            symbol: order.terms.symbol.into(),
            price: if order.terms.price == Price::MARKET { 0 } else { order.terms.price.0.into() },
        }
    }

    fn bust(&self, seq: Seq, time: Nanos, session: SessionSlot, m: &Broken) -> Bust {
        let listing = self.0.symbols.get(usize::from(m.locate.0).wrapping_sub(1));
        Bust {
            seq,
            time,
            firm: firm_of(self.0, m.account),
            account: self.account(m.account),
            session: self.session(session),
            symbol: listing.map_or(Name::UNKNOWN, |listing| listing.spec.symbol.into()),
            id: OrderId { day: self.1, key: OrderKey { session, urn: m.urn } },
            event: *m,
        }
    }

    fn account(&self, slot: AccountSlot) -> Name {
        self.0.shown_account(slot).map_or(Name::UNKNOWN, Name::from)
    }

    fn session(&self, slot: SessionSlot) -> Name {
        self.0
            .sessions
            .get(usize::from(slot.0))
            .map(|session| session.spec.user.into())
            .unwrap_or_default()
    }

    fn firm_of(&self, slot: SessionSlot) -> Name {
        self.0.firm_name_of(slot).map(Name::from).unwrap_or_default()
    }
}
