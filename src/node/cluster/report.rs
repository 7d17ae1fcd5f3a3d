//! What a node tells the others and the operator about itself, and what the operator tells a node.

use super::group::Group;
use super::place::Place;
use rialto_base::types::{Nanos, Seq};
use rialto_control::status::cluster::Protocols;
use rialto_exchange::layout;

/// An engine that has work and stands still for longer than this is unfit to lead, ms.
pub(super) const STALLED_MS_MAX: u32 = 500;

const SYNC_MS_MAX: u16 = 50;
const CLOCK_MS_MAX: u32 = (crate::timekeeper::TOLERANCE_NS / 1_000_000) as u32;

/// What a node does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    /// It is no voter, and fetches the log.
    Copy,
    /// A voter that has lost its Raft file, and has not got back what it may have confirmed.
    Recovering,
    /// A voter that does not lead.
    Follower,
    /// A voter that asks for votes.
    Candidate,
    /// The voter that Raft has elected.
    Leader,
}
field!(Role: Copy, Recovering, Follower, Candidate, Leader);

/// What a cluster offers its users.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Level {
    /// Orders get no answer.
    NoLeader,
    /// The leader's archive is far behind.
    Halted,
    /// The leader's archive is behind.
    CancelsOnly,
    /// Trading stops if one more voter fails.
    NoSpare,
    /// One voter may fail.
    Full,
}
field!(Level: NoLeader, Halted, CancelsOnly, NoSpare, Full);

layout! {
    /// The state of a node. Flags are 0 or 1.
    pub struct Report: 479, first 478 {
        /// The node.
        0 id: u8,
        /// What it does.
        1 role: Role,
        /// The leader that it hears; 0 = none.
        2 leader: u8,
        /// Of a leader that serves, or waits for the next day. All other nodes say [`Level::NoLeader`].
        3 level: Level,
        /// It takes part in Raft.
        4 joined: u8,
        /// Its gateway's link is down.
        5 link_down: u8,
        /// Its `keys` are those of no other voter.
        6 other_keys: u8,
        /// The others have begun a day that it has not.
        7 missed_day: u8,
        /// The newest group that it knows.
        8 group: Group,
        /// Id of its Raft file.
        81 file: u64,
        /// Its Raft term.
        89 term: u64,
        /// Term of its last entry, or of the newer log that it was told of.
        97 last_term: u64,
        /// Index of the same entry.
        105 last_index: u64,
        /// Entries that it may have confirmed before it lost its file, and does not have.
        113 forgotten: u64,
        /// The end of its command log.
        121 place: Place,
        /// The last command that its engine has applied.
        138 applied: Seq,
        /// Time of that command.
        146 applied_time: Nanos,
        /// The last command on its disk.
        154 archived: Seq,
        /// Committed commands that it knows of and has not applied.
        162 behind: u64,
        /// For how long it has had work and done none, ms.
        170 stalled_ms: u32,
        /// Share of its hot tier that is not archived.
        174 backlog_percent: u32,
        /// Why its archive cannot be written: an `errno`, or 0.
        178 archive_error: u32,
        /// Void commands of its day.
        182 voids: u32,
        /// The command before which its engine has halted; 0 = none.
        186 halted_before: Seq,
        /// How far the feed has left.
        194 released: u64,
        /// A recent Tick command, or 0.
        202 tick: Seq,
        /// The state hash after it.
        210 tick_hash: u64,
        /// Digest of `venue.name`.
        218 venue: u64,
        /// Digest of the keys and `allow` lists that all nodes must share.
        226 keys: u64,
        /// Its clock.
        234 clock: Nanos,
        /// The largest difference between its clock and another node's, ms.
        242 clock_offset_ms: u32,
        /// The newest day that it asked for and another node no longer has; 0 = none.
        246 unavailable_day: u32,
        /// For a node: the id of the receiver's Raft file, as the sender knew it when it made this report.
        250 seen: u64,
        /// For a node: the highest number received from it. For the console: the number of its query.
        258 echo: u64,
        /// An instruction must have a higher number than this.
        266 ticket: u64,
        /// Nodes whose datagrams are not made with its keys; 0 = none.
        274 unsigned: [u8; 16],
        /// Nodes of another venue or cluster; 0 = none.
        290 foreign: [u8; 16],
        /// Nodes that it hears; 0 = none.
        306 hears: [u8; 16],
        /// For how long its archive has not taken the commands that wait, ms.
        322 archive_stalled_ms: u32,
        /// Digest of the other settings that all nodes should share: name, durability, hours, calendar, elections.
        326 rules: u64,
        /// The newest core version that its release knows.
        334 core_version: u16,
        /// It could not make or write the next day.
        336 day_failed: u8,
        /// Its steady clock.
        337 sent: Nanos,
        /// For a node: the last `sent` that came from it, plus the time since then.
        345 returned: Nanos,
        /// Its trusted time.
        353 time: Nanos,
        /// The time of the newest record that it has read; 0 = none.
        361 last_time: Nanos,
        /// How far its clock is from the cluster's time, ms.
        369 clock_error_ms: u32,
        /// How wrong the times would be that its process gives to commands, ms.
        373 time_error_ms: u32,
        /// It does not know the cluster's time.
        377 clock_unchecked: u8,
        /// Its clock has been doubtful since its start.
        378 clock_waits: u8,
        /// Its longest round trip to a voter, ms. A receiver puts its own round trip to the sender here.
        379 round_trip_ms: u16,
        /// How often it has saved its Raft file.
        381 saves: u64,
        /// For a node: the highest `saves` that the sender has heard of it in this generation.
        389 remembered: u64,
        /// Its start has found that its data directory is a copy.
        397 copied: u8,
        /// Where the entries of a Raft file that was copied end, while they wait for the other voters.
        398 kept: Place,
        /// The ids of all voters' Raft files, combined, if they have continued together after a move.
        415 resumed: u64,
        /// Nodes of which only short datagrams arrive; 0 = none.
        423 narrow: [u8; 16],
        /// Its long datagrams do not reach a majority of the voters.
        439 long_lost: u8,
        /// For how long an entry that it made as leader has not been committed, ms; 0 unless that is too long.
        440 commit_stalled_ms: u32,
        /// What its last syncs of the Raft file took, ms.
        444 sync_ms: u16,
        /// Datagrams that its gateway has received, modulo 2^32.
        446 gateway_datagrams: u32,
        /// Brokers did not reach its gateway while it led, nor since.
        450 gateway_deaf: u8,
        /// The services beside it have run, and have stopped.
        451 services_stopped: u8,
        /// Digest of their API keys; 0 unless they run.
        452 api_keys: u64,
        /// Digest of the market in its file; 0 = not known.
        460 market: u64,
        /// Digest of `cluster.key`.
        468 signs_with: u16,
        /// Digest of `cluster.second_key`, or of `cluster.key` without one.
        470 accepts: u16,
        /// Its disk was empty, restored or copied, and no other node has given it what followed.
        472 restored: u8,
        /// Appends that may be on their way to it, or from it to one follower; 0 = not known.
        473 window: u16,
        /// Its disk has every binding command of its day that it has proposed.
        475 quiet: u8,
        /// The [`Protocols`] over which its host takes orders if it leads.
        476 protocols: u8,
        /// Those of other voters that its host does not have.
        477 lacks: u8,
        /// Its watcher has died, or could not be started.
        478 watcher_lost: u8,
    }
}
field!(Report);

/// A condition for leading.
#[derive(Clone, Copy, Debug)]
pub struct Criterion {
    /// Its name in `rialto cluster status`.
    pub name: &'static str,
    /// The present value.
    pub value: u64,
    /// The highest value with which a node may lead.
    pub threshold: u64,
    /// False if it no longer counts after a second without a leader: a weak leader is better than none.
    pub is_strict: bool,
    /// What is wrong when the value is higher. `{}` stands for the value.
    pub why: &'static str,
}

impl Criterion {
    /// True if it permits the node to lead.
    pub fn is_met(&self) -> bool {
        self.value <= self.threshold
    }
}

impl Report {
    /// All conditions that a voter can judge by itself.
    pub fn criteria(&self) -> [Criterion; 15] {
        let strict =
            |name, value, why| Criterion { name, value, threshold: 0, is_strict: true, why };
        let soft = |name, value, threshold, why| Criterion {
            name,
            value,
            threshold,
            is_strict: false,
            why,
        };
        let timely = |name, ms: u32, why| Criterion {
            threshold: CLOCK_MS_MAX.into(),
            ..strict(name, ms.into(), why)
        };
        [
            strict(
                "raft_file_lost",
                (self.joined == 0).into(),
                "it has no Raft file, and waits for an answer from every other voter",
            ),
            strict(
                "entries_forgotten",
                self.forgotten,
                "it still lacks {} entries that it may have confirmed before a restart",
            ),
            strict(
                "keys_differ",
                self.other_keys.into(),
                "its gateway.key, audit.key, operators or sessions differ from those of the other voters",
            ),
            strict(
                "clock_unchecked",
                self.clock_unchecked.into(),
                "nothing has confirmed its clock yet",
            ),
            timely(
                "clock_error_ms",
                self.clock_error_ms,
                "its clock is {} ms from the cluster's time",
            ),
            timely(
                "time_error_ms",
                self.time_error_ms,
                "its process began with a clock that was {} ms off, and must start again",
            ),
            soft("day_missed", self.missed_day.into(), 0, "it has not begun the newest day"),
            soft(
                "day_failed",
                self.day_failed.into(),
                0,
                "it cannot begin the next day: its log says why",
            ),
            // The engine applies this many in less than an election timeout.
            soft(
                "commands_behind",
                self.behind,
                50_000,
                "it has not applied {} committed commands",
            ),
            soft(
                "stalled_ms",
                self.stalled_ms.into(),
                STALLED_MS_MAX.into(),
                "its engine has not moved for {} ms",
            ),
            // Half of the backlog at which a leader accepts cancels only.
            soft(
                "backlog_percent",
                self.backlog_percent.into(),
                25,
                "{}% of its hot tier are not archived",
            ),
            soft(
                "archive_error",
                self.archive_error.into(),
                0,
                "its archive cannot be written (errno {})",
            ),
            soft(
                "archive_stalled_ms",
                self.archive_stalled_ms.into(),
                10_000,
                "its archive has not moved for {} ms",
            ),
            soft(
                "commit_stalled_ms",
                self.commit_stalled_ms.into(),
                0,
                "as leader it could not commit an entry for {} ms",
            ),
            soft("link_down", self.link_down.into(), 0, "its gateway's link is down"),
        ]
    }

    /// True for a voter that meets all of its [`Report::criteria`].
    pub fn is_fit(&self) -> bool {
        self.role != Role::Copy && self.criteria().iter().all(Criterion::is_met)
    }

    /// What makes it a poor leader, as sentences. They prevent no election, as all voters may have them at once.
    pub fn handicaps(&self) -> impl Iterator<Item = &'static str> {
        let lacks = |protocol| self.services_stopped == 0 && Protocols(self.lacks).has(protocol);
        let all = [
            (self.long_lost != 0, "its long datagrams reach no majority of the voters"),
            (
                self.gateway_deaf != 0,
                "brokers reach the other voters, but not its gateway: check the firewall",
            ),
            (self.services_stopped != 0, "its `rialto serve` has stopped"),
            (
                lacks(Protocols::HTTP),
                "its host takes no orders over HTTP, as other hosts do: start `rialto serve` there, or read its log",
            ),
            (
                lacks(Protocols::FIX),
                "its host has no gateway for FIX, as other hosts do: start `rialto serve` there, or read its log",
            ),
            (
                lacks(Protocols::OUCH),
                "its host has no gateway for SoupBinTCP, as other hosts do: start `rialto serve` there, or read its log",
            ),
            (self.sync_ms > SYNC_MS_MAX, "each sync of its Raft file takes more than 50 ms"),
        ];
        all.into_iter().filter(|(has, _)| *has).map(|(_, text)| text)
    }

    /// True if `leader` has a handicap, and this voter is clearly without any. Protocols do not count if nobody reaches the leader.
    pub(super) fn is_better_than(&self, leader: &Report) -> bool {
        let is_reached = leader.long_lost == 0 && leader.gateway_deaf == 0;
        let own = Report { lacks: if is_reached { self.lacks } else { 0 }, ..*self };
        leader.handicaps().next().is_some()
            && own.handicaps().next().is_none()
            && (leader.sync_ms <= SYNC_MS_MAX || self.sync_ms < SYNC_MS_MAX / 2)
            && (!is_reached || leader.lacks & !self.protocols == 0)
            && (leader.services_stopped == 0 || self.api_keys != 0)
    }

    /// True if its clocks permit it to serve.
    pub fn is_timely(&self) -> bool {
        self.clock_unchecked == 0 && self.clock_error_ms.max(self.time_error_ms) <= CLOCK_MS_MAX
    }

    /// True if it meets the criteria that always count.
    pub(super) fn is_eligible(&self) -> bool {
        self.criteria().iter().all(|criterion| criterion.is_met() || !criterion.is_strict)
    }

    /// False for a node of 0.6.0, which only signs its datagrams.
    pub fn encrypts(&self) -> bool {
        self.core_version >= 7
    }

    /// True if the two nodes are not of one cluster. Until both are part of one, `venue.name` decides: it can change later.
    pub fn is_foreign_to(&self, other: &Report) -> bool {
        match self.group.generation.min(other.group.generation) {
            0 => self.venue != other.venue,
            _ => self.group.is_foreign_to(&other.group),
        }
    }

    /// True for a leader whose front serves, or that waits for the next day.
    pub fn serves(&self) -> bool {
        self.level != Level::NoLeader
    }

    /// True if the node has lost its Raft file, entries of it, or a Genesis that was too long for it.
    pub fn has_lost_entries(&self) -> bool {
        self.joined == 0 || self.forgotten != 0
    }
}

/// What an operator can ask of a running cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verb {
    /// Make the node the leader.
    Promote,
    /// Make a copy a voter.
    AddVoter,
    /// Make a voter a copy.
    RemoveVoter,
}
field!(Verb: Promote, AddVoter, RemoveVoter);

layout! {
    /// An operator's instruction. It may be repeated, and a node that cannot follow it ignores it.
    pub struct Instruction: 2 {
        /// What to do.
        0 verb: Verb,
        /// With which node.
        1 id: u8,
    }
}
field!(Instruction);
