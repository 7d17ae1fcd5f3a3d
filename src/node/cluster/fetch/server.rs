//! Answers fetches from memory or from the archive. It runs on a background thread, and may wait for the disk.

use super::{Answer, Ask, CHUNK_BYTES, CHUNKS, CHUNKS_MAX, Chunk, Cursor, RecordHead};
use crate::cluster::entry::{DayHead, Stamp};
use crate::cluster::home::{place_of, read_previous};
use crate::cluster::place::{Place, day_number};
use rialto_base::limits::Limit;
use rialto_base::types::{Nanos, Seq};
use rialto_exchange::command::kind;
use rialto_replay::guard::Voids;
use rialto_store::{
    DayView, FoundDay, Log, LogIndex, ReadError, Reader, Storage, StoreError, all_days,
    record_bytes,
};
use std::path::PathBuf;
use std::sync::Arc;

/// What was found in the data directory counts for so long.
const LISTED_NS: u64 = 1_000_000_000;

/// A day that is not this process's.
struct PastDay {
    end: Place,
    log: Log,
    voids: Voids,
}

/// See the module's head.
pub(in crate::cluster) struct Server {
    storage: Arc<dyn Storage>,
    data: PathBuf,
    /// The command log of this process's day, and its void commands. Its readers share the writer's mappings.
    pub today: Option<(Log, Voids)>,
    /// The days on the disk, and those of them that were opened.
    days: Vec<(FoundDay, Option<PastDay>)>,
    listed: Option<Nanos>,
}

/// Why a fetch gets no answer.
pub(in crate::cluster) type Unreadable = Box<dyn std::error::Error>;

impl Server {
    pub fn new(storage: Arc<dyn Storage>, data: PathBuf) -> Server {
        Server { storage, data, today: None, days: Vec::new(), listed: None }
    }

    /// Answers `ask`, or sends nothing if this node, whose log ends at `own`, has nothing to add.
    pub fn answer(
        &mut self,
        ask: &Ask,
        own: &Place,
        now: Nanos,
        send: &mut dyn FnMut(Answer<'_>),
    ) -> Result<(), Unreadable> {
        let asked = ask.place;
        if asked.contradicts(own) {
            send(Answer::Foreign(asked));
            return Ok(());
        }
        if asked.day > own.day || asked.day == own.day && !asked.is_open() {
            return Ok(());
        }
        // Not by `own`: at the beginning of a day it can still be the end of the day before.
        let is_asked = |(log, _): &&(Log, Voids)| {
            asked.day == own.day && log.options().log_id as u32 == asked.log
        };
        if let Some((log, voids)) = self.today.as_ref().filter(is_asked) {
            return records(log, voids, ask, send);
        }
        let has_own = self.days.last().is_some_and(|(day, _)| day_number(&day.date) == own.day);
        if !has_own || self.listed.is_none_or(|at| now.since(at) > LISTED_NS) {
            let days = all_days(&*self.storage, &self.data)?.into_iter();
            // The day that this process is about to write is not complete.
            let is_written = |day: &FoundDay| {
                day_number(&day.date) != own.day || self.today.is_some() || !own.is_open()
            };
            self.days = days.filter(is_written).map(|day| (day, None)).collect();
            self.listed = Some(now);
        }
        let later = self.days.partition_point(|(day, _)| day_number(&day.date) <= asked.day);
        let same =
            later.checked_sub(1).filter(|&at| day_number(&self.days[at].0.date) == asked.day);
        let (ended, count) = (same.and_then(|at| self.days[at].0.ended), self.days.len());
        match same.map(|at| self.open(at)).transpose()? {
            Some(day) if day.end.contradicts(&asked) => send(Answer::Foreign(asked)),
            Some(day) if asked.is_open() => {
                let lacks_voids = day.voids.commands().len() > ask.voids as usize;
                if day.end.seq > asked.seq || day.end.is_open() || lacks_voids {
                    return records(&day.log, &day.voids, ask, send);
                }
                send(Answer::End(day.end, ended.unwrap_or(0)));
            }
            _ if later == count => {}
            _ => {
                let head = self.head(if asked.day == 0 { count - 1 } else { later })?;
                send(match head.previous {
                    _ if !asked.is_open() && head.follows(&asked) => Answer::Day(head),
                    // The cluster went from an earlier day straight to a later one.
                    end if (1..asked.day).contains(&end.day) || end.contradicts(&asked) => {
                        Answer::Foreign(asked)
                    }
                    _ => Answer::Unavailable(asked),
                });
            }
        }
        Ok(())
    }

    fn open(&mut self, at: usize) -> Result<&PastDay, Unreadable> {
        let is_last = at + 1 == self.days.len();
        let (day, opened) = &mut self.days[at];
        if opened.is_none() {
            let view = DayView::open_in(self.storage.clone(), &day.dir)?;
            let log = view.log(LogIndex::Command).clone();
            let voids = Voids::load(&*self.storage, &day.dir, log.options().log_id)?;
            *opened =
                Some(PastDay { end: place_of(&*self.storage, day, &view, is_last)?, log, voids });
        }
        Ok(opened.as_ref().expect("opened above"))
    }

    fn head(&mut self, at: usize) -> Result<DayHead, Unreadable> {
        let previous = match (read_previous(&*self.storage, &self.days[at].0.dir)?, at) {
            (Some(end), _) => end,
            (None, 0) => Place::default(),
            (None, _) => self.open(at - 1)?.end,
        };
        let day = &self.days[at].0;
        let view = DayView::open_in(self.storage.clone(), &day.dir)?;
        let [commands, events] = LogIndex::ALL.map(|log| view.log(log).options());
        let (mut reader, mut genesis) = (view.log(LogIndex::Command).reader()?, Seq(0));
        while let Some(record) = reader.next()?.filter(|record| record.kind == kind::GENESIS) {
            genesis = record.seq;
        }
        Ok(DayHead {
            previous,
            day: day_number(&day.date),
            command_log: commands.log_id,
            event_log: events.log_id,
            segment_bytes: commands.segment_bytes,
            genesis,
        })
    }
}

/// Sends the records that `ask` names. Void commands come first: they change what the records do.
fn records(
    log: &Log,
    voids: &Voids,
    ask: &Ask,
    send: &mut dyn FnMut(Answer<'_>),
) -> Result<(), Unreadable> {
    let options = log.options();
    let Some(dir) =
        options.archive.as_ref().filter(|_| voids.commands().len() > ask.voids as usize)
    else {
        return Ok(stream(&mut log.reader()?, ask, send)?);
    };
    for &seq in voids.commands() {
        let path = Voids::path(dir, seq);
        let file = options.storage.read(&path).map_err(|e| StoreError::io("read", &path, e))?;
        let file =
            file.get(..CHUNK_BYTES).map_or(Ok(&file), |_| Err("a voided file is too long"))?;
        send(Answer::Void(Place { seq, ..ask.place }, file));
    }
    Ok(())
}

fn stream(
    reader: &mut Reader,
    ask: &Ask,
    send: &mut dyn FnMut(Answer<'_>),
) -> Result<(), ReadError> {
    reader.seek_record(ask.from.position, ask.from.seq);
    let mut chunk = Chunk { day: ask.place.day, round: 0, more: 0, from: ask.from, to: ask.from };
    let (mut bytes, mut record, mut sent) = (Vec::with_capacity(CHUNK_BYTES), Vec::new(), 1);
    let most = if ask.chunks == 0 { CHUNKS } else { ask.chunks.min(CHUNKS_MAX) };
    'records: while chunk.to.key() < ask.until.key() {
        let Some(found) = reader.next()? else { break };
        let stamp =
            Stamp { time: found.time, term: found.term, kind: found.kind, flags: found.flags };
        record.resize(RecordHead::SIZE, 0);
        RecordHead { len: found.payload.len() as u32, stamp }.put(&mut record);
        record.extend_from_slice(found.payload);
        let end = if found.seq == ask.until.seq { ask.until.skip as usize } else { usize::MAX };
        let (mut at, end) = (chunk.to.skip as usize, end.min(record.len()));
        while at < end {
            if bytes.len() == CHUNK_BYTES {
                if sent == most {
                    reader.limits().count(Limit::FetchChunks);
                    chunk.more = 1;
                    break 'records;
                }
                send(Answer::Records(chunk, &bytes));
                bytes.clear();
                (chunk.from, sent) = (chunk.to, sent + 1);
            }
            let part = &record[at..end.min(at + CHUNK_BYTES - bytes.len())];
            bytes.extend_from_slice(part);
            at += part.len();
            chunk.to = Cursor { seq: found.seq, skip: at as u32, position: found.position };
        }
        if at != record.len() {
            break;
        }
        let position = found.position + record_bytes(found.payload.len()) as u64;
        chunk.to = Cursor { seq: Seq(found.seq.0 + 1), skip: 0, position };
    }
    send(Answer::Records(Chunk { round: ask.round, ..chunk }, &bytes));
    Ok(())
}
