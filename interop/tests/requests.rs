//! Mass cancel, the switch of order entry and post-only as the crate slouch writes and reads them.
//!
//! slouch 0.0.3 does not know tag 29, and decodes no request.

use rialto_client::types::{Alpha, Urn};
use rialto_client::wire::ouch::{self, Appendage, Control, Report, Request};
use rialto_interop::sample;
use slouch::msg::{
    DisableOrderEntry, EnableOrderEntry, MassCancel, OuchRequest, OuchResponse, TagValue,
};
use slouch::types::{Mpid, Side, StockSymbol, UserRefNum};

#[test]
fn slouch_writes_each_request_and_reads_each_response() {
    let urn = UserRefNum::parse(&[1, 2, 3, 4]).unwrap().1;
    let (firm, symbol) = (Mpid::from("ACCT").unwrap(), StockSymbol::from("MSFT").unwrap());
    let mut of_one_side = MassCancel::new(urn, firm, symbol);
    of_one_side.add_option(TagValue::Side(Side::Sell)).unwrap();
    let (our_urn, our_firm) = (Urn(0x0102_0304), Alpha(*b"ACCT"));
    let cancel = |side| {
        let symbol = Alpha(*b"MSFT    ");
        Request::MassCancel(ouch::MassCancel {
            urn: our_urn,
            firm: our_firm,
            symbol,
            side,
            origin: None,
        })
    };
    let switch =
        |enable| Request::SwitchEntry(ouch::SwitchEntry { urn: our_urn, firm: our_firm, enable });
    for (ours, theirs) in [
        (cancel(None), OuchRequest::MassCancel(MassCancel::new(urn, firm, symbol))),
        (cancel(Some(b'S')), OuchRequest::MassCancel(of_one_side)),
        (switch(false), OuchRequest::DisableOrderEntry(DisableOrderEntry::new(urn, firm))),
        (switch(true), OuchRequest::EnableOrderEntry(EnableOrderEntry::new(urn, firm))),
    ] {
        let mut bytes = [0; ouch::REPORT_BYTES_MAX];
        let len = ours.encode(&mut bytes);
        assert_eq!(bytes[..len], theirs.encode());

        let control = match ours {
            Request::MassCancel(m) => Control::MassCancel { symbol: m.symbol, side: m.side },
            Request::SwitchEntry(m) if m.enable => Control::EnableEntry,
            _ => Control::DisableEntry,
        };
        let done =
            ouch::Done { timestamp: 50_400_000_000_000, urn: our_urn, firm: our_firm, control };
        let len = Report::Done(done).encode(&mut bytes);
        let (read, time, read_urn, read_firm) = match OuchResponse::parse(&bytes[..len]).unwrap().1
        {
            OuchResponse::MassCancelResponse(m) => {
                assert_eq!(m.symbol(), symbol);
                let side =
                    (m.options().first() == Some(&TagValue::Side(Side::Sell))).then_some(b'S');
                (cancel(side), m.timestamp(), m.user_ref_num(), m.firm())
            }
            OuchResponse::DisableOrderEntryResponse(m) => {
                (switch(false), m.timestamp(), m.user_ref_num(), m.firm())
            }
            OuchResponse::EnableOrderEntryResponse(m) => {
                (switch(true), m.timestamp(), m.user_ref_num(), m.firm())
            }
            other => panic!("{other:?}"),
        };
        assert_eq!(
            (read, time.to_string().as_str(), read_urn, read_firm),
            (ours, "14:00:00", urn, firm)
        );
    }
}

#[test]
fn slouch_reads_post_only_in_accepted() {
    let mut read = 0;
    for report in sample::reports(5, 200) {
        let ouch::Report::Accepted(m) = report else { continue };
        let appendage = Appendage { post_only: true, ..Appendage::default() };
        let bytes = Report::Accepted(ouch::Accepted { appendage, ..m }).to_bytes();
        let OuchResponse::OrderAccepted(theirs) = OuchResponse::parse(&bytes).unwrap().1 else {
            panic!("{m:?}");
        };
        assert_eq!(theirs.options().first(), Some(&TagValue::PostOnly(true)));
        read += 1;
    }
    assert!(read > 0);
}
