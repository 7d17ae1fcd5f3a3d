//! The thread that makes the files of past days.
//!
//! A day that is over and has no files gets them, the newest day first, also when it ended while the services were
//! down. Its files are written into a directory of another name, synced, and appear at once as a whole.

use super::batch::bust_of;
use super::dbn::{MBO, Mbo};
use super::orders::{self, Orders};
use super::tape::Tape;
use super::{ids, summary};
use crate::common::digests;
use crate::common::progress::Work;
use crate::disk::database::{Health, check_room, private_directory, public_directory};
use crate::disk::finished;
use crate::live::events::{self, Entry, Item};
use crate::live::records::market::Trade;
use crate::past::history::costs::{self, CostsOfDay};
use crate::past::history::lacking;
use crate::past::history::{Parquet, accounts, actions, closes, index};
use anyhow::{Context, bail, ensure};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::*;
use rialto_exchange::event::{Event, EventBody};
use rialto_replay::replay::stored_genesis;
use rialto_store::{
    Bookmark, DayView, Follower, LogIndex, Start, UpTo, day_names, files, newest_days,
};
use rustix::fs::{CWD, RenameFlags, renameat_with};
use rustix::io::Errno;
use std::collections::BTreeSet;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// How often it looks whether a day has ended.
const LOOK: Duration = Duration::from_secs(1);
/// Looks that it leaves out after an error: a day is read from its begin again.
const LOOKS_AFTER_ERROR: u32 = 60;
/// End of a directory's name until its files are complete.
const UNFINISHED: &str = ".tmp";
/// The file with the id of the event log that a day's files were made from.
pub(super) const LOG: &str = "log";
/// Each part of the services' directory, with the files that a day has there, and those that it may lack.
const PARTS: [(&str, &[&str], &[&str]); 2] = [
    (
        "public",
        &["trades.parquet", "candles.parquet", MBO, index::SUMMARY],
        &[index::INDEX, ids::COMPANIES],
    ),
    (
        "private",
        &[orders::FILE, costs::FILE],
        &[accounts::index::FILE, actions::FILE, closes::FILE, ids::ACCOUNTS, lacking::FILE],
    ),
];

/// What the thread works on.
pub struct Days {
    /// The exchange's data directory.
    pub exchange: PathBuf,
    /// The services' own.
    pub data: PathBuf,
    /// How it is.
    pub health: Arc<Health>,
}

/// What this run knows of days.
#[derive(Default)]
struct Done {
    /// They have their files, or no event and so no files.
    days: BTreeSet<String>,
    /// What was noted last: this day and all before it are not needed any more; empty = all are.
    noted: Option<String>,
}

impl Days {
    /// Runs until `stop` is set.
    pub fn run(&self, stop: &AtomicBool) {
        let mut done = Done::default();
        let (mut wait, mut is_indexed) = (0, false);
        while !stop.load(Ordering::Acquire) {
            if wait == 0 {
                match self.make_all(&mut done, stop) {
                    Ok(()) => self.health.works(),
                    Err(_) if stop.load(Ordering::Acquire) => break,
                    Err(error) => {
                        self.health.failed(&format!("{error:#}"));
                        wait = LOOKS_AFTER_ERROR;
                    }
                }
            } else {
                wait -= 1;
            }
            // After the first round: days without files are more urgent.
            if !std::mem::replace(&mut is_indexed, true) {
                self.index_all(stop);
            }
            std::thread::sleep(LOOK);
        }
    }

    /// Gives each day that has files its index and its lists of digests, the newest first. The day's log is not needed.
    fn index_all(&self, stop: &AtomicBool) {
        let days = self.data.join("public/days");
        for day in day_names(&*files(), &days).unwrap_or_default().iter().rev() {
            let dir = days.join(day);
            if !stop.load(Ordering::Acquire)
                && !dir.join(index::INDEX).exists()
                && let Err(error) = index::write(&dir)
            {
                tracing::warn!(
                    "store: day {day} gets no index, so it is read more slowly: {error:#}"
                );
            }
            for (dir, needed, further) in self.parts(day) {
                if !stop.load(Ordering::Acquire)
                    && dir.is_dir()
                    && !dir.join(digests::LIST).exists()
                    && let Err(error) = list_again(&dir, needed, further)
                {
                    tracing::warn!("store: {} gets no list of digests: {error}", dir.display());
                }
            }
        }
    }

    /// Makes the files of all days that are over and have none. One that cannot be read keeps no other back.
    fn make_all(&self, done: &mut Done, stop: &AtomicBool) -> anyhow::Result<()> {
        let Some(newest) = newest_days(&*files(), &self.exchange)?.0 else { return Ok(()) };
        let mut all = day_names(&*files(), &self.exchange)?;
        all.retain(|day| *day < newest.date || *day == newest.date && newest.ended.is_some());
        // Another day may get the name of one that is gone.
        done.days.retain(|day| {
            all.contains(day) && !self.parts(day).iter().any(|(dir, ..)| digests::is_marked(dir))
        });
        // A day of which a file was lost must stay until the file is there again.
        self.note(done, &all)?;
        let mut fault = Ok(());
        for day in all.iter().rev() {
            if stop.load(Ordering::Acquire) {
                return fault;
            }
            if done.days.contains(day) {
                continue;
            }
            if !self.is_made(day, stop) {
                ensure!(!stop.load(Ordering::Acquire), "the program ends");
                match self.make(day, stop).with_context(|| format!("files of day {day}")) {
                    Ok(true) => tracing::info!("store: the files of day {day} are complete"),
                    Ok(false) => {}
                    Err(error) => {
                        fault = Err(error);
                        continue;
                    }
                }
            }
            done.days.insert(day.clone());
        }
        self.note(done, &all)?;
        fault
    }

    /// [`PARTS`] with the day's directories.
    fn parts(&self, day: &str) -> [(PathBuf, &'static [&'static str], &'static [&'static str]); 2] {
        PARTS.map(|(part, needed, further)| {
            (self.data.join(part).join("days").join(day), needed, further)
        })
    }

    /// Whether all files of this very day are there and whole: another one may have had its name, and a disk may have damaged
    /// one. Cost: reads them, if that was not done for some weeks.
    fn is_made(&self, day: &str, stop: &AtomicBool) -> bool {
        let parts = self.parts(day);
        let Ok(noted) = std::fs::read_to_string(parts[0].0.join(LOG)) else { return false };
        // Files of a day that cannot be opened stay.
        let Ok(view) = DayView::open(&self.exchange.join(day)) else { return true };
        let is_good = |dir: &Path| {
            if !dir.join(digests::LIST).exists() {
                // Only files of older releases have none.
                let orders = Parquet::open(&parts[1].0.join(orders::FILE));
                return orders
                    .is_ok_and(|file| file.columns().all(|name| name != "first_order_id"));
            }
            if digests::is_checked(dir, LOG, SystemClock::new().wall()) {
                return true;
            }
            let read = digests::check(dir, || !stop.load(Ordering::Acquire));
            let read = read.inspect_err(|error| tracing::warn!("store: {error}"));
            matches!(read, Ok(true)).then(|| digests::note_checked(dir)).is_some()
        };
        noted == log_line(view.log(LogIndex::Event).options().log_id)
            && parts.iter().all(|(dir, needed, _)| digests::is_whole(dir, needed) && is_good(dir))
    }

    /// Notes the last of the days from the first one on that all have their files.
    fn note(&self, done: &mut Done, all: &[String]) -> anyhow::Result<()> {
        let is_done = |day: &&String| done.days.contains(*day);
        let last = all.iter().take_while(is_done).last().cloned().unwrap_or_default();
        if done.noted.as_ref() != Some(&last) {
            finished::note(&self.data, "store", &last)?;
            done.noted = Some(last);
        }
        Ok(())
    }

    /// Makes the files of a day; false when it has no events.
    fn make(&self, day: &str, stop: &AtomicBool) -> anyhow::Result<bool> {
        let Some(times) = times(&self.exchange, day)? else { return Ok(false) };
        let public = Draft::new(&public_directory(&self.data)?, day)?;
        let private = Draft::new(&private_directory(&self.data)?, day)?;
        check_room(&public.path)?;
        let mut follower = self.begin(day)?;
        let stored = stored_genesis(follower.day().context("the day is gone")?)?;
        let genesis = stored.genesis();
        let log_id = follower.bookmark().context("the day is gone")?.log_id;
        let mut tape = Tape::create(&public.path, day, genesis)?;
        let mut mbo = Mbo::create(&public.path, genesis, times)?;
        let mut orders = Orders::create(&private.path, day, &stored)?;
        let (mut costs, mut busted) = (CostsOfDay::new(&stored), BTreeSet::new());
        let work = self.health.begin(format!("day {day}"), follower.lag()?.records);
        read(&mut follower, &public.path, work, stop, |seq, time, event| {
            busted.extend(bust_of(event).map(|(_, number)| number.0));
            put_on_tape(&mut tape, &busted, seq, time, event)?;
            mbo.take(seq, time, event)?;
            costs.take(event, &busted);
            orders.take(seq, time, event, &costs.roster)
        })?;
        // A bust comes after its trade was written.
        if !busted.is_empty() {
            drop(tape);
            (tape, costs) = (Tape::create(&public.path, day, genesis)?, CostsOfDay::new(&stored));
            let mut follower = self.begin(day)?;
            let work = self.health.begin(format!("busts of day {day}"), follower.lag()?.records);
            read(&mut follower, &public.path, work, stop, |seq, time, event| {
                costs.take(event, &busted);
                put_on_tape(&mut tape, &busted, seq, time, event)
            })?;
        }
        let figures = tape.finish()?;
        mbo.finish()?;
        orders.finish(&costs.roster)?;
        ids::write([&public.path, &private.path], day, &stored.genesis().register, &costs.roster)?;
        costs.write(&private.path)?;
        lacking::Start::of(&stored, times.0).write(&private.path)?;
        if let Some(closing) = actions::closing(&self.exchange.join(day)) {
            actions::write(&private.path, &closing.actions)?;
            closes::write(&private.path, &closes::of(&closing))?;
        }
        summary::write(&public.path, &figures)?;
        index::write(&public.path)?;
        std::fs::write(public.path.join(LOG), log_line(log_id))?;
        for (draft, (_, needed, further)) in [&public, &private].into_iter().zip(PARTS) {
            list(&draft.path, needed, further)?;
        }
        // The public ones last: they say that a day is done.
        private.publish()?;
        public.publish()?;
        Ok(true)
    }

    /// A follower before the day's first event.
    fn begin(&self, day: &str) -> anyhow::Result<Follower> {
        let mut follower = follower(&self.exchange, Start::Day(day.into()));
        match events::next(&mut follower)? {
            Some(Item::Begins { day: begun, .. }) if begun == day => Ok(follower),
            _ => bail!("the day is gone"),
        }
    }
}

/// Writes the list of digests of those of these files that `dir` has.
fn list(dir: &Path, needed: &[&str], further: &[&str]) -> std::io::Result<()> {
    digests::write(dir, &[needed, further].concat()).map(|()| digests::note_checked(dir))
}

/// The same for files that have lost their list. Their index of orders goes: only that list could show its damage.
fn list_again(dir: &Path, needed: &[&str], further: &[&str]) -> std::io::Result<()> {
    match std::fs::remove_file(dir.join(accounts::index::FILE)) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(error),
        _ => list(dir, needed, further),
    }
}

/// Gives `each` the events up to the day's end. `dir`: where it writes.
fn read(
    follower: &mut Follower,
    dir: &Path,
    mut work: Work<'_>,
    stop: &AtomicBool,
    mut each: impl FnMut(Seq, Nanos, &Event) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    loop {
        match events::next(follower)? {
            Some(Item::Event(Entry { event: None, .. })) => {}
            Some(Item::Event(Entry { seq, time, event: Some(event) })) => {
                each(seq, time, &event)?;
                if seq.0.is_multiple_of(1 << 16) {
                    work.reach(seq.0);
                    check_room(dir)?;
                    if stop.load(Ordering::Acquire) {
                        bail!("the program ends; the next start makes them");
                    }
                }
            }
            Some(Item::Ends) => return Ok(()),
            _ => bail!("the day's log ends before its end"),
        }
    }
}

/// `busted`: match numbers.
pub(super) fn put_on_tape(
    tape: &mut Tape,
    busted: &BTreeSet<u64>,
    seq: Seq,
    time: Nanos,
    event: &Event,
) -> anyhow::Result<()> {
    if let EventBody::Directory(e) = &event.body {
        tape.list(e.locate, e.symbol);
    }
    tape.follow(event);
    let Some((locate, trade)) = Trade::of(seq, time, event) else { return Ok(()) };
    tape.take(locate, &Trade { busted: busted.contains(&trade.match_number.0), ..trade })
}

fn log_line(log_id: u64) -> String {
    format!("{log_id:016x}\n")
}

fn follower(exchange: &Path, start: Start) -> Follower {
    events::follower(exchange, UpTo::Archived, start)
}

/// Time of the first and the last event of a day that is over; `None` when it has none.
fn times(exchange: &Path, day: &str) -> anyhow::Result<Option<(Nanos, Nanos)>> {
    let mut start = follower(exchange, Start::Day(day.into()));
    if !matches!(events::next(&mut start)?, Some(Item::Begins { day: begun, .. }) if begun == day) {
        return Ok(None);
    }
    let count = start.lag()?.records;
    let first = match events::next(&mut start)? {
        Some(Item::Event(entry)) => entry.time,
        _ => return Ok(None),
    };
    let mark = start.bookmark().context("the day is gone")?;
    let before_last = Bookmark { seq: Seq(count - 1), ..mark };
    let mut end = follower(exchange, Start::Behind(before_last));
    while let Some(next) = events::next(&mut end)? {
        match next {
            Item::Event(entry) => return Ok(Some((first, entry.time))),
            Item::Begins { .. } => {}
            _ => break,
        }
    }
    bail!("the day's last event cannot be found")
}

/// A directory whose files are not complete. It goes with its value: a full disk gets its room back.
struct Draft {
    path: PathBuf,
    wanted: PathBuf,
}

impl Draft {
    /// In `days` of `parent`. What an earlier attempt left is removed.
    fn new(parent: &Path, day: &str) -> anyhow::Result<Draft> {
        let wanted = parent.join("days").join(day);
        let path = parent.join("days").join(format!("{day}{UNFINISHED}"));
        if path.exists() {
            std::fs::remove_dir_all(&path).with_context(|| path.display().to_string())?;
        }
        std::fs::create_dir_all(&path).with_context(|| path.display().to_string())?;
        Ok(Draft { path, wanted })
    }

    /// Gives the directory its name. It swaps places with the day's earlier files, so readers always find one of the two.
    fn publish(&self) -> anyhow::Result<()> {
        File::open(&self.path)?.sync_all()?;
        match renameat_with(CWD, &self.path, CWD, &self.wanted, RenameFlags::EXCHANGE) {
            Ok(()) => {}
            // There are no earlier files, or the file system cannot swap (NFS).
            Err(Errno::NOENT | Errno::INVAL | Errno::NOSYS) => {
                if self.wanted.exists() {
                    std::fs::remove_dir_all(&self.wanted)?;
                }
                std::fs::rename(&self.path, &self.wanted)?;
            }
            Err(error) => return Err(error).with_context(|| self.wanted.display().to_string()),
        }
        let parent = self.wanted.parent().unwrap_or(Path::new("."));
        Ok(File::open(parent)?.sync_all()?)
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        // Without success the next attempt does it.
        let _ = std::fs::remove_dir_all(&self.path);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::common::values::Day;
    use crate::live::records::market::{Candle, Resolution};
    use crate::live::records::tests::Day as RandomDay;
    use crate::past::history::costs::Costs;
    use crate::past::report::tests::{DAY, store, store_acts, store_day};

    #[test]
    fn a_day_with_the_name_of_another_one_gets_its_own_files() {
        let home = tempfile::tempdir().unwrap();
        let data = home.path().join("serve");
        std::fs::create_dir(&data).unwrap();
        let trades = [11, 12].map(|seed| {
            let place = home.path().join(seed.to_string());
            store(&place, seed, 400);
            let health = Arc::new(Health::new("files of past days"));
            let days = Days { exchange: place.join("data"), data: data.clone(), health };
            days.make_all(&mut Done::default(), &AtomicBool::new(false)).unwrap();
            assert_eq!(std::fs::read_to_string(data.join("read/store")).unwrap().trim(), DAY);
            std::fs::read(data.join("public/days").join(DAY).join("trades.parquet")).unwrap()
        });
        assert_ne!(trades[0], trades[1]);
    }

    #[test]
    fn files_that_have_lost_their_list_get_one_without_the_index_of_orders() {
        let home = tempfile::tempdir().unwrap();
        store(home.path(), 11, 400);
        let data = home.path().join("serve");
        std::fs::create_dir(&data).unwrap();
        let private = data.join("private/days").join(DAY);
        let health = Arc::new(Health::new("files of past days"));
        let (days, stop) =
            (Days { exchange: home.path().join("data"), data, health }, false.into());
        days.make_all(&mut Done::default(), &stop).unwrap();
        days.index_all(&stop);
        assert!(private.join(accounts::index::FILE).exists());

        std::fs::remove_file(private.join(digests::LIST)).unwrap();
        days.index_all(&stop);
        let list = std::fs::read_to_string(private.join(digests::LIST)).unwrap();
        assert!(list.contains("orders.parquet") && !list.contains(accounts::index::FILE), "{list}");
        assert!(!private.join(accounts::index::FILE).exists());
    }

    #[test]
    fn the_files_have_what_acts_have_added() {
        let home = tempfile::tempdir().unwrap();
        store_acts(home.path(), DAY);
        let data = home.path().join("serve");
        std::fs::create_dir(&data).unwrap();
        let health = Arc::new(Health::new("files of past days"));
        let days = Days { exchange: home.path().join("data"), data: data.clone(), health };
        days.make_all(&mut Done::default(), &AtomicBool::new(false)).unwrap();
        let public = data.join("public/days").join(DAY);
        let candles = index::candles(&public).unwrap();
        let added = candles.iter().find(|(symbol, _)| symbol.text() == "NEWC");
        assert_eq!(added.map(|(_, candle)| candle.volume), Some(30));

        let dbn = zstd::decode_all(File::open(public.join("mbo.dbn.zst")).unwrap()).unwrap();
        let length = u32::from_le_bytes(dbn[4..8].try_into().unwrap());
        let (header, records) = dbn.split_at(8 + length as usize);
        assert_eq!(header.windows(5).filter(|name| name == b"NEWC\0").count(), 2);
        let of_added = records.chunks(56).filter(|record| record[4] == 6);
        assert_eq!(of_added.map(|record| record[38]).collect::<Vec<_>>(), b"RATFCCC");

        let file = Parquet::open(&data.join("private/days").join(DAY).join(orders::FILE)).unwrap();
        let rows = file.find(0, "session", "NEWF01").unwrap();
        let column = |name| {
            let texts = file.texts(0, name, &rows).unwrap().into_iter().flatten();
            texts.map(|text| text.as_utf8().unwrap().to_string()).collect::<Vec<_>>()
        };
        for (name, value) in [("firm", "NEWF"), ("account", "N001"), ("symbol", "NEWC")] {
            assert_eq!(column(name), [value; 9]);
        }
        assert_eq!(column("self_match"), ["decrement"]);
        assert_eq!(column("canceled_by")[1..], ["self-match prevention", "terms", "end of day"]);

        // 10.60 before the split.
        let account = AccountName::new("N001").unwrap();
        let (costs, day) = (Costs::new(&data), Day::of(DAY).unwrap());
        let average = |today| {
            let today = (Day::of(today).unwrap(), &crate::live::records::tests::listed(&["NEWC"]));
            costs.after((vec![day], None), today, account).unwrap().known["NEWC"].times(1)
        };
        assert_eq!(["2026-03-09", "2026-03-06-B"].map(average), [5_3000, 10_6000]);
    }

    #[test]
    fn the_files_have_auctions_and_busts_and_nothing_hidden() {
        let home = tempfile::tempdir().unwrap();
        let random = store_day(home.path(), DAY, RandomDay::of_all_kinds(1, Vec::new()));
        let data = home.path().join("serve");
        std::fs::create_dir(&data).unwrap();
        let health = Arc::new(Health::new("files of past days"));
        let days = Days { exchange: home.path().join("data"), data: data.clone(), health };
        days.make_all(&mut Done::default(), &AtomicBool::new(false)).unwrap();
        let public = data.join("public/days").join(DAY);
        let (market, file) =
            (&random.records.market, Parquet::open(&public.join("trades.parquet")).unwrap());
        for (name, candle) in index::candles(&public).unwrap() {
            let symbol = market.symbol(market.locate(&name.text()).unwrap()).unwrap();
            let day = symbol.candles.of(Resolution::DAY).last().unwrap();
            assert_eq!(Candle { start: day.start, changed: day.changed, ..candle }, *day);
            let rows = file.find(0, "symbol", &name.text()).unwrap();
            let busted = file.numbers(0, "busted", &rows).unwrap();
            assert!(
                busted.iter().map(Option::is_some).eq(symbol.trades.iter().map(|of| of.busted))
            );
        }

        // Its orders are those of the feed, and its trades all matches.
        let dbn = zstd::decode_all(File::open(public.join("mbo.dbn.zst")).unwrap()).unwrap();
        let records = &dbn[8 + u32::from_le_bytes(dbn[4..8].try_into().unwrap()) as usize..];
        let (mut shown, mut trades) = (0_i64, 0);
        for record in records.chunks(56) {
            let shares = i64::from(u32::from_le_bytes(record[32..36].try_into().unwrap()));
            match record[38] {
                b'A' => shown += shares,
                b'C' => shown -= shares,
                action => trades += u64::from(action == b'T'),
            }
        }
        let books =
            (1..=5).flat_map(|n| [Side::Buy, Side::Sell].map(|side| random.rows(Locate(n), side)));
        assert_eq!(shown as u64, books.flatten().map(|(_, shares, _)| shares).sum::<u64>());
        assert_eq!(trades, random.records.tally.totals().trades);
    }

    #[test]
    fn a_day_whose_files_are_made_again_is_never_without_them() {
        let home = tempfile::tempdir().unwrap();
        let file = home.path().join("days").join(DAY).join(LOG);
        let draft = |text: &str| {
            let draft = Draft::new(home.path(), DAY).unwrap();
            std::fs::write(draft.path.join(LOG), text).unwrap();
            draft.publish().unwrap();
            draft
        };
        drop(draft("earlier"));
        let later = draft("later");
        assert_eq!(std::fs::read_to_string(&file).unwrap(), "later");
        // They were swapped, not removed before the later ones came.
        assert_eq!(std::fs::read_to_string(later.path.join(LOG)).unwrap(), "earlier");
        drop(later);
        assert_eq!(std::fs::read_dir(home.path().join("days")).unwrap().count(), 1);
    }

    #[test]
    fn a_lost_or_damaged_file_is_made_again() {
        let home = tempfile::tempdir().unwrap();
        store(home.path(), 11, 400);
        let data = home.path().join("serve");
        std::fs::create_dir(&data).unwrap();
        let health = Arc::new(Health::new("files of past days"));
        let days = Days { exchange: home.path().join("data"), data: data.clone(), health };
        let start = || days.make_all(&mut Done::default(), &AtomicBool::new(false)).unwrap();
        start();
        let public = crate::past::store::routes::FILES
            .map(|(name, _)| data.join("public/days").join(DAY).join(name));
        let private = data.join("private/days").join(DAY).join(orders::FILE);
        for path in public.iter().chain([&private]) {
            let before = std::fs::read(path).unwrap();
            std::fs::remove_file(path).unwrap();
            start();
            assert!(std::fs::read(path).unwrap() == before, "{}", path.display());
            let mut changed = before.clone();
            changed[before.len() - 9] ^= 1;
            std::fs::write(path, changed).unwrap();
            let checked = File::options().write(true).open(path.with_file_name(digests::CHECKED));
            checked.unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
            start();
            assert!(std::fs::read(path).unwrap() == before, "{}", path.display());
        }
        let list = private.with_file_name(digests::LIST);
        std::fs::remove_file(&list).unwrap();
        start();
        assert!(list.exists(), "nobody can say that the files are whole");
        // Without the day's log, what is left stays.
        std::fs::remove_file(&private).unwrap();
        std::fs::remove_dir_all(home.path().join("data").join(DAY)).unwrap();
        start();
        assert!(public.iter().all(|path| path.is_file()) && !private.exists());
        assert!(digests::is_damage(&digests::read(&private).unwrap_err()));
    }
}
