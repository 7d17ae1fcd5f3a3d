//! The bounds of each search. All faults together would have too many states, so each scenario has those that act on each other.

use crate::world::World;
use rialto_base::planted::Bug;
use rialto_control::config::{ClusterConfig, Durability, Failover};
use rialto_node::cluster::Role;
use std::fmt;

/// How often each thing happens at most.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Limits {
    pub commands: u8,
    /// Each takes a term. Those of an only voter are not counted.
    pub elections: u8,
    /// A voter asks for votes without a pre-vote, whatever the leader does: after a hand-over or a notice, be it true, false,
    /// late or doubled. Each takes a term.
    pub notices: u8,
    pub day_ends: u8,
    /// A node drops its applied entries, so that another one needs a snapshot.
    pub full_rings: u8,
    pub changes_of_voters: u8,
    /// A report, or an answer of Raft, arrives at any later time. Any datagram may be lost in every scenario.
    pub late_datagrams: u8,
    /// A voter archives its commands, and promises that the day is quiet.
    pub promises: u8,
    pub restarts: u8,
    /// Of one node. At level `memory` it loses its Raft file.
    pub power_cuts: u8,
    pub lost_disks: u8,
    pub moves: u8,
    pub copies_put_back: u8,
    pub disk_snapshots: u8,
    pub forces: u8,
}

impl Limits {
    pub const NONE: Limits = Limits {
        commands: 0,
        elections: 0,
        notices: 0,
        day_ends: 0,
        full_rings: 0,
        changes_of_voters: 0,
        late_datagrams: 0,
        promises: 0,
        restarts: 0,
        power_cuts: 0,
        lost_disks: 0,
        moves: 0,
        copies_put_back: 0,
        disk_snapshots: 0,
        forces: 0,
    };
}

impl fmt::Display for Limits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all = [
            ("commands", self.commands),
            ("elections", self.elections),
            ("notices", self.notices),
            ("day ends", self.day_ends),
            ("full rings", self.full_rings),
            ("changes of voters", self.changes_of_voters),
            ("late datagrams", self.late_datagrams),
            ("promises", self.promises),
            ("restarts", self.restarts),
            ("power cuts", self.power_cuts),
            ("lost disks", self.lost_disks),
            ("moves", self.moves),
            ("copies put back", self.copies_put_back),
            ("disk snapshots", self.disk_snapshots),
            ("forces", self.forces),
        ];
        let some = all
            .into_iter()
            .filter(|(_, most)| *most > 0)
            .map(|(name, most)| format!("{name} {most}"));
        f.write_str(&Vec::from_iter(some).join(", "))
    }
}

/// Where a search begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Begin {
    /// All data directories are empty.
    FirstStart,
    /// Node 1 leads, and all nodes have the open day.
    Day,
    /// The same, and each voter has the file `quiet`.
    QuietDay,
    /// The same after that day has ended.
    Night,
}

/// One search.
#[derive(Clone, Copy)]
pub struct Scenario {
    pub name: &'static str,
    /// The first nodes vote, and the others are copies.
    pub voters: u8,
    pub copies: u8,
    pub level: Durability,
    pub begin: Begin,
    pub limits: Limits,
    /// Only copies are forced: the second site.
    pub forces_copies_only: bool,
    /// The operator also forces a node that has not heard of an earlier `force`. The manual forbids that, and only the rule for two
    /// leaders holds then.
    pub forces_blindly: bool,
    /// A node drops a voter's messages until it has heard the id of its Raft file. Otherwise it knows each id at once. That allows
    /// all the same steps unless a datagram is late, and takes a tenth of the states.
    pub learns_files_from_reports: bool,
    /// It also checks that the cluster recovers from every state. That takes several times as long.
    pub recovers: bool,
    /// A state that the search must reach, so that it is about something.
    pub aim: (&'static str, fn(&World) -> bool),
}

impl Scenario {
    pub fn may_be_forced(&self, id: u8) -> bool {
        id > self.voters || !self.forces_copies_only
    }

    /// The `[cluster]` of the operator's console. The decisions that the model calls need no members.
    pub fn config(&self) -> ClusterConfig {
        let voters = (1..=self.voters).collect();
        ClusterConfig {
            node: 1,
            key: [0; 32],
            voters,
            failover: Failover::Auto,
            election_ms: 100,
            members: Vec::new(),
        }
    }
}

impl fmt::Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Scenario { name, voters, copies, level, begin, limits, .. } = self;
        write!(
            f,
            "{name}: voters {voters}, copies {copies}, level {level:?}, from {begin:?}; at most: {limits}"
        )
    }
}

/// A node that had lost its Raft file serves.
fn leads_after_loss(world: &World) -> bool {
    world.running().any(|node| node.serves() && node.draws > 1 && node.id > 1)
}

fn leads_by_last_notice(world: &World) -> bool {
    world.left.notices == 0 && world.node(3).serves() && world.node(3).state.term > 2
}

fn serves_later_generation(world: &World) -> bool {
    world
        .running()
        .any(|node| node.serves() && node.state.group.number() > 1 && node.days.place().is_open())
}

fn has_stopped_node(world: &World) -> bool {
    world.nodes.iter().any(|node| node.has_stopped)
}

const THREE_VOTERS: Scenario = Scenario {
    name: "",
    voters: 3,
    copies: 0,
    level: Durability::Memory,
    begin: Begin::Day,
    limits: Limits::NONE,
    forces_copies_only: false,
    forces_blindly: false,
    learns_files_from_reports: false,
    recovers: false,
    aim: ("a voter that had forgotten leads", leads_after_loss),
};
const NONE: Limits = Limits::NONE;

/// All of them.
pub const SCENARIOS: &[Scenario] = &[
    Scenario {
        name: "first-start",
        learns_files_from_reports: true,
        begin: Begin::FirstStart,
        limits: Limits { elections: 1, power_cuts: 1, ..NONE },
        recovers: true,
        aim: ("a day is open", |world| !world.told.is_empty()),
        ..THREE_VOTERS
    },
    Scenario {
        name: "recovery",
        limits: Limits { commands: 1, elections: 1, power_cuts: 1, lost_disks: 1, ..NONE },
        recovers: true,
        ..THREE_VOTERS
    },
    Scenario {
        name: "lost-memory",
        limits: Limits { commands: 1, elections: 2, power_cuts: 2, ..NONE },
        ..THREE_VOTERS
    },
    Scenario {
        name: "late-datagrams",
        learns_files_from_reports: true,
        limits: Limits { commands: 1, elections: 1, power_cuts: 1, late_datagrams: 1, ..NONE },
        ..THREE_VOTERS
    },
    Scenario {
        name: "notices",
        limits: Limits { commands: 1, notices: 2, power_cuts: 1, ..NONE },
        recovers: true,
        aim: ("the second notice has made a leader", leads_by_last_notice),
        ..THREE_VOTERS
    },
    Scenario {
        name: "notice-voters",
        limits: Limits { commands: 1, notices: 1, changes_of_voters: 2, ..NONE },
        aim: ("a notice has made a leader of two voters", |world| {
            world.node(2).serves() && world.node(2).applied.voters.count() == 2
        }),
        ..THREE_VOTERS
    },
    Scenario {
        name: "snapshots",
        level: Durability::Disk,
        limits: Limits { commands: 1, elections: 1, full_rings: 1, lost_disks: 2, ..NONE },
        recovers: true,
        aim: ("a voter has taken a snapshot", |world| {
            world.running().any(|node| node.draws > 1 && node.id > 1 && node.state.base.index > 1)
        }),
        ..THREE_VOTERS
    },
    Scenario {
        name: "put-back",
        level: Durability::Disk,
        limits: Limits { commands: 1, elections: 1, copies_put_back: 2, ..NONE },
        recovers: true,
        ..THREE_VOTERS
    },
    Scenario {
        name: "disk-snapshot",
        learns_files_from_reports: true,
        level: Durability::Disk,
        limits: Limits { commands: 1, elections: 1, disk_snapshots: 1, ..NONE },
        ..THREE_VOTERS
    },
    Scenario {
        name: "moved",
        level: Durability::Disk,
        limits: Limits { commands: 1, elections: 1, moves: 3, ..NONE },
        aim: ("all voters continue after a move", |world| {
            world.running().any(|node| node.serves() && node.memory.resumed != 0)
        }),
        ..THREE_VOTERS
    },
    Scenario {
        name: "new-voter",
        copies: 1,
        limits: Limits { commands: 1, elections: 1, changes_of_voters: 2, ..NONE },
        aim: ("the copy leads", |world| world.node(4).serves()),
        ..THREE_VOTERS
    },
    Scenario {
        name: "replaced-voter",
        copies: 1,
        limits: Limits { commands: 1, changes_of_voters: 2, power_cuts: 1, ..NONE },
        aim: ("the copy votes", |world| world.node(4).report().role == Role::Follower),
        ..THREE_VOTERS
    },
    Scenario {
        name: "last-voter",
        learns_files_from_reports: true,
        voters: 2,
        limits: Limits { commands: 1, elections: 2, changes_of_voters: 2, restarts: 1, ..NONE },
        recovers: true,
        aim: ("a voter is alone", |world| world.node(1).report().role == Role::Copy),
        ..THREE_VOTERS
    },
    Scenario {
        name: "two-machines",
        voters: 2,
        copies: 1,
        limits: Limits { commands: 1, elections: 1, power_cuts: 2, forces: 1, ..NONE },
        aim: ("a forced node serves", serves_later_generation),
        ..THREE_VOTERS
    },
    Scenario {
        name: "day-change",
        limits: Limits { elections: 1, day_ends: 1, power_cuts: 2, ..NONE },
        recovers: true,
        aim: ("a generation that began by itself serves", serves_later_generation),
        ..THREE_VOTERS
    },
    Scenario {
        name: "night",
        begin: Begin::Night,
        limits: Limits { elections: 1, power_cuts: 1, lost_disks: 1, ..NONE },
        ..THREE_VOTERS
    },
    Scenario {
        name: "quiet-day",
        begin: Begin::QuietDay,
        limits: Limits { commands: 1, elections: 1, promises: 1, power_cuts: 3, ..NONE },
        recovers: true,
        aim: ("a generation that began by itself serves", serves_later_generation),
        ..THREE_VOTERS
    },
    Scenario {
        name: "quiet-lost-disk",
        begin: Begin::QuietDay,
        limits: Limits { commands: 1, elections: 1, power_cuts: 2, lost_disks: 1, ..NONE },
        aim: ("a generation that began by itself serves", serves_later_generation),
        ..THREE_VOTERS
    },
    Scenario {
        name: "forced-copy",
        copies: 1,
        limits: Limits { commands: 1, elections: 1, forces: 1, ..NONE },
        forces_copies_only: true,
        aim: ("an old voter stops", has_stopped_node),
        ..THREE_VOTERS
    },
    Scenario {
        name: "second-site",
        voters: 2,
        copies: 1,
        begin: Begin::Night,
        limits: Limits { elections: 1, power_cuts: 2, forces: 1, ..NONE },
        forces_copies_only: true,
        aim: ("an old voter stops", has_stopped_node),
        ..THREE_VOTERS
    },
    Scenario {
        name: "generations",
        voters: 1,
        copies: 2,
        begin: Begin::Night,
        limits: Limits { day_ends: 1, power_cuts: 1, forces: 2, ..NONE },
        aim: ("an old voter stops", has_stopped_node),
        ..THREE_VOTERS
    },
    Scenario {
        name: "both-forced",
        voters: 2,
        copies: 1,
        limits: Limits { commands: 1, restarts: 1, forces: 2, ..NONE },
        forces_blindly: true,
        aim: ("one of two leaders stops", has_stopped_node),
        ..THREE_VOTERS
    },
];

/// Each rule that is switched off by a planted bug, and the scenario that must then find a counterexample.
pub const SWITCHED_OFF: &[(Bug, &str)] = &[
    (Bug::VoteAfterLoss, "lost-memory"),
    (Bug::ProgressKept, "first-start"),
    (Bug::RemovalNotTaken, "last-voter"),
    (Bug::SnapshotAtOnce, "snapshots"),
    (Bug::GenerationsOf030, "second-site"),
    (Bug::GenerationsOf040, "generations"),
    (Bug::TrustsDisk, "disk-snapshot"),
    (Bug::TrustsEmptyDisk, "night"),
    (Bug::QuietForEver, "quiet-day"),
    (Bug::NoticeAfterLoss, "notices"),
];
