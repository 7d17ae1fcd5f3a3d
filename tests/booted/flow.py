"""Orders from outside the guest, through the client of examples/client.py, and the book that they must leave."""

import csv
import gzip
import importlib.util
import itertools
import struct
import time
from collections import defaultdict
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from harness import REPOSITORY

spec = importlib.util.spec_from_file_location("client", REPOSITORY / "examples/client.py")
assert spec and spec.loader
client: Any = importlib.util.module_from_spec(spec)
spec.loader.exec_module(client)

DATAGRAM_BYTES_MAX = 1400
HEAD_BYTES = 20
TIMEOUT_S = 120


class Session:
    """One broker. It sends a datagram again until the venue has answered all of it."""

    def __init__(self, gateway: tuple[str, int], user: str, key: str) -> None:
        self.client = client.Client(gateway, user, bytes.fromhex(key))
        self.client.login(TIMEOUT_S)
        self.reports: list[bytes] = []
        self.send([b"Q"])
        self.reports.clear()

    def send(self, blocks: list[bytes]) -> int:
        """Sends the blocks in one datagram, and collects their reports. Returns the datagram's size in bytes."""
        own = self.client
        datagram = client.packet(own.token, own.sequence, *blocks)
        own.sequence += len(blocks)
        deadline, due = time.monotonic() + TIMEOUT_S, 0.0
        while own.applied < own.sequence - 1 or own.next_report < own.known:
            now = time.monotonic()
            assert now < deadline, f"no answer to a datagram of {len(datagram)} bytes"
            if now >= due:
                own.send(datagram)
                due = now + 0.2
            # No heartbeat, which would give these messages up; and the client's own limit of silence is too short here.
            own.sent_at = own.heard_at = time.monotonic() + 1
            self.reports += [report for _, report in own.poll()]
        return len(datagram)

    def send_packed(self, blocks: list[bytes]) -> None:
        """Sends the blocks in full datagrams, as a broker sends its backlog."""
        batch: list[bytes] = []
        for block in blocks:
            if HEAD_BYTES + sum(2 + len(b) for b in [*batch, block]) > DATAGRAM_BYTES_MAX:
                self.send(batch)
                batch = []
            batch.append(block)
        self.send(batch)

    def fills(self) -> list[tuple[int, int, int]]:
        """For each match, in order: the resting order, the incoming order, and the shares."""
        matches: dict[int, dict[bytes, tuple[int, int]]] = defaultdict(dict)
        for report in self.reports:
            if report[:1] == b"E":
                urn, shares, _, liquidity, match = struct.unpack(">IIQcQ", report[9:34])
                matches[match][liquidity] = urn, shares
        return [(sides[b"A"][0], *sides[b"R"]) for sides in matches.values()]


@dataclass
class Recording:
    """The first rows of a command CSV as messages, and what the recording itself says that they do."""

    blocks: list[bytes] = field(default_factory=list)
    fills: list[tuple[int, int, int]] = field(default_factory=list)
    """As `Session.fills`."""
    book: dict[tuple[str, int], list[int]] = field(default_factory=dict)
    """For each side and price (1/10,000): its shares and its orders."""


@dataclass
class Order:
    urn: int
    side: str
    price: int
    total: int
    """Shares entered, less those that were canceled: what a cancel message states."""
    open: int


def read(path: Path, rows: int, symbol: str, first_urn: int) -> Recording:
    recording, urns = Recording(), itertools.count(first_urn)
    orders: dict[str, Order] = {}
    with gzip.open(path, "rt") as file:
        for row in itertools.islice(csv.DictReader(file), rows):
            op, side, price, shares = row["op"], row["side"], int(row["price_e4"]), int(row["qty"])
            if op in "NI":
                urn = next(urns)
                recording.blocks.append(client.order(urn, side.encode(), shares, symbol, price, op == "I"))
            if op == "N":
                orders[row["order_id"]] = Order(urn, side, price, shares, shares)
            elif op == "I":
                resting = orders[row["expect_resting_order_id"]]
                resting.open -= shares
                recording.fills.append((resting.urn, urn, shares))
            else:
                order = orders[row["order_id"]]
                order.total, order.open = (order.total - shares, order.open - shares) if op == "R" else (0, 0)
                recording.blocks.append(struct.pack(">cII", b"X", order.urn, order.total))
    for order in orders.values():
        if order.open:
            level = recording.book.setdefault((order.side, order.price), [0, 0])
            level[:] = level[0] + order.open, level[1] + 1
    return recording


def shown_book(picture: str) -> dict[tuple[str, int], list[int]]:
    """The last book that `rialto feed --book` has printed, as `Recording.book`."""
    book = {}
    for line in picture[picture.rindex("bid | offer") :].replace(",", "").splitlines()[1:]:
        if "|" in line:
            bid, ask = (half.split() for half in line.split("|"))
            for side, words in (("B", bid[::-1]), ("S", ask)):
                if words:
                    book[side, client.price(words[0])] = [int(words[1]), int(words[2])]
    return book
