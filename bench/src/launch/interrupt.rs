//! The early end of a benchmark: it leaves no process and no file behind.

use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock};

use signal_hook::consts::{SIGINT, SIGTERM};

/// Raised by SIGINT and SIGTERM, from its first use on.
static INTERRUPTED: LazyLock<Arc<AtomicBool>> = LazyLock::new(|| {
    let flag = Arc::new(AtomicBool::new(false));
    for signal in [SIGINT, SIGTERM] {
        signal_hook::flag::register(signal, flag.clone()).expect("both signals can be handled");
    }
    flag
});

/// From now on the two signals do not end the process. Whoever waits must call [`check_interrupt`].
pub fn watch_interrupt() {
    LazyLock::force(&INTERRUPTED);
}

/// Err once the run was told to stop.
pub fn check_interrupt() -> Result<(), String> {
    match INTERRUPTED.load(Ordering::Relaxed) {
        true => Err("interrupted".into()),
        false => Ok(()),
    }
}

/// The child gets SIGTERM when the thread that starts it ends, for whatever reason.
pub fn die_with_parent(command: &mut Command) {
    // SAFETY: between fork and exec it makes one system call and touches no memory of others.
    unsafe {
        command.pre_exec(|| {
            libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGTERM);
            Ok(())
        })
    };
}
