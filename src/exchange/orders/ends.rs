//! When a call ends: never before members have had their time, and at a moment that nobody can foresee.

use crate::event::EventSink;
use crate::state::State;
use crate::state::output::Output;
use rialto_base::types::{Locate, Nanos};

/// `time`, or when members have had their time after an outage if that is later; plus a random part.
pub(crate) fn shortly_after<S: EventSink>(
    state: &State,
    out: &Output<'_, S>,
    locate: Locate,
    time: Nanos,
) -> Nanos {
    let locate =
        state.drawn_as.get(usize::from(locate.0).wrapping_sub(1)).copied().unwrap_or(locate);
    let delay = state.trading.calls().map(|rules| rules.delay(state.seed, out.command(), locate));
    time.max(state.agenda.usable).plus(delay.unwrap_or(0))
}

/// The end of a call whose time has come.
pub(crate) fn soon<S: EventSink>(state: &State, out: &Output<'_, S>, locate: Locate) -> Nanos {
    shortly_after(state, out, locate, out.time())
}
