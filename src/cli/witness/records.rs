//! The records of a broker's evidence file (`evidence.md`).
//!
//! Consumes what a broker gave to its connection and the connection's events; produces records. Must not know why
//! a message was sent.

use super::evidence::EvidenceWriter;
use rialto_base::types::*;
use rialto_base::wire::ouch::{self, Outbound, REPORT_BYTES_MAX};
use rialto_client::broker::*;
use rialto_exchange::command::GOOD_TILL_CANCELED;
use rialto_net::Port;

/// The message that enters `order`. It is built here a second time, so that the audit also checks the library.
pub fn enter(order: &NewOrder, urn: Urn) -> ouch::Inbound {
    ouch::Inbound::Enter(ouch::Enter {
        urn,
        side: order.side.letter(),
        quantity: order.quantity,
        symbol: order.symbol,
        price: u64::from(order.price.0),
        tif: if order.tif == TimeInForce::Day { b'0' } else { b'3' },
        display: b'Y',
        capacity: order.capacity,
        iso: b'N',
        cross: b'N',
        cl_ord_id: order.cl_ord_id,
        appendage: ouch::Appendage { account: order.account, min_quantity: None },
    })
}

/// Records a message that the connection took.
pub fn message(
    file: &mut EvidenceWriter,
    sent: Sent,
    message: &ouch::Inbound,
    now: Nanos,
) -> std::io::Result<()> {
    let mut bytes = [0; ouch::INBOUND_BYTES_MAX];
    let len = message.encode(&mut bytes);
    let (sequence, urn) = (sent.sequence.to_le_bytes(), sent.urn.0.to_le_bytes());
    file.append(b'M', now, &[&sequence, &urn, &bytes[..len]])
}

/// The bytes of a report as the library read it from `block`.
pub fn report<'a>(
    report: &Outbound,
    block: &'a [u8],
    bytes: &'a mut [u8; REPORT_BYTES_MAX],
) -> &'a [u8] {
    // An order of an earlier day has tags that `Outbound` does not hold.
    if matches!(report, Outbound::Accepted(m) if m.tif == GOOD_TILL_CANCELED) {
        return block;
    }
    let mut len = report.encode(bytes);
    if let Some(reason) = ouch::refused_replace(block) {
        len = ouch::put_refused_replace(bytes, len, reason);
    }
    &bytes[..len]
}

/// Writes the end record. `copies`: reports that arrived more than once.
pub fn finish(
    file: EvidenceWriter,
    broker: &Broker<impl Port>,
    copies: u64,
    now: Nanos,
) -> std::io::Result<()> {
    let open = broker.unsettled() as u64;
    file.finish(now, &[open, broker.next_report(), copies, broker.counters().logins])
}

/// Records an event of the connection, with its `block` from [`Broker::poll_with_bytes`].
pub fn event(
    file: &mut EvidenceWriter,
    event: &BrokerEvent,
    block: &[u8],
    now: Nanos,
) -> std::io::Result<()> {
    match event {
        BrokerEvent::Report { number, report: read } => {
            let mut bytes = [0; REPORT_BYTES_MAX];
            file.append(b'R', now, &[&number.to_le_bytes(), report(read, block, &mut bytes)])
        }
        BrokerEvent::UnknownReport { number, .. } => {
            file.append(b'R', now, &[&number.to_le_bytes(), block])
        }
        BrokerEvent::Settled(s) => {
            let how = match s.by {
                SettledBy::Report => b'R',
                SettledBy::Applied => b'K',
                SettledBy::NotApplied => b'N',
                SettledBy::Withdrawn => b'W',
                SettledBy::Unknown => b'?',
            };
            let parts = [&s.sequence.to_le_bytes()[..], &s.transmissions.to_le_bytes(), &[how]];
            file.append(b'K', now, &parts)
        }
        BrokerEvent::LoggedIn(l) => file.append(
            b'L',
            now,
            &[
                &l.applied.to_le_bytes(),
                &l.next_report.to_le_bytes(),
                &l.next_urn.to_le_bytes(),
                &l.generation.to_le_bytes(),
                l.name.text().as_bytes(),
            ],
        ),
        BrokerEvent::Disconnected(gone) => {
            let why = match gone {
                Gone::Silence => b'S',
                Gone::TokenDead => b'T',
                Gone::Displaced => b'D',
            };
            file.append(b'G', now, &[&[why]])
        }
        BrokerEvent::SessionChanged { old, new } => {
            file.append(b'C', now, &[old.text().as_bytes(), new.text().as_bytes()])
        }
        BrokerEvent::Refused { .. } | BrokerEvent::LoggedOff | BrokerEvent::EndOfDay => Ok(()),
    }
}
