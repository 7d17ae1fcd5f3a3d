//! `rialto keeper`, which only `rialto run` starts.

use clap::Args;
use std::path::PathBuf;
use std::process::ExitCode;

/// Runs the shadow process of the running day, which makes its snapshots
#[derive(Args, Debug)]
pub struct Arguments {
    /// Ends when this process is no longer the parent
    #[arg(long)]
    parent: u32,
    /// The configuration of a cluster's node
    #[arg(long)]
    config: Option<PathBuf>,
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    rialto_node::supervisor::keeper::run(a.parent, a.config)
}
