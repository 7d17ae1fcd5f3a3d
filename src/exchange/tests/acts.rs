//! Acts: the cases of `acts.md`. After each one the exchange continues from its own snapshot.

use super::*;
use rialto_exchange::act::{Outcome::*, Refusal::*, Standing, *};
use rialto_exchange::genesis::Room;

pub(super) fn name<const N: usize>(text: &str) -> Alpha<N> {
    Alpha::new(text).unwrap()
}

/// The fixture with room for one of each.
pub(super) fn genesis() -> Genesis {
    let mut genesis = fixture::genesis();
    genesis.capacities.orders_max = 4_000;
    genesis.admin.room = Room { symbols: 1, accounts: 1, sessions: 1, acts: 64 };
    genesis
}

impl Case {
    pub(super) fn next_act(&self, by: &str, deed: Deed) -> Act {
        let member = name(by.strip_suffix("-RISK").unwrap_or(""));
        let why = Why::NONE;
        Act { id: self.seq, by: name(by), member, lapse_seconds: 0, deed: deed.pack(), why }
    }

    pub(super) fn send(&mut self, act: &Act) -> Vec<Event> {
        let events = self.apply(&Command::Act(&act.bytes()));
        self.restart();
        events
    }

    /// Continues from a snapshot.
    pub(super) fn restart(&mut self) {
        let (mut saved, mut again) = (Vec::new(), Vec::new());
        self.exchange.save(&mut saved);
        self.exchange = Exchange::restore(self.exchange.stored_genesis(), &saved).unwrap();
        self.exchange.check();
        self.exchange.save(&mut again);
        assert_eq!(saved, again);
    }

    /// An act that needs no second person; the events behind its record. `ALFA-RISK` is the risk officer of ALFA.
    #[track_caller]
    pub(super) fn act(&mut self, by: &str, deed: Deed, outcome: Outcome) -> Vec<String> {
        let events = self.send(&self.next_act(by, deed));
        assert_eq!(record(&events).acted.outcome(), outcome, "{deed}");
        events[2..].iter().map(|event| text::show_body(&event.body)).collect()
    }

    /// An act at a venue that asks for a second person within 1 s.
    fn ask(&mut self, by: &str, deed: Deed) -> Record {
        record(&self.send(&Act { lapse_seconds: 1, ..self.next_act(by, deed) }))
    }

    /// The bodies of a command's events.
    pub(super) fn bodies(&mut self, line: &str) -> Vec<String> {
        let command = text::parse(line, &mut self.clients);
        self.apply(&command).iter().map(|event| text::show_body(&event.body)).collect()
    }

    /// Reason and cause of an order's rejection; `None` = it is accepted.
    pub(super) fn verdict(&mut self, line: &str) -> Option<(u16, u8)> {
        let command = text::parse(line, &mut self.clients);
        let mut bodies = self.apply(&command).into_iter().map(|event| event.body);
        match bodies.find(|body| !matches!(body, EventBody::Conditioned(_))).unwrap() {
            EventBody::Rejected(rejected) => Some((rejected.reason, rejected.barred)),
            EventBody::Accepted(_) | EventBody::Replaced(_) => None,
            other => panic!("{line}: {other:?}"),
        }
    }

    pub(super) fn cash(&self, slot: u16) -> u64 {
        self.exchange.account(AccountSlot(slot)).unwrap().cash_free.0
    }
}

fn record(events: &[Event]) -> Record {
    let mut recorder = Recorder::default();
    events.iter().find_map(|event| recorder.take(&event.body)).unwrap()
}

fn deposit(account: &str, symbol: &str, amount: u64, id: &str) -> Deed {
    Deed::Deposit { account: name(account), symbol: name(symbol), amount, id: name(id) }
}

fn limit(target: Target, limit: Limit, value: u64) -> Deed {
    Deed::SetLimit { target, limit, value, own: false }
}

const HALTED: Option<(u16, u8)> = Some((0x07, 0));
const CASH: u64 = 10_000_000_000_000;

#[test]
fn a_symbol_and_the_market_are_halted_independently() {
    let mut case = Case::open(&genesis());
    let (apple, market) = (Target::Symbol(name("AAPL")), Target::Market);
    let halt = |target| Deed::Halt { target, code: Alpha::BLANK };
    case.run("0 O 1 B 10 AAPL 20000");
    assert_eq!(case.act("OP", halt(apple), Done), ["Trading AAPL H"]);
    assert_eq!(case.verdict("0 O 2 B 10 AAPL 20000"), HALTED);
    assert_eq!(case.act("OP", halt(market), Done), ["Trading LOTS H"]);
    assert_eq!(case.bodies("0 X 1 0"), ["Canceled 1.0 urn 1 -10 leaves 0 U book"]);
    case.act("OP", Deed::Resume { target: Target::Symbol(name("LOTS")) }, Refused(MarketHalted));
    assert_eq!(case.act("OP", Deed::Resume { target: apple }, Done), ["Trading AAPL H"]);
    assert_eq!(case.verdict("0 O 3 B 10 AAPL 20000"), HALTED);
    assert_eq!(case.act("OP", Deed::Resume { target: market }, Done).len(), 2);
    assert_eq!(case.verdict("0 O 4 B 10 AAPL 20000"), None);
    case.act("OP", halt(Target::Symbol(name("NONE"))), Refused(UnknownSymbol));
    case.act("OP", Deed::Close {}, Done);
    case.run("phase open");
    assert_eq!(case.verdict("0 O 5 B 10 AAPL 20000"), Some((0x02, 0)));
}

#[test]
fn a_repeated_act_is_one_act_and_keeps_its_whole_reason() {
    let mut case = Case::open(&genesis());
    let why = "é".repeat(31) + "a€" + &"z".repeat(54);
    let act =
        Act { why: Why::new(&why).unwrap(), ..case.next_act("OP", deposit("A1", "", 5, "t")) };
    assert_eq!(record(&case.send(&act)).why.to_string(), why);
    assert_eq!(case.send(&act), []);
    assert_eq!(case.cash(0), CASH + 5);
    assert_eq!(Why::new(&(why + "z")), None);
}

#[test]
fn what_is_added_begins_empty_and_trades() {
    let mut case = Case::open(&genesis());
    let (firm, account, bounds) = (name("NEW"), name("N1"), Bounds::default());
    let symbol = |text| Deed::AddSymbol {
        symbol: name(text),
        tick: 100,
        lot: 1,
        price_min: Price(9_000_000),
        price_max: Price(90_000_000),
        protection: 100,
        band: 0,
        reference: Price(0),
    };
    let allow = Allow::new([([10, 0, 0, 0], 8)]).unwrap();
    case.act("OP", Deed::AddFirm { firm, bounds, prevention: Prevention::None }, Done);
    case.act(
        "OP",
        Deed::AddAccount { account, firm, bounds, verified: false, number: Alpha::NONE },
        Done,
    );
    let session =
        Deed::AddSession { user: name("NEW001"), firm, account, rate: 9, burst: 9, allow, key: 7 };
    assert_eq!(case.act("OP", session, Done), ["Mark S"]);
    assert_eq!(case.exchange.roster().sessions[3].key, 1_000 + case.seq, "the act's time");
    assert_eq!(case.act("OP", symbol("NEWC"), Done).len(), 2);
    case.act("OP", symbol("NEWC"), Refused(NameTaken));
    case.act("OP", symbol("MORE"), Refused(NoRoom));
    case.clients.push((1, 0));
    case.run("login 3 gen=1 time=1");
    assert_eq!(case.verdict("3 O 1 S 5 NEWC 10000000"), Some((0x0C, 2)));
    case.act("OP", Deed::Verify { account, verified: true }, Done);
    assert_eq!(case.verdict("3 O 2 S 5 NEWC 10000000"), Some((0x20, 0)));
    case.act("OP", deposit("N1", "NEWC", 5, "t"), Done);
    assert_eq!(case.verdict("3 O 3 S 5 NEWC 10000000"), None);
    case.restart();
    case.run("0 O 1 B 5 NEWC 10000000");
    assert_eq!(case.cash(3), 50_000_000);
}

#[test]
fn a_transfer_happens_once_and_takes_only_what_is_free() {
    let mut genesis = genesis();
    genesis.admin.transfers = vec![deposit("A1", "", 7, "old").transfer_marks().unwrap()];
    let mut case = Case::open(&genesis);
    let withdraw =
        |amount| Deed::Withdraw { account: name("A1"), symbol: name(""), amount, id: name("w") };
    case.act("OP", deposit("A1", "", 7, "old"), Repeated);
    case.act("OP", deposit("A1", "", 8, "old"), Refused(IdUsed));
    case.act("OP", deposit("A1", "", 1 << 62, "much"), Refused(TooMuch));
    case.run("0 O 1 B 1 AAPL 20000");
    case.act("OP", withdraw(CASH), Refused(NotEnough));
    case.act("OP", withdraw(CASH - 20_000), Done);
    case.act("OP", withdraw(CASH - 20_000), Repeated);
    assert_eq!(case.cash(0), 0);
}

#[test]
fn money_moves_when_a_second_person_agrees_in_time() {
    let mut case = Case::open(&genesis());
    let asked = case.ask("ONE", deposit("A1", "", 5, "t"));
    let request = asked.acted.number;
    assert_eq!(asked.acted.outcome(), Requested);
    assert_eq!(case.ask("TWO", asked.deed).acted.outcome(), Repeated);
    assert_eq!(case.ask("TWO", deposit("A1", "", 6, "t")).acted.outcome(), Refused(IdUsed));
    case.act("ONE", Deed::Approve { request, standing: Standing::NONE }, Refused(SamePerson));
    case.act("ALFA-RISK", Deed::Approve { request, standing: Standing::NONE }, Refused(NotAllowed));
    assert_eq!(case.cash(0), CASH);
    let done = case.ask("TWO", Deed::Approve { request, standing: Standing::NONE });
    assert_eq!((done.is_done(), done.deed, done.acted.asked_by), (true, asked.deed, name("ONE")));
    case.act("TWO", Deed::Approve { request, standing: Standing::NONE }, Refused(NoRequest));

    let request = case.ask("ONE", deposit("A1", "", 5, "u")).acted.number;
    case.act("ONE", Deed::Decline { request }, Declined);
    case.act("TWO", Deed::Approve { request, standing: Standing::NONE }, Refused(NoRequest));
    let request = case.ask("ONE", deposit("A1", "", 5, "u")).acted.number;
    case.seq += 1_000_000_000;
    case.act("TWO", Deed::Approve { request, standing: Standing::NONE }, Refused(NoRequest));
    assert_eq!(case.cash(0), CASH + 5);
    assert!(
        case.ask("ONE", Deed::Block { firm: name("ALFA"), cancel: true, own: false }).is_done()
    );
}

#[test]
fn a_risk_officer_stops_and_limits_the_own_firm_only() {
    let mut case = Case::open(&genesis());
    let (firm, alfa) = (name("ALFA"), Target::Firm(name("ALFA")));
    let block = |firm| Deed::Block { firm, cancel: false, own: false };
    case.act("OP", limit(alfa, Limit::OrderQuantity, 50), Done);
    case.act("ALFA-RISK", limit(alfa, Limit::OrderQuantity, 51), Refused(AboveVenue));
    case.act("ALFA-RISK", limit(alfa, Limit::OrderQuantity, 20), Done);
    assert_eq!(case.verdict("0 O 1 B 21 AAPL 20000"), Some((0x1E, 6)));
    case.act("ALFA-RISK", limit(alfa, Limit::OrderQuantity, 0), Done);
    assert_eq!(case.verdict("0 O 2 B 51 AAPL 20000"), Some((0x1E, 6)));
    assert_eq!(case.verdict("0 O 3 B 50 AAPL 20000"), None);
    case.act("ALFA-RISK", block(name("BETA")), Refused(NotAllowed));
    case.act("ALFA-RISK", deposit("A1", "", 1, "t"), Refused(NotAllowed));
    assert_eq!(case.act("ALFA-RISK", block(firm), Done).len(), 2, "both sessions end");
    assert_eq!(case.bodies("continue").len(), 1, "cancel on disconnect");
    assert!(case.run("login 0 gen=2 time=2").is_empty());
    case.act("OP", block(firm), Done);
    case.act("ALFA-RISK", Deed::Unblock { firm, own: false }, Refused(BlockedByVenue));
    case.act("OP", Deed::Unblock { firm, own: true }, Done);
    assert_eq!(case.run("login 0 gen=2 time=2").len(), 1);
}

#[test]
fn a_firms_limits_count_all_its_accounts() {
    let mut case = Case::open(&genesis());
    let alfa = Target::Firm(name("ALFA"));
    case.run("0 O 1 B 10 AAPL 20000");
    case.run("1 O 1 B 20 AAPL 20000 account=A2");
    case.act("OP", limit(alfa, Limit::OpenOrders, 2), Done);
    case.act("OP", limit(alfa, Limit::DayShares, 40), Done);
    assert_eq!(case.verdict("0 O 2 B 1 AAPL 20000"), Some((0x20, 5)));
    assert_eq!(case.verdict("0 O 3 B 11 AAPL 20000 tif=3"), Some((0x25, 6)));
    assert_eq!(case.verdict("0 U 1 4 20 20000"), None);
    case.act(
        "OP",
        Deed::Restrict { target: alfa, symbol: name("LOTS"), on: true, own: false },
        Done,
    );
    assert_eq!(case.verdict("0 O 5 B 10 LOTS 50000"), Some((0x22, 3)));
    assert_eq!(case.verdict("2 O 1 B 10 LOTS 50000"), None);
    let shown = case.send(&case.next_act("ALFA-RISK", Deed::Show { target: alfa }));
    let shown: Vec<_> = shown.iter().map(|event| text::show_body(&event.body)).collect();
    assert_eq!(shown[2..4], ["Shown 3 40 0 40 AAPL", "Shown 4 2 0 2 "]);
    assert_eq!(shown[5..], ["Shown 13 1 0 0 LOTS", "Looked 0"]);
}

#[test]
fn a_collar_follows_the_last_price_and_holds_market_orders() {
    let mut case = Case::open(&genesis());
    let apple = Target::Symbol(name("AAPL"));
    case.act("OP", limit(apple, Limit::Band, 500_000), Refused(NoReference));
    case.act("OP", limit(apple, Limit::Reference, 20_000), Done);
    case.act("OP", limit(apple, Limit::Band, 500_000), Done);
    assert_eq!(case.verdict("2 O 1 S 1 AAPL 30100"), Some((0x26, 0)));
    case.act("OP", limit(Target::Account(name("A1")), Limit::Collar, 100_000), Done);
    assert_eq!(case.verdict("0 O 1 B 1 AAPL 22100"), Some((0x26, 4)));
    case.run("2 O 2 S 1 AAPL 22000");
    case.run("2 O 3 S 1 AAPL 22100");
    let events = case.bodies("0 O 2 B 2 AAPL market tif=3");
    assert_eq!(events[3..], ["Canceled 3.2 urn 2 -1 leaves 0 K"]);
    assert_eq!(case.verdict("0 O 3 B 1 AAPL 22100"), None);
}

#[test]
fn a_full_journal_still_takes_what_stops_trading() {
    let mut case = Case::open(&genesis());
    let lower = limit(Target::Firm(name("ALFA")), Limit::OpenOrders, 9);
    (0..24).for_each(|_| drop(case.act("ALFA-RISK", lower, Done)));
    case.act("ALFA-RISK", lower, Refused(JournalFull));
    let block = |firm| Deed::Block { firm: name(firm), cancel: false, own: true };
    (24..32).for_each(|_| drop(case.act("ALFA-RISK", block("ALFA"), Done)));
    case.act("ALFA-RISK", block("ALFA"), Refused(JournalFull));
    (32..55).for_each(|_| drop(case.act("OP", lower, Done)));
    case.act("BETA-RISK", block("BETA"), Done);
    case.act("OP", lower, Refused(JournalFull));
    let halt = Deed::Halt { target: Target::Market, code: Alpha::BLANK };
    (56..60).for_each(|_| drop(case.act("OP", halt, Done)));
    case.act("OP", halt, Refused(JournalFull));
    case.act("OP", Deed::Resume { target: Target::Market }, Done);
}

#[test]
fn whatever_was_done_before_an_operator_can_halt_and_block_everything() {
    let mut case = Case::open(&genesis());
    let halt = |target| Deed::Halt { target, code: Alpha::BLANK };
    let resume = Deed::Resume { target: Target::Market };
    let stoppable = genesis().symbols_max() + genesis().firms_max() + 1;
    for _ in 0..(64 + stoppable) / 2 {
        case.act("OP", halt(Target::Market), Done);
        case.act("OP", resume, Done);
    }
    case.act("OP", halt(Target::Market), Done);
    case.act("OP", resume, Refused(JournalFull));
    case.act("OP", halt(Target::Market), Refused(JournalFull));
    case.act("OP", halt(Target::Symbol(name("NONE"))), Refused(JournalFull));
    let block = |firm| Deed::Block { firm, cancel: true, own: false };
    case.act("ALFA-RISK", block(name("ALFA")), Refused(JournalFull));
    for spec in genesis().symbols {
        case.act("OP", halt(Target::Symbol(spec.symbol)), Done);
    }
    genesis().firms.into_iter().for_each(|firm| drop(case.act("OP", block(firm), Done)));
}
