//! The client library against a real venue: drop copies, and the book without own orders.

use super::host::{Host, order};
use super::operated::{act, host_with, name};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::*;
use rialto_client::drop_copy::*;
use rialto_client::subscriber::FeedAddresses;
use rialto_client::{Event, Feed, Order, Report, Session, settings};
use rialto_exchange::act::{Deed, Party, Standing};
use rialto_net::UdpPort;
use rialto_serve::config::TlsConfig;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

fn wait(what: &str, mut is_so: impl FnMut(Nanos) -> bool) {
    let clock = SystemClock::new();
    let end = clock.now().plus(60_000_000_000);
    while !is_so(clock.now()) {
        assert!(clock.now() < end, "{what}: not within a minute");
        std::thread::sleep(Duration::from_millis(1));
    }
}

fn place(host: &Host, key: &str, id: &str, side: &str, shares: u32, price: &str) {
    let (status, answer) = host.insist(key, "POST /v1/orders", &order(id, side, shares, price));
    assert!(matches!(status, 200 | 201), "{answer}");
}

/// With the drop copy ALFADC, and an offer of BRVO.
fn host_with_drop_copy() -> (Host, DropCopyConfig) {
    let mut host = host_with(
        "[[serve.login]]\nuser = \"ALFADC\"\nprotocol = \"ouch\"\ndrop_copy = true\nfirm = \"ALFA\"\n\
         password = \"k3Jd9sLq0x\"\nallow = [\"127.0.0.1\"]\n",
    );
    place(&host, "b", "offer", "sell", 100, "10.00");
    host.stop_services();
    let free = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    host.config.tcp.listen[0].address = free;
    host.start_services();
    (host, DropCopyConfig::new(vec![free], "ALFADC", "k3Jd9sLq0x").unwrap())
}

/// Polls until an event `is_last`, and returns the records that came.
fn read(copy: &mut DropCopy, is_last: impl Fn(&DropCopyEvent) -> bool) -> Vec<DropCopyRecord> {
    let (mut records, mut is_done) = (Vec::new(), false);
    wait("the drop copy", |now| {
        copy.poll(now, |event| {
            println!("{event}");
            is_done |= is_last(&event);
            if let DropCopyEvent::Record(record) = event {
                records.push(record);
            }
        });
        is_done
    });
    records
}

fn is_caught_up(event: &DropCopyEvent) -> bool {
    *event == DropCopyEvent::CaughtUp
}

/// Number and shares of each.
fn shares(records: &[DropCopyRecord]) -> Vec<(u64, u32)> {
    records.iter().map(|record| (record.number, record.details.quantity.0)).collect()
}

#[test]
fn a_drop_copy_has_each_record_once_through_restarts_of_both_sides() {
    let (mut host, mut config) = host_with_drop_copy();
    place(&host, "a", "one", "buy", 3, "10.00");
    place(&host, "a2", "two", "buy", 4, "10.00");
    let mut copy = DropCopy::open(config.clone()).unwrap();
    let records = read(&mut copy, is_caught_up);
    assert_eq!(shares(&records), [(1, 3), (2, 4)]);
    let DropCopyRecord { report: Report::Executed(first), details, .. } = records[0] else {
        panic!("{records:?}");
    };
    assert_eq!(
        (details.user, details.account, details.symbol),
        (name("ALFA01"), name("A001"), name("ALPH"))
    );
    assert_eq!(
        (details.side, details.price, details.client_order_id),
        (b'B', first.price, name("one"))
    );

    host.stop_services();
    assert_eq!(read(&mut copy, |event| matches!(event, DropCopyEvent::Disconnected { .. })), []);
    assert!(!copy.is_caught_up());
    host.start_services();
    place(&host, "a", "three", "buy", 5, "10.00");
    assert_eq!(shares(&read(&mut copy, is_caught_up)), [(3, 5)]);
    place(&host, "a", "four", "buy", 6, "10.00");
    assert_eq!(
        shares(&read(&mut copy, |event| matches!(event, DropCopyEvent::Record(_)))),
        [(4, 6)]
    );

    config.resume = copy.bookmark();
    drop(copy);
    let (_, sold) = host.insist("b", "GET /v1/orders/client:offer", "");
    let offer: rialto_serve::live::records::accounts::OrderId =
        super::text(&sold, "id").parse().unwrap();
    let party =
        |account, user, urn| Party { fee: 0, urn, account: name(account), user: name(user) };
    act(
        &host,
        Deed::Bust {
            number: first.match_number,
            symbol: details.symbol,
            price: first.price,
            quantity: first.quantity,
            buyer: party("A001", "ALFA01", first.urn),
            seller: party("B001", "BRVO01", offer.key.urn),
            standing: Standing::NONE,
        },
    );
    let records = read(&mut DropCopy::open(config).unwrap(), is_caught_up);
    assert_eq!(shares(&records), [(5, 3)]);
    assert!(matches!(records[0].report, Report::Broken(m) if m.match_number == first.match_number));
}

/// As `rialto init` makes one: it signs itself, and is no authority.
fn certificate(dir: &Path, name: &str) -> TlsConfig {
    let [certificate, key] = ["crt", "key"].map(|ending| dir.join(name).with_extension(ending));
    let made = Command::new("openssl")
        .args(
            "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=venue"
                .split(' '),
        )
        .args(["-addext", "subjectAltName=IP:127.0.0.1,DNS:venue.internal"])
        .args([
            "-addext",
            "basicConstraints=critical,CA:FALSE",
            "-addext",
            "extendedKeyUsage=serverAuth",
        ])
        .args(["-keyout".as_ref(), key.as_os_str(), "-out".as_ref(), certificate.as_os_str()])
        .output()
        .expect("openssl (apt-get install openssl)");
    assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
    TlsConfig { certificate, key }
}

#[test]
fn a_drop_copy_over_tls_trusts_only_its_certificate() {
    let (mut host, config) = host_with_drop_copy();
    place(&host, "a", "one", "buy", 3, "10.00");
    let [own, other] = ["own", "other"].map(|name| certificate(host.dir.path(), name));
    let open = |tls: &TlsConfig, server_name: Option<&str>| {
        let mut config = config.clone();
        let certificate = std::fs::read_to_string(&tls.certificate).unwrap();
        config.encryption =
            Encryption::Tls { certificate, server_name: server_name.map(String::from) };
        DropCopy::open(config).unwrap()
    };
    let first_event = |mut copy: DropCopy| {
        let mut told = None;
        wait("an event", |now| {
            copy.poll(now, |event| _ = told.get_or_insert(event.to_string()));
            told.is_some()
        });
        told.unwrap()
    };
    let told = first_event(open(&own, None));
    assert!(told.ends_with("trying again"), "the gateway has no TLS: {told}");

    host.stop_services();
    host.config.tls = Some(own.clone());
    host.config.tcp.has_tls = true;
    host.start_services();
    for copy in [open(&other, None), open(&own, Some("other.internal"))] {
        let told = first_event(copy);
        assert!(told.contains("invalid peer certificate"), "{told}");
    }
    for server_name in [None, Some("venue.internal")] {
        assert_eq!(shares(&read(&mut open(&own, server_name), is_caught_up)), [(1, 3)]);
    }
}

/// A venue with icebergs and hidden orders, a session of ALFA that has not logged in yet, and the feed's addresses.
fn venue_of_a_maker() -> (Host, Session<UdpPort>, FeedAddresses) {
    let key = "09".repeat(32);
    let host = host_with(&format!(
        "[orders]\nicebergs = true\nhidden = true\n[[session]]\nuser = \"ALFA02\"\nfirm = \"ALFA\"\naccount = \"A001\"\n\
         allow = [\"127.0.0.1\"]\nkey = {key:?}\n"
    ));
    let venue = &host.config.exchange;
    let lines = [venue.feed.a, venue.feed.b];
    let addresses =
        FeedAddresses::new(lines, venue.feed.interface, vec![venue.feed.repair_address()]);
    let config = settings::session(&venue.gateways()[0].to_string(), "ALFA02", &key).unwrap();
    (host, Session::open(config).unwrap(), addresses)
}

#[test]
fn the_book_of_others_has_no_own_order_whose_answer_is_still_to_come() {
    let (host, mut session, addresses) = venue_of_a_maker();
    let (mut feed, symbol) = (Feed::join(&addresses, None).unwrap(), name("ALPH"));
    place(&host, "b", "bid", "buy", 7, "9.98");
    let mut urn = Urn(0);
    // The new order, and then its replace.
    for (price, levels) in [(99_800, vec![19]), (99_900, vec![12, 7])] {
        wait("the session", |now| {
            session.poll(now, |event| feed.on_session_event(&event));
            feed.poll(now, |_| {});
            let has_bid = feed.levels(now, symbol, Side::Buy).is_ok_and(|bids| bids.count() > 0);
            has_bid && session.ready().is_ok() && session.unsettled() == 0
        });
        let sent = match urn {
            Urn(0) => session.enter(&Order::buy(symbol, 12).limit(Price(price))),
            old => session.replace(old, 12, Price(price)),
        };
        urn = sent.unwrap().urn;
        wait("the order on the feed", |now| {
            session.flush(now);
            feed.expect_orders_of(&session);
            feed.poll(now, |_| {});
            let Ok(all) = feed.levels(now, symbol, Side::Buy) else { return false };
            let others = feed.levels_of_others(now, symbol, Side::Buy).unwrap();
            assert_eq!(Vec::from_iter(others.map(|level| level.quantity)), [7], "at {price}");
            Vec::from_iter(all.map(|level| level.quantity)) == levels
        });
    }
}

#[test]
fn the_book_of_others_has_no_own_order_of_any_kind() {
    let (host, mut session, addresses) = venue_of_a_maker();
    let (symbol, mut events) = (name("ALPH"), Vec::new());
    // Polls the session until it has so many reports about orders.
    let mut reports = |session: &mut Session<_>, count: usize| {
        let is_of_order =
            |event: &&Event| matches!(event, Event::Report(update) if update.order.is_some());
        wait("reports", |now| {
            session.poll(now, |event| events.push(event));
            session.ready().is_ok() && events.iter().filter(is_of_order).count() >= count
        });
    };
    let buy = |shares, price: &str| Order::buy(symbol, shares).limit(price.parse().unwrap());
    place(&host, "b", "bid", "buy", 7, "9.98");
    reports(&mut session, 0);
    session.enter(&buy(30, "10.00").peak(10)).unwrap();
    session.enter(&buy(11, "9.98").hidden(true)).unwrap();
    session.enter(&buy(12, "9.99")).unwrap();
    reports(&mut session, 3);
    let plain = session.orders().live().last().unwrap().urn;
    session.replace(plain, 13, "9.98".parse().unwrap()).unwrap();
    reports(&mut session, 4);
    place(&host, "b", "sell", "sell", 14, "10.00");
    reports(&mut session, 7);

    let ready = events.iter().position(|event| *event == Event::Ready).unwrap();
    let third_accepted = events
        .iter()
        .rposition(|event| matches!(event, Event::Report(it) if it.summary().letter == b'A'));
    // The feed comes after all reports, after only the Accepted ones, or before all of them.
    for early in [events.len(), third_accepted.unwrap() + 1, ready + 1] {
        for snapshots in
            [None, Some(rialto_client::subscriber::SnapshotServer::new(host.snapshots()))]
        {
            // A snapshot does not say which order a reference has replaced.
            let is_known = early == events.len() || early > ready + 1 && snapshots.is_none();
            let mut feed = Feed::join(&addresses, snapshots).unwrap();
            events[..early].iter().for_each(|event| feed.on_session_event(event));
            let mut time = Nanos(0);
            wait("the books", |now| {
                session.poll(now, |_| {}); // its heartbeats
                feed.poll(now, |_| {});
                time = now;
                let bids = feed.levels(now, symbol, Side::Buy);
                bids.is_ok_and(|bids| bids.map(|level| level.quantity).eq([6, 20]))
            });
            let others = |feed: &Feed<_>| {
                let levels = feed.levels_of_others(time, symbol, Side::Buy).unwrap();
                Vec::from_iter(levels.map(|level| (level.price.0, level.quantity, level.orders)))
            };
            if is_known {
                assert_eq!(others(&feed), [(99_800, 7, 1)], "{early}");
            }
            events[early..].iter().for_each(|event| feed.on_session_event(event));
            assert_eq!(others(&feed), [(99_800, 7, 1)], "{early}");
        }
    }
}
