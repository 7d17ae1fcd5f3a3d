//! Waits for a change of a word that processes share, with futex(2). The waiter may have mapped it read-only.
//!
//! The kernel compares the lower 32 bits of the word. Must not know what the word means.

use std::io;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

const _: () = assert!(cfg!(target_endian = "little"), "the lower half comes first");

/// Sleeps while `word` is `seen`, for `limit` at most. It may return early. False if the host refuses.
pub(super) fn wait(word: &AtomicU64, seen: u64, limit: Duration) -> bool {
    let limit = libc::timespec {
        tv_sec: limit.as_secs().try_into().unwrap_or(libc::time_t::MAX),
        tv_nsec: limit.subsec_nanos().into(),
    };
    // SAFETY: the kernel only reads the word and the limit, which live through the call.
    let code = unsafe {
        libc::syscall(libc::SYS_futex, word.as_ptr(), libc::FUTEX_WAIT, seen as u32, &limit)
    };
    let error = io::Error::last_os_error().raw_os_error();
    code == 0 || matches!(error, Some(libc::EAGAIN | libc::EINTR | libc::ETIMEDOUT))
}

/// Ends all waits for `word`. If the host refuses, they end at their limits.
pub(super) fn wake_all(word: &AtomicU64) {
    // SAFETY: the kernel uses only the address.
    unsafe { libc::syscall(libc::SYS_futex, word.as_ptr(), libc::FUTEX_WAKE, i32::MAX) };
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::Ordering;

    #[test]
    fn nobody_sleeps_through_a_change() {
        let (word, answer) = (AtomicU64::new(0), AtomicU64::new(0));
        let await_count = |word: &AtomicU64, count| {
            while let seen = word.load(Ordering::Acquire)
                && seen < count
            {
                assert!(wait(word, seen, Duration::MAX));
            }
        };
        let say = |word: &AtomicU64, count| {
            word.store(count, Ordering::Release);
            wake_all(word);
        };
        std::thread::scope(|scope| {
            scope.spawn(|| {
                for count in 1..=1_000 {
                    await_count(&word, count);
                    say(&answer, count);
                }
            });
            for count in 1..=1_000 {
                say(&word, count);
                await_count(&answer, count);
            }
        });
        assert!(wait(&word, 1_000, Duration::ZERO), "the limit is no error");
    }
}
