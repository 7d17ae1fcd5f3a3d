//! One node: its files, its process, and what it makes of the reports of the others.
//!
//! The decisions are the product's own, from `cluster::rules`. This file does with them what `member/tick.rs` and `node.rs` do.
//! A node is never down: one that takes no step for a while is the same to all others.

use crate::days::{Days, NO_DAY, hash_place};
use crate::raft::{Body, Entry, Office};
use rialto_base::planted::{self, Bug};
use rialto_node::cluster::home::Force;
use rialto_node::cluster::rules::{self, Change, Memory, Past, Point, State};
use rialto_node::cluster::{DayState, Group, Level, Place, Report, Role, Survivor, Voters};
use std::hash::{Hash, Hasher};
use std::sync::LazyLock;

/// Three voters and a copy. Ids begin with 1, and arrays by id leave their first item unused.
pub const NODES_MAX: usize = 4;
/// Each random number of a node is one of so many bits, so that no two sums of them are equal.
const DRAWS_MAX: u8 = 11;
/// The highest bits of a generation's id say how often `force` was used up to it. The checks read them; the product does not.
const FORCES_SHIFT: u32 = 60;

static EMPTY_REPORT: LazyLock<Report> = LazyLock::new(Report::default);

/// How often `force` was used up to `group`, whatever the product has counted.
pub fn forces_of(group: &Group) -> u8 {
    (group.origin >> FORCES_SHIFT) as u8
}

/// A machine with its process.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Node {
    pub id: u8,
    /// The Raft file. Its group is also that of the data directory.
    pub state: State,
    pub memory: Memory,
    pub entries: Vec<Entry>,
    /// The data directory.
    pub days: Days,
    pub is_incomplete: bool,
    /// The process: its last applied entry, its part in Raft, and the id of each voter's Raft file as it has heard it.
    pub applied: Point,
    pub office: Office,
    pub files: [u64; NODES_MAX + 1],
    /// Its start has found a copy, whose entries end here.
    is_copy: bool,
    kept: Place,
    /// It has stopped, and waits for an operator.
    pub has_stopped: bool,
    /// For the checks: how often `force` had been used when it was last used on this node.
    pub was_forced: u8,
    /// How many random numbers it has used: one at its first start.
    pub draws: u8,
}

impl Hash for Node {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let mut bytes = [0; State::SIZE + Memory::SIZE];
        self.state.put(&mut bytes);
        self.memory.put(&mut bytes[State::SIZE..]);
        hasher.write(&bytes);
        hash_place(&self.kept, hasher);
        (&self.entries, &self.days, self.applied.index, &self.office, self.files).hash(hasher);
        (self.is_incomplete, self.is_copy, self.has_stopped, self.was_forced, self.draws)
            .hash(hasher);
    }
}

impl Node {
    /// A node with an empty data directory, whose configuration names `voters`.
    pub fn new(id: u8, voters: Voters) -> Node {
        let mut node = Node {
            id,
            state: State::default(),
            memory: Memory::default(),
            entries: Vec::new(),
            days: Days::default(),
            is_incomplete: true,
            applied: Point::default(),
            office: Office::Follower,
            files: [0; NODES_MAX + 1],
            is_copy: false,
            kept: NO_DAY,
            has_stopped: false,
            was_forced: 0,
            draws: 0,
        };
        node.lose_disk(voters);
        node
    }

    /// The number that [`Node::draw`] returns next.
    fn next_random(&self, forces: u8) -> u64 {
        assert!(self.draws < DRAWS_MAX, "these bounds need more random numbers");
        u64::from(forces) << FORCES_SHIFT | 1 << (self.id * DRAWS_MAX + self.draws)
    }

    fn draw(&mut self) -> u64 {
        let random = self.next_random(0);
        self.draws += 1;
        random
    }

    /// The process starts again.
    pub fn restart(&mut self) {
        (self.office, self.files, self.applied) =
            (Office::Follower, [0; NODES_MAX + 1], self.state.base);
        (self.is_copy, self.kept) = (false, self.last().place);
    }

    /// The Raft file is gone. The data directory has `group`.
    pub fn forget(&mut self, group: Group) {
        self.state = State::default().emptied(group, self.draw());
        (self.memory, self.entries) = (Memory::default(), Vec::new());
    }

    /// The node starts with an empty data directory. Its configuration names `voters`.
    pub fn lose_disk(&mut self, voters: Voters) {
        self.forget(Group { voters: Voters { index: 0, ..voters }, ..Group::default() });
        (self.days, self.is_incomplete, self.was_forced) = (Days::default(), true, 0);
        self.restart();
    }

    /// The node starts with the files of `earlier`, and knows that they are a copy if they are `recognised`.
    pub fn go_back(&mut self, earlier: &Node, is_recognised: bool) {
        *self = Node { draws: self.draws, ..earlier.clone() };
        self.restart();
        if is_recognised {
            (self.state.joined, self.state.id) = (0, self.draw());
            (self.is_copy, self.is_incomplete) = (true, true);
        }
    }

    /// True for a voter that lacks nothing, and whose open day has the commands of all its entries.
    pub fn may_promise(&self) -> bool {
        let place = self.days.place();
        let lacks_nothing = !self.is_incomplete && self.state.has_caught_up(&self.applied);
        lacks_nothing && place.is_open() && place.reaches(&self.last().place) && !self.days.is_quiet
    }

    /// It archives its commands, and makes the file `quiet`.
    pub fn promise(&mut self) {
        self.days.archive();
        self.days.is_quiet = true;
    }

    /// It removes that file.
    pub fn end_quiet(&mut self) {
        self.days.is_quiet &= planted::is(Bug::QuietForEver);
    }

    /// Its Raft file, for the decisions of `force`.
    pub fn survivor(&self) -> Survivor {
        Survivor::without_bytes(self.state, self.entries.iter().map(|entry| entry.point).collect())
    }

    /// The node starts again, and follows the operator's request. `forces`: how often that was used then.
    pub fn follow_force(&mut self, force: Force, forces: u8) {
        if force.with_loss != 0 {
            self.days.close(Place { state: DayState::GivenUp, ..self.days.place() });
        }
        self.end_quiet();
        let (mut content, origin) = (Ok(self.survivor()), self.next_random(forces));
        (self.draws, self.was_forced) = (self.draws + 1, forces);
        let is_followed =
            rules::follow_force(force, &mut content, self.id, self.days.place(), origin);
        assert!(is_followed, "nothing has changed since the request");
        match content {
            Ok(file) => {
                self.state = file.state;
                // Changes of the voters count only in the generation that made them.
                self.entries
                    .iter_mut()
                    .for_each(|entry| entry.point.voters = file.state.base.voters);
            }
            Err(state) => self.drop_entries(state),
        }
        self.restart();
    }

    /// Continues with `state` and without entries.
    pub fn drop_entries(&mut self, state: State) {
        self.state = State { commit: state.base.index, last: state.base.index, ..state };
        (self.entries, self.applied, self.office) = (Vec::new(), state.base, Office::Follower);
    }

    /// What it says of itself.
    pub fn report(&self) -> Report {
        let (last, voters) = (self.last(), self.state.group.voters);
        let unapplied = self.entries.iter().filter(|entry| entry.point.index > self.applied.index);
        let mut points = [&self.applied].into_iter().chain(unapplied.map(|entry| &entry.point));
        let reached = points.find(|point| point.voters.index >= voters.index).unwrap_or(&last);
        let past = Past {
            last: (last.term, last.index),
            lacks_change_of_voters: voters.is_missing_after(reached.voters),
            is_incomplete: self.is_incomplete,
            is_restored: false,
        };
        let report = Report {
            id: self.id,
            term: self.state.term,
            place: self.days.place(),
            copied: self.is_copy.into(),
            kept: self.kept,
            resumed: self.memory.resumed,
            quiet: self.days.is_quiet.into(),
            level: if self.serves() { Level::Full } else { Level::NoLeader },
            ..*EMPTY_REPORT
        };
        let mut report = report.with_file(&self.state, past);
        if report.role == Role::Follower && self.leads() {
            report.role = Role::Leader;
        }
        report
    }

    /// What it says to node `to`.
    pub fn report_to(&self, to: u8) -> Report {
        let is_known = self.memory.origin == self.state.group.origin;
        let remembered = if is_known { self.memory.saves_of(to) } else { 0 };
        Report { seen: self.files[usize::from(to)], remembered, ..self.report() }
    }

    /// One tick, with recent `reports` of other nodes. The cluster has so many `members`. `remembers`: it notes how often each
    /// voter has saved its Raft file.
    pub fn hear(&mut self, mut reports: Vec<Report>, members: usize, remembers: bool) {
        let own = self.report();
        // A process that has led stops less often, so it has all the steps of one that has not.
        self.has_stopped |= reports.iter().any(|other| rules::rival(&own, true, other).is_some());
        reports.retain(|other| !other.is_foreign_to(&own));
        let voters = self.state.group.voters;
        for other in &reports {
            self.state.pass_saves(other.remembered);
            // Only what voters know of each other has any effect.
            if voters.has(other.id) && voters.has(self.id) || self.files[usize::from(other.id)] != 0
            {
                self.learn_file(other.id, other.file);
            }
        }
        let random = self.next_random(forces_of(&self.state.group));
        let change = rules::review(&self.state, &own, &reports, (true, members), random);
        self.is_incomplete |= matches!(change, Some(Change::WentBack(_)));
        match change {
            None => {}
            Some(Change::Voters(voters)) => self.state.group.voters = voters,
            Some(Change::Restart(state) | Change::WentBack(state)) => self.drop_entries(state),
            Some(Change::Resume(state, files)) => {
                (self.memory.origin, self.memory.resumed) = (state.group.origin, files);
                (self.state, self.applied) = (state, state.base);
            }
            Some(Change::Foreign(_)) => self.has_stopped = true,
        }
        self.draws += u8::from([self.state.id, self.state.group.origin].contains(&random));
        if remembers {
            self.memory.learn(&self.state.group, &reports);
        }
    }

    /// Node `id` has the Raft file `file`. If that is news, a leader forgets what the node has confirmed.
    pub fn learn_file(&mut self, id: u8, file: u64) {
        if std::mem::replace(&mut self.files[usize::from(id)], file) != file
            && let Office::Leader { matched } = &mut self.office
            && !planted::is(Bug::ProgressKept)
        {
            matched[usize::from(id)] = 0;
        }
    }

    /// What the process does by itself after any step. A follower begins a day only if `begins_day`: its process may still be
    /// closing the day before, while it confirms the entries of the next one.
    pub fn settle(&mut self, begins_day: bool) {
        if let Some(index) = self.state.last_removal(self.id, self.last().index) {
            self.state.commit = self.state.commit.max(index);
        }
        if self.is_incomplete {
            self.end_quiet();
        }
        self.count_confirmations();
        while let Some(entry) = self.next_committed()
            && self.apply(&entry, begins_day || self.leads())
        {
            self.applied = entry.point;
            self.count_confirmations();
        }
        if self.applied.voters.index > self.state.group.voters.index {
            self.state.group.voters = self.applied.voters;
        }
        self.days.close(self.applied.place);
        let place = self.days.place();
        self.has_stopped |= place.contradicts(&self.applied.place);
        self.is_incomplete &=
            !(place.reaches(&self.applied.place) && self.state.has_caught_up(&self.applied));
        // A committed entry stays, so this floor has no further effect. Without it, fewer states differ.
        if self.state.has_caught_up(&self.applied) {
            (self.state.floor_term, self.state.floor_index) = (0, 0);
        }
        if self.state.joined != 0 || self.state.last == 0 {
            self.kept = NO_DAY;
        }
        self.is_copy &= self.state.joined == 0;
    }

    /// Gives a committed entry to the command log. False: the log lacks what comes before.
    fn apply(&mut self, entry: &Entry, begins_day: bool) -> bool {
        let end = entry.point.place;
        match entry.body {
            Body::Empty | Body::Voters => return true,
            _ if self.days.place().contradicts(&end) => self.has_stopped = true,
            Body::Command(content) => self.days.append(end, content),
            Body::Open { previous } if begins_day => self.days.begin(previous, end),
            Body::Open { .. } => {}
            Body::Close => self.days.close(end),
        }
        !self.has_stopped && self.days.place().reaches(&end)
    }

    /// One line for a counterexample.
    pub fn describe(&self) -> String {
        let Report { id, role, term, group, last_term, last_index, .. } = self.report();
        let voters = Vec::from_iter(group.voters.iter());
        let day = |day: &crate::days::Day| {
            let (date, letter) = (day.end.day >> 8, char::from(day.end.day as u8));
            format!("{date}{letter} {:?} {:?}", day.commands, day.end.state)
        };
        let days = Vec::from_iter(self.days.all.iter().map(day)).join(", ");
        let forced = if group.is_forced() { "forced " } else { "" };
        let role = if self.has_stopped { "stopped".into() } else { format!("{role:?}") };
        format!(
            "node {id}: {role} in term {term}, {forced}generation {} of {voters:?}, entry {last_index} of term {last_term}; days: {days}",
            group.number()
        )
    }
}
