//! What the two agents of a node and its supervisor share.
//!
//! The sequencer's thread only tries the lock, once or twice in a tick. It never waits for it.

use super::file;
use super::place::{DayState, Place, day_name};
use super::quiet::QuietFile;
use super::report::{Instruction, Report};
use super::settings::{Edit, Settings};
use rialto_base::agent::Bell;
use rialto_base::types::{Nanos, Seq};
use rialto_control::config::{ClusterConfig, Config};
use rialto_control::status::cluster::Protocols;
use rialto_path::publisher::Released;
use rialto_store::{Storage, StorageFile, data_dir, original};
use std::io;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

/// Why a node's process must end.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Stop {
    /// No fault: the next process continues.
    #[error("another node has a void command that this one has not applied")]
    Voided,
    /// No fault either: a process keeps the time with which it began.
    #[error("the clock was corrected since this process began")]
    Clock,
    /// The node's state differs from that of the others.
    #[error(
        "the state hash after command {} differs from that of node {from}. This node stops, and the \
         others continue. Check its memory and its disk, and keep its data directory as evidence. \
         Then start it with an empty one: it fetches the day again",
        command.0
    )]
    Diverged {
        /// Where the difference was seen. It may have begun earlier.
        command: Seq,
        /// A node with another hash.
        from: u8,
    },
    /// The node has commands that the cluster does not have.
    #[error(
        "day {} has commands that the cluster does not have: the cluster was forced to continue without \
         them, its voters were put back to an earlier state, or the day is of another venue. This node serves nobody. Move the day's directory out \
         of the data directory and keep it as evidence; then start the node again",
        day_name(*day)
    )]
    Foreign {
        /// See [`super::day_number`].
        day: u32,
    },
    /// Two nodes were forced, each while it did not reach the other.
    #[error(
        "node {0} was also forced to continue alone, and serves. The two have different commands, so \
         this node serves nobody. Keep its data directory as evidence, and start it with an empty one"
    )]
    Rival(u8),
    /// Two nodes have served, each in a history of its own. This one gives way, and stays stopped.
    #[error(
        "two leaders served: this node and node {0}, each while it did not reach the other. The two have different \
         commands. This node stops, and node {0} continues. Keep this data directory as evidence, and start the node with \
         an empty one. If this node is the right one, stop node {0} first, and remove the file `diverged` here"
    )]
    SecondLeader(u8),
    /// A file of the cluster cannot be written.
    #[error("{0}")]
    Disk(String),
}

impl Stop {
    /// False if the next process continues without an operator.
    pub fn is_fault(&self) -> bool {
        !matches!(self, Stop::Voided | Stop::Clock)
    }
}

/// A watcher's notice that a node has followed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Noticed {
    /// The leader that has died.
    pub node: u8,
    /// The term that the notice has ended.
    pub term: u64,
}

/// The part behind the lock.
#[derive(Default)]
pub(super) struct Board {
    /// From the member: its report, and when it made it.
    pub partial: Report,
    pub reported: Nanos,
    /// From the member: the id of each node's Raft file.
    pub files: Vec<(u8, u64)>,
    /// From the member: the highest number that each node has sent to its port.
    pub numbers: Vec<(u8, u64)>,
    /// From the member: what it remembers of the voters.
    pub memory: file::Memory,
    /// From the member: its disk may lack days that it has served. See [`super::home::is_incomplete`].
    pub is_incomplete: bool,
    /// From the supervisor, once the services have run: the digest of their API keys, or 0 when they have stopped.
    pub services: Option<u64>,
    /// From the supervisor: the protocols over which this host takes orders if it leads. `None` while that is not known.
    pub protocols: Option<Protocols>,
    /// From the supervisor: the node's watcher has died, or could not be started.
    pub is_watcher_lost: bool,
    /// From the member: the last notice that it has followed.
    pub noticed: Option<Noticed>,
    /// From the peer: the report with all its fields.
    pub whole: Report,
    /// From the peer: recent reports of the other nodes.
    pub others: Vec<Report>,
    /// From the peer: an instruction that the member has not taken yet.
    pub instruction: Option<Instruction>,
}

impl Board {
    /// The highest term in which a node serves.
    pub fn served_term(&self) -> Option<u64> {
        let all = self.others.iter().chain([&self.whole]);
        all.filter(|report| report.serves()).map(|report| report.term).max()
    }
}

/// See the module's head.
pub struct Shared {
    pub(super) board: Mutex<Board>,
    /// Notified when [`Board::served_term`] changes.
    pub(super) leader_changed: Condvar,
    /// The member's report has news that must not wait for the peer's next exchange; and what wakes the peer's thread.
    pub(super) has_news: AtomicBool,
    pub(super) peer_bell: OnceLock<Bell>,
    pub(super) settings: Mutex<Settings>,
    pub(super) stop: OnceLock<Stop>,
    pub(super) closed: OnceLock<DayState>,
    /// Counts the times that the front was switched on or off, so it is odd while the front serves.
    pub(super) turn: AtomicU32,
    /// The term of the last turn in which the front served.
    pub(super) term: AtomicU32,
    /// The turn in which the supervisor asked for the end of the day.
    pub(super) closing_turn: AtomicU32,
    /// The process is about to stop.
    pub(super) leaves: AtomicBool,
    /// How far the day's feed has left, here or on the leader, with a place in that day.
    pub(super) released: OnceLock<(Place, Released)>,
    pub(super) storage: Arc<dyn Storage>,
    pub(super) data: PathBuf,
    /// The file `quiet`, once the node has a day.
    pub(super) quiet: OnceLock<Arc<QuietFile>>,
    /// The Raft file and its length, if it is in memory.
    pub(super) in_memory: Option<(Arc<dyn StorageFile>, usize)>,
}

impl Shared {
    pub(super) fn lock(&self) -> MutexGuard<'_, Board> {
        self.board.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The settings, if they are not those of `version`. It does not wait.
    pub(super) fn settings_after(&self, version: u32) -> Option<Settings> {
        self.settings.try_lock().ok().filter(|now| now.version != version).map(|now| now.clone())
    }

    /// The node's `[cluster]`, with the present members.
    pub fn config(&self) -> ClusterConfig {
        self.settings.lock().unwrap_or_else(PoisonError::into_inner).cluster.clone()
    }

    /// Gives the node what its file says now; true if keys or members have changed. `config` is what the node runs with.
    /// Err: why they stay as they are.
    pub fn reload(&self, config: &Config, edit: &Edit) -> Result<bool, &'static str> {
        self.settings.lock().unwrap_or_else(PoisonError::into_inner).take(config, edit)
    }

    /// The services beside the node run with this digest of their API keys; `None`: they have stopped.
    pub fn set_services(&self, api_keys: Option<u64>) {
        self.lock().services = Some(api_keys.unwrap_or(0));
    }

    /// The services beside the node take orders over these protocols if it leads. `None`: that is not known.
    pub fn set_protocols(&self, protocols: Option<Protocols>) {
        self.lock().protocols = protocols;
    }

    /// The node's report, some 20 ms old.
    pub fn report(&self) -> Report {
        self.lock().whole
    }

    /// The node's report, and those of the nodes that it hears.
    pub fn reports(&self) -> Vec<Report> {
        let board = self.lock();
        [board.whole].into_iter().chain(board.others.iter().copied()).collect()
    }

    /// Waits for up to `limit` while the leader is that of the term `known`, which it then updates. True if it has changed.
    pub fn await_leader_change(&self, known: &mut Option<u64>, limit: Duration) -> bool {
        let is_same = |board: &mut Board| board.served_term() == *known;
        let waited = self.leader_changed.wait_timeout_while(self.lock(), limit, is_same);
        let now = waited.unwrap_or_else(PoisonError::into_inner).0.served_term();
        std::mem::replace(known, now) != now
    }

    /// `bell` wakes the peer's thread.
    pub fn set_peer_bell(&self, bell: Bell) {
        self.peer_bell.get_or_init(|| bell);
    }

    pub(super) fn hurry_peer(&self) {
        self.has_news.store(true, Ordering::Release);
        self.peer_bell.get().into_iter().for_each(Bell::ring);
    }

    /// The last notice because of which this node has asked for votes.
    pub fn noticed(&self) -> Option<Noticed> {
        self.lock().noticed
    }

    /// The node's watcher has died, or could not be started.
    pub fn set_watcher_lost(&self, is_lost: bool) {
        self.lock().is_watcher_lost = is_lost;
    }

    /// How far the feed has left, if `place` is in the node's open day. A datagram can be older than that day.
    pub(super) fn released_at(&self, place: Place) -> Option<&Released> {
        let (own, released) = self.released.get()?;
        ((own.day, own.log) == (place.day, place.log)).then_some(released)
    }

    /// The same while the front is silent, so that the number is another node's to move.
    pub(super) fn released_if_silent(&self, place: Place) -> Option<&Released> {
        self.released_at(place).filter(|_| self.serving_turn().is_none())
    }

    /// Why the process must end. The node then takes no further part in the cluster.
    pub fn stop(&self) -> Option<&Stop> {
        self.stop.get()
    }

    /// True if the node has stopped, or `force` waits for its next start. One system call.
    pub fn must_leave(&self) -> bool {
        self.stop().is_some() || super::home::Force::waits(&*self.storage, &self.data)
    }

    pub(super) fn stop_for(&self, why: Stop) {
        self.stop.get_or_init(|| {
            if matches!(why, Stop::Diverged { .. } | Stop::SecondLeader(_)) {
                // The node stops in any case, and says why.
                let _ = super::home::note_diverged(&*self.storage, &self.data, &why.to_string());
            }
            why
        });
    }

    /// While the front serves: a number that is new each time it is switched on.
    pub fn serving_turn(&self) -> Option<u32> {
        Some(self.turn.load(Ordering::Acquire)).filter(|turn| turn % 2 == 1)
    }

    /// While the front serves: its term. [`Shared::report`] has it only later.
    pub fn serving_term(&self) -> Option<u32> {
        self.serving_turn().map(|_| self.term.load(Ordering::Relaxed))
    }

    /// The day is over and was served in `turn`. If the front still serves in that turn, the node ends the day's log.
    pub fn close_day(&self, turn: u32) {
        self.closing_turn.store(turn, Ordering::Release);
    }

    /// The process stops in a moment. A leader takes no further command, and hands over if failover is automatic.
    pub fn prepare_to_stop(&self) {
        self.leaves.store(true, Ordering::Release);
    }

    /// How the day's log has ended, once the engine has applied all of it. The process then ends the day.
    pub fn closed(&self) -> Option<DayState> {
        self.closed.get().copied()
    }

    /// Copies a Raft file that is in memory to the disk, so that the node can be switched off. Call it when the agents
    /// have ended. Cost: writes and syncs the whole file.
    pub fn save(&self) -> io::Result<()> {
        original::renew(&*self.storage, &self.data);
        let Some((file, len)) = &self.in_memory else { return Ok(()) };
        let mut bytes = vec![0; *len];
        file.read_exact_at(&mut bytes, 0)?;
        self.storage.write_secretly(&self.data.join(data_dir::RAFT), &bytes)
    }
}
