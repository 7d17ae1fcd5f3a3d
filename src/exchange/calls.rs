//! Calls: when a symbol stops matching, and when its auction is due.
//!
//! Consumes phases, halts, pauses, acts and the time of Ticks; changes each symbol's [`Call`] and says so on the feed. The
//! table stands in `trading.md`. `steps` makes the auction. O(1) for each symbol.

use super::agenda;
use super::aside::Queue;
use super::auction::Clearing;
use super::command::{Mode, Phase};
use super::event::*;
use super::market::{Call, NO_END, Stage};
use super::output::Output;
use super::state::State;
use crate::types::*;

const NANOS_PER_SECOND: u64 = 1_000_000_000;

/// The command's time plus a random part.
fn soon<S: EventSink>(state: &State, out: &Output<'_, S>, locate: Locate) -> Nanos {
    let delay = state.trading.auctions.map(|rules| rules.delay(state.seed, out.command(), locate));
    out.time().plus(delay.unwrap_or(0))
}

/// The end of a re-opening call that begins now; `None` = the day has no such calls.
fn reopening<S: EventSink>(state: &State, out: &Output<'_, S>, locate: Locate) -> Option<Nanos> {
    let seconds = state.trading.auctions.map(|rules| rules.reopening_seconds).filter(|&s| s > 0)?;
    Some(soon(state, out, locate).plus(u64::from(seconds) * NANOS_PER_SECOND))
}

/// Gives a symbol this call, and says its state.
pub(super) fn set<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
    call: Call,
) {
    *state.call_mut(locate) = call;
    agenda::refresh(state, locate);
    out.public(state.market.trading_action(locate));
}

/// The call that the phase gives a symbol that has none.
pub(super) fn of_phase<S: EventSink>(state: &State, out: &Output<'_, S>, locate: Locate) -> Call {
    let queues = state.aside.of(locate);
    match state.market.phase {
        Phase::OpeningCall => Call::open(b'O'),
        Phase::ClosingCall => Call::open(b'C'),
        Phase::Closed if queues.has(Queue::CloseMarket) || queues.has(Queue::CloseLimit) => {
            Call::until(b'C', closing(state, out, locate))
        }
        _ => Call::NONE,
    }
}

/// When the closing auction is due in a market that has just closed.
fn closing<S: EventSink>(state: &State, out: &Output<'_, S>, locate: Locate) -> Nanos {
    if state.market.roster.closed { out.time() } else { soon(state, out, locate) }
}

/// The phase has changed.
pub(super) fn follow_phase<S: EventSink>(state: &mut State, out: &mut Output<'_, S>) {
    for locate in state.locates() {
        let call = *state.call(locate);
        let (cross, ends) = match (call.stage, state.market.phase, call.cross) {
            (Stage::None, ..) => {
                let call = of_phase(state, out, locate);
                if call != Call::NONE {
                    set(state, out, locate, call);
                }
                (call.cross, call.ends)
            }
            (Stage::Collecting, Phase::OpeningCall, b'C') => (b'O', NO_END),
            (Stage::Collecting, Phase::OpeningCall, cross) => (cross, NO_END),
            (Stage::Collecting, Phase::Open, b'O') => (b'O', soon(state, out, locate)),
            (Stage::Collecting, Phase::Open, b'C') => (b'H', soon(state, out, locate)),
            // One that lost its end in the opening call ends with the opening auctions.
            (Stage::Collecting, Phase::Open, _) if call.ends == NO_END => {
                (b'H', soon(state, out, locate))
            }
            (Stage::Collecting, Phase::ClosingCall, _) => (b'C', NO_END),
            (Stage::Collecting, Phase::Closed, _) => (b'C', closing(state, out, locate)),
            _ => (call.cross, call.ends),
        };
        let call = state.call_mut(locate);
        (call.cross, call.ends) = (cross, ends);
        agenda::refresh(state, locate);
    }
}

/// Follows a change of a symbol's halts; returns what the feed is to say. `was_halted`: before the change.
pub(super) fn follow_halt<S: EventSink>(
    state: &mut State,
    out: &Output<'_, S>,
    locate: Locate,
    was_halted: bool,
) -> TradingAction {
    let resumes = was_halted && !state.market.symbol(locate).halted;
    let ends =
        reopening(state, out, locate).filter(|_| resumes && state.market.phase == Phase::Open);
    let call = state.call_mut(locate);
    match (call.stage, ends) {
        (Stage::None, Some(ends)) => *call = Call::until(b'H', ends),
        (Stage::Collecting, Some(ends)) if call.ends != NO_END => call.ends = call.ends.max(ends),
        _ => {}
    }
    agenda::refresh(state, locate);
    state.market.trading_action(locate)
}

/// The same for each symbol that is not halted itself, with its message, when a halt of the market has begun or ended.
pub(super) fn follow_market_halt<S: EventSink>(state: &mut State, out: &mut Output<'_, S>) {
    for locate in state.locates() {
        state.market.refresh(locate);
        if state.market.roster.listing(locate).halt.is_none() {
            let action = follow_halt(state, out, locate, true);
            out.public(action);
        }
    }
}

/// An order would trade beyond `passed`, an end of the moving band.
pub(super) fn pause<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
    passed: Price,
) {
    let action = state.market.trading_action(locate);
    out.public(TradingAction { state: b'P', reason: Alpha(*b"LUDP"), ..action });
    let ends = reopening(state, out, locate).expect("Genesis was checked");
    let (lower, upper) = state.around(locate, passed);
    let call = Call { passed, lower, upper, ..Call::until(b'H', ends) };
    say_collars(state, out, locate, &call);
    set(state, out, locate, call);
}

/// Extends a call whose auction is due, if `clearing` asks for it and the rules allow it.
pub(super) fn extend<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
    clearing: &Clearing,
) -> bool {
    let mut call = *state.call(locate);
    let most = state.trading.auctions.map_or(0, |rules| rules.extensions_max);
    let allowed = call.passed.0 > 0 && call.cross == b'H' && call.extensions < most;
    let Some(ends) = reopening(state, out, locate).filter(|_| allowed) else { return false };
    let [buys, sells] = clearing.market.map(|shares| shares > clearing.volume());
    if buys || clearing.price.is_some_and(|price| price > call.upper) {
        call.upper = state.around(locate, call.upper).1;
    } else if sells || clearing.price.is_some_and(|price| price < call.lower) {
        call.lower = state.around(locate, call.lower).0;
    } else {
        return false;
    }
    (call.stage, call.ends, call.extensions) = (Stage::Collecting, ends, call.extensions + 1);
    // The phase may have moved on while the auction was due.
    match state.market.phase {
        Phase::OpeningCall => call.ends = NO_END,
        Phase::ClosingCall => (call.cross, call.ends) = (b'C', NO_END),
        Phase::Closed => (call.cross, call.ends) = (b'C', closing(state, out, locate)),
        Phase::PreOpen | Phase::Open => {}
    }
    say_collars(state, out, locate, &call);
    *state.call_mut(locate) = call;
    true
}

fn say_collars<S: EventSink>(state: &State, out: &mut Output<'_, S>, locate: Locate, call: &Call) {
    let Call { passed: reference, lower, upper, extensions: extension, .. } = *call;
    let symbol = state.market.symbol(locate).spec.symbol;
    out.public(Collars { symbol, reference, upper, lower, locate, extension, zero: 0 });
}

/// At a Tick: finds the auctions that are due, and in a new second asks the other calls for their imbalance.
pub(super) fn tick(state: &mut State, now: Nanos, is_new_second: bool) {
    let market = &state.market;
    let may_end =
        market.mode == Mode::Normal && matches!(market.phase, Phase::Open | Phase::Closed);
    for locate in state.locates() {
        if state.call(locate).stage != Stage::Collecting || state.market.symbol(locate).halted {
            continue;
        }
        let call = state.call_mut(locate);
        if may_end && call.ends != NO_END && call.ends <= now {
            call.stage = Stage::Due;
        } else {
            call.asked |= is_new_second;
        }
        agenda::refresh(state, locate);
    }
}
