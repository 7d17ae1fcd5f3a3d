//! Indexes in memory, for days that have none among their files: earlier releases wrote none.
//!
//! Such an index has one account. It is made by one pass over the day's Parquet file, which may take several requests.

use super::super::{Deadline, Parquet};
use super::index::{Holder, Writer};
use super::owner::{Called, Owner};
use super::rows::{self, Open};
use crate::common::values::Day;
use crate::live::records::accounts::Order;
use axum::body::Bytes;
use rialto_base::types::*;
use std::collections::btree_map::{BTreeMap, Entry};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::SystemTime;

/// Memory of all indexes together. An order takes some 40 bytes, and some 500 while it is open.
const BYTES_MAX: usize = 400 << 20;

/// How far an index is.
pub(super) enum Progress {
    Complete(Bytes),
    /// The next request goes on with it.
    Begun,
    /// It would take more than all may have.
    TooLarge,
}

/// The indexes that were used last.
#[derive(Default)]
pub(super) struct Rebuilt(Mutex<BTreeMap<(Day, Holder), Kept>>);

struct Kept {
    state: State,
    /// Of the file: a day's files can be made again.
    written: SystemTime,
    /// Deadline of the last request for it.
    used: Nanos,
}

enum State {
    Reading(Box<Reading>),
    Complete(Bytes),
    TooLarge,
}

struct Reading {
    /// Row groups that were read.
    groups: usize,
    /// After them.
    open: Open,
    writer: Writer<Vec<u8>>,
}

impl Rebuilt {
    /// Works on the index of `owner` until `deadline`.
    pub fn advance(
        &self,
        day: Day,
        (file, written): (&Parquet, SystemTime),
        (owner, called): (&Owner, Called),
        deadline: &Deadline,
    ) -> anyhow::Result<Progress> {
        let key = (day, called.holder(owner));
        let known = match self.all().entry(key) {
            Entry::Occupied(mut entry) if entry.get().written == written => {
                entry.get_mut().used = deadline.at;
                if let State::Complete(bytes) = &entry.get().state {
                    return Ok(Progress::Complete(bytes.clone()));
                }
                Some(entry.remove().state)
            }
            _ => None,
        };
        let mut state = known.map_or_else(State::new, Ok)?;
        while let State::Reading(reading) = state {
            state = reading.read_group(file, (owner, called))?;
            if deadline.has_passed() {
                break;
            }
        }
        let progress = match &state {
            State::Reading(_) => Progress::Begun,
            State::Complete(bytes) => Progress::Complete(bytes.clone()),
            State::TooLarge => Progress::TooLarge,
        };
        let mut all = self.all();
        let mut bytes = state.bytes() + all.values().map(|kept| kept.state.bytes()).sum::<usize>();
        while bytes > BYTES_MAX
            && let Some((&oldest, _)) = all.iter().min_by_key(|(_, kept)| kept.used)
        {
            bytes -= all.remove(&oldest).map_or(0, |kept| kept.state.bytes());
        }
        all.insert(key, Kept { state, written, used: deadline.at });
        Ok(progress)
    }

    fn all(&self) -> MutexGuard<'_, BTreeMap<(Day, Holder), Kept>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl std::fmt::Debug for Rebuilt {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_set().entries(self.all().keys()).finish()
    }
}

impl State {
    fn new() -> anyhow::Result<State> {
        let writer = Writer::new(Vec::new())?;
        Ok(State::Reading(Box::new(Reading { groups: 0, open: Open::new(), writer })))
    }

    fn bytes(&self) -> usize {
        size_of::<Kept>()
            + match self {
                State::Reading(reading) => reading.bytes(),
                State::Complete(bytes) => bytes.len(),
                State::TooLarge => 0,
            }
    }
}

impl Reading {
    fn bytes(&self) -> usize {
        self.writer.bytes() + self.open.len() * size_of::<Order>()
    }

    /// Reads the next row group, or after the last one completes the index.
    fn read_group(
        mut self: Box<Self>,
        file: &Parquet,
        (owner, called): (&Owner, Called),
    ) -> anyhow::Result<State> {
        let holder = called.holder(owner);
        if self.groups == file.groups() {
            for mut order in self.open.into_values() {
                order.end_day();
                self.writer.order(holder, &order)?;
            }
            // The rows have no client order ids of services.
            let index = self.writer.finish(Vec::new())?;
            return Ok(State::Complete(index.into_boxed_slice().into()));
        }
        for row in rows::read(file, self.groups, (owner, called))? {
            row.apply(&mut self.open, holder, &mut self.writer)?;
        }
        self.groups += 1;
        Ok(if self.bytes() > BYTES_MAX { State::TooLarge } else { State::Reading(self) })
    }
}
