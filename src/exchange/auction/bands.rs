//! The moving band of each symbol, and the breakers of the whole market.
//!
//! Consumes the prices of matches and the time of Ticks; produces the prices at which a symbol may trade, and halts of the
//! market. The rules stand in `trading.md`. O(1) for a match. A Tick reads the symbols of the index, and
//! when a part of the window begins, those whose window has a match.

use super::calls;
use crate::act::deeds::WHOLE;
use crate::command::Phase;
use crate::day::genesis::Trading;
use crate::event::*;
use crate::state::State;
use crate::state::due::NEVER;
use crate::state::market::{Breaker, Cause, PARTS};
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
        if window.parts[0][1] == 1 || window.middle.0 == 0 {
            count_first(state, locate, price);
        }
    }
}

/// The first match in a part of the window, or in a symbol without a band so far.
#[cold]
fn count_first(state: &mut State, locate: Locate, price: Price) {
    state.agenda.traded.advance(locate, Nanos(0));
    if state.window(locate).middle.0 == 0 {
        state.centre(locate, price);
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
    let mut after = Locate(0);
    while let Some(locate) = state.agenda.traded.next(after, Nanos(0)) {
        let parts = &mut state.window_mut(locate).parts;
        let [sum, count] =
            parts.iter().fold([0, 0], |all, part| [all[0] + part[0], all[1] + part[1]]);
        parts.rotate_right(begun);
        parts[..begun].fill([0; 2]);
        if let Some(mean) = sum.checked_div(count) {
            state.centre(locate, Price(mean as u32));
        }
        if !state.window(locate).has_matches() {
            state.agenda.traded.set(locate, NEVER);
        }
        after = locate;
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

/// When the halt of a level that was reached at `time` ends.
fn halt_end(state: &State, time: Nanos) -> Nanos {
    let seconds = state.trading.breakers.as_ref().map_or(0, |breakers| breakers.halt_seconds);
    time.plus(u64::from(seconds) * NANOS_PER_SECOND)
}

/// The symbols of the index with their weights.
fn weights(trading: &Trading) -> &[(Locate, u32)] {
    trading.breakers.as_ref().map_or(&[], |breakers| &breakers.weights)
}

/// The level that the index reaches at `time` with these prices of record, one for each weight; 0 = none.
fn level_of(state: &State, prices: impl Iterator<Item = Price>, time: Nanos) -> u8 {
    let Some(breakers) = &state.trading.breakers else { return 0 };
    let (mut index, mut start) = (0, 0);
    for ((&(_, weight), &reference), last) in
        breakers.weights.iter().zip(&state.index_references).zip(prices)
    {
        index += u128::from(weight) * u128::from(if last.0 > 0 { last.0 } else { reference.0 });
        start += u128::from(weight) * u128::from(reference.0);
    }
    let is_lost =
        |&&percent: &&u32| index * u128::from(WHOLE) <= start * u128::from(WHOLE - percent);
    let level = breakers.percents.iter().filter(is_lost).count() as u8;
    let in_time = level == 3 || breakers.until.0 == 0 || time < breakers.until;
    if start > 0 && in_time { level } else { 0 }
}

/// Halts the market at a level above the one reached before. `by_index`: not by an operator.
pub(crate) fn reach<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    level: u8,
    by_index: bool,
) {
    if state.rules.repairs_reach() {
        let (market, at) = (&mut state.market, usize::from(level) - 1);
        (market.causes[at].time, market.causes[at].by_index) = (out.time(), by_index);
        for (weight, &(locate, _)) in weights(&state.trading).iter().enumerate() {
            let row = market.symbol(locate);
            market.causes[at].prices[weight] = (row.source, row.last);
        }
    }
    state.market.breaker = Breaker { ends: halt_end(state, out.time()), level, halts: true };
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
    let prices =
        weights(&state.trading).iter().map(|&(locate, _)| state.market.symbol(locate).last);
    let level = level_of(state, prices, now);
    // While the busts of a range are told, the price of record may be that of a match that has gone back already.
    if level > breaker.level && state.market.phase == Phase::Open && !state.unwinding.is_booked {
        reach(state, out, level, true);
    }
}

/// Judges each level that the index has reached again, with `right` in place of a symbol's price that `is_wrong`. The breakers
/// are then as if the index had always had that price. O(symbols of the index).
pub(crate) fn follow_repair<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
    is_wrong: impl Fn((MatchNumber, Price)) -> bool,
    right: (MatchNumber, Price),
) {
    let Breaker { level: before, halts, .. } = state.market.breaker;
    let weight = || weights(&state.trading).iter().position(|weight| weight.0 == locate);
    let Some(weight) = (before > 0).then(weight).flatten() else { return };
    // The highest level among these.
    let highest =
        |causes: &[Cause]| causes.iter().rposition(Cause::is_reached).map_or(0, |at| at + 1);
    for at in 0..state.market.causes.len() {
        let cause = &mut state.market.causes[at];
        if !(cause.is_reached() && cause.by_index && is_wrong(cause.prices[weight])) {
            continue;
        }
        cause.prices[weight] = right;
        let cause = &state.market.causes[at];
        let level = usize::from(level_of(state, cause.prices.iter().map(|it| it.1), cause.time));
        let causes = &mut state.market.causes;
        if level <= at {
            if level > highest(&causes[..at]) {
                causes.swap(level - 1, at);
            }
            causes[at].time = Nanos(0);
        }
    }
    let level = highest(&state.market.causes);
    if level < usize::from(before) {
        let cause = level.checked_sub(1).map(|at| &state.market.causes[at]);
        let ends = cause.map_or(Nanos(0), |cause| halt_end(state, cause.time));
        let level = level as u8;
        state.market.breaker = Breaker { ends, level, halts: halts && out.time() < ends };
        out.public(BreakerReached { level, zero: [0; 7] });
        if halts {
            calls::follow_market_halt(state, out);
        }
    }
}
