//! The state of a whole cluster, and the steps that lead from one state to the next.

use crate::node::{NODES_MAX, Node, forces_of};
use crate::raft::{Answer, Body, Office};
use crate::scenarios::{Limits, Scenario};
use rialto_base::types::{Nanos, Seq};
use rialto_control::config::Durability;
use rialto_node::cluster::home::Identity;
use rialto_node::cluster::view::View;
use rialto_node::cluster::{DayState, Place, Report, Role, Voters};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// Counts of saves, where a scenario has snapshots of disks: at its beginning, and after any change.
pub const SAVES: [u64; 2] = [2, 4];

/// What becomes of the answer to a request of Raft.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fate {
    Arrives,
    IsLost,
    IsLate,
}

/// Some nodes: bit `id` for each.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Nodes(pub u8);

impl Nodes {
    fn iter(self) -> impl Iterator<Item = u8> {
        (1..=NODES_MAX as u8).filter(move |id| self.0 >> id & 1 == 1)
    }
}

impl std::fmt::Debug for Nodes {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

/// One thing that happens. Numbers are ids of nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Step {
    /// A node's tick, with the present reports of these nodes; `also_late`: and with the one that was delayed.
    Hears {
        node: u8,
        from: Nodes,
        also_late: bool,
    },
    ReportIsDelayed {
        from: u8,
        to: u8,
    },
    Campaigns(u8),
    /// The same without a pre-vote.
    TakesNotice(u8),
    Votes {
        voter: u8,
        candidate: u8,
        answer: Fate,
    },
    Appends {
        leader: u8,
        to: u8,
        answer: Fate,
    },
    LateAnswerArrives,
    Fetches {
        node: u8,
        from: u8,
    },
    /// A follower writes the day that the cluster has begun.
    WritesDay(u8),
    DropsEntries(u8),
    /// A voter promises that its day is quiet.
    Promises(u8),
    // A leader proposes these.
    TakesCommand(u8),
    EndsDay(u8),
    BeginsDay(u8),
    ChangesVoter {
        leader: u8,
        voter: u8,
    },
    // Faults, and the operator.
    Restarts(u8),
    LosesPower {
        node: u8,
        loses_commands: bool,
    },
    LosesDisk(u8),
    /// Its directory is replaced by a copy of itself, as it is now.
    IsMoved(u8),
    /// Its directory goes back to the beginning of the scenario: as a copy of files, or unseen, as a snapshot of the disk.
    GoesBack {
        node: u8,
        is_snapshot: bool,
    },
    /// `rialto cluster force --accept-loss`, from a machine that reaches all other nodes or none.
    IsForced {
        node: u8,
        reaches_all: bool,
    },
}

/// A command that a leader has told its clients of.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Told {
    pub day: u32,
    pub seq: u64,
    pub content: u32,
    /// Of that leader.
    pub generation: u32,
    pub origin: u64,
    pub term: u64,
    /// An operator has declared its loss.
    pub is_given_up: bool,
}

/// The one datagram that is late.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Late {
    Report(Arc<Report>),
    Answer(Answer),
}

impl Hash for Late {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        match self {
            Late::Answer(answer) => answer.hash(hasher),
            Late::Report(report) => {
                let mut bytes = [0; Report::SIZE];
                report.put(&mut bytes);
                hasher.write(&bytes);
            }
        }
    }
}

/// One state.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct World {
    /// States share the nodes that a step has not changed.
    pub nodes: Vec<Arc<Node>>,
    /// With its receiver.
    late: Option<(u8, Late)>,
    /// What may still happen.
    pub left: Limits,
    pub told: Vec<Told>,
    /// The date of the newest day that a leader has proposed, and how many it has proposed.
    today: u32,
    days: u32,
    /// How often `force` was used; the same at the last one that accepted a loss.
    pub forces: u8,
    forces_at_loss: u8,
}

/// Takes one of what is left; `None` if nothing is.
fn spend(left: &mut u8) -> Option<()> {
    left.checked_sub(1).map(|less| *left = less)
}

impl World {
    /// The nodes of `scenario` before their first start.
    pub fn new(scenario: &Scenario) -> World {
        let node = |id| Arc::new(Node::new(id, Voters::of(1..=scenario.voters)));
        World {
            nodes: (1..=scenario.voters + scenario.copies).map(node).collect(),
            late: None,
            left: scenario.limits,
            told: Vec::new(),
            today: 1,
            days: 0,
            forces: 0,
            forces_at_loss: 0,
        }
    }

    pub fn node(&self, id: u8) -> &Node {
        &self.nodes[usize::from(id) - 1]
    }

    /// The nodes that have not stopped.
    pub fn running(&self) -> impl Iterator<Item = &Node> + Clone {
        self.nodes.iter().map(|node| &**node).filter(|node| !node.has_stopped)
    }

    /// The running nodes other than `id`.
    pub fn others(&self, id: u8) -> Nodes {
        Nodes(self.running().filter(|node| node.id != id).fold(0, |set, node| set | 1 << node.id))
    }

    /// True for a node of a history that the operator has given up. The operator keeps it from all clients, unless a node that
    /// was forced has joined it.
    pub fn is_fenced(&self, node: &Node) -> bool {
        let origin = node.state.group.origin;
        let has_joined = |other: &Node| {
            other.was_forced >= self.forces_at_loss && other.state.group.origin == origin
        };
        forces_of(&node.state.group) < self.forces_at_loss && !self.running().any(has_joined)
    }

    /// Changes node `id`, lets it do what it does by itself, and notes what it tells its clients.
    pub fn change<T>(&mut self, id: u8, change: impl FnOnce(&mut Node) -> T) -> T {
        let (before, mut node) = (self.node(id), self.node(id).clone());
        let result = change(&mut node);
        node.settle(false);
        let promises = |node: &Node| (node.state.term, node.state.vote, node.state.last);
        if node.state.count == SAVES[0]
            && before.state.count == SAVES[0]
            && promises(&node) != promises(before)
        {
            node.state.count = SAVES[1];
        }
        if node == *before {
            return result;
        }
        if let Some(day) = node.days.all.last().filter(|_| node.serves() && !self.is_fenced(&node))
        {
            let (day, commands, group) = (day.end.day, &day.commands, node.state.group);
            for (seq, &content) in (1..).zip(commands) {
                if !self
                    .told
                    .iter()
                    .any(|told| (told.day, told.seq, told.content) == (day, seq, content))
                {
                    let (generation, origin, term) =
                        (group.generation, group.origin, node.state.term);
                    self.told.push(Told {
                        day,
                        seq,
                        content,
                        generation,
                        origin,
                        term,
                        is_given_up: false,
                    });
                }
            }
        }
        self.nodes[usize::from(id) - 1] = Arc::new(node);
        result
    }

    /// Adds the steps that may be possible now. [`World::take`] refuses the others.
    pub fn steps(&self, scenario: &Scenario, steps: &mut Vec<Step>) {
        let mut add = |step| steps.extend(self.allows(step).then_some(step));
        add(Step::LateAnswerArrives);
        for node in self.running().map(|node| node.id) {
            let others = self.others(node);
            for from in (0..=others.0).filter(|set| set & !others.0 == 0).map(Nodes) {
                add(Step::Hears { node, from, also_late: false });
                add(Step::Hears { node, from, also_late: true });
            }
            for other in others.iter() {
                for answer in [Fate::Arrives, Fate::IsLost, Fate::IsLate] {
                    add(Step::Votes { voter: other, candidate: node, answer });
                    add(Step::Appends { leader: node, to: other, answer });
                }
                add(Step::ReportIsDelayed { from: node, to: other });
                add(Step::Fetches { node, from: other });
                add(Step::ChangesVoter { leader: node, voter: other });
            }
            let alone = [
                Step::Campaigns,
                Step::TakesNotice,
                Step::WritesDay,
                Step::DropsEntries,
                Step::TakesCommand,
                Step::EndsDay,
            ];
            let more =
                [Step::BeginsDay, Step::Promises, Step::Restarts, Step::LosesDisk, Step::IsMoved];
            alone.into_iter().chain(more).for_each(|step| add(step(node)));
            for either in [false, true] {
                add(Step::LosesPower { node, loses_commands: either });
                add(Step::GoesBack { node, is_snapshot: either });
                if scenario.may_be_forced(node) {
                    add(Step::IsForced { node, reaches_all: either });
                }
            }
        }
    }

    /// False if `step` is not possible now, or beyond the limits.
    pub fn allows(&self, step: Step) -> bool {
        let left = &self.left;
        let runs = |id| !self.node(id).has_stopped;
        let asks = |from, to, fate| {
            let (from, to): (&Node, &Node) = (self.node(from), self.node(to));
            let may_be_late = fate != Fate::IsLate || left.late_datagrams > 0;
            may_be_late && runs(from.id) && from.applied.voters.has(to.id) && to.listens_to(from)
        };
        let proposes = |id, in_day| {
            self.node(id).may_propose() && self.node(id).days.place().is_open() == in_day
        };
        match step {
            Step::Hears { node, also_late, .. } => {
                runs(node)
                    && (!also_late
                        || matches!(self.late, Some((to, Late::Report(_))) if to == node))
            }
            Step::ReportIsDelayed { .. } => left.late_datagrams > 0,
            Step::Campaigns(node) => runs(node) && self.node(node).may_ask(),
            Step::TakesNotice(node) => {
                left.notices > 0 && runs(node) && self.node(node).may_campaign_at_once()
            }
            Step::Votes { voter, candidate, answer } => {
                // A vote that is lost is one that is late for ever.
                answer != Fate::IsLost
                    && matches!(self.node(candidate).office, Office::Candidate { .. })
                    && asks(candidate, voter, answer)
            }
            Step::Appends { leader, to, answer } => {
                matches!(self.node(leader).office, Office::Leader { .. })
                    && asks(leader, to, answer)
            }
            Step::LateAnswerArrives => matches!(self.late, Some((to, Late::Answer(_))) if runs(to)),
            Step::Fetches { node, from } => {
                let (node, from) = (self.node(node), self.node(from));
                let is_of_group = from.state.group.origin == node.state.group.origin;
                runs(node.id)
                    && runs(from.id)
                    && is_of_group
                    && from.days != node.days
                    && self.fetches(node)
            }
            Step::WritesDay(node) => runs(node) && self.node(node).next_committed().is_some(),
            Step::DropsEntries(node) => {
                left.full_rings > 0 && self.node(node).applied != self.node(node).state.base
            }
            Step::Promises(node) => left.promises > 0 && self.node(node).may_promise(),
            Step::TakesCommand(leader) => left.commands > 0 && proposes(leader, true),
            Step::EndsDay(leader) => left.day_ends > 0 && proposes(leader, true),
            Step::BeginsDay(leader) => proposes(leader, false),
            Step::ChangesVoter { leader, .. } => {
                left.changes_of_voters > 0 && self.node(leader).may_propose()
            }
            Step::Restarts(_) => left.restarts > 0,
            Step::LosesPower { node, loses_commands } => {
                let days = &self.node(node).days;
                left.power_cuts > 0 && (loses_commands || days.archived() != days.place())
            }
            Step::LosesDisk(_) => left.lost_disks > 0,
            Step::IsMoved(_) => left.moves > 0,
            Step::GoesBack { is_snapshot: false, .. } => left.copies_put_back > 0,
            Step::GoesBack { node, is_snapshot: true } => {
                // No more is promised for a snapshot.
                let remembers = |id| id == node || self.node(id).memory.saves_of(node) > SAVES[0];
                left.disk_snapshots > 0 && self.node(node).state.group.voters.iter().all(remembers)
            }
            Step::IsForced { .. } => left.forces > 0,
        }
    }

    /// True if `node` does not get its commands from Raft, or lacks some that come before those of Raft.
    fn fetches(&self, node: &Node) -> bool {
        let sends_snapshot = |leader: &Node| {
            leader.leads() && node.listens_to(leader) && node.needs_snapshot_of(leader)
        };
        let wanted = node.next_committed().map_or(node.applied.place, |entry| match entry.body {
            Body::Open { previous } => previous,
            _ => entry.point.place,
        });
        !node.days.place().reaches(&wanted)
            || matches!(node.report().role, Role::Copy | Role::Recovering)
            || self.running().any(sends_snapshot)
    }

    /// Takes a step that it [allows](World::allows). `None`: it is not possible after all. `first` is the scenario's first state, to
    /// which directories go back.
    pub fn take(&mut self, step: Step, scenario: &Scenario, first: Option<&World>) -> Option<()> {
        let syncs = scenario.level == Durability::Disk;
        match step {
            Step::Hears { node, from, also_late } => self.hear(node, from, also_late, scenario)?,
            Step::ReportIsDelayed { from, to } => {
                spend(&mut self.left.late_datagrams)?;
                self.late = Some((to, Late::Report(Arc::new(self.node(from).report_to(to)))));
            }
            Step::Campaigns(node) => self.campaign(node)?,
            Step::TakesNotice(node) => {
                spend(&mut self.left.notices)?;
                self.change(node, Node::campaign);
            }
            Step::Votes { voter, candidate, answer } => {
                self.ask((candidate, voter), answer, |voter, candidate| voter.vote(candidate))?
            }
            Step::Appends { leader, to, answer } => {
                self.ask((leader, to), answer, |voter, leader| voter.append(leader, syncs))?
            }
            Step::LateAnswerArrives => {
                let Some((to, Late::Answer(answer))) = self.late.take() else { return None };
                self.change(to, |node| node.take(answer));
            }
            Step::Fetches { node, from } => {
                let source = self.nodes[usize::from(from) - 1].clone();
                self.change(node, |node| {
                    node.has_stopped |= node.days.fetch(&source.days).is_err()
                });
            }
            Step::WritesDay(node) => self.change(node, |node| node.settle(true)),
            Step::DropsEntries(node) => {
                spend(&mut self.left.full_rings)?;
                self.change(node, |node| node.compact(syncs));
            }
            Step::TakesCommand(leader)
            | Step::EndsDay(leader)
            | Step::BeginsDay(leader)
            | Step::ChangesVoter { leader, .. } => {
                let (body, place, voters) = self.proposal(leader, step)?;
                self.change(leader, |node| {
                    node.end_quiet();
                    node.propose(body, place, voters)
                });
            }
            Step::Promises(node) => {
                spend(&mut self.left.promises)?;
                self.change(node, Node::promise);
            }
            Step::Restarts(node) => {
                spend(&mut self.left.restarts)?;
                self.change(node, Node::restart);
            }
            Step::LosesPower { node, loses_commands } => {
                spend(&mut self.left.power_cuts)?;
                self.change(node, |node| {
                    if loses_commands {
                        node.days.lose_memory()
                    } else {
                        node.days.archive()
                    }
                    if !syncs {
                        node.forget(node.state.group);
                    }
                    node.restart();
                });
            }
            Step::LosesDisk(node) => {
                spend(&mut self.left.lost_disks)?;
                // The operator keeps `cluster.voters` up to date.
                let newest = self
                    .nodes
                    .iter()
                    .map(|node| node.state.group)
                    .max_by_key(|group| group.key())?;
                self.change(node, |node| node.lose_disk(newest.voters));
            }
            Step::IsMoved(node) => {
                spend(&mut self.left.moves)?;
                self.change(node, |node| node.go_back(&node.clone(), true));
            }
            Step::GoesBack { node, is_snapshot } => {
                spend(if is_snapshot {
                    &mut self.left.disk_snapshots
                } else {
                    &mut self.left.copies_put_back
                })?;
                let earlier = first?.node(node);
                self.change(node, |node| node.go_back(earlier, !is_snapshot));
            }
            Step::IsForced { node, reaches_all } => self.force(node, reaches_all, scenario)?,
        }
        if !scenario.learns_files_from_reports {
            self.tell_files();
            self.forget_confirmations();
        }
        Some(())
    }

    /// A confirmation of an entry that is committed has no further effect. Without it, fewer states differ.
    fn forget_confirmations(&mut self) {
        for node in &mut self.nodes {
            let (Office::Leader { matched }, commit) = (&node.office, node.state.commit) else {
                continue;
            };
            let needed = matched.map(|index| if index > commit { index } else { 0 });
            if needed != *matched {
                Arc::make_mut(node).office = Office::Leader { matched: needed };
            }
        }
    }

    /// Each node learns at once which Raft file each other one has.
    fn tell_files(&mut self) {
        for (one, other) in
            (0..self.nodes.len()).flat_map(|one| (0..NODES_MAX).map(move |other| (one, other)))
        {
            let Some((id, file)) = self.nodes.get(other).map(|node| (node.id, node.state.id))
            else {
                continue;
            };
            if one != other && self.nodes[one].files[usize::from(id)] != file {
                Arc::make_mut(&mut self.nodes[one]).learn_file(id, file);
            }
        }
    }

    fn hear(&mut self, node: u8, from: Nodes, also_late: bool, scenario: &Scenario) -> Option<()> {
        let mut reports = Vec::from_iter(from.iter().map(|other| self.node(other).report_to(node)));
        if let Some((to, Late::Report(late))) = &self.late
            && *to == node
        {
            // A datagram that was overtaken is dropped.
            match (from.iter().any(|other| other == late.id), also_late) {
                (true, true) => return None,
                (true, false) => self.late = None,
                (false, true) => reports.push(**late),
                (false, false) => {}
            }
        }
        let (members, remembers) = (self.nodes.len(), scenario.limits.disk_snapshots > 0);
        self.change(node, |node| node.hear(reports, members, remembers));
        Some(())
    }

    /// A voter first asks whether it would win. If not, it only learns of later terms.
    fn campaign(&mut self, id: u8) -> Option<()> {
        let (node, voters) = (self.node(id), self.node(id).applied.voters);
        let asked = self.running().filter(|other| other.id != id && voters.has(other.id));
        let asked =
            Vec::from_iter(asked.filter(|other| other.listens_to(node) && node.listens_to(other)));
        if 1 + asked.iter().filter(|other| other.would_vote_for(node)).count() < voters.majority() {
            let term = asked.iter().map(|other| other.state.term).max()?;
            self.change(id, |node| node.see_term(term));
            return Some(());
        }
        // An only voter is elected once after each start, so it needs no bound.
        if voters.count() > 1 {
            spend(&mut self.left.elections)?;
        }
        self.change(id, Node::campaign);
        Some(())
    }

    /// Node `from` sends a request of Raft to node `to`.
    fn ask(
        &mut self,
        (from, to): (u8, u8),
        fate: Fate,
        request: impl FnOnce(&mut Node, &Node) -> Option<Answer>,
    ) -> Option<()> {
        let sender = self.nodes[usize::from(from) - 1].clone();
        match (self.change(to, |node| request(node, &sender)), fate) {
            (Some(answer), Fate::Arrives) => {
                self.late.take_if(|late| matches!(late, (at, Late::Answer(late)) if (*at, late.from) == (from, to)));
                self.change(from, |node| node.take(answer));
            }
            (Some(answer), Fate::IsLate) => {
                spend(&mut self.left.late_datagrams)?;
                self.late = Some((from, Late::Answer(answer)));
            }
            _ => {}
        }
        Some(())
    }

    /// The entry that `leader` proposes in `step`, and the place and the voters after it.
    fn proposal(&mut self, leader: u8, step: Step) -> Option<(Body, Place, Voters)> {
        let (last, group) = (self.node(leader).last(), self.node(leader).state.group);
        let (place, voters) = (last.place, last.voters);
        Some(match step {
            Step::TakesCommand(_) => {
                spend(&mut self.left.commands)?;
                let content = 100 + u32::from(self.left.commands);
                (Body::Command(content), Place { seq: Seq(place.seq.0 + 1), ..place }, voters)
            }
            Step::EndsDay(_) => {
                spend(&mut self.left.day_ends)?;
                (Body::Close, Place { state: DayState::Ended, ..place }, voters)
            }
            Step::ChangesVoter { voter, .. } => {
                spend(&mut self.left.changes_of_voters)?;
                let ids = match voters.has(voter) {
                    true => Voters::of(voters.iter().filter(|id| *id != voter)).ids,
                    false if voters.count() < 3 => Voters::of(voters.iter().chain([voter])).ids,
                    false => return None,
                };
                (Body::Voters, place, Voters { index: last.index + 1, ids })
            }
            _ => {
                // As `day::calendar` names it. The calendar never goes back.
                self.today =
                    self.today.max((place.day >> 8) + u32::from(place.state == DayState::Ended));
                self.days += 1;
                let day = self.today << 8 | u32::from(group.next_incarnation(place));
                let genesis = Place { day, log: self.days, seq: Seq(1), state: DayState::Open };
                (Body::Open { previous: place }, genesis, voters)
            }
        })
    }

    fn force(&mut self, id: u8, reaches_all: bool, scenario: &Scenario) -> Option<()> {
        spend(&mut self.left.forces)?;
        let node = self.node(id);
        (forces_of(&node.state.group) == self.forces || scenario.forces_blindly).then_some(())?;
        let reports = Vec::from_iter(self.running().filter(|_| reaches_all).map(Node::report));
        let config = scenario.config();
        let identity = Identity { home: 0, group: node.state.group, hot: 0 };
        let files = (&identity, Some(node.survivor()), node.days.place());
        let force = View::new(&config, &node.report(), &reports).force(id, files, Nanos(0)).ok()?;
        self.forces += 1;
        if force.with_loss != 0 {
            let days = self.node(id).days.clone();
            let is_kept = |told: &Told| days.command(told.day, Seq(told.seq)) == Some(told.content);
            self.told.iter_mut().for_each(|told| told.is_given_up |= !is_kept(told));
            self.forces_at_loss = self.forces;
        }
        let forces = self.forces;
        self.change(id, |node| node.follow_force(force, forces));
        Some(())
    }
}
