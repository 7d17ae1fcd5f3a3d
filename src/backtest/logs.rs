//! The two logs of a backtest, with the sequencer and the engine between them.
//!
//! The logs lie in memory and use their segments again, unless the day is kept. Must not know where commands come from.

use crate::error::{BacktestError, invalid};
use rialto_base::agent::Agent;
use rialto_base::clock::{Clock, ManualClock};
use rialto_base::types::{Nanos, Seq};
use rialto_exchange::Exchange;
use rialto_exchange::command::{COMMAND_BYTES_MAX, Command};
use rialto_exchange::genesis::{Genesis, StoredGenesis};
use rialto_node::day::{GATEWAY_RING_SLOTS, Node, NodeLinks, RecoveredDay, StartTimes, close_day};
use rialto_path::board::EngineStatus;
use rialto_store::{CommitPolicy, Day, DaySpec, LogIndex, MemoryStorage, Reader, Storage, files};
use std::path::{Path, PathBuf};
use std::sync::Arc;

const SEGMENT_BYTES: u64 = 4 << 20;
/// Of each log. One command's events must fit them: about 150,000.
const SEGMENTS: usize = 8;
/// The events of a Genesis take at most so many times its own bytes.
const GENESIS_GROWTH: usize = 8;

pub(crate) struct Logs {
    node: Node,
    is_kept: bool,
    /// Bytes of both logs when room was last made.
    made_room_at: u64,
    /// It is dropped after the node.
    unfinished: Unfinished,
}

/// The directories of a day that is to be kept. They are removed if the backtest fails.
struct Unfinished(Vec<PathBuf>);

impl Drop for Unfinished {
    fn drop(&mut self) {
        self.0.iter().for_each(|dir| _ = std::fs::remove_dir_all(dir));
    }
}

/// The lock that a failed backtest leaves does not count.
fn is_in_use(dir: &Path) -> bool {
    dir.read_dir().is_ok_and(|entries| entries.flatten().any(|entry| entry.file_name() != "lock"))
}

impl Logs {
    /// Begins the day `date` with `genesis` at the clock's time, in the new directory `keep` or else in memory.
    pub fn open(
        genesis: &Genesis,
        date: &str,
        keep: Option<&Path>,
        clock: &ManualClock,
    ) -> Result<(Logs, NodeLinks), BacktestError> {
        let (storage, dir): (Arc<dyn Storage>, &Path) = match keep {
            // A venue would take a backtest in its data directory for its own last day.
            Some(dir) if is_in_use(dir) => {
                return invalid(format!("{} is not empty: name a new directory", dir.display()));
            }
            Some(dir) => (files(), dir),
            None => (Arc::new(MemoryStorage::new(0, "/memory".as_ref())), "/memory".as_ref()),
        };
        let first_bytes = StoredGenesis::new(genesis.clone())?.bytes().len() * GENESIS_GROWTH;
        let spec = DaySpec {
            storage,
            data: dir.into(),
            hot: dir.into(),
            name: "backtest".into(),
            date: date.into(),
            archive: keep.is_some(),
            segment_bytes: SEGMENT_BYTES,
            hot_segments_max: SEGMENTS + first_bytes / SEGMENT_BYTES as usize,
        };
        let now = clock.now();
        let day = Day::open(&spec, now)?;
        let dirs = [day.dir(), day.hot_dir()].into_iter().filter(|_| keep.is_some());
        let unfinished = Unfinished(dirs.map(PathBuf::from).collect());
        let mut recovered = RecoveredDay::open(day, CommitPolicy::Memory, &[], now)?;
        recovered.genesis_or(genesis)?;
        let times = &mut StartTimes::new(clock.clone());
        let (node, links) = Node::start(recovered, Some(GATEWAY_RING_SLOTS), times)?;
        let mut logs = Logs { node, is_kept: keep.is_some(), made_room_at: 0, unfinished };
        logs.prepare(now);
        Ok((logs, links))
    }

    pub fn exchange(&self) -> &Exchange {
        self.node.engine.exchange()
    }

    pub fn status(&self) -> &Arc<EngineStatus> {
        &self.node.status
    }

    /// Reads the event log from its beginning.
    pub fn events(&self) -> Result<Reader, BacktestError> {
        Ok(self.node.day.log(LogIndex::Event).reader()?.trusted())
    }

    /// Sequences a command as it stands in a log.
    #[inline]
    pub fn append(&mut self, kind: u16, payload: &[u8], time: Nanos) -> Result<Seq, BacktestError> {
        let inbound = &mut self.node.inbound;
        inbound
            .append_now(kind, payload, time)
            .map_err(|_| BacktestError::NoRoom(inbound.next_seq().0))
    }

    #[inline]
    pub fn put(&mut self, command: &Command<'_>, time: Nanos) -> Result<Seq, BacktestError> {
        let mut bytes = [0; COMMAND_BYTES_MAX];
        let (kind, length) = command.encode(&mut bytes);
        self.append(kind, &bytes[..length], time)
    }

    /// Sequences what the gateway and the timer have, and applies some commands. Returns how many.
    #[inline]
    pub fn cycle(&mut self, now: Nanos) -> usize {
        self.node.inbound.duty_cycle(now) + self.node.engine.duty_cycle(now)
    }

    /// True if the event log has all events of all commands.
    pub fn is_applied(&self) -> bool {
        self.node.status.applied().0 + 1 == self.node.inbound.next_seq().0
            && self.node.engine.has_written_all()
    }

    fn written_bytes(&self) -> u64 {
        LogIndex::ALL.into_iter().map(|log| self.node.day.control().written(log).position).sum()
    }

    /// True once half of a segment was written since room was last made.
    pub fn needs_room(&self) -> bool {
        self.written_bytes() - self.made_room_at >= SEGMENT_BYTES / 2
    }

    /// Frees old segments, and prepares new ones. Readers must be near the ends of the logs. False if there is no new segment.
    pub fn make_room(&mut self, now: Nanos) -> Result<bool, BacktestError> {
        self.made_room_at = self.written_bytes();
        match self.is_kept {
            true => self.node.archiver.drain()?,
            false => self.node.day.discard_records(),
        }
        Ok(self.prepare(now))
    }

    fn prepare(&mut self, now: Nanos) -> bool {
        let Some(preparer) = &mut self.node.preparer else { return false };
        std::iter::repeat_with(|| preparer.duty_cycle(now)).take_while(|&steps| steps > 0).count()
            > 0
    }

    /// Ends the day's files. Returns its directory if it is kept.
    pub fn close(mut self) -> Result<Option<PathBuf>, BacktestError> {
        let Node { day, inbound, engine, archiver, preparer, status, .. } = self.node;
        drop((inbound, engine, archiver, preparer));
        if !self.is_kept {
            return Ok(None);
        }
        let dir = day.dir().to_path_buf();
        let is_whole = match status.day_over() {
            Some(_) => close_day(day, Some(&status))?,
            None => day.seal()? && day.retire_hot()?,
        };
        if is_whole {
            self.unfinished.0.clear();
            Ok(Some(dir))
        } else {
            invalid(format!("{} cannot be written whole", dir.display()))
        }
    }
}
