"""This machine's root file system under an overlay: packages can be installed in it, and the machine does not change."""

import filecmp
import subprocess
from pathlib import Path

from harness import run


class Overlay:
    """Its mounts are in the namespace of one process of the venue, so they end with the venue, however that ends."""

    def __init__(self, venue):
        self._venue = venue
        holder = venue.spawn("mounts", ["unshare", "--mount", "sh", "-c", "echo ready; exec sleep infinity"])
        holder.expect("^ready")
        enter = "nsenter", "--target", holder.pid, "--mount"
        base = venue.directory.resolve() / "overlay"
        base.mkdir()
        lower, upper, work, root = (base / name for name in ("lower", "upper", "work", "root"))

        def mount(*arguments):
            run(*enter, "mount", *arguments)

        mount("-t", "tmpfs", "-o", "size=2G", "tmpfs", base)
        run(*enter, "mkdir", lower, upper, work, root)
        mount("--bind", "/", lower)  # without the file systems that are mounted on it
        mount("-t", "overlay", "-o", f"lowerdir={lower},upperdir={upper},workdir={work}", "overlay", root)
        mount("-t", "proc", "proc", root / "proc")
        mount("-t", "sysfs", "sysfs", root / "sys")
        mount("--rbind", "/dev", root / "dev")
        for directory in ("run", "tmp", "dev/shm"):
            mount("-t", "tmpfs", "tmpfs", root / directory)
        self._prefix = *enter, "chroot", root, "env", "--unset=TMPDIR"
        self._base = Path(f"/proc/{holder.pid}/root{base}")

    def path(self, name):
        """Where the test finds the file that has this absolute name inside."""
        return self._base / f"root{name}"

    def run(self, *command):
        """Runs a command inside, which must succeed, and returns its standard output."""
        return run(*self._prefix, *command)

    def attempt(self, *command):
        """Runs a command inside, which may fail, and returns its `CompletedProcess`."""
        return subprocess.run([*map(str, self._prefix), *command], capture_output=True, text=True, timeout=600)

    def spawn(self, log, *command):
        return self._venue.spawn(log, [*self._prefix, *command])

    def written(self):
        """The names of all files and directories that were made, written or removed, but for /run, /tmp and /dev."""
        upper = self._base / "upper"
        return [f"/{path.relative_to(upper)}" for path in upper.rglob("*")]

    def is_removed(self, name):
        """Whether a file of this machine is gone. The overlay marks that with a character device."""
        marker = self._base / f"upper{name}"
        return marker.is_char_device() and not marker.is_symlink()

    def is_changed(self, name):
        """Whether a regular file is new, or has other bytes than on this machine."""
        old, new = self._base / f"lower{name}", self._base / f"upper{name}"
        return new.is_file() and not new.is_symlink() and not (old.exists() and filecmp.cmp(old, new, shallow=False))
