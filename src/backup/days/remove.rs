//! Which days may go, and their removal.
//!
//! A day stays while anybody needs it: the exchange that writes it, the next day, which takes over its balances, and
//! each service that has not read it to its end. Services say how far they are in files of their own,
//! `<serve.data>/read/<service>`, each with the name of the last day that the service has finished.

use super::FoundDay;
use super::found::{State, all};
use anyhow::{Context, bail, ensure};
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_base::types::text::{counted, date_days, date_text};
use rialto_base::types::units::DAY;
use rialto_control::config::Config;
use rialto_host::doctor::size;
use rialto_node::day::last_time;
use rialto_node::say;
use rialto_node::timekeeper::Timekeeper;
use rialto_store::{DayView, LogIndex, data_dir, files};
use std::fs::File;
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};

/// What an operator asks to be removed.
#[derive(Clone, Debug)]
pub struct Removal {
    /// Keep the days of so many last days; `None` = as the configuration says.
    pub older_than: Option<u32>,
    /// Without it nothing is changed.
    pub yes: bool,
    /// The services' data directory.
    pub services: Option<PathBuf>,
}

/// A service and the last day that it has finished; empty = none yet.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Service {
    /// The file that says so.
    pub file: PathBuf,
    /// Name of the day.
    pub day: String,
}

/// Removes the old days of `data`, and prints which stay and why. `services` finds the services' data directories; it is not asked
/// when the removal names one.
pub fn run(
    a: &Removal,
    data: &Path,
    services: impl FnOnce() -> anyhow::Result<Vec<PathBuf>>,
    config: Option<&Config>,
) -> anyhow::Result<()> {
    let keep = a.older_than.or(config.map(|config| config.keep_days).filter(|days| *days > 0));
    let Some(keep) = keep else {
        bail!("say how old a day must be: --older-than N, or keep_days = N in [venue]");
    };
    let places = match &a.services {
        Some(place) => vec![place.clone()],
        None => services()?,
    };
    let mut read = Vec::new();
    for place in &places {
        read.extend(services_in(place)?);
    }
    if a.yes {
        complete(data)?;
    }
    let (days, clock) = (all(data)?, SystemClock::new());
    let date = |time: Nanos| config.map_or(time.0 / DAY, |config| config.trading_day(time).0);
    let by_host = judge(&days, date(clock.wall()), keep, &read);
    let old = match trusted_time(data, &days, clock) {
        Some(now) => judge(&days, date(now), keep, &read),
        None if by_host.iter().all(|(_, stays)| stays.is_some()) => by_host.clone(),
        None => bail!(
            "nothing was removed: this host's clock shows {}, more than 30 days after the newest day. Correct the clock. \
             If it is right, run `rialto days confirm-clock`, and repeat this command within five minutes",
            date_text(date(clock.wall()))
        ),
    };
    if old.len() < by_host.len() {
        say!(
            "warning: this host's clock is ahead of the venue's time, which counts. So {} would be old, and stay",
            counted((by_host.len() - old.len()) as u64, "more day")
        );
    }
    let (mut removed, mut bytes) = (0, 0);
    let any_old = !old.is_empty();
    for (day, why) in old {
        match why {
            Some(why) => say!("{}: stays: {why}", day.name),
            None => {
                if a.yes {
                    remove(data, day)?;
                }
                say!(
                    "{}: {}, {}",
                    day.name,
                    if a.yes { "removed" } else { "would go" },
                    size(day.bytes)
                );
                (removed, bytes) = (removed + 1, bytes + day.bytes);
            }
        }
    }
    let sum = format!("{}, {}", counted(removed, "day"), size(bytes));
    match (removed, a.yes) {
        (0, _) if !any_old => say!("no day is more than {} old", counted(keep.into(), "day")),
        (0, _) => say!("no day can be removed"),
        (_, true) => say!("removed {sum}"),
        (_, false) => say!("nothing was changed; --yes removes {sum}"),
    }
    Ok(())
}

/// The time from which the age of `days` in `data` counts; `None` if the host's clock is doubtful and nothing else tells the time.
fn trusted_time(data: &Path, days: &[FoundDay], clock: SystemClock) -> Option<Nanos> {
    let Some(newest) = days.last() else { return Some(clock.wall()) };
    // Its name, because a wrong clock may have ended it.
    let begun = Nanos(newest.name.get(..10).and_then(date_days).unwrap_or(0) * DAY);
    let trusted = Timekeeper::open(clock, (files(), data), begun, true).peek();
    let running = (newest.state == State::Running).then(|| last_time(&files(), &newest.dir));
    trusted.into_iter().chain(running.flatten()).min()
}

/// Every day that was more than `keep` days before `today` (days since 1970), with the reason why it stays, if there is one.
pub fn judge<'a>(
    days: &'a [FoundDay],
    today: u64,
    keep: u32,
    services: &[Service],
) -> Vec<(&'a FoundDay, Option<String>)> {
    let newest_ended = days.iter().rposition(|day| day.state_hash.is_some());
    // An incarnation has the date of its day.
    let date = |day: &FoundDay| day.name.get(..10).and_then(date_days);
    let old = |day: &FoundDay| date(day).is_some_and(|date| date + u64::from(keep) < today);
    let stays = |at: usize, day: &FoundDay| {
        if !day.state.is_over() {
            return Some(format!("it is {}", day.state.text()));
        }
        if newest_ended.is_none_or(|newest| at >= newest) {
            return Some("the next day takes over its cash and shares".into());
        }
        let waiting = services.iter().find(|service| service.day < day.name)?;
        Some(format!(
            "a service has not finished it ({} says so; delete that file if the service is not used any more)",
            waiting.file.display()
        ))
    };
    let old = days.iter().enumerate().filter(|(_, day)| old(day));
    old.map(|(at, day)| (day, stays(at, day))).collect()
}

/// What the services in this directory have finished. One that cannot be read may need every day.
fn services_in(place: &Path) -> anyhow::Result<Vec<Service>> {
    let dir = place.join("read");
    let entries = match std::fs::read_dir(&dir) {
        Ok(entries) => entries,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => {
            return Err(error).with_context(|| {
                format!(
                    "{} says which days the services still need, and cannot be read (run this as root, or name the \
                     right directory with --services)",
                    dir.display()
                )
            });
        }
    };
    let mut services = Vec::new();
    for entry in entries {
        let file = entry?.path();
        if file.extension().is_some_and(|extension| extension == "tmp") {
            continue;
        }
        let text = std::fs::read_to_string(&file)
            .with_context(|| format!("cannot read {}", file.display()))?;
        services.push(Service { day: text.trim().into(), file });
    }
    services.sort_by(|a, b| a.file.cmp(&b.file));
    Ok(services)
}

/// Removes a day's directory. It loses its name first, so that no reader finds half a day.
fn remove(data: &Path, day: &FoundDay) -> anyhow::Result<()> {
    ensure!(day.state.is_over(), "day {} is {}", day.name, day.state.text());
    note_removal(data, day);
    let going = data.join(format!("{}{}", day.name, data_dir::BEING_REMOVED));
    let cannot = || format!("cannot remove {}", day.dir.display());
    std::fs::rename(&day.dir, &going).with_context(cannot)?;
    std::fs::remove_dir_all(&going).with_context(cannot)
}

/// Adds a line to the file of removed days: the name of `day`, the id of its command log, and its last command. So a backup whose
/// newest day is gone can still tell that the venue continues it. Only a backup reads that file, so neither a full disk nor a log
/// that cannot be read keeps the day.
fn note_removal(data: &Path, day: &FoundDay) {
    let Ok(view) = DayView::open(&day.dir) else { return };
    let Ok(last) = view.last(LogIndex::Command) else { return };
    let log_id = view.log(LogIndex::Command).options().log_id;
    let line = format!("{} {log_id:016x} {}\n", day.name, last.0);
    let file = File::options().append(true).create(true).open(data.join(data_dir::REMOVED_DAYS));
    let noted =
        file.and_then(|mut file| file.write_all(line.as_bytes()).and_then(|()| file.sync_all()));
    if let Err(error) = noted {
        eprintln!(
            "warning: {} cannot be written: {error}. If day {} is the newest one of a backup, that backup will need a new \
             directory",
            data.join(data_dir::REMOVED_DAYS).display(),
            day.name
        );
    }
}

/// True if `days remove` has removed the day `name` from `data`, with this id of its command log and at least so many commands.
pub fn was_removed(data: &Path, name: &str, log_id: u64, commands: u64) -> bool {
    let text = std::fs::read_to_string(data.join(data_dir::REMOVED_DAYS)).unwrap_or_default();
    let head = format!("{name} {log_id:016x} ");
    text.lines()
        .filter_map(|line| line.strip_prefix(&head)?.parse().ok())
        .any(|had: u64| had >= commands)
}

/// Completes removals that were interrupted: nothing else finds those files, which may fill the disk.
pub fn complete(data: &Path) -> anyhow::Result<()> {
    let cannot = || format!("cannot list {}", data.display());
    for entry in std::fs::read_dir(data).with_context(cannot)? {
        let name = entry.with_context(cannot)?.file_name().to_string_lossy().into_owned();
        let day = name.strip_suffix(data_dir::BEING_REMOVED).and_then(|day| day.get(..10));
        if day.and_then(date_days).is_some() {
            std::fs::remove_dir_all(data.join(&name))
                .with_context(|| format!("cannot remove {}", data.join(&name).display()))?;
            say!("{name}: removed, as an earlier call was interrupted");
        }
    }
    Ok(())
}
