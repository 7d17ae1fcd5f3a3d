//! `rialto demo --serve`: a market that goes on until somebody ends it, and `rialto-serve` that shows it.

use super::super::serve::{MISSING, program};
use super::plan::{BROKERS, Plan};
use super::{desks, history};
use crate::cli::interrupt::Interrupt;
use anyhow::Context;
use rialto_base::clock::SystemClock;
use rialto_base::types::text::money;
use rialto_base::types::*;
use rialto_control::config::{Config, SERVE_PUBLIC, SERVE_TRADE};
use rialto_load::Pace;
use rialto_load::flow::{SymbolFlow, Synthetic, SyntheticOptions};
use rialto_load::launch::{Process, free_ports};
use rialto_node::say;
use std::fmt::Write;
use std::io::ErrorKind;
use std::net::TcpListener;

/// Symbols' names: the first ones are those of `rialto.toml`.
const NAMES: [&str; 12] = [
    "ALPH", "BETA", "GAMA", "DELT", "EPSI", "ZETA", "THET", "IOTA", "KAPP", "LAMB", "SIGM", "OMEG",
];
/// Longest flow that there is, seconds; then the next one begins.
const FLOW_SECONDS: u64 = 86_400;
/// Pause between two looks at signals and children.
const LOOK_NS: u64 = 1_000_000;
/// Account, session and API key for whoever wants to trade. On loopback and known to all: nothing is secret here.
const VISITOR: &str = "
[[firm]]
name = \"DEMO\"

[[account]]
name = \"DEMO\"
firm = \"DEMO\"
cash = \"1000000.00\"
shares = 1000
order_quantity_max = 100000

[[session]]
user = \"DEMO01\"
firm = \"DEMO\"
account = \"DEMO\"
key = \"0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a\"
allow = [\"127.0.0.1\"]

[[serve.firm]]
user = \"DEMO01\"

[[serve.key]]
id = \"demo\"
secret = \"SECRET\"
account = \"DEMO\"
role = \"trade\"
";

/// In the place of the word above.
const SECRET: &str = "ZGVtby1vbmx5LW5vdC1zZWNyZXQ=";

/// Names of `count` symbols.
pub fn names(count: u16) -> Vec<String> {
    let name = |index: u16| match NAMES.get(usize::from(index)) {
        Some(name) => (*name).to_string(),
        None => super::symbol_name(index),
    };
    (0..count).map(name).collect()
}

/// Runs until a signal comes.
pub fn run(plan: &Plan, rate: u64, seed: u64, interrupt: &Interrupt) -> anyhow::Result<()> {
    let mut options =
        SyntheticOptions::random_symbols(seed, plan.symbols.len() as u16, rate, FLOW_SECONDS);
    // Built within seconds.
    options.resting = Some(300);
    let mut text = std::fs::read_to_string(plan.config()).context("the demo's configuration")?;
    for (name, flow) in plan.symbols.iter().zip(&options.symbols) {
        // The price before the first day.
        let name = format!("name = \"{name}\"\n");
        let reference = money(flow.start.0.into());
        let with = format!("{name}reference = \"{reference}\"\nband_percent = 30\n");
        text = text.replace(&name, &with);
    }
    let [public, trade] = web_ports()?;
    let _ = write!(
        text,
        "\n[serve]\npublic = \"127.0.0.1:{public}\"\ntrade = \"127.0.0.1:{trade}\"\n{}",
        VISITOR.replace("SECRET", SECRET)
    );
    std::fs::write(plan.config(), text).context("the demo's configuration")?;
    say!("rialto demo: {} symbols, {BROKERS} brokers, {rate} orders a second", plan.symbols.len());
    say!("history: the exchange trades {} past days and this morning", history::DAYS);
    history::make(&Config::load(plan.config())?, &mut options, interrupt)?;
    options.symbols.iter_mut().for_each(keep_near);
    let mut exchange = plan.start_exchange(0, interrupt)?;
    let mut services = start_services(plan, interrupt)?;
    let [a, b] = plan.site.groups;
    say!("feed with every order: {a} and {b}, repair {}", plan.site.nodes[0].repair);
    say!("to see it: rialto feed --config {}", plan.config().display());
    say!("Ctrl-C ends it");
    let traded = trade_on(plan, options, (&mut exchange, &mut services), interrupt);
    // After a Ctrl-C both have their signal too.
    let stopped = [services.stop(), exchange.stop()];
    if interrupt.signal().is_some() {
        return Ok(());
    }
    traded?;
    Ok(stopped.into_iter().collect::<Result<(), _>>()?)
}

/// Keeps the live flow within 1% of the last price. It moves by ticks whatever the price is: left alone, its first
/// minute would be larger than a whole past day.
fn keep_near(symbol: &mut SymbolFlow) {
    let room = (symbol.start.0 / 100 / symbol.tick.0).max(20) * symbol.tick.0;
    (symbol.lowest, symbol.highest) = (Price(symbol.start.0 - room), Price(symbol.start.0 + room));
}

/// The usual ports of the services where they are free.
fn web_ports() -> anyhow::Result<[u16; 2]> {
    let spare = free_ports(2)?;
    let choices = [(SERVE_PUBLIC, spare), (SERVE_TRADE, spare + 1)];
    Ok(choices.map(|(usual, spare)| TcpListener::bind(usual).map_or(spare, |_| usual.port())))
}

/// Starts the child that shows the market, and passes on what it prints until it is ready.
fn start_services(plan: &Plan, interrupt: &Interrupt) -> anyhow::Result<Process> {
    let services = Process::spawn("rialto-serve", plan.site.command(0, &program(), &[]));
    let mut services = services.map_err(|error| match error.kind() {
        ErrorKind::NotFound => anyhow::anyhow!(MISSING),
        _ => anyhow::Error::from(error).context("rialto-serve cannot be started"),
    })?;
    services.wait_ready(|| interrupt.check())?;
    for line in &services.printed {
        say!("{line}");
        if line.starts_with("trading: ") {
            say!("log in there with key demo and secret {SECRET}");
        }
    }
    Ok(services)
}

fn trade_on(
    plan: &Plan,
    mut options: SyntheticOptions,
    (exchange, services): (&mut Process, &mut Process),
    interrupt: &Interrupt,
) -> anyhow::Result<()> {
    let mut traders = desks::driver(plan, SystemClock::new(), 0, ())?;
    traders.shares_cpu = true;
    desks::log_in(&mut traders, interrupt)?;
    let mut looked = Nanos(0);
    loop {
        traders.send_all(Synthetic::new(&options)?, Pace::Timed, |traders| {
            if traders.now().since(looked) >= LOOK_NS {
                looked = traders.now();
                interrupt.check()?;
                exchange.check()?;
                services.check()?;
            }
            if traders.has_ended() {
                traders.next_day();
            }
            anyhow::Ok(true)
        })?;
        options.seed = options.seed.wrapping_add(1);
    }
}
