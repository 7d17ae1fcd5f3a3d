"""A venue is a list of nodes. A node is one `rialto run` with its directories, and the services beside it."""

import json
import os
import re
import shutil
import signal
import tempfile
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Self

from . import config as configs
from .config import Config
from .network import LOOPBACK, Host
from .process import Environment, Process, Word, has_ended, is_stopped, program, run, until


class Venue:
    """Owns the files and processes of a test. Leaving `with` kills and removes them; after a failure it shows the logs."""

    def __init__(self, *nodes: Config) -> None:
        """One node on loopback for each configuration. `add` makes others. None is started yet."""
        self.directory = Path(tempfile.mkdtemp(prefix="venue-"))
        self.memory = Path(tempfile.mkdtemp(prefix="rialto-venue-", dir="/dev/shm"))
        self.nodes: list[Node] = []
        self.kills = self.directory / "kills"
        """When nodes were killed or frozen, for `rialto audit`."""
        self.kills.touch()
        self.line_options: list[Word] = []
        """`--interface-a` and `--interface-b` for subscribers, if the lines have networks of their own."""
        self._processes: list[Process] = []
        for config in nodes:
            self.add(config)

    def add(self, config: Config, host: Host = LOOPBACK) -> "Node":
        self.nodes.append(Node(self, f"node-{len(self.nodes) + 1}", config, host))
        return self.nodes[-1]

    def spawn(
        self, log: str, command: Sequence[Word], env: Environment | None = None, stdin: int | None = None
    ) -> Process:
        """Starts any program, which ends with the venue. Its output goes to `log`.log in the venue's directory."""
        self._processes.append(Process(command, self.directory / f"{log}.log", env, stdin))
        return self._processes[-1]

    def note(self, *words: Word) -> None:
        """Adds a line to `kills`."""
        with open(self.kills, "a") as file:
            print(*words, file=file)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        for process in reversed(self._processes):
            process.kill()
        for log in sorted({process.log for process in self._processes}) if failure else []:
            lines = log.read_text(errors="replace").splitlines()[-20:]
            print(f"\n--- the end of {log.relative_to(self.directory)}", *lines, sep="\n")
        shutil.rmtree(self.memory, ignore_errors=True)
        if not os.environ.get("KEEP"):
            shutil.rmtree(self.directory, ignore_errors=True)


class Node:
    """One machine of a venue. Changes of `config`, `env` and `program` apply from the next start."""

    process: Process
    """The exchange's latest process."""

    def __init__(self, venue: Venue, name: str, config: Config, host: Host) -> None:
        self.venue, self.name, self.config, self.host = venue, name, config, host
        self.env: Environment = {}
        self.program = program("rialto")
        self.directory = venue.directory / name
        self.directory.mkdir()
        self.hot = venue.memory / name
        """The newest log segments, in shared memory. Removing it is what a power cut does."""
        config["venue"]["hot"] = str(self.hot)
        self.services = Services(self)

    def file(self) -> Path:
        """Writes the configuration, and returns the file's path."""
        return configs.write(self.directory / "rialto.toml", self.config)

    def rialto(self, *arguments: Word) -> str:
        """Runs a command that reads rialto.toml, such as `order`, on this node. It must succeed."""
        return run(*self.host.command(self.program, *arguments), cwd=self.file().parent, env=self.env)

    def spawn(self, log: str, *arguments: Word) -> Process:
        """Starts a command of `rialto` with this node's configuration, in the background."""
        command = self.host.command(self.program, *arguments, "--config", self.file())
        return self.venue.spawn(f"{self.name}/{log}", command, self.env)

    def start(self, wait: bool = True, options: Sequence[Word] = ()) -> None:
        """Starts `rialto run` with further `options`. With `wait`, it returns when the exchange serves."""
        self.process = self.spawn("exchange", "run", *options)
        if wait:
            self.ready()

    def ready(self) -> str:
        """Waits until the exchange serves, and returns the line that says so."""
        return self.process.expect(r"^ready.*\n")[0]

    def commands_from_snapshot(self) -> int:
        """How many commands the latest start did not replay, because it loaded a snapshot."""
        (count,) = re.findall(r"\(([\d,]+) of a snapshot\)", self.ready())
        return int(count.replace(",", ""))

    def shadow(self) -> int | None:
        """The id of the process that writes snapshots, if there is one now."""
        for pid in self.process.family():
            with suppress(FileNotFoundError, ProcessLookupError):  # it has just ended
                if Path(f"/proc/{pid}/cmdline").read_text().split("\0")[1:2] == ["shadow"]:
                    return pid
        return None

    def kill(self) -> None:
        """`kill -9` of the exchange, which must still run."""
        assert self.process.alive(), f"{self.name} ended by itself:\n{self.process.output()[-3000:]}"
        before = time.time_ns()
        # A node of a cluster runs its days in a child process.
        pids = self.process.signal_family(signal.SIGKILL) if "cluster" in self.config else []
        self.process.kill()
        until(f"the processes of {self.name} end", lambda: all(map(has_ended, pids)))
        self.venue.note("kill", before, time.time_ns())

    def freeze(self) -> None:
        """SIGSTOP to all processes of the exchange. Returns when all their threads have stopped."""

        def stops(pid: int) -> bool:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGSTOP)
            # The kernel gives the signal to one thread. The others run on until that one gets a CPU.
            return is_stopped(pid)

        # A child gets the signal only when its parent has stopped: a parent in vfork cannot stop before its child's exec.
        until(f"{self.name} is stopped", lambda: all(map(stops, self.process.family())))

    def thaw(self) -> None:
        self.process.signal_family(signal.SIGCONT)

    def stop(self) -> None:
        """SIGTERM, as an operator ends the exchange, which must still run. The exit code must be 0."""
        assert self.process.alive(), f"{self.name} ended by itself:\n{self.process.output()[-3000:]}"
        self.process.stop()

    def data_directory(self) -> Path:
        """Where it stores its days. The first start makes it."""
        return Path(self.directory, self.config["venue"]["data"])

    def days(self) -> list[Path]:
        """The directories of its days, oldest first."""
        return sorted(self.data_directory().glob("2*"))

    def next_day(self) -> None:
        """Ends the open day by a start with days of one second. The next day reads the file again, and lasts an hour."""
        before = self.days()
        self.stop()
        self.config["venue"]["trial_day_seconds"] = 1
        self.start()
        self.config["venue"]["trial_day_seconds"] = 3600
        self.file()
        until("the next day", lambda: self.days() != before)

    def status(self) -> dict[str, Any]:
        """status.json of the newest day. Waits until there is one."""
        file = self.days()[-1] / "status.json"
        until(str(file), file.exists)
        status: dict[str, Any] = json.loads(file.read_text())
        return status

    def fresh_status(self) -> dict[str, Any]:
        """Waits for a status whose counters were read after this call began."""
        file = self.days()[-1] / "status.json"
        versions = set()

        def written_twice() -> bool:
            versions.add(file.stat().st_mtime_ns)
            return len(versions) > 2

        # The first write may have been under way.
        until(f"{file} is written twice", written_twice)
        return self.status()

    def applies(self, commands: int) -> None:
        """Waits until the exchange has applied so many more commands."""
        enough = self.status()["commands_applied"] + commands
        until(f"{commands} more commands", lambda: self.status()["commands_applied"] >= enough)


class Services:
    """`rialto serve` beside a node."""

    process: Process

    def __init__(self, node: Node) -> None:
        self._node = node

    def start(self, *arguments: Word) -> None:
        """Starts them, and waits until they listen."""
        self.process = self._node.spawn("services", "serve", *arguments)
        self.process.expect("^ready")

    def url(self, listener: str = "market data") -> str:
        """The address that they printed for `market data`, `trading` or `metrics`."""
        return self.process.expect(f"^{listener}: (.*)\n")[1]
