//! The parent process of a venue that goes from day to day without a service manager.
//!
//! A process in the sandbox cannot open another day. So this one keeps its privileges, starts one child for each day,
//! and passes signals on. It opens no port and no log. The two end together: the kernel kills the child when the parent
//! dies, and the parent ends in the way that the child did.
//!
//! The child is a fork, not a new program: it is the same release after an upgrade, and it has the last good
//! configuration when the file has a fault.

use super::NEXT_PROCESS;
use super::link::KeptLink;
use crate::supervisor::child::{die_with, orphaned};
use anyhow::Context;
use libc::{SIGCHLD, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, c_int};
use rustix::process::{self, Pid, Signal, WaitOptions, WaitStatus};
use std::os::unix::net::UnixDatagram;
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};

/// What the caller of [`fork_day`] does next.
pub(super) enum Forked {
    /// This is the child: serve one day, and end with [`NEXT_PROCESS`] if another child has to follow.
    Child,
    /// This is the parent, and the child has ended its day.
    DayEnded,
    /// This is the parent: end with this code.
    Ended(ExitCode),
}

/// Starts the child for one day. Returns at once in the child, and in the parent when the child has ended. The process
/// must have only one thread. Err: the host refuses a process or a socket.
pub(super) fn fork_day(link: &mut KeptLink, stop: &AtomicBool) -> anyhow::Result<Forked> {
    let (from_child, to_parent) = UnixDatagram::pair().context("cannot make a socket pair")?;
    let parent = std::process::id();
    // Blocked before the fork: a signal then waits for `sigwait`, or is in `stop` of both processes already.
    let signals = Signals::block();
    // SAFETY: the process has one thread, so the child has a consistent copy of everything.
    let child = match unsafe { libc::fork() } {
        -1 => {
            Err(std::io::Error::last_os_error()).context("cannot start the process of the day")?
        }
        pid => Pid::from_raw(pid),
    };
    let Some(child) = child else {
        die_with(Some(parent));
        if orphaned(Some(parent)) {
            stop.store(true, Ordering::Release);
        }
        link.report_to(to_parent);
        return Ok(Forked::Child);
    };
    let status = wait(child, &signals, stop).context("cannot wait for the process of the day")?;
    drop(signals);
    link.take_from(&from_child);
    Ok(match status.exit_status().map(|code| code as u8) {
        Some(NEXT_PROCESS) if stop.load(Ordering::Acquire) => Forked::Ended(ExitCode::SUCCESS),
        Some(NEXT_PROCESS) => Forked::DayEnded,
        Some(code) => Forked::Ended(ExitCode::from(code)),
        None => Forked::Ended(die_of(status.terminating_signal().unwrap_or(libc::SIGKILL))),
    })
}

/// Passes signals on to the child until it has ended.
fn wait(child: Pid, signals: &Signals, stop: &AtomicBool) -> std::io::Result<WaitStatus> {
    loop {
        if let Some((_, status)) = process::waitpid(Some(child), WaitOptions::NOHANG)? {
            return Ok(status);
        }
        let number = signals.next();
        stop.fetch_or(matches!(number, SIGTERM | SIGINT), Ordering::AcqRel);
        if let Some(signal) = Signal::from_named_raw(number).filter(|_| number != SIGCHLD) {
            process::kill_process(child, signal)?;
        }
    }
}

/// Ends this process by the signal that ended the child. Returns the shell's code for it if the signal does not.
fn die_of(signal: c_int) -> ExitCode {
    // A core dump of the parent would replace that of the child.
    let _ = process::set_dumpable_behavior(process::DumpableBehavior::NotDumpable);
    let _ = signal_hook::low_level::emulate_default_handler(signal);
    ExitCode::from(128 + signal as u8)
}

/// The signals that the parent handles. They are blocked while this value lives.
struct Signals {
    handled: libc::sigset_t,
    before: libc::sigset_t,
}

impl Signals {
    fn block() -> Signals {
        // SAFETY: zeroes are a valid set, and the calls write only the two sets that we own. The two dispositions run
        // no code of ours.
        unsafe {
            let mut signals: Signals = std::mem::zeroed();
            libc::sigemptyset(&mut signals.handled);
            for signal in [SIGTERM, SIGINT, SIGQUIT, SIGUSR1, SIGUSR2, SIGCHLD] {
                libc::sigaddset(&mut signals.handled, signal);
            }
            libc::sigprocmask(libc::SIG_BLOCK, &signals.handled, &mut signals.before);
            // A closed terminal does not end a venue.
            libc::signal(libc::SIGHUP, libc::SIG_IGN);
            // If the program that started us ignores it, the kernel would discard the child's exit code.
            libc::signal(SIGCHLD, libc::SIG_DFL);
            signals
        }
    }

    /// Waits for one of them.
    fn next(&self) -> c_int {
        let mut signal = SIGCHLD;
        // SAFETY: a valid set, and an integer that we own.
        unsafe { libc::sigwait(&self.handled, &mut signal) };
        signal
    }
}

impl Drop for Signals {
    fn drop(&mut self) {
        // SAFETY: a set that the kernel has filled.
        unsafe { libc::sigprocmask(libc::SIG_SETMASK, &self.before, std::ptr::null_mut()) };
    }
}
