//! The services of a real exchange after a restart: they go on behind their saved records, and still know every order.

use crate::host::{Host, order};
use rialto_serve::disk::saved::Saver;
use rialto_serve::live::records::Records;
use rialto_serve::live::records::tally::Tally;
use rialto_serve::web::trade;
use std::collections::BTreeMap;

/// Orders that the exchange accepted, as the records count them.
fn accepted(host: &Host) -> u64 {
    host.until("records", |records| Some(records.tally.totals().accepted))
}

/// Makes the saved records say that no order was accepted. Whoever reads the log counts more.
fn forget_totals(host: &Host, new: Records) {
    let mut saver = Saver::new(&host.config.data, "records");
    let found = saver.find().expect("saved at the end");
    let mut records = new.restored(&found.state).expect("of these accounts");
    assert_eq!(records.seq(), found.mark.seq);
    records.tally = Tally::new(records.genesis());
    saver.save(&found.mark, records.save());
}

#[test]
fn services_go_on_behind_what_they_saved() {
    let mut host = Host::new();
    let (buy, sell) = (order("one", "buy", 3, "10.00"), order("two", "sell", 1, "10.00"));
    let (status, one) = host.insist("a", "POST /v1/orders", &buy);
    assert_eq!((status, accepted(&host)), (201, 1), "{one}");
    let new = host.until("records", |records| {
        let genesis = (**records.genesis()).clone();
        let watch = trade::watch(&host.config);
        Some(Records::new(records.day(), genesis, &BTreeMap::new()).watching(&watch))
    });
    host.stop_services();
    forget_totals(&host, new);

    host.start_services();
    assert_eq!(accepted(&host), 0, "what was saved is not read again");
    assert_eq!(host.insist("a", "POST /v1/orders", &buy), (200, one));
    assert_eq!(host.insist("b", "POST /v1/orders", &sell).0, 201);
    assert_eq!(accepted(&host), 1);
    host.stop_services();
    host.stop_exchange();
    host.start_exchange();
    host.start_services();
    assert_eq!(accepted(&host), 1);
    let (status, one) = host.insist("a", "POST /v1/orders", &buy);
    assert_eq!((status, &one["open"], &one["executed"]), (200, &2.into(), &1.into()), "{one}");
    assert_eq!(host.insist("b", "POST /v1/orders", &sell).0, 200);
}
