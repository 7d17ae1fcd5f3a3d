//! What the report and the files of an ended day cost, beside a bare reading of the same event log.
//!
//! Fills a day of each size with the synthetic flow, and runs `rialto-serve` on it, once for each of the two services.

use crate::replay::children_time;
use clap::Args;
use rialto::clock::{Clock, SystemClock};
use rialto::config::Config;
use rialto::exchange::event::{Event, EventBody};
use rialto::store::{Followed, Follower, LogIndex, UpTo, files};
use rialto::topology::Filler;
use std::error::Error;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::Duration;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const SYMBOLS: u32 = 100;
const FIRMS: u32 = 20;
/// Between two looks at a service.
const LOOK: Duration = Duration::from_millis(20);

#[derive(Args)]
pub struct RecordsArgs {
    /// Commands of each day
    #[arg(long, value_name = "N,...", value_delimiter = ',', default_value = "1000000,10000000")]
    #[arg(value_parser = clap::value_parser!(u64).range(1_000..))]
    commands: Vec<u64>,
    /// Only one day, of 100,000 commands
    #[arg(long, conflicts_with = "commands")]
    quick: bool,
    /// Program to time, such as that of another release [default: the `rialto-serve` beside this one]
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
    /// Where the days are written: about 500 bytes for each command [default: the directory for temporary files]
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Leave the days and their records there
    #[arg(long)]
    keep: bool,
}

/// What one piece of work took.
#[derive(Clone, Copy, Default)]
struct Cost {
    processor: Duration,
    clock: Duration,
    /// Bytes at most, without mapped files.
    memory: Option<u64>,
    /// Bytes.
    disk: u64,
}

pub fn run(args: &RecordsArgs) -> std::result::Result<(), String> {
    let program = args.program.clone().map_or_else(|| crate::wire::program("rialto-serve"), Ok)?;
    let root = args.dir.clone().unwrap_or_else(std::env::temp_dir);
    for commands in if args.quick { &[100_000][..] } else { &args.commands } {
        let mut place =
            tempfile::TempDir::new_in(&root).map_err(|e| format!("{}: {e}", root.display()))?;
        place.disable_cleanup(args.keep);
        measure(&program, place.path(), *commands).map_err(|e| e.to_string())?;
        if args.keep {
            println!("kept: {}", place.path().display());
        }
    }
    Ok(())
}

fn measure(program: &Path, place: &Path, commands: u64) -> Result<()> {
    let config = place.join("rialto.toml");
    std::fs::write(&config, configuration())?;
    let mut filler = Filler::open(&Config::load(&config)?, SystemClock::new(), 1)?;
    let (day, filled) = (filler.dir().to_path_buf(), filler.fill_to(commands)?);
    let resting = filler.progress().1;
    if !(filled && filler.close()?) {
        return Err("the day could not be written".into());
    }
    let name = day.file_name().unwrap_or_default().to_string_lossy();
    let (reading, events, executions) = read(&day)?;
    println!(
        "\n{commands} commands: {events} events, {executions} executions, {resting} orders open at the end"
    );
    println!(
        "{:14}{:>14}{:>14}{:>11}{:>11}   a billion: processor, disk",
        "", "us a command", "on the clock", "memory", "disk"
    );
    tell("bare reading", reading, commands);

    let own = place.join("serve");
    let report = serve(program, place, "report", &name)?;
    let reports = own.join("private/reports").join(&*name);
    let summary = std::fs::read_to_string(reports.join("summary.csv"))?;
    if !summary.contains(&format!(",reconciled,over,{},", executions / 2)) {
        return Err(format!("the report does not agree with the log:\n{summary}").into());
    }
    let report = Cost { disk: bytes(&reports, "")?, ..report };
    tell("report", report, commands);
    let store = serve(program, place, "store", &name)?;
    let of = |part: &str| bytes(&own.join(part).join("days").join(&*name), "");
    let store = Cost { disk: of("public")? + of("private")?, ..store };
    tell("files", store, commands);
    let both = Cost {
        processor: report.processor + store.processor,
        clock: report.clock + store.clock,
        memory: report.memory.zip(store.memory).map(|(one, other)| one + other),
        disk: report.disk + store.disk,
    };
    tell("both", both, commands);
    Ok(())
}

fn tell(what: &str, Cost { processor, clock, memory, disk }: Cost, commands: u64) {
    let (each, billion) = (processor.as_secs_f64() / commands as f64, 1e9 / commands as f64);
    let megabytes = |bytes: u64| format!("{:.0} MB", bytes as f64 / 1e6);
    println!(
        "{what:14}{:14.2}{:12.1} s{:>11}{:>11}{:19.0} min{:5.0} GB",
        each * 1e6,
        clock.as_secs_f64(),
        memory.map_or("-".into(), megabytes),
        megabytes(disk),
        each * 1e9 / 60.0,
        disk as f64 * billion / 1e9,
    );
}

/// A venue whose flow keeps some 100,000 orders open. No port of it is opened.
fn configuration() -> String {
    let mut text = String::from(
        "[venue]\nname = \"BENCH\"\ndata = \"data\"\nhot = \"hot\"\ndegraded = true\ntest_keys = true\n\
         [capacity]\norders_max = 200000\nsegment_mib = 16\nhot_segments_max = 8\n\
         [gateway]\nlisten = \"127.0.0.1:9001\"\n\
         [feed]\ninterface = \"127.0.0.1\"\na = \"239.192.0.1:9101\"\nb = \"239.192.0.2:9102\"\n\
         repair = \"127.0.0.1:9103\"\n[serve]\ndata = \"serve\"\n",
    );
    text.extend((0..SYMBOLS).map(|n| format!("[[symbol]]\nname = \"S{n:03}\"\n")));
    text.extend((1..=FIRMS).map(|n| {
        format!(
            "[[firm]]\nname = \"F{n:03}\"\n[[account]]\nname = \"A{n:03}\"\nfirm = \"F{n:03}\"\n\
             [[session]]\nuser = \"F{n:03}01\"\nfirm = \"F{n:03}\"\naccount = \"A{n:03}\"\n\
             allow = [\"127.0.0.1\"]\nkey = \"{n:064}\"\n"
        )
    }));
    text
}

/// Checks and decodes each event, as the services do. Returns the cost, the events, and the executions among them.
fn read(day: &Path) -> Result<(Cost, u64, u64)> {
    let clock = SystemClock::new();
    let (begun, before) = (clock.now(), own_time());
    let mut follower = Follower::of_day(files(), day, LogIndex::Event, UpTo::Archived);
    let (mut events, mut executions) = (0, 0);
    while let Some(followed) = follower.next()? {
        if let Followed::Record(record) = followed {
            let body = Event::decode(record.kind, record.payload).map(|event| event.body);
            events += 1;
            executions +=
                u64::from(matches!(std::hint::black_box(body), Some(EventBody::Executed(_))));
        }
    }
    let (processor, clock) = (own_time() - before, Duration::from_nanos(clock.now().since(begun)));
    Ok((Cost { processor, clock, memory: None, disk: bytes(day, "event-")? }, events, executions))
}

/// Runs one service until it says that it has finished `day`.
fn serve(program: &Path, place: &Path, service: &str, day: &str) -> Result<Cost> {
    let (log, clock) = (place.join(format!("{service}.log")), SystemClock::new());
    let (out, begun, before) = (File::create(&log)?, clock.now(), children_time());
    let mut command = Command::new(program);
    command.arg("--config").arg(place.join("rialto.toml")).args(["--only", service]);
    let child = command.stdout(out.try_clone()?).stderr(out).spawn();
    let mut child = Running(child.map_err(|e| format!("{}: {e}", program.display()))?);
    let text = |path: &Path| std::fs::read_to_string(path).unwrap_or_default();
    let (note, mut memory) = (place.join("serve/read").join(service), None);
    while text(&note).trim() != day {
        if child.0.try_wait()?.is_some() || text(&log).contains(" ERROR ") {
            return Err(format!("the service {service} failed:\n{}", text(&log)).into());
        }
        memory = memory.max(crate::host::own_memory(child.0.id()));
        std::thread::sleep(LOOK);
    }
    let clock = Duration::from_nanos(clock.now().since(begun));
    drop(child);
    Ok(Cost { processor: children_time() - before, clock, memory, disk: 0 })
}

/// A process that ends with this value.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

/// Processor time of this thread.
fn own_time() -> Duration {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the call writes one timespec.
    unsafe { libc::clock_gettime(libc::CLOCK_THREAD_CPUTIME_ID, &raw mut time) };
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

/// Of the files in `dir` whose names begin with `prefix`.
fn bytes(dir: &Path, prefix: &str) -> Result<u64> {
    let mut all = 0;
    for entry in std::fs::read_dir(dir).map_err(|e| format!("{}: {e}", dir.display()))? {
        let entry = entry?;
        if entry.file_name().to_string_lossy().starts_with(prefix) {
            all += entry.metadata()?.len();
        }
    }
    Ok(all)
}
