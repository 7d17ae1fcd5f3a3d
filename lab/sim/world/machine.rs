//! A machine, and what runs on it: `rialto run`, the shadow, and programs that follow the logs.
//!
//! It is the same for a venue of one machine and for a node of a cluster. This file has its state, and what is due in each round.
//! Must not know clients, or other machines.

use super::backups::Backups;
use super::chronicle::Chronicle;
use super::disk::DiskSeen;
use super::exchange::Exchange;
use super::followers::Followers;
use super::host::{Damaged, Host};
use super::ladder::Ladder;
use super::node::Node;
use super::poison::{Drill, Poison};
use super::snapshots::{Follows, SnapshotsSeen};
use super::speed::Slowness;
use super::waits::Waits;
use crate::outcome::Counts;
use crate::plan::{Incident, Plan, Speed};
use crate::{Dice, Evidence, GATEWAY, Happening, Observer, Tap, Violation, When};
use rialto_base::types::units::MS;
use rialto_base::types::*;
use rialto_control::config::Config;
use rialto_net::{MemoryNetwork, Taps};
use rialto_replay::shadow::Shadow;
use rialto_store::LogIndex;
use std::path::{Path, PathBuf};

/// Time between two looks of the observer.
const CHECKPOINT: u64 = 2_000 * MS;
/// Time between two looks of the operator.
pub(super) const OPERATOR: u64 = 50 * MS;
/// Time between two looks of the supervisor, as on a node of `rialto run`.
const SUPERVISOR: u64 = 20 * MS;
/// Rounds of a millisecond in which egress and publisher say what was left to say.
const SETTLED_ROUNDS: u32 = 20;

/// What ends at a time set before.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Ending {
    ClockStep,
    DiskFull,
    MemoryFull,
    SlowDisk,
    DiskError,
    /// The feed's thread stands still, and now the exchange dies.
    FeedBehind {
        down_ns: u64,
    },
}

/// One machine of the venue.
pub(super) struct Machine<'p> {
    pub plan: &'p Plan,
    pub config: Config,
    /// Its agents by thread, as in [`Plan::threads`].
    pub placement: Vec<Vec<usize>>,
    pub network: MemoryNetwork,
    pub host: Host,
    pub chronicle: Chronicle,
    /// True time. The world moves it.
    pub now: u64,
    /// Of a cluster's node.
    pub node: Option<Node>,
    pub exchange: Option<Exchange>,
    /// The shadow's process, beside the exchange's.
    pub shadow: Option<Shadow>,
    /// Choices that have nothing to do with the order of steps.
    pub chance: Dice,
    pub slowness: Slowness,
    /// When the exchange comes up again, while it is down.
    pub start_at: u64,
    /// Lives of the exchange so far: seeds its random numbers.
    pub lives_begun: u64,
    /// Agent steps until it dies.
    pub doom: Option<u64>,
    pub doomed_by: Option<Incident>,
    /// How far the machine's wall clock is off, ns.
    pub wall_ns: i64,
    /// The power was away since the exchange last served: memory is gone, and what a hot tier on a disk
    /// has left says nothing.
    pub power_was_away: bool,
    /// The operator agreed that the day is given up.
    pub given_up: bool,
    /// The next start dies at this storage operation, down for so long afterwards, power cut or not.
    pub crash_start: Option<(u64, u64, bool)>,
    /// The stop dies in this storage operation, power cut or not.
    pub crash_stop: Option<(u64, bool)>,
    /// The next closing of a day does, and is down for so long.
    pub crash_closing: Option<((u64, bool), u64)>,
    /// Rounds for which damage was put off.
    pub damage_looks: u32,
    /// Looks of the operator at a day that was over, since it or a start.
    pub over_looks: u64,
    /// What happens when a day is over.
    pub fail_when_over: Option<Incident>,
    /// What stands still when a day is about to end.
    pub freeze_over_end: Option<Incident>,
    /// What happens the next times that an auction is half done.
    pub fail_halfway: Vec<Incident>,
    /// A member's message kills the exchange as soon as one is about to be applied.
    pub poison: Option<Poison>,
    /// What one that did has led to.
    pub drill: Option<Drill>,
    /// Commands that the observers may have read.
    pub shown: Seq,
    /// The next death takes the power with it.
    pub power_fails: bool,
    /// How long it is down when a planned death inside storage comes.
    pub crash_down: u64,
    pub damage: Option<Damaged>,
    /// Of a machine alone. A node is compared with the ledger of its cluster.
    pub observer: Option<Box<dyn Observer>>,
    /// Crashes whose time came while the exchange was down.
    pub put_off: Vec<Incident>,
    pub endings: Vec<(u64, Ending)>,
    pub checkpoint_at: u64,
    pub operator_at: u64,
    pub supervisor_at: u64,
    pub is_healing: bool,
    pub days: Vec<PathBuf>,
    pub counts: Counts,
    /// Seen in this run: cancels only, halted.
    pub modes: [bool; 2],
    pub ladder: Ladder,
    pub disk_seen: [DiskSeen; 2],
    /// Since when a log lacks its next segment though archived ones are in its way.
    pub cramped_since: Option<(String, u64)>,
    /// When archived events are held against the commands again.
    pub explained_at: u64,
    pub snapshots: SnapshotsSeen,
    pub backups: Backups,
    pub follows: Follows,
    pub followers: Followers,
    pub waits: Waits,
    pub taps: Taps,
    /// Since when datagrams wait at the gateway and nobody takes one.
    pub unread_since: Option<u64>,
    /// When the thread that renews the mark of the data last had a turn, and when the disk last refused anything.
    pub marked_at: u64,
    pub troubled_at: u64,
}

impl<'p> Machine<'p> {
    /// A machine that is down, and starts in the first round.
    pub(super) fn new(
        plan: &'p Plan,
        (config, placement): (Config, Vec<Vec<usize>>),
        network: &MemoryNetwork,
        chronicle: &Chronicle,
    ) -> Machine<'p> {
        let id = config.cluster.as_ref().map(|cluster| format!(" {}", cluster.node));
        let dice =
            |purpose| Dice::new(plan.seed, &format!("{purpose}{}", id.as_deref().unwrap_or("")));
        network.tap(config.feed.interface);
        Machine {
            plan,
            node: plan
                .cluster
                .as_ref()
                .map(|cluster| Node::new(cluster, &plan.limits, &config, dice("node"))),
            config,
            placement,
            network: network.clone(),
            host: Host::new(dice("storage").draw(), plan),
            chronicle: chronicle.clone(),
            now: plan.start,
            exchange: None,
            shadow: None,
            chance: dice("chance"),
            slowness: Slowness::new(Speed::default(), dice("pauses")),
            start_at: plan.start,
            lives_begun: 0,
            doom: None,
            doomed_by: None,
            wall_ns: 0,
            power_was_away: false,
            given_up: false,
            crash_start: None,
            crash_stop: None,
            crash_closing: None,
            damage_looks: 0,
            fail_when_over: None,
            freeze_over_end: None,
            fail_halfway: Vec::new(),
            over_looks: 0,
            poison: None,
            drill: None,
            shown: Seq(0),
            power_fails: false,
            crash_down: 0,
            damage: None,
            observer: None,
            put_off: Vec::new(),
            endings: Vec::new(),
            checkpoint_at: plan.start + CHECKPOINT,
            operator_at: plan.start,
            supervisor_at: plan.start,
            is_healing: false,
            days: Vec::new(),
            counts: Counts::default(),
            modes: [false; 2],
            ladder: Ladder::default(),
            disk_seen: [DiskSeen::default(); 2],
            cramped_since: None,
            explained_at: plan.start,
            snapshots: SnapshotsSeen::default(),
            backups: Backups::new(plan),
            follows: Follows::default(),
            followers: Followers::new(plan.seed),
            waits: Waits::default(),
            taps: Taps::default(),
            unread_since: None,
            marked_at: 0,
            troubled_at: 0,
        }
    }

    /// Crashes that were put off, endings, starts and looks that are due.
    pub(super) fn happen(&mut self) {
        if self.exchange.is_some()
            && self.doom.is_none()
            && !self.is_healing
            && let Some(incident) = self.put_off.pop()
        {
            self.strike(incident);
        }
        self.end_what_is_due();
        if self.is_down() && self.start_at <= self.now {
            self.start();
            // A start takes its time.
            self.end_what_is_due();
        }
        self.pause();
        if self.now >= self.supervisor_at {
            self.supervisor_at = self.now + SUPERVISOR;
            self.supervise();
        }
        if self.now >= self.operator_at {
            self.operator_at = self.now + OPERATOR;
            self.operate();
        }
    }

    fn end_what_is_due(&mut self) {
        let mut index = 0;
        while index < self.endings.len() {
            if self.endings[index].0 <= self.now {
                let (_, ending) = self.endings.remove(index);
                self.end(ending);
            } else {
                index += 1;
            }
        }
    }

    /// The checks that follow each round.
    pub(super) fn after_round(&mut self) {
        self.check_link();
        // Only a leader changes the mode, and what followers read of a node may come back from another one.
        if self.node.is_none() {
            self.fail_halfway();
            self.step_followers();
            self.check_ladder();
            self.check_reading();
        }
        if self.now >= self.checkpoint_at {
            self.checkpoint_at = self.now + CHECKPOINT;
            self.check_confirmed();
            self.check(When::Checkpoint);
        }
    }

    /// The next time at which something is due, beside the looks.
    pub(super) fn wake(&self) -> u64 {
        let start = if self.is_down() { self.start_at } else { u64::MAX };
        let busy = self.exchange.as_ref().and_then(|exchange| exchange.busy_until(self.now));
        self.endings.iter().map(|(time, _)| *time).chain(busy).fold(start, u64::min)
    }

    pub(super) fn is_down(&self) -> bool {
        self.threads() == 0
    }

    /// The threads of `rialto run`. A node without a day has one.
    pub(super) fn threads(&self) -> usize {
        let joins = self.node.as_ref().is_some_and(|node| node.joining.is_some());
        self.exchange.as_ref().map_or(joins.into(), Exchange::threads)
    }

    /// No more faults; if it is down, it comes up.
    pub(super) fn heal(&mut self) {
        self.is_healing = true;
        self.set_speed(Speed::default());
        for (_, ending) in std::mem::take(&mut self.endings) {
            self.end(ending);
        }
        self.doom = None;
        self.crash_start = None;
        (self.poison, self.crash_stop, self.crash_closing) = (None, None, None);
        (self.fail_when_over, self.freeze_over_end) = (None, None);
        self.power_fails = false;
        self.put_off.clear();
        self.fail_halfway.clear();
        self.host.crash_at(None);
        self.host.crash_at_sync(None);
        self.exchange.iter_mut().for_each(|exchange| exchange.thaw());
        self.start_at = self.start_at.min(self.now + 50 * MS);
        self.tell(Happening::Healing);
    }

    /// Healing is over: everything is compared, then the exchange is stopped and started once more.
    pub(super) fn finish(&mut self) {
        // An actor may have sent something in the last round.
        if !self.quiet() {
            return self
                .violate("no progress after healing", "the engine is behind its log".into());
        }
        self.check_waits_no_more();
        self.check(When::End);
        if !self.chronicle.holds() {
            return;
        }
        let before = self.exchange.as_ref().and_then(Exchange::state_hash);
        self.stop_exchange(0, false);
        self.check_followers();
        self.start_exchange();
        let after = self.exchange.as_ref().and_then(Exchange::state_hash);
        if self.chronicle.holds() && before != after {
            self.violate("a restart changed the state", format!("{before:?}, then {after:?}"));
        }
    }

    /// Runs the exchange alone until the engine has told the hash of the last command in its log, and
    /// those who read its events have had time to say them; false when it does not get there.
    fn quiet(&mut self) -> bool {
        let (mut settled, mut last) = (0, None);
        for _ in 0..500 {
            self.now += MS;
            self.network.advance(self.now);
            for thread in 0..self.threads() {
                self.step_thread(thread);
            }
            let Some(exchange) = &self.exchange else { return false };
            let written = exchange.control().written(LogIndex::Command).seq;
            let told = exchange.state_hash().is_some_and(|(seq, _)| seq == written);
            // A timer's command can be written and applied in one round. Its events need their time too.
            let is_same = last.replace(written).is_none_or(|last| last == written);
            settled = if told && is_same { settled + 1 } else { 0 };
            if settled == SETTLED_ROUNDS {
                return true;
            }
        }
        false
    }

    /// What has happened on it.
    pub(super) fn counts(&self) -> Counts {
        let [cancel_only, halted] = self.modes.map(u64::from);
        Counts { cancel_only, halted, records_taken_back: self.followers.lost, ..self.counts }
    }

    pub(super) fn check(&mut self, when: When) {
        let Some(observer) = &mut self.observer else { return };
        self.shown = self.exchange.as_ref().map_or(Seq(0), Exchange::committed);
        let open = |dir: &Path| self.host.view(dir);
        let state_hash = self.exchange.as_ref().and_then(Exchange::state_hash);
        let evidence = Evidence { days: &self.days, state_hash, open: &open };
        for Violation { rule, what, at } in observer.check(when, &evidence, Nanos(self.now)) {
            self.chronicle.violate(at.0, rule, what);
        }
    }

    pub(super) fn tell(&mut self, happening: Happening) {
        let Some(observer) = &mut self.observer else { return };
        observer.on(&happening, Nanos(self.now));
        // A slow machine would fill the history with these.
        if !matches!(happening, Happening::Behind { .. }) {
            self.note(|_| format!("{happening:?}"));
        }
    }

    /// Shows the observer what passed the exchange's ports.
    pub(super) fn show_datagrams(&mut self, archived: Seq) {
        let Some(observer) = &mut self.observer else { return };
        self.network.swap_taps(&mut self.taps);
        if self.taps.is_empty() {
            return;
        }
        let now = Nanos(self.now);
        let reports = self.exchange.as_mut().map_or(0, |exchange| exchange.ahead_of_feed.take());
        if reports > 0 {
            observer.on(&Happening::AheadOfFeed { reports }, now);
        }
        let mut read = false;
        self.taps.each_timed(|arrived, local, peer, bytes| {
            let (sent, arrived) = (arrived.is_none(), arrived.map_or(now, Nanos));
            read |= !sent && local == GATEWAY;
            observer.on_datagram(&Tap { sent, arrived, local, peer, bytes, archived }, now);
        });
        if self.exchange.as_mut().is_some_and(|exchange| exchange.asks_lost.take() > 0) {
            observer.on(&Happening::Behind { ns: 0 }, now);
        }
        if let Some(since) = self.unread_since.filter(|_| read) {
            self.unread_since = None;
            let since = Nanos(since);
            observer.on(&Happening::Unread { since }, now);
        }
    }

    /// Notes when what waits at the gateway is taken again.
    fn check_reading(&mut self) {
        if self.exchange.is_none() {
            self.unread_since = None;
        } else if self.unread_since.is_none() && self.network.waits(GATEWAY) {
            self.unread_since = Some(self.now);
        }
    }

    pub(super) fn violate(&self, rule: &'static str, what: String) {
        self.chronicle.violate(self.now, rule, self.named(&what));
    }

    pub(super) fn mix(&self, word: u64) {
        self.chronicle.mix(word);
    }

    pub(super) fn note(&self, line: impl FnOnce(&Self) -> String) {
        self.chronicle.note(self.now, || self.named(&line(self)));
    }

    /// `text`, after the id of a node.
    pub(super) fn named(&self, text: &str) -> String {
        self.node.as_ref().map_or_else(|| text.into(), |node| format!("node {}: {text}", node.id))
    }

    pub(super) fn thread_name(&self, thread: usize) -> String {
        let name = self.exchange.as_ref().and_then(|exchange| exchange.thread_name(thread));
        self.named(&name.unwrap_or_else(|| format!("thread {thread}")))
    }
}

impl Drop for Machine<'_> {
    /// Agents may hold mappings of the simulated host: they go first, as after a crash.
    fn drop(&mut self) {
        self.kill_shadow();
        self.followers.die();
        self.host.kill();
        self.exchange = None;
        self.node = None;
    }
}
