//! `rialto cluster force`, and what an operator must do around it. Only in reckless plans, and where a long Genesis is lost.

use super::faults::Loss;
use super::strikes::clients;
use super::{Checked, Cluster, LOOK_NS, Machine, World, of};
use crate::plan::cluster::host;
use rialto_base::types::Nanos;
use rialto_base::types::units::MS;
use rialto_node::cluster::home::{self, Force, Identity};
use rialto_node::cluster::view::View;
use rialto_node::cluster::{DayState, Group, Place, Role, day_name, day_number};
use rialto_store::StoreError;

/// The operator waits so long for a leader.
const PATIENCE_NS: u64 = 800 * MS;

impl World<'_, Cluster> {
    /// True if the operator would force now. Each node must have heard of the last time, or two could be forced.
    pub(super) fn may_force(&self) -> bool {
        let Cluster { plan, group, members, forced, .. } = &self.cast;
        (plan.reckless || self.has_lost_genesis())
            && group.generation != 0
            && group.forces() >= *forced
            && members.iter().all(|member| member.group.rank() == group.rank())
    }

    /// True if `cluster status` asks for `force` although each voter has its Raft file: a Genesis was too long for it.
    fn has_lost_genesis(&self) -> bool {
        let view = self.cast.operator.view();
        view.needs_force() && view.members.iter().all(|node| node.role != Role::Recovering)
    }

    /// Tries `force` on one of the nodes that answer, if there has been no leader for long.
    pub(super) fn force_if_needed(&mut self) -> Checked {
        if !self.may_force()
            || self.cast.operator.leaderless_ns(self.now) < PATIENCE_NS
            || !self.cast.dice.percent(10)
        {
            return Ok(());
        }
        let index = self.cast.dice.below(self.machines.len() as u64) as usize;
        let (machine, view, id) =
            (&self.machines[index], self.cast.operator.view(), index as u8 + 1);
        if view.report(id).is_none() || machine.host.is_troubled() {
            return Ok(());
        }
        let failed = |error: StoreError| of(index)(("`force` fails", error.to_string()));
        let Some((force, place)) = machine.judge_force(id, &view).map_err(failed)? else {
            return Ok(());
        };
        let last = day_name(place.day);
        // Trial days do not follow the clock: the cluster would later use the names of lost days again.
        let next = (place.day >> 8) + u32::from(place.state == DayState::Ended);
        let is_later = |day: &String| day_number(day) >> 8 > next;
        if force.with_loss != 0 && self.cast.ledger.days().any(is_later) {
            return Ok(());
        }
        force.write(machine.host.outside(), &machine.config.data).map_err(failed)?;
        self.note(format!("node {id} is forced after {last} {}: {force:?}", place.seq.0));
        // At once, so that the log still ends there.
        self.machines[index].supervise();
        self.watch(index, true)?;
        let cast = &mut self.cast;
        cast.forced = Group { generation: force.after, ..cast.group }.forces() + 1;
        if force.with_loss != 0 {
            cast.forced_with_loss = cast.forced;
            cast.ledger.on_loss(&last);
        }
        cast.counts.add(if force.with_loss != 0 { "forces with loss" } else { "forces" }, 1);
        Ok(())
    }

    /// A start has refused the last `force` with `text`. That is right only if the node has lost its Raft file since the request,
    /// because the operator has then not accepted the loss. The operator may force again.
    pub(super) fn withdraw_force(&mut self, index: usize, text: String) -> Checked {
        let cast = &mut self.cast;
        if cast.members[index].report.is_some() || cast.forced == cast.forced_with_loss {
            return Err(("a start was refused", text));
        }
        cast.forced = cast.group.forces();
        Ok(())
    }

    /// True for a node of a generation that was given up. What it commits does not count, and it must reach no client.
    pub(super) fn is_fenced(&self, index: usize) -> bool {
        self.cast.members[index].group.forces() < self.cast.forced_with_loss
    }

    /// Keeps such nodes from the clients until the next look.
    pub(super) fn fence(&mut self) {
        for id in 1..=self.cast.plan.nodes {
            if self.is_fenced(usize::from(id) - 1) {
                clients().for_each(|client| self.cut((host(id), client), self.now + 2 * LOOK_NS));
            }
        }
    }

    /// A node of a generation that was given up starts again with an empty disk.
    pub(super) fn replace(&mut self, index: usize, why: &str) {
        self.lose(index, why, Loss::Everything, 50 * MS);
        self.cast.members[index].report = None;
    }
}

impl Machine<'_> {
    /// What `rialto cluster force` would request here, on node `id`, and where the log ends; `None` if it refuses.
    fn judge_force(
        &self,
        id: u8,
        cluster: &View<'_>,
    ) -> Result<Option<(Force, Place)>, StoreError> {
        let (files, data) = (self.host.outside_storage(), &self.config.data);
        let Some(identity) = Identity::read(&*files, data)? else { return Ok(None) };
        let place = home::place(&files, data)?;
        let force = cluster.force(id, (&identity, self.survivor(), place), Nanos(self.now));
        Ok(force.ok().map(|force| (force, place)))
    }
}
