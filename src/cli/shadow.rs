//! `rialto shadow`: follows a day and writes snapshots.

use anyhow::{Context, bail, ensure};
use clap::Args;
use rialto_base::agent::Agent;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::text::grouped;
use rialto_control::config::SandboxPolicy;
use rialto_host::aside::give_way;
use rialto_host::sandbox::Sandbox;
use rialto_node::say;
use rialto_node::supervisor::child::{die_with, orphaned};
use rialto_node::supervisor::keeper::{DIVERGED, STARVED};
use rialto_node::voice;
use rialto_replay::shadow::{Shadow, ShadowError};
use rialto_store::{DayView, LogIndex, files};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Follows a running day, applies every command again and writes snapshots
///
/// `rialto run` starts a shadow automatically. A shadow only reads the logs: stopping or killing it
/// does not affect the venue.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  rialto shadow data/2026-01-31
  rialto shadow data/2026-01-31 --once        writes one snapshot of the present state")]
pub struct Arguments {
    /// The day's directory
    dir: PathBuf,
    /// Seconds between snapshots; without new commands there is none
    #[arg(long, default_value_t = 15, value_parser = clap::value_parser!(u64).range(1..=86_400))]
    every_seconds: u64,
    /// Write one snapshot after the last command that is in the log now, or that ended the day, and exit
    #[arg(long)]
    once: bool,
    /// Exit when this process is no longer the parent
    #[arg(long, hide = true)]
    parent: Option<u32>,
}

/// So many commands that wait for a shadow are too many: with the million since its snapshot, 2 s of a start.
const STARVED_COMMANDS: u64 = 1_000_000;
/// Exit code of a shadow that SIGTERM ended (128 + 15) before the day's last snapshot.
const STOPPED: u8 = 143;
/// Nothing to do: look again after this.
const IDLE: Duration = Duration::from_millis(100);

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    let stop = Arc::new(AtomicBool::new(false));
    for signal in [signal_hook::consts::SIGTERM, signal_hook::consts::SIGINT] {
        // A terminal's Ctrl-C and a service manager's SIGTERM reach the whole group: a kept shadow ends
        // when its keeper says so, else its end would look like a death.
        let flag = if a.parent.is_some() { Arc::default() } else { stop.clone() };
        signal_hook::flag::register(signal, flag).context("cannot handle signals")?;
    }
    voice::begin();
    die_with(a.parent);
    if a.parent.is_some() {
        // What it reads comes from the venue, which is in a sandbox too: one may not be the other's
        // way out. Before it reads more than where the logs lie.
        confine(&a.dir).with_context(|| format!("cannot follow the day in {}", a.dir.display()))?;
    }
    let clock = SystemClock::new();
    let every_ns = a.every_seconds * 1_000_000_000;
    let (mut shadow, refused) = Shadow::open(files(), &a.dir, every_ns)
        .with_context(|| format!("cannot follow the day in {}", a.dir.display()))?;
    for refusal in refused {
        tracing::warn!("skipped snapshot {}: {}", refusal.path.display(), refusal.why);
    }
    tracing::info!("shadow of {} from command {} on", a.dir.display(), shadow.applied().0);
    let mut nice = false;
    // With --once: the command that the snapshot must have, when the shadow has reached the end of the log.
    let mut wanted = None;
    while !stop.load(Ordering::Acquire) && !orphaned(a.parent) && !shadow.is_done() {
        // On a host that is busy a shadow that gives way may never be level, and the next start would have a lot to do.
        if !nice && !shadow.is_far_behind() {
            nice = true;
            give_way();
        }
        if nice && a.parent.is_some() && shadow.waiting_commands() > STARVED_COMMANDS {
            tracing::warn!(
                "the shadow is {} commands behind, because other work takes its CPU. It starts again at normal priority",
                grouped(shadow.waiting_commands())
            );
            return Ok(ExitCode::from(STARVED));
        }
        let done = shadow.duty_cycle(clock.now());
        if let Some(fault) = shadow.fault() {
            tracing::error!("{fault}");
            let diverged = matches!(fault, ShadowError::Diverged { .. });
            return Ok(ExitCode::from(if diverged { DIVERGED } else { 1 }));
        }
        match wanted {
            None if a.once && done == 0 => {
                wanted = Some(shadow.applied());
                shadow.want_snapshot();
                continue;
            }
            Some(command) if shadow.written() >= command => break,
            Some(_) if done == 0 => check_snapshot_can_come(&shadow, &a.dir)?,
            _ => {}
        }
        if done == 0 {
            std::thread::sleep(IDLE);
        }
    }
    if shadow.is_done() || wanted.is_some_and(|command| shadow.written() >= command) {
        say!("snapshot after command {}", grouped(shadow.written().0));
        return Ok(ExitCode::SUCCESS);
    }
    // Told to stop in the middle of a day: whoever keeps it starts another one.
    Ok(ExitCode::from(STOPPED))
}

/// Err if an idle shadow waits in vain. A snapshot needs the events of its commands, and both logs on the disk. Only a running
/// venue whose archive works adds what is missing.
fn check_snapshot_can_come(shadow: &Shadow, dir: &Path) -> anyhow::Result<()> {
    let view = DayView::open(dir)?;
    let fault = view.control().and_then(|page| page.archive_failed().or(page.archive_waits()));
    if let Some(code) = fault.filter(|_| view.is_running()) {
        let error = std::io::Error::from_raw_os_error(code);
        bail!("no snapshot was written: the venue cannot archive in {}: {error}", dir.display());
    }
    ensure!(
        shadow.counters().failed.get() == 0,
        "no snapshot was written: check {}",
        dir.display()
    );
    ensure!(
        view.is_running(),
        "no snapshot was written: the venue stopped before it had executed or archived command {}. Start the venue once",
        grouped(shadow.applied().0)
    );
    Ok(())
}

/// Gives away whatever takes more than the day's files, as far as the kernel can.
fn confine(dir: &Path) -> anyhow::Result<()> {
    let view = DayView::open(dir)?;
    let hot = view.log(LogIndex::Command).options().hot.as_deref();
    let dirs: Vec<&Path> = [dir].into_iter().chain(hot).collect();
    let mut sandbox = Sandbox::new(SandboxPolicy::Auto, Vec::new());
    sandbox.before_threads(&dirs)?;
    sandbox.after_threads()?;
    Ok(())
}
