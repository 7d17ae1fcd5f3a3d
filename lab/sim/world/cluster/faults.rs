//! Faults: what goes wrong, and when.
//!
//! Consumes who leads now; produces episodes, each a few faults with their delays. Must not know how a fault is made.

use crate::Dice;
use crate::plan::ClusterPlan;
use rialto_base::types::units::MS;
use rialto_control::config::Durability;
use rialto_net::memory::Line;
use rialto_node::cluster::{Instruction, Verb};
use std::time::Duration;

/// One thing that happens to the cluster.
#[derive(Clone, Copy, Debug)]
pub(super) enum Fault {
    /// The process dies.
    Crash { node: u8, moment: Moment, loss: Loss, down: Duration },
    /// The process is stopped in good order. `loss` strikes afterwards.
    Stop { node: u8, loss: Loss, down: Duration },
    /// Its data directory is copied.
    BackUp { node: u8 },
    /// One thread stands still, or all do.
    Freeze { node: u8, thread: Option<usize>, time: Duration },
    /// Nothing passes between `node` and `from`, in one direction or both.
    Cut { node: u8, from: Others, sends: bool, receives: bool, time: Duration },
    /// The host's clock is wrong by so much from now on.
    Clock { node: u8, seconds: i64 },
    /// What it sends to the other nodes takes this line from now on.
    Line { node: u8, line: Option<Line> },
    /// The operator gives this instruction, whatever the state of the cluster.
    Instruction(Instruction),
    /// A watcher sends this one of the notices that were made so far.
    Notice { index: usize },
}

/// When a process dies.
#[derive(Clone, Copy, Debug)]
pub(super) enum Moment {
    BetweenCycles,
    /// Right after it has sent so many more datagrams of Raft.
    AfterRaftSent(u64),
    /// The same from its gateway.
    AfterGatewaySent(u64),
    /// Inside this operation of its storage, counted from the next.
    InStorage(u64),
}

/// What a machine loses with its process.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Loss {
    Nothing,
    /// The hot tier and the Raft file.
    Memory,
    /// The same, and what was not synced to the disk.
    Power,
    /// Memory and disk.
    Everything,
    /// Memory, and all that the disk has got since it was copied.
    Backup,
}

/// The other side of a cut.
#[derive(Clone, Copy, Debug)]
pub(super) enum Others {
    Node(u8),
    Nodes,
    /// Brokers, the subscriber and the operator.
    Outside,
    All,
}

/// Draws episodes.
pub(super) struct Episodes {
    dice: Dice,
    plan: ClusterPlan,
}

impl Episodes {
    pub(super) fn new(plan: &ClusterPlan) -> Episodes {
        Episodes { dice: Dice::new(plan.seed, "faults"), plan: plan.clone() }
    }

    /// The faults of the episode `choice`, each with its delay from now in ns. They do not depend on other episodes, so a plan
    /// can do without those.
    pub(super) fn draw(&mut self, choice: u64, leader: u8, voters: &[u8]) -> Vec<(u64, Fault)> {
        self.dice = Dice::new(choice, "episode");
        let any = self.dice.between(1, self.plan.nodes.into()) as u8;
        let node = self.dice.pick(&[leader, any]);
        if self.plan.deceives && self.dice.percent(20) {
            // At level `memory` only the backup of a node that is stopped has its Raft file.
            let stop = |loss| Fault::Stop { node, loss, down: Duration::from_millis(10) };
            let before = self.dice.percent(50).then_some((0, stop(Loss::Nothing)));
            let crash = self.crash(node, Loss::Backup);
            let back =
                (self.dice.between(300, 1_500) * MS, self.dice.pick(&[stop(Loss::Backup), crash]));
            return before.into_iter().chain([(0, Fault::BackUp { node }), back]).collect();
        }
        if self.plan.deceives && self.dice.percent(30) {
            let line = self.dice.pick(&[
                Line { bytes_max: 600, ..Line::GOOD },
                Line { delay_ns: 160 * MS, ..Line::GOOD },
                Line { delay_ns: 20 * MS, byte_ns: 8_000, ..Line::GOOD },
            ]);
            let (fault, end) = match self.dice.percent(60) {
                true => (self.wrong_clock(node), Fault::Clock { node, seconds: 0 }),
                false => (Fault::Line { node, line: Some(line) }, Fault::Line { node, line: None }),
            };
            let restart = self.dice.percent(40).then(|| (0, self.crash(node, Loss::Nothing)));
            return [(0, fault), (self.dice.between(50, 2_500) * MS, end)]
                .into_iter()
                .chain(restart)
                .collect();
        }
        match self.dice.below(100) {
            0..20 => vec![(0, promote(any))],
            20..30 => {
                let (delay, time) = (self.dice.magnitude(MS / 20, 20 * MS), self.time());
                vec![(0, promote(any)), (delay, self.outage(node, time))]
            }
            30..36 => {
                let survives = self.plan.durability == Durability::Disk || self.plan.reckless;
                let loss = if survives { Loss::Power } else { Loss::Nothing };
                (1..=self.plan.nodes).map(|node| (0, self.crash(node, loss))).collect()
            }
            36..55 if voters.len() == 3 => self.smallest_majority(leader, voters),
            55..63 if self.plan.reckless => self.site_loss(any),
            63..80 if self.plan.changes_voters => {
                let verb = if voters.contains(&any) { Verb::RemoveVoter } else { Verb::AddVoter };
                vec![(0, Fault::Instruction(Instruction { verb, id: any }))]
            }
            _ => {
                let time = self.time();
                vec![(0, self.outage(node, time))]
            }
        }
    }

    /// By ten minutes to ten years.
    pub(super) fn wrong_clock(&mut self, node: u8) -> Fault {
        // No two nodes are ever wrong by the same time.
        let seconds = self.dice.magnitude(10, 5_000_000) as i64 * 60 + 12 * i64::from(node);
        Fault::Clock { node, seconds: self.dice.pick(&[seconds, seconds, -seconds]) }
    }

    /// A node crashes, or is cut off from the others, before its next cycle.
    pub(super) fn sudden_outage(&mut self, node: u8) -> Fault {
        let (loss, time) = (self.loss(), self.time());
        self.dice.pick(&[
            Fault::Crash { node, moment: Moment::BetweenCycles, loss, down: time },
            Fault::Cut { node, from: Others::Nodes, sends: true, receives: true, time },
        ])
    }

    /// The leader commits with one follower, which then crashes. The leader is lost before that follower is back, and
    /// the operator promotes one of the two that may lack the last entries.
    fn smallest_majority(&mut self, leader: u8, voters: &[u8]) -> Vec<(u64, Fault)> {
        let mut followers: Vec<u8> = voters.iter().copied().filter(|id| *id != leader).collect();
        self.dice.shuffle(&mut followers);
        let crashes = self.dice.between(20, 200) * MS;
        let lost = crashes + self.dice.between(2, 20) * MS;
        let isolate = |node, ns| {
            let time = Duration::from_nanos(ns);
            Fault::Cut { node, from: Others::Nodes, sends: true, receives: true, time }
        };
        let moment = Moment::AfterRaftSent(self.dice.between(1, 2));
        let (loss, down) = (self.loss(), Duration::from_millis(20));
        let promoted = self.dice.pick(&followers);
        vec![
            (0, isolate(followers[0], lost)),
            (crashes, Fault::Crash { node: followers[1], moment, loss, down }),
            (lost, isolate(leader, self.dice.between(500, 1_500) * MS)),
            (lost + self.dice.between(30, 300) * MS, promote(promoted)),
        ]
    }

    /// Nobody reaches the nodes other than `survivor`. They are down, or continue among themselves.
    fn site_loss(&mut self, survivor: u8) -> Vec<(u64, Fault)> {
        let (time, are_down) =
            (Duration::from_millis(self.dice.between(1_000, 2_000)), self.dice.percent(40));
        let nodes = self.plan.nodes;
        let cut = |node, from| Fault::Cut { node, from, sends: true, receives: true, time };
        let lose = |node| match node == survivor {
            true => (0, cut(node, Others::Nodes)),
            false if are_down => (
                20 * MS,
                Fault::Crash { node, moment: Moment::BetweenCycles, loss: self.loss(), down: time },
            ),
            false => (20 * MS, cut(node, Others::Outside)),
        };
        (1..=nodes).map(lose).collect()
    }

    fn outage(&mut self, node: u8, time: Duration) -> Fault {
        let loss = self.loss();
        match self.dice.below(100) {
            0..35 => self.crash(node, loss),
            35..45 => Fault::Stop { node, loss, down: time },
            45..65 => {
                let thread = self.dice.percent(50).then_some(self.dice.below(8) as usize);
                Fault::Freeze { node, thread, time }
            }
            _ => {
                let other = Others::Node(self.dice.between(1, self.plan.nodes.into()) as u8);
                let from = self.dice.pick(&[other, Others::Nodes, Others::All]);
                let (sends, receives) =
                    self.dice.pick(&[(true, true), (true, false), (false, true)]);
                Fault::Cut { node, from, sends, receives, time }
            }
        }
    }

    fn crash(&mut self, node: u8, loss: Loss) -> Fault {
        let n = self.dice.magnitude(1, 40);
        let moment = self.dice.pick(&[
            Moment::BetweenCycles,
            Moment::AfterRaftSent(n.div_ceil(8)),
            Moment::AfterGatewaySent(n.div_ceil(8)),
            Moment::InStorage(n),
        ]);
        Fault::Crash { node, moment, loss, down: self.time() }
    }

    fn loss(&mut self) -> Loss {
        if self.plan.deceives && self.dice.percent(40) {
            return Loss::Backup;
        }
        let loss = self.dice.pick(&[Loss::Memory, Loss::Power, Loss::Everything]);
        self.dice.pick(&[Loss::Nothing, loss])
    }

    fn time(&mut self) -> Duration {
        Duration::from_millis(self.dice.magnitude(5, 2_500))
    }
}

fn promote(id: u8) -> Fault {
    Fault::Instruction(Instruction { verb: Verb::Promote, id })
}
