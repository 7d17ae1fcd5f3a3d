//! What the kernel knows of the wall clock's error, for `doctor` and for the daily report. Source: adjtimex(2).
//!
//! The kernel measures nothing. It repeats what the daemon that sets the clock has told it, and not every daemon tells the truth:
//!
//! | daemon, and its source | `maxerror` | `esterror` | `offset` |
//! |---|---|---|---|
//! | chronyd, `set_sync_status` | root distance | deviation of the offset | 0 |
//! | ntpd, `local_clock` | root distance | jitter | still to be slewed |
//! | ntpd before its first answer, `start_kern_loop` | 16, for 16 s | 16 | 0 |
//! | phc2sys, `sysclk_set_sync` | 0 | is left as it was | 0 |
//! | systemd-timesyncd, `manager_adjust_clock` | 0 | 0 | still to be slewed |
//!
//! So only a maximum error above 0 is a measurement. The kernel adds to it each second, and [`Watch`] takes that off again.

use rialto_base::clock::kernel::{KernelClock, NTPD_START_US, UNKNOWN_US};
use rialto_base::clock::{Clock, SystemClock};
use std::io;
use std::time::Duration;

/// A clock may be this far from UTC, us: a venue's clock in RTS 25 of MiFID II.
pub const ERROR_US_MAX: u32 = 100;
/// The kernel adds this to the maximum error each second, us.
pub const GROWTH_US: u32 = 500;

/// What is known of the clock's error.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Evidence {
    /// The largest error that the kernel's answer gives reason to expect, us.
    pub error_us: u32,
    /// False: nothing bounds the error, so it may be larger than `error_us`.
    pub is_measured: bool,
}

/// Follows the readings of one clock, and so learns which maximum error its daemon has told last.
#[derive(Clone, Copy, Debug, Default)]
pub struct Watch {
    /// The second of the last reading, and its maximum error.
    last: Option<(u64, u32)>,
    told_us: Option<u32>,
    /// The daemon has told a value.
    has_told: bool,
}

impl Watch {
    /// Takes a reading of this second of the wall clock. 540 can be 40 that has grown once, or 540. So take several readings in
    /// each second, and for more than a second: until they differ, it counts as 40.
    pub fn look(&mut self, second: u64, clock: &KernelClock) -> Evidence {
        let maximum = clock.maximum_us;
        if let Some((before, was)) = self.last.replace((second, maximum)) {
            let has_only_grown = maximum.checked_sub(was).is_some_and(|grown| {
                // The kernel's second begins up to a tick later than the wall clock's.
                grown % GROWTH_US == 0
                    && u64::from(grown / GROWTH_US) <= second.abs_diff(before) + 1
            });
            if !has_only_grown {
                // In a new second it may have grown once already.
                let earlier = maximum.checked_sub(GROWTH_US).filter(|_| second != before);
                self.has_told = true;
                self.told_us = match (earlier, self.told_us) {
                    // A daemon's values change slowly.
                    (Some(earlier), Some(old)) if old.abs_diff(earlier) < old.abs_diff(maximum) => {
                        Some(earlier)
                    }
                    (Some(earlier), None) if earlier < GROWTH_US => None,
                    _ => Some(maximum),
                };
            }
        }
        if maximum < GROWTH_US {
            self.told_us = Some(maximum);
        }
        let may_have_grown_once = maximum < 2 * GROWTH_US && !self.has_told;
        let told = self.told_us.or(may_have_grown_once.then_some(maximum % GROWTH_US));
        let is_start_of_ntpd = |told: u32| [told, clock.estimated_us] == [NTPD_START_US; 2];
        let told = told.filter(|&told| told > 0 && !is_start_of_ntpd(told));
        // Since then the clock may have drifted by 1 us in each second, as chronyd assumes too.
        let bound = told.map(|told| {
            let estimated = Some(clock.estimated_us).filter(|us| *us < UNKNOWN_US);
            estimated.unwrap_or(0).max(told + maximum.saturating_sub(told) / GROWTH_US)
        });
        let offset = clock.offset_ns.unsigned_abs().div_ceil(1_000).min(UNKNOWN_US.into()) as u32;
        Evidence { error_us: offset.max(bound.unwrap_or(0)), is_measured: bound.is_some() }
    }
}

/// The kernel's last answer, and what the answers of 1.2 s show together. Returns at once if no daemon keeps the clock.
pub fn observe() -> io::Result<(KernelClock, Evidence)> {
    const PAUSE: Duration = Duration::from_millis(10);
    let (wall, mut watch, mut looks) = (SystemClock::new(), Watch::default(), 0);
    loop {
        let clock = KernelClock::read()?;
        let known = watch.look(wall.wall().0 / 1_000_000_000, &clock);
        looks += 1;
        if looks > 120 || !clock.synchronised {
            return Ok((clock, known));
        }
        std::thread::sleep(PAUSE);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reading(status: libc::c_int, maxerror: i64, esterror: i64, offset: i64) -> KernelClock {
        // SAFETY: zeroes are a valid value of this plain C structure.
        let zeroes: libc::timex = unsafe { std::mem::zeroed() };
        let state = if status & libc::STA_UNSYNC == 0 { libc::TIME_OK } else { libc::TIME_ERROR };
        KernelClock::of(state, &libc::timex { status, maxerror, esterror, offset, ..zeroes })
    }

    #[test]
    fn one_reading_of_each_daemon() {
        let (looped, unknown) = (libc::STA_PLL | libc::STA_NANO, UNKNOWN_US.into());
        for (daemon, clock, expected) in [
            ("none", reading(libc::STA_UNSYNC, unknown, unknown, 0), (false, false, 0)),
            ("timesyncd", reading(looped, 500, 0, 268_098_174), (true, false, 268_099)),
            ("timesyncd, slewed", reading(looped, 0, 0, 0), (true, false, 0)),
            ("phc2sys", reading(0, 500, unknown, 0), (true, false, 0)),
            ("phc2sys after chronyd", reading(0, 500, 7, 0), (true, false, 0)),
            ("chronyd", reading(0, 540, 7, 0), (true, true, 41)),
            ("chronyd without rtcsync", reading(libc::STA_UNSYNC, 40, 7, 0), (true, true, 40)),
            ("chronyd, far away", reading(0, 30_040, 7, 0), (true, false, 0)),
            ("ntpd", reading(looped, 40, 7, -90_000), (true, true, 90)),
            ("ntpd, starting", reading(libc::STA_PLL, 516, 16, 0), (true, false, 0)),
            ("an older ntpd, starting", reading(libc::STA_UNSYNC, 16, 16, 0), (false, false, 0)),
        ] {
            let Evidence { error_us, is_measured } = Watch::default().look(0, &clock);
            assert_eq!((clock.synchronised, is_measured, error_us), expected, "{daemon}");
        }
    }

    /// What is known after each reading, given as its second and its maximum error.
    fn watched(readings: &[(u64, i64)]) -> Vec<Option<u32>> {
        let mut watch = Watch::default();
        let all = readings.iter().map(|&(at, maximum)| watch.look(at, &reading(0, maximum, 7, 0)));
        all.map(|known| known.is_measured.then_some(known.error_us)).collect()
    }

    #[test]
    fn the_kernels_growth_is_told_from_the_daemons_value() {
        let near = [(0, 8_040), (1, 8_540), (1, 42), (2, 42), (2, 542), (3, 1_042), (4, 544)];
        assert_eq!(watched(&near), [None, None, Some(42), Some(42), Some(43), Some(44), Some(45)]);
        let far = [(0, 38_040), (0, 30_040), (1, 30_540), (2, 30_560)];
        assert_eq!(watched(&far), [None, Some(30_040), Some(30_041), Some(30_061)]);
        assert_eq!(
            watched(&[(0, 540), (1, 542), (2, 541), (2, 544)])[1..],
            [None, None, Some(544)]
        );
        assert_eq!(watched(&[(0, 540), (1, 1_040)])[1], None);
        assert_eq!(watched(&[(0, 8_040), (0, 560)]), [None, Some(560)]);
        assert_eq!(watched(&[(0, 40), (0, 42), (100, 50_042)])[2], Some(142), "it has stopped");
        assert_eq!(watched(&[(0, 40), (0, 42), (1, 500)])[2], None, "another daemon has it");
    }
}
