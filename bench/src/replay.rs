//! `rialto replay` and `rialto shadow` on a day of the standard streams, beside the same commands of another release.
//!
//! Writes a day's logs from a stream, then times whole processes on it, in turn. All that read the same day must come
//! to the same state hash. An older release cannot read a day of the newest rules, so the stream is written twice.

use crate::runner::Format::{Decimals, Ratio, Time};
use crate::runner::{Record, Rounds, table};
use crate::scope::core::{Core, opening, time_of};
use crate::stream::generate::generate;
use crate::stream::preset::Preset;
use crate::stream::reference::Plan;
use clap::Args;
use rialto_base::agent::Agent;
use rialto_base::clock::{Clock, SystemClock};
use rialto_exchange::command::Command;
use rialto_exchange::rules::CORE_VERSION;
use rialto_path::board::EngineStatus;
use rialto_path::engine::Engine;
use rialto_path::sequencer::Outbound;
use rialto_replay::snapshot;
use rialto_store::{AppendError, ArchiverOptions, CommitPolicy, Day, DaySpec, LogIndex, files};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::path::{Path, PathBuf};
use std::time::Duration;

#[derive(Args)]
pub struct ReplayArgs {
    /// Standard stream that the day is made of
    #[arg(long, value_enum, default_value = "multi")]
    preset: Preset,
    /// Program to time [default: the `rialto` beside this one]
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
    /// Program of another release to time in turn with it
    #[arg(long, value_name = "FILE")]
    against: Option<PathBuf>,
    /// Core version of the day that both programs read. `--program` also reads a day of this release's core version
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = clap::value_parser!(u16).range(1..=i64::from(CORE_VERSION)))]
    core_version: u16,
    /// How often each command is timed
    #[arg(long, value_name = "N", default_value_t = 5)]
    rounds: usize,
    /// Where the days are written: about 1.5 GB each [default: the directory for temporary files]
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

/// A command that is timed: its name, and a function that runs it with a program on a day and returns the state hash.
type Task = (&'static str, fn(&Path, &Path) -> Result<u64, String>);
const TASKS: [Task; 2] = [("replay", replay), ("shadow", shadow)];

/// A program on a day of one core version.
struct Row {
    program: PathBuf,
    core_version: u16,
}

pub fn run(args: &ReplayArgs) -> Result<(), String> {
    if args.preset == Preset::Venue {
        return Err("--preset venue: replay has no day with rules. Use single or multi".into());
    }
    let rows = rows(args)?;
    let root = args.dir.clone().unwrap_or_else(std::env::temp_dir);
    let scratch =
        tempfile::TempDir::new_in(&root).map_err(|e| format!("{}: {e}", root.display()))?;
    let plan = Plan::of(generate(&args.preset.recipe()));
    eprintln!("{}: {} orders and changes", args.preset.name(), plan.stream.steps.len());
    // By core version: the day, and the state hash of the first task that ran on it.
    let mut days: BTreeMap<u16, (PathBuf, Option<u64>)> = BTreeMap::new();
    for version in BTreeSet::from_iter(rows.iter().map(|row| row.core_version)) {
        let day = write_day(&scratch.path().join(version.to_string()), &plan, version);
        days.insert(version, (day.map_err(|e| e.to_string())?, None));
    }

    println!("processor time of the whole process; medians of {} rounds", args.rounds.max(1));
    for (name, task) in TASKS {
        // The warm-up brings the logs into the page cache.
        let times = Rounds::new(args.rounds).after_warm_up().run(&rows, |row, _| {
            let (day, known) = days.get_mut(&row.core_version).expect("each row has its day");
            let program = row.program.display();
            let before = children_time();
            let hash = task(&row.program, day)
                .map_err(|e| format!("{program} {name} {}: {e}", day.display()))?;
            if *known.get_or_insert(hash) != hash {
                return Err(format!("{program} {name} comes to another state: {hash:016x}"));
            }
            Ok(children_time() - before)
        })?;
        let ns = |time: &Duration| time.as_nanos() as f64;
        let against = args.against.as_ref().and(times.last());
        let records = rows.iter().zip(&times).map(|(row, own)| {
            Record::new(format!("core version {}", row.core_version))
                .column("time", Time, own.median(ns))
                .column(
                    "M commands/s",
                    Decimals(2),
                    plan.stream.steps.len() as f64 * 1e3 / own.median(ns),
                )
                .column("times as fast", Ratio, against.map(|other| other.ratio_to(own, ns)))
                .notes([row.program.display().to_string()])
        });
        print!("{}", table(name, &Vec::from_iter(records)));
    }
    Ok(())
}

/// The own program on a day of its newest rules and on the older day, then the other program on the older day.
fn rows(args: &ReplayArgs) -> Result<Vec<Row>, String> {
    let beside = || std::env::current_exe().ok()?.parent().map(|dir| dir.join("rialto"));
    let own = args.program.clone().or_else(beside).ok_or("--program: which one?")?;
    let older = args.core_version;
    let mut rows = vec![(own.clone(), CORE_VERSION), (own, older)];
    rows.dedup();
    rows.extend(args.against.clone().map(|other| (other, older)));
    let row = |(program, core_version): (PathBuf, u16)| match program.is_file() {
        true => Ok(Row { program, core_version }),
        false => Err(format!("{}: no such program; build it first", program.display())),
    };
    rows.into_iter().map(row).collect()
}

/// Reads the command log and applies it.
fn replay(program: &Path, day: &Path) -> Result<u64, String> {
    let state = output(program, ["replay", "--json"], day)?;
    let state: Value = serde_json::from_slice(&state).map_err(|e| e.to_string())?;
    let hash = state["state_hash"].as_str().and_then(|hex| u64::from_str_radix(hex, 16).ok());
    hash.ok_or_else(|| format!("no state hash in {state}"))
}

/// Also compares each event with the event log, and writes snapshots. They are removed, so the next shadow begins at
/// Genesis again.
fn shadow(program: &Path, day: &Path) -> Result<u64, String> {
    output(program, ["shadow", "--once"], day)?;
    let found = snapshot::list(&*files(), day).map_err(|e| e.to_string())?;
    let paths = Vec::from_iter(found.into_iter().map(|seq| day.join(snapshot::name_of(seq))));
    let newest = snapshot::read(&*files(), paths.first().ok_or("no snapshot was written")?);
    paths.iter().try_for_each(std::fs::remove_file).map_err(|e| e.to_string())?;
    Ok(newest.map_err(|e| e.to_string())?.state_hash)
}

/// What the program prints. Err: it cannot be started, or what it said when it failed.
fn output(program: &Path, words: [&str; 2], day: &Path) -> Result<Vec<u8>, String> {
    let output = std::process::Command::new(program).args(words).arg(day).output();
    match output.map_err(|e| e.to_string())? {
        output if output.status.success() => Ok(output.stdout),
        output => Err(String::from_utf8_lossy(&output.stderr).trim_end().into()),
    }
}

/// Processor time of all children that have ended: unlike the clock on the wall it does not count the time that
/// others had the processor.
pub fn children_time() -> Duration {
    // SAFETY: an all-zero rusage is a valid value of the plain C structure, and the call writes one.
    let usage = unsafe {
        let mut usage: libc::rusage = std::mem::zeroed();
        libc::getrusage(libc::RUSAGE_CHILDREN, &raw mut usage);
        usage
    };
    let time = |t: libc::timeval| Duration::new(t.tv_sec as u64, t.tv_usec as u32 * 1_000);
    time(usage.ru_utime) + time(usage.ru_stime)
}

/// A day that was stopped in good order: its directory.
fn write_day(dir: &Path, plan: &Plan, core_version: u16) -> Result<PathBuf, Box<dyn Error>> {
    use crate::measure::Engine as _;
    let spec = DaySpec {
        storage: files(),
        segment_bytes: 64 << 20,
        hot_segments_max: 8,
        ..DaySpec::small(dir)
    };
    let clock = SystemClock::new();
    let day = Day::open(&spec, clock.now())?;
    let mut writers = Vec::new();
    for log in LogIndex::ALL {
        writers.push(day.log(log).writer(&day.log(log).recover()?)?);
    }
    let mut archiver = day.archiver(ArchiverOptions::AT_ONCE)?;
    let (genesis, opening) = opening(plan, core_version);
    let stream = Core::translate(plan);
    for command in opening.iter().chain(&stream) {
        let (kind, len) = command.size();
        loop {
            let time = time_of(writers[0].next_seq());
            match writers[0].append(kind, 0, time, 1, len, |out| Command::write(command, out)) {
                Ok(_) => break,
                Err(AppendError::Full) => _ = archiver.duty_cycle(clock.now()),
                Err(AppendError::TooLong) => panic!("a command longer than a segment"),
            }
        }
        CommitPolicy::Memory.advance(day.control(), LogIndex::Command);
    }
    let events = writers.pop().expect("one for each log");
    let existing = day.log(LogIndex::Event).reader_unbounded()?;
    let outbound =
        Outbound::new(events, existing, day.control().clone(), 1, genesis.sessions_max());
    let make_room = || {
        archiver.duty_cycle(clock.now());
        day.control().archive_failed().or(day.control().archive_waits()).is_none()
    };
    Engine::start(day.log(LogIndex::Command).reader()?, outbound, EngineStatus::new(), make_room)?;
    drop((archiver, writers));
    assert!(day.seal()?, "everything is archived");
    let found = day.dir().to_path_buf();
    day.retire_hot()?;
    Ok(found)
}
