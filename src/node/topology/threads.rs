//! The threads of a venue that starts. All wait at one gate until the start has succeeded.
//!
//! Consumes the agents of an [`Assembly`]; produces their handles. Must not know what an agent does.

use super::budgets::budget_ns;
use super::capture::Recorder;
use super::cards::{At, CardDuties};
use super::place::thread_name;
use super::resting::Resting;
use super::waiting::{
    COLD_PARK_NS, LONG_PARK_NS, PATIENT, Waiting, archive_commits, idle_preparer_park_ns,
};
use super::{Assembly, ClusterParts};
use crate::StartError;
use crate::cluster::Shared;
use crate::day::identities::Carrier;
use rialto_base::agent::{
    Agent, Bell, Gate, Runner, RunnerHandle, RunnerOptions, Scheduling, Wakeup,
};
use rialto_base::clock::{Clock, SystemClock};
use rialto_control::admin::{Service, Summary};
use rialto_control::config::{AgentName, Config, ThreadConfig};
use rialto_host::aside::give_way;
use rialto_net::capture::{CycleStart, Writer};
use rialto_net::{Port, UdpPort};
use rialto_replay::chain::SharedSealer;
use rialto_store::{LogIndex, Packer};
use std::os::fd::RawFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

type Agents = Vec<Box<dyn Agent + Send>>;

/// A start that fails drops this, and that lets the threads through to their end. Asleep for ever, they would hold the day's files.
pub(super) struct Threads {
    clock: SystemClock,
    /// Of the threads beside the order path.
    scheduling: Scheduling,
    handles: Vec<RunnerHandle>,
    recorder: Option<Recorder>,
    /// The sequencer's thread wakes when this is readable.
    raft_fd: Option<RawFd>,
    stop: Arc<AtomicBool>,
    gate: Arc<Gate>,
}

/// Threads that have passed the gate.
pub(super) struct Running {
    pub(super) handles: Vec<RunnerHandle>,
    pub(super) recorder: Option<Recorder>,
    pub(super) stop: Arc<AtomicBool>,
}

impl Threads {
    pub(super) fn new(clock: SystemClock, scheduling: Scheduling) -> Threads {
        Threads {
            clock,
            scheduling,
            handles: Vec::new(),
            recorder: None,
            raft_fd: None,
            stop: Arc::default(),
            gate: Arc::default(),
        }
    }

    /// For a thread beside the order path.
    fn cold(&self) -> RunnerOptions {
        RunnerOptions {
            gate: Some(self.gate.clone()),
            scheduling: self.scheduling,
            idle: PATIENT,
            park_ns_max: COLD_PARK_NS,
            ..RunnerOptions::new(self.clock, self.stop.clone())
        }
    }

    /// For one that seldom has work.
    fn rare(&self) -> RunnerOptions {
        RunnerOptions { park_ns_max: LONG_PARK_NS, ..self.cold() }
    }

    fn spawn(
        &mut self,
        name: &str,
        agents: Agents,
        options: RunnerOptions,
    ) -> Result<(), StartError> {
        let handle = Runner::new(name, agents, options).with_budgets(budget_ns).start();
        let failed = |cause| StartError::Host { what: "cannot start a thread", cause };
        self.handles.push(handle.map_err(failed)?);
        Ok(())
    }

    /// It has a thread of its own: a slow fdatasync of the archiver must not delay the segment that the order path writes next.
    pub(super) fn start_preparer(&mut self, assembly: &mut Assembly) -> Result<(), StartError> {
        let Some(mut preparer) = assembly.preparer.take() else { return Ok(()) };
        assembly.counters.push(preparer.counters());
        // A new page costs a page fault, so those that the logs need first are made before anybody trades.
        while preparer.duty_cycle(self.clock.now()) > 0 {}
        let segment_bytes = assembly.day.log(LogIndex::Event).options().segment_bytes;
        let options =
            RunnerOptions { idle_park_ns_max: idle_preparer_park_ns(segment_bytes), ..self.cold() };
        self.spawn("rialto-preparer", vec![Box::new(preparer.with_rests())], options)
    }

    /// Those that make the day's other files. Returns the sealer, which the day's end needs.
    pub(super) fn start_file_writers(
        &mut self,
        config: &Config,
        assembly: &mut Assembly,
    ) -> Result<Option<SharedSealer>, StartError> {
        let sealer = assembly.sealer.take().map(|sealer| SharedSealer::new(sealer, give_way));
        if let Some(sealer) = &sealer {
            self.spawn("rialto-sealer", vec![Box::new(sealer.clone())], self.rare())?;
        }
        if let Some(marker) = assembly.marker.take() {
            self.spawn("rialto-marker", vec![Box::new(marker)], self.rare())?;
        }
        if let Some(snapshotter) = assembly.snapshotter.take() {
            // Not at a low priority: a node that is elected waits until its engine is back.
            self.spawn("rialto-snapshot", vec![Box::new(snapshotter)], self.rare())?;
        }
        if assembly.genesis.trading.lasting.orders_max > 0 {
            let carrier = Carrier::new(&assembly.day, give_way);
            self.spawn("rialto-carrier", vec![Box::new(carrier)], self.rare())?;
        }
        if config.pack {
            let packer = Packer::new(&assembly.day, give_way);
            assembly.counters.push(packer.counters());
            self.spawn("rialto-packer", vec![Box::new(packer)], self.rare())?;
        }
        Ok(sealer)
    }

    /// Returns what the node's supervisor sees of the cluster.
    pub(super) fn start_peer(&mut self, parts: ClusterParts) -> Result<Arc<Shared>, StartError> {
        let ClusterParts { peer, shared, raft_fd } = parts;
        self.raft_fd = raft_fd;
        let bell = Bell::new()
            .map_err(|cause| StartError::Host { what: "cannot make an eventfd", cause })?;
        shared.set_peer_bell(bell.clone());
        let (park_fds, wakeup) = (Vec::from_iter(peer.poll_fd()), Wakeup { bell, is_urgent: true });
        let options = RunnerOptions { park_fds, wakeup: Some(wakeup), ..self.cold() };
        self.spawn("rialto-peer", vec![Box::new(peer)], options)?;
        Ok(shared)
    }

    /// `wakes`: the threads that its acts go to.
    pub(super) fn start_admin(
        &mut self,
        service: Service,
        port: UdpPort,
        wakes: Vec<Bell>,
    ) -> Result<Summary, StartError> {
        let options =
            RunnerOptions { park_fds: Vec::from_iter(port.poll_fd()), wakes, ..self.rare() };
        let server = service.at(port);
        let summary = server.summary();
        self.spawn("rialto-admin", vec![Box::new(server)], options)?;
        Ok(summary)
    }

    /// The writer of the packet capture, and the cards' duties that are off the order path.
    pub(super) fn start_network(
        &mut self,
        capture: Option<Writer>,
        duties: &mut CardDuties,
        assembly: &mut Assembly,
    ) -> Result<(), StartError> {
        self.recorder = capture.map(|writer| Recorder::start(writer, self.cold())).transpose()?;
        if let Some(recorder) = &self.recorder {
            assembly.counters.push(recorder.counters.clone());
        }
        if !duties.errands.is_empty() {
            let park_fds = std::mem::take(&mut duties.park_fds);
            let options = RunnerOptions { park_fds, ..self.cold() };
            self.spawn("rialto-nic", std::mem::take(&mut duties.errands), options)?;
            assembly.counters.append(&mut duties.counters);
        }
        Ok(())
    }

    /// One thread of the configuration, with the cards' duties that belong beside its agents. Start the peer and the network first.
    pub(super) fn start_configured(
        &mut self,
        config: &Config,
        thread: &ThreadConfig,
        (scheduling, waiting): (Scheduling, Waiting),
        duties: &mut CardDuties,
        assembly: &mut Assembly,
    ) -> Result<(), StartError> {
        let mut options = RunnerOptions {
            core: thread.cpu,
            idle: waiting.idle,
            park_ns_max: waiting.park_ns,
            idle_park_ns_max: waiting.idle_park_ns,
            wakeup: waiting.wakeup,
            wakes: waiting.wakes,
            cycle_budget_ns: thread.cycle_budget_ns,
            scheduling,
            stages: config.observe.stages,
            ..self.cold()
        };
        if waiting.wakes_services {
            options.wakes_later = Some(Arc::new(assembly.day.control().waker()));
        }
        let mut placed = Agents::new();
        if self.recorder.is_some() {
            placed.push(Box::new(CycleStart));
        }
        let has_sequencer = thread.agents.contains(&AgentName::Sequencer);
        options.park_fds.extend(self.raft_fd.filter(|_| has_sequencer));
        placed.extend(duties.take(At::Start, &thread.agents));
        for found in assembly.take(&thread.agents) {
            options.park_fds.extend(found.poll_fd);
            // Where nobody waits for the archive, it works in pieces, and rests between them.
            let rests = found.name == AgentName::Archiver && !archive_commits(config);
            placed.push(if rests { Box::new(Resting::new(found.agent)) } else { found.agent });
            placed.extend(duties.take(At::After, &[found.name]));
        }
        placed.extend(duties.take(At::End, &thread.agents));
        self.spawn(&thread_name(thread), placed, options)
    }

    /// Opens the gate.
    pub(super) fn release(mut self) -> Running {
        self.gate.open();
        let handles = std::mem::take(&mut self.handles);
        Running { handles, recorder: self.recorder.take(), stop: self.stop.clone() }
    }
}

impl Drop for Threads {
    fn drop(&mut self) {
        if self.handles.is_empty() && self.recorder.is_none() {
            return;
        }
        self.stop.store(true, Ordering::Release);
        self.gate.open();
        // What made the start fail is the error to tell.
        rialto_base::agent::join_all(std::mem::take(&mut self.handles)).ok();
        if let Some(recorder) = self.recorder.take() {
            recorder.end();
        }
    }
}
