//! Days that are over: which a data directory has, and the note that says so.
//!
//! Consumes the data directory; produces the days in it that were begun, and writes a day's file
//! `ended` once its archive has everything. Without the note a day is opened again, and then tells by
//! its log whether it is over: the note only saves that. Must not know what a record means.

use super::day::is_day;
use super::hot;
use super::segment::list;
use super::storage::Storage;
use super::{Control, Day, LogIndex, StoreError, data_dir};
use std::io;
use std::path::{Path, PathBuf};

/// A day's directory.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FoundDay {
    /// Its name: YYYY-MM-DD, with the letter of its incarnation behind it when that is not A.
    pub date: String,
    /// Where it is.
    pub dir: PathBuf,
    /// What [`Day::note_ended`] left.
    pub ended: Option<u64>,
}

/// The newest day that was begun (a record was written), and the newest one that is over.
pub fn newest_days(
    storage: &dyn Storage,
    data: &Path,
) -> Result<(Option<FoundDay>, Option<FoundDay>), StoreError> {
    let mut newest = None;
    for date in day_names(storage, data)?.into_iter().rev() {
        let dir = data.join(&date);
        let ended = read_ended(storage, &dir)?;
        if newest.is_none() && (ended.is_some() || is_begun(storage, &dir)?) {
            newest = Some(FoundDay { date: date.clone(), dir: dir.clone(), ended });
        }
        if ended.is_some() {
            return Ok((newest, Some(FoundDay { date, dir, ended })));
        }
    }
    Ok((newest, None))
}

/// All days that were begun, the oldest first. Cost: looks into each day's directory.
pub fn all_days(storage: &dyn Storage, data: &Path) -> Result<Vec<FoundDay>, StoreError> {
    let mut days = Vec::new();
    for date in day_names(storage, data)? {
        days.extend(find_day(storage, &data.join(date))?);
    }
    Ok(days)
}

/// Names of the days' directories in `data`, the oldest first, also of days that were never begun; none where there is no
/// such directory.
pub fn day_names(storage: &dyn Storage, data: &Path) -> Result<Vec<String>, StoreError> {
    let entries = match storage.list(data) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(StoreError::io("list", data, error)),
    };
    let mut dates: Vec<String> =
        entries.into_iter().filter_map(|name| name.into_string().ok()).collect();
    dates.retain(|date| is_day(date));
    dates.sort();
    Ok(dates)
}

/// The first day that was begun behind the name `after`; that of this very name too when `with`. `None` for
/// `after` = of all.
pub(super) fn first_day(
    storage: &dyn Storage,
    data: &Path,
    after: Option<&str>,
    with: bool,
) -> Result<Option<FoundDay>, StoreError> {
    let wanted = |date: &String| after.is_none_or(|after| &**date > after || with && date == after);
    for date in day_names(storage, data)?.into_iter().filter(wanted) {
        if let Some(day) = find_day(storage, &data.join(date))? {
            return Ok(Some(day));
        }
    }
    Ok(None)
}

/// The day in `dir`; `None` if it was never begun. Err: its file `ended` is damaged, or its log cannot be read.
pub fn find_day(storage: &dyn Storage, dir: &Path) -> Result<Option<FoundDay>, StoreError> {
    let ended = read_ended(storage, dir)?;
    if ended.is_none() && !is_begun(storage, dir)? {
        return Ok(None);
    }
    let date = dir.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
    Ok(Some(FoundDay { date, dir: dir.to_path_buf(), ended }))
}

/// True when a command was ever written: the archive has a segment, or the hot tier's marks say so. A
/// start that was refused, or died early, leaves a directory without.
fn is_begun(storage: &dyn Storage, dir: &Path) -> Result<bool, StoreError> {
    let log = LogIndex::Command;
    if !list(storage, dir, log)?.is_empty() {
        return Ok(true);
    }
    let Some(hot) = hot::read_note(storage, dir)? else { return Ok(false) };
    let Some(page) = Control::open(storage, &hot, false)? else { return Ok(false) };
    let dir = storage.canonicalize(dir).map_err(|e| StoreError::io("find", dir, e))?;
    Ok(page.owner() == dir && page.written(log).seq.0 > 0)
}

impl Day {
    /// Notes that the day is over and its archive has everything: after [`Day::seal`] said so.
    /// `state_hash`: the exchange's, last of all. On return it is on disk.
    pub fn note_ended(&self, state_hash: u64) -> Result<(), StoreError> {
        Day::note_ended_in(self.storage(), self.dir(), state_hash)
    }

    /// The same for the day in `dir`, which nobody has open.
    pub fn note_ended_in(
        storage: &dyn Storage,
        dir: &Path,
        state_hash: u64,
    ) -> Result<(), StoreError> {
        // Half of a shadow's last snapshot, say: no start will look here again. What stays only takes room.
        let _ = hot::remove_drafts(storage, dir);
        let path = dir.join(data_dir::ENDED);
        storage
            .write_durably(&path, format!("{state_hash:016x}\n").as_bytes())
            .map_err(|e| StoreError::io("write", &path, e))
    }
}

fn read_ended(storage: &dyn Storage, dir: &Path) -> Result<Option<u64>, StoreError> {
    let path = dir.join(data_dir::ENDED);
    let bytes = match storage.read(&path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(StoreError::io("read", &path, error)),
    };
    match std::str::from_utf8(&bytes).map(|text| u64::from_str_radix(text.trim(), 16)) {
        Ok(Ok(hash)) => Ok(Some(hash)),
        _ => Err(StoreError::NotALog { path, why: "it must contain a state hash".into() }),
    }
}
