//! Timetables: a symbol that trades only in auctions is in a call all day, and each auction begins the next call.
//!
//! Consumes the times in Genesis, phases and the time of commands; produces the symbol's [`Call`], and tells the feed its next
//! auction. All else is as for any call. The rules stand in `trading.md`. O(log of its times).

use crate::act::deeds::Deed;
use crate::command::Phase;
use crate::event::*;
use crate::orders::ends;
use crate::state::State;
use crate::state::market::{Call, HELD, LAPSED};
use crate::state::output::Output;
use rialto_base::types::units::SECOND;
use rialto_base::types::*;

/// The times of a symbol that are later than `now`.
fn later(state: &State, locate: Locate, now: Nanos) -> &[Nanos] {
    let times = state.timetables.of(locate);
    &times[times.partition_point(|&time| time <= now)..]
}

/// The call for the next time of a symbol; `None` = none is left.
fn next_call<S: EventSink>(state: &State, out: &Output<'_, S>, locate: Locate) -> Option<Call> {
    let (&time, rest) = later(state, locate, out.time()).split_first()?;
    let cross = if rest.is_empty() { b'C' } else { b'H' };
    Some(Call::until(cross, ends::shortly_after(state, out, locate, time)))
}

/// The call with which a symbol begins the day.
pub(crate) fn first_call<S: EventSink>(state: &State, out: &Output<'_, S>, locate: Locate) -> Call {
    next_call(state, out, locate).unwrap_or(Call::until(b'C', LAPSED))
}

/// The call that follows a symbol's auction. If that has outlasted the last time, the closing auction comes at once.
pub(crate) fn after_auction<S: EventSink>(
    state: &State,
    out: &Output<'_, S>,
    locate: Locate,
) -> Call {
    let call = match state.call(locate).cross {
        b'C' => Call::until(b'C', LAPSED),
        _ => next_call(state, out, locate).unwrap_or(Call::open(b'C')),
    };
    in_phase(state, out, locate, call)
}

/// What the phase makes of a symbol's call. Only the close brings its end forward.
pub(crate) fn in_phase<S: EventSink>(
    state: &State,
    out: &Output<'_, S>,
    locate: Locate,
    call: Call,
) -> Call {
    let (market, soon) = (&state.market, ends::soon(state, out, locate));
    if market.phase != Phase::Closed {
        return Call { ends: call.ends.max(soon), ..call };
    }
    let ends = match call.ends {
        _ if market.symbol(locate).halted || state.agenda.missed_close => LAPSED,
        LAPSED | HELD => call.ends,
        _ if market.roster.closed => out.time(),
        _ if !later(state, locate, out.time()).is_empty() => soon,
        ends => ends.max(soon),
    };
    Call { ends, ..call.closing() }
}

/// The cross of an auction of a symbol that begins `now`: the last time and the market's close make it the closing auction.
pub(crate) fn cross_at(state: &State, locate: Locate, now: Nanos) -> u8 {
    let is_last = later(state, locate, now).is_empty() || state.market.phase == Phase::Closed;
    if is_last { b'C' } else { b'H' }
}

/// True when the phase lets an auction with this cross begin in a symbol with a timetable.
pub(crate) fn phase_admits(state: &State, cross: u8) -> bool {
    match state.market.phase {
        Phase::Open => true,
        Phase::ClosingCall => state.market.opened || cross == b'C',
        Phase::Closed => cross == b'C',
        Phase::PreOpen | Phase::OpeningCall => false,
    }
}

/// Tells the feed the next auction of a symbol, if it has a timetable.
pub(crate) fn say_next<S: EventSink>(state: &State, out: &mut Output<'_, S>, locate: Locate) {
    let Some(&last) = state.timetables.of(locate).last() else { return };
    let at = match state.call(locate).ends {
        LAPSED | HELD => Nanos(0),
        _ => later(state, locate, out.time()).first().copied().unwrap_or(last),
    };
    let seconds = u32::try_from(at.since(state.midnight) / SECOND).unwrap_or(u32::MAX);
    let symbol = state.market.symbol(locate).spec.symbol;
    out.public(Enacted { deed: Deed::NextAuction { symbol, at, seconds, locate }.pack() });
}
