//! What the report and the files of an ended day cost, beside a bare reading of the same event log.
//!
//! Fills a day of each size with the synthetic flow, and runs `rialto-serve` on it, once for each of the two services.

use crate::replay::children_time;
use crate::runner::Format::{Time, Whole};
use crate::runner::{Record, table};
use clap::Args;
use rialto_base::clock::{Clock, SystemClock};
use rialto_control::config::Config;
use rialto_exchange::event::{Event, EventBody};
use rialto_load::fill::Filler;
use rialto_store::{Followed, Follower, LogIndex, UpTo, day_names, files};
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
    #[arg(long, value_name = "N,...", value_delimiter = ',', default_value = "3000000,30000000")]
    #[arg(value_parser = clap::value_parser!(u64).range(1_000..))]
    commands: Vec<u64>,
    /// Only one day, of 100,000 commands
    #[arg(long, conflicts_with = "commands")]
    quick: bool,
    /// Program to time, such as that of another release [default: the `rialto-serve` beside this one]
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
    /// Directory with `rialto` and `rialto-serve` of another release: they do the same on a day of their own
    #[arg(long, value_name = "DIR")]
    against: Option<PathBuf>,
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
    let program =
        args.program.clone().map_or_else(|| crate::launch::program("rialto-serve"), Ok)?;
    let root = args.dir.clone().unwrap_or_else(std::env::temp_dir);
    for commands in if args.quick { &[100_000][..] } else { &args.commands } {
        let place = || {
            let mut place =
                tempfile::TempDir::new_in(&root).map_err(|e| format!("{}: {e}", root.display()))?;
            place.disable_cleanup(args.keep);
            if args.keep {
                println!("kept: {}", place.path().display());
            }
            std::fs::write(place.path().join("rialto.toml"), configuration()?)?;
            Result::Ok(place)
        };
        let both = || {
            let home = place()?;
            let own = measure(&program, home.path(), &fill(home.path(), *commands)?, *commands)?;
            drop(home);
            if let Some(dir) = &args.against {
                let other = place()?;
                let day = fill_with(&dir.join("rialto"), other.path(), *commands)?;
                let other = measure(&dir.join("rialto-serve"), other.path(), &day, *commands)?;
                println!(
                    "\nthis release takes {:.2} times the other one's processor time",
                    own.div_duration_f64(other)
                );
            }
            Result::Ok(())
        };
        both().map_err(|e| e.to_string())?;
    }
    Ok(())
}

/// Makes a day in `place`, and returns its directory.
pub fn fill(place: &Path, commands: u64) -> Result<PathBuf> {
    let mut filler =
        Filler::open(&Config::load(&place.join("rialto.toml"))?, SystemClock::new(), 1)?;
    let day = filler.dir().to_path_buf();
    match filler.fill_to(commands)? && filler.close()? {
        true => Ok(day),
        false => Err("the day could not be written".into()),
    }
}

/// The same with another release, which may not read the days of this one. Its venue runs until it has ended the day.
fn fill_with(rialto: &Path, place: &Path, commands: u64) -> Result<PathBuf> {
    let (data, log) = (place.join("data"), File::create(place.join("fill.log"))?);
    let start = |words: &[&str]| {
        let mut command = Command::new(std::path::absolute(rialto)?);
        let child = command
            .args(words)
            .current_dir(place)
            .stdout(log.try_clone()?)
            .stderr(log.try_clone()?)
            .spawn();
        Result::Ok(Running(child.map_err(|e| format!("{}: {e}", rialto.display()))?))
    };
    let failed = || format!("{} failed:\n{}", rialto.display(), text(&place.join("fill.log")));
    let clock = SystemClock::new();
    let begun = clock.now();
    start(&["fill", "--tail", "0", "--commands", &commands.to_string()])?.0.wait()?;
    let day = data.join(day_names(&*files(), &data)?.first().ok_or_else(failed)?);
    // A venue refuses an end that lies before the day's last command.
    let seconds = clock.now().since(begun) / 1_000_000_000 + 1;
    let hours = format!("[venue]\ntrial_day_seconds = {seconds}\nlinger_seconds = 1");
    let short = configuration()?.replacen("[venue]", &hours, 1);
    std::fs::write(place.join("rialto.toml"), short)?;
    let mut venue = start(&["run"])?;
    while !day.join("ended").exists() {
        venue.0.try_wait()?.map_or(Ok(()), |_| Err(failed()))?;
        std::thread::sleep(LOOK);
    }
    drop(venue);
    day_names(&*files(), &data)?[1..]
        .iter()
        .try_for_each(|later| std::fs::remove_dir_all(data.join(later)))?;
    Ok(day)
}

fn text(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap_or_default()
}

/// Returns the processor time of both services.
fn measure(program: &Path, place: &Path, day: &Path, commands: u64) -> Result<Duration> {
    let name = day.file_name().unwrap_or_default().to_string_lossy();
    let (reading, events, executions) = read(day)?;
    println!(
        "\n{}, {commands} commands: {events} events, {executions} executions",
        program.display()
    );

    let own = place.join("serve");
    let report = serve(program, place, "report", &name)?;
    let reports = own.join("private/reports").join(&*name);
    let summary = std::fs::read_to_string(reports.join("summary.csv"))?;
    if !summary.contains(&format!(",reconciled,over,{},", executions / 2)) {
        return Err(format!("the report does not agree with the log:\n{summary}").into());
    }
    let report = Cost { disk: bytes(&reports, "")?, ..report };
    let store = serve(program, place, "store", &name)?;
    let of = |part: &str| bytes(&own.join(part).join("days").join(&*name), "");
    let store = Cost { disk: of("public")? + of("private")?, ..store };
    let both = Cost {
        processor: report.processor + store.processor,
        clock: report.clock + store.clock,
        memory: report.memory.zip(store.memory).map(|(one, other)| one + other),
        disk: report.disk + store.disk,
    };
    let rows = [("bare reading", reading), ("report", report), ("files", store), ("both", both)];
    print!("{}", table("", &rows.map(|(name, cost)| record(name, cost, commands))));
    Ok(both.processor)
}

fn record(name: &str, cost: Cost, commands: u64) -> Record {
    let to_billion = 1e9 / commands as f64;
    Record::new(name)
        .column("a command", Time, cost.processor.as_nanos() as f64 / commands as f64)
        .column("on the clock", Time, cost.clock.as_nanos() as f64)
        .column("memory, MB", Whole, cost.memory.map(|bytes| bytes as f64 / 1e6))
        .column("disk, MB", Whole, cost.disk as f64 / 1e6)
        .column(
            "a billion: processor, min",
            Whole,
            cost.processor.as_secs_f64() * to_billion / 60.0,
        )
        .column("disk, GB", Whole, cost.disk as f64 * to_billion / 1e9)
}

/// A venue whose flow keeps some 100,000 orders open. Its ports on loopback are free now.
pub fn configuration() -> Result<String> {
    let sockets = [(); 2].map(|()| std::net::UdpSocket::bind("127.0.0.1:0"));
    let [gateway, repair] = sockets.map(|socket| socket?.local_addr());
    let (gateway, repair) = (gateway?, repair?);
    let mut text = format!(
        "[venue]\nname = \"BENCH\"\ndata = \"data\"\nhot = \"hot\"\ndegraded = true\ntest_keys = true\n\
         durability = \"memory\"\nself_match = \"none\"\n\
         [capacity]\norders_max = 200000\nsegment_mib = 16\nhot_segments_max = 8\n\
         [gateway]\nlisten = \"{gateway}\"\n\
         [feed]\ninterface = \"127.0.0.1\"\na = \"239.192.0.1:9101\"\nb = \"239.192.0.2:9102\"\n\
         repair = \"{repair}\"\n[storage]\npack = false\n[serve]\ndata = \"serve\"\n",
    );
    text.extend((0..SYMBOLS).map(|n| format!("[[symbol]]\nname = \"S{n:03}\"\n")));
    text.extend((1..=FIRMS).map(|n| {
        format!(
            "[[firm]]\nname = \"F{n:03}\"\n[[account]]\nname = \"A{n:03}\"\nfirm = \"F{n:03}\"\n\
             [[session]]\nuser = \"F{n:03}01\"\nfirm = \"F{n:03}\"\naccount = \"A{n:03}\"\n\
             allow = [\"127.0.0.1\"]\nkey = \"{n:064}\"\n"
        )
    }));
    Ok(text)
}

/// The time of a bare reading of the events of `day`.
pub fn reading(day: &Path) -> Result<Duration> {
    Ok(read(day)?.0.clock)
}

/// Time and memory of one service of the venue in `place`, until it has finished `day`.
pub fn service(
    program: &Path,
    place: &Path,
    name: &str,
    day: &str,
) -> Result<(Duration, Option<u64>)> {
    serve(program, place, name, day).map(|cost| (cost.clock, cost.memory))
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
    Duration::from_nanos(crate::host::Usage::now().cpu_ns)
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
