//! Node: one machine, and the process that `rialto run` is there.
//!
//! The process joins, runs one day, and starts again. This file calls its agents and its supervisor, without threads.

use super::faults::{Loss, Moment};
use super::ledger::{Cursor, Ledger, UNREADABLE};
use super::plan::{HOT, MEMORY, Plan, host};
use super::{Checked, MS, ensure};
use crate::Dice;
use crate::ahead::AheadOfFeed;
use crate::observe::fairness::UNCOUNTED;
use crate::panics::panic_text;
use crate::world::clock::ProcessClock;
use rialto_base::agent::{Agent, HOUSEKEEPING_INTERVAL_NS};
use rialto_base::clock::Clock;
use rialto_base::types::Nanos;
use rialto_control::config::{Config, MemberConfig};
use rialto_net::memory::SenderCrashed;
use rialto_net::{AnyPort, MemoryNetwork};
use rialto_node::cluster::home::{self, Force, Identity, Mark};
use rialto_node::cluster::view::View;
use rialto_node::cluster::{self, DayState, Place, Report, Shared, Tuning};
use rialto_node::day::{Supervisor, close_day};
use rialto_node::topology::{Assembly, Joined, Joining, Ports, Surroundings};
use rialto_path::board::EngineStatus;
use rialto_path::gateway::Entropy;
use rialto_store::{
    Day, DayView, MemoryStorage, SimulatedCrash, Storage, all_days, day_names, make_dir, original,
};
use std::fmt::Display;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

const NO_FAULTS: &str = "a simulated disk without faults";

enum Process {
    Down,
    Joining(Box<Joining>),
    Running(Box<Running>),
}

/// A process with an assembled day.
struct Running {
    threads: Vec<Thread>,
    shared: Arc<Shared>,
    status: Arc<EngineStatus>,
    supervisor: Supervisor,
    /// The turn in which the front serves.
    turn: Option<u32>,
    cursor: Cursor,
    ahead_of_feed: AheadOfFeed,
    /// Reports that egress has counted as ahead of the feed, less those that were seen to be.
    counted_ahead: u64,
    /// Last: agents hold mappings of its files.
    day: Day,
}

struct Thread {
    agents: Vec<Box<dyn Agent + Send>>,
    frozen_until: u64,
    housekeeping_at: u64,
}

/// What a step of the process came to.
pub(super) enum Step {
    Worked(usize),
    /// A crash that was asked for has come.
    Crashed,
    /// The process has ended by itself: its day is over.
    Ended,
    /// The process has ended, and the node refuses to continue.
    Refuses(cluster::Stop),
}

/// See the module's head.
pub(super) struct Node {
    pub id: u8,
    pub config: Config,
    addresses: MemberConfig,
    tuning: Tuning,
    network: MemoryNetwork,
    /// The machine's files as the process sees them, and as another process does.
    storage: Arc<MemoryStorage>,
    outside: Arc<MemoryStorage>,
    dice: Dice,
    skew_ns: u64,
    /// By how much the host's clock is wrong beyond that.
    pub clock_error_ns: i64,
    /// It may become the only voter, which cannot know that it starts with a wrong clock.
    may_be_alone: bool,
    /// The files of the data directory, as they once were.
    pub backup: Option<Vec<(PathBuf, Vec<u8>)>>,
    clock: ProcessClock,
    process: Process,
    /// The process does nothing before this time: it is down, starts, or is frozen.
    pub paused_until: u64,
}

fn failed(error: impl Display) -> (&'static str, String) {
    ("a node cannot start or stop", error.to_string())
}

impl Node {
    pub(super) fn new(plan: &Plan, id: u8, network: &MemoryNetwork) -> Node {
        let mut dice = Dice::new(plan.seed, &format!("node {id}"));
        let storage = Arc::new(MemoryStorage::new(dice.draw(), Path::new(MEMORY)));
        let config = plan.config(id);
        Node {
            id,
            addresses: *config.cluster.as_ref().expect("the plan has one").own(),
            config,
            tuning: plan.tuning,
            network: network.clone(),
            outside: Arc::new(storage.process()),
            storage,
            skew_ns: dice.below(plan.skew_ns),
            dice,
            clock: ProcessClock::new(0),
            process: Process::Down,
            paused_until: 0,
            clock_error_ns: 0,
            may_be_alone: plan.voters == 1 || plan.changes_voters,
            backup: None,
        }
    }

    /// One round: starts the process, or lets each of its threads run some cycles.
    pub(super) fn step(&mut self, now: u64) -> Checked<Step> {
        if now < self.paused_until {
            return Ok(Step::Worked(0));
        }
        self.guarded(|node| {
            node.clock.set(now + node.skew_ns);
            node.clock.set_wall_error(node.clock_error_ns);
            let work = node.work(now)?;
            node.supervise().map(|end| end.unwrap_or(Step::Worked(work)))
        })
    }

    /// Stops the process in good order.
    pub(super) fn stop(&mut self) -> Checked<Step> {
        self.guarded(|node| node.leave(None).map(|()| Step::Ended))
    }

    fn guarded(&mut self, act: impl FnOnce(&mut Node) -> Checked<Step>) -> Checked<Step> {
        match catch_unwind(AssertUnwindSafe(|| act(self))) {
            Ok(result) => result,
            Err(cause) if cause.is::<SimulatedCrash>() || cause.is::<SenderCrashed>() => {
                Ok(Step::Crashed)
            }
            Err(cause) => Err(("an agent panicked", panic_text(cause))),
        }
    }

    fn bind(&self, address: std::net::SocketAddrV4) -> Checked<AnyPort> {
        self.network.bind(address).map(AnyPort::Memory).map_err(failed)
    }

    fn work(&mut self, now: u64) -> Checked<usize> {
        match &mut self.process {
            Process::Down => {
                self.clock_error_ns *= i64::from(!self.may_be_alone);
                let clock = ProcessClock::new(now + self.skew_ns);
                clock.set_wall_error(self.clock_error_ns);
                self.clock = clock.anchored(clock.wall());
                let ports = cluster::Ports {
                    raft: self.bind(self.addresses.raft)?,
                    peer: self.bind(self.addresses.peer)?,
                };
                let files = (self.storage.clone() as _, Path::new(HOT));
                let joining =
                    Joining::open(&self.config, self.clock.clone(), files, ports, self.tuning);
                self.process = Process::Joining(Box::new(joining.map_err(failed)?));
                Ok(1)
            }
            Process::Joining(joining) => {
                match joining.step(&self.config, &self.clock).map_err(failed)? {
                    Joined::NotYet(work) => Ok(work),
                    Joined::Waits { .. } => Ok(0),
                    Joined::Ready => {
                        // A real start takes time, in which Raft does not run.
                        self.paused_until = now + self.dice.magnitude(MS, 200 * MS);
                        self.assemble().map(|()| 1)
                    }
                }
            }
            Process::Running(running) => {
                let own_now = self.clock.now();
                let (count, mut work) = (running.threads.len(), 0);
                for _ in 0..count + 1 {
                    let thread = &mut running.threads[self.dice.below(count as u64) as usize];
                    work += thread.cycle(now, own_now);
                }
                Ok(work)
            }
        }
    }

    fn assemble(&mut self) -> Checked {
        let Process::Joining(joining) = std::mem::replace(&mut self.process, Process::Down) else {
            unreachable!("only a node that joins is ready");
        };
        let feed = self.network.multicast_sender(host(self.id)).map_err(failed)?;
        let (gateway, repair) =
            (self.bind(self.addresses.gateway)?, self.bind(self.addresses.repair)?);
        self.clock = self.clock.anchored(joining.keeper.read().time);
        let surroundings = Surroundings {
            clock: self.clock.clone(),
            storage: self.storage.clone(),
            hot: HOT.into(),
            ports: Ports { gateway, feed: AnyPort::Memory(feed), repair },
            entropy: Entropy::seeded(self.dice.draw()),
        };
        let mut assembly = joining.assemble(&self.config, surroundings).map_err(failed)?;
        let placed = self.config.threads.iter().map(|thread| assembly.take(&thread.agents));
        let mut agents: Vec<Vec<_>> =
            placed.map(|all| all.into_iter().map(|one| one.agent).collect()).collect();
        let ahead_of_feed = AheadOfFeed::among(&assembly.counters);
        let Assembly { preparer, admin, cluster, status, supervisor, facts, day, .. } = assembly;
        self.clock = self.clock.clone().ahead_by(facts.clock_ahead_ns);
        let cluster = cluster.expect("a node that has joined");
        agents.push(vec![Box::new(cluster.peer)]);
        agents.extend(preparer.map(|preparer| vec![Box::new(preparer) as _]));
        if let Some((service, address)) = admin.zip(self.addresses.admin) {
            agents.push(vec![Box::new(service.at(self.bind(address)?))]);
        }
        let thread = |agents| Thread { agents, frozen_until: 0, housekeeping_at: 0 };
        self.process = Process::Running(Box::new(Running {
            threads: agents.into_iter().map(thread).collect(),
            shared: cluster.shared,
            status,
            supervisor,
            turn: None,
            ahead_of_feed,
            counted_ahead: 0,
            cursor: Cursor::new(&facts.day, &self.view(&facts.day)?)?,
            day,
        }));
        Ok(())
    }

    /// Asks for the end of a day that was served for long enough, and ends a process that cannot continue.
    fn supervise(&mut self) -> Checked<Option<Step>> {
        let Some(shared) = self.shared().cloned() else { return Ok(None) };
        if let Process::Running(running) = &mut self.process {
            running.supervisor.is_done(self.clock.now());
            if self.dice.percent(2) {
                running.supervisor.follow_clock(&self.clock);
            }
        }
        // A real supervisor looks only now and then.
        let must_leave = shared.stop().is_some() || shared.closed().is_some();
        if !must_leave || !self.dice.percent(5) {
            return Ok(None);
        }
        self.leave(shared.closed())?;
        Ok(Some(
            shared.stop().filter(|why| why.is_fault()).cloned().map_or(Step::Ended, Step::Refuses),
        ))
    }

    /// Ends the process. `closed`: how its day has ended, if it has.
    fn leave(&mut self, closed: Option<DayState>) -> Checked {
        let Some(shared) = self.shared().cloned() else { return Ok(()) };
        if let Process::Running(running) = std::mem::replace(&mut self.process, Process::Down) {
            let Running { threads, status, day, .. } = *running;
            drop(threads);
            if closed == Some(DayState::GivenUp) {
                Mark::GivenUp.write(day.storage(), day.dir()).map_err(failed)?;
            }
            let over = closed == Some(DayState::Ended) && status.day_over().is_some();
            let is_archived = close_day(day, over.then_some(&*status)).map_err(failed)?;
            ensure!(is_archived, "a stop did not archive everything", "{closed:?}");
        }
        if closed.is_none() { shared.save().map_err(failed) } else { Ok(()) }
    }

    /// Compares what the node has committed and applied with the ledger. Returns the term if it has begun to serve.
    pub(super) fn observe(&mut self, ledger: &mut Ledger) -> Checked<Option<u32>> {
        let Process::Running(running) = &mut self.process else { return Ok(None) };
        let Running { cursor, status, shared, turn, .. } = &mut **running;
        ledger.follow(cursor)?;
        ledger.on_hash(cursor, status.state_hash())?;
        if shared.serving_turn() == *turn {
            return Ok(None);
        }
        let now = self.clock.now();
        *turn = shared.serving_turn();
        let Some(term) = shared.serving_term() else { return Ok(None) };
        ledger.on_serving(cursor, term, status.applied(), now).map(|()| Some(term))
    }

    /// Call it when the ledger has all that the node has sent. `early` of its last reports were ahead of their public messages.
    pub(super) fn check_fairness(&mut self, ledger: &Ledger, early: u64) -> Checked {
        let Process::Running(running) = &mut self.process else { return Ok(()) };
        if early > 0 {
            let counted = running.counted_ahead + running.ahead_of_feed.take();
            ensure!(early <= counted, UNCOUNTED, "{early} reports, {counted} counted");
            running.counted_ahead = counted - early;
        }
        running
            .day
            .control()
            .published()
            .map_or(Ok(()), |mark| ledger.check_mark(&running.cursor, mark))
    }

    /// True when its disk has a directory for the day with this name.
    pub(super) fn has_day(&self, name: &str) -> bool {
        self.outside.exists(&self.config.data.join(name))
    }

    /// Compares the days that the node has ended with the ledger, from its disk.
    pub(super) fn check_days(&self, ledger: &mut Ledger) -> Checked {
        let days =
            all_days(&*self.outside, &self.config.data).map_err(|e| (UNREADABLE, e.to_string()))?;
        let has: Vec<&String> = days.iter().map(|day| &day.date).collect();
        // An empty node begins with the newest day.
        let expected: Vec<&String> =
            ledger.days().skip_while(|day| Some(day) != has.first()).collect();
        ensure!(expected.starts_with(&has), "a node has other days", "{has:?} of {expected:?}");
        for day in &days {
            if let Some(hash) = day.ended {
                ledger.check_ended(Cursor::new(&day.dir, &self.view(&day.dir)?)?, hash)?;
            }
            if Some(day) != days.last() {
                ledger.check_closing(&day.date, self.outside.look(&day.dir.join("closing")))?;
            }
        }
        Ok(())
    }

    /// What `rialto cluster force` would request here, and where the log ends; `None` if it refuses.
    pub(super) fn judge_force(
        &self,
        cluster: &View<'_>,
        now: u64,
    ) -> Checked<Option<(Force, Place)>> {
        let (files, data): (Arc<dyn Storage>, _) = (self.outside.clone(), &self.config.data);
        let Some(identity) = Identity::read(&*files, data).map_err(failed)? else {
            return Ok(None);
        };
        let survivor = identity.survivor(&*files, data, Path::new(HOT)).map_err(failed)?;
        let place = home::place(&files, data).map_err(failed)?;
        let force = cluster.force(self.id, (&identity, survivor, place), Nanos(now));
        Ok(force.ok().map(|force| (force, place)))
    }

    /// The entry of the newest change of voters in the node's Raft file, if it has a file.
    pub(super) fn last_change(&self) -> Option<u64> {
        Some(self.survivor()?.last_voters().index)
    }

    pub(super) fn survivor(&self) -> Option<cluster::Survivor> {
        let (files, data) = (&*self.outside, &self.config.data);
        Identity::read(files, data).ok()??.survivor(files, data, Path::new(HOT)).ok()?
    }

    /// Copies the data directory of a node that is down.
    pub(super) fn back_up(&mut self) {
        let (files, data) = (&*self.outside, &self.config.data);
        let days = day_names(files, data).expect(NO_FAULTS).into_iter().map(|day| data.join(day));
        let of_dir = |dir: PathBuf| {
            files.look_at_all(&dir).into_iter().map(move |(name, bytes)| (dir.join(name), bytes))
        };
        self.backup = Some(days.chain([data.clone()]).flat_map(of_dir).collect());
    }

    /// Puts that copy on a disk that was emptied.
    pub(super) fn restore(&mut self) {
        for (path, bytes) in self.backup.take().into_iter().flatten() {
            make_dir(&*self.outside, path.parent().expect("a file")).expect(NO_FAULTS);
            self.outside.put(&path, &bytes).expect(NO_FAULTS);
        }
    }

    pub(super) fn mark_as_original(&self) {
        original::renew(&*self.outside, &self.config.data);
    }

    /// True if the node's disk has a day, and that day is not open.
    pub(super) fn is_between_days(&self) -> bool {
        let files: Arc<dyn Storage> = self.outside.clone();
        home::place(&files, &self.config.data).is_ok_and(|place| place.day != 0 && !place.is_open())
    }

    /// Leaves the request for the next process.
    pub(super) fn force(&self, force: Force) -> Checked {
        force.write(&*self.outside, &self.config.data).map_err(failed)
    }

    fn view(&self, dir: &Path) -> Checked<DayView> {
        DayView::open_in(self.outside.clone(), dir).map_err(|error| (UNREADABLE, error.to_string()))
    }

    /// The process will crash at `moment`; `None` = it will not.
    pub(super) fn crash_at(&self, moment: Option<Moment>) {
        let (raft, gateway, storage) = match moment {
            Some(Moment::AfterRaftSent(n)) => (n, 0, 0),
            Some(Moment::AfterGatewaySent(n)) => (0, n, 0),
            Some(Moment::InStorage(n)) => (0, 0, n),
            Some(Moment::BetweenCycles) | None => (0, 0, 0),
        };
        self.network.crash_after(self.addresses.raft, raft);
        self.network.crash_after(self.addresses.gateway, gateway);
        self.storage.crash_at(storage);
    }

    /// The process is gone, and the machine loses `loss`.
    pub(super) fn kill(&mut self, loss: Loss) {
        self.storage.crash();
        self.crash_at(None);
        self.process = Process::Down;
        if matches!(loss, Loss::Power | Loss::Everything | Loss::Backup) {
            self.storage.lose_power();
            self.outside.crash();
        }
        let removed = match loss {
            Loss::Memory => Path::new(HOT),
            Loss::Everything | Loss::Backup => &self.config.data,
            Loss::Nothing | Loss::Power => return,
        };
        if self.outside.exists(removed) {
            self.outside.remove_all(removed).expect(NO_FAULTS);
        }
    }

    /// One thread stands still until then; the whole process if it has no threads yet, or for `None`.
    pub(super) fn freeze(&mut self, thread: Option<usize>, until: u64) {
        let frozen_until = match (&mut self.process, thread) {
            (Process::Running(running), Some(thread)) => {
                let count = running.threads.len();
                &mut running.threads[thread % count].frozen_until
            }
            _ => &mut self.paused_until,
        };
        *frozen_until = until.max(*frozen_until);
    }

    fn shared(&self) -> Option<&Arc<Shared>> {
        match &self.process {
            Process::Down => None,
            Process::Joining(joining) => Some(joining.shared()),
            Process::Running(running) => Some(&running.shared),
        }
    }

    /// What the process says of itself, some 20 ms ago.
    pub(super) fn report(&self) -> Option<Report> {
        self.shared().map(|shared| shared.report()).filter(|report| report.id != 0)
    }

    /// Its day, and where its engine stands, if it has one.
    pub(super) fn engine(&self) -> Option<(&Cursor, &EngineStatus)> {
        let Process::Running(running) = &self.process else { return None };
        Some((&running.cursor, &running.status))
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.kill(Loss::Nothing);
    }
}

impl Thread {
    fn cycle(&mut self, now: u64, own_now: Nanos) -> usize {
        if now < self.frozen_until {
            return 0;
        }
        let work = self.agents.iter_mut().map(|agent| agent.duty_cycle(own_now)).sum();
        if now >= self.housekeeping_at {
            self.housekeeping_at = now + HOUSEKEEPING_INTERVAL_NS;
            self.agents.iter_mut().for_each(|agent| agent.housekeeping(own_now));
        }
        work
    }
}
