//! `rialto backup`: its arguments, and the question to a cluster's leader. The crate `rialto-backup` does the work.

use super::cluster::Cluster;
use super::today;
use anyhow::{bail, ensure};
use clap::Args;
use rialto_control::config::Config;
use rialto_control::practice;
use rialto_node::cluster::{Place, day_name, home};
use rialto_store::files;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

/// Copies the days, the keys, the configuration and the services' own files, also while the venue trades
///
/// A further backup into the same directory copies only what is new, and gives nothing up for a copy that is not good.
/// It refuses a venue that does not continue the backup.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto backup --to /backup/rialto
  rialto backup --to /backup/rialto --verify")]
pub struct Arguments {
    /// Configuration file
    #[arg(long, default_value = practice::DEFAULT_PATH)]
    config: PathBuf,
    /// Directory of the backup. It gets secret keys
    #[arg(long, value_name = "DIR")]
    to: PathBuf,
    /// Also read the files of earlier backups that nobody has touched, and copy those again that are damaged
    #[arg(long)]
    verify: bool,
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    let config = today::load(&a.config)?;
    rialto_host::aside::leave_order_path(&config);
    rialto_backup::back_up(&config, &a.to, a.verify, || leader_place(&config))?;
    Ok(ExitCode::SUCCESS)
}

/// Where the log of the cluster's leader ends; `None` if none answers. It asks for long enough to outlast an election.
/// Err: two leaders serve, or this node is not of the leader's history.
fn leader_place(config: &Config) -> anyhow::Result<Option<Place>> {
    let Ok(mut cluster) = Cluster::open(config, &config.path) else { return Ok(None) };
    for _ in 0..5 {
        let reports = cluster.look();
        let view = cluster.view(&reports);
        if let Some(fault) = view.two_leaders() {
            bail!("nothing was changed. {fault}");
        }
        if let Some(leader) = view.leader {
            let own = home::place(&files(), &config.data)?;
            ensure!(
                // A day can end between the two looks, so only its id is compared.
                own.day != leader.place.day || own.log == leader.place.log,
                "nothing was changed: day {} of this node is not that of the leader. Back up another node",
                day_name(own.day)
            );
            return Ok(Some(leader.place));
        }
        std::thread::sleep(Duration::from_millis(500));
    }
    Ok(None)
}
