//! `rialto witness` (not in the help): brokers and subscribers of the suites and the demo, in processes of their
//! own, that keep evidence of all they sent and received. `rialto audit` holds it against the logs.

mod broker;
pub mod evidence;
mod feed;
pub mod recorder;
pub mod records;
mod tap;

use super::interrupt::Interrupt;
use clap::{Args, Subcommand};
use std::process::ExitCode;

/// Trades or follows the feed until SIGTERM, and records what it sent and received as evidence for
/// `rialto audit`
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto witness broker --config rialto.toml --out evidence --rate 10000
  rialto witness feed --config rialto.toml --out evidence --name SUB1")]
pub struct Arguments {
    #[command(subcommand)]
    role: Role,
}

#[derive(Subcommand, Debug)]
enum Role {
    /// Trades at a constant rate in several sessions
    Broker(broker::Arguments),
    /// Follows the feed
    Feed(feed::Arguments),
}

/// Nothing new for this long, and nothing missing: heartbeats of a second have told the end.
const QUIET_NS: u64 = 2_500_000_000;
/// Patience after SIGTERM.
const PATIENCE_NS: u64 = 60_000_000_000;

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    let interrupt = Interrupt::watch()?;
    match a.role {
        Role::Broker(a) => broker::run(a, &interrupt),
        Role::Feed(a) => feed::run(a, &interrupt),
    }
}
