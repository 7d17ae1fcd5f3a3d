"""The record of runs: a line of JSON for each, with its commit, its suites and their times."""

import json
import os
import time
from collections.abc import Iterable
from pathlib import Path

from .mirror import git, remove

RUNS_MAX = 1000


def note_step(name: str, fault: str | None, **seconds: float) -> None:
    """Adds a suite or a build to the record of the run that this process is part of. .ci/run writes such lines too."""
    step = {"name": name, "fault": fault} | {key: round(value, 1) for key, value in seconds.items()}
    with open(os.environ["RIALTO_STEPS"], "a") as steps:
        steps.write(json.dumps(step) + "\n")


def read_steps(lines: Iterable[str]) -> list[object]:
    """A line that a full disk has cut stays text."""
    steps = []
    for line in lines:
        try:
            steps.append(json.loads(line))
        except ValueError:
            steps.append(line)
    return steps


def describe(clone: Path, command: list[str]) -> dict[str, object]:
    """What is known of a run at its start."""
    return {
        "began": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()),
        "commit": git(clone, "rev-parse", "HEAD"),
        "uncommitted_changes": bool(git(clone, "--no-optional-locks", "status", "--porcelain")),
        "clone": str(clone),
        "command": command,
    }


def name_commit(run: dict[str, object]) -> str:
    """The source of a run of `describe`, for people."""
    if not run["commit"]:
        return "a tree without git"
    return f"commit {str(run['commit'])[:8]}{' with uncommitted changes' if run['uncommitted_changes'] else ''}"


def append(file: Path, run: dict[str, object]) -> None:
    """Keeps the newest `RUNS_MAX` runs."""
    lines = file.read_bytes().splitlines() if file.is_file() else []
    lines.append(json.dumps(run).encode())
    remove(file)
    file.write_bytes(b"\n".join(lines[-RUNS_MAX:]) + b"\n")
