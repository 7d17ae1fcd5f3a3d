//! Symbols that trade only in auctions, and the calls with which a day begins.

use super::Naive;
use rialto_base::types::units::SECOND;
use rialto_base::types::*;
use rialto_exchange::act::Deed;
use rialto_exchange::command::Phase;
use rialto_exchange::event::{Enacted, NO_SESSION};

/// The end of a held call.
const NEVER: Option<u64> = Some(u64::MAX);

impl Naive {
    pub(super) fn has_timetable(&self, locate: Locate) -> bool {
        !self.genesis.timetables.of(locate).is_empty()
    }

    /// True when a symbol with a timetable has no further auction.
    pub(super) fn has_closed(&self, locate: Locate) -> bool {
        self.has_timetable(locate) && self.market(locate).call.is_some_and(|call| call.lapsed)
    }

    /// The times of a symbol that are still to come.
    fn times_left(&self, locate: Locate) -> Vec<u64> {
        self.genesis
            .timetables
            .of(locate)
            .iter()
            .map(|at| at.0)
            .filter(|&at| at > self.now)
            .collect()
    }

    /// Begins the call for the next time. Without one it is a closing call without an end.
    fn begin_next_call(&mut self, locate: Locate) {
        let left = self.times_left(locate);
        let end = left.first().map(|&time| self.shortly_after(locate, time));
        self.begin_call(locate, if left.len() > 1 { b'H' } else { b'C' }, end);
    }

    /// When the day begins.
    pub(super) fn begin_first_call(&mut self, locate: Locate) {
        let is_held = self.market(locate).is_held;
        if self.has_timetable(locate) {
            self.begin_next_call(locate);
            let call = self.call_mut(locate);
            call.lapsed = call.end.is_none();
            call.end = call.end.and(if is_held { NEVER } else { call.end });
        } else if is_held {
            self.begin_call(locate, b'O', NEVER);
        }
    }

    /// After an auction of a symbol with a timetable.
    pub(super) fn follow_timetable(&mut self, locate: Locate) {
        if self.call(locate) == Some(b'C') {
            self.begin_call(locate, b'C', None);
            self.call_mut(locate).lapsed = true;
        } else {
            self.begin_next_call(locate);
            self.change_timed_call(locate);
        }
        self.say_state(locate);
        self.say_next_auction(locate);
    }

    /// What the phase makes of the call of such a symbol.
    pub(super) fn change_timed_call(&mut self, locate: Locate) {
        let (call, soon) = (*self.call_mut(locate), Some(self.soon(locate)));
        let is_closed = self.phase == Phase::Closed;
        let lapsed = call.lapsed || (is_closed && self.has_no_close(locate));
        let is_early = self.controls.closed || !self.times_left(locate).is_empty();
        let end = match call.end {
            _ if lapsed => None,
            NEVER => NEVER,
            _ if is_closed && is_early => Some(self.closing_end(locate)),
            end => end.max(soon),
        };
        let call = self.call_mut(locate);
        (call.end, call.lapsed) = (end, lapsed);
        if is_closed {
            self.close_next(locate);
        }
    }

    /// True when an auction of such a symbol that begins now is its last one.
    pub(super) fn is_time_to_close(&self, locate: Locate) -> bool {
        self.times_left(locate).is_empty() || self.phase == Phase::Closed
    }

    /// Makes a call the closing call.
    pub(super) fn close_next(&mut self, locate: Locate) {
        let call = self.call_mut(locate);
        if std::mem::replace(&mut call.cross, b'C') != b'C' {
            call.collars = None;
        }
    }

    /// True when the phase lets such a symbol have the auction of its call.
    pub(super) fn phase_admits_auction(&self, locate: Locate) -> bool {
        let closes = self.call(locate) == Some(b'C');
        self.phase == Phase::Open
            || (self.phase == Phase::ClosingCall && (closes || self.said_open))
            || (self.phase == Phase::Closed && closes)
    }

    pub(super) fn say_next_auction(&mut self, locate: Locate) {
        let Some(last) = self.genesis.timetables.of(locate).last() else { return };
        let comes = self.market(locate).call.is_some_and(|call| !call.lapsed && call.end != NEVER);
        let at = if comes { self.times_left(locate).first().copied().unwrap_or(last.0) } else { 0 };
        let seconds = (at.saturating_sub(self.genesis.midnight.0) / SECOND) as u32;
        let deed =
            Deed::NextAuction { symbol: self.symbol(locate), at: Nanos(at), seconds, locate };
        self.emit(NO_SESSION, Enacted { deed: deed.pack() }.into(), true);
    }
}
