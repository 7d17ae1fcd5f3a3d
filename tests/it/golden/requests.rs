//! OUCH 5.0: requests about many orders, their responses, and the instructions of an order.

use super::*;
use crate::venue::client::buy;
use ouch::{Control, Instructions, Report, Request, RequestError, SelfMatch};

fn mass_cancel(side: Option<u8>) -> Request {
    let (urn, firm, symbol) = (Urn(0x0102_0304), alpha("ACC1"), alpha("MSFT"));
    Request::MassCancel(ouch::MassCancel { urn, firm, symbol, side, origin: None })
}

fn switch(enable: bool) -> Request {
    Request::SwitchEntry(ouch::SwitchEntry { urn: Urn(7), firm: alpha("ACC1"), enable })
}

#[track_caller]
fn check_request(bytes: &[u8], request: Request) {
    assert_eq!(text_hex(&request.to_bytes()), text_hex(bytes));
    assert_eq!(Request::decode(bytes), Ok(request));
}

fn done(request: Request) -> Report {
    let control = match request {
        Request::MassCancel(m) => Control::MassCancel { symbol: m.symbol, side: m.side },
        Request::SwitchEntry(m) if m.enable => Control::EnableEntry,
        _ => Control::DisableEntry,
    };
    let (urn, firm) = (request.urn().unwrap(), alpha("ACC1"));
    Report::Done(ouch::Done { timestamp: TWO_PM, urn, firm, control })
}

#[track_caller]
fn check_response(bytes: &[u8], request: Request) {
    assert_eq!(text_hex(&done(request).to_bytes()), text_hex(bytes));
    assert_eq!(Report::decode(bytes), done(request));
}

#[test]
fn ouch_mass_cancel_and_its_response() {
    let request: Fields = &[
        (0, "type", "43"),
        (1, "urn", "01020304"),
        (5, "firm", "41434331"),
        (9, "symbol", "4d53465420202020"),
        (17, "appendage", "0003"),
        (19, "tag 27", "02 1b 53"),
    ];
    check_page(OUCH_PAGE, "### C: mass cancel", request);
    check_request(&join(request), mass_cancel(Some(b'S')));
    check_request(&[&join(request)[..17], &[0, 0]].concat(), mass_cancel(None));
    let response: Fields = &[
        (0, "type", "58"),
        (1, "timestamp", "00002dd6aa18c000"),
        (9, "urn", "01020304"),
        (13, "firm", "41434331"),
        (17, "symbol", "4d53465420202020"),
        (25, "appendage", "0003"),
        (27, "tag 27", "02 1b 53"),
    ];
    check_page(OUCH_PAGE, "### X: mass cancel done", response);
    check_response(&join(response), mass_cancel(Some(b'S')));
    let later_tag = [&join(response)[..25], &[0, 3, 2, 99, 1]].concat();
    assert_eq!(Report::decode(&later_tag), done(mass_cancel(None)));
}

#[test]
fn ouch_disable_enable_and_their_responses() {
    let request: Fields = &[
        (0, "type", "44"),
        (1, "urn", "00000007"),
        (5, "firm", "41434331"),
        (9, "appendage", "0000"),
    ];
    check_page(OUCH_PAGE, "### D, E: disable", request);
    check_request(&join(request), switch(false));
    check_request(&[b"E", &join(request)[1..]].concat(), switch(true));
    let response: Fields = &[
        (0, "type", "47"),
        (1, "timestamp", "00002dd6aa18c000"),
        (9, "urn", "00000007"),
        (13, "firm", "41434331"),
        (17, "appendage", "0000"),
    ];
    check_page(OUCH_PAGE, "### G, K: order entry", response);
    check_response(&join(response), switch(false));
    check_response(&[b"K", &join(response)[1..]].concat(), switch(true));
}

#[test]
fn malformed_requests_name_their_fault() {
    let (cancel, disable) = ("43 01020304 41434331 4d53465420202020", "44 00000007 41434331");
    let cases = [
        (cancel, "", Ok(mass_cancel(None))),
        (disable, "", Ok(switch(false))),
        ("", "", Err(RequestError::Empty)),
        ("4d", "", Err(RequestError::UnknownType(b'M'))),
        ("43 01020304 41434331 4d534654202020", "", Err(RequestError::Length)),
        ("45 00000007 414343", "", Err(RequestError::Length)),
        (cancel, "0004 021b42", Err(RequestError::Appendage)),
        (cancel, "0006 021b42 021b53", Err(RequestError::DoubledTag(27))),
        (cancel, "0004 031b4242", Err(RequestError::TagLength(27))),
        (cancel, "0004 03180001", Err(RequestError::UnsupportedTag(24))),
        (cancel, "0003 026300", Err(RequestError::UnknownTag(99))),
        (disable, "0003 021b42", Err(RequestError::UnsupportedTag(27))),
    ];
    for (fixed, appendage, expected) in cases {
        assert_eq!(
            Request::decode(&[hex(fixed), hex(appendage)].concat()),
            expected,
            "{fixed} {appendage}"
        );
    }
}

#[test]
fn instructions_are_tags_12_and_29() {
    let order = |tags: &str| {
        let tags = hex(tags);
        [&buy(1, 1_000)[..45], &(tags.len() as u16).to_be_bytes(), &tags].concat()
    };
    let read = |tags: &str| match Request::decode(&order(tags)) {
        Ok(Request::Enter(m)) => Some(m),
        _ => None,
    };
    let (plain, both) =
        (read("050241434331").unwrap(), Instructions::new(true, Some(SelfMatch::Both)));
    assert_eq!(plain.with(&Instructions::default()), plain);
    assert_eq!(Request::Enter(plain.with(&both)).to_bytes(), order("050241434331 020c50 021d42"));
    assert_eq!(read("021d42 050241434331 020c50"), Some(plain.with(&both)));
    assert_eq!(read("020c4e 021d2a").unwrap(), read("").unwrap());
    for bad in ["020c50 020c4e", "021d2a 021d57", "020c59", "021d77", "031d5757", "011d", "021d"] {
        assert_eq!(read(bad), None, "{bad}");
    }
}
