//! Events of a day as rows: one for each order, one for each side of a match or of a bust.
//!
//! Consumes all events of a day in order. An order stays here until it has ended, and its row is then made once. So memory
//! depends on the open orders only: some 300 bytes for each.

use super::acts::{Acts, firm_of};
use super::rows::{Batch, Bust, Execution, Name, Order, Reason, Sender, State, Unusual};
use crate::events::Origins;
use crate::records::accounts::{Conditions, DayCode, OrderId, OrderKey, minimum_of};
use rialto::exchange::event::{
    Accepted, Broken, Canceled, Event, EventBody, Executed, Rejected, Replaced,
};
use rialto::exchange::genesis::Genesis;
use rialto::exchange::roster::Roster;
use rialto::types::*;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// An event is about an order that is not open: the log contradicts itself.
#[derive(Debug, thiserror::Error)]
#[error("the order with the reference {} is executed or canceled, and is not open", .0.0)]
pub struct NotOpen(OrderRef);

/// Makes the rows of one day.
pub struct Maker {
    /// The rows that are finished, until somebody takes them.
    pub finished: Batch,
    acts: Acts,
    code: DayCode,
    origins: Origins,
    first_side: Option<(Seq, Executed)>,
    open: BTreeMap<OrderRef, Box<Order>>,
    /// Orders with an event since [`Maker::unfinished`]; `None` until that is called.
    changed: Option<BTreeSet<OrderRef>>,
}

/// When an order came, and from whom.
#[derive(Clone, Copy)]
struct Arrival<'a> {
    seq: Seq,
    time: Nanos,
    session: SessionSlot,
    origin: &'a Origin,
}

impl Maker {
    /// Before the first event of the day of this name.
    pub fn new(day: &str, genesis: &Genesis) -> Maker {
        Maker {
            finished: Batch::default(),
            acts: Acts::new(genesis),
            code: DayCode::new(day, genesis.incarnation),
            origins: Origins::default(),
            first_side: None,
            open: BTreeMap::new(),
            changed: None,
        }
    }

    /// The day's names after the last event.
    pub fn roster(&self) -> &Roster {
        &self.acts.roster
    }

    /// Takes the next event. O(log open orders).
    pub fn take(&mut self, seq: Seq, time: Nanos, event: &Event) -> Result<(), NotOpen> {
        self.acts.take(&event.body, &mut self.finished);
        let origin = &self.origins.follow(event);
        let arrival = Arrival { seq, time, session: event.head.session, origin };
        match &event.body {
            EventBody::Accepted(m) => self.accepted(arrival, m),
            EventBody::Replaced(m) => self.replaced(arrival, m),
            EventBody::Rejected(m) if m.is_order() => self.rejected(arrival, m),
            EventBody::Canceled(m) => self.canceled(time, m)?,
            EventBody::Restated(m) if m.reason == b'T' => {
                self.change(m.order_ref, time, |order| {
                    order.unusual.iter_mut().for_each(|of| of.triggered = time);
                })?;
            }
            EventBody::Broken(m) => self.busted(arrival, m),
            EventBody::Executed(m) => match self.first_side.take() {
                Some((first_seq, first)) if first.match_number == m.match_number => {
                    self.executed(time, (first_seq, &first), (seq, m))?;
                    self.executed(time, (seq, m), (first_seq, &first))?;
                }
                _ => self.first_side = Some((seq, *m)),
            },
            _ => {}
        }
        Ok(())
    }

    /// The day has ended: what is not finished stays as it is.
    pub fn end(&mut self) {
        let open = std::mem::take(&mut self.open);
        self.finished.orders.extend(open.into_values().map(|order| *order));
        self.finished.acts.append(&mut self.acts.canceling);
    }

    /// The rows that will change again: at first all of them, then those that have changed since the last call.
    pub fn unfinished(&mut self) -> Batch {
        let orders = match self.changed.replace(BTreeSet::new()) {
            Some(changed) => changed.iter().filter_map(|of| self.open.get(of)).collect(),
            None => Vec::from_iter(self.open.values()),
        };
        let orders = orders.into_iter().map(|order| Order::clone(order)).collect();
        Batch { orders, acts: self.acts.canceling.clone(), ..Batch::default() }
    }

    fn accepted(&mut self, arrival: Arrival<'_>, m: &Accepted) {
        let sender = self.sender(arrival, m.urn, m.received, m.capacity, m.cl_ord_id);
        let order = Order {
            reference: m.order_ref,
            price: limit(m.price),
            terms: Some((m.tif, m.cross)),
            short: m.short_mark(),
            min_quantity: minimum_of(m).0,
            flags: m.flags,
            ..order(arrival, self.of_account(sender, m.account), m.symbol, m.quantity)
        };
        self.begin(order, m.side, m.display);
    }

    /// The new order has a row of its own: its reference and its numbers are new.
    fn replaced(&mut self, arrival: Arrival<'_>, m: &Replaced) {
        let flags = self.change(m.old_ref, arrival.time, |old| {
            (old.state, old.leaves) = (State::Replaced, 0);
            old.flags
        });
        let sender = self.sender(arrival, m.urn, m.received, m.capacity, m.cl_ord_id);
        let order = Order {
            reference: m.order_ref,
            replaces: m.old_ref,
            price: limit(m.price),
            terms: Some((m.tif, m.cross)),
            short: m.short_mark(),
            flags: flags.unwrap_or_default(),
            ..order(arrival, self.of_account(sender, m.account), m.symbol, m.quantity)
        };
        self.begin(order, m.side, m.display);
    }

    fn begin(&mut self, order: Order, side: Side, display: u8) {
        let unusual = self.origins.conditioned(order.reference).map(|conditioned| {
            let conditions = Conditions::from(conditioned);
            Box::new(Unusual { hidden: display == b'N', conditions, triggered: Nanos(0) })
        });
        self.changed.iter_mut().for_each(|changed| _ = changed.insert(order.reference));
        let order = Order { side: Some(side), leaves: order.quantity, unusual, ..order };
        self.open.insert(order.reference, Box::new(order));
    }

    /// What it asked for stands as it was sent: it may name no symbol or account that exists.
    fn rejected(&mut self, arrival: Arrival<'_>, m: &Rejected) {
        let user = self.roster().sessions.get(usize::from(arrival.session.0));
        let firm = user.and_then(|user| self.roster().firms.get(usize::from(user.spec.firm)));
        let sender = Sender {
            firm: firm.map(|firm| firm.name.into()).unwrap_or_default(),
            account: m.account.into(),
            ..self.sender(arrival, m.urn, m.received, m.capacity, m.cl_ord_id)
        };
        let is_limit = i64::try_from(m.price).is_ok() && m.price != u64::from(Price::MARKET.0);
        self.finished.orders.push(Order {
            side: Side::of_order(m.side),
            short: ShortMark::from_letter(m.side),
            price: if is_limit { m.price } else { 0 },
            state: State::Rejected,
            reason: Some(Reason::Rejected(m.reason, m.barred)),
            ..order(arrival, sender, m.symbol, m.quantity)
        });
    }

    fn canceled(&mut self, time: Nanos, m: &Canceled) -> Result<(), NotOpen> {
        self.change(m.order_ref, time, |order| {
            (order.canceled, order.leaves) = (order.canceled + m.decrement.0, m.leaves.0);
            order.canceled_by = Some(m.by);
            // A replace that was refused says more than the cancel that came of it.
            order.reason = Some(match m.refused {
                0 => Reason::Canceled(m.reason),
                refused => Reason::Rejected(refused, 0),
            });
            if order.leaves == 0 {
                order.state = State::Canceled;
            }
        })
    }

    /// One side of a match; `other` is the one that it traded with.
    fn executed(
        &mut self,
        time: Nanos,
        (seq, m): (Seq, &Executed),
        (other_seq, other): (Seq, &Executed),
    ) -> Result<(), NotOpen> {
        let mut sender = self.change(m.order_ref, time, |order| {
            (order.executed, order.leaves) = (order.executed + m.quantity.0, m.leaves.0);
            if order.leaves == 0 {
                order.state = State::Filled;
            }
            order.sender.clone()
        })?;
        if m.capacity.is_ascii_graphic() {
            sender.capacity = m.capacity;
        }
        let (other_firm, symbol) = (firm_of(self.roster(), other.account), self.symbol(m.locate));
        let execution = Execution { seq, other_seq, other_firm, time, sender, symbol, event: *m };
        self.finished.executions.push(execution);
        Ok(())
    }

    fn busted(&mut self, arrival: Arrival<'_>, m: &Broken) {
        self.finished.busts.push(Bust {
            seq: arrival.seq,
            time: arrival.time,
            firm: firm_of(self.roster(), m.account),
            account: self.account(m.account),
            session: self.session(arrival.session),
            symbol: self.symbol(m.locate),
            id: self.order_id(arrival.session, m.urn),
            event: *m,
        });
    }

    /// Changes an open order. If it is not open afterwards, its row is finished.
    fn change<T>(
        &mut self,
        reference: OrderRef,
        time: Nanos,
        change: impl FnOnce(&mut Order) -> T,
    ) -> Result<T, NotOpen> {
        let Entry::Occupied(mut order) = self.open.entry(reference) else {
            return Err(NotOpen(reference));
        };
        order.get_mut().changed = time;
        let told = change(order.get_mut());
        if order.get().state != State::Open {
            self.finished.orders.push(*order.remove());
        } else if let Some(changed) = &mut self.changed {
            changed.insert(reference);
        }
        Ok(told)
    }

    /// Without firm and account.
    fn sender(
        &self,
        Arrival { session, origin, .. }: Arrival<'_>,
        urn: Urn,
        received: Nanos,
        capacity: u8,
        client_order: ClOrdId,
    ) -> Sender {
        let has_origin = !origin.client_id.is_empty() || !origin.key.is_empty();
        Sender {
            received,
            firm: Name::default(),
            account: Name::default(),
            session: self.session(session),
            capacity,
            client_order: client_order.into(),
            id: self.order_id(session, urn),
            origin: has_origin.then(|| Arc::new(*origin)),
        }
    }

    fn of_account(&self, sender: Sender, slot: AccountSlot) -> Sender {
        Sender { firm: firm_of(self.roster(), slot), account: self.account(slot), ..sender }
    }

    fn account(&self, slot: AccountSlot) -> Name {
        self.roster().accounts.get(usize::from(slot.0)).map_or(Name::UNKNOWN, |of| of.name.into())
    }

    fn session(&self, slot: SessionSlot) -> Name {
        let session = self.roster().sessions.get(usize::from(slot.0));
        session.map(|session| session.spec.user.into()).unwrap_or_default()
    }

    fn symbol(&self, locate: Locate) -> Name {
        let listing = self.roster().symbols.get(usize::from(locate.0).wrapping_sub(1));
        listing.map_or(Name::UNKNOWN, |listing| listing.spec.symbol.into())
    }

    fn order_id(&self, session: SessionSlot, urn: Urn) -> OrderId {
        OrderId { day: self.code, key: OrderKey { session, urn } }
    }
}

/// A row with what every order has.
fn order(arrival: Arrival<'_>, sender: Sender, symbol: Symbol, quantity: Quantity) -> Order {
    Order {
        seq: arrival.seq,
        reference: OrderRef(0),
        replaces: OrderRef(0),
        sender,
        time: arrival.time,
        changed: arrival.time,
        symbol: symbol.into(),
        side: None,
        quantity: quantity.0,
        price: 0,
        terms: None,
        min_quantity: 0,
        flags: 0,
        state: State::Open,
        executed: 0,
        canceled: 0,
        leaves: 0,
        canceled_by: None,
        reason: None,
        unusual: None,
        short: None,
    }
}

/// 0 for a market order.
fn limit(price: Price) -> u64 {
    if price == Price::MARKET { 0 } else { price.0.into() }
}
