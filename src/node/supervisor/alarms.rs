//! Alarms of a running venue: what an operator must hear once, when it begins.
//!
//! Consumes counters, marks and the clock of a venue, looked at every 200 ms; produces log lines. Must not
//! change anything of the venue.

mod acts;
pub(super) mod disk;
mod feed;
mod flood;
mod frames;
pub(super) mod in_force;
mod overload;
mod slow;
mod tables;

use crate::text::with_causes;
use crate::topology::Venue;
use feed::FeedAlarms;
use frames::LostFrames;
use rialto_base::clock::Clock;
use rialto_base::counters::CounterSet;
use rialto_base::types::Nanos;
use rialto_base::types::text::grouped;
use rialto_control::config::Config;
use rialto_control::status::Status;
use rialto_exchange::command::Mode;
use rialto_net::capture::CaptureCounters;
use rialto_net::xdp::LINK_GONE;
use rialto_path::gateway::Refusals;
use rialto_store::{Backlog, LogIndex};
use slow::SlowAgents;
use std::sync::Arc;

/// What an operator must hear once, when it begins.
#[derive(Default)]
pub(super) struct Alarms {
    archive: bool,
    backlog: bool,
    mode: Mode,
    /// Agents told of that cannot read a log.
    unreadable: Vec<&'static str>,
    status: bool,
    old_snapshot: bool,
    capture_error: bool,
    /// Kicks, and those refused, until the last look.
    kicks: (u64, u64),
    nic: bool,
    link: bool,
    /// The interface of AF_XDP was removed.
    gone: bool,
    feed: FeedAlarms,
    capture_lacks: bool,
    /// Refused logins told of, and when.
    refusals: (u64, Option<Nanos>),
    /// Reports that have gone ahead of the feed.
    ahead_of_feed: Rise,
    /// Datagrams of egress that the host did not take.
    reports_dropped: Rise,
    /// Requests for repair from hosts that are not allowed.
    strangers: Rise,
    overload: overload::Overload,
    floods: flood::Floods,
    tables: tables::TableAlarms,
    slow: SlowAgents,
    frames: LostFrames,
    acts: acts::ActAlarms,
}

impl Alarms {
    /// A status file that cannot be written (disk full) is no reason to stop trading.
    pub(super) fn status(&mut self, written: anyhow::Result<()>) {
        if begins(&mut self.status, written.is_err())
            && let Err(error) = written
        {
            tracing::error!(
                "status.json is out of date: {}. The venue keeps trying",
                with_causes(&error)
            );
        }
    }

    /// The line to tell when a restart would begin to take longer than 5 s. It is told again after the snapshot has been
    /// half as old.
    pub(super) fn old_snapshot(&mut self, config: &Config, status: &Status) -> Option<String> {
        let behind = status.commands_applied.saturating_sub(status.snapshot.command.unwrap_or(0));
        let limit = RESTART_COMMANDS * if self.old_snapshot { 5 } else { 10 } / 2;
        // Who switches snapshots off knows that a start reads the whole day.
        begins(&mut self.old_snapshot, config.snapshot_every_seconds > 0 && behind > limit).then(|| {
            format!(
                "a restart would take about {} s: {} commands have come since the newest snapshot. Check that the \
                 shadow runs and gets CPU time, and that the disk takes its snapshots",
                behind / RESTART_COMMANDS,
                grouped(behind)
            )
        })
    }

    /// A NIC that takes nothing (its queue is stuck, or the interface gone), or has no link, which an
    /// idle venue would not notice.
    fn nic(&mut self, counters: &[Arc<dyn CounterSet>]) {
        let (before, mut down, mut gone) = (self.kicks, false, false);
        for set in counters.iter().filter(|set| set.agent() == "nic") {
            set.visit(&mut |name, value| match name {
                "kicks" => self.kicks.0 = value,
                "kick_refusals" => self.kicks.1 = value,
                "link_down" => (down, gone) = (value > 0, value == LINK_GONE),
                _ => {}
            });
        }
        gone |= count(counters, "nic_raft", "link_down") == LINK_GONE;
        if begins(&mut self.gone, gone) {
            tracing::error!(
                "the network interface of this venue was removed, and its AF_XDP sockets no \
                 longer work. The venue stops now; the next start opens the interface again"
            );
            return;
        }
        if self.link && !down {
            tracing::warn!("the NIC has a link again");
        }
        if begins(&mut self.link, down) {
            tracing::error!(
                "the NIC has no link: its interface is down, removed or without a carrier. \
                 Brokers and subscribers receive nothing. Check the cable, the switch and `ip \
                 link`"
            );
        }
        // Another day's counters begin anew.
        let kicks = self.kicks.0.saturating_sub(before.0);
        let refused = self.kicks.1.saturating_sub(before.1);
        // Some are nothing: a queue that is full for a moment, at high rates.
        if begins(&mut self.nic, refused >= KICK_REFUSALS && 2 * refused >= kicks) {
            tracing::error!(
                "the NIC does not send ({} send calls refused so far): brokers and subscribers \
                 receive nothing. Check that the interface is there and up (`ip link`), then \
                 restart the venue",
                grouped(self.kicks.1)
            );
        }
    }

    /// The venue cannot go on with the interface that it has, and another process can.
    pub(super) fn must_stop(&self) -> bool {
        self.gone
    }

    /// Refused logins, the latest by name: at most a line in [`REFUSALS_NS`], however many there are.
    fn refusals(&mut self, refusals: &Refusals, now: Nanos) -> Option<String> {
        let (count, latest) = refusals.latest()?;
        // Another day's count begins anew.
        let told = if count < self.refusals.0 { 0 } else { self.refusals.0 };
        // Another day's clock may be behind the last one's.
        let early = self.refusals.1.is_some_and(|at| at <= now && now.since(at) < REFUSALS_NS);
        if count == told || early {
            return None;
        }
        self.refusals = (count, Some(now));
        let more = match count - told {
            1 => String::new(),
            n => format!("; {} more since the last such line", grouped(n - 1)),
        };
        Some(format!(
            "login refused: user {:?} from {}: {}{more}",
            latest.user,
            latest.from,
            latest.why.text()
        ))
    }

    /// A capture that lacks frames is no matter of trading, but whoever reads it must know.
    fn capture(&mut self, capture: &CaptureCounters) {
        if begins(&mut self.capture_error, capture.error().is_some()) {
            let why = std::io::Error::from_raw_os_error(capture.error().unwrap_or(0));
            tracing::error!(
                "the capture cannot write to its directory: {why}. It keeps trying; frames will \
                 be missing"
            );
        }
        if begins(&mut self.capture_lacks, capture.lacking() > 0) {
            tracing::warn!(
                "{} frames are missing in the capture so far: the disk or the CPU is too slow. \
                 status.json counts them (frames_dropped, frames_unwritten)",
                grouped(capture.lacking())
            );
        }
    }

    pub(super) fn look(&mut self, venue: &Venue) {
        if let Some(ahead_ns) = venue.follow_wall_clock() {
            tracing::warn!("{}", clock_was_set(ahead_ns));
        }
        let control = venue.control();
        if begins(&mut self.archive, control.archive_failed().is_some()) {
            let code = control.archive_failed().unwrap_or(0);
            let why = std::io::Error::from_raw_os_error(code);
            tracing::error!(
                "the archive has failed: {why}. The venue does not try again; check the disk, \
                 then restart the venue"
            );
        }
        let percent = LogIndex::ALL.map(|log| control.backlog(log).percent()).into_iter().max();
        if begins(&mut self.backlog, percent > Some(BACKLOG_PERCENT)) {
            let percent = percent.unwrap_or(0);
            tracing::error!("the archiver is behind: {percent}% of the hot tier is not archived");
        }
        let counted = |agent: &str, counter: &str| count(&venue.counters, agent, counter);
        let lag_ms = feed::lag_ms(|name| counted("publisher", name));
        let mode = venue.status.mode();
        if mode != std::mem::replace(&mut self.mode, mode) {
            let percent = percent.unwrap_or(0);
            match mode {
                Mode::Normal => tracing::warn!("the venue accepts orders again"),
                Mode::CancelOnly if percent < Backlog::CANCEL_ONLY_PERCENT && lag_ms > 0 => {
                    tracing::error!(
                        "the venue accepts only cancels: the feed is too far behind. Trading resumes when it has caught up"
                    )
                }
                Mode::CancelOnly => tracing::error!(
                    "the venue accepts only cancels: {percent}% of the hot tier is not archived"
                ),
                Mode::Halt => tracing::error!(
                    "the venue is halted: {percent}% of the hot tier is not archived"
                ),
            }
        }
        if let Some(capture) = venue.capture() {
            self.capture(&capture);
        }
        if let Some(line) = self.refusals(&venue.refusals, venue.clock().now()) {
            tracing::warn!("{line}");
        }
        self.nic(&venue.counters);
        for line in self.frames.look(counted, venue.clock().now()) {
            tracing::error!("{line}");
        }
        if let Some(admin) = venue.admin.as_ref().map(|summary| summary.get()) {
            for line in self.acts.look(&admin, |name| counted("admin", name), venue.clock().now()) {
                tracing::warn!("{line}");
            }
        }
        self.feed.look(&venue.lines(), |name| counted("publisher", name), venue.clock().now());
        if let Some(reports) =
            self.ahead_of_feed.look(counted("gateway_egress", "ahead_of_feed"), venue.clock().now())
        {
            tracing::error!(
                "{} reports have left before their public messages, because the feed stood still for 100 ms. \
                 Either the publisher's thread stands still, or no line takes its packets. \
                 `rialto doctor` shows which settings of this host are wrong",
                grouped(reports)
            );
        }
        let now = venue.clock().now();
        if let Some(more) =
            self.reports_dropped.look(counted("gateway_egress", "datagrams_dropped"), now)
        {
            tracing::error!(
                "{} datagrams to brokers were lost in this host: it has no route to a broker, a firewall refuses them, or the \
                 link has taken nothing for a second. Brokers request their reports again",
                grouped(more)
            );
        }
        if let Some(more) = self.strangers.look(counted("retransmitter", "not_allowed"), now)
            && let Some(host) = venue.repairs.last_stranger()
        {
            tracing::warn!(
                "repair refused: {host} is not in feed.allow. {} requests of such hosts came since the last such line; \
                 repair_hosts in status.json lists them",
                grouped(more)
            );
        }
        if let Some(line) =
            self.overload.look(counted("gateway_ingress", "late_messages"), venue.clock().now())
        {
            tracing::error!("{line}");
        }
        let venue_now = venue.clock().now();
        if let Some(line) =
            self.overload.look_at_limits(venue.board.shares().firms(venue_now), venue_now)
        {
            tracing::warn!("{line}");
        }
        for line in
            self.floods.look(venue.board.in_vain(), |slot| venue.board.grant(slot).user, now)
        {
            tracing::warn!("{line}");
        }
        for (table, fill) in venue.status.fills().all() {
            if let Some(line) = self.tables.look(table, fill) {
                tracing::warn!("{line}");
            }
        }
        if let Some(line) = self.slow.look(venue.runners(), venue.clock().now()) {
            tracing::warn!("{line}");
        }
        if let Some(error) = venue.other_venue() {
            tracing::error!("{error}");
        }
        for agent in unreadable(&venue.counters) {
            if !self.unreadable.contains(&agent) {
                self.unreadable.push(agent);
                tracing::error!(
                    "{agent} could not read a log and keeps trying. If its count of read errors \
                     in status.json rises, it has stopped working: check the disk, then restart \
                     the venue"
                );
            }
        }
    }
}

/// A count at the last line about it, and when that was.
#[derive(Default)]
struct Rise {
    told: u64,
    at: Option<Nanos>,
}

impl Rise {
    /// By how much `count` has risen since the last line, if one is due: at most one in [`REFUSALS_NS`].
    fn look(&mut self, count: u64, now: Nanos) -> Option<u64> {
        if count < self.told {
            *self = Rise::default(); // another day
        }
        let is_early = self.at.is_some_and(|at| at <= now && now.since(at) < REFUSALS_NS);
        if count == self.told || is_early {
            return None;
        }
        self.at = Some(now);
        Some(count - std::mem::replace(&mut self.told, count))
    }
}

/// One counter of an agent.
pub(super) fn count(counters: &[Arc<dyn CounterSet>], agent: &str, counter: &str) -> u64 {
    let mut found = 0;
    for set in counters.iter().filter(|set| set.agent() == agent) {
        set.visit(&mut |name, value| {
            if name == counter {
                found = value;
            }
        });
    }
    found
}

/// Agents that could not read a log at least once.
fn unreadable(counters: &[Arc<dyn CounterSet>]) -> Vec<&'static str> {
    let mut agents = Vec::new();
    for set in counters {
        set.visit(&mut |name, value| {
            if value > 0 && matches!(name, "read_errors" | "unreadable") {
                agents.push(set.agent());
            }
        });
    }
    agents
}

/// Refused kicks between two looks (200 ms) that raise an alarm.
const KICK_REFUSALS: u64 = 20;
/// Between two lines about refused logins, and about any other count that rises.
const REFUSALS_NS: u64 = 10_000_000_000;
/// Commands that a start executes again in a second, as `rialto-bench day` measures it from packed logs.
const RESTART_COMMANDS: u64 = 1_000_000;
/// The alarm comes before backpressure, which begins at 50%.
const BACKLOG_PERCENT: u64 = 25;

/// What it means that the host's wall clock is now `ahead_ns` ahead of the venue's time.
fn clock_was_set(ahead_ns: i64) -> String {
    let seconds = (ahead_ns + ahead_ns.signum() * 500_000_000) / 1_000_000_000;
    let (by, side) =
        (grouped(seconds.unsigned_abs()), if seconds < 0 { "behind" } else { "ahead of" });
    match seconds {
        0 => "this host's clock was set: it agrees with the venue's time again".into(),
        _ => format!(
            "this host's clock was set: it is {by} s {side} the venue's time. Logins and market \
             hours use the new time. Times in the log and on the feed never jump: they \
             differ from the clock by {by} s until the next day begins"
        ),
    }
}

/// True when `now` has just become true.
pub(super) fn begins(before: &mut bool, now: bool) -> bool {
    let begun = now && !*before;
    *before = now;
    begun
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_path::gateway::{IngressCounters, Refusal, ResenderCounters, Why};
    use rialto_path::retransmitter::RetransmitterCounters;

    #[test]
    fn a_nic_that_refuses_most_is_told_and_one_that_is_full_now_and_then_is_not() {
        let nic = Arc::new(rialto_net::xdp::NicCounters::default());
        let sets: [Arc<dyn CounterSet>; 1] = [nic.clone()];
        let mut alarms = Alarms::default();
        for (kicks, refused, told) in
            [(10_000, 30, false), (10_100, 50, false), (10_500, 400, true), (20_000, 430, false)]
        {
            nic.kicks.set(kicks);
            nic.kick_refusals.set(refused);
            alarms.nic(&sets);
            assert_eq!(alarms.nic, told, "{kicks} kicks, {refused} refused");
        }
        nic.kicks.set(0);
        nic.kick_refusals.set(0);
        alarms.nic(&sets);
        assert!(!alarms.nic);
        for down in [0, 1, 0] {
            nic.link_down.set(down);
            alarms.nic(&sets);
            assert_eq!(alarms.link, down > 0);
        }
    }

    #[test]
    fn refused_logins_are_told_with_their_source_and_now_and_then() {
        let refusals = Refusals::new();
        let mut alarms = Alarms::default();
        let at = |seconds: u64| Nanos(seconds * 1_000_000_000);
        assert_eq!(alarms.refusals(&refusals, at(1)), None);
        let from = "10.0.0.9:4000".parse().unwrap();
        // What is no text must not get into a log.
        let user = rialto_base::types::Alpha(*b"A\n\x1b[2J");
        refusals.note(Refusal { user, from, why: Why::User });
        let line = alarms.refusals(&refusals, at(2)).unwrap();
        assert_eq!(
            line,
            "login refused: user \"A??[2J\" from 10.0.0.9:4000: no [[session]] of this trading day has this user; \
             `rialto admin add session` adds one at once"
        );
        let user = rialto_base::types::User::new("ALFA01").unwrap();
        (0..3).for_each(|_| refusals.note(Refusal { user, from, why: Why::Key }));
        assert_eq!(alarms.refusals(&refusals, at(11)), None);
        let line = alarms.refusals(&refusals, at(12)).unwrap();
        assert!(line.contains("\"ALFA01\"") && line.contains("another key"), "{line}");
        assert!(line.ends_with("; 2 more since the last such line"), "{line}");
        assert_eq!(alarms.refusals(&refusals, at(30)), None);
        let another_day = Refusals::new();
        another_day.note(Refusal { user, from, why: Why::Source });
        assert!(alarms.refusals(&another_day, at(40)).unwrap().ends_with("this address"));
        another_day.note(Refusal { user, from, why: Why::Source });
        assert!(alarms.refusals(&another_day, at(3)).is_some(), "the clock was set back");
    }

    #[test]
    fn a_snapshot_that_is_too_old_for_a_restart_in_five_seconds_is_told_once() {
        let config =
            Config::parse("rialto.toml".as_ref(), rialto_control::practice::EXAMPLE).unwrap();
        let mut status: Status =
            serde_json::from_str(include_str!("../../control/status/last_release.json")).unwrap();
        let mut alarms = Alarms::default();
        for (seconds, is_told) in
            [(5, false), (6, true), (9, false), (4, false), (6, false), (2, false), (6, true)]
        {
            (status.snapshot.command, status.commands_applied) =
                (Some(77), 77 + seconds * RESTART_COMMANDS);
            let line = alarms.old_snapshot(&config, &status);
            assert_eq!(
                line.map(|line| line.contains("about 6 s")),
                is_told.then_some(true),
                "{seconds}"
            );
        }
    }

    #[test]
    fn a_clock_that_was_set_is_told_with_its_direction() {
        let told = |seconds: i64| clock_was_set(seconds * 1_000_000_000 + 5);
        assert!(told(-3_600).contains("is 3,600 s behind the venue's time"));
        assert!(told(7).contains("is 7 s ahead of the venue's time"));
        assert!(told(0).contains("agrees"));
    }

    #[test]
    fn an_agent_that_cannot_read_its_log_is_named() {
        let repair = Arc::new(RetransmitterCounters::default());
        let resender = Arc::new(ResenderCounters::default());
        let sets: [Arc<dyn CounterSet>; 3] =
            [Arc::<IngressCounters>::default(), resender.clone(), repair.clone()];
        assert_eq!(unreadable(&sets), [""; 0]);
        resender.read_errors.add(3);
        assert_eq!(unreadable(&sets), ["gateway_replayer"]);
        repair.unreadable.add(1);
        assert_eq!(unreadable(&sets), ["gateway_replayer", "retransmitter"]);
    }
}
