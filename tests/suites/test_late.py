"""Subscribers who join a trading venue late have the books of one who has followed the feed from message 1.

RATE (orders a second), AFTER (messages before they join) and JOINERS in the environment replace the values here.
bench/README.md has the values of its measurement.
"""

import asyncio
import json
import struct
from pathlib import Path
from typing import NamedTuple

import pytest
from harness import Venue, program, rialto, run, setting
from nasdaq_protocols import soup

RATE = setting("RATE", 5000)
AFTER = setting("AFTER", 20_000)
JOINERS = setting("JOINERS", 20)
ADD = struct.Struct(">x H 2x 6x Q c I 8s I")  # locate, reference, side, shares, symbol, price


class Demo(NamedTuple):
    config: Path
    snapshot_server: tuple[str, int]


@pytest.fixture(scope="module")
def demo():
    """`rialto demo --serve`, once its feed has had 20,000 messages."""
    with Venue() as venue:
        command = program("rialto"), "demo", "--serve", "--rate", RATE
        process = venue.spawn("demo", command, {"TMPDIR": str(venue.directory)})
        try:
            process.expect("^Ctrl-C")
            host, port = process.expect(r"^snapshots for late joiners: (.*):(\d+)\n").groups()
            (file,) = venue.directory.glob("rialto-demo-*/rialto.toml")
            rialto("feed", "--config", file, "--from", 1, "--count", 20_000, "--quiet")
            yield Demo(file, (host, int(port)))
        finally:
            print(process.output()[-3000:])
            process.stop()


async def snapshot(server):
    """The name of the feed's session, and the messages of a GLIMPSE snapshot as nasdaq-protocols reads them."""
    session = await soup.connect_async(server, "ANYONE", "", "", sequence=1)
    messages = []
    while not messages or messages[-1][:1] != b"G":
        message = await asyncio.wait_for(session.receive_msg(), 30)
        if isinstance(message, soup.SequencedData):
            messages.append(bytes(message.data))
    name = session.session_id.session
    await session.close()
    return name, messages


def recorded(file):
    """The messages of a recording: each has its length in front."""
    data, at = file.read_bytes(), 0
    while at < len(data):
        (length,) = struct.unpack_from(">H", data, at)
        yield data[at + 2 : at + 2 + length]
        at += 2 + length


def books(messages):
    """Open orders by reference, each in the order in which it entered its queue: locate, side, shares, price."""
    orders = {}

    def take(reference, shares):
        locate, side, left, price = orders[reference]
        if left == shares:
            del orders[reference]
        else:
            orders[reference] = (locate, side, left - shares, price)

    for message in messages:
        kind = message[:1]
        if kind == b"A":
            locate, reference, side, shares, _, price = ADD.unpack(message)
            orders[reference] = (locate, side, shares, price)
        elif kind in (b"E", b"X"):
            take(*struct.unpack_from(">QI", message, 11))
        elif kind == b"D":
            del orders[struct.unpack_from(">Q", message, 11)[0]]
        elif kind == b"U":
            old, new, shares, price = struct.unpack_from(">QQII", message, 11)
            locate, side, _, _ = orders.pop(old)
            orders[new] = (locate, side, shares, price)
    return orders


def queues(orders):
    """References and shares by symbol, side and price."""
    found = {}
    for reference, (locate, side, shares, price) in orders.items():
        found.setdefault((locate, side, price), []).append((reference, shares))
    return found


def test_many_who_join_at_once_get_the_books_of_the_whole_feed(demo):
    arguments = "--config", demo.config, "--after", AFTER, "--joiners", JOINERS
    print(run(program("rialto-bench"), "join", *arguments, seconds=None))


def test_a_stock_client_reads_a_snapshot_with_the_queues_of_the_whole_feed(demo, tmp_path):
    session, messages = asyncio.run(snapshot(demo.snapshot_server))
    kinds = b"".join(message[:1] for message in messages)
    symbols, orders = kinds.count(b"R"), kinds.count(b"A")
    assert symbols > 0 and orders > 0
    assert kinds == b"S" + b"R" * symbols + b"H" * symbols + b"A" * orders + b"G", "not in the order of the standard"

    count, file = int(messages[-1][1:]) - 1, tmp_path / "recording"
    until_the_snapshot = "--session", session, "--from", 1, "--count", count
    rialto("feed", "--config", demo.config, *until_the_snapshot, "--record", file, "--quiet")
    followed = list(recorded(file))
    assert len(followed) == count
    assert queues(books(messages)) == queues(books(followed))


def test_the_book_of_rialto_feed_begins_with_a_snapshot_and_not_with_repair(demo):
    output = rialto("feed", "--config", demo.config, "--book", "ALPH", "--seconds", 3, "--json")
    figures = json.loads(output.splitlines()[-1])
    assert figures["snapshot"] and figures["contradiction"] is None and figures["lost"] == 0, figures
    assert figures["repaired"] < figures["snapshot"]["next"] // 2, figures
