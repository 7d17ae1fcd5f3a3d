//! How a process that the venue has started ends with it. `parent` is the id of the process that started this one.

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
