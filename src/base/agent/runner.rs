//! The runner: one thread that spins over agents, reads the clock once per cycle, counts.
//!
//! Consumes boxed agents and options; produces a handle that says how the thread ended. A panic in
//! an agent raises the shared stop flag, so that all runners of the process stop, and is told by
//! [`RunnerHandle::join`] with the agent's name. Must not know what agents do.

use std::any::Any;
use std::fmt;
use std::os::fd::RawFd;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc;
use std::thread::JoinHandle;

use super::park::{HELD_UP_PARK_NS, PARK_NS_MAX, set_timer_slack};
use super::sleep::{Lull, Sleep};
use super::{
    Agent, Bell, Duty, Gate, IdleStrategy, Scheduling, Stages, Wakeup, schedule, scheduled,
};
use crate::clock::{Clock, Stopwatch, SystemClock};
use crate::types::Nanos;

/// Housekeeping is called about this often. It ends no park: on a virtual machine each wake-up costs 10 to 35 us.
pub const HOUSEKEEPING_INTERVAL_NS: u64 = 10_000_000;

/// Default budget of one cycle: a quarter of the 200 us that a broker would notice.
pub const CYCLE_BUDGET_NS: u64 = 50_000;

/// How a runner runs.
#[derive(Clone)]
pub struct RunnerOptions {
    /// Clock; give all runners of a process copies of one.
    pub clock: SystemClock,
    /// Core to pin the thread to (one of [`usable_cores`]); `None` = where the kernel likes.
    pub core: Option<usize>,
    /// What zero work means.
    pub idle: IdleStrategy,
    /// Raised by whoever wants all runners to stop; raised by a runner whose agent panicked.
    pub stop: Arc<AtomicBool>,
    /// Descriptors that end a park when readable: `Port::poll_fd` of every port received on.
    pub park_fds: Vec<RawFd>,
    /// Longest park while there is work now and then, ns. Each wake-up takes some microseconds of a CPU that is shared, so a
    /// thread that may be late should sleep on.
    pub park_ns_max: u64,
    /// A park may also take as long as the thread has been idle, up to this, ns.
    pub idle_park_ns_max: u64,
    /// How other threads wake this one.
    pub wakeup: Option<Wakeup>,
    /// Rung after each cycle with work.
    pub wakes: Vec<Bell>,
    /// Wakes those for whom no order may wait. Called before each park, and with housekeeping.
    pub wakes_later: Option<Arc<dyn Fn() + Send + Sync>>,
    /// A busy cycle longer than this counts as an overrun, ns.
    pub cycle_budget_ns: u64,
    /// Scheduling class; what the kernel refuses is told by [`RunnerHandle::scheduling`].
    pub scheduling: Scheduling,
    /// Passed before the first cycle.
    pub gate: Option<Arc<Gate>>,
    /// Whole cycles are measured too, not only each agent: [`RunnerHandle::stages`].
    pub stages: bool,
}

impl RunnerOptions {
    /// Unpinned, parks after 50 us of idling, default budgets.
    pub fn new(clock: SystemClock, stop: Arc<AtomicBool>) -> RunnerOptions {
        RunnerOptions {
            clock,
            core: None,
            idle: IdleStrategy::PARK,
            stop,
            park_fds: Vec::new(),
            park_ns_max: PARK_NS_MAX,
            idle_park_ns_max: 0,
            wakeup: None,
            wakes: Vec::new(),
            wakes_later: None,
            cycle_budget_ns: CYCLE_BUDGET_NS,
            scheduling: Scheduling::Inherited,
            gate: None,
            stages: false,
        }
    }
}

/// What a runner counts; written by its thread only, read by anybody.
#[derive(Default, Debug)]
pub struct RunnerCounters {
    /// Duty cycles.
    pub cycles: AtomicU64,
    /// Cycles in which at least one agent did something.
    pub busy_cycles: AtomicU64,
    /// The time that these cycles have taken, ns.
    pub busy_ns: AtomicU64,
    /// Items handled by all agents.
    pub work: AtomicU64,
    /// Longest busy cycle, ns (start of a busy cycle to the start of the next one).
    pub longest_cycle_ns: AtomicU64,
    /// Busy cycles longer than the budget.
    pub overruns: AtomicU64,
    /// Longest round of housekeeping, ns.
    pub longest_housekeeping_ns: AtomicU64,
    /// Times the thread waited in the kernel.
    pub parks: AtomicU64,
}

impl RunnerCounters {
    /// Names and values, in the order of the fields, for whoever prints them.
    pub fn values(&self) -> [(&'static str, u64); 8] {
        let get = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        [
            ("cycles", get(&self.cycles)),
            ("busy_cycles", get(&self.busy_cycles)),
            ("busy_ns", get(&self.busy_ns)),
            ("work", get(&self.work)),
            ("longest_cycle_ns", get(&self.longest_cycle_ns)),
            ("overruns", get(&self.overruns)),
            ("longest_housekeeping_ns", get(&self.longest_housekeeping_ns)),
            ("parks", get(&self.parks)),
        ]
    }
}

/// One writer per counter: a load and a store are enough, and cheaper than a locked add.
#[inline]
fn add(counter: &AtomicU64, by: u64) {
    counter.store(counter.load(Ordering::Relaxed).wrapping_add(by), Ordering::Relaxed);
}

#[inline]
fn raise(counter: &AtomicU64, to: u64) {
    if to > counter.load(Ordering::Relaxed) {
        counter.store(to, Ordering::Relaxed);
    }
}

/// An agent panicked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AgentPanic {
    /// Runner's name.
    pub runner: String,
    /// Agent's name.
    pub agent: &'static str,
    /// The panic's message, where it was text.
    pub message: String,
}

impl fmt::Display for AgentPanic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "agent {} on runner {} panicked: {}", self.agent, self.runner, self.message)
    }
}

impl std::error::Error for AgentPanic {}

/// Agents that share a thread, in the order in which an order flows through them.
pub struct Runner {
    name: String,
    agents: Vec<Box<dyn Agent + Send>>,
    options: RunnerOptions,
    counters: Arc<RunnerCounters>,
    stages: Arc<Stages>,
    watch: Stopwatch,
    /// For each agent: the stopwatch's ticks behind it if it has worked in this cycle, else 0.
    ends: Box<[u64]>,
    sleep: Sleep,
    /// Index of the agent that runs now: tells whose panic it was.
    current: usize,
    /// Start of the last cycle when it was busy; its end is the next reading of the clock.
    busy_since: Option<Nanos>,
    idle_since: Option<Nanos>,
    /// When the bell was last answered.
    rung_at: Nanos,
    next_housekeeping: Nanos,
}

impl Runner {
    /// A runner for [`Runner::step`] or [`Runner::run_here`].
    pub fn new(
        name: impl Into<String>,
        agents: Vec<Box<dyn Agent + Send>>,
        options: RunnerOptions,
    ) -> Runner {
        let stages = Stages::new(agents.iter().map(|agent| (agent.name(), CYCLE_BUDGET_NS)));
        Runner {
            name: name.into(),
            ends: vec![0; agents.len()].into(),
            agents,
            counters: Arc::new(RunnerCounters::default()),
            stages,
            watch: Stopwatch::new(options.clock),
            sleep: Sleep::new(&options),
            options,
            current: 0,
            busy_since: None,
            idle_since: None,
            rung_at: Nanos(0),
            next_housekeeping: Nanos(0),
        }
    }

    /// The counters, shared.
    pub fn counters(&self) -> Arc<RunnerCounters> {
        self.counters.clone()
    }

    /// What one duty cycle of each agent may take, ns, by the agent's name; [`CYCLE_BUDGET_NS`] where nobody says.
    pub fn with_budgets(mut self, budget_ns: impl Fn(&'static str) -> u64) -> Runner {
        let agents = self.agents.iter().map(|agent| agent.name());
        self.stages = Stages::new(agents.map(|agent| (agent, budget_ns(agent))));
        self
    }

    /// [`Runner::new`] and [`Runner::start`].
    pub fn spawn(
        name: impl Into<String>,
        agents: Vec<Box<dyn Agent + Send>>,
        options: RunnerOptions,
    ) -> std::io::Result<RunnerHandle> {
        Runner::new(name, agents, options).start()
    }

    /// Starts a thread of the runner's name (the kernel shows its first 15 bytes), pins it, and returns
    /// when it is about to enter its loop. Err: the host gives no thread.
    pub fn start(self) -> std::io::Result<RunnerHandle> {
        let mut runner = self;
        let (name, whole_cycles) = (runner.name.clone(), runner.options.stages);
        let (counters, stages) = (runner.counters(), runner.stages.clone());
        let (prepared_tx, prepared_rx) = mpsc::channel();
        let thread = std::thread::Builder::new().name(name.clone()).spawn(move || {
            let prepared = runner.prepare_thread();
            // The receiver waits below; it cannot be gone.
            let _ = prepared_tx.send(prepared);
            if let Some(gate) = &runner.options.gate {
                gate.pass();
            }
            runner.run()
        })?;
        // A thread that died before it answered is as good as not pinned; join tells why.
        let (pinned_core, scheduling, idle) = prepared_rx.recv().unwrap_or_default();
        Ok(RunnerHandle {
            name,
            pinned_core,
            scheduling,
            idle,
            counters,
            stages,
            whole_cycles,
            thread,
        })
    }

    /// Runs on the calling thread (pinning it when asked) until the stop flag is raised.
    pub fn run_here(mut self) -> Result<(), AgentPanic> {
        self.prepare_thread();
        self.run()
    }

    /// What the thread asks of the kernel before its loop: it may not ask later. The core it got, how it
    /// is scheduled, and what it does without work.
    fn prepare_thread(&mut self) -> (Option<usize>, Scheduling, IdleStrategy) {
        touch_stack();
        let core = self.options.core.filter(|&core| pin(core));
        // Spinning is for a core of one's own: without it, it would take everybody's.
        if core != self.options.core && self.options.idle == IdleStrategy::Spin {
            self.options.idle = IdleStrategy::PARK;
        }
        if matches!(self.options.idle, IdleStrategy::Park { .. }) {
            set_timer_slack(self.options.park_ns_max);
        }
        // What came of it is looked at; a refusal is the operator's to hear, not a reason to stop.
        let _ = schedule(self.options.scheduling);
        (core, scheduled(), self.options.idle)
    }

    fn run(&mut self) -> Result<(), AgentPanic> {
        // Agents are dropped after a panic and never called again, so their broken state is
        // not seen by anybody.
        let outcome = catch_unwind(AssertUnwindSafe(|| {
            while !self.options.stop.load(Ordering::Relaxed) {
                let now = self.options.clock.now();
                if self.step(now) == 0 {
                    self.idle(now);
                } else {
                    self.options.wakes.iter().for_each(Bell::ring);
                }
            }
        }));
        outcome.map_err(|payload| {
            self.options.stop.store(true, Ordering::SeqCst);
            AgentPanic {
                runner: self.name.clone(),
                agent: self.agents.get(self.current).map_or("none", |agent| agent.name()),
                message: panic_text(payload.as_ref()),
            }
        })
    }

    /// One duty cycle of every agent at time `now`, and housekeeping when it is due; returns the
    /// work done. Does not idle. For single-threaded tests with time of their own.
    #[inline]
    pub fn step(&mut self, now: Nanos) -> usize {
        if let Some(start) = self.busy_since {
            self.busy_since = None;
            let took = now.since(start);
            add(&self.counters.busy_ns, took);
            raise(&self.counters.longest_cycle_ns, took);
            if took > self.options.cycle_budget_ns {
                add(&self.counters.overruns, 1);
            }
        }
        let work = self.cycle(now);
        add(&self.counters.cycles, 1);
        if work > 0 {
            add(&self.counters.busy_cycles, 1);
            add(&self.counters.work, work as u64);
            self.busy_since = Some(now);
            self.idle_since = None;
        }
        if now >= self.next_housekeeping {
            self.housekeeping(now);
        }
        work
    }

    /// Calls each agent, with a look at the stopwatch behind each that has worked.
    #[inline]
    fn cycle(&mut self, now: Nanos) -> usize {
        let begun = self.watch.ticks();
        let mut work = 0usize;
        for (index, agent) in self.agents.iter_mut().enumerate() {
            self.current = index;
            let done = agent.duty_cycle(now);
            if done > 0 {
                work = work.wrapping_add(done);
                self.ends[index] = self.watch.ticks();
            }
        }
        if work > 0 {
            self.record(begun);
        }
        work
    }

    /// Records the times of a busy cycle. Behind its last agent, so that no order waits for it.
    #[inline(never)]
    fn record(&mut self, begun: u64) {
        let ns = |from: u64, to: u64| self.watch.ns(to.saturating_sub(from));
        let (mut last, mut before_last, mut end) = (begun, begun, 0);
        for (duty, noted) in self.stages.duties().iter().zip(&mut self.ends) {
            end = std::mem::take(noted);
            if end != 0 {
                duty.record(ns(last, end));
                (before_last, last) = (last, end);
            }
        }
        if self.options.stages {
            // Only if the last agent has worked. If it worked alone, the time is 0 and is not recorded.
            if end != 0 {
                self.stages.record_before_last(ns(begun, before_last));
            }
            self.stages.record_cycle(ns(begun, last));
        }
    }

    #[cold]
    fn housekeeping(&mut self, now: Nanos) {
        let begun = self.options.clock.now();
        self.watch.adjust();
        for (index, agent) in self.agents.iter_mut().enumerate() {
            self.current = index;
            agent.housekeeping(now);
        }
        self.options.wakes_later.iter().for_each(|wake| wake());
        self.next_housekeeping = now.plus(HOUSEKEEPING_INTERVAL_NS);
        let took = self.options.clock.now().since(begun);
        raise(&self.counters.longest_housekeeping_ns, took);
        // Housekeeping is not part of the cycle that it interrupts.
        self.busy_since = self.busy_since.map(|start| start.plus(took));
    }

    fn idle(&mut self, now: Nanos) {
        match self.options.idle {
            IdleStrategy::Spin => std::hint::spin_loop(),
            IdleStrategy::Yield => std::thread::yield_now(),
            IdleStrategy::Park { spin_ns } => {
                let since = *self.idle_since.get_or_insert(now);
                if now.since(since) < spin_ns {
                    std::hint::spin_loop();
                } else {
                    self.park(since, now);
                }
            }
        }
    }

    #[inline(never)]
    fn park(&mut self, idle_since: Nanos, now: Nanos) {
        let deadline = self.agents.iter().filter_map(|agent| agent.deadline()).min();
        let lull = Lull {
            idle_ns: now.since(idle_since.max(self.rung_at)),
            limit_ns: deadline.map_or(u64::MAX, |at| at.since(now).max(HELD_UP_PARK_NS)),
            is_held_up: self.agents.iter().any(|agent| agent.is_held_up()),
        };
        if self.sleep.answers(&lull) {
            self.rung_at = now;
        } else {
            self.options.wakes_later.iter().for_each(|wake| wake());
            add(&self.counters.parks, 1);
            self.sleep.park(&lull);
        }
    }
}

/// A running runner, held by whoever started it.
#[derive(Debug)]
pub struct RunnerHandle {
    name: String,
    pinned_core: Option<usize>,
    scheduling: Scheduling,
    idle: IdleStrategy,
    counters: Arc<RunnerCounters>,
    stages: Arc<Stages>,
    whole_cycles: bool,
    thread: JoinHandle<Result<(), AgentPanic>>,
}

impl RunnerHandle {
    /// Runner's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// What the thread does without work: one that was to spin and got no core of its own parks.
    pub fn idle(&self) -> IdleStrategy {
        self.idle
    }

    /// Core that the thread is pinned to; `None` when not asked for, or refused by the host.
    pub fn pinned_core(&self) -> Option<usize> {
        self.pinned_core
    }

    /// How the kernel schedules the thread.
    pub fn scheduling(&self) -> Scheduling {
        self.scheduling
    }

    /// The counters, shared.
    pub fn counters(&self) -> Arc<RunnerCounters> {
        self.counters.clone()
    }

    /// Where the time of a cycle goes; `None` when whole cycles are not measured ([`RunnerOptions::stages`]).
    pub fn stages(&self) -> Option<&Arc<Stages>> {
        self.whole_cycles.then_some(&self.stages)
    }

    /// What each agent takes, and may take.
    pub fn duties(&self) -> &[Duty] {
        self.stages.duties()
    }

    /// The thread has ended (stopped or panicked): join will not wait.
    pub fn is_finished(&self) -> bool {
        self.thread.is_finished()
    }

    /// Waits for the thread's end; tells the panic that ended it. Does not raise the stop flag.
    pub fn join(self) -> Result<(), AgentPanic> {
        match self.thread.join() {
            Ok(outcome) => outcome,
            // A panic outside the agents: dropping one of them, or the runner itself.
            Err(payload) => Err(AgentPanic {
                runner: self.name,
                agent: "none",
                message: panic_text(payload.as_ref()),
            }),
        }
    }
}

/// Waits for all runners; the first panic in the order given is the result. As a panicking agent
/// raises the stop flag, all others end too and this returns: the owner then leaves with an error.
pub fn join_all(handles: Vec<RunnerHandle>) -> Result<(), AgentPanic> {
    let mut outcome = Ok(());
    for handle in handles {
        outcome = outcome.and(handle.join());
    }
    outcome
}

/// Numbers of the cores that the calling thread runs on, ascending; empty when the host does not say.
/// Isolated cores (isolcpus=) are not among them: nobody starts out there.
pub fn available_cores() -> Vec<usize> {
    let mut cores: Vec<usize> =
        core_affinity::get_core_ids().unwrap_or_default().iter().map(|core| core.id).collect();
    cores.sort_unstable();
    cores
}

/// The same, and those of `further` that a thread can be pinned to, which is tried: by threads that end
/// at once.
pub fn usable_cores(further: impl Iterator<Item = usize>) -> Vec<usize> {
    let mut cores = available_cores();
    for core in further {
        let tried = || std::thread::Builder::new().spawn(move || pin(core)).ok()?.join().ok();
        if !cores.contains(&core) && tried() == Some(true) {
            cores.push(core);
        }
    }
    cores.sort_unstable();
    cores
}

/// Pins the calling thread; false when the host refuses.
pub fn pin(core: usize) -> bool {
    core_affinity::set_for_current(core_affinity::CoreId { id: core })
}

/// Stack that a cycle may need, touched before the first one: a page fault costs microseconds.
const STACK_BYTES: usize = 256 << 10;

#[inline(never)]
fn touch_stack() {
    std::hint::black_box(&mut [0u8; STACK_BYTES]);
}

fn panic_text(payload: &(dyn Any + Send)) -> String {
    if let Some(text) = payload.downcast_ref::<&'static str>() {
        (*text).to_owned()
    } else if let Some(text) = payload.downcast_ref::<String>() {
        text.clone()
    } else {
        "a panic without text".to_owned()
    }
}

#[cfg(test)]
#[path = "runner_tests.rs"]
mod tests;
