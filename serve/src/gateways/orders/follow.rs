//! What each event of a session makes of its order.

use super::Orders;
use crate::events::Entry;
use crate::gateways::report::{Ended, Fill, Kind, Order, REASON_NOT_CARRIED, Report, Terms, Why};
use crate::gateways::venue::Venue;
use rialto_base::types::*;
use rialto_exchange::act::Prevention;
use rialto_exchange::event::{self, CanceledBy, ClientId, Event, EventBody};
use rialto_replay::tracker::{self, Request, Step};
use std::io;

const HALTED: u16 = RejectReason::Halted as u16;
const ABOVE_RATE: u16 = RejectReason::PortRate as u16;

impl Orders {
    /// Takes the next event of one of its sessions. An error if an order that has ended cannot be read; the event then has
    /// no report. O(log orders).
    pub fn take(&mut self, entry: &Entry, event: &Event, venue: &Venue) -> io::Result<()> {
        let session = event.head.session;
        let request = venue.steps.request(session);
        let made = match &event.body {
            EventBody::Accepted(_) => match venue.steps.step((entry.seq, entry.time), event) {
                Some(Step::Entered(new)) => {
                    Some(self.accepted(&new, event.echoed().until != 0, venue))
                }
                _ => None,
            },
            EventBody::Executed(m) => self.order((session, m.urn))?.map(|order| executed(order, m)),
            EventBody::Broken(m) => self.order((session, m.urn))?.map(|order| busted(order, m)),
            EventBody::Canceled(m) => {
                self.order((session, m.urn))?.map(|order| canceled(order, m, request))
            }
            EventBody::Replaced(m) => {
                self.order((session, m.old_urn))?.map(|order| replaced(order, m, request))
            }
            // It may give an order a new id, which later executions have in a drop copy too.
            body @ EventBody::Applied(_) => self.answer(body, session, venue)?,
            _ if self.is_drop_copy => None,
            EventBody::Restated(m) if m.reason == b'T' => {
                self.order((session, m.urn))?.map(|order| (Kind::Triggered, order))
            }
            body => self.answer(body, session, venue)?,
        };
        if let Some((kind, mut order)) = made {
            let old = order.reference;
            if let EventBody::Replaced(m) = &event.body {
                order.reference = m.order_ref;
            }
            let user = venue.user(session);
            self.add(Report { seq: entry.seq, time: entry.time, user, kind, order }, old);
        }
        Ok(())
    }

    fn accepted(&mut self, new: &tracker::Order, is_dated: bool, venue: &Venue) -> (Kind, Order) {
        let mut order = Order {
            id: format!("{}-{}", venue.day, new.reference.0),
            client_id: id_of(Some(new.client_id), new.cl_ord_id),
            alias: new.cl_ord_id,
            session: new.key.session,
            urn: new.key.urn,
            reference: new.reference,
            terms: terms_of(new, venue),
            is_dated,
            tif: new.letters.0,
            price: new.terms.price.0,
            quantity: new.open.0,
            leaves: new.open.0,
            ..Order::default()
        };
        if let Some(known) = venue.steps.identity(new) {
            let id =
                format!("{}-{}", known.first.day.name().replace('-', ""), known.first_reference.0);
            let (executed, notional, is_dated) =
                (known.standing.0, known.notional.0, known.is_dated);
            let (quantity, earlier) = (order.leaves.saturating_add(executed), executed);
            return (
                Kind::Carried,
                Order { id, is_dated, executed, notional, quantity, earlier, ..order },
            );
        }
        // The log of the next day will not have what is known of it.
        self.notes_lasting |= new.earlier.is_some() || venue.genesis.core_version < 4;
        let Some(earlier) = new.earlier else { return (Kind::Accepted, order) };
        // The files may be of an even earlier day, whose references meant other orders.
        let is_same = |old: &Order| {
            (old.alias, old.terms.symbol, old.terms.side)
                == (order.alias, order.terms.symbol, order.terms.side)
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
        venue: &Venue,
    ) -> io::Result<Option<(Kind, Order)>> {
        let request = venue.steps.request(session);
        let barred = if let EventBody::Rejected(m) = body { m.barred } else { 0 };
        let why = |reason| Why { reason, barred, days_max: venue.genesis.trading.lasting.days };
        let letter = request.map_or(0, |request| request.letter);
        let (reason, symbol) = match body {
            EventBody::MassCanceled(m) => {
                let running = self.mass_cancels.remove(&m.urn);
                let (symbol, side, count) = (m.symbol, m.side, m.count);
                let done = |request| Kind::MassCanceled { request, symbol, side, count };
                return Ok(running.map(|request| (done(request), Order::default())));
            }
            EventBody::Rejected(m) if m.is_order() && letter != b'U' => {
                return Ok(Some((Kind::Rejected(why(m.reason)), rejected(m, session, request))));
            }
            EventBody::Rejected(m) => (Some(m.reason), m.symbol),
            EventBody::CancelRefused(_) => (Some(HALTED), Symbol::BLANK),
            EventBody::NotApplied(_) => (Some(ABOVE_RATE), Symbol::BLANK),
            EventBody::Applied(_) => (None, Symbol::BLANK),
            _ => return Ok(None),
        };
        let Some(asked) = request else { return Ok(None) };
        let request = asked.id.as_str().to_string();
        if letter == b'C' {
            let refused =
                |reason| (Kind::MassRefused { request, symbol, reason }, Order::default());
            return Ok(reason.inspect(|_| _ = self.mass_cancels.remove(&asked.urn)).map(refused));
        }
        let Some(mut order) = self.order((session, asked.about.urn))? else { return Ok(None) };
        let is_replace = letter == b'U' || asked.quantity.0 > 0;
        let kind = match reason {
            _ if order.leaves == 0 => Kind::Refused { request, is_replace, why: Why::default() },
            Some(reason) => Kind::Refused { request, is_replace, why: why(reason) },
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

/// The client's whole id, or else the short one.
fn id_of(whole: Option<LongText>, short: ClOrdId) -> String {
    whole.filter(|id| !id.is_empty()).map_or_else(|| short.text(), |id| id.as_str().into())
}

fn terms_of(order: &tracker::Order, venue: &Venue) -> Terms {
    let tracker::Terms { symbol, side, short, kind, .. } = order.terms;
    Terms {
        account: venue.roster.accounts[usize::from(order.account.0)].name,
        symbol,
        side: short.map(ShortMark::letter).or(side.map(Side::letter)).unwrap_or_default(),
        capacity: order.capacity,
        cross: if order.letters.1 == b'N' { 0 } else { order.letters.1 },
        is_fill_or_kill: order.minimum.0 > 0,
        is_hidden: kind.hidden,
        is_post_only: order.post_only(),
        self_match: order.prevention().map_or(0, |prevention| match prevention {
            Prevention::None => b'N',
            Prevention::Newest => b'W',
            Prevention::Oldest => b'O',
            Prevention::Both => b'B',
            Prevention::Decrement => b'D',
        }),
        peak: kind.peak.0,
        stop: kind.stop.0,
        expires: order.expires.unwrap_or_default(),
        last_date: order.last_date.unwrap_or_default(),
    }
}

fn rejected(m: &event::Rejected, session: SessionSlot, request: Option<&Request>) -> Order {
    let (account, symbol, side) = (m.account, m.symbol, m.side);
    Order {
        client_id: id_of(request.map(|request| request.id), m.cl_ord_id),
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

fn canceled(mut order: Order, m: &event::Canceled, request: Option<&Request>) -> (Kind, Order) {
    let is_own = |request: &&Request| {
        request.letter == b'X' && request.about.urn == m.urn && m.by == CanceledBy::Client as u8
    };
    let request = request.filter(is_own);
    let previous =
        request.map(|request| std::mem::replace(&mut order.client_id, request.id.as_str().into()));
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
            let is_carry = m.by == CanceledBy::Carry as u8;
            Kind::Canceled {
                previous,
                reason: if is_carry { REASON_NOT_CARRIED } else { m.reason },
            }
        }
    };
    (kind, order)
}

fn replaced(mut order: Order, m: &event::Replaced, request: Option<&Request>) -> (Kind, Order) {
    let previous = std::mem::replace(
        &mut order.client_id,
        id_of(request.map(|request| request.id), m.cl_ord_id),
    );
    order.quantity = order.quantity - order.leaves + m.quantity.0;
    (order.urn, order.alias, order.leaves) = (m.urn, m.cl_ord_id, m.quantity.0);
    (order.price, order.tif) = (m.price.0, m.tif);
    (Kind::Replaced { previous, old_urn: m.old_urn }, order)
}
