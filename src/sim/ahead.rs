//! Reads `ahead_of_feed` of a simulated process.

use rialto_base::counters::CounterSet;
use std::sync::Arc;

/// The counters of one process' egress.
pub(crate) struct AheadOfFeed {
    egress: Arc<dyn CounterSet>,
    taken: u64,
}

impl AheadOfFeed {
    /// `counters`: those of an assembly.
    pub(crate) fn among(counters: &[Arc<dyn CounterSet>]) -> AheadOfFeed {
        let egress = counters
            .iter()
            .find(|set| set.agent() == "gateway_egress")
            .expect("a venue has an egress");
        AheadOfFeed { egress: egress.clone(), taken: 0 }
    }

    /// The reports that were counted since the last call.
    pub(crate) fn take(&mut self) -> u64 {
        let before = self.taken;
        self.egress.visit(&mut |name, value| {
            if name == "ahead_of_feed" {
                self.taken = value;
            }
        });
        self.taken - before
    }
}
