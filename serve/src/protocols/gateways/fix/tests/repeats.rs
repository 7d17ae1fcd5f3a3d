//! Which requests count as repeats, around the beginning of a day.

use super::*;
use crate::protocols::gateways::fix::Version;
use crate::protocols::gateways::fix::message::{Body, Frame, Header, frame};
use crate::protocols::gateways::fix::repeat::{Recalled, recall};

/// So many seconds after the second day began.
fn at(seconds: i64) -> Nanos {
    Nanos((1_772_463_600 + seconds) as u64 * SECOND)
}

/// A day on which each of `orders` buys 10 ALPH at 10.00: its ClOrdID, and its time. The request `cancel` then ends the first one.
fn day_with(index: usize, began: i64, orders: &[(&str, i64)]) -> Day {
    let mut day = Day::begin(index, at(began));
    day.log_in(OWN, at(began));
    for (urn, (id, time)) in (1..).zip(orders) {
        let origin = Origin { client_id: LongText::new(id).unwrap(), ..Origin::default() };
        day.send(OWN, order(Urn(urn), b'B', 10, b'0'), &origin, at(*time));
    }
    let cancel = MessageBody::Cancel(command::Cancel { urn: Urn(1), quantity: Quantity(0) });
    let origin = Origin { client_id: LongText::new("cancel").unwrap(), ..Origin::default() };
    day.send(OWN, cancel, &origin, at(orders.last().unwrap().1));
    day
}

#[test]
fn a_repeat_has_the_terms_and_the_time_of_the_first_request() {
    let dir = tempfile::tempdir().unwrap();
    let follow = |day: Day, index: usize, night| {
        let mut gateway =
            Gateway::open(&day, index, dir.path().join(format!("{index}/login")), night, false);
        gateway.read(&day);
        gateway
    };
    let mut first =
        follow(day_with(0, -900, &[("early", -800), ("late", -2)]), 0, Before::unknown(true));
    let mut today = follow(day_with(1, 0, &[("today", 8)]), 1, first.history.night(&first.venue));

    let new = |id: &str, symbol: &str, side: u8, shares: u32, price: &str| {
        Body::new('D').with(11, id).with(55, symbol).with(54, side).with(38, shares).with(44, price)
    };
    let same = |id| new(id, "ALPH", 1, 10, "10.0");
    for (body, first_sent, expected) in [
        (same("early"), -800, "repeat"),
        (same("late"), -2, "repeat"),
        (same("today"), 8, "repeat"),
        (same("early"), -1, "new"),
        (same("early"), 1, "new"),
        (same("late"), 1, "unsure"),
        (same("late"), 6, "new"),
        (new("late", "BETA", 1, 10, "10"), 1, "new"),
        (new("late", "ALPH", 2, 10, "10"), 1, "new"),
        (new("late", "ALPH", 1, 7, "10"), 1, "new"),
        (new("late", "ALPH", 1, 10, "8"), 1, "new"),
        (same("late").with(99, 9), 1, "new"),
        (same("today").with(40, 2).with(59, 0).with(1, "A001"), 8, "repeat"),
        (new("today", "ALPH", 1, 10, "0").with(40, 1), 9, "new"),
        (same("today").with(40, 'B'), 9, "new"),
        (same("today").with(59, 1), 9, "new"),
        (same("today").with(111, 5), 9, "new"),
        (same("today").with(111, 0), 9, "new"),
        (same("today").with(18, 6), 9, "new"),
        (same("today").with(2964, 1), 9, "new"),
        (same("today").with(528, 'A'), 9, "new"),
        (same("today").with(528, 'P').with(110, 0), 8, "repeat"),
        (same("late").with(59, 3), -1, "new"),
        (same("today").with(1, "A002"), 9, "new"),
        (same("late").with(1, "A002"), -1, "unsure"),
        (Body::new('F').with(11, "late").with(41, "early"), 1, "new"),
        (Body::new('F').with(11, "cancel").with(41, "early"), -2, "repeat"),
        (Body::new('F').with(11, "cancel").with(41, "late"), 1, "new"),
        (Body::new('F').with(11, "cancel").with(41, "other"), 1, "new"),
        (Body::new('q').with(11, "late").with(530, 7), 1, "new"),
        (new("today", "ALPH", 1, 7, "10"), 9, "new"),
    ] {
        let header = Header { version: Version::Fix44, client: "V".into(), venue: "A".into() };
        let mut bytes = Vec::new();
        header.write(2, at(10), Some(at(first_sent)), &body, &mut bytes);
        let Frame::Whole(message, _) = frame(&bytes) else { panic!() };
        let account = || message.get(1).and_then(AccountName::new);
        let found = match recall(&message, account, &mut today.history, at(10), at(0)).unwrap() {
            Recalled::Never => "new",
            Recalled::Repeat(_) => "repeat",
            Recalled::Unsure(_) => "unsure",
        };
        assert_eq!(found, expected, "{:?}", message.fields);
    }
}
