//! Events as steps of orders.
//!
//! The log says an order in up to four events: the client's whole id, the name of a key, conditions, and the answer. A
//! carried order has its identity in Genesis. This is the one place that joins them. It keeps no order.

use super::{Conditions, Kind, Order, Step, Terms, long_text};
use rialto_base::types::*;
use rialto_exchange::event::*;
use rialto_exchange::identity::{DayCode, Identities, Identity, OrderId, OrderKey};
use serde::{Deserialize, Serialize};

/// A message of a client that has come with its whole id: [`ClientId`] in a form that can be saved.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Request {
    /// The order that a replace or a cancel names; its URN is 0 for other messages.
    pub about: OrderKey,
    /// Type of the message: `O`, `U`, `X` or `C`.
    pub letter: u8,
    /// The URN that it brings; 0 for a cancel.
    pub urn: Urn,
    /// Shares as a cancel states them.
    pub quantity: Quantity,
    /// The id.
    #[serde(with = "long_text")]
    pub id: LongText,
}

/// What the events of a command have said so far about its answer.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Preface {
    command: Seq,
    request: Option<Request>,
    #[serde(with = "long_text")]
    key: LongText,
    conditioned: Option<(OrderRef, Conditions)>,
    /// Of the order that `conditioned` names.
    group: Option<SelfMatchGroup>,
}

/// Reads the steps of one day. Each method is O(1), or O(log carried orders) for such an order.
#[derive(Clone, Debug)]
pub struct Steps {
    /// The day.
    pub day: DayCode,
    /// Of its carried orders.
    pub identities: Identities,
    /// All that events change here. Whoever stops within a command saves it.
    pub preface: Preface,
}

impl Steps {
    /// Before the day's first event.
    pub fn new(day: DayCode, identities: Identities) -> Steps {
        Steps { day, identities, preface: Preface::default() }
    }

    /// Takes each event of the day, in order. Returns the order that it changes or makes; of a replace the old one.
    #[inline]
    pub fn note(&mut self, event: &Event) -> Option<OrderKey> {
        let preface = &mut self.preface;
        if event.head.command != preface.command {
            *preface = Preface { command: event.head.command, ..Preface::default() };
        }
        match &event.body {
            EventBody::ClientId(m) => {
                let ClientId { session, old_urn, letter, urn, quantity, text: id, .. } = *m;
                let about = OrderKey { session, urn: old_urn };
                preface.request = Some(Request { about, letter, urn, quantity, id });
            }
            EventBody::KeyName(m) => preface.key = m.text,
            EventBody::Conditioned(m) => {
                (preface.conditioned, preface.group) = (Some((m.order_ref, m.into())), m.group());
            }
            _ => {}
        }
        let urn = match &event.body {
            EventBody::Accepted(m) => m.urn,
            EventBody::Rejected(m) if m.is_order() => m.urn,
            EventBody::Replaced(m) => m.old_urn,
            EventBody::Restated(m) if m.reason == b'T' => m.urn,
            EventBody::Executed(m) => m.urn,
            EventBody::Canceled(m) => m.urn,
            _ => return None,
        };
        Some(OrderKey { session: event.head.session, urn })
    }

    /// The message that the command of the last event is, if it has the client's whole id and came from `session`.
    pub fn request(&self, session: SessionSlot) -> Option<&Request> {
        self.preface.request.as_ref().filter(|request| request.about.session == session)
    }

    /// The key in the origin of the message that the command of the last event is; empty without one.
    pub fn key(&self) -> &LongText {
        &self.preface.key
    }

    /// What the day before has left of a carried order.
    pub fn identity(&self, order: &Order) -> Option<&Identity> {
        self.identities.of(order.earlier?)
    }

    /// The step of the event that was noted last, if that has named an order.
    #[inline]
    pub fn step(&self, at: (Seq, Nanos), event: &Event) -> Option<Step> {
        let session = event.head.session;
        Some(match &event.body {
            EventBody::Accepted(m) => Step::Entered(self.accepted(at, session, m)),
            EventBody::Rejected(m) if m.is_order() => Step::Entered(self.rejected(at, session, m)),
            EventBody::Replaced(m) => Step::Replaced(self.accepted(at, session, &as_accepted(m))),
            EventBody::Restated(m) if m.reason == b'T' => Step::Triggered,
            EventBody::Executed(m) => Step::Executed(m.into()),
            &EventBody::Canceled(Canceled { leaves, reason, by, refused, .. }) => {
                Step::Canceled { leaves, reason, by, refused }
            }
            _ => return None,
        })
    }

    fn sent(&self, at: (Seq, Nanos), key: OrderKey, terms: Terms) -> Order {
        Order {
            client_id: self.request(key.session).map(|request| request.id).unwrap_or_default(),
            api_key: self.preface.key,
            ..Order::new(at, OrderId { day: self.day, key }, terms)
        }
    }

    fn accepted(&self, at: (Seq, Nanos), session: SessionSlot, m: &Accepted) -> Order {
        let conditioned = self.preface.conditioned.filter(|(of, _)| *of == m.order_ref);
        let conditions = conditioned.map(|(_, conditions)| conditions).unwrap_or_default();
        // The field may repeat a condition instead.
        let minimum = if m.flags & FLAGS_ECHO == 0 { m.min_quantity } else { Quantity(0) };
        let terms = Terms {
            symbol: m.symbol,
            side: Some(m.side),
            price: m.price,
            shares: m.quantity,
            lifetime: Some(conditions.lifetime((m.tif, m.cross), minimum, at.1)),
            kind: conditions.kind(m.display),
            short: m.short_mark(),
        };
        let mut order = Order {
            reference: m.order_ref,
            chain: m.order_ref,
            account: m.account,
            received: m.received,
            letters: (m.tif, m.cross),
            minimum,
            limit: conditions.limit.filter(|_| m.price == Price::MARKET).unwrap_or(m.price),
            cl_ord_id: m.cl_ord_id,
            capacity: m.capacity,
            flags: m.flags & !FLAGS_ECHO,
            locate: m.locate,
            expires: conditions.expires,
            last_date: conditions.last_date,
            earlier: conditions.earlier,
            group: conditioned.and(self.preface.group),
            ..self.sent(at, OrderKey { session, urn: m.urn }, terms)
        };
        if let Some(known) = self.identity(&order) {
            (order.first, order.continues) = (Some(known.first), Some(known.last));
            (order.client_id, order.api_key) = (known.origin.client_id, known.origin.key);
            order.executed_before = known.executed;
            order.busted_before = Quantity(known.executed.0.saturating_sub(known.standing.0));
            order.notional_before = Some(known.notional);
        } else if order.earlier.is_some() {
            order.first = None;
        }
        order
    }

    /// What it asked for stands as it was sent: it may name no symbol that exists.
    fn rejected(&self, at: (Seq, Nanos), session: SessionSlot, m: &Rejected) -> Order {
        let price = Price(u32::try_from(m.price).unwrap_or(0));
        let (side, short) = (Side::of_order(m.side), ShortMark::from_letter(m.side));
        let (shares, kind) = (m.quantity, Kind::default());
        let terms = Terms { symbol: m.symbol, side, price, shares, lifetime: None, kind, short };
        let mut order = Order {
            received: m.received,
            cl_ord_id: m.cl_ord_id,
            capacity: m.capacity,
            barred: m.barred,
            ..self.sent(at, OrderKey { session, urn: m.urn }, terms)
        };
        order.reject(m.reason);
        order
    }
}

/// The new order of a replace. Its flags are those of the old one.
fn as_accepted(m: &Replaced) -> Accepted {
    Accepted {
        order_ref: m.order_ref,
        urn: m.urn,
        quantity: m.quantity,
        price: m.price,
        locate: m.locate,
        account: m.account,
        symbol: m.symbol,
        cl_ord_id: m.cl_ord_id,
        side: m.side,
        tif: m.tif,
        display: m.display,
        capacity: m.capacity,
        iso: m.iso,
        cross: m.cross,
        state: m.state,
        on_book: m.on_book,
        flags: 0,
        marks: m.mark,
        account_name: AccountName::BLANK,
        min_quantity: Quantity(0),
        received: m.received,
        group: [0; 2],
        zero: [0; 2],
    }
}
