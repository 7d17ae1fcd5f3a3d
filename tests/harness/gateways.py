"""Clients of the gateways (docs/gateways.md): a small FIX engine and a SoupBinTCP client. Both keep their numbers from
one connection to the next, and fail the test if the gateway breaks the rules of the session."""

import re
import socket
import ssl
import struct
import time
from collections import defaultdict
from collections.abc import Callable, Mapping
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Self, TypeVar

from . import config as configs
from .config import Config
from .network import LOOPBACK
from .process import TIMEOUT_SECONDS, rialto, until

Address = tuple[str, int]
Fields = dict[int, str]
T = TypeVar("T")
OUCH, FIX = (LOOPBACK.address, 9011), (LOOPBACK.address, 9012)
PASSWORD = "secret"
HEADER = {8, 9, 10, 34, 43, 52, 97, 122}
"""The tags that may differ when a message is sent again."""


def settings() -> Config:
    """ALFA trades ALPH over FIX (ALFAFX) and SoupBinTCP (ALFASB), and has the drop copy ALFADC over both. BRVO trades
    over UDP (BRVO01). They are the sessions 0 (BRVO01), 1 and 2."""
    config = configs.market(["ALPH"])
    config["capacity"] |= {"orders_max": 100_000, "price_pages_max": 256}
    config["gateway"]["services_key"] = "5e" * 32
    config["orders"] = {"lasting_max": 100}
    for firm, account, user in (("BRVO", "B001", "BRVO01"), ("ALFA", "A001", "ALFAFX")):
        rich = {"cash": "100000000000.00", "shares": 1_000_000_000, "order_quantity_max": 500_000}
        configs.add_firm(config, firm, account, user, **rich)
    config["firm"][1]["self_match"] = "none"  # its two brokers share an account, and trade with each other
    del config["session"][1]["key"]
    config["session"][1] |= {"services": True, "rate": 100_000, "burst": 100_000}
    config["session"].append(config["session"][1] | {"user": "ALFASB"})
    logins = [login("ALFAFX", "fix"), login("ALFASB", "ouch")]
    logins += [login("ALFADC", protocol, drop_copy=True, firm="ALFA") for protocol in ("fix", "ouch")]
    config["serve"] = {"ouch": "%s:%d" % OUCH, "fix": "%s:%d" % FIX, "login": logins}
    return config


def login(user: str, protocol: str, **keys: object) -> Config:
    """A table `[[serve.login]]`."""
    return {"user": user, "protocol": protocol, "password": PASSWORD, "allow": [LOOPBACK.address], **keys}


def logged(day: Path) -> dict[int, list[dict[str, str]]]:
    """The reports in a day's event log, by session. Each has the fields that `rialto log` prints, and its `kind`."""
    reports = defaultdict(list)
    log = rialto("log", day, "--log", "event")
    for session, kind, rest in re.findall(r" report (\d+)/\d+ (?:feed \d+ )?(\w+)(.*)", log):
        fields = {name: value.strip('"') for name, value in re.findall(r' (\w+) ("[^"]*"|\S+)', rest)}
        reports[int(session)].append(fields | {"kind": kind})
    return reports


class Client:
    """What both protocols share. Nothing is read but in `poll` and in the calls that wait."""

    def __init__(self, user: str, address: Address) -> None:
        self.user, self.address, self.password = user, address, PASSWORD
        self.source = LOOPBACK.address
        self.tls: ssl.SSLContext | None = None
        self.socket: socket.socket | None = None
        self.is_in = False
        self._received = b""

    def connect(self) -> None:
        """A new connection without a login, if the address takes one."""
        self.close()
        with suppress(OSError):
            plain = socket.create_connection(self.address, TIMEOUT_SECONDS, (self.source, 0))
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.socket = self.tls.wrap_socket(plain, server_hostname="localhost") if self.tls else plain

    def close(self) -> None:
        """Goes without a word. What it has not read is lost."""
        if self.socket:
            self.socket.close()
        self.socket, self.is_in, self._received = None, False, b""

    def write(self, data: bytes) -> None:
        """Without a connection the bytes are lost."""
        if self.socket:
            self.socket.settimeout(TIMEOUT_SECONDS)
            with suppress(ConnectionError, ssl.SSLError):  # `poll` finds out
                self.socket.sendall(data)

    def poll(self, seconds: float = 0.02) -> None:
        """Takes what comes first within this time."""
        assert self.socket, f"{self.user} has no connection: {self.last_words()}"
        self.socket.settimeout(seconds)
        try:
            data = self.socket.recv(1 << 16)
        except TimeoutError:
            return
        except OSError:
            data = b""
        self._received += data
        while self._take():
            pass
        if not data:
            self.close()

    def wait(self, what: str, condition: Callable[[], T | None]) -> T:
        """Polls until `condition` returns a true value, and returns that."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while not (value := condition()):
            assert time.monotonic() < deadline, f"{self.user} waits for {what}: {self.last_words()}"
            self.poll()
        return value

    def is_closed(self) -> str:
        """Waits until the gateway closes the connection. Returns `last_words`."""
        self.wait("the end", lambda: not self.socket)
        return self.last_words()

    def try_login(self) -> bool:
        self.connect()
        self._log_in()
        self.wait("the answer to its login", lambda: self.is_in or not self.socket)
        return self.is_in

    def log_in(self) -> Self:
        """Tries until it is accepted."""
        until(f"{self.user} is logged in", self.try_login)
        return self

    def last_words(self) -> str:
        """The last thing that the gateway sent, as text."""
        raise NotImplementedError

    def _log_in(self) -> None:
        raise NotImplementedError

    def _take(self) -> bool:
        """Handles the first message of `_received`, if it is whole."""
        raise NotImplementedError


class Soup(Client):
    """Logs in with the number after its last report, and sends again the orders that have no answer."""

    def __init__(self, user: str = "ALFASB", first: int = 1) -> None:
        super().__init__(user, OUCH)
        self.first, self.session, self.urn = first, b"", 0
        self.reports: list[bytes] = []
        """From the number `first` on."""
        self.unanswered: dict[int, bytes] = {}
        self._last, self._written = b"", 0.0

    def send(self, payload: bytes, kind: bytes = b"U") -> None:
        self._written = time.monotonic()
        self.write(struct.pack(">Hc", len(payload) + 1, kind) + payload)

    def enter(self, side: str, shares: int, cents: int, tif: str = "0") -> int:
        """Sends an order, and returns its UserRefNum, which is also its ClOrdID."""
        self.urn += 1
        order = struct.pack(">cIcI8sQ", b"O", self.urn, side.encode(), shares, b"ALPH    ", cents * 100)
        self.unanswered[self.urn] = order + f"{tif}YPNN{self.urn:<14}\0\0".encode()
        self.send(self.unanswered[self.urn])
        return self.urn

    def cancel(self, urn: int) -> None:
        self.send(struct.pack(">cII", b"X", urn, 0))

    def settle(self) -> None:
        """Waits until it has every report that the exchange has made so far."""
        before = len(self.reports)
        self.send(b"Q")
        self.wait("the answer to Q", lambda: self.kinds().count("Q", before) and not self.unanswered)

    def kinds(self) -> str:
        """The letters of its reports."""
        return bytes(report[0] for report in self.reports).decode()

    def last_words(self) -> str:
        return self._last.decode(errors="replace")

    def _log_in(self) -> None:
        number = self.first + len(self.reports)
        self.send(f"{self.user:6}{self.password:10}{self.session.decode():10}{number:20}".encode(), b"L")

    def _take(self) -> bool:
        end = 2 + int.from_bytes(self._received[:2])
        if len(self._received) < end:
            if self.is_in and time.monotonic() > self._written + 1:
                self.send(b"", b"R")
            return False
        self._last, self._received = self._received[2:end], self._received[end:]
        kind, payload = self._last[:1], self._last[1:]
        if kind == b"A":
            self.is_in, self.session = True, payload[:10]
            if not self.reports:
                self.first = int(payload[10:])
            assert int(payload[10:]) == self.first + len(self.reports), f"{self.user} is given another number"
            for order in self.unanswered.values():
                self.send(order)
        elif kind == b"S":
            self.reports.append(payload)
            if payload[:1] in b"AJ":
                self.unanswered.pop(int.from_bytes(payload[9:13]), None)
        return True


def order(side: str, shares: int, cents: int, tif: str = "0") -> Fields:
    """The fields of a limit order in FIX, without its ClOrdID."""
    return {55: "ALPH", 54: "1" if side == "B" else "2", 38: str(shares), 40: "2", 44: f"{cents / 100:.2f}", 59: tif}


def frame(body: bytes, version: str = "FIX.4.4") -> bytes:
    """Adds BeginString, BodyLength and CheckSum."""
    message = f"8={version}\x019={len(body)}\x01".encode() + body
    return message + b"10=%03d\x01" % (sum(message) % 256)


def content(message: Fields) -> Fields:
    """A message without `HEADER`."""
    return {tag: value for tag, value in message.items() if tag not in HEADER}


class Fix(Client):
    """Keeps its numbers while its address stays, and fills gaps in both directions. At another address it logs on with a
    reset, drops the reports that it knows, and sends the requests without an answer again with PossResend."""

    def __init__(self, user: str = "ALFAFX", version: str = "FIX.4.4") -> None:
        super().__init__(user, FIX)
        self.version, self.heartbeat_seconds = version, 30
        self.logon_tags: Fields = {}
        """Further tags of its Logons."""
        self.numbered_by: Address | None = FIX
        """Whose numbers it has. With any other value, the next Logon asks for a reset."""
        self.reports: dict[str, Fields] = {}
        """Execution reports by ExecID, in the order of their arrival; none of an order's status."""
        self.answers: dict[str, Fields] = {}
        """The first answer to each ClOrdID."""
        self.unanswered: dict[str, Fields] = {}
        self.repeated = {43: 0, 97: 0}
        """Requests that it has sent again, by the tag that says so."""
        self.sent: list[Fields] = []
        self.received: dict[int, Fields] = {}
        self.expected = 1
        self._early: dict[int, Fields] = {}
        self._asked_up_to = 0
        self._last: Fields = {}

    def encode(self, fields: Mapping[int, object]) -> bytes:
        """A message with the next number, unless `fields` has one. It counts as sent."""
        now = datetime.now(UTC).strftime("%Y%m%d-%H:%M:%S.%f")[:-3]
        head = {35: "", 49: self.user, 56: "RIALTO", 34: len(self.sent) + 1, 52: now}
        head |= {tag: fields[tag] for tag in (43, 97, 122) if tag in fields}
        message = {tag: str(value) for tag, value in (head | dict(fields)).items()}
        if 34 not in fields:
            self.sent.append(message)
        return frame("".join(f"{tag}={value}\x01" for tag, value in message.items()).encode(), self.version)

    def send(self, fields: Mapping[int, object]) -> None:
        self.write(self.encode(fields))

    def request(self, kind: str, id: str, fields: Fields) -> None:
        self.unanswered[id] = {35: kind, 11: id, **fields}
        self.send(self.unanswered[id])

    def ask(self, kind: str, id: str, fields: Fields) -> Fields:
        """Sends a request, and returns its answer."""
        self.answers.pop(id, None)
        self.request(kind, id, fields)
        return self.wait(f"an answer to {id}", lambda: self.answers.get(id))

    def settle(self) -> None:
        """Waits until all requests are answered, and then a TestRequest."""
        self.wait("all answers", lambda: not self.unanswered)
        name = f"test-{len(self.sent)}"
        self.send({35: 1, 112: name})
        self.wait("a Heartbeat", lambda: any(message.get(112) == name for message in self.received.values()))

    def last_words(self) -> str:
        return "|".join(f"{tag}={value}" for tag, value in self._last.items())

    def _log_in(self) -> None:
        logon = {35: "A", 98: 0, 108: self.heartbeat_seconds} | ({554: self.password} if "4.4" in self.version else {})
        logon |= {} if 554 in logon else {95: len(self.password), 96: self.password}
        logon |= self.logon_tags
        self._early, self._asked_up_to = {}, 0
        if self.socket:
            self.send(logon | ({} if self.numbered_by == self.address else {34: 1, 141: "Y"}))

    def _take(self) -> bool:
        head = re.match(rb"8=FIX\.4\.\d\x019=(\d+)\x01", self._received)
        assert head or len(self._received) < 20, self._received[:200]
        if not head or len(self._received) < (end := head.end() + int(head[1]) + 7):
            return False
        data, self._received = self._received[:end], self._received[end:]
        assert data == frame(data[head.end() : -7], self.version), data
        self._last = message = {int(tag): value for tag, value in re.findall(r"(\d+)=(.*?)\x01", data.decode())}
        if message[35] == "A" or self.is_in:  # the Logout that refuses a Logon has no place in the numbers
            self._sort(message)
        return True

    def _sort(self, message: Fields) -> None:
        number = int(message[34])
        if message[35] == "A":
            self.is_in = True
            if message.get(141) == "Y":
                self.numbered_by, self.sent, self.received, self.expected = self.address, [{35: "A"}], {}, 1
                for request in self.unanswered.values():
                    self.repeated[97] += 1
                    self.send(request | {97: "Y"})
        elif message[35] == "2":
            self._send_again(int(message[7]), int(message[16]) or len(self.sent))
        if number < self.expected:
            assert message.get(43) == "Y", f"{self.user} expects {self.expected}: {message}"
            first = self.received.get(number, {})
            assert message[35] == "4" or content(message) == content(first), f"one number for {first} and {message}"
            if message[35] == "4":
                self.expected = max(self.expected, int(message[36]))
        else:
            self._early[number] = message
        while self.expected in self._early:
            self._handle(self._early.pop(self.expected))
        self._early = {number: early for number, early in self._early.items() if number > self.expected}
        if self._early and self.expected > self._asked_up_to:
            self._asked_up_to = max(self._early)
            self.send({35: 2, 7: self.expected, 16: 0})

    def _send_again(self, first: int, last: int) -> None:
        for number, old in enumerate(self.sent[first - 1 : last], first):
            again: dict[int, object] = {34: number, 43: "Y", 122: old[52]}
            if 11 in old:
                self.repeated[43] += 1
                self.send({tag: value for tag, value in old.items() if tag != 52} | again)
            else:
                self.send(again | {35: 4, 123: "Y", 36: number + 1})

    def _handle(self, message: Fields) -> None:
        self.received[self.expected] = message
        self.expected = int(message[36]) if message[35] == "4" else self.expected + 1
        assert message[35] not in "3j", f"{self.user} gets a reject: {message}"
        if message[35] == "1":
            self.send({35: 0, 112: message[112]})
        if message[35] == "8" and message[17] != "0":
            first = self.reports.setdefault(message[17], message)
            assert first is message or message.get(97) == "Y", f"{self.user} gets a report twice: {first} {message}"
            assert content(first) == content(message), f"one ExecID for {first} and {message}"
        if 11 in message:
            self.answers.setdefault(message[11], message)
            self.unanswered.pop(message[11], None)
