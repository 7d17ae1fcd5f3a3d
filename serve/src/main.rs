//! `rialto-serve`: arguments, start, signals. `rialto serve` starts this program.

use anyhow::Context;
use clap::{Parser, Subcommand, ValueEnum};
use rialto_base::types::hex;
use rialto_host::aside::step_back;
use rialto_serve::config::{Config, DEFAULT_PATH, Protocol};
use rialto_serve::host;
use rialto_serve::past::report::surveillance::{self, Rule};
use rialto_serve::services::{self, Selection, Service};
use rialto_serve::web::page::Page;
use std::io::{IsTerminal, Write};
use std::path::PathBuf;
use std::process::ExitCode;
use tokio::signal::unix::{SignalKind, signal};

/// Shows the market over HTTP and WebSocket, and accepts orders
///
/// Reads the table [serve] of the configuration. It can start before, after or without the exchange.
/// SIGHUP reads API keys, logins and the certificate again.
#[derive(Parser, Debug)]
#[command(
    name = "rialto-serve",
    version,
    max_term_width = 100,
    after_help = "Examples:
  rialto serve
  rialto serve --config /etc/rialto/rialto.toml
  rialto serve --check                       reports every error in [serve]
  rialto serve --only public                 the public address in a process of its own
  rialto serve surveil 2026-12-23            suspicious orders of that day"
)]
struct Arguments {
    /// Configuration file of the exchange; the package's service uses /etc/rialto/serve.toml
    #[arg(long, value_name = "FILE", default_value = DEFAULT_PATH, global = true)]
    config: PathBuf,
    /// Check the configuration, and exit
    #[arg(long)]
    check: bool,
    /// Run only these services: public, trade, feeds, store, report, postgres, metrics, operate, gateways; api = public,trade
    #[arg(long, value_name = "NAME,...")]
    only: Option<Selection>,
    /// Serve the page from this directory instead of the program's own files
    #[arg(long, value_name = "DIR", hide = true)]
    page: Option<PathBuf>,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Lists the orders that the rules of surveillance find in a day's report, as CSV
    Surveil {
        /// Name of the day, such as 2026-12-23
        #[arg(required_unless_present = "sql")]
        day: Option<String>,
        /// Apply only these rules
        #[arg(long, value_name = "RULE,...", value_delimiter = ',')]
        rule: Vec<Rule>,
        /// Print the query of a rule, for SQLite or PostgreSQL
        #[arg(long, value_name = "RULE", conflicts_with_all = ["day", "rule"])]
        sql: Option<Rule>,
    },
}

fn main() -> ExitCode {
    match run(Arguments::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("rialto-serve: {error:#}");
            ExitCode::from(1)
        }
    }
}

fn run(a: Arguments) -> anyhow::Result<()> {
    let load_for_today = || Config::load_for_today(&a.config, |text| eprintln!("warning: {text}"));
    if let Some(Command::Surveil { day, rule, sql }) = &a.command {
        if let Some(rule) = sql {
            return Ok(std::io::stdout().write_all(rule.text().1.as_bytes())?);
        }
        let config = load_for_today()?;
        step_back(&config.exchange);
        let rules = if rule.is_empty() { Rule::value_variants() } else { rule };
        let day = day.as_deref().unwrap_or_default();
        return surveillance::run(&config, day, rules, std::io::stdout(), std::io::stderr());
    }
    let config = if a.check { Config::load(&a.config)? } else { load_for_today()? };
    config.tcp.unprotected().into_iter().for_each(|text| eprintln!("warning: {text}"));
    let selection = a.only.unwrap_or_default();
    if a.check {
        selection.check(&config)?;
        services::check(&config)?;
        println!("{}: [serve] is good", a.config.display());
        return Ok(());
    }
    let colours = std::io::stderr().is_terminal() && std::env::var_os("NO_COLOR").is_none();
    tracing_subscriber::fmt()
        .with_writer(std::io::stderr)
        .with_ansi(colours)
        .with_target(false)
        // It would tell a failed write on standard error again, and panic.
        .log_internal_errors(false)
        .init();
    // Before any thread: they inherit it.
    step_back(&config.exchange);
    host::allow_files();
    let page = a.page.map_or(Page::Embedded, Page::Directory);
    // Before the start: a signal that comes early must not end the process without a word.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let catch = |kind| runtime.block_on(async { signal(kind) }).context("signals cannot be caught");
    let mut terminate = catch(SignalKind::terminate())?;
    let mut interrupt = catch(SignalKind::interrupt())?;
    let mut hang_up = catch(SignalKind::hangup())?;
    let running = services::start_only(&config, page, &selection)?;
    if config.is_practice {
        println!("practice: no {DEFAULT_PATH}, so rialto-serve uses the built-in example");
    }
    // In another directory than the exchange, nothing else would say why there is no market.
    let days = std::path::absolute(&config.exchange.data).unwrap_or(config.exchange.data.clone());
    if !days.exists() {
        println!("waiting for an exchange with its days in {} (venue.data)", days.display());
    }
    if selection.has(Service::Public) {
        println!("market data: http://{}", running.public);
    }
    let scheme = if config.tls.is_some() { "https" } else { "http" };
    if let Some(trade) = running.trade {
        println!("trading: {scheme}://{trade}");
    }
    if let Some(operate) = running.operate {
        println!("operator's page: {scheme}://{operate}");
        // The example's keys are no secret.
        if let Some(first) = config.exchange.operators.first().filter(|_| config.is_practice) {
            println!("sign in there as {} with key {}", first.name, hex(&first.key));
        }
    }
    for (protocol, address) in &running.gateway_addresses {
        let name = if *protocol == Protocol::Fix { "FIX" } else { "OUCH over SoupBinTCP" };
        println!("{name}: {address}{}", if config.tcp.has_tls { " (TLS)" } else { "" });
    }
    if let Some(metrics) = running.metrics {
        println!("metrics: http://{metrics}/metrics");
    }
    if let Some(snapshots) = running.snapshots {
        println!("snapshots for late joiners: {snapshots}");
    }
    println!("ready");
    let (mut config, mut seen) = (config, None);
    runtime.block_on(async {
        loop {
            let has_numbers = config.keys.iter().any(|key| key.number.is_some());
            tokio::select! {
                _ = terminate.recv() => break,
                _ = interrupt.recv() => break,
                _ = tokio::time::sleep(std::time::Duration::from_millis(200)), if has_numbers => {
                    running.follow_numbers(&mut config, &mut seen);
                }
                _ = hang_up.recv() => match Config::reload(&a.config) {
                    Ok(read) => {
                        (config, seen) = (read, None);
                        running.reload(&config);
                    }
                    Err(error) => tracing::warn!("reload: the old API keys and certificate stay: {error}"),
                },
            }
        }
    });
    running.stop();
    Ok(())
}
