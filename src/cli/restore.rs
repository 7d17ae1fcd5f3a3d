//! `rialto restore`: its arguments. The crate `rialto-backup` does the work.

use super::today;
use clap::Args;
use rialto_backup::{Restore, restore};
use rialto_control::practice;
use rialto_node::day::AfterLoss;
use std::path::PathBuf;
use std::process::ExitCode;

/// Puts a backup into an empty data directory, and says what is lost
///
/// The next start begins a new incarnation with the cash and shares of the backup. Its market is halted, so that you can
/// repeat the acts that are lost. A configuration file that is missing is put back too. One that is there is compared with
/// the backup's, and refused if it is another venue's.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto restore --from /backup/rialto
  rialto restore --from /backup/rialto --keep-orders")]
pub struct Arguments {
    /// Configuration file
    #[arg(long, default_value = practice::DEFAULT_PATH)]
    config: PathBuf,
    /// Directory that `rialto backup` has written
    #[arg(long, value_name = "DIR")]
    from: PathBuf,
    /// Carry the orders that are good till canceled
    #[arg(long)]
    keep_orders: bool,
    /// Let the market trade at once, also with keys that were replaced and firms that were blocked after the backup. A venue
    /// without [admin] needs this
    #[arg(long, conflicts_with = "keep_orders")]
    open: bool,
    /// Use the configuration that is there, also if its name, its keys or its tables do not fit the backup
    #[arg(long)]
    keep_config: bool,
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    let Arguments { config, from, keep_orders, open, keep_config } = a;
    let market = match (open, keep_orders) {
        (true, _) => AfterLoss::Open,
        (false, false) => AfterLoss::Halted,
        (false, true) => AfterLoss::HaltedWithOrders,
    };
    restore(&Restore { config, from, market, keep_config }, today::load)?;
    Ok(ExitCode::SUCCESS)
}
