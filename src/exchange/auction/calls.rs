//! Calls: when a symbol stops matching, and when its auction is due.
//!
//! Consumes phases, halts, pauses, acts and the time of Ticks; changes each symbol's [`Call`] and says so on the feed. The
//! table stands in `trading.md`. `steps` makes the auction. O(1) for each symbol.

use super::price::{Clearing, has_two_parties, is_crossed};
use super::timetable;
use crate::act::deeds::Deed;
use crate::book::aside::Queue;
use crate::command::{Mode, Phase};
use crate::event::*;
use crate::genesis::FAILOVER_NS;
use crate::orders::ends::{shortly_after, soon};
use crate::orders::pause::{after_pause, say_collars, set_call};
use crate::orders::{agenda, precedence};
use crate::state::State;
use crate::state::market::{Call, HELD, LAPSED, NO_END, Stage};
use crate::state::output::Output;
use crate::state::session::Sessions;
use rialto_base::planted::{self, Bug};
use rialto_base::types::units::SECOND;
use rialto_base::types::*;

/// The end of the call after a halt that ends now; `None` = the day has no such calls.
fn after_halt<S: EventSink>(state: &State, out: &Output<'_, S>, locate: Locate) -> Option<Nanos> {
    let seconds = state.trading.auctions.map(|rules| rules.reopening_seconds).filter(|&s| s > 0)?;
    Some(shortly_after(state, out, locate, out.time().plus(u64::from(seconds) * SECOND)))
}

/// True after the close of a venue that has not asked for `reopening_seconds`. Its hours leave no time for a pause or an
/// extension, so its closing auctions come at once, inside their collars.
fn closes_on_time(state: &State) -> bool {
    state.market.phase == Phase::Closed
        && state.rules.has_default_guards()
        && state.trading.calls().is_some_and(|rules| rules.reopening_seconds == 0)
}

/// Begins the calls with which the day begins: by a timetable, and by a hold of the day before. It says nothing.
pub(crate) fn begin_day<S: EventSink>(state: &mut State, out: &Output<'_, S>) {
    for locate in state.locates() {
        let call = match (state.has_timetable(locate), state.market.roster.listing(locate).held) {
            (false, false) => continue,
            (false, true) => Call::until(b'O', HELD),
            (true, is_held) => match timetable::first_call(state, out, locate) {
                call if is_held && call.ends != LAPSED => Call { ends: HELD, ..call },
                call => call,
            },
        };
        *state.call_mut(locate) = call;
        agenda::refresh(state, locate);
    }
}

/// Says what [`begin_day`] has done, beyond the symbols' states.
pub(crate) fn say_beginning<S: EventSink>(state: &State, out: &mut Output<'_, S>) {
    for (locate, listing) in state.locates().zip(&state.market.roster.symbols) {
        if listing.held {
            out.note(Enacted { deed: Deed::Hold { symbol: listing.spec.symbol }.pack() });
        }
        timetable::say_next(state, out, locate);
    }
}

/// The call that the phase gives a symbol that has none.
pub(crate) fn of_phase<S: EventSink>(state: &State, out: &Output<'_, S>, locate: Locate) -> Call {
    let queues = state.aside.of(locate);
    match state.market.phase {
        Phase::OpeningCall => Call::open(b'O'),
        Phase::ClosingCall => Call::open(b'C'),
        Phase::Closed if queues.has(Queue::CloseMarket) || queues.has(Queue::CloseLimit) => {
            let call = in_phase(state, out, locate, Call::open(b'C'));
            if call.ends == LAPSED { Call::NONE } else { call }
        }
        _ => Call::NONE,
    }
}

/// The call with which a symbol begins that an act has added.
pub(crate) fn of_new_listing<S: EventSink>(
    state: &State,
    out: &Output<'_, S>,
    locate: Locate,
) -> Call {
    match state.market.phase {
        _ if !state.market.roster.listing(locate).held => of_phase(state, out, locate),
        Phase::PreOpen | Phase::OpeningCall => Call::until(b'O', HELD),
        Phase::Open => Call::until(b'H', HELD),
        Phase::ClosingCall => Call::until(b'C', HELD),
        Phase::Closed => Call::until(b'C', LAPSED),
    }
}

/// The call that follows a complete auction. Only the collars of a closing auction leave a crossed book.
pub(crate) fn after_auction<S: EventSink>(
    state: &State,
    out: &Output<'_, S>,
    locate: Locate,
) -> Call {
    if state.has_timetable(locate) && !planted::is(Bug::AuctionEndsTimetable) {
        return timetable::after_auction(state, out, locate);
    }
    match is_crossed(state, locate) {
        true => in_phase(state, out, locate, Call::until(b'C', LAPSED)),
        false => of_phase(state, out, locate),
    }
}

/// What the phase makes of a call that takes orders.
fn in_phase<S: EventSink>(state: &State, out: &Output<'_, S>, locate: Locate, call: Call) -> Call {
    if state.has_timetable(locate) {
        return timetable::in_phase(state, out, locate, call);
    }
    let (market, soon) = (&state.market, soon(state, out, locate));
    let (cross, ends) = match (market.phase, call.cross) {
        (Phase::OpeningCall, b'C') => (b'O', NO_END),
        (Phase::OpeningCall, cross) => (cross, NO_END),
        (Phase::Open, b'O') => (b'O', soon),
        (Phase::Open, b'C') => (b'H', soon),
        // One that has no end, or lost it in the opening call, ends with the opening auctions.
        (Phase::Open, _) if call.ends == NO_END => (b'H', soon),
        (Phase::ClosingCall, _) => (b'C', NO_END),
        (Phase::Closed, _) => (b'C', if market.roster.closed { out.time() } else { soon }),
        (Phase::Open | Phase::PreOpen, cross) => (cross, call.ends),
    };
    let becomes_closing = cross == b'C' && state.rules.collars_every_call();
    let mut next = Call { cross, ends, ..if becomes_closing { call.closing() } else { call } };
    if state.rules.usable_calls() {
        let is_unusable = market.symbol(locate).halted || state.agenda.missed_close;
        let is_held = market.roster.listing(locate).held && state.rules.holds_last();
        next.ends = match call.ends {
            _ if market.phase == Phase::Closed && (is_unusable || call.ends == LAPSED) => LAPSED,
            HELD if state.rules.close_keeps_collars() => HELD,
            _ if market.roster.closed || closes_on_time(state) => ends,
            LAPSED if is_held && market.phase != Phase::PreOpen => HELD,
            LAPSED => ends,
            promised => ends.max(promised),
        };
    }
    next
}

/// The phase has changed.
pub(crate) fn follow_phase<S: EventSink>(state: &mut State, out: &mut Output<'_, S>) {
    for locate in state.locates() {
        let call = *state.call(locate);
        match call.stage {
            Stage::None => {
                let call = of_phase(state, out, locate);
                if call != Call::NONE {
                    set_call(state, out, locate, call);
                }
            }
            Stage::Collecting => *state.call_mut(locate) = in_phase(state, out, locate, call),
            Stage::Due | Stage::Matching | Stage::Clearing => {}
        }
        agenda::refresh(state, locate);
    }
}

/// Before a command that can end a call. Only its stamp shows an outage: it may have waited in the timer's ring meanwhile.
#[inline(never)]
pub(crate) fn watch_pace<S: EventSink>(state: &mut State, out: &Output<'_, S>) {
    if state.agenda.is_paced && state.market.mode == Mode::Normal {
        follow_outage(state, out);
    }
}

/// If members could not trade for longer than a failover takes, they get as much time before any timed call ends, at most
/// that of a re-opening call.
pub(crate) fn follow_outage<S: EventSink>(state: &mut State, out: &Output<'_, S>) {
    let Some(auctions) = state.trading.calls().filter(|_| state.rules.usable_calls()) else {
        return;
    };
    let away_ns = out.time().since(state.agenda.served);
    if state.agenda.served.0 == 0 || away_ns <= FAILOVER_NS || state.market.roster.closed {
        return;
    }
    state.agenda.usable =
        state.agenda.usable.max(out.time().plus(away_ns.min(auctions.grace_ns())));
    for locate in state.locates() {
        let (soon, call) = (soon(state, out, locate), state.call_mut(locate));
        if call.ends != NO_END {
            call.ends = call.ends.max(soon);
        }
    }
}

/// Follows a change of a symbol's halts; returns what the feed is to say. `was_halted`: before the change.
pub(crate) fn follow_halt<S: EventSink>(
    state: &mut State,
    out: &Output<'_, S>,
    locate: Locate,
    was_halted: bool,
) -> TradingAction {
    let (halted, usable_calls) = (state.market.symbol(locate).halted, state.rules.usable_calls());
    // A call that a band has begun or extended gives members their time also where a halt has no call of its own.
    let ends = match state.call(locate).passed {
        Price(0) => after_halt(state, out, locate),
        _ => Some(after_pause(state, out, locate)),
    };
    let phase = state.market.phase;
    let call = state.call_mut(locate);
    match (call.stage, phase, ends.filter(|_| was_halted && !halted)) {
        (Stage::None, Phase::Open, Some(ends)) => *call = Call::until(b'H', ends),
        (Stage::Collecting, Phase::Open, Some(ends)) if call.ends != NO_END => {
            call.ends = call.ends.max(ends);
        }
        (Stage::Collecting, Phase::OpeningCall | Phase::ClosingCall, Some(ends))
            if usable_calls =>
        {
            call.ends = call.ends.max(ends);
        }
        (Stage::Collecting, Phase::Closed, _) if halted && usable_calls => call.ends = LAPSED,
        _ => {}
    }
    agenda::refresh(state, locate);
    state.market.trading_action(locate)
}

/// The same for each symbol that is not halted itself, with its message, when a halt of the market has begun or ended.
pub(crate) fn follow_market_halt<S: EventSink>(state: &mut State, out: &mut Output<'_, S>) {
    for locate in state.locates() {
        state.market.refresh(locate);
        if state.market.roster.listing(locate).halt.is_none() {
            let action = follow_halt(state, out, locate, true);
            out.public(action);
        }
    }
}

/// Lets a call whose auction is due go on, if a halt, a mode, a phase or an outage has come between.
pub(crate) fn postpone<S: EventSink>(
    state: &mut State,
    out: &Output<'_, S>,
    locate: Locate,
) -> bool {
    let (call, market) = (Call { stage: Stage::Collecting, ..*state.call(locate) }, &state.market);
    let own = if call.cross == b'C' { Phase::Closed } else { Phase::Open };
    let is_its_phase = match state.has_timetable(locate) {
        true => timetable::phase_admits(state, call.cross),
        false => market.phase == own,
    };
    let may_begin = is_its_phase
        && market.mode == Mode::Normal
        && !market.symbol(locate).halted
        && call.ends <= out.time();
    if may_begin || !state.rules.auctions_wait() {
        return false;
    }
    *state.call_mut(locate) = in_phase(state, out, locate, call);
    true
}

/// Extends `call`, which is [`with_collars`](crate::orders::pause::with_collars), if `clearing` asks for it and the rules allow it.
pub(crate) fn extend<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
    mut call: Call,
    clearing: &Clearing,
) -> bool {
    let most = state.trading.calls().map_or(0, |rules| rules.extensions_max);
    // After an operator's close nobody could send the orders for which an extension waits.
    let is_final = state.market.roster.closed && state.rules.close_keeps_collars();
    if call.extensions >= most || is_final || closes_on_time(state) {
        return false;
    }
    let ends = after_pause(state, out, locate);
    let is_pause = call.cross == b'H' && state.call(locate).passed.0 > 0;
    let [buys, sells] = clearing.market.map(|shares| is_pause && shares > clearing.volume());
    let outside = clearing.price.filter(|&price| {
        !(call.lower..=call.upper).contains(&price)
            && (!state.rules.own_orders_never_pause() || has_two_parties(state, locate, price))
    });
    if buys || outside.is_some_and(|price| price > call.upper) {
        call.upper = state.around(locate, call.upper).1;
    } else if sells || outside.is_some_and(|price| price < call.lower) {
        call.lower = state.around(locate, call.lower).0;
    } else {
        return false;
    }
    (call.stage, call.ends, call.extensions) = (Stage::Collecting, ends, call.extensions + 1);
    say_collars(state, out, locate, &call);
    // In older days the phase may have moved on while the auction was due.
    let keeps_phase = state.rules.auctions_wait();
    *state.call_mut(locate) = if keeps_phase { call } else { in_phase(state, out, locate, call) };
    true
}

/// A repair has given the moving band a new middle. The collars of a call that has no price yet begin anew around it.
pub(crate) fn follow_band<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
) {
    let call = *state.call(locate);
    let (lower, upper) = state.moving_band(locate).unwrap_or_default();
    let next = Call { passed: state.window(locate).middle, lower, upper, extensions: 0, ..call };
    if call.passed.0 > 0 && call.stage <= Stage::Due && call.ends != LAPSED && next != call {
        say_collars(state, out, locate, &next);
        *state.call_mut(locate) = next;
    }
}

/// At a Tick: finds the auctions that are due, and in a new second asks the other calls for their imbalance.
pub(crate) fn tick(state: &mut State, sessions: &mut Sessions, now: Nanos, is_new_second: bool) {
    let (mode, phase) = (state.market.mode, state.market.phase);
    let mut after = Locate(0);
    while let Some(locate) = state.agenda.due.next(after, Nanos(0)) {
        after = locate;
        if state.call(locate).stage != Stage::Collecting || state.market.symbol(locate).halted {
            continue;
        }
        let is_its_phase = if state.has_timetable(locate) {
            if timetable::cross_at(state, locate, now) == b'C' {
                *state.call_mut(locate) = state.call(locate).closing();
            }
            timetable::phase_admits(state, state.call(locate).cross)
        } else {
            matches!(phase, Phase::Open | Phase::Closed)
        };
        let is_asked = is_new_second && !state.has_closed(locate);
        let call = state.call_mut(locate);
        if is_its_phase && mode == Mode::Normal && call.ends != NO_END && call.ends <= now {
            precedence::make_due(state, sessions, locate);
        } else {
            call.asked |= is_asked;
        }
        agenda::refresh(state, locate);
    }
}
