//! A night by the calendar: the day ends at its hour in the venue's zone, and the next one waits for midnight.

use crate::Dice;
use rialto_base::types::units::{DAY, MS, SECOND};
use rialto_control::config::Zone;

/// Zones that keep one offset all year, in minutes.
const ZONES: [(&str, i64); 3] = [("Asia/Tokyo", 540), ("Asia/Kolkata", 330), ("Etc/GMT+5", -300)];

/// The one night of a run.
#[derive(Clone, Copy, Debug)]
pub struct Night {
    zone: &'static str,
    offset_minutes: i64,
    /// When the run begins, ns since 1970. The next day has begun 4 s later.
    pub(crate) start: u64,
    /// When its first day ends, ns since 1970.
    pub(crate) ends: u64,
}

impl Night {
    /// The night after the date of `time`, which is in ns since 1970.
    pub(super) fn draw(seed: u64, time: u64) -> Night {
        let mut dice = Dice::new(seed, "night");
        let (zone, offset_minutes) = dice.pick(&ZONES);
        let midnight = (time / DAY + 1) * DAY;
        let midnight = midnight.wrapping_add_signed(-offset_minutes * 60 * SECOND as i64);
        let start = midnight - dice.between(2_500, 4_000) * MS;
        Night { zone, offset_minutes, start, ends: midnight - SECOND }
    }

    /// Its keys of `[venue]`. A host without data of time zones gets the same run from an offset.
    pub(super) fn keys(&self) -> String {
        let zone = match Zone::named(self.zone) {
            Ok(_) => format!("zone = {:?}", self.zone),
            Err(_) => format!("zone_offset_minutes = {}", self.offset_minutes),
        };
        format!("{zone}\nend = \"23:59:59\"")
    }
}
