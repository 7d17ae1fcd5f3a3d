//! Makes the faults that are due, as far as the cluster promises to survive them.

use super::faults::{Fault, Loss, Moment, Others};
use super::operator::INSTRUCTION_NS;
use super::{Cluster, Doom, Machine, Member, Venue, World};
use crate::plan::cluster::{BROKERS, CONSOLE, host};
use crate::world::Ending;
use crate::{Happening, broker_host, subscriber_host};
use rialto_base::types::units::{MS, SECOND};
use rialto_control::config::Durability;
use rialto_node::cluster::{Instruction, Role, Verb};
use std::net::Ipv4Addr;

/// A crash whose moment has not come after so long happens between two cycles.
const DOOM_NS: u64 = 100 * MS;

impl World<'_, Cluster> {
    /// Draws the faults of the episode `choice`, for the roles of this moment.
    pub(super) fn begin_episode(&mut self, choice: u64) {
        let cast = &mut self.cast;
        let faults =
            cast.episodes.draw(choice, cast.leader, &Vec::from_iter(cast.group.voters.iter()));
        cast.agenda.extend(faults.into_iter().map(|(delay, fault)| (self.now + delay, fault)));
        self.draw_false_notice(choice);
    }

    pub(super) fn make_faults(&mut self) {
        while let Some(due) = self.cast.agenda.iter().position(|(at, _)| *at <= self.now) {
            let (_, fault) = self.cast.agenda.remove(due);
            self.make(fault);
        }
        for index in 0..self.machines.len() {
            if self.cast.members[index].doom.is_some_and(|doom| self.now >= doom.latest) {
                self.machines[index].die(0, Happening::Crashed);
                self.observe(index, true);
            }
        }
    }

    fn make(&mut self, fault: Fault) {
        let ns = |time: std::time::Duration| time.as_nanos() as u64;
        if !matches!(fault, Fault::Instruction(_) | Fault::Notice { .. }) {
            self.note(format!("{fault:?}"));
        }
        match fault {
            Fault::Crash { node, moment, loss, down } => {
                let waits_ns = if matches!(moment, Moment::BetweenCycles) { 0 } else { DOOM_NS };
                let (index, latest) = (usize::from(node) - 1, self.now + waits_ns);
                self.cast.members[index].doom = Some(Doom { loss, down_ns: ns(down), latest });
                self.machines[index].crash_at(moment);
            }
            Fault::Stop { node, loss, down } => {
                let index = usize::from(node) - 1;
                self.machines[index].stop_exchange(0, false);
                self.observe(index, true);
                self.take_down(index, "is stopped", loss, ns(down));
                self.cast.counts.add("stops", 1);
            }
            Fault::BackUp { node } => self.back_up(usize::from(node) - 1),
            Fault::Freeze { node, thread, time } => {
                let (machine, until) =
                    (&mut self.machines[usize::from(node) - 1], self.now + ns(time));
                match &mut machine.exchange {
                    Some(exchange) => drop(exchange.freeze(thread, until)),
                    None => machine.as_node().frozen_until = until,
                }
                self.cast.counts.add("freezes", 1);
            }
            Fault::Cut { node, from, sends, receives, time } => {
                let nodes = (1..=self.cast.plan.nodes).map(host);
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
                self.cast.counts.add("cuts", 1);
            }
            Fault::Clock { node, seconds } => self.set_clock(node, seconds),
            Fault::Line { node, line } => self.set_line(node, line),
            Fault::Instruction(instruction) => self.instruct(instruction),
            Fault::Notice { index } => self.send_notice(index),
        }
    }

    pub(super) fn cut(&mut self, (from, to): (Ipv4Addr, Ipv4Addr), until: u64) {
        self.network.set_pair_cut(from, to, true);
        let end = self.cast.cuts.entry((from, to)).or_default();
        *end = until.max(*end);
    }

    pub(super) fn instruct(&mut self, instruction: Instruction) {
        if instruction.verb == Verb::Promote {
            self.cast.counts.add("promotions", 1);
        } else if self.can_do_without(instruction.id) {
            self.cast.changed_at = self.now;
            self.cast.counts.add("changes of voters", 1);
        } else {
            return;
        }
        self.note(format!("{instruction:?}"));
        self.cast.operator.instruction = Some((instruction, self.now + INSTRUCTION_NS));
    }

    /// True if the cluster promises to survive that node `id` forgets everything: the voters are known, and all others
    /// have their Raft files.
    fn can_do_without(&self, id: u8) -> bool {
        // A frozen thread can hold an instruction up for longer, and reports come later than the change itself.
        let cast = &self.cast;
        let is_reported = |(machine, member): (&Machine, &Member)| {
            let last_change = || machine.survivor().map(|file| file.last_voters().index);
            member.group.rank() != cast.group.rank()
                || last_change() <= Some(cast.group.voters.index)
        };
        let are_known = cast.ledger.last_time().0 > cast.changed_at + SECOND
            && self.machines.iter().zip(&cast.members).all(is_reported);
        let is_whole = |voter: u8| {
            let Member { report, stale_file, .. } = &cast.members[usize::from(voter) - 1];
            report.filter(|report| Some(report.file) != *stale_file).is_some_and(|report| {
                report.group.key() == self.cast.group.key()
                    && !matches!(report.role, Role::Copy | Role::Recovering)
            })
        };
        let mut others = self.cast.group.voters.iter().filter(|voter| *voter != id).peekable();
        are_known
            && cast.group.forces() >= cast.forced
            && others.peek().is_some()
            && others.all(is_whole)
    }

    pub(super) fn crash(&mut self, index: usize) {
        // Without a doom an agent has panicked, and the run ends.
        let Some(Doom { loss, down_ns, .. }) = self.cast.members[index].doom.take() else { return };
        self.cast.counts.add("crashes", 1);
        self.take_down(index, "crashes", loss, down_ns);
    }

    /// The process of a node is gone. The loss is made smaller if the cluster does not promise to survive it.
    pub(super) fn take_down(&mut self, index: usize, how: &str, mut loss: Loss, down_ns: u64) {
        let id = index as u8 + 1;
        let at_disk = self.cast.plan.durability == Durability::Disk;
        if loss == Loss::Backup && self.cast.members[index].backup.is_none() {
            loss = Loss::Nothing;
        }
        let forgets = |loss| {
            matches!(loss, Loss::Everything | Loss::Backup) || loss != Loss::Nothing && !at_disk
        };
        if forgets(loss) && !self.can_do_without(id) {
            loss = if at_disk || self.may_force() { Loss::Power } else { Loss::Nothing };
        }
        self.lose(index, how, loss, down_ns);
        self.cast.members[index].report.take_if(|_| forgets(loss));
    }

    pub(super) fn lose(&mut self, index: usize, how: &str, loss: Loss, down_ns: u64) {
        let id = index as u8 + 1;
        self.announce_end(index, loss == Loss::Nothing);
        let (machine, cast) = (&mut self.machines[index], &mut self.cast);
        (cast.members[index].watch, cast.members[index].role) = (None, String::new());
        machine.lose(loss, down_ns);
        if loss == Loss::Everything {
            // An empty node that is the only voter of its configuration would begin a new cluster.
            machine
                .config
                .cluster
                .iter_mut()
                .for_each(|cluster| cluster.voters = cast.group.voters.iter().collect());
            // The days that follow a backup may now be on no disk.
            cast.members.iter_mut().for_each(|member| member.backup = None);
        }
        if loss == Loss::Backup {
            self.put_back(index);
        }
        self.cast.counts.add("losses of memory", u64::from(loss != Loss::Nothing));
        self.cast.counts.add("losses of the disk", u64::from(loss == Loss::Everything));
        self.note(format!("node {id} {how}, loses {loss:?}, is down for {} ms", down_ns / MS));
    }
}

impl Machine<'_> {
    /// The process will crash at `moment`. Between two cycles the world makes the crash itself.
    fn crash_at(&mut self, moment: Moment) {
        let (raft, gateway, storage) = match moment {
            Moment::AfterRaftSent(n) => (n, 0, 0),
            Moment::AfterGatewaySent(n) => (0, n, 0),
            Moment::InStorage(n) => (0, 0, n),
            Moment::BetweenCycles => (0, 0, 0),
        };
        let addresses = self.as_node().addresses;
        self.network.crash_after(addresses.raft, raft);
        self.network.crash_after(addresses.gateway, gateway);
        self.host.crash_at(Some(storage));
    }

    /// The process is gone, if it was not, and the machine loses `loss`. Its backup is for the caller to put back.
    fn lose(&mut self, loss: Loss, down_ns: u64) {
        self.die(down_ns, Happening::Crashed);
        self.as_node().end = None;
        self.crash_at(Moment::BetweenCycles);
        match loss {
            Loss::Nothing => {}
            Loss::Memory => self.remove(&self.host.hot()),
            Loss::Power => self.lose_power(),
            Loss::Everything | Loss::Backup => {
                self.lose_power();
                // The new disk has room.
                if self.host.is_troubled() {
                    self.endings.retain(|(_, ending)| *ending != Ending::DiskFull);
                    self.end(Ending::DiskFull);
                }
                self.snapshots = Default::default();
            }
        }
        if loss == Loss::Everything {
            self.remove(&self.config.data);
        }
    }
}

/// Hosts of the brokers and the subscriber.
pub(super) fn clients() -> impl Iterator<Item = Ipv4Addr> {
    (0..BROKERS).map(broker_host).chain([subscriber_host(0)])
}
