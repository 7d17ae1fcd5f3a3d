//! The thread that writes trades and candles into `market.db` while the market is open.
//!
//! Reads what the exchange has archived, some ms behind the market, so that a loss of memory seldom takes anything back.
//! It is the only writer. Whatever goes wrong is told by [`Health`], and the thread begins again where the database ends.

use super::batch::{Batch, DayNames};
use super::tables;
use crate::disk::database::{AFTER_ERROR, DatabaseError, Health, Writer, public_directory};
use crate::live::events::{self, Entry, Item};
use crate::past::history::DATABASE;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::*;
use rialto_exchange::event::EventBody;
use rialto_replay::replay::genesis;
use rialto_store::{Bookmark, DayView, Follower, LogIndex, Start, UpTo, files, newest_days};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Days in it: today's and the one before.
pub const DAYS_KEPT: u32 = 2;
/// Trades of one transaction at most.
const BATCH: usize = 10_000;
/// What was read is written after this time at the latest: a query then sees it within a second.
const WRITE_EVERY: u64 = 200_000_000;
/// Attempts to read a past day, a second apart, before it goes on with the newest one.
const ATTEMPTS: u32 = 10;
/// How long it sleeps when there is nothing to read.
const IDLE: Duration = Duration::from_millis(50);

/// What the thread works on.
pub struct Live {
    /// The exchange's data directory.
    pub exchange: PathBuf,
    /// The services' own.
    pub data: PathBuf,
    /// How it is.
    pub health: Arc<Health>,
}

impl Live {
    /// Runs until `stop` is set.
    pub fn run(&self, stop: &AtomicBool) {
        // Attempts without a break that could not read the log.
        let mut failed = 0;
        while !stop.load(Ordering::Acquire) {
            let attempt = self.open(failed).and_then(|mut writing| {
                let end = writing.run(stop);
                if writing.written > Nanos(0) {
                    failed = 0;
                }
                end
            });
            if let Err(error) = attempt {
                // What cannot be written now is not lost.
                failed += u32::from(!error.is::<DatabaseError>());
                self.health.failed(&format!("{error:#}"));
                std::thread::sleep(AFTER_ERROR);
            }
        }
    }

    /// `failed`: attempts that could not read the log.
    fn open(&self, failed: u32) -> anyhow::Result<Writing<'_>> {
        let path = public_directory(&self.data)?.join(DATABASE);
        let writer = Writer::open(&path, &tables::STEPS)?;
        let start = self.start(tables::marks(&writer)?, failed)?;
        let follower = events::follower(&self.exchange, UpTo::Archived, start);
        Ok(Writing {
            writer,
            follower,
            days: self.data.join("public/days"),
            health: &self.health,
            names: DayNames::default(),
            batch: Batch::default(),
            records: 0,
            clock: SystemClock::new(),
            written: Nanos(0),
            anew: false,
        })
    }

    /// Where to begin: behind what the tables have of a day that the exchange still has, else with its newest day. Older
    /// days have files of their own. A past day that cannot be read keeps out no other. `marks`: where the tables end,
    /// the newest day first.
    fn start(&self, marks: Vec<Bookmark>, failed: u32) -> anyhow::Result<Start> {
        let Some(newest) = newest_days(&*files(), &self.exchange)?.0 else {
            // Their disk may not be there yet.
            return Ok(marks.into_iter().next().map_or(Start::Oldest, Start::Behind));
        };
        let may_be_read = |mark: &Bookmark| failed < ATTEMPTS || mark.day >= newest.date;
        for mark in marks.into_iter().filter(may_be_read) {
            let dir = self.exchange.join(&mark.day);
            if dir.is_dir()
                && DayView::open(&dir)?.log(LogIndex::Event).options().log_id == mark.log_id
            {
                return Ok(Start::Behind(mark));
            }
        }
        if failed >= ATTEMPTS {
            let day = &newest.date;
            tracing::warn!("store: a past day cannot be read: continuing with day {day}");
        }
        Ok(Start::Day(newest.date))
    }
}

struct Writing<'a> {
    writer: Writer,
    follower: Follower,
    /// Where the files of past days are.
    days: PathBuf,
    health: &'a Health,
    names: DayNames,
    batch: Batch,
    /// Events that were read since the last transaction.
    records: u64,
    clock: SystemClock,
    /// When the last transaction was due.
    written: Nanos,
    /// The day behind which it stands is gone: where to go on has to be chosen again.
    anew: bool,
}

impl Writing<'_> {
    fn run(&mut self, stop: &AtomicBool) -> anyhow::Result<()> {
        while !stop.load(Ordering::Acquire) && !self.anew {
            let idle = !self.step()?;
            if self.batch.trades.len() >= BATCH {
                self.write(false)?;
            }
            // The clock costs more than an event. Behind a start nothing has been written yet: it may fail again.
            if idle || self.records > 0 && self.records.is_multiple_of(1_024) {
                self.write_if_due()?;
            }
            if idle {
                std::thread::sleep(IDLE);
            }
        }
        self.write(false)
    }

    /// Reads one thing; false when there is none.
    fn step(&mut self) -> anyhow::Result<bool> {
        let Some(item) = events::next(&mut self.follower)? else { return Ok(false) };
        match item {
            Item::Event(Entry { seq, time, event }) => {
                self.records += 1;
                // Kinds that this release does not know are no trades.
                if let Some(event) = event {
                    if let EventBody::Directory(e) = &event.body {
                        self.names.list(e.locate, e.symbol.text());
                    }
                    self.batch.take(seq, time, &event, &self.names);
                }
            }
            Item::Begins { day, next } => {
                // It stands in the day that it has just told.
                if let Some(view) = self.follower.day() {
                    self.names = DayNames::new(&genesis(view)?);
                }
                if next == Seq(1) {
                    // Another day may have had this name.
                    self.take_back(Seq(1))?;
                }
                tables::read_symbols(&self.writer, &day, &mut self.names)?;
                // While nothing can be written it begins again each second.
                if self.health.fault().is_none() {
                    tracing::info!("store: writing day {day}");
                }
            }
            Item::Ends => self.write(true)?,
            Item::Lost(from) => {
                tracing::warn!("store: events from {} on are lost: removing their trades", from.0);
                self.take_back(from)?;
            }
            Item::Gone(day) => {
                tracing::warn!(
                    "store: the directory of day {day} was removed: continuing with the other days"
                );
                self.batch.clear();
                self.records = 0;
                self.anew = true;
            }
        }
        Ok(true)
    }

    fn mark(&self) -> Option<Bookmark> {
        self.follower.bookmark()
    }

    fn write_if_due(&mut self) -> anyhow::Result<()> {
        let now = self.clock.now();
        if now.since(self.written) < WRITE_EVERY {
            return Ok(());
        }
        self.written = now;
        self.write(false)?;
        self.remove_old()?;
        self.health.works();
        Ok(())
    }

    /// `ended`: nothing will come behind it in this day.
    fn write(&mut self, ended: bool) -> anyhow::Result<()> {
        let Some(mark) = self.mark().filter(|_| self.records > 0 || ended) else { return Ok(()) };
        tables::write(&mut self.writer, &self.names, &self.batch, &mark, ended)?;
        self.batch.clear();
        self.records = 0;
        Ok(())
    }

    /// Event `from` and all behind it. One transaction: a follower tells a loss only to who stands behind it.
    fn take_back(&mut self, from: Seq) -> anyhow::Result<()> {
        let Some(mark) = self.mark() else { return Ok(()) };
        let mark = Bookmark { seq: Seq(from.0.saturating_sub(1)), ..mark };
        tables::take_back(&mut self.writer, &self.names, &self.batch, &mark)?;
        self.batch.clear();
        self.records = 0;
        Ok(())
    }

    /// Removes a part of what is too old. A day with trades stays until it has files; one that never gets them, such as
    /// a damaged one, keeps no other. Days behind the one that is written are not this exchange's.
    fn remove_old(&mut self) -> anyhow::Result<()> {
        let Some(Bookmark { day: today, .. }) = self.mark() else { return Ok(()) };
        let old = tables::old_days(&self.writer, &today, DAYS_KEPT)?;
        let may_go = |(day, traded): &(String, bool)| {
            !traded || *day > today || self.days.join(day).is_dir()
        };
        if let Some((day, _)) = old.into_iter().find(may_go) {
            tables::remove_part(&mut self.writer, &day)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::live::records::market::Resolution;
    use crate::live::records::tests::Day as RandomDay;
    use crate::past::report::tests::{store_acts, store_as, store_day};
    use std::path::Path;

    /// Days in the tables that have trades.
    fn days(writing: &Writing<'_>) -> Vec<String> {
        let sql = "SELECT DISTINCT day FROM trades ORDER BY day";
        let mut query = writing.writer.prepare(sql).unwrap();
        query.query_map([], |row| row.get(0)).unwrap().map(Result::unwrap).collect()
    }

    /// Reads all that there is.
    fn read(writing: &mut Writing<'_>) {
        while !writing.anew && writing.step().unwrap() {}
        writing.write(false).unwrap();
    }

    fn live(home: &Path) -> Live {
        std::fs::create_dir(home.join("serve")).unwrap();
        let health = Arc::new(Health::new("store"));
        Live { exchange: home.join("data"), data: home.join("serve"), health }
    }

    #[test]
    fn a_second_session_of_a_day_is_read_too() {
        let home = tempfile::tempdir().unwrap();
        let live = live(home.path());
        let all = ["2026-03-06", "2026-03-06-B", "2026-03-07"];
        for (count, day) in (1..).zip(all) {
            store_as(home.path(), day, count as u64, 200);
            let mut writing = live.open(0).unwrap();
            read(&mut writing);
            assert_eq!(days(&writing), all[..count]);
        }
    }

    #[test]
    fn an_added_symbol_keeps_its_name_over_a_restart() {
        let home = tempfile::tempdir().unwrap();
        let live = live(home.path());
        let day = store_acts(home.path(), "2026-03-06");
        let added = day.records.market.symbols().last().unwrap();
        let mut writing = live.open(0).unwrap();
        while writing.names.locate("NEWC").is_none() {
            assert!(writing.step().unwrap());
        }
        writing.write(false).unwrap();
        drop(writing);
        let mut writing = live.open(0).unwrap();
        read(&mut writing);
        let sql = "SELECT sum(shares) FROM trades WHERE symbol = 'NEWC'";
        let shares: i64 = writing.writer.query_row(sql, [], |row| row.get(0)).unwrap();
        assert_eq!(shares as u64, added.statistics.volume);
    }

    #[test]
    fn busts_are_marked_and_leave_the_candles_until_they_are_lost() {
        let home = tempfile::tempdir().unwrap();
        let live = live(home.path());
        let day = store_day(home.path(), "2026-03-06", RandomDay::of_all_kinds(1, Vec::new()));
        let mut writing = live.open(0).unwrap();
        while writing.batch.busts.len() < 3 {
            assert!(writing.step().unwrap());
        }
        writing.write(false).unwrap();
        read(&mut writing);
        let number = |writing: &Writing<'_>, sql: &str| -> u64 {
            writing.writer.query_row(sql, [], |row| row.get::<_, i64>(0)).unwrap() as u64
        };
        let symbols = day.records.market.symbols();
        let busts = || symbols.iter().flat_map(|symbol| &symbol.busts);
        assert_eq!(
            number(&writing, "SELECT count(busted) FROM trades_text"),
            busts().count() as u64
        );
        let candles = symbols
            .iter()
            .flat_map(|of| Resolution::all().flat_map(|length| of.candles.of(length).iter()));
        let sum =
            candles.map(|of| u64::from(of.open.0 + of.high.0 + of.low.0 + of.close.0) + of.volume);
        assert_eq!(
            number(&writing, "SELECT sum(open + high + low + close + shares) FROM candles"),
            sum.sum::<u64>()
        );

        let mark = Bookmark {
            seq: Seq(busts().map(|(seq, _)| seq.0).min().unwrap() - 1),
            ..tables::marks(&writing.writer).unwrap().remove(0)
        };
        tables::take_back(&mut writing.writer, &writing.names, &Batch::default(), &mark).unwrap();
        assert_eq!(number(&writing, "SELECT count(busted) FROM trades"), 0);
        let sums = ["trades", "candles WHERE seconds = 60"]
            .map(|of| number(&writing, &format!("SELECT sum(shares) FROM {of}")));
        assert_eq!(sums[0], sums[1]);
    }

    #[test]
    fn a_database_without_the_table_of_symbols_continues() {
        let home = tempfile::tempdir().unwrap();
        let live = live(home.path());
        let day = store_as(home.path(), "2026-03-06", 1, 400);
        let mut writing = live.open(0).unwrap();
        (0..200).for_each(|_| _ = writing.step().unwrap());
        writing.write(false).unwrap();
        let older = "DROP TABLE close_corrections; DROP TABLE symbols; DROP VIEW trades_text; ALTER TABLE trades DROP auction; \
                     ALTER TABLE trades DROP busted; PRAGMA user_version = 3";
        writing.writer.execute_batch(older).unwrap();
        drop(writing);
        let mut writing = live.open(0).unwrap();
        read(&mut writing);
        let sql = "SELECT count(*) FROM trades WHERE symbol != ''";
        let trades: i64 = writing.writer.query_row(sql, [], |row| row.get(0)).unwrap();
        assert_eq!(trades as u64, day.records.tally.totals().trades);
    }

    #[test]
    fn a_past_day_that_cannot_be_read_keeps_no_other_out() {
        let home = tempfile::tempdir().unwrap();
        let live = live(home.path());
        let all = ["2026-03-06", "2026-03-07"];
        store_as(home.path(), all[0], 1, 200);
        read(&mut live.open(0).unwrap());
        store_as(home.path(), all[1], 2, 200);
        std::fs::write(home.path().join("data").join(all[0]).join("ended"), "damaged").unwrap();
        let attempt = |failed| live.open(failed).and_then(|mut writing| writing.step());
        assert!(attempt(ATTEMPTS - 1).is_err());
        let mut writing = live.open(ATTEMPTS).unwrap();
        read(&mut writing);
        assert_eq!(days(&writing), all);
        drop(writing);
        assert!(attempt(0).is_ok(), "it stands in the newest day");
    }

    #[test]
    fn days_of_practice_under_later_dates_keep_no_day_out() {
        let home = tempfile::tempdir().unwrap();
        let live = live(home.path());
        let practice = ["2026-04-01", "2026-04-02"];
        practice.iter().for_each(|day| _ = store_as(home.path(), day, 1, 200));
        let mut writing = live.open(0).unwrap();
        read(&mut writing);
        assert_eq!(days(&writing), practice[1..], "older ones have files");
        std::fs::remove_dir_all(home.path().join("data")).unwrap();
        (0..2_000).for_each(|_| _ = writing.step().unwrap());
        assert!(!writing.anew, "the disk may come back");
        store_as(home.path(), "2026-03-06", 2, 200);
        (0..2_000).for_each(|_| _ = writing.step().unwrap());
        assert!(writing.anew);
        drop(writing);
        let mut writing = live.open(0).unwrap();
        read(&mut writing);
        assert_eq!(days(&writing), ["2026-03-06", "2026-04-02"]);
        (0..3).for_each(|_| writing.remove_old().unwrap());
        assert_eq!(days(&writing), ["2026-03-06"]);
    }
}
