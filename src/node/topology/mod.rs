//! Topology: a checked configuration -> agents, links, threads, in flow order. The only place where
//! agents meet.
//!
//! Consumes [`Config`]; produces a running [`Venue`]. Everything that can fail fails here, before
//! the first thread spins: addresses, logs, recovery, Genesis. [`assemble()`] does the same without
//! threads, and takes everything from outside through [`Surroundings`]. It puts a venue's two parts
//! together: the node works on every machine at all times, the front where clients are served.

mod admin;
mod assemble;
mod budgets;
mod capture;
mod cards;
mod front;
mod groups;
mod host;
mod join;
mod lines;
mod loan;
mod memory;
mod notes;
mod options;
mod place;
mod resting;
mod switch;
#[cfg(test)]
mod tests;
mod threads;
mod waiting;
mod way;

pub use assemble::{
    Assembly, ClusterParts, Facts, PlacedAgent, Ports, Surroundings, assemble, assemble_as_run,
};
pub use budgets::{BUDGETS_US, budget_ns};
pub use cards::CARD_COUNTERS;
pub use host::{hot_place, hot_tier};
pub use join::{Joined, Joining};
pub use notes::{host_notes, missing_address};
pub use way::gateway_buffer_bytes;

/// The two parts of a venue, for whoever puts them together otherwise than [`assemble()`] does: backtests and tests.
pub use {
    assemble::assemble_behind,
    front::{Front, FrontOptions, FrontPorts},
    options::schedule,
    switch::Switch,
};

use crate::StartError;
use crate::cluster::Shared;
use crate::day::{self, Ending, Supervisor};
use capture::Recorder;
use cards::CardDuties;
use groups::{GroupClaim, Listening};
use ipnet::Ipv4Net;
use lines::Lines;
use place::Placement;
use rialto_base::agent::{AgentPanic, RunnerHandle, usable_cores};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::counters::{CounterSet, Distribution};
use rialto_base::types::Nanos;
use rialto_control::config::{ClusterConfig, Config, Idle, LockMemory, SandboxPolicy};
use rialto_host::configure::BeforeAttach;
use rialto_host::memory_node::NearMemory;
use rialto_host::realtime::{Locked, isolated, lock_memory};
use rialto_host::sandbox::Sandbox;
use rialto_host::{Live, doctor};
use rialto_net::capture::CaptureCounters;
use rialto_net::xdp::Path;
use rialto_path::board::EngineStatus;
use rialto_path::gateway::Refusals;
use rialto_path::publisher::Released;
use rialto_replay::chain::SharedSealer;
use rialto_store::{Control, Day, FileStorage, give_back_unwritten};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use threads::{Running, Threads};
use waiting::Waiting;

/// A running venue.
pub struct Venue {
    runners: Vec<RunnerHandle>,
    stop: Arc<AtomicBool>,
    day: Day,
    /// What the start found.
    pub facts: Facts,
    /// Where the engine stands.
    pub status: Arc<EngineStatus>,
    /// Where the sessions stand.
    pub board: Arc<rialto_path::board::SessionBoard>,
    /// Datagram arrived -> report handed to the socket.
    pub inside: Arc<Distribution>,
    /// Datagram arrived -> ingress takes it.
    pub queue_wait: Arc<Distribution>,
    /// Counters of the agents.
    pub counters: Vec<Arc<dyn CounterSet>>,
    /// How far the feed has left.
    pub released: Released,
    /// Where the end of the day stands.
    pub ending: Ending,
    /// Logins that were refused.
    pub refusals: Arc<Refusals>,
    /// Repair by address, since the start.
    pub repairs: Arc<rialto_path::retransmitter::Uses>,
    /// Who may have the feed. At first it has only what the configuration names.
    pub subscribers: rialto_path::retransmitter::Subscribers,
    /// The subnets of the interfaces that send the feed, each as an address and the length of its prefix.
    pub feed_subnets: Vec<Ipv4Net>,
    /// The way that datagrams take.
    pub path: Path,
    /// The way that Raft's datagrams take, on a node of a cluster.
    pub raft_path: Option<Path>,
    /// Better ways that were tried, and why each was refused.
    pub path_refusals: Vec<String>,
    /// Whether the memory for packets is on huge pages. `None`: ordinary sockets, which have none.
    pub packets_on_huge_pages: Option<bool>,
    /// What this host does not give the threads that the configuration asks for, a sentence each.
    pub host_notes: Vec<String>,
    /// Memory that stays in memory.
    pub memory_locked: Locked,
    /// On a node of a cluster.
    pub cluster: Option<Arc<Shared>>,
    /// With an admin port.
    pub admin: Option<rialto_control::admin::Summary>,
    lines: Lines,
    recorder: Option<Recorder>,
    sealer: Option<SharedSealer>,
    snapshots_bar: Option<loan::Bar>,
    /// No other venue of this host can have the feed's groups.
    _groups: GroupClaim,
    /// For the first second, where the start did not wait so long.
    listening: Mutex<Option<Listening>>,
    clock: SystemClock,
    /// What the process decides beside the agents.
    pub supervisor: Supervisor,
}

/// Makes sure that no other venue has the feed's groups, and listens for one on another host. `members`: of a node that has joined.
fn claim_groups(
    config: &Config,
    members: Option<&ClusterConfig>,
) -> Result<(GroupClaim, Option<Listening>), StartError> {
    let goes_on = day::goes_on(config);
    let groups = match GroupClaim::new(&config.feed, members.map(|cluster| cluster.node)) {
        Ok(claim) => claim,
        // The same venue started twice is told by its port. A day that members trade on goes on.
        Err(taken) => match host::port_in_use(config) {
            Some(in_use) => return Err(in_use),
            None if !goes_on => return Err(taken),
            None => {
                tracing::error!("{taken}");
                GroupClaim::default()
            }
        },
    };
    let mut listening = Listening::begin(config);
    if let Some(listening) = &mut listening
        && !goes_on
    {
        listening.wait()?;
    }
    Ok((groups, listening))
}

/// Locks the process' memory as the configuration wishes; what could not be is a note, or no start.
fn lock(config: &Config, notes: &mut Vec<String>) -> Result<Locked, StartError> {
    let spins = config.threads.iter().any(|thread| thread.idle == Idle::Spin);
    match config.host.lock_memory {
        LockMemory::Off => Ok(Locked::Nothing),
        LockMemory::Auto if !spins => Ok(Locked::Nothing),
        wish => match lock_memory() {
            Ok(locked) => Ok(locked),
            Err(cause) if wish == LockMemory::On => {
                let what =
                    "[host] lock_memory = \"on\" (needs CAP_IPC_LOCK or LimitMEMLOCK=infinity)";
                Err(StartError::Host { what, cause })
            }
            Err(error) => {
                notes.push(format!(
                    "memory is not locked: {error}. This needs CAP_IPC_LOCK or \
                     LimitMEMLOCK=infinity"
                ));
                Ok(Locked::Nothing)
            }
        },
    }
}

impl Venue {
    /// A shadow has found a difference, so the engine's state must not replace the snapshots that it has checked.
    pub(crate) fn bar_snapshots(&self) {
        self.snapshots_bar.iter().for_each(loan::Bar::set);
    }

    /// Starts everything; returns when the venue serves.
    pub fn start(config: &Config, clock: SystemClock) -> Result<Venue, StartError> {
        Venue::start_in(config, clock, &mut Sandbox::new(SandboxPolicy::Off, Vec::new()))
    }

    /// As [`Venue::start`]; then the process is inside `sandbox` and can start no further venue. A start that is
    /// refused gives back the memory that it took.
    pub fn start_in(
        config: &Config,
        clock: SystemClock,
        sandbox: &mut Sandbox,
    ) -> Result<Venue, StartError> {
        Venue::start_joined(config, clock, sandbox, &mut Vec::new(), None)
    }

    /// As [`Venue::start_in`], without a reset of the cards whose XDP programs `kept` holds from an earlier start: see
    /// [`af_xdp::open_keeping`].
    /// `joined`: the node of a cluster that has an open day; it serves when it leads.
    pub fn start_joined(
        config: &Config,
        clock: SystemClock,
        sandbox: &mut Sandbox,
        kept: &mut Vec<af_xdp::Link>,
        joined: Option<Joining>,
    ) -> Result<Venue, StartError> {
        Venue::open(config, clock, sandbox, kept, joined).inspect_err(|_| {
            // Another process may have the data directory: then there is nothing to give back.
            let _ = give_back_unwritten(&FileStorage, &config.data);
        })
    }

    fn open(
        config: &Config,
        clock: SystemClock,
        sandbox: &mut Sandbox,
        kept: &mut Vec<af_xdp::Link>,
        joined: Option<Joining>,
    ) -> Result<Venue, StartError> {
        let members = config.cluster.as_ref().filter(|_| joined.is_some());
        let (groups, mut listening) = claim_groups(config, members)?;
        // Before the day is opened, so that a start that fails here leaves nothing behind.
        let admin_port =
            admin::bind(config).map_err(|error| host::port_in_use(config).unwrap_or(error))?;
        let feed_subnets = host::feed_subnets(config);
        let capture = capture::capture(config);
        // This thread makes the tables, frames and rings, on whatever CPU it has.
        let near = NearMemory::prefer(config);
        let cards = way::may_bypass(config).then(|| BeforeAttach::here(config));
        let (mut assembly, way) =
            host::assemble_here(config, clock, capture.as_ref(), kept, joined)?;
        // The disk has the day's Genesis, and nobody is served yet. The sandbox would refuse this file.
        day::last_day::note_start(config, &FileStorage);
        let restored = cards.map(BeforeAttach::restore);
        if let Some(listening) = &mut listening {
            listening.set_own(way.senders);
            members.into_iter().for_each(|cluster| listening.set_members(cluster));
        }
        let clock = clock.ahead_by(assembly.facts.clock_ahead_ns);
        // Behind the assembly: each of its ports has its lanes by now.
        let packets_on_huge_pages = way.cards.iter().map(|card| card.nic.on_huge_pages()).min();
        let mut duties = CardDuties::start(way.cards).map_err(|cause| StartError::Host {
            what: "cannot start AF_XDP",
            cause: std::io::Error::other(cause),
        })?;
        let lines = Lines::watch(way.lines, &duties.nics, assembly.feed_status.clone())?;
        let writer = capture::writer(config, capture)?;
        let usable = usable_cores(config.threads.iter().filter_map(|thread| thread.cpu));
        let mut placement = Placement::of(config, &usable, &isolated(&Live::host()));
        let waiting = Waiting::of(config, &placement.sleeps)
            .map_err(|cause| StartError::Host { what: "cannot make an eventfd", cause })?;
        let memory_locked = lock(config, &mut placement.notes)?;
        placement.notes.extend(near.refusal());
        placement.notes.extend(restored.into_iter().flatten());
        placement.notes.extend(doctor::placement_faults(config));
        let raised = placement.raise();
        // Threads inherit what their maker has given up.
        let hot = assembly.day.hot_dir();
        let mut dirs = vec![config.data.as_path(), hot.parent().unwrap_or(hot)];
        dirs.extend(config.capture.as_ref().map(|capture| capture.directory.as_path()));
        sandbox.before_threads(&dirs)?;
        let mut threads = Threads::new(clock, raised.own);
        threads.start_preparer(&mut assembly)?;
        // The preparer keeps the policy, as it makes the pages of the logs. Page cache and buffers of the others stay where they run.
        let near_node = near.node();
        drop(near);
        let snapshots_bar = assembly.snapshotter.as_ref().map(loan::Borrower::bar);
        let sealer = threads.start_file_writers(config, &mut assembly)?;
        let cluster = assembly.cluster.take().map(|parts| threads.start_peer(parts)).transpose()?;
        let admin = assembly.admin.take().zip(admin_port);
        let wakes = Waiting::of_order_path(&waiting);
        let admin =
            admin.map(|(service, port)| threads.start_admin(service, port, wakes)).transpose()?;
        threads.start_network(writer, &mut duties, &mut assembly)?;
        let manners = placement.scheduling.iter().copied().zip(waiting);
        for (thread, manner) in config.threads.iter().zip(manners) {
            // With locked memory this thread makes the pages of the new one's stack.
            let _near = thread.cpu.and(near_node).map(NearMemory::on);
            threads.start_configured(config, thread, manner, &mut duties, &mut assembly)?;
        }
        // This thread comes down first: soon somebody spins before everybody else, and the filter
        // lets nobody change his class.
        drop(raised);
        sandbox.after_threads()?;
        let Running { handles: runners, recorder, stop } = threads.release();
        Ok(Venue {
            runners,
            stop,
            snapshots_bar,
            day: assembly.day,
            facts: assembly.facts,
            status: assembly.status,
            inside: assembly.inside,
            queue_wait: assembly.queue_wait,
            counters: assembly.counters,
            released: assembly.released,
            ending: assembly.ending,
            board: assembly.board,
            refusals: assembly.refusals,
            repairs: assembly.repairs,
            subscribers: assembly.subscribers,
            feed_subnets,
            path: way.path,
            raft_path: cluster.as_ref().map(|_| way.raft),
            path_refusals: way.why,
            packets_on_huge_pages,
            host_notes: placement.notes,
            memory_locked,
            cluster,
            admin,
            lines,
            recorder,
            sealer,
            _groups: groups,
            listening: Mutex::new(listening),
            clock,
            supervisor: assembly.supervisor,
        })
    }

    /// The venue's own clock. Its day goes by it: times in the logs, on the feed and in [`Facts`].
    pub fn clock(&self) -> SystemClock {
        self.clock
    }

    /// Looks whether somebody has set the host's wall clock; call it now and then. Market hours follow it when it is
    /// trusted. Returns how far it is ahead of [`Venue::clock`], ns, when that has changed by a second or more.
    pub fn follow_wall_clock(&self) -> Option<i64> {
        self.supervisor.follow_clock(&self.clock)
    }

    /// False once any thread has ended.
    pub fn is_running(&self) -> bool {
        !self.stop.load(Ordering::Acquire) && self.runners.iter().all(|r| !r.is_finished())
    }

    /// Another venue that sends to the feed's groups, heard in the first second after a start that did not wait
    /// for it: what [`StartError::GroupTaken`] says.
    pub fn other_venue(&self) -> Option<StartError> {
        let mut listening = self.listening.lock().unwrap_or_else(PoisonError::into_inner);
        let found = listening.as_mut()?.look().err();
        if found.is_some() || listening.as_ref().is_some_and(Listening::is_over) {
            *listening = None;
        }
        found
    }

    /// How the feed's lines are now, as in `status.json`. Some system calls.
    pub fn lines(&self) -> BTreeMap<String, rialto_control::status::Line> {
        self.lines.status()
    }

    /// Threads, for their counters.
    pub fn runners(&self) -> &[RunnerHandle] {
        &self.runners
    }

    /// Counters of the capture, if there is one.
    pub fn capture(&self) -> Option<Arc<CaptureCounters>> {
        self.recorder.as_ref().map(|recorder| recorder.counters.clone())
    }

    /// False when somebody has removed the hot tier's files: [`Venue::stop`] archives everything, and the next
    /// start has it. One system call.
    pub fn has_hot_tier(&self) -> bool {
        self.day.has_hot_dir()
    }

    /// The control page: marks of both logs.
    pub fn control(&self) -> &Arc<Control> {
        self.day.control()
    }

    /// False once the day is over, told and was served for `linger_ns`: [`Ending::is_served`]. Then
    /// [`Venue::end`].
    pub fn is_served(&self, linger_ns: u64, now: Nanos) -> bool {
        self.ending.is_served(self.facts.ready, linger_ns, now)
    }

    /// Goes silent: ends the threads; no message says so. Err: one had panicked. Afterwards the
    /// archive has everything, as far as the disk takes it; false when it has not.
    pub fn stop(self) -> Result<bool, AgentPanic> {
        self.close(false)
    }

    /// As [`Venue::stop`], and a day that is over is noted as ended, so that the next one can begin.
    pub fn end(self) -> Result<bool, AgentPanic> {
        self.close(true)
    }

    fn close(self, end: bool) -> Result<bool, AgentPanic> {
        self.stop.store(true, Ordering::Release);
        let joined = rialto_base::agent::join_all(self.runners);
        if let Some(recorder) = self.recorder {
            recorder.end();
        }
        joined?;
        let sealer = self.sealer.and_then(SharedSealer::take);
        match self.supervisor.close(self.day, end.then_some(&*self.status), sealer) {
            Ok(true) => return Ok(true),
            Ok(false) => {
                tracing::warn!("the archive is incomplete: some records are only in the hot tier")
            }
            Err(error) => tracing::warn!(
                "the archive is incomplete: some records are only in the hot tier: {error}"
            ),
        }
        Ok(false)
    }
}
