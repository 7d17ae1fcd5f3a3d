//! `rialto load`: sends orders to a running venue, and says whether it lost nothing and held the rate.

mod recorded;
mod target;

use super::interrupt::Interrupt;
use super::output::write_figures;
use anyhow::ensure;
use clap::{Args, ValueEnum};
use recorded::Recorded;
use rialto_base::clock::SystemClock;
use rialto_base::types::text::{counted, grouped};
use rialto_base::types::units::SECOND;
use rialto_base::types::*;
use rialto_control::practice;
use rialto_load::flow::{FlowCommand, Synthetic, SyntheticOptions};
use rialto_load::{DAY_PEAK, Driver, Figures, Pace, chart, day_shape};
use rialto_net::xdp::PathWish;
use rialto_node::say;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::PathBuf;
use std::process::ExitCode;
use target::Target;

/// Sends orders to a running venue or cluster, and measures it
///
/// Each order leaves at its time, whether or not earlier ones have answers. The reports are compared with the feed. At
/// the end, also after Ctrl-C, the open orders are canceled. Its trades move the real cash and shares of the accounts.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto load                                       5,000 messages a second for 10 s
  rialto load --rate 20 --seconds 86400             a living market to test in
  rialto load --rate 43000 --seconds 600 --shape day --chart day.svg --yes
  rialto load --data hour_commands.csv.gz --speed 60
  rialto load --gateway 10.1.0.5:9001 --user LOAD01 --key-file 1.key --user LOAD02 --key-file 2.key \\
      --symbol ALPH=10.00 --group-a 239.192.0.1:9101 --group-b 239.192.0.2:9102 --request 10.1.0.5:9103 --yes

Exit code 0: nothing was lost or doubled, and the rate was held. 1: otherwise. docs/load.md has more.")]
pub struct Arguments {
    /// Configuration file of the venue, for addresses, sessions and symbols
    #[arg(long, default_value = practice::DEFAULT_PATH, value_name = "FILE")]
    config: PathBuf,
    /// Messages a second, on average: new orders and cancels
    #[arg(long, default_value_t = 5_000, value_parser = clap::value_parser!(u64).range(1..=10_000_000))]
    rate: u64,
    /// How long to send
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=86_400))]
    seconds: u64,
    /// How the rate changes over the run
    #[arg(long, value_enum, default_value = "even")]
    shape: Shape,
    /// Seed of the synthetic orders
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Recorded orders at their own times and prices: the command CSV, an ITCH 5.0 file or a pcap, plain or gzipped. They go
    /// into the symbols of the same names, or else into the first ones
    #[arg(long, value_name = "FILE", conflicts_with_all = ["rate", "seconds", "shape", "seed"])]
    data: Option<PathBuf>,
    /// Play the recorded orders so many times as fast
    #[arg(long, value_name = "FACTOR", requires = "data", conflicts_with_all = ["rate", "seconds", "shape", "seed"], value_parser = parse_speed)]
    speed: Option<f64>,
    /// Trade this symbol, near this price; may be given several times [default: all symbols, near their reference
    /// price, or else 100.00]
    #[arg(long, value_name = "NAME[=PRICE]", value_parser = target::parse_symbol)]
    symbol: Vec<(Symbol, Option<Price>)>,
    /// Log in as this user; may be given several times [default: the last session of each of up to four firms, and
    /// more if the rate needs them]
    #[arg(long, value_parser = super::order::parse_user)]
    user: Vec<User>,
    /// File with the key of a --user (64 hex digits), instead of the configuration's; one for each, in the same order
    #[arg(long, value_name = "FILE", requires = "user")]
    key_file: Vec<PathBuf>,
    /// Gateway address; for a cluster, one for each node. Then no configuration is read
    #[arg(long, value_name = "IP:PORT", requires_all = ["key_file", "symbol"], conflicts_with = "config", value_parser = rialto_control::config::parse_address)]
    gateway: Vec<SocketAddrV4>,
    /// Multicast group of the feed's line A, with --gateway
    #[arg(long, value_name = "IP:PORT", requires_all = ["gateway", "group_b", "request"], value_parser = rialto_control::config::parse_address)]
    group_a: Option<SocketAddrV4>,
    /// The same for line B
    #[arg(long, value_name = "IP:PORT", requires = "group_a", value_parser = rialto_control::config::parse_address)]
    group_b: Option<SocketAddrV4>,
    /// The feed's repair server; for a cluster, one for each node
    #[arg(long, value_name = "IP:PORT", requires = "group_a", value_parser = rialto_control::config::parse_address)]
    request: Vec<SocketAddrV4>,
    /// Sign every packet with the packet MAC; `--mac=false` turns that off
    #[arg(long, value_name = "BOOL", default_value_t = true, default_missing_value = "true", num_args = 0..=1, require_equals = true, action = clap::ArgAction::Set)]
    mac: bool,
    /// Do not listen to the feed
    #[arg(long, conflicts_with = "group_a")]
    no_feed: bool,
    /// This host's address that faces the venue [default: the one that leads to the gateway]
    #[arg(long, value_name = "IP")]
    interface: Option<Ipv4Addr>,
    #[command(flatten)]
    lines: super::feed::LineInterfaces,
    /// How orders and reports travel: udp, or af_xdp with its modes as in network.path. The feed always uses sockets
    #[arg(long, default_value = "udp")]
    path: PathWish,
    /// Give up after this time without an answer, also to the logins
    #[arg(long, value_name = "SECONDS", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=86_400))]
    timeout: u64,
    /// Write the figures to this file as one JSON object
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Draw rate, latency and outages over time into this SVG file
    #[arg(long, value_name = "FILE")]
    chart: Option<PathBuf>,
    /// Trade on a venue that is not known to be for practice (venue.test_keys)
    #[arg(long)]
    yes: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum Shape {
    /// The same all the time, with the bursts of real flow
    Even,
    /// As on a trading day: five times the rate at the start and at the end, less at noon
    Day,
}

pub(super) fn parse_speed(text: &str) -> Result<f64, String> {
    let speed = text.parse().ok().filter(|speed| (0.01..=1e6).contains(speed));
    speed.ok_or_else(|| "must be a number from 0.01 to 1000000, such as 60".into())
}

/// What is to be sent.
struct Plan {
    messages: u64,
    length_ns: u64,
    /// Messages a second in its busiest moments.
    peak: u64,
    text: String,
}

impl Plan {
    fn synthetic(a: &Arguments) -> Plan {
        let (factor, shape) =
            if a.shape == Shape::Day { (DAY_PEAK, ", shaped as a day") } else { (1, "") };
        Plan {
            messages: a.rate * a.seconds,
            length_ns: a.seconds * SECOND,
            peak: 2 * factor * a.rate,
            text: format!(
                "{} messages a second for {} s{shape}",
                grouped(a.rate),
                grouped(a.seconds)
            ),
        }
    }
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    // Which of a file's symbols are played depends on the venue, and the sessions depend on their rate.
    let listed =
        a.data.as_ref().map(|_| Target::of(&a, 0)).transpose()?.map(|target| target.symbols);
    let recorded =
        a.data.as_deref().zip(listed).map(|(path, listed)| Recorded::open(path, a.speed, &listed));
    let recorded = recorded.transpose()?;
    let plan = recorded.as_ref().map_or_else(|| Ok(Plan::synthetic(&a)), Recorded::plan)?;
    let target = Target::of(&a, plan.peak)?;
    ensure!(
        a.yes || target.is_practice,
        "this trades with the real cash and shares of {}, and cannot be undone. Add --yes to do it",
        target.users()
    );
    let flow: Box<dyn Iterator<Item = FlowCommand>> = match &recorded {
        // A row that has become unreadable ends the flow, and the rest counts as not sent.
        Some(recorded) => Box::new(recorded.rows()?.map_while(Result::ok)),
        None => {
            let (seed, rate, seconds, symbols) = (a.seed, a.rate, a.seconds, target.flows.clone());
            let (is_day, length_ns) = (a.shape == Shape::Day, plan.length_ns);
            let shaped = move |row: FlowCommand| FlowCommand {
                at_ns: if is_day { day_shape(row.at_ns, length_ns) } else { row.at_ns },
                ..row
            };
            Box::new(
                Synthetic::new(&SyntheticOptions { seed, rate, seconds, symbols, resting: None })?
                    .map(shaped),
            )
        }
    };
    // A run of hours must not end with a file that cannot be written, and one that fails must not leave an earlier result.
    for path in [&a.json, &a.chart].into_iter().flatten() {
        write_figures(path, "")?;
    }
    let (interrupt, patience_ns) = (Interrupt::watch()?, a.timeout * SECOND);
    let (mut driver, path) = target.connect(&a, SystemClock::new())?;
    driver.log_in(patience_ns, || interrupt.check())?;
    let symbols =
        match recorded.as_ref().map(|recorded| Vec::from_iter(recorded.symbols())).as_deref() {
            Some(&[one]) => target.symbols[usize::from(one)].text(),
            Some(several) => counted(several.len() as u64, "symbol"),
            None => counted(target.symbols.len() as u64, "symbol"),
        };
    say!("{}, in {symbols}, as {}, over {path}", plan.text, target.users());

    let (start, mut shown) = (driver.now(), (0, 0));
    let every_ns = (plan.length_ns / 100 / SECOND).clamp(1, 10) * SECOND;
    let sent = driver.send_all(flow, Pace::Timed, |driver| {
        if driver.has_ended() {
            eprintln!("the day is over; orders continue when the next one begins");
            driver.next_day();
        }
        let step = driver.now().since(start) / every_ns;
        if step > shown.0 {
            progress(
                driver,
                step * every_ns,
                (driver.tally().answered() - shown.1) * SECOND / ((step - shown.0) * every_ns),
            );
            shown = (step, driver.tally().answered());
        }
        // A venue that is far too slow would make the run endless.
        let is_late = driver.now().since(start) > 2 * plan.length_ns + patience_ns;
        anyhow::Ok(
            interrupt.signal().is_none() && driver.timing().silent_ns() < patience_ns && !is_late,
        )
    });
    let is_silent = driver.timing().silent_ns() >= patience_ns;
    let length_ns = plan.length_ns.min(driver.now().since(start).next_multiple_of(SECOND / 10));
    let figures = driver.finish(length_ns, if is_silent { 0 } else { patience_ns });
    let open = driver.leave(plan.peak / 4);

    let mut faults = figures.faults.clone();
    faults.extend(sent.err().map(|error| error.to_string()));
    faults.extend(is_silent.then(|| format!("the venue gave no answer for {} s", a.timeout)));
    let unsent = plan.messages - figures.tally.sent - figures.tally.skipped;
    let missed = missed(
        &figures,
        if interrupt.signal().is_some() { 0 } else { unsent },
        plan.messages - unsent,
    );
    let limit = missed.as_ref().map(|(limit, _)| *limit);
    faults.extend(missed.map(|(_, why)| why));
    let mut json = figures.json();
    (json["path"], json["held"], json["limit"]) =
        (path.into(), limit.is_none().into(), serde_json::to_value(limit)?);
    (json["left_open"], json["faults"]) = (open.into(), faults.clone().into());
    print(&figures, limit, open as u64);
    a.json.iter().try_for_each(|path| write_figures(path, &format!("{json:#}\n")))?;
    a.chart.iter().try_for_each(|path| write_figures(path, &chart(&plan.text, &figures.timing)))?;
    faults.iter().for_each(|fault| eprintln!("FAULT: {fault}"));
    Ok(ExitCode::from(
        interrupt
            .signal()
            .filter(|_| faults.is_empty())
            .map_or(u8::from(!faults.is_empty()), |signal| 128 + signal),
    ))
}

fn progress(driver: &Driver<()>, ns: u64, rate: u64) {
    let (tally, p99) = (driver.tally(), driver.timing().latency.value_at_quantile(0.99));
    let [sent, answered, executions, rate, p99] =
        [tally.sent, tally.answered(), tally.executions, rate, p99 / 1_000].map(grouped);
    eprintln!(
        "{:>5} s  sent {sent:>11}  answered {answered:>11} ({rate:>7}/s)  executions {executions:>9}  p99 so far {p99} us",
        ns / SECOND
    );
}

/// What kept a run below its rate.
#[derive(Clone, Copy, serde::Serialize)]
#[serde(rename_all = "lowercase")]
enum Limit {
    /// This program was behind its schedule although the sessions had room.
    Load,
    Venue,
    /// Nobody was too slow: the day was over, or the orders did not suit the venue.
    Flow,
}

/// Every reason why the rate was not held, if it was not. Of `due` messages 1% may be refused or skipped.
fn missed(figures: &Figures, unsent: u64, due: u64) -> Option<(Limit, String)> {
    let Figures { tally, timing, .. } = figures;
    let refused = tally.not_applied + figures.throttled;
    let is_slow = unsent > 0 || !timing.kept_up();
    let limit = match is_slow {
        true if timing.is_own_limit() => Limit::Load,
        _ if is_slow || refused > due / 100 => Limit::Venue,
        _ => Limit::Flow,
    };
    let mut reasons = Vec::new();
    if unsent > 0 {
        reasons.push(format!("the run ended with {} not sent", counted(unsent, "message")));
    }
    if !timing.kept_up() {
        let [half, most] =
            [0.5, 0.99].map(|share| grouped(timing.latency.value_at_quantile(share) / 1_000_000));
        reasons
            .push(format!("half of the messages waited for {half} ms or more, 1% for {most} ms"));
    }
    if refused > due / 100 {
        let refused = counted(refused, "message");
        let lost = match tally.not_applied {
            0 => String::new(),
            count => format!(
                ". {} of them were not applied, which also happens to those under way at a day's end",
                grouped(count)
            ),
        };
        let cause = match figures.reject_reason.is_some_and(|why| why.0 == RejectCode::OVERLOADED.0)
        {
            true => "it was overloaded: gateway.wait_max_ms",
            false => "raise `rate` and `burst` of the sessions",
        };
        reasons.push(format!("the venue refused {refused} ({cause}){lost}"));
    }
    if tally.skipped > due / 100 {
        let skipped = counted(tally.skipped, "message");
        reasons.push(format!("{skipped} fell between two days, or were cancels of unknown orders"));
    }
    // Rejections cost the venue less than orders do. Throttled orders count as refused.
    if let Some(why) = figures.reject_reason
        && tally.rejects.saturating_sub(figures.throttled) > due / 10
    {
        let rejected = counted(tally.rejects, "order");
        reasons.push(format!("{rejected} were rejected, most often: {why}"));
    }
    (!reasons.is_empty()).then(|| (limit, format!("the rate was not held: {}", reasons.join("; "))))
}

/// `open`: orders that could not be canceled at the end.
fn print(figures: &Figures, limit: Option<Limit>, open: u64) {
    let Figures { tally, timing, .. } = figures;
    let [sent, answered, lost, doubled] =
        [tally.sent, tally.answered(), figures.lost, figures.doubled].map(grouped);
    say!("sent {sent}, answered {answered}, lost {lost}, doubled {doubled}");
    let [rejected, not_applied, skipped] =
        [tally.rejects, tally.not_applied, tally.skipped].map(grouped);
    let reason =
        figures.reject_reason.map_or(String::new(), |reason| format!(" (most often: {reason})"));
    say!("rejected {rejected}{reason}, not applied {not_applied}, skipped {skipped}");
    let verdict = match limit {
        None => "held",
        Some(Limit::Load) => {
            "NOT HELD. This program was the limit: give it a CPU of its own, or run several"
        }
        Some(Limit::Venue) => "NOT HELD. This program was not the limit",
        Some(Limit::Flow) => {
            "NOT HELD. Nobody was too slow, but too many messages were skipped or rejected"
        }
    };
    say!(
        "rate: {} a second over {:.1} s, {verdict}",
        grouped(figures.rate()),
        figures.length_ns as f64 / 1e9
    );
    for (ns, what) in
        [(&timing.latency, "due -> answer, us:"), (&timing.delay, "due -> sent, us:  ")]
    {
        let [p50, p90, p99, p999, max] =
            [0.5, 0.9, 0.99, 0.999, 1.0].map(|at| (ns.value_at_quantile(at) / 100) as f64 / 10.0);
        say!(
            "{what} p50 {p50:>8.1}  p90 {p90:>8.1}  p99 {p99:>8.1}  p99.9 {p999:>8.1}  max {max:>9.1}"
        );
    }
    let [all, longest] = [timing.outage_ns, timing.outage_ns_max].map(|ns| grouped(ns / 1_000_000));
    match timing.outages {
        0 => say!("outages of 50 ms or more: none"),
        count => {
            say!("outages of 50 ms or more: {count}, {all} ms in all, the longest {longest} ms")
        }
    }
    if timing.throttled_ns > 0 {
        let ms = grouped(timing.throttled_ns / 1_000_000);
        say!("throttled: {ms} ms without an answer, while sessions sent above their `rate`");
    }
    match figures.feed {
        None => say!("feed: not compared"),
        Some(feed) => {
            let [messages, repaired, lost, executions, orders, differences] = [
                feed.messages,
                feed.repaired,
                feed.lost,
                feed.executions_compared,
                feed.orders_compared,
                feed.differences,
            ]
            .map(grouped);
            say!(
                "feed: {messages} messages, {repaired} repaired, {lost} lost; compared {executions} executions and {orders} open \
                 orders with it: {differences} differ"
            );
        }
    }
    if open != 0 {
        say!(
            "{} orders could not be canceled: `rialto order cancel all --user USER` does it",
            grouped(open)
        );
    }
}
