//! Reads the commands of a stored day one ahead. It passes over void commands, and stops before one that has crashed the exchange.

use crate::error::BacktestError;
use rialto_base::types::text::counted;
use rialto_base::types::{Nanos, Seq};
use rialto_exchange::command::COMMAND_BYTES_MAX;
use rialto_load::recording::RecordingError;
use rialto_replay::applier::read_genesis;
use rialto_replay::guard::{Voids, crash};
use rialto_replay::replay::{ReplayError, voids};
use rialto_store::{DayView, LogIndex, Reader, files};
use std::path::{Path, PathBuf};

/// A record of the command log.
pub(crate) struct StoredCommand {
    pub seq: Seq,
    pub time: Nanos,
    pub kind: u16,
    length: usize,
    bytes: [u8; COMMAND_BYTES_MAX],
}

impl StoredCommand {
    pub fn payload(&self) -> &[u8] {
        &self.bytes[..self.length]
    }
}

pub(crate) struct Commands {
    dir: PathBuf,
    reader: Reader,
    /// The last record of the Genesis.
    genesis: Seq,
    /// The last command when the day was opened: a day that still runs has no other end.
    last: Seq,
    has_crashed: bool,
    voids: Voids,
    voided: u64,
    next: StoredCommand,
    has_next: bool,
}

impl Commands {
    pub(super) fn open(dir: &Path, view: &DayView) -> Result<Commands, BacktestError> {
        let opened = || -> Result<Commands, ReplayError> {
            let mut reader = view.log(LogIndex::Command).reader()?;
            let (_, genesis) = read_genesis(&mut reader)?;
            let voids = voids(view).map_err(ReplayError::Voids)?;
            let crash = crash::read(&*files(), dir).map_err(ReplayError::Voids)?;
            let crash =
                crash.map(|crash| crash.command).filter(|&command| !voids.contains(command));
            let last = view.last(LogIndex::Command)?;
            let bytes = [0; COMMAND_BYTES_MAX];
            Ok(Commands {
                dir: dir.into(),
                reader,
                genesis,
                last: crash.map_or(last, |crash| last.min(Seq(crash.0.saturating_sub(1)))),
                has_crashed: crash.is_some(),
                voids,
                voided: 0,
                next: StoredCommand { seq: genesis, time: Nanos(0), kind: 0, length: 0, bytes },
                has_next: false,
            })
        };
        let mut commands = opened().map_err(|cause| RecordingError::of_day(dir, cause))?;
        commands.advance()?;
        Ok(commands)
    }

    /// The number of the Genesis' last record.
    pub fn genesis(&self) -> Seq {
        self.genesis
    }

    /// How many there are.
    pub fn count(&self) -> u64 {
        self.last.0.saturating_sub(self.genesis.0)
    }

    /// How many were read.
    pub fn read(&self) -> u64 {
        self.next.seq.0 - self.genesis.0
    }

    #[inline]
    pub fn peek(&self) -> Option<&StoredCommand> {
        self.has_next.then_some(&self.next)
    }

    #[inline]
    pub fn advance(&mut self) -> Result<(), BacktestError> {
        let Commands { dir, reader, next, .. } = self;
        self.has_next = false;
        while !self.has_next && next.seq < self.last {
            let record = reader.next().map_err(|cause| RecordingError::of_day(dir, cause))?;
            let Some(record) = record.filter(|record| record.payload.len() <= COMMAND_BYTES_MAX)
            else {
                return Err(unreadable(dir, Seq(next.seq.0 + 1)));
            };
            (next.seq, next.time, next.kind) = (record.seq, record.time, record.kind);
            next.length = record.payload.len();
            next.bytes[..next.length].copy_from_slice(record.payload);
            self.has_next = !self.voids.contains(record.seq);
            self.voided += u64::from(!self.has_next);
        }
        Ok(())
    }

    pub fn notes(&self) -> Vec<String> {
        let voided = (self.voided > 0)
            .then(|| format!("left out: {}", counted(self.voided, "void command")));
        let crashed = format!(
            "the day is played up to command {}: the next one has crashed the exchange",
            self.last.0
        );
        voided.into_iter().chain(self.has_crashed.then_some(crashed)).collect()
    }
}

pub(super) fn unreadable(dir: &Path, seq: Seq) -> BacktestError {
    RecordingError::unfit(dir, format!("lacks command {}, or a later release wrote it", seq.0))
        .into()
}
