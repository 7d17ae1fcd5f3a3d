//! Fair use: what all firms share, no firm can take alone. Sessions 0 and 1 are of ALFA, and session 2 of BETA.

use super::acts::{genesis, name};
use super::*;
use rialto_exchange::Census;
use rialto_exchange::genesis::{Reference, SessionSpec};
use rialto_exchange::places::{Fill, SharedTable};
use rialto_oracle::oversight::{Breach, Oversight};

fn open(genesis: &Genesis, has_fair_use: bool) -> Case {
    Case { is_unchecked: true, ..Case::open(&Genesis { has_fair_use, ..genesis.clone() }) }
}

impl Case {
    /// The reason for which the session's next order is refused; `terms` follow its reference.
    fn refusal(&mut self, session: u16, terms: &str) -> Option<RejectCode> {
        let urn = self.exchange.session(SessionSlot(session)).unwrap().last_urn.0 + 1;
        self.verdict(&format!("{session} O {urn} {terms}")).map(|(reason, _)| RejectCode(reason))
    }

    /// Enters orders until one is refused. Returns how many were accepted, and that reason.
    fn take_all(&mut self, session: u16, terms: impl Fn(u32) -> String) -> (u32, RejectCode) {
        let refused = |count| Some((count, self.refusal(session, &terms(count))?));
        let taken = (0..20_000).find_map(refused).expect("a table has an end");
        self.restart();
        taken
    }

    fn fill(&self, table: SharedTable) -> Fill {
        Census::new(&self.exchange).take(&self.exchange)[table as usize]
    }

    fn first_breach(&self, promised: &Genesis) -> Option<Breach> {
        let mut oversight = Oversight::new(promised);
        let command = |(time, events): &(Nanos, Vec<Event>)| {
            events.iter().try_for_each(|event| oversight.on_event(event, *time))?;
            oversight.end_command()
        };
        self.history.iter().try_for_each(command).err()
    }
}

fn small() -> Genesis {
    let mut genesis = genesis();
    genesis.capacities.orders_max = 100;
    genesis
}

const FULL: RejectCode = RejectCode(RejectReason::ProcessingError as u16);

#[test]
fn a_firm_that_never_cancels_is_refused_in_all_its_sessions_and_the_others_trade() {
    let mut case = open(&small(), true);
    assert_eq!(case.take_all(0, |_| "B 1 AAPL 10000".into()), (51, RejectCode::ORDERS_FULL));
    assert_eq!(case.refusal(1, "B 10 LOTS 50000"), Some(RejectCode::ORDERS_FULL));
    assert_eq!(case.take_all(2, |_| "S 1 AAPL 20000".into()), (25, RejectCode::ORDERS_FULL));
    let (firm, symbol) = (name("ALFA"), Symbol::BLANK);
    let fill = Fill { used: 76, places: 100, firm, held: 51, symbol, percent: 100 };
    assert_eq!(case.fill(SharedTable::Orders), fill);
    assert_eq!(case.verdict("0 U 1 99 2 10100"), None, "a replace has its place");
    assert_eq!(case.first_breach(case.exchange.genesis()), None);
}

#[test]
fn oversight_finds_the_firm_that_fills_a_table_without_the_rule() {
    let mut case = open(&small(), false);
    assert_eq!(case.take_all(0, |_| "B 1 AAPL 10000".into()), (100, FULL));
    assert_eq!(case.refusal(2, "S 1 AAPL 10000"), Some(FULL), "although it would trade");
    let promised = Genesis { has_fair_use: true, ..small() };
    assert_eq!(case.first_breach(&promised), Some(Breach::UnfairUse));
}

#[cfg(feature = "planted-bugs")]
#[test]
fn oversight_finds_each_planted_bug_of_fair_use() {
    rialto_base::planted::plant(Some(rialto_base::planted::Bug::FirmTakesAll));
    let mut case = open(&small(), true);
    case.take_all(0, |_| "B 1 AAPL 10000".into());
    assert_eq!(case.first_breach(case.exchange.genesis()), Some(Breach::UnfairUse));
}

#[test]
fn an_order_without_a_place_trades_and_only_its_rest_is_canceled() {
    let mut case = open(&small(), true);
    case.run("2 O 1 S 15 AAPL 20000");
    case.take_all(0, |_| "B 1 AAPL 10000".into());
    assert_eq!(
        case.bodies("0 O 100 B 10 AAPL 20000").len(),
        3,
        "accepted, and both sides of a match"
    );
    let command = text::parse("0 O 101 B 10 AAPL 20000", &mut case.clients);
    let events = case.apply(&command);
    let EventBody::Canceled(rest) = events[3].body else { panic!("{events:?}") };
    assert_eq!((rest.decrement.0, rest.reason, rest.refused), (5, b'Z', RejectCode::ORDERS_FULL.0));
    case.exchange.check();
    assert_eq!(case.first_breach(case.exchange.genesis()), None);
}

#[test]
fn lasting_orders_are_shared_and_none_is_refused_on_the_next_day() {
    let mut genesis = small();
    (genesis.trading.lasting.orders_max, genesis.trading.lasting.days) = (40, 5);
    let mut case = open(&genesis, false);
    assert_eq!(case.take_all(0, |_| "B 1 AAPL 10000 tif=1".into()), (40, FULL));
    genesis.trading.lasting.carried = case.exchange.lasting();
    (genesis.capacities.orders_max, genesis.trading.lasting.orders_max) = (50, 30);
    assert_eq!(open(&genesis, true).exchange.open_orders(), 40);

    genesis.trading.lasting.carried.clear();
    let mut case = open(&genesis, true);
    assert_eq!(case.take_all(0, |_| "B 1 AAPL 10000 tif=1".into()), (16, RejectCode::LASTING_FULL));
    assert_eq!(
        [case.refusal(0, "B 1 AAPL 10000"), case.refusal(2, "B 1 AAPL 10000 tif=1")],
        [None; 2]
    );
    case.run("2 O 9 S 16 AAPL 10000");
    let fill = case.fill(SharedTable::Lasting);
    assert_eq!((fill.used, fill.firm), (1, name("BETA")), "a match frees the place");
}

#[test]
fn one_firm_gets_half_of_the_stops_of_a_symbol() {
    let mut genesis = genesis();
    (genesis.capacities.orders_max, genesis.trading.stops) = (20_000, true);
    let mut case = open(&genesis, true);
    let stop = "B 1 AAPL 20000 stop=20000";
    assert_eq!(case.take_all(0, |_| stop.into()), (5_001, RejectCode::STOPS_FULL));
    assert_eq!([case.refusal(2, stop), case.refusal(0, "B 10 LOTS 60000 stop=60000")], [None; 2]);
    let Fill { used, held, symbol, percent, .. } = case.fill(SharedTable::Stops);
    assert_eq!((used, held, symbol, percent), (5_002, 5_001, name("AAPL"), 100));
}

/// A page of AAPL is 5.12 wide, and its band has 196 of them.
#[test]
fn far_prices_take_neither_all_pages_nor_those_around_the_price_of_record() {
    let mut genesis = genesis();
    genesis.capacities.price_pages_max = 20;
    let price = Price(5_000_000);
    genesis.references = vec![Reference { locate: Locate(1), price, configured: price }];
    let bid = |page: u32| format!("B 1 AAPL {}", 10_000 + page * 51_200);
    // Each bid is the best one, so without the rule it may take the reserve too.
    let mut case = open(&genesis, false);
    assert_eq!(case.take_all(0, bid), (20, FULL));
    assert_eq!(case.refusal(2, "B 1 AAPL 5000000"), Some(FULL));

    let mut case = open(&genesis, true);
    assert_eq!(case.take_all(0, bid), (11, RejectCode::PAGES_FULL));
    let Fill { used, places, firm, symbol, .. } = case.fill(SharedTable::Pages);
    assert_eq!((used, places, firm, symbol), (11, 20, name("ALFA"), name("AAPL")));
    assert_eq!(case.take_all(2, |page| bid(20 + page)), (1, RejectCode::PAGES_FULL), "8 are kept");
    assert_eq!(
        case.take_all(0, |page| bid(95 + page)),
        (5, RejectCode::PAGES_FULL),
        "for any firm"
    );
}

#[test]
fn a_pool_with_a_page_for_each_price_refuses_nobody() {
    let mut genesis = genesis();
    genesis.capacities.price_pages_max = 196;
    let mut case = open(&genesis, true);
    let refused =
        (0..196).find_map(|page| case.refusal(0, &format!("B 1 AAPL {}", 10_000 + page * 51_200)));
    assert_eq!((refused, case.fill(SharedTable::Pages)), (None, Fill::default()));
}

/// The Continues until BETA's orders are gone. ALFA has 10,000 orders, and BETA 1,000.
fn continues_for_beta(has_fair_use: bool, commands: &[String]) -> usize {
    let mut genesis = genesis();
    genesis.capacities.orders_max = 30_000;
    let mut case = open(&genesis, has_fair_use);
    for (session, orders) in [(0, 5_000), (1, 5_000), (2, 1_000)] {
        (0..orders).for_each(|_| assert_eq!(case.refusal(session, "B 1 AAPL 10000"), None));
    }
    commands.iter().for_each(|command| drop(case.run(command)));
    let mut continues = 0;
    while case.exchange.session(SessionSlot(2)).unwrap().open_orders > 0 {
        case.run("continue");
        continues += 1;
    }
    case.restart();
    continues
}

#[test]
fn the_mass_cancels_of_one_firm_hold_up_another_one_for_a_step_at_most() {
    let in_vain = Vec::from_iter((0..32).map(|n| format!("{} C {} side=S", n % 2, 6_000 + n)));
    let downs = vec!["down 0".to_string(), "down 1".to_string()];
    for (of_alfa, of_beta, first_come, fair) in [
        (&vec![], "2 C 6000", 3, 3),
        (&in_vain, "2 C 6000", 163, 6),
        (&downs, "2 C 6000", 41, 6),
        (&downs, "down 2", 40, 6),
        (&in_vain, "down 2", 3, 6),
    ] {
        let commands = [&of_alfa[..], &[of_beta.to_string()]].concat();
        let found = [false, true].map(|is_fair| continues_for_beta(is_fair, &commands));
        assert_eq!(found, [first_come, fair], "{commands:?}");
    }
}

#[test]
fn one_firm_gets_half_of_the_places_of_waiting_mass_cancels() {
    let mut genesis = genesis();
    let spec = genesis.sessions[0];
    genesis.sessions.extend((0..64).map(|n| SessionSpec { user: name(&format!("U{n}")), ..spec }));
    let mut case = open(&genesis, true);
    case.run("mode halt");
    let mut refusal = |session: u32, urn: u32| {
        let command = text::parse(&format!("{session} C {urn}"), &mut case.clients);
        match case.apply(&command)[0].body {
            EventBody::Rejected(rejected) => Some(RejectCode(rejected.reason)),
            _ => None,
        }
    };
    let first = (0..1_024).find_map(|n| Some((n, refusal(3 + n / 16, 1 + n % 16)?)));
    assert_eq!((first, refusal(2, 1)), (Some((513, RejectCode::MASS_CANCELS_FULL)), None));
    assert_eq!(case.fill(SharedTable::MassCancels).held, 513);
}
