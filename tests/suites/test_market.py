"""Market data of the services: REST, stream and multicast show the same market, also while programs are killed."""

import json
import re
import resource
import struct
import tempfile
import time
from pathlib import Path

from harness import LONG, REPOSITORY, Api, Venue, config, program, run, until

ADDRESS = "127.0.0.1:8080"
API = Api(f"http://{ADDRESS}")
LEVELS = ("1", "2", "candles")


def shows(**wanted):
    until(f"status {wanted}", lambda: API.get("/v1/status").items() >= wanted.items())


def witness(node, *arguments):
    """Trades, then compares the books of REST, stream and multicast at the same events, and candles with trades."""
    return node.venue.spawn("witness", [program("examples/witness"), node.file(), ADDRESS, *arguments])


def recorder(node, name, level, *arguments):
    """Records a feed from its first message into the file `name` of the node's directory."""
    return node.spawn(name, "feed", "--level", level, "--record", name, "--from", 1, "--quiet", "--json", *arguments)


def recording(process):
    """Waits for a recorder's end. Returns its messages, and its summary."""
    process.wait()
    data, messages, at = process.log.with_suffix("").read_bytes(), [], 0
    while at < len(data):
        (length,) = struct.unpack_from(">H", data, at)
        messages.append(data[at + 2 : at + 2 + length])
        at += 2 + length
    return messages, json.loads(re.search(r"^\{.*", process.output(), re.MULTILINE)[0])


def rest_book(symbol):
    """Bids and offers, best first: (price in 1/10,000, shares)."""
    book = API.get(f"/v1/symbols/{symbol}/book?depth=0")
    return [[(round(float(row[0]) * 10_000), row[1]) for row in book[side]] for side in ("bids", "asks")]


def check_feeds_against_rest(best_prices, levels):
    books, quotations = {}, {}
    for message in levels:
        if message[:1] == b"U":
            side, _, shares, symbol, price = struct.unpack_from(">cII8sI", message, 9)
            book = books.setdefault(symbol, {b"B": {}, b"S": {}})[side]
            if shares:
                book[price] = shares
            else:
                del book[price]
    for message in best_prices:
        if message[:1] == b"Q":
            symbol, *quotations[symbol] = struct.unpack_from(">8sxIIII", message, 9)
    assert books
    for symbol, book in books.items():
        bids, offers = sorted(book[b"B"].items(), reverse=True), sorted(book[b"S"].items())
        assert [bids, offers] == rest_book(symbol.decode().rstrip())
        assert quotations[symbol] == [*next(iter(bids), (0, 0)), *next(iter(offers), (0, 0))]


def check_late_book(node, level, depth):
    """`rialto feed --book` begins with a snapshot, and draws the book of REST."""
    *rows, summary = node.rialto("feed", "--level", level, "--book", "ALPH", "--json", "--seconds", 3).splitlines()
    summary = json.loads(summary)
    assert summary["snapshot"] and summary["lost"] == 0 and summary["contradiction"] is None, summary
    head = next(number for number, row in enumerate(rows) if "bid" in row and "offer" in row)
    sides = [[], []]
    for row in rows[head + 1 :]:
        bid, _, offer = row.replace(",", "").partition("|")
        for side, words in zip(sides, (bid.split()[::-1], offer.split()), strict=True):
            if words:
                side.append((round(float(words[0]) * 10_000), int(words[1])))
    assert sides == [side[:depth] for side in rest_book("ALPH")]


def test_all_views_agree_after_kills():
    with Venue(config.example() | {"serve": {"requests_per_second": 10_000}}) as venue:
        (node,) = venue.nodes
        node.rialto("serve", "--check")
        recorders = {level: recorder(node, f"live-{level}", level) for level in LEVELS}
        node.services.start()
        shows(exchange="not running")
        node.start()
        shows(exchange="running", market="open")

        kills = 20 if LONG else 5
        trader = witness(node, kills * 6)  # seconds: three times as long as the kills take
        for kill in range(1, kills + 1):
            time.sleep(1)
            node.services.process.kill()
            time.sleep(kill % 2 * 0.3)
            node.services.start()
            shows(exchange="running", market="open")
            if kill % 2 == 0:
                time.sleep(1)
                node.kill()
                shows(exchange="not running")
                node.start()
                shows(exchange="running")
        assert trader.alive(), "the orders ended before the kills"
        trader.wait()
        print(trader.output())

        whole = {}
        for level, process in recorders.items():
            process.stop()
            live, summary = recording(process)
            assert len(live) > 100
            assert (summary["lost"], summary["missing"], summary["other_venue"]) == (0, 0, None)
            # A subscriber that joins now gets the same messages by repair. A slow host needs longer for that.
            for seconds in (3, 12, 48):
                whole[level], summary = recording(
                    recorder(node, f"late-{level}-{seconds}", level, "--seconds", seconds)
                )
                if len(whole[level]) >= len(live) and summary["missing"] == 0:
                    break
            same = live == whole[level][: len(live)]
            assert same, f"level {level}: live and late subscribers have different messages"
        check_feeds_against_rest(whole["1"], whole["2"])
        check_late_book(node, "1", depth=1)
        check_late_book(node, "2", depth=10)

        commands = re.findall(r"^curl .*", (REPOSITORY / "docs/api.md").read_text(), re.MULTILINE)
        assert len(commands) >= 8
        for command in commands:
            run("bash", "-o", "pipefail", "-c", command)
        node.services.process.stop()


def test_the_demo_serves_and_leaves_nothing():
    with Venue() as venue:
        demo = venue.spawn("demo", [program("rialto"), "demo", "--serve"])
        demo.expect("^Ctrl-C")
        api = Api(demo.expect("^market data: (.*)\n")[1])
        until("a trade", lambda: re.search(r'"trades": [1-9]', json.dumps(api.get("/v1/statistics"))))
        directories = [Path(place, f"rialto-demo-{demo.pid}") for place in (tempfile.gettempdir(), "/dev/shm")]
        assert directories[0].exists()
        demo.stop()
        assert not any(directory.exists() for directory in directories)


def test_under_load():
    """Books and candles at 43,000 orders a second; then a crowd of good and bad clients while orders are measured."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))  # each connection is an open file
    settings = config.under_load(4, [f"S{n}" for n in range(100, 200)]) | {"serve": {"requests_per_second": 10_000}}
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        shows(exchange="running", market="open")
        # Seconds, orders a second, and the longest time of an answer in ms.
        trader = witness(node, *((60, 43_000, 1000) if LONG else (8, 43_000)))
        trader.wait(seconds=600)
        sizes = "" if LONG else "--idle 900 --readers 100 --deaf 10 --bad 300 --rounds 1 --seconds 4"
        crowd = run(program("examples/crowd"), node.file(), ADDRESS, "--pid", node.services.process.pid, *sizes.split())
        print(trader.output(), crowd)
