//! The agenda: what each symbol has to do that may be too much for one command.
//!
//! That follows from the state alone, so a snapshot needs no list of it. [`refresh`] notes it for `continue_wanted`.

use crate::act::deeds::ShortTest;
use crate::book::aside::Doomed;
use crate::command::{Mode, Phase};
use crate::state::State;
use crate::state::market::Stage;
use rialto_base::types::*;

/// Orders that one command cancels at most: at 100 ns each, 26 us in which nobody else is served.
pub const STEP_ORDERS: u32 = 256;

/// One unit of a symbol's work; `steps` does it.
#[derive(Clone, Copy)]
pub(crate) enum Work {
    Expire,
    QueueStop,
    Relimit,
    CancelShort,
    CancelPostOnly,
    SayImbalance,
    FindPrice,
    Match,
    CancelLeft,
    EnterStop,
}

/// What a symbol of ours has to do next. O(log its orders that expire).
#[inline(always)]
pub(crate) fn next_work(state: &State, locate: Locate) -> Option<Work> {
    let (call, queues, market) = (state.call(locate), state.aside.of(locate), &state.market);
    let has_expired = || state.aside.expired(Some(locate), state.agenda.ticked).is_some();
    let stops_join = !queues.triggered.is_empty() && state.rules.stops_protect();
    let has_forbidden = || {
        queues.has_doomed(Doomed::UnshownShort)
            && market.roster.listing(locate).short_test != ShortTest::Off
    };
    let has_stale_limits = || market.stale_limits[usize::from(locate.0) - 1].buy.0 > 0;
    match call.stage {
        stage if stage <= Stage::Due && has_expired() => Some(Work::Expire),
        // An auction that has its price keeps its orders.
        stage if stage != Stage::Matching && has_forbidden() => Some(Work::CancelShort),
        _ if queues.has_reached_stops() => Some(Work::QueueStop),
        stage if stage <= Stage::Due && has_stale_limits() => Some(Work::Relimit),
        Stage::None => {
            let trades = market.phase == Phase::Open && market.mode == Mode::Normal;
            let enters = !queues.triggered.is_empty() && trades && !market.symbol(locate).halted;
            enters.then_some(Work::EnterStop)
        }
        _ if queues.has_doomed(Doomed::PostOnly) => Some(Work::CancelPostOnly),
        Stage::Collecting | Stage::Due if stops_join => Some(Work::EnterStop),
        _ if call.asked => Some(Work::SayImbalance),
        Stage::Collecting => None,
        Stage::Due => (!state.agenda.auctions_are_held).then_some(Work::FindPrice),
        Stage::Matching => Some(Work::Match),
        Stage::Clearing => Some(Work::CancelLeft),
    }
}

/// Follows any change of a symbol's call, halt, or orders with a kind. O(log orders that expire).
pub(crate) fn refresh(state: &mut State, locate: Locate) {
    let (stage, busy) = (state.call(locate).stage, next_work(state, locate).is_some());
    let queues = state.aside.of(locate);
    let stops_wait = stage == Stage::None && !queues.triggered.is_empty();
    let refuses = stage >= Stage::Due
        || queues.has_reached_stops()
        || state.has_closed(locate)
        || (stops_wait && state.rules.stops_first());
    state.agenda.due.advance(locate, state.due_at(locate));
    let (row, agenda) =
        (state.market.symbol_mut(locate).expect("a symbol of ours"), &mut state.agenda);
    let follow =
        |count: &mut u32, was: bool, is: bool| *count = *count + u32::from(is) - u32::from(was);
    follow(&mut agenda.calls, row.stage != Stage::None, stage != Stage::None);
    follow(&mut agenda.running, row.stage >= Stage::Due, stage >= Stage::Due);
    follow(&mut agenda.priced, row.stage > Stage::Due, stage > Stage::Due);
    let was_busy = std::mem::replace(&mut agenda.busy[usize::from(locate.0) - 1], busy);
    follow(&mut agenda.busy_count, was_busy, busy);
    (row.stage, row.is_busy) = (stage, refuses);
    note_wanted(state);
}

/// Notes whether a step would do something. O(log orders that expire).
pub(crate) fn note_wanted(state: &mut State) {
    let agenda = &mut state.agenda;
    agenda.wanted = agenda.busy_count > 0 || state.aside.expired(None, agenda.ticked).is_some();
}

/// [`refresh`] for every symbol.
pub(crate) fn refresh_all(state: &mut State) {
    state.locates().for_each(|locate| refresh(state, locate));
}
