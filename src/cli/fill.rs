//! `rialto fill`: a long day in a short time, to measure starts with. Hidden: no use for a day that
//! counts.

use anyhow::{Context, bail};
use clap::Args;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::text::grouped;
use rialto_control::config::Config;
use rialto_load::fill::Filler;
use rialto_node::say;
use rialto_node::voice;
use std::path::PathBuf;
use std::process::ExitCode;

/// Fills a new day with synthetic commands and leaves its files as a killed venue does
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto fill --config rialto.toml --commands 30000000
  rialto fill --config rialto.toml --commands 30000000 --tail 0    without a snapshot")]
pub struct Arguments {
    /// Configuration file; its data directory must not have today's day yet
    #[arg(long, default_value = "rialto.toml")]
    config: PathBuf,
    /// Commands of the day
    #[arg(long, default_value_t = 1_000_000)]
    commands: u64,
    /// Commands after the snapshot, by default 15 s at 215,000 a second; 0 = make no snapshot
    #[arg(long, default_value_t = 3_225_000)]
    tail: u64,
    /// Seed of the flow: the same seed makes the same commands
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Let nearly every order trade: 10 commands make 8 matches
    #[arg(long, conflicts_with = "seed")]
    trades: bool,
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    let config = Config::load(&a.config)?;
    voice::begin();
    let clock = SystemClock::new();
    let begun = clock.now();
    let mut filler = Filler::open(&config, clock, a.seed)?;
    if a.trades {
        filler.trade_heavily();
    }
    say!("day {}", filler.dir().display());
    let tell = |filler: &Filler| {
        let (applied, resting) = filler.progress();
        let ms = clock.now().since(begun) / 1_000_000;
        say!("{} commands, {} orders rest, {} ms", grouped(applied), grouped(resting.into()), ms);
    };
    let pause = if a.tail == 0 { 0 } else { a.commands.saturating_sub(a.tail) };
    let mut at = 0;
    while at < a.commands {
        let step = at + 2_000_000;
        at = if at < pause { step.min(pause) } else { step.min(a.commands) };
        if !filler.fill_to(at)? {
            bail!("a thread ended");
        }
        tell(&filler);
        if at == pause {
            let program = std::env::current_exe().context("cannot find this program's file")?;
            let shadow = std::process::Command::new(program)
                .arg("shadow")
                .arg(filler.dir())
                .arg("--once")
                .status()
                .context("cannot start the shadow process")?;
            if !shadow.success() {
                bail!("the shadow failed: {shadow}");
            }
            tell(&filler);
        }
    }
    say!("state hash {:016x}", filler.state_hash());
    filler.end()?;
    Ok(ExitCode::SUCCESS)
}
