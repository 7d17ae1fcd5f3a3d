//! What the process of a day decides beside its agents: which time counts, who writes snapshots, when the process must end,
//! and how it leaves its day.
//!
//! `rialto run` and the simulators call the same code. Must not know threads, or what is printed.

use super::{Ending, close_sealed_day};
use crate::cluster::home::Mark;
use crate::cluster::{DayState, Shared};
use crate::timekeeper::{ABSENCE_NS, Timekeeper, has_lost_sync, lead};
use rialto_base::clock::Clock;
use rialto_base::types::Nanos;
use rialto_base::types::text::date_days;
use rialto_base::types::units::SECOND;
use rialto_control::config::{Config, DayEnd};
use rialto_path::board::{EngineStatus, SessionBoard};
use rialto_replay::chain::Sealer;
use rialto_store::{Day, DayView, FoundDay, LogIndex, Storage, StoreError, data_dir, newest_days};
use std::path::Path;
use std::sync::Arc;

/// A day that a start or a new leader finds over is served for at least so long.
const LINGER_NS_MIN: u64 = SECOND / 5;

/// The timekeeper of a process that has not opened its day. Cost: may read the last segment of the newest day.
pub fn timekeeper(
    config: &Config,
    storage: &Arc<dyn Storage>,
    clock: impl Clock + Send + 'static,
) -> Timekeeper {
    // The start itself reports a day that cannot be read. A restart during a recent day must not wait for the disk.
    let newest = newest_days(&**storage, &config.data).ok().and_then(|days| days.0).filter(|day| {
        let date = day.date.get(..10).and_then(date_days).unwrap_or(0);
        day.ended.is_some()
            || has_lost_sync(&clock, &**storage, &config.data)
            || clock.now().since(config.midnight(date)) > ABSENCE_NS / 2
    });
    let last = newest.and_then(|day| believed_time(config, storage, &day)).unwrap_or_default();
    Timekeeper::open(clock, (storage.clone(), &config.data), last, !config.test_keys)
}

/// The time of the last command of `day`, or its date if a wrong clock has ended it: a later
/// day was taken back. A late end alone proves nothing. It follows each long outage, whose clock was confirmed.
fn believed_time(config: &Config, storage: &Arc<dyn Storage>, day: &FoundDay) -> Option<Nanos> {
    let last = last_time(storage, &day.dir)?;
    let midnight =
        day.date.get(..10).and_then(date_days).map_or(last, |date| config.midnight(date));
    let names = storage.list(&config.data).unwrap_or_default();
    let mut taken =
        names.iter().filter_map(|name| name.to_str()?.strip_suffix(data_dir::TAKEN_BACK));
    Some(if taken.any(|name| name > day.date.as_str()) { midnight } else { last })
}

/// The time of the last command of the day in `dir`; `None` if it cannot be read. Cost: reads a segment.
pub fn last_time(storage: &Arc<dyn Storage>, dir: &Path) -> Option<Nanos> {
    let view = DayView::open_in(storage.clone(), dir).ok()?;
    let mut reader = view.log(LogIndex::Command).reader().ok()?;
    reader.seek_seq(view.last(LogIndex::Command).ok()?).ok()?;
    Some(reader.next().ok()??.time)
}

/// What a [`Supervisor`] watches, and how the day was found.
pub(crate) struct Supervised {
    pub keeper: Timekeeper,
    pub board: Arc<SessionBoard>,
    pub ending: Ending,
    /// `None` on one machine.
    pub cluster: Option<Arc<Shared>>,
    /// When the start was complete.
    pub ready: Nanos,
    /// The start has ended a day that was overdue.
    pub ended_late: bool,
}

/// Passes the trusted time on to a running day, and says when that day can be closed.
#[derive(Clone)]
pub struct Supervisor {
    /// How long the day is served after its end, ns.
    pub linger_ns: u64,
    keeper: Timekeeper,
    board: Arc<SessionBoard>,
    ending: Ending,
    cluster: Option<Arc<Shared>>,
    shadow_on_leader_only: bool,
    /// The turn in which the front serves, and when that was first seen.
    turn: (u32, Nanos),
}

impl Supervisor {
    pub(crate) fn new(config: &Config, day: Supervised) -> Supervisor {
        let Supervised { keeper, board, ending, cluster, ready, ended_late } = day;
        // Nobody waits for the end of such a day, but for the next one.
        let linger_ns = config.day.linger_ns.min(match config.day.end {
            DayEnd::Never => SECOND,
            _ if ended_late => 5 * SECOND,
            _ => u64::MAX,
        });
        let (shadow_on_leader_only, turn) = (config.shadow_on_leader_only, (0, ready));
        Supervisor { linger_ns, keeper, board, ending, cluster, shadow_on_leader_only, turn }
    }

    /// Gives market hours the trusted time, and logins also the host's. `clock` is the venue's own. Returns how far the
    /// trusted time is ahead of it, ns, when that has changed by a second or more.
    pub fn follow_clock(&self, clock: &impl Clock) -> Option<i64> {
        let (before, reading, after) = (clock.now(), self.keeper.read(), clock.now());
        if after.since(before) > SECOND / 10 {
            return None; // this thread was stopped meanwhile: the next look measures better
        }
        self.board.set_clock_doubt(lead(reading.host, reading.time));
        let ahead = lead(reading.time, before);
        let has_moved = ahead.abs_diff(self.board.wall_ahead()) >= SECOND;
        has_moved.then(|| self.board.set_wall_ahead(ahead)).map(|()| ahead)
    }

    /// How far the host's clock was ahead of the trusted time at the last look, ns.
    pub fn clock_doubt_ns(&self) -> i64 {
        self.board.clock_doubt()
    }

    /// True when the day is over and was served, so that the process can close it. A leader first ends the day's log on
    /// all nodes. Call it some 50 times a second.
    pub fn is_done(&mut self, now: Nanos) -> bool {
        let is_served =
            |since| self.ending.is_served(since, self.linger_ns.max(LINGER_NS_MIN), now);
        let Some(cluster) = &self.cluster else { return !is_served(self.turn.1) };
        match cluster.serving_turn() {
            Some(turn) if turn != self.turn.0 => self.turn = (turn, now),
            Some(turn) if !is_served(self.turn.1) => cluster.close_day(turn),
            _ => {}
        }
        cluster.closed().is_some()
    }

    /// True if a node cannot continue in this process, although its day is not done. One system call.
    pub fn must_leave(&self) -> bool {
        self.cluster.as_ref().is_some_and(|cluster| cluster.must_leave())
    }

    /// False while the node writes its snapshots from its own engine.
    pub fn wants_shadow(&self) -> bool {
        !self.shadow_on_leader_only
            || self.cluster.as_ref().is_none_or(|cluster| cluster.serving_turn().is_some())
    }

    /// Closes `day` after its agents are gone. `done` is its engine's status, if [`Supervisor::is_done`] has said so. False: the
    /// archive lacks something. Cost: archives what is left.
    pub fn close(
        &self,
        day: Day,
        done: Option<&EngineStatus>,
        sealer: Option<Sealer>,
    ) -> Result<bool, StoreError> {
        let mut over = done.filter(|status| status.day_over().is_some());
        let closed = self.cluster.as_ref().and_then(|cluster| cluster.closed());
        if done.is_some() && closed == Some(DayState::GivenUp) {
            // The next start closes it.
            over = None;
            if let Err(error) = Mark::GivenUp.write(day.storage(), day.dir()) {
                tracing::warn!("{error}");
            }
        }
        close_sealed_day(day, over, sealer)
    }
}
