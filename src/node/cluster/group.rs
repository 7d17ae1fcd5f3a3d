//! Who votes, and how a node becomes a voter or stops being one.
//!
//! Raft assumes that a voter never forgets. These rules cover the rest: the first start, a voter that has lost its Raft
//! file, and a later generation. They consume the reports of the other nodes. `cluster.md` explains each rule.

use super::file::{Point, State};
use super::place::Place;
use super::report::Report;
use rialto_base::planted::{self, Bug};
use rialto_control::config::VOTERS_MAX;
use rialto_exchange::layout;

layout! {
    /// The voters of a generation.
    pub struct Voters: 11 {
        /// The entry that set them.
        0 index: u64,
        /// Their ids, the preferred leader first; 0 = none.
        8 ids: [u8; 3],
    }
}
field!(Voters);

impl Voters {
    /// The first [`VOTERS_MAX`] of `ids`, at the beginning of a generation.
    pub fn of(ids: impl IntoIterator<Item = u8>) -> Voters {
        let mut ids = ids.into_iter();
        Voters { index: 0, ids: [(); VOTERS_MAX].map(|()| ids.next().unwrap_or(0)) }
    }

    /// Their ids.
    pub fn iter(&self) -> impl Iterator<Item = u8> + use<> {
        self.ids.into_iter().filter(|id| *id != 0)
    }

    /// True if node `id` is one of them.
    pub fn has(&self, id: u8) -> bool {
        self.iter().any(|voter| voter == id)
    }

    /// How many they are.
    pub fn count(&self) -> usize {
        self.iter().count()
    }

    /// How many of them commit an entry or elect a leader.
    pub fn majority(&self) -> usize {
        self.count() / 2 + 1
    }
}

layout! {
    /// One generation of a cluster: a Raft group.
    pub struct Group: 73 {
        /// A random number of the cluster, the same in all generations; 0 before the first one.
        0 cluster: u64,
        /// A random number of this generation.
        8 origin: u64,
        /// From 1; 0 before the first start.
        16 generation: u32,
        /// The newest committed voters that the node knows of.
        20 voters: Voters,
        /// The end of the log when the generation began.
        31 start: Place,
        /// Not 0 if commands after `start` may have been lost: the next day skips so many incarnations.
        48 after_loss: u8,
        /// Ids of the Raft files of the first voters. These voters have forgotten nothing of this generation. Zeros after `force`.
        49 founders: [u8; 24],
    }
}
field!(Group);

impl Group {
    /// The next generation, with the random number `origin`.
    pub(super) fn next(&self, origin: u64, voters: Voters, start: Place) -> Group {
        let cluster = if self.cluster == 0 { origin } else { self.cluster };
        let (generation, voters) = (self.generation + 1, Voters { index: 0, ..voters });
        // Until a day has begun after a loss, the incarnations that were given up are still to be skipped.
        let after_loss = if start == self.start { self.after_loss } else { 0 };
        Group { cluster, origin, generation, voters, start, after_loss, ..Group::default() }
    }

    /// Its number, and whether `force` began it. Old voters can begin a generation by themselves while another node is
    /// forced. Both then have one number, and the operator's is the later one.
    pub fn rank(&self) -> (u32, bool) {
        (self.generation, self.generation != 0 && self.founders == [0; 24])
    }

    /// True if the two belong to different clusters, or if two nodes were forced into the same generation.
    pub fn is_foreign_to(&self, other: &Group) -> bool {
        self.generation != 0
            && other.generation != 0
            && (self.cluster != other.cluster
                || self.rank() == other.rank() && self.origin != other.origin)
    }

    /// Orders groups by age.
    pub fn key(&self) -> (u32, u64) {
        (self.generation, u64::from(self.rank().1) << 63 | self.voters.index)
    }
}

impl State {
    /// A node that knows `group` and has no Raft log, with the new file id `id`.
    pub(super) fn emptied(&self, group: Group, id: u64) -> State {
        let State { magic, count, home, boot, slots, .. } = *self;
        State { magic, count, home, boot, slots, id, group, ..State::default() }
    }

    /// A first voter of `group`. All of them begin with the same log of one entry.
    pub(super) fn founding(&self, group: Group) -> State {
        let base = Point { index: 1, term: 1, place: group.start, voters: group.voters };
        let leader = group.voters.ids[0];
        State {
            joined: 1,
            leader,
            term: 1,
            commit: 1,
            last: 1,
            base,
            ..self.emptied(group, self.id)
        }
    }
}

/// What the reports of the others mean for a node.
pub(super) enum Change {
    /// The voters have changed. The Raft log stays.
    Voters(Voters),
    /// The node drops its Raft log and continues with this state.
    Restart(State),
    /// All voters were moved. The node keeps its Raft log, and continues with this state and this `Report::resumed`.
    Resume(State, u64),
    /// The cluster was forced to continue without the end of this node's log. The node stops, and keeps this state.
    Foreign(State),
}

/// Applies the rules. `own` is the node's report, `others` are recent ones. `settled`: each node that runs was heard.
/// `members`: how many nodes the cluster has. `random` is a number that was not used before.
pub(super) fn review(
    state: &State,
    own: &Report,
    others: &[Report],
    (settled, members): (bool, usize),
    random: u64,
) -> Option<Change> {
    let groups = others.iter().map(|other| other.group);
    let is_obeyed = |g: &Group| {
        let is_older = (1..state.group.generation).contains(&g.generation);
        g.key() > state.group.key() || is_older && planted::is(Bug::OlderGeneration)
    };
    if let Some(newer) = groups.filter(is_obeyed).max_by_key(Group::key) {
        return Some(follow(state, own, newer, random));
    }
    let voters = state.group.voters;
    if !voters.has(own.id) {
        // The node was removed.
        return (state.joined != 0 || state.last != 0)
            .then(|| Change::Restart(state.emptied(state.group, random)));
    }
    let knows_more = |other: &Report| {
        let counts = voters.has(other.id) || voters.count() == 1;
        counts && other.group.origin == state.group.origin && other.remembered > state.count
    };
    if state.joined != 0 && others.iter().any(knows_more) && !planted::is(Bug::TrustsDisk) {
        return Some(Change::Restart(state.emptied(state.group, random)));
    }
    let report_of = |id: u8| {
        let is_of_group =
            |r: &&Report| r.group.origin == state.group.origin && r.group.voters == voters;
        [own].into_iter().chain(others).filter(is_of_group).find(|report| report.id == id)
    };
    if planted::is(Bug::VoteAfterLoss) && state.joined == 0 && state.group.generation != 0 {
        let base = Point { voters, ..Point::default() };
        return Some(Change::Restart(State { joined: 1, base, ..*state }));
    }
    // The remaining rules need an answer from every voter. An only voter that was copied has only its copies to ask.
    let asks_copies = voters.count() == 1 && (own.copied != 0 || own.kept.day != 0);
    if voters.iter().any(|id| report_of(id).is_none()) || asks_copies && others.len() + 1 < members
    {
        return None;
    }
    let reports = || voters.iter().filter_map(report_of);
    let tellers = || reports().filter(|report| report.id != own.id);
    if own.kept.day != 0
        && settled
        && let Some(change) = resume(state, own, reports().collect(), others)
    {
        return Some(change);
    }
    let has_told = |report: &Report| report.joined != 0 && report.seen == state.id;
    // A teller that lacks entries may not know how many: a voter that is now removed may have confirmed them.
    let one_knows = tellers().any(|report| report.forgotten == 0);
    if state.joined == 0 && one_knows && tellers().all(has_told) {
        let (floor_term, floor_index) = tellers().map(|r| (r.last_term, r.last_index)).max()?;
        // It may have voted in the highest term. A vote for itself prevents a second one.
        let (term, vote) = (tellers().map(|r| r.term).max()?, own.id);
        let base = Point { voters, ..Point::default() };
        let told = State { joined: 1, term, vote, floor_term, floor_index, base, ..*state };
        return Some(Change::Restart(told));
    }
    let lost = reports().filter(|report| report.joined == 0 || report.forgotten != 0).count();
    let start = others.iter().fold(own.place, |newest, other| newest.later(other.place));
    let is_restored = others.iter().chain([own]).any(|node| node.restored != 0);
    // A node may remember the generation, and have none of its days.
    let may_lack = start.is_open() || is_restored || !start.reaches(&state.group.start);
    if voters.ids[0] != own.id || !settled || lost < voters.count().min(2) || may_lack {
        return None;
    }
    let mut group = state.group.next(random, voters, start);
    for (id, report) in group.founders.chunks_exact_mut(8).zip(reports()) {
        id.copy_from_slice(&report.file.to_le_bytes());
    }
    Some(Change::Restart(state.founding(group)))
}

/// The rule for a Raft file that was copied, if those of all `voters` were.
fn resume(state: &State, own: &Report, voters: Vec<&Report>, others: &[Report]) -> Option<Change> {
    let files = voters.iter().fold(0, |all, voter| all ^ voter.file);
    let newest = voters.iter().max_by_key(|r| (r.last_term, r.last_index, r.id == state.leader))?;
    let is_prefix =
        |node: &Report| newest.kept.reaches(&node.place) && !newest.kept.contradicts(&node.place);
    let agree =
        voters.iter().all(|voter| voter.kept.day != 0) && others.iter().chain([own]).all(is_prefix);
    let (floor_term, floor_index, leader) = (newest.last_term, newest.last_index, newest.id);
    let (term, vote) = (voters.iter().map(|voter| voter.term).max()?, own.id);
    // A voter that has seen all this a moment earlier no longer looks as if it was moved.
    (agree || voters.iter().any(|voter| voter.resumed == files)).then_some(Change::Resume(
        State { joined: 1, term, vote, leader, floor_term, floor_index, ..*state },
        files,
    ))
}

/// Another node knows the group `newer`.
fn follow(state: &State, own: &Report, newer: Group, random: u64) -> Change {
    if newer.rank() == state.group.rank() {
        return Change::Voters(newer.voters);
    }
    if newer.after_loss != 0 && state.group.generation != 0 && !newer.start.reaches(&own.place) {
        // Its entries would bring back a day that the operator has moved away. It stays in its generation, so that
        // nobody fetches its log, but it never votes there again.
        let voters = Voters { ids: newer.voters.ids, ..state.group.voters };
        return Change::Foreign(state.emptied(Group { voters, ..state.group }, random));
    }
    let is_founder = newer.founders.chunks_exact(8).any(|id| id == state.id.to_le_bytes());
    if is_founder && newer.voters.index == 0 && newer.start.reaches(&own.place) {
        return Change::Restart(state.founding(newer));
    }
    Change::Restart(state.emptied(newer, random))
}
