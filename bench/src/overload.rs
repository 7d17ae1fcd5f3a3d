//! `overload`: what a venue still does when it is offered more than it can carry.
//!
//! The real venue has one CPU, of which a `brake` takes a part. The `firms` send from the other one. This file finds the capacity,
//! and makes the rows; `curve` prints them, and `chart` draws them.

mod brake;
mod chart;
mod curve;
mod firms;
mod outcome;
mod session;

use crate::launch::{Setting, Venue, program_or, take_cpu, until};
use crate::runner::{JsonArgs, on_thread, write_file};
use clap::Args;
use curve::Curve;
use firms::{FIRMS, Firms, Offer, SESSIONS};
use rialto_base::types::units::{MINUTE, MS};
use rialto_control::status::Status;
use rialto_host::wire::Bridge;
use rialto_load::launch::Network;
use rialto_net::xdp::PathWish;
use serde_json::json;
use session::PEAKS;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

type Result<T> = std::result::Result<T, String>;

/// What equal firms offer, as multiples of the capacity.
const LOADS: [f64; 5] = [0.5, 1.0, 2.0, 5.0, 10.0];
/// The search for the capacity begins here, messages a second.
const RATE_MIN: f64 = 500.0;
/// A venue carries a rate if it accepts this part of the orders.
const CARRIED: f64 = 0.99;
/// The lines of the slow feed, bytes a second: 10 Mbit/s.
const SLOW_LINE: u64 = 1_250_000;
/// What an added or executed order takes of a line, with its part of a full packet's headers.
const PUBLIC_MESSAGE_BYTES: f64 = 38.0;

#[derive(Args)]
pub struct OverloadArgs {
    /// 1: one machine. 3: a cluster, whose voters share the venue's CPU [default: both]
    #[arg(long, value_name = "N", value_parser = ["1", "3"])]
    voters: Option<String>,
    /// udp: sockets on loopback. af_xdp: each node on a host of its own, joined by veth and a bridge, which needs root [default: both]
    #[arg(long, value_parser = ["udp", "af_xdp"])]
    path: Option<String>,
    /// The messages that a session has between two polls share datagrams. Otherwise each has its own
    #[arg(long)]
    packed: bool,
    /// The venue's durability [default: as `rialto init` writes it]
    #[arg(long, value_parser = ["memory", "disk"])]
    durability: Option<String>,
    /// The venue's gateway.wait_max_ms. The default is that of `rialto init`
    #[arg(long, default_value_t = 1_000, value_name = "MS", value_parser = clap::value_parser!(u64).range(1..=1_000))]
    wait_max_ms: u64,
    /// The venue gets one in so many parts of its CPU, so that one sender can overload it. Above 1 this needs root [default: for
    /// root a third for each node, else 1]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=10))]
    slowdown: Option<u64>,
    /// Length of each row
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=60))]
    seconds: u64,
    /// CPU of the venue
    #[arg(long, default_value_t = 1, value_name = "CPU")]
    server_cpu: usize,
    /// CPU of the sender
    #[arg(long, default_value_t = 0, value_name = "CPU")]
    client_cpu: usize,
    /// Measures this program `rialto` instead, such as that of another release
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
    #[command(flatten)]
    json: JsonArgs,
    /// SVG file for trades and latency by the offered rate
    #[arg(long, value_name = "FILE")]
    chart: Option<PathBuf>,
}

impl OverloadArgs {
    /// A whole CPU carries more than one sender can offer. Three voters share it anyway.
    fn slowdown(&self, voters: u64) -> u64 {
        // SAFETY: no arguments.
        let is_root = unsafe { libc::geteuid() } == 0;
        self.slowdown.unwrap_or(if is_root { 3 / voters } else { 1 })
    }
}

/// Runs the command. Err: a venue does not start, a message gets no answer, or a cancel is lost. An aim that is missed is no error.
pub fn run(args: &OverloadArgs) -> Result<()> {
    let program = program_or(args.program.as_deref(), "rialto")?;
    let is_wanted =
        |chosen: &Option<String>, value: &str| chosen.as_ref().is_none_or(|it| it == value);
    let bridge = match is_wanted(&args.path, "af_xdp").then(|| Bridge::new(4)) {
        Some(Err(why)) if args.path.is_some() => return Err(format!("no hosts for AF_XDP: {why}")),
        bridge => bridge.and_then(|made| {
            made.inspect_err(|why| eprintln!("AF_XDP is not measured: {why}")).ok()
        }),
    };
    let sockets = is_wanted(&args.path, "udp").then_some(Network::Loopback);
    let packed = if args.packed { "datagrams are packed" } else { "one message in a datagram" };
    println!(
        "{SESSIONS} sessions of {FIRMS} firms; {packed}; wait_max_ms = {}; the venue has CPU {}. Rates are a second",
        args.wait_max_ms, args.server_cpu
    );
    let mut curves = Vec::new();
    for network in sockets.into_iter().chain(bridge.map(Network::Bridge)).map(Arc::new) {
        for voters in [1, 3].into_iter().filter(|it| is_wanted(&args.voters, &it.to_string())) {
            let curve = Site { args, program: &program, network: &network, voters }.measure()?;
            curve.print(args.wait_max_ms);
            curves.push(curve);
        }
    }
    if let Some(path) = &args.chart {
        write_file(path, &chart::draw(&curves, args.wait_max_ms))?;
    }
    let venues = Vec::from_iter(curves.iter().map(Curve::json));
    args.json.write(json!({
        "wait_max_ms": args.wait_max_ms,
        "packed": args.packed,
        "venues": venues,
    }))?;
    let losses = Vec::from_iter(curves.iter().flat_map(Curve::losses));
    if losses.is_empty() {
        Ok(())
    } else {
        Err(format!("cancels were lost: {}", losses.join("; ")))
    }
}

/// Where the venues run.
struct Site<'a> {
    args: &'a OverloadArgs,
    program: &'a PathBuf,
    network: &'a Arc<Network>,
    voters: u64,
}

impl Site<'_> {
    /// The venue, with `more` keys.
    fn setting(&self, more: &str) -> Setting {
        // The packer begins when the first segment is full. On the venue's only CPU it would slow down just the later rows.
        let tables = format!(
            "venue.trial_day_seconds = 86400\ngateway.wait_max_ms = {}\nstorage.pack = false\n\
             auctions = {{ opening_seconds = 2, random_ms = 1000 }}\n{more}",
            self.args.wait_max_ms
        );
        let is_local = matches!(**self.network, Network::Loopback);
        Setting {
            path: if is_local { PathWish::Udp } else { PathWish::AfXdp },
            durability: self.args.durability.clone(),
            tables,
            ..Setting::founded(self.program.clone(), self.voters as usize, SESSIONS)
        }
    }

    fn measure(&self) -> Result<Curve> {
        let (ns, wait_max_ms) = (self.args.seconds * 1_000 * MS, self.args.wait_max_ms);
        // Here the feed is the limit, so the venue keeps its whole CPU.
        let slow = self.setting(&format!("feed.line_bytes_per_second = {SLOW_LINE}"));
        let slow_feed =
            self.with_venue(&slow, 1, |_, firms| firms.offer(iceberg_offer(wait_max_ms), 0, ns))?;
        let slowdown = self.args.slowdown(self.voters);
        self.with_venue(&self.setting(""), slowdown, |venue, firms| {
            let capacity = capacity(|rate| {
                firms.await_calm()?;
                Ok(1.0 - firms.typically_refused(Offer::equal(rate), ns / 2)? >= CARRIED)
            })?;
            let (half, half_wait_ns) = (Offer::equal(0.5 * capacity), wait_max_ms * MS / 2);
            firms.await_calm()?;
            let bursts = firms.offer(Offer { burst_every_ns: half_wait_ns, ..half }, 0, ns)?;
            firms.await_calm()?;
            let pause = firms.offer_with_pause(half, ns, venue, half_wait_ns)?;
            firms.await_calm()?;
            // A queue stands for a while before the limit begins, and then has to drain.
            let warm_up_ns = (3 * wait_max_ms * MS).max(ns / 4);
            let equal =
                LOADS.iter().map(|load| firms.offer(Offer::equal(load * capacity), warm_up_ns, ns));
            let equal = equal.collect::<Result<_>>()?;
            firms.ignore_allowances(1)?;
            let greedy = Offer { first_firm: 2.0 * capacity, others: 0.5 * capacity, ..half };
            let greedy = firms.offer(greedy, warm_up_ns, ns)?;
            firms.ignore_allowances(FIRMS)?;
            let ignoring = firms.offer(Offer::equal(2.0 * capacity), warm_up_ns, ns)?;
            let (voters, path) = (self.voters, venue.path().to_string());
            Ok(Curve {
                voters,
                path,
                slowdown,
                capacity,
                equal,
                bursts,
                pause,
                greedy,
                ignoring,
                slow_feed,
            })
        })
    }

    /// Starts a venue, and runs `job` on the client's host and CPU, with all sessions logged in.
    fn with_venue<T: Send>(
        &self,
        setting: &Setting,
        slowdown: u64,
        job: impl FnOnce(&Venue, &mut Firms) -> Result<T> + Send,
    ) -> Result<T> {
        let Site { args, network, .. } = self;
        // The thread ends on the client's host, so the next venue needs another one.
        on_thread(|| {
            take_cpu(args.server_cpu, None)?;
            Venue::during(network, setting, |venue| {
                take_cpu(args.client_cpu, None)?;
                network.enter_client_host()?;
                await_open(venue)?;
                let gateways = venue.site.gateways();
                let mut firms = Firms::log_in(network.client_ip(), &gateways, args.packed)?;
                brake::during(args.server_cpu, slowdown, || job(venue, &mut firms))
            })
        })
    }
}

/// Waits until the opening auction is over.
fn await_open(venue: &Venue) -> Result<()> {
    until("the market to open", MINUTE, || {
        let is_open = |status: &Status| status.phase.as_deref() == Some("open");
        Ok(venue.statuses().is_ok_and(|all| all.iter().all(is_open)).then_some(()))
    })?;
    // Each symbol's auction comes at a random moment of the next second.
    std::thread::sleep(Duration::from_millis(1_500));
    Ok(())
}

/// The first firm offers five times the public messages that [`SLOW_LINE`] carries, and all others together a twentieth of them.
/// One order that takes icebergs fills the line for about a twentieth of `wait_max_ms`.
fn iceberg_offer(wait_max_ms: u64) -> Offer {
    let line = SLOW_LINE as f64 / PUBLIC_MESSAGE_BYTES;
    let icebergs = (wait_max_ms as u32 / 50).max(1);
    // Each peak is shown, and then executed.
    let cost = f64::from(2 * PEAKS * icebergs) / f64::from(icebergs + 1);
    Offer { first_firm: 5.0 * line / cost, others: line / 20.0, burst_every_ns: 0, icebergs }
}

/// The highest rate that the venue `carries`, to a tenth. A rate gets a second try, because the host may have paused.
fn capacity(mut carries: impl FnMut(f64) -> Result<bool>) -> Result<f64> {
    let mut holds = |rate| Ok::<_, String>(carries(rate)? || carries(rate)?);
    if !holds(RATE_MIN)? {
        return Err(format!(
            "the venue does not carry {RATE_MIN} messages a second: try a lower --slowdown"
        ));
    }
    let mut rate = RATE_MIN;
    while holds(2.0 * rate)? {
        rate *= 2.0;
    }
    for root in [2.0, 4.0, 8.0] {
        let higher = rate * 2f64.powf(1.0 / root);
        if holds(higher)? {
            rate = higher;
        }
    }
    Ok(rate)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_capacity_is_found_to_a_tenth_although_every_other_try_fails() {
        for real in [600.0, 7_777.0, 64_000.0] {
            let mut tries = 0;
            let found = capacity(|rate| {
                tries += 1;
                Ok(rate <= real && tries % 2 == 0)
            });
            assert!((0.9 * real..=real).contains(&found.unwrap()), "{real}");
        }
        assert!(capacity(|_| Ok(false)).unwrap_err().contains("--slowdown"));
    }
}
