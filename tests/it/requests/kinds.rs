//! The kinds of orders, restated and broken: from datagram to report, live and again.

use super::*;
use crate::venue::client::enter;
use rialto::exchange::act::Party;
use rialto::exchange::genesis::{Auctions, LastingOrders};

/// A day that offers every kind. Its date is 2025-01-02.
pub fn with_kinds(sessions: usize) -> Genesis {
    let mut day = with_room(sessions);
    let all = &mut day.trading;
    (all.icebergs, all.hidden, all.stops, all.good_till) = (true, true, true, true);
    all.auctions = Some(Auctions { reopening_seconds: 0, spread_ms: 0, extensions_max: 0 });
    all.lasting = LastingOrders { orders_max: 5_000, days: 90, date: 20_090, carried: Vec::new() };
    day
}

const PEAK: &[u8] = b"\x05\x05\0\0\0\x28";
/// 0.2000.
const STOP: &[u8] = b"\x09\xCA\0\0\0\0\0\0\x07\xD0";
const SECONDS: &[u8] = b"\x05\x0F\0\0\0\x5A";
/// 2025-01-31.
const DATE: &[u8] = b"\x05\xCB\x01\x34\xFE\x13";

fn order(urn: u32, tif: u8, tags: &[&[u8]]) -> Vec<u8> {
    tagged(enter(urn, b'B', 1_000, |order| order.tif = tif), &tags.concat())
}

#[test]
fn accepted_repeats_all_conditions() {
    let (mut venue, mut client) = logged_in(with_kinds);
    let (firm, no_minimum, oldest) =
        (&b"\x05\x02A00 "[..], &b"\x05\x03\0\0\0\0"[..], &b"\x02\x1DO"[..]);
    let cases = [
        (order(1, b'0', &[PEAK]), PEAK.to_vec()),
        (order(2, b'6', &[SECONDS]), SECONDS.to_vec()),
        (order(3, b'1', &[DATE]), DATE.to_vec()),
        (order(4, b'1', &[]), Vec::new()),
        (order(5, b'6', &[SECONDS, PEAK]), [PEAK, SECONDS].concat()),
        (
            order(6, b'1', &[DATE, STOP, b"\x04\xC9\x01ck", no_minimum, oldest, firm]),
            [firm, oldest, STOP, DATE].concat(),
        ),
    ];
    for (message, tags) in cases {
        let tif = message[26];
        let reports = exchange(&mut venue, &mut client, &[message]);
        assert_eq!((reports[0][0], reports[0][34], &reports[0][64..]), (b'A', tif, &tags[..]));
    }
    let wrong = [
        order(7, b'0', &[b"\x05\x05\0\0\0\0"]),
        order(8, b'6', &[]),
        order(9, b'1', &[SECONDS]),
        // Its low half is a valid price.
        order(10, b'0', &[b"\x09\xCA\0\0\0\x01\0\0\x07\xD0"]),
        order(11, b'0', &[STOP, PEAK]),
    ];
    assert_eq!(words(&exchange(&mut venue, &mut client, &wrong)), "J7:f J8:f J9:f J10:1d J11:24");
}

/// It is the longest report.
#[test]
fn a_stop_with_a_date_and_a_group_is_repeated_whole_also_after_a_restart() {
    let (mut venue, mut client) = logged_in(with_kinds);
    let tags: [&[u8]; 5] = [b"\x05\x02A00 ", b"\x02\x1DO", b"\x03\x1EAB", STOP, DATE];
    let live = exchange(&mut venue, &mut client, &[order(1, b'1', &tags)]);
    assert_eq!((live[0][0], &live[0][64..]), (b'A', &tags.concat()[..]));
    assert_eq!(live[0].len(), ouch::REPORT_BYTES_MAX);
    for from_the_log in [0, 1] {
        venue = venue.restart(MS);
        client.request(2, 1);
        venue.run(MS);
        assert_eq!(blocks(&mut client), live);
        assert_eq!(venue.resender.counters().reports.get(), from_the_log);
        // These reports push it out of the gateway's memory.
        for _ in 0..2 {
            venue.clock.advance(100 * MS);
            exchange(&mut venue, &mut client, &vec![b"Q".to_vec(); 300]);
        }
    }
}

/// The side is wrong too: a tag that is not offered is refused before any check of the exchange.
#[test]
fn days_without_the_kinds_refuse_their_tags_as_before() {
    let second: fn(usize) -> Genesis = |sessions| Genesis { core_version: 2, ..genesis(sessions) };
    for (day, expected) in [(second, "J1:f"), (genesis, "J1:f"), (with_kinds, "J1:9")] {
        let (mut venue, mut client) = logged_in(day);
        let message = tagged(enter(1, b'?', 1_000, |_| {}), PEAK);
        assert_eq!(words(&exchange(&mut venue, &mut client, &[message])), expected);
    }
}

#[test]
fn restated_and_broken_are_sent_live_from_memory_and_from_the_log() {
    let (mut venue, mut client) = logged_in(with_kinds);
    let small = enter(2, b'S', 1_000, |order| order.quantity = Quantity(40));
    let mut live = exchange(&mut venue, &mut client, &[order(1, b'0', &[PEAK]), small]);
    let (account, user) = (Alpha::new("A00").unwrap(), crate::venue::user(0));
    let [buyer, seller] = [1, 2].map(|urn| Party { fee: 0, urn: Urn(urn), account, user });
    let (symbol, price, quantity) = (Alpha::new("AAPL").unwrap(), Price(1_000), Quantity(40));
    let (number, standing) = (MatchNumber(1), Standing::NONE);
    act(&mut venue, Deed::Bust { number, symbol, price, quantity, buyer, seller, standing });
    live.extend(blocks(&mut client));
    assert_eq!(words(&live), "A1 A2 E E R1R40 B1:1 B2:1");
    for from_the_log in [0, 7] {
        venue = venue.restart(MS);
        client.request(2, 7);
        venue.run(MS);
        assert_eq!(blocks(&mut client), live);
        assert_eq!(venue.resender.counters().reports.get(), from_the_log);
        for _ in 0..2 {
            venue.clock.advance(100 * MS);
            exchange(&mut venue, &mut client, &vec![b"Q".to_vec(); 300]);
        }
    }
}
