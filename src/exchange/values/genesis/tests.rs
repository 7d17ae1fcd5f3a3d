//! The bytes of Genesis, in each core version and with each choice of its optional parts.

use super::*;
use crate::act::{Deed, Record};
use crate::command::{Conditions, Enter};
use crate::identity::DayCode;

fn name<const N: usize>(text: &str) -> Alpha<N> {
    Alpha::new(text).unwrap()
}

/// With all that core version 1 has, and nothing else.
fn plain(core_version: u16) -> Genesis {
    Genesis {
        core_version,
        midnight: Nanos(1_700_000_000_000_000_000),
        day_of_year: 7,
        feed_name: Alpha::new("RIALTO").unwrap(),
        hash_seed: 42,
        capacities: Capacities { orders_max: 1000, price_pages_max: 16 },
        symbols: vec![SymbolSpec {
            symbol: Symbol::new("AAPL").unwrap(),
            tick: 10,
            lot: 1,
            price_min: Price(100),
            price_max: Price(10_000_000),
            protection: 50_000,
        }],
        firms: vec![Alpha::new("ALFA").unwrap()],
        accounts: vec![AccountSpec {
            name: Alpha::new("A1").unwrap(),
            firm: 0,
            cash: Notional(1_000_000),
            limits: Limits::default(),
            positions: vec![(Locate(1), 500)],
        }],
        sessions: vec![SessionSpec {
            user: Alpha::new("ALFA01").unwrap(),
            firm: 0,
            default_account: AccountSlot(0),
        }],
        ..Genesis::empty()
    }
}

/// Adds an optional part to a Genesis.
type Add = fn(&mut Genesis);

/// The parts beyond [`plain`], each with the core version that brought it.
const PARTS: [(u16, Add); 13] = [
    (2, add_prices_and_openings),
    (3, add_admin),
    (3, add_carried_order),
    (3, |day| day.link = Some(Link { day: name("2026-12-22"), digest: [7; 32] })),
    (4, add_identity),
    (4, add_names),
    (5, add_history),
    (5, |day| day.binding_prevention = vec![0]),
    (5, add_second_seal),
    (6, add_unfinished_acts),
    (6, |day| day.has_fair_use = true),
    (6, |day| day.prevention_by_account = vec![0]),
    (6, add_timetable),
];

fn add_prices_and_openings(day: &mut Genesis) {
    let locate = Locate(1);
    let range = |(from, tick)| TickRange { locate, from: Price(from), tick };
    day.tick_ranges = [(10, 10), (50_000, 100)].map(range).to_vec();
    day.references = vec![Reference { locate, price: Price(12_300), configured: Price(12_000) }];
    day.openings = vec![Opening { cash: Notional(5), shares: 6 }];
}

fn add_admin(day: &mut Genesis) {
    day.admin = Administration {
        room: Room { symbols: 1, accounts: 2, sessions: 3, acts: 4 },
        bands: vec![Band {
            locate: Locate(1),
            percent: 50_000,
            price_min: Price(100),
            price_max: Price(20_000_000),
        }],
        standing: vec![Record::configured(Deed::Close {})],
        transfers: vec![[7, 8]],
        sessions: vec![SessionMarks { rate: 9, burst: 10, key: 11 }],
    };
}

fn add_carried_order(day: &mut Genesis) {
    let (order, conditions) = ([1; Enter::SIZE], [0; Conditions::SIZE]);
    day.trading.lasting.carried = vec![Carried {
        session: SessionSlot(0),
        order: Enter::get(&order).unwrap(),
        conditions: Conditions::get(&conditions).unwrap(),
        earlier: OrderRef(3),
        void: false,
    }];
}

fn add_identity(day: &mut Genesis) {
    add_carried_order(day);
    // A count of 1, the numbers of one identity, and two empty texts.
    let bytes = [&[1, 0, 0, 0][..], &[1; 55], &[0, 0]].concat();
    day.identities = Identities::decode(&mut &bytes[..]).unwrap();
}

fn add_names(day: &mut Genesis) {
    day.register.numbers.insert(name("QXRT"), name("0012345"));
    day.register.companies.insert(name("AAPL"), "Société A".into());
    day.register.renamed.insert(name("APPL"), name("AAPL"));
}

fn add_history(day: &mut Genesis) {
    let history = &mut day.register.history;
    history.day = DayCode::of_name("2026-12-23-B");
    history.list_new([name("APPL")]);
    history.set_ticker(CompanyId(1), name("AAPL"));
    history.rows.insert(ListingRow { symbol: name("APPL"), mark: 7 }, CompanyId(1));
    for firm in ["BRVO", "ALFA"] {
        history.set_account(name("QXRT"), name(firm), [name("0012345"); 2]);
    }
}

fn add_second_seal(day: &mut Genesis) {
    day.link.get_or_insert(Link::NONE);
    day.seal_format = SealFormat::Two;
}

fn add_auctions(day: &mut Genesis) {
    day.trading.auctions = Some(Auctions { reopening_seconds: 1, spread_ms: 0, extensions_max: 0 });
}

fn add_unfinished_acts(day: &mut Genesis) {
    add_auctions(day);
    let (register, symbol) = (&mut day.register, name("AAPL"));
    register.waiting.insert(symbol, (Symbol::BLANK, Price(7)));
    register.held.insert(symbol);
    register.repriced.insert(symbol);
    let from = DayCode::of_name("2026-12-23");
    register.history.renamed_firms.push(RenamedFirm { old: name("BRVO"), new: name("CHLO"), from });
}

fn add_timetable(day: &mut Genesis) {
    add_auctions(day);
    day.timetables.set(Locate(1), [9, 5, 9].map(|ns| day.midnight.plus(ns)));
}

/// A day for each choice of the parts that `core_version` has. The last one has all.
fn days(core_version: u16) -> impl Iterator<Item = Genesis> {
    let parts = Vec::from_iter(PARTS.into_iter().filter(|(since, _)| *since <= core_version));
    (0..1 << parts.len()).map(move |choice| {
        let mut day = plain(core_version);
        let chosen = parts.iter().enumerate().filter(|(bit, _)| choice >> bit & 1 == 1);
        chosen.for_each(|(_, (_, add))| add(&mut day));
        day
    })
}

fn full() -> Genesis {
    let mut day = plain(CORE_VERSION);
    PARTS.iter().for_each(|(_, add)| add(&mut day));
    day
}

/// Where the prefix names the release.
const RELEASE: std::ops::Range<usize> = 6..16;

/// Stored days have these layouts, so no sum of a released version may change.
#[test]
fn each_version_keeps_its_bytes_and_reads_them_back() {
    let sum_of = |core_version| {
        days(core_version).fold(0, |sum, day| {
            let mut bytes = day.encode();
            assert_eq!(Genesis::decode(&bytes), Ok(day));
            if core_version > 1 {
                bytes[RELEASE].fill(b' ');
            }
            crc32c::crc32c_append(sum, &bytes)
        })
    };
    let sums: [u32; CORE_VERSION as usize] =
        [0x1a8a_ee5c, 0x0528_5434, 0xc9b3_b22b, 0x398f_c68c, 0x971b_6b51, 0x2c61_4edc, 0x0bf7_ee89];
    assert_eq!(Vec::from_iter((1..=CORE_VERSION).map(sum_of)), sums);
}

#[test]
fn a_version_refuses_the_parts_of_later_ones() {
    for (index, (since, add)) in PARTS.into_iter().enumerate() {
        let mut day = plain(since - 1);
        add(&mut day);
        assert!(StoredGenesis::new(day).is_err(), "part {index}");
    }
}

#[test]
fn no_beginning_of_the_bytes_is_a_genesis() {
    let bytes = full().encode();
    assert!((0..bytes.len()).all(|cut| Genesis::decode(&bytes[..cut]).is_err()));
    assert_eq!(bytes[RELEASE], name::<10>(env!("CARGO_PKG_VERSION")).0);
}

#[test]
fn session_names_have_incarnation_and_day() {
    let day = plain(CORE_VERSION);
    assert_eq!(day.feed_session().0, *b"RIALTOA007");
    assert_eq!(day.downstream_name(SessionSlot(0)).unwrap().0, *b"ALFA01A007");
}

#[test]
fn a_long_one_takes_several_records() {
    let stored = StoredGenesis::new(full()).unwrap();
    for max in [1, 16, 17, 100, 1 << 20] {
        let mut reader = GenesisReader::default();
        let mut found = None;
        for payload in stored.payloads(max) {
            assert!(found.is_none() && payload.len() <= max.max(16));
            found = reader.push(payload).unwrap();
        }
        assert_eq!(found.as_ref(), Some(&stored), "records of {max} bytes");
    }
}

#[test]
fn the_first_version_has_one_record_without_a_prefix() {
    let stored = StoredGenesis::new(plain(1)).unwrap();
    assert_eq!(stored.payloads(10).count(), 1);
    assert_eq!(stored.bytes()[..4], [1, 0, 7, 0]);
    assert_eq!(GenesisReader::default().push(stored.bytes()), Ok(Some(stored)));
}

#[test]
fn a_newer_release_is_named() {
    let mut bytes = full().encode();
    bytes[0] = 9;
    bytes[RELEASE].copy_from_slice(b"1.7.0     ");
    let error = GenesisReader::default().push(&bytes[..40]).unwrap_err();
    assert_eq!(Genesis::decode(&bytes), Err(error));
    assert!(error.to_string().contains("Use rialto 1.7.0 or a later release"), "{error}");
}
