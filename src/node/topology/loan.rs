//! A follower's engine, which is lent to another thread for each snapshot (`snapshot.shadow = "leader"`).
//!
//! Copying the state takes tens of milliseconds, and Raft may share the engine's thread. So the engine moves to the snapshotter's
//! thread for that time. Raft goes on confirming entries, and the engine catches up afterwards. A node that serves never lends
//! it: there the shadow writes the snapshots.

use super::Switch;
use crate::cluster::{Shared, Voters};
use rialto_base::agent::Agent;
use rialto_base::types::Nanos;
use rialto_path::board::EngineStatus;
use rialto_path::engine::Engine;
use rialto_replay::snapshotter::Snapshotter;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

/// The voters take turns of this length, by the time of the last command. A copy begins in the first half of a turn. So no two
/// engines stand at once, and one follower is always ready to lead.
const TURN_NS: u64 = 400_000_000;

/// True if node `own` may begin to copy its state, when its last command has this `time`.
fn has_turn(own: u8, voters: Voters, time: Nanos) -> bool {
    let Some(rank) = voters.iter().position(|id| id == own) else { return true };
    let (turn, within) = (time.0 / TURN_NS, time.0 % TURN_NS);
    turn % voters.count() as u64 == rank as u64 && within < TURN_NS / 2
}

/// What both threads share.
#[derive(Default)]
struct Loan {
    /// Set by the borrower when a snapshot is due, and cleared when it has the state or no longer wants it.
    is_wanted: AtomicBool,
    /// The engine's state is in doubt.
    is_barred: AtomicBool,
    /// The lender never waits for this lock.
    engine: Mutex<Option<Box<Engine>>>,
}

/// The engine's agent.
pub(super) struct Lender {
    /// `None` while it is lent.
    engine: Option<Box<Engine>>,
    loan: Arc<Loan>,
    switch: Switch,
}

/// The snapshotter's agent. It may block, so it needs a thread of its own.
pub struct Borrower {
    snapshotter: Snapshotter,
    status: Arc<EngineStatus>,
    node: Arc<Shared>,
    loan: Arc<Loan>,
    switch: Switch,
}

/// Ends the snapshots of a [`Borrower`] from another thread.
pub(super) struct Bar(Arc<Loan>);

impl Bar {
    /// No further state is copied from the engine.
    pub(super) fn set(&self) {
        self.0.is_barred.store(true, Ordering::Relaxed);
    }
}

/// The two agents of a node whose front is behind `switch`.
pub(super) fn lend(
    engine: Engine,
    snapshotter: Snapshotter,
    (switch, node): (&Switch, Arc<Shared>),
) -> (Lender, Borrower) {
    let (loan, status) = (Arc::<Loan>::default(), engine.status());
    let lender =
        Lender { engine: Some(Box::new(engine)), loan: loan.clone(), switch: switch.clone() };
    (lender, Borrower { snapshotter, status, node, loan, switch: switch.clone() })
}

impl Agent for Lender {
    fn name(&self) -> &'static str {
        "engine"
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        if self.engine.is_none()
            && !self.loan.is_wanted.load(Ordering::Acquire)
            && let Ok(mut lent) = self.loan.engine.try_lock()
        {
            self.engine = lent.take();
        }
        self.engine.as_mut().map_or(0, |engine| engine.duty_cycle(now))
    }

    fn housekeeping(&mut self, now: Nanos) {
        let Some(engine) = &mut self.engine else { return };
        engine.housekeeping(now);
        if self.loan.is_wanted.load(Ordering::Acquire)
            && !self.switch.is_on()
            && engine.has_written_all()
            && let Ok(mut lent) = self.loan.engine.try_lock()
        {
            *lent = self.engine.take();
        }
    }
}

impl Borrower {
    pub(super) fn bar(&self) -> Bar {
        Bar(self.loan.clone())
    }

    #[cfg(test)]
    pub(super) fn has_asked(&self) -> bool {
        self.loan.is_wanted.load(Ordering::Acquire)
    }
}

impl Agent for Borrower {
    fn name(&self) -> &'static str {
        "snapshotter"
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        let Borrower { snapshotter, status, node, loan, switch } = self;
        if switch.is_on() {
            snapshotter.defer(status.applied());
        }
        // A start takes the day's last command from its last snapshot, and the engine goes on behind that command.
        let is_due = !switch.is_on()
            && !status.day_ended()
            && !loan.is_barred.load(Ordering::Relaxed)
            && snapshotter.is_due(status.applied(), now)
            && (loan.is_wanted.load(Ordering::Acquire) || {
                let report = node.report();
                has_turn(report.id, report.group.voters, status.time())
            });
        if !is_due {
            loan.is_wanted.store(false, Ordering::Release);
        } else if loan.is_wanted.swap(true, Ordering::AcqRel) {
            let lent = loan.engine.lock().unwrap_or_else(PoisonError::into_inner);
            let is_lent = lent.is_some();
            if let Some(engine) = lent.as_ref().filter(|engine| !engine.exchange().day_ended()) {
                snapshotter.take(engine.exchange(), status.applied());
            }
            drop(lent);
            loan.is_wanted.store(!is_lent, Ordering::Release);
            // It must not block in a step while the engine may stand.
            return 0;
        }
        if is_due { 0 } else { snapshotter.step(now) }
    }

    /// The engine stands from the moment in which it is lent, and that wakes nobody.
    fn is_held_up(&self) -> bool {
        self.loan.is_wanted.load(Ordering::Relaxed)
    }
}
