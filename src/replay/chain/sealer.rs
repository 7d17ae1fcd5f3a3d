//! The sealer: hashes the commands of the open day as they are committed, and signs the result.
//!
//! Consumes the command log; produces the day's seal: an open one now and then, and the last one before the day is
//! noted as ended. A start continues after the stored seal. So the last seal is about the commands as they were made,
//! and a log that was changed while the venue was down does not match it. Nobody waits for the sealer.

use super::{Hasher, Key, PUBLIC_KEYS_FILE, Progress, SEAL_FILE, Seal, SealState, Statement};
use crate::guard::Voids;
use rialto_base::agent::Agent;
use rialto_base::limits::Limit;
use rialto_base::planted::{self, Bug};
use rialto_base::types::{Nanos, Seq, hex};
use rialto_exchange::command::kind;
use rialto_exchange::genesis::{Link, SealFormat};
use rialto_store::{Control, Day, Log, LogIndex, Reader, StoreError};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

type Unreadable = Box<dyn std::error::Error>;

/// See the module's head. It keeps the day's directory locked.
pub struct Sealer {
    key: Key,
    dir: PathBuf,
    log: Log,
    control: Arc<Control>,
    /// With the progress of the stored seal.
    statement: Statement,
    /// The commands so far, and a reader after them. It is opened at the first use: that reads a segment, which a start must
    /// not wait for.
    hashing: Option<(Hasher, Reader)>,
    is_unreadable: bool,
    /// When the next open seal is due.
    due: Option<Nanos>,
    /// The next open seal. It waits for the archive, so that no loss of memory leaves a seal ahead of its log.
    waiting: Option<Progress>,
}

impl Sealer {
    /// Continues after the stored seal of `day`, whose logs are recovered. `link` and `format` are those of its Genesis. `has_ended`:
    /// its log has the end of the day. `None`: the day must not be sealed, and the reason is logged. Err: the
    /// disk does not give the stored seal, which may be good and must stay.
    pub fn open(
        day: &Day,
        key: Key,
        (link, format): (Option<Link>, SealFormat),
        voids: &Voids,
        has_ended: bool,
    ) -> Result<Option<Sealer>, StoreError> {
        let name = day.dir().file_name().unwrap_or_default().to_string_lossy().into_owned();
        let found = day.control().written(LogIndex::Command).seq.0;
        let statement = Statement {
            day: name.clone(),
            state: SealState::Open,
            progress: Progress::none(format),
            voids: voids.commands().to_vec(),
            previous: link.unwrap_or(Link::NONE),
        };
        let mut sealer = Sealer {
            key,
            dir: day.dir().into(),
            log: day.log(LogIndex::Command).clone(),
            control: day.control().clone(),
            statement,
            hashing: None,
            is_unreadable: false,
            due: None,
            waiting: None,
        };
        let stored = match Seal::read(day.storage(), day.dir()) {
            Ok(Some(seal)) if sealer.must_stay(&seal, has_ended) => return Ok(None),
            Ok(seal) => sealer.fitting(seal, found),
            Err(error @ StoreError::Io { .. }) => return Err(error),
            Err(error) => Err(error.to_string()),
        };
        match stored {
            Ok(seal) => sealer.resume(&seal, found, has_ended),
            // A day with a link has had a seal since its first start.
            Err(why) if has_ended && link.is_some() => {
                tracing::error!(
                    "day {name} has ended, but {why}. Its commands may have been changed, so it \
                     is not sealed: `rialto days verify` will report this day"
                );
                return Ok(None);
            }
            Err(why) => {
                if !sealer.has_only_genesis() {
                    tracing::warn!(
                        "day {name}: {why}. The audit chain takes its first {found} commands as \
                         they are stored now"
                    );
                }
                sealer.write_open(Progress::none(format));
            }
        }
        Ok(Some(sealer))
    }

    /// True for a last seal, and for one whose key this venue does not know. Whoever can write the day can also write
    /// the list of keys, so a day that has ended must have the present key.
    fn must_stay(&self, seal: &Seal, has_ended: bool) -> bool {
        let list = || self.log.options().storage.read(&self.dir.with_file_name(PUBLIC_KEYS_FILE));
        let is_listed = |list: Vec<u8>| String::from_utf8_lossy(&list).contains(&hex(&seal.key));
        let is_known = seal.key == self.key.public() || !has_ended && list().is_ok_and(is_listed);
        if !is_known {
            tracing::error!(
                "day {} has a seal of another key, {}. The venue does not sign this day: `rialto days \
                 verify` will report it",
                self.statement.day,
                hex(&seal.key)
            );
        }
        !is_known || seal.statement.state != SealState::Open
    }

    /// The stored seal, if it can be about this log of `found` commands; else what is wrong.
    fn fitting(&self, seal: Option<Seal>, found: u64) -> Result<Seal, String> {
        let seal = seal.ok_or(format!("it has no file {SEAL_FILE}"))?;
        let Statement { day, previous, progress, .. } = &seal.statement;
        let own = &self.statement;
        if (day, previous, progress.format) != (&own.day, &own.previous, own.progress.format) {
            return Err(format!("its file {SEAL_FILE} belongs to another day"));
        }
        if progress.commands > found {
            return Err(format!("{} commands were sealed, and it has {found}", progress.commands));
        }
        Ok(seal)
    }

    /// Takes the hash of `seal`, and reports everything that the last seal will cover and this one does not.
    fn resume(&mut self, seal: &Seal, found: u64, has_ended: bool) {
        let Statement { day, progress, voids, .. } = &seal.statement;
        self.statement.progress = *progress;
        if seal.key != self.key.public() {
            let (old, new) = (hex(&seal.key), hex(&self.key.public()));
            tracing::warn!("day {day} was sealed with key {old} so far, and continues with {new}");
        }
        if *voids != self.statement.voids {
            tracing::warn!("day {day} has other void commands than at its last start");
        }
        if has_ended && progress.commands < found {
            tracing::warn!(
                "day {day} has ended, but the venue stopped before it had sealed commands {} to \
                 {found}. The audit chain takes these as they are stored now",
                progress.commands + 1
            );
        }
    }

    fn has_only_genesis(&self) -> bool {
        let Ok(mut reader) = self.log.reader() else { return false };
        loop {
            match reader.next() {
                Ok(Some(record)) if record.kind == kind::GENESIS => {}
                other => return matches!(other, Ok(None)),
            }
        }
    }

    /// The hash over the commands so far.
    fn progress(&self) -> Progress {
        self.hashing.as_ref().map_or(self.statement.progress, |(hasher, _)| hasher.progress())
    }

    /// A hasher that has the commands of the stored seal; `None` while `reader` lacks some. Those of an incomplete piece are
    /// hashed again, and must give the stored hash.
    fn take_up(&self, mut reader: Reader) -> Result<Option<(Hasher, Reader)>, Unreadable> {
        let stored = self.statement.progress;
        let mut hasher = Hasher::behind(stored);
        if !reader.seek_seq(Seq(hasher.commands() + 1))? {
            return Ok(None);
        }
        while hasher.commands() < stored.commands {
            let Some(record) = reader.next()? else { return Ok(None) };
            hasher.add(&record);
        }
        if hasher.progress() != stored {
            return Err("a command was changed after it was sealed".into());
        }
        if planted::is(Bug::SealPieceCutShort) {
            hasher = Hasher::behind(Progress { whole: stored.hash, ..stored });
            reader.seek_seq(Seq(hasher.commands() + 1))?;
        }
        Ok(Some((hasher, reader)))
    }

    /// Hashes up to `most` commands, and returns how many.
    fn hash(&mut self, most: u64) -> Result<u64, Unreadable> {
        if self.hashing.is_none() {
            self.hashing = self.take_up(self.log.reader()?)?;
        }
        let Some((hasher, reader)) = &mut self.hashing else { return Ok(0) };
        for done in 0..most {
            let Some(record) = reader.next()? else { return Ok(done) };
            hasher.add(&record);
            if hasher.is_at_end_of_piece() {
                self.log.limits().count(Limit::SealPiece);
            }
            if record.kind == kind::END_OF_DAY {
                self.due = Some(Nanos(0));
            }
        }
        Ok(most)
    }

    /// Hashes as many commands as `limit` allows, and returns how many.
    fn hash_up_to(&mut self, limit: Limit) -> Result<usize, Unreadable> {
        let most = self.log.limits().bound(limit);
        Ok(most.cut(self.hash(most.get() as u64)? as usize))
    }

    /// Hashes the whole log.
    fn hash_rest(&mut self) -> Result<(), Unreadable> {
        self.hash(u64::MAX)?;
        let (hasher, _) = self.hashing.as_ref().ok_or("it is shorter than its seal")?;
        let is_whole = hasher.commands() == self.control.written(LogIndex::Command).seq.0;
        if is_whole { Ok(()) } else { Err("it ends before its last command".into()) }
    }

    fn write(&self, state: SealState, progress: Progress) -> Result<(), StoreError> {
        let storage = &*self.log.options().storage;
        if let Err(error) = self.key.publish(storage, self.dir.parent().unwrap_or(&self.dir)) {
            tracing::warn!(
                "{error}. That list may lack the public key {}",
                hex(&self.key.public())
            );
        }
        let seal = Seal::new(Statement { state, progress, ..self.statement.clone() }, &self.key);
        let path = self.dir.join(SEAL_FILE);
        storage
            .write_durably(&path, seal.text().as_bytes())
            .map_err(|error| StoreError::io("write", &path, error))
    }

    fn write_open(&self, progress: Progress) {
        if let Err(error) = self.write(SealState::Open, progress) {
            tracing::warn!("{error}. Trading continues, and the sealer tries again");
        }
    }

    /// Writes a seal when the day's agents are gone, and all commands are archived and committed, as after [`Day::seal`].
    /// With `SealState::Open` the next start continues. Err: the last seal cannot be written. A log that cannot be read is
    /// reported and gets none, because the next day must begin all the same. Cost: hashes what is left.
    pub fn finish(&mut self, state: SealState) -> Result<(), StoreError> {
        let hashed = if state == SealState::Open {
            self.hash_up_to(Limit::SealAtStop).map(drop)
        } else {
            self.hash_rest()
        };
        match hashed {
            Err(error) => self.report(&error),
            Ok(()) if state == SealState::Open => self.write_open(self.progress()),
            Ok(()) => return self.write(state, self.progress()),
        }
        Ok(())
    }

    fn report(&mut self, error: &Unreadable) {
        self.is_unreadable = true;
        let day = &self.statement.day;
        tracing::error!("day {day} cannot be sealed, as its command log cannot be read: {error}");
    }

    /// Hashes the next commands, and writes an open seal if one is due. Returns the number of commands. May block.
    fn step(&mut self, now: Nanos) -> usize {
        if self.is_unreadable {
            return 0;
        }
        let done =
            self.hash_up_to(Limit::SealBatch).inspect_err(|error| self.report(error)).unwrap_or(0);
        let interval_ns = self.log.limits().get(Limit::SealIntervalMs) as u64 * 1_000_000;
        if self.waiting.is_none() && now >= *self.due.get_or_insert(now.plus(interval_ns)) {
            self.log.limits().count(Limit::SealIntervalMs);
            (self.waiting, self.due) = (Some(self.progress()), None);
        }
        let archived = self.control.archived(LogIndex::Command).seq.0;
        if let Some(progress) = self.waiting.take_if(|progress| progress.commands <= archived) {
            self.write_open(progress);
        }
        done
    }
}

/// A sealer as the agent of a thread of its own. Whoever closes the day takes it back.
#[derive(Clone)]
pub struct SharedSealer {
    sealer: Arc<Mutex<Option<Sealer>>>,
    /// Called once on that thread.
    begin: Option<fn()>,
}

impl SharedSealer {
    /// `begin` is called in the first duty cycle, to lower the thread's priority.
    pub fn new(sealer: Sealer, begin: fn()) -> SharedSealer {
        SharedSealer { sealer: Arc::new(Mutex::new(Some(sealer))), begin: Some(begin) }
    }

    /// The sealer; later duty cycles do nothing.
    pub fn take(self) -> Option<Sealer> {
        self.sealer.lock().unwrap_or_else(PoisonError::into_inner).take()
    }
}

impl Agent for SharedSealer {
    fn name(&self) -> &'static str {
        "sealer"
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        if let Some(begin) = self.begin.take() {
            begin();
        }
        let mut sealer = self.sealer.lock().unwrap_or_else(PoisonError::into_inner);
        sealer.as_mut().map_or(0, |sealer| sealer.step(now))
    }
}
