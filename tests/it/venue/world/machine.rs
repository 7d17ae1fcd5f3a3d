//! One host: its files, its configuration, and the process of the venue as the product assembles it.
//!
//! It calls the agents in place of their threads. Must not know clients, or move the clock.

use super::node::StartError;
use super::node::cluster::home::Mark;
use super::node::cluster::{self, DayState, Report, Shared, Stop, Tuning};
use super::node::day::close_sealed_day;
use super::node::topology::{
    Assembly, Joined, Joining, Ports, Surroundings, Switch, assemble_behind,
};
use super::{Settings, TODAY};
use rialto_base::agent::Agent;
use rialto_base::clock::{Clock, ManualClock};
use rialto_base::types::Nanos;
use rialto_control::config::{AgentName, Config, HotTier};
use rialto_exchange::event::Event;
use rialto_net::memory::SenderCrashed;
use rialto_net::{AnyPort, MemoryNetwork};
use rialto_path::gateway::Entropy;
use rialto_store::{Day, DaySpec, DayView, LogIndex, MemoryStorage, Storage};
use std::net::SocketAddrV4;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tempfile::TempDir;

/// Where a machine's files are.
pub enum Disk {
    /// It can fill up, fail and lose power. Files below /memory do not survive a power cut.
    Simulated(Arc<MemoryStorage>),
    /// Other programs can read it. It needs [`Settings::on_real_files`].
    Real(TempDir),
}

impl Disk {
    /// `seed` decides the ids of logs, and what a power cut leaves.
    pub fn simulated(seed: u64) -> Disk {
        Disk::Simulated(Arc::new(MemoryStorage::new(seed, Path::new("/memory"))))
    }

    pub fn real() -> Disk {
        Disk::Real(tempfile::tempdir().unwrap())
    }

    /// The directory of the configuration file.
    pub fn home(&self) -> &Path {
        match self {
            Disk::Simulated(_) => Path::new("/disk"),
            Disk::Real(dir) => dir.path(),
        }
    }
}

pub struct Machine {
    /// What the next start reads.
    pub config: Config,
    /// `None` while the process is dead, or joins its cluster.
    pub venue: Option<Assembly>,
    /// The agent of the admin port, with `[admin]`.
    pub admin: Option<Box<dyn Agent>>,
    /// The thread of this agent does not run.
    pub still: Option<AgentName>,
    /// The message of the last panic that a poisoned order has caused.
    pub died: Option<String>,
    pub node: NodeControls,
    /// `None` unless it is a node without an open day.
    pub joining: Option<Joining>,
    network: MemoryNetwork,
    /// The archiver's thread waits in a sync until then.
    archiver_back: Nanos,
    starts: u64,
    /// Last, so that the directory is removed after the agents are gone.
    pub disk: Disk,
}

/// What applies only to a node of a cluster.
#[derive(Default)]
pub struct NodeControls {
    pub tuning: Tuning,
    /// It closes a day that is over, and starts again after that and after a crash.
    pub is_supervised: bool,
    /// Why it has stopped. It does not start again while this is set.
    pub stopped: Option<Stop>,
    /// The test goes on if the node cannot write the next day. The node then tries again.
    pub day_may_fail: bool,
    /// Its engine notes wrong state hashes.
    pub miscounts: bool,
    /// The thread of its snapshotter does not run.
    pub snapshotter_stands: bool,
    /// Its clock, if that is not the world's.
    pub wrong_clock: Option<ManualClock>,
    /// What its watcher has to send. That is left to the test.
    pub notice: std::sync::Arc<std::sync::Mutex<Option<cluster::Notice>>>,
}

/// Starts and ends of the process.
impl Machine {
    /// A machine whose process has not started.
    pub fn new(network: &MemoryNetwork, disk: Disk, settings: &Settings) -> Machine {
        Machine {
            config: settings.config(disk.home()),
            venue: None,
            admin: None,
            still: None,
            died: None,
            node: NodeControls::default(),
            joining: None,
            network: network.clone(),
            archiver_back: Nanos(0),
            starts: 0,
            disk,
        }
    }

    /// Replaces the configuration. A running process keeps the old one.
    pub fn configure(&mut self, settings: &Settings) {
        self.config = settings.config(self.disk.home());
    }

    pub(super) fn start_alone(
        &mut self,
        clock: &ManualClock,
        switch: &Switch,
    ) -> Result<(), StartError> {
        assert!(self.venue.is_none(), "the venue runs already");
        let surroundings = self.surroundings(clock);
        if let Some(started) =
            self.or_crash(|machine| assemble_behind(&machine.config, surroundings, switch))
        {
            self.adopt(started?);
        }
        Ok(())
    }

    /// Starts as a node of its cluster. A later cycle assembles the venue, when the node has a day.
    pub fn join(&mut self, clock: &ManualClock) {
        let own = self.config.cluster.as_ref().expect("the settings of a node").own();
        let ports = cluster::Ports { raft: self.bind(own.raft), peer: self.bind(own.peer) };
        let files = (self.files(), self.hot());
        let joining = Joining::open(&self.config, clock.clone(), files, ports, self.node.tuning);
        let kept = self.node.notice.clone();
        let watcher = move |notice: Option<&_>| *kept.lock().unwrap() = notice.copied();
        self.joining.insert(joining.unwrap()).set_watcher(Box::new(watcher));
    }

    /// SIGKILL, between two cycles.
    pub fn kill(&mut self) {
        if let Disk::Simulated(storage) = &self.disk {
            storage.crash();
        }
        self.drop_process();
    }

    /// The process dies, and the hot tier and unsynced writes are lost.
    pub fn lose_power(&mut self) {
        self.storage().lose_power();
        self.drop_process();
    }

    /// Ends all agents, and returns the rest of the process.
    pub fn stop_agents(&mut self) -> Assembly {
        let mut venue = self.venue.take().expect("the venue runs");
        self.drop_process();
        venue.agents.clear();
        venue.preparer = None;
        venue.cluster = None;
        venue
    }

    /// Ends the process as `rialto run` does after a day that is over. Returns the day's directory.
    pub fn close_day(&mut self) -> PathBuf {
        assert!(self.over(), "the day is not over");
        self.close_logs()
    }

    fn close_logs(&mut self) -> PathBuf {
        let Assembly { day, status, sealer, facts, .. } = self.stop_agents();
        assert!(close_sealed_day(day, Some(&status), sealer).unwrap());
        facts.day
    }

    fn surroundings(&mut self, clock: &ManualClock) -> Surroundings<ManualClock> {
        self.starts += 1;
        let feed = &self.config.feed;
        Surroundings {
            clock: clock.clone(),
            storage: self.files(),
            hot: self.hot().into(),
            ports: Ports {
                gateway: self.bind(self.config.gateway.listen),
                feed: AnyPort::Memory(self.network.multicast_sender(feed.interface).unwrap()),
                repair: self.bind(feed.repair),
            },
            entropy: Entropy::seeded(clock.now().0 + self.starts),
        }
    }

    fn bind(&self, address: SocketAddrV4) -> AnyPort {
        AnyPort::Memory(self.network.bind(address).unwrap())
    }

    fn adopt(&mut self, mut venue: Assembly) {
        if let Some(service) = venue.admin.take() {
            let port = self.bind(self.config.admin.as_ref().unwrap().listen);
            self.admin = Some(Box::new(service.at(port)));
        }
        self.venue = Some(venue);
    }

    fn drop_process(&mut self) {
        self.admin = None;
        self.joining = None;
        self.venue = None;
        self.archiver_back = Nanos(0);
    }

    /// `None` if `work` meets a crash that the test has asked for: a poisoned order, or `MemoryNetwork::crash_after`.
    /// That kills the process. Any other panic fails the test.
    fn or_crash<T>(&mut self, work: impl FnOnce(&mut Machine) -> T) -> Option<T> {
        let panic = match catch_unwind(AssertUnwindSafe(|| work(self))) {
            Ok(result) => return Some(result),
            Err(panic) => panic,
        };
        match panic.downcast_ref::<String>() {
            Some(text) if text.starts_with("poisoned") => self.died = Some(text.clone()),
            _ if panic.is::<SenderCrashed>() => {}
            _ => resume_unwind(panic),
        }
        self.kill();
        None
    }
}

/// The work of its threads.
impl Machine {
    /// One duty cycle of each agent, in flow order; returns the work done.
    pub fn duty_cycle(&mut self, clock: &ManualClock) -> usize {
        let clock = self.own_clock(clock);
        let done = self.or_crash(|machine| {
            let done = machine.cycle_agents(clock.now()) + machine.cycle_joining(&clock);
            if machine.node.is_supervised {
                machine.supervise(&clock);
            }
            done
        });
        done.unwrap_or(0)
    }

    pub(super) fn housekeeping(&mut self, clock: &ManualClock) {
        let now = self.own_clock(clock).now();
        for placed in self.venue.iter_mut().flat_map(|venue| &mut venue.agents) {
            placed.agent.housekeeping(now);
        }
        if let Some(admin) = &mut self.admin {
            admin.housekeeping(now);
        }
    }

    fn own_clock(&self, of_world: &ManualClock) -> ManualClock {
        self.node.wrong_clock.as_ref().unwrap_or(of_world).clone()
    }

    fn cycle_agents(&mut self, now: Nanos) -> usize {
        let Some(venue) = &mut self.venue else { return 0 };
        let (tick_before, _) = venue.status.last_tick();
        let mut done = 0;
        for placed in &mut venue.agents {
            let syncs = placed.name == AgentName::Archiver && now < self.archiver_back;
            if !syncs && self.still != Some(placed.name) {
                done += placed.agent.duty_cycle(now);
            }
        }
        done += self.admin.as_mut().map_or(0, |admin| admin.duty_cycle(now));
        done += venue.preparer.as_mut().map_or(0, |preparer| preparer.duty_cycle(now));
        if !self.node.snapshotter_stands {
            done += venue.snapshotter.as_mut().map_or(0, |agent| agent.duty_cycle(now));
        }
        let (tick, hash) = venue.status.last_tick();
        if self.node.miscounts && tick != tick_before {
            (0..32).for_each(|_| venue.status.note_tick(tick, !hash));
        }
        done += venue.cluster.as_mut().map_or(0, |cluster| cluster.peer.duty_cycle(now));
        if let Disk::Simulated(storage) = &self.disk
            && let stall_ns @ 1.. = storage.take_stall_ns()
        {
            self.archiver_back = now.plus(stall_ns);
        }
        done
    }

    fn cycle_joining(&mut self, clock: &ManualClock) -> usize {
        let Some(joining) = &mut self.joining else { return 0 };
        let joined = joining.step(&self.config, clock);
        if joined.is_err() && self.node.day_may_fail {
            return 0;
        }
        match joined.unwrap() {
            Joined::NotYet(done) => done,
            Joined::Waits { .. } => 0,
            Joined::Ready => {
                let surroundings = self.surroundings(clock);
                let venue = self.joining.take().unwrap().assemble(&self.config, surroundings);
                self.adopt(venue.unwrap());
                1
            }
        }
    }

    /// What the supervisor and the service manager do for a node.
    fn supervise(&mut self, clock: &ManualClock) {
        let Some(shared) = self.shared().cloned() else {
            if self.node.stopped.is_none() {
                self.join(clock);
            }
            return;
        };
        if self.venue.is_none() {
            return;
        }
        if let Some(turn) = shared.serving_turn().filter(|_| self.over()) {
            shared.close_day(turn);
        }
        if let Some(stop) = shared.stop().cloned() {
            self.node.stopped = Some(stop).filter(|stop| *stop != Stop::Voided);
            self.kill();
        } else if shared.closed() == Some(DayState::GivenUp) {
            let Assembly { day, sealer, .. } = self.stop_agents();
            Mark::GivenUp.write(day.storage(), day.dir()).unwrap();
            assert!(close_sealed_day(day, None, sealer).unwrap());
        } else if shared.closed().is_some() {
            self.close_logs();
        }
    }
}

/// What a test can look at.
impl Machine {
    /// Panics unless the venue runs.
    pub fn venue(&self) -> &Assembly {
        self.venue.as_ref().expect("the venue runs")
    }

    /// True if the venue runs, and its day is over.
    pub fn over(&self) -> bool {
        self.venue.as_ref().is_some_and(|venue| venue.status.day_over().is_some())
    }

    /// Panics if the agent has no such counter.
    pub fn counter(&self, agent: &str, counter: &str) -> u64 {
        let mut found = None;
        for set in self.venue().counters.iter().filter(|set| set.agent() == agent) {
            set.visit(&mut |name, value| found = found.or((name == counter).then_some(value)));
        }
        found.unwrap_or_else(|| panic!("{agent} has no counter {counter}"))
    }

    /// `None` unless it runs as a node of a cluster.
    pub fn shared(&self) -> Option<&Arc<Shared>> {
        let of_day = self.venue.as_ref().and_then(|venue| venue.cluster.as_ref());
        of_day.map(|cluster| &cluster.shared).or(self.joining.as_ref().map(Joining::shared))
    }

    /// What the node says of itself; all zero while it is dead.
    pub fn report(&self) -> Report {
        self.shared().map(|shared| shared.report()).unwrap_or_default()
    }

    pub fn files(&self) -> Arc<dyn Storage> {
        match &self.disk {
            Disk::Simulated(storage) => storage.clone(),
            Disk::Real(_) => rialto_store::files(),
        }
    }

    /// The simulated disk. Panics with a real one.
    pub fn storage(&self) -> &Arc<MemoryStorage> {
        let Disk::Simulated(storage) = &self.disk else { panic!("the disk is real") };
        storage
    }

    /// The root of the hot tier.
    pub fn hot(&self) -> &Path {
        let HotTier::Directory(path) = &self.config.hot else { panic!("venue.hot is not set") };
        path
    }

    /// The directory of the day with this name.
    pub fn day(&self, name: &str) -> PathBuf {
        self.config.data.join(name)
    }

    /// The logs of [`TODAY`], as another process reads them.
    pub fn view(&self) -> DayView {
        match &self.disk {
            Disk::Simulated(storage) => {
                DayView::open_in(Arc::new(storage.process()), &self.day(TODAY)).unwrap()
            }
            Disk::Real(_) => DayView::open(&self.day(TODAY)).unwrap(),
        }
    }

    /// The committed events of [`TODAY`].
    pub fn events(&self) -> Vec<Event> {
        let mut reader = self.view().log(LogIndex::Event).reader().unwrap();
        let mut events = Vec::new();
        while let Some(record) = reader.next().unwrap() {
            events.push(Event::decode(record.kind, record.payload).expect("an event"));
        }
        events
    }

    /// Opens the logs of [`TODAY`] for writing. The process must be dead.
    pub fn open_logs(&self, now: Nanos) -> Day {
        let spec = DaySpec {
            storage: self.files(),
            data: self.config.data.clone(),
            hot: self.hot().into(),
            name: self.config.name.text(),
            date: TODAY.into(),
            archive: true,
            segment_bytes: self.config.segment_bytes,
            hot_segments_max: self.config.hot_segments_max,
        };
        Day::open(&spec, now).unwrap()
    }
}
