//! `rialto run`: the venue, until SIGTERM. The supervisor of `rialto-node` does the work.

use clap::Args;
use rialto_node::supervisor::{self, Options};
use std::path::PathBuf;
use std::process::ExitCode;

/// Runs the venue until SIGTERM or SIGINT
///
/// Stopping the venue does not log off the sessions and does not end the feed: the next start on
/// the same day continues both. At the end of a trading day (venue.end) the venue waits for the
/// next day, which begins with the cash and shares of this one. To do that without privileges, the
/// process that you start becomes the parent of one process for each day.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto run --config rialto.toml
  rialto run --config /etc/rialto/rialto.toml &
  rialto run --pcap /var/tmp/capture         also writes all packets to files in this directory
  cat data/*/status.json                     the status of the venue, written every 200 ms")]
pub struct Arguments {
    /// Configuration file
    #[arg(long, default_value = "rialto.toml")]
    config: PathBuf,
    /// Drop this share of the received datagrams, in parts per million (to test clients)
    #[arg(long, default_value_t = 0, value_parser = clap::value_parser!(u32).range(0..=900_000))]
    loss_ppm: u32,
    /// Write all received and sent packets to pcapng files in this directory
    #[arg(long, value_name = "DIR")]
    pcap: Option<PathBuf>,
    /// Exit with code 10 at the end of the trading day; the service manager must then start the
    /// next day. With this option the venue has no parent process of its own
    #[arg(long)]
    one_day: bool,
    /// Drop the privileges as the venue does, test that forbidden actions fail, and exit
    #[arg(long, hide = true)]
    probe_sandbox: bool,
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    let Arguments { config, loss_ppm, pcap, one_day, probe_sandbox } = a;
    supervisor::run(Options { config, loss_ppm, pcap, one_day, probe_sandbox })
}
