//! What becomes of a client's application message: an OUCH message for the exchange, or an answer of the gateway's own.
//!
//! Every request carries its ClOrdID to the exchange, whose log then has it whatever the outcome is. That is how a request is
//! known when it comes again.

use super::message::{Body, Message};
use super::reports::{self, Cause};
use super::status::Subscriptions;
use super::{Version, terms};
use crate::gateways::Io;
use crate::gateways::orders::Orders;
use crate::gateways::report::{Order, alias};
use rialto::broker::FORWARD_BYTES_MAX;
use rialto::types::*;
use rialto::wire::ouch::{self, Inbound, Request};
use std::collections::{BTreeSet, VecDeque};
use std::io;

/// Ids of refused requests that a connection remembers.
const REFUSED_MAX: usize = 10_000;

/// The outcome of [`Desk::take`].
pub enum Decision {
    Forwarded,
    /// Perhaps none.
    Answers(Vec<Body>),
    /// Nothing was done. The message has to be offered again.
    Waits,
}

/// Why the gateway refuses a request.
pub struct Refusal {
    pub cause: Cause,
    pub why: String,
}

impl<T: Into<String>> From<T> for Refusal {
    fn from(why: T) -> Refusal {
        Refusal { cause: Cause::Other, why: why.into() }
    }
}

impl Refusal {
    pub fn of(cause: Cause, why: impl Into<String>) -> Refusal {
        Refusal { cause, why: why.into() }
    }
}

/// A request that is on its way to the exchange.
struct Unanswered {
    /// Its client sequence there, and its MsgSeqNum.
    sequence: u64,
    number: u64,
    id: ClOrdId,
    /// Of the order that it changes.
    chain: Option<u32>,
}

/// An OUCH message, and whether it uses up the next URN.
struct Ouch {
    bytes: [u8; FORWARD_BYTES_MAX],
    length: usize,
    has_urn: bool,
}

impl Ouch {
    fn new(has_urn: bool, write: impl FnOnce(&mut [u8]) -> usize) -> Ouch {
        let mut bytes = [0; FORWARD_BYTES_MAX];
        let length = write(&mut bytes);
        Ouch { bytes, length, has_urn }
    }
}

/// The requests of one connection.
pub struct Desk {
    version: Version,
    pub is_drop_copy: bool,
    unanswered: VecDeque<Unanswered>,
    refused: BTreeSet<ClOrdId>,
    pub status: Subscriptions,
}

impl Desk {
    pub fn new(version: Version, is_drop_copy: bool) -> Desk {
        let (unanswered, refused, status) = Default::default();
        Desk { version, is_drop_copy, unanswered, refused, status }
    }

    /// `applied`: the client sequence that the log has reached.
    pub fn forget_answered(&mut self, applied: u64) {
        self.unanswered.retain(|request| request.sequence > applied);
    }

    /// Its MsgSeqNum.
    pub fn oldest_unanswered(&self) -> Option<u64> {
        self.unanswered.front().map(|request| request.number)
    }

    /// Takes a message that has passed the dictionary. Answers wait until the session `is_settled`. An error if an order cannot
    /// be read.
    pub fn take(
        &mut self,
        message: &Message<'_>,
        number: u64,
        is_settled: bool,
        orders: &mut Orders,
        io: &mut Io<'_>,
    ) -> io::Result<Decision> {
        let reject = |code: u8, why: &str| reports::business_reject(message, number, code, why);
        Ok(Decision::Answers(match message.kind() {
            "D" | "F" | "G" | "q" if !self.is_drop_copy => {
                return self.take_change(message, number, is_settled, orders, io);
            }
            _ if !is_settled => return Ok(Decision::Waits),
            _ if is_routed(message) => vec![reject(0, NOT_ROUTED)],
            "e" | "g" => self
                .status
                .take(message, io.venue)
                .unwrap_or_else(|(code, why)| vec![reject(code, why)]),
            _ if self.is_drop_copy => {
                vec![reject(3, "a drop copy takes only requests for trading status")]
            }
            "H" => {
                let order = orders.find(message.get(11).unwrap_or_default())?;
                let order = order.filter(|order| terms::check_names(message, order).is_ok());
                vec![reports::status(message, order.as_ref(), io, self.version)]
            }
            _ => vec![reject(3, "the venue does not take this type of message")],
        }))
    }

    fn take_change(
        &mut self,
        message: &Message<'_>,
        number: u64,
        is_settled: bool,
        orders: &mut Orders,
        io: &mut Io<'_>,
    ) -> io::Result<Decision> {
        let client_id = message.get(11).unwrap_or_default();
        let (id, is_known) = (alias(client_id), orders.knows(client_id));
        let named = message.get(41).or(is_known.then_some(client_id));
        let order = named.map(|named| orders.find(named)).transpose()?.flatten();
        let chain = order.as_ref().and_then(|order| order.chain);
        let is_in_the_way =
            |other: &Unanswered| other.id == id || chain.is_some() && other.chain == chain;
        if self.unanswered.iter().any(is_in_the_way) {
            return Ok(Decision::Waits);
        } else if message.flag(43) && is_known
            || message.flag(97) && !is_known && self.refused.contains(&id)
        {
            return Ok(Decision::Answers(Vec::new()));
        }
        let refusal = match is_known {
            true => Refusal::of(Cause::Repeated, "this ClOrdID was used today"),
            false => match translate(message, order.as_ref(), io) {
                Ok(_) if !io.window.has_room() => return Ok(Decision::Waits),
                Ok(mut ouch) => {
                    let client_id = LongText::new(client_id).expect("it was checked");
                    let origin = Origin { client_id, ..Origin::default() };
                    let length = ouch::put_origin(&mut ouch.bytes, ouch.length, &origin);
                    let sequence = io.window.push(&ouch.bytes[..length]);
                    io.window.next_urn = io.window.next_urn.wrapping_add(ouch.has_urn.into());
                    self.unanswered.push_back(Unanswered { sequence, number, id, chain });
                    return Ok(Decision::Forwarded);
                }
                Err(refusal) => refusal,
            },
        };
        if !is_settled {
            return Ok(Decision::Waits);
        } else if is_known && message.flag(97) {
            let status = |order| reports::status(message, Some(order), io, self.version);
            return Ok(Decision::Answers(order.iter().map(status).collect()));
        }
        if self.refused.len() >= REFUSED_MAX {
            self.refused.clear();
        }
        self.refused.insert(id);
        Ok(Decision::Answers(vec![reports::refusal(
            message,
            order.as_ref(),
            &refusal,
            io,
            self.version,
        )]))
    }
}

const NOT_ROUTED: &str = "the venue routes for nobody: leave out OnBehalfOf and DeliverTo";

fn is_routed(message: &Message<'_>) -> bool {
    [115, 116, 144, 128, 129, 145].into_iter().any(|tag| message.get(tag).is_some())
}

/// `order`: the one that an F or a G names.
fn translate(message: &Message<'_>, order: Option<&Order>, io: &Io<'_>) -> Result<Ouch, Refusal> {
    let client_id = message.get(11).unwrap_or_default();
    let is_printable = client_id.bytes().all(|byte| (0x20..0x7f).contains(&byte));
    let (urn, cl_ord_id) = (Urn(io.window.next_urn), alias(client_id));
    // By its age, so that the client's clock may be wrong.
    let age = message.time(122).zip(message.time(52)).map(|(first, sent)| sent.since(first));
    if !is_printable || client_id.len() > LongText::BYTES_MAX || client_id.ends_with(' ') {
        return Err(
            "ClOrdID must have 1 to 64 printable ASCII characters, and no blank at its end".into(),
        );
    } else if is_routed(message) {
        return Err(NOT_ROUTED.into());
    } else if age.is_some_and(|age| age > io.wall.since(io.venue.changes.began)) {
        return Err("it was first sent before this trading day began".into());
    } else if io.venue.is_over {
        return Err(Refusal::of(Cause::Closed, "the trading day has ended"));
    } else if urn == Urn(0) {
        return Err("the session has sent as many requests as a day allows".into());
    }
    match (message.kind(), order) {
        ("D", _) => {
            let order = terms::new_order(message, io)?.id(cl_ord_id);
            Ok(Ouch::new(true, |out| order.encode(urn, out)))
        }
        ("q", _) => {
            let request =
                Request::MassCancel(ouch::MassCancel { urn, ..terms::mass_cancel(message, io)? });
            Ok(Ouch::new(true, |out| request.encode(out)))
        }
        (_, None) => Err(Refusal::of(Cause::Unknown, "no order of today has this OrigClOrdID")),
        (_, Some(order)) if order.leaves == 0 => {
            Err(Refusal::of(Cause::TooLate, "the order has ended"))
        }
        ("F", Some(order)) => terms::check_names(message, order).map(|()| cancel(order, 0)),
        (_, Some(order)) => replace(order, &terms::changed(message, order)?, urn, cl_ord_id),
    }
}

/// `total`: the shares that it has executed today, and those that stay open.
fn cancel(order: &Order, total: u32) -> Ouch {
    let cancel = Inbound::Cancel(ouch::Cancel { urn: order.urn, quantity: Quantity(total) });
    Ouch::new(false, |out| cancel.encode(out))
}

fn replace(order: &Order, wanted: &Order, urn: Urn, cl_ord_id: ClOrdId) -> Result<Ouch, Refusal> {
    let Some(total @ 1..) = wanted.quantity.checked_sub(order.earlier) else {
        return Err("OrderQty leaves no shares for today: cancel the order".into());
    };
    let only_reduces =
        (wanted.price, wanted.tif) == (order.price, order.tif) && wanted.quantity <= order.quantity;
    if only_reduces || wanted.quantity <= order.quantity - order.leaves {
        return Ok(cancel(order, total));
    }
    let replace = Inbound::Replace(ouch::Replace {
        old_urn: order.urn,
        urn,
        quantity: Quantity(total),
        price: wanted.price.into(),
        tif: wanted.tif,
        display: terms::display(&order.terms),
        iso: b'N',
        cl_ord_id,
    });
    Ok(Ouch::new(true, |out| {
        let length = replace.encode(out);
        ouch::put_keep(out, length)
    }))
}
