//! Reads the counters of a simulated process.

use rialto_base::counters::CounterSet;
use std::sync::Arc;

/// One counter of one agent.
pub(crate) struct Counter {
    set: Arc<dyn CounterSet>,
    name: &'static str,
    taken: u64,
}

impl Counter {
    /// `counters`: those of an assembly, which must have `agent`.
    pub(crate) fn among(
        counters: &[Arc<dyn CounterSet>],
        agent: &str,
        name: &'static str,
    ) -> Counter {
        let set = counters.iter().find(|set| set.agent() == agent).expect("a venue has the agent");
        Counter { set: set.clone(), name, taken: 0 }
    }

    /// What was counted since the last call.
    pub(crate) fn take(&mut self) -> u64 {
        let before = self.taken;
        self.set.visit(&mut |name, value| {
            if name == self.name {
                self.taken = value;
            }
        });
        self.taken - before
    }
}
