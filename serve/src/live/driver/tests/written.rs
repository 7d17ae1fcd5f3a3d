//! A random day in a data directory, written part by part as an exchange writes it.

use crate::live::records::tests::Day as RandomDay;
use rialto_base::types::*;
use rialto_exchange::command::{Command, Phase, kind};
use rialto_store::{Archiver, ArchiverOptions, CommitPolicy, Day, DaySpec, LogIndex, Writer};
use std::path::Path;

pub(crate) struct Written {
    pub(crate) random: RandomDay,
    day: Day,
    /// Of commands and events.
    writers: [Writer; 2],
    archiver: Archiver,
    written: usize,
}

impl Written {
    /// A day of `steps` messages in `home`/data, with its Genesis and no event yet.
    pub(crate) fn begin(home: &Path, seed: u64, steps: usize) -> Written {
        let mut random = RandomDay::new(seed);
        random.apply(&Command::Phase(Phase::Open));
        (0..steps).for_each(|_| random.step());
        let spec =
            DaySpec { date: "2026-03-06".into(), segment_bytes: 8 << 20, ..DaySpec::small(home) };
        let day = Day::open(&spec, Nanos(1)).unwrap();
        let writer = |log: LogIndex| day.log(log).writer(&day.log(log).recover().unwrap()).unwrap();
        let mut writers = LogIndex::ALL.map(writer);
        let archiver = day.archiver(ArchiverOptions::AT_ONCE).unwrap();
        let begin = random.log[0].1;
        let payload_bytes_max = writers[0].payload_bytes_max();
        for part in random.exchange.stored_genesis().payloads(payload_bytes_max) {
            append(&mut writers[0], kind::GENESIS, begin, part);
        }
        Written { random, day, writers, archiver, written: 0 }
    }

    /// Events of the day.
    pub(crate) fn len(&self) -> usize {
        self.random.log.len()
    }

    /// How many events there are up to the end of the command that event `count` belongs to.
    pub(crate) fn whole(&self, count: usize) -> usize {
        let command = |index: usize| self.random.log[index].2.head.command;
        (count..self.len()).find(|&next| command(next) != command(count - 1)).unwrap_or(self.len())
    }

    /// Writes the events up to the one of this number, and lets others see them.
    pub(crate) fn write(&mut self, count: usize) {
        for (_, time, event) in &self.random.log[self.written..count] {
            let mut payload = vec![0; event.size()];
            event.encode(&mut payload);
            append(&mut self.writers[1], event.body.kind(), *time, &payload);
        }
        self.written = count;
        let page = self.day.control();
        LogIndex::ALL.iter().for_each(|log| _ = CommitPolicy::Memory.advance(page, *log));
    }

    /// The day's control page.
    pub(crate) fn page(&self) -> &rialto_store::Control {
        self.day.control()
    }

    /// Takes everything that was written to the disk.
    pub(crate) fn archive(&mut self) {
        self.archiver.drain().unwrap();
    }

    /// The machine's memory is lost, and the day ends with what the disk has.
    pub(crate) fn lose_memory(self) {
        let Written { day, writers, archiver, .. } = self;
        drop(writers);
        // Its end would archive the rest.
        std::mem::forget(archiver);
        day.note_ended(0).unwrap();
        std::fs::remove_dir_all(day.hot_dir()).unwrap();
    }
}

fn append(writer: &mut Writer, kind: u16, time: Nanos, payload: &[u8]) {
    writer.append(kind, 0, time, 0, payload.len(), |to| to.copy_from_slice(payload)).unwrap();
}
