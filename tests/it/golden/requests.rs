//! OUCH 5.0: requests about many orders, their responses, and the instructions of an order.

use super::*;
use crate::venue::client::buy;
use ouch::{InboundError, Instructions, OutboundError, Request, Response, SelfMatch};

fn mass_cancel(side: Option<u8>) -> Request {
    let (urn, firm, symbol) = (Urn(0x0102_0304), alpha("ACC1"), alpha("MSFT"));
    Request::MassCancel(ouch::MassCancel { urn, firm, symbol, side })
}

fn switch(enable: bool) -> Request {
    Request::SwitchEntry(ouch::SwitchEntry { urn: Urn(7), firm: alpha("ACC1"), enable })
}

#[track_caller]
fn check_request(bytes: &[u8], request: Request) {
    let mut out = [0xEE; ouch::REQUEST_BYTES_MAX];
    let len = request.encode(&mut out);
    assert_eq!((text_hex(&out[..len]), request.size()), (text_hex(bytes), len));
    assert_eq!(Request::decode(bytes), Ok(request));
    assert_eq!(ouch::decode_inbound(bytes), Err(InboundError::UnknownType(bytes[0])));
}

#[track_caller]
fn check_response(bytes: &[u8], request: Request) {
    let (response, mut out) = (Response::new(TWO_PM, request), [0xEE; ouch::REPORT_BYTES_MAX]);
    let len = response.encode(&mut out);
    assert_eq!(text_hex(&out[..len]), text_hex(bytes));
    assert_eq!(Response::decode(bytes), Ok(response));
    // The client library of 0.2 passes over a report with this error.
    assert_eq!(ouch::Outbound::decode(bytes), Err(OutboundError::UnknownType(bytes[0])));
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
    assert_eq!(Response::decode(&later_tag), Ok(Response::new(TWO_PM, mass_cancel(None))));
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
        ("", "", Err(InboundError::Empty)),
        ("4d", "", Err(InboundError::UnknownType(b'M'))),
        ("43 01020304 41434331 4d534654202020", "", Err(InboundError::Length)),
        ("45 00000007 414343", "", Err(InboundError::Length)),
        (cancel, "0004 021b42", Err(InboundError::Appendage)),
        (cancel, "0006 021b42 021b53", Err(InboundError::DoubledTag(27))),
        (cancel, "0004 031b4242", Err(InboundError::TagLength(27))),
        (cancel, "0004 03180001", Err(InboundError::UnsupportedTag(24))),
        (cancel, "0003 026300", Err(InboundError::UnknownTag(99))),
        (disable, "0003 021b42", Err(InboundError::UnsupportedTag(27))),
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
    let split = |tags: &str| {
        ouch::split_instructions(&order(tags), &mut [0; 64])
            .map(|(found, plain)| (found, plain.to_vec()))
    };
    let (firm, both) = ("050241434331", Instructions::new(true, Some(SelfMatch::Both)));
    let mut out = [order(firm), vec![0xEE; 6]].concat();
    assert_eq!(Instructions::default().put(&mut out, 53), 53);
    assert_eq!((both.put(&mut out, 53), out), (59, order("050241434331 020c50 021d42")));
    assert_eq!(split("021d42 050241434331 020c50"), Some((both, order(firm))));
    assert_eq!(split("020c4e 021d2a"), Some((Instructions::default(), order(""))));
    for bad in ["020c50 020c4e", "021d2a 021d57", "020c59", "021d77", "031d5757", "011d", "021d"] {
        assert_eq!(split(bad), None, "{bad}");
    }
}
