//! How long the disk of the data directory will do: what is free, against what a day takes of it.
//!
//! Consumes the sizes and times of the days' files; so the answer survives a restart, and is the same for `rialto days`
//! and the running exchange. That one also remembers what was free: other programs fill the disk too. Must not change
//! anything.

use rialto_base::types::Nanos;
use rialto_base::types::text::counted;
use rialto_base::types::units::{DAY, HOUR};
use rialto_control::config::Config;
use rialto_control::status::Disk;
use rialto_host::doctor::size;
use rialto_store::files;
use std::collections::{BTreeMap, VecDeque};
use std::ffi::OsString;
use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

/// Days that have changed in this time say how much the next one may take: after a holiday comes a busy day.
const RECENT_NS: u64 = 7 * DAY;
/// A disk that is full earlier than this is an alarm.
pub const ALARM_HOURS: u64 = 48;
/// The present rate is that of so long.
const PRESENT_NS: u64 = 5 * 60_000_000_000;

/// The room for further days.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Room {
    /// Bytes that the exchange may still write.
    pub free_bytes: u64,
    /// What 24 hours may take: the largest of what the exchange has written in the last 24 hours, its largest day of the
    /// last week (24 hours of one that lasted longer), and what the disk has lost in the last 24 hours. See also [`Watch::with_plan`].
    pub bytes_per_day: u64,
    /// What the days have grown by in a minute, in the last five.
    pub bytes_per_minute: u64,
}

impl Room {
    /// Until the disk is full at the present rate, if that is less than an hour. No peak lasts much longer.
    pub fn full_in_minutes(&self) -> Option<u64> {
        self.free_bytes.checked_div(self.bytes_per_minute).filter(|minutes| *minutes < 60)
    }

    /// Until the disk is full; `None` = nothing was written.
    pub fn full_in_hours(&self) -> Option<u64> {
        if self.full_in_minutes().is_some() {
            return Some(0);
        }
        let hours = u128::from(self.free_bytes) * 24 / u128::from(self.bytes_per_day.max(1));
        (self.bytes_per_day > 0).then_some(u64::try_from(hours).unwrap_or(u64::MAX))
    }

    /// True when an operator must do something today.
    pub fn is_short(&self) -> bool {
        self.full_in_hours().is_some_and(|hours| hours < ALARM_HOURS)
    }

    /// For people.
    pub fn text(&self) -> String {
        let free = format!("free: {}", size(self.free_bytes));
        match self.time_left() {
            None => free,
            Some(left) => format!("{free}; at {} a day, full in {left}", size(self.bytes_per_day)),
        }
    }

    /// Until the disk is full, in words; `None` = nothing was written.
    pub fn time_left(&self) -> Option<String> {
        Some(match (self.full_in_minutes(), self.full_in_hours()?) {
            (Some(minutes), _) => counted(minutes, "minute"),
            (None, 0) => "less than an hour".into(),
            (None, hours) if hours < 2 * ALARM_HOURS => counted(hours, "hour"),
            (None, hours) => counted(hours / 24, "day"),
        })
    }

    /// For programs.
    pub fn status(&self) -> Disk {
        let Room { free_bytes, bytes_per_day, .. } = *self;
        Disk {
            free_bytes,
            bytes_per_day,
            full_in_hours: self.full_in_hours(),
            full_in_minutes: self.full_in_minutes(),
        }
    }
}

/// What the services store of a day of `orders_per_day` on the disk of the data directory. 0 if they have neither a table
/// nor a directory, or are on another disk.
pub fn services_bytes(config: &Config) -> u64 {
    let disk = |path: &Path| {
        let path = std::path::absolute(path).ok()?;
        path.ancestors().find_map(|dir| dir.metadata().ok()).map(|meta| meta.dev())
    };
    let is_set_up = crate::service_dirs::has_services(&config.path);
    let places = crate::service_dirs::services(Some(config), &config.path).unwrap_or_default();
    let is_here =
        |place: &PathBuf| (is_set_up || place.exists()) && disk(place) == disk(&config.data);
    if places.iter().any(is_here) { config.sizing().services() } else { 0 }
}

/// What a day of `orders_per_day` takes on the disk of the data directory: both logs, and [`services_bytes`].
pub fn planned_bytes(config: &Config) -> u64 {
    let sizing = config.sizing();
    sizing.command_log + sizing.event_log + services_bytes(config)
}

/// What earlier looks at the disk have shown.
#[derive(Default)]
pub struct Watch {
    /// Last change, and bytes in 24 hours, of days that nobody writes: their files are looked at once.
    past: BTreeMap<OsString, (i64, u64)>,
    /// Free bytes, once an hour, of the last 24 hours.
    free: VecDeque<(Nanos, u64)>,
    /// Bytes of the recent days at each look of the last minutes.
    grown: VecDeque<(Nanos, u64)>,
    /// What the services store for 100 bytes of the logs. They write most of it after the day.
    services_percent: u64,
    /// [`planned_bytes`], or 0. It counts until the venue has run for a day.
    planned: u64,
}

impl Watch {
    /// For the venue of `config`. The running venue cannot read the services' files, so it goes by their usual size.
    pub fn of(config: &Config) -> Watch {
        let sizing = config.sizing();
        let services_percent =
            100 * services_bytes(config) / (sizing.command_log + sizing.event_log);
        Watch { services_percent, ..Watch::default() }
    }

    /// The same, with a day of `orders_per_day` as the least forecast of a new venue. The alarm does without: it tells what is written.
    pub fn with_plan(config: &Config) -> Watch {
        Watch { planned: planned_bytes(config), ..Watch::of(config) }
    }

    /// Looks at the disk at `now`, the host's time; `None` = it tells no size. Cost: looks at each file of the days of the
    /// last 24 hours, some thousands for a busy one; the first time, at those of a week.
    pub fn look(&mut self, data: &Path, now: Nanos) -> Option<Room> {
        let free_bytes = files().file_system(data).ok()?.free_bytes?;
        let (mut written, mut stored, mut age, mut largest) = (0, 0, HOUR, 0);
        let mut last_segments = 0;
        let mut past = BTreeMap::new();
        let percent = 100 + self.services_percent;
        let with_services = |bytes: u64| bytes.saturating_mul(percent) / 100;
        for dir in std::fs::read_dir(data).ok()?.flatten() {
            let Ok(meta) = dir.metadata() else { continue };
            if !meta.is_dir() {
                continue;
            }
            age = age.max(age_ns(&meta, now));
            let whole_day = |sizes: Sizes| {
                per_day(with_services(sizes.grown) + sizes.last_segments, lasted_ns(&meta))
            };
            // A day that is written gets new files all the time, if only `status.json`: the other ones have nothing recent.
            if is_within(&meta, now, DAY) {
                let sizes = Sizes::of(&dir.path(), now);
                stored += sizes.grown + sizes.last_segments;
                written += sizes.recent;
                last_segments += sizes.last_segments;
                largest = largest.max(whole_day(sizes));
            } else if is_within(&meta, now, RECENT_NS) {
                let (name, changed) = (dir.file_name(), meta.mtime());
                let known = self.past.get(&name).filter(|(at, _)| *at == changed);
                let look = || whole_day(Sizes::of(&dir.path(), now));
                let bytes = known.map_or_else(look, |(_, bytes)| *bytes);
                past.insert(name, (changed, bytes));
                largest = largest.max(bytes);
            }
        }
        self.past = past;
        // A data directory that is younger than a day: at the rate since it was made; its first hour counts as a whole one.
        let written = with_services(per_day(written, age.min(DAY))) + last_segments;
        let planned = if age < DAY { self.planned } else { 0 };
        let bytes_per_day = written.max(largest).max(planned).max(self.lost(free_bytes, now));
        Some(Room { free_bytes, bytes_per_day, bytes_per_minute: self.per_minute(stored, now) })
    }

    /// How fast the days grow now, which have `stored` bytes. 0 at the first look.
    fn per_minute(&mut self, stored: u64, now: Nanos) -> u64 {
        self.grown.retain(|(at, _)| *at < now && now.since(*at) <= PRESENT_NS);
        // The faster of the last minute and the last five: a peak is told at once, and a pause does not hide it.
        let since = |&(at, before): &(Nanos, u64)| {
            per_day(stored.saturating_sub(before), now.since(at)) / (24 * 60)
        };
        let rate = self.grown.iter().map(since).max().unwrap_or(0);
        self.grown.push_back((now, stored));
        rate
    }

    /// What the disk has less than 24 hours ago, or than when this began; 0 after somebody has made room.
    fn lost(&mut self, free_bytes: u64, now: Nanos) -> u64 {
        // A clock that was set back begins anew.
        self.free.retain(|(at, _)| *at <= now && now.since(*at) <= DAY);
        if self.free.back().is_none_or(|(at, _)| now.since(*at) >= HOUR) {
            self.free.push_back((now, free_bytes));
        }
        self.free.front().map_or(0, |(_, before)| before.saturating_sub(free_bytes))
    }
}

/// What the files of a day take on the disk, in bytes.
#[derive(Clone, Copy, Default)]
struct Sizes {
    /// The newest segment of each log, and drafts. They have their full size from the start and are not packed, so they say
    /// nothing of how fast the day grows.
    last_segments: u64,
    /// All other files.
    grown: u64,
    /// Those of them that have changed in the last 24 hours.
    recent: u64,
}

impl Sizes {
    fn of(dir: &Path, now: Nanos) -> Sizes {
        let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
        let files = entries.filter_map(|entry| {
            Some((entry.file_name().into_string().ok()?, entry.metadata().ok()?))
        });
        let files = BTreeMap::from_iter(files);
        let newest = ["command-", "event-"]
            .map(|log| files.keys().rfind(|name| name.starts_with(log) && name.ends_with(".seg")));
        let mut sizes = Sizes::default();
        for (name, meta) in &files {
            let bytes = meta.blocks() * 512;
            if newest.contains(&Some(name)) || name.ends_with(".tmp") {
                sizes.last_segments += bytes;
            } else {
                sizes.grown += bytes;
                sizes.recent += if is_within(meta, now, DAY) { bytes } else { 0 };
            }
        }
        sizes
    }
}

/// Bytes in 24 hours at the rate of those that came in `long_ns`, which is not 0.
fn per_day(bytes: u64, long_ns: u64) -> u64 {
    let per_day = u128::from(bytes) * u128::from(DAY) / u128::from(long_ns);
    u64::try_from(per_day).unwrap_or(u64::MAX)
}

fn changed(meta: &Metadata) -> Nanos {
    Nanos(meta.mtime().max(0) as u64 * 1_000_000_000)
}

/// Changed in the last `long_ns`.
fn is_within(meta: &Metadata, now: Nanos, long_ns: u64) -> bool {
    now.0.saturating_sub(changed(meta).0) < long_ns
}

/// From the making of a day's directory to its last change, 24 hours at least: a day without an end lasts for up to 72.
fn lasted_ns(meta: &Metadata) -> u64 {
    age_ns(meta, changed(meta)).max(DAY)
}

/// Since a directory was made; a day where the file system does not know.
fn age_ns(meta: &Metadata, now: Nanos) -> u64 {
    let made = meta.created().ok().and_then(|made| made.duration_since(UNIX_EPOCH).ok());
    made.map_or(DAY, |made| now.0.saturating_sub(made.as_nanos() as u64))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peak_counts_at_its_own_rate_for_five_minutes() {
        let mut watch = Watch::default();
        let mut look = |minute: u64, stored: u64| {
            watch.per_minute(stored, Nanos((1_000 + minute) * HOUR / 60))
        };
        assert_eq!(
            [look(0, 500), look(1, 510), look(2, 6_510), look(3, 6_510), look(8, 6_510)],
            [0, 10, 6_000, 3_000, 0]
        );
        let room = Room { free_bytes: 66_000, bytes_per_day: 144_000, bytes_per_minute: 6_000 };
        assert_eq!((room.full_in_minutes(), room.full_in_hours()), (Some(11), Some(0)));
        let room = Room { bytes_per_minute: 1_000, ..room };
        assert_eq!((room.full_in_minutes(), room.full_in_hours()), (None, Some(11)));
    }

    #[test]
    fn the_services_count_once_they_are_set_up_on_the_same_disk() {
        let home = tempfile::tempdir().unwrap();
        let percent = |tables: &str| {
            let (path, market) = (
                home.path().join("rialto.toml"),
                rialto_control::practice::EXAMPLE.split("\n[[serve").next().unwrap(),
            );
            std::fs::write(&path, format!("{market}\n{tables}")).unwrap();
            Watch::of(&Config::load(&path).unwrap()).services_percent
        };
        assert_eq!([percent(""), percent("[serve]\ndata = \"/proc/serve\"")], [0, 0]);
        assert_eq!([percent("[serve]\n[storage]\npack = false"), percent("[serve]")], [84, 685]);
    }

    #[test]
    fn a_new_venue_is_told_its_plan_until_it_writes_more() {
        const MIB: u64 = 1 << 20;
        let data = tempfile::tempdir().unwrap();
        let day = data.path().join("2026-01-30");
        std::fs::create_dir(&day).unwrap();
        let after_segment = |name: &str| {
            std::fs::write(day.join(name), vec![1; MIB as usize]).unwrap();
            let mut watch = Watch { services_percent: 600, planned: 10 * MIB, ..Watch::default() };
            watch.look(data.path(), changed(&day.metadata().unwrap())).unwrap().bytes_per_day / MIB
        };
        assert_eq!(after_segment("command-0000000000.seg"), 10);
        assert_eq!(after_segment("event-0000000000.seg"), 10);
        assert_eq!(after_segment("event-0000000001.seg"), 24 * 7 + 2);
    }

    #[test]
    fn other_programs_fill_the_disk_too() {
        let (mut watch, hours) = (Watch::default(), |hours: u64| Nanos((1_000 + hours) * HOUR));
        let mut lost = |at, free| watch.lost(free, hours(at));
        assert_eq!([lost(0, 100), lost(1, 90), lost(12, 70), lost(24, 40)], [0, 10, 30, 60]);
        assert_eq!(lost(25, 40), 50, "the first hour is more than a day ago");
        assert_eq!(lost(26, 200), 0, "somebody has made room");
        assert_eq!(lost(3, 150), 0, "the clock was set back");
        assert_eq!(lost(4, 140), 10);
    }
}
