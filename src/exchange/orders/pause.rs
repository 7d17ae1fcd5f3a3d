//! What an order does to its symbol's call: it pauses the symbol at an end of the moving band, and meets the collars of a call.
//!
//! Changes the symbol's [`Call`] and says so on the feed. Must not know how a call ends: `auction::calls` does. O(1).

use super::agenda;
use super::ends::shortly_after;
use crate::event::*;
use crate::state::State;
use crate::state::market::{Call, NO_END};
use crate::state::output::Output;
use rialto_base::types::*;

/// Gives a symbol this call, and says its state.
pub(crate) fn set_call<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
    call: Call,
) {
    *state.call_mut(locate) = call;
    agenda::refresh(state, locate);
    out.public(state.market.trading_action(locate));
}

/// An order would trade beyond `passed`, an end of the moving band.
pub(crate) fn begin<S: EventSink>(
    state: &mut State,
    out: &mut Output<'_, S>,
    locate: Locate,
    passed: Price,
) {
    let action = state.market.trading_action(locate);
    out.public(TradingAction { state: b'P', reason: Alpha(*b"LUDP"), ..action });
    let ends = after_pause(state, out, locate);
    let (lower, upper) = state.around(locate, passed);
    let call = Call { passed, lower, upper, ..Call::until(b'H', ends) };
    say_collars(state, out, locate, &call);
    set_call(state, out, locate, call);
}

/// The end of the call after a pause, or of an extension, that begins now.
pub(crate) fn after_pause<S: EventSink>(
    state: &State,
    out: &Output<'_, S>,
    locate: Locate,
) -> Nanos {
    let rules = state.trading.calls().expect("a day with bands has calls");
    shortly_after(state, out, locate, out.time().plus(rules.pause_ns()))
}

/// A call whose auction is due, with its collars; `None` = it has none. A call that `Uncross` ends has none.
pub(crate) fn with_collars(state: &State, locate: Locate) -> Option<Call> {
    let call = *state.call(locate);
    if !state.rules.collars_every_call() {
        return (call.passed.0 > 0 && call.cross == b'H').then_some(call);
    }
    if call.ends == NO_END || (state.market.roster.closed && !state.rules.close_keeps_collars()) {
        return None;
    }
    let of_band =
        |(lower, upper)| Call { passed: state.window(locate).middle, lower, upper, ..call };
    if call.passed.0 > 0 { Some(call) } else { state.moving_band(locate).map(of_band) }
}

/// Tells the feed the collars of `call`.
pub(crate) fn say_collars<S: EventSink>(
    state: &State,
    out: &mut Output<'_, S>,
    locate: Locate,
    call: &Call,
) {
    let Call { passed: reference, lower, upper, extensions: extension, .. } = *call;
    let symbol = state.market.symbol(locate).spec.symbol;
    out.public(Collars { symbol, reference, upper, lower, locate, extension, zero: 0 });
}
