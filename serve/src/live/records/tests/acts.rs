//! A day with acts, made by the exchange itself, and what the records say of it.

use super::*;
use crate::live::records::accounts::{Basis, Order, OrderKey, Status};
use crate::live::records::market::Halt;
use rialto_exchange::act::*;
use rialto_exchange::event::{Barred, CanceledBy};
use rialto_exchange::genesis::Room;

/// Slot of the session that [`Day::with_acts`] adds.
const ADDED: usize = SESSIONS;

pub(crate) fn name<const N: usize>(text: &str) -> Alpha<N> {
    Alpha::new(text).unwrap_or(Alpha::BLANK)
}

pub(crate) fn halt(target: Target, code: &str) -> Deed {
    Deed::Halt { target, code: name(code) }
}

fn deposit(account: &str, symbol: &str, amount: u64, id: &str) -> Deed {
    Deed::Deposit { account: name(account), symbol: name(symbol), amount, id: name(id) }
}

fn withdraw(account: &str, symbol: &str, amount: u64, id: &str) -> Deed {
    Deed::Withdraw { account: name(account), symbol: name(symbol), amount, id: name(id) }
}

fn watch() -> Watch {
    Watch { accounts: ["A001", "B001", "N001"].map(name).into(), services: vec![name("NEWF01")] }
}

impl Day {
    /// An open day with room for acts and without moving bands, which begins with the `standing` ones.
    pub(crate) fn with_room(seed: u64, standing: &[Record]) -> Day {
        let mut day = Day::with(seed, |genesis| {
            genesis.admin.room = Room { symbols: 2, accounts: 2, sessions: 2, acts: 200 };
            genesis.trading.pauses = Default::default();
            genesis.admin.standing.extend(standing.iter().copied());
        });
        day.records = day.new_records();
        day.log.iter().for_each(|(seq, time, event)| day.records.apply(*seq, *time, event));
        day.apply(&Command::Phase(Phase::Open));
        day
    }

    fn new_records(&self) -> Records {
        let genesis = self.exchange.genesis().clone();
        Records::new("2026-03-06", genesis, &BTreeMap::new()).watching(&watch())
    }

    /// An act of the operator `ann` that needs no second person.
    pub(crate) fn act(&mut self, deed: Deed, why: &str) -> Record {
        self.act_as("ann", 0, deed, why)
    }

    fn act_as(&mut self, by: &str, lapse_seconds: u32, deed: Deed, why: &str) -> Record {
        let (id, by, why) = (self.command, name(by), Why::new(why).unwrap());
        let act = Act { id, by, member: Alpha::BLANK, lapse_seconds, deed: deed.pack(), why };
        self.apply(&Command::Act(&act.bytes()));
        *self.exchange.acts().by_id(by, id).expect("the day has room for acts")
    }

    fn done(&mut self, deed: Deed) {
        assert_eq!(self.act(deed, "").acted.outcome(), Outcome::Done, "{deed}");
    }

    fn urn(&mut self, session: usize) -> Urn {
        self.next_urn[session] += 1;
        Urn(self.next_urn[session] - 1)
    }

    /// A day order in NEWC.
    fn enter(&mut self, session: usize, side: u8, shares: u32, price: u64, flags: u8) -> OrderKey {
        let urn = self.urn(session);
        let enter = Enter {
            urn,
            quantity: Quantity(shares),
            price,
            symbol: name("NEWC"),
            account: Alpha::BLANK,
            min_quantity: Quantity(0),
            cl_ord_id: Alpha::BLANK,
            side,
            tif: b'0',
            display: b'Y',
            capacity: b'P',
            iso: b'N',
            cross: b'N',
            flags,
            group: [0; 2],
            zero: 0,
        };
        self.send(session, MessageBody::Enter(enter));
        OrderKey { session: SessionSlot(session as u16), urn }
    }

    /// Adds the firm NEWF with the account N001 and the session NEWF01, and the symbol NEWC.
    pub(crate) fn add_names(&mut self) {
        let (firm, account, bounds) = (name("NEWF"), name("N001"), Bounds::default());
        let allow = Allow::new([([127, 0, 0, 1], 32)]).unwrap();
        self.done(Deed::AddFirm { firm, bounds, prevention: Prevention::None });
        self.done(Deed::AddAccount { account, firm, bounds, verified: true, number: Alpha::NONE });
        let user = name("NEWF01");
        self.done(Deed::AddSession { user, firm, account, rate: 9, burst: 9, allow, key: 0 });
        self.done(Deed::AddSymbol {
            symbol: name("NEWC"),
            tick: 100,
            lot: 1,
            price_min: Price(100),
            price_max: Price(100_0000),
            protection: 500,
            band: 500_000,
            reference: Price(10_0000),
        });
        self.apply(&Command::Login(Login::plain(SessionSlot(ADDED as u16), 1, Nanos(self.time))));
    }

    /// Random orders between acts of many kinds. The added account N001 of NEWF gets 100 NEWC, sells 30 at 12.00 to A001,
    /// gets 30 more, and gives 10 back. NEWC splits 2 for 1 tonight.
    pub(crate) fn with_acts(seed: u64) -> Day {
        let mut day = Day::with_room(seed, &[]);
        (0..100).for_each(|_| day.step());
        day.add_names();
        day.done(Deed::Uncross { symbol: name("NEWC") });
        day.done(deposit("N001", "NEWC", 100, "d1"));
        day.act(deposit("N001", "NEWC", 100, "d1"), "again");
        let request = day.act_as("ann", 60, deposit("N001", "", 500_0000, "=d2"), "=wire, \"x\"");
        day.act_as(
            "bob",
            60,
            Deed::Approve { request: request.acted.number, standing: Standing::NONE },
            "",
        );
        day.act(withdraw("N001", "", 900_0000, "w1"), "too much");
        day.enter(ADDED, b'S', 50, 12_0000, FLAG_POST_ONLY);
        day.enter(0, b'B', 30, 12_0000, 0);
        day.enter(ADDED, b'B', 5, 12_0000, Prevention::Decrement.flags());
        day.enter(ADDED, b'B', 5, 12_0000, FLAG_POST_ONLY);
        day.done(deposit("N001", "NEWC", 30, "d3"));
        day.done(withdraw("N001", "NEWC", 10, "w2"));
        day.done(withdraw("A001", "", 1_0000, "w3"));
        day.done(deposit("B001", "ALPH", 7, "d4"));
        let (target, symbol) = (Target::Account(name("N001")), name("NEWC"));
        day.done(Deed::Restrict { target, symbol, on: true, own: false });
        day.enter(ADDED, b'S', 1, 13_0000, 0);
        let (urn, firm) = (day.urn(ADDED), Alpha::BLANK);
        let unknown = MassCancel { urn, firm, symbol: name("NONE"), side: 0, zero: [0; 3] };
        day.send(ADDED, MessageBody::MassCancel(unknown));
        let alph = Target::Symbol(name("ALPH"));
        day.act(halt(alph, "T1"), "news");
        (0..100).for_each(|_| day.step());
        day.done(Deed::Cancel { target: alph });
        day.done(Deed::Resume { target: alph });
        day.done(Deed::Split { symbol, new: 2, old: 1 });
        (0..100).for_each(|_| day.step());
        day
    }

    fn order(&self, urn: u32) -> Option<&Order> {
        let key = OrderKey { session: SessionSlot(ADDED as u16), urn: Urn(urn) };
        self.records.accounts.order(name("N001"), key)
    }

    fn halt_of(&self, symbol: &str) -> Option<&str> {
        let market = &self.records.market;
        let symbol = market.symbol(market.locate(symbol).unwrap()).unwrap();
        assert_eq!(symbol.state == TradingState::Halted, symbol.halt.is_some());
        symbol.halt.as_ref().map(|halt| &*halt.why)
    }
}

#[test]
fn added_names_and_transfers_are_as_the_exchange_has_them() {
    let day = Day::with_acts(1);
    let records = &day.records;
    assert_eq!(records.journal().records(), day.exchange.acts().records());
    for name in watch().accounts {
        let account = records.accounts.account(name).unwrap();
        let (ledger, view) = (&account.ledger, day.exchange.account(account.slot).unwrap());
        assert_eq!((ledger.free, ledger.held), (view.cash_free, view.cash_held), "{name}");
        for position in view.positions {
            let own = ledger.positions.get(&position.locate).copied().unwrap_or_default();
            assert_eq!((own.free, own.held), (position.free, position.held), "{name}");
        }
    }
    let locate = records.market.locate("NEWC").unwrap();
    let added = records.market.symbol(locate).unwrap();
    assert_eq!(
        (added.statistics.volume, added.statistics.previous_close, added.statistics.reference()),
        (30, None, Some(Price(10_0000)))
    );
    assert_eq!(added.book.best(Side::Sell).map(|(_, level)| level.shares), Some(15));
    assert_eq!(records.tally.logged_in(), [true; SESSIONS + 1]);

    // 70 shares at the reference price, and 30 at the last price.
    let position = records.accounts.account(name("N001")).unwrap().ledger.positions[&locate];
    let cost = |basis: Basis| basis.average(Some(Price(10_0000).into())).unwrap().times(1);
    assert_eq!((position.shares(), cost(position.basis())), (90, 10_6000));

    let [resting, prevented, posted, barred] = [1, 2, 3, 4].map(|urn| day.order(urn).unwrap());
    assert!(resting.post_only() && resting.is_open() && resting.open == Quantity(15));
    assert_eq!(prevented.prevention(), Some(Prevention::Decrement));
    assert_eq!(prevented.canceled_by, CanceledBy::Prevention as u8);
    assert_eq!((posted.status, barred.barred()), (Status::Canceled, Some(Barred::Restricted)));
    assert_eq!(day.order(5), None, "a mass cancel");
    let is_cancel = |act: &&Record| matches!(act.deed, Deed::Cancel { .. });
    let cancel = records.journal().records().iter().find(is_cancel).unwrap();
    assert!(records.swept(cancel.acted.number) > Some(0));
}

#[test]
fn limits_bands_and_switches_are_those_of_now() {
    let mut day = Day::with_room(1, &[]);
    day.add_names();
    let set = |target, limit, value| Deed::SetLimit { target, limit, value, own: false };
    day.done(set(Target::Account(name("N001")), Limit::OrderQuantity, 7));
    day.done(set(Target::Symbol(name("NEWC")), Limit::Band, 100_000));
    let accounts = &day.records.accounts;
    assert_eq!(accounts.account(name("N001")).unwrap().limits.order_quantity_max, 7);
    let spec = day.records.listings().last().unwrap().spec;
    assert_eq!((spec.price_min, spec.price_max), (Price(9_0000), Price(11_0000)));
    assert_eq!(day.records.market.listed, day.records.seq());
    for (firm, enable, expected) in [
        ("N001", 0, (true, false)),
        ("NEWF", 0, (true, true)),
        ("N001", 1, (false, true)),
        ("", 1, (false, false)),
    ] {
        let switch = SwitchEntry { urn: day.urn(ADDED), firm: name(firm), enable, zero: [0; 3] };
        day.send(ADDED, MessageBody::SwitchEntry(switch));
        let accounts = &day.records.accounts;
        let account = accounts.account(name("N001")).unwrap();
        assert_eq!((account.disabled, accounts.is_disabled(SessionSlot(ADDED as u16))), expected);
    }
}

#[test]
fn a_halt_has_its_reason_and_is_no_outage() {
    let alph = Target::Symbol(name("ALPH"));
    let mut carried = Record::configured(halt(alph, ""));
    carried.why = Why::new("since yesterday").unwrap();
    let mut day = Day::with_room(1, &[carried]);
    assert_eq!((day.halt_of("ALPH"), day.halt_of("BETA")), (Some("since yesterday"), None));
    // The code of the exchange's own halt.
    let since = day.act(halt(Target::Market, "O1"), "fire").acted.time;
    day.add_names();
    let all = ["ALPH", "BETA", "NEWC"].map(|symbol| day.halt_of(symbol));
    assert_eq!(all, ["since yesterday", "fire", "fire"].map(Some));
    assert_eq!(day.records.market.halt, Some(Halt { since, code: name("O1"), why: "fire".into() }));
    assert!(day.records.state() == TradingState::Halted && day.records.takes_cancels());
    assert_eq!(day.records.tally.unserved_ns(since.plus(1_000)), 0);
    day.done(Deed::Resume { target: alph });
    assert_eq!(day.halt_of("ALPH"), Some("fire"));
    day.done(Deed::Resume { target: Target::Market });
    assert_eq!((day.halt_of("ALPH"), day.records.state()), (None, TradingState::Open));

    day.apply(&Command::Mode(Mode::Halt));
    assert!(!day.records.takes_cancels());
    assert_eq!(day.records.tally.unserved_ns(since.plus(1_000)), 1_000);
    day.apply(&Command::Mode(Mode::Normal));
    day.done(halt(Target::Market, ""));
    day.done(Deed::Close {});
    assert_eq!(day.records.state(), TradingState::Closed);
}

#[test]
fn saved_and_restored_after_any_act_they_are_the_same() {
    let day = Day::with_acts(2);
    let mut records = day.new_records();
    for command in day.log.chunk_by(|(.., one), (.., next)| one.head.command == next.head.command) {
        command.iter().for_each(|(seq, time, event)| records.apply(*seq, *time, event));
        if command.iter().any(|(.., event)| matches!(event.body, EventBody::Acted(_))) {
            records = day.new_records().restored(&records.save()).unwrap();
        }
    }
    assert!(records.save() == day.records.save());
    assert_eq!(records.accounts.session_slot(name("NEWF01")), Some(SessionSlot(ADDED as u16)));
}
