//! What the process needs of its host: enough open files.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// As many open files as this user may have: each connection is one.
pub fn allow_files() {
    let maximum = getrlimit(Resource::Nofile).maximum;
    // If the host refuses, the lower limit stays.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
}
