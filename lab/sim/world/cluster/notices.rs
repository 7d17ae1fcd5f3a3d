//! The nodes' watchers: true notices that may be lost, late or doubled, false ones, and those of earlier runs.

use super::faults::Fault;
use super::{Checked, Cluster, World, ensure};
use crate::Dice;
use crate::plan::cluster::host;
use rialto_base::types::units::MS;
use rialto_net::Port;
use rialto_node::cluster::{Notice, Noticed};
use std::collections::BTreeSet;
use std::net::SocketAddrV4;

/// From which a watcher sends.
const PORT: u16 = 9_299;

/// All notices of a run.
#[derive(Default)]
pub(super) struct Notices {
    /// The last one that a node has made in each of its terms, with that node.
    made: Vec<(u8, Notice)>,
    /// The terms of those that were sent, and of those that a node has followed.
    sent: BTreeSet<u64>,
    followed: BTreeSet<u64>,
}

impl Notices {
    /// Returns its index.
    fn keep(&mut self, node: u8, notice: Notice) -> usize {
        let known = self.made.iter().position(|(id, it)| (*id, it.term) == (node, notice.term));
        let index = known.unwrap_or(self.made.len());
        self.made.resize(self.made.len().max(index + 1), (node, notice));
        self.made[index].1 = notice;
        index
    }
}

impl World<'_, Cluster> {
    /// Notes what the watchers have now.
    pub(super) fn keep_notices(&mut self) {
        for node in self.machines.iter().filter_map(|machine| machine.node.as_ref()) {
            node.notice().into_iter().for_each(|it| _ = self.cast.notices.keep(node.id, it));
        }
    }

    /// The process of the machine `index` has ended. A watcher whose host lives on sends its notice.
    pub(super) fn announce_end(&mut self, index: usize, host_lives: bool) {
        let node = self.machines[index].as_node();
        let Some(notice) = node.take_notice() else { return };
        let index = self.cast.notices.keep(node.id, notice);
        let mut dice = Dice::new(self.plan.seed, &format!("notice {}", self.now));
        let times = if host_lives { dice.pick(&[0, 1, 1, 1, 1, 2]) } else { 0 };
        for _ in 0..times {
            let latest_ns = dice.pick(&[MS, MS, 1_000 * MS]);
            let at = self.now + dice.magnitude(MS / 20, latest_ns);
            self.cast.agenda.push((at, Fault::Notice { index }));
        }
    }

    /// Beside some episodes, a notice is sent although its leader lives, or after its time.
    pub(super) fn draw_false_notice(&mut self, choice: u64) {
        let (mut dice, made) = (Dice::new(choice, "notice"), self.cast.notices.made.len() as u64);
        if made > 0 && dice.percent(40) {
            let any = dice.below(made);
            let (index, delay_ns) =
                (dice.pick(&[made - 1, any]), dice.magnitude(MS / 20, 100 * MS));
            self.cast.agenda.push((self.now + delay_ns, Fault::Notice { index: index as usize }));
        }
    }

    pub(super) fn send_notice(&mut self, index: usize) {
        let (node, Notice { term, to, datagram }) = self.cast.notices.made[index];
        let mut port = self.network.bind(SocketAddrV4::new(host(node), PORT)).expect("a free port");
        port.send(to, |out| {
            out[..datagram.len()].copy_from_slice(&datagram);
            datagram.len()
        });
        port.flush();
        self.cast.notices.sent.insert(term);
        self.cast.counts.add("notices", 1);
        self.note(format!("the notice of node {node} for term {term} is sent to {to}"));
    }

    /// A notice ends no other term than its own.
    pub(super) fn check_notices(&mut self, index: usize) -> Checked {
        let Some(Noticed { term, .. }) = self.machines[index].shared().and_then(|it| it.noticed())
        else {
            return Ok(());
        };
        let Notices { sent, followed, .. } = &mut self.cast.notices;
        ensure!(sent.contains(&term), "a notice ends a later run", "term {term}; sent: {sent:?}");
        self.cast.counts.add("notices followed", followed.insert(term).into());
        Ok(())
    }
}
