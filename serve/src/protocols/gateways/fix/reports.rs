//! The venue's application messages about orders, in either version.

use super::Version;
use super::dictionary::VALUE_BYTES_MAX;
use super::message::{Body, Date, Message, Time, Value};
use super::requests::Refusal;
use crate::protocols::gateways::Io;
use crate::protocols::gateways::report::{
    Ended, Fill, Kind, Order, REASON_NOT_CARRIED, Report, Why,
};
use rialto_base::types::*;
use rialto_client::broker::{Decimal, RejectWords, cancel_text, reject_text};
use rialto_exchange::event::Barred;
use rialto_replay::tracker::NOT_CARRIED;
use std::fmt::Display;
use std::ops::Range;

/// In place of an OrderID.
const NONE: &str = "NONE";

/// Why a request is refused, as far as FIX has codes for it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    Other,
    Symbol,
    Closed,
    Limit,
    Unknown,
    Repeated,
    TooLate,
    Stale,
}

impl Cause {
    /// Of a reason of OUCH.
    pub fn of(reason: u16) -> Cause {
        use RejectReason::*;
        let is = |reasons: &[RejectReason]| reasons.iter().any(|own| *own as u16 == reason);
        match reason {
            0 => Cause::TooLate,
            _ if reason == RejectCode::OVERLOADED.0 => Cause::Stale,
            _ if is(&[Symbol]) => Cause::Symbol,
            _ if is(&[DestinationClosed, Halted]) => Cause::Closed,
            _ if is(&[SharesThreshold, MaxNotional, AggregateExposure, VolumeLimit]) => {
                Cause::Limit
            }
            _ => Cause::Other,
        }
    }

    /// OrdRejReason.
    fn of_order(self, version: Version) -> u8 {
        match self {
            Cause::Symbol => 1,
            Cause::Closed => 2,
            Cause::Limit => 3,
            Cause::Unknown => 5,
            Cause::Repeated => 6,
            Cause::Stale => 8,
            Cause::Other | Cause::TooLate => version.pick(0, 99),
        }
    }

    /// CxlRejReason.
    fn of_cancel(self, version: Version) -> u8 {
        match self {
            Cause::TooLate => 0,
            Cause::Unknown => 1,
            Cause::Repeated => version.pick(2, 6),
            _ => 2,
        }
    }
}

/// `words` explain the reason if the event names no closer cause.
fn refusal_of(why: Why, words: impl Display) -> Refusal {
    let text = match (why.reason, Barred::from_byte(why.barred)) {
        (0, _) => "the order has ended".into(),
        (_, Some(barred @ Barred::Expiry)) => {
            format!("{}: an order lasts {} days at most", barred.text(), why.days_max)
        }
        (_, Some(barred)) => barred.text().into(),
        (_, None) => words.to_string(),
    };
    Refusal::of(Cause::of(why.reason), text)
}

/// FIX's Side for OUCH's letter.
pub fn side_of(letter: u8) -> Option<char> {
    b"BSTE".iter().zip(['1', '2', '5', '6']).find(|pair| *pair.0 == letter).map(|pair| pair.1)
}

fn status_of(order: &Order) -> char {
    match (order.leaves, order.executed, order.ended) {
        (1.., 0, _) => '0',
        (1.., ..) => '1',
        (.., Some(Ended::Rejected)) => '8',
        (.., Some(Ended::Expired)) => 'C',
        (_, executed, None) if executed == order.quantity => '2',
        _ => '4',
    }
}

fn id_of(order: &Order) -> &str {
    if order.id.is_empty() { NONE } else { &order.id }
}

/// An order's AvgPx, rounded to six decimals.
struct Average<'a>(&'a Order);

impl Value for Average<'_> {
    fn put(&self, out: &mut Vec<u8>) {
        let shares = u128::from(self.0.executed.max(1));
        let millionths = (u128::from(self.0.notional) * 100 + shares / 2) / shares;
        match millionths % 100 {
            0 => Decimal((millionths / 100) as u64).put(out),
            _ => format!("{}.{:06}", millionths / 1_000_000, millionths % 1_000_000).put(out),
        }
    }
}

/// Adds OrdType, TimeInForce and what goes with them.
fn with_terms(body: Body, order: &Order, version: Version) -> Body {
    let (terms, is_market) = (&order.terms, order.price == Price::MARKET.0);
    // FIX 4.2 has no TimeInForce for the close.
    let kinds = match version {
        Version::Fix42 if terms.cross == b'C' => ['B', '5'],
        _ if terms.stop != 0 => ['4', '3'],
        _ => ['2', '1'],
    };
    let tif = match (terms.cross, order.tif) {
        (b'C', _) => version.pick('0', '7'),
        (1.., _) => '2',
        _ if terms.is_fill_or_kill => '4',
        (_, b'1') if order.is_dated => '6',
        (_, tif) => char::from(tif),
    };
    let price =
        |price: u32| (price != 0 && price != Price::MARKET.0).then_some(Decimal(price.into()));
    let body = body.with(40, kinds[usize::from(is_market)]).with_some(44, price(order.price));
    body.with_some(99, price(terms.stop))
        .with_some(59, (order.tif != 0).then_some(tif))
        .with_some(126, (terms.expires.0 != 0).then_some(Time(terms.expires)))
        .with_some(432, (terms.last_date != 0).then_some(Date(terms.last_date.into())))
        .with_some(111, (terms.is_hidden || terms.peak != 0).then_some(terms.peak))
        .with_some(2362, terms.group)
}

/// What an execution report says has happened.
#[derive(Clone, Copy)]
enum Event {
    /// The ExecType of both versions.
    Plain(char),
    /// True if no shares are left.
    Trade(bool),
    Bust,
    Status,
}

/// Adds ExecType and OrdStatus, and in FIX 4.2 ExecTransType.
fn with_event(body: Body, event: Event, status: char, version: Version) -> Body {
    let (transaction, older, newer) = match event {
        Event::Plain(kind) => ('0', kind, kind),
        Event::Trade(is_last) => ('0', if is_last { '2' } else { '1' }, 'F'),
        Event::Bust => ('1', status, 'H'),
        Event::Status => ('3', status, 'I'),
    };
    let status = if (older, status) == ('5', '0') { version.pick('5', '0') } else { status };
    body.with_some(20, version.pick(Some(transaction), None))
        .with(150, version.pick(older, newer))
        .with(39, status)
}

/// Adds all that every execution report has of an order.
fn with_order(
    body: Body,
    order: &Order,
    numbers: &AccountNumbers,
    id: impl Value,
    event: Event,
    version: Version,
) -> Body {
    let body = body.with(37, id_of(order)).with(11, &order.client_id).with(17, id);
    let body = with_event(body, event, status_of(order), version);
    let body = body.with(1, numbers.shown(order.terms.account)).with(55, order.terms.symbol);
    let body = body.with_some(54, side_of(order.terms.side)).with(38, order.quantity);
    let body = match order.ended {
        Some(Ended::Rejected) => body,
        _ => with_terms(body, order, version),
    };
    body.with(151, order.leaves).with(14, order.executed).with(6, Average(order))
}

fn with_fill(body: Body, fill: &Fill, version: Version) -> Body {
    let sign = if fill.fee < 0 { "-" } else { "" };
    let liquidity = match fill.liquidity {
        b'A' | b'J' => Some(1),
        b'R' => Some(2),
        _ => None,
    };
    body.with(32, fill.quantity.0)
        .with(31, Decimal(fill.price.0.into()))
        .with(12, (sign, Decimal(fill.fee.unsigned_abs())))
        .with(13, 3)
        .with_some(851, version.pick(None, liquidity))
}

/// The message of a report of the day with this name. It is the same whenever it is made. A drop copy's names the session.
pub fn report(
    report: &Report,
    is_drop_copy: bool,
    day: &str,
    numbers: &AccountNumbers,
    version: Version,
) -> Body {
    let Report { seq, time, user, kind, order } = report;
    let begin = |kind| Body::new(kind).with_some(57, is_drop_copy.then_some(user));
    let id = (day, ("-E", seq.0));
    let id_of_fill = |fill: &Fill| ((day, '-'), (fill.number.0, char::from(order.terms.side)));
    let plain = |kind| with_order(begin('8'), order, numbers, id, Event::Plain(kind), version);
    let body = match kind {
        Kind::Accepted => plain('0'),
        Kind::Carried => plain('D').with(378, 1),
        Kind::Rejected(why) => {
            let Refusal { cause, why } = refusal_of(*why, reject_text(why.reason));
            plain('8').with(103, cause.of_order(version)).with(58, why)
        }
        Kind::Executed(fill) => with_fill(
            with_order(
                begin('8'),
                order,
                numbers,
                id_of_fill(fill),
                Event::Trade(order.leaves == 0),
                version,
            ),
            fill,
            version,
        ),
        Kind::Busted(fill) => {
            let body = with_order(begin('8'), order, numbers, id, Event::Bust, version);
            with_fill(body.with(19, id_of_fill(fill)), fill, version)
        }
        Kind::Canceled { previous: Some(previous), .. } => plain('4').with(41, previous),
        Kind::Canceled { reason: b'T', .. } => plain('C'),
        Kind::Canceled { reason: REASON_NOT_CARRIED, .. } => plain('4').with(58, NOT_CARRIED),
        Kind::Canceled { reason, .. } => plain('4').with(58, cancel_text(*reason)),
        Kind::Replaced { previous, .. } => plain('5').with(41, previous),
        Kind::Reduced { reason } => plain('D').with(378, 5).with(58, cancel_text(*reason)),
        Kind::Triggered => {
            plain('D').with(378, version.pick(4, 99)).with(58, "the stop price was reached")
        }
        Kind::Refused { request, is_replace, why } => {
            let body = begin('9').with(11, request).with(41, &order.client_id);
            // These events do not tell the causes of one reason apart, so the text names all.
            let refusal = refusal_of(*why, RejectWords(why.reason));
            with_cancel_reject(body, Some(order), *is_replace, &refusal, version)
        }
        Kind::MassCanceled { request, symbol, side, count } => {
            let scope = if symbol.is_blank() { 7 } else { 1 };
            let body = begin('r').with(11, request).with(37, id).with(530, scope).with(531, scope);
            body.with(533, count).with(55, symbol).with_some(54, side_of(*side))
        }
        Kind::MassRefused { request, symbol, reason } => {
            let body =
                begin('r').with(11, request).with(530, if symbol.is_blank() { 7 } else { 1 });
            with_mass_reject(body.with(55, symbol), Cause::of(*reason), RejectWords(*reason))
        }
    };
    body.with(60, Time(*time))
}

fn with_cancel_reject(
    body: Body,
    order: Option<&Order>,
    is_replace: bool,
    refusal: &Refusal,
    version: Version,
) -> Body {
    body.with(37, order.map_or(NONE, id_of))
        .with(39, order.map_or('8', status_of))
        .with(434, if is_replace { 2 } else { 1 })
        .with(102, refusal.cause.of_cancel(version))
        .with(58, &refusal.why)
}

fn with_mass_reject(body: Body, cause: Cause, why: impl Display) -> Body {
    body.with(37, NONE)
        .with(531, 0)
        .with(532, u8::from(cause == Cause::Symbol))
        .with(58, why.to_string())
}

/// An execution report for a request that names no order, with what the request says.
fn rejection(message: &Message<'_>, id: impl Value, event: Event, version: Version) -> Body {
    let body = with_event(Body::new('8').with(37, NONE).with(17, id), event, '8', version);
    // A status request need not have the two, and a report must.
    let body =
        body.with(55, message.get(55).unwrap_or("[N/A]")).with(54, message.get(54).unwrap_or("1"));
    body.with_copies(message, &[11, 1, 38, 44]).with(151, 0).with(14, 0).with(6, 0)
}

/// The gateway's own refusal of a D, F, G or q. `order`: the one that it names.
pub fn refusal(
    message: &Message<'_>,
    order: Option<&Order>,
    refusal: &Refusal,
    io: &Io<'_>,
    version: Version,
) -> Body {
    let body = match message.kind() {
        "D" => {
            // No other message of this day has the same time and MsgSeqNum.
            let id = format!(
                "{}-G{}.{}",
                io.venue.day,
                io.venue.timestamp(io.wall),
                message.number(34).unwrap_or(0)
            );
            let body = match order {
                Some(order) => {
                    let named = Order {
                        client_id: message.get(11).unwrap_or_default().into(),
                        ..order.clone()
                    };
                    with_order(
                        Body::new('8'),
                        &named,
                        &io.venue.roster.numbers,
                        id,
                        Event::Plain('8'),
                        version,
                    )
                }
                None => rejection(message, id, Event::Plain('8'), version),
            };
            body.with(103, refusal.cause.of_order(version)).with(58, &refusal.why)
        }
        "q" => with_mass_reject(
            Body::new('r').with_copies(message, &[11, 530, 55, 54]),
            refusal.cause,
            &refusal.why,
        ),
        kind => {
            let previous =
                order.map(|order| &order.client_id[..]).or(message.get(41)).unwrap_or(NONE);
            let body = Body::new('9').with_copies(message, &[11]).with(41, previous);
            with_cancel_reject(body, order, kind == "G", refusal, version)
        }
    };
    body.with(60, Time(io.wall))
}

/// How an order stands; `None` = the request names none.
pub fn status(message: &Message<'_>, order: Option<&Order>, io: &Io<'_>, version: Version) -> Body {
    let body = match order {
        Some(order) => {
            with_order(Body::new('8'), order, &io.venue.roster.numbers, 0, Event::Status, version)
        }
        None => {
            rejection(message, 0, Event::Status, version).with(103, 5).with(58, "unknown order")
        }
    };
    body.with_copies(message, version.pick(&[], &[790])).with(60, Time(io.wall))
}

/// Answers to an OrderMassStatusRequest: one for each of `orders` in this `piece`, or one that says that there is none.
pub fn mass_status(
    message: &Message<'_>,
    orders: &[Order],
    piece: Range<usize>,
    io: &Io<'_>,
    version: Version,
) -> Vec<Body> {
    let mut bodies: Vec<Body> = orders[piece.clone()]
        .iter()
        .map(|order| {
            with_order(Body::new('8'), order, &io.venue.roster.numbers, 0, Event::Status, version)
        })
        .collect();
    if orders.is_empty() {
        bodies.push(rejection(message, 0, Event::Status, version).with(58, "no order is open"));
    }
    let counted = |(number, body): (usize, Body)| match version {
        Version::Fix42 => body,
        Version::Fix44 => {
            let is_last = if number >= orders.len() { 'Y' } else { 'N' };
            body.with_copies(message, &[584]).with(911, orders.len()).with(912, is_last)
        }
    };
    (piece.start + 1..)
        .zip(bodies)
        .map(|numbered| counted(numbered).with(60, Time(io.wall)))
        .collect()
}

/// `code`: its BusinessRejectReason.
pub fn business_reject(message: &Message<'_>, number: u64, code: u8, why: &str) -> Body {
    let id = [11, 324, 335, 584].into_iter().find_map(|tag| message.get(tag));
    // The dictionary has not checked the body of a type that it does not know.
    let id = id.filter(|id| id.len() <= VALUE_BYTES_MAX);
    Body::new('j')
        .with(45, number)
        .with(372, message.kind())
        .with_some(379, id)
        .with(380, code)
        .with(58, why)
}
