//! What must hold in every state.

use crate::node::Node;
use crate::raft::Office;
use crate::scenarios::{Limits, Scenario};
use crate::world::{Fate, Nodes, Step, Told, World};
use rialto_base::types::Seq;
use rialto_node::cluster::Role;
use rialto_node::cluster::view::View;

/// Rounds in which a cluster without faults comes to rest.
const ROUNDS_MAX: usize = 12;

impl World {
    /// A leader that serves has each command that was told before its time, unless an operator has declared its loss.
    pub fn loses_nothing(&self) -> bool {
        let has = |leader: &Node, told: &Told| {
            let (group, term) = (leader.state.group, leader.state.term);
            // A leader that is cut off may not know yet that its time is over.
            let is_later = match told.origin == group.origin {
                true => told.term > term,
                false => told.generation > group.generation,
            };
            is_later
                || told.is_given_up
                || leader.days.command(told.day, Seq(told.seq)) == Some(told.content)
        };
        let mut leaders = self.running().filter(|node| node.serves() && !self.is_fenced(node));
        leaders.all(|leader| self.told.iter().all(|told| has(leader, told)))
    }

    /// No node has another command under a number that clients were told. A declared loss does not excuse that.
    pub fn has_one_content_for_each_number(&self) -> bool {
        let agrees = |node: &Node, told: &Told| {
            node.days.command(told.day, Seq(told.seq)).is_none_or(|content| content == told.content)
        };
        let mut nodes = self.running().filter(|node| !self.is_fenced(node));
        nodes.all(|node| self.told.iter().all(|told| agrees(node, told)))
    }

    /// Of any two nodes that serve, one gives way when they hear each other.
    pub fn has_one_leader_among_those_that_meet(&self, scenario: &Scenario) -> bool {
        let leaders = self.running().filter(|node| node.serves()).map(|node| node.id);
        let mut pairs =
            leaders.clone().flat_map(|one| leaders.clone().map(move |other| (one, other)));
        pairs.all(|(one, other)| {
            one >= other || !self.both_serve_after_meeting([one, other], scenario)
        })
    }

    fn both_serve_after_meeting(&self, pair: [u8; 2], scenario: &Scenario) -> bool {
        let mut world = self.clone();
        for [node, other] in [pair, [pair[1], pair[0]]].repeat(2) {
            world.try_step(
                Step::Hears { node, from: Nodes(1 << other), also_late: false },
                scenario,
            );
            world.try_step(
                Step::Appends { leader: node, to: other, answer: Fate::Arrives },
                scenario,
            );
        }
        pair.iter().all(|id| world.node(*id).serves() && !world.node(*id).has_stopped)
    }

    /// When the faults end, a leader serves and all voters recover. Or else two have lost something, and `cluster status` tells
    /// the operator to use `force`.
    pub fn recovers(&self, scenario: &Scenario) -> bool {
        let world = self.at_rest(scenario);
        let reports = Vec::from_iter(world.running().map(Node::report));
        let config = scenario.config();
        let view = View::new(&config, &reports[0], &reports);
        let has_recovered =
            view.leader.is_some() && reports.iter().all(|node| node.role != Role::Recovering);
        let losses = |left: Limits| left.power_cuts + left.lost_disks + left.copies_put_back;
        let may_need_force = losses(scenario.limits) - losses(self.left) >= 2;
        reports.len() == world.nodes.len()
            && (has_recovered || may_need_force && view.needs_force())
    }

    /// The state in which the cluster comes to rest if all datagrams arrive, and leaders propose nothing.
    pub fn at_rest(&self, scenario: &Scenario) -> World {
        let mut world = self.clone();
        world.left = Limits { elections: u8::MAX, ..Limits::NONE };
        let ids = 1..=world.nodes.len() as u8;
        for _ in 0..ROUNDS_MAX {
            let before = world.nodes.clone();
            for node in ids.clone() {
                world.try_step(
                    Step::Hears { node, from: world.others(node), also_late: false },
                    scenario,
                );
            }
            for node in ids.clone() {
                if world.lacks_majority(node) {
                    world.change(node, |node| node.office = Office::Follower);
                }
                if !world.running().any(Node::leads) {
                    world.try_step(Step::Campaigns(node), scenario);
                }
                for other in ids.clone().filter(|other| *other != node) {
                    world.try_step(
                        Step::Votes { voter: other, candidate: node, answer: Fate::Arrives },
                        scenario,
                    );
                    world.try_step(
                        Step::Appends { leader: node, to: other, answer: Fate::Arrives },
                        scenario,
                    );
                    world.try_step(Step::Fetches { node, from: other }, scenario);
                }
                world.try_step(Step::WritesDay(node), scenario);
            }
            if world.nodes == before {
                break;
            }
        }
        world
    }

    /// True for a leader that Raft would have step down, as no majority answers it.
    fn lacks_majority(&self, id: u8) -> bool {
        let (leader, voters) = (self.node(id), self.node(id).applied.voters);
        let answers =
            |other: &&Node| other.id != id && voters.has(other.id) && leader.listens_to(other);
        leader.leads() && 1 + self.running().filter(answers).count() < voters.majority()
    }

    /// Takes a step that is no fault, if it is possible.
    pub fn try_step(&mut self, step: Step, scenario: &Scenario) {
        if self.allows(step) {
            // A step that is refused changes nothing, except for what it has spent.
            let _ = self.take(step, scenario, None);
        }
    }
}
