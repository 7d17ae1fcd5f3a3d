//! The whole cluster as an operator sees it, made from the reports of its nodes.

use super::file::Survivor;
use super::group::Group;
use super::home::{Force, Identity};
use super::place::{Place, day_name};
use super::report::{Level, Report, Role};
use rialto_base::types::{Nanos, Seq};
use rialto_control::config::ClusterConfig;
use rialto_control::status::cluster::{Cluster, Criterion, Member};

/// Why a node must not be forced to continue alone.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NoForce {
    /// This node leads.
    Leads(u8),
    /// This node has a longer log, which ends there.
    Longer(u8, Place),
    /// This node can be elected.
    Electable(u8),
}

/// Why a command must not be declared void.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NoVoid {
    /// This node has applied it, so the command is not the cause.
    Applied(u8),
    /// Only so many voters have halted before it, which is no majority.
    Halted(usize),
}

/// The reports of one cluster's nodes, and what follows from them.
pub struct View<'a> {
    config: &'a ClusterConfig,
    all: &'a [Report],
    /// The reports of this venue and cluster.
    pub members: Vec<Report>,
    /// The newest group.
    pub group: Group,
    /// The leader, if it serves or waits for the next day.
    pub leader: Option<Report>,
    /// The nodes of this venue that serve, one for each history. There must never be two.
    pub serving: Vec<Report>,
}

impl<'a> View<'a> {
    /// `own` has the venue and the voters of the configuration at hand ([`Report::of_config`]).
    pub fn new(config: &'a ClusterConfig, own: &Report, all: &'a [Report]) -> View<'a> {
        let named = || all.iter().filter(|report| report.venue == own.venue);
        let of_venue = || {
            all.iter().filter(|one| named().any(|r| r.venue == one.venue || !r.is_foreign_to(one)))
        };
        let supporters = |one: &&Report| {
            let is_same = |other: &&Report| !other.group.is_foreign_to(&one.group);
            (
                one.group.generation != 0,
                of_venue().filter(is_same).count(),
                one.group.key(),
                one.id == own.id,
            )
        };
        let group = of_venue().max_by_key(supporters).map_or(own.group, |report| report.group);
        let members: Vec<Report> =
            of_venue().filter(|r| !r.group.is_foreign_to(&group)).copied().collect();
        let group = members
            .iter()
            .map(|r| r.group)
            .filter(|g| g.key() > group.key())
            .max_by_key(Group::key)
            .unwrap_or(group);
        let current = || members.iter().filter(|report| report.group.origin == group.origin);
        let term = current().map(|report| report.term).max();
        let leader = current().find(|report| report.serves() && Some(report.term) == term).copied();
        // A leader of an earlier term of the same generation can commit nothing.
        let mut serving = Vec::from_iter(leader);
        for node in of_venue().filter(|node| node.serves() && node.group.origin != group.origin) {
            if serving.iter().all(|known| known.group.origin != node.group.origin) {
                serving.push(*node);
            }
        }
        View { config, all, members, group, leader, serving }
    }

    /// What to tell the operator if two leaders serve.
    pub fn two_leaders(&self) -> Option<String> {
        let [first, _, ..] = self.serving[..] else { return None };
        let describe = |node: &Report| {
            let began = if node.group.is_forced() { "forced " } else { "" };
            format!("node {} in {began}generation {}", node.id, node.group.number())
        };
        let leaders = Vec::from_iter(self.serving.iter().map(describe)).join(", and ");
        Some(format!(
            "Two leaders serve: {leaders}. They do not hear each other, and each takes orders of its own. Keep one, \
             such as node {}. Stop all nodes of the other at once, and keep their data directories as evidence",
            first.id
        ))
    }

    /// The report of node `id`, if it has answered.
    pub fn report(&self, id: u8) -> Option<&Report> {
        self.members.iter().find(|report| report.id == id)
    }

    fn voters(&self) -> impl Iterator<Item = &Report> + Clone {
        let votes =
            |r: &&Report| r.group.origin == self.group.origin && self.group.voters.has(r.id);
        self.members.iter().filter(votes)
    }

    /// The voter that should lead next, apart from the present leader; `None` if none can win an election.
    pub fn best(&self) -> Option<u8> {
        let others =
            self.voters().filter(|voter| self.leader.is_none_or(|leader| leader.id != voter.id));
        let rank = |voter: &Report| self.group.voters.iter().position(|id| id == voter.id);
        let able = others.filter(|voter| self.row(voter.id).may_lead);
        able.min_by_key(|voter| (!voter.is_fit(), voter.handicaps().count(), rank(voter)))
            .map(|voter| voter.id)
    }

    /// The row of node `id`.
    pub fn row(&self, id: u8) -> Member {
        let mut row = Member {
            id,
            voter: self.group.voters.has(id),
            role: "unreachable".into(),
            ..Member::default()
        };
        let is_rival = |node: &&Report| node.id == id && node.group.origin != self.group.origin;
        let rival = self.serving.iter().find(is_rival);
        if let Some(rival) = rival {
            row.role = "leader".into();
            row.notes.push(format!(
                "it serves a history of its own, in generation {}",
                rival.group.number()
            ));
        }
        let Some(report) = self.report(id) else {
            row.why_not.push(self.why_absent(id).into());
            return row;
        };
        let follows_rival = |node: &Report| node.group.origin == report.group.origin;
        let is_apart = report.group.origin != self.group.origin;
        row.role = match report.role {
            _ if is_apart && !row.voter && !self.serving.iter().any(follows_rival) => "copy",
            Role::Copy => "copy",
            Role::Recovering => "recovering",
            Role::Follower => "follower",
            Role::Candidate => "candidate",
            Role::Leader => "leader",
        }
        .into();
        row.day = (report.place.day != 0).then(|| day_name(report.place.day));
        (row.committed, row.applied, row.archived) =
            (Some(report.place.seq.0), Some(report.applied.0), Some(report.archived.0));
        let ahead = self
            .members
            .iter()
            .filter(|other| (other.place.day, other.applied) > (report.place.day, report.applied));
        let newest = ahead.map(|other| other.applied_time).max().unwrap_or_default();
        let has_time = report.applied_time.0 != 0 || newest.0 == 0;
        row.lag_ms = has_time.then(|| newest.since(report.applied_time) / 1_000_000);
        row.clock_offset_ms = Some(report.clock_offset_ms.into());
        row.round_trip_ms = Some(report.round_trip_ms.into());
        if row.voter {
            self.judge(report, &mut row);
        } else {
            let why = if row.role == "copy" {
                "it is a copy, not a voter"
            } else {
                "it is in another generation"
            };
            row.why_not.push(why.into());
        }
        let reference = self.leader.as_ref().or(self.voters().next());
        if let Some(other) = reference.filter(|other| {
            other.keys != report.keys && report.other_keys == 0 && other.other_keys == 0
        }) {
            let other = other.id;
            row.notes.push(format!(
                "its gateway.key, audit.key, operators or sessions differ from those of node {other}"
            ));
        }
        if let Some(other) =
            reference.filter(|other| other.rules != report.rules).map(|other| other.id)
        {
            row.notes.push(format!("its venue.name, durability, hours, calendar, failover, election_ms or [admin] differ from those of node {other}"));
        }
        row.notes.extend(self.faults(report));
        if !report.encrypts() {
            row.notes.push("it runs 0.6.0, so its datagrams are not encrypted".into());
        }
        if report.signs_with != report.accepts {
            let Report { signs_with, accepts, .. } = report;
            row.notes.push(format!(
                "it sends with cluster.key {signs_with:04x}, and also accepts {accepts:04x}"
            ));
        }
        if self.group.generation == 0 && report.group.voters != self.group.voters {
            row.notes.push("its cluster.voters differ from those of another node".into());
        }
        if report.hears[0] == 0 && self.members.len() > 1 {
            row.notes.push("it hears no other node: check the network, and that their [[cluster.member]] list it".into());
        }
        if report.unavailable_day != 0 {
            let day = day_name(report.unavailable_day);
            row.notes.push(format!("the others no longer have what follows its day {day}: stop it, and empty its data directory"));
        }
        if report.halted_before.0 != 0 {
            row.notes.push(format!("it has halted before command {}", report.halted_before.0));
        }
        row
    }

    /// What is wrong with a node that runs, beside its criteria: sentences without a figure that changes.
    pub fn faults(&self, report: &Report) -> Vec<String> {
        let mut faults = Vec::from_iter(report.handicaps().map(String::from));
        for id in report.narrow.iter().filter(|id| **id != 0) {
            faults.push(format!(
                "long datagrams of node {id} do not reach it: the path needs an MTU of 1,378 bytes"
            ));
        }
        if report.role == Role::Recovering && (report.copied != 0 || report.kept.day != 0) {
            faults.push("its data directory is a copy. Start all other nodes before you use `force`: that may be enough".into());
        }
        if report.clock_error_ms > 0 {
            faults.push("its clock is wrong".into());
        }
        if report.watcher_lost != 0 {
            faults.push("it has no watcher, so its death would cost a timeout. Restart it".into());
        }
        let digests = |node: &Report| [node.market, node.api_keys];
        let names = [
            "the market in its file (symbols, rules, fees, accounts) differs",
            "its API keys differ",
        ];
        for (at, what) in names.into_iter().enumerate() {
            // Digests of two releases cannot be compared. Of three nodes the odd one is named.
            let known = self
                .members
                .iter()
                .filter(|node| digests(node)[at] != 0 && node.core_version == report.core_version);
            let (same, other): (Vec<&Report>, Vec<_>) =
                known.partition(|node| digests(node)[at] == digests(report)[at]);
            if (1..=other.len()).contains(&same.len()) {
                faults.push(format!("{what} from node {}'s", other[0].id));
            }
        }
        faults
    }

    /// Adds the criteria for leading to the row of a voter.
    fn judge(&self, report: &Report, row: &mut Member) {
        row.may_lead = true;
        for criterion in report.criteria() {
            let (value, threshold) = (criterion.value, criterion.threshold);
            row.criteria.push(Criterion {
                name: criterion.name.into(),
                value,
                threshold,
                met: criterion.is_met(),
            });
            if !criterion.is_met() {
                let why = criterion.why.replace("{}", &value.to_string());
                let counts = criterion.is_strict || self.leader.is_some();
                row.may_lead &= !counts;
                if counts { &mut row.why_not } else { &mut row.notes }.push(why);
            }
        }
        // A leader brings its successor up to date. Without one, nobody votes for an older log than its own.
        let log = |voter: &Report| (voter.last_term, voter.last_index);
        let would_vote = |voter: &&Report| {
            let hears = voter.id == report.id || voter.hears.contains(&report.id);
            // One with a wrong clock brings this voter up to date.
            voter.joined != 0
                && hears
                && (self.leader.is_some() || !voter.is_timely() || log(voter) <= log(report))
        };
        let value =
            self.group.voters.majority().saturating_sub(self.voters().filter(would_vote).count())
                as u64;
        row.criteria.push(Criterion {
            name: "votes_missing".into(),
            value,
            threshold: 0,
            met: value == 0,
        });
        if value > 0 && report.joined != 0 {
            row.may_lead = false;
            row.why_not.push(
                match self.voters().find(|voter| voter.joined != 0 && log(voter) > log(report)) {
                    Some(newer) if self.leader.is_none() => {
                        format!("node {} has a newer log, and would not vote for it", newer.id)
                    }
                    _ => "it does not reach a majority of voters that have their Raft file".into(),
                },
            );
        }
        if self.leader.is_some_and(|leader| leader.id != report.leader) && row.may_lead {
            row.may_lead = false;
            row.why_not.push("it does not hear the leader".into());
        }
    }

    fn why_absent(&self, id: u8) -> &'static str {
        let is_foreign = |report: &Report| report.id == id || report.foreign.contains(&id);
        match () {
            _ if self.members.iter().any(|report| report.unsigned.contains(&id)) => {
                "it has another cluster.key"
            }
            _ if self.all.iter().any(is_foreign) => {
                "it belongs to another cluster: its venue.name or its data directory is not of this one"
            }
            _ => "it does not answer",
        }
    }

    /// Everything, for `rialto cluster status`.
    pub fn status(&self) -> Cluster {
        let newest =
            self.members.iter().map(|report| report.place.day).max().filter(|day| *day != 0);
        Cluster {
            leader: self.leader.map(|leader| leader.id),
            term: self.voters().map(|voter| voter.term).max().unwrap_or(0),
            generation: self.group.number(),
            serving: self.serving.iter().map(|node| node.id).collect(),
            level: match self.leader.map_or(Level::NoLeader, |leader| leader.level) {
                Level::NoLeader => "no-leader",
                Level::Halted => "halted",
                Level::CancelsOnly => "cancels-only",
                Level::NoSpare => "no-spare",
                // The leader may not have heard that yet.
                Level::Full if self.voters().any(|voter| voter.role == Role::Recovering) => {
                    "no-spare"
                }
                Level::Full => "full",
            }
            .into(),
            day: newest.map(day_name),
            members: self.config.members.iter().map(|member| self.row(member.id)).collect(),
        }
    }

    /// The request that makes node `id` the only voter, at the time `wall`. The node has this identity and this Raft file,
    /// and its log ends at `place`.
    pub fn force(
        &self,
        id: u8,
        (identity, survivor, place): (&Identity, Option<Survivor>, Place),
        wall: Nanos,
    ) -> Result<Force, NoForce> {
        let mut nodes = self.members.iter().chain(&self.serving);
        // A leader that has lost the next day's Genesis keeps its role, and can never serve.
        let is_stuck = |node: &Report| node.has_lost_entries() && self.needs_force();
        if let Some(leader) = nodes.find(|node| node.role == Role::Leader && !is_stuck(node)) {
            return Err(NoForce::Leads(leader.id));
        }
        let known = survivor.as_ref().map_or(identity.group, Survivor::group);
        let newest = if self.group.key() > known.key() { self.group } else { known };
        let is_whole = newest.rank() == known.rank()
            && survivor.is_some_and(|found| found.has_everything(id, &place));
        // One of two voters has the newest commands in its Raft file, also if another node's log is longer.
        let longest =
            self.members.iter().filter(|node| node.id != id).max_by_key(|node| node.place.key());
        if let Some(other) = longest.filter(|other| !is_whole && !place.reaches(&other.place)) {
            return Err(NoForce::Longer(other.id, other.place));
        }
        if let Some(best) = self.best() {
            return Err(NoForce::Electable(best));
        }
        let (after, cluster) = (newest.generation, newest.cluster);
        // An earlier force may have begun incarnations that this node has not fetched.
        let (start, letter) = (newest.start.day, |day: u32| day as u8);
        let first = if start >> 8 == place.day >> 8 { letter(place.day) } else { b'A' };
        let earlier = match start >= place.day {
            true => letter(start).saturating_sub(first).saturating_add(newest.after_loss),
            false => 0,
        };
        let with_loss = if is_whole { 0 } else { earlier.saturating_add(1) };
        Ok(Force { after, cluster, with_loss, time: wall })
    }

    /// Checks that `command` of the command log `log_id` crashes a majority of the voters, and no node has passed it.
    pub fn void(&self, log_id: u64, command: Seq) -> Result<(), NoVoid> {
        let of_day = || self.members.iter().filter(|node| node.place.log == log_id as u32);
        if let Some(node) = of_day().find(|node| node.applied >= command) {
            return Err(NoVoid::Applied(node.id));
        }
        let voters = self.group.voters;
        let halted =
            of_day().filter(|node| voters.has(node.id) && node.halted_before == command).count();
        if halted < voters.majority() { Err(NoVoid::Halted(halted)) } else { Ok(()) }
    }

    /// True if the voters cannot continue by themselves, because too many have lost their Raft file during a day that
    /// was not quiet, or one of them also its disk.
    pub fn needs_force(&self) -> bool {
        let lost = self.voters().filter(|voter| voter.has_lost_entries()).count();
        let newest = self.members.iter().map(|report| report.place).max_by_key(|place| place.key());
        // Voters that were moved continue by themselves as soon as all of them answer.
        let all_answer = self.voters().count() == self.group.voters.count();
        let is_restored = |node: &Report| node.restored != 0 && (node.copied == 0 || all_answer);
        let may_lack =
            |end: Place| end.is_open() && self.group.quiet_end(self.voters(), end).is_none();
        self.leader.is_none()
            && lost >= self.group.voters.count().min(2)
            && (newest.is_some_and(may_lack) || self.members.iter().any(is_restored))
    }
}
