//! OUCH 5.0: the tags and letters of the kinds of orders, restated and broken.

use super::*;
use crate::venue::client::buy;
use ouch::{Cross, GoodTill, Instructions, Report, Request};

#[track_caller]
fn check_whole(heading: &str, fields: Fields, report: Report) {
    check_outbound(heading, fields, report);
    let bytes = join(fields);
    assert_eq!(Report::decode(&bytes[..bytes.len() - 1]), Report::Unknown(bytes[0]));
}

#[test]
fn ouch_restated_and_broken() {
    let (timestamp, urn) = (TWO_PM, Urn(0x0102_0304));
    let fields: Fields = &[
        (0, "type", "52"),
        (1, "timestamp", "00002dd6aa18c000"),
        (9, "urn", "01020304"),
        (13, "reason", "52"),
        (14, "appendage", "0010"),
        (16, "tag 1", "09 01 0000000500000002"),
        (26, "tag 22", "05 16 000000c8"),
    ];
    let (shown_ref, quantity) = (OrderRef(5 << 32 | 2), Quantity(200));
    let restated = ouch::Restated { timestamp, urn, reason: b'R', shown_ref, quantity };
    check_whole("### R: restated", fields, Report::Restated(restated));
    let fields: Fields = &[
        (0, "type", "42"),
        (1, "timestamp", "00002dd6aa18c000"),
        (9, "urn", "01020304"),
        (13, "match number", "0000000000000109"),
        (21, "reason", "53"),
        (22, "clordid", "2020202020202020202020202020"),
    ];
    let broken = ouch::Broken { timestamp, urn, match_number: MatchNumber(265), reason: b'S' };
    check_whole("### B: broken trade", fields, Report::Broken(broken));
}

/// An O with these five letters, from time in force to cross, and these tags.
fn order(letters: &str, tags: &str) -> Vec<u8> {
    let (plain, tags) = (buy(1, 1_000), hex(tags));
    let length = (tags.len() as u16).to_be_bytes();
    [&plain[..26], letters.as_bytes(), &plain[31..45], &length, &tags].concat()
}

#[test]
fn each_kind_has_its_letters_and_tags() {
    let check = |letters: &str, tags: &str, set: fn(&mut Instructions)| {
        let mut asked = Instructions::default();
        set(&mut asked);
        let Ok(Request::Enter(plain)) = Request::decode(&buy(1, 1_000)) else { panic!("refused") };
        let (sent, bytes) = (plain.with(&asked), order(letters, tags));
        assert_eq!(text_hex(&Request::Enter(sent).to_bytes()), text_hex(&bytes));
        assert_eq!(Request::decode(&bytes), Ok(Request::Enter(sent)));
        assert_eq!(sent.instructions(), asked);
    };
    check("0NANN", "", |i| i.hidden = true);
    check("0YANO", "", |i| i.cross = Some(Cross::Open));
    check("0YANH", "", |i| i.cross = Some(Cross::Reopen));
    check("0YANC", "", |i| i.cross = Some(Cross::Close));
    check("0YANN", "05 05 000000c8", |i| i.peak = Some(Quantity(200)));
    check("0YANN", "09 ca 0000000000017318", |i| i.stop = Some(Price(9_5000)));
    check("6YANN", "05 0f 0000005a", |i| i.good_till = Some(GoodTill::Seconds(90)));
    check("1YANN", "", |i| i.good_till = Some(GoodTill::Canceled));
    check("1YANN", "05 cb 01354c31", |i| i.good_till = Some(GoodTill::Date(20_847)));
}

#[test]
fn no_tag_of_a_kind_is_ignored() {
    for (letters, tags, why) in [
        ("0YANN", "0505 00000000", "peak 0"),
        ("0YANN", "09ca 0000000000000000", "stop price 0"),
        ("6YANN", "050f 00000000", "0 seconds"),
        ("1YANN", "05cb 00000000", "date 0"),
        ("1YANN", "05cb 012c9985", "1970-01-01, which is day 0"),
        ("1YANN", "05cb 01354c95", "2027-02-29"),
        ("1YANN", "05cb 013550c5", "2027-13-01"),
        ("1YANN", "05cb ffffffff", "no year"),
        ("1YANN", "050f 0000005a", "seconds in place of a date"),
        ("6YANN", "05cb 01354c31", "a date in place of seconds"),
        ("0YANN", "050f 0000005a", "seconds for the day"),
        ("6YANN", "050f 0000005a 050f 0000005a", "twice"),
        ("0YANN", "0505 00000001 0505 00000002", "twice"),
        ("0YANN", "05ca 00017318", "a price of 4 bytes"),
        ("0YANN", "0305 0001", "a peak of 2 bytes"),
    ] {
        assert!(Request::decode(&order(letters, tags)).is_err(), "{why}");
    }
}
