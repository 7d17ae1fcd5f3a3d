//! The gateways' directories, one for each day, and the day with which a thread begins to read.

use super::Shared;
use super::fix::{Before, DAYS_KEPT};
use crate::config::{Login, Protocol};
use crate::disk::database::private_directory;
use rialto_store::{Bookmark, all_days, files};
use std::path::PathBuf;

fn home(shared: &Shared) -> PathBuf {
    let own = &shared.own_data;
    private_directory(own).unwrap_or(own.join("private")).join("gateways")
}

/// The directory of the day that `place` is in.
pub fn directory(shared: &Shared, place: &Bookmark) -> PathBuf {
    home(shared).join(format!("{}_{:016x}", place.day, place.log_id))
}

/// Each directory with the name of its day, the oldest first.
fn directories(shared: &Shared) -> Vec<(String, PathBuf)> {
    let day_of =
        |path: PathBuf| Some((path.file_name()?.to_str()?.rsplit_once('_')?.0.to_string(), path));
    let entries = std::fs::read_dir(home(shared)).into_iter().flatten().flatten();
    let mut days: Vec<_> = entries.filter_map(|entry| day_of(entry.path())).collect();
    days.sort();
    days
}

/// The names of the exchange's days, the oldest first.
pub fn of_exchange(shared: &Shared) -> Vec<String> {
    let days = all_days(&*files(), &shared.exchange_data).unwrap_or_default();
    days.into_iter().map(|day| day.date).collect()
}

/// The directory of the last day before `today`. Those that are older than [`DAYS_KEPT`] days are removed.
pub fn keep_earlier(shared: &Shared, today: &str) -> Option<PathBuf> {
    let earlier = directories(shared).into_iter().rev().filter(|(day, _)| &day[..] < today);
    let earlier: Vec<PathBuf> = earlier.map(|(_, path)| path).collect();
    for path in earlier.iter().skip(DAYS_KEPT) {
        // Another thread does the same.
        let _ = std::fs::remove_dir_all(path);
    }
    earlier.into_iter().next()
}

/// The first day that a thread with these logins has to read; `None` = the newest. A FIX login continues with the last day
/// that it has begun. One that has no files begins with the day before the newest.
pub fn first(shared: &Shared, logins: &[Login]) -> Option<String> {
    let (days, directories) = (of_exchange(shared), directories(shared));
    let days = &days[days.len().saturating_sub(DAYS_KEPT + 1)..];
    let first_of = |login: &Login| {
        let has_begun = |day: &String| {
            let own = directories.iter().filter(|(own, _)| own == day);
            own.map(|(_, path)| path.join(login.name())).any(|path| Before::read(&path).is_some())
        };
        days.iter().rposition(has_begun).unwrap_or(days.len().saturating_sub(2))
    };
    let first =
        logins.iter().filter(|login| login.protocol == Protocol::Fix).map(first_of).min()?;
    days.get(first).filter(|_| first + 1 < days.len()).cloned()
}
