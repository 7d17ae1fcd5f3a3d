"""Random orders of all kinds over four days, with busts, a split, and services that stop at random. For each order, every
record says what the broker's own reports add up to."""

import csv
import json
import os
import random
import re
import sqlite3
from collections import defaultdict
from contextlib import closing
from dataclasses import dataclass, field
from decimal import Decimal
from functools import partial

import pyarrow.parquet
import pytest
from harness import LONG, Api, Venue, config, gateways, rialto, until
from harness.gateways import Fix

SEEDS = [int(os.environ["SEED"])] if "SEED" in os.environ else range(1, 9) if LONG else [1]
DAYS, STEPS = 4, 400 if LONG else 120
FIX, HTTP = 1, 2
"""The sessions of the firm ALFA."""
KINDS = [
    ({}, {}),
    ({"time_in_force": "gtc"}, {59: "1"}),
    ({"time_in_force": "gtc"}, {59: "1"}),
    ({"time_in_force": "gtc", "peak": 10}, {59: "1", 111: "10"}),
    ({"time_in_force": "gtc", "post_only": True}, {59: "1", 18: "6"}),
    ({"time_in_force": "ioc"}, {59: "3"}),
    ({"time_in_force": "fok"}, {59: "4"}),
    ({"time_in_force": "on_close"}, {59: "7"}),
    ({"hidden": True}, {111: "0"}),
    ({"time_in_force": "gtc", "self_match_group": "G"}, {59: "1", 2362: "G"}),
    ({"type": "stop_limit", "stop_price": "PRICE"}, {40: "4", 99: "PRICE"}),
    ({"type": "market", "price": None}, {40: "1", 44: None}),
]
"""What each adds to a limit order for the day, over HTTP and over FIX."""


def settings():
    tables = gateways.settings()
    tables["venue"] |= {"trial_day_seconds": 3600, "linger_seconds": 2}
    tables["host"] = {"sandbox": "off"}
    tables |= {table: keys for table, keys in config.example().items() if table in ("orders", "auctions")}
    config.operated(tables)
    served, logins = tables["serve"], tables["serve"]["login"]
    tables["session"][HTTP] = tables["session"][0] | {"user": "ALFA02", "firm": "ALFA", "account": "A001"}
    config.trading(tables, {"alfa": "A001", "brvo": "B001"})
    tables["serve"] |= {"fix": served["fix"], "login": [login for login in logins if login["protocol"] == "fix"]}
    del tables["serve"]["firm"][FIX]
    return tables


class Broker:
    """ALFA sends orders over FIX and HTTP. BRVO trades with it."""

    def __init__(self, node, seed):
        self.node, self.random, self.cents = node, random.Random(seed), 1000
        self.fix, self.copy = Fix(), Fix("ALFADC")
        self.alfa, self.brvo = (Api(f"http://{node.config['serve']['trade']}", key) for key in ("alfa", "brvo"))
        self.sent, self.day = 0, None
        self.old = set()
        """The ExecIDs of earlier days."""
        self.placed = {}
        """The client order id of each order that came over HTTP, by the id that it was given."""

    def start_services(self):
        self.node.services.start()
        self.begin_day()

    def begin_day(self):
        day = self.node.days()[-1].name
        until(f"{day} is open", lambda: self.alfa.get("/v1/status").items() >= {"day": day, "market": "open"}.items())
        for client in (self.fix, self.copy):
            client.close()
            # Numbers begin again each day.
            client.numbered_by = client.numbered_by if day == self.day else None
            client.log_in()
        self.day = day

    def listen(self):
        """Lets both FIX clients answer a TestRequest. The gateway ends a session that is silent for 72 s."""
        for client in (self.fix, self.copy):
            client.poll(0.001)

    def name(self):
        self.sent += 1
        return f"an-id-that-is-longer-than-ouch-has-{self.sent}"

    def wish(self):
        side = self.random.choice(["buy", "sell"])
        cents = self.cents + self.random.randint(-6, 5) * (1 if side == "buy" else -1)
        return {"symbol": "ALPH", "side": side, "shares": 10 * self.random.randint(1, 9), "price": f"{cents / 100:.2f}"}

    def step(self):
        self.listen()
        wish, name, what = self.wish(), self.name(), self.random.random()
        live = [id for id, report in self.fix_orders().items() if report[151] != "0" and report[17] not in self.old]
        own = [order for order in self.alfa.get("/v1/orders?limit=1000")["orders"] if order["first_id"] in self.placed]
        if what < 0.3:
            self.other_side(wish | {"time_in_force": "ioc"})
        elif what < 0.7 or not (own and live):
            self.place(wish, name, self.random.choice(KINDS))
        elif what < 0.82:
            method, body = self.random.choice(
                [("DELETE", None), *[("PATCH", {key: wish[key]}) for key in ("price", "shares")]]
            )
            self.alfa.insist(method, f"/v1/orders/{self.random.choice(own)['first_id']}", body)
        elif what < 0.94:
            old = self.fix_orders()[self.random.choice(live)]
            kind, more = self.random.choice([("F", {}), ("G", {44: wish["price"]}), ("G", {38: str(wish["shares"])})])
            self.fix.ask(kind, name, {tag: old[tag] for tag in (55, 54)} | {41: old[11]} | more)
        elif what < 0.98:
            standing = [row for row in self.alfa.get("/v1/executions")["executions"] if not row["busted"]]
            for row in self.random.sample(standing, min(1, len(standing))):
                # The match of an auction cannot be busted alone.
                if "auction" not in row["liquidity"]:
                    self.node.rialto("admin", "bust", row["match"], "--why", "test")
        else:
            self.random.choice([self.node.services.process.kill, self.node.services.process.stop])()
            self.start_services()

    def other_side(self, order):
        status, answer = self.brvo.insist("POST", "/v1/orders", order | {"client_order_id": self.name()})
        assert status in (200, 201), answer

    def leave_orders(self):
        """Two that trade a part today, and lead the book in the morning."""
        self.cents += 20
        for side, other, cents in (("buy", "sell", self.cents - 3), ("sell", "buy", self.cents + 3)):
            wish = {"symbol": "ALPH", "shares": 10, "price": f"{cents / 100:.2f}"}
            self.place(wish | {"side": side, "shares": 900}, self.name(), self.random.choice(KINDS[1:4]))
            self.other_side(wish | {"side": other, "time_in_force": "ioc"})

    def place(self, wish, name, kind):
        http, fix = ({key: wish["price"] if it == "PRICE" else it for key, it in form.items()} for form in kind)
        if self.random.random() < 0.5:
            order = {key: value for key, value in (wish | http).items() if value is not None}
            status, answer = self.alfa.insist("POST", "/v1/orders", order | {"client_order_id": name})
            assert status in (200, 201, 422), answer
            self.placed |= {answer["id"]: name} if status != 422 else {}
        else:
            order = gateways.order(wish["side"][0].upper(), wish["shares"], 0) | {44: wish["price"]} | fix
            self.fix.ask("D", name, {tag: value for tag, value in order.items() if value is not None})

    def fix_orders(self):
        """The last report of each, by OrderID."""
        self.fix.settle()
        return {report[37]: report for report in self.fix.reports.values() if report[37] != "NONE"}

    def next_day(self, without_services):
        self.old = set(self.fix.reports)
        if without_services:
            self.node.services.process.stop()
        self.node.next_day()
        self.start_services() if without_services else self.begin_day()


@dataclass
class Order:
    """One order through its replaces and nights, from the reports to its session alone."""

    session: int
    fix_id: str
    ids: list = field(default_factory=list)
    fills: list = field(default_factory=list)
    """Day, match, shares, price, and whether it was busted."""
    status: str = "open"
    open: int = 0


def own_record(days):
    orders, earlier = [], {}
    for day in days:
        log, by_reference, by_id = rialto("log", day, "--log", "event"), {}, {}
        carried = dict(re.findall(r"Conditioned order_ref (\d+) .*earlier (\d+)", log))
        for session, reports in gateways.logged(day).items():
            for report in reports if session in (FIX, HTTP) else ():
                kind, reference = report["kind"], report.get("order_ref")
                id = f"{day.name[:10].replace('-', '')}-00{ord((day.name + '-A')[11]):02x}-8000-8000-{session:04x}"
                id += f"{int(report.get('urn', 0)):08x}"
                if kind == "Accepted" and carried.get(reference, "0") == "0":
                    orders.append(order := Order(session, f"{day.name.replace('-', '')}-{reference}"))
                elif kind in ("Accepted", "Replaced"):
                    order = earlier[carried[reference]] if kind == "Accepted" else by_reference[report["old_ref"]]
                if kind in ("Accepted", "Replaced"):
                    by_reference[reference] = by_id[id] = order
                    order.ids.append(id)
                    order.open = int(report["quantity"])
                elif kind in ("Executed", "Canceled"):
                    order = by_reference[reference]
                    order.open = int(report["leaves"])
                    order.status = "open" if order.open else {"Executed": "filled", "Canceled": "canceled"}[kind]
                    if kind == "Executed":
                        shares, price = int(report["quantity"]), Decimal(report["price"])
                        order.fills.append([day.name, int(report["match_number"]), shares, price, False])
                elif kind == "Broken":
                    (fill,) = (fill for fill in by_id[id].fills if fill[:2] == [day.name, int(report["match_number"])])
                    fill[4] = True
        earlier = by_reference
    return orders


def by_first_id(rows, own_id, fill):
    """What `fill` makes of each row, by the first id of its order."""
    found = defaultdict(list)
    for row in rows:
        found[row["first_order_id"] or row[own_id]].append(fill(row))
    return found


def check_api(broker, orders):
    rows, cursor = [], ""
    while page := cursor is not None and broker.alfa.get(f"/v1/executions?start=2020-01-01&limit=50{cursor}"):
        rows, cursor = page["executions"][::-1] + rows, page["next"] and f"&cursor={page['next']}"
    fills = by_first_id(
        rows, "order_id", lambda row: [row["match"], row["shares"], Decimal(row["price"]), row["busted"]]
    )
    for order in orders:
        broker.listen()
        assert fills[order.ids[0]] == [fill[1:] for fill in order.fills], order
        last_of_day = dict(zip((id[:13] for id in order.ids), order.ids, strict=True)).values()
        for id in last_of_day:
            said = broker.alfa.get(f"/v1/orders/{id}")
            expected = (order.ids[-1], order.ids[0], order.status, order.open, sum(fill[2] for fill in order.fills))
            assert tuple(said[key] for key in ("id", "first_id", "status", "open", "executed_in_all")) == expected, id
            assert said["busted_in_all"] == sum(fill[2] for fill in order.fills if fill[4]), id
            assert int(broker.alfa.get(f"/v2/orders/{id}")["filled_qty"]) == said["executed_in_all"], id
        assert order.session == FIX or said["client_order_id"] == broker.placed[order.ids[0]]


def check_fix(broker, orders):
    # A report may follow the answer to a TestRequest that was sent after its event.
    for client, sessions in ((broker.fix, [FIX]), (broker.copy, [FIX, HTTP])):
        fills = sum(len(order.fills) for order in orders if order.session in sessions)
        client.wait(
            "its fills", lambda c=client, n=fills: sum(report[150] == "F" for report in c.reports.values()) >= n
        )
    broker.fix.ask("D", broker.name(), gateways.order("B", 1, 1) | {55: "NONE"})
    last = broker.fix_orders()
    broker.copy.settle()
    for client, sessions in ((broker.fix, [FIX]), (broker.copy, [FIX, HTTP])):
        busted, fills = {report.get(19) for report in client.reports.values()}, defaultdict(list)
        for id, report in client.reports.items():
            if report[150] == "F":
                fills[report[37]].append([int(report[32]), Decimal(report[31]), id in busted])
        for order in (order for order in orders if order.session in sessions):
            assert fills.pop(order.fix_id, []) == [fill[2:] for fill in order.fills], (client.user, order)
        assert not fills
    today = max(order.ids[-1][:13] for order in orders)
    for order in (order for order in orders if order.session == FIX and order.ids[-1].startswith(today)):
        standing = sum(fill[2] for fill in order.fills if not fill[4])
        assert (int(last[order.fix_id][151]), int(last[order.fix_id][14])) == (order.open, standing), order
        assert not order.open or int(last[order.fix_id][38]) == order.open + sum(fill[2] for fill in order.fills), order


def check_files(node, orders):
    """The report, Parquet and the export of the days that have ended."""
    days, private = [day.name for day in node.days()[:-1]], node.directory / "serve/private"
    report, made, events = [], [], []
    for day in days:
        until(f"the report of {day}", (private / f"reports/{day}/summary.csv").exists)
        until(f"the files of {day}", (private / f"days/{day}").exists)
        report += csv.DictReader((private / f"reports/{day}/executions.csv").read_text().splitlines())
        events += (
            pyarrow.parquet.read_table(private / f"days/{day}/orders.parquet").drop(["time", "received"]).to_pylist()
        )
        with closing(sqlite3.connect(private / f"reports/{day}/report.db")) as db:
            db.row_factory = sqlite3.Row
            made += db.execute("SELECT * FROM orders WHERE state <> 'rejected' ORDER BY seq")
    export = list(csv.DictReader(node.rialto("days", "export", "--firm", "ALFA", "--to", days[-1]).splitlines()))

    def fills(rows, id, match, shares):
        return by_first_id(rows, id, lambda row: [row["day"], int(row[match]), int(row[shares]), Decimal(row["price"])])

    filled = [
        fills(report, "order_id", "match", "quantity"),
        fills((row for row in events if row["event"] == "executed"), "api_order_id", "match_number", "shares"),
        fills((row for row in export if row["kind"] == "execution"), "order_id", "match", "shares"),
    ]
    entered = [row for row in events if row["event"] in ("accepted", "replaced")]
    ids = [
        by_first_id(rows, id, lambda row, id=id: row[id])
        for rows, id in ((made, "order_id"), (entered, "api_order_id"))
    ]
    busted = by_first_id(report, "order_id", lambda row: row["busted"] == "1")
    states = by_first_id(made, "order_id", lambda row: (row["state"], row["leaves"]))
    for order in orders:
        first = order.ids[0]
        assert [found[first] for found in filled] == [[fill[:4] for fill in order.fills]] * 3, order
        assert [found[first] for found in ids] == [order.ids] * 2, order
        assert busted[first] == [fill[4] for fill in order.fills], order
        assert states[first][-1] == (order.status, order.open), order


@pytest.mark.parametrize("seed", SEEDS)
def test_every_record_agrees_with_the_broker(seed):
    with Venue(settings()) as venue:
        (node,) = venue.nodes
        node.start()
        broker = Broker(node, seed)
        broker.start_services()
        for day in range(DAYS):
            for _ in range(STEPS):
                broker.step()
            broker.leave_orders()
            if day == 1:
                node.rialto("admin", "split", "ALPH", "2:1", "--why", "test")
                broker.cents //= 2
            node.rialto("admin", "close", "--why", "test")
            until("the close", lambda: broker.alfa.get("/v1/status")["market"] == "closed")
            check_fix(broker, own_record(node.days()))
            broker.next_day(without_services=(day + seed) % 2 == 1)
        orders = own_record(node.days())
        nights = [order for order in orders if len({fill[0] for fill in order.fills}) > 1]
        busts = [order for order in orders if any(fill[4] for fill in order.fills)]
        print(f"\n{len(orders)} orders, {len(nights)} traded on several days, {len(busts)} with a bust")
        assert nights and busts
        check_api(broker, orders)
        check_fix(broker, orders)
        check_files(node, own_record(node.days()[:-1]))
        assert node.rialto("days", "verify").count("good") >= DAYS


def test_a_renamed_order_and_a_refused_change():
    with Venue(settings()) as venue:
        (node,) = venue.nodes
        node.start()
        broker = Broker(node, 1)
        broker.start_services()
        order = {"symbol": "ALPH", "shares": 10, "time_in_force": "gtc", "post_only": True}
        broker.other_side(order | {"side": "sell", "price": "20"})
        first = broker.alfa.insist("POST", "/v1/orders", order | {"side": "buy", "price": "5", "client_order_id": "a"})[
            1
        ]
        for name, price, status in (("b", "20", 422), ("b", "20", 422), ("b", "6", 409), ("c", "6", 200)):
            assert (
                broker.alfa.insist("PATCH", "/v1/orders/client:a", {"price": price, "client_order_id": name})[0]
                == status
            )
        broker.next_day(without_services=True)
        status, last = broker.alfa.insist("DELETE", "/v1/orders/client:a")
        assert (status, last["status"], last["first_id"], last["client_order_id"]) == (
            200,
            "canceled",
            first["id"],
            "c",
        )


@pytest.fixture
def broker():
    with Venue(settings()) as venue:
        (node,) = venue.nodes
        node.start()
        broker = Broker(node, 1)
        broker.start_services()
        yield broker


def sell(broker, shares):
    broker.other_side({"symbol": "ALPH", "side": "sell", "shares": shares, "price": "10", "time_in_force": "ioc"})


def test_a_client_order_id_that_a_change_has_replaced_places_no_second_order(broker):
    def place(id, price="10"):
        wish = {"symbol": "ALPH", "side": "buy", "shares": 100, "price": price, "time_in_force": "gtc"}
        return broker.alfa.insist("POST", "/v1/orders", wish | {"client_order_id": id})[0]

    assert place("a") == 201
    for old, new, price in ("a", "b", "10.01"), ("b", "c", "10"):
        change = {"client_order_id": new, "price": price}
        assert broker.alfa.insist("PATCH", f"/v1/orders/client:{old}", change)[0] == 200
    for _ in range(2):
        broker.next_day(without_services=False)
        assert [place("a"), place("b", "10.01"), place("c")] == [200, 409, 200]
        assert len(broker.alfa.get("/v1/orders?status=open")["orders"]) == 1
    assert place("d") == 201
    other = {"symbol": "ALPH", "side": "sell", "shares": 1, "price": "20", "client_order_id": "a"}
    assert broker.alfa.insist("POST", "/v1/orders", other)[0] == 409
    assert broker.alfa.insist("PATCH", "/v1/orders/client:d", {"client_order_id": "a", "price": "9"})[0] == 409


@pytest.mark.parametrize("without_services", [False, True])
def test_a_request_that_is_repeated_after_a_night_is_not_done_twice(broker, without_services):
    wish = {"symbol": "ALPH", "side": "buy", "type": "limit"}
    posts = {
        "/v1/orders": wish | {"client_order_id": "é" * 64, "shares": 1, "price": "9"},
        "/v2/orders": wish | {"client_order_id": "b", "qty": 1, "limit_price": 9, "time_in_force": "day"},
        "/orders": {"client_oid": "c", "product_id": "ALPH-USD", "side": "buy", "size": "1", "price": "9"}
        | {"time_in_force": "DAY"},
    }
    assert [broker.alfa.insist("POST", route, body)[0] for route, body in posts.items()] == [201, 200, 200]
    lasting = wish | {"client_order_id": "d", "shares": 100, "price": "10", "time_in_force": "gtc"}
    assert broker.alfa.insist("POST", "/v1/orders", lasting)[0] == 201
    sell(broker, 40)
    assert broker.alfa.insist("PATCH", "/v1/orders/client:d", {"shares": 80})[0] == 200
    deposit = "admin", "deposit", "A001", "--cash", "5.00"
    broker.node.rialto(*deposit)

    broker.next_day(without_services)
    for route, body in posts.items():
        _, answer = broker.alfa.insist("POST", route, body)
        assert "client_order_id_used" in (answer["code"], answer.get("reason")), answer
    for change, code in (
        ({"shares": 80}, "may_be_repeat"),
        ({"price": "9", "client_order_id": "b"}, "client_order_id_used"),
    ):
        status, answer = broker.alfa.insist("PATCH", "/v1/orders/client:d", change)
        assert (status, answer["code"]) == (409, code)
    (order,) = broker.alfa.get("/v1/orders")["orders"]
    assert order["shares"] == 40
    assert broker.alfa.insist("PATCH", f"/v1/orders/{order['id']}", {"shares": 80})[0] == 200
    with pytest.raises(AssertionError, match="repeats one of an earlier day"):
        broker.node.rialto(*deposit)


def test_an_order_over_http_has_one_quantity(broker):
    def change(qty, price):
        return broker.alfa.insist("PATCH", f"/v2/orders/{order['id']}", {"qty": qty, "limit_price": price})

    def figures():
        alpaca, ccxt = (broker.alfa.get(f"{route}/{order['id']}") for route in ("/v2/orders", "/orders"))
        shares = [alpaca[key] for key in ("qty", "filled_qty", "busted_qty")]
        assert [ccxt[key] for key in ("size", "filled_size", "busted_size")] == shares
        assert Decimal(ccxt["executed_value"]) == int(shares[1]) * Decimal(alpaca["filled_avg_price"])
        return *map(int, shares), float(alpaca["filled_avg_price"])

    wish = {"symbol": "ALPH", "side": "buy", "shares": 100, "price": "10", "time_in_force": "gtc"}
    _, order = broker.alfa.insist("POST", "/v1/orders", wish | {"client_order_id": "a"})
    sell(broker, 10), sell(broker, 30)
    _, order = change(100, "10.01")
    broker.node.rialto("admin", "bust", 1, "--why", "test")
    until("the bust", lambda: broker.alfa.get(f"/v2/orders/{order['id']}")["busted_qty"] != "0")
    assert figures() == (100, 40, 10, 10)
    (position,) = broker.alfa.get("/v1/positions")["positions"]
    assert [position[key] for key in ("bought", "bought_busted", "sold_busted")] == [40, 10, 0]

    broker.next_day(without_services=False)
    assert figures() == (100, 40, 10, 10)
    assert change(40, "10.03")[0] == 422
    _, order = change(100, "10.03")
    sell(broker, 500)
    assert figures() == (100, 100, 10, 10.02)
    broker.next_day(without_services=False)
    assert figures() == (100, 100, 10, 10.02)
    report = broker.node.directory / "serve/private/reports" / broker.node.days()[1].name
    until("the report", (report / "summary.csv").exists)
    with closing(sqlite3.connect(report / "report.db")) as db:
        taken = "SELECT executed_before, busted_before FROM orders WHERE firm = 'ALFA' AND state != 'rejected'"
        assert set(db.execute(taken)) == {(40, 10)}


def test_an_order_over_fix_has_one_quantity_and_is_found_by_its_ids(broker):
    fix, node = broker.fix, broker.node
    order_id = fix.ask("D", "a", gateways.order("B", 100, 1000, "1"))[37]
    sell(broker, 10), sell(broker, 30)
    fix.ask("G", "b", {41: "a", 44: "10.01"})
    node.rialto("admin", "bust", 1, "--why", "test")
    fix.wait("the bust", lambda: any(report[150] == "H" for report in fix.reports.values()))
    broker.next_day(without_services=False)
    replaced = fix.ask("G", "c", {41: "b", 38: "100", 44: "10.02"})
    assert [replaced[tag] for tag in (150, 38, 14, 151)] == ["5", "100", "30", "60"]

    def found(id):
        return [(it["day"], it["name"][:6]) for it in json.loads(node.rialto("admin", "find", id, "--json"))["found"]]

    days = {day.name.replace("-", ""): (day.name, "ALFAFX") for day in node.days()}
    assert sorted(found(order_id)) == list(days.values())
    assert {report[150] for report in fix.reports.values()} == set("0F5HD")
    for exec_id in fix.reports:
        assert found(exec_id) == [days[exec_id.split("-")[0]]], exec_id


def life_of_orders(seed, has_nights):
    """What ALFA is told in a seeded run of fills, busts, changes and repeats. Only the nights between its rounds differ."""
    with Venue(settings()) as venue:
        venue.nodes[0].start()
        broker, chance, told = Broker(venue.nodes[0], seed), random.Random(seed), []
        broker.start_services()
        fix, last = broker.fix, {}

        def ask(order, kind, id, fields):
            answer = fix.ask(kind, id, fields)
            told.append((id, fields, [answer.get(tag) for tag in (35, 150, 39, 38, 14, 151, 44, 102)]))
            if answer[35] == "8":
                last[order] = kind, id, {tag: value for tag, value in fields.items() if tag != 97}

        def over_http():
            # The answer comes when the service has read the log up to this order, and so all that FIX has done.
            broker.other_side({"symbol": "ALPH", "side": "buy", "shares": 1, "price": "9", "time_in_force": "ioc"})
            orders = broker.alfa.get("/v2/orders?limit=500")
            # Without the round of a G. Over HTTP, an order that a G has left in its place shows its new id only after a night.
            orders = [it | {"client_order_id": it["client_order_id"][:3]} for it in orders]
            keys = ("client_order_id", "qty", "filled_qty", "busted_qty", "limit_price")
            told.append(sorted([it[key] for key in keys] for it in orders))
            return sorted(orders, key=lambda it: it["client_order_id"])

        def over_fix():
            fix.settle()
            states = {order: fix.ask("H", id, {55: "ALPH", 54: "1"}) for order, (_, id, _) in last.items()}
            told.append([[state[tag] for tag in (11, 39, 38, 14, 151)] for state in states.values()])
            return states

        def is_busted(match):
            return any(it["busted"] for it in broker.alfa.get("/v1/executions")["executions"] if it["match"] == match)

        def change(quantity, executed, cents):
            """Often to the executed shares or fewer, which ends the order."""
            shares = chance.choice([executed, max(executed - 5, 0), executed + 20, quantity, quantity + 10]) or 50
            return shares, f"{chance.choice([cents, cents, cents - 1]) / 100:.2f}"

        cents = 990
        for round in range(4):
            # Each new order leads the book when a part of it trades.
            for name in (f"{round}-{number}" for number in range(8)):
                cents += 1
                if chance.random() < 0.5:
                    ask(name, "D", name, gateways.order("B", 100, cents, "1"))
                else:
                    wish = {"symbol": "ALPH", "side": "buy", "shares": 100, "price": f"{cents / 100:.2f}"}
                    broker.alfa.insist("POST", "/v1/orders", wish | {"time_in_force": "gtc", "client_order_id": name})
                wish = {"symbol": "ALPH", "side": "sell", "price": "9.80", "time_in_force": "ioc"}
                for _ in range(2):
                    broker.other_side(wish | {"shares": chance.choice([10, 30])})
            match = chance.choice(sorted(it["match"] for it in broker.alfa.get("/v1/executions")["executions"])[-16:])
            broker.node.rialto("admin", "bust", match, "--why", "test")
            until("the bust", partial(is_busted, match))
            for order, state in over_fix().items():
                if state[151] == "0":
                    del last[order]
            if has_nights:
                broker.next_day(without_services=False)
            for order, state in over_fix().items():
                kind, id, fields = last[order]
                if chance.random() < 0.3:
                    ask(order, kind, id, fields | {97: "Y"})
                shares, price = change(int(state[38]), int(state[38]) - int(state[151]), int(Decimal(state[44]) * 100))
                ask(order, "G", f"{order}-{round}", {41: id, 38: str(shares), 44: price})
            for it in over_http():
                shares, price = change(int(it["qty"]), int(it["filled_qty"]), int(Decimal(it["limit_price"]) * 100))
                for _ in range(chance.choice([1, 2])):
                    status, answer = broker.alfa.insist(
                        "PATCH", f"/v2/orders/{it['id']}", {"qty": shares, "limit_price": price}
                    )
                    told.append((it["client_order_id"], shares, price, status, answer.get("status"), answer.get("qty")))
        over_fix(), over_http()
        return told


@pytest.mark.parametrize("seed", SEEDS)
def test_changes_repeats_fills_and_busts_do_the_same_within_a_day_as_across_nights(seed):
    within_a_day = life_of_orders(seed, has_nights=False)
    assert any(it[2][1:3] == ["5", "2"] for it in within_a_day if len(it) == 3 and type(it) is tuple), (
        "no G has ended an order"
    )
    for one, other in zip(within_a_day, life_of_orders(seed, has_nights=True), strict=True):
        assert one == other
