//! The kinds of orders, restated and broken as the crate slouch writes and reads them.
//!
//! slouch 0.0.3 reads only the first tag of an appendage. It does not know what rialto has defined: tags 202 and 203, time in
//! force `1`, and reason `T` of restated.

use rialto_client::types::*;
use rialto_client::wire::ouch::{self, Cross, GoodTill, Instructions, Report};
use rialto_interop::ouch::{Tally, compare_report};
use rialto_interop::sample;
use slouch::msg::{EnterOrder, OuchRequest, OuchResponse, TagValue};
use slouch::types::{self as theirs, BrokenReason, CrossType, Display, ElapsedTime, RestateReason};

const TWO_PM: u64 = 50_400_000_000_000;

fn read(block: &[u8]) -> OuchResponse {
    OuchResponse::parse(block).unwrap().1
}

#[test]
fn slouch_writes_each_kind_and_reads_its_accepted() {
    let (symbol, cl_ord_id) = (Alpha(*b"MSFT    "), Alpha::new("ID 1").unwrap());
    let (urn, quantity, appendage) = (Urn(7), Quantity(1_000), ouch::Appendage::default());
    let (tif, display, capacity, iso, cross) = (b'0', b'Y', b'P', b'N', b'N');
    #[rustfmt::skip]
    let order = ouch::Enter {
        urn, side: b'B', quantity, symbol, price: 10_0000, tif, display, capacity, iso, cross, cl_ord_id, appendage,
        origin: None, is_late: false,
    };
    #[rustfmt::skip]
    let accepted = ouch::Accepted {
        timestamp: TWO_PM, urn, side: Side::Buy, quantity, symbol, price: Price(10_0000), tif, display,
        order_ref: OrderRef(9), capacity, iso, cross, state: b'L', cl_ord_id, short: None, appendage,
    };
    let check = |set: fn(&mut Instructions), tif: &[u8], display, cross, tag: Option<TagValue>| {
        let tif = theirs::TimeInForce::parse(tif).unwrap().1;
        let mut their_order = EnterOrder::assert_new(
            theirs::UserRefNum::parse(&[0, 0, 0, 7]).unwrap().1,
            theirs::Side::Buy,
            1_000,
            theirs::StockSymbol::from("MSFT").unwrap(),
            theirs::Price::new(10_0000).unwrap(),
            tif,
            display,
            theirs::Capacity::Principal,
            false,
            cross,
            theirs::OrderToken::from("ID 1").unwrap(),
        );
        tag.into_iter().for_each(|tag| their_order.add_option(tag).unwrap());
        let mut asked = Instructions::default();
        set(&mut asked);
        let order = order.with(&asked);
        assert_eq!(
            ouch::Request::Enter(order).to_bytes(),
            OuchRequest::EnterOrder(their_order).encode()
        );

        let ouch::Enter { appendage, .. } = order;
        let accepted = ouch::Accepted {
            tif: order.tif,
            display: order.display,
            cross: order.cross,
            appendage,
            ..accepted
        };
        let OuchResponse::OrderAccepted(m) = read(&Report::Accepted(accepted).to_bytes()) else {
            panic!("{asked:?}")
        };
        let found = (m.time_in_force(), m.display(), m.cross_type(), m.options().first().copied());
        assert_eq!(found, (tif, display, cross, tag));
    };
    let (shown, none) = (Display::Visible, CrossType::ContinuousMarket);
    check(|i| i.hidden = true, b"0", Display::Hidden, none, None);
    check(|i| i.cross = Some(Cross::Open), b"0", shown, CrossType::Opening, None);
    check(|i| i.cross = Some(Cross::Reopen), b"0", shown, CrossType::Halt, None);
    check(|i| i.cross = Some(Cross::Close), b"0", shown, CrossType::Closing, None);
    check(|i| i.peak = Some(Quantity(200)), b"0", shown, none, Some(TagValue::MaxFloor(200)));
    let seconds = TagValue::ExpireTime(ElapsedTime::new(90).unwrap());
    check(|i| i.good_till = Some(GoodTill::Seconds(90)), b"6", shown, none, Some(seconds));
}

#[test]
fn slouch_reads_restated_broken_and_each_liquidity() {
    let (timestamp, urn, mut bytes) = (TWO_PM, Urn(7), [0; ouch::REPORT_BYTES_MAX]);
    let (shown_ref, quantity) = (OrderRef(5 << 32 | 2), Quantity(200));
    let restated = ouch::Restated { timestamp, urn, reason: b'R', shown_ref, quantity };
    let len = Report::Restated(restated).encode(&mut bytes);
    let OuchResponse::OrderRestated(m) = read(&bytes[..len]) else { panic!("{bytes:?}") };
    assert_eq!((m.timestamp().to_string().as_str(), m.user_ref_num().val()), ("14:00:00", 7));
    assert_eq!(
        (m.reason(), m.options()[0]),
        (RestateReason::Refresh, TagValue::SecondaryOrdRefNum(shown_ref.0))
    );
    // Without the first tag it reads the second.
    let second = [&bytes[..14], &[0, 6], &bytes[26..len]].concat();
    let OuchResponse::OrderRestated(m) = read(&second) else { panic!("{second:?}") };
    assert_eq!(m.options()[..], [TagValue::DisplayQuantity(200)]);

    let broken = ouch::Broken { timestamp, urn, match_number: MatchNumber(265), reason: b'S' };
    let len = Report::Broken(broken).encode(&mut bytes);
    let OuchResponse::BrokenTrade(m) = read(&bytes[..len]) else { panic!("{bytes:?}") };
    assert_eq!((m.timestamp().to_string().as_str(), m.user_ref_num().val()), ("14:00:00", 7));
    assert_eq!((m.match_number(), m.reason()), (265, BrokenReason::Supervisory));

    let mut tally = Tally::default();
    let executions = sample::reports(5, 200).into_iter().filter_map(|report| match report {
        Report::Executed(m) => Some(m),
        _ => None,
    });
    for (executed, liquidity) in executions.zip(*b"JOKC") {
        let len = Report::Executed(ouch::Executed { liquidity, ..executed }).encode(&mut bytes);
        compare_report(&bytes[..len], &mut tally).unwrap();
    }
    assert_eq!(tally.messages, 4);
}
