//! What a repair can still take back, and the work that waits for steps, in a snapshot. From core version 5 on.
//!
//! | bytes | what |
//! |---|---|
//! | 2 | the symbol at which the next step begins, from 0 |
//! | 34 per symbol | [`Fall`]; whether its running auction has set a price; for buys and for sells, the key up to which stops are reached and not queued |
//! | 9, and 12 per weight, three times | for each level of the breakers: when it was reached, whether by the index, and the match and price of each symbol |
//! | 1, 4, and 69 each | the range of busts: whether it is booked, and each [`Part`] |
//! | 20 per symbol | from core version 6 on: the lowest price of its fall; [`StaleLimits`]. From version 7 on 16 more between them: [`FallPrices::sums`] |
//! | 12 per weight, four times | from core version 6 on: the witnesses of the index, the lowest one first |

use super::RestoreError::{self, Inconsistent};
use super::calls::get;
use crate::Exchange;
use crate::acts::range;
use crate::layout::put;
use crate::state::State;
use crate::state::market::{Fall, FallPrices, StaleLimits};
use crate::state::unwinding::Part;
use rialto_base::types::*;

/// Appends this part.
pub(super) fn write(state: &State, out: &mut Vec<u8>) {
    put(out, state.agenda.turn);
    for locate in state.locates() {
        put(out, state.market.fall(locate));
        put(out, state.market.auction_has_price[usize::from(locate.0) - 1]);
        state.aside.of(locate).reached.into_iter().for_each(|key| put(out, key));
    }
    for cause in &state.market.causes {
        put(out, cause.time);
        put(out, cause.by_index);
        for &(source, price) in &cause.prices {
            put(out, source);
            put(out, price);
        }
    }
    put(out, state.unwinding.is_booked);
    put(out, state.unwinding.parts.len() as u32);
    state.unwinding.parts.iter().for_each(|&part| put(out, part));
    if !state.rules.at_least(6) {
        return;
    }
    for at in 0..state.calls.len() {
        let FallPrices { lowest, sums } = state.market.fall_prices[at];
        put(out, lowest);
        if state.rules.falls_forget_busts() {
            sums.into_iter().for_each(|sum| put(out, sum));
        }
        put(out, state.market.stale_limits[at]);
    }
    for &(source, price) in state.market.witnesses.all().flatten() {
        put(out, source);
        put(out, price);
    }
}

/// Reads what core version 6 adds. False if it does not fit the rest.
fn read_later(bytes: &mut &[u8], state: &mut State) -> Result<bool, RestoreError> {
    let mut sound = true;
    for (at, locate) in state.locates().enumerate() {
        let lowest: Price = get(bytes)?;
        let sums =
            if state.rules.falls_forget_busts() { [get(bytes)?, get(bytes)?] } else { [0; 2] };
        let stale: StaleLimits = get(bytes)?;
        sound &= lowest.0 > 0 || sums == [0; 2];
        let is_limit = |price: Price| price.0 == 0 || state.book(locate).level_of(price).is_some();
        sound &= (lowest.0 > 0) == (state.market.fall(locate).matches > 0);
        sound &= is_limit(stale.buy) && is_limit(stale.sell) && stale.high <= Price::MAX;
        state.market.fall_prices[at] = FallPrices { lowest, sums };
        state.market.stale_limits[at] = stale;
    }
    for price in state.market.witnesses.all_mut().flatten() {
        *price = (get(bytes)?, get(bytes)?);
    }
    Ok(sound)
}

/// Reads this part into an exchange that has its symbols and its journal.
pub(super) fn read(bytes: &mut &[u8], exchange: &mut Exchange) -> Result<(), RestoreError> {
    let state = &mut exchange.state;
    state.agenda.turn = get(bytes)?;
    let mut sound = usize::from(state.agenda.turn) <= state.agenda.busy.len();
    for locate in state.locates() {
        let fall: Fall = get(bytes)?;
        sound &= fall == Fall::NONE || (fall.first.0 > 0 && (1..1 << 62).contains(&fall.matches));
        state.market.set_fall(locate, fall);
        let has_price: bool = get(bytes)?;
        sound &= !has_price || state.call(locate).volume > 0;
        state.market.auction_has_price[usize::from(locate.0) - 1] = has_price;
        state.aside.set_reached(locate, [get(bytes)?, get(bytes)?]);
    }
    for cause in &mut state.market.causes {
        (cause.time, cause.by_index) = (get(bytes)?, get(bytes)?);
        sound &= cause.time < Nanos(1 << 63);
        for price in &mut cause.prices {
            *price = (get(bytes)?, get(bytes)?);
        }
    }
    let mut unreached = state.market.causes.iter().skip(state.market.breaker.level.into());
    sound &= unreached.all(|cause| !cause.is_reached());
    let (is_booked, count): (bool, u32) = (get(bytes)?, get(bytes)?);
    for _ in 0..count {
        let part: Part = get(bytes)?;
        sound &= range::restore(state, part, is_booked);
    }
    if state.rules.at_least(6) {
        sound &= read_later(bytes, state)?;
    }
    if sound && (count > 0 || !is_booked) {
        Ok(())
    } else {
        Err(Inconsistent("a price test, a breaker or a range of busts"))
    }
}

/// With the orders restored: the stops that count as reached exist.
pub(super) fn check(exchange: &Exchange) -> Result<(), RestoreError> {
    let state = &exchange.state;
    let fits = state.locates().all(|locate| state.aside.is_led(locate));
    if fits { Ok(()) } else { Err(Inconsistent("the stops that a match has reached")) }
}
