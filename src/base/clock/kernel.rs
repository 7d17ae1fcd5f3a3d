//! The kernel's word on the wall clock: whether a daemon keeps it right, and with which error. Source: adjtimex(2).
//!
//! Unsafe for that call. Must not know what the errors prove: `rialto_host::kernel_clock` judges them.

use std::io;

/// The kernel's errors end here, us. It is also their value if no daemon has set them.
pub const UNKNOWN_US: u32 = 16_000_000;
/// What some releases of ntpd give as both errors when they start: 16 s, in the wrong unit.
pub const NTPD_START_US: u32 = 16;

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
    /// Needs no privilege, but a filter of system calls may refuse it.
    pub fn read() -> io::Result<KernelClock> {
        // SAFETY: zeroes are a valid value of this plain C structure; modes 0 changes nothing.
        let mut time: libc::timex = unsafe { std::mem::zeroed() };
        // SAFETY: the kernel fills the structure that we own.
        let state = unsafe { libc::adjtimex(&raw mut time) };
        if state < 0 {
            return Err(io::Error::last_os_error());
        }
        Ok(KernelClock::of(state, &time))
    }

    /// What the call means that has returned `state` and filled `time`.
    pub fn of(state: libc::c_int, time: &libc::timex) -> KernelClock {
        let micros = |us| u32::try_from(us).map_or(UNKNOWN_US, |us| us.min(UNKNOWN_US));
        let has = |flag| time.status & flag != 0;
        let (estimated_us, maximum_us) = (micros(time.esterror), micros(time.maxerror));
        let is_flagged = state != libc::TIME_ERROR && !has(libc::STA_UNSYNC);
        // Without `rtcsync`, chronyd never clears STA_UNSYNC. It still gives both errors, and uses no loop of the kernel.
        let is_told = has(libc::STA_UNSYNC)
            && !has(libc::STA_PLL)
            && estimated_us.max(maximum_us) < UNKNOWN_US
            && estimated_us != NTPD_START_US;
        KernelClock {
            synchronised: is_flagged || is_told,
            estimated_us,
            maximum_us,
            offset_ns: time.offset * if has(libc::STA_NANO) { 1 } else { 1_000 },
        }
    }
}
