//! `rialto witness feed`: a recorder in a process of its own, and when it ends.

use super::recorder::{Files, Recorder, Source};
use super::{PATIENCE_NS, QUIET_NS};
use crate::cli::interrupt::Interrupt;
use clap::Args;
use rialto_base::clock::{Clock, SystemClock};
use rialto_client::subscriber::{FeedAddresses, FeedOptions};
use rialto_control::config::Config;
use rialto_net::UdpPort;
use rialto_node::say;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

#[derive(Args, Debug)]
pub struct Arguments {
    /// Configuration file with the feed's addresses
    #[arg(long, default_value = "rialto.toml", value_name = "FILE")]
    config: PathBuf,
    /// Directory for the evidence
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// Name of the file, at most 8 characters
    #[arg(long)]
    name: String,
    /// Share of datagrams to drop, in parts per million
    #[arg(long, default_value_t = 0)]
    loss_ppm: u32,
    /// First message to request; 0 = from now on
    #[arg(long, default_value_t = 1)]
    from: u64,
    /// Address of the interface on which to join [default: feed.interface]
    #[arg(long, value_name = "IP")]
    interface: Option<Ipv4Addr>,
    #[command(flatten)]
    lines: crate::cli::feed::LineInterfaces,
    /// Record N days, each in a directory of its own, and exit at the end of the last one
    #[arg(long, hide = true, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=30))]
    days: Option<u64>,
    /// Read a number from standard input, and exit when all messages before it are recorded. Exit
    /// at once if the input ends without a number
    #[arg(long, hide = true)]
    until_input: bool,
}

pub fn run(a: Arguments, interrupt: &Interrupt) -> anyhow::Result<ExitCode> {
    let source = source(&a)?;
    let mut recorder = Recorder::new(source, Files::create(&a.out, &a.name, a.days)?);
    say!("listening");
    let until = Arc::new(AtomicU64::new(u64::MAX));
    if a.until_input {
        let until = until.clone();
        std::thread::spawn(move || until.store(read_number().unwrap_or(0), Ordering::Release));
    }

    let clock = SystemClock::new();
    let (mut next, mut moved, mut stopping) = (0, clock.now(), None);
    while !recorder.is_done(until.load(Ordering::Acquire)) {
        let now = clock.now();
        let work = recorder.poll(now, &mut |_, _: &[u8], _| {})?;
        let feed = recorder.feed();
        if feed.next() != next {
            (next, moved) = (feed.next(), now);
        }
        if interrupt.signal().is_some() {
            let since = *stopping.get_or_insert(now);
            let quiet = feed.missing() == 0 && now.since(moved) > QUIET_NS;
            if (quiet && now.since(since) > QUIET_NS) || now.since(since) > PATIENCE_NS {
                break;
            }
        }
        if work == 0 {
            std::thread::sleep(Duration::from_micros(200));
        }
    }
    recorder.finish(clock.now())?;
    let feed = recorder.feed();
    let c = feed.counters();
    say!(
        "{}: {} messages, {} gaps, {} repaired, {} lost, {} missing",
        a.name,
        c.messages,
        c.gaps,
        c.repaired,
        c.lost,
        feed.missing()
    );
    if let Some(other) = feed.other_venue() {
        say!("{}: another venue sends from {}", a.name, other.from);
        return Ok(ExitCode::from(1));
    }
    Ok(if feed.missing() == 0 && c.lost == 0 { ExitCode::SUCCESS } else { ExitCode::from(1) })
}

/// Joins the feed of the configuration.
fn source(a: &Arguments) -> anyhow::Result<Source> {
    let config = Config::load(&a.config)?;
    let interface = a.interface.unwrap_or(config.feed.interface);
    let (group_a, group_b, repair) = (config.feed.a, config.feed.b, config.repair_servers());
    let addresses = FeedAddresses::new([group_a, group_b], interface, repair);
    let [line_a, line_b] = a.lines.join(&addresses, Some(&config))?;
    Ok(Source {
        ports: [line_a, line_b, UdpPort::bind(SocketAddrV4::new(interface, 0))?],
        repair_servers: addresses.repair,
        // An exchange that recovers is silent: nothing is given up meanwhile.
        options: FeedOptions { from: a.from, give_up_ns: PATIENCE_NS, ..FeedOptions::default() },
        loss_ppm: a.loss_ppm,
        loss_seed: 1,
    })
}

/// Waits for the first line of standard input.
fn read_number() -> Option<u64> {
    std::io::stdin().lines().next()?.ok()?.parse().ok()
}
