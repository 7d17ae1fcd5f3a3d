//! The alarm about agents that are slower than their budget, minute by minute.
//!
//! Looks at threads that never sleep: only those have a CPU of their own, where an overrun is a fault. Produces one
//! line when it begins.

use super::begins;
use rialto_base::agent::{IdleStrategy, RunnerHandle};
use rialto_base::types::Nanos;
use rialto_base::types::text::grouped;
use rialto_base::types::units::MINUTE;
use std::collections::BTreeMap;

/// Overruns of one agent in a minute that are told: one a second.
const OVERRUNS: u64 = 60;

/// Overruns that were known when the minute began.
#[derive(Default)]
pub(super) struct SlowAgents {
    begun: Option<Nanos>,
    known: BTreeMap<&'static str, u64>,
    told: bool,
}

impl SlowAgents {
    /// The line to tell, if slow minutes begin.
    pub(super) fn look(&mut self, runners: &[RunnerHandle], now: Nanos) -> Option<String> {
        let begun = *self.begun.get_or_insert(now);
        // Another day's clock may be behind the last one's.
        if begun <= now && now.since(begun) < MINUTE {
            return None;
        }
        let spins = runners.iter().filter(|runner| runner.idle() == IdleStrategy::Spin);
        let overruns = spins
            .flat_map(|runner| runner.duties())
            .map(|d| (d.agent(), d.overruns(), d.budget_ns()));
        let line = self.end_minute(overruns);
        self.begun = Some(now);
        line
    }

    /// `overruns`: agent, count since the start, budget in ns.
    fn end_minute(
        &mut self,
        overruns: impl Iterator<Item = (&'static str, u64, u64)>,
    ) -> Option<String> {
        let mut worst = (0, "", 0);
        for (agent, count, budget_ns) in overruns {
            // Another day's count begins anew.
            let before = self.known.insert(agent, count).unwrap_or(0);
            worst = worst.max((count.saturating_sub(before), agent, budget_ns));
        }
        let (count, agent, budget_ns) = worst;
        begins(&mut self.told, count >= OVERRUNS).then(|| {
            format!(
                "{agent} took longer than its {} us {} times in the last minute, and orders waited for it: `rialto \
                 minutes` shows when the day was slow, `rialto doctor` which settings of this host are wrong",
                budget_ns / 1_000,
                grouped(count)
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_minutes_are_told_once_with_the_worst_agent() {
        let mut slow = SlowAgents::default();
        let mut minute = |engine, egress| {
            slow.end_minute(
                [("engine", engine, 50_000), ("gateway_egress", egress, 50_000)].into_iter(),
            )
        };
        assert_eq!(minute(10, 59), None);
        let line = minute(1_300, 160).expect("slow");
        assert!(line.starts_with("engine took longer than its 50 us 1,290 times"), "{line}");
        assert_eq!(minute(2_600, 160), None, "told already");
        assert_eq!(minute(2_600, 160), None);
        assert!(minute(2_600, 260).is_some_and(|line| line.starts_with("gateway_egress")));
    }
}
