//! Mass cancel, the switch of order entry, post-only and self-match prevention: from datagram to report.

pub mod kinds;
mod queries;

use crate::sessions::{act, with_room};
use crate::venue::client::{RawClient, buy, sell};
use crate::venue::{Options, Venue, genesis};
use rialto::exchange::act::{Deed, Prevention, Standing};
use rialto::exchange::genesis::Genesis;
use rialto::net::Port;
use rialto::types::*;
use rialto::wire::mold::{self, Packet};
use rialto::wire::ouch::{self, Instructions, Report, Request};
use rialto_base::types::units::MS;

fn tagged(order: Vec<u8>, tags: &[u8]) -> Vec<u8> {
    [&order[..45], &(tags.len() as u16).to_be_bytes(), tags].concat()
}

fn mass_cancel(urn: u32, symbol: &str, side: Option<u8>) -> Request {
    let symbol = Symbol::new(symbol).unwrap_or_default();
    Request::MassCancel(ouch::MassCancel {
        urn: Urn(urn),
        firm: Alpha::BLANK,
        symbol,
        side,
        origin: None,
    })
}

fn switch(urn: u32, enable: bool) -> Request {
    Request::SwitchEntry(ouch::SwitchEntry { urn: Urn(urn), firm: Alpha::BLANK, enable })
}

/// The reports that have arrived, as they came.
fn blocks(client: &mut RawClient) -> Vec<Vec<u8>> {
    let mut all = Vec::new();
    let mut take = |datagram: &[u8], _| {
        if let Ok((header, Packet::Messages(blocks))) = mold::parse(datagram) {
            all.extend(blocks.filter(|_| header.sequence > 0).map(<[u8]>::to_vec));
        }
    };
    while client.port.receive(&mut take) > 0 {}
    all
}

/// Letter and URN, then the instructions or the reason.
fn word(block: &[u8]) -> String {
    match Report::decode(block) {
        Report::Accepted(m) => {
            let Instructions { post_only, self_match, .. } = m.instructions();
            let letters =
                post_only.then_some(b'P').into_iter().chain(self_match.map(|s| s.letter()));
            format!("A{}{}", m.urn.0, letters.map(char::from).collect::<String>())
        }
        Report::Canceled(m) => format!("C{}{}", m.urn.0, char::from(m.reason)),
        Report::Rejected(m) => format!("J{}:{:x}", m.urn.0, m.reason),
        Report::Restated(m) => format!("R{}{}{}", m.urn.0, char::from(m.reason), m.quantity.0),
        Report::Broken(m) => format!("B{}:{}", m.urn.0, m.match_number.0),
        Report::Done(m) => format!("{}{}", char::from(block[0]), m.urn.0),
        Report::Unknown(_) => panic!("{block:?}"),
        _ => char::from(block[0]).into(),
    }
}

fn exchange(venue: &mut Venue, client: &mut RawClient, messages: &[Vec<u8>]) -> Vec<Vec<u8>> {
    client.send(&messages.iter().map(Vec::as_slice).collect::<Vec<_>>());
    venue.run(MS);
    blocks(client)
}

fn words(blocks: &[Vec<u8>]) -> String {
    blocks.iter().map(|block| word(block)).collect::<Vec<_>>().join(" ")
}

fn logged_in(genesis: fn(usize) -> Genesis) -> (Venue, RawClient) {
    let mut venue = Venue::with(Options { genesis, reports_kept: 512, ..Options::default() });
    let mut client = venue.client(0);
    client.login(&mut venue);
    (venue, client)
}

#[test]
fn requests_are_answered_after_their_effects() {
    let (mut venue, mut client) = logged_in(genesis);
    let sells = mass_cancel(4, "AAPL", Some(b'S'));
    let orders = [buy(1, 1_000), sell(2, 2_000), buy(3, 1_000), sells.to_bytes()];
    let reports = exchange(&mut venue, &mut client, &orders);
    assert_eq!(words(&reports), "A1 A2 A3 C2U X4");
    let repeated = ouch::Control::MassCancel { symbol: Alpha(*b"AAPL    "), side: Some(b'S') };
    assert!(matches!(Report::decode(&reports[4]), Report::Done(m) if m.control == repeated));
    let cases = [
        // A side of 0 must not become "both sides".
        (mass_cancel(5, "", Some(0)).to_bytes(), "J5:9"),
        (mass_cancel(6, "NONE", None).to_bytes(), "J6:17"),
        (mass_cancel(7, "MSFT", None).to_bytes(), "X7"),
        (mass_cancel(8, "", None).to_bytes()[..16].to_vec(), "N"),
        (switch(8, false).to_bytes(), "G8"),
        (buy(9, 1_000), "J9:c"),
        (switch(10, true).to_bytes(), "K10"),
        (buy(11, 1_000), "A11"),
    ];
    for (message, expected) in cases {
        assert_eq!(words(&exchange(&mut venue, &mut client, &[message])), expected);
    }
}

#[test]
fn each_value_of_the_tags_reaches_the_exchange_and_is_repeated() {
    let cases: [(&[u8], &str); 13] = [
        (b"", "A2 C2Q"),
        (b"\x02\x1D*\x02\x0CN", "A2 C2Q"),
        (b"\x02\x1DN", "A2N E E"),
        (b"\x02\x1DW", "A2W C2Q"),
        (b"\x02\x1DO", "A2O C1Q"),
        (b"\x02\x1DB", "A2B C1Q C2Q"),
        (b"\x02\x1DD", "A2D C1Q C2Q"),
        (b"\x02\x1DY", "A2D C1Q C2Q"),
        (b"\x02\x1DN\x04\xC9\x01ck\x02\x0CP\x05\x02A00 \x05\x03\0\0\0\0", "A2PN C2G"),
        (b"\x02\x1Dw", "J2:f"),
        (b"\x02\x0CY", "J2:f"),
        (b"\x02\x0CP\x02\x0CN", "J2:f"),
        (b"\x02\x0CP\x02\x10Y", "J2:f"),
    ];
    for (tags, expected) in cases {
        let (mut venue, mut client) = logged_in(with_room);
        let firm = venue.genesis.firms[0];
        act(&mut venue, Deed::SetPrevention { firm, prevention: Prevention::Newest });
        let reports =
            exchange(&mut venue, &mut client, &[sell(1, 1_000), tagged(buy(2, 1_000), tags)]);
        assert_eq!(words(&reports[1..]), expected, "{}", tags.escape_ascii());
    }
}

#[test]
fn replay_has_the_same_bytes_from_memory_and_from_the_log() {
    let (mut venue, mut client) = logged_in(genesis);
    let longest = tagged(buy(1, 1_000), b"\x05\x02A00 \x05\x03\0\0\0\0\x02\x0CP\x02\x1DO");
    let requests = [mass_cancel(2, "", Some(b'B')), switch(3, false), switch(4, true)]
        .map(|request| request.to_bytes());
    let mut live = exchange(&mut venue, &mut client, &[longest, requests[0].clone()]);
    live.extend(exchange(&mut venue, &mut client, &requests[1..]));
    assert_eq!((words(&live).as_str(), live[0].len()), ("A1PO C1U X2 G3 K4", 82));
    for from_the_log in [0, 5] {
        venue = venue.restart(MS);
        client.request(2, 5);
        venue.run(MS);
        assert_eq!(blocks(&mut client), live);
        assert_eq!(venue.resender.counters().reports.get(), from_the_log);
        for _ in 0..2 {
            venue.clock.advance(100 * MS);
            exchange(&mut venue, &mut client, &vec![b"Q".to_vec(); 300]);
        }
    }
}

#[test]
fn requests_that_crossed_a_slow_answer_do_not_get_it_again() {
    let (mut venue, mut client) = logged_in(genesis);
    let mut live = Vec::new();
    for _ in 0..3 {
        venue.clock.advance(100 * MS);
        live.extend(exchange(&mut venue, &mut client, &vec![b"Q".to_vec(); 300]));
    }
    // The resender stands still meanwhile.
    for (from, count) in [(2, 5), (2, 5), (2, 2), (2, 8)] {
        client.request(from, count);
        venue.cycle();
    }
    venue.run(MS);
    assert_eq!(blocks(&mut client), live[..8]);
    assert_eq!(venue.resender.counters().reports.get(), 8);
    client.request(7, 3);
    venue.run(MS);
    assert_eq!(blocks(&mut client), live[5..8], "the answer may have been lost");
}

#[test]
fn older_days_answer_as_before() {
    let first: fn(usize) -> Genesis = |sessions| Genesis { core_version: 1, ..genesis(sessions) };
    let second: fn(usize) -> Genesis = |sessions| Genesis { core_version: 2, ..genesis(sessions) };
    let messages = [
        tagged(buy(1, 1_000), b"\x02\x1DN"),
        tagged(buy(2, 1_000), b"\x02\x1DW"),
        tagged(buy(3, 1_000), b"\x02\x0CP"),
        mass_cancel(4, "", None).to_bytes(),
        switch(4, false).to_bytes(),
        buy(4, 1_000),
    ];
    for (day, expected) in [(first, "J1:f J2:f J3:f N N A4"), (second, "A1 J2:f J3:f N N A4")] {
        let (mut venue, mut client) = logged_in(day);
        assert_eq!(words(&exchange(&mut venue, &mut client, &messages)), expected);
    }
}
