//! The moving band of each symbol.
//!
//! Consumes the prices of matches and the time of Ticks; produces the prices at which a symbol may trade. The rules stand in
//! `trading.md`. O(1) for a match. When a part of the window begins, a Tick reads the symbols whose window has a match.

use crate::state::State;
use crate::state::due::NEVER;
use crate::state::market::PARTS;
use rialto_base::types::units::SECOND;
use rialto_base::types::*;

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
    let part = u64::from(state.trading.pauses.window_seconds) * SECOND / PARTS as u64;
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
