//! Guard: what becomes of a command that kills the exchange.
//!
//! A panic inside `apply` is noted, with the command's number, in the day's `crash` file before the
//! process stops. Dying twice at the same command, the next start stands halted before it: reports,
//! replay and repair are served, nothing new is taken. Two operators void the command; from then on
//! everything that applies commands applies it as void. Layouts and rules: `guard.md`. Consumes the
//! day's directory; must not know what a command says, nor who asks.

pub mod crash;
mod lines;
pub mod signature;
pub mod void;

pub use crash::Crash;
pub use lines::parse_hex;
pub use void::{Operator, Void, Voids};

use rialto_base::types::Seq;
use rialto_store::Storage;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Deaths at one command after which the next start stands halted before it.
pub const DEATHS_MAX: u32 = 2;

/// Checksum of a command, by which its number is not mistaken after a log lost its tail.
pub fn command_checksum(seq: Seq, kind: u16, payload: &[u8]) -> u32 {
    let mut head = [0; 10];
    head[..8].copy_from_slice(&seq.0.to_le_bytes());
    head[8..].copy_from_slice(&kind.to_le_bytes());
    crc32c::crc32c_append(crc32c::crc32c(&head), payload)
}

/// A day's place: where its crash and void files lie, and which command log they speak of.
#[derive(Clone, Debug)]
pub struct Place {
    /// Files.
    pub storage: Arc<dyn Storage>,
    /// The day's directory.
    pub dir: PathBuf,
    /// Random number of its command log.
    pub log_id: u64,
}

impl Place {
    /// The day's name, as it stands in void files.
    pub fn day(&self) -> String {
        self.dir.file_name().map(|n| n.to_string_lossy().into_owned()).unwrap_or_default()
    }
}

/// What a start knows of the command that killed runs before, and what it does about it.
#[derive(Clone, Debug)]
pub struct Guard {
    place: Option<Place>,
    /// The command that killed the last run; it is in the log, and no run has got past it.
    crash: Option<Crash>,
    voids: Voids,
    halted: bool,
}

impl Guard {
    /// Notes nothing, knows nothing: for engines without a directory.
    pub fn none() -> Guard {
        Guard { place: None, crash: None, voids: Voids::none(), halted: false }
    }

    /// Reads what runs before have left. `checksum_of` tells a command's checksum, `None` when the log
    /// has no such command. `operators` tells who may void a command, and is asked only if one needs it. A command that two
    /// of them have voided is void from here on. One that crashed another release is tried again: this one may have the correction.
    pub fn look(
        place: Place,
        operators: impl FnOnce(Seq) -> io::Result<Vec<Operator>>,
        checksum_of: impl FnOnce(Seq) -> io::Result<Option<u32>>,
    ) -> io::Result<Guard> {
        let mut voids = Voids::load(&*place.storage, &place.dir, place.log_id)?;
        let noted = crash::read_noted(&*place.storage, &place.dir)?;
        let same_release = noted.as_ref().is_some_and(|(_, same_release)| *same_release);
        let mut crash = noted.map(|(crash, _)| crash);
        if let Some(found) = &crash
            && (found.log_id != place.log_id || checksum_of(found.command)? != Some(found.checksum))
        {
            // Of a command that the log lost with the machine's memory.
            crash::remove(&*place.storage, &place.dir)?;
            crash = None;
        }
        let mut halted = false;
        if let Some(crash) = &crash
            && crash.deaths >= DEATHS_MAX
            && !voids.contains(crash.command)
        {
            let signed = void::signed(&place, crash, || operators(crash.command))?;
            if let [first, second, ..] = &signed[..] {
                void::resolve(&place, first, second)?;
                voids.add(crash.command);
            } else if same_release {
                halted = true;
            } else {
                tracing::warn!(
                    "command {} crashed another release of rialto {} times: {}. This release \
                     applies it again",
                    crash.command.0,
                    crash.deaths,
                    crash.why
                );
            }
        }
        if let Some(crash) = &mut crash
            && !same_release
        {
            crash.deaths = 0; // each release has its own count
        }
        Ok(Guard { place: Some(place), crash, voids, halted })
    }

    /// The command that killed the last run and that no run has got past.
    pub fn crash(&self) -> Option<&Crash> {
        self.crash.as_ref()
    }

    /// The command before which this run stands.
    pub fn halted_before(&self) -> Option<Seq> {
        self.crash.as_ref().filter(|_| self.halted).map(|crash| crash.command)
    }

    /// From now on this run does not try the command that killed the last one, however often it did.
    pub fn stand(&mut self) {
        let crash = self.crash.as_ref();
        self.halted = crash.is_some_and(|crash| !self.voids.contains(crash.command));
    }

    /// Commands that are applied as void.
    pub fn voids(&self) -> &Voids {
        &self.voids
    }

    /// `command` killed the exchange: notes it durably. The process is about to stop, so a note that
    /// cannot be written is told and no more.
    pub fn died(&self, command: Seq, checksum: u32, why: &str) {
        let Some(place) = &self.place else { return };
        let before = self.crash.as_ref().filter(|crash| crash.command == command);
        let crash = Crash {
            log_id: place.log_id,
            command,
            checksum,
            deaths: before.map_or(0, |crash| crash.deaths) + 1,
            why: why.into(),
        };
        if let Err(error) = crash::write(&*place.storage, &place.dir, &crash) {
            tracing::error!(
                "command {} crashed the exchange: {why}. This could not be written to the file \
                 `crash`: {error}",
                command.0
            );
        }
    }

    /// Recovery is past the command that killed the last run: it does no more.
    pub fn passed(&mut self) -> io::Result<()> {
        match (&self.place, self.crash.take()) {
            (Some(place), Some(_)) => crash::remove(&*place.storage, &place.dir),
            _ => Ok(()),
        }
    }
}

/// Reads a small file; `None` when there is none.
fn read_if_there(storage: &dyn Storage, path: &Path) -> io::Result<Option<Vec<u8>>> {
    match storage.read(path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_store::files;

    #[test]
    fn a_run_that_is_to_stand_does_not_try_the_command_again() {
        let home = tempfile::tempdir().unwrap();
        let place = Place { storage: files(), dir: home.path().into(), log_id: 7 };
        let (command, why) = (Seq(5), String::new());
        let noted = Crash { log_id: 7, command, checksum: 1, deaths: 1, why };
        crash::write(&*place.storage, &place.dir, &noted).unwrap();
        let mut guard = Guard::look(place, |_| Ok(Vec::new()), |_| Ok(Some(1))).unwrap();
        assert_eq!(guard.halted_before(), None);
        guard.stand();
        assert_eq!(guard.halted_before(), Some(command));
    }
}
