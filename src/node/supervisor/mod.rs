//! The supervisor: the main thread of `rialto run`. It opens a day, watches it while it trades, and closes it.
//!
//! `opening` waits for the day and starts it; `node` first joins a cluster. Five times a second the supervisor then writes the
//! `status`, raises `alarms`, and has the `recorder` note the agents' times. The [`keeper`] runs the shadow, and the [`watcher`]
//! announces a node's death. A day's process drops its privileges, so `parent` starts a new process for each day, and `link`
//! keeps the XDP program between them.
//!
//! No order waits for this thread.

mod alarms;
pub mod child;
pub mod keeper;
mod link;
pub mod minutes;
mod node;
mod opening;
mod parent;
mod predecessor;
mod recorder;
mod room;
mod services;
mod staff;
mod status;
mod subscribers;
mod telling;
mod waiting;
mod watched;
pub mod watcher;

use super::voice;
use crate::day::{Next, next_day};
use crate::say;
use crate::topology::Venue;
use alarms::disk::Disk;
use alarms::{Alarms, begins};
use anyhow::Context;
use keeper::Shadows;
use link::KeptLink;
use opening::open;
use parent::{Forked, fork_day};
use recorder::Recorder;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::text::grouped;
use rialto_base::types::units::SECOND;
use rialto_control::config::{CaptureConfig, Config, ConfigError, DayEnd, SandboxPolicy};
use rialto_control::practice;
use rialto_control::status::State;
use rialto_control::status::health::Health;
use rialto_host::aside::leave_order_path;
use rialto_host::sandbox::{Sandbox, attempts};
use rialto_store::{FileStorage, data_dir, newest_days};
use status::{scheduling, status, write_status};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use telling::tell;
use watcher::WatcherProcess;

/// How to run a venue.
#[derive(Debug)]
pub struct Options {
    /// The configuration file. It is read again for each day.
    pub config: PathBuf,
    /// Share of the received datagrams to drop, in 1/1,000,000: for testing clients.
    pub loss_ppm: u32,
    /// The directory for a capture of all packets.
    pub pcap: Option<PathBuf>,
    /// Exit at the end of the day: a service manager starts the next one.
    pub one_day: bool,
    /// Only test that the sandbox refuses what it must.
    pub probe_sandbox: bool,
}

/// Another process has to go on, with the next day or this one. The unit file knows this number.
const NEXT_PROCESS: u8 = 10;

/// How the service of a day came to an end.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Outcome {
    /// The process was told to stop.
    Stopped,
    /// The day is over and was served.
    DayEnded,
    /// Somebody removed the hot tier's files: all of it is archived, and a start puts it elsewhere.
    MemoryGone,
    /// The node of a cluster must open its day again.
    Rejoins,
    /// The day is over, and a full disk has kept it from being closed.
    RoomAgain,
}

/// How often the status file is rewritten.
const STATUS_INTERVAL: Duration = Duration::from_millis(200);

/// Runs the venue until SIGTERM or SIGINT. The exit code is 10 if another process has to go on. It may fork, so call it before any
/// thread is started.
///
/// # Errors
///
/// The day cannot be opened, an agent has panicked, or the archive of an ended day is incomplete.
pub fn run(options: Options) -> anyhow::Result<ExitCode> {
    let mut config = load(&options).or_else(|error| for_open_day(&options).ok_or(error))?;
    if practice::is_built_in(&options.config) {
        say!(
            "practice: {} does not exist, so the venue uses the built-in example (loopback, \
             public keys)",
            options.config.display()
        );
        say!(
            "practice: `rialto config example > rialto.toml` saves this example as a file that \
             you can edit"
        );
    }
    let stop = Arc::new(AtomicBool::new(false));
    for signal in [signal_hook::consts::SIGTERM, signal_hook::consts::SIGINT] {
        signal_hook::flag::register(signal, stop.clone()).context("handle signals")?;
    }
    predecessor::await_end();
    let mut link = KeptLink::inherit();
    let (has_parent, mut first) = (needs_parent(&options, &config), true);
    if has_parent {
        loop {
            match fork_day(&mut link, &stop)? {
                Forked::Child => break,
                Forked::Ended(code) => return Ok(code),
                // The next child reports a fault of the file, and waits until it is corrected.
                Forked::DayEnded => (config, first) = (load(&options).unwrap_or(config), false),
            }
        }
    }
    // All that the venue has: this thread has fewer in a moment.
    let cpus = std::thread::available_parallelism().map_or(0, |n| n.get());
    leave_order_path(&config);
    voice::begin();
    if first
        && config.is_partial()
        && let Err(error) = load(&options)
    {
        tracing::error!(
            "{error}\nAn open day continues, but a session with an error cannot log in. The next day does not begin until this is corrected"
        );
    }
    if options.probe_sandbox {
        return probe(&config);
    }
    let mut run = Run {
        alarms: Alarms::default(),
        disk: Disk::of(&config),
        // A process of its own, made before this one can make none any more.
        shadows: Shadows::start(&config)?,
        services: config.cluster.as_ref().and_then(|_| {
            let opened = services::Services::open();
            opened
                .inspect_err(|error| {
                    tracing::warn!("the services cannot report to this node: {error}")
                })
                .ok()
        }),
        sandbox: Sandbox::new(config.host.sandbox, Vec::new()),
        watcher: WatcherProcess::default(),
        cpus,
    };
    loop {
        let Some(venue) = open(&options, &mut config, first, &mut run, &mut link, &stop)? else {
            return Ok(ExitCode::SUCCESS);
        };
        first = false;
        let next = match serve(&config, venue, &mut run, &stop)? {
            Outcome::Stopped => return Ok(ExitCode::SUCCESS),
            Outcome::DayEnded => "for the next day",
            Outcome::Rejoins => "to join the cluster again",
            Outcome::RoomAgain => "to complete this day",
            Outcome::MemoryGone => "to continue this day; nothing is lost",
        };
        if has_parent {
            let stops = stop.load(Ordering::Acquire);
            return Ok(ExitCode::from(if stops { 0 } else { NEXT_PROCESS }));
        }
        if options.one_day || run.sandbox.is_wanted() {
            say!("exit code 10: start the venue again {next}");
            return Ok(ExitCode::from(NEXT_PROCESS));
        }
    }
}

/// True when a further day has to be opened, and neither a service manager nor the day's own process will do it.
fn needs_parent(options: &Options, config: &Config) -> bool {
    // A day of an earlier date is ended first. What is wrong with the data, the start reports.
    let is_overdue = || {
        let next = next_day(config, &FileStorage, SystemClock::new().now());
        matches!(next, Ok(Next::Open(plan)) if plan.overdue)
    };
    let by_itself =
        !options.one_day && !options.probe_sandbox && config.host.sandbox == SandboxPolicy::Auto;
    by_itself && (config.day.end != DayEnd::Never || config.cluster.is_some() || is_overdue())
}

/// The configuration, with what the command line says otherwise.
fn load(options: &Options) -> Result<Config, ConfigError> {
    practice::load(&options.config).map(|config| with_arguments(options, config))
}

/// What is left of a file with errors, if that continues an open day. A node of a cluster can also get its day from the others.
fn for_open_day(options: &Options) -> Option<Config> {
    let is_open = |config: &Config| matches!(newest_days(&FileStorage, &config.data), Ok((Some(day), _)) if day.ended.is_none());
    Config::load_for_open_day(&options.config)
        .filter(|config| config.cluster.is_some() || is_open(config))
        .map(|config| with_arguments(options, config))
}

fn with_arguments(options: &Options, mut config: Config) -> Config {
    config.loss_ppm = options.loss_ppm;
    config.audit.seals = true;
    if let Some(dir) = &options.pcap {
        let known = config.capture.take().unwrap_or(CaptureConfig::new(PathBuf::new()));
        config.capture = Some(CaptureConfig { directory: dir.clone(), on: true, ..known });
    }
    config
}

/// What lasts longer than a day.
struct Run {
    alarms: Alarms,
    disk: Disk,
    shadows: Shadows,
    services: Option<services::Services>,
    sandbox: Sandbox,
    watcher: WatcherProcess,
    cpus: usize,
}

/// Tries from inside what a venue must not be able to do.
fn probe(config: &Config) -> anyhow::Result<ExitCode> {
    std::fs::create_dir_all(&config.data)
        .with_context(|| format!("cannot create {}", config.data.display()))?;
    let mut sandbox = Sandbox::new(config.host.sandbox, Vec::new());
    sandbox.before_threads(&[&config.data])?;
    sandbox.after_threads()?;
    for (name, layer) in sandbox.layers() {
        say!("{name}: {}", layer.text());
    }
    let mut right = true;
    for attempt in attempts(&config.data) {
        let verdict = if attempt.is_right() { "as it must" } else { "WRONG" };
        right &= attempt.is_right();
        match &attempt.error {
            Some(error) => say!("{}: {error}: {verdict}", attempt.what),
            None => say!("{}: done: {verdict}", attempt.what),
        }
    }
    Ok(if right { ExitCode::SUCCESS } else { ExitCode::from(1) })
}

/// Runs the day until it is over and served, or this process cannot go on with it.
fn serve(
    config: &Config,
    venue: Venue,
    run: &mut Run,
    stop: &AtomicBool,
) -> anyhow::Result<Outcome> {
    let (scheduling, clock) = (scheduling(config, &venue, run.cpus), venue.clock());
    let file = venue.facts.day.join(data_dir::STATUS);
    let mut has_shadow = venue.supervisor.wants_shadow();
    let shadow_seconds = |is_wanted| if is_wanted { config.snapshot_every_seconds } else { 0 };
    run.shadows.keep(&venue.facts.day, shadow_seconds(has_shadow));
    watch_disk(config, run, &clock);
    let mut subscribers = subscribers::Publisher::default();
    subscribers.look(config, &venue);
    // Whoever waits for "ready" finds a status of this life.
    let mut first = status(
        config,
        &venue,
        &scheduling,
        (&run.sandbox, &run.shadows, &run.disk),
        (State::Running, clock.wall()),
    );
    run.watcher.report(&venue, &mut first);
    run.alarms.status(write_status(&file, &first));
    let mut minutes = Recorder::new(&venue, clock.now());
    tell(config, &venue, &run.sandbox);
    let mut supervisor = venue.supervisor.clone();
    let (mut over, mut ended, mut memory_gone) = (false, false, false);
    let goes_on = |node: &mut Option<node::Node>, alarms: &Alarms| {
        let is_wanted = match node {
            Some(node) => {
                node.heed(stop, clock.now());
                !node.must_stop(clock.now())
            }
            None => !stop.load(Ordering::Acquire),
        };
        is_wanted && venue.is_running() && !alarms.must_stop()
    };
    let (started, mut in_force) = (clock.wall(), alarms::in_force::InForce::default());
    let mut node = venue.cluster.clone().map(node::Node::new);
    // With the operators that the file has now.
    let mut edited = config.clone();
    while goes_on(&mut node, &run.alarms) && !ended && !memory_gone && !supervisor.must_leave() {
        if begins(&mut over, venue.status.day_over().is_some()) {
            say!(
                "over: day {} has ended; the venue still answers replay and repair requests for \
                 {} s",
                day_name(&venue),
                supervisor.linger_ns / SECOND
            );
        }
        watch_disk(config, run, &clock);
        let state = if over { State::Over } else { State::Running };
        let state = (state, clock.wall());
        let mut now =
            status(config, &venue, &scheduling, (&run.sandbox, &run.shadows, &run.disk), state);
        now.inside_recent_ns = minutes.inside.recent(&venue.inside, clock.now());
        now.queue_wait_recent_ns = minutes.queue_wait.recent(&venue.queue_wait, clock.now());
        if let (Some(services), Some(row), Some(shared)) =
            (&mut run.services, &mut now.cluster, &venue.cluster)
        {
            row.pulse = Some(services.pulse.clone());
            services.look(shared);
        }
        run.watcher.report(&venue, &mut now);
        now.alarms = in_force.look(&now, clock.now());
        venue.admin.iter().for_each(|port| port.set_health(Health::of(&now)));
        run.alarms.status(write_status(&file, &now));
        run.alarms.look(&venue);
        subscribers.look(config, &venue);
        if let Some(line) = run.alarms.old_snapshot(config, &now) {
            tracing::error!("{line}");
        }
        minutes.look(&venue, clock.now());
        // A difference stays on record, whatever role the node gets.
        if run.shadows.has_diverged() {
            venue.bar_snapshots();
        } else if std::mem::replace(&mut has_shadow, venue.supervisor.wants_shadow()) != has_shadow
        {
            run.shadows.keep(&venue.facts.day, shadow_seconds(has_shadow));
        }
        run.shadows.look();
        let has_new_staff = run.shadows.staff.take().is_some_and(|staff| edited.take_staff(staff));
        if let (true, Some(port), Some(admin)) = (has_new_staff, &venue.admin, &edited.admin) {
            port.set_staff(admin.staff());
            say!("reloaded: the operators are those of the file");
        }
        ended = match &mut node {
            Some(node) => {
                node.reload((&edited, has_new_staff), run.shadows.edit.as_ref());
                node.watch(stop, &clock, || supervisor.is_done(clock.now()))
            }
            None => {
                std::thread::sleep(STATUS_INTERVAL);
                over && supervisor.is_done(clock.now())
            }
        };
        memory_gone = !venue.has_hot_tier();
    }
    let state = if ended { State::Ended } else { State::Stopped };
    let state = (state, clock.wall());
    let mut last =
        status(config, &venue, &scheduling, (&run.sandbox, &run.shadows, &run.disk), state);
    minutes.end_minute(&venue);
    run.shadows.none();
    let (day, data) = (day_name(&venue), config.data.display());
    if memory_gone {
        tracing::error!(
            "the files of the hot tier were deleted from shared memory. The venue archives their \
             records, and the next start continues the day. The usual cause: systemd deletes a \
             user's files in /dev/shm when the user logs out. Run the venue as a system user (the \
             package's unit does), or set RemoveIPC=no in logind.conf"
        );
    }
    let untold = if ended && node.is_none() { venue.ending.untold() } else { Vec::new() };
    if !untold.is_empty() {
        tracing::warn!(
            "day {day} is closed, but its end was not completely announced by {untold:?}"
        );
    }
    let (capture, was_full) = (venue.capture(), room::is_full(config));
    // A panic of an agent is told with its name; the exit code says so too.
    let archived = if ended { venue.end() } else { venue.stop() };
    if let (Some(counters), Some(wish)) = (capture, &config.capture) {
        say!(
            "capture: {} frames written to {}, {} missing",
            grouped(counters.written()),
            wish.directory.display(),
            grouped(counters.lacking())
        );
    }
    if archived.is_err() {
        last.state = State::Died;
    }
    run.alarms.status(write_status(&file, &last));
    let rejoins = supervisor.must_leave();
    if let Some(node) = node {
        if ended {
            node.spare_service_manager(started, stop);
        }
        node.leave(!ended || stop.load(Ordering::Acquire))?;
    }
    let archived = archived?;
    if ended && !archived && (was_full || room::is_full(config)) {
        room::await_for_end(config, &day, stop);
        return Ok(if stop.load(Ordering::Acquire) {
            Outcome::Stopped
        } else {
            Outcome::RoomAgain
        });
    }
    if ended && !archived {
        anyhow::bail!(
            "day {day} is over, but its archive is incomplete, so the next day cannot begin. \
             Check the disk of {data}, then start the venue again"
        );
    }
    if run.alarms.must_stop() {
        // An exit code that has a service manager start the venue again.
        anyhow::bail!(
            "stopped because the network interface was removed; the next start continues day {day}"
        );
    }
    match ended {
        true => say!("ended: {day}"),
        false => say!("stopped: the next start continues day {day}"),
    }
    Ok(match (ended, stop.load(Ordering::Acquire)) {
        (true, _) => Outcome::DayEnded,
        (false, false) if rejoins => Outcome::Rejoins,
        (false, false) if memory_gone => Outcome::MemoryGone,
        _ => Outcome::Stopped,
    })
}

/// Trading goes on; somebody has to make room.
fn watch_disk(config: &Config, run: &mut Run, clock: &dyn Clock) {
    if let Some(line) = run.disk.look(&config.data, clock.wall()) {
        tracing::error!("{line}");
    }
}

/// Name of the day's directory.
fn day_name(venue: &Venue) -> String {
    venue.facts.day.file_name().unwrap_or_default().to_string_lossy().into_owned()
}
