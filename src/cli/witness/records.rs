//! The records of a broker's evidence file (`evidence.md`).
//!
//! Consumes what a broker gave to its connection and the connection's events; produces records. Must not know why
//! a message was sent.

use super::evidence::EvidenceWriter;
use rialto_base::types::*;
use rialto_base::wire::ouch;
use rialto_client::broker::*;
use rialto_client::{Event, Session, Update};
use rialto_net::Port;

/// The message that enters `order`. It is built here a second time, so that the audit also checks the library.
pub fn enter(order: &NewOrder, urn: Urn) -> ouch::Request {
    ouch::Request::Enter(ouch::Enter {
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
        appendage: ouch::Appendage { account: order.account, ..Default::default() },
        origin: None,
        is_late: false,
    })
}

/// Records a message that the connection took.
pub fn message(
    file: &mut EvidenceWriter,
    sent: Sent,
    message: &ouch::Request,
    now: Nanos,
) -> std::io::Result<()> {
    let mut bytes = [0; ouch::REQUEST_BYTES_MAX];
    let len = message.encode(&mut bytes);
    let (sequence, urn) = (sent.sequence.to_le_bytes(), sent.urn.0.to_le_bytes());
    file.append(b'M', now, &[&sequence, &urn, &bytes[..len]])
}

/// Writes the end record. `copies`: reports that arrived more than once.
pub fn finish(
    file: EvidenceWriter,
    broker: &Session<impl Port>,
    copies: u64,
    now: Nanos,
) -> std::io::Result<()> {
    let open = broker.unsettled() as u64;
    file.finish(now, &[open, broker.next_report(), copies, broker.counters().logins])
}

/// Records an event of the connection.
pub fn event(file: &mut EvidenceWriter, event: &Event, now: Nanos) -> std::io::Result<()> {
    match event {
        Event::Report(Update { number, report, .. }) => {
            file.append(b'R', now, &[&number.to_le_bytes(), &report.to_bytes()])
        }
        Event::Settled(s) => {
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
        Event::LoggedIn(l) => file.append(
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
        Event::Disconnected(gone) => {
            let why = match gone {
                Gone::Silence => b'S',
                Gone::TokenDead => b'T',
                Gone::Displaced => b'D',
            };
            file.append(b'G', now, &[&[why]])
        }
        Event::NewSession { .. } => file.append(b'C', now, &[]),
        _ => Ok(()),
    }
}
