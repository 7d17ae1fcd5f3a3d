//! Outflow: how much egress may send, so that its own host loses no report.
//!
//! Consumes the port's room and the size of each cycle; produces how many events may be read. The event log is the reports'
//! queue, as it is the feed's. A report that comes alone costs one comparison. Must not know what is sent.

use rialto_base::types::Nanos;
use rialto_net::Port;
use rialto_net::pacing::Window;

/// The most datagrams that one session is due at a time: reports, J and A, or heartbeat, K and end.
pub(super) const SESSION_DATAGRAMS: usize = 3;
/// Room that live reports and replays leave for the heartbeats and logins of other sessions.
const SPARE_DATAGRAMS: usize = 8;
/// A cycle with so many events may be part of a burst.
const BURST_EVENTS: usize = 8;
/// The events whose reports fill a datagram, if they are for one session.
const EVENTS_PER_DATAGRAM: usize = 24;
/// A link that has taken nothing for so long is down. Egress then reads on, so that the sessions' state stays current. The port
/// drops and counts the reports, and brokers request them again.
const STALLED_NS_MAX: u64 = 1_000_000_000;

/// See the module's head.
pub(super) struct Outflow {
    window: Window,
    /// A port with at most this room is asked what waits in the host. After a burst, any port is.
    asked_up_to: usize,
    is_held_up: bool,
}

impl Outflow {
    pub(super) fn new() -> Outflow {
        Outflow {
            window: Window::new(32, 256),
            asked_up_to: 2 * SPARE_DATAGRAMS,
            is_held_up: false,
        }
    }

    /// Events that may be read now, if each gives one datagram at most.
    #[inline(always)]
    pub(super) fn room(&mut self, port: &mut impl Port, now: Nanos) -> usize {
        match port.room() {
            room if room > self.asked_up_to => room - SPARE_DATAGRAMS,
            _ => self.room_in_burst(port, now),
        }
    }

    /// As [`Outflow::room`], but only as many as keep the host's queue short. A socket makes a system call.
    #[cold]
    #[inline(never)]
    pub(super) fn room_in_burst(&mut self, port: &mut impl Port, now: Nanos) -> usize {
        let unsent = port.unsent();
        let room = port.room().saturating_sub(SPARE_DATAGRAMS);
        self.window.set_min(port.window_min());
        let datagrams = self.window.room(unsent, room, now);
        let is_full = datagrams == 0;
        self.is_held_up = is_full && self.window.stalled_ns(now) < STALLED_NS_MAX;
        self.asked_up_to = if is_full { usize::MAX } else { 2 * SPARE_DATAGRAMS };
        match (is_full, self.is_held_up) {
            (false, _) => room.min(datagrams * EVENTS_PER_DATAGRAM),
            (true, true) => 0,
            (true, false) => usize::MAX,
        }
    }

    /// A cycle has read so many events.
    #[inline(always)]
    pub(super) fn note(&mut self, events: usize) {
        if events >= BURST_EVENTS {
            self.asked_up_to = usize::MAX;
        }
    }

    /// True if one session may be sent what it is due.
    #[inline(always)]
    pub(super) fn has_spare_room(&mut self, port: &mut impl Port, now: Nanos) -> bool {
        port.room() >= SESSION_DATAGRAMS
            || self.room_in_burst(port, now) > 0
            || port.room() >= SESSION_DATAGRAMS
    }

    /// True if egress found no room when it asked last.
    pub(super) fn is_held_up(&self) -> bool {
        self.is_held_up
    }
}
