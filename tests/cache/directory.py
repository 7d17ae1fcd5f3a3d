"""The cache's directory, and how runs share it.

Runs with the same source use the mirror side by side. The first one checks it, and the last one takes the inventory.
A run with another source waits for them.
"""

import fcntl
import os
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import BinaryIO

from . import history, mirror
from .inventory import Inventory


def say(text: str) -> None:
    print(f"cache: {text}", file=sys.stderr, flush=True)


class Cache:
    """Each method may raise OSError. Files in the directory that are not the cache's own are left alone."""

    def __init__(self, directory: Path) -> None:
        directory.mkdir(parents=True, exist_ok=True)
        self.directory = directory.resolve()
        self.mirror = self.directory / "rialto-mirror"
        if self.mirror.exists() and self.mirror.stat().st_uid != os.geteuid():
            raise PermissionError("it belongs to another user")
        self.users = self.open_lock("users.lock")
        """Each run has a shared lock on it from `enter` to `leave`."""

    def open_lock(self, name: str) -> BinaryIO:
        return open(os.open(self.directory / name, os.O_RDWR | os.O_CREAT, 0o644), "r+b", buffering=0)

    @contextmanager
    def mutex(self) -> Iterator[BinaryIO]:
        """One run at a time enters or leaves. The lock's file has the digest of the mirror's source."""
        with self.open_lock("mutex.lock") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            yield file

    def is_unused(self) -> bool:
        """Call it under the mutex. It gives up this run's own lock."""
        try:
            fcntl.flock(self.users, fcntl.LOCK_EX | fcntl.LOCK_NB)
            return True
        except BlockingIOError:
            return False
        finally:
            fcntl.flock(self.users, fcntl.LOCK_UN)

    def inventory(self) -> Inventory:
        return Inventory(self.directory / "inventory.json", self.mirror)

    def try_enter(self, source: mirror.Source, clone: Path, digest: bytes) -> bool:
        with self.mutex() as current:
            if self.is_unused():
                mirror.update(self.mirror, source, clone)
                if suspect := self.inventory().check():
                    say(
                        f"{len(suspect)} built files are damaged, of a killed run or of another toolchain, "
                        f"such as {suspect[0]}. They are built again when needed."
                    )
                current.truncate()
                current.write(digest)
            elif current.read() != digest:
                return False
            fcntl.flock(self.users, fcntl.LOCK_SH)
            return True

    def enter(self, source: mirror.Source, clone: Path) -> None:
        """Returns when the mirror has `source` and only good builds. That holds until `leave`."""
        digest = mirror.digest(source).encode()
        if not self.try_enter(source, clone, digest):
            say(f"waiting for a run with other source in {self.directory}. Another RIALTO_CACHE would not wait.")
            while not self.try_enter(source, clone, digest):
                time.sleep(0.5)

    def leave(self, run: dict[str, object], bytes_max: float) -> None:
        """Keeps at most `bytes_max` of builds for the next run, and records this one."""
        with self.mutex():
            if self.is_unused():
                self.inventory().save(bytes_max)
            history.append(self.directory / "runs.jsonl", run)
