//! The broker's client against a scripted exchange side over a network in memory: what a loss, a
//! doubling, a forgery or a death does, and what it must not do.

mod allowance;
mod failover;
mod fake;
mod forged;
mod login;
mod orders;
#[cfg(feature = "cli")]
mod programs;
mod real;
mod reports;
mod worked;

use fake::*;
use rialto::broker::*;
use rialto::client::Event;
use rialto::net::MemoryNetwork;
use rialto::types::*;
use rialto::wire::mold::{Header, PacketBuilder};
use rialto::wire::ouch::Report;
use rialto::wire::session::RefusedCode;

fn is_logged_in(event: &Event) -> bool {
    matches!(event, Event::LoggedIn(_))
}

fn is_gone(gone: Gone) -> impl Fn(&Event) -> bool {
    move |event| *event == Event::Disconnected(gone)
}

/// Messages in the datagrams that gateway `index` received: first sequence and blocks.
fn sequences(bench: &Bench) -> Vec<(usize, u64, u16)> {
    let header = |(index, bytes): &(usize, Vec<u8>)| {
        let header = Header::read(bytes).unwrap();
        (*index, header.sequence, header.count)
    };
    let messages =
        |(_, sequence, count): &(usize, u64, u16)| *sequence > 0 && *count > 0 && *count < u16::MAX;
    let token = |(_, bytes): &&(usize, Vec<u8>)| bytes[..10] != bench.fake.name.0;
    bench.fake.received.iter().filter(token).map(header).filter(messages).collect()
}

fn accepted_report(urn: u32) -> Report {
    Report::Accepted(rialto::wire::ouch::Accepted {
        timestamp: 1,
        urn: Urn(urn),
        side: Side::Buy,
        quantity: Quantity(100),
        symbol: Symbol::new("ALPH").unwrap(),
        price: Price(10_0000),
        tif: b'0',
        display: b'Y',
        order_ref: OrderRef(urn as u64),
        capacity: b'P',
        iso: b'N',
        cross: b'N',
        state: b'L',
        cl_ord_id: ClOrdId::BLANK,
        appendage: Default::default(),
        short: None,
    })
}
