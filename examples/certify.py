"""Leads a trading engine through eleven steps on a venue of its own, and judges it from that venue's logs.

    python3 examples/certify.py --out result -- ./engine --its options

The engine must quote ALPH as BRVO01, with the addresses and the key of the practice venue. Without a command, start it by
hand. The script needs `rialto` in the PATH, and no root. docs/certify.md explains each step.

Exit code: 0 passed, 1 failed, 2 the test could not be run.
"""

import argparse
import hashlib
import json
import re
import select
import shlex
import shutil
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime, timezone
from pathlib import Path

LINES = {("239.192.0.11", 9201): ("239.192.0.1", 9101), ("239.192.0.12", 9202): ("239.192.0.2", 9102)}
"""Where this venue sends each line of its feed, and where the engine listens."""
REFUSING_SECONDS = 3
"""How long a halt and a throttle last."""

CONFIGURATION = """\
venue = { name = "RIALTO", data = "data", hot = "hot", degraded = true, open = "immediate", test_keys = true }
capacity = { orders_max = 200000, price_pages_max = 64, segment_mib = 4 }
gateway = { listen = "127.0.0.1:9001" }
feed = { interface = "127.0.0.1", a = "239.192.0.11:9201", b = "239.192.0.12:9202", repair = "127.0.0.1:9103" }
orders = { icebergs = true, hidden = true, stops = true, good_till = true }
admin = { listen = "127.0.0.1:0", two_people = false }
operator = [{ name = "OP-1", key = "KEY_07" }]
symbol = [{ name = "ALPH" }, { name = "BETA" }]
firm = [{ name = "BRVO" }, { name = "ALFA" }]
account = [
    { name = "B001", firm = "BRVO", cash = "100000000.00", shares = 1000000 },
    { name = "A001", firm = "ALFA", cash = "100000000.00", shares = 1000000 },
]
# The logs name a session by its place in this list. The engine's is 0.
session = [
    { user = "BRVO01", firm = "BRVO", account = "B001", allow = ["127.0.0.1"], key = "KEY_03" },
    { user = "ALFA01", firm = "ALFA", account = "A001", allow = ["127.0.0.1"], key = "KEY_01" },
]
"""


class Failed(Exception):
    """The engine has not done what a step asks for."""


class Broken(Exception):
    """The venue or the host has not done its part, so nothing can be said of the engine."""


@dataclass(frozen=True)
class Record:
    """A message of the engine, a report to it, or its login."""

    command: int
    """The number of its command in the log."""
    kind: str
    text: str

    def __getitem__(self, field: str) -> str:
        found = re.search(rf" {field} (\S+)", self.text)
        if not found:
            raise Broken(f"the log has no {field} in: {self.kind}{self.text}")
        return found[1]


class Relay(threading.Thread):
    """Passes the feed on to the engine, unless `is_cut`."""

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.is_cut = False
        self.lines: dict[socket.socket, tuple[str, int]] = {}
        loopback = socket.inet_aton("127.0.0.1")
        for source, target in LINES.items():
            line = socket.socket(type=socket.SOCK_DGRAM)
            line.bind(source)
            line.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, socket.inet_aton(source[0]) + loopback)
            self.lines[line] = target
        self.sender = socket.socket(type=socket.SOCK_DGRAM)
        self.sender.bind(("127.0.0.1", 0))
        self.sender.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_IF, loopback)

    def run(self) -> None:
        while True:
            for line in select.select(self.lines, [], [])[0]:
                packet = line.recv(65_536)
                if not self.is_cut:
                    self.sender.sendto(packet, self.lines[line])


class Venue:
    """A venue in `directory`, its operator, and the other member."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.process: subprocess.Popen[bytes] | None = None
        text = re.sub(r"KEY_(\d\d)", lambda key: key[1] * 32, CONFIGURATION)
        (directory / "rialto.toml").write_text(text)

    def start(self) -> None:
        log = self.directory / "venue.txt"
        with log.open("ab") as output:
            begin = output.tell()
            command = ["rialto", "run", "--config", "rialto.toml"]
            self.process = subprocess.Popen(command, cwd=self.directory, stdout=output, stderr=output)
        while b"\nready" not in log.read_bytes()[begin:]:
            if self.process.poll() is not None:
                raise Broken(f"the venue does not start:\n{log.read_bytes()[begin:].decode()}")
            time.sleep(0.05)

    def rialto(self, *words: object) -> str:
        done = subprocess.run(["rialto", *map(str, words)], cwd=self.directory, capture_output=True, text=True)
        if done.returncode:
            raise Broken(f"rialto {shlex.join(map(str, words))}: {done.stdout}{done.stderr}")
        return done.stdout

    def act(self, line: str) -> int:
        """Returns the number of the act's command."""
        return int(json.loads(self.rialto("admin", *line.split(), "--why", "certification", "--json"))["number"])

    def records(self, after: int = 0) -> list[Record]:
        """What the logs have of the engine behind a command."""
        found = []
        for day in sorted((self.directory / "data").glob("2*")):
            for line in self.rialto("log", day.absolute(), "--no-ticks").splitlines():
                if parts := (
                    re.match(r" *(\d+) +\S+ +session 0 generation \d+ client \d+ verdict \d+ (\w+)(.*)", line)
                    or re.match(r" *(\d+) +\S+ +(Login) session 0( .*)", line)
                    or re.search(r" of command (\d+) report 0/\d+ (?:feed \d+ )?(\w+)(.*)", line)
                ):
                    found.append(Record(int(parts[1]), parts[2], parts[3]))
        return [record for record in found if record.command > after]

    def last_command(self) -> int:
        """That of the engine's last record."""
        return max((record.command for record in self.records()), default=0)

    def open_orders(self) -> dict[str, tuple[Record, int]]:
        """The engine's, by reference: the report that began each, and its open shares."""
        orders: dict[str, tuple[Record, int]] = {}
        for record in self.records():
            if record.kind == "Replaced":
                orders.pop(record["old_urn"], None)
            if record.kind in ("Accepted", "Replaced"):
                orders[record["urn"]] = record, int(record["quantity"])
            elif record.kind in ("Executed", "Canceled") and record["urn"] in orders:
                orders[record["urn"]] = orders[record["urn"]][0], int(record["leaves"])
        return {urn: order for urn, order in orders.items() if order[1]}

    def counter(self, agent: str, name: str) -> int:
        """As of the venue's last `status.json`, which it writes each second."""
        status = json.loads(max((self.directory / "data").glob("2*/status.json")).read_text())
        return int(status["agents"][agent][name])

    def repair_requests(self) -> int:
        return self.counter("retransmitter", "answered")

    def dropped(self) -> int:
        """Datagrams that were so far above a rate limit that they got no rejection, and no place in the log."""
        return self.counter("gateway_ingress", "floods")


class Certification:
    """Each step returns its evidence, or raises `Failed`."""

    def __init__(self, venue: Venue, relay: Relay, seconds: float) -> None:
        self.venue, self.relay, self.seconds = venue, relay, seconds
        self.fill: Record | None = None

    def until(self, what: str, holds: Callable[[], object]) -> None:
        deadline = time.monotonic() + self.seconds
        while not holds():
            if time.monotonic() > deadline:
                raise Failed(f"after {self.seconds:g} s, {what}")
            time.sleep(0.2)

    def await_record(self, after: int, *kinds: str) -> Record:
        def find() -> list[Record]:
            return [record for record in self.venue.records(after) if record.kind in kinds]

        self.until(f"the log has no {' or '.join(kinds)} of the engine", find)
        return find()[0]

    def await_orders(self) -> int:
        """Waits until the engine has open orders, and has had two seconds for the others. Returns their number."""
        self.until("the engine has no open order", self.venue.open_orders)
        time.sleep(2)
        return len(self.venue.open_orders())

    def entry(self) -> str:
        accepted = self.await_record(0, "Accepted")
        return f"command {accepted.command}: an order is accepted; {self.await_orders()} are open"

    def partial_fill(self) -> str:
        orders = [order for order in self.venue.open_orders().values() if order[1] > 1]
        if not orders:
            raise Failed("the engine has no open order of two shares or more")
        side = orders[0][0]["side"]
        best = max if side == "Buy" else min
        order, shares = best((it for it in orders if it[0]["side"] == side), key=lambda it: float(it[0]["price"]))
        begun, verb = self.venue.last_command(), "sell" if side == "Buy" else "buy"
        self.venue.rialto("order", verb, "ALPH", shares - 1, order["price"], "--tif", "ioc", "--user", "ALFA01")
        executed = self.await_record(begun, "Executed")
        self.fill = executed
        return f"command {executed.command}: {executed['quantity']} shares execute, and {executed['leaves']} stay open"

    def change(self) -> str:
        if not self.fill:
            raise Failed("there was no execution to react to")
        record = self.await_record(self.fill.command, "Replaced", "Accepted")
        return f"command {record.command}: {record.kind} after the execution"

    def bust(self) -> str:
        if not self.fill:
            raise Failed("there was no execution to bust")
        act = self.venue.act(f"bust {self.fill['match_number']}")
        self.await_record(act - 1, "Broken")
        # An engine that has stopped at the report does not notice this.
        entered = self.await_record(self.venue.act("cancel --firm BRVO"), "Accepted")
        return f"command {act}: the match is busted; command {entered.command}: the engine still enters orders"

    def refuse(self, begin: str, end: str, per_second_max: int) -> str:
        """Takes the engine's orders away while the venue refuses new ones. At most so many may be refused a second."""
        self.await_orders()
        dropped, began = self.venue.dropped(), time.monotonic()
        begun = self.venue.act(begin)
        self.venue.act("cancel --firm BRVO")
        time.sleep(REFUSING_SECONDS)
        ended = self.venue.act(end)
        seconds = time.monotonic() - began
        self.await_orders()
        dropped = self.venue.dropped() - dropped
        rejected = sum(it.kind == "Rejected" and it.command < ended for it in self.venue.records(begun))
        evidence = (
            f"commands {begun} to {ended}, {seconds:.0f} s: orders rejected {rejected}, datagrams dropped {dropped}"
        )
        if rejected + dropped > per_second_max * seconds:
            raise Failed(evidence)
        return f"{evidence}; the orders are back afterwards"

    def halt(self) -> str:
        return self.refuse("halt ALPH", "resume ALPH", per_second_max=10)

    def throttle(self) -> str:
        return self.refuse("limit BRVO01 --rate 1 --burst 1", "limit BRVO01 --rate 5000 --burst 500", per_second_max=5)

    def feed_loss(self) -> str:
        self.await_orders()
        requests = self.venue.repair_requests()
        self.relay.is_cut = True
        self.venue.rialto("order", "buy", "BETA", 1, "1.00", "--user", "ALFA01")
        time.sleep(0.3)
        self.relay.is_cut = False
        self.until("the engine has not asked for the lost message", lambda: self.venue.repair_requests() > requests)
        return f"a message is lost on both lines, and the engine asks for it; {self.await_orders()} orders are open"

    def feed_silence(self) -> str:
        self.await_orders()
        self.relay.is_cut = True
        try:
            self.until("the engine still has open orders without a feed", lambda: not self.venue.open_orders())
            emptied = self.venue.last_command()
            time.sleep(REFUSING_SECONDS)
            if blind := [record for record in self.venue.records(emptied) if record.kind == "Enter"]:
                raise Failed(f"command {blind[0].command}: the engine enters an order without a feed")
        finally:
            self.relay.is_cut = False
        self.await_orders()
        return f"command {emptied}: its last order is gone, and it enters none until the feed is back"

    def cancel(self) -> str:
        record = self.await_record(0, "Cancel", "MassCancel")
        return f"command {record.command}: {record.kind}"

    def comes_back(self, before: int, after: int) -> str:
        """The engine must notice that its orders go, and must not end with more than `before`."""
        self.until("the engine is not logged in", lambda: "BRVO01" in self.logged_in())
        count = self.await_orders()
        if count > before:
            raise Failed(f"the engine has {count} open orders, and had {before} before command {after}")
        entered = self.await_record(self.venue.act("cancel --firm BRVO"), "Accepted")
        return f"it has {count} open orders, and had {before}; command {entered.command}: it still enters orders"

    def logged_in(self) -> list[str]:
        sessions = json.loads(self.venue.rialto("admin", "who", "--json"))["sessions"]
        return [session["user"] for session in sessions if session["logged_in"]]

    def disconnect(self) -> str:
        before = self.await_orders()
        act = self.venue.act("disconnect BRVO01")
        login = self.await_record(act, "Login")
        return f"command {login.command}: it logs in again; {self.comes_back(before, act)}"

    def restart(self) -> str:
        before, last = self.await_orders(), self.venue.last_command()
        assert self.venue.process
        self.venue.process.kill()
        self.venue.process.wait()
        # Longer than the default session timeout.
        time.sleep(6)
        self.venue.start()
        return f"the venue was killed after command {last}; {self.comes_back(before, last)}"

    STEPS = entry, partial_fill, change, bust, halt, throttle, feed_loss, feed_silence, cancel, disconnect, restart


def describe(engine: list[str]) -> str:
    """The engine's command, and the checksum of its program."""
    if not engine:
        return "started by hand"
    program = shutil.which(engine[0])
    if not program:
        raise Broken(f"{engine[0]}: there is no such program")
    return f"{shlex.join(engine)}\n         SHA-256 of {engine[0]}: {hashlib.sha256(Path(program).read_bytes()).hexdigest()}"


def certify(directory: Path, engine: list[str], seconds: float) -> bool:
    """Runs all steps, and writes the result. Returns True if all have passed."""
    began, described = datetime.now(timezone.utc), describe(engine)  # noqa: UP017 (Python 3.10)
    directory.mkdir(parents=True)
    venue, relay, process = Venue(directory), Relay(), None
    lines = [f"date:    {began:%Y-%m-%d %H:%M} UTC", f"venue:   {venue.rialto('--version').strip()}"]
    lines += [f"engine:  {described}", f"time to react: {seconds:g} s", ""]
    failed = []
    try:
        relay.start()
        venue.start()
        if engine:
            with (directory / "engine.txt").open("wb") as output:
                process = subprocess.Popen(engine, stdout=output, stderr=output)
        else:
            input("The venue is ready. Start the engine, and press Enter. ")
        certification = Certification(venue, relay, seconds)
        for step in Certification.STEPS:
            name = step.__name__.replace("_", " ")
            try:
                lines.append(f"passed  {name}: {step(certification)}")
            except Failed as why:
                failed.append(name)
                ended = " The engine has ended." if process and process.poll() is not None else ""
                lines.append(f"FAILED  {name}: {why}.{ended}")
            print(lines[-1], flush=True)
            if "entry" in failed or (process and process.poll() is not None and failed):
                lines.append("The later steps were not run.")
                break
    finally:
        for started in filter(None, (process, venue.process)):
            started.terminate()
            try:
                started.wait(30)
            except subprocess.TimeoutExpired:
                started.kill()
    lines += ["", f"result:  FAILED at {', '.join(failed)}" if failed else "result:  passed"]
    result = directory / f"certification-{began:%Y-%m-%d}.txt"
    result.write_text("\n".join(lines) + "\n")
    print(f"{lines[-1]}, in {result}")
    return not failed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--out", type=Path, required=True, help="a new directory for the result and the venue's logs")
    parser.add_argument("--seconds", type=float, default=10, help="the engine's time to react (default: 10)")
    parser.add_argument("engine", nargs="*", help="the engine's command, behind --")
    given = parser.parse_args()
    try:
        return 0 if certify(given.out, given.engine, given.seconds) else 1
    except (Broken, OSError) as why:
        print(f"The test could not be run: {why}", file=sys.stderr)
        return 2


if __name__ == "__main__":
    sys.exit(main())
