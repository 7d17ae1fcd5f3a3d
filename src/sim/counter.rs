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

/// Finds the requests for reports that the gateway has dropped because one of its rings was full.
pub(crate) struct DroppedRequests {
    requests: Counter,
    /// Of any kind, between ingress and egress.
    asks_lost: Counter,
    /// Between egress and the resender.
    replay_lost: Counter,
}

impl DroppedRequests {
    /// `counters`: those of an assembly.
    pub(crate) fn among(counters: &[Arc<dyn CounterSet>]) -> DroppedRequests {
        DroppedRequests {
            requests: Counter::among(counters, "gateway_ingress", "replay_requests"),
            asks_lost: Counter::among(counters, "gateway_ingress", "asks_lost"),
            replay_lost: Counter::among(counters, "gateway_egress", "replay_lost"),
        }
    }

    /// True if one may have been dropped since the last call.
    pub(crate) fn take(&mut self) -> bool {
        let (requests, asks_lost) = (self.requests.take(), self.asks_lost.take());
        self.replay_lost.take() > 0 || requests > 0 && asks_lost > 0
    }
}
