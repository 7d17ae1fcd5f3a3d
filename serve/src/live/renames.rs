//! Waits until a file of a directory is replaced, with inotify(7).

use rustix::event::{PollFd, PollFlags, poll};
use rustix::fs::inotify::{self, CreateFlags, WatchFlags};
use std::os::fd::OwnedFd;
use std::path::Path;
use std::time::Duration;

/// If the host's limits refuse the watch, each wait takes its full time.
pub struct Renames(Option<OwnedFd>);

impl Renames {
    /// Watches nothing yet.
    pub fn new() -> Renames {
        Renames(inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK).ok())
    }

    /// Returns when a file has been renamed in `dir` since the last call, or after `limit`. The watch of an earlier directory ends
    /// when that is removed.
    pub fn wait(&self, dir: Option<&Path>, limit: Duration) {
        let Some((watch, dir)) = self.0.as_ref().zip(dir) else { return std::thread::sleep(limit) };
        let _ = inotify::add_watch(watch, dir, WatchFlags::MOVED_TO);
        let _ = poll(&mut [PollFd::new(watch, PollFlags::IN)], limit.try_into().ok().as_ref());
        let _ = rustix::io::read(watch, &mut [0; 4_096]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rename_ends_a_wait_that_has_no_other_end() {
        let (dir, renames) = (tempfile::tempdir().unwrap(), Renames::new());
        renames.wait(Some(dir.path()), Duration::ZERO);
        std::fs::write(dir.path().join("new"), "").unwrap();
        std::fs::rename(dir.path().join("new"), dir.path().join("status")).unwrap();
        renames.wait(Some(dir.path()), Duration::from_secs(1 << 30));
        let unread = rustix::io::ioctl_fionread(renames.0.as_ref().unwrap());
        assert_eq!(unread, Ok(0), "the next wait would end at once");
    }
}
