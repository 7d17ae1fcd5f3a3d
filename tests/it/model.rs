//! The exchange against its naive model: after every command the same events, heads included, the
//! same state hash, and both keep their invariants. Days have any core version.
//!
//! Every choice comes from one number. `RIALTO_MODEL_SEED=N` runs that day alone, and
//! `RIALTO_MODEL_DAYS=N` more days than the usual ones. The days with the rules of `trading.md` begin at the seed
//! `RIALTO_MODEL_FIRST`, or at 0.

mod day;
mod fair_use;
mod flow;
mod pair;
mod pending_cancel;
mod rules;
mod source;
mod trading;

use std::collections::BTreeMap;

use proptest::prelude::*;
use rialto::exchange::act::*;
use rialto::exchange::command::*;
use rialto::exchange::genesis::{Auctions, CORE_VERSION, SessionSpec, SymbolSpec};
use rialto::types::*;

use crate::length;
use day::Kind;
use flow::Flow;
use pair::Pair;
use source::{Bytes, Source, Xorshift};
use trading::MARKET;

/// Core versions of days: a third of them have the newest. A list of another length gives each seed another day.
const ANY: &[u16] = &[CORE_VERSION, 3, 4, 2, 5, 1];
/// Core versions of days with the rules of `trading.md`.
const WITH_TRADING: &[u16] = &[CORE_VERSION, 5, 4];
const KINDS: [Kind; 4] = [Kind::Ample, Kind::Scarce, Kind::Wide, Kind::Crowded];

/// Commands of one seeded day; orders pile up over twice as many.
fn commands(kind: Kind) -> usize {
    if kind == Kind::Crowded { 3_000 } else { 1_500 }
}

/// Days of each kind that a test run goes through.
fn days(kind: Kind) -> u64 {
    if kind == Kind::Crowded { length(1, 10) } else { length(5, 40) }
}

/// Runs one day of a kind; the seed decides everything else.
fn run_day(kind: Kind, seed: u64) -> Pair {
    run_day_restarted(kind, seed, 0)
}

/// The same day with an exchange that restarts from a snapshot after every `every` commands (0 = none).
fn run_day_restarted(kind: Kind, seed: u64, every: u64) -> Pair {
    let mut source = Xorshift::new(seed);
    let note = format!("RIALTO_MODEL_SEED={seed} cargo test --test it model::{}", kind.test());
    let mut pair = Pair::with_note(&day::draw(kind, ANY, &mut source), note);
    if every > 0 {
        pair.restart_often(every);
    }
    play(kind, Flow::draw(kind, &mut source), pair, &mut source)
}

/// Draws the commands of a day. Few follow when the market is closed for good.
fn play(kind: Kind, mut flow: Flow, mut pair: Pair, source: &mut Xorshift) -> Pair {
    let mut left = commands(kind);
    while left > 0 {
        flow.step(&mut pair, source);
        let is_over = ["Close", "System C"].iter().any(|&what| pair.seen().contains_key(what));
        left = if is_over { left.min(60) } else { left } - 1;
    }
    flow.finish(&mut pair);
    pair
}

/// The value of an environment variable.
fn number(name: &str) -> Option<u64> {
    std::env::var(name).ok()?.parse().ok()
}

fn run_days(kind: Kind) {
    if let Some(seed) = number("RIALTO_MODEL_SEED") {
        run_day(kind, seed);
        return;
    }
    for seed in 0..number("RIALTO_MODEL_DAYS").unwrap_or(days(kind)) {
        run_day(kind, seed);
    }
}

/// Funds, limits and tables that are never in the way.
#[test]
fn ample_days() {
    run_days(Kind::Ample);
}

/// Everything runs out: cash, shares, limits, open orders, price pages.
#[test]
fn scarce_days() {
    run_days(Kind::Scarce);
}

/// Prices far apart, few price pages.
#[test]
fn wide_days() {
    run_days(Kind::Wide);
}

/// More orders per session than one command may cancel.
#[test]
fn crowded_days() {
    run_days(Kind::Crowded);
}

/// Saved and restored at many points, in the midst of mass cancels and the day's end too: what goes on
/// from there is the same, to the byte.
#[test]
fn restarts_from_snapshots_change_nothing() {
    let (mut restarts, mut in_mass_actions) = (0, 0);
    for kind in KINDS {
        // The second crowded day has the mass actions.
        let crowded = kind == Kind::Crowded;
        for seed in if crowded { length(1, 0)..2 } else { 0..length(1, 8) } {
            let pair = run_day_restarted(kind, 1_000 + seed, 1 + seed * 7 % 64);
            restarts += pair.restarts();
            in_mass_actions += pair.seen().get("a mass action goes on").copied().unwrap_or(0);
        }
    }
    assert!(restarts > 2_000 && in_mass_actions > length(0, 3), "{restarts}, {in_mass_actions}");
}

proptest! {
    #![proptest_config(ProptestConfig { cases: length(24, 96) as u32, failure_persistence: None, ..Default::default() })]

    /// The same flow, driven by bytes that shrink: a failure comes back as few, plain commands.
    #[test]
    fn any_commands(
        kind in prop_oneof![Just(Kind::Ample), Just(Kind::Scarce), Just(Kind::Wide)],
        setup in prop::array::uniform32(any::<u8>()),
        steps in prop::collection::vec(prop::array::uniform24(any::<u8>()), 1..160),
    ) {
        let mut source = Bytes::new(&setup);
        let genesis = day::draw(kind, ANY, &mut source);
        let mut flow = Flow::draw(kind, &mut source);
        let mut pair = Pair::new(&genesis);
        for step in &steps {
            flow.step(&mut pair, &mut Bytes::new(step));
        }
        flow.finish(&mut pair);
    }
}

fn login(session: SessionSlot, generation: u32, login_time: u64) -> Command<'static> {
    let plain = Login::plain(session, generation, Nanos(login_time));
    Command::Login(Login { flags: 1, received: Nanos(0), ..plain })
}

/// Rare cases that chance would have to hit exactly.
#[test]
fn worked_cases() {
    [1, CORE_VERSION].into_iter().for_each(work_cases);
}

fn work_cases(core_version: u16) {
    let mut source = Xorshift::new(1);
    let mut genesis = day::draw(Kind::Ample, &[2], &mut source);
    (genesis.core_version, genesis.tick_ranges) = (core_version, Vec::new());
    genesis.symbols[0].tick = 10;
    genesis.symbols[0].lot = 1;
    genesis.symbols[0].price_min = Price(10);
    genesis.symbols[0].price_max = Price(100_000);
    genesis.symbols[0].protection = 25;
    genesis.accounts.truncate(1);
    genesis.accounts[0].cash = Notional(1_025 * 10 - 1);
    genesis.sessions.truncate(1);
    let account = &genesis.accounts[0];
    genesis.sessions[0].firm = account.firm;
    genesis.sessions[0].default_account = AccountSlot(0);
    let symbol = genesis.symbols[0].symbol;

    let mut pair = Pair::new(&genesis);
    let session = SessionSlot(0);
    let mut sent = 0;
    let mut enter = |side, quantity, price, immediate: bool| {
        sent += 1;
        let head = MessageHead {
            session,
            verdict: 0,
            body: 0,
            generation: 1,
            client_seq: sent,
            received: Nanos(0),
        };
        let order = Enter {
            urn: Urn(sent as u32),
            quantity: Quantity(quantity),
            price,
            symbol,
            account: Alpha::BLANK,
            min_quantity: Quantity(0),
            cl_ord_id: Alpha::BLANK,
            side,
            tif: if immediate { b'3' } else { b'0' },
            display: b'Y',
            capacity: b'A',
            iso: b'N',
            cross: b'N',
            flags: 0,
            group: [0; 2],
            zero: 0,
        };
        Command::Message(head, MessageBody::Enter(order))
    };
    // The first login of a day may carry any time, even the smallest.
    pair.apply(&login(session, 1, 0));
    pair.apply(&Command::Phase(Phase::Open));
    pair.apply(&enter(b'S', 100, 1_000, false));
    // A market buy holds cash at the protection price, 1,025, which is off the tick: one unit is
    // missing for ten shares, and nine are bought (from itself: it asks for no prevention).
    let market = u64::from(Price::MARKET.0);
    pair.apply(&enter(b'B', 10, market, true));
    assert_eq!(pair.seen().get("Rejected 0020"), Some(&1));
    pair.apply(&enter(b'B', 9, market, true));
    assert_eq!(pair.seen().get("Executed"), Some(&2));
    // Genesis is the first command and no later one.
    pair.apply(&Command::Genesis(&genesis.encode()));
    assert_eq!(pair.seen().get("System O"), Some(&1));
    assert_eq!(pair.naive.last_price(Locate(1)), Some(Price(1_000)));
    pair.compare_views();
}

/// A Continue whose last cancel is the last order of its session, while the next one that waits has
/// none any more: its entry opens in the same command, in both.
#[test]
fn a_mass_cancel_that_ends_exactly() {
    [1, CORE_VERSION].into_iter().for_each(end_a_mass_cancel_exactly);
}

fn end_a_mass_cancel_exactly(core_version: u16) {
    let mut genesis = day::draw(Kind::Ample, &[2], &mut Xorshift::new(1));
    (genesis.core_version, genesis.tick_ranges) = (core_version, Vec::new());
    let spec = genesis.sessions[0];
    genesis.sessions = vec![spec; 2];
    genesis.sessions[1].user = Alpha(*b"OTHER ");
    let (symbol, price) = (genesis.symbols[0].symbol, genesis.symbols[0].price_min);
    let lot = genesis.symbols[0].lot;
    let mut pair = Pair::new(&genesis);
    let message = |slot, generation, client_seq, body| {
        let (session, received) = (SessionSlot(slot), Nanos(0));
        let head = MessageHead { session, verdict: 0, body: 0, generation, client_seq, received };
        Command::Message(head, body)
    };
    let enter = |urn| {
        MessageBody::Enter(Enter {
            urn: Urn(urn),
            quantity: Quantity(lot),
            price: price.0.into(),
            symbol,
            account: Alpha::BLANK,
            min_quantity: Quantity(0),
            cl_ord_id: Alpha::BLANK,
            side: b'B',
            tif: b'0',
            display: b'Y',
            capacity: b'A',
            iso: b'N',
            cross: b'N',
            flags: 0,
            group: [0; 2],
            zero: 0,
        })
    };
    let down = |slot, generation| {
        Command::SessionDown(SessionDown { session: SessionSlot(slot), zero: [0; 2], generation })
    };
    pair.apply(&Command::Phase(Phase::Open));
    for (slot, orders) in [(0, 512), (1, 257)] {
        pair.apply(&login(SessionSlot(slot), 1, 1));
        for urn in 1..=orders {
            pair.apply(&message(slot, 1, urn.into(), enter(urn)));
        }
    }
    pair.apply(&down(0, 1));
    pair.apply(&down(1, 1));
    assert_eq!(pair.naive.open_orders(), 257);
    pair.apply(&login(SessionSlot(1), 2, 2));
    let cancel = MessageBody::Cancel(Cancel { urn: Urn(257), quantity: Quantity(0) });
    pair.apply(&message(1, 2, 258, cancel));
    let entry_closed = |pair: &Pair| pair.naive.session(SessionSlot(1)).unwrap().entry_closed;
    assert!(entry_closed(&pair) && pair.naive.continue_wanted());
    pair.apply(&Command::Continue);
    assert!(!entry_closed(&pair) && !pair.naive.continue_wanted());
    assert_eq!(pair.naive.open_orders(), 0);
    pair.compare_views();
}

/// Days of these core versions until they have had 2,000,000 commands, or `RIALTO_MODEL_COMMANDS`; far fewer without
/// optimisation. Every eighth day goes through snapshots. Returns how often each thing was said.
fn run_many(versions: &[u16]) -> BTreeMap<String, u64> {
    let wanted = number("RIALTO_MODEL_COMMANDS").unwrap_or(length(8_000, 2_000_000));
    let (mut seen, mut commands) = (BTreeMap::new(), 0);
    for seed in 100.. {
        let mut source = Xorshift::new(seed);
        let kind = KINDS[seed as usize % 7 % 4];
        let genesis = day::draw(kind, versions, &mut source);
        let mut pair = Pair::with_note(&genesis, format!("day {seed}, {kind:?}"));
        pair.checks_every = 16;
        if seed % 8 == 7 {
            pair.restart_often(seed % 200 + 20);
        }
        let pair = play(kind, Flow::draw(kind, &mut source), pair, &mut source);
        for (what, count) in pair.seen() {
            *seen.entry(what.clone()).or_default() += count;
        }
        commands += pair.seq;
        if commands >= wanted {
            break;
        }
    }
    println!("{commands} commands of core versions {versions:?} agree: {seen:#?}");
    seen
}

#[test]
fn days_of_the_old_rules_see_everything() {
    let seen = run_many(&[1, 2]);
    assert_all_of_orders(&seen);
    let new =
        ["Acted", "Looked", "MassCanceled", "EntrySwitched", "Canceled G new", "Canceled Q new"];
    assert_eq!(new.map(|what| seen.get(what)), [None; 6]);
    assert_eq!(["Balance 0000", "SymbolInfo 0000"].map(|what| seen.get(what)), [None; 2]);
}

#[test]
fn days_of_the_new_rules_see_everything() {
    let seen = run_many(&[CORE_VERSION]);
    assert_all_of_orders(&seen);
    for answer in ["Balance 0000", "SymbolInfo 0000"] {
        assert!(seen.contains_key(answer), "no {answer}");
    }
    let said = "Balance 000c; Halt; Resume; Close; AddFirm; AddAccount; AddSession; AddSymbol; Verify; Deposit; Withdraw; \
        Block; Unblock; Cancel; NewKey; Disconnect; Restrict; SetPrevention; Split; Dividend; Shown; \
        Done; Requested; Repeated; second person: Done; second person: Declined; second person: Refused; \
        Looked 0; Looked 1; Looked 2; Looked 11; SessionEnded 4; SessionEnded 5; SessionEnded 6; \
        Disabled 000c; NotVerified 000c; Restricted 0022; Collar 0026; OpenOrders 0020; FirmLimit 001e; \
        FirmLimit 001f; FirmLimit 0025; EntrySwitched; MassCanceled; MassCanceled later; Swept; Swept later; \
        request Rejected 000c; request Rejected 0009; request Rejected 0017; request Rejected 0029; \
        Canceled by 6; Canceled by 7; Canceled G new; Canceled Z new; Canceled Q new; Canceled Q resting; \
        Canceled Q new, in part; Canceled Q resting, in part";
    let limits = Limit::ALL.iter().filter(|limit| **limit != Limit::Restricted);
    // Looked has the first, and `waiting_has_its_limits` reaches the others.
    let elsewhere = [Refusal::Unreadable, Refusal::TooManyRequests, Refusal::TooManyCancels];
    let refusals = Refusal::ALL.iter().filter(|refusal| !elsewhere.contains(refusal));
    let refusals = refusals.take_while(|refusal| **refusal != Refusal::NoAuctions);
    let all = (said.split("; ").map(String::from))
        .chain(limits.map(|limit| format!("SetLimit {limit:?}")))
        .chain(refusals.map(|refusal| format!("Refused({refusal:?})")));
    let missing = Vec::from_iter(all.filter(|what| !seen.contains_key(what)));
    // The few days without optimisation do not come to everything.
    assert!(missing.len() as u64 <= length(40, 0), "never said: {missing:?}");
}

/// Runs a day with a random part of the rules of `trading.md`, and the days to which it leaves orders, three at most.
/// Each twentieth day has none of the rules, and any core version. Half of the days go through snapshots.
fn run_trading_days(seed: u64, seen: &mut BTreeMap<String, u64>) -> u64 {
    let mut source = Xorshift::new(seed);
    let (kind, has_rules) = (KINDS[seed as usize % 9 % 4], seed % 20 != 19);
    let versions = if has_rules { WITH_TRADING } else { ANY };
    let mut genesis = day::draw(kind, versions, &mut source);
    if has_rules {
        rules::draw(&mut genesis, &mut source);
    }
    let mut commands = 0;
    for day in 1..=3 {
        let note =
            format!("day {day} of RIALTO_MODEL_SEED={seed} cargo test --test it model::days_with");
        let mut pair = Pair::with_note(&genesis, note);
        pair.checks_every = if number("RIALTO_MODEL_SEED").is_some() { 1 } else { 16 };
        if source.once_in(2) {
            pair.restart_often(20 + source.below(200));
        }
        let pair = play(kind, Flow::draw_with_trading(kind, &mut source), pair, &mut source);
        pair.seen()
            .iter()
            .for_each(|(what, count)| *seen.entry(what.clone()).or_default() += count);
        commands += pair.seq;
        let carried = pair.naive.lasting();
        if carried.is_empty() {
            break;
        }
        genesis = rules::next_day(&genesis, carried, &mut source);
    }
    commands
}

/// 5,000,000 commands, or `RIALTO_MODEL_COMMANDS`; far fewer without optimisation.
#[test]
fn days_with_auctions_fees_and_all_kinds_of_orders_see_everything() {
    let (mut seen, mut commands) = (BTreeMap::new(), 0);
    if let Some(seed) = number("RIALTO_MODEL_SEED") {
        run_trading_days(seed, &mut seen);
        return;
    }
    let wanted = number("RIALTO_MODEL_COMMANDS").unwrap_or(length(25_000, 5_000_000));
    for seed in number("RIALTO_MODEL_FIRST").unwrap_or(0).. {
        commands += run_trading_days(seed, &mut seen);
        if commands >= wanted {
            break;
        }
    }
    println!("{commands} commands with the rules of trading.md agree: {seen:#?}");
    let said = "A with rebate; A with fee; J with rebate; J with fee; R with fee; R with no fee; O with fee; C with fee; \
        K with fee; Executed later; Crossed O; Crossed H; Crossed C; Crossed C later; Crossed without volume; \
        Imbalance B; Imbalance S; Imbalance N; Imbalance O; extension 0; extension 1; extension 2; \
        index at level 1; index at level 2; index at level 3; BreakerLevels; Restated R; Restated T; Restated T later; \
        Traded A; Traded J; Traded O; Traded C; Traded K; Withdrawn; G in a step; G in a step later; I in a step; \
        I in a step later; K in a step; T in a step; T in a step later; Canceled by 11; Call; Uncross; Breaker; Bust; \
        Broken; Lacking cash; Lacking shares; carried; not carried: void; not carried: refused; not carried: unknown; \
        a call for a carried order; a restart in an auction; Uncrossing 0007; Combination 0024; NoCall 0014; \
        InCall 0024; Peak 0013; Expiry 000f; StopReached 001d; self-match A; self-match J; self-match O; self-match K; \
        self-match C; PriceOfRecord; a repair makes the test Off; a repair moves collars; \
        a repair leaves level 0; a repair leaves level 1; part 0; part 38; part 39; D in a step; D in a step later; \
        a group; a new limit; NextAuction";
    let refusals = Refusal::ALL.iter().skip_while(|refusal| **refusal != Refusal::NoAuctions);
    // `a_bust_is_refused_while_orders_that_cannot_be_canceled_hold_its_shares` reaches that one.
    let refusals = refusals.filter(|refusal| **refusal != Refusal::OrdersHold);
    let all = said
        .split("; ")
        .map(String::from)
        .chain(refusals.map(|refusal| format!("Refused({refusal:?})")));
    let missing = Vec::from_iter(all.filter(|what| !seen.contains_key(what)));
    // The few days without optimisation do not come to everything.
    assert!(missing.len() as u64 <= length(40, 0), "never said: {missing:?}");
}

/// The price of a call with these orders, in a band from 10 to 1,000. Each is side, shares, limit, and the top of the band
/// when it comes.
fn auction_price(reference: u64, orders: &[(u8, u32, u64, u64)]) -> Option<u32> {
    let mut genesis = day::draw(Kind::Ample, &[2], &mut Xorshift::new(1));
    (genesis.core_version, genesis.tick_ranges, genesis.admin.room.acts) =
        (CORE_VERSION, Vec::new(), 100);
    genesis.trading.auctions =
        Some(Auctions { reopening_seconds: 0, spread_ms: 0, extensions_max: 0 });
    let spec = SymbolSpec {
        tick: 10,
        price_min: Price(10),
        price_max: Price(1_000),
        ..genesis.symbols[0]
    };
    genesis.symbols[0] = spec;
    let (mut pair, symbol) = (Pair::new(&genesis), spec.symbol);
    let set =
        |limit, value| Deed::SetLimit { target: Target::Symbol(symbol), limit, value, own: false };
    pair.apply(&login(SessionSlot(0), 1, 1));
    pair.apply(&Command::Phase(Phase::Open));
    trading::act(&mut pair, 0, set(Limit::Reference, reference));
    trading::act(&mut pair, 0, Deed::Call { symbol });
    for &(side, lots, limit, top) in orders {
        trading::act(&mut pair, 0, set(Limit::PriceMax, top));
        let cross = if limit == MARKET { b'H' } else { b'N' };
        let order = Enter { cross, ..trading::day_order(&spec, side, lots, limit) };
        trading::enter(&mut pair, SessionSlot(0), order, Conditions::NONE);
    }
    assert_eq!(pair.naive.open_orders() as usize, orders.len());
    trading::act(&mut pair, 0, Deed::Uncross { symbol });
    assert_eq!(pair.naive.calls(), 0);
    pair.naive.last_price(Locate(1)).map(|price| price.0)
}

#[test]
fn market_orders_do_not_leave_a_better_limit_unfilled() {
    let (buy, sell) = ((b'B', 200, MARKET, 0), (b'S', 100, 500, 0));
    assert_eq!(auction_price(500, &[buy, sell]), Some(500));
    assert_eq!(auction_price(500, &[buy, sell, (b'B', 10, 550, 0)]), Some(560));
    // Without a band a market buy pays a fifth above the last price. A higher limit trades before it.
    assert_eq!(auction_price(500, &[buy, sell, (b'B', 10, 1_000, 0)]), Some(600));
    // This market buy came when the band ended at 400.
    assert_eq!(
        auction_price(500, &[(b'B', 200, MARKET, 400), sell, (b'B', 150, 600, 0)]),
        Some(600)
    );
}

#[test]
fn market_orders_without_a_reference_price_do_not_leave_a_crossed_book() {
    let (buy, sell) = ((b'B', 100, MARKET, 400), (b'S', 100, MARKET, 400));
    assert_eq!(auction_price(0, &[buy, sell]), None);
    assert_eq!(auction_price(0, &[buy, sell, (b'B', 10, 600, 0), (b'S', 10, 600, 0)]), Some(400));
}

/// The drawn days hardly ever come to this.
#[test]
fn a_bust_is_refused_while_orders_that_cannot_be_canceled_hold_its_shares() {
    use rialto::exchange::genesis::{AccountSpec, Limits};
    let mut genesis = day::draw(Kind::Ample, &[2], &mut Xorshift::new(1));
    (genesis.core_version, genesis.tick_ranges, genesis.admin.room.acts) =
        (CORE_VERSION, Vec::new(), 100);
    let (price_min, price_max) = (Price(10), Price(1_000));
    let spec = SymbolSpec { tick: 10, price_min, price_max, ..genesis.symbols[0] };
    genesis.symbols[0] = spec;
    let (seller, buyer) = (SessionSlot(0), SessionSlot(genesis.sessions.len() as u16));
    let (name, default_account) =
        (Alpha::new("NONE").unwrap(), AccountSlot(genesis.accounts.len() as u16));
    let (cash, limits) = (Notional(1_000_000), Limits::default());
    genesis.accounts.push(AccountSpec { name, firm: 0, cash, limits, positions: Vec::new() });
    genesis.sessions.push(SessionSpec {
        user: Alpha::new("BUYER").unwrap(),
        firm: 0,
        default_account,
    });
    let mut pair = Pair::new(&genesis);
    [seller, buyer].into_iter().for_each(|session| pair.apply(&login(session, 1, 1)));
    pair.apply(&Command::Phase(Phase::Open));
    for (session, side, price) in [(seller, b'S', 400), (buyer, b'B', 400), (buyer, b'S', 500)] {
        trading::enter(
            &mut pair,
            session,
            trading::day_order(&spec, side, 1, price),
            Conditions::NONE,
        );
    }
    let bust = pair.matches[0];
    for (mode, said) in [(Mode::Halt, "Refused(OrdersHold)"), (Mode::Normal, "Broken")] {
        pair.apply(&Command::Mode(mode));
        assert!(!pair.seen().contains_key(said));
        trading::act(&mut pair, 0, bust);
        assert!(pair.seen().contains_key(said), "{:#?}", pair.seen());
    }
}

/// The drawn days hardly ever come to this.
#[test]
fn a_bust_brings_back_the_price_test_of_the_day_before() {
    use rialto::exchange::act::{Deed, Record};
    let mut genesis = day::draw(Kind::Ample, &[2], &mut Xorshift::new(1));
    genesis.core_version = CORE_VERSION;
    genesis.tick_ranges.clear();
    genesis.admin.room.acts = 100;
    let (price_min, price_max) = (Price(10), Price(1_000));
    let spec = SymbolSpec { tick: 10, price_min, price_max, ..genesis.symbols[0] };
    genesis.symbols[0] = spec;
    let standing = [
        Deed::short_test_percent(10_000),
        Deed::standing_short_test(spec.symbol, ShortTest::Continues),
    ];
    genesis.admin.standing.extend(standing.map(Record::configured));
    let mut pair = Pair::new(&genesis);
    pair.apply(&login(SessionSlot(0), 1, 1));
    pair.apply(&Command::Phase(Phase::Open));
    let target = Target::Symbol(spec.symbol);
    let reference = Deed::SetLimit { target, limit: Limit::Reference, value: 500, own: false };
    trading::act(&mut pair, 0, reference);
    for side in *b"BS" {
        let order = trading::day_order(&spec, side, 1, 400);
        trading::enter(&mut pair, SessionSlot(0), order, Conditions::NONE);
    }
    let bust = pair.matches[0];
    trading::act(&mut pair, 0, bust);
    assert_eq!(
        pair.seen().get("a repair makes the test Continues"),
        Some(&1),
        "{:#?}",
        pair.seen()
    );
}

/// As many requests and sweeps wait as may, one more is refused, and all of them come through a snapshot.
#[test]
fn waiting_has_its_limits() {
    let mut genesis = day::draw(Kind::Ample, &[2], &mut Xorshift::new(1));
    (genesis.core_version, genesis.admin.room.acts) = (CORE_VERSION, 2_000);
    let (spec, symbol) = (genesis.sessions[0], genesis.symbols[0].symbol);
    let user = |number| Alpha::new(&format!("U{number}")).unwrap();
    genesis.sessions = (0..64).map(|number| SessionSpec { user: user(number), ..spec }).collect();
    let firm = genesis.firms[usize::from(spec.firm)];
    let mut pair = Pair::new(&genesis);
    pair.checks_every = 100;
    let act = |pair: &mut Pair, member, deed: Deed| {
        let (id, by, why) = (pair.seq, Alpha::new("ANNA").unwrap(), Why::NONE);
        let act = Act { id, by, member, lapse_seconds: 60, deed: deed.pack(), why };
        pair.apply(&Command::Act(&act.bytes()));
    };
    pair.apply(&Command::Mode(Mode::Halt));
    for number in 0..257 {
        act(&mut pair, Alpha::BLANK, Deed::Split { symbol, new: number + 1, old: 1 });
    }
    for (member, times) in [(firm, 17), (Alpha::BLANK, 257)] {
        (0..times)
            .for_each(|_| act(&mut pair, member, Deed::Cancel { target: Target::Firm(firm) }));
    }
    for session in (0..64).map(SessionSlot) {
        pair.apply(&login(session, 1, 1));
        for number in 1..=17 {
            let (client_seq, received) = (u64::from(number), Nanos(0));
            let head =
                MessageHead { session, verdict: 0, body: 0, generation: 1, client_seq, received };
            let (firm, symbol, side, zero) = Default::default();
            let request = MassCancel { urn: Urn(number), firm, symbol, side, zero };
            pair.apply(&Command::Message(head, MessageBody::MassCancel(request)));
        }
    }
    pair.restart_often(1_000);
    pair.apply(&Command::Mode(Mode::Normal));
    pair.apply(&Command::Continue);
    pair.compare_views();
    let refused = ["Refused(TooManyRequests)", "Refused(TooManyCancels)", "request Rejected 000a"];
    // The last session finds the 1,024 places of members taken.
    assert_eq!(refused.map(|what| pair.seen()[what]), [1, 2, 63 + 17]);
    assert_eq!((pair.seen()["Swept later"], pair.restarts()), (1, 2));
}

/// What the days are worth: everything that an exchange can say about orders is said often enough.
fn assert_all_of_orders(seen: &BTreeMap<String, u64>) {
    let rows = [
        ("Accepted", 5000),
        ("Applied", 2000),
        ("CancelRefused", 20),
        ("Canceled by 5", 500),
        ("Canceled I new", 500),
        ("Canceled K new", 20),
        ("Canceled U resting", 500),
        ("Canceled Z resting", 1000),
        ("Executed", 3000),
        ("LoggedIn", 500),
        ("NotApplied", 1000),
        ("QueryResponse", 100),
        ("Replaced", 1000),
        ("Rested", 200),
        ("SessionEnded 1", 40),
        ("SessionEnded 2", 80),
        ("SessionEnded 3", 40),
        ("TradingAction", 300),
        ("a mass action goes on", 10),
    ];
    let reasons = [
        "0002", "0003", "0007", "0008", "0009", "000a", "000c", "000d", "000f", "0013", "0014",
        "0015", "0017", "001d", "001e", "001f", "0020", "0022", "0025", "0026", "0029",
    ];
    // The few days without optimisation do not come to every reason.
    let rejected = reasons.map(|reason| (format!("Rejected {reason}"), length(0, 20)));
    let rows = rows.map(|(what, least)| (what.to_string(), length(1, least)));
    for (what, least) in rows.into_iter().chain(rejected) {
        let count = seen.get(&what).copied().unwrap_or(0);
        assert!(count >= least, "{what}: {count}, wanted {least}; all: {seen:#?}");
    }
}
