//! Which report each event of a session makes. The tracker says what the event does to its order.

use super::{Key, Open, Orders};
use crate::live::events::Entry;
use crate::protocols::gateways::report::{
    ENDING_REPLACE, Ended, Fill, Kind, Order, REASON_NOT_CARRIED, Report, Terms, Why,
};
use crate::protocols::gateways::venue::Venue;
use rialto_base::types::*;
use rialto_exchange::act::Prevention;
use rialto_exchange::event::{self, CanceledBy, ClientId, Event, EventBody};
use rialto_replay::tracker::{self, Request, Step, Steps};
use std::io;

const HALTED: u16 = RejectReason::Halted as u16;
const ABOVE_RATE: u16 = RejectReason::PortRate as u16;

impl Orders {
    /// Takes the next event of one of its sessions. An error if an order that has ended cannot be read; the event then has
    /// no report. O(log orders).
    pub fn take(&mut self, entry: &Entry, event: &Event, venue: &Venue) -> io::Result<()> {
        let session = event.head.session;
        let at = (entry.seq, entry.time);
        let made = match (&event.body, venue.steps.step(at, event), venue.changed) {
            (EventBody::Accepted(_), Some(Step::Entered(new)), _) => {
                Some(self.accepted(new, event.echoed().until != 0, venue))
            }
            (EventBody::Broken(m), ..) => self.busted(session, m)?,
            (_, Some(step), Some(key)) if !matches!(step, Step::Entered(_)) => {
                self.changed((session, key.urn), at, &step, &venue.steps)
            }
            // It may give an order a new id, which later executions have in a drop copy too.
            (body @ EventBody::Applied(_), ..) => self.answer(body, session, venue)?,
            _ if self.is_drop_copy => None,
            (body, ..) => self.answer(body, session, venue)?,
        };
        if let Some((kind, order)) = made {
            let user = venue.user(session);
            self.add(Report { seq: entry.seq, time: entry.time, user, kind, order });
        }
        Ok(())
    }

    fn accepted(
        &mut self,
        mut tracked: tracker::Order,
        is_dated: bool,
        venue: &Venue,
    ) -> (Kind, Order) {
        let mut shown = Order {
            id: format!("{}-{}", venue.day, tracked.reference.0),
            client_id: id_of(Some(tracked.client_id), tracked.cl_ord_id),
            session: tracked.key.session,
            terms: terms_of(&tracked, venue),
            is_dated,
            ..Order::default()
        };
        if let Some(known) = venue.steps.identity(&tracked) {
            let day = known.first.day.name().replace('-', "");
            shown.id = format!("{day}-{}", known.first_reference.0);
            shown.is_dated = known.is_dated;
        } else {
            // The log of the next day will not have what is known of it.
            self.notes_lasting |= tracked.earlier.is_some() || venue.genesis.core_version < 4;
            self.continue_from_files(&mut tracked, &mut shown);
        }
        if venue.genesis.core_version < 5 {
            // Release 0.4 may have served this day, and has told the client an OrderQty without yesterday's busted shares.
            tracked.executed_before.0 -= std::mem::take(&mut tracked.busted_before).0;
        }
        shown.update(&tracked);
        self.open.insert((shown.session, shown.urn), Open { tracked, shown: shown.clone() }.into());
        (if tracked.earlier.is_some() { Kind::Carried } else { Kind::Accepted }, shown)
    }

    /// Gives a carried order that began before release 0.4 what this host's files have of it.
    fn continue_from_files(&mut self, tracked: &mut tracker::Order, shown: &mut Order) {
        let Some(old) = tracked.earlier.and_then(|earlier| self.take_carried(earlier)) else {
            return;
        };
        // The files may be of an even earlier day, whose references meant other orders.
        if (old.alias, old.terms.symbol, old.terms.side)
            != (tracked.cl_ord_id, shown.terms.symbol, shown.terms.side)
        {
            return;
        }
        // Other open shares mean that the gateway has missed the end of that day.
        if old.leaves == tracked.open.0 {
            tracked.executed_before = Quantity(old.quantity.saturating_sub(old.leaves));
            tracked.busted_before =
                Quantity(tracked.executed_before.0.saturating_sub(old.executed));
            tracked.notional_before = Some(Notional(old.notional));
        }
        shown.id = old.id;
        shown.client_id = old.client_id;
        shown.is_dated = old.is_dated;
    }

    /// Applies a step to the open order `key`. `steps` has the client's message that has caused the event.
    fn changed(
        &mut self,
        key: Key,
        at: (Seq, Nanos),
        step: &Step,
        steps: &Steps,
    ) -> Option<(Kind, Order)> {
        let mut open = self.open.remove(&key)?;
        if let Some(new) = open.tracked.apply(at, step) {
            open.tracked = new;
        }
        let mut order = open.shown.clone();
        order.update(&open.tracked);
        let kind = match *step {
            Step::Entered(_) => unreachable!("a new order changes no other"),
            Step::Triggered => Kind::Triggered,
            Step::Executed(tracker::Fill {
                match_number: number,
                price,
                shares,
                liquidity,
                fee,
                ..
            }) => Kind::Executed(Fill {
                number,
                urn: order.urn,
                quantity: shares,
                price,
                liquidity,
                fee,
            }),
            Step::Replaced(ref new) => {
                let id = id_of(Some(new.client_id), new.cl_ord_id);
                let previous = std::mem::replace(&mut order.client_id, id);
                Kind::Replaced { previous, old_urn: open.shown.urn }
            }
            Step::Canceled { reason, .. } => canceled(&mut order, &open.tracked, reason, steps),
        };
        self.open.insert((order.session, order.urn), open);
        Some((kind, order))
    }

    fn busted(
        &mut self,
        session: SessionSlot,
        m: &event::Broken,
    ) -> io::Result<Option<(Kind, Order)>> {
        let event::Broken { match_number: number, urn, quantity, price, fee, .. } = *m;
        let Some(mut order) = self.order((session, urn))? else { return Ok(None) };
        if let Some(open) = self.open.get_mut(&(session, order.urn)) {
            open.tracked.bust(price, quantity);
            order.update(&open.tracked);
        } else {
            // Only its last report is left of it.
            order.executed = order.executed.saturating_sub(quantity.0);
            order.notional = order.notional.saturating_sub(price.times(quantity).0);
        }
        Ok(Some((
            Kind::Busted(Fill { number, urn, quantity, price, liquidity: 0, fee: -fee }),
            order,
        )))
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
        let is_replace = is_replace(asked, &venue.steps);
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
        group: order.group,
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

/// True if the client has asked for a replace. `request` is that of the last event of `steps`.
fn is_replace(request: &Request, steps: &Steps) -> bool {
    request.letter == b'U' || request.quantity.0 > 0 || steps.key().as_str() == ENDING_REPLACE
}

/// What FIX calls a loss of shares. A replace to fewer shares reaches the exchange as a cancel of the rest.
fn canceled(order: &mut Order, tracked: &tracker::Order, reason: u8, steps: &Steps) -> Kind {
    let is_by = |by: CanceledBy| tracked.canceled_by == by as u8;
    let is_own = |request: &&Request| {
        request.letter == b'X' && request.about == tracked.key && is_by(CanceledBy::Client)
    };
    let Some(request) = steps.request(tracked.key.session).filter(is_own) else {
        return match order.leaves {
            0 if is_by(CanceledBy::Carry) => {
                Kind::Canceled { previous: None, reason: REASON_NOT_CARRIED }
            }
            0 => Kind::Canceled { previous: None, reason },
            _ => Kind::Reduced { reason },
        };
    };
    let previous = std::mem::replace(&mut order.client_id, request.id.as_str().into());
    if !is_replace(request, steps) {
        return Kind::Canceled { previous: Some(previous), reason };
    }
    if order.leaves == 0 {
        // A replace to the executed shares or fewer ends the order as filled.
        order.quantity = tracked.totals().executed;
        order.ended = None;
    }
    Kind::Replaced { previous, old_urn: order.urn }
}
