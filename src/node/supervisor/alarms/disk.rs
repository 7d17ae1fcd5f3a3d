//! The alarm about a disk that will soon be full.

use crate::disk_room::{ALARM_HOURS, Room, Watch};
use rialto_base::types::Nanos;
use rialto_base::types::units::MINUTE;
use rialto_control::config::Config;
use rialto_control::status;
use rialto_host::doctor::size;
use std::path::Path;

/// The alarm is over when the disk lasts a quarter longer than what raises it.
const OVER_HOURS: u64 = ALARM_HOURS * 5 / 4;

/// The room on the disk of the data directory, looked at once a minute.
#[derive(Default)]
pub(crate) struct Disk {
    looked: Option<Nanos>,
    watch: Watch,
    room: Option<Room>,
    told: bool,
    /// The same for a disk that is full within the hour.
    told_minutes: bool,
}

impl Disk {
    /// For the venue of `config`. Call it before the sandbox: it looks where the services are.
    pub fn of(config: &Config) -> Disk {
        Disk { watch: Watch::of(config), ..Disk::default() }
    }

    /// For `status.json`; `None` = the disk tells no size.
    pub fn status(&self) -> Option<status::Disk> {
        self.room.as_ref().map(Room::status)
    }

    /// Looks once a minute; the line to tell when the alarm begins. `now` is the host's time.
    pub fn look(&mut self, data: &Path, now: Nanos) -> Option<String> {
        // The host's clock may be set back, by any time.
        if self.looked.is_some_and(|at| at <= now && now.since(at) < MINUTE) {
            return None;
        }
        self.looked = Some(now);
        self.room = self.watch.look(data, now);
        self.judge(data)
    }

    fn judge(&mut self, data: &Path) -> Option<String> {
        let room = self.room?;
        let hours = room.full_in_hours().unwrap_or(u64::MAX);
        let is_urgent = super::begins(&mut self.told_minutes, room.full_in_minutes().is_some());
        if !is_urgent && (self.told || !room.is_short()) {
            self.told &= hours < OVER_HOURS;
            return None;
        }
        self.told = true;
        let left = room.time_left()?;
        let rate = match room.full_in_minutes() {
            Some(_) => format!("a minute now takes {}", size(room.bytes_per_minute)),
            None => format!("24 hours take {}", size(room.bytes_per_day)),
        };
        Some(format!(
            "the disk of {} may be full in {left}: {} are free, and {rate}. Copy old days away and remove \
             them (`rialto days copy`, `rialto days remove`), look whether other programs fill it, or enlarge the disk",
            data.display(),
            size(room.free_bytes),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disk_that_is_soon_full_is_told_once_until_there_is_room_again() {
        let mut disk = Disk::default();
        let per_day = 24 << 30;
        for (free_gib, told) in [
            (49, false),
            (47, true),
            (46, false),
            (55, false),
            (47, false),
            (61, false),
            (40, true),
        ] {
            disk.room = Some(Room {
                free_bytes: free_gib << 30,
                bytes_per_day: per_day,
                bytes_per_minute: 0,
            });
            let line = disk.judge(Path::new("data"));
            assert_eq!(line.is_some(), told, "{free_gib} GiB free: {line:?}");
        }
        disk.room =
            Some(Room { free_bytes: 11 << 30, bytes_per_day: per_day, bytes_per_minute: 1 << 30 });
        assert!(disk.judge(Path::new("data")).unwrap().contains("full in 11 minutes"));
        assert_eq!(disk.judge(Path::new("data")), None);
        disk.room = None;
        assert_eq!(disk.judge(Path::new("data")), None);
        assert!(disk.status().is_none());
    }

    #[test]
    fn a_clock_that_was_set_back_keeps_nobody_from_looking() {
        let (mut disk, data) = (Disk::default(), tempfile::tempdir().unwrap());
        let hour = 60 * MINUTE;
        for (now, looked) in [
            (9 * hour, 9 * hour),
            (9 * hour + MINUTE - 1, 9 * hour),
            (9 * hour + MINUTE, 9 * hour + MINUTE),
            (hour, hour),
            (hour + 1, hour),
        ] {
            disk.look(data.path(), Nanos(now));
            assert_eq!(disk.looked, Some(Nanos(looked)), "{now}");
        }
    }
}
