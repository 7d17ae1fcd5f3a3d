//! The days of a data directory as an operator sees them.

use anyhow::Context;
use rialto_exchange::genesis::begun_by;
use rialto_exchange::rules::Rules;
use rialto_host::doctor::size;
use rialto_store::{DayView, LogIndex, all_days, files, is_day};
use serde_json::{Value, json};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// What became of a day.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum State {
    /// An exchange writes it.
    Running,
    /// It goes on with the next start.
    Open,
    /// It is over and completely archived.
    Ended,
    /// Its memory was lost, and a later day goes on in its place.
    GivenUp,
}

impl State {
    /// True when nothing will be written into it any more.
    pub fn is_over(self) -> bool {
        matches!(self, State::Ended | State::GivenUp)
    }

    /// In words.
    pub fn text(self) -> &'static str {
        match self {
            State::Running => "running",
            State::Open => "open",
            State::Ended => "ended",
            State::GivenUp => "given up",
        }
    }
}

/// A stored day.
#[derive(Clone, Debug)]
pub struct FoundDay {
    /// Name of its directory.
    pub name: String,
    /// The directory.
    pub dir: PathBuf,
    /// What became of it.
    pub state: State,
    /// State hash that the exchange noted at its end.
    pub state_hash: Option<u64>,
    /// What it takes on the disk.
    pub bytes: u64,
    /// Version of its rules; `None` = its first record cannot be read.
    pub core_version: Option<u16>,
    /// Release that began it.
    pub release: Option<String>,
}

/// All days, the oldest first. Cost: reads the first record of each, and looks at its files.
pub fn all(data: &Path) -> anyhow::Result<Vec<FoundDay>> {
    let found = all_days(&*files(), data)?;
    let last = found.last().map(|day| day.date.clone());
    let mut days = Vec::new();
    for day in found {
        let view = DayView::open(&day.dir).ok();
        let is_last = last.as_ref() == Some(&day.date);
        let state = match (day.ended, view.as_ref().is_some_and(DayView::is_running)) {
            (Some(_), _) => State::Ended,
            (None, true) => State::Running,
            (None, false) if is_last => State::Open,
            (None, false) => State::GivenUp,
        };
        let begun = view.as_ref().and_then(begun);
        days.push(FoundDay {
            bytes: bytes_of(&day.dir)?,
            core_version: begun.as_ref().map(|(version, _)| *version),
            release: begun.map(|(_, release)| release),
            name: day.date,
            dir: day.dir,
            state,
            state_hash: day.ended,
        });
    }
    Ok(days)
}

/// What `data` has of days that are not among `days`, each with why it cannot be read: archives, and directories
/// without logs.
pub fn unreadable(data: &Path, days: &[FoundDay]) -> anyhow::Result<Vec<(String, &'static str)>> {
    let mut found = Vec::new();
    for entry in
        std::fs::read_dir(data).with_context(|| format!("cannot list {}", data.display()))?
    {
        let file = entry?.file_name().to_string_lossy().into_owned();
        let name = file.strip_suffix(".tar.gz").unwrap_or(&file);
        if !is_day(name) || days.iter().any(|day| day.name == name) {
            continue;
        } else if name != file {
            found.push((file, "it is compressed: unpack it with `tar -xzf`, and verify again"));
        } else {
            found.push((file, "its logs are missing"));
        }
    }
    found.sort();
    Ok(found)
}

/// What to say when `data` is the directory of one day, and not the one that holds the days.
pub fn is_itself_a_day(data: &Path) -> Option<String> {
    DayView::open(data).ok()?;
    // The path may be `.`, which names no parent.
    let dir = data.canonicalize().ok()?;
    let parent = dir.parent()?;
    Some(format!(
        "{} is the directory of one day: --data needs the directory that holds the days, {}",
        data.display(),
        parent.display()
    ))
}

/// Core version and release. Days of core version 1 do not name theirs: there was one.
fn begun(view: &DayView) -> Option<(u16, String)> {
    let mut commands = view.log(LogIndex::Command).reader().ok()?;
    let (version, release) = begun_by(commands.next().ok()??.payload)?;
    let of_rules = || Rules::of(version).map_or("?", Rules::release).to_string();
    Some((version, release.map_or_else(of_rules, |release| release.text())))
}

/// What the files of a directory take on the disk.
fn bytes_of(dir: &Path) -> anyhow::Result<u64> {
    let entries = std::fs::read_dir(dir).with_context(|| format!("cannot list {}", dir.display()));
    // A file may go while a running day is looked at.
    let sizes = entries?.filter_map(|entry| entry.ok()?.metadata().ok());
    Ok(sizes.map(|meta| meta.blocks() * 512).sum())
}

impl FoundDay {
    /// For the table.
    pub fn line(&self) -> String {
        let core = self.core_version.map_or("?".to_string(), |version| version.to_string());
        format!(
            "{:<13} {:>10}  {:<12} {core:>4}  {}",
            self.name,
            size(self.bytes),
            self.state.text(),
            self.release.as_deref().unwrap_or("its first record cannot be read")
        )
    }

    /// For programs.
    pub fn json(&self) -> Value {
        json!({
            "day": self.name,
            "bytes": self.bytes,
            "state": self.state.text(),
            "core_version": self.core_version,
            "release": self.release,
            "state_hash": self.state_hash.map(|hash| format!("{hash:016x}")),
        })
    }
}
