//! The watcher: a small process beside a cluster's node that announces the node's death, so that nobody waits for a timeout.
//!
//! The sequencer's thread holds a lifeline, and keeps the notice in it up to date. The watcher waits for that lifeline, sends the
//! notice, and ends. It has no key and no capability. The node starts it before the sandbox, which permits no process.

mod lifeline;

use super::child;
use super::status::write_status;
use crate::topology::{Joining, Venue};
use anyhow::Context;
use lifeline::{End, Lifeline};
use rialto_control::config::Config;
use rialto_control::status::{State, Status};
use rialto_host::sandbox;
use rialto_store::data_dir;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, UdpSocket};
use std::os::fd::{AsRawFd, RawFd};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, ExitCode, Stdio};

/// What an operator loses without a watcher.
const WITHOUT: &str = "The node trades on. If it dies while it leads, the market waits for cluster.election_ms. Restart the node to get a new watcher";

/// The watcher's process. `lifeline` is the descriptor of the shared page, and the notice is sent `from` this address. `status` is
/// the status file of the process `node`.
pub fn run(lifeline: RawFd, from: Ipv4Addr, status: &Path, node: u32) -> anyhow::Result<ExitCode> {
    child::ignore_stop_signals()?;
    sandbox::drop_capabilities();
    // `killall rialto` spares it.
    // SAFETY: a string that ends with a zero.
    unsafe { libc::prctl(libc::PR_SET_NAME, c"rialto-watcher".as_ptr()) };
    let mut lifeline = Lifeline::open(lifeline).context("cannot map the node's page")?;
    let socket = UdpSocket::bind((from, 0)).with_context(|| format!("cannot send from {from}"))?;
    // One byte says that the node holds the lifeline. Without it, the node has ended before its day began.
    if io::stdin().read_exact(&mut [0]).is_err() {
        return Ok(ExitCode::SUCCESS);
    }
    let end = lifeline.hold();
    if let Some((to, datagram)) = lifeline.notice() {
        socket.send_to(&datagram, to).with_context(|| format!("cannot send the notice to {to}"))?;
    }
    // The services beside the node send their clients to another host when they read this.
    if end == End::Killed
        && let Ok(last) = Status::read(status)
        && last.pid == node
        && matches!(last.state, State::Running | State::Over)
    {
        write_status(status, &Status { state: State::Died, ..last })?;
    }
    Ok(ExitCode::SUCCESS)
}

/// The node's end of it.
#[derive(Default)]
pub(super) struct WatcherProcess {
    child: Option<Child>,
    /// It could not be started, or has died.
    is_lost: bool,
}

impl WatcherProcess {
    /// Starts the watcher of a node that has an open day. Without one the node runs too.
    pub fn start(config: &Config, node: &mut Joining) -> WatcherProcess {
        let started = spawn(config, node).inspect_err(|error| {
            tracing::error!("cluster: the watcher cannot be started: {error}. {WITHOUT}");
        });
        WatcherProcess { is_lost: started.is_err(), child: started.ok() }
    }

    /// Tells `status` and the other nodes whether it runs. Raises an alarm when it has died.
    pub fn report(&mut self, venue: &Venue, status: &mut Status) {
        if let Some(end) = self.child.as_mut().and_then(|child| child.try_wait().ok().flatten()) {
            self.child = None;
            self.is_lost = !end.success();
            if self.is_lost {
                tracing::error!("cluster: the watcher has died ({end}). {WITHOUT}");
            }
        }
        if let (Some(node), Some(row)) = (&venue.cluster, &mut status.cluster) {
            node.set_watcher_lost(self.is_lost);
            row.watcher_pid = self.child.as_ref().map(Child::id);
        }
    }
}

impl Drop for WatcherProcess {
    fn drop(&mut self) {
        // It ends by itself when its day has. The next day's replaces it only later.
        self.child.iter_mut().for_each(|child| _ = child.try_wait());
    }
}

fn spawn(config: &Config, node: &mut Joining) -> io::Result<Child> {
    let (mut lifeline, page) = Lifeline::new()?;
    let (input, holds) = io::pipe()?;
    let child = child::command("watcher")?
        .args(["--lifeline", &page.as_raw_fd().to_string()])
        .args(["--from", &node.shared().config().own().raft.ip().to_string()])
        .arg("--status")
        .arg(config.data.join(node.day_name()).join(data_dir::STATUS))
        // A signal for the node's process group, as from `kill -9 %1`, spares it.
        .process_group(0)
        .stdin(input)
        .stdout(Stdio::null())
        .spawn()?;
    let mut holds = Some(holds);
    node.set_watcher(Box::new(move |notice| {
        if let Some(mut holds) = holds.take() {
            lifeline.hold();
            // If the watcher has died, the supervisor says so.
            let _ = holds.write_all(&[0]);
        }
        lifeline.set(notice);
    }));
    Ok(child)
}
