//! The measuring loop: throughput passes, then latency on a fresh engine.
//!
//! Consumes a plan and an engine; produces the outcome, which must equal the plan's, and the times.
//! Must not know what the engine does.

use hdrhistogram::Histogram;

use crate::host::Usage;
use crate::stream::digest::Outcome;
use crate::stream::reference::Plan;
use crate::ticks;

/// Turns before its own at which an engine is told of a command, three times.
pub const DISTANCES: [usize; 3] = [16, 8, 4];

/// A layer that can be fed a stream.
pub trait Engine {
    /// Name of the layer in reports.
    const SCOPE: &'static str;
    /// A command as the layer takes it.
    type Command;

    /// Translates the stream, one command per step; not timed.
    fn translate(plan: &Plan) -> Vec<Self::Command>;

    /// A fresh engine, ready for the first command of the prefill; not timed.
    fn fresh(plan: &Plan) -> Self;

    /// Applies one command: what is measured.
    fn apply(&mut self, command: &Self::Command);

    /// True when the layer looks ahead with books of this size. Asked once for each throughput pass.
    fn looks_ahead(&self) -> bool {
        false
    }

    /// Looks ahead at commands whose turn comes [`DISTANCES`] later; changes no result. Only in throughput passes.
    fn ahead(&mut self, _coming: [&Self::Command; 3]) {}

    /// Applies the commands of a throughput pass, in order.
    fn apply_all(&mut self, commands: &[Self::Command]) {
        let [far, near, next] = DISTANCES;
        let mut rest = commands;
        if self.looks_ahead() {
            while rest.len() > far {
                self.ahead([&rest[far], &rest[near], &rest[next]]);
                self.apply(&rest[0]);
                rest = &rest[1..];
            }
        }
        for command in rest {
            self.apply(command);
        }
    }

    /// Forgets the fills of the prefill.
    fn start_timed(&mut self);

    /// What it has come to; not timed.
    fn outcome(&self, plan: &Plan) -> Outcome;
}

/// One throughput pass.
#[derive(Clone, Copy, Debug)]
pub struct Pass {
    /// Nanoseconds per command by the clock on the wall.
    pub wall_ns: f64,
    /// Nanoseconds per command that the thread had its core: the same on a quiet host.
    pub cpu_ns: f64,
    /// Times the thread lost its core to somebody else.
    pub preempted: u64,
}

/// What one scope came to.
pub struct Measured {
    /// Name of the layer.
    pub scope: &'static str,
    /// Fills and book, equal in every pass.
    pub outcome: Outcome,
    /// Throughput passes, all commands of the timed part in one go.
    pub passes: Vec<Pass>,
    /// Times the latency pass lost its core to somebody else: each is one of the longest commands.
    pub latency_preempted: u64,
    /// Time of each command in ticks.
    pub latency: Histogram<u64>,
    /// Longest of them, exactly.
    pub latency_max: u64,
}

/// A scope whose passes can be taken one at a time, so that those of several scopes alternate.
pub trait Scope {
    /// One throughput pass on a fresh engine. The error says in what its outcome differs from the plan's.
    fn pass(&mut self) -> Result<Pass, String>;

    /// One latency pass on a fresh engine; returns it with all throughput passes so far.
    fn finish(&mut self) -> Result<Measured, String>;
}

/// An engine with its commands. Holds memory for the commands only: each pass makes an engine and drops it.
pub struct Prepared<'a, E: Engine> {
    plan: &'a Plan,
    fresh: Box<dyn Fn(&Plan) -> E>,
    commands: Vec<E::Command>,
    passes: Vec<Pass>,
}

impl<'a, E: Engine> Prepared<'a, E> {
    /// Translates the plan's commands. `fresh` makes an engine for each pass.
    pub fn new(plan: &'a Plan, fresh: impl Fn(&Plan) -> E + 'static) -> Prepared<'a, E> {
        let (commands, fresh) = (E::translate(plan), Box::new(fresh));
        Prepared { plan, fresh, commands, passes: Vec::new() }
    }

    /// An engine after the prefill, and the commands of the timed part.
    fn start(&self) -> (E, &[E::Command]) {
        let (prefill, timed) = self.commands.split_at(self.plan.stream.prefill);
        let mut engine = (self.fresh)(self.plan);
        for command in prefill {
            engine.apply(command);
        }
        engine.start_timed();
        (engine, timed)
    }
}

impl<E: Engine> Scope for Prepared<'_, E> {
    fn pass(&mut self) -> Result<Pass, String> {
        let (mut engine, timed) = self.start();
        let usage = Usage::now();
        #[allow(clippy::disallowed_methods)]
        // a measuring tool: there is no agent to hand time down
        let before = std::time::Instant::now();
        engine.apply_all(timed);
        let wall_ns = before.elapsed().as_nanos() as f64;
        let used = Usage::now();
        let each = 1.0 / timed.len().max(1) as f64;
        let pass = Pass {
            wall_ns: wall_ns * each,
            cpu_ns: (used.cpu_ns - usage.cpu_ns) as f64 * each,
            preempted: used.preempted - usage.preempted,
        };
        expect_same::<E>(&engine.outcome(self.plan), self.plan)?;
        self.passes.push(pass);
        Ok(pass)
    }

    fn finish(&mut self) -> Result<Measured, String> {
        let (mut engine, timed) = self.start();
        // One word per command, written before: recording must not fault pages in between.
        let mut taken = vec![u32::MAX; timed.len()];
        let usage = Usage::now();
        for (command, taken) in timed.iter().zip(&mut taken) {
            let before = ticks::start();
            engine.apply(command);
            let after = ticks::stop();
            *taken = u32::try_from(after - before).unwrap_or(u32::MAX);
        }
        let latency_preempted = Usage::now().preempted - usage.preempted;
        let outcome = engine.outcome(self.plan);
        expect_same::<E>(&outcome, self.plan)?;
        // Three digits: 0.1% of each value. Bounds given: recording must not saturate below the longest.
        let mut latency = Histogram::new_with_bounds(1, u64::from(u32::MAX), 3)
            .map_err(|error| format!("histogram: {error}"))?;
        for &ticks in &taken {
            latency.saturating_record(u64::from(ticks));
        }
        let latency_max = u64::from(taken.iter().copied().max().unwrap_or(0));
        let passes = std::mem::take(&mut self.passes);
        let scope = E::SCOPE;
        Ok(Measured { scope, outcome, passes, latency_preempted, latency, latency_max })
    }
}

/// Runs `reps` throughput passes, one at least, and one latency pass. The error says in what the outcomes differ.
pub fn run(mut scope: impl Scope, reps: usize) -> Result<Measured, String> {
    for _ in 0..reps.max(1) {
        scope.pass()?;
    }
    scope.finish()
}

fn expect_same<E: Engine>(got: &Outcome, plan: &Plan) -> Result<(), String> {
    if *got == plan.expected {
        return Ok(());
    }
    Err(format!("{}: got {got:x?}, the reference book says {:x?}", E::SCOPE, plan.expected))
}

impl Measured {
    /// Nanoseconds per command of the fastest throughput pass.
    pub fn best_ns(&self) -> f64 {
        self.passes.iter().map(|pass| pass.wall_ns).fold(f64::INFINITY, f64::min)
    }

    /// Nanoseconds of core time per command of the pass that used least.
    pub fn best_cpu_ns(&self) -> f64 {
        self.passes.iter().map(|pass| pass.cpu_ns).fold(f64::INFINITY, f64::min)
    }

    /// Nanoseconds per command over all throughput passes.
    pub fn mean_ns(&self) -> f64 {
        self.passes.iter().map(|pass| pass.wall_ns).sum::<f64>() / self.passes.len() as f64
    }
}
