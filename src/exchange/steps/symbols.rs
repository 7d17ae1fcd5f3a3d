//! Steps: the work of a symbol that may be too much for one command. Auctions, triggered stops, expiry, forbidden short sales,
//! limits that a repair corrects.
//!
//! `agenda` says what a symbol has to do. The units stand in `trading.md`.

use crate::auction::price as auction;
use crate::auction::{breakers, calls, timetable};
use crate::book::aside::{Doomed, Queue};
use crate::command::Mode;
use crate::event::*;
use crate::orders::agenda::{STEP_ORDERS, Work, next_work, note_wanted, refresh};
use crate::orders::bands;
use crate::orders::order_manager::{self, EXPIRED, Moved, cancel_all, relimit, short_test};
use crate::orders::pause;
use crate::state::State;
use crate::state::market::{Call, Stage};
use crate::state::output::Output;
use crate::state_hash::fold;
use rialto_base::types::*;

/// Units of finding an auction's price: among 10,000 orders it takes about as long as so many matches.
const PRICE_UNITS: u32 = 64;
/// Units of moving an order from one sorted set into another, or out of two: about twice the time of a cancel.
const SETS_UNITS: u32 = 4;

/// A Tick of a day with rules of `trading.md`. It reads only the symbols that are in a call, or may have an expired order.
pub(crate) fn tick<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, is_new_second: bool) {
    calls::watch_pace(state, out);
    let before = std::mem::replace(&mut state.agenda.ticked, out.time());
    if state.market.mode == Mode::Normal {
        state.agenda.served = out.time();
    }
    bands::tick(state, before, out.time());
    breakers::tick(state, out);
    if state.agenda.calls > 0 {
        let now = out.time();
        calls::tick(state, out.sessions, now, is_new_second);
    }
    let mut after = Locate(0);
    while let Some(locate) = state.agenda.due.next(after, out.time()) {
        if state.aside.expired(Some(locate), out.time()).is_some() {
            refresh(state, locate);
        }
        state.agenda.due.set(locate, state.due_at(locate));
        after = locate;
    }
    note_wanted(state);
    if state.market.mode != Mode::Halt {
        step_all(state, out);
    }
}

/// One step for all symbols, and in older days for the orders that have expired. It begins behind the symbol at which the
/// last one ended, so that no symbol waits for more than one step of each other one.
pub(crate) fn step_all<S: EventSink>(state: &mut State, out: &mut Output<'_, S>) {
    let mut units = STEP_ORDERS;
    while units > 0 && state.agenda.busy_count > 0 {
        let (busy, turn) = (&state.agenda.busy, usize::from(state.agenda.turn));
        let at = (turn..busy.len()).chain(0..turn).find(|&at| busy[at]).expect("it was counted");
        work(state, out, Locate(at as u16 + 1), &mut units);
        let takes_turns = state.rules.steps_count_work() && state.agenda.busy_count > 0;
        state.agenda.turn = if takes_turns { at as u16 + 1 } else { 0 };
    }
    while units > 0
        && state.agenda.running == 0
        && let Some(slot) = state.aside.expired(None, state.agenda.ticked)
    {
        cancel_all(state, out, slot, EXPIRED);
        units -= 1;
    }
}

/// One step for one symbol. What the command has done before counts against it.
#[inline(never)]
pub(crate) fn step<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, locate: Locate) {
    if state.market.mode != Mode::Halt && next_work(state, locate).is_some() {
        let spent = if state.rules.steps_count_work() { out.events() } else { 0 };
        work(state, out, locate, &mut STEP_ORDERS.saturating_sub(spent));
    }
}

/// One step for the symbol that an order has moved: it may have triggered stops, begun a call, or started the price test. A
/// breaker comes before that.
#[inline(always)]
pub(crate) fn after_order<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, moved: Moved) {
    let Some(locate) = moved else { return };
    breakers::after_match(state, out, locate);
    let queues = state.aside.of(locate);
    if state.market.symbol(locate).stage != Stage::None
        || !queues.triggered.is_empty()
        || queues.has_reached_stops()
        || queues.has_doomed(Doomed::UnshownShort)
    {
        step(state, &mut out.lend(), locate);
    }
}

#[inline(never)]
fn work<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, locate: Locate, units: &mut u32) {
    while *units > 0
        && let Some(work) = next_work(state, locate)
    {
        let (aside, queues, events) = (&state.aside, state.aside.of(locate), out.events());
        match work {
            Work::Expire => {
                let slot = aside.expired(Some(locate), state.agenda.ticked).expect("it has work");
                cancel_all(state, out, slot, EXPIRED);
            }
            Work::QueueStop => state.aside.queue_stop(&state.books.arena, locate),
            Work::Relimit => relimit::next(state, out, locate),
            Work::CancelShort => {
                let slot = aside.first_doomed(locate, Doomed::UnshownShort).expect("it has work");
                cancel_all(state, out, slot, short_test::FORBIDDEN);
            }
            Work::CancelPostOnly => {
                let slot = aside.first_doomed(locate, Doomed::PostOnly).expect("it has work");
                cancel_all(state, out, slot, order_manager::WOULD_TRADE);
            }
            Work::EnterStop => {
                let slot = aside.queued.first(queues.triggered).expect("it has work");
                order_manager::enter_stop(state, out, slot);
            }
            Work::SayImbalance => say_imbalance(state, out, locate),
            Work::FindPrice => find_price(state, out, locate),
            Work::Match => next_match(state, out, locate),
            Work::CancelLeft => cancel_left(state, out, locate),
        }
        *units = units.saturating_sub(match work {
            Work::SayImbalance | Work::FindPrice => PRICE_UNITS,
            Work::QueueStop | Work::CancelShort | Work::Relimit => SETS_UNITS,
            // Each of its matches and cancels has events, more of them for an iceberg.
            Work::EnterStop if state.rules.steps_count_work() => SETS_UNITS + out.events() - events,
            _ => 1,
        });
        // The matches of an auction stay together as far as the step allows.
        if *units == 0 || state.call(locate).stage != Stage::Matching {
            breakers::after_match(state, out, locate);
        }
    }
    refresh(state, locate);
}

fn say_imbalance<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, locate: Locate) {
    let cross = state.call(locate).cross;
    let clearing = auction::clearing(state, locate, state.day_band(locate));
    let of_markets = clearing.price.is_none() && state.rules.market_orders_in_calls();
    let [demand, supply] = if of_markets { clearing.market } else { clearing.shares };
    let direction = match demand.cmp(&supply) {
        std::cmp::Ordering::Greater => b'B',
        std::cmp::Ordering::Less => b'S',
        std::cmp::Ordering::Equal if clearing.price.is_none() => b'O',
        std::cmp::Ordering::Equal => b'N',
    };
    let imbalance = Imbalance {
        paired: clearing.volume(),
        surplus: demand.abs_diff(supply),
        symbol: state.market.symbol(locate).spec.symbol,
        price: clearing.price.unwrap_or_default(),
        locate,
        direction,
        cross,
    };
    let mut bytes = [0; Imbalance::SIZE];
    imbalance.put(&mut bytes);
    let (call, sum) = (state.call_mut(locate), fold(&bytes) | 1);
    call.asked = false;
    if std::mem::replace(&mut call.said, sum) != sum {
        out.public(imbalance);
    }
}

/// An auction is due: it gets its price, or its call goes on.
fn find_price<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, locate: Locate) {
    if calls::postpone(state, out, locate) {
        return;
    }
    let (low, high) = state.day_band(locate);
    let mut clearing = auction::clearing(state, locate, (low, high));
    if let Some(call) = pause::with_collars(state, locate) {
        if calls::extend(state, out, locate, call, &clearing) {
            return;
        }
        if call.cross == b'C' {
            clearing =
                auction::clearing(state, locate, (low.max(call.lower), high.min(call.upper)));
        }
    }
    let call = state.call_mut(locate);
    (call.stage, call.price) = (Stage::Matching, clearing.price.unwrap_or_default());
    // No outage, halt or expiry comes between these checks and the first match.
    if state.rules.auctions_wait() {
        next_match(state, out, locate);
    }
}

/// One match of an auction, or after the last one Crossed.
fn next_match<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, locate: Locate) {
    let Call { price, cross, volume, .. } = *state.call(locate);
    let limit = |slot| state.books.arena.order(slot).price;
    if price.0 > 0
        && let Some(buy) = auction::first(state, locate, Side::Buy, cross)
        && let Some(sell) = auction::first(state, locate, Side::Sell, cross)
        && (limit(sell)..=limit(buy)).contains(&price)
    {
        let liquidity = if cross == b'H' { b'K' } else { cross };
        let shares = order_manager::pair(state, out, [buy, sell], price, liquidity);
        state.call_mut(locate).volume += u64::from(shares.0);
        return;
    }
    state.call_mut(locate).stage = Stage::Clearing;
    let match_number = if volume > 0 { out.next_match() } else { MatchNumber(0) };
    let symbol = state.market.symbol(locate).spec.symbol;
    out.public(Crossed { volume, match_number, symbol, price, locate, cross, zero: 0 });
    if volume > 0 && !out.rules.price_of_record() {
        state.market.note_price(locate, (match_number, price));
    }
    // Self-matches alone have set no price, and an act may have replaced the one that the others have set.
    let has_price = std::mem::take(&mut state.market.auction_has_price[usize::from(locate.0) - 1]);
    let is_of_record = has_price && state.market.symbol(locate).last == price;
    if volume > 0 && out.rules.knows_self_matches() && !is_of_record {
        out.public(state.market.price_of_record(locate, state.rules));
    } else if volume > 0 {
        bands::restart(state, locate, price);
        if cross != b'C' {
            state.aside.trigger(&state.books.arena, locate, price, match_number);
        }
        if !out.rules.at_least(5) {
            short_test::watch(state, locate, (match_number, price), false);
        }
    }
    short_test::after_auction(state, out, locate);
}

/// Cancels one order that its auction has left, or after the last one ends the call.
fn cancel_left<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, locate: Locate) {
    let cross = state.call(locate).cross;
    let of_side =
        |side| Queue::of_auction(cross).iter().find_map(|&q| state.aside.first(locate, side, q));
    if let Some(slot) = of_side(Side::Buy).or_else(|| of_side(Side::Sell)) {
        cancel_all(state, out, slot, order_manager::IMMEDIATE);
    } else if let Some(slot) = auction::crossing_outside(state, locate) {
        cancel_all(state, out, slot, order_manager::BEYOND_PROTECTION);
    } else {
        pause::set_call(state, out, locate, calls::after_auction(state, out, locate));
        timetable::say_next(state, out, locate);
    }
}
