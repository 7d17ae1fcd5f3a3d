//! When a voter may promise that its day is quiet.

use crate::cluster::member::{DayLinks, Member};
use crate::cluster::place::Place;
use crate::cluster::quiet::Look;
use rialto_base::types::Nanos;
use rialto_exchange::command::Phase;

/// The promise ends so long before the market opens. So the first orders do not wait for the disk.
const LEAD_NS: u64 = 5_000_000_000;

/// True if a Tick changes nothing that a member relies on. In a call it can bring an auction.
fn has_nothing_to_do(DayLinks { engine, .. }: &DayLinks) -> bool {
    matches!(engine.phase(), Phase::PreOpen | Phase::Closed)
        && !engine.has_calls()
        && !engine.continue_wanted()
        && !engine.day_ended()
        && engine.halted_before().is_none()
}

impl Member {
    /// Makes or removes the file `quiet`. Without a leader it stays: the voter may be about to show it to the others.
    pub(super) fn follow_quiet_hours(&mut self, now: Nanos) {
        // The file may have come with a copy of the directory.
        if self.is_incomplete {
            if self.quiet.is_promised() {
                self.end_quiet();
            }
            return;
        }
        let Some(day) = &self.day else { return };
        let (file, has_leader) = (self.voter.file(), self.voter.raft().leader_id != 0);
        if !has_leader && self.quiet.is_promised() {
            return;
        }
        let is_closed =
            self.quiet_hours.as_ref().is_some_and(|hours| hours.is_closed(now..now.plus(LEAD_NS)));
        let lacks_nothing = has_leader && file.state.has_caught_up(&file.applied);
        let archived = self.log.archived();
        self.quiet.follow(Look {
            ms: self.ticks.ms,
            is_idle: is_closed
                && has_nothing_to_do(day)
                && (lacks_nothing || self.quiet.is_promised()),
            archived: Place { seq: archived.seq.min(day.engine.applied()), ..archived },
            end: || file.end(),
        });
    }
}
