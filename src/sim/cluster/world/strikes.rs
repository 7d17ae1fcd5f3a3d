//! Makes the faults that are due, as far as the cluster promises to survive them.

use super::{Machine, World, of};
use crate::cluster::faults::{Fault, Loss, Moment, Others};
use crate::cluster::node::Step;
use crate::cluster::operator::INSTRUCTION_NS;
use crate::cluster::plan::{BROKERS, CONSOLE, START, host};
use crate::cluster::{Checked, MS, SECOND};
use crate::{broker_host, subscriber_host};
use rialto_control::config::Durability;
use rialto_node::cluster::{Instruction, Role, Verb};
use std::net::Ipv4Addr;

/// A crash whose moment has not come after so long happens between two cycles.
const DOOM_NS: u64 = 100 * MS;

impl World {
    pub(super) fn make_faults(&mut self) -> Checked {
        if self.now >= self.episode_at && self.now < START + self.plan.run_ns {
            self.episode_at = self.now + self.episodes.pause_ns();
            let faults = self.episodes.draw(self.leader, &Vec::from_iter(self.group.voters.iter()));
            self.agenda.extend(faults.into_iter().map(|(delay, fault)| (self.now + delay, fault)));
        }
        while let Some(due) = self.agenda.iter().position(|(at, _)| *at <= self.now) {
            let (_, fault) = self.agenda.remove(due);
            self.strike(fault)?;
        }
        Ok(())
    }

    fn strike(&mut self, fault: Fault) -> Checked {
        let ns = |time: std::time::Duration| time.as_nanos() as u64;
        if !matches!(fault, Fault::Instruction(_)) {
            self.note(format!("{fault:?}"));
        }
        match fault {
            Fault::Crash { node, moment, loss, down } => {
                let machine = &mut self.machines[usize::from(node) - 1];
                let waits_ns = if matches!(moment, Moment::BetweenCycles) { 0 } else { DOOM_NS };
                machine.doom = Some((loss, ns(down), self.now + waits_ns));
                machine.node.crash_at(Some(moment));
            }
            Fault::Stop { node, loss, down } => {
                let index = usize::from(node) - 1;
                match self.machines[index].node.stop().map_err(of(node))? {
                    Step::Crashed => self.crash(index),
                    _ => self.take_down(index, "is stopped", loss, ns(down)),
                }
                self.counts.add("stops", 1);
            }
            Fault::Freeze { node, thread, time } => {
                self.machines[usize::from(node) - 1].node.freeze(thread, self.now + ns(time));
                self.counts.add("freezes", 1);
            }
            Fault::Cut { node, from, sends, receives, time } => {
                let nodes = (1..=self.plan.nodes).map(host);
                let others: Vec<Ipv4Addr> = match from {
                    Others::Node(other) => vec![host(other)],
                    Others::Nodes => nodes.collect(),
                    Others::Outside => clients().chain([CONSOLE]).collect(),
                    Others::All => nodes.chain(clients()).chain([CONSOLE]).collect(),
                };
                for other in others {
                    let pairs = [(sends, (host(node), other)), (receives, (other, host(node)))];
                    pairs
                        .into_iter()
                        .filter(|(is_cut, _)| *is_cut)
                        .for_each(|(_, pair)| self.cut(pair, self.now + ns(time)));
                }
                self.counts.add("cuts", 1);
            }
            Fault::Clock { node, seconds } => self.set_clock(node, seconds),
            Fault::Line { node, line } => self.set_line(node, line),
            Fault::Instruction(instruction) => self.instruct(instruction),
        }
        Ok(())
    }

    pub(super) fn cut(&mut self, (from, to): (Ipv4Addr, Ipv4Addr), until: u64) {
        self.network.set_pair_cut(from, to, true);
        let end = self.cuts.entry((from, to)).or_default();
        *end = until.max(*end);
    }

    pub(super) fn instruct(&mut self, instruction: Instruction) {
        if instruction.verb == Verb::Promote {
            self.counts.add("promotions", 1);
        } else if self.can_do_without(instruction.id) {
            self.changed_at = self.now;
            self.counts.add("changes of voters", 1);
        } else {
            return;
        }
        self.note(format!("{instruction:?}"));
        self.operator.instruction = Some((instruction, self.now + INSTRUCTION_NS));
    }

    /// True if the cluster promises to survive that node `id` forgets everything: the voters are known, and all others
    /// have their Raft files.
    fn can_do_without(&self, id: u8) -> bool {
        // A frozen thread can hold an instruction up for longer, and reports come later than the change itself.
        let is_reported = |m: &Machine| m.node.last_change() <= Some(self.group.voters.index);
        let are_known = self.ledger.last_time().0 > self.changed_at + SECOND
            && self.machines.iter().filter(|m| m.generation == self.group.rank()).all(is_reported);
        let is_whole = |voter: u8| {
            let Machine { report, stale_file, .. } = &self.machines[usize::from(voter) - 1];
            report.filter(|report| Some(report.file) != *stale_file).is_some_and(|report| {
                report.group.key() == self.group.key()
                    && !matches!(report.role, Role::Copy | Role::Recovering)
            })
        };
        let mut others = self.group.voters.iter().filter(|voter| *voter != id).peekable();
        are_known
            && self.group.rank() >= self.forced
            && others.peek().is_some()
            && others.all(is_whole)
    }

    pub(super) fn crash(&mut self, index: usize) {
        let (loss, down_ns, _) = self.machines[index].doom.take().expect("crashes are asked for");
        self.counts.add("crashes", 1);
        self.take_down(index, "crashes", loss, down_ns);
    }

    /// The process of a node is gone. The loss is made smaller if the cluster does not promise to survive it.
    pub(super) fn take_down(&mut self, index: usize, how: &str, mut loss: Loss, down_ns: u64) {
        let id = index as u8 + 1;
        let at_disk = self.plan.durability == Durability::Disk;
        if loss == Loss::Backup && self.machines[index].node.backup.is_none() {
            loss = Loss::Nothing;
        }
        let forgets = |loss| {
            matches!(loss, Loss::Everything | Loss::Backup) || loss != Loss::Nothing && !at_disk
        };
        if forgets(loss) && !self.can_do_without(id) {
            loss = if at_disk || self.may_force() { Loss::Power } else { Loss::Nothing };
        }
        self.lose(index, how, loss, down_ns);
        self.machines[index].report.take_if(|_| forgets(loss));
    }

    pub(super) fn lose(&mut self, index: usize, how: &str, loss: Loss, down_ns: u64) {
        let id = index as u8 + 1;
        let machine = &mut self.machines[index];
        machine.node.kill(loss);
        machine.node.paused_until = self.now + down_ns;
        machine.role.clear();
        if loss == Loss::Everything {
            // An empty node that is the only voter of its configuration would begin a new cluster.
            machine
                .node
                .config
                .cluster
                .iter_mut()
                .for_each(|cluster| cluster.voters = self.group.voters.iter().collect());
        }
        self.back_up_or_restore(index, loss);
        self.counts.add("losses of memory", u64::from(loss != Loss::Nothing));
        self.counts.add("losses of the disk", u64::from(loss == Loss::Everything));
        self.note(format!("node {id} {how}, loses {loss:?}, is down for {} ms", down_ns / MS));
    }
}

/// Hosts of the brokers and the subscriber.
pub(super) fn clients() -> impl Iterator<Item = Ipv4Addr> {
    (0..BROKERS).map(broker_host).chain([subscriber_host(0)])
}
