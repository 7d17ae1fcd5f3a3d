//! Where the time of a busy cycle goes: one distribution per agent of a thread, and what each may take.
//!
//! Written by the runner's thread, read by anybody. An agent that had nothing to do is not counted, so
//! that each distribution is of work done; with one order in flight that is the order's residence in
//! each stage. Must not know what the agents are.

use crate::counters::{Counter, Distribution};
use std::sync::Arc;

/// Durations of one runner's agents and of its cycles, ns.
#[derive(Debug)]
pub struct Stages {
    agents: Vec<Duty>,
    cycle: Arc<Distribution>,
    before_last: Arc<Distribution>,
}

/// An agent's duty cycles in which it had work, since the start.
#[derive(Debug)]
pub struct Duty {
    agent: &'static str,
    budget_ns: u64,
    overruns: Counter,
    took: Arc<Distribution>,
}

impl Duty {
    /// The agent has worked for `ns`; 0 = nobody knows how long.
    #[inline]
    pub(super) fn record(&self, ns: u64) {
        if ns > 0 {
            self.took.record(ns);
        }
        if ns > self.budget_ns {
            self.overruns.add(1);
        }
    }

    /// The agent's name.
    pub fn agent(&self) -> &'static str {
        self.agent
    }

    /// What one duty cycle of it may take, ns.
    pub fn budget_ns(&self) -> u64 {
        self.budget_ns
    }

    /// Duty cycles that took longer. Whatever took the CPU away from the agent meanwhile is in it.
    pub fn overruns(&self) -> u64 {
        self.overruns.get()
    }

    /// What they took, ns. Includes idle agents right before this one.
    pub fn took(&self) -> &Distribution {
        &self.took
    }
}

impl Stages {
    /// Empty, of agents with the budget of each, ns; allocates and touches everything.
    pub(super) fn new(agents: impl Iterator<Item = (&'static str, u64)>) -> Arc<Stages> {
        let duty = |(agent, budget_ns)| Duty {
            agent,
            budget_ns,
            overruns: Counter::default(),
            took: Distribution::new(),
        };
        let agents = agents.map(duty).collect();
        Arc::new(Stages { agents, cycle: Distribution::new(), before_last: Distribution::new() })
    }

    /// A busy cycle took `ns`; 0 as in [`Duty::record`].
    #[inline]
    pub(super) fn record_cycle(&self, ns: u64) {
        if ns > 0 {
            self.cycle.record(ns);
        }
    }

    /// It took `ns` before its last agent; 0 as in [`Duty::record`].
    #[inline]
    pub(super) fn record_before_last(&self, ns: u64) {
        if ns > 0 {
            self.before_last.record(ns);
        }
    }

    /// Each agent, in the order of a cycle.
    #[inline]
    pub fn duties(&self) -> &[Duty] {
        &self.agents
    }

    /// Name and distribution of each agent, in the order of a cycle.
    pub fn agents(&self) -> impl Iterator<Item = (&'static str, &Distribution)> {
        self.agents.iter().map(|duty| (duty.agent, duty.took()))
    }

    /// From the start of a busy cycle to the end of its last agent. Empty unless asked for.
    pub fn cycle(&self) -> &Distribution {
        &self.cycle
    }

    /// The same to the moment before its last agent, in cycles in which that one worked too, behind another: over AF_XDP
    /// that is the transmitting duty, whose time is the kernel's. Empty unless asked for.
    pub fn before_last(&self) -> &Distribution {
        &self.before_last
    }
}
