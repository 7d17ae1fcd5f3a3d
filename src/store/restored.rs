//! A day that was copied while it grew, made ready for a start.
//!
//! Group marks stand behind a segment's records, and so were copied later than these. A start would take the records that they
//! name for lost. Whoever calls this must have other proof that the files are whole, such as a backup's checksums.

use super::segment::list;
use super::target::clear_marks;
use super::{DayView, Form, LogIndex, OpenMode, PlainFile, StoreError, file_name};
use std::path::Path;

/// Zeroes the group marks of the day in `dir`, durably.
pub fn clear_group_marks(dir: &Path) -> Result<(), StoreError> {
    let view = DayView::open(dir)?;
    for log in LogIndex::ALL {
        let options = view.log(log).options();
        let storage = &*options.storage;
        let clear = |path: &Path| match PlainFile::open(storage, path)?.form() {
            // A segment is packed only when it is complete.
            Form::Packed => Ok(()),
            Form::Plain => clear_marks(&*storage.open(path, OpenMode::Write)?, options),
        };
        for index in list(storage, dir, log)? {
            let path = dir.join(file_name(log, index));
            clear(&path).map_err(|error| StoreError::io("write", &path, error))?;
        }
    }
    Ok(())
}
