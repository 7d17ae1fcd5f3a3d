"""Runs a command in the mirror of a clone."""

import contextlib
import os
import re
import signal
import subprocess
import tempfile
import time
from pathlib import Path

from . import history, mirror
from .directory import Cache, say

DEFAULT_GB = "30"
# Longer than a suite may take to clean up.
STOP_SECONDS = 35


def is_in_mirror() -> bool:
    """True for a command of `run_in_mirror`, and for all that it starts."""
    return "RIALTO_CLONE_TARGET" in os.environ


def chosen_directory() -> Path:
    users_caches = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
    return Path(os.environ.get("RIALTO_CACHE") or users_caches / "rialto").expanduser().resolve()


def environment(clone: Path, clone_target: Path) -> dict[str, str]:
    """That of this process, with paths that also hold in the mirror, and without what would move or change the builds."""
    # With CI set, Cargo builds nothing incrementally, whatever the profile says.
    dropped = ["CARGO_INCREMENTAL", "CI", "CARGO_BUILD_BUILD_DIR"]
    # A hook of git gets these. With them, git would work on the user's repository from any directory.
    dropped += (mirror.git(clone, "rev-parse", "--local-env-vars") or "").split()
    variables = {name: value for name, value in os.environ.items() if name not in dropped}
    variables.setdefault("CARGO_PROFILE_DEV_DEBUG", "none")
    variables["RIALTO_CLONE_TARGET"] = str(clone_target)
    variables["RIALTO_SHARED"] = str(clone / variables.get("RIALTO_SHARED", "../shared"))
    for name in ("RIALTO_PROGRAMS", "RIALTO_PACKAGES"):
        if variables.get(name):
            variables[name] = os.path.abspath(variables[name])
    return variables


def execute(command: list[str], cache: Cache, variables: dict[str, str]) -> int:
    """Runs `command`, passes signals on to it, and ends what it leaves behind. Returns the exit code as a shell would."""
    try:
        process = subprocess.Popen(
            command,
            cwd=cache.mirror,
            env=variables | {"PWD": str(cache.mirror), "CARGO_TARGET_DIR": str(cache.mirror / "target")},
            stdin=subprocess.DEVNULL,
            process_group=0,
            # If this process is killed, the mirror stays locked until the command has ended.
            pass_fds=[cache.lock],
        )
    except OSError as error:
        say(f"cannot start {command[0]}: {error.strerror}")
        return 127

    def send(number: int) -> bool:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, number)
            return True
        return False

    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda number, _: send(number))
    code = process.wait()
    send(signal.SIGTERM)
    deadline = time.monotonic() + STOP_SECONDS
    while send(0) and time.monotonic() < deadline:
        time.sleep(0.05)
    send(signal.SIGKILL)
    return code if code >= 0 else 128 - code


def link_results(target: Path, clone_target: Path) -> None:
    """Shows the suites' tools and the packages in the clone. Cargo's directories get no link: Cargo would write there."""
    for made in [*target.glob("suites/*/"), *target.glob("package/")]:
        link = clone_target / made.relative_to(target)
        link.parent.mkdir(parents=True, exist_ok=True)
        is_users_own = made.name == "package" and link.exists() and not link.is_symlink()
        if link.resolve() != made and not is_users_own:
            mirror.remove(link)
            link.symlink_to(made)


def run_in_mirror(clone: Path, command: list[str]) -> int:
    """Runs `command` on the files that `clone` has now. Returns its exit code, or 2 if a setting is wrong."""
    if is_in_mirror():
        return subprocess.call(command)
    directory = chosen_directory()
    clone_target = clone / os.environ.get("CARGO_TARGET_DIR", "target")
    gigabytes = os.environ.get("RIALTO_CACHE_GB") or DEFAULT_GB
    if not re.fullmatch(r"\d+(\.\d+)?", gigabytes):
        say(f"RIALTO_CACHE_GB is {gigabytes!r}. It must be a number of gigabytes, such as {DEFAULT_GB}.")
        return 2
    if directory.is_relative_to(clone) and not directory.is_relative_to(clone / "target"):
        say(f"RIALTO_CACHE is {directory}, among the source. Name a directory outside the clone, or below its target.")
        return 2

    source = mirror.read(clone)
    run = history.describe(clone, command)
    try:
        cache = Cache(directory, source, clone)
    except OSError as error:
        say(f"{directory} cannot be used: {error}. This run uses {clone_target / 'cache'}.")
        cache = Cache(clone_target / "cache", source, clone)
    except KeyboardInterrupt:
        return 130

    began = time.monotonic()
    with tempfile.NamedTemporaryFile("r", prefix="rialto-steps-") as steps:
        for_records = {
            "RIALTO_STEPS": steps.name,
            "RIALTO_VERDICTS": str(cache.directory / "rialto-verdicts"),
            "RIALTO_COMMIT": history.name_commit(run),
        }
        code = execute(command, cache, environment(clone, clone_target) | for_records)
        run |= {"exit_code": code, "seconds": round(time.monotonic() - began, 1), "steps": history.read_steps(steps)}
    try:
        written = mirror.differing(cache.mirror, source)
        cache.leave(run, float(gigabytes) * 1e9)
        link_results(cache.mirror / "target", clone_target)
        if written:
            say(f"these files were written in {cache.mirror}, where the next run removes them: {' '.join(written)}")
    except OSError as error:
        say(f"the builds or the record of this run may not be kept: {error}")
    return code
