//! The market's hours as the timer reads them: which phase a time has, and how long calls last.

use rialto_base::types::Nanos;
use rialto_exchange::command::Phase;
use rialto_exchange::genesis::Auctions;
use std::ops::Range;

/// A late opening call may be this long, even if re-opening calls are shorter, ns.
const LATE_CALL_NS: u64 = 60_000_000_000;

/// When the market opens and closes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Schedule {
    /// Opens as soon as the exchange is up.
    OpenAtOnce,
    /// Phases by time, rising; before the first it is PreOpen.
    Times(Vec<(Nanos, Phase)>),
    /// The same for a day with auctions. The market closes at the day's end at the latest, and the end waits for the closing
    /// auctions, at most [`end_wait_ns`].
    Calls(Vec<(Nanos, Phase)>, Auctions),
}

/// How long the end of a day waits for calls at most, ns: 10 s for a restart, an outage and the time that members get after
/// it, and every extension, each with its random end. There is a limit because an operator may hold a call.
pub fn end_wait_ns(auctions: Auctions) -> u64 {
    let spread_ns = u64::from(auctions.spread_ms) * 1_000_000;
    let extensions_ns = u64::from(auctions.extensions_max) * (auctions.pause_ns() + spread_ns);
    10_000_000_000 + 2 * (auctions.grace_ns() + spread_ns) + extensions_ns
}

impl Schedule {
    fn times(&self) -> &[(Nanos, Phase)] {
        match self {
            Schedule::OpenAtOnce => &[(Nanos(0), Phase::Open)],
            Schedule::Times(times) | Schedule::Calls(times, _) => times,
        }
    }

    /// The phase at `wall`, and since when.
    pub(super) fn phase_at(&self, wall: Nanos) -> (Nanos, Phase) {
        let begun = self.times().iter().take_while(|(at, _)| *at <= wall);
        begun.last().copied().unwrap_or((Nanos(0), Phase::PreOpen))
    }

    /// True if the market takes no orders at any of these times. O(phases).
    pub fn is_closed(&self, during: Range<Nanos>) -> bool {
        let later = self.times().iter().filter(|(at, _)| during.contains(at));
        let mut phases = later.copied().chain([self.phase_at(during.start)]);
        phases.all(|(_, phase)| matches!(phase, Phase::PreOpen | Phase::Closed))
    }

    /// When the next phase after `wall` begins.
    pub(super) fn next_change(&self, wall: Nanos) -> Option<Nanos> {
        self.times().iter().map(|&(at, _)| at).find(|&at| at > wall)
    }

    /// The length of the phase `call`, ns; 0 = the day has none.
    pub(super) fn call_ns(&self, call: Phase) -> u64 {
        let pair = self.times().windows(2).rfind(|pair| pair[0].1 == call);
        pair.map_or(0, |pair| pair[1].0.since(pair[0].0))
    }

    /// The length of an opening call that takes place late, ns; 0 = the day has no opening call.
    pub(super) fn late_opening_ns(&self) -> u64 {
        let Schedule::Calls(_, auctions) = self else { return 0 };
        self.call_ns(Phase::OpeningCall).min(auctions.grace_ns().max(LATE_CALL_NS))
    }
}
