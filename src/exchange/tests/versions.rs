//! Core versions: a day keeps the rules and the records under which it began.

use super::*;
use rialto_exchange::Exchange;
use rialto_exchange::event::{EVENT_BYTES_MAX, EventHead};
use rialto_exchange::rules::{CORE_VERSION, Rules};
use rialto_exchange::snapshot;

fn genesis(core_version: u16) -> Genesis {
    Genesis { core_version, ..fixture::genesis() }
}

const HIDDEN: &str = "0 O 1 B 100 AAPL 20000 display=N";

#[test]
fn a_hidden_order_has_the_answer_of_its_days_version() {
    let answer = |version| Case::open(&genesis(version)).run(HIDDEN);
    assert_eq!(
        answer(1),
        ["s0 r2 f8 a1 Accepted 1.0 urn 1 B 100 AAPL @20000 account 0 book"],
        "accepted, and shown to everybody"
    );
    assert_eq!(answer(CORE_VERSION), ["s0 r2 a1 Rejected 1 0003 \"\""]);
}

/// The bytes of a first version's event are the beginning of today's.
#[test]
fn records_of_the_first_version_keep_their_length() {
    let first = [48 + 64, 48 + 40, 48 + 28];
    let second = [120, 96, 88];
    for (version, lengths) in [(1, first), (2, second), (6, second), (CORE_VERSION, [124, 96, 88])]
    {
        let mut case = Case::open(&genesis(version));
        let rules = case.exchange.rules();
        case.run("0 O 1 B 100 AAPL 20000");
        let command = text::parse("2 O 1 S 50 AAPL 20000 tif=3", &mut case.clients);
        let mut events = case.apply(&command);
        let command = text::parse("0 X 1 0", &mut case.clients);
        events.extend(case.apply(&command));
        let found: Vec<usize> = events.iter().map(|event| event.size_in(rules)).collect();
        assert_eq!(found, [lengths[0], lengths[1], lengths[1], lengths[2]], "version {version}");
        for event in events {
            let mut bytes = [0; EVENT_BYTES_MAX];
            let bytes = &mut bytes[..event.size_in(rules)];
            event.encode(bytes);
            let mut whole = [0; EVENT_BYTES_MAX];
            event.encode(&mut whole[..event.size_in(Rules::NEWEST)]);
            assert_eq!(bytes, &whole[..bytes.len()]);
            let read = Event::decode(event.body.kind(), bytes).unwrap();
            assert_eq!(read.head, event.head);
            assert!(rules < Rules::NEWEST || read == event, "{read:?}");
            let kind = event.body.kind();
            assert!(
                event.is_record(rules, kind, bytes) && !event.is_record(rules, kind + 1, bytes)
            );
            assert!(!event.is_record(rules, kind, &whole));
            for at in 0..bytes.len() {
                assert!(!event.is_record(rules, kind, &bytes[..at]), "{at} bytes");
                bytes[at] ^= 1;
                assert!(!event.is_record(rules, kind, bytes), "byte {at}");
                bytes[at] ^= 1;
            }
        }
    }
    assert_eq!(EventHead::SIZE, 48);
}

/// Only the newest versions say the seconds, and a snapshot is read under its own version alone.
#[test]
fn clocks_and_snapshots_are_those_of_the_days_version() {
    let mut saved = Vec::new();
    for (version, seconds, layout) in [(1, 0, 1), (4, 2, 3), (CORE_VERSION, 2, 5)] {
        let mut exchange = Exchange::new(&genesis(version)).unwrap();
        let bytes = genesis(version).encode();
        let mut events: Vec<Event> = Vec::new();
        exchange.apply(Seq(1), Nanos(1), &Command::Genesis(&bytes), &mut events);
        events.clear();
        for (seq, ms) in [(2, 1_000), (3, 1_100), (4, 1_999), (5, 4_200)] {
            exchange.apply(Seq(seq), Nanos(ms * 1_000_000), &Command::Tick, &mut events);
        }
        let said = events.iter().filter(|event| matches!(event.body, EventBody::Clock(_)));
        assert_eq!(said.count(), seconds, "version {version}");
        let mut bytes = Vec::new();
        exchange.save(&mut bytes);
        assert_eq!(u32::from_le_bytes(*bytes.first_chunk().unwrap()), layout);
        saved.push((exchange.stored_genesis().clone(), bytes));
    }
    let [(old, _), _, (_, new_bytes)] = &saved[..] else { panic!("three days") };
    assert!(saved.iter().all(|(genesis, bytes)| Exchange::restore(genesis, bytes).is_ok()));
    let error = Exchange::restore(old, new_bytes).err();
    assert_eq!(error, Some(snapshot::RestoreError::Version(5)));
}
