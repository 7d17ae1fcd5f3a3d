//! How the venue starts a process of its own program, and how that ends with it. `parent` is the id of the process that started this one.

use anyhow::Context;
use std::io;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::Arc;

/// `rialto NAME --parent ID`, with this process as the parent.
pub(super) fn command(name: &str) -> io::Result<Command> {
    // An upgrade may have replaced the file since the venue's parent was started.
    let own = Some(std::env::current_exe()?).filter(|file| file.exists());
    let mut command = Command::new(own.unwrap_or("/proc/self/exe".into()));
    command.arg0("rialto").args([name, "--parent", &std::process::id().to_string()]);
    Ok(command)
}

/// A terminal's Ctrl-C and a service manager's SIGTERM are for the venue, whose end says when to go.
pub(super) fn ignore_stop_signals() -> anyhow::Result<()> {
    for signal in [signal_hook::consts::SIGTERM, signal_hook::consts::SIGINT] {
        signal_hook::flag::register(signal, Arc::default()).context("cannot handle signals")?;
    }
    Ok(())
}

/// Ends with the parent.
pub fn die_with(parent: Option<u32>) {
    if parent.is_some() {
        // SAFETY: a plain system call on this process.
        unsafe { libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL) };
    }
}

/// The parent has gone.
pub fn orphaned(parent: Option<u32>) -> bool {
    // SAFETY: no arguments, no failure.
    parent.is_some_and(|pid| unsafe { libc::getppid() }.unsigned_abs() != pid)
}
