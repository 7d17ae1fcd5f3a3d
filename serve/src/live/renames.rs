//! Waits until a file of a directory is replaced, with inotify(7).

use rustix::event::{PollFd, PollFlags, poll};
use rustix::fs::inotify::{self, CreateFlags, WatchFlags};
use rustix::io::Errno;
use std::os::fd::OwnedFd;
use std::path::Path;
use std::time::Duration;

/// If the host's limits refuse the watch, it says so once, and each wait takes its full time.
pub struct Renames {
    watch: rustix::io::Result<OwnedFd>,
    has_warned: bool,
}

impl Renames {
    /// Watches nothing yet.
    pub fn new() -> Renames {
        let watch = inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK);
        Renames { watch, has_warned: false }
    }

    /// Returns when a file has been renamed in `dir` since the last call, or after `limit`. The watch of an earlier directory ends
    /// when that is removed.
    pub fn wait(&mut self, dir: Option<&Path>, limit: Duration) {
        let Some(dir) = dir else { return std::thread::sleep(limit) };
        let watch = self.watch.as_ref().map_err(|error| *error);
        match watch.and_then(|watch| await_rename(watch, dir, limit)) {
            // A signal has come, or nothing was renamed.
            Ok(()) | Err(Errno::INTR | Errno::AGAIN) => {}
            Err(error) => {
                if error != Errno::NOENT && !std::mem::replace(&mut self.has_warned, true) {
                    tracing::warn!(
                        "{} cannot be watched: {error}. A new leader is noticed up to {limit:?} later. Check the sysctl \
                         fs.inotify.max_user_instances",
                        dir.display()
                    );
                }
                std::thread::sleep(limit);
            }
        }
    }
}

fn await_rename(watch: &OwnedFd, dir: &Path, limit: Duration) -> rustix::io::Result<()> {
    inotify::add_watch(watch, dir, WatchFlags::MOVED_TO)?;
    poll(&mut [PollFd::new(watch, PollFlags::IN)], limit.try_into().ok().as_ref())?;
    rustix::io::read(watch, &mut [0; 4_096]).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rename_ends_a_wait_that_has_no_other_end() {
        let (dir, mut renames) = (tempfile::tempdir().unwrap(), Renames::new());
        renames.wait(Some(dir.path()), Duration::ZERO);
        std::fs::write(dir.path().join("new"), "").unwrap();
        std::fs::rename(dir.path().join("new"), dir.path().join("status")).unwrap();
        renames.wait(Some(dir.path()), Duration::from_secs(1 << 30));
        let unread = rustix::io::ioctl_fionread(renames.watch.as_ref().unwrap());
        assert_eq!(unread, Ok(0), "the next wait would end at once");
    }
}
