//! The moving band of each symbol, and the breakers of the whole market.
//!
//! Consumes the prices of matches and the time of Ticks; produces the prices at which a symbol may trade, and halts of the
//! market. The rules stand in `trading.md`. O(1) for a match, O(symbols) for a Tick.

use super::act::WHOLE;
use super::calls;
use super::command::Phase;
use super::event::*;
use super::output::Output;
use super::state::State;
use crate::types::*;

const NANOS_PER_SECOND: u64 = 1_000_000_000;
/// Parts of a window.
const PARTS: usize = 10;
/// The index when the day begins, in 1/100,000,000.
const INDEX_START: u64 = 1_000 * 100_000_000;

/// The moving band of one symbol.
#[derive(Clone, Copy)]
pub(super) struct Window {
    /// The symbol has a band.
    pub(super) on: bool,
    /// 0 = not known yet.
    pub(super) middle: Price,
    /// Lowest and highest price of a match.
    pub(super) band: (Price, Price),
    /// Sum of the prices of the matches, and their number; the newest part first.
    pub(super) parts: [[u64; 2]; PARTS],
}

impl Window {
    pub(super) fn new(on: bool) -> Window {
        Window { on, middle: Price(0), band: (Price(0), Price::MAX), parts: [[0; 2]; PARTS] }
    }

    /// The end of the band beyond which `price` lies.
    pub(super) fn passed(&self, price: Price) -> Option<Price> {
        Some(price.clamp(self.band.0, self.band.1)).filter(|&end| end != price)
    }
}

/// Puts the band of a symbol around `middle`.
pub(super) fn centre(state: &mut State, locate: Locate, middle: Price) {
    let has_band = state.window(locate).on && middle.0 > 0;
    let band = if has_band { state.around(locate, middle) } else { (Price(0), Price::MAX) };
    let window = state.window_mut(locate);
    (window.middle, window.band) = (middle, band);
}

/// The same, and forgets the matches so far.
pub(super) fn restart(state: &mut State, locate: Locate, middle: Price) {
    state.window_mut(locate).parts = [[0; 2]; PARTS];
    centre(state, locate, middle);
}

/// Counts a match of continuous trading.
pub(super) fn count(state: &mut State, locate: Locate, price: Price) {
    let window = state.window_mut(locate);
    if window.on {
        window.parts[0] = [window.parts[0][0] + u64::from(price.0), window.parts[0][1] + 1];
        if window.middle.0 == 0 {
            centre(state, locate, price);
        }
    }
}

/// At a Tick, with the time of the one before: moves the bands if a part of the window has begun.
pub(super) fn tick(state: &mut State, before: Nanos, now: Nanos) {
    let part = u64::from(state.trading.pauses.window_seconds) * NANOS_PER_SECOND / PARTS as u64;
    let number = |time: Nanos| time.0.checked_div(part).unwrap_or(0);
    let begun = number(now).saturating_sub(number(before)).min(PARTS as u64) as usize;
    for locate in state.locates().filter(|_| begun > 0) {
        let parts = &mut state.window_mut(locate).parts;
        let [sum, count] =
            parts.iter().fold([0, 0], |all, part| [all[0] + part[0], all[1] + part[1]]);
        parts.rotate_right(begun);
        parts[..begun].fill([0; 2]);
        if let Some(mean) = sum.checked_div(count) {
            centre(state, locate, Price(mean as u32));
        }
    }
}

layout! {
    /// What the breakers have done today.
    pub struct Breaker: 10 {
        /// When the halt of level 1 or 2 ends.
        0 ends: Nanos,
        /// The highest level that was reached; 0 = none.
        8 level: u8,
        /// Its halt lasts.
        9 halts: bool,
    }
}

nested!(Breaker);

impl Breaker {
    pub(super) const NONE: Breaker = Breaker { ends: Nanos(0), level: 0, halts: false };

    /// The ITCH reason while it halts the market.
    pub(super) fn reason(&self) -> Option<Alpha<4>> {
        self.halts.then_some(Alpha([b'M', b'W', b'C', b'0' + self.level]))
    }
}

/// Says the levels of a day whose breakers have an index.
pub(super) fn say_levels<S: EventSink>(state: &State, out: &mut Output<'_, S>) {
    let with_index =
        state.trading.breakers.as_ref().filter(|breakers| !breakers.weights.is_empty());
    let Some(breakers) = with_index else { return };
    let level = |percent| INDEX_START / u64::from(WHOLE) * u64::from(WHOLE - percent);
    let [first, second, third] = breakers.percents.map(level);
    out.public(BreakerLevels { first, second, third });
}

/// Halts the market at a level above the one reached before.
pub(super) fn reach<S: EventSink>(state: &mut State, out: &mut Output<'_, S>, level: u8) {
    let seconds = state.trading.breakers.as_ref().map_or(0, |breakers| breakers.halt_seconds);
    let ends = out.time().plus(u64::from(seconds) * NANOS_PER_SECOND);
    state.market.breaker = Breaker { ends, level, halts: true };
    out.public(BreakerReached { level, zero: [0; 7] });
    calls::follow_market_halt(state, out);
}

/// At a Tick: ends a breaker's halt whose time is over, and looks at the index.
pub(super) fn watch_index<S: EventSink>(state: &mut State, out: &mut Output<'_, S>) {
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
