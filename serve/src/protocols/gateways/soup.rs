//! A client's session over SoupBinTCP: OUCH messages pass through as they are, or a drop copy is sent.
//!
//! Consumes bytes, reports and the time; produces bytes and messages for the exchange. Must not know sockets.

mod overrun;

use super::report::{Fill, Kind, Report, Terms};
use super::reports::Reports;
use super::uplink::LOST;
use super::venue::Venue;
use super::{End, Io, MESSAGES_PER_TURN, own_pace};
use crate::live::upstream::Decision;
use overrun::Overrun;
use rialto_base::bucket::Bucket;
use rialto_base::types::units::{MS, SECOND};
use rialto_base::types::*;
use rialto_base::wire::drop_copy;
use rialto_base::wire::ouch::{self, Malformed, REPORT_BYTES_MAX, Request};
use rialto_base::wire::session::letter_before_late;
use rialto_base::wire::soup::Packet;
use rialto_client::broker::{FORWARD_BYTES_MAX, is_cancel};
use rialto_exchange::event::{Event, EventBody};
use rialto_path::gateway::write_report;

/// The longest packet of a client, with its length.
pub const PACKET_BYTES_MAX: usize = 256;
const SILENCE_NS: u64 = 15 * SECOND;
/// How long the exchange may need to refuse the orders before a cancel. Then the gateway drops the rest: see [`overrun`].
const REFUSING_NS: u64 = 250 * MS;
/// How long the connection then stays for a client that does not stop sending.
const OVERRUN_NS: u64 = 5 * SECOND;
const TOO_FAST: &str =
    "too many messages per second: the orders that have no answer were not entered";

/// The first packet of `input` and its size; `None` while it is not whole. An error says what is wrong with it.
pub fn read(input: &[u8]) -> Result<Option<(Packet<'_>, usize)>, String> {
    let size = input.first_chunk().map_or(0, |length| 2 + usize::from(u16::from_be_bytes(*length)));
    if size > PACKET_BYTES_MAX {
        return Err(format!("a packet has {size} bytes, and the limit is {PACKET_BYTES_MAX}"));
    }
    // The login of version 4.1 has 5 more bytes, for a heartbeat timeout.
    if let Some([0, 52, b'L', fields @ .., _, _, _, _, _]) = input.get(..54)
        && let Ok(Some((Packet::LoginRequest(login), _))) =
            Packet::read(&[&[0, 47, b'L'], fields].concat())
    {
        return Ok(Some((Packet::LoginRequest(login), size)));
    }
    Packet::read(input)
        .map_err(|fault| format!("a packet is not one of SoupBinTCP 3.00: {fault:?}"))
}

/// Adds a packet to `output`.
pub fn write(packet: Packet<'_>, output: &mut Vec<u8>) {
    let start = output.len();
    output.resize(start + packet.size(), 0);
    packet.encode(&mut output[start..]);
}

/// The OUCH report that an event is; `None` if it is none. Its length comes with it.
pub fn report_of(event: &Event, timestamp: u64) -> Option<([u8; REPORT_BYTES_MAX], usize)> {
    let mut bytes = [0; REPORT_BYTES_MAX];
    let length = match event.body {
        // SoupBinTCP has no N, but the later reports must keep their numbers.
        EventBody::NotApplied(_) => {
            let (reason, cl_ord_id) = (RejectReason::Other as u16, ClOrdId::BLANK);
            ouch::Report::Rejected(ouch::Rejected { timestamp, urn: Urn(0), reason, cl_ord_id })
                .encode(&mut bytes)
        }
        _ => write_report(event, timestamp, &mut bytes)?,
    };
    Some((bytes, length))
}

/// A drop copy's message; `docs/gateways.md` has its table.
fn copy_of(Report { kind, order, time, user, .. }: &Report, venue: &Venue) -> Vec<u8> {
    let (Kind::Executed(fill) | Kind::Busted(fill)) = kind else {
        unreachable!("a drop copy's spool has only executions and busts");
    };
    let (timestamp, urn, match_number) = (venue.timestamp(*time), fill.urn, fill.number);
    let Fill { quantity, price, liquidity, fee, .. } = *fill;
    let report = match kind {
        Kind::Executed(_) => ouch::Report::Executed(ouch::Executed {
            timestamp,
            urn,
            quantity,
            price,
            liquidity,
            match_number,
        }),
        _ => ouch::Report::Broken(ouch::Broken { timestamp, urn, match_number, reason: b'S' }),
    };
    let mut client_order_id = Alpha::BLANK;
    client_order_id.0[..order.client_id.len()].copy_from_slice(order.client_id.as_bytes());
    let Terms { account, symbol, side, .. } = order.terms;
    let leaves = Quantity(order.leaves);
    let details = drop_copy::Details {
        user: *user,
        account,
        symbol,
        side,
        quantity,
        price,
        fee,
        leaves,
        client_order_id,
    };
    drop_copy::encode(&report.to_bytes(), &details).into()
}

/// True for a message that the exchange answers with an OUCH report, or rightly with none. Any other gets N.
pub fn is_answered(message: &[u8]) -> bool {
    // Only a client library may mark an order as late.
    let is_late = message.first().copied().and_then(letter_before_late).is_some();
    !is_late && (Malformed::of(message).urn.is_some() || Request::decode(message).is_ok())
}

/// True for what is passed to the exchange: also a request of OUCH 5.0 that it will refuse, such as a Modify.
fn is_ouch(message: &[u8]) -> bool {
    let is_request = message.first().is_some_and(|letter| b"XMCDEQFY".contains(letter));
    message.len() <= FORWARD_BYTES_MAX && (is_request || is_answered(message))
}

/// See [`super::exits::Framing`]. A faulty packet ends the connection.
pub fn framing(input: &[u8]) -> Option<(usize, bool)> {
    match read(input) {
        Ok(Some((Packet::Unsequenced([letter, ..]), size))) => Some((size, is_cancel(*letter))),
        Ok(found) => found.map(|(packet, size)| (size, matches!(packet, Packet::Logout))),
        Err(_) => Some((input.len(), true)),
    }
}

/// See the module's head.
pub struct Session {
    /// The next report to send.
    next: u64,
    heard: Nanos,
    said: Nanos,
    pace: Bucket,
    /// Since when orders have come faster than the exchange can refuse them.
    behind_since: Option<Nanos>,
    overrun: Option<Overrun>,
}

impl Session {
    /// Accepts a login that asks for report `wanted`.
    pub fn begin(name: SessionName, wanted: u64, last: u64, io: &mut Io<'_>) -> Session {
        let next = if (1..=last).contains(&wanted) { wanted } else { last + 1 };
        write(Packet::LoginAccepted { session: name, sequence: next }, io.output);
        Session {
            next,
            heard: io.now,
            said: io.now,
            pace: own_pace(),
            behind_since: None,
            overrun: None,
        }
    }

    /// Sends some reports and takes some packets. True if there is more to do at once.
    pub fn turn(&mut self, reports: &mut Reports, io: &mut Io<'_>) -> Result<bool, End> {
        let before = io.output.len();
        let until = reports.last().min(self.next + MESSAGES_PER_TURN as u64 - 1);
        while self.next <= until && io.has_room() {
            match reports {
                Reports::Ouch(spool) => write(Packet::Sequenced(spool.get(self.next)?), io.output),
                Reports::Fix(_) => unreachable!("a login has one protocol"),
                Reports::Copies(orders) => {
                    let copy = copy_of(&orders.report(self.next)?, io.venue);
                    write(Packet::Sequenced(&copy), io.output);
                }
            }
            self.next += 1;
        }
        let has_reports = self.next <= reports.last();
        if io.venue.is_over && !has_reports {
            write(Packet::EndOfSession, io.output);
            return Err(End::silent("the day has ended"));
        }
        if io.window.has_lost && self.overrun.is_none() {
            self.overrun = Some(Overrun::new(io.now, End::gateway(LOST), io.window.next_urn));
        }
        let has_packets = self.take_packets(matches!(reports, Reports::Ouch(_)), io)?;
        if let Some(overrun) = &self.overrun {
            let is_done = framing(io.input).is_none() && io.window.is_idle() && !has_reports;
            if is_done || io.now.since(overrun.since) > OVERRUN_NS && !io.has_exit() {
                return Err(overrun.end.clone());
            }
        }
        if io.silence_ns(self.heard) > SILENCE_NS {
            return Err(End::client("the client was silent for 15 s"));
        }
        if io.output.len() == before && io.now.since(self.said) >= SECOND {
            write(Packet::ServerHeartbeat, io.output);
        }
        if io.output.len() > before {
            self.said = io.now;
        }
        Ok(has_packets || has_reports && io.has_room())
    }

    fn take_packets(&mut self, trades: bool, io: &mut Io<'_>) -> Result<bool, End> {
        for _ in 0..MESSAGES_PER_TURN {
            let Some((packet, size)) = read(io.input).map_err(End::client)? else {
                self.behind_since = None;
                return io.at_end_of_input();
            };
            self.heard = io.now;
            match packet {
                Packet::Unsequenced(_) if !trades => {
                    return Err(End::client("a drop copy cannot send orders"));
                }
                // Nothing can be answered after the day's last report.
                Packet::Unsequenced(_) if io.venue.is_over => {}
                Packet::Unsequenced(message) if !is_ouch(message) => {
                    return Err(End::client(
                        "a message is not one of OUCH 5.0 that the venue takes",
                    ));
                }
                Packet::Unsequenced(message) => {
                    if !self.take_message(message, io) {
                        return Ok(false);
                    }
                }
                Packet::ClientHeartbeat | Packet::Debug(_) => {
                    if !self.pace.pass(io.now).take(1) {
                        return Ok(false);
                    }
                }
                // The answers to its last messages come first.
                Packet::Logout if !io.window.is_idle() => return Ok(false),
                Packet::Logout => {
                    let end = self.overrun.take().map(|overrun| overrun.end.why);
                    return Err(End::client(end.unwrap_or("the client has logged out".into())));
                }
                _ => return Err(End::client("a client may not send such a packet now")),
            }
            io.input = &io.input[size..];
        }
        Ok(true)
    }

    /// False if it has to be offered again.
    fn take_message(&mut self, message: &[u8], io: &mut Io<'_>) -> bool {
        if let Some(overrun) = &mut self.overrun {
            let Some(rest) = overrun.rest_of(message) else { return true };
            io.is_limited = !io.window.has_room();
            if !io.is_limited {
                io.forward(&rest, false);
                overrun.note_sent(&rest);
            }
            return !io.is_limited;
        }
        let is_excess = match io.decide(message[0]) {
            None => return false,
            Some(Decision::Wait) => {
                self.behind_since.take_if(|_| !is_cancel(message[0]));
                return false;
            }
            Some(Decision::Send) => false,
            Some(Decision::Refuse(_)) if io.window.has_room() => true,
            Some(Decision::Refuse(_)) => {
                io.is_limited = true;
                let is_late = io.now.since(*self.behind_since.get_or_insert(io.now)) > REFUSING_NS;
                if is_late && io.has_exit() {
                    self.overrun =
                        Some(Overrun::new(io.now, End::client(TOO_FAST), io.window.next_urn));
                }
                return false;
            }
        };
        io.forward(message, is_excess);
        if let Some(urn) = Malformed::of(message).urn
            && (1..=urn.0).contains(&io.window.next_urn)
        {
            io.window.next_urn = urn.0.wrapping_add(1);
        }
        true
    }
}
