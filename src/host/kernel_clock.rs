//! What the kernel knows of the wall clock's error, for `doctor` and for the daily report. Source: adjtimex(2).
//!
//! The kernel measures nothing. It repeats what the daemon that sets the clock has told it.

use std::io;

/// A clock may be this far from UTC, us: a venue's clock in RTS 25 of MiFID II.
pub const ERROR_US_MAX: u32 = 100;
/// The kernel adds this to the maximum error each second, us.
pub const GROWTH_US: u32 = 500;
/// The kernel's errors end here, us. It is also their value if no daemon has set them.
pub const UNKNOWN_US: u32 = 16_000_000;

/// One reading.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct KernelClock {
    /// Something disciplines the clock.
    pub synchronised: bool,
    /// `esterror`, us, up to [`UNKNOWN_US`].
    pub estimated_us: u32,
    /// `maxerror`, us, up to [`UNKNOWN_US`].
    pub maximum_us: u32,
    /// What is still to be slewed, ns.
    pub offset_ns: i64,
}

impl KernelClock {
    /// Needs no privilege, but a filter of system calls may refuse it. The running venue's sandbox does.
    pub fn read() -> io::Result<KernelClock> {
        // SAFETY: zeroes are a valid value of this plain C structure; modes 0 changes nothing.
        let mut time: libc::timex = unsafe { std::mem::zeroed() };
        // SAFETY: the kernel fills the structure that we own.
        let state = unsafe { libc::adjtimex(&raw mut time) };
        if state < 0 {
            return Err(io::Error::last_os_error());
        }
        let micros = |us| u32::try_from(us).map_or(UNKNOWN_US, |us| us.min(UNKNOWN_US));
        let nano = time.status & libc::STA_NANO != 0;
        Ok(KernelClock {
            synchronised: state != libc::TIME_ERROR && time.status & libc::STA_UNSYNC == 0,
            estimated_us: micros(time.esterror),
            maximum_us: micros(time.maxerror),
            offset_ns: time.offset * if nano { 1 } else { 1_000 },
        })
    }

    /// The error as the daemon has last told it, us. chronyd gives an estimate. phc2sys gives none, and resets the maximum
    /// each second.
    pub fn error_us(&self) -> u32 {
        self.estimated_us.min(self.maximum_us.saturating_sub(GROWTH_US))
    }
}
