//! `rialto void`: one operator's word that a command is not to be applied.

use super::cluster::Cluster;
use anyhow::{Context, bail};
use clap::Args;
use rialto_base::types::Seq;
use rialto_base::types::text::grouped;
use rialto_node::cluster::home::Mark;
use rialto_node::cluster::view::NoVoid;
use rialto_node::say;
use rialto_replay::guard::void::{found, good_name};
use rialto_replay::guard::{DEATHS_MAX, Operator, Place, Void, crash};
use rialto_replay::replay::voids;
use rialto_store::{DayView, LogIndex};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

/// Voids a command that has crashed the exchange twice
///
/// Two operators with the role `market` must do this, each with their own key. The next start of the venue then skips the
/// command, and its sender is informed that it was not applied. In a cluster both do it on the same
/// node, after a majority of the voters has halted before the command. The other nodes follow.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto void data/2026-01-31 --seq 120345 --operator ANNA --key-file /root/anna.key
  rialto log data/2026-01-31 --from 120345 --count 1        shows the command")]
pub struct Arguments {
    /// The day's directory
    dir: PathBuf,
    /// The command's number: halted_before in status.json
    #[arg(long, value_name = "N")]
    seq: u64,
    /// Name of an [[operator]] in the venue's configuration
    #[arg(long, value_name = "NAME")]
    operator: String,
    /// The operator's key file; only its owner may have read permission
    #[arg(long, value_name = "FILE")]
    key_file: PathBuf,
    /// For the day of a cluster: the configuration of this node
    #[arg(long, default_value = "rialto.toml")]
    config: PathBuf,
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    if !good_name(&a.operator) {
        bail!("--operator {}: must be 1 to 16 characters of A-Z, 0-9 and -", a.operator);
    }
    let key = super::admin::keygen::read(&a.key_file)?.secret;
    let view = DayView::open(&a.dir).with_context(|| {
        format!("{} cannot be read as a day's directory, such as data/2026-01-31", a.dir.display())
    })?;
    let options = view.log(LogIndex::Command).options();
    let dir = a.dir.canonicalize()?;
    let place = Place { storage: options.storage.clone(), dir, log_id: options.log_id };
    let command = Seq(a.seq);
    if voids(&view)?.contains(command) {
        bail!("command {} is already void", grouped(a.seq));
    }
    let crash = crash::read(&*place.storage, &place.dir)?;
    let Some(crash) = crash.filter(|c| c.command == command && c.log_id == place.log_id) else {
        bail!(
            "command {} has not crashed the exchange: you can void only a command that crashed it \
             twice",
            grouped(a.seq)
        );
    };
    if crash.deaths < DEATHS_MAX {
        bail!(
            "command {} has crashed the exchange once. Start the venue; if the command crashes it \
             again, you can void it",
            grouped(a.seq)
        );
    }
    if Mark::read(&*place.storage, &place.dir)?.is_some() {
        check_majority(&a.config, &place, command)?;
    }
    let others = found(&place, command)?;
    let operator = Operator { name: a.operator, key, is_public: false };
    if !Void::sign(&place, &crash, &operator).store(&place)? {
        bail!(
            "{} has already voided command {}: now another operator must void it too",
            operator.name,
            a.seq
        );
    }
    match &others[..] {
        [] => say!(
            "command {}: voided by {}; a second operator must void it too",
            grouped(a.seq),
            operator.name
        ),
        [other, ..] => say!(
            "command {}: voided by {} and {}. Now stop and start the venue: it checks both keys",
            grouped(a.seq),
            other.operator,
            operator.name
        ),
    }
    Ok(ExitCode::SUCCESS)
}

/// A command that crashes only a minority is not the cause: the other nodes have applied it.
fn check_majority(path: &Path, place: &Place, command: Seq) -> anyhow::Result<()> {
    let config = crate::cli::today::load_file(path)
        .context("the day is a cluster's, so --config must name this node's file")?;
    let mut cluster = Cluster::open(&config, path)?;
    let reports = cluster.look();
    let view = cluster.view(&reports);
    let (voters, number) = (view.group.voters, grouped(command.0));
    match view.void(place.log_id, command) {
        Ok(()) => Ok(()),
        Err(NoVoid::Applied(id)) => bail!(
            "node {id} has applied command {number}, so the command is not the cause. Stop this node, empty \
             its data directory, and start it again: it fetches the day"
        ),
        Err(NoVoid::Halted(halted)) => bail!(
            "{halted} of {} voters have halted before command {number}, and a void needs {}. Start each voter \
             until it halts; `rialto cluster status` shows which ones have",
            voters.count(),
            voters.majority()
        ),
    }
}
