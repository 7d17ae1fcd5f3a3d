"""Leads a trading engine through fourteen steps on a venue of its own, and judges it from that venue's logs.

    python3 examples/certify.py --out result -- ./engine --its options

The engine must quote ALPH as BRVO01, with the addresses and the key of the practice venue. Whenever its position or its
open orders change, it prints a line such as `state ALPH position -99 open 3:100 4:1`. Without a command, start it by
hand. The script needs `rialto` in the PATH, and no root. docs/certify.md explains each step.

Exit code: 0 passed, 1 failed, 2 the test could not be run.
"""

import argparse
import hashlib
import itertools
import json
import os
import random
import re
import select
import shlex
import shutil
import socket
import struct
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import datetime, timezone
from functools import partial
from pathlib import Path

from client import FLAG_PACKET_MAC, packet_key, packet_tag

LINES = {("239.192.0.11", 9201): ("239.192.0.1", 9101), ("239.192.0.12", 9202): ("239.192.0.2", 9102)}
"""Where this venue sends each line of its feed, and where the engine listens."""
GATEWAY, PUBLIC = ("127.0.0.1", 9011), ("127.0.0.1", 9001)
"""Where this venue takes orders, and where the engine sends them."""
ENGINE_KEY = bytes([3] * 32)
WATCH_SECONDS = 3
"""How long the script watches a quiet market, a halt, a low allowance and a silent feed."""
LOSS_SECONDS = 0.3
"""How long the engine's messages are lost. It is well below the shortest session timeout."""
INTERPRETERS = r"(python|pypy|java|node|ruby|perl|dotnet|cargo|env|(ba|da|z)?sh)[\d.]*"

CONFIGURATION = """\
venue = { name = "RIALTO", data = "data", hot = "hot", degraded = true, open = "immediate", test_keys = true }
capacity = { orders_max = 200000, price_pages_max = 64, segment_mib = 4 }
gateway = { listen = "127.0.0.1:9011", public = "127.0.0.1:9001", wait_max_ms = 1000 }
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
    time: float
    """That of its command, in seconds since midnight."""
    kind: str
    text: str

    def __getitem__(self, field: str) -> str:
        found = re.search(rf" {field} (\S+)", self.text)
        if not found:
            raise Broken(f"the log has no {field} in: {self.kind}{self.text}")
        return found[1]


@dataclass(frozen=True)
class State:
    """What the engine has in ALPH."""

    position: int
    orders: frozenset[tuple[int, int]]
    """The reference and the open shares of each."""

    def __str__(self) -> str:
        return f"position {self.position} open" + "".join(f" {urn}:{shares}" for urn, shares in sorted(self.orders))


@dataclass
class Loss:
    """The loss of the engine's next message of a kind."""

    letters: bytes
    """The kind, by its types in OUCH."""
    number: int = 0
    """The message's number, once it has been sent."""
    began: float = 0
    is_over: bool = False

    def let_pass(self, datagram: bytes) -> bytes:
        """Drops all messages for `LOSS_SECONDS`. Then it lets a later message, if there is one, overtake the lost one.

        `datagram` is without its packet MAC.
        """
        name, first, count = struct.unpack_from(">10sQH", datagram)
        if self.is_over or first == 0 or count in (0, 0xFFFF) or len(datagram) == 20:
            return datagram
        starts = [20]
        for _ in range(count):
            starts.append(starts[-1] + 2 + int.from_bytes(datagram[starts[-1] : starts[-1] + 2], "big"))
        kinds = [datagram[start + 2 : start + 3] or b"?" for start in starts[:-1]]
        if not self.number:
            self.number = next((number for number, kind in enumerate(kinds, first) if kind in self.letters), 0)
            self.began = time.monotonic()
        if not self.number:
            return datagram
        if time.monotonic() - self.began < LOSS_SECONDS:
            return b""
        self.is_over = True
        if self.number != first or count == 1:
            return datagram
        return struct.pack(">10sQH", name, first + 1, count - 1) + datagram[starts[1] :]


class OrderRelay(threading.Thread):
    """Passes datagrams between the members and the venue. It can lose the engine's messages and its reports."""

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.loss: Loss | None = None
        self.drops_reports = False
        self.public = socket.socket(type=socket.SOCK_DGRAM)
        self.public.bind(PUBLIC)
        self.members: dict[socket.socket, tuple[str, int]] = {}
        """Each member has a socket of its own towards the venue."""
        self.engine: tuple[str, int] | None = None
        self.packet_key = b""
        """What the engine signs its packets with, if it does."""

    def to_venue(self, datagram: bytes, member: tuple[str, int]) -> None:
        if member not in self.members.values():
            self.members[socket.socket(type=socket.SOCK_DGRAM)] = member
        if datagram[22:23] == b"L" and datagram[26:32] == b"BRVO01":
            self.engine = member
            if any(datagram[78:94]):  # only an L with the server's nonce can log in
                self.packet_key = (
                    packet_key(ENGINE_KEY, b"C", datagram[62:94]) if datagram[24] & FLAG_PACKET_MAC else b""
                )
        elif (loss := self.loss) and member == self.engine:
            body = datagram[:-8] if self.packet_key else datagram
            if len(body) >= 20 and (passed := loss.let_pass(body)) != body:
                datagram = passed + (packet_tag(self.packet_key, passed) if passed and self.packet_key else b"")
        if datagram:
            next(own for own, it in self.members.items() if it == member).sendto(datagram, GATEWAY)

    def to_member(self, datagram: bytes, member: tuple[str, int]) -> None:
        name, _, count = struct.unpack_from(">10sQH", datagram)
        if not (self.drops_reports and name.startswith(b"BRVO01") and count not in (0, 0xFFFF)):
            self.public.sendto(datagram, member)

    def run(self) -> None:
        while True:
            for ready in select.select([self.public, *self.members], [], [])[0]:
                datagram, source = ready.recvfrom(65_536)
                if ready is self.public:
                    self.to_venue(datagram, source)
                else:
                    self.to_member(datagram, self.members[ready])


class FeedRelay(threading.Thread):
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
        found, times = [], {}
        for day in sorted((self.directory / "data").glob("2*")):
            for line in self.rialto("log", day.absolute(), "--no-ticks").splitlines():
                if parts := re.match(r" *(\d+) +(\d+):(\d+):([\d.]+) ", line):
                    times[parts[1]] = int(parts[2]) * 3600 + int(parts[3]) * 60 + float(parts[4])
                if parts := (
                    re.match(r" *(\d+) +\S+ +session 0 generation \d+ client \d+ verdict \d+ (\w+)(.*)", line)
                    or re.match(r" *(\d+) +\S+ +(Login) session 0( .*)", line)
                    or re.search(r" of command (\d+) report 0/\d+ (?:feed \d+ )?(\w+)(.*)", line)
                ):
                    found.append(Record(int(parts[1]), times.get(parts[1], 0), parts[2], parts[3]))
        return [record for record in found if record.command > after]

    def last_command(self) -> int:
        """That of the engine's last record."""
        return max((record.command for record in self.records()), default=0)

    def history(self) -> Iterator[tuple[Record, int, dict[str, tuple[Record, int]]]]:
        """Each record, with the engine's position and its open orders in ALPH afterwards."""
        orders: dict[str, tuple[Record, int]] = {}
        bought: dict[tuple[str, str], int] = {}
        for record in self.records():
            is_new = record.kind == "Accepted" and record["symbol"] == '"ALPH"'
            replaced = orders.pop(record["old_urn"], None) if record.kind == "Replaced" else None
            if is_new or replaced:
                orders[record["urn"]] = record, int(record["quantity"])
            elif record.kind == "Broken":
                bought.pop((record["match_number"], record["urn"]), None)
            elif record.kind in ("Executed", "Canceled") and record["urn"] in orders:
                begun = orders[record["urn"]][0]
                orders[record["urn"]] = begun, int(record["leaves"])
                if record.kind == "Executed":
                    sign = 1 if begun["side"] == "Buy" else -1
                    bought[record["match_number"], record["urn"]] = sign * int(record["quantity"])
            orders = {urn: order for urn, order in orders.items() if order[1]}
            yield record, sum(bought.values()), dict(orders)

    def orders_sent(self, after: int) -> list[Record]:
        """The engine's new orders and replaces in ALPH behind a command."""
        known = {urn for _, _, orders in self.history() for urn in orders}
        return [
            it
            for it in self.records(after)
            if (it.kind == "Enter" and it["symbol"] == '"ALPH"') or (it.kind == "Replace" and it["old_urn"] in known)
        ]

    def open_orders(self) -> dict[str, tuple[Record, int]]:
        """The engine's, by reference: the report that began each, and its open shares."""
        return [{}, *(orders for _, _, orders in self.history())][-1]

    def state(self) -> State:
        *_, (_, position, orders) = self.history()
        return State(position, frozenset((int(urn), order[1]) for urn, order in orders.items()))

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

    def __init__(self, venue: Venue, output: Path, seconds: float) -> None:
        self.venue, self.output, self.seconds = venue, output, seconds
        self.feed, self.orders = FeedRelay(), OrderRelay()
        self.fills: list[Record] = []
        self.feed.start()
        self.orders.start()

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

    def statements(self) -> list[State]:
        """Those that the engine has printed."""
        text = self.output.read_text(errors="replace") if self.output.exists() else ""
        return [
            State(int(position), frozenset((int(urn), int(left)) for urn, left in re.findall(r"(\d+):(\d+)", orders)))
            for position, orders in re.findall(r"\bstate ALPH position (-?\d+) open((?: \d+:\d+)*) *\n", text)
        ]

    def await_statement(self) -> str:
        """Waits until the engine states what the venue's log has. It may change its orders while the log is read."""
        deadline = time.monotonic() + self.seconds
        while True:
            before = max(len(self.statements()) - 1, 0)
            true, stated = self.venue.state(), self.statements()
            if true in stated[before:]:
                return f"it states `{true}`, as the log has it"
            if time.monotonic() > deadline:
                said = f"states `{stated[-1]}`" if stated else "has printed no line `state ALPH position N open ...`"
                raise Failed(f"after {self.seconds:g} s, the engine {said}, and the log has `{true}`")
            time.sleep(0.2)

    def trade(self) -> Record:
        """Trades with the engine's best order, on each side in turn. One share of it stays open."""

        def sides() -> list[list[tuple[Record, int]]]:
            orders = [order for order in self.venue.open_orders().values() if order[1] > 1]
            return [its for side in ("Buy", "Sell") if (its := [it for it in orders if it[0]["side"] == side])]

        begun = self.venue.last_command()
        deadline = time.monotonic() + self.seconds
        # An engine that moves its orders can be gone when the other member's order arrives.
        while not (executed := [it for it in self.venue.records(begun) if it.kind == "Executed"]):
            if time.monotonic() > deadline:
                raise Failed(f"after {self.seconds:g} s, the engine has no open order of two shares or more")
            if quoted := sides():
                orders = quoted[len(self.fills) % len(quoted)]
                best, verb = (max, "sell") if orders[0][0]["side"] == "Buy" else (min, "buy")
                order, shares = best(orders, key=lambda it: float(it[0]["price"]))
                self.venue.rialto("order", verb, "ALPH", shares - 1, order["price"], "--tif", "ioc", "--user", "ALFA01")
            time.sleep(0.2)
        self.fills.append(executed[0])
        return executed[0]

    def entry(self) -> str:
        accepted = self.await_record(0, "Accepted")
        return f"command {accepted.command}: an order is accepted; {self.await_orders()} are open"

    def partial_fill(self) -> str:
        fill = self.trade()
        return f"command {fill.command}: {fill['quantity']} shares execute; {self.await_statement()}"

    def change(self) -> str:
        """A timer hits a tenth of its own period four times in a row once in 10,000 tests."""
        time.sleep(WATCH_SECONDS)
        limit, slowest = 0.0, 0.0
        for _ in range(4):
            time.sleep(random.uniform(0.5, 1.5))
            fill = self.trade()
            if not limit:
                sent = [it.time for it in self.venue.orders_sent(0)]
                began = fill.time - WATCH_SECONDS
                times = [began, *(at for at in sent if began < at < fill.time), fill.time]
                limit = max(later - earlier for earlier, later in itertools.pairwise(times)) / 10
            self.until("the engine has not answered an execution", partial(self.venue.orders_sent, fill.command))
            reaction = self.venue.orders_sent(fill.command)[0]
            slowest = max(slowest, reaction.time - fill.time)
            if slowest > limit:
                raise Failed(
                    f"command {reaction.command} comes {slowest * 1000:.0f} ms after an execution. That can be a timer: "
                    f"in a quiet market the engine sends nothing for {limit * 10_000:.0f} ms"
                )
        return f"it answers four executions within {slowest * 1000:.1f} ms, and may take {limit * 1000:.1f} ms"

    def bust(self) -> str:
        if not self.fills:
            raise Failed("there was no execution to bust")
        act = self.venue.act(f"bust {self.fills[-1]['match_number']}")
        self.await_record(act - 1, "Broken")
        # An engine that has stopped at the report does not notice this.
        self.await_record(self.venue.act("cancel --firm BRVO"), "Accepted")
        return f"command {act}: the match is busted, and the engine goes on; {self.await_statement()}"

    def check_none_doubled(self, since: int) -> None:
        """At no moment after this command may the engine have had more open orders than at any moment before."""
        counts = [(record.command > since, len(orders)) for record, _, orders in self.venue.history()]
        most, count = (max((n for is_later, n in counts if is_later == later), default=0) for later in (False, True))
        if count > most:
            raise Failed(f"the engine has had {count} open orders after command {since}, and at most {most} before")

    def lost_order(self) -> str:
        before = self.await_orders()
        self.orders.loss = loss = Loss(b"O")
        try:
            act = self.venue.act("cancel --firm BRVO")
            self.until("the engine has not sent an order again", lambda: loss.is_over)
        finally:
            self.orders.loss = None
        self.until(f"the engine has not its {before} orders again", lambda: len(self.venue.open_orders()) >= before)
        self.await_orders()
        self.check_none_doubled(act)
        return f"message {loss.number} is lost, and no order is doubled; {self.await_statement()}"

    def lost_report(self) -> str:
        self.await_orders()
        self.orders.drops_reports = True
        try:
            fill = self.trade()
            self.until("the engine still has open orders without its reports", lambda: not self.venue.open_orders())
        finally:
            self.orders.drops_reports = False
        self.await_orders()
        return f"the reports from command {fill.command} on are lost, and it cancels; then {self.await_statement()}"

    def halt(self) -> str:
        self.await_orders()
        begun = self.venue.act("halt ALPH")
        try:
            # The time that the engine has to read the halt in the feed.
            time.sleep(1)
            act = self.venue.act("cancel --firm BRVO")
            time.sleep(WATCH_SECONDS)
            sent = self.venue.orders_sent(act)
        finally:
            ended = self.venue.act("resume ALPH")
        if sent:
            raise Failed(f"command {sent[0].command}: the engine sends an order in the halt, {len(sent)} in all")
        return f"commands {begun} to {ended}: it sends no order; {self.await_orders()} are open afterwards"

    def allowance(self) -> str:
        before, dropped = self.await_orders(), self.venue.dropped()
        begun = self.venue.act("limit BRVO01 --rate 1 --burst 2")
        try:
            # The venue tells the allowance at least every second.
            time.sleep(1.5)
            act = self.venue.act("cancel --firm BRVO")
            for _ in range(WATCH_SECONDS * 4):
                time.sleep(0.25)
                self.venue.act("cancel --firm BRVO")
            rejected = sum(record.kind == "Rejected" for record in self.venue.records(act))
        finally:
            ended = self.venue.act("limit BRVO01 --rate 5000 --burst 500")
        self.until(f"the engine has not its {before} orders again", lambda: len(self.venue.open_orders()) >= before)
        self.await_orders()
        dropped = self.venue.dropped() - dropped
        evidence = f"commands {begun} to {ended}: orders rejected {rejected}, datagrams dropped {dropped}"
        # A datagram that is delayed can make the next one look too early, but only once.
        if rejected + dropped > 1:
            raise Failed(evidence)
        return f"{evidence}; the orders are back afterwards"

    def feed_loss(self) -> str:
        self.await_orders()
        requests = self.venue.repair_requests()
        self.feed.is_cut = True
        self.venue.rialto("order", "buy", "BETA", 1, "1.00", "--user", "ALFA01")
        time.sleep(0.3)
        self.feed.is_cut = False
        self.until("the engine has not asked for the lost message", lambda: self.venue.repair_requests() > requests)
        return f"a message is lost on both lines, and the engine asks for it; {self.await_orders()} orders are open"

    def feed_silence(self) -> str:
        self.await_orders()
        self.feed.is_cut = True
        try:
            self.until("the engine still has open orders without a feed", lambda: not self.venue.open_orders())
            emptied = self.venue.last_command()
            time.sleep(WATCH_SECONDS)
            if blind := [record for record in self.venue.records(emptied) if record.kind == "Enter"]:
                raise Failed(f"command {blind[0].command}: the engine enters an order without a feed")
        finally:
            self.feed.is_cut = False
        self.await_orders()
        return f"command {emptied}: its last order is gone, and it enters none until the feed is back"

    def lost_cancel(self) -> str:
        self.await_orders()
        self.orders.loss = loss = Loss(b"XC")
        self.feed.is_cut = True
        try:
            self.until("the engine has not canceled without a feed", lambda: loss.number)
            self.until(f"an order is open, as message {loss.number} was lost", lambda: not self.venue.open_orders())
            stated = self.await_statement()
        finally:
            self.orders.loss, self.feed.is_cut = None, False
        self.await_orders()
        return f"message {loss.number} is lost, and all its orders go; {stated}"

    def cancel(self) -> str:
        record = self.await_record(0, "Cancel", "MassCancel")
        return f"command {record.command}: {record.kind}"

    def comes_back(self, before: int, after: int) -> str:
        """The engine must notice that its orders go, and must not end with more than `before`."""
        self.until("the engine is not logged in", lambda: "BRVO01" in self.logged_in())
        count = self.await_orders()
        if count > before:
            raise Failed(f"the engine has {count} open orders, and had {before} before command {after}")
        self.check_none_doubled(after)
        entered = self.await_record(self.venue.act("cancel --firm BRVO"), "Accepted")
        stated = self.await_statement()
        return f"it has {count} open orders, and had {before}; command {entered.command}: it enters another; {stated}"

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

    STEPS = (
        entry,
        partial_fill,
        change,
        bust,
        lost_order,
        lost_report,
        halt,
        allowance,
        feed_loss,
        feed_silence,
        lost_cancel,
        cancel,
        disconnect,
        restart,
    )


def checksum(path: Path) -> str:
    """Of a directory it is that of the lines which `sha256sum` prints for its files, in the order of their names."""
    if path.is_dir():
        names = sorted(str(file.relative_to(path)) for file in path.rglob("*") if file.is_file())
        return hashlib.sha256("".join(f"{checksum(path / name)}  {name}\n" for name in names).encode()).hexdigest()
    return hashlib.sha256(path.read_bytes()).hexdigest()


def describe(engine: list[str], named: list[Path]) -> str:
    """The engine's command, and the checksums of its program, of the files in its command, and of the named ones."""
    files = [Path(part) for word in engine[1:] for part in re.split("[=:]", word) if os.path.isfile(part)] + named
    if engine:
        program = shutil.which(engine[0])
        if not program:
            raise Broken(f"{engine[0]}: there is no such program")
        if not files and re.fullmatch(INTERPRETERS, Path(program).name):
            raise Broken(f"{engine[0]} is not the engine itself: name the engine's files with --file")
        files.insert(0, Path(program))
    lines = [shlex.join(engine) or "started by hand", *(f"SHA-256 of {file}: {checksum(file)}" for file in files)]
    return "\n         ".join(lines if files else [*lines, "not identified: no --file was given"])


def check_start(directory: Path) -> None:
    """Raises `Broken` for the usual mistakes, before anything is written."""
    if directory.exists():
        raise Broken(f"{directory} exists: give a new directory after --out")
    with socket.socket(type=socket.SOCK_DGRAM) as probe:
        try:
            probe.bind(PUBLIC)
        except OSError as why:
            raise Broken(f"UDP port {PUBLIC[1]}: {why.strerror}. Stop the practice venue first") from why


def certify(directory: Path, engine: list[str], seconds: float, files: list[Path], fails_fast: bool) -> bool:
    """Runs all steps, and writes the result. Returns True if all have passed."""
    began, described = datetime.now(timezone.utc), describe(engine, files)  # noqa: UP017 (Python 3.10)
    check_start(directory)
    directory.mkdir(parents=True)
    venue, output, process = Venue(directory), directory / "engine.txt", None
    lines = [f"date:    {began:%Y-%m-%d %H:%M} UTC", f"venue:   {venue.rialto('--version').strip()}"]
    lines += [f"engine:  {described}", f"time to react: {seconds:g} s", ""]
    failed = []
    try:
        certification = Certification(venue, output, seconds)
        venue.start()
        if engine:
            with output.open("wb") as file:
                process = subprocess.Popen(engine, stdout=file, stderr=file)
        else:
            input(f"The venue is ready. Start the engine with its output in {output}, and press Enter. ")
        for step in Certification.STEPS:
            name = step.__name__.replace("_", " ")
            try:
                lines.append(f"passed  {name}: {step(certification)}")
            except Failed as why:
                failed.append(name)
                ended = " The engine has ended." if process and process.poll() is not None else ""
                lines.append(f"FAILED  {name}: {why}.{ended}")
            print(lines[-1], flush=True)
            if failed and (fails_fast or "entry" in failed or (process and process.poll() is not None)):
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
    parser.add_argument(
        "--file", type=Path, action="append", default=[], help="a further file or directory of the engine"
    )
    parser.add_argument("--fail-fast", action="store_true", help="end at the first step that fails")
    parser.add_argument("engine", nargs="*", help="the engine's command, behind --")
    given = parser.parse_args()
    try:
        return 0 if certify(given.out, given.engine, given.seconds, given.file, given.fail_fast) else 1
    except (Broken, OSError) as why:
        print(f"The test could not be run: {why}", file=sys.stderr)
        return 2
    except EOFError:
        print("The test could not be run: nobody can press Enter. Give the engine's command after --", file=sys.stderr)
        return 2


if __name__ == "__main__":
    sys.exit(main())
