//! The exchange's process: its threads, how they are stepped, how it dies or is stopped.

use super::Machine;
use super::clock::ProcessClock;
use super::node::Node;
use super::poison::next_message;
use crate::Happening;
use crate::counter::Counter;
use crate::panics::panic_text;
use rialto_base::agent::{Agent, HOUSEKEEPING_INTERVAL_NS};
use rialto_base::clock::Clock;
use rialto_base::types::units::MS;
use rialto_base::types::*;
use rialto_control::config::{AgentName, Durability};
use rialto_node::cluster::Shared;
use rialto_node::day::{Carrier, Supervisor};
use rialto_node::topology::{Assembly, Facts};
use rialto_path::board::EngineStatus;
use rialto_replay::chain::SharedSealer;
use rialto_store::{Control, Day, LogIndex};
use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

/// Turns that the archiver has before a process dies behind what it wrote.
const ARCHIVER_TURNS: u64 = 8;

/// A thread with a low priority waits for so long between two cycles at most.
const STARVED_NS_MAX: u64 = 300 * MS;

/// One configured thread.
struct Thread {
    agents: Vec<Box<dyn Agent + Send>>,
    frozen_until: u64,
    housekeeping_at: u64,
    /// Since when each of its cycles has had work that takes time.
    busy_since: Option<u64>,
    /// Of a thread with a low priority: when it gets its next turn.
    turn_at: Option<u64>,
}

impl Thread {
    fn new(agents: Vec<Box<dyn Agent + Send>>) -> Thread {
        Thread { agents, frozen_until: 0, housekeeping_at: 0, busy_since: None, turn_at: None }
    }

    fn of_low_priority(agent: Box<dyn Agent + Send>) -> Thread {
        Thread { turn_at: Some(0), ..Thread::new(vec![agent]) }
    }
}

/// One life of the process.
pub(super) struct Exchange {
    threads: Vec<Thread>,
    pub clock: ProcessClock,
    /// Its clock against true time.
    pub offset_ns: i64,
    status: Arc<EngineStatus>,
    pub supervisor: Supervisor,
    /// Of a node.
    pub shared: Option<Arc<Shared>>,
    pub facts: Facts,
    pub ahead_of_feed: Counter,
    pub asks_lost: Counter,
    sealer: Option<SharedSealer>,
    /// Last: agents hold mappings of its files.
    pub day: Day,
}

impl Exchange {
    pub(super) fn new(
        mut assembly: Assembly,
        plan_threads: &[Vec<usize>],
        clock: ProcessClock,
        offset_ns: i64,
    ) -> Exchange {
        let thread = Thread::new;
        let mut threads: Vec<Thread> = plan_threads
            .iter()
            .map(|names| {
                let names: Vec<AgentName> = names.iter().map(|&i| AgentName::ALL[i]).collect();
                thread(assembly.take(&names).into_iter().map(|placed| placed.agent).collect())
            })
            .collect();
        threads.extend(assembly.preparer.take().map(|agent| thread(vec![Box::new(agent)])));
        threads.extend(assembly.marker.take().map(|agent| thread(vec![Box::new(agent)])));
        threads.extend(assembly.snapshotter.take().map(|agent| thread(vec![Box::new(agent)])));
        let sealer = assembly.sealer.take().map(|sealer| SharedSealer::new(sealer, || {}));
        threads.extend(sealer.clone().map(|agent| Thread::of_low_priority(Box::new(agent))));
        if assembly.genesis.trading.lasting.orders_max > 0 {
            threads.push(Thread::of_low_priority(Box::new(Carrier::new(&assembly.day, || {}))));
        }
        let shared = assembly.cluster.take().map(|cluster| {
            threads.push(thread(vec![Box::new(cluster.peer)]));
            cluster.shared
        });
        let ahead_of_feed = Counter::among(&assembly.counters, "gateway_egress", "ahead_of_feed");
        let asks_lost = Counter::among(&assembly.counters, "gateway_ingress", "asks_lost");
        let Assembly { status, supervisor, facts, day, .. } = assembly;
        Exchange {
            threads,
            clock,
            offset_ns,
            status,
            supervisor,
            shared,
            facts,
            ahead_of_feed,
            asks_lost,
            sealer,
            day,
        }
    }

    /// A thread for this agent alone.
    pub(super) fn add_thread(&mut self, agent: Box<dyn Agent + Send>) {
        self.threads.push(Thread::new(vec![agent]));
    }

    pub(super) fn threads(&self) -> usize {
        self.threads.len()
    }

    pub(super) fn thread_name(&self, thread: usize) -> Option<String> {
        let agents = &self.threads.get(thread)?.agents;
        Some(Vec::from_iter(agents.iter().map(|agent| agent.name())).join("+"))
    }

    /// Returns the names of the agents that stand still.
    pub(super) fn freeze(&mut self, thread: Option<usize>, until: u64) -> Vec<&'static str> {
        let count = self.threads.len();
        let mut agents = Vec::new();
        for (index, other) in self.threads.iter_mut().enumerate() {
            if thread.is_none_or(|t| t % count == index) {
                other.frozen_until = other.frozen_until.max(until);
                agents.extend(other.agents.iter().map(|agent| agent.name()));
            }
        }
        agents
    }

    /// The cycle of `thread` at `now` takes `ns`; 0 if it had no work. Returns for how long the thread will then have been busy, ns.
    pub(super) fn occupy(&mut self, thread: usize, now: u64, ns: u64) -> u64 {
        let thread = &mut self.threads[thread];
        thread.busy_since = (ns > 0).then(|| thread.busy_since.unwrap_or(now));
        thread.frozen_until = thread.frozen_until.max(now + ns);
        thread.busy_since.map_or(0, |since| now + ns - since)
    }

    /// When the first of the threads that are busy at `now` has done its work.
    pub(super) fn busy_until(&self, now: u64) -> Option<u64> {
        let busy = self.threads.iter().filter(|thread| thread.busy_since.is_some());
        busy.map(|thread| thread.frozen_until).filter(|until| *until > now).min()
    }

    /// True while a thread stands still, those apart that nobody on the way of an order waits for.
    pub(super) fn is_frozen(&self, now: u64) -> bool {
        let aside = |agent: &dyn Agent| {
            matches!(
                agent.name(),
                "archiver" | "preparer" | "packer" | "marker" | "sealer" | "carrier"
            )
        };
        let mut frozen = self.threads.iter().filter(|thread| thread.frozen_until > now);
        frozen.any(|thread| !thread.agents.iter().all(|agent| aside(&**agent)))
    }

    /// True while any thread stands still.
    pub(super) fn is_frozen_anywhere(&self, now: u64) -> bool {
        self.threads.iter().any(|thread| thread.frozen_until > now)
    }

    pub(super) fn thaw(&mut self) {
        self.threads.iter_mut().for_each(|t| t.frozen_until = 0);
    }

    pub(super) fn control(&self) -> &Arc<Control> {
        self.day.control()
    }

    /// Last command that anybody else can read.
    pub(super) fn committed(&self) -> Seq {
        self.control().committed(LogIndex::Command).seq
    }

    /// Where the engine stands.
    pub(super) fn status(&self) -> &EngineStatus {
        &self.status
    }

    /// The last command whose state hash the engine told, and that hash.
    pub(super) fn state_hash(&self) -> Option<(Seq, u64)> {
        Some(self.status.state_hash())
    }
}

/// How a start, or a step, ended otherwise than well.
pub(super) enum Death {
    /// As planned.
    Simulated,
    /// A panic of ours.
    Panic(String),
}

impl Death {
    pub(super) fn of(payload: Box<dyn Any + Send>) -> Death {
        if super::host::is_simulated_crash(payload.as_ref()) {
            return Death::Simulated;
        }
        Death::Panic(panic_text(payload))
    }
}

impl Machine<'_> {
    /// One cycle of a thread. The process may die in it.
    pub(super) fn step_thread(&mut self, index: usize) -> u64 {
        if self.exchange.is_none() {
            return if index == 0 { self.step_joining() } else { 0 };
        }
        if index == self.archiver_thread() {
            self.note_backlog();
        }
        let (now, supervises) = (self.now, index == self.archiver_thread());
        let own_now = self.set_clocks();
        let Some(exchange) = &mut self.exchange else { return 0 };
        let Some(thread) = exchange.threads.get_mut(index) else { return 0 };
        if thread.frozen_until > now || thread.turn_at > Some(now) {
            return 0;
        }
        thread.turn_at = thread.turn_at.map(|_| now + self.chance.magnitude(MS, STARVED_NS_MAX));
        let (doom, poison, host) = (&mut self.doom, &self.poison, &self.host);
        let (status, day, shown) = (&exchange.status, &exchange.day, self.shown);
        let mut killer = None;
        let mut name = "";
        let result = catch_unwind(AssertUnwindSafe(|| {
            let mut work = 0;
            for agent in &mut thread.agents {
                if let Some(steps) = doom {
                    if *steps == 0 {
                        return None;
                    }
                    *steps -= 1;
                }
                name = agent.name();
                // A death that no disk can note has no second one.
                let deadly = poison.as_ref().filter(|_| name == "engine" && !host.is_troubled());
                killer = deadly.and_then(|_| next_message(host, day, status, shown));
                if killer.is_some() && deadly.is_some_and(|poison| !poison.behind) {
                    return None;
                }
                let committed = day.control().committed(LogIndex::Event);
                let done = agent.duty_cycle(own_now);
                work += done;
                if let Some(observer) = &mut self.observer {
                    observer.on_cycle(name, done == 0, Nanos(now));
                }
                // The events of the whole cycle pass for those of one command. No message makes a segment of them.
                killer = killer.filter(|_| {
                    let bytes =
                        day.control().written(LogIndex::Event).position - committed.position;
                    bytes < day.log(LogIndex::Event).options().segment_bytes
                });
                if killer.is_some() {
                    // It died before it committed them.
                    day.control().lower_committed(LogIndex::Event, committed);
                    return None;
                }
            }
            if now >= thread.housekeeping_at {
                thread.housekeeping_at = now + HOUSEKEEPING_INTERVAL_NS;
                if supervises {
                    exchange.supervisor.follow_clock(&exchange.clock);
                }
                for agent in &mut thread.agents {
                    name = agent.name();
                    agent.housekeeping(own_now);
                }
            }
            Some(work as u64)
        }));
        let stall = self.host.take_stall_ns();
        if stall > 0 {
            // The cycle has made all its syncs at this instant. Those that would begin after the fault's end take no time.
            let ends = self.endings.iter().filter(|(_, ending)| *ending == super::Ending::SlowDisk);
            let slow_until = ends.map(|(at, _)| *at).min().unwrap_or(now);
            thread.frozen_until = (now + stall).min(slow_until + self.host.sync_ns);
        }
        let archived = exchange.day.control().archived(LogIndex::Command).seq;
        self.show_datagrams(archived);
        if index == self.archiver_thread() {
            self.note_archived();
        }
        match result {
            Ok(Some(work)) => {
                self.marked_at = if name == "marker" { now } else { self.marked_at };
                self.spend_time(index, work);
                return work;
            }
            Ok(None) => {
                self.counts.crashes += u64::from(!self.power_fails);
                if killer.is_some() && self.poison.is_some_and(|poison| poison.behind) {
                    self.archive_on(own_now);
                }
                let down_ns = killer.map_or(self.crash_down, |killer| self.kill_by(killer));
                self.die(down_ns, Happening::Crashed);
            }
            Err(payload) => match Death::of(payload) {
                Death::Simulated => {
                    self.counts.crashes_in_storage += u64::from(!self.power_fails);
                    self.note(|_| format!("dies inside storage, in {name}"));
                    self.die(self.crash_down, Happening::Crashed);
                }
                Death::Panic(text) => {
                    self.violate("an agent panicked", format!("{name}: {text}"));
                    self.die(MS, Happening::Crashed);
                }
            },
        }
        0
    }

    /// Moves the clocks of the process, and returns its own time.
    fn set_clocks(&self) -> Nanos {
        match (&self.node, &self.exchange) {
            (Some(node), _) => node.set_clocks(self.now),
            (None, Some(exchange)) => {
                // A process that began with the right time sees the step as a jump of hours to years. That must change nothing.
                let hours =
                    if exchange.offset_ns == 0 { self.wall_ns / MS as i64 % 20_000 } else { 0 };
                exchange.clock.set_wall_error(hours * 3_600_000 * MS as i64);
                exchange.clock.set(self.now.wrapping_add_signed(exchange.offset_ns));
                exchange.clock.now()
            }
            (None, None) => Nanos(self.now),
        }
    }

    /// The archiver's thread: the last of those that are configured.
    pub(super) fn archiver_thread(&self) -> usize {
        self.placement.len() - 1
    }

    /// The archiver goes on for a while.
    fn archive_on(&mut self, now: Nanos) {
        let archiver = self.archiver_thread();
        let Some(exchange) = &mut self.exchange else { return };
        let agents = &mut exchange.threads[archiver].agents;
        let result = catch_unwind(AssertUnwindSafe(|| {
            for agent in agents {
                for step in 1..=ARCHIVER_TURNS {
                    agent.duty_cycle(now.plus(step * 20 * MS));
                }
            }
        }));
        self.host.take_stall_ns();
        if let Err(payload) = result
            && let Death::Panic(text) = Death::of(payload)
        {
            self.violate("an agent panicked", format!("archiver: {text}"));
        }
    }

    /// The process is dead: nothing of it reaches anything any more. It is down for a while.
    pub(super) fn die(&mut self, down_ns: u64, happening: Happening) {
        self.kill_shadow();
        self.host.kill();
        self.tear_a_tail();
        self.exchange = None;
        self.node.iter_mut().for_each(Node::die);
        self.doom = None;
        self.host.crash_at(None);
        self.host.crash_at_sync(None);
        self.start_at = self.now + down_ns;
        self.mix(0xDEAD);
        if !std::mem::take(&mut self.power_fails) {
            return self.tell(happening);
        }
        match self.plan.durability {
            Durability::Memory => self.counts.power_losses_memory += 1,
            Durability::Disk => self.counts.power_losses_disk += 1,
        }
        self.lose_power();
        self.power_was_away = true;
        self.tell(Happening::PowerLost);
    }

    /// The machine has no power. Of what was damaged before only what the archive holds must still be
    /// missed: no start has to read what a hot tier had.
    pub(super) fn lose_power(&mut self) {
        if let Some(damage) = self.damage.take_if(|damage| damage.is_hot()) {
            self.host.mend(&damage);
        }
        self.host.lose_power();
        self.followers.die();
        if let Some(damage) = &mut self.damage {
            self.host.spoil_copy(damage);
        }
    }

    /// Every third death comes in the middle of an append.
    fn tear_a_tail(&mut self) {
        let Some(exchange) = &self.exchange else { return };
        if !self.chance.percent(33) {
            return;
        }
        let log = if self.chance.percent(60) { LogIndex::Command } else { LogIndex::Event };
        let written = exchange.control().written(log).position;
        let bytes: Vec<u8> =
            (0..self.chance.between(1, 200)).map(|_| self.chance.draw() as u8).collect();
        let segment_bytes = self.plan.segment_bytes;
        self.host.tear(log, exchange.day.hot_dir(), written, segment_bytes, &bytes);
    }

    /// One look of the real supervisor. It ends a process whose day is done, and a node that cannot continue.
    pub(super) fn supervise(&mut self) {
        let own_now = self.set_clocks();
        let Some(exchange) = &mut self.exchange else { return self.supervise_joining() };
        let supervisor = &mut exchange.supervisor;
        let decisions = || (supervisor.is_done(own_now), supervisor.must_leave());
        let Ok((is_done, must_leave)) = catch_unwind(AssertUnwindSafe(decisions)) else {
            return self.die(MS, Happening::Crashed); // inside its look at the disk
        };
        if is_done {
            let linger_ns = exchange.supervisor.linger_ns;
            self.tell(Happening::Closed { linger_ns });
            let (doomed, down_ns) = self.crash_closing.take().unzip();
            self.crash_stop = doomed;
            self.stop_exchange(down_ns.unwrap_or(MS), true);
        } else if must_leave {
            self.stop_exchange(MS, false);
        }
    }

    /// The thread that this agent runs on, when none of the others does.
    pub(super) fn thread_without(&self, agent: &str, others: &[&str]) -> Option<usize> {
        let on = |thread: &Thread, name| thread.agents.iter().any(|agent| agent.name() == name);
        let mut threads = self.exchange.as_ref()?.threads.iter();
        threads.position(|thread| on(thread, agent) && !others.iter().any(|name| on(thread, name)))
    }

    /// A start or a stop dies in this storage operation, or in none. The crash that waits for a node stays as it is.
    pub(super) fn aim_crash(&self, operation: Option<u64>) {
        if self.node.is_none() {
            self.host.crash_at(operation);
        }
    }

    /// SIGTERM, or the end of a day: everything is archived, as far as the disk takes it.
    pub(super) fn stop_exchange(&mut self, down_ns: u64, end: bool) {
        self.kill_shadow();
        let Some(exchange) = self.exchange.take() else { return self.stop_joining(down_ns) };
        let doomed = self.crash_stop.take();
        let power = doomed.is_some_and(|(_, power)| power);
        self.aim_crash(doomed.map(|(operation, _)| operation));
        self.host.crash_at_sync(None);
        let dir = exchange.facts.day.clone();
        // Stopped before it could die: it dies another time.
        if self.doom.take().is_some() {
            self.put_off.extend(self.doomed_by.take());
        }
        self.power_fails = false;
        let Exchange { threads, day, status, supervisor, shared, sealer, .. } = exchange;
        let control = day.control().clone();
        let saves = shared.clone().filter(|_| !end);
        if let Some(notice) = self.node.as_ref().and_then(|node| node.notice()).filter(|_| end) {
            self.violate("a day change causes a notice", format!("for term {}", notice.term));
        }
        let result = catch_unwind(AssertUnwindSafe(move || {
            drop(threads);
            let closed =
                supervisor.close(day, end.then_some(&*status), sealer.and_then(SharedSealer::take));
            // If the disk refuses it, a reboot counts as a loss of memory.
            saves.iter().for_each(|shared| _ = shared.save());
            closed
        }));
        self.host.take_stall_ns();
        self.counts.stops += 1;
        self.start_at = self.now + down_ns;
        self.mix(0x570B);
        self.aim_crash(None);
        match result {
            Ok(closed) => {
                let works = !self.host.is_troubled() && control.archive_failed().is_none();
                if works && !matches!(closed, Ok(true)) {
                    self.violate("a stop did not archive everything", format!("{closed:?}"));
                }
            }
            Err(payload) => match Death::of(payload) {
                Death::Simulated => {
                    self.power_fails = power;
                    self.counts.crashes_in_storage += u64::from(!self.power_fails);
                    self.note(|_| "dies while it stops".into());
                    self.die(down_ns, Happening::Crashed);
                    return self.check_ended(&dir);
                }
                Death::Panic(text) => {
                    self.violate("an agent panicked", format!("while stopping: {text}"));
                }
            },
        }
        self.host.kill();
        self.tell(Happening::Stopped);
        self.node.iter_mut().zip(shared).for_each(|(node, shared)| node.leave(&shared));
        if power && self.chronicle.holds() {
            // It ended before it could die: then the machine does, with everything in the archive.
            self.power_fails = true;
            self.die(down_ns, Happening::PowerLost);
        }
        self.check_ended(&dir);
    }
}
