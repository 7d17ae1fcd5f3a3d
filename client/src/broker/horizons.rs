//! Horizons: which applied messages wait for reports that have not come yet.
//!
//! Consumes what K and A say, and the number of the next report to be delivered; produces the number through which
//! messages can be concluded. Must not know messages or reports.

/// What K or A said: messages through `applied` are concluded once reports below `next_report` are here.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
struct Horizon {
    applied: u64,
    next_report: u64,
}

/// Horizons kept apart; more are merged, which only delays a conclusion.
const HORIZONS: usize = 8;

/// The horizons that were not reached yet, lowest first.
#[derive(Debug, Default)]
pub(super) struct Horizons {
    kept: [Horizon; HORIZONS],
    count: usize,
}

impl Horizons {
    /// Notes what a K or A said about messages and the reports that belong to them.
    pub fn add(&mut self, applied: u64, next_report: u64) {
        if let Some(last) = self.kept[..self.count].last_mut() {
            if applied <= last.applied {
                return;
            }
            if self.count == HORIZONS {
                *last = Horizon { applied, next_report };
                return;
            }
        }
        self.kept[self.count] = Horizon { applied, next_report };
        self.count += 1;
    }

    /// Forgets what K and A said.
    pub fn clear(&mut self) {
        self.count = 0;
    }

    /// Takes out the horizons whose reports are all below `next_report`; returns the highest number applied by them.
    pub fn reach(&mut self, next_report: u64) -> Option<u64> {
        let reached =
            self.kept[..self.count].iter().take_while(|h| h.next_report <= next_report).count();
        let through = self.kept[..reached].last()?.applied;
        self.kept.copy_within(reached..self.count, 0);
        self.count -= reached;
        Some(through)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_wait_for_their_reports_also_where_horizons_are_merged() {
        let mut horizons = Horizons::default();
        for applied in 1..=10 {
            horizons.add(applied, 10 * applied);
            horizons.add(applied, 1); // said again: no news
        }
        assert_eq!(horizons.reach(9), None);
        assert_eq!(horizons.reach(29), Some(2));
        assert_eq!(horizons.reach(29), None);
        assert_eq!(horizons.reach(99), Some(7));
        assert_eq!(horizons.reach(100), Some(10));
        horizons.add(11, 110);
        horizons.clear();
        assert_eq!(horizons.reach(u64::MAX), None);
    }
}
