//! What each event of a session makes of its order.

use super::Orders;
use crate::events::Entry;
use crate::gateways::report::{Ended, Fill, Kind, Order, Report, Terms};
use crate::gateways::venue::Venue;
use rialto::exchange::act::Prevention;
use rialto::exchange::command::{FLAG_MIN_QUANTITY, FLAG_POST_ONLY};
use rialto::exchange::event::{self, CanceledBy, ClientId, Conditioned, Event, EventBody};
use rialto::types::*;
use std::io;

/// What the earlier events of a command have said.
#[derive(Default)]
pub struct Command {
    /// The request that the command is, if it has the client's whole id.
    pub request: Option<ClientId>,
    /// Of the order that is accepted next.
    pub conditioned: Option<Conditioned>,
}

const HALTED: u16 = RejectReason::Halted as u16;
const ABOVE_RATE: u16 = RejectReason::PortRate as u16;

impl Orders {
    /// Takes the next event of one of its sessions. An error if an order that has ended cannot be read; the event then has
    /// no report. O(log orders).
    pub fn take(
        &mut self,
        entry: &Entry,
        event: &Event,
        command: &Command,
        venue: &Venue,
    ) -> io::Result<()> {
        let session = event.head.session;
        let request = command.request.as_ref().filter(|request| request.session == session);
        let made = match &event.body {
            EventBody::Accepted(m) => Some(self.accepted(m, session, request, command, venue)),
            EventBody::Executed(m) => self.order((session, m.urn))?.map(|order| executed(order, m)),
            EventBody::Broken(m) => self.order((session, m.urn))?.map(|order| busted(order, m)),
            EventBody::Canceled(m) => {
                self.order((session, m.urn))?.map(|order| canceled(order, m, request))
            }
            EventBody::Replaced(m) => {
                self.order((session, m.old_urn))?.map(|order| replaced(order, m, request))
            }
            // It may give an order a new id, which later executions have in a drop copy too.
            body @ EventBody::Applied(_) => self.answer(body, session, request)?,
            _ if self.is_drop_copy => None,
            EventBody::Restated(m) if m.reason == b'T' => {
                self.order((session, m.urn))?.map(|order| (Kind::Triggered, order))
            }
            body => self.answer(body, session, request)?,
        };
        if let Some((kind, mut order)) = made {
            let old = order.reference;
            if let EventBody::Replaced(m) = &event.body {
                order.reference = m.order_ref;
            }
            self.add(Report { seq: entry.seq, time: entry.time, kind, order }, old);
        }
        Ok(())
    }

    fn accepted(
        &mut self,
        m: &event::Accepted,
        session: SessionSlot,
        request: Option<&ClientId>,
        command: &Command,
        venue: &Venue,
    ) -> (Kind, Order) {
        let conditioned = command.conditioned.filter(|c| c.order_ref == m.order_ref);
        let mut order = Order {
            id: format!("{}-{}", venue.day, m.order_ref.0),
            client_id: id_of(request, m.cl_ord_id),
            alias: m.cl_ord_id,
            session,
            urn: m.urn,
            reference: m.order_ref,
            terms: terms_of(m, conditioned, venue),
            is_dated: m.echoed().until != 0,
            tif: m.tif,
            price: m.price.0,
            quantity: m.quantity.0,
            leaves: m.quantity.0,
            ..Order::default()
        };
        let Some(earlier) = conditioned.map(|c| c.earlier).filter(|earlier| earlier.0 != 0) else {
            return (Kind::Accepted, order);
        };
        // The files may be of an even earlier day, whose references meant other orders.
        let is_same = |old: &Order| {
            (old.alias, old.terms.symbol, old.terms.side)
                == (m.cl_ord_id, m.symbol, m.side_letter())
        };
        if let Some(old) = self.take_carried(earlier).filter(is_same) {
            let Order { id, client_id, is_dated, .. } = old;
            // Other open shares mean that the gateway has missed the end of that day.
            let (executed, notional) =
                if old.leaves == order.leaves { (old.executed, old.notional) } else { (0, 0) };
            let (quantity, earlier) = (order.leaves + executed, executed);
            order =
                Order { id, client_id, is_dated, executed, notional, quantity, earlier, ..order };
        }
        (Kind::Carried, order)
    }

    /// The events that change no order.
    fn answer(
        &mut self,
        body: &EventBody,
        session: SessionSlot,
        request: Option<&ClientId>,
    ) -> io::Result<Option<(Kind, Order)>> {
        let letter = request.map_or(0, |request| request.letter);
        let (reason, symbol) = match body {
            EventBody::MassCanceled(m) => {
                let running = self.mass_cancels.remove(&m.urn);
                let (symbol, side, count) = (m.symbol, m.side, m.count);
                let done = |request| Kind::MassCanceled { request, symbol, side, count };
                return Ok(running.map(|request| (done(request), Order::default())));
            }
            EventBody::Rejected(m) if m.is_order() && letter != b'U' => {
                return Ok(Some((
                    Kind::Rejected { reason: m.reason },
                    rejected(m, session, request),
                )));
            }
            EventBody::Rejected(m) => (Some(m.reason), m.symbol),
            EventBody::CancelRefused(_) => (Some(HALTED), Symbol::BLANK),
            EventBody::NotApplied(_) => (Some(ABOVE_RATE), Symbol::BLANK),
            EventBody::Applied(_) => (None, Symbol::BLANK),
            _ => return Ok(None),
        };
        let Some(asked) = request else { return Ok(None) };
        let request = asked.text.as_str().to_string();
        if letter == b'C' {
            let refused =
                |reason| (Kind::MassRefused { request, symbol, reason }, Order::default());
            return Ok(reason.inspect(|_| _ = self.mass_cancels.remove(&asked.urn)).map(refused));
        }
        let Some(mut order) = self.order((session, asked.old_urn))? else { return Ok(None) };
        let is_replace = letter == b'U' || asked.quantity.0 > 0;
        let kind = match reason {
            _ if order.leaves == 0 => Kind::Refused { request, is_replace, reason: 0 },
            Some(reason) => Kind::Refused { request, is_replace, reason },
            // A replace that changes nothing but the id.
            None => {
                let previous = std::mem::replace(&mut order.client_id, request);
                Kind::Replaced { previous, old_urn: order.urn }
            }
        };
        Ok(Some((kind, order)))
    }

    /// Takes the event that names a request of its session. It comes before the answer, and a mass cancel's answer may come
    /// many commands later.
    pub fn take_request(&mut self, request: &ClientId) {
        if request.letter == b'C' && !self.is_drop_copy {
            self.mass_cancels.insert(request.urn, request.text.as_str().into());
        }
    }
}

fn id_of(request: Option<&ClientId>, short: ClOrdId) -> String {
    request.map_or_else(|| short.text(), |request| request.text.as_str().into())
}

fn terms_of(m: &event::Accepted, conditioned: Option<Conditioned>, venue: &Venue) -> Terms {
    let terms = Terms {
        account: venue.roster.accounts[usize::from(m.account.0)].name,
        symbol: m.symbol,
        side: m.side_letter(),
        capacity: m.capacity,
        cross: if m.cross == b'N' { 0 } else { m.cross },
        is_fill_or_kill: m.flags & (FLAG_MIN_QUANTITY | event::FLAGS_ECHO) == FLAG_MIN_QUANTITY
            && m.min_quantity.0 > 0,
        is_hidden: m.display == b'N',
        is_post_only: m.flags & FLAG_POST_ONLY != 0,
        self_match: Prevention::of_flags(m.flags).map_or(0, |prevention| match prevention {
            Prevention::None => b'N',
            Prevention::Newest => b'W',
            Prevention::Oldest => b'O',
            Prevention::Both => b'B',
            Prevention::Decrement => b'D',
        }),
        ..Terms::default()
    };
    conditioned.map_or(terms, |Conditioned { peak, stop, expires, last_date, .. }| Terms {
        peak: peak.0,
        stop: stop.0,
        expires,
        last_date,
        ..terms
    })
}

fn rejected(m: &event::Rejected, session: SessionSlot, request: Option<&ClientId>) -> Order {
    let (account, symbol, side) = (m.account, m.symbol, m.side);
    Order {
        client_id: id_of(request, m.cl_ord_id),
        session,
        urn: m.urn,
        terms: Terms { account, symbol, side, ..Terms::default() },
        price: u32::try_from(m.price).unwrap_or_default(),
        quantity: m.quantity.0,
        ended: Some(Ended::Rejected),
        ..Order::default()
    }
}

fn executed(mut order: Order, m: &event::Executed) -> (Kind, Order) {
    let event::Executed { match_number: number, urn, quantity, price, liquidity, fee, .. } = *m;
    order.leaves = m.leaves.0;
    order.executed += quantity.0;
    order.notional += price.times(quantity).0;
    (Kind::Executed(Fill { number, urn, quantity, price, liquidity, fee }), order)
}

fn busted(mut order: Order, m: &event::Broken) -> (Kind, Order) {
    let event::Broken { match_number: number, urn, quantity, price, fee, .. } = *m;
    order.executed = order.executed.saturating_sub(quantity.0);
    order.notional = order.notional.saturating_sub(price.times(quantity).0);
    (Kind::Busted(Fill { number, urn, quantity, price, liquidity: 0, fee: -fee }), order)
}

fn canceled(mut order: Order, m: &event::Canceled, request: Option<&ClientId>) -> (Kind, Order) {
    let is_own = |request: &&ClientId| {
        request.letter == b'X' && request.old_urn == m.urn && m.by == CanceledBy::Client as u8
    };
    let request = request.filter(is_own);
    let previous = request
        .map(|request| std::mem::replace(&mut order.client_id, request.text.as_str().into()));
    let is_replace = request.is_some_and(|request| request.quantity.0 > 0);
    order.leaves = m.leaves.0;
    if is_replace || order.leaves > 0 {
        order.quantity -= m.decrement.0;
    }
    let kind = match previous {
        Some(previous) if is_replace => Kind::Replaced { previous, old_urn: m.urn },
        _ if order.leaves > 0 => Kind::Reduced { reason: m.reason },
        previous => {
            order.ended = Some(if m.reason == b'T' { Ended::Expired } else { Ended::Canceled });
            Kind::Canceled { previous, reason: m.reason }
        }
    };
    (kind, order)
}

fn replaced(mut order: Order, m: &event::Replaced, request: Option<&ClientId>) -> (Kind, Order) {
    let previous = std::mem::replace(&mut order.client_id, id_of(request, m.cl_ord_id));
    order.quantity = order.quantity - order.leaves + m.quantity.0;
    (order.urn, order.alias, order.leaves) = (m.urn, m.cl_ord_id, m.quantity.0);
    (order.price, order.tif) = (m.price.0, m.tif);
    (Kind::Replaced { previous, old_urn: m.old_urn }, order)
}
