//! `rialto watcher`, which only `rialto run` starts.

use clap::Args;
use std::net::Ipv4Addr;
use std::os::fd::RawFd;
use std::path::PathBuf;
use std::process::ExitCode;

/// Announces the death of a cluster's node to its successor
#[derive(Args, Debug)]
pub struct Arguments {
    /// The node's process
    #[arg(long)]
    parent: u32,
    /// The descriptor of the page that the node shares
    #[arg(long)]
    lifeline: RawFd,
    /// The address to send from
    #[arg(long)]
    from: Ipv4Addr,
    /// The node's status.json
    #[arg(long)]
    status: PathBuf,
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    rialto_node::supervisor::watcher::run(a.lifeline, a.from, &a.status, a.parent)
}
