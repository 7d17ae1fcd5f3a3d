//! The rows of one day, from its event log into PostgreSQL, exactly once.
//!
//! Rows are a function of the log, so all hosts make the same. A transaction locks the day's position, and adds rows only
//! if they follow it. After an error nothing is assumed: the next step begins with the position that the server has.

use super::super::reading::{Reading, ReadingError};
use super::super::rows::Batch;
use super::server::Server;
use super::tables::{self, Position, Stored};
use rialto_base::types::Seq;
use std::path::Path;

/// The database has a day of this name, and it is not the one of this host. Somebody has to decide.
#[derive(Debug, thiserror::Error)]
#[error(
    "the database has rows of another log, or events that this host's log does not have. If this host is right, run: \
     DELETE FROM days WHERE day = '{0}'"
)]
pub struct Differs(pub String);

/// A day that is being read. Memory: its open orders, and one batch.
pub struct Load {
    day: String,
    reading: Reading,
    /// Through here the database had the rows.
    position: Position,
    /// The rows that follow, while their commit is not confirmed.
    pending: Option<Batch>,
}

impl Load {
    /// At the day's first event. `data`: of the exchange.
    pub fn begin(data: &Path, day: &str) -> anyhow::Result<Load> {
        let reading = Reading::begin(data, day, Seq(0))?;
        Ok(Load { day: day.into(), reading, position: Position::default(), pending: None })
    }

    /// False if the day has to be read from its start again: the database was restored from a backup, or another host
    /// has stored a part of the pending rows.
    pub fn fits(&self, stored: Position) -> bool {
        match &self.pending {
            Some(batch) => {
                stored == self.position || !batch.is_last && stored.seq >= end(batch).seq
            }
            None => stored.seq >= self.position.seq && !self.reading.has_ended(),
        }
    }

    /// Events that are stored or passed over, and events in the log.
    pub fn progress(&self) -> (u64, u64) {
        (self.position.seq.unsigned_abs(), self.reading.events())
    }

    /// Passes over rows that the database has, or else sends one batch. False = the log has nothing more now.
    pub async fn step(&mut self, server: &mut Server<'_>, stored: &Stored) -> anyhow::Result<bool> {
        if self.position.seq < stored.position.seq {
            return self.pass_over(stored.position);
        }
        if self.position != stored.position {
            return Err(Differs(self.day.clone()).into());
        }
        let send = async |client: &mut _| {
            let Some(transaction) = tables::lock(client, &self.day, stored).await? else {
                return Ok(true);
            };
            // Under the lock: otherwise two hosts of an open day would make batches that overlap.
            if self.pending.is_none() {
                self.pending = self.reading.next()?;
            }
            let Some(batch) = &self.pending else {
                return Ok(transaction.rollback().await.map(|()| false)?);
            };
            tables::commit_rows(transaction, &self.day, batch, end(batch)).await?;
            (self.position, self.pending) = (end(batch), None);
            Ok(true)
        };
        server.run(send).await
    }

    fn pass_over(&mut self, stored: Position) -> anyhow::Result<bool> {
        self.reading.skip_through(Seq(stored.seq.unsigned_abs()));
        let next = self.pending.take().map_or_else(|| self.reading.next(), |batch| Ok(Some(batch)));
        if let Err(ReadingError::Lost(_)) = next {
            return Err(Differs(self.day.clone()).into());
        }
        let Some(batch) = next? else { return Ok(false) };
        self.position = end(&batch);
        Ok(true)
    }
}

fn end(batch: &Batch) -> Position {
    Position { seq: batch.through.0.cast_signed(), time_ns: batch.time.0.cast_signed() }
}
