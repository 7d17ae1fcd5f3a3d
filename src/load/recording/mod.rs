//! A feed that was recorded: a stored day, an ITCH 5.0 file, or a capture of MoldUDP64 in pcap or pcapng.
//!
//! Consumes a path; produces each message once and in order, as calls of a [`FeedListener`]. So whatever follows a live feed can
//! follow a recording. Files may be gzipped. They are streamed, and an error names its offset. Must not know what a message says.

mod capture;
mod day;
mod itch;
#[cfg(test)]
pub(crate) mod tests;
mod write;

pub use write::{CaptureWriter, write_message};

use capture::Capture;
use day::StoredFeed;
use itch::ItchFile;
use rialto_base::types::SessionName;
use rialto_client::subscriber::{FeedCounters, FeedListener};
use rialto_control::csv_table::{self, FlowFileError, Source};
use rialto_replay::replay::ReplayError;
use std::io::BufRead;
use std::path::Path;

/// Why a recording cannot be read.
#[derive(thiserror::Error, Debug)]
pub enum RecordingError {
    /// The host does not give the file, or a line of a table is wrong.
    #[error(transparent)]
    File(#[from] FlowFileError),
    /// The file is damaged or cut.
    #[error("{file}, offset {offset}: {what}")]
    Damaged {
        /// As the caller named it.
        file: String,
        /// Where the message or the packet begins. In a gzipped file, it counts unpacked bytes.
        offset: u64,
        /// What is wrong.
        what: String,
    },
    /// The file is whole, but it is not what the caller needs.
    #[error("{file} {what}")]
    Unfit {
        /// As the caller named it.
        file: String,
        /// The rest of the sentence.
        what: String,
    },
    /// A stored day cannot be read.
    #[error("{dir} cannot be read as a day's directory, such as data/2026-01-31: {cause}")]
    Day {
        /// As the caller named it.
        dir: String,
        /// Why.
        cause: Box<ReplayError>,
    },
}

impl RecordingError {
    /// The error of the day in `dir`.
    pub fn of_day(dir: &Path, cause: impl Into<ReplayError>) -> RecordingError {
        RecordingError::Day { dir: dir.display().to_string(), cause: Box::new(cause.into()) }
    }

    /// The file at `path` is not what the caller needs: `what` is the rest of a sentence that begins with its name.
    pub fn unfit(path: &Path, what: impl Into<String>) -> RecordingError {
        RecordingError::Unfit { file: path.display().to_string(), what: what.into() }
    }
}

/// What a path holds, by its content.
pub(crate) enum Found {
    Feed(Recording),
    /// Anything else.
    Text(Source),
}

enum Reader {
    Day(StoredFeed),
    Itch(ItchFile),
    Capture(Box<Capture>),
}

/// See the module's head.
pub struct Recording {
    reader: Reader,
}

impl Recording {
    /// Opens a day's directory or a file. Of a capture with several feeds it follows `session`, or else the first one.
    pub fn open(path: &Path, session: Option<SessionName>) -> Result<Recording, RecordingError> {
        match Recording::find(path, session)? {
            Found::Feed(recording) => Ok(recording),
            Found::Text(_) => Err(RecordingError::unfit(
                path,
                "is neither an ITCH 5.0 file nor a pcap. Such a file may be plain or packed with gzip",
            )),
        }
    }

    pub(crate) fn find(path: &Path, session: Option<SessionName>) -> Result<Found, RecordingError> {
        if path.is_dir() {
            return Ok(Found::Feed(Recording { reader: Reader::Day(StoredFeed::open(path)?) }));
        }
        let (mut source, file) = (csv_table::open(path)?, path.display().to_string());
        let start = match source.fill_buf() {
            Ok(start) => start,
            Err(cause) => return Err(FlowFileError::Read { file, cause }.into()),
        };
        let reader = if capture::begins(start) {
            Reader::Capture(Box::new(Capture::open(source, file, session)?))
        } else if itch::begins(start) {
            Reader::Itch(ItchFile::new(source, file))
        } else {
            return Ok(Found::Text(source));
        };
        Ok(Found::Feed(Recording { reader }))
    }

    /// Reads one message, packet or event, and tells `listener` what follows from it. False at the end.
    ///
    /// An ITCH file has no session, and its messages count from 1. Only a capture loses messages, and knows where a packet ends.
    #[inline]
    pub fn read(&mut self, listener: &mut impl FeedListener) -> Result<bool, RecordingError> {
        match &mut self.reader {
            Reader::Day(day) => day.read(listener),
            Reader::Itch(file) => file.read(listener),
            Reader::Capture(capture) => capture.read(listener),
        }
    }

    /// An error about what was read last.
    pub fn fault(&self, what: String) -> RecordingError {
        match &self.reader {
            Reader::Day(day) => day.fault(what),
            Reader::Itch(file) => file.fault(what),
            Reader::Capture(capture) => capture.fault(what),
        }
    }

    /// What the packets of a capture were so far. `foreign` counts those of other feeds.
    pub fn counters(&self) -> Option<FeedCounters> {
        match &self.reader {
            Reader::Capture(capture) => Some(capture.counters()),
            Reader::Day(_) | Reader::Itch(_) => None,
        }
    }
}

/// True for the system event with which a day's messages end.
fn is_last(message: &[u8]) -> bool {
    matches!(message, [b'S', .., b'C'])
}
