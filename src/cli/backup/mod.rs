//! `rialto backup`: copies all that a start needs, beside a venue that trades. docs/backup.md has the layout.

mod manifest;
pub(super) mod restore;

use super::cluster::Cluster;
use super::days::{names, sum};
use super::text::utc_text;
use anyhow::{Context, ensure};
use clap::Args;
use manifest::{Entry, Manifest, changed, draft_of, transfer};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::{Nanos, Seq};
use rialto_control::config::{Config, files_named_by};
use rialto_control::host::doctor::size;
use rialto_control::practice;
use rialto_node::cluster::{Place, day_name, day_number};
use rialto_node::day::last_time;
use rialto_node::say;
use rialto_node::service_dirs::services;
use rialto_node::text::{counted, grouped};
use rialto_node::topology::Joining;
use rialto_store::{DayView, FileStorage, FoundDay, LogIndex, all_days, files};
use std::collections::BTreeSet;
use std::fs::{DirBuilder, File};
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

/// Copies the days, the keys, the configuration and the services' own files, also while the venue trades
///
/// A further backup into the same directory copies only what is new. Each copy is read again and compared.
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
    /// Also read the files of earlier backups, and copy those again that are damaged
    #[arg(long)]
    verify: bool,
}

/// Files that describe a process or a machine, and would be wrong after a restore.
const LOCAL: [&str; 8] =
    ["lock", "hot", "status.json", "raft", "force", "original", "clock.doubt", "clock.confirmed"];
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

struct Backup {
    a: Arguments,
    manifest: Manifest,
    /// The files that the venue has now.
    present: BTreeSet<String>,
    progress: Progress,
}

pub fn run(a: Arguments) -> anyhow::Result<ExitCode> {
    let (config, to) = (practice::load(&a.config)?, a.to.clone());
    rialto_control::host::aside::leave_order_path(&config);
    let is_node = Joining::applies(&config, &FileStorage)?;
    let leader = if is_node { leader_place(&config) } else { None };
    let days = all_days(&FileStorage, &config.data)?;
    let newest = days.last().with_context(|| {
        format!("{} has no day: there is nothing to back up", config.data.display())
    })?;
    let made = DirBuilder::new().recursive(true).mode(0o700).create(&to);
    made.with_context(|| format!("cannot create {}", to.display()))?;
    ensure!(
        !to.canonicalize()?.starts_with(config.data.canonicalize()?),
        "{} would be lost with the data directory, in which it lies",
        to.display()
    );
    let (_lock, known) = Manifest::open(&to)?;
    let is_free =
        known.is_some() || ["data", "config", "serve"].iter().all(|part| !to.join(part).exists());
    ensure!(is_free, "{} has other files, and is no backup. Name a new directory", to.display());
    let manifest = known.unwrap_or_default();
    manifest.settle(&to)?;
    manifest.write(&to)?;
    refuse_other_history(&to, &config.data, newest)?;

    let unarchived = await_archive(newest, leader)?;
    let mut backup =
        Backup { a, manifest, present: BTreeSet::new(), progress: Progress::default() };
    let copied = backup.add_all(&config, &days)?;
    let Backup { a, mut manifest, present, progress } = backup;
    // A day that the venue has removed stays in the backup. One that it has taken back does not.
    let is_of_removed_day = |name: &str| {
        let day = name.strip_prefix("data/").and_then(|rest| rest.split_once('/'));
        day.is_some_and(|(day, _)| {
            !config.data.join(day).exists() && !is_taken_back(&config.data, day)
        })
    };
    let (old, gone): (Vec<String>, Vec<_>) = manifest
        .files
        .keys()
        .filter(|name| !present.contains(*name))
        .cloned()
        .partition(|name| is_of_removed_day(name));
    gone.iter().for_each(|name| _ = manifest.files.remove(name));
    if copied.iter().any(|(_, from)| from[0] == Seq(0)) {
        manifest.restored_as = 0; // the newest day's name says it now
    }
    manifest.write(&to)?;
    manifest.settle(&to)?;
    // They are no longer listed, so one that stays only takes room.
    gone.iter().for_each(|name| _ = std::fs::remove_file(to.join(name)));
    for name in old.iter().filter(|_| a.verify) {
        let is_good = sum(&to.join(name))? == manifest.files[name].sum;
        ensure!(is_good, "{name} is damaged in the backup, and the venue no longer has it");
    }
    for (dir, from) in copied {
        read_logs(&dir, from)
            .with_context(|| format!("the backup in {} cannot be read", dir.display()))?;
    }
    say!(
        "copied and checked {}; {} were there",
        progress.text(),
        grouped(present.len() as u64 - progress.files)
    );
    let saved = to.join("data").join(&newest.date);
    say!("the backup in {} ends with {}", to.display(), end_of(&saved, &newest.date)?);
    ensure!(
        unarchived == 0,
        "it lacks {unarchived} commands that are only in shared memory. Start the venue, or check its disk"
    );
    if is_node {
        let leader = leader.context(
            "it may lack acknowledged orders: no leader of the cluster answers. See `rialto cluster status`",
        )?;
        let last = DayView::open(&saved)?.last(LogIndex::Command)?;
        ensure!(
            (day_number(&newest.date), last) >= (leader.day, leader.seq),
            "this node is stopped or behind, so the backup may lack acknowledged orders: the leader had command {} \
             of day {}. Repair this node, or back up another one",
            grouped(leader.seq.0),
            day_name(leader.day)
        );
    }
    Ok(ExitCode::SUCCESS)
}

/// Where the log of the cluster's leader ends; `None` if none answers. It asks for long enough to outlast an election.
fn leader_place(config: &Config) -> Option<Place> {
    let mut cluster = Cluster::open(config, &config.path).ok()?;
    for _ in 0..5 {
        let reports = cluster.look();
        if let Some(leader) = cluster.view(&reports).leader {
            return Some(leader.place);
        }
        std::thread::sleep(Duration::from_millis(500));
    }
    None
}

fn is_taken_back(data: &Path, day: &str) -> bool {
    rialto_node::day::taken_back(data, day).exists()
}

/// A backup may have the only copy of what the venue has lost. It is never replaced by something shorter or different.
fn refuse_other_history(backup: &Path, data: &Path, newest: &FoundDay) -> anyhow::Result<()> {
    let mut saved = all_days(&FileStorage, &backup.join("data"))?.into_iter();
    let Some(saved) = saved.rfind(|day| !is_taken_back(data, &day.date)) else { return Ok(()) };
    let end = |dir: &Path| {
        let view = DayView::open(dir).ok()?;
        Some((view.log(LogIndex::Command).options().log_id, view.last(LogIndex::Command).ok()?))
    };
    let ends = end(&saved.dir).zip(end(&data.join(&saved.date)));
    let continues =
        saved.date <= newest.date && ends.is_none_or(|(old, new)| old.0 == new.0 && old.1 <= new.1);
    ensure!(
        continues,
        "{} has commands of day {} that this venue lacks. Keep it, and name a new directory",
        backup.display(),
        saved.date
    );
    Ok(())
}

/// Waits for up to 10 s until the disk has what is acknowledged now, here and by a cluster's `leader`. Returns how many
/// commands are still only in shared memory.
fn await_archive(day: &FoundDay, leader: Option<Place>) -> anyhow::Result<u64> {
    let view = DayView::open(&day.dir)?;
    let Some(control) = view.control() else { return Ok(0) };
    let wanted = control.committed(LogIndex::Command).seq.0;
    let leader = leader.filter(|place| place.day == day_number(&day.date));
    let awaited = leader.map_or(wanted, |place| place.seq.0.max(wanted));
    let archived = || control.archived(LogIndex::Command).seq.0;
    for _ in (0..1_000).take_while(|_| archived() < awaited && view.is_running()) {
        std::thread::sleep(Duration::from_millis(10));
    }
    Ok(wanted.saturating_sub(archived()))
}

/// Reads both logs of the day in `dir` after the records `from`. Each record has a checksum.
fn read_logs(dir: &Path, from: [Seq; 2]) -> anyhow::Result<()> {
    let view = DayView::open(dir)?;
    for (log, from) in LogIndex::ALL.into_iter().zip(from) {
        let mut reader = view.log(log).reader()?;
        reader.seek_seq(from.max(Seq(1)))?;
        while reader.next()?.is_some() {}
    }
    Ok(())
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

impl Backup {
    /// Returns the days that have changed, with the last records that the backup had of them.
    fn add_all(
        &mut self,
        config: &Config,
        days: &[FoundDay],
    ) -> anyhow::Result<Vec<(PathBuf, [Seq; 2])>> {
        self.add("config/rialto.toml", &config.path)?;
        beside_config(&config.path).iter().try_for_each(|(name, path)| self.add(name, path))?;
        let serve = services_dir(config)?;
        self.add_dir("serve", &serve, |_| true)?;
        let gateways = serve.join("private/gateways");
        if gateways
            .try_exists()
            .with_context(|| format!("cannot read {}: run this as root", gateways.display()))?
        {
            for day in std::fs::read_dir(gateways)? {
                let day = day?;
                self.add_dir(
                    &format!("serve/private/gateways/{}", day.file_name().display()),
                    &day.path(),
                    |_| true,
                )?;
            }
        }
        self.add_dir("data", &config.data, |_| true)?;
        let mut copied = Vec::new();
        for day in days {
            let (name, before) = (format!("data/{}", day.date), self.progress.files);
            // Notes and snapshots, then events, then commands: none of them then names a record that the copy lacks.
            let is_late = |file: &str| day.ended.is_none() && ["ended", "sealed"].contains(&file);
            self.add_dir(&name, &day.dir, |file| !file.ends_with(".seg") && !is_late(file))?;
            for log in ["event-", "command-"] {
                self.add_dir(&name, &day.dir, |file| file.starts_with(log))?;
            }
            if self.progress.files > before {
                let dir = self.a.to.join(name);
                let last =
                    |log| DayView::open(&dir).and_then(|old| old.last(log)).unwrap_or_default();
                copied.push((dir.clone(), LogIndex::ALL.map(last)));
            }
        }
        Ok(copied)
    }

    fn add_dir(
        &mut self,
        name: &str,
        dir: &Path,
        takes: impl Fn(&str) -> bool,
    ) -> anyhow::Result<()> {
        let files = if dir.is_dir() { names(dir)? } else { Vec::new() };
        let wanted = |file: &&String| {
            takes(file) && !LOCAL.contains(&file.as_str()) && !file.ends_with(".new")
        };
        files
            .iter()
            .filter(wanted)
            .try_for_each(|file| self.add(&format!("{name}/{file}"), &dir.join(file)))
    }

    /// Copies the file at `path` to a draft, unless the backup has it or it is gone.
    fn add(&mut self, name: &str, path: &Path) -> anyhow::Result<()> {
        // A file that was changed just now can change again and keep its time.
        let now = self.progress.clock.wall().0.cast_signed();
        let original = changed(path).filter(|at| at.abs_diff(now) > SECOND).unwrap_or(0);
        let mut file = match File::open(path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(()),
            file => file.with_context(|| format!("cannot read {}", path.display()))?,
        };
        self.present.insert(name.into());
        let (copy, mode) = (self.a.to.join(name), file.metadata()?.mode() & 0o777);
        if let Some(entry) = self.manifest.files.get_mut(name) {
            let (times, has_sum) =
                ([original, changed(&copy).unwrap_or(0)], |path| sum(path).ok() == Some(entry.sum));
            if (original != 0 && original == entry.changed[0] || has_sum(path))
                && (times[1] == entry.changed[1] && !self.a.verify || has_sum(&copy))
            {
                entry.changed = times;
                return Ok(());
            }
        }
        let draft = draft_of(&copy);
        let sum = transfer(&mut file, &draft, 0o600)?;
        self.manifest.files.insert(
            name.into(),
            Entry { sum, mode, changed: [original, changed(&draft).unwrap_or(0)] },
        );
        self.progress.add(name, sum.0);
        Ok(())
    }
}
