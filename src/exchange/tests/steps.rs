//! Work that is too much for one command: triggered stops, forbidden short sales, ranges of busts. Each command goes on from a snapshot.

use super::acts::name;
use super::cases::{range_of, repairing, step};
use super::*;
use rialto_exchange::act::{Deed, Outcome::*, Prevention, Refusal};
use rialto_exchange::genesis::AccountSpec;

/// A case, and the events of its steps so far.
struct Run {
    case: Case,
    urn: usize,
    events: Vec<EventBody>,
}

impl Run {
    fn new(genesis: &Genesis) -> Run {
        Run { case: Case::open(genesis), urn: 0, events: Vec::new() }
    }

    /// The venue of the rule book's repairs, whose first account has a million shares.
    fn rich() -> Run {
        let mut genesis = repairing();
        genesis.accounts[0].positions[0].1 = 1_000_000;
        Run::new(&genesis)
    }

    /// Steps as in `docs/rules.md`; `300*` repeats one. Returns their events.
    fn play(&mut self, steps: &str) -> &[EventBody] {
        let before = self.events.len();
        for word in steps.split(' ') {
            let (count, word) =
                word.split_once('*').map_or((1, word), |(n, it)| (n.parse().unwrap(), it));
            for left in (0..count).rev() {
                self.case.is_unchecked = left > 0;
                step(&mut self.case, &mut self.urn, word, &mut self.events);
            }
        }
        &self.events[before..]
    }

    /// Continues until nothing is left. Returns the most events of one command.
    fn finish(&mut self) -> usize {
        let mut most = 0;
        while self.case.exchange.continue_wanted() {
            most = most.max(self.play("continue").len());
        }
        most
    }

    /// The URNs of the stops that have entered.
    fn entered(&self) -> Vec<u32> {
        let of = |e: &EventBody| match e {
            EventBody::Restated(m) if m.reason == b'T' => Some(m.urn.0),
            _ => None,
        };
        self.events.iter().filter_map(of).collect()
    }

    fn busted(&self) -> usize {
        self.events
            .iter()
            .filter(|e| matches!(e, EventBody::Broken(m) if m.side == Side::Buy))
            .count()
    }
}

#[test]
fn stops_enter_by_match_and_age_although_steps_queue_them() {
    let mut run = Run::rich();
    // The older stops have the farther stop price. The match at 10.02 reaches 1 to 300, and that at 10.05 the others.
    run.play("150*B10@9.00/stop=10.02 150*B10@9.00/stop=10.01 100*B10@9.00/stop=10.05 B10@9.00/stop=10.03");
    run.play("S10@10.02 S10@10.05 B20@10.05");
    assert_eq!(run.entered(), [], "one command cannot queue them all");
    assert_eq!(run.case.verdict("2 O 1 B 10 AAPL 90000"), Some((7, 7)));
    // The first stop of the second match leaves before it is queued.
    run.case.run("0 X 401 0");
    assert!(run.finish() <= 256);
    assert_eq!(run.entered(), Vec::from_iter(1..=400));
}

#[test]
fn a_symbol_with_much_work_keeps_another_one_waiting_for_one_step() {
    let mut run = Run::rich();
    run.play("matches_max=20 40*S500@10.10/peak=10 100*B200@M/stop=10.10");
    for urn in 1..=100 {
        run.case.run(&format!("2 O {urn} B 10 LOTS 60000 stop=100000"));
    }
    run.play("B10@10.10");
    run.case.run("2 O 201 S 10 LOTS 100000");
    run.case.run("2 O 202 B 10 LOTS 100000");
    let mut symbols = Vec::new();
    for _ in 0..4 {
        let of =
            |e: &EventBody| if let EventBody::Restated(m) = e { Some(m.locate.0) } else { None };
        symbols.push(run.play("continue").iter().find_map(of));
    }
    assert_eq!(symbols, [1, 2, 1, 2].map(Some));
    // A match with an iceberg has five events.
    assert!(run.finish() <= 256 + 5 * 20 + 2);
}

#[test]
fn hidden_short_sales_leave_in_steps_and_trade_with_nobody_meanwhile() {
    let mut run = Run::rich();
    run.play("400*T10@10.00/hidden S10@10.01 test=on");
    assert_eq!(run.case.exchange.open_orders(), 401 - 64);
    let is_match = |e: &&EventBody| matches!(e, EventBody::Executed(_));
    assert_eq!(run.play("B10@10.00/fok").iter().filter(is_match).count(), 0);
    let mut matched = run.play("B20@10.01").iter().filter(is_match);
    assert!(matches!(matched.next(), Some(EventBody::Executed(m)) if m.urn.0 == 401));
    assert_eq!(run.case.exchange.open_orders(), 1);
}

#[test]
fn fill_or_kill_counts_each_peak() {
    let fills = |shares: u32| {
        let mut run = Run::rich();
        run.play("matches_max=6 S500@10.00/peak=10 S50@10.00/peak=20");
        run.play(&format!("B{shares}@10.00/fok"))
            .iter()
            .any(|e| matches!(e, EventBody::Executed(_)))
    };
    assert_eq!([80, 90].map(fills), [true, false], "10, 20, 10, 20, 10, 10");
}

/// The other firm has no shares and no cash at the end, so no order of single busts would pass.
#[test]
fn a_range_passes_if_only_its_sum_can_be_borne() {
    let mut genesis = repairing();
    genesis.accounts[2].cash = Notional(1_000_000);
    let mut run = Run::new(&genesis);
    run.play("S10@10.00 B10@10.00/other B10@10.00 S10@10.00/other");
    let (account, symbol, id) = (name("B1"), Symbol::BLANK, name("T1"));
    run.case.act("OP", Deed::Withdraw { account, symbol, amount: 1_000_000, id }, Done);
    run.play("bust=1 bust=2");
    assert_eq!(run.busted(), 0);
    run.play("range=2");
    assert_eq!((run.busted(), run.case.cash(2)), (2, 0));
}

#[test]
fn a_range_that_lacks_names_its_sum_and_changes_nothing() {
    let mut run = Run::new(&repairing());
    run.play("S30@10.00 B30@10.00/other B10@10.00 S10@10.00/other");
    let (account, symbol, id) = (name("B1"), name("AAPL"), name("T1"));
    run.case.act("OP", Deed::Withdraw { account, symbol, amount: 5, id }, Done);
    let amount = |e: &EventBody| if let EventBody::Lacking(m) = e { Some(m.amount) } else { None };
    assert_eq!(run.play("range=2").iter().find_map(amount), Some(5));
    assert_eq!(run.busted(), 0);
}

#[test]
fn a_booked_range_is_told_in_a_halt_and_before_the_day_ends() {
    for (command, is_over) in [("mode halt", false), ("end", true)] {
        let mut run = Run::rich();
        run.play("150*S10@10.00 B1500@10.00/other range=150");
        assert_eq!(
            (run.busted(), run.case.exchange.account(AccountSlot(2)).unwrap().positions.len()),
            (64, 1)
        );
        run.play("bust=100");
        let refused = run.case.exchange.acts().records().last().unwrap().acted.outcome();
        assert_eq!(refused, Refused(Refusal::TooManyCancels));
        run.case.run(command);
        run.finish();
        assert_eq!((run.busted(), run.case.exchange.day_over()), (150, is_over));
    }
}

#[test]
fn a_range_that_is_being_told_does_not_halt_the_market_again() {
    let mut run = Run::rich();
    run.play("S10@10.00 B10@10.00 call S10@7.90 B10@7.90/other uncross wait=1 skip=901 uncross");
    run.play("150*S10@7.90 B1500@7.90/other range=151 wait=1");
    run.finish();
    run.play("wait=1");
    let level =
        |e: &EventBody| if let EventBody::BreakerReached(m) = e { Some(m.level) } else { None };
    assert_eq!(
        (run.busted(), Vec::from_iter(run.events.iter().filter_map(level))),
        (151, vec![1, 0])
    );
}

#[test]
fn a_range_does_not_cancel_the_orders_of_many_accounts_in_one_command() {
    for (buyers, busted) in [(5, 5), (6, 0)] {
        let mut genesis = repairing();
        genesis.capacities.orders_max = 5_000;
        let (model, mut names) = (genesis.accounts[2].clone(), Vec::new());
        for n in 0..buyers {
            names.push(format!("X{n}"));
            genesis.accounts.push(AccountSpec { name: name(&names[n]), ..model.clone() });
        }
        let mut run = Run::new(&genesis);
        run.play("S60@10.00");
        let mut lines = Vec::new();
        for account in &names {
            lines.extend(
                ["B 10 AAPL 100000", "S 10 AAPL 101000"]
                    .map(|it| format!("{it} account={account}")),
            );
        }
        lines.resize(4_000, "B 10 AAPL 100".into());
        run.case.is_unchecked = true;
        for (urn, line) in lines.iter().enumerate() {
            let command = text::parse(&format!("2 O {} {line}", urn + 1), &mut run.case.clients);
            run.events.extend(run.case.apply(&command).into_iter().map(|event| event.body));
        }
        run.play(&format!("range={buyers}"));
        assert_eq!(run.busted(), busted);
    }
}

#[test]
fn an_auction_of_self_matches_at_the_last_price_triggers_no_stop() {
    let mut run = Run::rich();
    run.play("prevent S10@9.00/stop=9.80 price=9.70 call B10@9.70 S10@9.70");
    let events = run.play("uncross");
    let count = |is: fn(&EventBody) -> bool| events.iter().filter(|event| is(event)).count();
    assert_eq!(count(|event| matches!(event, EventBody::Executed(_))), 2);
    assert_eq!(count(|event| matches!(event, EventBody::Restated(_))), 0);
}

#[test]
fn a_range_longer_than_orders_max_goes_back_piece_by_piece() {
    let mut genesis = repairing();
    genesis.capacities.orders_max = 4;
    let mut run = Run::new(&genesis);
    run.play("S60@10.00 6*B10@10.00/other");
    let mut busted = Vec::new();
    for act in range_of(&run.case, &run.events, 6) {
        run.events.extend(run.case.send(&act).into_iter().map(|event| event.body));
        busted.push(run.busted());
    }
    assert_eq!(busted, [0, 0, 0, 0, 4, 4, 6]);
}

#[test]
fn a_binding_prevention_cannot_be_turned_off_by_its_firm() {
    let mut case = Case::open(&Genesis { binding_prevention: vec![0], ..repairing() });
    let set = |prevention| Deed::SetPrevention { firm: name("ALFA"), prevention };
    case.act("ALFA-RISK", set(Prevention::Oldest), Done);
    case.act("ALFA-RISK", set(Prevention::None), Refused(Refusal::NotAllowed));
    case.run("0 O 1 B 10 AAPL 100000");
    let events = case.bodies("0 O 2 S 10 AAPL 100000 self=none");
    assert!(!events.iter().any(|event| event.starts_with("Executed")), "{events:?}");
    assert_eq!(case.exchange.open_views()[0].urn, Urn(2));
}
