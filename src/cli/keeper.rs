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
    /// The configuration to watch for edits
    #[arg(long)]
    config: Option<PathBuf>,
    /// It is that of a cluster's node
    #[arg(long)]
    node: bool,
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    rialto_node::supervisor::keeper::run(a.parent, a.config, a.node)
}
