//! Whether a request with PossDupFlag or PossResend is one that the exchange has had.
//!
//! Both mistakes cost money. A repeat that is taken for new trades twice. A new request that is taken for a repeat gets no answer.
//! The flags prove nothing: an engine also sets 43=Y on what it has queued and never sent. Nor does the ClOrdID, which may begin
//! at 1 each day. So a repeat must also ask for the same, and must have been sent before its answer. In doubt the client is told.

use super::history::History;
use super::logon::LATENCY_NS_MAX;
use super::message::Message;
use super::reports::side_of;
use super::terms;
use crate::protocols::gateways::orders::Orders;
use crate::protocols::gateways::report::{Kind, Order, Report};
use rialto_base::types::units::SECOND;
use rialto_base::types::*;
use std::io;

/// A request may have been sent so much earlier than its age says: it has also waited on its way here.
const WAY_NS: u64 = 5 * SECOND;

/// What the exchange has had of a request.
pub enum Recalled {
    Never,
    /// With its order as it is now; a mass cancel has none.
    Repeat(Option<Order>),
    /// The gateway cannot tell, for this reason.
    Unsure(&'static str),
}

/// Looks for a D, F, G or q in today's reports, and in the earlier days since it was first sent. Without that time it looks in the
/// last one. `account` finds the one that it names, `wall` is the time of day, and today `began` then. An error if a report cannot be read.
pub fn recall(
    message: &Message<'_>,
    account: impl Fn() -> Option<AccountName>,
    history: &mut History,
    wall: Nanos,
    began: Nanos,
) -> io::Result<Recalled> {
    if !message.flag(43) && !message.flag(97) {
        return Ok(Recalled::Never);
    }
    let client_id = message.get(11).unwrap_or_default();
    let first_sent = first_sent(message, wall);
    let has_account = |report: &Report| {
        report.kind != Kind::Accepted
            || account().is_none_or(|name| name == report.order.terms.account)
    };
    let is_of_today = match history.today.answer_to(client_id)? {
        // Only the day of the carried order's request knows what that has asked for. With 97=Y alone the client gets a status.
        Some(Report { kind: Kind::Carried, .. }) if message.flag(43) => false,
        Some(report) => may_answer(&report, message, &history.today) && has_account(&report),
        None => message.kind() == "q" && history.today.knows(client_id),
    };
    if is_of_today {
        return Ok(Recalled::Repeat(history.today.find(client_id)?));
    }

    let is_sent_after = |time: Nanos| first_sent.is_some_and(|sent| sent > time);
    let mut next_began = began;
    for (index, day_began) in history.beginnings().into_iter().enumerate() {
        if is_sent_after(next_began.plus(WAY_NS)) || first_sent.is_none() && index > 0 {
            break;
        }
        let orders = history.day(index)?;
        let answer =
            orders.answer_to(client_id)?.filter(|report| may_answer(report, message, orders));
        // A request that was sent long after the answer is another one. TransactTime is the application's, and proves less.
        let is_later = |report: &Report| {
            is_sent_after(report.time.plus(LATENCY_NS_MAX))
                && (is_sent_after(next_began) || !message.flag(97))
        };
        if let Some(answer) = answer.filter(|report| !is_later(report)) {
            // An account's number may have meant another account on that day.
            if is_sent_after(next_began) || !has_account(&answer) {
                return Ok(Recalled::Unsure(
                    "it may repeat a request of the day before with this ClOrdID, and was not entered again",
                ));
            }
            let order = orders.find(client_id)?;
            return Ok(Recalled::Repeat(history.now(order)?));
        }
        next_began = day_began;
    }
    Ok(match first_sent.is_some_and(|sent| sent < next_began) && !history.has_all_days() {
        true => {
            Recalled::Unsure("it is too old to say what became of it, and was not entered again")
        }
        false => Recalled::Never,
    })
}

/// Tells requests with one ClOrdID apart that the gateway has refused itself, and so have no report.
pub fn checksum(message: &Message<'_>) -> u32 {
    let tags = [41, 1, 55, 54, 38, 40, 44, 99, 59, 126, 432, 110, 111, 18, 2964, 47, 528, 114];
    let terms = tags.map(|tag| message.get(tag).unwrap_or_default());
    // Last, and without brackets: the checksums that earlier releases have stored stay right.
    let group = message.get(2362).unwrap_or_default();
    crc32c::crc32c(format!("{}{terms:?}{group}", message.kind()).as_bytes())
}

/// How long before its SendingTime the time in `tag` is, ns. So the client's clock may be wrong.
pub fn age(message: &Message<'_>, tag: u32) -> Option<u64> {
    let first = message.time(tag)?;
    Some(message.time(52)?.since(first))
}

/// How long it has waited at the client at least, ns. A repeat under a new number has only its TransactTime to show that.
pub fn waited(message: &Message<'_>) -> u64 {
    let since_made = age(message, 60).filter(|_| message.flag(97));
    since_made.max(age(message, 122)).unwrap_or(0)
}

/// When it was first sent at the latest, by the venue's clock.
fn first_sent(message: &Message<'_>, wall: Nanos) -> Option<Nanos> {
    // With both flags, OrigSendingTime is only that of the second attempt.
    let tag = if message.flag(97) { 60 } else { 122 };
    message.time(tag).map(|_| Nanos(wall.0.saturating_sub(waited(message))))
}

/// False if `report`, which is among `orders`, is surely the answer to another request. Only what a report repeats unchanged is compared.
fn may_answer(report: &Report, message: &Message<'_>, orders: &Orders) -> bool {
    let order = &report.order;
    let has_symbol =
        |symbol: Symbol| message.get(55).map_or(Some(Symbol::BLANK), Symbol::new) == Some(symbol);
    let has_side = |letter| message.get(54).and_then(|side| side.chars().next()) == side_of(letter);
    let has_price = |tag, price| {
        terms::price(message, tag).is_ok_and(|asked| asked.is_none_or(|asked| asked == price))
    };
    let quantity = terms::shares(message, 38).ok().flatten().unwrap_or(order.quantity);
    let named =
        message.get(41).zip(message.get(11)).and_then(|(id, own)| orders.chain_before(id, own));
    let names_order = match named {
        Some(_) => named == order.chain,
        // The request may have named it by its OrderID, or by a ClOrdID of the day before.
        None => message.get(37) == Some(&order.id[..]) || orders.is_carried(order),
    };
    let has_terms = has_symbol(order.terms.symbol)
        && has_side(order.terms.side)
        && has_price(44, order.price)
        && quantity == order.quantity;
    match (message.kind(), &report.kind) {
        // Since that request the order may have lost shares, and a night may have changed its ticker.
        ("D" | "G", Kind::Carried) => {
            let may_have_side = message.get(54).is_none() || has_side(order.terms.side);
            may_have_side && has_price(44, order.price) && quantity >= order.quantity
        }
        ("D", Kind::Accepted) => has_terms && terms::asks_for(message, order),
        // The log has no terms of an order that the exchange could not read.
        ("D", Kind::Rejected(_)) => has_terms || order.terms.symbol.is_blank(),
        ("F", Kind::Canceled { .. } | Kind::Refused { is_replace: false, .. })
        | ("G", Kind::Refused { is_replace: true, .. }) => names_order,
        ("G", Kind::Replaced { .. }) if order.leaves == 0 => names_order,
        ("G", Kind::Replaced { old_urn, .. }) => {
            // Self-match prevention may have taken more shares while a reduction was under way.
            let is_overtaken = *old_urn == order.urn && quantity > order.quantity;
            names_order
                && has_price(44, order.price)
                && (quantity == order.quantity || is_overtaken)
        }
        ("q", Kind::MassCanceled { symbol, side, .. }) => has_symbol(*symbol) && has_side(*side),
        ("q", Kind::MassRefused { .. }) => true,
        _ => false,
    }
}
