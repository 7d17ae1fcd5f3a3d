//! The moving band of each symbol, and the breakers of the whole market.
//!
//! Consumes the prices of matches and the time of Ticks; produces the prices at which a symbol may trade, and halts of the
//! market. The rules stand in `trading.md`. O(1) for a match. A Tick reads the symbols of the index, and
//! all symbols when a part of the window begins.

use super::calls;
use crate::act::deeds::WHOLE;
use crate::command::Phase;
use crate::event::*;
use crate::state::State;
use crate::state::market::{Breaker, PARTS};
use crate::state::output::Output;
use rialto_base::types::*;

const NANOS_PER_SECOND: u64 = 1_000_000_000;
/// The index when the day begins, in 1/100,000,000.
const INDEX_START: u64 = 1_000 * 100_000_000;

/// Puts the band of a symbol around `middle`, and forgets the matches so far.
pub(crate) fn restart(state: &mut State, locate: Locate, middle: Price) {
    state.window_mut(locate).parts = [[0; 2]; PARTS];
    state.centre(locate, middle);
}

/// Counts a match of continuous trading.
#[inline(always)]
pub(crate) fn count(state: &mut State, locate: Locate, price: Price) {
    let window = state.window_mut(locate);
    if window.on {
        window.parts[0] = [window.parts[0][0] + u64::from(price.0), window.parts[0][1] + 1];
        if window.middle.0 == 0 {
            state.centre(locate, price);
        }
    }
}

/// At a Tick, with the time of the one before: moves the bands if a part of the window has begun.
pub(crate) fn tick(state: &mut State, before: Nanos, now: Nanos) {
    let part = u64::from(state.trading.pauses.window_seconds) * NANOS_PER_SECOND / PARTS as u64;
    let number = |time: Nanos| time.0.checked_div(part).unwrap_or(0);
    let begun = number(now).saturating_sub(number(before)).min(PARTS as u64) as usize;
    if begun == 0 {
        return;
    }
    for locate in state.locates() {
        let parts = &mut state.window_mut(locate).parts;
        let [sum, count] =
            parts.iter().fold([0, 0], |all, part| [all[0] + part[0], all[1] + part[1]]);
        parts.rotate_right(begun);
        parts[..begun].fill([0; 2]);
        if let Some(mean) = sum.checked_div(count) {
            state.centre(locate, Price(mean as u32));
        }
    }
}

/// Says the levels of a day whose breakers have an index.
pub(crate) fn say_levels<S: EventSink>(state: &State, out: &mut Output<'_, S>) {
    let with_index =
        state.trading.breakers.as_ref().filter(|breakers| !breakers.weights.is_empty());
    let Some(breakers) = with_index else { return };
    let level = |percent| INDEX_START / u64::from(WHOLE) * u64::from(WHOLE - percent);
    let [first, second, third] = breakers.percents.map(level);
    out.public(BreakerLevels { first, second, third });
}

/// Halts the market at a level above the one reached before.
pub(crate) fn reach<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, level: u8) {
    let seconds = state.trading.breakers.as_ref().map_or(0, |breakers| breakers.halt_seconds);
    let ends = out.time().plus(u64::from(seconds) * NANOS_PER_SECOND);
    state.market.breaker = Breaker { ends, level, halts: true };
    out.public(BreakerReached { level, zero: [0; 7] });
    calls::follow_market_halt(state, out);
}

/// At a Tick: ends a breaker's halt whose time is over, and looks at the index.
pub(crate) fn watch_index<S: EventSink>(state: &mut State, out: &mut Output<'_, S>) {
    let (now, breaker) = (out.time(), state.market.breaker);
    if breaker.halts && breaker.level < 3 && breaker.ends <= now {
        state.market.breaker.halts = false;
        calls::follow_market_halt(state, out);
    }
    let Some(breakers) = &state.trading.breakers else { return };
    let (mut index, mut start) = (0, 0);
    for (&(locate, weight), &reference) in breakers.weights.iter().zip(&state.index_references) {
        let last = state.market.symbol(locate).last;
        index += u128::from(weight) * u128::from(if last.0 > 0 { last.0 } else { reference.0 });
        start += u128::from(weight) * u128::from(reference.0);
    }
    let is_lost =
        |&&percent: &&u32| index * u128::from(WHOLE) <= start * u128::from(WHOLE - percent);
    let level = breakers.percents.iter().filter(is_lost).count() as u8;
    let in_time = level == 3 || breakers.until.0 == 0 || now < breakers.until;
    if start > 0 && level > breaker.level && in_time && state.market.phase == Phase::Open {
        reach(state, out, level);
    }
}
