"""Three voters from `rialto init`, each on a host of its own with its services, and the manual's steps as methods."""

import json
import os
import re
import shutil
import signal
import subprocess
import time
import tomllib
from contextlib import ExitStack, suppress
from pathlib import Path

from harness import Api, Host, Process, Venue, faketime, program, rialto, run, until
from harness.disks import tmpfs
from harness.process import has_ended

SYMBOLS = ["ALPH", "BETA", "GAMA", "DLTA", "EPSI", "ZETA", "ETAA", "THET"]
"""Members trade the first one. The others are renamed and delisted."""
ACCOUNTS = {"ALFA": 10_000_001, "BRVO": 20_000_001}
SHARES = 1_000
"""Of each symbol, in each account."""


class Machine:
    """One host, with its node and its services."""

    def __init__(self, site: "Site", id: int, host: Host) -> None:
        self.site, self.id, self.host = site, id, host
        self.home = site.venue.directory / f"v/node{id}"
        self.file, self.data, self.hot = self.home / "rialto.toml", self.home / "data", site.venue.memory / str(id)
        self.disk = site.undo.enter_context(tmpfs(self.data))
        self.node: Process | None = None
        self.services: Process | None = None

    def spawn(self, log: str, *words: object) -> Process:
        command = self.host.command(program("rialto"), *map(str, words), "--config", self.file)
        return self.site.venue.spawn(f"{log}-{self.id}", command, self.site.env)

    def boot(self) -> None:
        self.node, self.services = self.spawn("node", "run"), self.spawn("services", "serve")

    def processes(self) -> list[Process]:
        """Those that were started. None of them may end by itself."""
        started = [process for process in (self.services, self.node) if process]
        for process in started:
            assert process.alive(), f"{process.log.stem} has ended:\n{process.output()[-3000:]}"
        return started

    def erase(self) -> None:
        """A new disk. The machine is off."""
        for path in [self.home / "serve", *self.data.iterdir()]:
            shutil.rmtree(path, ignore_errors=True) if path.is_dir() else path.unlink(missing_ok=True)

    def command(self, *words: object) -> tuple[int, str]:
        """Runs a command of `rialto` on this host. Returns the exit code, and output and errors as one text."""
        return self.site.run(self.host, *words, "--config", self.file)

    def ask(self, method: str, path: str, body: object = None) -> tuple[int | None, object]:
        """One request of ALFA to this host's services."""
        sheet = self.site.sheet("ALFA")
        url, trusted = f"https://{self.host.address}:8081", (self.home / "tls.crt").read_text()
        api = Api(url, sheet["api_key"], sheet["api_secret"], self.site.offset, certificate=trusted)
        return self.host.call(lambda: api.ask(method, path, body))


class Site:
    """The whole venue. All its programs have one clock, which only a restart of all of them moves."""

    def __init__(self, venue: Venue, hosts: list[Host], undo: ExitStack, auctions: str = "") -> None:
        """`auctions`: the timetable of BETA."""
        self.venue, self.undo = venue, undo
        *self.spare_hosts, self.clients = hosts
        own = [self.spare_hosts.pop(0) for _ in range(3)]
        tables = {
            "symbols": ["symbol,name,reference,auctions"]
            + [f"{name},Company {name},10.00,{auctions if name == 'BETA' else ''}" for name in SYMBOLS],
            "accounts": ["account,firm,cash"] + [f"{number},{firm},1000000" for firm, number in ACCOUNTS.items()],
            "holdings": ["account,symbol,shares"]
            + [f"{number},{name},{SHARES}" for number in ACCOUNTS.values() for name in SYMBOLS],
        }
        for name, lines in tables.items():
            (venue.directory / f"{name}.csv").write_text("\n".join(lines) + "\n")
        options = [word for name in tables for word in (f"--{name}", venue.directory / f"{name}.csv")]
        nodes = ",".join(host.address for host in own)
        rialto("init", venue.directory / "v", *options, "--nodes", nodes, "--hours", "09:30-16:00")
        self.machines = [Machine(self, id, host) for id, host in enumerate(own, 1)]
        for machine in self.machines:
            edit(machine.file, r"\[venue\]\n", f'[venue]\nhot = "{machine.hot}"\nlinger_seconds = 1\n')
        # Each call would take five minutes.
        self.edit_all("rialto.toml", r"opening_seconds = 300\nclosing_seconds = 300\nreopening_seconds = 300\n", "")
        self.env: dict[str, str] = {}
        self.offset = 0

    def edit_all(self, name: str, pattern: str, text: str) -> None:
        """Changes a file on all machines, also on those that are off."""
        for machine in self.machines:
            edit(machine.home / name, pattern, text)

    def sheet(self, firm: str) -> dict[str, str]:
        return tomllib.loads(self.sheet_file(firm).read_text())

    def sheet_file(self, firm: str) -> Path:
        return self.venue.directory / f"v/members/{firm}.toml"

    def running(self) -> list[Machine]:
        return [machine for machine in self.machines if machine.node]

    def run(self, host: Host, *words: object) -> tuple[int, str]:
        # A program with faketime that becomes another one leaves files in shared memory. So only the last one gets it.
        clock = [f"{name}={value}" for name, value in self.env.items()]
        command = map(str, host.command("env", *clock, program("rialto"), *map(str, words)))
        done = subprocess.run(list(command), capture_output=True, text=True, timeout=120)
        return done.returncode, done.stdout + done.stderr

    def desk(self, *words: object) -> tuple[int, str]:
        """A command from the operator's desk."""
        return self.run(self.clients, *words, "--config", self.machines[0].file)

    def must(self, *words: object) -> str:
        """Repeats a command from the desk until it succeeds: an election may be under way."""
        said = [""]

        def succeeds() -> bool:
            code, said[0] = self.desk(*words)
            return code == 0

        try:
            until(" ".join(map(str, words)), succeeds, 60)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{said[0]}") from None
        return said[0]

    def act(self, *words: object) -> None:
        """An act, with the second operator's approval where it needs one."""

        def as_operator(name: str, *words: object) -> str:
            key = self.venue.directory / f"v/operators/{name}.key"
            return self.must("admin", *words, "--operator", name, "--key-file", key)

        if request := re.search(r"admin approve (\d+)", as_operator("OP-1", *words, "--why", "week")):
            as_operator("OP-2", "approve", request[1])

    def status(self) -> dict:
        said = self.desk("cluster", "status", "--json")[1]
        return json.JSONDecoder().raw_decode(said[said.index("{") :])[0]

    def leader(self) -> Machine:
        return self.machines[until("a leader", lambda: self.status()["leader"], 60) - 1]

    def settle(self, but: Machine | None = None) -> dict:
        """Waits until a node leads, and each running one has archived all that the leader has now. Returns the status."""
        goal: list[tuple[str, int]] = []

        def has_settled() -> dict | None:
            for machine in self.running():
                machine.processes()
            status = self.status()
            rows = {row["id"]: row for row in status["members"]}
            if not status["leader"] or not status["day"]:
                return None
            goal[:] = goal or [(status["day"], rows[status["leader"]]["committed"])]
            own = [rows[machine.id] for machine in self.running() if machine is not but]
            has_all = all(row["day"] and (row["day"], row["archived"]) >= goal[0] for row in own)
            return status if has_all and all(row["may_lead"] or not row["voter"] for row in own) else None

        try:
            return until("the cluster has settled", has_settled, 90)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.desk('cluster', 'status')[1]}") from None

    def skip_to(self, time_of_day: float) -> None:
        """Stops the programs in good order, and starts them at this Unix time. No machine loses its memory."""
        running = self.running()
        self.end(running, signal.SIGTERM)
        self.env = faketime(time_of_day)
        self.offset = int(self.env["FAKETIME"])
        for machine in running:
            machine.boot()

    def now(self) -> float:
        return time.time() + self.offset

    def end(self, machines: list[Machine], how: signal.Signals) -> None:
        """Ends the programs of these machines at the same moment."""
        processes = [process for machine in machines for process in machine.processes()]
        pids = [pid for process in processes for pid in process.family()]
        for pid in pids if how == signal.SIGKILL else [process.pid for process in processes]:
            with suppress(ProcessLookupError):
                os.kill(pid, how)
        for process in processes:
            process.wait(0, -how)
        until("their processes end", lambda: all(map(has_ended, pids)))
        for name in (name for pid in pids for name in (f"faketime_shm_{pid}", f"sem.faketime_sem_{pid}")):
            Path("/dev/shm", name).unlink(missing_ok=True)
        for machine in machines:
            machine.node = machine.services = None

    def switch_off(self, machines: list[Machine], how: signal.Signals) -> None:
        """SIGTERM is a shutdown, and SIGKILL a power cut. Both take the shared memory."""
        self.end(machines, how)
        for machine in machines:
            shutil.rmtree(machine.hot, ignore_errors=True)

    def move(self, machine: Machine) -> None:
        """Gives a machine that is off a new host, as docs/cluster.md says for a dead voter. The others run on."""
        old, machine.host = re.escape(machine.host.address) + r"\b", self.spare_hosts.pop()
        for other in self.machines:
            # The lists `allow` stay as they are.
            edit(other.file, rf'(= "){old}', rf"\g<1>{machine.host.address}")
        names = f"subjectAltName=IP:{machine.host.address},DNS:localhost"
        files = "-keyout", machine.home / "tls.key", "-out", machine.home / "tls.crt"
        run(
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "ed25519",
            "-nodes",
            "-days",
            3650,
            "-subj",
            "/CN=moved",
            "-addext",
            names,
            *files,
        )
        for firm in ACCOUNTS:
            edit(self.sheet_file(firm), old, machine.host.address)


def edit(path: Path, pattern: str, text: str) -> None:
    """Replaces a file in one step, as an editor does."""
    changed, count = re.subn(pattern, text, path.read_text())
    assert count, f"{path} has no {pattern}"
    draft = path.with_suffix(".draft")
    draft.touch(0o600)
    draft.write_text(changed)
    draft.replace(path)
