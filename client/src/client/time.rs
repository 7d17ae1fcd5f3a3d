//! The time of a [`Client`](super::Client): the host's, or the virtual time of a backtest.

use rialto_base::agent::Parking;
use rialto_base::clock::{Clock, ManualClock, SystemClock};
use rialto_base::types::Nanos;
use rialto_base::types::units::MS;

/// A client with nothing under way only has heartbeats to send, five in the shortest session timeout of 1 s.
const IDLE_WAIT_NS: u64 = 100 * MS;
/// So many polls in a row that neither wait nor find an event are a loop that spins. An engine that empties its queue and then
/// looks once more makes two.
const SPINNING_POLLS: u8 = 3;

/// What moves the clock of a backtest. Virtual time passes only while a client waits.
pub trait VirtualTime: Send {
    /// Lets the venue and the other engines run until a datagram reaches this client, at most up to `until`.
    fn wait(&mut self, until: Nanos);

    /// True once nothing more will reach this client.
    fn has_ended(&self) -> bool;
}

pub(super) enum Time {
    Host { clock: SystemClock, parking: Parking },
    Virtual { clock: ManualClock, time: Box<dyn VirtualTime>, empty_polls: u8 },
}

impl Time {
    #[inline]
    pub(super) fn now(&self) -> Nanos {
        match self {
            Time::Host { clock, .. } => clock.now(),
            Time::Virtual { clock, .. } => clock.now(),
        }
    }

    /// Waits for a datagram, at most up to `end`, and no longer than repeats and heartbeats allow.
    pub(super) fn wait(&mut self, now: Nanos, end: Nanos, is_idle: bool) {
        match self {
            Time::Host { parking, .. } => parking.wait(end.since(now).min(MS)),
            Time::Virtual { time, empty_polls, .. } => {
                *empty_polls = 0;
                time.wait(end.min(now.plus(if is_idle { IDLE_WAIT_NS } else { MS })));
            }
        }
    }

    /// A poll is over. An engine that spins lets up to 1 ms of virtual time pass, or it would spin for ever.
    #[inline]
    pub(super) fn end_poll(&mut self, has_event: bool) {
        if let Time::Virtual { clock, time, empty_polls } = self {
            *empty_polls = if has_event { 0 } else { *empty_polls + 1 };
            if *empty_polls == SPINNING_POLLS {
                *empty_polls = 0;
                time.wait(clock.now().plus(MS));
            }
        }
    }

    pub(super) fn has_ended(&self) -> bool {
        matches!(self, Time::Virtual { time, .. } if time.has_ended())
    }

    /// The exchange has refused a login for its time.
    pub(super) fn catch_up(&mut self) {
        if let Time::Host { clock, .. } = self {
            clock.catch_up();
        }
    }
}
