//! Random days of the exchange itself, written as an exchange writes them, and what their reports say.

mod acts;
mod ids;
mod regulation;
mod settlement;
mod surveillance;
mod trading;

use super::check::Checker;
use super::day::{DayReport, ReportError};
use super::files::Outcome;
use super::reading::{Reading, ReadingError};
use super::sqlite::DATABASE;
use super::{Reporter, Standing};
use crate::common::digests::CHECKED;
use crate::config::Config;
use crate::disk::database::{DatabaseError, Health, open_reader};
use crate::live::records::tests::Day as RandomDay;
use rialto_base::types::*;
use rialto_exchange::closing::Closing;
use rialto_exchange::command::{Command, Phase, kind};
use rialto_exchange::event::EventBody;
use rialto_store::{ArchiverOptions, CommitPolicy, Day, DaySpec, LogIndex, Writer};
use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, LazyLock};

/// Name of the days.
pub const DAY: &str = "2026-03-06";

/// The example, with an ISIN and an owner.
pub static CONFIG: LazyLock<Config> = LazyLock::new(|| {
    let more = "[serve.settlement]\ncurrency = 'EUR'\nisin.ALPH = 'DE000BAY0017'\n\
                [[serve.owner]]\nname = 'Meyer'\naccounts = ['A001', 'B001']";
    let (path, text) = (Path::new("rialto.toml"), include_str!("../../../../rialto.toml"));
    Config::parse(path, rialto_control::config::Config::parse(path, text).unwrap(), more).unwrap()
});

thread_local! {
    /// Steps that this thread still does before it is "killed"; below 0 = it lives.
    static LEFT: Cell<i64> = const { Cell::new(-1) };
}

/// See [`super::step`].
pub fn step() {
    let left = LEFT.get();
    LEFT.set(left.saturating_sub(1).max(-1));
    assert!(left != 0, "killed by the test");
}

/// A day of `steps` messages that has ended, in the data directory below `home`.
pub fn store(home: &Path, seed: u64, steps: usize) -> RandomDay {
    store_as(home, DAY, seed, steps)
}

/// The same under another name.
pub fn store_as(home: &Path, name: &str, seed: u64, steps: usize) -> RandomDay {
    let (random, day) = store_open(home, name, seed, steps);
    end(&random, day);
    random
}

/// The day of [`RandomDay::with_acts`].
pub fn store_acts(home: &Path, name: &str) -> RandomDay {
    store_day(home, name, RandomDay::with_acts(1))
}

/// Ends an open day, and stores it.
pub fn store_day(home: &Path, name: &str, random: RandomDay) -> RandomDay {
    let (random, day) = write_open(home, name, random);
    end(&random, day);
    random
}

/// Notes balances and end, as an exchange does.
fn end(random: &RandomDay, day: Day) {
    let closing = Closing::of(&random.exchange, Seq(1));
    fs::write(day.dir().join("closing"), closing.encode()).unwrap();
    assert!(day.seal().unwrap());
    day.note_ended(closing.state_hash).unwrap();
    assert!(day.retire_hot().unwrap());
}

/// The same day with all of its events on the disk, and without its end.
fn store_open(home: &Path, name: &str, seed: u64, steps: usize) -> (RandomDay, Day) {
    let mut random = RandomDay::new(seed);
    random.apply(&Command::Phase(Phase::Open));
    (0..steps).for_each(|_| random.step());
    write_open(home, name, random)
}

/// Ends the trading of `random`, and writes its logs.
fn write_open(home: &Path, name: &str, mut random: RandomDay) -> (RandomDay, Day) {
    random.apply(&Command::EndOfDay);
    while random.exchange.continue_wanted() {
        random.apply(&Command::Continue);
    }
    let spec = DaySpec { date: name.into(), segment_bytes: 8 << 20, ..DaySpec::small(home) };
    let day = Day::open(&spec, Nanos(1)).unwrap();
    let writer = |log: LogIndex| day.log(log).writer(&day.log(log).recover().unwrap()).unwrap();
    let [mut commands, mut events] = LogIndex::ALL.map(writer);
    let append = |writer: &mut Writer, kind, time, payload: &[u8]| {
        writer.append(kind, 0, time, 0, payload.len(), |to| to.copy_from_slice(payload)).unwrap();
    };
    let begin = random.log[0].1;
    for part in random.exchange.stored_genesis().payloads(commands.payload_bytes_max()) {
        append(&mut commands, kind::GENESIS, begin, part);
    }
    for (_, time, event) in &random.log {
        let mut payload = vec![0; event.size()];
        event.encode(&mut payload);
        append(&mut events, event.body.kind(), *time, &payload);
    }
    LogIndex::ALL.iter().for_each(|log| _ = CommitPolicy::Memory.advance(day.control(), *log));
    let mut archiver = day.archiver(ArchiverOptions::AT_ONCE).unwrap();
    archiver.drain().unwrap();
    drop((commands, events, archiver));
    (random, day)
}

fn report<'a>(data: &'a Path, reports: &Path) -> DayReport<'a> {
    DayReport { data, day: DAY, dir: reports.join(DAY), sqlite: true, config: &CONFIG }
}

pub fn make(report: &DayReport<'_>) -> Outcome {
    let (health, never) = (Health::new("report"), AtomicBool::new(false));
    report.make(&mut None, false, &health, &never).unwrap().expect("the day has ended")
}

/// Every file but the database.
fn files(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let files = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let files = files.filter(|path| path.extension().is_some_and(|extension| extension == "csv"));
    files.map(|path| (path.file_name().unwrap().into(), fs::read(&path).unwrap())).collect()
}

/// The same, and every row of the database.
fn content(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut content = files(dir);
    for table in
        ["progress", "orders", "executions", "acts", "transfers", "busts", "obligations", "owners"]
    {
        content.insert(
            PathBuf::from(table),
            rows(dir, &format!("SELECT * FROM {table}")).into_bytes(),
        );
    }
    content
}

fn rows(dir: &Path, sql: &str) -> String {
    let db = open_reader(&dir.join(DATABASE)).unwrap();
    let mut select = db.prepare(sql).unwrap();
    let columns = select.column_count();
    let rows = select.query_map([], |row| {
        let fields = (0..columns).map(|at| format!("{:?}", row.get_ref(at).unwrap()));
        Ok(fields.collect::<Vec<_>>().join("|"))
    });
    rows.unwrap().map(Result::unwrap).collect::<Vec<_>>().join("\n")
}

fn count(dir: &Path, sql: &str) -> i64 {
    open_reader(&dir.join(DATABASE)).unwrap().query_row(sql, [], |row| row.get(0)).unwrap()
}

#[test]
fn sums_of_random_days_are_the_closing_balances() {
    for seed in 1..=6 {
        let home = tempfile::tempdir().unwrap();
        let random = store(home.path(), seed, 1_500);
        let (data, reports) = (home.path().join("data"), home.path().join("reports"));
        let report = report(&data, &reports);
        assert_eq!(report.finished(), None);
        assert_eq!(make(&report), Outcome::Reconciled, "seed {seed}");
        assert_eq!(report.finished(), Some(Outcome::Reconciled));
        let events = |which: fn(&EventBody) -> bool| {
            random.log.iter().filter(|(.., event)| which(&event.body)).count() as i64
        };
        let executions = events(|body| matches!(body, EventBody::Executed(_)));
        assert!(executions > 100, "{executions}");
        assert_eq!(count(&report.dir, "SELECT count(*) FROM executions"), executions);
        let orders = events(|body| {
            matches!(body, EventBody::Accepted(_) | EventBody::Replaced(_) | EventBody::Rejected(_))
        });
        assert_eq!(count(&report.dir, "SELECT count(*) FROM orders"), orders);
        // Every share of an order was executed, canceled, or went on in the order that replaced it.
        let wrong = "SELECT count(*) FROM orders WHERE state NOT IN ('rejected', 'replaced') AND \
                     (leaves != 0 OR state = 'open' OR quantity != executed + canceled)";
        assert_eq!(count(&report.dir, wrong), 0, "seed {seed}");
        let pairs = "SELECT count(*) FROM executions a JOIN executions b ON a.other_seq = b.seq AND b.other_seq = a.seq \
                     AND a.match_number = b.match_number AND a.side != b.side AND a.other_firm = b.firm";
        assert_eq!(count(&report.dir, pairs), executions);
    }
}

#[test]
fn killed_between_any_two_steps_it_comes_to_the_same() {
    let home = tempfile::tempdir().unwrap();
    store_acts(home.path(), DAY);
    let data = home.path().join("data");
    let whole = report(&data, &home.path().join("whole"));
    make(&whole);
    let expected = content(&whole.dir);
    for steps in 0.. {
        let report = report(&data, &home.path().join(format!("killed-{steps}")));
        LEFT.set(steps);
        let killed = catch_unwind(AssertUnwindSafe(|| make(&report))).is_err();
        LEFT.set(-1);
        if !killed {
            assert!(steps > 15, "{steps} steps");
            break;
        }
        make(&report);
        assert!(content(&report.dir) == expected, "killed after {steps} steps");
    }
}

#[test]
fn an_open_day_has_rows_and_no_files() {
    let home = tempfile::tempdir().unwrap();
    let (random, day) = store_open(home.path(), DAY, 11, 400);
    let (data, reports) = (home.path().join("data"), home.path().join("reports"));
    let report = report(&data, &reports);
    let (health, never) = (Health::new("report"), AtomicBool::new(false));
    assert_eq!(report.make(&mut None, false, &health, &never).unwrap(), None);
    let read = content(&report.dir);
    assert!(!read[Path::new("executions")].is_empty() && !report.dir.join("summary.csv").exists());
    end(&random, day);
    assert_eq!(make(&report), Outcome::Reconciled);
    assert_eq!(content(&report.dir)[Path::new("executions")], read[Path::new("executions")]);
}

#[test]
fn a_live_report_has_the_open_orders_and_comes_to_the_same() {
    let home = tempfile::tempdir().unwrap();
    store_acts(home.path(), DAY);
    let data = home.path().join("data");
    let [daily, live] = ["daily", "live"].map(|name| report(&data, &home.path().join(name)));
    make(&daily);
    let (health, never) = (Health::new("report"), AtomicBool::new(false));
    let follow = || live.make(&mut None, true, &health, &never).unwrap();
    for _ in 0..2 {
        // After one more transaction.
        LEFT.set(1);
        assert!(catch_unwind(AssertUnwindSafe(follow)).is_err());
        let mark = rows(&live.dir, "SELECT cast(substr(bookmark, 29) AS INTEGER) FROM progress");
        let through = mark.trim_matches(|c: char| !c.is_ascii_digit());
        let orders = format!("SELECT seq, quantity FROM orders WHERE seq <= {through}");
        assert_eq!(rows(&live.dir, &orders), rows(&daily.dir, &orders));
        assert!(count(&live.dir, "SELECT count(*) FROM orders WHERE state = 'open'") > 0);
    }
    assert_eq!(follow(), Some(Outcome::Reconciled));
    assert!(content(&live.dir) == content(&daily.dir));
    assert_eq!(count(&live.dir, "SELECT count(*) FROM sqlite_schema WHERE type = 'index'"), 1);
}

#[test]
fn without_a_database_the_files_are_the_same() {
    let home = tempfile::tempdir().unwrap();
    store_acts(home.path(), DAY);
    let data = home.path().join("data");
    let with = report(&data, &home.path().join("with"));
    let without = DayReport { sqlite: false, ..report(&data, &home.path().join("without")) };
    assert_eq!([make(&with), make(&without)], [Outcome::Reconciled; 2]);
    assert!(!without.dir.join(DATABASE).exists() && files(&without.dir) == files(&with.dir));
    assert_eq!(without.finished(), Some(Outcome::Reconciled));
    // A report keeps its database, and gets one when that is asked for.
    assert_eq!(DayReport { sqlite: false, ..with }.finished(), Some(Outcome::Reconciled));
    assert_eq!(DayReport { sqlite: true, ..without }.finished(), None);
}

#[test]
fn a_file_that_is_cut_or_changed_is_made_again() {
    let home = tempfile::tempdir().unwrap();
    store(home.path(), 8, 1_500);
    let (data, own) = (home.path().join("data"), home.path().join("serve"));
    fs::create_dir(&own).unwrap();
    let (standing, never) = (Standing::new(), AtomicBool::new(false));
    let mut reporter = Reporter::new(&CONFIG, &data, &own, &standing);
    reporter.round(&never);
    let path = own.join("private/reports").join(DAY).join("executions.csv");
    let good = fs::read(&path).unwrap();
    let mut changed = good.clone();
    changed[good.len() - 20] ^= 1;
    let lines = good.split_inclusive(|byte| *byte == b'\n');
    for bytes in [lines.take(3).collect::<Vec<_>>().concat(), changed] {
        fs::write(&path, bytes).unwrap();
        assert!(crate::common::digests::read(&path).is_err());
        reporter.round(&never);
        assert!(crate::common::digests::read(&path).unwrap() == good);
    }
    fs::remove_file(path.with_file_name(crate::common::digests::LIST)).unwrap();
    assert_eq!(report(&data, &own.join("private/reports")).finished(), None);
}

#[test]
fn a_reading_says_what_is_stored_and_what_is_lost() {
    let home = tempfile::tempdir().unwrap();
    let events = store(home.path(), 3, 200).log.len() as u64;
    let read = |stored| {
        let mut reading = Reading::begin(&home.path().join("data"), DAY, Seq(stored)).unwrap();
        let batches = std::iter::from_fn(|| reading.next().transpose());
        let told = batches.map(|batch| batch.map(|of| (of.through.0, of.is_stored, of.is_last)));
        told.collect::<Result<Vec<_>, _>>()
    };
    let batches = read(130).unwrap();
    assert_eq!(batches[..3], [(100, true, false), (130, true, false), (230, false, false)]);
    assert!(read(events).unwrap().ends_with(&[(events, true, false), (events, false, true)]));
    assert!(matches!(read(events + 1), Err(ReadingError::Lost(from)) if from == events + 1));
}

#[test]
fn a_damaged_database_is_made_again() {
    let home = tempfile::tempdir().unwrap();
    store(home.path(), 8, 400);
    let (data, reports) = (home.path().join("data"), home.path().join("reports"));
    let report = report(&data, &reports);
    make(&report);
    let expected = content(&report.dir);
    let database = report.dir.join(DATABASE);
    let good = fs::read(&database).unwrap();
    let mut damaged = good.clone();
    damaged[4096..].chunks_mut(4096).for_each(|page| page[..100].fill(0xA5));
    let text = b"this is no database, whatever its name says".repeat(100);
    for bytes in [damaged, text, Vec::new(), good[..good.len() / 2].to_vec()] {
        fs::write(&database, &bytes).unwrap();
        assert_eq!(report.finished(), None);
        make(&report);
        assert!(content(&report.dir) == expected, "{} bytes", bytes.len());
    }
    fs::remove_file(report.dir.join("cash.csv")).unwrap();
    assert_eq!(report.finished(), None);
    make(&report);
    assert!(content(&report.dir) == expected);
}

#[test]
fn other_balances_are_told_by_account_and_symbol() {
    let home = tempfile::tempdir().unwrap();
    let random = store(home.path(), 9, 400);
    let (data, reports) = (home.path().join("data"), home.path().join("reports"));
    let mut closing = Closing::of(&random.exchange, Seq(1));
    closing.accounts[0].cash.0 += 12_345;
    let (symbol, shares) = closing.accounts[1].shares.iter_mut().next().unwrap();
    let symbol = *symbol;
    *shares -= 7;
    let file = data.join(DAY).join("closing");
    fs::write(&file, closing.encode()).unwrap();
    let report = report(&data, &reports);
    assert_eq!(make(&report), Outcome::Differs(2));
    let ends = |file: &str, account: &str, end: &str| {
        let text = fs::read_to_string(report.dir.join(file)).unwrap();
        let line = text.split("\r\n").find(|line| line.contains(account));
        assert!(line.is_some_and(|line| line.ends_with(end)), "{line:?}");
    };
    let [first, second] = [0, 1].map(|at| closing.accounts[at].name);
    ends("cash.csv", &format!(",{first},"), &format!(",1.2345,0.0000,0.0000,{first}"));
    ends("positions.csv", &format!(",{second},{symbol},"), &format!(",-7,0,0,{second},"));
    ends("summary.csv", "not reconciled", ",2");
    fs::remove_file(file).unwrap();
    assert_eq!(make(&report), Outcome::NotCompared);
}

#[test]
fn what_nobody_can_reconcile_is_no_alarm() {
    let outcomes =
        [Outcome::Reconciled, Outcome::Differs(3), Outcome::NotCompared, Outcome::NoBalances];
    let read = |outcome: Outcome| Outcome::of(outcome.text(), outcome.differences());
    assert_eq!(outcomes.map(read), outcomes);
    let outcomes = outcomes.iter().enumerate().map(|(day, outcome)| (day.to_string(), *outcome));
    let standing = Standing::new();
    standing.outcomes().extend(outcomes);
    assert_eq!(standing.not_reconciled(), (2, 3));
}

#[test]
fn the_report_of_another_exchange_is_kept() {
    let home = tempfile::tempdir().unwrap();
    let reports = home.path().join("reports");
    for exchange in ["one", "two"] {
        let place = home.path().join(exchange);
        store(&place, 10, 100);
        assert_eq!(make(&report(&place.join("data"), &reports)), Outcome::Reconciled);
    }
    let kept: Vec<_> = fs::read_dir(&reports).unwrap().map(|entry| entry.unwrap().path()).collect();
    assert!(kept.len() == 2 && kept.iter().all(|dir| dir.join("summary.csv").exists()), "{kept:?}");
}

#[test]
fn a_day_that_fails_keeps_no_other() {
    const NEWER: &str = "2026-03-09";
    let home = tempfile::tempdir().unwrap();
    store(home.path(), 12, 100);
    store_as(home.path(), NEWER, 13, 100);
    let (data, own) = (home.path().join("data"), home.path().join("serve"));
    fs::create_dir(&own).unwrap();
    let (standing, never) = (Standing::new(), AtomicBool::new(false));
    let mut reporter = Reporter::new(&CONFIG, &data, &own, &standing);
    let mut round = || {
        reporter.round(&never);
        let done: Vec<String> = standing.outcomes().keys().cloned().collect();
        (done, standing.waiting(), standing.health.fault().unwrap_or_default())
    };
    // The newest day comes first.
    LEFT.set(0);
    let (done, waiting, fault) = round();
    assert_eq!((done, waiting), (vec![DAY.to_string()], 1));
    assert!(fault.contains(NEWER) && fault.contains("a fault in this program"), "{fault}");
    let dir = own.join("private/reports").join(NEWER);
    fs::remove_dir_all(&dir).unwrap();
    fs::write(&dir, "no directory").unwrap();
    let (_, waiting, fault) = round();
    assert!(waiting == 1 && fault.contains("private/reports"), "{fault}");
    fs::remove_file(&dir).unwrap();
    std::thread::sleep(super::LOOK);
    let both = vec![DAY.to_string(), NEWER.to_string()];
    assert_eq!(round(), (both, 0, String::new()));
}

#[test]
fn only_cheap_attempts_follow_each_other() {
    let of_tables = |error| ReportError::Database(DatabaseError::sqlite(Path::new("a"), error));
    let full = rusqlite::ffi::Error::new(rusqlite::ffi::SQLITE_FULL);
    assert!(!of_tables(rusqlite::Error::SqliteFailure(full, None)).is_costly());
    // The tables were made anew before this was returned.
    assert!(of_tables(rusqlite::Error::QueryReturnedNoRows).is_costly());
    assert!(ReportError::Database(DatabaseError::Damaged("a".into())).is_costly());
    assert!(ReportError::Reading(ReadingError::Gone).is_costly());
}

#[test]
fn older_reports_are_read_behind_the_others() {
    let home = tempfile::tempdir().unwrap();
    store(home.path(), 14, 1_500);
    let (data, own) = (home.path().join("data"), home.path().join("serve"));
    fs::create_dir(&own).unwrap();
    let never = Arc::new(AtomicBool::new(false));
    let round = |standing: &Standing| {
        Reporter::new(&CONFIG, &data, &own, standing).round(&never);
    };
    let dir = own.join("private/reports").join(DAY);
    round(&Standing::new());
    let expected = content(&dir);
    let removable = || fs::read_to_string(own.join("read/report")).unwrap().trim().to_string();
    assert_eq!(removable(), DAY);
    let restart = || {
        let standing = Arc::new(Standing::new());
        round(&standing);
        assert_eq!((standing.outcomes().len(), standing.unread().len()), (1, 1));
        assert_eq!(removable(), "", "its report may be damaged");
        Checker { own: own.clone(), standing, stop: never.clone() }
    };
    let checker = restart();
    checker.standing.makes.store(true, std::sync::atomic::Ordering::Release);
    assert!(!checker.check_next(), "a report is being made");
    checker.standing.makes.store(false, std::sync::atomic::Ordering::Release);
    assert!(checker.check_next() && !checker.check_next());
    assert_eq!(checker.standing.outcomes().len(), 1);
    round(&checker.standing);
    assert_eq!(removable(), DAY);
    // The next start knows of it, for some time.
    let standing = Standing::new();
    round(&standing);
    assert_eq!((standing.unread().len(), removable()), (0, DAY.to_string()));
    let checked = File::options().write(true).open(dir.join(CHECKED)).unwrap();
    checked.set_modified(std::time::UNIX_EPOCH).unwrap();
    // A page that nobody needs to see whether the report is complete.
    let database = dir.join(DATABASE);
    let mut bytes = fs::read(&database).unwrap();
    let middle = bytes.len() / 8192 * 4096;
    bytes[middle..middle + 4096].fill(0xA5);
    fs::write(&database, bytes).unwrap();
    let checker = restart();
    assert!(checker.check_next());
    assert_eq!(checker.standing.outcomes().len(), 0);
    round(&checker.standing);
    assert_eq!(checker.standing.outcomes().len(), 1);
    assert!(!dir.join(CHECKED).exists(), "it is another database");
    assert!(content(&dir) == expected);
    checker.standing.unread().insert(DAY.into());
    checker.standing.outcomes().clear();
    assert!(!checker.check_next(), "its outcome is not noted yet");
}
