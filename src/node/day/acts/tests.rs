//! Acts from day to day: an exchange, its closing file, and the next Genesis.

mod again;
mod guards;
mod names;
mod references;

use super::super::genesis::as_of_day;
use super::super::names::{DayChange, first_day, next_day};
use super::*;
use crate::day::{carry::carry, changes};
use rialto_base::testing::MustReplace;
use rialto_exchange::Exchange;
use rialto_exchange::act::{Act, Allow, Bounds, Outcome, SERVICES_KEY_NUMBER, Why};
use rialto_exchange::closing::Closing;
use rialto_exchange::command::Command;
use rialto_exchange::event::Event;
use rialto_exchange::identity::DayCode;
use rialto_exchange::roster::Place;
use std::path::Path;

const TEXT: &str = r#"
[capacity]
orders_max = 100
price_pages_max = 4
spare_symbols = 2
spare_accounts = 2
spare_sessions = 2
acts_max = 100
[gateway]
listen = "127.0.0.1:9001"
[feed]
a = "239.192.0.1:9101"
b = "239.192.0.2:9102"
repair = "127.0.0.1:9103"
[[symbol]]
name = "ALPH"
price_max = 1000
band_percent = 10
reference = 30
[[symbol]]
name = "BETA"
[[firm]]
name = "ALFA"
open_orders_max = 50
restricted = ["BETA"]
[[firm]]
name = "BRVO"
[[account]]
name = "A1"
firm = "ALFA"
cash = 100
shares = 1001
order_quantity_max = 500
day_shares_max = 9000
verified = false
[[session]]
user = "ALFA01"
firm = "ALFA"
account = "A1"
allow = ["127.0.0.1"]
rate = 700
key = "0101010101010101010101010101010101010101010101010101010101010101"
"#;

fn name<const N: usize>(text: &str) -> Alpha<N> {
    Alpha::new(text).unwrap()
}

fn config(text: &str) -> Config {
    Config::parse(Path::new("x.toml"), text).unwrap_or_else(|error| panic!("{error}"))
}

fn set(target: Target, limit: Limit, value: u64) -> Deed {
    Deed::SetLimit { target, limit, value, own: false }
}

fn deposit(account: &str, symbol: &str, amount: u64, id: &str) -> Deed {
    Deed::Deposit { account: name(account), symbol: name(symbol), amount, id: name(id) }
}

struct Day {
    exchange: Exchange,
    seq: u64,
    notes: ActNotes,
}

fn fresh(config: &Config) -> Genesis {
    config.genesis(Nanos(0), b'A', 1)
}

impl Day {
    fn first(text: &str) -> Day {
        let genesis = first_day(&config(text), DayCode::of_name("2026-12-01"), fresh);
        Day::of(genesis, ActNotes::default())
    }

    fn of(genesis: Genesis, notes: ActNotes) -> Day {
        let stored = StoredGenesis::new(genesis).unwrap();
        let mut exchange = Exchange::of_day(&stored).unwrap();
        exchange.apply(
            Seq(1),
            Nanos(1),
            &Command::Genesis(stored.bytes()),
            &mut Vec::<Event>::new(),
        );
        Day { exchange, seq: 1, notes }
    }

    /// Of the risk officer of `member`, or of an operator.
    fn outcome(&mut self, member: &str, deed: impl Into<Deed>) -> Outcome {
        self.seq += 1;
        let (by, why) = (name("ANNA"), Why::new("größer").unwrap());
        let act = Act {
            id: self.seq,
            by,
            member: name(member),
            lapse_seconds: 0,
            deed: deed.into().pack(),
            why,
        };
        let (seq, time) = (Seq(self.seq), Nanos(self.seq));
        self.exchange.apply(seq, time, &Command::Act(&act.bytes()), &mut Vec::<Event>::new());
        self.exchange.acts().records().last().unwrap().acted.outcome()
    }

    fn act(mut self, deeds: &[Deed]) -> Day {
        for deed in deeds {
            assert_eq!(self.outcome("", *deed), Outcome::Done, "{deed}");
        }
        self
    }

    /// As the next day reads it.
    fn closing(&self) -> Closing {
        let closing = Closing::of(&self.exchange, Seq(self.seq));
        assert_eq!(Closing::decode(&closing.encode()).as_ref(), Ok(&closing));
        closing
    }

    fn next(&self, text: &str) -> Day {
        self.try_next(text).unwrap()
    }

    fn try_next(&self, text: &str) -> Result<Day, crate::CarryError> {
        let (config, mut notes, left) = (config(text), ActNotes::default(), self.closing());
        let closed = left.register.history.day.max(DayCode::of_name("2026-12-01"));
        let days = DayChange { closed, next: DayCode { date: closed.date + 1, ..closed } };
        let genesis = next_day(&config, left, days, fresh, &mut notes)?;
        let named = as_of_day(&config, &genesis);
        assert_eq!(changes::since(&genesis, &named), [""; 0], "acts are no changes");
        Ok(Day::of(genesis, notes))
    }

    fn roster(&self) -> &Roster {
        self.exchange.roster()
    }

    /// Cash, and shares by locate.
    fn holdings(&self, account: &str) -> (u64, Vec<(u16, u64)>) {
        let view = self.exchange.account(self.roster().account(name(account)).unwrap()).unwrap();
        (view.cash_free.0, view.positions.iter().map(|p| (p.locate.0, p.free)).collect())
    }

    fn band(&self, symbol: &str) -> [u32; 3] {
        let listing = self.roster().listing(self.roster().locate(name(symbol)).unwrap());
        [listing.spec.price_min.0, listing.reference.0, listing.spec.price_max.0]
    }

    /// All that the roster says, whatever the order of the deeds was.
    fn state(&self) -> String {
        let r = self.roster();
        let listings = r.symbols.iter().map(|l| (l.spec, l.band, l.reference, l.halt));
        let places = (0..r.firms.len() as u16).map(Place::Firm);
        let places =
            places.chain((0..r.accounts.len() as u16).map(|a| Place::Account(AccountSlot(a))));
        let restricted: Vec<Vec<_>> = places.map(|place| r.restrictions(place).collect()).collect();
        let listings: Vec<_> = listings.collect();
        let all = (listings, &r.firms, &r.accounts, &r.sessions, r.halt, r.matches_max, restricted);
        format!("{all:#?}")
    }
}

/// A firm with an account and a session, and a symbol.
fn additions() -> [Deed; 6] {
    let (firm, account) = (name("CHAR"), name("C1"));
    let allow = Allow::new([([10, 0, 0, 0], 8)]).unwrap();
    [
        Deed::AddFirm { firm, bounds: Bounds([1, 2, 3, 4, 5]), prevention: Prevention::Both },
        Deed::AddAccount {
            account,
            firm,
            bounds: Bounds([6, 0, 0, 7, 0]),
            verified: false,
            number: Alpha::NONE,
        },
        Deed::AddSession { user: name("CHAR01"), firm, account, rate: 8, burst: 9, allow, key: 0 },
        Deed::AddSymbol {
            symbol: name("NEWC"),
            tick: 100,
            lot: 1,
            price_min: Price(100),
            price_max: Price(500_0000),
            protection: 0,
            band: 20_0000,
            reference: Price(10_0000),
        },
        deposit("C1", "", 5_0000, "one"),
        deposit("C1", "NEWC", 40, "two"),
    ]
}

#[test]
fn a_session_for_the_services_stays_theirs() {
    let (user, firm, account) = (name("ALFAFX"), name("ALFA"), name("A1"));
    let (allow, key) = (Allow::new([([10, 0, 0, 0], 8)]).unwrap(), SERVICES_KEY_NUMBER);
    let deed = Deed::AddSession { user, firm, account, rate: 8, burst: 9, allow, key };
    let day = Day::first(TEXT).act(&[deed]).next(TEXT).next(TEXT);
    let slot = day.roster().session(user).unwrap();
    assert_eq!(day.roster().sessions[usize::from(slot.0)].key, SERVICES_KEY_NUMBER);
}

#[test]
fn what_acts_have_set_stays_and_the_file_does_not_grow() {
    let (alph, alfa) = (Target::Symbol(name("ALPH")), Target::Firm(name("ALFA")));
    let (a1, user) = (Target::Account(name("A1")), name("ALFA01"));
    let daily = [
        Deed::Halt { target: alph, code: name("T1") },
        Deed::Halt { target: Target::Market, code: name("") },
        Deed::Halt { target: Target::Symbol(name("BETA")), code: name("") },
        Deed::Resume { target: Target::Symbol(name("BETA")) },
        Deed::Block { firm: name("BRVO"), cancel: true, own: false },
        Deed::NewKey { user, key: 0 },
        Deed::Verify { account: name("A1"), verified: true },
        Deed::Restrict { target: alfa, symbol: name("BETA"), on: false, own: false },
        Deed::Restrict { target: a1, symbol: name("NEWC"), on: true, own: false },
        Deed::SetPrevention { firm: name("ALFA"), prevention: Prevention::Oldest },
        set(a1, Limit::OrderQuantity, 0),
        set(alfa, Limit::OpenOrders, 20),
        set(alph, Limit::Reference, 40_0000),
        set(alph, Limit::Band, 50_0000),
        set(alph, Limit::PriceMax, 55_0000),
        set(Target::Session(user), Limit::Rate, 10),
        set(Target::Market, Limit::Matches, 99),
        Deed::Close {},
    ];
    let mut day = Day::first(TEXT).act(&additions());
    // The member's own limit is above the one that the venue sets afterwards.
    assert_eq!(day.outcome("ALFA", set(alfa, Limit::OpenOrders, 30)), Outcome::Done);
    let block = Deed::Block { firm: name("ALFA"), cancel: false, own: true };
    assert_eq!(day.outcome("ALFA", block), Outcome::Done);
    let mut lengths = Vec::new();
    for _ in 0..3 {
        day = day.act(&daily);
        lengths.push(day.closing().acts.len());
        let next = day.next(TEXT);
        assert_eq!((next.state(), &next.notes.ended), (day.state(), &vec![]));
        day = next;
    }
    assert!(lengths[0] >= lengths[1] && lengths[1] == lengths[2], "{lengths:?}");
    // Without a port and without room, too.
    let (head, rest) = TEXT.split_once("spare_symbols").unwrap();
    let plain = format!("{head}{}", &rest[rest.find("[gateway]").unwrap()..]);
    assert_eq!(day.next(&plain).next(&plain).state(), day.state());

    assert!(!day.roster().closed);
    assert_eq!(day.band("ALPH"), [20_0000, 40_0000, 55_0000]);
    assert_eq!(day.holdings("C1"), (5_0000, vec![(3, 40)]));
    assert_eq!(day.holdings("A1"), (100_0000, vec![(1, 1001), (2, 1001)]), "no NEWC");
    let told = "Set open_orders_max of firm ALFA to 20 (ANNA, 1970-01-01 00:00 UTC, \"größer\"): \
                the configuration says 50";
    assert!(day.notes.kept.iter().any(|note| note == told), "{:#?}", day.notes);
    assert_eq!(day.outcome("", deposit("C1", "", 5_0000, "one")), Outcome::Repeated);
    assert_eq!(day.outcome("", deposit("C1", "", 1, "two")), Outcome::Refused(Refusal::IdUsed));

    // An operator's unblock also ends the firm's own block.
    let day = day.act(&[Deed::Unblock { firm: name("ALFA"), own: false }]).next(TEXT);
    assert!(!day.roster().firms[0].blocked() && day.roster().firms[1].blocked());
}

#[test]
fn an_edit_of_one_value_ends_the_act_about_that_value() {
    let (a1, user) = (Target::Account(name("A1")), name("ALFA01"));
    let day = Day::first(TEXT).act(&[
        set(a1, Limit::OrderQuantity, 11),
        set(a1, Limit::DayShares, 12),
        set(Target::Session(user), Limit::Rate, 13),
        set(Target::Symbol(name("ALPH")), Limit::Band, 20_0000),
        Deed::NewKey { user, key: 0 },
        Deed::Verify { account: name("A1"), verified: true },
    ]);
    // On the first day after the acts, and on a later one.
    for day in [day.next(TEXT), day] {
        let values = |old: &str, new: &str| {
            let next = day.next(&TEXT.must_replace(old, new));
            let (r, bounds) = (next.roster(), next.roster().accounts[0].controls.venue.0);
            let session = r.sessions[0];
            let key = (session.key != 0).into();
            let band = r.symbols[0].band.into();
            ([bounds[0], bounds[2], session.rate.into(), band, key], next.notes.ended.len())
        };
        assert_eq!(values("[\"127.0.0.1\"]", "[\"10.0.0.1\"]"), ([11, 12, 13, 20_0000, 1], 0));
        assert_eq!(values("max = 500", "max = 600"), ([600, 12, 13, 20_0000, 1], 1));
        assert_eq!(values("day_shares_max = 9000", ""), ([11, 0, 13, 20_0000, 1], 1));
        assert_eq!(values("rate = 700", "rate = 800"), ([11, 12, 0, 20_0000, 1], 1));
        assert_eq!(values("percent = 10", "percent = 5"), ([11, 12, 13, 5_0000, 1], 1));
        assert_eq!(values("key = \"01", "key = \"02"), ([11, 12, 13, 20_0000, 0], 1));
        let verified = day.next(&TEXT.must_replace("verified = false", "")).closing().acts;
        let is_verify = |act: &&Lasting| matches!(act.record.deed, Deed::Verify { .. });
        assert_eq!(verified.iter().find(is_verify).unwrap().record.acted.by, name("ANNA"));
    }
}

#[test]
fn an_added_name_keeps_its_balances_when_it_is_configured() {
    let day = Day::first(TEXT).act(&additions()).next(TEXT);
    let text = format!(
        "{TEXT}[[symbol]]\nname = \"NEWC\"\n[[firm]]\nname = \"CHAR\"\n[[account]]\nname = \"C1\"\n\
         firm = \"CHAR\"\ncash = 999\nshares = 999\norder_quantity_max = 60\n"
    );
    let day = day.next(&text);
    assert_eq!(day.holdings("C1"), (5_0000, vec![(3, 40)]));
    assert_eq!(day.holdings("A1").1.len(), 2);
    let account = day.roster().accounts[1];
    assert_eq!((account.controls.venue, account.verified), (Bounds([60, 0, 0, 7, 0]), false));
    assert_eq!(day.roster().sessions[1].rate, 8, "the session is still an added one");
    assert_eq!(day.band("NEWC"), [8_0000, 10_0000, 12_0000]);
}

#[test]
fn an_added_account_is_not_configured_for_another_firm() {
    let closing = Day::first(TEXT).act(&additions()).closing();
    let config = config(&format!("{TEXT}[[account]]\nname = \"C1\"\nfirm = \"ALFA\"\n"));
    let next =
        carry(&config, &closing, config.genesis(Nanos(0), b'A', 1), &mut ActNotes::default());
    assert!(next.unwrap_err().to_string().contains("gives account C1 to firm ALFA"));
}

#[test]
fn an_added_account_needs_its_firm() {
    let (account, firm) = (name("B1"), name("BRVO"));
    let add = Deed::AddAccount {
        account,
        firm,
        bounds: Bounds::default(),
        verified: true,
        number: Alpha::NONE,
    };
    let text = TEXT.must_replace("[[firm]]\nname = \"BRVO\"\n", "");
    let day = Day::first(TEXT).act(&[add]);
    let next = day.next(&text);
    assert_eq!(next.roster().accounts.len(), 1);
    assert!(next.notes.ended[0].ends_with("its firm is not in the configuration"));
    let (closing, config) = (day.act(&[deposit("B1", "", 1, "x")]).closing(), config(&text));
    let next =
        carry(&config, &closing, config.genesis(Nanos(0), b'A', 1), &mut ActNotes::default());
    assert!(next.unwrap_err().to_string().ends_with("holds 0.0001 in cash. Put the firm back"));
}

#[test]
fn splits_and_dividends_change_shares_cash_and_the_reference() {
    let split = |symbol, new, old| Deed::Split { symbol: name(symbol), new, old };
    let dividend = |price| Deed::Dividend { symbol: name("ALPH"), per_share: Price(price) };
    // 1,001 shares at 30.00. The deeds; cash that is paid; ALPH and BETA; the band of ALPH.
    type Row<'a> = (&'a [Deed], u64, [u64; 2], [u32; 3]);
    let rows: [Row; 6] = [
        (&[split("ALPH", 3, 2)], 10_0000, [1501, 1001], [18_0000, 20_0000, 22_0000]),
        (&[dividend(5_0000)], 5005_0000, [1001, 1001], [22_5000, 25_0000, 27_5000]),
        (
            &[split("ALPH", 1, 2), dividend(5_0000)],
            5030_0000,
            [500, 1001],
            [45_0000, 50_0000, 55_0000],
        ),
        // The reference is above price_max, and the band ends there.
        (&[split("ALPH", 1, 100)], 30_0000, [10, 1001], [900_0000, 3000_0000, 1000_0000]),
        // BETA has no price, so the fraction becomes a share.
        (&[split("BETA", 1, 10)], 0, [1001, 101], [27_0000, 30_0000, 33_0000]),
        (&[split("ALPH", 2, 1), split("ALPH", 1, 1)], 0, [1001, 1001], [27_0000, 30_0000, 33_0000]),
    ];
    for (deeds, paid, [alph, beta], band) in rows {
        let day = Day::first(TEXT).act(deeds);
        assert_eq!(day.closing().adjustments.iter().map(|one| one.cash()).sum::<u64>(), paid);
        assert_eq!(day.next(TEXT).notes.warnings.len(), usize::from(band[1] > band[2]));
        // It happens once.
        for next in [day.next(TEXT), day.next(TEXT).next(TEXT)] {
            assert_eq!(
                next.holdings("A1"),
                (100_0000 + paid, vec![(1, alph), (2, beta)]),
                "{deeds:?}"
            );
            assert_eq!(next.band("ALPH"), band, "{deeds:?}");
        }
    }
    assert_eq!(
        Day::first(TEXT).outcome("", dividend(30_0000)),
        Outcome::Refused(Refusal::AbovePrice)
    );
    for deed in [split("ALPH", 10_000, 1), split("ALPH", 4, 1), dividend(3)] {
        let next = Day::first(TEXT).act(&[deposit("A1", "ALPH", 1 << 61, "x"), deed]).next(TEXT);
        assert_eq!(next.holdings("A1"), (100_0000, vec![(1, 1001 + (1 << 61)), (2, 1001)]));
        assert_eq!(next.band("ALPH")[1], 30_0000);
        assert!(next.notes.ended[0].ends_with("more than 2^62"), "{:?}", next.notes);
    }
}

#[test]
fn a_delisting_that_cannot_be_paid_is_named_at_the_start() {
    let delist = Deed::Delist { symbol: name("ALPH"), per_share: Price(3) };
    let next = Day::first(TEXT).act(&[deposit("A1", "ALPH", 1 << 61, "x"), delist]).next(TEXT);
    assert_eq!(next.holdings("A1"), (100_0000, vec![(1, 1001 + (1 << 61)), (2, 1001)]));
    let warning = "ALPH is not split or delisted, and its holders are not paid: all accounts together would have more than 2^62";
    assert_eq!(next.notes.warnings, [warning]);
}

#[test]
fn new_keys_of_the_configuration_wait_for_the_next_day() {
    let day = config(TEXT).genesis(Nanos(0), b'A', 1);
    let text = TEXT
        .must_replace("acts_max = 100", "acts_max = 200")
        .must_replace("open_orders_max = 50", "open_orders_max = 50\nself_match = \"both\"")
        .must_replace("verified = false", "");
    let told = "the configuration has changed since this day began. From the next day on: \
                capacity.acts_max; changed firms ALFA; changed accounts A1";
    assert_eq!(changes::since(&day, &config(&text)), [told]);
}

fn rename(symbol: &str, to: &str) -> Deed {
    Deed::Rename { symbol: name(symbol), to: name(to) }
}

#[test]
fn a_renamed_symbol_takes_holdings_price_and_limits_along() {
    let halt = Deed::Halt { target: Target::Symbol(name("BETA")), code: name("T1") };
    let mut day = Day::first(TEXT).act(&[halt, deposit("A1", "ALPH", 7, "x")]);
    let (holdings, band) = (day.holdings("A1"), day.band("ALPH"));
    assert_eq!(day.outcome("", rename("ALPH", "BETA")), Outcome::Refused(Refusal::NameTaken));
    for (symbol, to) in [("ALPH", "ALP2"), ("BETA", "BET2")] {
        assert_eq!(day.outcome("", rename(symbol, to)), Outcome::Done);
    }
    // The file still has the first names, while the first one of ALPH goes to the other symbol.
    let mut day = day.next(TEXT);
    for (symbol, to) in [("ALP2", "ALP3"), ("BET2", "ALPH")] {
        assert_eq!(day.outcome("", rename(symbol, to)), Outcome::Done);
    }
    let edited = TEXT.must_replace("\"ALPH\"", "\"ALP3\"").replace("\"BETA\"", "\"ALPH\"");
    let unedited = day.next(TEXT).next(TEXT);
    for day in [&unedited, &unedited.next(&edited)] {
        let (roster, second) = (day.roster(), Locate(2));
        assert_eq!((day.holdings("A1"), day.band("ALP3")), (holdings.clone(), band));
        assert_eq!(
            (roster.locate(name("ALPH")), roster.halt_of(second)),
            (Some(second), Some(name("T1")))
        );
        assert!(roster.restricts(Place::Firm(0), second));
    }
}

#[test]
fn a_new_listing_credits_its_holders_once_and_nothing_else() {
    let holding =
        |held: &str| TEXT.must_replace("shares = 1001", &format!("positions = {{ {held} }}"));
    let listing = |held: &str| holding(held) + "[[symbol]]\nname = \"AAA\"\n";
    let first = Day::first(&holding("ALPH = 5"));
    for (held, ignored) in [
        ("AAA = 7", false),
        ("AAA = 7, ALPH = 5", false),
        ("AAA = 7, ALPH = 6", true),
        ("AAA = 7, ALPH = 5, BETA = 1", true),
    ] {
        let day = first.next(&listing(held));
        let told = &day.notes.warnings;
        assert!(
            told[0].starts_with("AAA is new") && told.len() == 1 + usize::from(ignored),
            "{told:?}"
        );
        assert!(told[1..].iter().all(|one| one.starts_with("account A1: its changed holdings")));
        let later = day.next(&listing(held));
        assert_eq!(later.notes.warnings, [""; 0]);
        assert_eq!([day, later].map(|day| day.holdings("A1").1), [[(1, 5), (3, 7)]; 2]);
    }
}

#[test]
fn a_delisted_symbol_is_paid_for_and_stays_away() {
    let delist = |symbol| Deed::Delist { symbol: name(symbol), per_share: Price(45_0000) };
    let mut day =
        Day::first(TEXT).act(&[Deed::Dividend { symbol: name("ALPH"), per_share: Price(1_0000) }]);
    assert_eq!(day.outcome("", delist("ALPH")), Outcome::Done);
    assert_eq!(day.outcome("", delist("BETA")), Outcome::Refused(Refusal::BadValue));
    let next = day.next(TEXT);
    for day in [&next, &next.next(TEXT)] {
        assert_eq!(day.holdings("A1"), (100_0000 + 1_001 * 46_0000, vec![(1, 1_001)]));
        assert!(
            day.roster().symbols.len() == 1 && day.roster().restricts(Place::Firm(0), Locate(1))
        );
    }
    assert_eq!(day.outcome("", rename("ALPH", "ALPH")), Outcome::Done);
    assert_eq!(day.next(TEXT).roster().symbols.len(), 2, "it was withdrawn");
}

#[test]
fn the_holdings_of_a_delisted_symbol_may_leave_the_tables_without_a_warning() {
    let holding =
        |held: &str| TEXT.must_replace("shares = 1001", &format!("positions = {{ {held} }}"));
    let (before, after) = (holding("ALPH = 5, BETA = 7"), holding("BETA = 7"));
    let delisted =
        Day::first(&before).act(&[Deed::Delist { symbol: name("ALPH"), per_share: Price(1) }]);
    let ignored = |day: &Day, text: &str| {
        let (config, genesis) = (config(text), day.exchange.genesis());
        crate::day::ignored::of_day(&as_of_day(&config, genesis), genesis).len()
    };
    for day in [delisted.next(&after), delisted.next(&before), delisted.next(&before).next(&after)]
    {
        assert_eq!(
            [&before, &after, &holding("BETA = 8")].map(|text| ignored(&day, text)),
            [0, 0, 1]
        );
    }
}

#[test]
fn a_hold_lasts_over_night_and_follows_a_rename() {
    let text = format!("{TEXT}[auctions]\n");
    let day = Day::first(&text).act(&[Deed::Hold { symbol: name("ALPH") }, rename("ALPH", "ALP2")]);
    let is_held = |day: &Day| day.roster().listing(Locate(1)).is_held(b'Q');
    let later = day.next(&text).next(&text);
    assert!(is_held(&later) && later.roster().locate(name("ALP2")) == Some(Locate(1)));
    let holds = |day: &Day| {
        let standing = day.exchange.genesis().admin.standing.iter();
        let holds = standing.filter(|record| matches!(record.deed, Deed::Hold { .. }));
        Vec::from_iter(holds.map(|record| (record.deed, record.acted.by.is_blank())))
    };
    assert_eq!(holds(&later), [(Deed::Hold { symbol: name("ALP2") }, false)]);
    let without_auctions = later.next(TEXT);
    assert_eq!(holds(&without_auctions), []);
    assert!(!is_held(&without_auctions));
    assert!(without_auctions.notes.warnings.iter().any(|note| note.contains("trade again: ALP2")));
}

#[test]
fn the_letters_of_a_number_never_change() {
    let first_letters = |number| AccountNumbers::free_name(name(&format!("{number}")), |_| false);
    let mut seen = BTreeMap::new();
    // Two numbers that would get the same letters.
    let (a, b) = (10_000..).find_map(|b| Some((seen.insert(first_letters(b), b)?, b))).unwrap();
    let with = |numbers: &[u32]| {
        let account = |&n: &u32| {
            format!(
                "[[account]]\nnumber = \"{n}\"\nfirm = \"ALFA\"\ncash = {n}\nverified = {}\n",
                n == a
            )
        };
        TEXT.to_string() + &String::from_iter(numbers.iter().map(account))
    };
    let account = |day: &Day, number: u32| {
        let (roster, letters) =
            (day.roster(), day.roster().numbers.find(&number.to_string()).unwrap());
        let verified = roster.accounts[usize::from(roster.account(letters).unwrap().0)].verified;
        assert_eq!(verified, number == a, "its own values follow its letters");
        (letters, day.holdings(&letters.text()).0 / 10_000)
    };
    let first = Day::first(&with(&[a]));
    let both = first.next(&with(&[b, a]));
    assert_eq!(account(&both, a), account(&first, a));
    assert_eq!(account(&both, b).1, u64::from(b));
    let turned = both.next(&with(&[a, b]));
    assert_eq!(
        [a, b].map(|number| account(&turned, number)),
        [a, b].map(|number| account(&both, number))
    );

    // An account that has gone keeps its letters, also against an act.
    let mut gone = Day::first(&with(&[a]).must_replace(&format!("cash = {a}"), "")).next(TEXT);
    let (letters, firm) = (first_letters(a).unwrap(), name("ALFA"));
    let add = |number: u32| Deed::AddAccount {
        account: letters,
        firm,
        bounds: Bounds::default(),
        verified: true,
        number: name(&number.to_string()),
    };
    assert_ne!(account(&gone.next(&with(&[b])), b).0, letters);
    assert_eq!(
        [add(b), add(a)].map(|deed| gone.outcome("", deed)),
        [Outcome::Refused(Refusal::NameTaken), Outcome::Done]
    );
    assert_eq!(account(&gone.next(TEXT), a), (letters, 0));
}

#[test]
fn a_prevention_that_becomes_binding_ends_the_act_that_turned_it_off() {
    let text = TEXT.must_replace("open_orders_max = 50", "self_match = \"oldest\"");
    let binding = text.must_replace("self_match =", "self_match_binding = true\nself_match =");
    let stands = |next: &str| {
        let mut day = Day::first(&text);
        let off = Deed::SetPrevention { firm: name("ALFA"), prevention: Prevention::None };
        assert_eq!(day.outcome("ALFA", off), Outcome::Done);
        let next = day.next(next);
        next.exchange.genesis().admin.standing.iter().any(|record| record.deed == off)
    };
    assert_eq!([stands(&text), stands(&binding)], [true, false]);
}
