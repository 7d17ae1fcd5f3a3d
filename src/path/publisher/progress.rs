//! The publisher's mark: up to which event all public messages have left.
//!
//! Consumes how far the publisher has queued its packets, and how far the host has taken them; produces the place up to which
//! they have left. A packet has left when the host has taken it on both lines. One line suffices from the next cycle on, when
//! both were offered the packet: a line that is slow or down must not hold up the reports. A line that refuses its packets does not
//! stand in for the other. Must not know what waits for the mark.

use rialto_base::types::Seq;
use rialto_net::Backlog;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// A place in the feed.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(super) struct Place {
    /// The last event of a command. No earlier event has a message after `message`.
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

/// One publisher's places.
#[derive(Default)]
pub(super) struct Progress {
    /// The event that egress may read up to.
    told: Arc<AtomicU64>,
    stage: Stage,
    queued: Place,
    /// `queued` has not left yet.
    is_pending: bool,
    /// An earlier value of `queued`, with the datagrams that each line had queued then. Under load the lines are never empty.
    awaited: Option<(Place, [u64; 2])>,
    /// Which lines [refuse](rialto_net::Port::is_refused) their packets, as of the last housekeeping.
    pub(super) are_refused: [bool; 2],
}

impl Progress {
    /// The cell that egress reads, which moves at `stage`.
    pub(super) fn tell_at(&mut self, stage: Stage) -> Arc<AtomicU64> {
        self.stage = stage;
        self.told.clone()
    }

    /// The packets up to `place` are in the ports.
    #[inline(always)]
    pub(super) fn queue(&mut self, place: Place) {
        self.queued = place;
        self.is_pending = true;
        if self.stage == Stage::Queued {
            self.tell(place.event);
        }
    }

    /// The last message that is in the ports, or has left; 0 before the first.
    #[inline(always)]
    pub(super) fn queued_message(&self) -> u64 {
        self.queued.message
    }

    /// True while [`Progress::confirm`] has something to confirm.
    #[inline(always)]
    pub(super) fn is_pending(&self) -> bool {
        self.is_pending
    }

    /// The place that has left since the last call, if any. Call it once a cycle, after the flush.
    #[inline(always)]
    pub(super) fn confirm(&mut self, [a, b]: [Backlog; 2]) -> Option<Place> {
        let sent = if a.is_empty() && b.is_empty() {
            self.is_pending = false;
            self.awaited = None;
            self.queued
        } else {
            let newest = (self.queued, [a.queued, b.queued]);
            match &mut self.awaited {
                Some((_, [on_a, on_b]))
                    if waits([a.taken < *on_a, b.taken < *on_b], self.are_refused) =>
                {
                    return None;
                }
                awaited => awaited.replace(newest)?.0,
            }
        };
        if self.stage == Stage::Sent {
            self.tell(sent.event);
        }
        Some(sent)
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

/// True while a line that works has a packet queued, and no line that works has taken it.
#[inline(always)]
fn waits(is_queued: [bool; 2], is_refused: [bool; 2]) -> bool {
    match is_refused {
        [false, false] => is_queued[0] && is_queued[1],
        [false, true] => is_queued[0],
        [true, false] => is_queued[1],
        [true, true] => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each row is a cycle: the event that is queued (0 = none), the datagrams that lines A and B have taken, and the mark
    /// afterwards. Each event is one datagram.
    fn check(rows: &[(u64, [u64; 2], u64)]) {
        check_with([false; 2], rows);
    }

    fn check_with(are_refused: [bool; 2], rows: &[(u64, [u64; 2], u64)]) {
        let (mut progress, mut queued) = (Progress { are_refused, ..Progress::default() }, 0);
        let told = progress.tell_at(Stage::Sent);
        for &(event, taken, mark) in rows {
            if event > 0 {
                queued = event;
                progress.queue(Place { event: Seq(event), message: event });
            }
            progress.confirm(taken.map(|taken| Backlog { queued, taken }));
            assert_eq!(told.load(Ordering::Relaxed), mark, "{rows:?}");
        }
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
    fn a_dead_line_neither_stands_in_for_the_other_nor_holds_anything_back() {
        check_with([false, true], &[(1, [0, 1], 0), (0, [0, 1], 0), (0, [1, 1], 1)]);
        check_with([true, true], &[(1, [0, 0], 0), (0, [0, 0], 1)]);
    }

    #[test]
    fn a_line_that_takes_nothing_costs_one_cycle() {
        check(&[(1, [1, 0], 0), (0, [1, 0], 1), (2, [2, 0], 1), (0, [2, 0], 2)]);
    }
}
