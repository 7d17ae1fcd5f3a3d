//! Who votes, and how a node becomes a voter or stops being one.
//!
//! Raft assumes that a voter never forgets. These rules cover the rest: the first start, a voter that has lost its Raft
//! file, and a later generation. They consume the reports of the other nodes. `cluster.md` explains each rule.

use super::file::{Point, State};
use super::place::{DayState, Place};
use super::report::{Report, Role};
use super::shared::Stop;
use rialto_base::planted::{self, Bug};
use rialto_control::config::VOTERS_MAX;
use rialto_exchange::layout;

/// What each `force` adds to `Group::generation`, beside the next number. So no series of generations that old voters begin by
/// themselves can overtake a forced one.
const FORCE: u32 = 1 << 16;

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
    pub fn iter(&self) -> impl Iterator<Item = u8> + Clone + use<> {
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

    /// True if these voters are committed, and a log that leads to the voters `reached` lacks the entry that set them.
    pub fn is_missing_after(&self, reached: Voters) -> bool {
        reached.index <= self.index && reached != *self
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
        /// Its [`Group::number`] in the low 16 bits, and its [`Group::forces`] above them. 0 before the first start.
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

    /// The next generation after `force`, whose only voter is `own`.
    pub(super) fn forced(&self, origin: u64, own: u8, start: Place) -> Group {
        let next = self.next(origin, Voters::of([own]), start);
        let is_counted = !planted::is(Bug::GenerationsOf030) && !planted::is(Bug::GenerationsOf040);
        Group { generation: next.generation.saturating_add(FORCE * u32::from(is_counted)), ..next }
    }

    /// The number that operators see: 1 at the first start, and one more for each later generation.
    pub fn number(&self) -> u32 {
        self.generation % FORCE
    }

    /// How often `force` was used up to this generation. Releases before 0.5.0 did not count that.
    pub fn forces(&self) -> u32 {
        self.generation / FORCE
    }

    /// True if `force` began it.
    pub fn is_forced(&self) -> bool {
        self.generation != 0 && self.founders == [0; 24]
    }

    /// Orders generations: by forces, then by number. Of two with one number, one that a release before 0.5.0 has forced is later.
    pub fn rank(&self) -> (u32, bool) {
        (self.generation, self.is_forced() && !planted::is(Bug::GenerationsOf030))
    }

    /// The earliest incarnation, as a letter, for the day that this generation begins after `previous`. It may be beyond `Z`.
    pub fn next_incarnation(&self, previous: Place) -> u8 {
        let losses = if self.start == previous { self.after_loss } else { 0 };
        match previous.state {
            DayState::GivenUp => (previous.day as u8).saturating_add(losses.max(1)),
            DayState::Ended | DayState::Open => b'A' + losses.min(b'Z' - b'A'),
        }
    }

    /// Where the open day is given up without a loss, if its longest log ends at `newest`. `None`: the `voters` may have told a
    /// binding command that no disk has, or they may still commit one.
    pub fn quiet_end<'a>(
        &self,
        voters: impl Iterator<Item = &'a Report> + Clone,
        newest: Place,
    ) -> Option<Place> {
        let without_file = voters.clone().filter(|voter| voter.joined == 0).count();
        // Only a node that has the day can have proposed a command of it.
        let has_told_nothing = |voter: &Report| {
            (voter.quiet != 0 || voter.place.day < newest.day)
                && voter.leader == 0
                && !voter.serves()
        };
        let end = Place { state: DayState::GivenUp, ..newest };
        let is_quiet =
            without_file >= self.voters.count().min(2) && { voters }.all(has_told_nothing);
        (newest.is_open() && is_quiet && end.reaches(&self.start)).then_some(end)
    }

    /// True if the day that ends at `previous` was given up, and lacks no binding command.
    pub fn follows_quiet_day(&self, previous: Place) -> bool {
        previous.state == DayState::GivenUp && self.start == previous && self.after_loss == 0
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
    pub fn emptied(&self, group: Group, id: u64) -> State {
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

    /// Term and index of the newest log that the node was told of when it joined.
    pub fn floor(&self) -> (u64, u64) {
        (self.floor_term, self.floor_index)
    }

    /// True if the node may vote for a log that ends with this term and index. It may have confirmed entries that an older
    /// one lacks.
    pub fn may_vote_for(&self, log: (u64, u64)) -> bool {
        self.joined != 0 && log >= self.floor()
    }

    /// True if the node, whose log ends at `last`, may ask for votes without a pre-vote: after a notice, or in a hand-over.
    /// Its own vote counts like any other.
    pub fn may_campaign(&self, last: (u64, u64)) -> bool {
        self.may_vote_for(last) || self.joined != 0 && planted::is(Bug::NoticeAfterLoss)
    }

    /// The entry that left node `own` as the only voter, if its log has that entry: the log ends at `last_index`. Nobody is left
    /// to tell the node that the entry is committed. It is that very entry, because both of two voters store what is committed.
    pub fn last_removal(&self, own: u8, last_index: u64) -> Option<u64> {
        let voters = self.group.voters;
        let is_stored = voters.iter().eq([own]) && voters.index <= last_index;
        (is_stored && !planted::is(Bug::RemovalNotTaken)).then_some(voters.index)
    }

    /// True for a voter that has applied all that it may have confirmed before it joined. `applied` is its last applied entry.
    pub fn has_caught_up(&self, applied: &Point) -> bool {
        self.joined != 0 && (applied.term, applied.index) >= self.floor()
    }

    /// Another node remembers so many saves of this one. Without its Raft file, a node continues past all that anybody can remember.
    pub fn pass_saves(&mut self, remembered: u64) {
        if self.joined == 0 && remembered > self.count {
            // The lowest bit says which copy of the state is written next.
            self.count = (remembered.min(1 << 62) + (1 << 32)) & !1 | self.count & 1;
        }
    }
}

/// What a node knows of its own past, beside the state of its Raft file.
#[derive(Clone, Copy, Debug)]
pub struct Past {
    /// Term and index of its last entry.
    pub last: (u64, u64),
    /// Reports have named newer voters than its entries do.
    pub lacks_change_of_voters: bool,
    /// Its disk may lack days that it has served.
    pub is_incomplete: bool,
    /// Its log ends where a restore has declared a loss.
    pub is_restored: bool,
}

impl Report {
    /// This report with all that the rules of this file read about a node's Raft file. A voter that has lost nothing gets
    /// the role [`Role::Follower`]. `kept` and `copied` must be those of the node's start.
    pub fn with_file(self, state: &State, past: Past) -> Report {
        let Past { last, .. } = past;
        let (floor, is_joined) = (state.floor(), state.joined != 0);
        let is_voter = state.group.voters.has(self.id);
        // The voter that was removed may have confirmed entries in this one's place.
        let lacks_entries = last < floor || is_joined && past.lacks_change_of_voters;
        let may_lack_days = past.is_incomplete
            && is_voter
            && state.group.generation != 0
            && !planted::is(Bug::TrustsEmptyDisk);
        let (last_term, last_index) = last.max(floor);
        Report {
            role: match () {
                _ if !is_voter => Role::Copy,
                _ if !is_joined || lacks_entries => Role::Recovering,
                _ => Role::Follower,
            },
            joined: state.joined,
            group: state.group,
            file: state.id,
            saves: state.count,
            kept: if !is_joined && state.last != 0 { self.kept } else { Place::default() },
            copied: if is_joined { 0 } else { self.copied },
            restored: (past.is_restored || may_lack_days).into(),
            last_term,
            last_index,
            forgotten: match lacks_entries {
                true => floor.1.max(state.group.voters.index).saturating_sub(last.1).max(1),
                false => 0,
            },
            ..self
        }
    }
}

/// Why the node of `own` must stop, if `other` serves a history of its own. `has_served`: this process has led before.
pub fn rival(own: &Report, has_served: bool, other: &Report) -> Option<Stop> {
    if !other.serves() || !other.group.is_foreign_to(&own.group) {
        return None;
    }
    let is_of_cluster = other.group.cluster == own.group.cluster;
    // Both must find the same winner. A node that began a cluster of its own with an empty disk has the oldest key, and is alone.
    let weight = |node: &Report| (node.group.key(), node.group.voters.count(), node.group.origin);
    if !own.serves() {
        // Of two nodes that were forced, the one that comes back gives way. The voters of a leader that wins must stay.
        let gives_way = own.group.voters.iter().eq([own.id]) || weight(own) < weight(other);
        return (is_of_cluster && !has_served && gives_way).then_some(Stop::Rival(other.id));
    }
    let is_of_venue = is_of_cluster || other.venue == own.venue;
    let gives_way = is_of_venue && weight(own) < weight(other);
    (gives_way && !planted::is(Bug::GenerationsOf030)).then_some(Stop::SecondLeader(other.id))
}

/// What the reports of the others mean for a node.
pub enum Change {
    /// The voters have changed. The Raft log stays.
    Voters(Voters),
    /// The node drops its Raft log and continues with this state.
    Restart(State),
    /// The same for a node whose disk has gone back to an earlier state.
    WentBack(State),
    /// All voters were moved. The node keeps its Raft log, and continues with this state and this `Report::resumed`.
    Resume(State, u64),
    /// The cluster was forced to continue without the end of this node's log. The node stops, and keeps this state.
    Foreign(State),
}

/// Applies the rules. `own` is the node's report, `others` are recent ones. `settled`: each node that runs was heard.
/// `members`: how many nodes the cluster has. `random` is a number that was not used before.
pub fn review(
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
        return follow(state, own, (newer, others), random);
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
        return Some(Change::WentBack(state.emptied(state.group, random)));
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
    let lost = reports().filter(|report| report.has_lost_entries()).count();
    // A node that has not heard of the last `force` may have what was given up.
    let of_history = others.iter().filter(|other| other.group.forces() >= state.group.forces());
    let start = of_history.fold(own.place, |newest, other| newest.later(other.place));
    // `force` has given the day up, and its node has died before it told anybody.
    let is_loss = start.state == DayState::GivenUp && start != state.group.start;
    let start = state.group.quiet_end(reports(), start).unwrap_or(start);
    let is_restored = others.iter().chain([own]).any(|node| node.restored != 0);
    // A node may remember the generation, and have none of its days.
    let may_lack = start.is_open() || is_restored || !start.reaches(&state.group.start);
    if voters.ids[0] != own.id || !settled || lost < voters.count().min(2) || may_lack {
        return None;
    }
    let mut group = state.group.next(random, voters, start);
    group.after_loss = group.after_loss.max(is_loss.into());
    for (id, report) in group.founders.as_chunks_mut().0.iter_mut().zip(reports()) {
        *id = report.file.to_le_bytes();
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

/// One of the `others` knows the group `newer`. `None`: the node cannot tell yet whether its log is part of that history.
fn follow(
    state: &State,
    own: &Report,
    (newer, others): (Group, &[Report]),
    random: u64,
) -> Option<Change> {
    if newer.rank() == state.group.rank() {
        return Some(Change::Voters(newer.voters));
    }
    let has_more = state.group.generation != 0 && !newer.start.reaches(&own.place);
    // The node may have missed the very generation that accepted a loss. The later ones say nothing of that, but their logs do.
    let crosses_force = state.group.generation != 0 && newer.forces() > state.group.forces();
    let members = || others.iter().filter(|other| other.group.origin == newer.origin);
    let refutes = |node: &Report| {
        node.place.contradicts(&own.place) || node.serves() && !node.place.reaches(&own.place)
    };
    let is_refuted = newer.start.contradicts(&own.place) || members().any(refutes);
    if newer.after_loss != 0 && has_more || crosses_force && is_refuted {
        // Its entries would bring back a day that the operator has moved away. It stays in its generation, so that
        // nobody fetches its log, but it never votes there again.
        let voters = Voters { ids: newer.voters.ids, ..state.group.voters };
        return Some(Change::Foreign(state.emptied(Group { voters, ..state.group }, random)));
    }
    if crosses_force && has_more && !members().any(|node| node.place.reaches(&own.place)) {
        return None;
    }
    let is_founder = newer.founders.as_chunks().0.contains(&state.id.to_le_bytes());
    // Only a voter of the new generation is remembered there. So its disk has gone back to the time before it joined.
    if is_founder && members().any(|node| node.remembered != 0) {
        return Some(Change::WentBack(state.emptied(newer, random)));
    }
    if is_founder && newer.voters.index == 0 && newer.start.reaches(&own.place) {
        return Some(Change::Restart(state.founding(newer)));
    }
    Some(Change::Restart(state.emptied(newer, random)))
}
