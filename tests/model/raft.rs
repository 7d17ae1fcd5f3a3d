//! Raft itself, as small as the rules around it allow: votes, appends, snapshots, and one change of the voters at a time.
//!
//! An append carries all that the follower lacks. A request takes effect at once; its answer may be lost, or come late.

use crate::days::hash_place;
use crate::node::{NODES_MAX, Node};
use rialto_node::cluster::rules::{Point, State};
use rialto_node::cluster::{Place, Voters};
use std::hash::{Hash, Hasher};

/// What an entry says.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Body {
    /// A leader's first entry.
    Empty,
    Command(u32),
    /// A day begins with its Genesis, after `previous`.
    Open {
        previous: Place,
    },
    Close,
    Voters,
}

/// An entry, with the state of the cluster after it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Entry {
    pub point: Point,
    pub body: Body,
}

impl Hash for Entry {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let Point { term, place, voters, .. } = self.point;
        let content = if let Body::Command(content) = self.body { content } else { 0 };
        hash_place(&place, hasher);
        (term, voters.ids, content).hash(hasher);
    }
}

/// A node's part in Raft. Arrays are by id.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Office {
    Follower,
    Candidate {
        votes: [bool; NODES_MAX + 1],
    },
    /// With the last entry that each voter has confirmed.
    Leader {
        matched: [u64; NODES_MAX + 1],
    },
}

/// A voter's answer to a candidate or a leader.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Answer {
    pub from: u8,
    /// The ids of its Raft file and of its generation.
    file: u64,
    origin: u64,
    term: u64,
    says: Says,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Says {
    No,
    Vote,
    Confirms(u64),
}

impl Node {
    /// The point after its last entry.
    pub fn last(&self) -> Point {
        self.entries.last().map_or(self.state.base, |entry| entry.point)
    }

    fn log(&self) -> (u64, u64) {
        (self.last().term, self.last().index)
    }

    fn term_at(&self, index: u64) -> Option<u64> {
        match index.checked_sub(self.state.base.index)? {
            0 => Some(self.state.base.term),
            after => self.entries.get(after as usize - 1).map(|entry| entry.point.term),
        }
    }

    /// The first entry that is committed and not applied.
    pub fn next_committed(&self) -> Option<Entry> {
        let next = self.entries.get((self.applied.index - self.state.base.index) as usize)?;
        (next.point.index <= self.state.commit).then_some(*next)
    }

    /// Raft leaves a leader in office that has applied its own removal. It takes no proposals.
    pub fn leads(&self) -> bool {
        matches!(self.office, Office::Leader { .. }) && self.applied.voters.has(self.id)
    }

    /// True for a leader that has applied an entry of its term, and whose command log has all that it has applied.
    pub fn serves(&self) -> bool {
        self.leads()
            && self.applied.term == self.state.term
            && self.days.place() == self.applied.place
    }

    /// True if it serves, and no entry is under way.
    pub fn may_propose(&self) -> bool {
        self.serves() && self.applied.index == self.last().index
    }

    /// True if it takes messages of Raft from the file `file` of node `from`, in the generation `origin`.
    fn takes(&self, from: u8, file: u64, origin: u64) -> bool {
        self.state.joined != 0
            && self.state.group.origin == origin
            && self.files[usize::from(from)] == file
    }

    /// True if it takes the messages that `other` sends now.
    pub fn listens_to(&self, other: &Node) -> bool {
        !self.has_stopped
            && other.state.joined != 0
            && self.takes(other.id, other.state.id, other.state.group.origin)
    }

    /// A message has `term`.
    pub fn see_term(&mut self, term: u64) {
        if term > self.state.term {
            (self.state.term, self.state.vote, self.office) = (term, 0, Office::Follower);
        }
    }

    /// What Raft asks of a candidate: it is a voter, and has applied each change of voters that is committed.
    fn is_promotable(&self) -> bool {
        let committed =
            self.entries.iter().take_while(|entry| entry.point.index <= self.state.commit);
        self.applied.voters.has(self.id)
            && committed.last().is_none_or(|entry| entry.point.voters.index <= self.applied.index)
    }

    /// True for a voter that may ask for votes when it hears no leader: it lacks no entry.
    pub fn may_ask(&self) -> bool {
        self.state.joined != 0
            && !matches!(self.office, Office::Leader { .. })
            && self.is_promotable()
            && self.report().forgotten == 0
    }

    /// True for a follower that takes a hand-over or a notice.
    pub fn may_campaign_at_once(&self) -> bool {
        self.office == Office::Follower
            && self.is_promotable()
            && self.state.may_campaign(self.log())
    }

    /// Its answer when `candidate` asks whether it would get the vote of the next term.
    pub fn would_vote_for(&self, candidate: &Node) -> bool {
        self.state.term <= candidate.state.term
            && self.log() <= candidate.log()
            && self.state.may_vote_for(candidate.log())
    }

    /// Begins the next term, and asks for votes.
    pub fn campaign(&mut self) {
        (self.state.term, self.state.vote) = (self.state.term + 1, self.id);
        self.office = Office::Candidate { votes: [false; NODES_MAX + 1] };
        self.count_vote(self.id);
    }

    fn count_vote(&mut self, from: u8) {
        let (Office::Candidate { votes }, voters) = (&mut self.office, self.applied.voters) else {
            return;
        };
        votes[usize::from(from)] = true;
        if voters.iter().filter(|id| votes[usize::from(*id)]).count() >= voters.majority() {
            self.office = Office::Leader { matched: [0; NODES_MAX + 1] };
            self.propose(Body::Empty, self.last().place, self.last().voters);
        }
    }

    /// Of a leader: appends an entry, after which the log ends at `place` and the cluster has `voters`.
    pub fn propose(&mut self, body: Body, place: Place, voters: Voters) {
        assert!(
            self.state.may_campaign(self.log()),
            "a voter that has forgotten entries does not lead"
        );
        self.state.last += 1;
        let point = Point { index: self.state.last, term: self.state.term, place, voters };
        self.entries.push(Entry { point, body });
    }

    fn answer(&self, says: Says) -> Answer {
        let State { id, group, term, .. } = self.state;
        Answer { from: self.id, file: id, origin: group.origin, term, says }
    }

    /// Takes the request of `candidate`; `None` if it drops it.
    pub fn vote(&mut self, candidate: &Node) -> Option<Answer> {
        if !self.state.may_vote_for(candidate.log()) {
            return None;
        }
        self.see_term(candidate.state.term);
        let is_free =
            self.state.term == candidate.state.term && [0, candidate.id].contains(&self.state.vote);
        if !is_free || candidate.log() < self.log() {
            return Some(self.answer(Says::No));
        }
        self.state.vote = candidate.id;
        Some(self.answer(Says::Vote))
    }

    /// True if `leader` no longer has the entries that this voter needs.
    pub fn needs_snapshot_of(&self, leader: &Node) -> bool {
        let base = leader.state.base;
        self.state.commit < base.index && self.term_at(base.index) != Some(base.term)
    }

    /// Takes what `leader` sends. `None`: it cannot confirm anything. `syncs`: the level is `disk`.
    pub fn append(&mut self, leader: &Node, syncs: bool) -> Option<Answer> {
        self.see_term(leader.state.term);
        if self.state.term > leader.state.term {
            return Some(self.answer(Says::No));
        }
        self.office = Office::Follower;
        let Office::Leader { matched } = leader.office else {
            unreachable!("only a leader sends entries")
        };
        // A leader never sends again what a voter has confirmed.
        let confirmed = matched[usize::from(self.id)];
        if confirmed > self.last().index && confirmed >= leader.state.base.index {
            return None;
        }
        if self.needs_snapshot_of(leader) {
            return self.take_snapshot(leader.applied, syncs);
        }
        let base = self.state.base.index;
        for entry in leader.entries.iter().filter(|entry| entry.point.index > base) {
            let Point { index, term, .. } = entry.point;
            if self.term_at(index) == Some(term) {
                continue;
            } else if index <= self.state.commit {
                self.has_stopped = true; // there are two histories
                return None;
            }
            self.entries.truncate((index - base - 1) as usize);
            self.entries.push(*entry);
            self.state.last = index;
        }
        self.state.commit = self.state.commit.max(leader.state.commit);
        Some(self.answer(Says::Confirms(leader.last().index)))
    }

    fn take_snapshot(&mut self, point: Point, syncs: bool) -> Option<Answer> {
        let keeps = |node: &Node| {
            node.days.place().keeps(&point.place, syncs.then(|| node.days.archived()))
        };
        if !keeps(self) && self.days.place().reaches(&point.place) {
            self.days.archive();
        }
        keeps(self).then(|| {
            self.drop_entries(State { base: point, ..self.state });
            self.answer(Says::Confirms(point.index))
        })
    }

    /// Takes the answer to one of its requests.
    pub fn take(&mut self, answer: Answer) {
        if !self.takes(answer.from, answer.file, answer.origin) {
            return;
        }
        self.see_term(answer.term);
        match (answer.says, &mut self.office) {
            _ if answer.term < self.state.term => {}
            (Says::Vote, _) => self.count_vote(answer.from),
            (Says::Confirms(index), Office::Leader { matched })
                if self.applied.voters.has(answer.from) =>
            {
                let known = &mut matched[usize::from(answer.from)];
                *known = index.max(*known);
            }
            _ => {}
        }
    }

    /// Of a leader: commits the entries of its term that a majority has.
    pub fn count_confirmations(&mut self) {
        let (Office::Leader { matched }, voters) = (&mut self.office, self.applied.voters) else {
            return;
        };
        (0..)
            .zip(&mut *matched)
            .filter(|(id, _)| !voters.has(*id))
            .for_each(|(_, index)| *index = 0);
        let have = |index| {
            voters.iter().filter(|id| *id == self.id || matched[usize::from(*id)] >= index).count()
        };
        let of_term = self
            .entries
            .iter()
            .rev()
            .map(|entry| entry.point)
            .take_while(|point| point.term == self.state.term);
        let newest =
            of_term.map(|point| point.index).find(|index| have(*index) >= voters.majority());
        self.state.commit = self.state.commit.max(newest.unwrap_or(0));
    }

    /// The ring drops the entries that are applied. At level `disk` it first waits for the archive.
    pub fn compact(&mut self, syncs: bool) {
        if syncs {
            self.days.archive();
        }
        self.entries.retain(|entry| entry.point.index > self.applied.index);
        self.state.base = self.applied;
    }
}
