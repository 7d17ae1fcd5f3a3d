//! What the cluster must do after the faults end: answer orders, finish mass cancels and days, bring all nodes up to date.

use super::{Checked, Cluster, Machine, World, ensure};
use crate::Actor;
use rialto_base::types::Nanos;
use rialto_base::types::units::SECOND;
use rialto_node::cluster::{Role, day_name};
use rialto_store::Storage;

/// The cluster has so long to recover after the last fault. A broker that is refused at the end of a trial day waits for
/// up to 5 s, and may meet the end of another one.
const RECOVERY_NS: u64 = 60 * SECOND;
/// Meanwhile it must commit something this often. The last faults can last for 2.5 s more.
const STANDSTILL_NS: u64 = 10 * SECOND;

impl World<'_, Cluster> {
    /// After the faults: true when the cluster has done all that it must. Err when it takes too long.
    pub(super) fn has_recovered(&mut self) -> Checked<bool> {
        let faults_end = self.cast.faults_end;
        if self.now < faults_end {
            return Ok(false);
        }
        self.healing_since.get_or_insert(self.now);
        let is_crash_due = self.cast.members.iter().any(|member| member.doom.is_some());
        if is_crash_due || !self.cast.agenda.is_empty() {
            return Ok(false);
        }
        if let super::trust::Lasting::Since(since) = self.cast.lasting {
            return self.await_answers(since).map(|()| false);
        }
        if self.cast.healed.is_none() {
            self.set_clock(0, 0);
            (1..=self.cast.plan.nodes).for_each(|node| self.set_line(node, None));
            self.machines.iter_mut().for_each(Machine::heal);
            self.note("no more faults".into());
            self.cast.healed = Some(self.cast.ledger.end());
            self.network.set_links(Vec::new());
            self.cast.cuts.values_mut().for_each(|until| *until = 0);
            self.cast.acting.iter_mut().for_each(Actor::quiesce);
            self.cast
                .traders
                .iter_mut()
                .for_each(|trader| trader.winding_down_from = Some(trader.entered));
        }
        self.empty_stranded_node();
        let Some(what) = self.unfinished() else { return Ok(true) };
        let moved = faults_end.max(self.cast.ledger.last_time().0);
        let limit = (faults_end + RECOVERY_NS).min(moved + STANDSTILL_NS);
        let reports = || Vec::from_iter(self.machines.iter().filter_map(Machine::report));
        ensure!(self.now < limit, "no progress after the faults ended", "{what}\n{:?}", reports());
        Ok(false)
    }

    /// Follows the advice of `cluster status` for a node that cannot finish a day, if indeed no other disk has that day.
    /// A node that is stranded in the same day does not count.
    fn empty_stranded_node(&mut self) {
        let stranded_in = |machine: &Machine| machine.report().map_or(0, |it| it.unavailable_day);
        let is_stranded = |&index: &usize| {
            let day = stranded_in(&self.machines[index]);
            let has_day = |machine: &Machine| {
                stranded_in(machine) != day
                    && machine.host.outside().exists(&machine.config.data.join(day_name(day)))
            };
            let mut others = (0..self.machines.len()).filter(|&other| other != index);
            day != 0 && !others.any(|other| has_day(&self.machines[other]))
        };
        if let Some(index) = (0..self.machines.len()).find(is_stranded) {
            self.replace(index, "has a day that all others have lost, and is emptied");
        }
    }

    fn unfinished(&mut self) -> Option<String> {
        let clients =
            self.cast.traders.iter().find_map(|trader| trader.unfinished(&self.cast.ledger));
        let faults_end = Nanos(self.plan.start + self.plan.run_ns);
        let act = self.cast.acting.as_ref().and_then(|acting| acting.waits_since(faults_end));
        let clients = clients.or(act.map(|deed| format!("no answer to: {deed}")));
        if let Some(what) = clients.or_else(|| self.cast.subscriber.unfinished(&self.cast.ledger)) {
            return Some(what);
        }
        let (day, last) = &*self.cast.answered.get_or_insert_with(|| self.cast.ledger.end());
        if self.cast.plan.trial_day_seconds > 0
            && self.cast.healed.as_ref().is_some_and(|(open, _)| *open == self.cast.ledger.end().0)
        {
            return Some(format!("day {day} does not end"));
        }
        self.machines.iter().zip(&self.cast.members).find_map(|(machine, member)| {
            let cursor = member.watch.as_ref().map(|watch| &watch.cursor);
            let engine = cursor.zip(machine.exchange.as_ref().map(|exchange| exchange.status()));
            let lacks = match (engine, machine.report()) {
                (Some((cursor, engine)), _) if (&cursor.day, engine.applied().0) < (day, *last) => {
                    "has not caught up"
                }
                (Some((_, engine)), _) if engine.continue_wanted() => {
                    "has a mass cancel that does not end"
                }
                (Some(_), Some(report)) if report.role != Role::Recovering => return None,
                (Some(_), _) => "has not recovered",
                (None, _) => "has no day",
            };
            Some(machine.named(&format!("it {lacks}: {:?}", machine.report())))
        })
    }
}
