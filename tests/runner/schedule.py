"""Runs suites: each in its own namespaces, as many at once as their lanes allow."""

import contextlib
import math
import os
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections import Counter
from concurrent.futures import Future
from dataclasses import dataclass
from pathlib import Path

from .memory import Memory
from .suite import LOGS, REPOSITORY, SHARED, UNPRIVILEGED, Lane, Suite

# After SIGINT a suite has this long to restore what it changed, such as a frozen disk.
CLEAN_UP_SECONDS = 30


@dataclass(frozen=True)
class Options:
    built: Future[None]
    """Done when the programs are ready."""
    long: bool
    jobs: int
    """Suites of Lane.SHARED at the same time. With 1, nothing runs side by side."""
    arguments: list[str]
    namespaces: list[str]
    """The command that isolates a suite; empty if this host allows none."""
    skips_passed: bool = False
    """A suite that has passed with the same key does not run."""


@dataclass(frozen=True)
class Result:
    name: str
    fault: str | None
    build_seconds: float
    seconds: float
    """Without the build."""
    cpu_seconds: float
    """With the build."""
    earlier_pass: str | None = None
    """If the suite was skipped: when and on which commit it passed."""

    def verdict(self) -> str:
        """For people."""
        if self.fault:
            return f"FAILED: {self.fault}"
        return f"skipped, {self.earlier_pass}" if self.earlier_pass else "passed"


def namespaces() -> list[str]:
    """The command that starts another one in new namespaces; empty if this host does not allow it."""
    user = [] if os.geteuid() == 0 else ["--map-current-user", "--keep-caps"]
    command = ["unshare", *user, "--net", "--mount", "--pid", "--kill-child", "--mount-proc"]
    command.append(str(Path(__file__).with_name("isolate.sh")))
    return command if subprocess.run([*command, "true"]).returncode == 0 else []


class Job:
    """A suite that runs, in a process group and a temporary directory of its own."""

    def __init__(self, suite: Suite, options: Options) -> None:
        self.suite, self.began = suite, time.monotonic()
        # Only a suite that hangs reaches it, also on a slow and busy host.
        self.limit: float = max(1800, suite.seconds * 10) * (4 if options.long else 1)
        if suite.long and options.arguments:  # they may ask for any length
            self.limit = math.inf
        self.deadline = self.began + self.limit
        self.built = self.began
        self.interrupted: str | None = None
        self.directory = Path(tempfile.mkdtemp(prefix=f"rialto-{suite.name}-"))
        self.directory.chmod(0o1777)  # some suites start programs as other users
        self.log, self.shown = LOGS / f"{suite.name}.log", 0
        environment = os.environ | {
            "PATH": f"{suite.python_directory() / 'bin'}:{os.environ['PATH']}:/usr/sbin:/sbin",
            "PYTHONPATH": str(REPOSITORY / "tests"),
            "PYTHONDONTWRITEBYTECODE": "1",
            "PYTHONUNBUFFERED": "1",
            "TMPDIR": str(self.directory),
            "RIALTO_SUITE": suite.name,
            "RIALTO_PROGRAMS": str(suite.program_directory()),
            "RIALTO_SHARED": str(SHARED),
            "RIALTO_LONG": "1" * options.long,
        }
        bash = ["bash", "-euo", "pipefail", "-c"]
        isolation = options.namespaces if suite.isolated else []
        if suite.unprivileged and os.geteuid() == 0:
            isolation = [*isolation, *UNPRIVILEGED.split()]
        if suite.lane is Lane.IDLE:
            isolation = [*isolation, "chrt", "--idle", "0"]
        line = shlex.join([*isolation, *bash, f"{suite.command} {shlex.join(options.arguments)}"])
        if suite.build:
            (self.directory / "building").touch()
            line = f'{shlex.join(["nice", "-n", "19", *bash, suite.build])}\nrm "$TMPDIR/building"\nexec {line}'
        with open(self.log, "w") as log:
            self.process = subprocess.Popen(
                [*bash, line],
                cwd=REPOSITORY,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                process_group=0,
            )

    def signal(self, number: int) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, number)

    def interrupt(self, why: str) -> None:
        """Asks the suite to clean up and end. `poll` kills it if it does not."""
        if not self.interrupted:
            self.interrupted, self.deadline = why, time.monotonic() + CLEAN_UP_SECONDS
            self.signal(signal.SIGINT)

    def show(self) -> None:
        """Prints the output that is not printed yet."""
        with open(self.log, "rb") as log:
            log.seek(self.shown)
            self.shown += sys.stdout.buffer.write(log.read())
        sys.stdout.flush()

    def is_building(self) -> bool:
        return (self.directory / "building").exists()

    def waits_for_cargo(self) -> bool:
        """True while its last line is Cargo's, which says that another build has the lock."""
        return b"waiting for file lock" in self.log.read_bytes().rstrip().rpartition(b"\n")[2]

    def poll(self, *, some_build_runs: bool) -> Result | None:
        """The result, once the suite has ended."""
        # A suite that calls cargo waits for the lock that another one's build holds. That is no hang.
        waits = self.waits_for_cargo() if self.is_building() else some_build_runs
        if waits and not self.interrupted:
            self.deadline = time.monotonic() + self.limit
        if time.monotonic() > self.deadline:
            if self.interrupted:
                self.signal(signal.SIGKILL)
            self.interrupt("over its time limit")
        if self.is_building():
            self.built = time.monotonic()
        pid, status, usage = os.wait4(self.process.pid, os.WNOHANG)
        if not pid:
            return None
        code = self.process.returncode = os.waitstatus_to_exitcode(status)
        self.signal(signal.SIGKILL)
        if os.environ.get("KEEP"):
            print(f"kept: {self.directory}")
        else:
            shutil.rmtree(self.directory, ignore_errors=True)
        skipped = (line.strip() for line in self.log.read_text(errors="replace").splitlines() if "SKIPPED" in line)
        fault = self.interrupted or next(skipped, None) or (f"exit code {code}" if code else None)
        cpu_seconds = usage.ru_utime + usage.ru_stime
        return Result(self.suite.name, fault, self.built - self.began, time.monotonic() - self.built, cpu_seconds)


def has_programs(suite: Suite, options: Options) -> bool:
    return not suite.programs or (options.built.done() and not options.built.exception())


def may_start(suite: Suite, running: list[Job], waiting: list[Suite], options: Options) -> bool:
    if not has_programs(suite, options):
        return False
    if options.jobs == 1:
        return not running
    lanes = Counter(job.suite.lane for job in running)
    if suite.lane in (Lane.SHARED, Lane.BACKGROUND):
        return lanes[suite.lane] < (options.jobs if suite.lane is Lane.SHARED else 2 if lanes[Lane.SHARED] else 3)
    # A simulator would take the huge pages that `host` reserves, which could then not be given back.
    if running and not all(each.isolated for each in (suite, *(job.suite for job in running))):
        return False
    left = {*lanes, *(other.lane for other in waiting)}
    return not lanes[suite.lane] and left <= {Lane.ALONE, Lane.IDLE}


def run(suites: list[Suite], options: Options, memory: Memory) -> list[Result]:
    """Runs all suites, also after a failure. A signal or a failed build ends those that run, and starts no more."""
    LOGS.mkdir(parents=True, exist_ok=True)
    waiting = sorted(suites, key=lambda suite: -suite.seconds)
    to_look_up = list(waiting) if options.skips_passed else []
    running: list[Job] = []
    results: list[Result] = []
    signals: list[int] = []
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda number, _: signals.append(number))
    try:
        while True:
            is_ending = bool(signals or (options.built.done() and options.built.exception()))
            if not running and (is_ending or not waiting):
                break
            for suite in [suite for suite in to_look_up if not is_ending and has_programs(suite, options)]:
                to_look_up.remove(suite)
                if earlier := memory.earlier_pass(suite):
                    waiting.remove(suite)
                    results.append(Result(suite.name, None, 0, 0, 0, earlier))
                    print(f"=== {suite.name}: {results[-1].verdict()}", flush=True)
            for suite in list(waiting):
                if not is_ending and suite not in to_look_up and may_start(suite, running, waiting, options):
                    waiting.remove(suite)
                    memory.begin(suite, is_whole=not options.arguments)
                    running.append(Job(suite, options))
                    print(f"--- {suite.name} starts", flush=True)
            time.sleep(0.1)
            some_build_runs = any(job.is_building() for job in running)
            for job in list(running):
                if is_ending:
                    job.interrupt("interrupted")
                result = job.poll(some_build_runs=some_build_runs)
                if result:
                    running.remove(job)
                    results.append(result)
                    memory.end(job.suite, passed=not result.fault, is_whole=not options.arguments)
                if result or job.suite.live or len(suites) == 1:
                    job.show()
                if result:
                    print(f"=== {result.name}: {result.fault or 'passed'} ({result.seconds:.0f} s)\n", flush=True)
    finally:
        for job in running:  # only after an error of the runner, such as a closed output
            job.interrupt("interrupted")
    return results + [Result(suite.name, "not started", 0, 0, 0) for suite in waiting]
