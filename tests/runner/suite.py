"""What the runner knows of a suite, and where it keeps its files."""

import os
from dataclasses import dataclass
from enum import Enum
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]
"""While suites run, this is the cache's mirror of the clone."""
TARGET = REPOSITORY / os.environ.get("CARGO_TARGET_DIR", "target")
CLONE_TARGET = Path(os.environ.get("RIALTO_CLONE_TARGET", TARGET))
LOGS = CLONE_TARGET / "suites/logs"
READY_PROGRAMS = os.environ.get("RIALTO_PROGRAMS")
PROGRAMS = Path(READY_PROGRAMS or CLONE_TARGET / "suites/programs").resolve()
RELEASE_PROGRAMS = Path(READY_PROGRAMS or CLONE_TARGET / "release").resolve()
SHARED = REPOSITORY / os.environ.get("RIALTO_SHARED", "../shared")
UNPRIVILEGED = "setpriv --inh-caps=-all --bounding-set=-all"


class Lane(Enum):
    """What may run at the same time as a suite."""

    SHARED = "It mostly waits. Several of these run side by side."
    BACKGROUND = "It compiles or computes. Two of these run beside the shared ones, three without them."
    ALONE = "It needs quiet CPUs, or changes the host. Only a suite of the lane IDLE runs beside it, if it is isolated."
    IDLE = "It only computes, and can wait. One of these at a time takes the processor time that ALONE leaves."


@dataclass(frozen=True)
class Suite:
    """One row of the table. Commands are lines of bash, run in the repository's root. Lists are words in a string."""

    name: str
    shows: str
    command: str
    lane: Lane = Lane.SHARED
    seconds: int = 30
    """About how long it takes on two quiet cores. The longest start first, and the time limit follows from it."""
    programs: str = "rialto"
    """Programs that it starts; `examples/NAME` for an example. Without any it starts while they are built."""
    release: bool = False
    """It counts, times or packages its programs, so they always have the release profile."""
    build: str = ""
    """What else is compiled for it. This runs first, with the machine's network and the lowest priority."""
    debian: str = ""
    pypi: str = ""
    """Names from tests/requirements.txt, beside pytest and what the harness needs."""
    root: bool = False
    unprivileged: bool = False
    """It runs without capabilities, also as root."""
    recording: bool = False
    """It needs the recorded hour in ../shared/data."""
    long: bool = False
    """It runs only when it is named, or with --long."""
    random: bool = False
    """It draws new input in each run, so its pass is never remembered."""
    isolated: bool = True
    """It gets its own network, /dev/shm and process ids."""
    live: bool = False
    """Its output is shown while it runs. Only for Lane.ALONE."""

    def program_directory(self) -> Path:
        return RELEASE_PROGRAMS if self.release else PROGRAMS

    def python_directory(self) -> Path:
        """Its virtual environment. Only suites that name the same packages share one, so none can use another's."""
        return TARGET / "suites" / "-".join(["python", *sorted(self.pypi.split())])

    def needs(self) -> str:
        """What it needs beside Rust and Python, for people."""
        parts = [
            "root" * self.root,
            "a release build" * self.release,
            "the recording in ../shared/data" * self.recording,
            self.debian and f"Debian: {self.debian}",
            self.pypi and f"PyPI: {self.pypi}",
        ]
        return "; ".join(filter(None, parts)) or "nothing"
