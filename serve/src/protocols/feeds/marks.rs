//! What each feed has sent, in a file that outlives the process.
//!
//! One line of fixed length for each feed: its session and the number of the last message that was sent. A line is
//! written after its messages were handed to the host, so it never says too much. It is not synced: after a power cut
//! the exchange's sessions are looked at anew, and what is missing on the lines comes by repair. A file that cannot be
//! written is tried again every second; until then it says too little, and a restart repeats more messages.

use crate::disk::home;
use rialto_base::types::{Nanos, SessionName};
use rialto_control::config::FeedLevel;
use std::fs::{File, OpenOptions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// Session, blank, 20 digits, line feed.
const LINE_BYTES: usize = 32;
/// How long it waits after an error.
const AFTER_ERROR_NS: u64 = 1_000_000_000;

/// The file. Without one, nothing is known after a restart.
pub struct Marks {
    directory: PathBuf,
    path: PathBuf,
    file: Option<File>,
    /// What is in it for sure.
    written: [Option<(SessionName, u64)>; FeedLevel::ALL.len()],
    /// What the last error was, and when it is tried again.
    fault: Option<(String, Nanos)>,
}

impl Marks {
    /// The file `feeds` in the services' directory; made where it is missing.
    pub fn new(directory: &Path) -> Marks {
        let (directory, path) = (directory.to_path_buf(), directory.join("feeds"));
        let mut marks = Marks { directory, path, file: None, written: [None; 3], fault: None };
        if let Err(error) = marks.open() {
            marks.complain(&error, Nanos(0));
        }
        marks
    }

    fn open(&mut self) -> io::Result<&File> {
        if self.file.is_none() {
            home::check(&self.directory).map_err(io::Error::other)?;
            let mut options = OpenOptions::new();
            let options = options.read(true).write(true).create(true).truncate(false);
            // It may be another one.
            (self.file, self.written) = (Some(options.open(&self.path)?), [None; 3]);
        }
        self.file.as_ref().ok_or_else(|| ErrorKind::NotFound.into())
    }

    /// Last message of `session` that was sent; `None` where the file does not say it.
    pub fn read(&self, level: FeedLevel, session: SessionName) -> Option<u64> {
        let mut line = [0; LINE_BYTES];
        self.file.as_ref()?.read_exact_at(&mut line, place(level)).ok()?;
        let number = line.strip_prefix(&session.0)?.strip_prefix(b" ")?.strip_suffix(b"\n")?;
        std::str::from_utf8(number).ok()?.parse().ok()
    }

    /// Notes that messages up to `sent` were sent. One system call where that is news. Tells errors in the log.
    pub fn write(&mut self, level: FeedLevel, session: SessionName, sent: u64, now: Nanos) {
        let is_known = self.written[level as usize] == Some((session, sent));
        if is_known || self.fault.as_ref().is_some_and(|(_, until)| now < *until) {
            return;
        }
        match self.write_line(level, session, sent) {
            Ok(()) => {
                self.written[level as usize] = Some((session, sent));
                if self.fault.take().is_some() {
                    tracing::info!("{}: it is written again", self.path.display());
                }
            }
            Err(error) => self.complain(&error, now),
        }
    }

    fn write_line(&mut self, level: FeedLevel, session: SessionName, sent: u64) -> io::Result<()> {
        let mut line = [b' '; LINE_BYTES];
        line[..10].copy_from_slice(&session.0);
        line[11..31].copy_from_slice(format!("{sent:020}").as_bytes());
        line[31] = b'\n';
        self.open()?.write_all_at(&line, place(level))
    }

    fn complain(&mut self, error: &io::Error, now: Nanos) {
        let text = error.to_string();
        if self.fault.as_ref().is_none_or(|(told, _)| *told != text) {
            tracing::warn!(
                "{}: {text}; trying again. What the feeds have sent is not noted: after a restart they may repeat \
                 more messages, or leave some to repair",
                self.path.display()
            );
        }
        self.file = None;
        self.fault = Some((text, now.plus(AFTER_ERROR_NS)));
    }
}

fn place(level: FeedLevel) -> u64 {
    level as u64 * LINE_BYTES as u64
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::types::Alpha;

    const TODAY: SessionName = Alpha(*b"RIALT2A007");

    #[test]
    fn the_next_run_knows_what_was_sent() {
        let dir = tempfile::tempdir().unwrap();
        let tomorrow = Alpha(*b"RIALT2A008");
        let mut marks = Marks::new(dir.path());
        assert_eq!(marks.read(FeedLevel::Two, TODAY), None);
        for (level, sent) in
            [(FeedLevel::Two, 12), (FeedLevel::Two, u64::MAX), (FeedLevel::Candles, 3)]
        {
            marks.write(level, TODAY, sent, Nanos(0));
        }
        drop(marks);
        let marks = Marks::new(dir.path());
        assert_eq!(marks.read(FeedLevel::Two, TODAY), Some(u64::MAX));
        assert_eq!(marks.read(FeedLevel::Two, tomorrow), None);
        assert_eq!(marks.read(FeedLevel::One, TODAY), None);
        assert_eq!(marks.read(FeedLevel::Candles, TODAY), Some(3));
    }

    #[test]
    fn a_file_that_cannot_be_written_is_tried_again() {
        let dir = tempfile::tempdir().unwrap();
        let own = dir.path().join("serve");
        // Its disk comes later.
        let mut marks = Marks::new(&own);
        let mut write = |now: u64| {
            marks.write(FeedLevel::One, TODAY, 5, Nanos(now));
            marks.read(FeedLevel::One, TODAY)
        };
        assert_eq!(write(AFTER_ERROR_NS), None);
        std::fs::create_dir(&own).unwrap();
        assert_eq!(write(2 * AFTER_ERROR_NS - 1), None, "it waits");
        assert_eq!(write(2 * AFTER_ERROR_NS), Some(5));
    }
}
