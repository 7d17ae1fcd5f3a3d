//! The shadow's keeper: a small process beside the venue that starts `rialto shadow`, starts it again
//! when it dies, and ends it.
//!
//! The venue may start no program once it has given its privileges away, so it starts this one first.
//! Consumes lines of its input: `EVERY DIR` (keep a shadow of that day) and `none`; produces lines on
//! its output: `pid N`, `none`, `diverged`. Ends with its input, or with the venue. Opens no socket, and has no
//! capability. It also reads the configuration when that changes. It then says `staff` and the operators as JSON, and for a node of a
//! cluster `edit` and its JSON.

use crate::cluster::Edit;
use crate::supervisor::child::{self, die_with, orphaned};
use crate::supervisor::staff;
use crate::supervisor::watched::Watched;
use crate::voice;
use anyhow::Context;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_control::config::{Config, Staff};
use rialto_control::status;
use rialto_host::sandbox;
use rialto_replay::snapshot;
use rialto_store::files;
use std::io::{ErrorKind, Read, Write};
use std::os::fd::AsRawFd;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, ExitCode, Stdio};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

/// Exit code of a shadow whose day says something else than its commands: starting it again is in
/// vain.
pub const DIVERGED: u8 = 3;
/// Exit code of a kept shadow that has given way, and has then got too little CPU time. A process cannot raise its
/// priority again, so the keeper starts another one at once.
pub const STARVED: u8 = 4;
/// How often it looks after the shadow.
const LOOK: Duration = Duration::from_millis(200);

/// The keeper's process, until its input ends or `parent` is no longer its parent. `config` is the file to watch.
pub fn run(parent: u32, config: Option<PathBuf>, is_node: bool) -> anyhow::Result<ExitCode> {
    die_with(Some(parent));
    sandbox::drop_capabilities(); // what is left of them harms nobody
    child::ignore_stop_signals()?;
    voice::begin();
    let (tx, lines) = channel();
    std::thread::spawn(move || {
        for line in std::io::stdin().lines() {
            let Ok(line) = line else { break };
            if tx.send(line).is_err() {
                break;
            }
        }
    });
    let mut keeper: Option<Keeper> = None;
    let mut told = String::new();
    let mut watched = config.map(Watched::new);
    while !orphaned(Some(parent)) {
        if let Some(watched) = &mut watched
            && watched.is_edited()
        {
            // First, because the tables of a market can take seconds.
            if let Some(staff) = staff::read(watched.config()) {
                let _ = writeln!(std::io::stdout(), "staff {}", staff::to_json(staff)?);
            }
            if let Some(edit) = is_node.then(|| edit_of(watched.config())).flatten() {
                let _ = writeln!(std::io::stdout(), "edit {}", serde_json::to_string(&edit)?);
            }
        }
        match lines.recv_timeout(LOOK) {
            Ok(line) => {
                // The one before ends first.
                keeper = None;
                if let Some((every, dir)) = line.split_once(' ') {
                    let every = every
                        .parse()
                        .with_context(|| format!("{line:?} has no number of seconds"))?;
                    keeper = Some(Keeper::new(Path::new(dir), every));
                }
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => break,
        }
        let mut state = "none".to_string();
        if let Some(keeper) = &mut keeper {
            keeper.look();
            match &keeper.child {
                _ if keeper.diverged => state = "diverged".into(),
                Some(child) => state = format!("pid {}", child.id()),
                None => {}
            }
        }
        if state != told {
            // Without a reader there is no venue: then it ends with the next look.
            let _ = writeln!(std::io::stdout(), "{state}");
            told = state;
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// What a node's configuration says.
fn edit_of(path: &Path) -> Option<Edit> {
    let error = match Config::load(path) {
        Ok(config) => return Edit::of(&config),
        Err(error) => error,
    };
    let partial = Config::load_for_open_day(path);
    match partial {
        Some(_) => tracing::warn!("the next day does not begin until this is corrected: {error}"),
        None => tracing::warn!("the running node cannot take its changed file: {error}"),
    }
    Edit::of(&partial?)
}

/// The venue's end of it.
pub struct Shadows {
    /// What the file of a cluster's node has said last.
    pub edit: Option<Edit>,
    /// The operators of the file after an edit, until the venue takes them.
    pub staff: Option<Staff>,
    process: Option<(Child, ChildStdin, ChildStdout)>,
    dir: PathBuf,
    /// Read and not yet a whole line.
    partial: Vec<u8>,
    pid: Option<u32>,
    diverged: bool,
}

impl Shadows {
    /// Starts the keeper, if `config` has snapshots, a cluster or an admin port.
    pub fn start(config: &Config) -> anyhow::Result<Shadows> {
        let has_operators =
            config.admin.is_some() && !rialto_control::practice::is_built_in(&config.path);
        let watched = (config.cluster.is_some() || has_operators).then_some(config);
        let process = (config.snapshot_every_seconds > 0 || watched.is_some())
            .then(|| spawn(watched))
            .transpose()
            .context("cannot start the process that makes snapshots")?;
        let (dir, partial) = (PathBuf::new(), Vec::new());
        Ok(Shadows { edit: None, staff: None, process, dir, partial, pid: None, diverged: false })
    }

    /// From now on the shadow is of the day in `dir`; `every_seconds` 0 = no shadow.
    pub fn keep(&mut self, dir: &Path, every_seconds: u64) {
        self.dir = dir.to_path_buf();
        match every_seconds {
            0 => self.say("none"),
            every => self.say(&format!("{every} {}", dir.display())),
        }
    }

    /// True if the present day's shadow has found a difference.
    pub fn has_diverged(&self) -> bool {
        self.diverged
    }

    /// Ends the shadow: it may be in the middle of a snapshot, which leaves a file that nobody takes.
    pub fn none(&mut self) {
        self.say("none");
    }

    fn say(&mut self, line: &str) {
        (self.pid, self.diverged) = (None, false);
        if let Some((_, input, _)) = &mut self.process
            && let Err(error) = writeln!(input, "{line}")
        {
            tracing::warn!(
                "the process that makes snapshots has ended ({error}): no new snapshots until the \
                 venue is restarted"
            );
            self.process = None;
        }
    }

    /// Reads what the keeper said; never waits.
    pub fn look(&mut self) {
        let Some((_, _, output)) = &mut self.process else { return };
        let mut bytes = [0; 256];
        loop {
            match output.read(&mut bytes) {
                Ok(0) => {
                    tracing::warn!(
                        "the process that makes snapshots has ended: no new snapshots until the \
                         venue is restarted, and until then no edit of the configuration takes effect"
                    );
                    (self.process, self.pid) = (None, None);
                    return;
                }
                Ok(n) => self.partial.extend_from_slice(&bytes[..n]),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(_) => break, // nothing more for now
            }
        }
        while let Some(end) = self.partial.iter().position(|byte| *byte == b'\n') {
            let line: Vec<u8> = self.partial.drain(..=end).collect();
            let line = String::from_utf8_lossy(&line);
            if let Some(edit) = line.strip_prefix("edit ") {
                self.edit = serde_json::from_str(edit).ok();
                continue;
            }
            if let Some(json) = line.strip_prefix("staff ") {
                self.staff = staff::from_json(json);
                continue;
            }
            self.pid = line.trim().strip_prefix("pid ").and_then(|pid| pid.parse().ok());
            self.diverged = line.trim() == "diverged";
        }
    }

    /// For status.json: the newest snapshot, its age, and whether a shadow runs.
    pub fn status(&self, from_engine: bool) -> status::Snapshot {
        let newest = snapshot::list(&*files(), &self.dir).ok().and_then(|l| l.first().copied());
        let age = newest.and_then(|seq| {
            let meta = std::fs::metadata(self.dir.join(snapshot::name_of(seq))).ok()?;
            Some(meta.modified().ok()?.elapsed().unwrap_or_default().as_secs())
        });
        let command = newest.map(|seq| seq.0);
        status::Snapshot {
            command,
            age_s: age,
            shadow_pid: self.pid,
            from_engine,
            diverged: self.diverged,
        }
    }
}

impl Drop for Shadows {
    fn drop(&mut self) {
        if let Some((mut child, input, _)) = self.process.take() {
            drop(input);
            // It ends with its input; its own child before it.
            let _ = child.wait();
        }
    }
}

fn spawn(watched: Option<&Config>) -> anyhow::Result<(Child, ChildStdin, ChildStdout)> {
    let mut child = child::command("keeper")?
        .args(watched.into_iter().flat_map(|config| [Path::new("--config"), &config.path]))
        .args(watched.and_then(|config| config.cluster.as_ref()).map(|_| "--node"))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()?;
    let input = child.stdin.take().context("the keeper's input")?;
    let output = child.stdout.take().context("the keeper's output")?;
    // SAFETY: an open descriptor and plain integers.
    match unsafe { libc::fcntl(output.as_raw_fd(), libc::F_SETFL, libc::O_NONBLOCK) } {
        0 => Ok((child, input, output)),
        _ => Err(std::io::Error::last_os_error().into()),
    }
}

/// A shadow of one day: starts it, starts it again when it dies, ends it.
struct Keeper {
    every_seconds: u64,
    dir: PathBuf,
    child: Option<Child>,
    clock: SystemClock,
    started: Nanos,
    pause_ns: u64,
    /// It found a difference: an alarm, and no further one is started.
    diverged: bool,
    failed_before: bool,
    /// It could not be started, and that is told.
    unstartable: bool,
}

/// Wait before a shadow that died is started again: at first, and at most.
const PAUSE_NS: [u64; 2] = [1_000_000_000, 60_000_000_000];

impl Keeper {
    /// Of the day in `dir`; `every_seconds` 0 = no shadow.
    fn new(dir: &Path, every_seconds: u64) -> Keeper {
        Keeper {
            every_seconds,
            dir: dir.to_path_buf(),
            child: None,
            clock: SystemClock::new(),
            started: Nanos(0),
            pause_ns: 0,
            diverged: false,
            failed_before: false,
            unstartable: false,
        }
    }

    /// Looks after it; call now and then.
    fn look(&mut self) {
        if self.every_seconds == 0 || self.diverged {
            return;
        }
        match &mut self.child {
            Some(child) => match child.try_wait() {
                Ok(None) => {}
                Ok(Some(code)) => self.died(code.code()),
                Err(_) => self.died(None),
            },
            None if self.clock.now().since(self.started) >= self.pause_ns => self.start(),
            None => {}
        }
    }

    fn died(&mut self, code: Option<i32>) {
        self.child = None;
        if code == Some(i32::from(DIVERGED)) {
            self.diverged = true;
            tracing::error!(
                "the shadow's replay of this day's commands differs from the event log, so it \
                 makes no more snapshots. `rialto replay {} --verify` shows the difference",
                self.dir.display()
            );
            return;
        }
        if code == Some(i32::from(STARVED)) {
            return self.start();
        }
        if code == Some(0) {
            // The day is over and its last snapshot written.
            self.every_seconds = 0;
            return;
        }
        let now = self.clock.now();
        let long = now.since(self.started) > PAUSE_NS[1];
        let twice = (self.pause_ns * 2).clamp(PAUSE_NS[0], PAUSE_NS[1]);
        self.pause_ns = if long { PAUSE_NS[0] } else { twice };
        if !std::mem::replace(&mut self.failed_before, true) || long {
            tracing::warn!(
                "the shadow process died and is started again; the venue is not affected"
            );
        }
        self.started = now;
    }

    fn start(&mut self) {
        self.started = self.clock.now();
        // The program of this process, also when an upgrade has put another file in its place.
        let started = Command::new("/proc/self/exe")
            .arg0("rialto")
            .arg("shadow")
            .arg(&self.dir)
            .args(["--every-seconds", &self.every_seconds.to_string()])
            .args(["--parent", &std::process::id().to_string()])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .spawn();
        match started {
            Ok(child) => {
                self.child = Some(child);
                self.unstartable = false;
            }
            Err(error) => {
                self.pause_ns = (self.pause_ns * 2).clamp(PAUSE_NS[0], PAUSE_NS[1]);
                if !std::mem::replace(&mut self.unstartable, true) {
                    tracing::warn!(
                        "the shadow process cannot be started: {error}. The venue tries again"
                    );
                }
            }
        }
    }
}

impl Drop for Keeper {
    fn drop(&mut self) {
        if let Some(child) = &mut self.child {
            // It may be in the middle of a snapshot: what it leaves is a file that nobody takes.
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}
