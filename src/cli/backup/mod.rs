//! `rialto backup`: copies all that a start needs, beside a venue that trades. docs/backup.md has the layout.

mod comparison;
mod day;
mod history;
mod listed;
mod manifest;
pub(super) mod restore;
mod update;

use super::cluster::Cluster;
use super::text::utc_text;
use super::today;
use anyhow::{Context, anyhow, bail, ensure};
use clap::Args;
use manifest::Manifest;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::{Nanos, Seq};
use rialto_control::config::{Config, files_named_by};
use rialto_control::host::doctor::size;
use rialto_control::practice;
use rialto_node::cluster::{Place, day_name, day_number, home};
use rialto_node::day::last_time;
use rialto_node::say;
use rialto_node::service_dirs::services;
use rialto_node::text::{counted, grouped, with_causes};
use rialto_node::topology::Joining;
use rialto_store::{DayView, FileStorage, FoundDay, LogIndex, day_names, files, find_day};
use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;
use update::Update;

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

const SECOND: u64 = 1_000_000_000;

/// Counts what is copied, and prints that once a second.
#[derive(Default)]
struct Progress {
    files: u64,
    bytes: u64,
    clock: SystemClock,
    told: Option<Nanos>,
}

impl Progress {
    fn add(&mut self, name: &str, bytes: u64) {
        (self.files, self.bytes) = (self.files + 1, self.bytes + bytes);
        let now = self.clock.now();
        if now.since(*self.told.get_or_insert(now)) >= SECOND {
            self.told = Some(now);
            eprintln!("{} so far, now at {name}", self.text());
        }
    }

    fn text(&self) -> String {
        format!("{} ({})", counted(self.files, "file"), size(self.bytes))
    }
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    let config = today::load(&a.config)?;
    rialto_control::host::aside::leave_order_path(&config);
    home::refuse_diverged(&FileStorage, &config.data)?;
    let is_node = Joining::applies(&config, &FileStorage)?;
    let leader = if is_node { leader_place(&config)? } else { None };
    let (mut days, mut unreadable) = (Vec::new(), Vec::new());
    for name in day_names(&FileStorage, &config.data)? {
        match find_day(&FileStorage, &config.data.join(&name)) {
            Ok(day) => days.extend(day),
            Err(error) => unreadable.push((name, anyhow::Error::from(error))),
        }
    }
    let Some(newest) = days.last() else {
        let none = || anyhow!("{} has no day: there is nothing to back up", config.data.display());
        return Err(unreadable.pop().map_or_else(none, |(_, error)| error));
    };
    let made = DirBuilder::new().recursive(true).mode(0o700).create(&a.to);
    made.with_context(|| format!("cannot create {}", a.to.display()))?;
    let to = &a.to;
    ensure!(
        !to.canonicalize()?.starts_with(config.data.canonicalize()?),
        "{} would be lost with the data directory, in which it lies",
        to.display()
    );
    let (_lock, known) = Manifest::open(to)?;
    if known.is_none() {
        let is_free = ["data", "config", "serve"].iter().all(|part| !to.join(part).exists());
        ensure!(
            is_free,
            "{} has other files, and is no backup. Name a new directory",
            to.display()
        );
        Manifest::default().write(to)?;
    }
    let mut update = Update::open(to, known.unwrap_or_default())?;
    history::refuse_other(to, &update.manifest.days, (&config.data, &days))?;

    let (archived, unarchived) = await_archive(newest, leader)?;
    update.check_files(a.verify);
    update.add_config(&config, newest)?;
    let services = services_dir(&config).and_then(|dir| update.add_services(&dir));
    update.add_days(&config.data, &days, archived);
    unreadable.iter().for_each(|(name, error)| update.pass_over_day(name, error));
    update.add_home(&config, newest)?;
    let mut faults = update.finish()?;
    if let Err(error) = services {
        faults.push(format!("it lacks the services' files: {}", with_causes(&error)));
    }
    say!("copied and checked {}; {} were there", update.progress.text(), grouped(update.unchanged));
    let last = update.manifest.days.last_key_value();
    if let Some(end) = last.and_then(|(name, _)| end_of(&to.join("data").join(name), name).ok()) {
        say!("the backup in {} ends with {end}", to.display());
    }
    if unarchived > 0 {
        faults.push(format!(
            "it lacks {unarchived} commands that are only in shared memory. Start the venue, or check its disk"
        ));
    }
    let end = last.map(|(name, end)| (day_number(name), Seq(end.command)));
    match leader {
        None if is_node => faults.push(
            "it may lack acknowledged orders: no leader of the cluster answers. See `rialto cluster status`".into(),
        ),
        Some(leader) if end < Some((leader.day, leader.seq)) => faults.push(format!(
            "this node is stopped or behind, so the backup may lack acknowledged orders: the leader had command {} \
             of day {}. Repair this node, or back up another one",
            grouped(leader.seq.0),
            day_name(leader.day)
        )),
        _ => {}
    }
    ensure!(faults.is_empty(), "the backup is not complete:\n{}", faults.join("\n"));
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

/// Waits for up to 10 s until the disk has what is acknowledged now, here and by a cluster's `leader`. Returns the last record of
/// each log that the disk then has, and how many commands are still only in shared memory. Zeros without a hot tier.
fn await_archive(day: &FoundDay, leader: Option<Place>) -> anyhow::Result<([Seq; 2], u64)> {
    let view = DayView::open(&day.dir)?;
    let Some(control) = view.control() else { return Ok(Default::default()) };
    let wanted = control.committed(LogIndex::Command).seq.0;
    let leader = leader.filter(|place| place.day == day_number(&day.date));
    let awaited = leader.map_or(wanted, |place| place.seq.0.max(wanted));
    let archived = || control.archived(LogIndex::Command).seq.0;
    for _ in (0..1_000).take_while(|_| archived() < awaited && view.is_running()) {
        std::thread::sleep(Duration::from_millis(10));
    }
    Ok((LogIndex::ALL.map(|log| control.archived(log).seq), wanted.saturating_sub(archived())))
}

/// The last command of the day `name` in `dir`, in words.
fn end_of(dir: &Path, name: &str) -> anyhow::Result<String> {
    let last = DayView::open(dir)?.last(LogIndex::Command)?;
    let time = last_time(&files(), dir)
        .with_context(|| format!("the last command in {} cannot be read", dir.display()))?;
    Ok(format!("command {} of day {name}, at {}", grouped(last.0), utc_text(time)))
}

/// The files that go with the configuration at `path`, by their names in the backup.
fn beside_config(path: &Path) -> Vec<(String, PathBuf)> {
    let named =
        files_named_by(path).into_iter().map(|(part, file)| (format!("config/{part}"), file));
    [("config/serve.toml".into(), path.with_file_name("serve.toml"))]
        .into_iter()
        .chain(named)
        .collect()
}

/// The services' directory: that of the package's own file, unless only the other one is there.
fn services_dir(config: &Config) -> anyhow::Result<PathBuf> {
    let places = services(Some(config), &config.path)?;
    Ok(places.into_iter().max_by_key(|place| place.exists()).unwrap_or_default())
}
