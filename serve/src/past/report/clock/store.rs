//! The samples of the clock on the disk: `private/clock/DATE`, a file for each date of UTC.
//!
//! Each second has a fixed place of 8 bytes. So a restart needs no recovery, and a second without a sample is a hole. Files
//! are not synced: what a power failure loses is missing, as is a place whose check fails.

use super::Sample;
use crate::disk::database::{check_room, private_directory};
use rialto_base::types::text::date_text;
use rialto_host::clock_sample::SAMPLE_BYTES;
use std::fs::File;
use std::io::{self, ErrorKind};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// Seconds of a date.
pub const DATE_SECONDS: u64 = 86_400;

/// The file of `date`, in days since 1970. `own`: the services' directory.
pub fn path(own: &Path, date: u64) -> PathBuf {
    own.join("private/clock").join(date_text(date))
}

/// Stores the sample of a `second` since 1970. A clock that was set back shows a second twice: the worst of both stays.
pub fn put(own: &Path, second: u64, sample: Sample) -> io::Result<()> {
    let dir = private_directory(own).map_err(io::Error::other)?.join("clock");
    check_room(own).map_err(io::Error::other)?;
    std::fs::create_dir_all(dir)?;
    let mut options = File::options();
    options.read(true).write(true).create(true).truncate(false).mode(0o600);
    let file = options.open(path(own, second / DATE_SECONDS))?;
    let (at, mut bytes) = (second % DATE_SECONDS * SAMPLE_BYTES as u64, [0; SAMPLE_BYTES]);
    file.read_at(&mut bytes, at)?;
    file.write_all_at(&sample.put_over(&bytes), at)
}

/// The samples of `date` by second; none if it has no file.
pub fn read(own: &Path, date: u64) -> io::Result<Vec<Option<Sample>>> {
    match std::fs::read(path(own, date)) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        bytes => Ok(bytes?.as_chunks().0.iter().map(Sample::decode).collect()),
    }
}
