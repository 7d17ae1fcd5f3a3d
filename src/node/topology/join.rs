//! Joining: a node of a cluster while it has no open day.
//!
//! It runs Raft and fetches on the caller's thread. The leader reads the calendar and proposes the next day. When that
//! day's Genesis is committed or fetched, the node writes it, and can then be assembled as one machine is. Consumes the
//! configuration and two ports; produces the cluster's agents for that day. Must not know threads or sockets.

use super::assemble::{LatePorts, assemble_late};
use super::{Assembly, Surroundings, Switch};
use crate::StartError;
use crate::cluster::home::{Force, Mark};
use crate::cluster::{self, DayHead, GENESIS_BYTES_MAX, Member, Peer, Shared, Tuning, Watcher};
use crate::day::genesis::DayBefore;
use crate::day::{self, DayPlan, calendar, genesis};
use crate::timekeeper::Timekeeper;
use rialto_base::agent::Agent;
use rialto_base::clock::Clock;
use rialto_base::planted::{self, Bug};
use rialto_base::types::{Nanos, Seq};
use rialto_control::config::Config;
use rialto_exchange::genesis::StoredGenesis;
use rialto_net::AnyPort;
use rialto_store::{Storage, StoreError, day_names, newest_days};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The calendar is read so often by a leader that waits for the next day.
const CALENDAR_NS: u64 = 100_000_000;
/// A step that has failed is tried again after so long. Somebody may correct the configuration, or make room.
const RETRY_NS: u64 = 2_000_000_000;

/// Makes the next day's Genesis. In a large venue that takes seconds.
type Make<'a> = &'a dyn Fn() -> Made;
type Made = Result<StoredGenesis, StartError>;

/// What a step has reached.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Joined {
    /// The node has no open day. The step did this much work.
    NotYet(usize),
    /// The node leads, and the next day begins later.
    Waits {
        /// When.
        until: Nanos,
        /// Its name.
        day: String,
    },
    /// The node has an open day: assemble it.
    Ready,
}

/// See the module's head.
pub struct Joining {
    pub(super) member: Member,
    pub(super) peer: Peer,
    /// Judges the host's clock, with the other voters. The day's clock must begin at its time.
    pub keeper: Timekeeper,
    storage: Arc<dyn Storage>,
    hot: PathBuf,
    /// When a day was last planned or written, and how long the next attempt waits.
    pause: (Nanos, u64),
}

impl Joining {
    /// True if a start with `config` joins a cluster. A day that one machine has begun runs to its end without one.
    pub fn applies(config: &Config, storage: &dyn Storage) -> Result<bool, StartError> {
        if config.cluster.is_none() {
            return Ok(false);
        }
        match newest_days(storage, &config.data)?.0.filter(|day| day.ended.is_none()) {
            Some(open) => Ok(Mark::read(storage, &open.dir)?.is_some()),
            None => Ok(true),
        }
    }

    /// Opens the node of `config`, for which [`Joining::applies`] holds. `hot` is the root of the hot tier. First it
    /// completes what an earlier process has left: a day that was given up, or a request of `force`.
    pub fn open(
        config: &Config,
        clock: impl Clock + Clone + Send + 'static,
        (storage, hot): (Arc<dyn Storage>, &Path),
        ports: cluster::Ports,
        tuning: Tuning,
    ) -> Result<Joining, StartError> {
        let cluster = config.cluster.as_ref().expect("the caller has checked `applies`");
        // Before the node takes part in a day that it could not open.
        if let Some(found) = hot.ancestors().find_map(|dir| storage.file_system(dir).ok()) {
            day::refuse_degraded(config, found.medium, hot)?;
        }
        if config.audit.seals {
            day::close::finish_sealed(&storage, &config.data)?;
        }
        let force = Force::read(&*storage, &config.data, clock.wall())?;
        if let Some(name) = day_names(&*storage, &config.data)?.pop()
            && Mark::read(&*storage, &config.data.join(&name))? == Some(Mark::Begins)
        {
            day::remove_unserved(config, &*storage, hot, &name)?;
        }
        if let Some(open) = newest_days(&*storage, &config.data)?.0.filter(|d| d.ended.is_none()) {
            let identity = cluster::home::Identity::read(&*storage, &config.data)?;
            let known = identity.map(|identity| identity.group).unwrap_or_default();
            let gives_up =
                |force: Force| force.with_loss != 0 && !force.is_overtaken(&known, cluster.node);
            if force.is_some_and(gives_up) && !planted::is(Bug::SameIncarnation) {
                Mark::GivenUp.write(&*storage, &open.dir)?;
            }
            if Mark::read(&*storage, &open.dir)? == Some(Mark::GivenUp) {
                day::give_up_day(config, &storage, hot, &open.date, clock.clone())?;
            }
        }
        let keeper = crate::day::timekeeper(config, &storage, clock);
        let (mut member, peer) = cluster::open(
            (config, cluster),
            (&storage, hot),
            ports,
            tuning,
            (force, keeper.clone()),
        )?;
        if let Some(day) = newest_days(&*storage, &config.data)?.0
            && crate::day::Loss::after(config, &*storage, &day)?.is_some()
        {
            member.set_restored();
        }
        Ok(Joining { member, peer, keeper, storage, hot: hot.into(), pause: (Nanos(0), 0) })
    }

    /// What the node's agents share with its supervisor.
    pub fn shared(&self) -> &Arc<Shared> {
        self.member.shared()
    }

    /// [`Member::set_watcher`].
    pub fn set_watcher(&mut self, watcher: Watcher) {
        self.member.set_watcher(watcher);
    }

    /// The name of the node's newest day.
    pub fn day_name(&self) -> String {
        cluster::day_name(self.member.place().day)
    }

    /// One cycle of both agents. Err: the next day cannot be made or written. The node goes on, and a later step tries
    /// again. `config` may be newer than the one that the node was opened with.
    pub fn step(&mut self, config: &Config, clock: &impl Clock) -> Result<Joined, StartError> {
        self.step_with(config, clock, |_, _, make| make())
    }

    /// One cycle of both agents, and nothing else. Returns how much work they did.
    pub(crate) fn cycle(&mut self, now: Nanos) -> usize {
        self.member.duty_cycle(now) + self.peer.duty_cycle(now)
    }

    /// As [`Joining::step`]. If the step needs a Genesis, `run` gets its day and the function that makes it, and may call
    /// [`Joining::cycle`] while that function runs.
    pub(crate) fn step_with(
        &mut self,
        config: &Config,
        clock: &impl Clock,
        run: impl FnOnce(&mut Joining, &DayPlan, Make<'_>) -> Made,
    ) -> Result<Joined, StartError> {
        if self.member.place().is_open() && self.member.new_day().is_none() {
            return Ok(Joined::Ready);
        }
        let now = clock.now();
        let done = self.cycle(now);
        let is_due = now < self.pause.0 || now.since(self.pause.0) >= self.pause.1;
        if !is_due || self.shared().stop().is_some() {
            return Ok(Joined::NotYet(done));
        }
        let joined = self.next_day(config, clock, done, run);
        self.member.set_day_failed(joined.is_err());
        if joined.is_err() {
            self.pause = (clock.now(), RETRY_NS);
        }
        joined
    }

    /// Writes the day that the cluster has begun, or proposes one. `done` is the work of this step so far.
    fn next_day(
        &mut self,
        config: &Config,
        clock: &impl Clock,
        done: usize,
        run: impl FnOnce(&mut Joining, &DayPlan, Make<'_>) -> Made,
    ) -> Result<Joined, StartError> {
        if let Some(new) = self.member.new_day() {
            day::write_first_records(config, &self.storage, &self.hot, new, clock)?;
            *self.member.new_day() = None;
            return Ok(Joined::Ready);
        }
        if !self.member.wants_day() {
            return Ok(Joined::NotYet(done));
        }
        let (previous, group) = (self.member.place(), self.member.group());
        let time = self.keeper.read().time;
        let plan =
            match calendar::next_of_cluster(config, &*self.storage, time, (&group, previous))? {
                calendar::Next::Open(plan) => plan,
                calendar::Next::Wait { until, plan } => {
                    self.pause = (clock.now(), CALENDAR_NS);
                    return Ok(Joined::Waits { until, day: plan.name() });
                }
            };
        if plan.from.is_none() {
            day::admission::check_founding(config, &*self.storage)?;
        }
        if !self.member.is_core_known() {
            return Err(StartError::OlderVoters);
        }
        let storage = self.storage.clone();
        let random =
            || storage.random().map_err(|e| StoreError::io("make an id for", &config.data, e));
        let before = if group.follows_quiet_day(previous) {
            DayBefore::WasQuiet
        } else {
            DayBefore::AsStored
        };
        let make = || genesis::make(config, &storage, (&plan, before), time, random()?);
        let stored = run(self, &plan, &make)?;
        // Raft may have run meanwhile. Another node may lead now, and may have begun the day.
        let is_same = (self.member.place(), self.member.group()) == (previous, group);
        if !(is_same && self.member.wants_day() && self.member.is_core_known()) {
            return Ok(Joined::NotYet(1));
        }
        let payloads: Vec<&[u8]> = stored.payloads(GENESIS_BYTES_MAX).collect();
        let head = DayHead {
            previous,
            day: cluster::day_number(&plan.name()),
            command_log: random()?,
            event_log: random()?,
            segment_bytes: config.segment_bytes,
            genesis: Seq(payloads.len() as u64),
        };
        self.member.begin_day(head, &payloads, time);
        Ok(Joined::NotYet(1))
    }

    /// The port `raft`, for a benchmark that replaces it by one of its own card.
    pub fn raft_port(&mut self) -> &mut AnyPort {
        self.member.port()
    }

    /// Assembles the open day, after a step has returned [`Joined::Ready`]. Its front is silent until the node leads.
    pub fn assemble<C: Clock + Clone + Send + 'static>(
        self,
        config: &Config,
        surroundings: Surroundings<C>,
    ) -> Result<Assembly, StartError> {
        let Surroundings { clock, storage, hot, ports, entropy } = surroundings;
        let ports = LatePorts::Open((ports, None));
        assemble_late(config, clock, (storage, &hot), ports, entropy, &Switch::silent(), Some(self))
    }
}
