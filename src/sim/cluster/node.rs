//! Node: one machine, and the process that `rialto run` is there.
//!
//! The process joins, runs one day, and starts again. This file does what its supervisor does, without threads.

use super::faults::{Loss, Moment};
use super::ledger::{Cursor, Ledger, UNREADABLE};
use super::plan::{HOT, MEMORY, Plan, host};
use super::{Checked, MS, ensure};
use crate::agent::{Agent, HOUSEKEEPING_INTERVAL_NS};
use crate::board::EngineStatus;
use crate::clock::Clock;
use crate::cluster::home::{self, Force, Identity, Mark};
use crate::cluster::view::View;
use crate::cluster::{self, DayState, Place, Report, Shared, Tuning};
use crate::config::{Config, MemberConfig};
use crate::gateway::Entropy;
use crate::net::memory::SenderCrashed;
use crate::net::{AnyPort, MemoryNetwork};
use crate::sim::Dice;
use crate::sim::panics::panic_text;
use crate::sim::world::clock::ProcessClock;
use crate::store::{Day, DayView, MemoryStorage, SimulatedCrash, Storage, all_days};
use crate::topology::{Assembly, Ending, Joined, Joining, Ports, Surroundings, close_day};
use crate::types::Nanos;
use std::fmt::Display;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;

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
    ending: Ending,
    /// What the venue's time is ahead of the process's clock.
    ahead_ns: u64,
    /// The turn in which the front serves, and since when.
    turn: Option<(u32, Nanos)>,
    cursor: Cursor,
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
        }
    }

    /// One round: starts the process, or lets each of its threads run some cycles.
    pub(super) fn step(&mut self, now: u64) -> Checked<Step> {
        if now < self.paused_until {
            return Ok(Step::Worked(0));
        }
        self.guarded(|node| {
            node.clock.set(now + node.skew_ns);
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
                self.clock = ProcessClock::new(now + self.skew_ns);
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
                let own_now = self.clock.now().plus(running.ahead_ns);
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
        self.clock = ProcessClock::new(self.clock.now().0);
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
        let Assembly { preparer, admin, cluster, status, ending, facts, day, .. } = assembly;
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
            ending,
            ahead_ns: facts.clock_ahead_ns,
            turn: None,
            cursor: Cursor::new(&facts.day, &self.view(&facts.day)?)?,
            day,
        }));
        Ok(())
    }

    /// Asks for the end of a day that was served for long enough, and ends a process that cannot continue.
    fn supervise(&mut self) -> Checked<Option<Step>> {
        let Some(shared) = self.shared().cloned() else { return Ok(None) };
        if let Process::Running(running) = &self.process
            && let Some((turn, since)) = running.turn
        {
            let now = self.clock.now().plus(running.ahead_ns);
            if !running.ending.is_served(since, self.config.day.linger_ns, now) {
                shared.close_day(turn);
            }
        }
        // A real supervisor looks only now and then.
        let must_leave = shared.stop().is_some() || shared.closed().is_some();
        if !must_leave || !self.dice.percent(5) {
            return Ok(None);
        }
        self.leave(shared.closed())?;
        Ok(Some(shared.stop().cloned().map_or(Step::Ended, Step::Refuses)))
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
        let Running { cursor, status, shared, turn, ahead_ns, .. } = &mut **running;
        ledger.follow(cursor)?;
        ledger.on_hash(cursor, status.state_hash())?;
        if shared.serving_turn() == turn.map(|(turn, _)| turn) {
            return Ok(None);
        }
        let now = self.clock.now().plus(*ahead_ns);
        *turn = shared.serving_turn().map(|turn| (turn, now));
        let Some(term) = shared.serving_term() else { return Ok(None) };
        ledger.on_serving(cursor, term, status.applied(), now).map(|()| Some(term))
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
        let (files, data) = (&*self.outside, &self.config.data);
        let survivor = Identity::read(files, data).ok()??.survivor(files, data, Path::new(HOT));
        Some(survivor.ok()??.last_voters().index)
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
        if matches!(loss, Loss::Power | Loss::Everything) {
            self.storage.lose_power();
            self.outside.crash();
        }
        let removed = match loss {
            Loss::Memory => Path::new(HOT),
            Loss::Everything => &self.config.data,
            Loss::Nothing | Loss::Power => return,
        };
        if self.outside.exists(removed) {
            self.outside.remove_all(removed).expect("a simulated disk without faults");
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
