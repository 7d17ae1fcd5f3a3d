"""Programs as processes, and waiting for what they do. Every failure is an AssertionError that names the cause."""

import os
import re
import signal
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TypeVar

REPOSITORY = Path(__file__).resolve().parents[2]
LONG = bool(os.environ.get("RIALTO_LONG"))
"""Whether `tests/run --long` asks for the full length."""
TIMEOUT_SECONDS = 120
"""For what takes a moment on a quiet host. It ends a test that hangs, and judges no speed."""

Word = str | int | float | Path
Environment = Mapping[str, str]
T = TypeVar("T")


def setting(name: str, default: int) -> int:
    """A number that the environment variable `name` can replace, as in `SEED=7 tests/run frames`."""
    return int(os.environ.get(name) or default)


def program(name: str) -> Path:
    """A release program that tests/run has built, such as `rialto-serve` or `examples/witness`."""
    assert "RIALTO_PROGRAMS" in os.environ, "start suites with tests/run, or set RIALTO_PROGRAMS"
    return Path(os.environ["RIALTO_PROGRAMS"], name)


def run(*command: Word, cwd: Path | None = None, env: Environment | None = None, seconds: float | None = 600) -> str:
    """Runs a command, which must succeed, and returns its standard output. `env` adds to the environment.

    With `seconds=None` only the suite's time limit ends it.
    """
    words = list(map(str, command))
    environment = {**os.environ, **(env or {})}
    done = subprocess.run(words, cwd=cwd, env=environment, capture_output=True, text=True, timeout=seconds)
    assert done.returncode == 0, f"{' '.join(words)}: exit code {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout


def rialto(*arguments: Word) -> str:
    """Runs a command of `rialto`, which must succeed, and returns its standard output."""
    return run(program("rialto"), *arguments)


def refusal(*arguments: Word, codes: Sequence[int] = (1,)) -> str:
    """Runs a command of `rialto`, which must end with one of these exit codes, and returns its standard error."""
    words = list(map(str, [program("rialto"), *arguments]))
    done = subprocess.run(words, capture_output=True, text=True, timeout=TIMEOUT_SECONDS)
    assert done.returncode in codes, f"{' '.join(words)}: exit code {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stderr


def until(what: str, condition: Callable[[], T | None], seconds: float = TIMEOUT_SECONDS) -> T:
    """Waits until `condition` returns a true value, and returns that value."""
    deadline = time.monotonic() + seconds
    while not (value := condition()):
        assert time.monotonic() < deadline, f"not within {seconds} s: {what}"
        time.sleep(0.02)
    return value


def faketime(now: float) -> dict[str, str]:
    """The environment of programs whose clock shows `now` (Unix time) at this moment, and runs on from there."""
    library = next(Path("/usr/lib").glob("*/faketime/libfaketime.so.1"), None)
    assert library, "needs Debian's package faketime"
    # Timed waits give the kernel deadlines on the monotonic clock, so that one must stay true.
    offset = f"{round(now - time.time()):+d}"
    return {"LD_PRELOAD": str(library), "FAKETIME": offset, "FAKETIME_DONT_FAKE_MONOTONIC": "1"}


def has_ended(pid: int) -> bool:
    """Whether all threads of any process have ended, also if its parent has not noticed it yet."""
    try:
        return bool(re.search(r"(?s)State:\tZ.*Threads:\t1\n", Path(f"/proc/{pid}/status").read_text()))
    except (FileNotFoundError, ProcessLookupError):
        return True


def is_stopped(pid: int) -> bool:
    """Whether no thread of any process can run: each one is stopped by a signal, or has ended."""
    states = []
    with suppress(FileNotFoundError, ProcessLookupError):
        for thread in os.listdir(f"/proc/{pid}/task"):
            with suppress(FileNotFoundError, ProcessLookupError):
                states.append(Path(f"/proc/{pid}/task/{thread}/stat").read_text().rpartition(")")[2].split()[0])
    return all(state in "TtZX" for state in states)


class Process:
    """A program in the background. Its output and errors are appended to `log`, in whose directory it runs."""

    def __init__(
        self, command: Sequence[Word], log: Path, env: Environment | None = None, stdin: int | None = None
    ) -> None:
        self.log = log
        with open(log, "ab") as file:
            self._offset = file.tell()
            self._child = subprocess.Popen(
                list(map(str, command)),
                cwd=log.parent,
                env={**os.environ, **(env or {})},
                stdin=stdin or subprocess.DEVNULL,
                stdout=file,
                stderr=file,
            )
        self.pid = self._child.pid

    def output(self) -> str:
        """What it has printed so far."""
        return self.log.read_bytes()[self._offset :].decode(errors="replace")

    def alive(self) -> bool:
        return self._child.poll() is None

    def expect(self, pattern: str) -> re.Match[str]:
        """Waits until it prints a match; `^` and `$` are the ends of a line. Fails at once if it ends without one."""

        def match() -> re.Match[str] | None:
            alive, found = self.alive(), re.search(pattern, self.output(), re.MULTILINE)
            assert found or alive, f"{self.log.stem} ended before it printed {pattern!r}:\n{self.output()[-3000:]}"
            return found

        return until(f"{self.log.stem} prints {pattern!r}", match)

    def family(self) -> list[int]:
        """Its id, and those of the processes that it has started, and of theirs."""
        pids = [self.pid]
        for pid in pids:
            with suppress(FileNotFoundError, ProcessLookupError):  # it has just ended
                for file in Path(f"/proc/{pid}/task").glob("*/children"):
                    pids += map(int, file.read_text().split())
        return pids

    def signal_family(self, number: int) -> list[int]:
        """Signals all of `family`, and returns their ids."""
        pids = self.family()
        for pid in pids:
            with suppress(ProcessLookupError):
                os.kill(pid, number)
        return pids

    def signal(self, number: int) -> None:
        self._child.send_signal(number)

    def wait(self, *codes: int, seconds: float | None = TIMEOUT_SECONDS) -> int:
        """Waits for its end, and returns the exit code. It must be one of `codes`; without any, 0."""
        code = self._child.wait(seconds)
        assert code in (codes or (0,)), f"{self.log.stem}: exit code {code}\n{self.output()[-3000:]}"
        return code

    def stop(self, *codes: int) -> None:
        """SIGTERM, then `wait`."""
        self.signal(signal.SIGTERM)
        self.wait(*codes)

    def kill(self) -> None:
        """SIGKILL, if it still runs, and waits for its end."""
        self._child.kill()
        self._child.wait()
