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
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::SystemTime;

/// Memory of all indexes together. An order takes 40 to 80 bytes, and some 500 while it is open.
const BYTES_MAX: usize = 400 << 20;

/// How far an index is.
pub(super) enum Progress {
    Complete(Bytes),
    /// The next request goes on with it.
    Begun,
    /// It alone needs more than [`BYTES_MAX`].
    TooLarge,
}

/// The indexes that were used last.
#[derive(Default)]
pub(super) struct Rebuilt(Mutex<BTreeMap<(Day, Holder), Kept>>);

struct Kept {
    /// Requests for the same index take turns.
    state: Arc<Mutex<State>>,
    /// Its memory after the last request.
    bytes: usize,
    /// Of the file: a day's files can be made again.
    written: SystemTime,
    /// Deadline of the last request for it.
    used: Nanos,
}

#[derive(Default)]
enum State {
    /// Also after an error.
    #[default]
    New,
    Reading(Box<Reading>),
    Complete(Bytes),
    TooLarge,
}

struct Reading {
    /// Row groups that were read.
    groups: usize,
    /// The orders that these have left open.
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
        let shared = self.find(key, written, deadline);
        let mut state = shared.lock().unwrap_or_else(PoisonError::into_inner);
        let progress = loop {
            *state = match std::mem::take(&mut *state) {
                State::New => State::Reading(Reading::new()?),
                State::Reading(reading) => reading.read_group(file, (owner, called))?,
                done => done,
            };
            match &*state {
                State::Complete(bytes) => break Progress::Complete(bytes.clone()),
                State::TooLarge => break Progress::TooLarge,
                _ if deadline.has_passed() => break Progress::Begun,
                _ => {}
            }
        };
        self.note_size(key, state.bytes());
        Ok(progress)
    }

    fn find(
        &self,
        key: (Day, Holder),
        written: SystemTime,
        deadline: &Deadline,
    ) -> Arc<Mutex<State>> {
        let new = || Kept { state: Arc::default(), bytes: 0, written, used: deadline.at };
        let mut all = self.all();
        let kept = all.entry(key).or_insert_with(new);
        if kept.written != written {
            *kept = new();
        }
        kept.used = deadline.at;
        kept.state.clone()
    }

    /// Drops the other indexes that were unused for longest, until all fit.
    fn note_size(&self, key: (Day, Holder), bytes: usize) {
        let mut all = self.all();
        all.entry(key).and_modify(|kept| kept.bytes = bytes);
        let mut total: usize = all.values().map(|kept| kept.bytes).sum();
        while total > BYTES_MAX
            && let Some((&oldest, _)) =
                all.iter().filter(|(other, _)| **other != key).min_by_key(|(_, kept)| kept.used)
        {
            total -= all.remove(&oldest).map_or(0, |kept| kept.bytes);
        }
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
    fn bytes(&self) -> usize {
        size_of::<Kept>()
            + match self {
                State::Reading(reading) => reading.bytes(),
                State::Complete(bytes) => bytes.len(),
                State::New | State::TooLarge => 0,
            }
    }
}

impl Reading {
    fn new() -> anyhow::Result<Box<Reading>> {
        Ok(Box::new(Reading { groups: 0, open: Open::new(), writer: Writer::new(Vec::new())? }))
    }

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
            // An index needs the users to hide the digests of services, which `rows` has done already.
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
