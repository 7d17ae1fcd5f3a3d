//! The supervisor's part of a cluster's node: joins the cluster, reports what changes, and ends the day with the others.

use super::waiting::{LOOK, Reader, not_as_it_is, not_now, open_night, publish_hours, time_left};
use super::{Options, STATUS_INTERVAL};
use crate::cluster::view::View;
use crate::cluster::{Edit, Noticed, Report, Role, Shared};
use crate::day::rehearse;
use crate::topology::{Joined, Joining};
use crate::{StartError, say};
use anyhow::Context;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_control::config::Config;
use rialto_control::config::spoken as hours;
use rialto_control::config::{ClusterConfig, Routes};
use rialto_control::status::cluster;
use rialto_store::files;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{TryRecvError, channel};
use std::time::Duration;

/// The sleep of a node without a day that has no work.
const PAUSE: Duration = Duration::from_millis(2);
/// A node runs on for so long after SIGTERM. A leader hands over meanwhile, and nodes that are stopped together end with the same
/// command.
const STOP_DELAY_NS: u64 = 150_000_000;
/// Looks at the node in one `STATUS_INTERVAL`.
const LOOKS: u32 = 10;
/// An election that takes more intervals than these is reported.
const ELECTION_INTERVALS: u32 = 3;
/// A fault must last so many intervals before it is an alarm: longer than a restart or a day change.
const ALARM_INTERVALS: u32 = 15;
/// See [`Node::spare_service_manager`].
const LIFE_NS: u64 = 15_000_000_000;
/// A copy that is further behind is an alarm. So are clocks that differ by more.
const LAG_MS_MAX: u64 = 1_000;
const CLOCK_OFFSET_MS_MAX: u64 = 250;

/// The values that a node takes from the configuration when it is opened. If one changes, it must be opened again.
#[derive(PartialEq)]
struct OpenedWith {
    report: Report,
    cluster: ClusterConfig,
    second_key: Option<[u8; 32]>,
    data: std::path::PathBuf,
    routes: Routes,
    pack: bool,
}

impl OpenedWith {
    /// `None` without a cluster.
    fn of(config: &Config) -> Option<OpenedWith> {
        let cluster = config.cluster.clone()?;
        Some(OpenedWith {
            report: Report::of_config(config, &cluster),
            cluster,
            second_key: config.cluster_second_key,
            data: config.data.clone(),
            routes: config.routes,
            pack: config.pack,
        })
    }
}

/// Runs the node until it has an open day. `None`: the process must stop, or the node must be opened again. Reads the
/// configuration again when it changes, and gives faults to `tell`.
pub(super) fn join(
    options: &Options,
    config: &mut Config,
    stop: &AtomicBool,
    tell: &mut dyn FnMut(String),
) -> anyhow::Result<Option<Joining>> {
    let clock = SystemClock::new();
    let (opened, mut joining) = (OpenedWith::of(config), Joining::open_here(config, clock)?);
    let mut node = Node::new(joining.shared().clone());
    let (mut looked, mut watched, mut announced) = (Nanos(0), Nanos(0), String::new());
    let (mut reader, mut is_outdated) = (Reader::new(options), false);
    let (mut night, mut begins) = (None, None);
    loop {
        let has_passed = |interval: Duration, since: Nanos| {
            clock.now().0.abs_diff(since.0) >= interval.as_nanos() as u64
        };
        let step = joining.step_with(config, &clock, |joining, plan, make| {
            match reader.has_failed() && !plan.repeats() {
                true => Err(StartError::Partial),
                false => beside_raft(joining, clock, make),
            }
        });
        match step {
            Ok(Joined::Ready) => return Ok(Some(joining)),
            Ok(Joined::NotYet(0)) => std::thread::sleep(PAUSE),
            Ok(Joined::NotYet(_)) => {}
            Ok(Joined::Waits { until, day }) => {
                begins = Some(until);
                let next = format!("day {day}, which begins {}", hours::at(config, until));
                if std::mem::replace(&mut announced, next) != announced {
                    let trusted = SystemClock::near(joining.keeper.read().time);
                    say!("waiting for {announced}, in {}", time_left(until, &trusted));
                    let rehearsal = || rehearse(config, &files(), trusted.now());
                    if let Err(error) = beside_raft(&mut joining, clock, rehearsal) {
                        tell(not_as_it_is(&error.into()));
                    }
                }
            }
            Err(error) => tell(not_now(&error.into())),
        }
        if has_passed(LOOK, watched) {
            beside_raft(&mut joining, clock, || {
                if reader.is_due(config) {
                    reader.read(config, tell);
                    is_outdated = OpenedWith::of(config) != opened;
                    // For the market's digest. Any other change opens the node again.
                    let _ = Edit::of(config).map(|edit| node.shared.reload(config, &edit));
                }
                publish_hours(config, tell);
                open_night(&mut night, config);
            });
            watched = clock.now();
        }
        if is_outdated || has_passed(STATUS_INTERVAL, looked) {
            looked = clock.now();
            node.tell("joining: ");
            night.iter_mut().for_each(|night| night.serve(joining.keeper.read().time, begins));
            if stop.load(Ordering::Acquire) || node.shared.must_leave() || is_outdated {
                drop(joining);
                return node.leave(true).map(|()| None);
            }
        }
    }
}

/// Does `work`, which may take long, while another thread runs Raft and answers the other nodes.
///
/// That thread has ended on return. It must not live on into the day, because the sandbox restricts only later threads.
fn beside_raft<T>(joining: &mut Joining, clock: SystemClock, work: impl FnOnce() -> T) -> T {
    std::thread::scope(|scope| {
        // The sender is also dropped if `work` panics.
        let (working, is_working) = channel::<()>();
        let raft = std::thread::Builder::new().name("raft".into()).spawn_scoped(scope, move || {
            while is_working.try_recv() == Err(TryRecvError::Empty) {
                if joining.cycle(clock.now()) == 0 {
                    std::thread::sleep(PAUSE);
                }
            }
        });
        let result = work();
        drop(working);
        // If the host has refused the thread, Raft has paused.
        if let Ok(Err(panic)) = raft.map(|thread| thread.join()) {
            std::panic::resume_unwind(panic);
        }
        result
    })
}

/// The node's own row for `status.json`.
pub(super) fn row(shared: &Shared) -> cluster::Node {
    let (config, reports) = (shared.config(), shared.reports());
    let view = View::new(&config, &reports[0], &reports);
    let cluster::Cluster { leader, term, generation, level, members, .. } = view.status();
    cluster::Node {
        row: view.row(reports[0].id),
        leader,
        term,
        generation,
        level,
        members,
        pulse: None,
        watcher_pid: None,
    }
}

/// What the supervisor remembers of the node.
pub(super) struct Node {
    shared: Arc<Shared>,
    edit: Option<Edit>,
    /// It could not commit at the last look.
    is_stalled: bool,
    /// The term of the leader.
    served: Option<u64>,
    noticed: Option<Noticed>,
    /// When the process was told to stop.
    stopping_since: Option<Nanos>,
    /// The last line about the node's role.
    role: String,
    /// Looks in a row that found no leader.
    leaderless: u32,
    /// The faults that were seen at the last look, and at how many looks in a row.
    faults: BTreeMap<String, u32>,
}

impl Node {
    pub(super) fn new(shared: Arc<Shared>) -> Node {
        Node {
            shared,
            edit: None,
            is_stalled: false,
            served: None,
            noticed: None,
            stopping_since: None,
            role: String::new(),
            leaderless: 0,
            faults: BTreeMap::new(),
        }
    }

    /// Gives the node what its file says now, if that is new. `config` is what it runs with. Its operators are a part of the
    /// digest that nodes compare.
    pub(super) fn reload(&mut self, (config, has_new_staff): (&Config, bool), edit: Option<&Edit>) {
        let Some(edit) = edit.filter(|edit| has_new_staff || self.edit.as_ref() != Some(edit))
        else {
            return;
        };
        match self.shared.reload(config, self.edit.insert(edit.clone())) {
            Ok(true) => say!("reloaded: the keys and members of [cluster] are those of the file"),
            Ok(false) => {}
            Err(why) => {
                tracing::warn!("[cluster] of the file applies from the next start on: {why}")
            }
        }
    }

    /// Once `stop` is set, a leader hands over, and the node has [`STOP_DELAY_NS`] left.
    pub(super) fn heed(&mut self, stop: &AtomicBool, now: Nanos) {
        if stop.load(Ordering::Acquire) {
            self.shared.prepare_to_stop();
            self.stopping_since.get_or_insert(now);
        }
    }

    /// True when the time that [`Node::heed`] has left is over.
    pub(super) fn must_stop(&self, now: Nanos) -> bool {
        self.stopping_since.is_some_and(|since| now.since(since) >= STOP_DELAY_NS)
    }

    /// Waits for one `STATUS_INTERVAL`, or until the leader changes, the day `is_done` or the node must stop. True if the day's log
    /// has ended.
    pub(super) fn watch(
        &mut self,
        stop: &AtomicBool,
        clock: &dyn Clock,
        mut is_done: impl FnMut() -> bool,
    ) -> bool {
        self.tell("");
        for _ in 0..LOOKS {
            let has_news =
                self.shared.await_leader_change(&mut self.served, STATUS_INTERVAL / LOOKS);
            self.heed(stop, clock.now());
            if self.must_stop(clock.now()) || is_done() || has_news {
                break;
            }
        }
        self.shared.closed().is_some()
    }

    /// Called before a process that began at `started` ends with its day. systemd starts a unit five times a minute at
    /// most, and a node that has missed days needs a process for each.
    pub(super) fn spare_service_manager(&self, started: Nanos, stop: &AtomicBool) {
        let is_counted =
            std::env::var_os("INVOCATION_ID").is_some() && self.shared.report().missed_day != 0;
        let is_early = || SystemClock::new().now().0.abs_diff(started.0) < LIFE_NS;
        while is_counted && is_early() && !stop.load(Ordering::Acquire) {
            std::thread::sleep(STATUS_INTERVAL);
        }
    }

    /// After the agents have ended. `saves`: the machine may be switched off now. Err: why the node has stopped.
    pub(super) fn leave(self, saves: bool) -> anyhow::Result<()> {
        let saved = if saves { self.shared.save() } else { Ok(()) };
        match self.shared.stop() {
            Some(cause) if !cause.is_fault() => say!("{cause}: this node starts again"),
            Some(fault) => return Err(fault.clone().into()),
            None => {}
        }
        let saved =
            saved.context("the Raft file cannot be saved, so a reboot counts as a loss of memory");
        saved.or_else(|error| {
            tracing::warn!("{}", crate::text::with_causes(&error));
            Ok(())
        })
    }

    /// Prints the node's role when it changes, and raises and clears alarms.
    fn tell(&mut self, prefix: &str) {
        let reports = self.shared.reports();
        let (cluster, own) = (&self.shared.config(), &reports[0]);
        if own.id == 0 {
            return; // the first report is not made yet
        }
        let view = View::new(cluster, own, &reports);
        if super::begins(&mut self.is_stalled, own.commit_stalled_ms > 0) {
            tracing::error!(
                "cluster: this leader cannot commit, although the voters answer it. Check the path's MTU and their \
                 disks. It gives way with failover = \"auto\", or at `rialto cluster promote`"
            );
        }
        if let Some(noticed @ Noticed { node, term }) = self.shared.noticed()
            && self.noticed.replace(noticed) != Some(noticed)
        {
            say!(
                "{prefix}notice: node {node}, the leader of term {term}, has ended, says its watcher"
            );
        }
        let (id, leader) = (own.id, view.leader.map(|leader| (leader.id, leader.term)));
        let role = match (own.role, leader) {
            _ if own.group.generation == 0 => {
                format!("node {id} waits for all voters: the first start needs each of them")
            }
            (Role::Copy, _) => format!("copies: node {id} fetches the log, and serves nobody"),
            (Role::Recovering, _) => {
                format!("recovers: node {id} has no Raft file, and waits for the other voters")
            }
            (Role::Leader, Some((_, term))) if own.serves() => {
                format!("leads: node {id}, term {term}")
            }
            (_, Some((leader, term))) => {
                format!("follows: node {id} follows node {leader}, term {term}")
            }
            (_, None) => format!("no leader: node {id} waits for an election"),
        };
        // Each start and each day change has an election, which is no news.
        self.leaderless = if leader.is_none() { self.leaderless.saturating_add(1) } else { 0 };
        let is_news = !role.starts_with("no leader") || self.leaderless > ELECTION_INTERVALS;
        if role != self.role && is_news {
            say!("{prefix}{role}");
            self.role = role;
        }
        let before = std::mem::take(&mut self.faults);
        for fault in faults(&view, own) {
            let looks = before.get(&fault).map_or(1, |looks| looks.saturating_add(1));
            if looks == ALARM_INTERVALS {
                tracing::error!("cluster: {fault}");
            }
            self.faults.insert(fault, looks);
        }
        for (fault, _) in
            before.iter().filter(|(f, n)| **n >= ALARM_INTERVALS && !self.faults.contains_key(*f))
        {
            tracing::warn!(
                "cluster: no longer true: {}",
                fault.split(". ").next().unwrap_or(fault)
            );
        }
    }
}

/// What an operator must act on, a line each. No line has a figure that changes.
fn faults(view: &View<'_>, own: &Report) -> Vec<String> {
    let mut faults = Vec::new();
    if view.needs_force() {
        faults.push(
            "too many voters have lost their Raft file. See `rialto cluster force --help`".into(),
        );
    } else if view.leader.is_none() && own.group.generation != 0 {
        faults.push("there is no leader. Orders get no answer: see `rialto cluster status`".into());
    }
    for member in view.status().members {
        let (id, kind) = (member.id, if member.voter { "voter" } else { "copy" });
        let answers = |why: &String| why != "it does not answer";
        if own.group.generation == 0
            && !(member.role == "unreachable" && member.why_not.iter().any(answers))
        {
            // The first start waits for each voter, and has said so.
        } else if member.role == "unreachable" {
            faults.push(format!("{kind} {id} is lost: {}", member.why_not.join("; ")));
        } else if member.role == "recovering" {
            faults.push(format!("voter {id} has lost its Raft file, and has not recovered"));
        } else if member.lag_ms.is_some_and(|lag| lag > LAG_MS_MAX) {
            faults.push(format!("{kind} {id} is more than {LAG_MS_MAX} ms behind"));
        }
        if view.report(id).is_some_and(|other| other.keys != own.keys) {
            faults.push(format!(
                "gateway.key, audit.key, operators or sessions of node {id} differ from this node's"
            ));
        }
    }
    for node in &view.members {
        faults.extend(view.faults(node).iter().map(|fault| format!("node {}: {fault}", node.id)));
    }
    for id in view.members.iter().filter(|other| other.rules != own.rules).map(|other| other.id) {
        faults.push(format!("venue.name, durability, hours, calendar, failover, election_ms or [admin] of node {id} differ from this node's"));
    }
    if u64::from(own.clock_offset_ms) > CLOCK_OFFSET_MS_MAX {
        faults.push(format!(
            "the clocks of the nodes differ by more than {CLOCK_OFFSET_MS_MAX} ms. Check NTP or PTP"
        ));
    }
    faults
}
