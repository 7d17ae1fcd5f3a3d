//! `rialto cluster force`, and what an operator must do around it. Only in reckless plans.

use super::strikes::clients;
use super::{LOOK_NS, Machine, World, of};
use crate::cluster::faults::Loss;
use crate::cluster::plan::host;
use crate::cluster::{Checked, MS};
use rialto_node::cluster::{DayState, Role, day_name, day_number};

/// The operator waits so long for a leader.
const PATIENCE_NS: u64 = 800 * MS;

impl World {
    /// True if the operator would force now. Each node must have heard of the last time, or two could be forced.
    pub(super) fn may_force(&self) -> bool {
        let newest = self.forced.max(self.group.rank()).max((1, false));
        self.plan.reckless && self.machines.iter().all(|machine| machine.generation == newest)
    }

    /// Tries `force` on one of the nodes that answer, if there has been no leader for long.
    pub(super) fn force_if_needed(&mut self) -> Checked {
        if !self.may_force()
            || self.operator.leaderless_ns(self.now) < PATIENCE_NS
            || !self.dice.percent(10)
        {
            return Ok(());
        }
        let index = self.dice.below(self.machines.len() as u64) as usize;
        let (node, view) = (&self.machines[index].node, self.operator.view());
        let judged = view.report(node.id).map(|_| node.judge_force(&view, self.now));
        let Some((force, place)) = judged.transpose().map_err(of(node.id))?.flatten() else {
            return Ok(());
        };
        let last = day_name(place.day);
        // Trial days do not follow the clock: the cluster would later use the names of lost days again.
        let next = (place.day >> 8) + u32::from(place.state == DayState::Ended);
        let is_later = |day: &String| day_number(day) >> 8 > next;
        if place.day == 0 || force.with_loss != 0 && self.ledger.days().any(is_later) {
            return Ok(());
        }
        node.force(force)?;
        self.lose(
            index,
            &format!("is forced after {last} {}: {force:?}", place.seq.0),
            Loss::Nothing,
            10 * MS,
        );
        self.forced = (force.after + 1, true);
        if force.with_loss != 0 {
            self.forced_with_loss = self.forced;
            self.ledger.on_loss(&last);
            self.replaced =
                Some((self.group.voters.ids[0], index as u8 + 1)).filter(|(old, new)| old != new);
            self.prevent_rival();
        }
        self.counts.add(if force.with_loss != 0 { "forces with loss" } else { "forces" }, 1);
        Ok(())
    }

    /// True for a node of a generation that was given up. What it commits does not count, and it must reach no client.
    pub(super) fn is_fenced(&self, index: usize) -> bool {
        self.machines[index].generation < self.forced_with_loss
    }

    /// Keeps such nodes from the clients until the next look.
    pub(super) fn fence(&mut self) {
        self.prevent_rival();
        for id in 1..=self.plan.nodes {
            if self.is_fenced(usize::from(id) - 1) {
                clients().for_each(|client| self.cut((host(id), client), self.now + 2 * LOOK_NS));
            }
        }
    }

    /// The second generation that an old first voter begins by itself would be later than the forced one. The
    /// operator must not let it run by itself (docs/cluster.md, "A second site"): this one empties it.
    fn prevent_rival(&mut self) {
        let Some((old, new)) = self.replaced else { return };
        let index = usize::from(old) - 1;
        let Machine { node, report, generation, .. } = &self.machines[index];
        if !self.is_fenced(index) {
            self.replaced = None;
        } else if generation.0 == self.forced_with_loss.0
            && report.is_none_or(|own| own.role == Role::Recovering)
            && node.is_between_days()
        {
            self.replaced = None;
            self.replace(index, "could begin a generation");
            self.machines[index].node.config.cluster.iter_mut().for_each(|c| c.voters = vec![new]);
        }
    }

    /// A node of a generation that was given up starts again with an empty disk.
    pub(super) fn replace(&mut self, index: usize, why: &str) {
        self.lose(index, why, Loss::Everything, 50 * MS);
        self.machines[index].report = None;
    }
}
