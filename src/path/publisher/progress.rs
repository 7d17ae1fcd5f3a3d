//! The publisher's mark: up to which event all public messages have left.
//!
//! Consumes how far each line has got its packets, and how far the host has taken them; produces the place up to which
//! they have left. An event is public when the host has taken its packets on both lines. One line suffices from the next cycle
//! on: a line that is slow or down must not hold up the reports. A line that refuses its packets does not stand in for the other.
//! The message goes by the slower line, because a restart sends on from there. Must not know what waits for the mark.

use rialto_base::types::Seq;
use rialto_net::Backlog;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// A card's driver may need so many cycles to read a frame, although nothing is wrong.
const PATIENT_CYCLES: u8 = 4;

/// A place in the feed.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(super) struct Place {
    /// The last event of a command. Its messages and all earlier ones are behind this place, on one line at least.
    pub(super) event: Seq,
    /// Number of the last message.
    pub(super) message: u64,
}

/// When egress learns of a place.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Stage {
    /// When its packets have left.
    #[default]
    Sent,
    /// When its packets are queued. Only for an egress whose port cannot overtake them. One system call then sends both.
    Queued,
}

/// Answer of [`Progress::confirm_in_step`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum InStep {
    /// This place has left on both lines. It may be before one that was returned earlier.
    Left(Place),
    /// The host has not taken more yet.
    Waits,
    /// One line is behind the other, or both take long: call [`Progress::confirm`].
    No,
}

/// One line after a flush.
#[derive(Clone, Copy)]
pub(super) struct LineState {
    /// Its port has got the packets up to here.
    pub(super) given: Place,
    pub(super) backlog: Backlog,
    /// Its port does not [refuse](rialto_net::Port::is_refused) packets.
    pub(super) is_working: bool,
    /// It has not skipped lately.
    pub(super) is_whole: bool,
}

/// How far one line has left.
#[derive(Clone, Copy, Default)]
struct Line {
    left: Place,
    /// An earlier place that it was given, with the datagrams that its port had queued then. Under load a port is never empty.
    awaited: Option<(Place, u64)>,
}

impl Line {
    fn follow(&mut self, LineState { given, backlog, .. }: LineState) {
        if backlog.is_empty() {
            (self.left, self.awaited) = (given, None);
        } else if self.awaited.is_none_or(|(_, queued)| backlog.taken >= queued)
            && let Some((place, _)) = self.awaited.replace((given, backlog.queued))
        {
            self.left = place;
        }
    }
}

/// One publisher's places.
#[derive(Default)]
pub(super) struct Progress {
    /// The event that egress may read up to.
    told: Arc<AtomicU64>,
    stage: Stage,
    queued: Place,
    /// `queued` has not left yet, or the lines have other work.
    is_pending: bool,
    /// A value of `queued` that the ports had whole, and the datagrams that each had queued then.
    awaited: (Place, [u64; 2]),
    /// Cycles for which that may still wait in step.
    patience: u8,
    lines: [Line; 2],
    /// The event that has left on one working line, as of the last [`Progress::confirm`].
    on_one_line: Seq,
}

impl Progress {
    /// The cell that egress reads, which moves at `stage`.
    pub(super) fn tell_at(&mut self, stage: Stage) -> Arc<AtomicU64> {
        self.stage = stage;
        self.told.clone()
    }

    /// The lines have the packets up to `place`. `is_in_ports`: they hold none of them back.
    #[inline(always)]
    pub(super) fn queue(&mut self, place: Place, is_in_ports: bool) {
        self.queued = place;
        self.is_pending = true;
        if self.stage == Stage::Queued && is_in_ports {
            self.tell(place.event);
        }
    }

    /// The last place that the lines have; all 0 before the first.
    #[inline(always)]
    pub(super) fn queued(&self) -> Place {
        self.queued
    }

    /// True while something is to be confirmed in each cycle.
    #[inline(always)]
    pub(super) fn is_pending(&self) -> bool {
        self.is_pending
    }

    /// The lines need the next cycle, although nothing new may be queued.
    pub(super) fn keep_pending(&mut self) {
        self.is_pending = true;
    }

    /// The last event whose messages have left on one line.
    pub(super) fn left(&self) -> Seq {
        if self.is_pending { self.on_one_line } else { self.queued.event }
    }

    /// As [`Progress::confirm`] for lines that have every packet, at a fraction of its cost.
    #[inline(always)]
    pub(super) fn confirm_in_step(&mut self, [a, b]: [Backlog; 2]) -> InStep {
        let place = if a.is_empty() && b.is_empty() {
            self.is_pending = false;
            self.queued
        } else {
            let (place, [on_a, on_b]) = self.awaited;
            let are_waiting = [a.taken < on_a, b.taken < on_b];
            if are_waiting != [false; 2] {
                self.patience = self.patience.saturating_sub(1);
                return if are_waiting == [true; 2] && self.patience > 0 {
                    InStep::Waits
                } else {
                    InStep::No
                };
            }
            (self.awaited, self.patience) = ((self.queued, [a.queued, b.queued]), PATIENT_CYCLES);
            self.on_one_line = place.event;
            place
        };
        if self.stage == Stage::Sent {
            self.tell(place.event);
        }
        InStep::Left(place)
    }

    /// The place that has left. It may be before one that was returned earlier. Call it once a cycle, after the flush.
    pub(super) fn confirm(&mut self, states: [LineState; 2]) -> Place {
        self.lines.iter_mut().zip(states).for_each(|(line, state)| line.follow(state));
        let left = |counts: fn(&LineState) -> bool| {
            let lines = self.lines.iter().zip(&states);
            lines.filter(move |(_, state)| counts(state)).map(|(line, _)| line.left)
        };
        let working = || left(|state| state.is_working);
        // Without a working line, nothing waits.
        let on_both = working().map(|place| place.event).min().unwrap_or(self.queued.event);
        let on_one = working().map(|place| place.event).max().unwrap_or(self.queued.event);
        let whole = left(|state| state.is_working && state.is_whole).map(|place| place.message);
        let message = whole.min().or(working().map(|place| place.message).max());
        let event = on_both.max(std::mem::replace(&mut self.on_one_line, on_one));
        let place = Place { event, message: message.unwrap_or(self.queued.message) };
        self.is_pending = place != self.queued;
        self.tell(event);
        place
    }

    /// Lets egress read up to `event`. An earlier event than before changes nothing.
    #[inline(always)]
    pub(super) fn tell(&self, event: Seq) {
        // Release: who sees the number also finds the packets with the host, or in the lane to it.
        if event.0 > self.told.load(Ordering::Relaxed) {
            self.told.store(event.0, Ordering::Release);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each row is a cycle: the event that is queued (0 = none), the datagrams that lines A and B have taken, and the mark
    /// afterwards. Each event is one datagram and one message. Returns the last message that has left.
    fn check(rows: &[(u64, [u64; 2], u64)]) -> u64 {
        check_with([(true, true); 2], rows)
    }

    /// `lines`: whether each one works, and whether it is whole.
    fn check_with(lines: [(bool, bool); 2], rows: &[(u64, [u64; 2], u64)]) -> u64 {
        let (mut progress, mut message) = (Progress::default(), 0);
        let told = progress.tell_at(Stage::Sent);
        for &(event, taken, mark) in rows {
            if event > 0 {
                progress.queue(Place { event: Seq(event), message: event }, true);
            }
            let given = progress.queued();
            let states = [0, 1].map(|line| {
                let backlog = Backlog { queued: given.message, taken: taken[line] };
                LineState { given, backlog, is_working: lines[line].0, is_whole: lines[line].1 }
            });
            message = progress.confirm(states).message;
            assert_eq!(told.load(Ordering::Relaxed), mark, "{rows:?}");
        }
        message
    }

    #[test]
    fn a_packet_that_waits_in_its_port_has_not_left() {
        check(&[(1, [1, 1], 1), (2, [1, 1], 1), (0, [1, 1], 1), (0, [2, 2], 2)]);
    }

    #[test]
    fn the_mark_moves_although_the_lines_are_never_empty() {
        check(&[(1, [0, 0], 0), (2, [1, 1], 1), (3, [1, 1], 1), (4, [3, 3], 2), (5, [4, 4], 4)]);
    }

    #[test]
    fn lines_are_in_step_until_one_is_behind_or_both_take_long() {
        let mut progress = Progress::default();
        let left = |event| InStep::Left(Place { event: Seq(event), message: event });
        let (waits, no) = (InStep::Waits, InStep::No);
        let rows = [
            ([0, 0], left(0)),
            ([1, 1], left(1)),
            ([2, 1], no),
            ([4, 4], left(4)),
            ([4, 4], left(2)),
        ];
        let rows = rows.into_iter().chain([waits, waits, waits, no].map(|answer| ([4, 4], answer)));
        for (event, (taken, answer)) in (1..).zip(rows) {
            progress.queue(Place { event: Seq(event), message: event }, true);
            let backlogs = taken.map(|taken| Backlog { queued: event, taken });
            assert_eq!(progress.confirm_in_step(backlogs), answer, "cycle {event}");
        }
    }

    #[test]
    fn a_dead_line_neither_stands_in_for_the_other_nor_holds_anything_back() {
        let (works, dead) = ((true, true), (false, true));
        let rows = [(1, [0, 1], 0), (0, [0, 1], 0), (0, [1, 1], 1), (2, [2, 1], 2)];
        assert_eq!(check_with([works, dead], &rows), 2);
        assert_eq!(check_with([dead, dead], &[(1, [0, 0], 1)]), 1);
    }

    #[test]
    fn a_slow_line_costs_reports_one_cycle_and_a_restart_sends_what_it_lacks() {
        let rows = [(1, [1, 0], 0), (0, [1, 0], 1), (2, [2, 1], 1), (0, [2, 1], 2)];
        assert_eq!(check(&rows), 1);
        assert_eq!(check_with([(true, true), (true, false)], &rows), 2, "unless it has skipped");
    }
}
