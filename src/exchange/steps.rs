//! Steps: the work of a symbol that may be too much for one command. Auctions, triggered stops, expiry.
//!
//! What a symbol has to do follows from its state alone, so a snapshot needs no list of it. [`refresh`] notes it for
//! `continue_wanted`, and marks the symbols whose orders must leave the fast way. The units stand in `trading.md`.

use super::aside::Queue;
use super::auction;
use super::bands;
use super::calls::{self, Call, Stage};
use super::command::{Mode, Phase};
use super::event::*;
use super::mass::STEP_ORDERS;
use super::order_manager::{self, Cause, cancel_all};
use super::output::Output;
use super::state::State;
use super::state_hash::fold;
use crate::types::*;

/// Units of finding an auction's price: among 10,000 orders it takes about as long as so many matches.
const PRICE_UNITS: u32 = 64;

const EXPIRED: Cause = Cause { reason: CancelCode::TIMEOUT, by: CanceledBy::Terms, refused: None };

/// What the symbols have to do, in sums.
#[derive(Default)]
pub(super) struct Agenda {
    /// By locate - 1: it has work for a step.
    pub(super) busy: Vec<bool>,
    busy_count: u32,
    /// Symbols in a call or an auction.
    pub(super) calls: u32,
    /// Symbols whose auction runs.
    pub(super) running: u32,
    /// Time of the last Tick.
    pub(super) ticked: Nanos,
    /// A step would do something.
    pub(super) wanted: bool,
}

#[derive(Clone, Copy)]
enum Work {
    CancelPostOnly,
    SayImbalance,
    FindPrice,
    Match,
    CancelLeft,
    EnterStop,
}

fn next_work(state: &State, locate: Locate) -> Option<Work> {
    let (call, queues, market) = (state.call(locate), state.aside.of(locate), &state.market);
    match call.stage {
        Stage::None => {
            let trades = market.phase == Phase::Open && market.mode == Mode::Normal;
            let enters = !queues.triggered.is_empty() && trades && !market.symbol(locate).halted;
            enters.then_some(Work::EnterStop)
        }
        _ if !queues.post_only.is_empty() => Some(Work::CancelPostOnly),
        _ if call.asked => Some(Work::SayImbalance),
        Stage::Collecting => None,
        Stage::Due => Some(Work::FindPrice),
        Stage::Matching => Some(Work::Match),
        Stage::Clearing => Some(Work::CancelLeft),
    }
}

/// Follows any change of a symbol's call, halt, or orders with a kind. O(log orders that expire).
pub(super) fn refresh(state: &mut State, locate: Locate) {
    let (stage, busy) = (state.call(locate).stage, next_work(state, locate).is_some());
    let (queues, fees) = (state.aside.of(locate), state.trading.fees.is_some());
    let gated = fees || stage != Stage::None || queues.has(Queue::Hidden);
    let careful = gated || queues.orders > 0 || state.window(locate).on;
    let (row, agenda) =
        (state.market.symbol_mut(locate).expect("a symbol of ours"), &mut state.agenda);
    let follow =
        |count: &mut u32, was: bool, is: bool| *count = *count + u32::from(is) - u32::from(was);
    follow(&mut agenda.calls, row.stage != Stage::None, stage != Stage::None);
    follow(&mut agenda.running, row.stage >= Stage::Due, stage >= Stage::Due);
    let was_busy = std::mem::replace(&mut agenda.busy[usize::from(locate.0) - 1], busy);
    follow(&mut agenda.busy_count, was_busy, busy);
    (row.stage, row.gated, row.careful) = (stage, gated, careful);
    note_wanted(state);
}

fn note_wanted(state: &mut State) {
    let agenda = &mut state.agenda;
    agenda.wanted = agenda.busy_count > 0 || state.aside.expired(agenda.ticked).is_some();
}

/// [`refresh`] for every symbol.
pub(super) fn refresh_all(state: &mut State) {
    state.locates().for_each(|locate| refresh(state, locate));
}

/// A Tick of a day with rules of `trading.md`.
pub(super) fn tick<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, is_new_second: bool) {
    let before = std::mem::replace(&mut state.agenda.ticked, out.time());
    bands::tick(state, before, out.time());
    bands::watch_index(state, out);
    if state.agenda.calls > 0 {
        calls::tick(state, out.time(), is_new_second);
    }
    note_wanted(state);
    if state.market.mode != Mode::Halt {
        of_all(state, out);
    }
}

/// One step for all symbols, and for the orders that have expired.
pub(super) fn of_all<S: EventSink>(state: &mut State, out: &mut Output<'_, S>) {
    let mut units = STEP_ORDERS;
    while units > 0 && state.agenda.busy_count > 0 {
        let at = state.agenda.busy.iter().position(|&busy| busy).expect("it was counted");
        work(state, out, Locate(at as u16 + 1), &mut units);
    }
    while units > 0
        && state.agenda.running == 0
        && let Some(slot) = state.aside.expired(state.agenda.ticked)
    {
        cancel_all(state, out, slot, EXPIRED);
        units -= 1;
    }
}

/// One step for one symbol.
pub(super) fn of_symbol<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, locate: Locate) {
    if state.market.mode != Mode::Halt && next_work(state, locate).is_some() {
        work(state, out, locate, &mut { STEP_ORDERS });
    }
}

#[inline(never)]
fn work<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, locate: Locate, units: &mut u32) {
    while *units > 0
        && let Some(work) = next_work(state, locate)
    {
        let finds_price = matches!(work, Work::SayImbalance | Work::FindPrice);
        *units = units.saturating_sub(if finds_price { PRICE_UNITS } else { 1 });
        let (aside, queues) = (&state.aside, state.aside.of(locate));
        match work {
            Work::CancelPostOnly => {
                let slot = aside.posted.first(queues.post_only).expect("it has work");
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
    }
    refresh(state, locate);
}

fn say_imbalance<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, locate: Locate) {
    let cross = state.call(locate).cross;
    let clearing = auction::clearing(state, locate, cross);
    let [demand, supply] = clearing.shares;
    let direction = match demand.cmp(&supply) {
        _ if clearing.price.is_none() => b'O',
        std::cmp::Ordering::Greater => b'B',
        std::cmp::Ordering::Less => b'S',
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

fn find_price<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, locate: Locate) {
    let clearing = auction::clearing(state, locate, state.call(locate).cross);
    if !calls::extend(state, out, locate, &clearing) {
        let call = state.call_mut(locate);
        (call.stage, call.price) = (Stage::Matching, clearing.price.unwrap_or_default());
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
    if volume > 0 {
        state.market.note_price(locate, price);
        bands::restart(state, locate, price);
        if cross != b'C' {
            state.aside.trigger(&state.books.arena, locate, price, match_number);
        }
    }
}

/// Cancels one order that its auction has left, or after the last one ends the call.
fn cancel_left<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, locate: Locate) {
    let cross = state.call(locate).cross;
    let of_side =
        |side| Queue::of_auction(cross).iter().find_map(|&q| state.aside.first(locate, side, q));
    match of_side(Side::Buy).or_else(|| of_side(Side::Sell)) {
        Some(slot) => cancel_all(state, out, slot, order_manager::IMMEDIATE),
        None => calls::set(state, out, locate, calls::of_phase(state, out, locate)),
    }
}
