//! The reports in PostgreSQL (docs/postgres.md): the rows of each day's event log, then the sums of its report's files.
//!
//! Has a thread and a reading of its own, so a server that is away or slow delays no file. Keeps no state on this host but
//! the note for `rialto days remove`: the server says what it has. An error of one day keeps none of the others.

mod connect;
mod load;
mod server;
mod tables;

pub use connect::Credentials;

use super::files::{Outcome, SUMMARY};
use super::reading::ReadingError;
use super::{LOOK, rest};
use crate::common::digests;
use crate::common::progress::Work;
use crate::config::{Config, PostgresConfig, Reports};
use crate::disk::database::{Health, keep_running, private_directory};
use crate::disk::finished;
use anyhow::Context;
use load::{Differs, Load};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_store::{DayView, FoundDay, LogIndex, all_days, files as disk};
use server::{Server, explain};
use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;
use tables::Stored;

/// Its name in the log and in the note of finished days.
const NAME: &str = "postgres";
/// The first pause after an error of the server. It doubles up to the second: a full server gets a batch each time.
const PAUSES: [Duration; 2] = [Duration::from_millis(200), Duration::from_secs(5)];
/// How long a day with a fault of its own rests, ns: the next attempt reads it from its start.
const REST_NS: u64 = 60_000_000_000;

/// What operators hear of it.
#[derive(Debug)]
pub struct Backlog {
    /// Whether rows can be written, and the progress of a long day.
    pub health: Arc<Health>,
    /// Days that have ended, and that the server is not known to have completely.
    pub days: AtomicU64,
}

/// Starts the thread. It ends soon after `stop` is set, whatever the server does.
pub fn start(
    config: &Config,
    postgres: &PostgresConfig,
    stop: Arc<AtomicBool>,
) -> std::io::Result<(Arc<Backlog>, JoinHandle<()>)> {
    let shared = Arc::new(Backlog { health: Health::new(NAME).into(), days: AtomicU64::new(0) });
    let (config, postgres, backlog) = (config.clone(), postgres.clone(), shared.clone());
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let work = move || {
        keep_running(&backlog.health, &stop, || {
            let mut reporter = Reporter {
                config: &config,
                live: postgres.live,
                backlog: &backlog,
                server: Server::new(&postgres, &config.back_office.owners, &backlog.health, &stop),
                clock: SystemClock::new(),
                stored: BTreeMap::new(),
                days: BTreeMap::new(),
                work: None,
                noted: None,
            };
            let mut pause = PAUSES[0];
            while !stop.load(Ordering::Acquire) {
                match runtime.block_on(reporter.round()) {
                    Ok(true) => pause = PAUSES[0],
                    Ok(false) => rest(LOOK, &stop),
                    Err(_) if stop.load(Ordering::Acquire) => {}
                    Err(error) => {
                        backlog.health.failed(&explain(&error));
                        // Within the runtime, which closes the socket.
                        runtime.block_on(tokio::task::yield_now());
                        rest(pause, &stop);
                        pause = PAUSES[1].min(2 * pause);
                    }
                }
            }
        });
        // Without waiting for a name server.
        runtime.shutdown_background();
    };
    Ok((shared, std::thread::Builder::new().name(NAME.into()).spawn(work)?))
}

/// What this host knows of a day.
#[derive(Default)]
struct Day {
    /// Of its event log, in hex; with `FoundDay::ended`, which differs for a new day of the same name.
    log_id: Option<(Option<u64>, String)>,
    load: Option<Load>,
    /// Why it is not in the database, and when it is tried again.
    fault: Option<(String, Nanos)>,
}

struct Reporter<'a> {
    config: &'a Config,
    live: bool,
    backlog: &'a Backlog,
    server: Server<'a>,
    clock: SystemClock,
    /// As the server said last.
    stored: BTreeMap<String, Stored>,
    days: BTreeMap<String, Day>,
    /// The ended day that is being sent, and its progress.
    work: Option<(String, Work<'a>)>,
    /// Day that was noted as the last one that nobody needs here.
    noted: Option<String>,
}

impl Reporter<'_> {
    /// Does one step for the newest day that has work; an open day comes last. False = there was none.
    async fn round(&mut self) -> anyhow::Result<bool> {
        let days = all_days(&*disk(), &self.config.exchange.data)?;
        let names: Vec<_> = days.iter().map(|day| day.date.as_str()).collect();
        self.days.retain(|name, _| names.contains(&name.as_str()));
        let open = usize::from(days.last().is_some_and(|day| day.ended.is_none()));
        let (ended, open) = days.split_at(days.len() - open);
        self.count_waiting(ended);
        self.stored = self.server.run(async |client| tables::stored(client, &names).await).await?;
        let mut has_worked = false;
        for found in ended.iter().rev().chain(if self.live { open } else { &[] }) {
            let mut day = self.days.remove(&found.date).unwrap_or_default();
            let stepped = self.step(found, &mut day).await;
            let day = self.days.entry(found.date.clone()).or_insert(day);
            match stepped.with_context(|| format!("day {}", found.date)) {
                Ok(false) => {}
                Ok(true) => has_worked = true,
                Err(error) if is_of_the_day(&error) => {
                    day.load = None;
                    day.fault = Some((explain(&error), self.clock.now().plus(REST_NS)));
                }
                Err(error) => return Err(error),
            }
            if has_worked {
                break;
            }
        }
        self.count_waiting(ended);
        self.note_finished(ended)?;
        match self.days.values().rev().find_map(|day| day.fault.as_ref()) {
            Some((why, _)) => self.backlog.health.failed(why),
            None => self.backlog.health.works(),
        }
        if !has_worked {
            self.server.has_caught_up();
            self.work = None;
        }
        Ok(has_worked)
    }

    /// False = nothing can be done for this day now.
    async fn step(&mut self, found: &FoundDay, day: &mut Day) -> anyhow::Result<bool> {
        let (name, stored) = (&found.date, self.stored.get(&found.date).cloned());
        // Whoever deletes the day's row does not have to wait.
        if stored.is_some()
            && day.fault.as_ref().is_some_and(|(_, again)| self.clock.now() < *again)
        {
            return Ok(false);
        }
        day.fault = None;
        let log_id = match &day.log_id {
            Some((ended, log_id)) if ended.is_some() && *ended == found.ended => log_id,
            _ => {
                let id = DayView::open(&found.dir)?.log(LogIndex::Event).options().log_id;
                &day.log_id.insert((found.ended, format!("{id:016x}"))).1
            }
        };
        let Some(stored) = &stored else {
            day.load = None;
            self.server.run(async |client| tables::begin(client, name, log_id).await).await?;
            return Ok(true);
        };
        if stored.log_id != *log_id {
            return Err(Differs(name.clone()).into());
        }
        if !stored.complete {
            let load = match day.load.take().filter(|load| load.fits(stored.position)) {
                Some(load) => load,
                None => match Load::begin(&self.config.exchange.data, name) {
                    Err(error)
                        if found.ended.is_none()
                            && matches!(error.downcast_ref(), Some(ReadingError::NotArchived)) =>
                    {
                        return Ok(false);
                    }
                    load => load?,
                },
            };
            if found.ended.is_some() {
                self.show_progress(name, load.progress(), stored.position.seq.unsigned_abs());
            }
            return day.load.insert(load).step(&mut self.server, stored).await;
        }
        day.load = None;
        let config = self.config;
        if config.reports == Reports::Off {
            return Ok(false);
        }
        let dir = private_directory(&config.data)?.join("reports").join(name);
        // The time first: a report that is made again meanwhile is then sent again.
        let (Some(made_ns), Some(outcome)) = (made_ns(&dir), Outcome::in_summary(&dir)) else {
            return Ok(false);
        };
        let result = outcome.text();
        let is_as_good = |theirs| rank(theirs, stored.report_ns) >= rank(result, made_ns);
        if stored.result.as_deref().is_some_and(is_as_good) {
            return Ok(false);
        }
        // The report is made again.
        if !digests::is_whole(&dir, &[]) {
            return Ok(false);
        }
        let send = async |client: &mut _| {
            if let Some(transaction) = tables::lock(client, name, stored).await? {
                tables::commit_files(transaction, name, &dir, made_ns).await?;
                tracing::info!("{NAME}: the report of day {name} is in the database: {result}");
            }
            Ok(true)
        };
        self.server.run(send).await
    }

    fn show_progress(&mut self, name: &str, (done, events): (u64, u64), stored: u64) {
        self.work.take_if(|(day, _)| day != name || done == 0);
        let begin = || (name.into(), self.backlog.health.begin(format!("day {name}"), events));
        let (_, work) = self.work.get_or_insert_with(begin);
        if done < stored { work.repeat(done) } else { work.reach(done) }
    }

    /// True when the database has all of this host's day.
    fn is_done(&self, name: &str) -> bool {
        let own = self.days.get(name).and_then(|day| day.log_id.as_ref());
        self.stored.get(name).is_some_and(|stored| {
            let has_files = stored.result.is_some() || self.config.reports == Reports::Off;
            stored.complete && has_files && own.is_some_and(|(_, log_id)| *log_id == stored.log_id)
        })
    }

    fn count_waiting(&self, ended: &[FoundDay]) {
        let waiting = ended.iter().filter(|day| !self.is_done(&day.date)).count();
        self.backlog.days.store(waiting as u64, Ordering::Relaxed);
    }

    /// Tells `rialto days remove` which days it may remove. The note goes back if the server has lost a day.
    fn note_finished(&mut self, ended: &[FoundDay]) -> anyhow::Result<()> {
        let done = ended.iter().take_while(|day| self.is_done(&day.date));
        let day = done.last().map(|day| day.date.clone()).unwrap_or_default();
        if !ended.is_empty() && self.noted.as_ref() != Some(&day) {
            let own = &self.config.data;
            finished::note(own, NAME, &day)
                .with_context(|| own.join("read").display().to_string())?;
            self.noted = Some(day);
        }
        Ok(())
    }
}

/// When the report in `dir` was completed, ns since 1970; `None` = it is not complete.
fn made_ns(dir: &Path) -> Option<i64> {
    let file = std::fs::metadata(dir.join(SUMMARY)).ok()?;
    Some(file.mtime().saturating_mul(1_000_000_000).saturating_add(file.mtime_nsec()))
}

/// Of two reports of a day, the database gets the one with the better result, or else the newer one. All hosts agree on
/// this order, so they do not replace each other's files for ever.
fn rank(result: &str, made_ns: i64) -> (bool, bool, i64) {
    (result == Outcome::Reconciled.text(), result != Outcome::NotCompared.text(), made_ns)
}

/// True if other days may still be written: the error is in this day's files, rows or partitions.
fn is_of_the_day(error: &anyhow::Error) -> bool {
    match error.downcast_ref::<tokio_postgres::Error>() {
        // Source: PostgreSQL 15, Error Codes: data exception, integrity constraint violation, undefined table.
        Some(error) => error.code().is_some_and(|code| {
            ["22", "23", "42P01"].iter().any(|class| code.code().starts_with(class))
        }),
        None => {
            error.is::<Differs>()
                || error.is::<ReadingError>()
                || error.is::<rialto_store::StoreError>()
                || error.is::<std::io::Error>()
        }
    }
}
