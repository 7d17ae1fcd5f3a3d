//! Agents and runners: what runs, on which thread, and what an idle cycle does.
//!
//! An agent does a bounded piece of work per duty cycle and says how much. A runner owns one thread,
//! reads the clock once per cycle and spins over its agents. Must not know what agents do.

mod bell;
mod gate;
mod idle;
mod park;
mod runner;
mod scheduling;
mod sleep;
mod stages;

pub use bell::Bell;
pub use gate::Gate;
pub use idle::IdleStrategy;
pub use park::{PARK_NS_MAX, Parking, set_timer_slack};
pub use runner::*;
pub use scheduling::{Scheduling, schedule, scheduled};
pub use sleep::Wakeup;
pub use stages::{Duty, Stages};

use crate::types::Nanos;

/// Something that is polled. Never blocks.
pub trait Agent {
    /// Name for threads, counters and logs.
    fn name(&self) -> &'static str;

    /// Does a bounded piece of work; returns how many items were handled, 0 = nothing to do.
    /// `now` was read once for this cycle.
    fn duty_cycle(&mut self, now: Nanos) -> usize;

    /// Rare work: heartbeats' bookkeeping, metrics. Called about every 10 ms while the thread is awake, off the hot path.
    fn housekeeping(&mut self, _now: Nanos) {}

    /// True while the agent has work that waits for something that wakes no thread, such as a rate or a link. Its thread then
    /// sleeps for half a millisecond at most. Asked only before a sleep.
    fn is_held_up(&self) -> bool {
        false
    }

    /// When the agent has work next, if it knows that and must be on time. Its thread sleeps no longer, or for half a millisecond.
    /// Asked only before a sleep.
    fn deadline(&self) -> Option<Nanos> {
        None
    }
}
