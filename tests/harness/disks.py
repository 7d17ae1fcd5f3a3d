"""File systems that a test can fill, freeze or make read-only. All need root, and are undone when `with` is left."""

import os
import signal
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from .process import Word, run, until


class Disk:
    """The file system of a node's data directory, which a test can fill."""

    def __init__(self, data: Path) -> None:
        self._data = data

    def fill(self) -> None:
        """Shrinks it to what is used now."""

        def shrinks() -> bool:
            state = os.statvfs(self._data)
            size = f"remount,size={(state.f_blocks - state.f_bfree) * state.f_frsize}"
            # This fails if the node has written more meanwhile.
            return subprocess.run(["mount", "-o", size, self._data], capture_output=True).returncode == 0

        until(f"{self._data} is full", shrinks)

    def free(self) -> None:
        """Enlarges it to 1 GiB."""
        run("mount", "-o", "remount,size=1g", self._data)


@contextmanager
def _mounted(directory: Path, *arguments: Word, stays_in_use: bool = True) -> Iterator[None]:
    directory.mkdir(exist_ok=True)
    try:
        run("mount", *arguments, directory)
        yield
    except BaseException:
        # Unchecked, because the failure may be that of `mount`.
        subprocess.run(["umount", "--lazy", directory])
        raise
    run("umount", *["--lazy"] * stays_in_use, directory)


@contextmanager
def tmpfs(directory: Path, size_mib: int = 1024, *, stays_in_use: bool = True) -> Iterator[Disk]:
    """Mounts an empty file system whose size a test can change. Unless it `stays_in_use`, an open file fails the end."""
    with _mounted(directory, "-t", "tmpfs", "-o", f"size={size_mib}m", "tmpfs", stays_in_use=stays_in_use):
        yield Disk(directory)


@contextmanager
def ext4(directory: Path, size_mib: int) -> Iterator[None]:
    """Mounts an empty file system that can be `frozen`. A file that is still open at the end is a failure."""
    image = directory.with_suffix(".img")
    run("truncate", "--size", f"{size_mib}M", image)
    run("mkfs.ext4", "-q", image)
    with _mounted(directory, "-o", "loop", image, stays_in_use=False):
        yield


@contextmanager
def read_only(directory: Path) -> Iterator[None]:
    """The directory keeps its files, but not even root can open one for writing."""
    with _mounted(directory, "-o", "bind,ro", directory):
        yield


@contextmanager
def frozen(directory: Path) -> Iterator[None]:
    """Every write to the file system of `ext4` blocks. Not even SIGKILL ends a process that waits in one."""
    assert directory.is_mount(), f"{directory} is part of a file system that others use"
    with ExitStack() as undo:
        # A file system stays frozen after the suite's end, so SIGTERM must unwind the test as SIGINT does.
        undo.callback(signal.signal, signal.SIGTERM, signal.signal(signal.SIGTERM, signal.default_int_handler))
        try:
            run("fsfreeze", "--freeze", directory)
            yield
            run("fsfreeze", "--unfreeze", directory)
        except BaseException:
            # Unchecked, because a signal may have interrupted either command.
            subprocess.run(["fsfreeze", "--unfreeze", directory])
            raise
