//! The rules of core version 6 that the tables of the rule book cannot show: several symbols, money, many orders, and the night.

use super::acts::name;
use super::cases::{grouping, meeting_rules, repairing, step, with_timetable};
use super::*;
use rialto_exchange::act::{Deed, Limit, Outcome, Refusal, Target};
use rialto_exchange::closing::Closing;
use rialto_exchange::command::Conditions;
use rialto_exchange::genesis::Reference;

/// A case, and the words of the rule book that it has done so far.
struct Steps {
    case: Case,
    urn: usize,
    events: Vec<EventBody>,
}

impl Steps {
    fn of(genesis: &Genesis) -> Steps {
        Steps { case: Case::open(genesis), urn: 0, events: Vec::new() }
    }

    /// Returns the events of these words.
    fn run(&mut self, words: &str) -> &[EventBody] {
        let before = self.events.len();
        for word in words.split(' ') {
            step(&mut self.case, &mut self.urn, word, &mut self.events);
        }
        &self.events[before..]
    }

    /// Trades one lot of the second symbol.
    fn trade_lots(&mut self, cents: u32) {
        for (session, side) in [(0, "B"), (2, "S")] {
            self.urn += 1;
            let line = format!("{session} O {} {side} 10 LOTS {}", self.urn, cents * 100);
            let command = text::parse(&line, &mut self.case.clients);
            self.events.extend(self.case.apply(&command).into_iter().map(|event| event.body));
        }
    }

    fn levels(&self) -> Vec<u8> {
        let level = |e: &_| if let EventBody::BreakerReached(m) = e { Some(m.level) } else { None };
        self.events.iter().filter_map(level).collect()
    }

    fn resume(&mut self) {
        self.case.act("OP", Deed::Resume { target: Target::Market }, Outcome::Done);
    }
}

/// Two symbols at 10.00 with equal weights, levels at 7%, 13% and 20%, and no calls after a halt.
fn index_of_two() -> Genesis {
    let mut genesis = repairing();
    genesis.accounts[2].positions[0].1 = 1_000;
    genesis.references.push(Reference { locate: Locate(2), ..genesis.references[0] });
    genesis.trading.pauses = Default::default();
    genesis.trading.auctions.as_mut().unwrap().reopening_seconds = 0;
    let breakers = genesis.trading.breakers.as_mut().unwrap();
    (breakers.percents, breakers.weights) =
        ([70_000, 130_000, 200_000], vec![(Locate(1), 1), (Locate(2), 1)]);
    genesis
}

#[test]
fn a_level_stays_used_if_the_index_has_reached_it_without_the_busted_match() {
    // The prices of the second symbol while the wrong one stands, those of the first after it, and each level that is said.
    for (lots, later, levels) in [
        (&[][..], "", &[1, 0][..]),
        (&[850], "", &[1]),
        (&[850, 1_000], "", &[1]),
        (&[], "8.50", &[1]),
        (&[], "8.50 10.00", &[1]),
        (&[900], "9.70", &[1, 0]),
    ] {
        let mut genesis = index_of_two();
        genesis.trading.breakers.as_mut().unwrap().percents = [70_000, 300_000, 400_000];
        let mut steps = Steps::of(&genesis);
        steps.run("B10@8.40 S10@8.40/other");
        steps.resume();
        for &cents in lots {
            steps.trade_lots(cents);
            steps.run("wait=1");
        }
        for price in later.split_whitespace() {
            steps.run(&format!("B10@{price} S10@{price}/other wait=1"));
        }
        steps.run("bust=1 wait=1");
        assert_eq!(steps.levels(), levels, "{lots:?} {later}");
    }
}

#[test]
fn a_fall_of_any_symbol_halts_before_the_next_order() {
    let mut steps = Steps::of(&index_of_two());
    // Each of these is far above its own level, or far below it.
    steps.run("B10@12.00 S10@12.00/other");
    steps.trade_lots(700);
    steps.run("B10@11.61 S10@11.61/other");
    assert_eq!(steps.levels(), [0; 0]);
    steps.run("B20@11.60 S10@11.60/other");
    assert_eq!(steps.levels(), [1]);
    assert!(matches!(steps.run("S10@11.60/other"), [EventBody::Rejected(_)]));
}

#[test]
fn a_corrected_reference_is_the_base_of_the_index_also_after_a_restart() {
    let mut steps = Steps::of(&index_of_two());
    steps.run("reference=1 B10@1.00 S10@1.00/other wait=1");
    assert_eq!(steps.levels(), [0; 0]);
    steps.trade_lots(920);
    assert_eq!(steps.levels(), [1]);
}

#[test]
fn a_repair_gives_many_waiting_orders_their_limit_in_steps() {
    let mut steps = Steps::of(&meeting_rules());
    steps.run("call B10@1.00 S10@1.00/other uncross");
    steps.case.is_unchecked = true;
    (0..150).for_each(|_| _ = steps.run("B10@M/close"));
    steps.case.is_unchecked = false;
    let held = |steps: &Steps| steps.case.exchange.account(AccountSlot(0)).unwrap().cash_held.0;
    assert_eq!(held(&steps), 1_500 * 15_000);
    steps.run("bust");
    let counts = [(); 3].map(|()| steps.run("continue").len());
    assert_eq!((counts, held(&steps)), ([64, 64, 22], 1_500 * 120_000));
    assert!(!steps.case.exchange.continue_wanted());
}

#[test]
fn an_order_that_cannot_cover_its_new_limit_is_canceled_with_the_reason() {
    let mut genesis = meeting_rules();
    genesis.accounts[0].cash = Notional(100 * 10_000);
    let mut steps = Steps::of(&genesis);
    steps.run("call B10@1.00 S10@1.00/other uncross B10@M/close bust");
    let [EventBody::Canceled(m)] = steps.run("continue") else { panic!("{:?}", steps.events) };
    assert_eq!((m.reason, m.refused), (b'S', RejectReason::AggregateExposure as u16));
}

#[test]
fn a_corrected_band_reaches_the_market_orders_of_both_sides() {
    let mut steps = Steps::of(&meeting_rules());
    let target = Target::Symbol(name("AAPL"));
    let band = Deed::SetLimit { target, limit: Limit::Band, value: 100_000, own: false };
    steps.case.act("OP", band, Outcome::Done);
    steps.run("reference=100 B10@M/close S10@M/close/other reference=10 closed wait=1");
    assert_eq!(steps.case.exchange.last_price(Locate(1)), Some(Price(100_000)));
}

#[test]
fn a_group_survives_a_replace_a_trigger_and_the_night() {
    let mut steps = Steps::of(&grouping());
    steps.run("S10@10.10/group=AB/tif=1 B10@10.20/stop=10.00/group=AB/second");
    let group = |events: &[Event]| events.iter().find_map(Event::echoed_group);
    assert_eq!(group(&steps.case.history.last().unwrap().1), Some(name("AB")));
    steps.case.run("0 U 1 3 10 100500 tif=1");
    steps.urn += 1;
    let events = steps.run("S10@10.00/other B10@10.00");
    assert!(
        matches!(events.last(), Some(EventBody::Canceled(m)) if m.reason == b'Q'),
        "{events:?}"
    );
    assert_eq!(steps.case.exchange.lasting()[0].order.group(), Some(name("AB")));
}

#[test]
fn accepted_repeats_the_end_and_the_group_of_an_iceberg_and_a_stop() {
    let kinds = [("peak=10", Quantity(10), Price(0)), ("stop=101000", Quantity(0), Price(101_000))];
    for (core_version, group) in [(6, None), (7, Some(name("AB")))] {
        for (kind, peak, stop) in kinds {
            let mut case = Case::open(&Genesis { core_version, ..meeting_rules() });
            let line = format!("0 O 1 B 100 AAPL 101000 tif=6 until=86399 group=AB {kind}");
            let command = text::parse(&line, &mut case.clients);
            let accepted = case.apply(&command)[1];
            let mut record = vec![0; accepted.size_in(case.exchange.rules())];
            accepted.encode(&mut record);
            let read = Event::decode(accepted.body.kind(), &record).unwrap();
            assert_eq!(read, accepted);
            assert_eq!(read.echoed(), Conditions { peak, stop, until: 86_399 });
            assert_eq!(read.echoed_group(), group, "version {core_version}, {kind}");
        }
    }
}

#[test]
fn a_carried_iceberg_is_accepted_with_its_date_and_its_group() {
    let mut today = Case::open(&meeting_rules());
    today.run("0 O 1 B 100 AAPL 100000 tif=1 peak=10 group=AB");
    let mut genesis = meeting_rules();
    genesis.trading.lasting.carried = today.exchange.lasting();
    let sent = genesis.trading.lasting.carried[0].conditions;
    let tomorrow = Case::start(&genesis);
    let mut events = tomorrow.history.iter().flat_map(|(_, events)| events);
    let accepted = events.find(|event| matches!(event.body, EventBody::Accepted(_))).unwrap();
    assert!(sent.peak == Quantity(10) && sent.until != 0);
    assert_eq!((accepted.echoed(), accepted.echoed_group()), (sent, Some(name("AB"))));
}

#[test]
fn names_narrow_the_prevention_of_a_whole_firm_unless_it_is_binding() {
    let trades = |binding: &[u16], orders: &str| {
        let whole_firm = Genesis { prevention_by_account: Vec::new(), ..grouping() };
        let mut steps = Steps::of(&Genesis { binding_prevention: binding.to_vec(), ..whole_firm });
        steps.run(orders).iter().any(|event| matches!(event, EventBody::Executed(_)))
    };
    let named = "S10@10.00/group=A B10@10.00/second/group=B";
    assert!(trades(&[], named) && !trades(&[0], named));
    assert!(!trades(&[], "S10@10.00/group=A B10@10.00/second"));
}

/// The seconds of each NextAuction so far.
fn next_auctions(case: &Case) -> Vec<u32> {
    let seconds = |event: &Event| match event.body {
        EventBody::Enacted(m) if event.head.feed > 0 => match m.deed.open()? {
            Deed::NextAuction { seconds, .. } => Some(seconds),
            _ => None,
        },
        _ => None,
    };
    case.history.iter().flat_map(|(_, events)| events).filter_map(seconds).collect()
}

#[test]
fn the_feed_says_each_next_auction_and_the_last_one_closes_the_symbol() {
    let mut steps = Steps::of(&with_timetable());
    steps.run("wait=21 hold wait=20 uncross wait=20");
    assert_eq!(next_auctions(&steps.case), [20, 40, 0, 60, 0]);
    assert_eq!(steps.case.verdict("0 O 9 B 10 AAPL 100000"), Some((2, 0)));
    assert_eq!(steps.case.verdict("0 O 10 B 10 LOTS 100000"), None);
    let symbol = name("AAPL");
    for deed in [Deed::Hold { symbol }, Deed::Uncross { symbol }] {
        steps.case.act("OP", deed, Outcome::Refused(Refusal::NoCall));
    }
    assert_eq!(steps.case.exchange.calls(), 0);
}

#[test]
fn a_hold_keeps_crossed_orders_apart_on_the_next_day_also_under_another_name() {
    let mut steps = Steps::of(&meeting_rules());
    steps.run("hold B10@0.50/tif=1 S10@0.50/tif=1/other closed");
    let (symbol, to) = (name("AAPL"), name("APPL"));
    let renamed = {
        let mut renamed = Steps::of(&meeting_rules());
        renamed.run("hold");
        renamed.case.act("OP", Deed::Rename { symbol, to }, Outcome::Done);
        Closing::of(&renamed.case.exchange, Seq(0)).into_next_day().register
    };
    assert_eq!(renamed.held, [to].into());

    steps.case.run("end");
    let mut next = meeting_rules();
    next.trading.lasting.carried = steps.case.exchange.lasting();
    next.register = Closing::of(&steps.case.exchange, Seq(0)).into_next_day().register;
    let mut steps = Steps::of(&next);
    steps.run("opening open wait=30");
    assert_eq!(steps.case.exchange.open_orders(), 2);
    steps.run("uncross");
    assert_eq!(steps.case.exchange.last_price(Locate(1)), Some(Price(5_000)));
}

#[test]
fn a_new_reference_ends_lasting_orders_with_the_date_and_not_with_an_incarnation() {
    let mut steps = Steps::of(&meeting_rules());
    steps.run("B10@9.00/tif=1 reference=9.50");
    let mut left = Closing::of(&steps.case.exchange, Seq(0));
    left.keep_orders(&steps.case.exchange);
    assert!(!left.orders[0].void, "the day may begin again");
    assert!(left.clone().into_next_day().orders[0].void, "another date follows");

    let mut again = meeting_rules();
    again.trading.lasting.carried = steps.case.exchange.lasting();
    again.register = Closing::decode(&left.encode()).unwrap().register;
    let mut case = Case::open(&again);
    case.run("end");
    assert!(Closing::of(&case.exchange, Seq(0)).orders[0].void);
}
