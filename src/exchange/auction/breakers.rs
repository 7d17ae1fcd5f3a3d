//! The breakers: halts of the whole market when its index has fallen, and what a repair makes of them.
//!
//! Consumes prices of record and the time of commands. The rules stand in `trading.md`. A look at the index reads all its
//! symbols. An order that trades compares only its own symbol's price with an alert, which the last look has set.

use super::calls;
use crate::act::deeds::WHOLE;
use crate::command::Phase;
use crate::event::*;
use crate::genesis::Trading;
use crate::state::State;
use crate::state::market::{Breaker, Cause, Market, Priced};
use crate::state::output::Output;
use rialto_base::types::units::SECOND;
use rialto_base::types::*;

/// The index when the day begins, in 1/100,000,000.
const INDEX_START: u64 = 1_000 * 100_000_000;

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
    time.plus(u64::from(seconds) * SECOND)
}

/// The symbols of the index with their weights.
fn weights(trading: &Trading) -> &[(Locate, u32)] {
    trading.breakers.as_ref().map_or(&[], |breakers| &breakers.weights)
}

/// The price of record of each symbol of the index.
fn present<'a>(trading: &'a Trading, market: &'a Market) -> impl Iterator<Item = Priced> + 'a {
    let rows = weights(trading).iter().map(|&(locate, _)| market.symbol(locate));
    rows.map(|row| (row.source, row.last))
}

/// The weighted sum of some prices, and that of the reference prices.
#[derive(Clone, Copy)]
struct Index {
    value: u128,
    start: u128,
}

impl Index {
    /// With one price for each weight. A symbol without a price counts with its reference price.
    fn of(state: &State, prices: impl Iterator<Item = Priced>) -> Index {
        let mut index = Index { value: 0, start: 0 };
        for ((&(_, weight), &reference), (_, last)) in
            weights(&state.trading).iter().zip(&state.index_references).zip(prices)
        {
            let price = if last.0 > 0 { last } else { reference };
            index.value += u128::from(weight) * u128::from(price.0);
            index.start += u128::from(weight) * u128::from(reference.0);
        }
        index
    }

    fn now(state: &State) -> Index {
        Index::of(state, present(&state.trading, &state.market))
    }

    /// The level that it reaches at `time`; 0 = none.
    fn level(self, state: &State, time: Nanos) -> u8 {
        let Some(breakers) = &state.trading.breakers else { return 0 };
        let is_lost = |&&percent: &&u32| {
            self.value * u128::from(WHOLE) <= self.start * u128::from(WHOLE - percent)
        };
        let level = breakers.percents.iter().filter(is_lost).count() as u8;
        if self.start > 0 && is_in_time(state, level, time) { level } else { 0 }
    }
}

/// False for levels 1 and 2 late in the day.
fn is_in_time(state: &State, level: u8, time: Nanos) -> bool {
    let until = state.trading.breakers.as_ref().map_or(Nanos(0), |breakers| breakers.until);
    level == 3 || until.0 == 0 || time < until
}

/// While the busts of a range are told, the price of record may be that of a match that has gone back already.
fn index_counts(state: &State) -> bool {
    state.market.phase == Phase::Open && !state.unwinding.is_booked
}

/// Halts the market at a level above the one reached before. `by_index`: not by an operator.
pub(crate) fn reach<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    level: u8,
    by_index: bool,
) {
    if state.rules.repairs_reach() {
        let at = usize::from(level) - 1;
        let mut prices = std::mem::take(&mut state.market.causes[at].prices);
        copy_present(state, &mut prices);
        state.market.causes[at] = Cause { time: out.time(), by_index, prices };
    }
    state.market.breaker = Breaker { ends: halt_end(state, out.time()), level, halts: true };
    out.public(BreakerReached { level, zero: [0; 7] });
    calls::follow_market_halt(state, out);
}

fn copy_present(state: &State, prices: &mut [Priced]) {
    prices.iter_mut().zip(present(&state.trading, &state.market)).for_each(|(to, now)| *to = now);
}

/// At a Tick: ends a breaker's halt whose time is over, and looks at the index.
pub(crate) fn tick<S: EventSink>(state: &mut State, out: &mut Output<'_, S>) {
    let (now, breaker) = (out.time(), state.market.breaker);
    if breaker.halts && breaker.level < 3 && breaker.ends <= now {
        state.market.breaker.halts = false;
        calls::follow_market_halt(state, out);
    }
    let index = Index::now(state);
    let level = index.level(state, now);
    if level == 0 || !index_counts(state) {
        return;
    }
    if level > breaker.level {
        reach(state, out, level, true);
    }
    if state.rules.confirms_levels() {
        note_witnesses(state, index, level);
    }
}

/// Keeps the present prices, with which the index is at `level`.
fn note_witnesses(state: &mut State, index: Index, level: u8) {
    let lowest = Index::of(state, state.market.witnesses.lowest.iter().copied());
    let mut witnesses = std::mem::take(&mut state.market.witnesses);
    if index.value < lowest.value {
        copy_present(state, &mut witnesses.lowest);
    }
    witnesses.latest[..level.into()].iter_mut().for_each(|prices| copy_present(state, prices));
    state.market.witnesses = witnesses;
}

/// Follows a match in a symbol of ours. O(1), unless its price is below its alert.
#[inline(always)]
pub(crate) fn after_match<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
) {
    let row = state.market.symbol(locate);
    if row.last < row.index_alert {
        look(state, &mut out.lend());
    }
}

/// Halts the market if the index has reached a further level, and sets the alerts. It must follow all that can change the index
/// without a match, and all that ends a time in which it does not count.
#[cold]
#[inline(never)]
pub(crate) fn look<S: EventSink>(state: &mut State, out: &mut Output<'_, S>) {
    if !state.rules.halts_at_once() {
        return;
    }
    let index = Index::now(state);
    let level = index.level(state, out.time());
    if level > state.market.breaker.level && index_counts(state) {
        reach(state, out, level, true);
    }
    set_alerts(state, index, out.time());
}

/// The index reaches its next level if all prices fall by some part. It cannot do so while each of them has fallen by less.
fn set_alerts(state: &mut State, index: Index, now: Nanos) {
    let Some(breakers) = &state.trading.breakers else { return };
    let next = (state.market.breaker.level + 1..=3).find(|&level| is_in_time(state, level, now));
    // What is left of each price then, in 1/10,000 %, rounded up.
    let left = next.map(|level| {
        let kept = WHOLE - breakers.percents[usize::from(level) - 1];
        (index.start * u128::from(kept)).div_ceil(index.value.max(1)).min(WHOLE.into()) as u64
    });
    for (&(locate, _), &reference) in breakers.weights.iter().zip(&state.index_references) {
        let row = state.market.symbol_mut(locate).expect("Genesis was checked");
        let price = u64::from(if row.last.0 > 0 { row.last.0 } else { reference.0 });
        row.index_alert =
            Price(left.map_or(0, |left| (price * left).div_ceil(WHOLE.into()) + 1) as u32);
    }
}

/// Lets the next match in each symbol of the index cause a [`look`]: for a new exchange, and for one that was restored.
pub(crate) fn alert_all(state: &mut State) {
    for &(locate, _) in weights(&state.trading).iter().filter(|_| state.rules.halts_at_once()) {
        state.market.symbol_mut(locate).expect("Genesis was checked").index_alert = Price(u32::MAX);
    }
}

fn weight_of(state: &State, locate: Locate) -> Option<usize> {
    weights(&state.trading).binary_search_by_key(&locate, |weight| weight.0).ok()
}

/// Lets the index start from the present reference price of a symbol of ours, if that has one. No events: a snapshot is restored
/// this way, too.
pub(crate) fn take_reference(state: &mut State, locate: Locate) {
    let reference = state.market.roster.listing(locate).reference;
    if let Some(weight) = weight_of(state, locate)
        && reference.0 > 0
        && state.rules.repairs_references()
    {
        state.index_references[weight] = reference;
    }
}

/// Puts `right` in place of each kept price of a symbol that `is_wrong`, and judges the levels again.
pub(crate) fn follow_repair<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
    is_wrong: impl Fn(Priced) -> bool,
    right: Priced,
) {
    let Some(weight) = weight_of(state, locate) else { return };
    let Market { causes, witnesses, .. } = &mut state.market;
    let causes = causes.iter_mut().filter(|cause| cause.is_reached() && cause.by_index);
    for prices in causes.map(|cause| &mut cause.prices).chain(witnesses.all_mut()) {
        if is_wrong(prices[weight]) {
            prices[weight] = right;
        }
    }
    judge_levels(state, out);
}

/// The highest level among these; 0 = none is reached.
fn highest(causes: &[Cause]) -> usize {
    causes.iter().rposition(Cause::is_reached).map_or(0, |at| at + 1)
}

/// After a repair: gives back each level that the index would not have reached, and ends its halt. O(symbols of the index).
pub(crate) fn judge_levels<S: EventSink>(state: &mut State, out: &mut Output<'_, S>) {
    let Breaker { level: before, halts, .. } = state.market.breaker;
    let times = state.market.causes.each_ref().map(|cause| cause.time);
    for at in 0..times.len() {
        let cause = &state.market.causes[at];
        if !(cause.is_reached() && cause.by_index) {
            continue;
        }
        let level = Index::of(state, cause.prices.iter().copied()).level(state, cause.time);
        let (level, causes) = (usize::from(level), &mut state.market.causes);
        if level <= at {
            if level > highest(&causes[..at]) {
                causes.swap(level - 1, at);
            }
            causes[at].time = Nanos(0);
        }
    }
    let used = if state.rules.confirms_levels() { usize::from(before) } else { 0 };
    for at in 0..used {
        // The market has had this level's halt, or a longer one, from then on.
        let since = times[at..].iter().copied().filter(|time| time.0 != 0).min();
        if let Some(since) = since.filter(|_| !state.market.causes[at].is_reached()) {
            confirm(state, at as u8 + 1, since);
        }
    }
    let level = highest(&state.market.causes);
    if level < usize::from(before) {
        let cause = level.checked_sub(1).map(|at| &state.market.causes[at]);
        let ends = cause.map_or(Nanos(0), |cause| halt_end(state, cause.time));
        let level = level as u8;
        state.market.breaker = Breaker { ends, level, halts: halts && out.time() < ends };
        let reached = BreakerReached { level, zero: [0; 7] };
        if level == 0 && state.rules.has_standard_letters() {
            // ITCH has no level 0. Saying the levels again tells that none is reached.
            out.note(reached);
            say_levels(state, out);
        } else {
            out.public(reached);
        }
        if halts {
            calls::follow_market_halt(state, out);
        }
    }
}

/// Lets `level` count as reached from `since` on, if a witness or the present prices reach it. The first of them is its cause.
fn confirm(state: &mut State, level: u8, since: Nanos) {
    let at = usize::from(level) - 1;
    let mut prices = std::mem::take(&mut state.market.causes[at].prices);
    let reaches =
        |prices: &[Priced]| Index::of(state, prices.iter().copied()).level(state, since) >= level;
    match state.market.witnesses.all().find(|witness| reaches(witness)) {
        Some(witness) => prices.copy_from_slice(witness),
        None => copy_present(state, &mut prices),
    }
    let time = if reaches(&prices) { since } else { Nanos(0) };
    state.market.causes[at] = Cause { time, by_index: true, prices };
}
