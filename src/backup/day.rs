//! Is a copy of a day good, and does it have all that the backup had of that day?

use anyhow::{Context, ensure};
use rialto_base::types::Seq;
use rialto_base::types::text::grouped;
use rialto_node::day::check_notes;
use rialto_replay::applier::read_genesis;
use rialto_replay::chain::{Hasher, Progress, Seal, SealState};
use rialto_replay::guard::Voids;
use rialto_store::{DayView, FoundDay, LogIndex, Record, Storage, data_dir};
use serde::{Deserialize, Serialize};
use std::path::Path;
use std::sync::Arc;

/// The last command of a day. It has its time in ns, so only a log of the same history has it too.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct DayEnd {
    /// Id of the command log.
    pub log_id: u64,
    /// Number and position of the command.
    pub command: u64,
    pub position: u64,
    /// CRC32C of its time, kind and payload.
    pub checksum: u32,
    /// The day has ended, so its files no longer change.
    pub has_ended: bool,
}

fn checksum(record: &Record<'_>) -> u32 {
    let head = [&record.time.0.to_le_bytes()[..], &record.kind.to_le_bytes()].concat();
    crc32c::crc32c_append(crc32c::crc32c(&head), record.payload)
}

impl DayEnd {
    /// The end of the day in `dir`, without a check of the rest; its first command if the last one is damaged. `None` if
    /// neither can be read. Cost: reads a segment.
    pub fn of(storage: &Arc<dyn Storage>, dir: &Path) -> Option<DayEnd> {
        let view = DayView::open_in(storage.clone(), dir).ok()?;
        let last = view.last(LogIndex::Command).ok().and_then(|last| DayEnd::at(&view, last));
        let whole =
            last.map(|end| DayEnd { has_ended: storage.exists(&dir.join(data_dir::ENDED)), ..end });
        whole.or_else(|| DayEnd::at(&view, Seq(1)))
    }

    fn at(view: &DayView, command: Seq) -> Option<DayEnd> {
        let log = view.log(LogIndex::Command);
        let mut reader = log.reader().ok()?;
        reader.seek_seq(command.max(Seq(1))).ok().filter(|is_there| *is_there)?;
        let record = reader.next().ok()??;
        Some(DayEnd {
            log_id: log.options().log_id,
            command: record.seq.0,
            position: record.position,
            checksum: checksum(&record),
            has_ended: false,
        })
    }

    /// True if the day in `dir` has this very command. Cost: reads a segment.
    pub fn is_in(&self, storage: &Arc<dyn Storage>, dir: &Path) -> bool {
        let view = DayView::open_in(storage.clone(), dir).ok();
        view.and_then(|view| DayEnd::at(&view, Seq(self.command)))
            == Some(DayEnd { has_ended: false, ..*self })
    }
}

/// What a new copy of a day must be compared with.
pub(super) struct Demands {
    /// The end of the copy that it replaces.
    pub before: Option<DayEnd>,
    /// For each log, the first segment that differs from that copy.
    pub first_changed: [Option<u64>; 2],
    /// For each log, the last record that the venue had on its disk when the backup began.
    pub archived: [Seq; 2],
}

/// Checks the copy of `day`, and returns its end. Cost: reads the segments that have changed, the last two, and all of a day that
/// has just ended.
pub(super) fn check(
    storage: &Arc<dyn Storage>,
    day: &FoundDay,
    demands: &Demands,
) -> anyhow::Result<DayEnd> {
    let view = DayView::open_in(storage.clone(), &day.dir)?;
    let commands = view.log(LogIndex::Command);
    read_genesis(&mut commands.reader()?)?;
    check_notes(&**storage, day, commands.options().log_id)?;
    let seal = Seal::read(&**storage, &day.dir)?.map(|seal| seal.statement);
    ensure!(seal.as_ref().is_none_or(|seal| seal.day == day.date), "its seal is of another day");
    let last_seal = seal.filter(|seal| seal.state != SealState::Open);
    if let Some(seal) = &last_seal {
        let voids = Voids::load(&**storage, &day.dir, commands.options().log_id)?;
        ensure!(seal.voids == voids.commands(), "its void commands are not those of its seal");
    }

    let has_ended = day.ended.is_some();
    let checked = demands.before.filter(|before| before.has_ended || !has_ended);
    let mut last_command = Seq(0);
    for log in LogIndex::ALL {
        let segment_bytes = view.log(log).options().segment_bytes;
        let confirmed = view.log(log).confirmed();
        let end = match checked {
            None => 0,
            Some(before) if log == LogIndex::Command => before.position,
            Some(_) => confirmed,
        };
        let first =
            demands.first_changed[log as usize].unwrap_or(u64::MAX).min(end / segment_bytes);
        // The segment before shows whether the numbers continue.
        let first = first.saturating_sub(1);
        let sealed = last_seal.as_ref().filter(|_| log == LogIndex::Command && first == 0);
        let mut hasher = sealed.map(|seal| Hasher::behind(Progress::none(seal.progress.format)));
        let (mut reader, mut last) = (view.log(log).reader()?, Seq(0));
        reader.seek(first * segment_bytes);
        while let Some(record) = reader.next()? {
            hasher.iter_mut().for_each(|hasher| hasher.add(&record));
            last = record.seq;
        }
        let least = demands.archived[log as usize].max(view.last(log)?);
        ensure!(
            last >= least,
            "its {} log can be read up to record {}, and must have {}",
            log.name(),
            grouped(last.0),
            grouped(least.0)
        );
        // A reader takes this for a copy that was made too early, but a start refuses it.
        ensure!(
            reader.position() >= confirmed,
            "its {0} log ends before the position in {0}.confirmed",
            log.name()
        );
        let found = hasher.map(|hasher| hasher.progress());
        ensure!(found == sealed.map(|seal| seal.progress), "its commands do not match its seal");
        if log == LogIndex::Command {
            last_command = last;
        }
    }
    if let Some(before) = demands.before {
        let number = grouped(before.command);
        ensure!(before.is_in(storage, &day.dir), "it lacks command {number} of the backup");
    }
    let end = DayEnd::at(&view, last_command).context("its last command cannot be read")?;
    Ok(DayEnd { has_ended, ..end })
}
