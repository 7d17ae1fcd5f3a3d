"""A cluster from `rialto init` at the size of a real market, over two day changes.

Each day is checked from all sides: by the brokers, by a subscriber of each line that has no repair, and by the services of
each node. The nodes and their services start again shortly before each midnight, and then change the day by themselves.
"""

import csv
import itertools
import json
import runpy
import signal
import socket
import struct
import time
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from decimal import Decimal
from typing import NamedTuple

from harness import REPOSITORY, Api, Venue, faketime, rialto, until
from harness.founded import Founded
from test_founding import DAY, HOUR, NOON

SYMBOLS, ACCOUNTS, ORDERS, FIRMS, HOLDINGS = 1_000, 20_000, 50_000, 20, 5
CASH, SHARES = Decimal(100_000), 500
DATES = ["2027-03-01", "2027-03-02", "2027-03-03"]
HOSTS = ["127.0.0.1", "127.0.0.2", "127.0.0.3"]
CENT = 100
BEST_ASK = 1_001 * CENT
TRY_AGAIN = (0x0028, 0x0029)  # overloaded, and too fast
SO_RCVBUFFORCE = 33
Client = runpy.run_path(str(REPOSITORY / "examples/client.py"))["Client"]


def symbol(n):
    return f"S{n % SYMBOLS:03}"


def account(n):
    return str(10_000_000 + n)


def firm(n):
    """Of account `n`."""
    return f"F{n % FIRMS:02}"


class Order(NamedTuple):
    owner: int
    symbol: str
    side: str
    price: int
    shares: int

    @staticmethod
    def number(n):
        """Each symbol gets ten levels on each side. A level has two or three orders, which differ in their shares."""
        turn, owner = divmod(n, ACCOUNTS)
        level, sells = divmod(owner // SYMBOLS, 2)
        cents = 1_001 + level if sells else 999 - level
        return Order(owner, symbol(owner + turn), "BS"[sells], cents * CENT, 100 + turn)

    def message(self, n, urn, letters):
        """OUCH's Enter Order, good till canceled, with `n` as its ClOrdID and with the tag of its account."""
        terms = self.side.encode(), self.shares, self.symbol.encode().ljust(8), self.price
        tag = b"\x05\x02" + letters[account(self.owner)].encode()
        return struct.pack(">cIcI8sQ5s14sH", b"O", urn, *terms, b"1YPNN", b"%014d" % n, len(tag)) + tag


class Market:
    """What the venue must have."""

    def __init__(self):
        self.orders = [Order.number(n) for n in range(ORDERS)]
        self.cash = {account(n): CASH for n in range(ACCOUNTS)}
        self.shares = Counter({(account(n), symbol(n + k)): SHARES for n in range(ACCOUNTS) for k in range(HOLDINGS)})
        self.queues = defaultdict(list)
        """The numbers of the orders of each symbol, side and price, in the order of their priority."""

    def write_tables(self, directory):
        """Returns the options of `rialto init`."""
        tables = {
            "symbols": ["symbol,reference"] + [f"{symbol(n)},10.00" for n in range(SYMBOLS)],
            "accounts": ["account,firm,cash"] + [f"{account(n)},{firm(n)},{CASH}" for n in range(ACCOUNTS)],
            "holdings": ["account,symbol,shares"] + [f"{owner},{name},{SHARES}" for owner, name in self.shares],
        }
        for name, lines in tables.items():
            (directory / f"{name}.csv").write_text("\n".join(lines) + "\n")
        return [word for name in tables for word in (f"--{name}", directory / f"{name}.csv")]

    def take_priorities(self, books):
        """The firms send at the same time, so only the first day's feed tells which order came first."""
        numbers = {order[1:]: n for n, order in enumerate(self.orders)}
        for level, queue in books.items():
            self.queues[level] = [numbers[*level, shares] for shares in queue]
        assert sorted(itertools.chain(*self.queues.values())) == list(range(ORDERS))

    def books(self):
        return {level: [self.orders[n].shares for n in queue] for level, queue in self.queues.items()}

    def buy(self, name, shares):
        """The first account buys a part of the first order at the best ask."""
        n = self.queues[name, "S", BEST_ASK][0]
        order = self.orders[n]
        self.orders[n] = order._replace(shares=order.shares - shares)
        for owner, bought in ((0, shares), (order.owner, -shares)):
            self.shares[account(owner), name] += bought
            self.cash[account(owner)] -= bought * dollars(BEST_ASK)


def dollars(price):
    return Decimal(price) / 10_000


class Subscriber:
    """Receives one line, and never asks for repair. Its socket holds all three days, so it need not keep up."""

    def __init__(self, address):
        group, _, port = address.partition(":")
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.socket.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 128 << 20)
        self.socket.bind((group, int(port)))
        membership = socket.inet_aton(group) + socket.inet_aton(HOSTS[0])
        self.socket.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, membership)
        self.sessions = defaultdict(list)

    def close(self):
        self.socket.close()

    def messages(self, day):
        """Those of a day so far, from number 1. A gap fails the test. A new leader may repeat messages."""
        with suppress(BlockingIOError):
            while packet := self.socket.recv(2_048, socket.MSG_DONTWAIT):
                session, number = struct.unpack_from(">10sQ", packet)
                known, at = self.sessions[session], 20
                assert number <= len(known) + 1, f"{session}: messages {len(known) + 1} to {number - 1} are missing"
                while at < len(packet):
                    end = at + 2 + int.from_bytes(packet[at : at + 2])
                    if number > len(known):
                        known.append(packet[at + 2 : end])
                    assert known[number - 1] == packet[at + 2 : end], f"{session}: message {number} has changed"
                    number, at = number + 1, end
        days = list(self.sessions.values())
        return days[day] if day < len(days) else []

    def books(self, day, executions):
        """Waits for all orders and so many executions. Returns the shares of each order, by symbol, side and price."""

        def counts():
            kinds = Counter(message[:1] for message in self.messages(day))
            return kinds if kinds[b"A"] >= ORDERS and kinds[b"E"] >= executions else None

        kinds = until(f"the feed of {DATES[day]}", counts)
        assert [kinds[kind] for kind in (b"R", b"A", b"E", b"D", b"X", b"U")] == [SYMBOLS, ORDERS, executions, 0, 0, 0]
        orders, books = {}, defaultdict(list)
        for message in self.messages(day):
            if message[:1] == b"A":
                reference, side, shares, name, price = struct.unpack_from(">QcI8sI", message, 11)
                orders[reference] = [(name.decode().strip(), side.decode(), price), shares]
            elif message[:1] == b"E":
                reference, shares = struct.unpack_from(">QI", message, 11)
                orders[reference][1] -= shares
        for level, shares in orders.values():
            books[level].append(shares)
        return books


class Nodes(Founded):
    """The three voters, each with its services."""

    def restart(self, now):
        """Stops what runs, and starts all programs at this time."""
        for process in self.running:
            assert process.alive(), f"{process.log.stem} ended by itself"
            process.signal(signal.SIGTERM)
        for process in self.running:
            process.wait()
        self.env = faketime(now)
        self.clock_offset = int(self.env["FAKETIME"])
        self.services = [self.spawn(f"services-{n}", "serve", file=file) for n, file in enumerate(self.files)]
        for process in self.services:
            process.expect("^ready")
        self.running = self.services + [self.spawn(f"node-{n}", "run", file=file) for n, file in enumerate(self.files)]

    def days(self, date):
        return [file.parent / "data" / date for file in self.files]

    def statuses(self, date):
        """Waits until each node has that day. `rialto cluster status` would read the tables each time."""
        files = [day / "status.json" for day in self.days(date)]
        until(f"all nodes have the day {date}", lambda: all(file.exists() for file in files), seconds=600)
        return [json.loads(file.read_text()) for file in files]

    def apis(self):
        """With the key of the first account."""
        sheet = self.sheet(firm(0))
        urls = (process.expect("^trading: (.*)\n")[1] for process in self.services)
        return [Api(url, sheet["api_key"], sheet["api_secret"], self.clock_offset) for url in urls]


def accepted_orders(nodes, date, name, wanted):
    """Logs in as a firm, and enters those of the orders `wanted` that the day lacks. Returns the shares of all that it has."""
    sheet = nodes.sheet(name)

    def attempt():
        leader = until("a leader", lambda: nodes.statuses(date)[0]["cluster"]["leader"])
        session = Client((HOSTS[leader - 1], 9001), sheet["user"], bytes.fromhex(sheet["key"]))
        accepted = {}

        def settle():
            while session.unsettled or session.next_report < session.known:
                for _, report in session.poll():
                    if report[:1] == b"A":
                        assert int(report[48:62]) not in accepted, "an order is doubled"
                        accepted[int(report[48:62])] = int.from_bytes(report[14:18])
                    elif report[:1] in b"JC":
                        assert report[:1] == b"J" and int.from_bytes(report[13:15]) in TRY_AGAIN, report.hex()

        # The client exits if its node does not answer. On a busy host another node may lead by then.
        with session.socket, suppress(SystemExit):
            session.login()
            settle()
            urns = itertools.count(session.next_urn)
            while missing := [n for n in wanted if n not in accepted]:
                for n in missing[:100]:
                    session.message(wanted[n].message(n, next(urns), sheet["accounts"]))
                settle()
            session.logoff()
            return accepted
        return None

    return until(f"{name} has its orders", attempt)


def check_brokers(nodes, market, day):
    """On the first day they enter their orders. On each day they must be told of all of them."""

    def check(name):
        own = {n: order for n, order in enumerate(market.orders) if firm(order.owner) == name}
        accepted = accepted_orders(nodes, DATES[day], name, own if day == 0 else {})
        assert accepted == {n: order.shares for n, order in own.items()}

    with ThreadPoolExecutor(4) as threads:
        list(threads.map(check, map(firm, range(FIRMS))))


def buy_over_http(apis, date, name, shares):
    """Only the leader's host takes the order. Its client order id lets the test repeat it there and at other hosts."""
    order = {"client_order_id": date, "symbol": name, "side": "buy", "shares": shares, "price": "10.01"}

    def is_taken(api):
        status, answer = api.ask("POST", "/v1/orders", order)
        assert status in (200, 201, None, 429, 503), answer
        return status in (200, 201)

    until(f"the services have {date}", lambda: all(api.get("/v1/status")["day"] == date for api in apis))
    until("the leader's host takes an order", lambda: any(map(is_taken, apis)))


def check_services(api, market, date, traded):
    def has_the_trade():
        statistics = api.get(f"/v1/symbols/{traded}/statistics")
        is_paid = Decimal(api.get("/v1/balances")["cash"]) == market.cash[account(0)]
        return statistics["day"] == date and statistics["statistics"]["trades"] and is_paid

    until(f"{api.url} has the trade of {date}", has_the_trade)
    assert [row["symbol"] for row in api.get("/v1/symbols")["symbols"]] == [symbol(n) for n in range(SYMBOLS)]
    held = {row["symbol"]: row["shares"] for row in api.get("/v1/positions")["positions"] if row["shares"]}
    assert held == {name: shares for (owner, name), shares in market.shares.items() if owner == account(0)}
    books = market.books()
    best = {row["symbol"]: (row["bid_shares"], row["ask_shares"]) for row in api.get("/v1/statistics")["statistics"]}
    assert best == {name: (sum(books[name, "B", 999 * CENT]), sum(books[name, "S", BEST_ASK])) for name, *_ in books}
    for name in (symbol(0), traded, symbol(SYMBOLS - 1)):
        book = api.get(f"/v1/symbols/{name}/book?depth=0")
        sides = {"B": book["bids"], "S": book["asks"]}
        shown = {(side, Decimal(price)): tuple(rest) for side in sides for price, *rest in sides[side]}
        levels = ((level, queue) for level, queue in books.items() if level[0] == name)
        assert shown == {(side, dollars(price)): (sum(queue), len(queue)) for (_, side, price), queue in levels}


def check_report(directory, market):
    """The report of an ended day has the cash, shares and orders of every account."""

    def rows(name):
        return csv.DictReader((directory / name).read_text().splitlines())

    until(f"the report {directory}", (directory / "summary.csv").exists)
    assert [(row["result"], row["matches"]) for row in rows("summary.csv")] == [("reconciled", "1")]
    assert {row["account"]: Decimal(row["exchange"]) for row in rows("cash.csv")} == market.cash
    assert {(row["account"], row["symbol"]): int(row["exchange"]) for row in rows("positions.csv")} == market.shares
    carried = [
        (row["account"], row["symbol"], Decimal(row["price"]), int(row["leaves"])) for row in rows("carried.csv")
    ]
    assert sorted(carried) == sorted((account(o.owner), o.symbol, dollars(o.price), o.shares) for o in market.orders)


def check_one_state(nodes, date):
    """Each node replays its log up to a command that all have. That day's Genesis has all that the earlier days left."""
    last = max(status["commands_applied"] for status in nodes.statuses(date))
    until("all nodes have it", lambda: all(status["commands_applied"] >= last for status in nodes.statuses(date)))
    replays = [json.loads(rialto("replay", day, "--verify", "--json", "--at", last)) for day in nodes.days(date)]
    assert len({replay["state_hash"] for replay in replays}) == 1, replays


def test_a_cluster_carries_its_orders_cash_and_shares_over_two_nights(monkeypatch):
    market, began = Market(), time.monotonic()
    with Venue() as venue:
        nodes = Nodes(venue, *market.write_tables(venue.directory), "--nodes", ",".join(HOSTS))
        for file in nodes.files:
            # Three nodes share this host. With the capacities of `init`, each start would fill 1.6 GiB more for each.
            text = file.read_text().replace("orders_max = 2000000", "orders_max = 100000\nprice_pages_max = 4")
            file.write_text(text.replace("[venue]\n", "[venue]\nlinger_seconds = 2\n"))
        # A login has the broker's time.
        monkeypatch.setattr(time, "time_ns", lambda: int((time.time() + nodes.clock_offset) * 1e9))
        sheet = nodes.sheet(firm(0))
        with closing(Subscriber(sheet["feed_a"])) as line_a, closing(Subscriber(sheet["feed_b"])) as line_b:
            for day, date in enumerate(DATES):
                nodes.restart(NOON + day * DAY - 12 * HOUR - 10 if day else NOON)
                nodes.statuses(date)
                check_brokers(nodes, market, day)
                if day == 0:
                    market.take_priorities(line_a.books(day, executions=0))
                else:
                    end = line_a.messages(day - 1)[-1]
                    assert (end[:1], end[11:]) == (b"S", b"C"), "the feed of the day before is not complete"
                    assert len({(ended / "audit.seal").read_text() for ended in nodes.days(DATES[day - 1])}) == 1
                    for file in nodes.files:
                        check_report(file.parent / "serve/private/reports" / DATES[day - 1], market)
                assert line_a.books(day, executions=0) == market.books()

                traded, apis = symbol(10 + day), nodes.apis()
                buy_over_http(apis, date, traded, 40)
                market.buy(traded, 40)
                for line in (line_a, line_b):
                    assert line.books(day, executions=1) == market.books()
                for api in apis:
                    check_services(api, market, date, traded)
                print(f"{date} is right after {time.monotonic() - began:.0f} s")
            assert [line_b.messages(day) for day in (0, 1)] == [line_a.messages(day) for day in (0, 1)]
        check_one_state(nodes, DATES[-1])
