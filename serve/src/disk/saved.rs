//! State of a service and its place in the exchange's log, kept between two runs: after a restart late in the day, the
//! service reads what came since, not the whole day.
//!
//! A file for each service, in the private data. Whoever finds none that fits reads the day from its start, so a file may
//! always be missing, old or damaged. The thread that follows the log turns the state into bytes; another one writes them.
//! A state is a line of text with version, checksum and place, then a value in postcard's format. Must not know what a
//! state means.

use crate::common::whole_file::{Draft, Readers, Survives};
use crate::disk::database::{DatabaseError, check_room, private_directory};
use rialto_store::Bookmark;
use serde::{Deserialize, Serialize};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::thread::JoinHandle;

/// Events between two saved states. Reading as many takes some 10 s.
pub const SAVE_EVENTS: u64 = 10_000_000;
/// Written and synced in pieces, as a state may have hundreds of MB: the exchange's archive may lie on the same disk, and
/// its own fdatasync must not wait for a large one.
const PIECE_BYTES: usize = 1 << 20;
/// Begins each file.
const MAGIC: &str = "rialto-serve state";
/// Version of all states; a file of another version is not used. Raise it when the layout or the meaning of a state
/// changes.
const VERSION: &str = "19";

/// A state as bytes.
pub fn encode(state: &impl Serialize) -> Vec<u8> {
    postcard::to_vec(state).expect("the length of every list in a state is known")
}

/// The state that [`encode`] made; `None` when bytes are missing, left over or invalid. Memory is allocated for the values
/// that are there, not for the length that a list claims.
pub fn decode<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Option<T> {
    postcard::from_bytes_exact(bytes).ok()
}

/// A state that was found.
#[derive(Debug)]
pub struct Found {
    /// Behind which event it is.
    pub mark: Bookmark,
    /// What the service gave to [`Saver::save`].
    pub state: Vec<u8>,
}

/// Writes and reads the state of one service.
#[derive(Debug)]
pub struct Saver {
    /// The services' data directory.
    data: PathBuf,
    service: &'static str,
    /// The newest event of the newest state, or the one before the first that was read.
    saved: u64,
    writing: Option<JoinHandle<()>>,
}

impl Saver {
    /// For the service of this name, in the services' data directory.
    pub fn new(data: &Path, service: &'static str) -> Saver {
        Saver { data: data.into(), service, saved: 0, writing: None }
    }

    /// The state that was saved last, if this program understands it. Its day may be over, or gone.
    pub fn find(&self) -> Option<Found> {
        let (found, path) = (self.find_version(VERSION), self.path());
        if found.is_none() && path.exists() {
            tracing::info!(
                "{}: of another release, or damaged; the day is read from its start",
                path.display()
            );
        }
        found
    }

    /// The state that was saved last, if it is undamaged and of this `version`.
    pub fn find_version(&self, version: &str) -> Option<Found> {
        let mut state = std::fs::read(self.path()).ok()?;
        let end = state.iter().position(|byte| *byte == b'\n')?;
        let first = String::from_utf8(state.drain(..=end).collect()).ok()?;
        let (_sum, mark) = first.strip_prefix(&format!("{MAGIC} {version} "))?.split_once(' ')?;
        let mark = mark.parse().ok()?;
        (head(version, &mark, &state) == first).then_some(Found { mark, state })
    }

    /// Tells that the state is that behind event `seq` of a day, after a start or at the beginning of a day.
    pub fn begin(&mut self, seq: u64) {
        self.saved = seq;
    }

    /// True when the state behind event `seq` should be saved now.
    pub fn is_due(&self, seq: u64) -> bool {
        seq >= self.saved + SAVE_EVENTS && self.writing.as_ref().is_none_or(JoinHandle::is_finished)
    }

    /// True when the state behind event `seq` has more than the one that was saved last, or found.
    pub fn is_newer(&self, seq: u64) -> bool {
        seq > self.saved
    }

    /// Writes a state in the background; a crash leaves the one before.
    pub fn save(&mut self, mark: &Bookmark, state: Vec<u8>) {
        self.finish();
        self.saved = mark.seq.0;
        if let Err(error) = private_directory(&self.data) {
            return complain(self.service, &error);
        }
        let (path, head, service) = (self.path(), head(VERSION, mark, &state), self.service);
        let write = move || {
            if let Err(error) = write(&path, &head, &state) {
                complain(service, &error);
            }
        };
        match std::thread::Builder::new().name("save".into()).spawn(write) {
            Ok(writing) => self.writing = Some(writing),
            Err(error) => complain(service, &error),
        }
    }

    /// Waits until the last state is on disk.
    pub fn finish(&mut self) {
        if let Some(writing) = self.writing.take() {
            // Its panic was told.
            let _ = writing.join();
        }
    }

    fn path(&self) -> PathBuf {
        self.data.join(format!("private/{}.state", self.service))
    }
}

impl Drop for Saver {
    fn drop(&mut self) {
        self.finish();
    }
}

fn complain(service: &str, error: &dyn std::fmt::Display) {
    tracing::warn!("the state of {service} was not saved, so its next start takes longer: {error}");
}

/// The file's first line. Its checksum is that of the place and the state.
fn head(version: &str, mark: &Bookmark, state: &[u8]) -> String {
    let sum = crc32c::crc32c_append(crc32c::crc32c(mark.to_string().as_bytes()), state);
    format!("{MAGIC} {version} {sum:08x} {mark}\n")
}

/// The name is not synced: whatever a power cut leaves there, a damaged file has the wrong checksum.
fn write(path: &Path, head: &str, state: &[u8]) -> Result<(), DatabaseError> {
    let fault = |error| DatabaseError::Files { path: path.into(), error };
    let (draft, mut file) = Draft::create(path, Readers::Owner).map_err(fault)?;
    file.write_all(head.as_bytes()).map_err(fault)?;
    for piece in state.chunks(PIECE_BYTES) {
        // Other services may write at the same time.
        check_room(draft.path())?;
        file.write_all(piece).and_then(|()| file.sync_data()).map_err(fault)?;
    }
    draft.publish(&file, Survives::Kill).map_err(fault)
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use rialto_base::types::Seq;

    /// Fails when the state of a fixed day has other bytes than it had when [`VERSION`] was set.
    pub(crate) fn assert_layout(service: &str, state: &[u8]) {
        let known = [
            ("19", "records", 0x2d619748),
            ("19", "books", 0x37096d7b),
            ("19", "feeds", 0x3828202a),
        ];
        let sum = crc32c::crc32c(state);
        assert!(
            known.contains(&(VERSION, service, sum)),
            "the state of {service} has the checksum {sum:#x}. If its layout or meaning has changed, raise \
             saved::VERSION. Keep the version only if the test's day has changed (rialto.toml, rules of matching)"
        );
    }

    fn mark(seq: u64) -> Bookmark {
        Bookmark { day: "2026-03-06".into(), log_id: 0xC0FFEE, seq: Seq(seq) }
    }

    #[test]
    fn the_newest_whole_state_is_found() {
        let dir = tempfile::tempdir().unwrap();
        let new = || Saver::new(dir.path(), "books");
        let mut saver = new();
        assert!(saver.find().is_none());
        assert!(!saver.is_due(SAVE_EVENTS - 1) && saver.is_due(SAVE_EVENTS));
        saver.save(&mark(7), vec![1, 2, b'\n']);
        assert!(!saver.is_due(SAVE_EVENTS));
        saver.save(&mark(SAVE_EVENTS), vec![3, b'\n', 4]);
        drop(saver);
        let found = new().find().unwrap();
        assert_eq!((found.mark, found.state), (mark(SAVE_EVENTS), vec![3, b'\n', 4]));
        assert!(new().find_version("1").is_none());

        let path = dir.path().join("private/books.state");
        let whole = std::fs::read(&path).unwrap();
        for place in 0..whole.len() {
            let mut bytes = whole.clone();
            bytes[place] ^= 4;
            std::fs::write(&path, bytes).unwrap();
            assert!(new().find().is_none(), "byte {place} was changed");
            std::fs::write(&path, &whole[..place]).unwrap();
            assert!(new().find().is_none(), "cut at {place}");
        }
    }

    #[test]
    fn a_list_gets_no_memory_for_the_length_that_it_claims() {
        let claim = encode(&(u64::MAX >> 8, [7u8; 20]));
        assert_eq!(decode::<Vec<[u64; 4]>>(&claim), None);
    }
}
