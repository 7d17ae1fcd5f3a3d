"""The cache's directory. One run at a time uses it: that run checks it first, and takes the inventory at its end."""

import fcntl
import os
import sys
from pathlib import Path

from . import history, mirror
from .inventory import Inventory


def say(text: str) -> None:
    print(f"cache: {text}", file=sys.stderr, flush=True)


class Cache:
    """Each method may raise OSError. Files in the directory that are not the cache's own are left alone."""

    def __init__(self, directory: Path, source: mirror.Source, clone: Path) -> None:
        """Waits for other runs. Afterwards the mirror has `source` and only good builds, and is locked until `leave`."""
        directory.mkdir(parents=True, exist_ok=True)
        self.directory = directory.resolve()
        self.mirror = self.directory / "rialto-mirror"
        if self.mirror.exists() and self.mirror.stat().st_uid != os.geteuid():
            raise PermissionError("it belongs to another user")
        self.lock = os.open(self.directory, os.O_RDONLY)
        try:
            fcntl.flock(self.lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            say(f"waiting for another run in {self.directory}. With another RIALTO_CACHE, this one would start now.")
            fcntl.flock(self.lock, fcntl.LOCK_EX)

        mirror.update(self.mirror, source, clone)
        self.inventory = Inventory(self.directory / "inventory.json", self.mirror)
        if suspect := self.inventory.check():
            say(
                f"{len(suspect)} built files are damaged, of a killed run or of another toolchain, "
                f"such as {suspect[0]}. They are built again when needed."
            )

    def leave(self, run: dict[str, object], bytes_max: float) -> None:
        """Keeps at most `bytes_max` of builds for the next run, and records this one."""
        self.inventory.save(bytes_max)
        history.append(self.directory / "runs.jsonl", run)
        fcntl.flock(self.lock, fcntl.LOCK_UN)  # also for a daemon that has inherited it
