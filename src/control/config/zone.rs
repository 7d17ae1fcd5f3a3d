//! A time zone by its name, such as `America/New_York`.
//!
//! Produces instants from local times, by the host's zone data. Only programs with the feature `cli` can name a
//! zone: without it there is no value of this type. Must not know trading days.

use rialto_base::types::Nanos;

/// A named time zone. It holds all its rules: nothing is read after [`Zone::named`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Zone(Rules);

#[cfg(feature = "cli")]
type Rules = jiff::tz::TimeZone;
#[cfg(not(feature = "cli"))]
type Rules = std::convert::Infallible;

#[cfg(feature = "cli")]
impl Zone {
    /// Looks a zone up in the host's data. Err: what is wrong, as a sentence.
    pub fn named(name: &str) -> Result<Zone, String> {
        let database = jiff::tz::db();
        match database.get(name) {
            Ok(zone) if zone.iana_name().is_some() => Ok(Zone(zone)),
            _ if database.is_definitively_empty() => {
                Err("cannot be looked up: this host has no time zone \
                 data. Install them (Debian: apt install tzdata), or set venue.zone_offset_minutes"
                    .into())
            }
            _ => {
                Err("must be the name of a time zone, such as \"America/New_York\"; `timedatectl \
                 list-timezones` lists them"
                    .into())
            }
        }
    }

    /// Its name.
    pub fn name(&self) -> &str {
        self.0.iana_name().unwrap_or_default()
    }

    /// Nanoseconds that local time is ahead of UTC at `now`.
    pub(super) fn ahead_ns(&self, now: Nanos) -> i64 {
        let at = jiff::Timestamp::from_nanosecond(now.0.into()).unwrap_or(jiff::Timestamp::MAX);
        i64::from(self.0.to_offset(at).seconds()) * 1_000_000_000
    }

    /// The instant of a local time: `seconds` after midnight of a date. A time that the clocks skip counts from
    /// the time before the change (02:30 becomes 03:30); of a time that comes twice it is the first.
    pub(super) fn instant(&self, (year, month, day): (u64, u64, u64), seconds: u32) -> Nanos {
        let [hour, minute, second] = [seconds / 3_600, seconds / 60 % 60, seconds % 60];
        let date = jiff::civil::Date::new(year as i16, month as i8, day as i8);
        let time = jiff::civil::Time::new(hour as i8, minute as i8, second as i8, 0);
        let local = date.and_then(|date| Ok(date.to_datetime(time?)));
        let at = local.and_then(|local| self.0.to_ambiguous_timestamp(local).compatible());
        // Dates behind the year 9999 are as far away as any.
        at.map_or(Nanos(u64::MAX), |at| Nanos(at.as_nanosecond().clamp(0, u64::MAX.into()) as u64))
    }
}

#[cfg(not(feature = "cli"))]
impl Zone {
    /// Always an error: this build has no zones.
    pub fn named(_name: &str) -> Result<Zone, String> {
        Err("needs rialto's feature `cli`; set venue.zone_offset_minutes instead".into())
    }

    /// Its name.
    pub fn name(&self) -> &str {
        match self.0 {}
    }

    pub(super) fn ahead_ns(&self, _now: Nanos) -> i64 {
        match self.0 {}
    }

    pub(super) fn instant(&self, _date: (u64, u64, u64), _seconds: u32) -> Nanos {
        match self.0 {}
    }
}

#[cfg(all(test, feature = "cli"))]
mod tests {
    use super::*;

    #[test]
    fn local_times_around_a_change_of_clocks() {
        let zone = Zone::named("America/New_York").unwrap();
        let utc = |date, hour: u32, minute: u32| {
            let at = zone.instant(date, hour * 3_600 + minute * 60);
            (at.0 / 3_600_000_000_000 % 24, at.0 / 60_000_000_000 % 60)
        };
        assert_eq!(utc((2026, 3, 6), 9, 30), (14, 30));
        assert_eq!(utc((2026, 3, 9), 9, 30), (13, 30));
        // On 8 March 02:30 does not exist; on 1 November 01:30 comes twice.
        assert_eq!(utc((2026, 3, 8), 2, 30), (7, 30));
        assert_eq!(utc((2026, 11, 1), 1, 30), (5, 30));
        assert_eq!(zone.ahead_ns(zone.instant((2026, 7, 1), 0)), -4 * 3_600_000_000_000);
        assert_eq!(zone.instant((12_000, 1, 1), 0), Nanos(u64::MAX));
        // Midnight of 6 September 2026 does not exist in Santiago: the day begins at 01:00.
        let santiago = Zone::named("America/Santiago").unwrap();
        assert_eq!(santiago.instant((2026, 9, 6), 0), santiago.instant((2026, 9, 6), 3_600));
        assert_eq!(Zone::named("america/new_york").unwrap().name(), "America/New_York");
        for bad in ["", "New York", "../../etc/passwd", "EST5EDT4"] {
            assert!(Zone::named(bad).unwrap_err().contains("such as"), "{bad}");
        }
    }
}
