//! The front's switch: whether this node serves clients, and in which term.
//!
//! A machine that may take over opens its ports and starts its threads with everybody else, as the sandbox
//! permits neither later. While the switch is off, the agents behind it follow the event log, refuse logins with
//! J 'E', and send and sequence nothing else. Each time it is switched on, a *turn* begins. Commands of an earlier
//! turn may be lost, so each agent forgets what it had under way and goes on from what is committed. Must not know
//! why the switch changes.

use rialto_base::agent::Agent;
use rialto_base::clock::Clock;
use rialto_base::types::Nanos;
use rialto_net::Port;
use rialto_path::gateway::{Egress, Ingress};
use rialto_path::publisher::Publisher;
use rialto_path::sequencer::inbound::Commands;
use rialto_path::timer::Timer;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Whether a front serves, and in which term. Any thread may switch it, any number of times. Clones are the
/// same switch.
#[derive(Clone, Debug)]
pub struct Switch(Arc<AtomicU64>);

/// One value of a switch: the term in bits 0 to 31, whether it is on in bit 32, and above that a count of the turns.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Position(u64);

impl Position {
    const ON: u64 = 1 << 32;
    const TURN: u64 = 1 << 33;
    const SILENT: Position = Position(0);
    /// A front that has served from its start. No call of [`Switch::serve`] gives this value.
    const FROM_START: Position = Position(Position::ON | 1);

    fn is_on(self) -> bool {
        self.0 & Position::ON != 0
    }

    fn term(self) -> u32 {
        self.0 as u32
    }

    fn next_turn(self, term: u32) -> Position {
        let turn = (self.0 & !(Position::TURN - 1)).wrapping_add(Position::TURN);
        Position(turn | Position::ON | u64::from(term))
    }
}

impl Switch {
    /// A front that serves from the start, in term 1. It is not meant to be switched: its publisher keeps no
    /// messages for a take-over.
    pub fn on() -> Switch {
        Switch(Arc::new(AtomicU64::new(Position::FROM_START.0)))
    }

    /// A front that is silent until [`Switch::serve`].
    pub fn silent() -> Switch {
        Switch(Arc::new(AtomicU64::new(Position::SILENT.0)))
    }

    /// A new turn begins: each agent takes over in its next duty cycle, and clients see `term` as the epoch. Each
    /// call is a new turn, also with the same term and without a silence before it. Call it when the engine has
    /// applied every command of earlier turns.
    pub fn serve(&self, term: u32) {
        let next = |now| Some(Position(now).next_turn(term).0);
        // Cannot fail: `next` always gives a value.
        let _ = self.0.try_update(Ordering::Release, Ordering::Relaxed, next);
    }

    /// The front is silent: each of its agents from its next duty cycle on.
    pub fn silence(&self) {
        self.0.fetch_and(!Position::ON, Ordering::Release);
    }

    /// [`Switch::serve`] in term 1.
    pub fn turn_on(&self) {
        self.serve(1);
    }

    /// True while the front serves.
    pub fn is_on(&self) -> bool {
        self.position().is_on()
    }

    /// True for [`Switch::on`]: the front needs no take-over.
    pub(super) fn is_on_from_start(&self) -> bool {
        self.position() == Position::FROM_START
    }

    #[inline]
    fn position(&self) -> Position {
        Position(self.0.load(Ordering::Acquire))
    }

    /// `agent` behind this switch.
    pub(super) fn before<A: Standby + Send + 'static>(&self, agent: A) -> Box<dyn Agent + Send> {
        Box::new(Switched { agent, served: Position::FROM_START, switch: self.clone() })
    }
}

/// An agent that sends, answers or sequences, and what it does while the front is silent.
pub(super) trait Standby: Agent {
    /// A duty cycle of a silent front. Sequences nothing.
    fn stand_by(&mut self, now: Nanos) -> usize;

    /// A turn begins in `term`: called before its first duty cycle.
    fn take_over(&mut self, term: u32, now: Nanos);
}

/// An agent behind a switch. While it serves, the switch costs one load and one branch a cycle.
struct Switched<A> {
    agent: A,
    /// The last turn for which the agent took over.
    served: Position,
    switch: Switch,
}

impl<A: Standby> Switched<A> {
    #[cold]
    fn other_cycle(&mut self, position: Position, now: Nanos) -> usize {
        if !position.is_on() {
            return self.agent.stand_by(now);
        }
        self.agent.take_over(position.term(), now);
        self.served = position;
        self.agent.duty_cycle(now)
    }
}

impl<A: Standby> Agent for Switched<A> {
    fn name(&self) -> &'static str {
        self.agent.name()
    }

    #[inline]
    fn duty_cycle(&mut self, now: Nanos) -> usize {
        match self.switch.position() {
            position if position == self.served => self.agent.duty_cycle(now),
            position => self.other_cycle(position, now),
        }
    }

    fn housekeeping(&mut self, now: Nanos) {
        self.agent.housekeeping(now);
    }

    fn is_held_up(&self) -> bool {
        self.switch.is_on() && self.agent.is_held_up()
    }

    fn deadline(&self) -> Option<Nanos> {
        self.agent.deadline().filter(|_| self.switch.is_on())
    }
}

impl<P: Port, K: Commands> Standby for Ingress<P, K> {
    fn stand_by(&mut self, now: Nanos) -> usize {
        self.refuse_logins(now)
    }

    fn take_over(&mut self, term: u32, now: Nanos) {
        Ingress::take_over(self, term, now);
        self.wait_for_hours();
    }
}

impl<P: Port, C: Clock> Standby for Egress<P, C> {
    fn stand_by(&mut self, _now: Nanos) -> usize {
        self.drop_asks()
            + self.follow_silently().unwrap_or_else(|error| unreadable("egress", &error))
    }

    fn take_over(&mut self, term: u32, now: Nanos) {
        Egress::take_over(self, term, now).unwrap_or_else(|error| unreadable("egress", &error));
    }
}

impl<P: Port> Standby for Publisher<P> {
    fn stand_by(&mut self, _now: Nanos) -> usize {
        self.follow_silently().unwrap_or_else(|error| unreadable("publisher", &error))
    }

    fn take_over(&mut self, _term: u32, now: Nanos) {
        Publisher::take_over(self, now);
    }
}

impl Standby for Timer {
    fn stand_by(&mut self, _now: Nanos) -> usize {
        0
    }

    fn take_over(&mut self, _term: u32, now: Nanos) {
        Timer::take_over(self, now);
    }
}

/// As in the agents' own cycles: to say less than was done is worse than to say nothing.
#[cold]
fn unreadable(agent: &str, error: &rialto_store::ReadError) -> ! {
    panic!("{agent} cannot read the event log: {error}")
}
