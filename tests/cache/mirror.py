"""The mirror: a copy of a clone's source in a fixed place, where the time of a file is that of its last real change."""

import hashlib
import os
import shutil
import stat
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

NOT_SOURCE = ("target", ".git")


@dataclass(frozen=True)
class File:
    content: bytes
    is_executable: bool = False


Source = dict[str, File]
"""By the path from the root of the tree."""


def git(clone: Path, *arguments: str) -> str | None:
    """What git prints; None if it fails, or if `clone` is an unpacked archive."""
    if not (clone / ".git").exists() or not shutil.which("git"):
        return None
    done = subprocess.run(["git", *arguments], cwd=clone, capture_output=True)
    return os.fsdecode(done.stdout).rstrip("\n") if done.returncode == 0 else None


def walk(root: Path | str, skip: tuple[str, ...] = ()) -> Iterator[str]:
    """The relative paths of all that is no directory, without the entries `skip` of `root`. Follows no link."""
    for entry in list(os.scandir(root)):
        if entry.name in skip:
            continue
        if entry.is_dir(follow_symlinks=False):
            yield from (f"{entry.name}/{name}" for name in walk(entry.path))
        else:
            yield entry.name


def remove(path: Path) -> None:
    """Removes whatever is at `path`. Follows no link."""
    if path.is_dir() and not path.is_symlink():
        shutil.rmtree(path)
    elif os.path.lexists(path):
        path.unlink()


def make_directory(path: Path) -> None:
    """Afterwards `path` is a directory, and no link to one."""
    if path.is_symlink() or path.is_file():
        path.unlink()
    path.mkdir(exist_ok=True)


def read_file(path: Path) -> File:
    return File(path.read_bytes(), bool(path.stat().st_mode & stat.S_IXUSR))


def read(tree: Path) -> Source:
    """The files of `tree` that git does not ignore, committed or not. A link to a file counts as that file."""
    listed = git(tree, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
    names = listed.split("\0") if listed else walk(tree, (*NOT_SOURCE, "data"))
    return {name: read_file(tree / name) for name in names if (tree / name).is_file()}


def digest(source: Source) -> str:
    """Equal for equal sources, and for no others."""
    whole = hashlib.sha256()
    for name, file in sorted(source.items()):
        whole.update(ascii((name, file.is_executable, len(file.content))).encode() + file.content)
    return whole.hexdigest()


def differing(mirror: Path, source: Source) -> list[str]:
    """The files of `mirror` that `source` lacks, or has with other content."""

    def is_equal(name: str) -> bool:
        status = (mirror / name).lstat()
        # Cargo would compile a file from the future in every run.
        is_plain = stat.S_ISREG(status.st_mode) and status.st_mtime <= time.time()
        return name in source and is_plain and read_file(mirror / name) == source[name]

    return sorted(name for name in walk(mirror, NOT_SOURCE) if not is_equal(name))


def update(mirror: Path, source: Source, clone: Path) -> None:
    """Makes `mirror` equal to `source`, and touches no file that is equal already. git there sees `clone`'s history."""
    make_directory(mirror)
    for name in differing(mirror, source):
        (mirror / name).unlink()
        for parent in Path(name).parents[:-1]:
            if not os.listdir(mirror / parent):
                (mirror / parent).rmdir()
    for name, file in source.items():
        path = mirror / name
        if not path.is_file():
            remove(path)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(file.content)
            path.chmod(0o755 if file.is_executable else 0o644)
    remove(mirror / ".git")
    if history := git(clone, "rev-parse", "--absolute-git-dir"):
        (mirror / ".git").write_text(f"gitdir: {history}\n")
