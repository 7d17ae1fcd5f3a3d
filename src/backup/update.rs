//! Makes a backup better, one part at a time: the configuration, the services' files, each day, and the keys.
//!
//! The files of a part that have changed are copied to drafts. The part is then judged as it would be with them. Only a good one
//! replaces what the backup has. So a damaged day of the venue costs the backup nothing, and the other parts still get in.

mod cases;

use super::comparison::{cannot_continue, is_as_saved};
use super::day::{self, DayEnd, Demands};
use super::listed::Listed;
use super::manifest::{self, Entry, Manifest, changed, draft_of, stamp, transfer};
use super::{Progress, beside_config, history};
use crate::days::{names, sum, sum_on_disk};
use anyhow::{Context, bail, ensure};
use cases::{BadDay, Difference, Fate, Kind, Saved};
use rialto_base::clock::Clock;
use rialto_base::types::units::SECOND;
use rialto_base::types::{Seq, hex};
use rialto_control::config::Config;
use rialto_host::clock_sample;
use rialto_node::day::{check_home, is_in_use};
use rialto_node::say;
use rialto_node::text::with_causes;
use rialto_replay::chain::{PUBLIC_KEYS_FILE, parse_public_keys};
use rialto_replay::snapshot;
use rialto_store::{
    FileStorage, FoundDay, LogIndex, Storage, all_days, data_dir, day_names, files,
};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Write;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// Files that describe a process or a machine, and would be wrong after a restore.
const LOCAL: [&str; 14] = [
    data_dir::LOCK,
    data_dir::HOT,
    data_dir::STATUS,
    data_dir::RAFT,
    data_dir::FORCE,
    data_dir::INCOMPLETE,
    data_dir::QUIET,
    data_dir::ORIGINAL,
    data_dir::ADOPTED,
    data_dir::LOST_DAY,
    data_dir::STARTS,
    data_dir::CLOCK_DOUBT,
    data_dir::CLOCK_CONFIRMED,
    data_dir::CLOCK_SYNCHRONISED,
];
/// Where a configuration goes that cannot replace the backup's earlier one yet.
pub(super) const PENDING_CONFIG: &str = "config-pending/";
/// Where a backup has the readings of the clock.
pub(super) const CLOCK: &str = "serve/private/clock";
/// File times advance in steps of up to 10 ms. A change within the step of a stamp would not show.
const STAMP_STEP: Duration = Duration::from_millis(20);

/// Marks an error that says nothing against the venue's file: the backup's disk may be full, or may refuse it.
#[derive(Debug)]
struct NotCopied;

impl std::fmt::Display for NotCopied {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a file was not copied")
    }
}

/// The files of one part, as the venue has them now. Names are paths in the backup.
#[derive(Default)]
struct Part {
    present: BTreeSet<String>,
    /// Those that differ from the backup's.
    drafts: BTreeMap<String, Entry>,
    /// The backup's files that the part no longer has.
    gone: BTreeSet<String>,
}

/// A backup while it is updated. Its list on the disk stays the old one until [`Update::finish`].
pub(super) struct Update {
    dir: PathBuf,
    pub manifest: Manifest,
    /// Listed files whose content is in a draft, and those that are damaged.
    drafts: BTreeSet<String>,
    damaged: BTreeSet<String>,
    /// Files that are no longer listed.
    dropped: Vec<String>,
    /// Why the backup is not complete, as sentences.
    faults: Vec<String>,
    pub progress: Progress,
    /// Files of the venue that the backup had already.
    pub unchanged: u64,
}

impl Update {
    /// Opens the backup in `dir`, whose list is `manifest`, and completes an update that was interrupted.
    pub fn open(dir: &Path, mut manifest: Manifest) -> anyhow::Result<Update> {
        ensure!(
            !manifest.is_damaged(),
            "{} is damaged. Keep that backup, and name a new directory",
            dir.join(manifest::FILE).display()
        );
        manifest.settle(dir)?;
        // A list of an earlier release has no ends. And one that was put back may be older than the files beside it.
        let saved = dir.join("data");
        let mut stored = day_names(&FileStorage, &saved)?;
        let is_checked = manifest.checksum.is_some();
        while let Some(name) = stored.pop() {
            let Some(end) = DayEnd::of(&files(), &saved.join(&name)) else { continue };
            let end = DayEnd { has_ended: end.has_ended && !is_checked, ..end };
            let known = manifest.days.entry(name).or_insert(end);
            if known.log_id == end.log_id && known.command < end.command {
                *known = end;
            }
            if is_checked {
                break;
            }
        }
        let has_days = manifest.files.keys().any(|name| day_of(name).is_some());
        ensure!(
            !has_days || !manifest.days.is_empty(),
            "no day in {} can be read. Keep that backup, and name a new directory",
            dir.display()
        );
        Ok(Update {
            dir: dir.into(),
            manifest,
            drafts: BTreeSet::new(),
            damaged: BTreeSet::new(),
            dropped: Vec::new(),
            faults: Vec::new(),
            progress: Progress::default(),
            unchanged: 0,
        })
    }

    /// Finds the damaged files. It reads those that somebody has touched, or `all`.
    pub fn check_files(&mut self, all: bool) {
        for (name, entry) in &mut self.manifest.files {
            let path = self.dir.join(name);
            let now = stamp(&path).unwrap_or(0);
            if now != 0 && now == entry.stamp && !all {
                continue;
            }
            let is_good = sum_on_disk(&path).is_ok_and(|sum| sum == entry.sum);
            entry.stamp = if is_good { now } else { 0 };
            self.damaged.extend((!is_good).then(|| name.clone()));
        }
    }

    /// Adds the configuration of the venue whose last day is `newest`. It replaces an earlier one only if a restore could use it.
    pub fn add_config(&mut self, config: &Config, newest: &FoundDay) -> anyhow::Result<()> {
        let main = ("config/rialto.toml".to_string(), config.path.clone());
        let sources = Vec::from_iter([main].into_iter().chain(beside_config(&config.path)));
        let is_edited = |(name, path): &(String, PathBuf)| {
            path.exists() && !is_as_saved(&self.manifest, name, path)
        };
        let has_no_place =
            || sources.iter().any(is_edited) && cannot_continue(config, &files(), newest).is_some();
        // Why it waits beside the backup's earlier one. A first one is better than none.
        let flaw = match () {
            _ if !self.manifest.files.contains_key("config/rialto.toml") => None,
            _ if config.is_partial() => Some("has errors"),
            _ if !is_in_use(config, &files(), newest) => {
                Some("has a name or keys that the venue has not used yet")
            }
            _ if has_no_place() => Some("has no place for some of the venue's balances"),
            _ => None,
        };
        let prefix = if flaw.is_some() { PENDING_CONFIG } else { "config/" };
        let mut part = Part::default();
        for (name, path) in sources {
            self.stage(&mut part, &name.replacen("config/", prefix, 1), &path)?;
        }
        if let Some(flaw) = flaw {
            say!(
                "warning: the backup keeps its earlier configuration. The present one {flaw}, and is in {}",
                self.dir.join(PENDING_CONFIG).display()
            );
        }
        // The built-in example has no files, and replaces none.
        if !part.present.is_empty() {
            part.gone = &self.missing(&part, prefix) | &self.missing(&part, PENDING_CONFIG);
        }
        self.accept(part);
        Ok(())
    }

    /// Adds the files of the services in `serve` that the logs cannot give again.
    pub fn add_services(&mut self, serve: &Path) -> anyhow::Result<()> {
        let mut part = Part::default();
        self.stage_dir(&mut part, "serve", serve, |_| true)?;
        let gateways = serve.join("private/gateways");
        let unreadable = || format!("cannot read {}: run this as root", gateways.display());
        if gateways.try_exists().with_context(unreadable)? {
            for day in std::fs::read_dir(&gateways)? {
                let day = day?;
                let name = format!("serve/private/gateways/{}", day.file_name().display());
                self.stage_dir(&mut part, &name, &day.path(), |_| true)?;
            }
        }
        let mut missing = self.missing(&part, "serve/");
        // The services never remove readings of the clock. So one that is gone was lost, and the backup keeps it.
        missing.retain(|name| !name.starts_with(CLOCK));
        if !part.present.is_empty() {
            part.gone = missing;
        } else if !missing.is_empty() {
            say!("warning: {} has no files, so the backup keeps its own", serve.display());
        }
        self.stage_dir(&mut part, CLOCK, &serve.join("private/clock"), |_| true)?;
        for (name, draft) in part.drafts.iter_mut().filter(|(name, _)| name.starts_with(CLOCK)) {
            self.keep_readings(name, draft)?;
        }
        self.accept(part);
        Ok(())
    }

    /// Adds the backup's readings of the clock to the draft of the file `name`. The host may have lost that file, and begun it again.
    fn keep_readings(&self, name: &str, draft: &mut Entry) -> anyhow::Result<()> {
        // Each reading has its own check, so a damaged file still gives its good ones.
        let path = self.dir.join(name);
        let saved = match std::fs::read(&path) {
            Ok(saved) => saved,
            Err(_) if !path.exists() || self.damaged.contains(name) => return Ok(()),
            Err(error) => {
                return Err(error).with_context(|| format!("cannot read {}", path.display()));
            }
        };
        let mut readings = std::fs::read(draft_of(&path))?;
        clock_sample::merge(&mut readings, &saved);
        rewrite_draft(&path, draft, &readings)
    }

    /// Adds the `days` of the data directory `data`, and drops those that it has taken back. `archived` is what the disk had of the
    /// newest one when the backup began.
    pub fn add_days(&mut self, data: &Path, days: &[FoundDay], mut archived: [Seq; 2]) {
        for (name, end) in self.manifest.days.clone() {
            if history::is_taken_back(data, &name, &end) {
                let prefix = format!("data/{name}/");
                let mut gone = self.missing(&Part::default(), &prefix);
                // An update that was interrupted has left files that are no longer listed.
                let stored = names(&self.dir.join(&prefix)).unwrap_or_default();
                gone.extend(stored.iter().map(|file| format!("{prefix}{file}")));
                self.accept(Part { gone, ..Part::default() });
                self.manifest.days.remove(&name);
                say!("day {name} was taken back, and leaves the backup");
            }
        }
        let newest = self.manifest.days.keys().next_back().cloned();
        for day in days.iter().rev() {
            self.add_day(day, std::mem::take(&mut archived));
        }
        if self.manifest.days.keys().next_back() > newest.as_ref() {
            self.manifest.restored_as = 0; // the newest day's name says it now
        }
    }

    fn add_day(&mut self, day: &FoundDay, archived: [Seq; 2]) {
        let (mut part, before) = (Part::default(), self.manifest.days.get(&day.date).copied());
        let judged = self.stage_day(&mut part, day).and_then(|()| {
            let has_all = |end: &DayEnd| end.command >= archived[LogIndex::Command as usize].0;
            match before.filter(has_all) {
                Some(end) if part.drafts.is_empty() && part.gone.is_empty() => Ok(end),
                _ => self.judge_day(&day.date, &part, before, archived),
            }
        });
        match judged {
            Ok(end) => {
                self.manifest.days.insert(day.date.clone(), end);
                self.accept(part);
            }
            Err(error) => self.pass_over(&day.date, part, &error),
        }
    }

    /// Notes that the venue's day `name` cannot be read. That is a fault unless the backup has all of that day.
    pub fn pass_over_day(&mut self, name: &str, error: &anyhow::Error) {
        self.pass_over(name, Part::default(), error);
    }

    /// The copy `part` of the day `name` is not good, because of `error`.
    fn pass_over(&mut self, name: &str, part: Part, error: &anyhow::Error) {
        let fault = match error.is::<NotCopied>() {
            true => format!("day {name}: {}", with_causes(error)),
            false => format!("the venue's day {name} is not good: {}", self.cause(error)),
        };
        let has_later = self.manifest.days.keys().any(|other| other.as_str() > name);
        let case = cases::bad_day(self.saved(name), has_later, self.found_day(name, &part).is_ok());
        match case {
            BadDay::Kept => self.accept(part),
            BadDay::NotNeeded | BadDay::Discarded => self.discard(part),
        }
        match case {
            BadDay::NotNeeded => say!("warning: {fault}. The backup keeps its own copy"),
            BadDay::Kept | BadDay::Discarded => self.faults.push(fault),
        }
    }

    fn saved(&self, day: &str) -> Saved {
        match self.manifest.days.get(day) {
            None => Saved::Nothing,
            Some(end) if end.has_ended => Saved::Ended,
            Some(_) => Saved::Open,
        }
    }

    /// Fills `part` with the files of `day` that the backup takes or gives up. Err also if one contradicts the backup's.
    fn stage_day(&mut self, part: &mut Part, day: &FoundDay) -> anyhow::Result<()> {
        let name = format!("data/{}", day.date);
        // Notes and snapshots, then events, then commands: none of them then names a record that the copy lacks.
        let is_late =
            |file: &str| day.ended.is_none() && [data_dir::ENDED, data_dir::SEALED].contains(&file);
        self.stage_dir(part, &name, &day.dir, |file| !file.ends_with(".seg") && !is_late(file))?;
        for log in ["event-", "command-"] {
            self.stage_dir(part, &name, &day.dir, |file| file.starts_with(log))?;
        }
        let (prefix, saved) = (format!("{name}/"), self.saved(&day.date));
        let differing = Vec::from_iter(
            self.missing(part, &prefix).into_iter().chain(part.drafts.keys().cloned()),
        );
        for name in differing {
            let kind = Kind::of(&name[prefix.len()..]);
            let difference = match part.present.contains(&name) {
                false => Difference::Gone,
                true if kind != Kind::Segment && self.has_only_grown(&name)? => Difference::Grown,
                true => Difference::Changed,
            };
            match (cases::fate(saved, kind, difference, self.is_sound(&name, kind)), difference) {
                (Fate::Follows, Difference::Gone) => _ = part.gone.insert(name),
                (Fate::Follows, _) => {}
                (Fate::Stays, _) => self.discard(Part {
                    drafts: part.drafts.remove_entry(&name).into_iter().collect(),
                    ..Part::default()
                }),
                (Fate::IsMissed, _) => say!("warning: the venue lacks {name}. The backup keeps it"),
                (Fate::Refutes, _) => bail!("{name} has changed since the day ended"),
            }
        }
        Ok(())
    }

    /// True if the backup's file `name` can be used. A snapshot may have been damaged before it was copied.
    fn is_sound(&self, name: &str, kind: Kind) -> bool {
        let can_be_read = || snapshot::read(&FileStorage, &self.dir.join(name)).is_ok();
        !self.damaged.contains(name) && (kind != Kind::Snapshot || can_be_read())
    }

    /// The day `name` as it would be with `part`, and its files.
    fn found_day(&self, name: &str, part: &Part) -> anyhow::Result<(FoundDay, Arc<dyn Storage>)> {
        let listed = self.listed(part, &format!("data/{name}/"));
        let day = all_days(&*listed, &self.dir.join("data"))?.pop();
        Ok((day.context("its disk has no command")?, listed))
    }

    fn judge_day(
        &self,
        name: &str,
        part: &Part,
        before: Option<DayEnd>,
        archived: [Seq; 2],
    ) -> anyhow::Result<DayEnd> {
        let first_changed = LogIndex::ALL.map(|log| {
            let head = format!("data/{name}/{}-", log.name());
            let index =
                |name: &String| name.strip_prefix(&head)?.strip_suffix(".seg")?.parse().ok();
            part.drafts.keys().filter_map(index).min()
        });
        let (day, listed) = self.found_day(name, part)?;
        day::check(&listed, &day, &Demands { before, first_changed, archived })
    }

    /// True if the draft of `name` begins with all that the backup has under that name.
    fn has_only_grown(&self, name: &str) -> anyhow::Result<bool> {
        let Some(entry) = self.manifest.files.get(name) else { return Ok(true) };
        let new = std::fs::read(draft_of(&self.dir.join(name)))?;
        Ok(new.get(..entry.sum.0 as usize).is_some_and(|old| crc32c::crc32c(old) == entry.sum.1))
    }

    /// Adds the files of the data directory that belong to no day, such as the keys. None of them ever leaves the backup.
    pub fn add_home(&mut self, config: &Config, newest: &FoundDay) -> anyhow::Result<()> {
        let mut part = Part::default();
        self.stage_dir(&mut part, "data", &config.data, |_| true)?;
        if part.drafts.is_empty() {
            return Ok(());
        }
        let saved = self.dir.join("data");
        let judged = check_home(config, &*self.listed(&part, "data/"), &saved)
            .map_err(anyhow::Error::from)
            .and_then(|()| self.keep_signers(&mut part, config, newest));
        match judged {
            Ok(()) => self.accept(part),
            Err(error) => {
                self.faults.push(format!("the venue's keys are not good: {}", self.cause(&error)));
                self.discard(part);
            }
        }
        Ok(())
    }

    /// Err if the list of signing keys in `part` is damaged, or lacks a key of the backup's list. A node with a new disk knows only
    /// the keys since then, so its draft gets the others.
    fn keep_signers(
        &self,
        part: &mut Part,
        config: &Config,
        newest: &FoundDay,
    ) -> anyhow::Result<()> {
        let name = format!("data/{PUBLIC_KEYS_FILE}");
        let Some(entry) = part.drafts.get_mut(&name) else { return Ok(()) };
        let (path, read) = (self.dir.join(&name), |path: &Path| std::fs::read_to_string(path));
        let new = read(&draft_of(&path)).ok().and_then(|text| parse_public_keys(&text).ok());
        let new = new.with_context(|| format!("{PUBLIC_KEYS_FILE} is damaged"))?;
        let old = read(&path).ok().filter(|_| !self.damaged.contains(&name)).unwrap_or_default();
        let known = parse_public_keys(&old).unwrap_or_default();
        if known.iter().all(|key| new.contains(key)) {
            return Ok(());
        }
        let added = Vec::from_iter(new.iter().filter(|key| !known.contains(key)));
        ensure!(
            config.cluster.is_some() && (added.is_empty() || is_in_use(config, &files(), newest)),
            "{PUBLIC_KEYS_FILE} lacks a key that the backup has"
        );
        let lines = added.into_iter().map(|key| format!("{}\n", hex(key)));
        let text = format!("{}\n{}", old.trim_end(), String::from_iter(lines));
        rewrite_draft(&path, entry, text.as_bytes())
    }

    /// Makes the accepted drafts the backup. Returns why it is not complete, as sentences.
    pub fn finish(&mut self) -> anyhow::Result<Vec<String>> {
        self.manifest.write(&self.dir)?;
        self.manifest.settle(&self.dir)?;
        // One that stays only takes room. A day that was taken back may have returned with the same names.
        let unlisted = self.dropped.iter().filter(|name| !self.manifest.files.contains_key(*name));
        for path in unlisted.map(|name| self.dir.join(name)) {
            let _ = std::fs::remove_file(&path);
            // That succeeds after its last file.
            let _ = path.parent().map(std::fs::remove_dir);
        }
        for (name, entry) in &mut self.manifest.files {
            if self.drafts.contains(name) {
                entry.stamp = stamp(&self.dir.join(name)).unwrap_or(0);
            }
        }
        std::thread::sleep(STAMP_STEP);
        self.manifest.write(&self.dir)?;
        let list = self.dir.join(manifest::FILE);
        if list.metadata().is_ok_and(|meta| meta.mode() & 0o077 != 0) {
            say!(
                "warning: the file system of {} ignores modes, so other users can read the backup, and its secret keys. Restrict the \
                 share itself",
                self.dir.display()
            );
        }

        let mut faults = std::mem::take(&mut self.faults);
        let lost = |name| {
            format!("{name} is damaged or missing in the backup, and the venue no longer has it")
        };
        faults.extend(self.damaged.iter().map(lost));
        let listed =
            BTreeSet::from_iter(self.manifest.files.keys().filter_map(|name| day_of(name)));
        for name in day_names(&FileStorage, &self.dir.join("data"))? {
            let has_commands =
                || DayEnd::of(&files(), &self.dir.join("data").join(&name)).is_some();
            if !listed.contains(name.as_str()) && has_commands() {
                faults.push(format!(
                    "day {name} is in the backup, but {} does not list it",
                    manifest::FILE
                ));
            }
        }
        Ok(faults)
    }

    /// The text of an error about drafts. It names them by their paths in the backup, which an operator would take for damage there.
    fn cause(&self, error: &anyhow::Error) -> String {
        with_causes(error).replace(&format!("{}/", self.dir.join("data").display()), "")
    }

    /// The backup's files below `prefix`, as they would be with `part`.
    fn listed(&self, part: &Part, prefix: &str) -> Arc<dyn Storage> {
        let stay = self.below(prefix).filter(|name| !part.gone.contains(*name));
        let located = stay.chain(part.drafts.keys()).map(|name| {
            let path = self.dir.join(name);
            let is_draft = part.drafts.contains_key(name) || self.drafts.contains(name);
            (path.clone(), if is_draft { draft_of(&path) } else { path })
        });
        Arc::new(Listed(located.collect()))
    }

    fn below<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = &'a String> {
        let names = self.manifest.files.range(prefix.to_string()..).map(|(name, _)| name);
        names.take_while(move |name| name.starts_with(prefix))
    }

    /// The backup's files below `prefix` that `part` lacks.
    fn missing(&self, part: &Part, prefix: &str) -> BTreeSet<String> {
        self.below(prefix).filter(|name| !part.present.contains(*name)).cloned().collect()
    }

    fn accept(&mut self, part: Part) {
        for name in part.gone {
            self.manifest.files.remove(&name);
            self.damaged.remove(&name);
            self.dropped.push(name);
        }
        part.drafts.into_iter().for_each(|(name, entry)| self.list_draft(name, entry));
    }

    fn list_draft(&mut self, name: String, entry: Entry) {
        self.damaged.remove(&name);
        self.drafts.insert(name.clone());
        self.manifest.files.insert(name, entry);
    }

    fn discard(&self, part: Part) {
        for name in part.drafts.keys() {
            // One that stays only takes room.
            let _ = std::fs::remove_file(draft_of(&self.dir.join(name)));
        }
    }

    /// Stages the files of `dir` that the filter `takes`, under the name `name`.
    fn stage_dir(
        &mut self,
        part: &mut Part,
        name: &str,
        dir: &Path,
        takes: impl Fn(&str) -> bool,
    ) -> anyhow::Result<()> {
        let files = if dir.is_dir() { names(dir)? } else { Vec::new() };
        let is_wanted = |file: &&String| {
            takes(file) && !LOCAL.contains(&file.as_str()) && !file.ends_with(".new")
        };
        let mut wanted = files.iter().filter(is_wanted);
        wanted.try_for_each(|file| self.stage(part, &format!("{name}/{file}"), &dir.join(file)))
    }

    /// Copies the file at `path` to a draft, unless the backup has it or it is gone.
    fn stage(&mut self, part: &mut Part, name: &str, path: &Path) -> anyhow::Result<()> {
        // A file that was changed just now can change again and keep its time.
        let now = self.progress.clock.wall().0.cast_signed();
        let original = changed(path).filter(|at| at.abs_diff(now) > SECOND).unwrap_or(0);
        let mut file = match File::open(path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(()),
            file => file.with_context(|| format!("cannot read {}", path.display()))?,
        };
        part.present.insert(name.into());
        if let Some(entry) = self.manifest.files.get_mut(name)
            && !self.damaged.contains(name)
            && (original != 0 && original == entry.changed[0] || sum(path).ok() == Some(entry.sum))
        {
            entry.changed[0] = original;
            self.unchanged += 1;
            return Ok(());
        }
        let (draft, mode) = (draft_of(&self.dir.join(name)), file.metadata()?.mode() & 0o777);
        let sum = transfer(&mut file, &draft, 0o600).context(NotCopied)?;
        self.progress.add(name, sum.0);
        let entry =
            Entry { sum, mode, changed: [original, changed(&draft).unwrap_or(0)], stamp: 0 };
        match self.manifest.files.get(name).is_some_and(|listed| listed.sum == sum) {
            // It repairs a damaged file, whatever becomes of its part.
            true => self.list_draft(name.into(), entry),
            false => _ = part.drafts.insert(name.into(), entry),
        }
        Ok(())
    }
}

/// Replaces the content of the draft of `path`, which `entry` describes.
fn rewrite_draft(path: &Path, entry: &mut Entry, content: &[u8]) -> anyhow::Result<()> {
    let draft = draft_of(path);
    let mut file = File::create(&draft)?;
    file.write_all(content)?;
    file.sync_all()?;
    entry.sum = sum_on_disk(&draft)?;
    Ok(())
}

/// The day to which the file `name` of a backup belongs.
fn day_of(name: &str) -> Option<&str> {
    Some(name.strip_prefix("data/")?.split_once('/')?.0)
}
