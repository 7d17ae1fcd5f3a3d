//! Applier: what a record of the command log does to the exchange.
//!
//! Engine, shadow and replay apply commands through this, so that all of them agree on records that are
//! no command (all stop), on void commands, and on the command that killed the exchange. Consumes the
//! records of one command log in order; hands events to the caller's sink. Must not know where events
//! go, nor who follows the log.

mod coming;

pub use coming::Coming;

use crate::guard::{Crash, Voids, command_checksum, crash};
use rialto_base::types::*;
use rialto_exchange::Exchange;
use rialto_exchange::command::{Command, kind};
use rialto_exchange::event::EventSink;
use rialto_exchange::genesis::{GenesisError, GenesisReader, StoredGenesis};
use rialto_store::{Log, ReadError, Reader, Record};
use std::io;

/// Why a command log gives no exchange.
#[derive(Debug, thiserror::Error)]
pub enum NoExchange {
    /// It is empty, or ends within Genesis: the day has not begun.
    #[error("the command log does not start with a complete Genesis record")]
    NotBegun,
    /// It begins with something else.
    #[error("the command log starts with a record of kind {0}, not with Genesis")]
    NotGenesis(u16),
    /// Genesis cannot be used.
    #[error("the day's Genesis: {0}")]
    Genesis(#[from] GenesisError),
    /// It cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
}

/// A record of the command log that is no command of its day: the log is damaged, or a later release
/// wrote it. Nobody goes on behind it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error(
    "command {seq} (kind {kind}) is unknown to core version {core_version}: the log is damaged, \
     or was written by a release after {}",
    env!("CARGO_PKG_VERSION")
)]
pub struct Unreadable {
    /// Its number.
    pub seq: u64,
    /// Its kind.
    pub kind: u16,
    /// Version of the day's rules.
    pub core_version: u16,
}

/// What became of a record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Step {
    /// The command was applied.
    Applied,
    /// It was applied as void.
    Void,
    /// It killed the exchange and nobody made it void: nothing was done, and nothing behind it may be.
    Stands,
}

/// The day's Genesis and the number of its last record; `commands` reads from the first record on. The
/// caller seeks back to apply it.
pub fn read_genesis(commands: &mut Reader) -> Result<(StoredGenesis, Seq), NoExchange> {
    let mut genesis = GenesisReader::default();
    loop {
        let Some(record) = commands.next()? else { return Err(NoExchange::NotBegun) };
        if record.kind != kind::GENESIS {
            return Err(NoExchange::NotGenesis(record.kind));
        }
        if let Some(whole) = genesis.push(record.payload)? {
            return Ok((whole, record.seq));
        }
    }
}

/// An exchange and what is to be known of single commands of its log.
pub struct Applier {
    exchange: Box<Exchange>,
    voids: Voids,
    stands_before: Option<Crash>,
}

impl Applier {
    /// Applies to `exchange`. `stands_before`: the command that is not to be tried.
    pub fn new(exchange: Exchange, voids: Voids, stands_before: Option<Crash>) -> Applier {
        Applier { exchange: Box::new(exchange), voids, stands_before }
    }

    /// The same for who follows `commands` beside the venue or after it: what the day's directory says of
    /// void commands, and never the command that killed the engine, even if the venue tries it again.
    pub fn beside(exchange: Exchange, commands: &Log) -> io::Result<Applier> {
        let options = commands.options();
        let Some(dir) = &options.archive else {
            return Ok(Applier::new(exchange, Voids::none(), None));
        };
        let voids = Voids::load(&*options.storage, dir, options.log_id)?;
        let crash = crash::read(&*options.storage, dir)?;
        let crash = crash.filter(|c| c.log_id == options.log_id && !voids.contains(c.command));
        Ok(Applier::new(exchange, voids, crash))
    }

    /// Applies one record; its events go to `sink`.
    #[inline(always)]
    pub fn apply(
        &mut self,
        record: &Record<'_>,
        sink: &mut impl EventSink,
    ) -> Result<Step, Unreadable> {
        if self.stands_before.is_some() && self.stands(record) {
            return Ok(Step::Stands);
        }
        let Some(command) = &Command::decode(record.kind, record.payload) else {
            return Err(self.unreadable(record));
        };
        if self.voids.contains(record.seq) {
            self.exchange.apply_void(record.seq, record.time, command, sink);
            return Ok(Step::Void);
        }
        self.exchange.apply(record.seq, record.time, command, sink);
        Ok(Step::Applied)
    }

    /// True for the command that killed the exchange. A log that lost its tail may hold another one under
    /// that number.
    #[cold]
    fn stands(&self, record: &Record<'_>) -> bool {
        self.stands_before.as_ref().is_some_and(|crash| {
            crash.command == record.seq
                && crash.checksum == command_checksum(record.seq, record.kind, record.payload)
        })
    }

    #[cold]
    fn unreadable(&self, record: &Record<'_>) -> Unreadable {
        let core_version = self.exchange.rules().version();
        Unreadable { seq: record.seq.0, kind: record.kind, core_version }
    }

    /// The exchange, to look at.
    pub fn exchange(&self) -> &Exchange {
        &self.exchange
    }

    /// The exchange alone.
    pub fn into_exchange(self) -> Exchange {
        *self.exchange
    }
}
