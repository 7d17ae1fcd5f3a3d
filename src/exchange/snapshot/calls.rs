//! Calls, bands and the breaker in a snapshot. Only days with rules of `trading.md` have this part, and `kinds` behind it.
//!
//! | bytes | what |
//! |---|---|
//! | 8, 4 | time of the last Tick; slot of the last order that a cancel on disconnect or the day's end has passed over |
//! | 10 | [`Breaker`] |
//! | 8, 8, 1 | from core version 4 on: time of the last Tick in mode Normal; the earliest end of a call; the close was missed |
//! | 52 per symbol | [`Call`]; the middle of its moving band; the reason of its own halt, which a call says again |
//! | 160 more if it has a band | ten times the sum of prices and the number of matches, the newest part first |

use super::RestoreError::{self, Inconsistent, Length};
use crate::Exchange;
use crate::layout::{Field, put};
use crate::state::State;
use crate::state::market::{Breaker, Call, Stage};
use rialto_base::planted::{self, Bug};
use rialto_base::types::*;

/// Reads one field, and moves `bytes` on.
pub(super) fn get<T: Field>(bytes: &mut &[u8]) -> Result<T, RestoreError> {
    let field = bytes.split_off(..T::SIZE).ok_or(Length)?;
    T::get(field).ok_or(Inconsistent("a value that does not exist"))
}

/// Appends this part. `passed`: its second field.
pub(super) fn write(state: &State, passed: u32, out: &mut Vec<u8>) {
    put(out, state.agenda.ticked);
    put(out, passed);
    put(out, state.market.breaker);
    if state.rules.usable_calls() {
        put(out, state.agenda.served);
        put(out, state.agenda.usable);
        put(out, state.agenda.missed_close);
        put(out, state.agenda.is_paced);
    }
    for (locate, window) in state.locates().zip(&state.windows) {
        let call = state.call(locate);
        let volume = if planted::is(Bug::SnapshotForgetsAuction) { 0 } else { call.volume };
        put(out, Call { volume, ..*call });
        put(out, window.middle);
        put(out, state.market.roster.listing(locate).halt.unwrap_or_default());
        window.parts.as_flattened().iter().filter(|_| window.on).for_each(|&sum| put(out, sum));
    }
}

/// Reads this part into an exchange that has its symbols. Returns its second field.
pub(super) fn read(bytes: &mut &[u8], exchange: &mut Exchange) -> Result<u32, RestoreError> {
    let state = &mut exchange.state;
    state.agenda.ticked = get(bytes)?;
    let passed = get(bytes)?;
    state.market.breaker = get::<Breaker>(bytes)?;
    if state.rules.usable_calls() {
        let agenda = &mut state.agenda;
        (agenda.served, agenda.usable, agenda.missed_close, agenda.is_paced) =
            (get(bytes)?, get(bytes)?, get(bytes)?, get(bytes)?);
    }
    let mut sound = state.market.breaker.level <= 3 && state.agenda.usable.0 < 1 << 63;
    for locate in state.locates() {
        let (call, middle): (Call, Price) = (get(bytes)?, get(bytes)?);
        let is_call = state.trading.calls().is_some() && b"OHC".contains(&call.cross);
        sound &= if call.stage == Stage::None { call == Call::NONE } else { is_call };
        sound &= call.price <= Price::MAX && call.volume < 1 << 62;
        *state.call_mut(locate) = call;
        state.centre(locate, middle);
        // The table of symbols, which comes later, says if it is halted.
        state.market.roster.listing_mut(locate).halt = Some(get(bytes)?);
        let window = state.window_mut(locate);
        for sum in window.parts.as_flattened_mut().iter_mut().filter(|_| window.on) {
            *sum = get(bytes)?;
            sound &= *sum < 1 << 60;
        }
        if window.has_matches() {
            state.agenda.traded.advance(locate, Nanos(0));
        }
    }
    if sound { Ok(passed) } else { Err(Inconsistent("a call, a band or the breaker")) }
}
