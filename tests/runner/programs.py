"""Builds the programs that suites start, and puts them into the clone. Each function raises `Lacking` if it cannot."""

import hashlib
import os
import shutil
import time
from contextlib import suppress
from pathlib import Path

from cache import history, mirror

from .prepare import Lacking, call, words
from .suite import PROGRAMS, READY_PROGRAMS, RELEASE_PROGRAMS, REPOSITORY, TARGET, Suite

# Variables that begin like this can change what the compilers make.
COMPILERS_READ = ("CARGO_", "RUSTC", "RUSTFLAGS", "CC", "CFLAGS", "LIBSQLITE3_", "SQLITE", "ZSTD_")


def content_key() -> str:
    """Names the source and the compilers' settings. Another toolchain empties the cache, so it is no part of the key."""
    names = [name for name in os.environ if name.startswith(COMPILERS_READ) and not name.startswith("CARGO_TERM_")]
    settings = [(name, os.environ[name]) for name in sorted(names)]
    return hashlib.sha256(ascii([mirror.digest(mirror.read(REPOSITORY)), settings]).encode()).hexdigest()[:32]


def find_or_build(names: list[str], profile: str) -> Path:
    """A directory with these programs, built from this source with `profile` or with the release profile.

    Cargo keeps only its last build. These directories also serve a return to an earlier commit.
    """
    key = content_key()
    kept = TARGET / f"programs/{profile}-{key}"
    for directory in (TARGET / f"programs/release-{key}", kept):
        if all((directory / name).exists() for name in names):
            return directory
    # Cargo chooses features by the packages, and by whether an example is built. Both are the same for all suites.
    packages = [f"--package=rialto{suffix}" for suffix in ("", "-serve", "-bench", "-sim")] + ["--example=first_order"]
    targets = [f"--example={Path(name).name}" if "/" in name else f"--bin={name}" for name in names]
    began = time.monotonic()
    call("cargo", "build", f"--profile={profile}", "--locked", "--config=tests/cargo.toml", *packages, *targets)
    history.note_step(f"programs ({profile})", None, seconds=time.monotonic() - began)
    (kept / "examples").mkdir(parents=True, exist_ok=True)
    for name in names:
        with suppress(FileExistsError):
            os.link(TARGET / profile / name, kept / name)  # a later build replaces its file, and does not write into it
    return kept


def copy(names: list[str], source: Path, directory: Path) -> None:
    (directory / "examples").mkdir(parents=True, exist_ok=True)
    for name in names:
        # Another run may be executing it.
        os.replace(shutil.copy(source / name, directory / f"{name}.{os.getpid()}"), directory / name)


def provide(suites: list[Suite], *, all_release: bool) -> None:
    """Fills `Suite.program_directory` of each suite. With `all_release`, no program is built incrementally."""
    if READY_PROGRAMS:
        if missing := [name for name in words(suite.programs for suite in suites) if not (PROGRAMS / name).exists()]:
            raise Lacking(f"RIALTO_PROGRAMS={PROGRAMS} lacks {', '.join(missing)}")
        return
    # These come first: they may serve the other suites too.
    names = words(suite.programs for suite in suites if suite.release or all_release)
    copy(names, find_or_build(names, "release"), RELEASE_PROGRAMS)
    names = words(suite.programs for suite in suites if not suite.release)
    copy(names, find_or_build(names, "incremental"), PROGRAMS)
    # Scripts look for the programs in target/release. A release build replaces these links.
    for name in names:
        with suppress(FileExistsError):
            link = RELEASE_PROGRAMS / name
            link.symlink_to(os.path.relpath(PROGRAMS / name, link.parent))
