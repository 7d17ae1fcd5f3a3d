//! Worked cases as short text: examples that other venues have published, and those of `docs/rules.md`.
//!
//! `published.csv` names the source of each example. An empty cell there means that the source does not say.

use super::acts::name;
use super::trading::genesis;
use super::*;
use rialto_exchange::act::{
    Act, Deed, Limit, MatchRange, Outcome::Done, Party, Prevention, Record, ShortTest, Standing,
    Target,
};
use rialto_exchange::closing::Closing;
use rialto_exchange::fees::{Fees, Schedule};
use rialto_exchange::genesis::{Breakers, Genesis, Pauses, Reference, Timetables};
use std::collections::BTreeMap;

fn price(text: &str) -> Price {
    parse_price(text).unwrap_or_else(|| panic!("{text:?} is no price"))
}

/// An open venue whose first symbol has this tick and reference price, and room for prices up to 20,000.
fn venue(tick: &str, reference: &str, phase: &str, fees: Option<Fees>) -> Case {
    let (mut genesis, tick) = (genesis(), price(tick));
    let spec = &mut genesis.symbols[0];
    (spec.tick, spec.price_min, spec.price_max) = (tick.0, tick, price("20000"));
    spec.protection = price("10").0;
    if !reference.is_empty() {
        let price = price(reference);
        genesis.references = vec![Reference { locate: Locate(1), price, configured: price }];
    }
    genesis.trading.fees = fees;
    let mut case = Case::open(&genesis);
    match phase {
        "call" | "auction" => drop(case.act("OP", Deed::Call { symbol: name("AAPL") }, Done)),
        "halted" => drop(case.run("state 1 H")),
        "closing" | "closed" => drop(case.run(&format!("phase {phase}"))),
        _ => assert_eq!(phase, "continuous"),
    }
    case
}

/// `B300@10.00/peak=10` as a line of [`text`].
fn line(urn: usize, order: &str, in_auction: bool) -> String {
    let mut parts = order.split('/');
    let first = parts.next().unwrap();
    let (shares, limit) = first[1..].split_once('@').unwrap();
    let session = if order.ends_with("/other") { 2 } else { 0 };
    let options =
        parts.filter(|option| *option != "other").map(|option| match option.split_once('=') {
            Some(("stop", stop)) => format!("stop={}", price(stop).0),
            Some(("until", seconds)) => format!("tif=6 until={seconds}"),
            Some(("self-match", kind)) => format!("self={kind}"),
            Some(_) => option.into(),
            None => {
                let all = [("hidden", "display=N"), ("ioc", "tif=3"), ("post", "post=1")];
                let mut all = all.into_iter().chain([
                    ("open", "cross=O"),
                    ("close", "cross=C"),
                    ("second", "account=A2"),
                ]);
                match all.find(|(word, _)| *word == option) {
                    Some((_, text)) => text.into(),
                    None => format!("tif=3 min={}", (option == "fok").then_some(shares).unwrap()),
                }
            }
        });
    let mut options: Vec<String> = options.collect();
    if limit == "M" && options.is_empty() {
        options.push(if in_auction { "cross=H" } else { "tif=3" }.into());
    }
    let limit = if limit == "M" { "market".into() } else { price(limit).0.to_string() };
    format!("{session} O {urn} {} {shares} AAPL {limit} {}", &first[..1], options.join(" "))
}

/// Enters the orders and ends a call. Every command continues from a snapshot.
fn play(case: &mut Case, orders: &str) -> Vec<EventBody> {
    let in_auction = case.exchange.call(Locate(1)).is_some();
    let mut events = Vec::new();
    for (order, urn) in orders.split(' ').zip(1..) {
        let command = text::parse(&line(urn, order, in_auction), &mut case.clients);
        events.extend(case.apply(&command));
        case.restart();
    }
    if in_auction {
        events.extend(case.send(&case.next_act("OP", Deed::Uncross { symbol: name("AAPL") })));
    }
    let bodies: Vec<_> = events.into_iter().map(|event| event.body).collect();
    assert!(!bodies.iter().any(|body| matches!(body, EventBody::Rejected(_))), "{bodies:?}");
    bodies
}

/// Buy and sell of each match.
fn matches(events: &[EventBody]) -> Vec<[Executed; 2]> {
    let all =
        events.iter().filter_map(|e| if let EventBody::Executed(e) = e { Some(*e) } else { None });
    let by_side = |pair: &[Executed]| [0, 1].map(|at| pair[pair[0].side.index() ^ at]);
    all.collect::<Vec<_>>().chunks(2).map(by_side).collect()
}

/// Runs one case whose cells are named as the columns of `published.csv`.
fn run(cells: &BTreeMap<&str, &str>) {
    let cell = |column| cells.get(column).copied().unwrap_or("");
    let kind = if cell("price").is_empty() { "continuous" } else { "auction" };
    assert!(["", kind].contains(&cell("kind")));
    let tick = Some(cell("tick")).filter(|tick| !tick.is_empty()).unwrap_or("0.01");
    let mut case = venue(tick, cell("reference"), kind, None);
    let events = play(&mut case, cell("orders"));
    let expect = |column, mut found: Vec<String>| {
        found.extend(found.is_empty().then(|| "none".into()));
        let exact = |word: &str| match word.split_once('@') {
            Some((shares, at)) => format!("{shares}@{}", price(at).0),
            None => word.into(),
        };
        let wanted: Vec<String> = cell(column).split(' ').map(exact).collect();
        assert!(cell(column).is_empty() || found == wanted, "{}: {column} {found:?}", cell("case"));
    };
    let trade = |[buy, sell]: &[Executed; 2]| {
        let at = if buy.in_auction() { String::new() } else { format!("@{}", buy.price.0) };
        format!("{}/{}:{}{at}", buy.urn.0, sell.urn.0, buy.quantity.0)
    };
    expect("trades", matches(&events).iter().map(trade).collect());
    let shown = case.exchange.books().resting();
    let left = case.exchange.open_views().into_iter().map(|order| {
        let shown =
            shown.iter().find(|other| other.urn == order.urn).map_or(0, |other| other.open.0);
        let brackets = if shown == order.open.0 { String::new() } else { format!("({shown})") };
        format!("{}:{}{brackets}", order.urn.0, order.open.0)
    });
    expect("left", left.collect());
    for body in &events {
        if let EventBody::Crossed(crossed) = body {
            assert_eq!(crossed.price, price(cell("price")), "{}", cell("case"));
            expect("volume", vec![crossed.volume.to_string()]);
        }
    }
    assert_eq!(case.exchange.calls(), 0);
}

#[test]
fn published_examples_have_their_results() {
    let mut lines = include_str!("published.csv").lines();
    let columns: Vec<&str> = lines.next().unwrap().split(',').collect();
    let cases: Vec<_> =
        lines.map(|line| columns.iter().copied().zip(line.split(',')).collect()).collect();
    assert_eq!(cases.len(), 23);
    cases.iter().for_each(run);
}

/// The rows of the table in the rule book that has this head.
fn table(head: &str) -> Vec<BTreeMap<&str, &str>> {
    fn cells(line: &str) -> impl Iterator<Item = &str> {
        line.trim_matches('|').split('|').map(|cell| cell.trim().trim_matches('`'))
    }
    let lines =
        include_str!("../../../docs/rules.md").lines().skip_while(|line| *line != head).skip(2);
    let rows = lines.take_while(|line| line.starts_with('|'));
    let rows: Vec<_> = rows.map(|line| cells(head).zip(cells(line)).collect()).collect();
    assert!(rows.len() >= 2, "{head}");
    rows
}

#[test]
fn the_rule_book_is_right_about_priority_and_auctions() {
    table("| case | orders | trades | left |").iter().for_each(run);
    table("| case | reference | orders | price | volume | trades | left |").iter().for_each(run);
}

#[test]
fn the_rule_book_is_right_about_phases() {
    for row in table("| phase | order | answer |") {
        let mut case = venue("0.01", "", row["phase"], None);
        let verdict = case.verdict(&line(1, row["order"], false));
        let answer = verdict.map_or("accepted".into(), |(code, _)| format!("{code:#06x}"));
        assert_eq!(answer, row["answer"], "{row:?}");
    }
}

#[test]
fn the_rule_book_is_right_about_fees() {
    let (remove, add, add_large, large_shares, hidden, auction) =
        (3_000, -2_050, -2_500, 1_000, 0, 1_000);
    let schedules = vec![Schedule {
        name: name("BOOK"),
        remove,
        add,
        add_large,
        large_shares,
        hidden,
        auction,
    }];
    let fees = Fees { account: AccountSlot(2), of_amount: false, schedules, firms: Vec::new() };
    for row in table("| case | phase | orders | buyer pays | seller pays |") {
        let mut case = venue("0.01", "", row["phase"], Some(fees.clone()));
        let before = case.cash(2);
        let paid = matches(&play(&mut case, row["orders"]))[0].map(|executed| executed.fee);
        let wanted: [i64; 2] = ["buyer pays", "seller pays"]
            .map(|column| row[column].replace('.', "").parse().unwrap());
        assert_eq!(paid, wanted, "{row:?}");
        assert_eq!(case.cash(2) - before, (paid[0] + paid[1]) as u64);
    }
}

/// The bust of the match with this index, as an operator's client makes it.
fn bust_of(case: &Case, matches: &[[Executed; 2]], at: usize) -> Deed {
    let Executed { match_number: number, price, quantity, .. } = matches[at][0];
    let [buyer, seller] = matches[at].map(|Executed { fee, urn, account, .. }| {
        let user = name(if account.0 < 2 { "ALFA01" } else { "BETA01" });
        Party {
            fee,
            urn,
            account: case.exchange.genesis().accounts[usize::from(account.0)].name,
            user,
        }
    });
    let before = matches[..at].iter().rfind(|[it, _]| !it.is_self_match());
    let standing = match before.filter(|_| case.exchange.genesis().core_version >= 4) {
        Some([it, _]) => Standing::before(number, (it.match_number, it.price)),
        None => Standing::NONE,
    };
    Deed::Bust { number, symbol: name("AAPL"), price, quantity, buyer, seller, standing }
}

/// The act that busts the last `count` matches as a range, and the parts that the admin port would send.
pub(super) fn range_of(case: &Case, events: &[EventBody], count: usize) -> Vec<Act> {
    let (all, none) = (matches(events), MatchNumber(0));
    let (mut acts, from) = (Vec::new(), all.len() - count);
    let (first, last) = (all[from][0].match_number, all[all.len() - 1][0].match_number);
    let (symbol, below, above, count) = (name("AAPL"), Price(0), Price(0), count as u32);
    let range =
        MatchRange { symbol, first, last, below, above, count, done: 0, through: none, refusal: 0 };
    let Deed::Bust { standing, .. } = bust_of(case, &all, from) else { unreachable!() };
    acts.push(case.next_act("OP", Deed::BustRange { range, standing }));
    let mut id = first.0 - 1;
    for at in from..all.len() {
        let Deed::Bust { number, price, quantity, buyer, seller, standing, .. } =
            bust_of(case, &all, at)
        else {
            unreachable!()
        };
        let part =
            case.next_act("", Deed::BustPart { number, price, quantity, buyer, seller, standing });
        acts.push(Act { id: std::mem::replace(&mut id, number.0), ..part });
    }
    acts
}

/// Does one word of the column "steps". `events`: all so far.
pub(super) fn step(case: &mut Case, urn: &mut usize, word: &str, events: &mut Vec<EventBody>) {
    let (symbol, (verb, value)) = (name("AAPL"), word.split_once('=').unwrap_or((word, "")));
    let seconds = || value.parse::<u64>().unwrap();
    let target = Target::Symbol(symbol);
    let set = |target, limit, value| Some(Deed::SetLimit { target, limit, value, own: false });
    let deed = match verb {
        "halt" => Some(Deed::Halt { target, code: Alpha::BLANK }),
        "resume" => Some(Deed::Resume { target }),
        "call" => Some(Deed::Call { symbol }),
        "hold" => Some(Deed::Hold { symbol }),
        "uncross" => Some(Deed::Uncross { symbol }),
        "close" => Some(Deed::Close {}),
        "breaker" => Some(Deed::Breaker { level: seconds() as u8 }),
        "test" => Some(Deed::short_test(symbol, value == "on")),
        "price" => Some(Deed::Price { symbol, price: price(value), source: MatchNumber(0) }),
        "prevent" => {
            Some(Deed::SetPrevention { firm: name("ALFA"), prevention: Prevention::Newest })
        }
        "top" => set(target, Limit::PriceMax, price(value).0.into()),
        "reference" => set(target, Limit::Reference, price(value).0.into()),
        "bottom" => set(target, Limit::PriceMin, price(value).0.into()),
        "matches_max" => set(Target::Market, Limit::Matches, seconds()),
        "bust" => {
            let all = matches(events);
            Some(bust_of(case, &all, value.parse().unwrap_or(all.len()) - 1))
        }
        _ => None,
    };
    let acts = match verb {
        "range" => range_of(case, events, seconds() as usize),
        _ => Vec::from_iter(deed.map(|deed| case.next_act("OP", deed))),
    };
    if !acts.is_empty() {
        return events.extend(acts.iter().flat_map(|act| case.send(act)).map(|event| event.body));
    }
    let lines = match verb {
        "opening" | "open" | "closing" | "closed" => vec![(0, format!("phase {verb}"))],
        "wait" => vec![(1, "tick".into()); seconds() as usize],
        "away" => vec![(0, "tick".into()), (seconds(), "mode normal".into())],
        "skip" => vec![(seconds(), "tick".into())],
        "continue" => vec![(0, verb.into())],
        "keep" => vec![(0, format!("0 X {urn} {value}"))],
        "replace" => {
            let (old, order) = value.split_once(':').unwrap();
            let (quantity, limit) = order.split_once('@').unwrap();
            *urn += 1;
            vec![(0, format!("0 U {old} {urn} {quantity} {} keep=1", price(limit).0))]
        }
        _ => {
            *urn += 1;
            vec![(0, line(*urn, word, false))]
        }
    };
    for (seconds, line) in lines {
        case.passed += seconds * 1_000_000_000;
        let command = text::parse(&line, &mut case.clients);
        events.extend(case.apply(&command).into_iter().map(|event| event.body));
        if !case.is_unchecked {
            case.restart();
        }
    }
}

/// The venue of the section "Where rules meet".
pub(super) fn meeting_rules() -> Genesis {
    let (mut genesis, reference) = (genesis(), price("10.00"));
    let spec = &mut genesis.symbols[0];
    (spec.lot, spec.price_min, spec.protection) = (10, price("0.01"), price("0.50").0);
    genesis.accounts[0].positions[0].1 = 1_005;
    genesis.references =
        vec![Reference { locate: Locate(1), price: reference, configured: reference }];
    genesis.trading.pauses = Pauses { percent: 50_000, symbols: Vec::new(), window_seconds: 300 };
    genesis.trading.auctions.as_mut().unwrap().spread_ms = 0;
    genesis
}

#[test]
fn the_rule_book_is_right_where_rules_meet() {
    run_steps(&meeting_rules(), "| case | steps | trades | left | price of record |");
}

/// The venue of the section "Corrections".
pub(super) fn repairing() -> Genesis {
    let mut genesis = meeting_rules();
    genesis.accounts[2].positions[0].1 = 0;
    genesis.admin.standing.extend([Record::configured(Deed::short_test_percent(100_000))]);
    let (percents, weights) = ([200_000, 300_000, 400_000], vec![(Locate(1), 1)]);
    genesis.trading.breakers =
        Some(Breakers { percents, halt_seconds: 900, until: Nanos(0), weights });
    genesis
}

#[test]
fn the_rule_book_is_right_about_repairs() {
    run_steps(
        &repairing(),
        "| case | steps | trades that stand | price of record | test today | breaker |",
    );
}

#[test]
fn the_rule_book_is_right_about_one_firm() {
    let mut genesis = repairing();
    genesis.accounts[2].positions[0].1 = 1_000;
    run_steps(&genesis, "| case | steps | trades | price of record | test today | state |");
}

/// The venue of the section "Groups".
pub(super) fn grouping() -> Genesis {
    let mut genesis = meeting_rules();
    let prevention = Deed::SetPrevention { firm: name("ALFA"), prevention: Prevention::Newest };
    genesis.admin.standing.extend([Record::configured(prevention)]);
    genesis.prevention_by_account = (0..genesis.firms_max() as u16).collect();
    genesis
}

#[test]
fn the_rule_book_is_right_about_groups() {
    run_steps(&grouping(), "| case | steps | trades | price of record | left |");
}

/// The venue of the section "Shares that trade only in auctions".
pub(super) fn with_timetable() -> Genesis {
    let mut timetables = Timetables::default();
    timetables.set(Locate(1), [20, 40, 60].map(|seconds| Nanos(seconds * 1_000_000_000)));
    Genesis { timetables, ..meeting_rules() }
}

#[test]
fn the_rule_book_is_right_about_timetables() {
    run_steps(&with_timetable(), "| case | steps | auctions | left | price of record |");
}

#[test]
fn after_a_promise_of_regular_ticks_no_late_command_ends_a_call() {
    let has_auction = |steps: &str| {
        let (mut case, mut urn, mut events) = (Case::open(&meeting_rules()), 0, Vec::new());
        let steps = format!("opening B10@10.00 S10@10.00 {steps}");
        steps.split(' ').for_each(|word| step(&mut case, &mut urn, word, &mut events));
        !matches(&events).is_empty()
    };
    assert!(has_auction("wait=1 skip=30 open wait=1"), "without a promise");
    assert!(!has_auction("away=0 skip=30 open wait=9"));
    assert!(has_auction("away=0 skip=30 open wait=11"));
    assert!(!has_auction("away=0 open skip=30"), "the Tick that would end it");
}

#[test]
fn the_rule_book_is_right_about_the_price_test() {
    let (mut genesis, reference) = (genesis(), price("10.00"));
    genesis.accounts[0].positions[0].1 = 500;
    genesis.references =
        vec![Reference { locate: Locate(1), price: reference, configured: reference }];
    genesis.admin.standing.extend([Record::configured(Deed::short_test_percent(100_000))]);
    run_steps(&genesis, "| case | steps | trades | left | test today | test on the next day |");
    run_steps(&repairing(), "| case | steps | trades | test today | left |");
}

/// Cross, second, volume and price of each auction with a match.
fn auctions(case: &Case) -> Vec<String> {
    let all =
        case.history.iter().flat_map(|(time, events)| events.iter().map(move |it| (time, it)));
    let text = |(time, event): (&Nanos, &Event)| match event.body {
        EventBody::Crossed(m) if m.volume > 0 => {
            let (cross, second) = (char::from(m.cross), time.0 / 1_000_000_000);
            Some(format!("{cross}{second}:{}@{}", m.volume, cents(m.price)))
        }
        _ => None,
    };
    all.filter_map(text).collect()
}

fn cents(Price(price): Price) -> String {
    format!("{}.{:02}", price / 10_000, price % 10_000 / 100)
}

/// Runs the table with this head. Its columns behind "steps" are results.
pub(super) fn run_steps(genesis: &Genesis, head: &str) {
    for row in table(head) {
        let (mut case, mut urn, mut events) = (Case::open(genesis), 0, Vec::new());
        row["steps"].split(' ').for_each(|word| step(&mut case, &mut urn, word, &mut events));
        let trade = |[buy, sell]: [Executed; 2]| {
            format!("{}/{}:{}@{}", buy.urn.0, sell.urn.0, buy.quantity.0, cents(buy.price))
        };
        let left = case
            .exchange
            .open_views()
            .into_iter()
            .map(|order| format!("{}:{}", order.urn.0, order.open.0));
        let on =
            |test: ShortTest| vec![if test == ShortTest::Off { "off" } else { "on" }.to_string()];
        let stands = |[it, _]: &[Executed; 2]| {
            let is_its =
                |e: &_| matches!(e, EventBody::Broken(m) if m.match_number == it.match_number);
            !events.iter().any(is_its)
        };
        let level = |e: &_| if let EventBody::BreakerReached(m) = e { Some(m.level) } else { None };
        let level = events.iter().rev().find_map(level).filter(|&level| level > 0);
        let state = match case.exchange.trading_states().next().unwrap().0.state {
            b'T' => "trading",
            b'Q' => "call",
            _ => "halted",
        };
        let mut found = vec![
            ("trades that stand", matches(&events).into_iter().filter(stands).map(trade).collect()),
            ("breaker", Vec::from_iter(level.map(|level| format!("level {level}, {state}")))),
            ("state", vec![state.into()]),
            ("trades", matches(&events).into_iter().map(trade).collect()),
            ("left", left.collect()),
            ("auctions", auctions(&case)),
            ("price of record", Vec::from_iter(case.exchange.last_price(Locate(1)).map(cents))),
            ("test today", on(case.exchange.roster().listing(Locate(1)).short_test)),
        ];
        case.run("end");
        let lasting = Closing::of(&case.exchange, Seq(0)).acts;
        let next = lasting.iter().find_map(|act| act.record.deed.as_short_test());
        found.push(("test on the next day", on(next.map_or(ShortTest::Off, |(_, test)| test))));
        found.retain(|(column, _)| row.contains_key(column));
        assert_eq!(found.len() + 2, row.len());
        for (column, words) in found {
            let words = if words.is_empty() { "none".into() } else { words.join(" ") };
            assert_eq!(words, row[column], "{}: {column}", row["case"]);
        }
    }
}
