//! `day`: a whole trading day on the real venue, with everything that runs beside it, and with kills.
//!
//! One thread sends (`day/sender.rs`). This one is the operator: it acts, kills, ends the day, and checks what is stored.

mod cpu;
mod nodes;
mod sender;
mod tenths;

use crate::launch::{check_interrupt, program};
use crate::runner::aim::{at_least, at_most};
use crate::runner::{JsonArgs, joined, rounded, write_file};
use clap::Args;
use cpu::{Cost, Meter};
use nodes::Nodes;
use rialto_base::clock::{Clock, SystemClock};
use rialto_control::status::Status;
use rialto_load::chart;
use rialto_store::spare_bytes;
use sender::{Progress, Sent};
use serde_json::json;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use tenths::Tenths;

type Result<T> = std::result::Result<T, String>;

const GB: u64 = 1_000_000_000;
/// The aim for both logs, packed, and what they take before that; bytes for each message.
const PACKED_BYTES: u64 = 35;
const PLAIN_BYTES: u64 = 290;
/// What the report and the day's files take for each message, bytes.
const RECORDS_BYTES: u64 = 210;
/// A sender with a schedule waits while a node has more than this to pack.
const WAITING_BYTES_MAX: u64 = 4 * GB;
/// The same for a sender that goes as fast as it can. The packers have the lowest priority, and get no CPU until it waits. They
/// take longer for this much than the operator takes to see that they are done.
const WAITING_BYTES_UNPACED: u64 = 128_000_000;
/// The operator acts so many times.
const ACTS: u64 = 12;
/// The operator looks at the nodes this often.
const LOOK: Duration = Duration::from_millis(200);
/// A thread that wants a CPU for less than this in each of two seconds has caught up.
const IDLE_NS: u64 = 100_000_000;

#[derive(Args)]
pub struct DayArgs {
    /// Messages of the brokers
    #[arg(long, default_value_t = 10_000_000, value_name = "N", value_parser = clap::value_parser!(u64).range(100_000..=3_000_000_000))]
    messages: u64,
    /// 1: one machine. 3: a cluster
    #[arg(long, default_value = "1", value_name = "N", value_parser = ["1", "3"])]
    voters: String,
    /// How often the venue, or the leader, is killed [default: 3, in a cluster 5]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(0..=100))]
    kills: Option<u64>,
    /// Mean rate in messages a second, five times that at the open and the close; open loop [default: as fast as the
    /// host allows]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1_000..=2_000_000))]
    rate: Option<u64>,
    /// Directory with `rialto` and `rialto-serve` of another release. They trade the same day first, and the processor
    /// time is given as a multiple of theirs
    #[arg(long, value_name = "DIR")]
    against: Option<PathBuf>,
    #[command(flatten)]
    json: JsonArgs,
    /// SVG file for rate, latency and outages over time
    #[arg(long, value_name = "FILE")]
    chart: Option<PathBuf>,
}

/// What the operator has seen while orders flowed.
struct Watched {
    /// The most own memory of all processes in the first tenth, and in the whole day, bytes. One look would not do: a
    /// shadow that is started again has none for a moment.
    memory: (u64, u64),
    /// The most commands behind a newest snapshot.
    unsaved_max: u64,
    /// How long each killed node took to be ready again, ms.
    starts_ms: Vec<u64>,
    cpu: Meter,
    tenths: Tenths,
}

/// A day after its closing auction.
struct Traded {
    sent: Sent,
    watched: Watched,
    cost: Cost,
}

pub fn run(args: &DayArgs) -> Result<()> {
    let voters = if args.voters == "3" { 3 } else { 1 };
    let (messages, kills) = (args.messages, args.kills.unwrap_or(if voters == 3 { 5 } else { 3 }));
    let has_records = check_room(messages, voters)?;
    let own = [program("rialto")?, program("rialto-serve")?];
    let other = args.against.as_deref().map(programs_in).transpose()?;
    let without = if has_records {
        ""
    } else {
        ", without reports and day files: the disk has no room for them"
    };
    println!(
        "a day of {messages} messages on {voters} node(s) with {kills} kill(s); the services follow{without}"
    );
    let trade_on = |programs: [PathBuf; 2]| {
        println!("{}:", programs[0].display());
        let mut nodes = Nodes::start(programs, voters as usize, has_records)?;
        let traded = trade(args, kills, &mut nodes).and_then(|(sent, mut watched)| {
            let cost = catch_up(args, &nodes, &sent, &mut watched.cpu)?;
            watched.tenths.look(&watched.cpu, args.messages);
            print!("{}\n{}", cost.text(voters - 1), watched.tenths.text());
            Ok(Traded { sent, watched, cost })
        });
        traded.inspect_err(|_| eprint!("{}", nodes.venue.log_tail())).map(|traded| (nodes, traded))
    };
    let against = match other.map(trade_on).transpose()? {
        Some((mut nodes, traded)) => nodes.venue.stop().map(|()| Some(traded.cost))?,
        None => None,
    };
    let (mut nodes, traded) = trade_on(own)?;
    conclude(args, &mut nodes, &traded, against.as_ref())
        .inspect_err(|_| eprint!("{}", nodes.venue.log_tail()))
}

/// `rialto` and `rialto-serve` in `dir`.
fn programs_in(dir: &Path) -> Result<[PathBuf; 2]> {
    let [rialto, serve] = ["rialto", "rialto-serve"].map(|name| {
        let path = dir.join(name);
        path.canonicalize().map_err(|e| format!("--against needs {}: {e}", path.display()))
    });
    Ok([rialto?, serve?])
}

/// Err if the disk has no room for the logs. True if it has room for reports and day files too.
fn check_room(messages: u64, voters: u64) -> Result<bool> {
    let dir = std::env::temp_dir();
    let free =
        spare_bytes(&dir).map_err(|e| format!("{}: {e}", dir.display()))?.unwrap_or(u64::MAX);
    let logs = voters
        * ((PLAIN_BYTES * messages).min(PACKED_BYTES * messages + WAITING_BYTES_MAX) + GB / 2);
    if free < logs {
        let fits = (free / voters).saturating_sub(WAITING_BYTES_MAX + GB / 2) / PACKED_BYTES;
        let fits = fits.max((free / voters).saturating_sub(GB / 2) / PLAIN_BYTES);
        let [free, logs] = [free, logs].map(|bytes| bytes as f64 / 1e9);
        return Err(format!(
            "{} has {free:.1} GB free, and this day needs {logs:.1} GB. --messages {fits} would fit; TMPDIR names another disk",
            dir.display()
        ));
    }
    Ok(free >= logs + RECORDS_BYTES * messages)
}

/// From the opening call to the closing auction.
fn trade(args: &DayArgs, kills: u64, nodes: &mut Nodes) -> Result<(Sent, Watched)> {
    let (progress, addresses) = (&Progress::default(), nodes.addresses());
    // A process is told to end when the thread that started it does. So this thread starts them all.
    std::thread::scope(|scope| {
        let sender = scope.spawn(|| sender::run(args, &addresses, progress));
        let watched = operate(args, kills, nodes, progress, || sender.is_finished());
        progress.is_given_up.store(watched.is_err(), Relaxed);
        let sent = joined(sender);
        watched.and_then(|watched| Ok((sent?, watched)))
    })
}

fn operate(
    args: &DayArgs,
    kills: u64,
    nodes: &mut Nodes,
    progress: &Progress,
    has_ended: impl Fn() -> bool,
) -> Result<Watched> {
    let messages = args.messages;
    let mut watched = Watched {
        memory: (0, 0),
        unsaved_max: 0,
        starts_ms: Vec::new(),
        cpu: Meter::default(),
        tenths: Tenths::of(messages),
    };
    let unpacked_max = args.rate.map_or(WAITING_BYTES_UNPACED, |_| WAITING_BYTES_MAX);
    // The kills keep out of the first and the last tenth, which are compared.
    let kill_at = |done: u64| {
        if done < kills {
            messages / 10 + messages * 8 / 10 * (done + 1) / (kills + 1)
        } else {
            u64::MAX
        }
    };
    let (mut killed, mut acts) = (0, 0);
    while !has_ended() {
        check_interrupt()?;
        // Orders flow during a kill, but not past the next one, and not into the closing auction.
        progress.allowed.store(
            if killed < kills { kill_at(killed + 1).min(messages * 9 / 10) } else { u64::MAX },
            Relaxed,
        );
        let (sent, statuses) = (progress.sent.load(Relaxed), nodes.venue.statuses()?);
        let unpacked = unpacked_bytes(&statuses);
        progress.unpacked_bytes.store(unpacked, Relaxed);
        progress.must_wait.store(unpacked > unpacked_max, Relaxed);
        // The wait for the opening auction is not counted: it takes as long for any number of messages.
        if progress.is_open.load(Relaxed) {
            watched.cpu.look(&nodes.roots(&statuses));
            watched.tenths.look(&watched.cpu, sent);
        }
        progress
            .is_open
            .store(statuses.iter().any(|status| status.phase.as_deref() == Some("open")), Relaxed);
        let unsaved = statuses.iter().map(|status| {
            status.commands_applied.saturating_sub(status.snapshot.command.unwrap_or(0))
        });
        watched.unsaved_max = unsaved.fold(watched.unsaved_max, u64::max);
        let most = watched.memory.1.max(nodes.memory(&statuses));
        watched.memory = (if sent < messages / 10 { most } else { watched.memory.0 }, most);
        if sent >= kill_at(killed) {
            // A sender that waits for the packer would see no outage.
            progress.must_wait.store(false, Relaxed);
            watched.starts_ms.push(nodes.kill_leader()?);
            killed += 1;
        } else if acts < ACTS && sent >= messages * (acts + 1) / (ACTS + 2) {
            act(nodes, acts, progress, &has_ended)?;
            acts += 1;
        } else if acts == ACTS && progress.wants_close.swap(false, Relaxed) {
            nodes.admin("close")?;
        } else {
            std::thread::sleep(LOOK);
        }
    }
    Ok(watched)
}

/// The most that a node has still to pack.
fn unpacked_bytes(statuses: &[Status]) -> u64 {
    let waiting = |status: &Status| status.agents.get("packer")?.get("waiting_bytes").copied();
    statuses.iter().filter_map(waiting).max().unwrap_or(0)
}

/// Waits until every thread has done its work on the day so far, and returns what a message has cost. No figure of an older
/// release says when that is. So it waits until no thread wants a CPU, and does not count that last wait.
fn catch_up(args: &DayArgs, nodes: &Nodes, sent: &Sent, meter: &mut Meter) -> Result<Cost> {
    let (clock, mut idle_seconds) = (SystemClock::new(), 0);
    let (begun, mut cost) = (clock.now(), None);
    while idle_seconds < 2 {
        check_interrupt()?;
        if clock.now().since(begun) > patience_ns(args) {
            return Err("the threads of the nodes and the services do not become idle".into());
        }
        let statuses = nodes.venue.statuses()?;
        let is_idle =
            meter.look(&nodes.roots(&statuses)) < IDLE_NS && unpacked_bytes(&statuses) == 0;
        idle_seconds = if is_idle && cost.is_some() { idle_seconds + 1 } else { 0 };
        if idle_seconds == 0 {
            cost = Some(meter.cost(args.messages, sent.cpu_ns));
        }
        std::thread::sleep(Duration::from_secs(1));
    }
    Ok(cost.expect("the first look sets it"))
}

/// The longest wait for work that grows with the day.
fn patience_ns(args: &DayArgs) -> u64 {
    60_000_000_000 + 30_000 * args.messages
}

fn act(
    nodes: &Nodes,
    number: u64,
    progress: &Progress,
    has_ended: impl Fn() -> bool,
) -> Result<()> {
    match number % 3 {
        0 => nodes.admin(&format!("deposit {number:04} --cash 1000.00")),
        1 => nodes.admin(&format!("limit {number:04} --order-quantity-max 90000")),
        _ => {
            progress.call_wanted.store(number + 1, Relaxed);
            // A sender that waits for the close has no more orders.
            let is_idle = || progress.wants_close.load(Relaxed) || has_ended();
            while progress.call_prepared.load(Relaxed) != number + 1 && !is_idle() {
                check_interrupt()?;
                std::thread::sleep(Duration::from_millis(1));
            }
            nodes.admin(&format!("call S{number}"))?;
            nodes.admin(&format!("uncross S{number}"))?;
            progress.call_wanted.store(0, Relaxed);
            Ok(())
        }
    }
}

/// Ends the day, checks what is stored, and prints the result. Err: something is wrong. A missed aim is only printed.
fn conclude(
    args: &DayArgs,
    nodes: &mut Nodes,
    traded: &Traded,
    against: Option<&Cost>,
) -> Result<()> {
    let Traded { sent: Sent { figures, tenths, auctions, .. }, watched, cost } = traded;
    let clock = SystemClock::new();
    let mut cpu = cost.json();
    cpu["tenths"] = watched.tenths.json();
    if let Some(against) = against {
        let [all, leader] = cost.ratios(against).map(|ratio| rounded(ratio, 3));
        println!(
            "processor time, as a multiple of the other release's: all threads {all:.2}, the leader's order path {leader:.2}"
        );
        (cpu["to_against"], cpu["leader_to_against"]) = (json!(all), json!(leader));
        cpu["against"] = against.json();
    }
    let (tally, mut faults) = (figures.tally, figures.faults.clone());
    println!(
        "sent {}, answered {}, rejected {}, lost {}, doubled {}",
        tally.sent,
        tally.answered(),
        tally.rejects,
        figures.lost,
        figures.doubled
    );
    let mut step = |what: &str, work: &mut dyn FnMut() -> Result<String>| {
        let begun = clock.now();
        match work() {
            Ok(found) => {
                println!("{what}: {found} ({} s)", clock.now().since(begun) / 1_000_000_000)
            }
            Err(error) => {
                // The next steps can take an hour.
                println!("{what}: FAILED");
                faults.push(format!("{what}: {error}"));
            }
        }
    };
    let patience_ns = patience_ns(args);
    step("executions in the opening and the closing auction", &mut || match auctions {
        [0, _] | [_, 0] => Err(format!("{auctions:?}")),
        [opening, closing] => Ok(format!("{opening} and {closing}")),
    });
    step("rejected orders", &mut || match (tally.rejects, tally.not_applied) {
        (0, 0) => Ok("none".into()),
        (rejects, not_applied) => {
            let why = figures.reject_reason.map_or("none".into(), |why| why.to_string());
            Err(format!("{rejects}, most often: {why}. {not_applied} more were not applied"))
        }
    });
    let day = nodes.day();
    step("the next day", &mut || nodes.begin_next_day(patience_ns));
    step("the services", &mut || nodes.await_services(&day, patience_ns));
    let mut stored = 0;
    step("both logs, packed", &mut || {
        stored = nodes.await_packed(&day, patience_ns)?;
        Ok(format!("{:.2} GB", stored as f64 / 1e9))
    });
    step("days verify", &mut || nodes.verify(&day));

    let rate = |tenth: usize| {
        (args.messages / 10) as f64 * 1e9 / tenths[tenth + 1].since(tenths[tenth]).max(1) as f64
    };
    let (first, last, bytes) = (rate(0), rate(9), stored as f64 / tally.sent as f64);
    let (grown, outage_ms) =
        ((watched.memory.1 - watched.memory.0) / 1_000_000, figures.timing.outage_ns / 1_000_000);
    let mean = args.messages as f64 * 1e9 / tenths[10].since(tenths[0]).max(1) as f64;
    println!(
        "rate, until packed: {mean:.0} a second; the first tenth {first:.0}, the last {last:.0}"
    );
    // A cluster's aim is for five failovers. One machine has a day's whole budget: 99.99% of 24 hours.
    let outage_ms_max = if nodes.is_cluster() { 1_999.0 } else { 8_640.0 };
    let outages = format!("{} outages, in all:", figures.timing.outages);
    for verdict in [
        at_least("rate, last tenth / first tenth:", last / first, 0.9),
        at_most("logs, for each message:", bytes, PACKED_BYTES as f64, " bytes"),
        at_most("growth of all memory after the first tenth:", grown as f64, 200.0, " MB"),
        at_most(&outages, outage_ms as f64, outage_ms_max, " ms"),
    ] {
        println!("{verdict}");
    }
    println!(
        "starts after a kill: {:?} ms; a snapshot was {} commands old at most",
        watched.starts_ms, watched.unsaved_max
    );
    let mut json = figures.json();
    json["cpu"] = cpu;
    json["day"] = json!({
        "rate": mean.round(), "rate_first_tenth": first.round(), "rate_last_tenth": last.round(), "log_bytes": stored,
        "memory_growth_mb": grown, "starts_ms": watched.starts_ms, "snapshot_age_commands_max": watched.unsaved_max, "faults": faults,
    });
    let title = format!("A day of {} messages on {} node(s)", args.messages, args.voters);
    args.json.write(json)?;
    if let Some(path) = &args.chart {
        write_file(path, &chart(&title, &figures.timing))?;
    }
    if faults.is_empty() { Ok(()) } else { Err(faults.join("\n")) }
}
