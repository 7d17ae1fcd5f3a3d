//! Faults that a node cannot see by itself: a wrong clock, and a line that is half broken.

use super::faults::{Fault, Others};
use super::{Checked, Cluster, Member, World, ensure};
use crate::plan::cluster::host;
use rialto_base::types::units::{MS, SECOND};
use rialto_control::config::Failover;
use rialto_net::memory::Line;
use rialto_node::timekeeper::TOLERANCE_NS;
use std::time::Duration;

/// How far the last part of a run is: one fault that stays until the healthy majority has answered each broker.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Lasting {
    Ahead,
    Since(u64),
    Over,
}

impl World<'_, Cluster> {
    /// Most clocks stay right: the others are corrected first.
    pub(super) fn set_clock(&mut self, node: u8, seconds: i64) {
        for its in self.machines.iter_mut().flat_map(|machine| &mut machine.node) {
            its.clock_error_ns = if its.id == node { seconds * SECOND as i64 } else { 0 };
        }
        self.cast.counts.add("wrong clocks", (seconds != 0).into());
    }

    /// What `node` sends to the other nodes takes `line`. A node that is only far away is as far from the clients.
    pub(super) fn set_line(&mut self, node: u8, line: Option<Line>) {
        (1..=self.cast.plan.nodes).for_each(|to| self.network.set_line(host(node), host(to), line));
        let far = line.filter(|line| line.delay_ns > 0 && line.byte_ns == 0);
        super::strikes::clients().for_each(|to| self.network.set_line(host(node), to, far));
        self.cast.counts.add("bad lines", line.is_some().into());
    }

    /// The log's time is the true one, and no day ends before its time.
    pub(super) fn check_time(&self) -> Checked {
        let ahead = self.cast.ledger.last_time().0.saturating_sub(self.now);
        ensure!(ahead <= TOLERANCE_NS, "the log has the time of a wrong clock", "{ahead} ns ahead");
        // Not the time of EndOfDay: hours follow the trusted time, and a leader's stamps may lag it by the tolerance.
        let Some(began) = self.cast.ledger.ended_day_began else { return Ok(()) };
        if let Some(night) = self.plan.night {
            let early = night.ends.saturating_sub(self.now + self.cast.plan.skew_ns);
            ensure!(
                early == 0 && began.0 < night.ends + TOLERANCE_NS,
                "a day ends early",
                "by {early} ns"
            );
            return Ok(());
        }
        let length = self.now.saturating_sub(began.0);
        let is_due = (1..=(length + self.cast.plan.skew_ns) / SECOND)
            .contains(&self.cast.plan.trial_day_seconds);
        ensure!(is_due, "a day ends early", "after {length} ns");
        Ok(())
    }

    /// Called when the cluster has recovered. True if a fault begins that three voters must bear without an operator.
    pub(super) fn begin_lasting_fault(&mut self) -> bool {
        let is_asked = self.cast.plan.deceives
            && self.cast.plan.failover == Failover::Auto
            && self.cast.group.voters.count() == 3;
        // A voter that has gone back to a snapshot looks well until the others tell it. It is one fault already.
        let is_stale =
            |m: &Member| m.report.is_some_and(|report| Some(report.file) == m.stale_file);
        if !is_asked
            || self.cast.lasting != Lasting::Ahead
            || self.cast.members.iter().any(is_stale)
        {
            return false;
        }
        let (node, time) = (self.cast.leader, Duration::from_secs(3_600));
        let follower = self
            .cast
            .group
            .voters
            .iter()
            .filter(|id| *id != node)
            .nth(self.cast.dice.below(2) as usize);
        let follower = follower.expect("three voters");
        let cut = Fault::Cut { node, from: Others::All, sends: true, receives: true, time };
        let far = Line { delay_ns: 160 * MS, ..Line::GOOD };
        // A leader needs 2 s to find that no client reaches it, and the process of a trial day may end before that.
        let kinds = if self.cast.plan.trial_day_seconds == 0 { 4 } else { 3 };
        let (first, then) = match self.cast.dice.below(kinds) {
            0 => (Fault::Line { node, line: Some(Line { bytes_max: 600, ..Line::GOOD }) }, None),
            // A login then takes over a second: 620 ms at the address that is cut off, and three trips of 160 ms.
            1 if self.cast.plan.trial_day_seconds != 1 => {
                (Fault::Line { node: follower, line: Some(far) }, Some(cut))
            }
            1 | 2 => (self.cast.episodes.wrong_clock(follower), Some(cut)),
            _ => (
                Fault::Cut { node, from: Others::Outside, sends: false, receives: true, time },
                None,
            ),
        };
        self.cast.agenda.push((self.now, first));
        self.cast.agenda.extend(then.map(|fault| (self.now + 500 * MS, fault)));
        self.cast.traders.iter_mut().for_each(|trader| trader.winding_down_from = None);
        (self.cast.lasting, self.cast.faults_end) = (Lasting::Since(self.now), self.now + 600 * MS);
        self.cast.counts.add("lasting faults", 1);
        true
    }

    /// Ends the lasting fault when each broker has had a further order accepted.
    pub(super) fn await_answers(&mut self, since: u64) -> Checked {
        self.cast
            .traders
            .iter_mut()
            .for_each(|trader| _ = trader.winding_down_from.get_or_insert(trader.entered));
        // A broker that meets the end of a trial day waits for up to 5 s.
        let limit_ns = if self.cast.plan.trial_day_seconds == 0 { 10 } else { 60 } * SECOND;
        match self.cast.traders.iter().find_map(|trader| trader.unfinished(&self.cast.ledger)) {
            Some(what) => ensure!(
                self.now < since + limit_ns,
                "a healthy majority answers no order",
                "{what}"
            ),
            None => {
                (self.cast.lasting, self.cast.faults_end, self.cast.healed, self.cast.answered) =
                    (Lasting::Over, self.now, None, None)
            }
        }
        Ok(())
    }
}
