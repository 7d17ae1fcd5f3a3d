//! What the process needs of its host: enough open files, and its limits.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Bytes of memory (`ulimit -d`) and open files that the process may have; `u64::MAX` = no limit.
pub fn limits() -> (u64, u64) {
    let limit = |resource| getrlimit(resource).current.unwrap_or(u64::MAX);
    (limit(Resource::Data), limit(Resource::Nofile))
}

/// As many open files as this user may have: each connection is one.
pub fn allow_files() {
    let maximum = getrlimit(Resource::Nofile).maximum;
    // If the host refuses, the lower limit stays.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
}
