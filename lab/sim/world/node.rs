//! What a machine has as the node of a cluster: a process that first joins, a clock that differs from the others', and an end that
//! the cluster's cast learns of.

use super::Machine;
use super::clock::ProcessClock;
use super::exchange::{Death, Exchange};
use super::start::is_of_storage;
use crate::plan::ClusterPlan;
use crate::{Dice, Happening};
use rialto_base::clock::Clock;
use rialto_base::limits::{Limit, Limits};
use rialto_base::types::Nanos;
use rialto_base::types::units::MS;
use rialto_control::config::{Config, MemberConfig};
use rialto_net::AnyPort;
use rialto_node::StartError;
use rialto_node::cluster::home::Force;
use rialto_node::cluster::{self, Notice, Report, Shared, Stop, Tuning};
use rialto_node::topology::{Joined, Joining};
use rialto_store::StoreError;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex};

/// How the process of a node has ended.
pub(super) enum End {
    Crashed,
    /// In good order: it was stopped, its day is over, or its next process continues.
    Left,
    /// The node refuses to continue.
    Refuses(Stop),
    /// Its start has refused a request of `force` with this text, and has removed the request.
    RefusesForce(String),
}

/// The node's part of a [`Machine`].
pub(super) struct Node {
    pub id: u8,
    pub addresses: MemberConfig,
    tuning: Tuning,
    dice: Dice,
    skew_ns: u64,
    /// By how much the host's clock is wrong beyond that.
    pub clock_error_ns: i64,
    /// It may become the only voter, which cannot know that it starts with a wrong clock.
    may_be_alone: bool,
    clock: ProcessClock,
    /// The process while it has no day, and until when that stands still.
    pub joining: Option<Box<Joining>>,
    pub frozen_until: u64,
    /// The cast takes it.
    pub end: Option<End>,
    /// What the watcher of its last process has to send.
    notice: Arc<Mutex<Option<Notice>>>,
}

impl Node {
    pub(super) fn new(
        plan: &ClusterPlan,
        limits: &Limits,
        config: &Config,
        mut dice: Dice,
    ) -> Node {
        let cluster = config.cluster.as_ref().expect("the plan has one");
        Node {
            id: cluster.node,
            addresses: *cluster.own(),
            tuning: Tuning {
                ring_slots: limits.get(Limit::RaftSlots) as u32,
                same_timeouts: plan.same_timeouts,
            },
            skew_ns: dice.below(plan.skew_ns),
            dice,
            clock_error_ns: 0,
            may_be_alone: plan.voters == 1 || plan.changes_voters,
            clock: ProcessClock::new(0, 0),
            joining: None,
            frozen_until: 0,
            end: None,
            notice: Arc::default(),
        }
    }

    /// Moves the clocks of the process to the true time `now`, and returns its own time.
    pub(super) fn set_clocks(&self, now: u64) -> Nanos {
        self.clock.set(now + self.skew_ns);
        self.clock.set_wall_error(self.clock_error_ns);
        self.clock.now()
    }

    /// The day is assembled at the time `ready`. A real start takes longer, and Raft does not run meanwhile.
    pub(super) fn begin_day(&mut self, exchange: &mut Exchange, ready: u64) {
        self.clock = self.clock.clone().ahead_by(exchange.facts.clock_ahead_ns);
        exchange.clock = self.clock.clone();
        exchange.freeze(None, ready + self.dice.magnitude(MS, 200 * MS));
    }

    /// The notice that its watcher has.
    pub(super) fn notice(&self) -> Option<Notice> {
        *self.notice.lock().expect("nothing panics with it")
    }

    /// The same for a process that has ended. Its watcher ends too.
    pub(super) fn take_notice(&mut self) -> Option<Notice> {
        self.notice.lock().expect("nothing panics with it").take()
    }

    /// The process is dead.
    pub(super) fn die(&mut self) {
        (self.joining, self.end) = (None, Some(End::Crashed));
    }

    /// The process, whose agents had `shared`, has ended in good order.
    pub(super) fn leave(&mut self, shared: &Shared) {
        let fault = shared.stop().filter(|why| why.is_fault());
        self.end = Some(fault.cloned().map_or(End::Left, End::Refuses));
    }
}

impl Machine<'_> {
    /// Its part as a node. Panics for a machine alone.
    pub(super) fn as_node(&mut self) -> &mut Node {
        self.node.as_mut().expect("only the cast of a cluster asks")
    }

    /// What the agents of a node's process share, while there is one.
    pub(super) fn shared(&self) -> Option<&Arc<Shared>> {
        match &self.exchange {
            Some(exchange) => exchange.shared.as_ref(),
            None => Some(self.node.as_ref()?.joining.as_ref()?.shared()),
        }
    }

    /// What a node's process says of itself, some 20 ms ago.
    pub(super) fn report(&self) -> Option<Report> {
        self.shared().map(|shared| shared.report()).filter(|report| report.id != 0)
    }

    /// Runs a step of the process before it has a day. `None`: the process has died in it.
    fn guarded<T>(&mut self, step: impl FnOnce(&mut Self) -> T) -> Option<T> {
        let death = match catch_unwind(AssertUnwindSafe(|| step(self))) {
            Ok(result) => return Some(result),
            Err(payload) => Death::of(payload),
        };
        match death {
            Death::Simulated => self.counts.crashes_in_recovery += 1,
            Death::Panic(text) => {
                self.violate("an agent panicked", format!("while joining: {text}"))
            }
        }
        self.die(MS, Happening::Crashed);
        None
    }

    /// Starts the process of a node.
    pub(super) fn join(&mut self) {
        let (now, network) = (self.now, self.network.clone());
        let node = self.as_node();
        node.clock_error_ns *= i64::from(!node.may_be_alone);
        let clock = ProcessClock::new(now, node.skew_ns.cast_signed());
        clock.set_wall_error(node.clock_error_ns);
        node.clock = clock.anchored(clock.wall());
        let port = |at| AnyPort::Memory(network.bind(at).expect("the process before has gone"));
        let ports =
            cluster::Ports { raft: port(node.addresses.raft), peer: port(node.addresses.peer) };
        let (clock, tuning) = (node.clock.clone(), node.tuning);
        let has_force = |machine: &Self| Force::waits(machine.host.outside(), &machine.config.data);
        let had_force = has_force(self);
        let opened = self.guarded(|machine| {
            let files = (machine.host.storage(), &*machine.host.hot());
            Joining::open(&machine.config, clock, files, ports, tuning)
        });
        self.stall_joining();
        match opened {
            Some(Ok(joining)) => self.as_node().joining = Some(Box::new(joining)),
            // Only the cast knows whether the node had a reason.
            Some(Err(error @ StartError::Store(StoreError::NotALog { .. })))
                if had_force && !has_force(self) =>
            {
                self.host.kill();
                self.note(|_| format!("start refused: {error}"));
                self.start_at = now + 100 * MS;
                self.as_node().end = Some(End::RefusesForce(error.to_string()));
            }
            Some(Err(error)) => {
                self.host.kill();
                self.refused(error);
            }
            None => {}
        }
    }

    /// The process has waited for a slow disk.
    fn stall_joining(&mut self) {
        // As for a thread: the syncs that would begin after the fault's end take no time.
        let until = (self.now + self.host.take_stall_ns())
            .min(self.wake().saturating_add(self.host.sync_ns));
        let node = self.as_node();
        node.frozen_until = node.frozen_until.max(until);
    }

    /// One cycle of a node without a day. Returns how much it did.
    pub(super) fn step_joining(&mut self) -> u64 {
        let Some(node) = self.node.as_ref().filter(|node| node.frozen_until <= self.now) else {
            return 0;
        };
        node.set_clocks(self.now);
        let stepped = self.guarded(|Machine { node, config, .. }| {
            let Node { joining, clock, .. } = node.as_mut()?;
            Some(joining.as_mut()?.step(config, clock))
        });
        self.stall_joining();
        match stepped.flatten() {
            Some(Ok(Joined::NotYet(work))) => work as u64,
            Some(Ok(Joined::Ready)) => {
                // The timekeeper may write its file, so the process can die here too.
                let read =
                    |machine: &mut Self| Some(machine.as_node().joining.as_ref()?.keeper.read());
                let Some(reading) = self.guarded(read).flatten() else { return 0 };
                let node = self.as_node();
                let mut joining = *node.joining.take().expect("it has just taken a step");
                let kept = node.notice.clone();
                joining.set_watcher(Box::new(move |notice| {
                    *kept.lock().expect("nothing panics with it") = notice.copied();
                }));
                node.clock = node.clock.anchored(reading.time);
                let clock = node.clock.clone();
                self.open_day(clock.clone(), clock.now(), Some(joining));
                1
            }
            // A later step tries again.
            Some(Err(error)) if self.host.is_troubled() && is_of_storage(&error) => 0,
            Some(Err(error)) => {
                self.violate("a node cannot begin its day", error.to_string());
                0
            }
            Some(Ok(Joined::Waits { .. })) | None => 0,
        }
    }

    /// Ends a process without a day that cannot continue.
    pub(super) fn supervise_joining(&mut self) {
        let Some(shared) = self.shared().cloned() else { return };
        if self.guarded(|_| shared.must_leave()) == Some(true) {
            self.stop_joining(MS);
        }
    }

    /// Ends a process without a day in good order.
    pub(super) fn stop_joining(&mut self, down_ns: u64) {
        let Some(shared) = self.shared().cloned() else { return };
        self.as_node().joining = None;
        // If the disk refuses it, a reboot counts as a loss of memory.
        if self.guarded(|_| shared.save()).is_some() {
            self.host.take_stall_ns();
            self.host.kill();
            self.start_at = self.now + down_ns;
            self.as_node().leave(&shared);
        }
    }
}
