//! `rialto demo`: the whole venue on one machine, and what came of it.
//!
//! Starts the exchange as an operator would (a process of its own, or one for each node of a cluster), four brokers and
//! two subscribers on real sockets, one of them in a process that sees nothing but the multicast; sends
//! order flow with the driver of `rialto load`; then audits what subscribers and brokers have recorded.

mod cluster;
mod crashes;
mod day;
mod days;
mod desks;
mod expect;
mod failovers;
mod floor;
mod history;
mod market;
mod plan;
mod report;
mod serve;
mod subscribers;
mod viewer;

use super::audit;
use super::interrupt::Interrupt;
use super::witness::evidence::day_directory;
use anyhow::{Context, bail};
use clap::Args;
use cluster::Failover;
use crashes::{Crashes, Signal};
use desks::Desks;
use market::Market;
use plan::{Plan, evidence_files};
use report::Outcome;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::text::{grouped, parse_money};
use rialto_load::Pace;
use rialto_load::flow::{BboReader, CommandReader, Synthetic, SyntheticOptions};
use rialto_load::launch::{Network, Process};
use rialto_net::xdp::PathWish;
use rialto_node::say;
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, SystemTime};
use subscribers::Subscribers;
use viewer::Viewer;

/// Runs a whole market on this machine and explains what happened
///
/// Without options, it sends synthetic orders for some seconds, with the statistics of a real hour
/// of Nasdaq. Needs no root rights and only the loopback network.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto demo
  rialto demo --symbols 100 --rate 43000 --seconds 20 --json out.json
  rialto demo --data hour_commands.csv.gz --bbo hour_bbo.csv.gz --loss 0.05
  rialto demo --crash 3                      kill -9 the exchange three times while orders flow
  rialto demo --cluster 3 --crash 5          three nodes; kill -9 the leader five times
  rialto demo --day                          a whole day in a minute: auctions, icebergs, stops, a pause, fees
  rialto demo --days 2                       two trading days: cash and shares are carried over
  rialto demo --serve                        a market that continues, and a page that shows it")]
pub struct Arguments {
    /// Recorded orders in the command CSV format, gzip or plain. Each order waits for the answer to
    /// the one before, so they arrive in the recorded order
    #[arg(long, value_name = "FILE", conflicts_with_all = ["symbols", "rate", "seconds"])]
    data: Option<PathBuf>,
    /// Best quotes that the feed must show (CSV ask_e4,ask_qty,bid_e4,bid_qty)
    #[arg(long, value_name = "FILE", requires = "data")]
    bbo: Option<PathBuf>,
    /// Stop after N rows of the data
    #[arg(long, value_name = "N", requires = "data")]
    rows: Option<u64>,
    /// Number of symbols of the synthetic orders
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u16).range(1..=1000))]
    symbols: u16,
    /// Orders per second; with --serve 300 unless given
    #[arg(long, default_value = "10000", default_value_if("serve", "true", "300"), value_parser = clap::value_parser!(u64).range(1..=10_000_000))]
    rate: u64,
    /// How long to send orders, in seconds; with --day the length of the day, 50 unless given. The audit at
    /// the end needs disk and memory for each order, so use `rialto load` for a run of hours
    #[arg(long, default_value = "10", default_value_if("day", "true", "50"), value_parser = clap::value_parser!(u64).range(1..=86_400))]
    seconds: u64,
    /// Play one trading day with a few orders, and explain its auctions, order types and fees
    #[arg(long, conflicts_with_all = ["data", "symbols", "rate", "days", "seed", "loss", "cluster", "crash", "serve", "path"])]
    day: bool,
    /// Number of trading days; the orders are sent on each of them
    #[arg(long, value_name = "N", default_value_t = 1, conflicts_with_all = ["data", "crash"],
          value_parser = clap::value_parser!(u64).range(1..=30))]
    days: u64,
    /// Seed of the synthetic orders and, on one machine, of the times of --crash. It does not choose what
    /// --loss drops
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Share of datagrams that every receiver drops
    #[arg(long, value_name = "SHARE", default_value = "0", value_parser = share)]
    loss: u32,
    /// Run the exchange as a cluster of N voters (2 or 3) on loopback
    #[arg(long, value_name = "N", conflicts_with_all = ["days", "serve"],
          value_parser = clap::value_parser!(u8).range(2..=3))]
    cluster: Option<u8>,
    /// Who replaces a leader that --crash has ended
    #[arg(long, value_enum, default_value = "manual", requires = "cluster")]
    failover: Failover,
    /// End the exchange N times while orders flow, and start it again. In a cluster: end the leader,
    /// and every second time remove its shared memory too. Orders flow until the last one has returned
    #[arg(long, value_name = "N", default_value_t = 0)]
    crash: u32,
    /// How --crash ends the exchange
    #[arg(long, value_enum, default_value = "kill")]
    signal: Signal,
    /// Durability level of the exchange: memory or disk
    #[arg(long, default_value = "memory", value_parser = ["memory", "disk"])]
    durability: String,
    /// Network path of the exchange: auto (AF_XDP over veth if this user may, else sockets on
    /// loopback), udp, af_xdp, af_xdp:native, af_xdp:native:zero-copy, af_xdp:native:copy,
    /// af_xdp:generic
    #[arg(long, default_value = "auto")]
    path: PathWish,
    /// Write the figures to this file as one JSON object
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Begin with five past days, keep the market running until Ctrl-C, and show it in a browser (rialto-serve)
    #[arg(long, conflicts_with_all = ["data", "seconds", "days", "crash", "loss", "json", "path"])]
    serve: bool,
    /// Keep the directory of the run (logs, and evidence for `rialto audit`) and print its path
    #[arg(long)]
    keep: bool,
}

impl Arguments {
    /// The number of days, if there is more than one.
    fn several_days(&self) -> Option<u64> {
        (self.days > 1).then_some(self.days)
    }
}

/// "0.05" -> 50,000 parts per million, without floating point.
fn share(text: &str) -> Result<u32, String> {
    let units = parse_money(text).filter(|&u| u <= 5_000);
    units.map(|u| u as u32 * 100).ok_or_else(|| "write a share from 0 to 0.5, such as 0.05".into())
}

/// The file of this program.
fn own_program() -> anyhow::Result<PathBuf> {
    std::env::current_exe().context("cannot find this program's file")
}

/// A day of several lasts longer than its flow by this, seconds: logins, last answers.
const DAY_SLACK: u64 = 4;

/// Answers that may take this long are waited for at the end.
const PATIENCE_NS: u64 = 60_000_000_000;

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    cluster::check(&a)?;
    if a.day && a.seconds < day::SECONDS_MIN {
        bail!("--day needs at least --seconds {}", day::SECONDS_MIN);
    }
    let symbols = match &a.data {
        // It lists its own.
        None if a.day => Vec::new(),
        Some(_) => vec!["AAPL".to_string()],
        None if a.serve => serve::names(a.symbols),
        None => (0..a.symbols).map(symbol_name).collect(),
    };
    // Files first: a fault in a name is told at once.
    let oracle = match &a.bbo {
        Some(path) => Some(oracle(path)?),
        None => None,
    };
    let rows = match &a.data {
        Some(path) => Some((path.as_path(), CommandReader::open(path)?)),
        None => None,
    };
    let market = a.data.as_deref().map(Market::of).transpose()?.unwrap_or_default();
    let interrupt = Interrupt::watch()?;
    let day_seconds = if a.days > 1 { a.seconds + DAY_SLACK } else { a.seconds * u64::from(a.day) };
    // A browser is on no side of a wire of ours.
    let path = if a.serve || a.day { PathWish::Udp } else { a.path };
    let cluster = a.cluster.map(|nodes| (nodes, a.failover));
    let mut plan = Plan::make((symbols, market), &a.durability, day_seconds, path, cluster)?;
    plan.site.is_kept = a.keep;
    let done = match a.days {
        _ if a.serve => serve::run(&plan, a.rate, a.seed, &interrupt).map(|()| ExitCode::SUCCESS),
        _ if a.day => {
            day::run(&plan, &interrupt).and_then(|(json, faults)| conclude(&a, &json, &faults))
        }
        1 => run_in(&a, rows, oracle, &plan, &interrupt),
        _ => run_days(&a, &plan, &interrupt),
    };
    if a.keep {
        say!("kept: {} and {}", plan.site.dir.display(), plan.site.hot.display());
    }
    match (done, interrupt.signal()) {
        // Whatever failed did so because it was told to stop, here or in a child.
        (Err(_), Some(signal)) => {
            eprintln!("rialto: interrupted; the exchange and the subscriber were stopped");
            Ok(ExitCode::from(128 + signal))
        }
        (done, _) => done,
    }
}

/// AAA, AAB, ...: names that nobody mistakes for a listed company's.
fn symbol_name(index: u16) -> String {
    let letter = |n: u16| (b'A' + (n % 26) as u8) as char;
    format!("SYM{}{}", letter(index / 26), letter(index))
}

/// The way that the exchange's datagrams take, and why no better one.
fn path_line(plan: &Plan, exchange: &Process) -> String {
    match &*plan.site.network {
        Network::Loopback => format!("path: udp on loopback ({})", plan.why_loopback),
        network => format!("path: {} over {network}", exchange.path()),
    }
}

fn run_in(
    a: &Arguments,
    rows: Option<(&Path, CommandReader)>,
    oracle: Option<Vec<expect::Quote>>,
    plan: &Plan,
    interrupt: &Interrupt,
) -> anyhow::Result<ExitCode> {
    say!("rialto demo: a stock exchange, four brokers and two subscribers on this machine");
    // Subscribers first: then the first message of the day is no gap.
    let clock = SystemClock::new();
    let mut subscribers = Subscribers::start(a, plan, clock)?;
    let viewer = &subscribers.viewer;
    let mut nodes = plan.start_nodes(a.loss, interrupt)?;
    say!("{}", path_line(plan, &nodes[0]));
    match &nodes[..] {
        [exchange] => say!("exchange: {}", exchange.ready),
        nodes => nodes.iter().zip(1..).for_each(|(node, id)| say!("node {id}: {}", node.ready)),
    }
    let mut desks = desks::open(plan, clock, a.loss, a.data.is_some())?;
    desks::open_files(&mut desks, &plan.site.dir)?;
    desks::log_in(&mut desks, interrupt)?;
    say!(
        "brokers: 4 logged in; subscribers: 2 listening on {} and {}",
        plan.site.groups[0],
        plan.site.groups[1]
    );

    let begin = clock.now();
    let kills = if plan.is_cluster() {
        cluster::operate(a, (plan, &mut nodes), (clock, interrupt), |progress| {
            let between = &mut || interrupt.check().and_then(|()| progress.check());
            send_flow(a, rows, (&mut desks, viewer), &|| progress.needs_orders(), between)
        })?
    } else {
        let mut crashes = Crashes::new(a, &clock, interrupt.clone());
        let between = &mut || crashes.step(&clock, &mut nodes[0]);
        send_flow(a, rows, (&mut desks, viewer), &|| false, between)?;
        crashes.finish(&mut nodes[0])?;
        Vec::new()
    };
    desks.wait(PATIENCE_NS, |desks| {
        viewer.tell(&desks.tally());
        interrupt.check().map(|()| desks.unsettled() == 0)
    })?;
    let nanos = clock.now().since(begin);
    nodes.iter_mut().try_for_each(Process::check)?;

    let leader = match plan.is_cluster() {
        true => cluster::settle(a, (plan, &mut nodes), (clock, interrupt))?,
        false => 0,
    };
    let feed_next = settled_feed(&nodes[leader], &mut desks, interrupt)?;
    desks::close_files(&mut desks)?;
    subscribers.end_before(feed_next)?;
    let viewed = subscribers.wait(interrupt)?;
    let status = nodes[leader].status()?;
    // The leader first: the others then have the time to apply its last command.
    for index in (leader..nodes.len()).chain(0..leader) {
        nodes[index].stop()?;
    }
    let kills_file = plan.site.dir.join("kills");
    failovers::write_kills(&kills_file, &kills)?;
    let evidence = evidence_files(&plan.site.dir);
    let audit = audit::compare(&nodes[leader].day, &evidence, Some(&kills_file), false)?;
    let mut outcome = Outcome::judge(report::Evidence {
        desks: &desks,
        audit: &audit,
        viewed: &viewed,
        status: &status,
        feed_next,
        nanos,
        crashes: a.crash,
        is_undisturbed: a.crash == 0 && a.loss == 0 && a.data.is_none(),
        oracle,
    });
    if plan.is_cluster() {
        failovers::judge(a.failover, (&nodes, leader), &kills, &audit, &mut outcome)?;
    }
    outcome.print();
    conclude(a, &outcome.json, &outcome.faults)
}

/// Sends the recorded rows, or synthetic orders for `--seconds` and then for as long as `goes_on` says.
fn send_flow(
    a: &Arguments,
    rows: Option<(&Path, CommandReader)>,
    (desks, viewer): (&mut Desks, &Viewer),
    goes_on: &dyn Fn() -> bool,
    between: &mut dyn FnMut() -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    if let Some((path, rows)) = rows {
        say!("flow: {}, one order at a time", path.display());
        let mut read = Ok(());
        let rows = rows.take(a.rows.map_or(usize::MAX, |rows| rows as usize));
        let rows = rows.map_while(|row| row.map_err(|error| read = Err(error)).ok());
        desks::send(desks, (rows, Pace::Waiting(1)), viewer, between)?;
        return Ok(read?);
    }
    let fails_over = a.cluster.is_some() && a.crash > 0;
    say!(
        "flow: {} orders a second in {} symbols for {}{} s, open loop, seed {}",
        grouped(a.rate),
        a.symbols,
        if fails_over { "at least " } else { "" },
        a.seconds,
        a.seed
    );
    // A minute more for each failover, and no flow is longer than a day.
    let more = if fails_over { 60 * u64::from(a.crash) } else { 0 };
    let seconds = (a.seconds + more).min(86_400);
    let flow =
        Synthetic::new(&SyntheticOptions::random_symbols(a.seed, a.symbols, a.rate, seconds))?;
    let flow = flow.take_while(|row| row.at_ns < a.seconds * 1_000_000_000 || goes_on());
    desks::send(desks, (flow, Pace::Timed), viewer, between)
}

/// Several days, one after the other, in one process of the exchange.
fn run_days(a: &Arguments, plan: &Plan, interrupt: &Interrupt) -> anyhow::Result<ExitCode> {
    say!("rialto demo: a stock exchange over {} days, four brokers and two subscribers", a.days);
    let clock = SystemClock::new();
    let subscribers = Subscribers::start(a, plan, clock)?;
    let viewer = &subscribers.viewer;
    let mut exchange = plan.start_exchange(a.loss, interrupt)?;
    let mut desks = desks::open(plan, clock, a.loss, false)?;
    let mut crashes = Crashes::new(a, &clock, interrupt.clone());
    let mut days = Vec::new();
    for day in 0..a.days {
        if day > 0 {
            exchange.wait_ready(|| interrupt.check())?;
        } else {
            say!("{}", path_line(plan, &exchange));
        }
        say!("exchange: day {}, {}", exchange.day_name(), exchange.ready);
        desks::open_files(&mut desks, &day_directory(&plan.site.dir, day + 1))?;
        desks::log_in(&mut desks, interrupt)?;
        let seed = a.seed.wrapping_add(day);
        say!(
            "flow: {} orders a second in {} symbols for {} s, seed {seed}",
            grouped(a.rate),
            a.symbols,
            a.seconds
        );
        let before = desks.tally();
        let options = SyntheticOptions::random_symbols(seed, a.symbols, a.rate, a.seconds);
        let flow = Synthetic::new(&options)?;
        desks::send(&mut desks, (flow, Pace::Timed), viewer, &mut || {
            crashes.step(&clock, &mut exchange)
        })?;
        let dir = exchange.day.clone();
        let limit_ns = plan.day_seconds * 1_000_000_000 + PATIENCE_NS;
        days.push(days::end(dir, &mut desks, before, viewer, limit_ns, interrupt)?);
        say!("exchange: day {} is over", exchange.day_name());
    }
    let viewed = subscribers.wait(interrupt)?;
    exchange.stop()?;
    let outcome = days::judge(plan, &days, &viewed, exchange.path())?;
    outcome.print();
    conclude(a, &outcome.json, &outcome.faults)
}

/// Writes the figures where `--json` wants them, and prints what is wrong. Exit code 1 when something is.
fn conclude(a: &Arguments, figures: &Value, faults: &[String]) -> anyhow::Result<ExitCode> {
    if let Some(path) = &a.json {
        super::output::write_figures(path, &format!("{figures:#}\n"))?;
    }
    for fault in faults {
        eprintln!("FAULT: {fault}");
    }
    Ok(if faults.is_empty() { ExitCode::SUCCESS } else { ExitCode::from(1) })
}

/// Best-quote states of a file.
fn oracle(path: &Path) -> anyhow::Result<Vec<expect::Quote>> {
    let mut states = Vec::new();
    for state in BboReader::open(path)? {
        let s = state?;
        states.push([s.ask.0 as u64, s.ask_quantity, s.bid.0 as u64, s.bid_quantity]);
    }
    Ok(states)
}

/// Waits until the exchange has published all that it will: two of its statuses that agree.
fn settled_feed(
    exchange: &Process,
    desks: &mut Desks,
    interrupt: &Interrupt,
) -> anyhow::Result<u64> {
    let mut last: Option<(SystemTime, u64)> = None;
    for _ in 0..100 {
        for _ in 0..30 {
            desks.poll();
            std::thread::sleep(Duration::from_millis(10));
            interrupt.check()?;
        }
        // The status is at least as late as this time.
        let written = exchange.status_file().metadata()?.modified()?;
        let next = exchange.status()?.feed_next;
        match last {
            // It has had no CPU since: the same words again say nothing.
            Some((before, _)) if before == written => {}
            Some((_, before)) if before == next => return Ok(next),
            _ => last = Some((written, next)),
        }
    }
    bail!("the feed did not become quiet within the time limit")
}
