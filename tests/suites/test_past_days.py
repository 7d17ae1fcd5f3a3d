"""Every row can be reached: on five trading days, and in lists that are longer than a page."""

import asyncio
import csv
import itertools
from datetime import UTC, datetime
from decimal import Decimal

import ccxt
import ccxt.pro
from alpaca.common.enums import Sort
from alpaca.data import StockBarsRequest, StockHistoricalDataClient, TimeFrame
from alpaca.trading import GetOrdersRequest, QueryOrderStatus, TradingClient
from harness import Api, Venue, config, until

NAMES = (f"invoice-2291-of-a-customer-{n}" for n in itertools.count())
LONG_AGO = datetime(2020, 1, 1, tzinfo=UTC)


def settings():
    """A001 has cash only. B001 has shares."""
    tables = config.market(["ALPH"])
    tables["venue"] |= {"trial_day_seconds": 3600, "linger_seconds": 2}
    tables["symbol"][0]["pause_percent"] = 0  # the prices jump from day to day, so that average prices are round
    tables["host"] = {"sandbox": "off"}
    config.add_firm(tables, "ALFA", "A001", "ALFA01", cash="1000000.00")
    config.add_firm(tables, "BRVO", "B001", "BRVO01", cash="1000000.00", shares=100_000)
    config.trading(tables, {"alfa": "A001", "brvo": "B001"})
    return tables


class Clients:
    """Those of the key `alfa`, and `brvo` to trade with."""

    def __init__(self, node):
        self.url = url = node.services.url("trading")
        self.alfa, self.brvo = Api(url, "alfa"), Api(url, "brvo")
        self.login = {"apiKey": "alfa", "secret": config.SECRET, "password": "-", "enableRateLimit": False}
        self.ccxt = ccxt.coinbaseexchange(self.login)
        self.ccxt.urls["api"] = {"public": url, "private": url}
        self.alpaca = TradingClient("alfa", config.SECRET, url_override=url)
        self.bars = StockHistoricalDataClient("alfa", config.SECRET, url_override=url)

    def trade(self, side, shares, price):
        """A001 buys from B001, or sells to it."""
        place(self.brvo, "sell" if side == "buy" else "buy", shares, price)
        return place(self.alfa, side, shares, price)


def place(api, side, shares, price):
    order = {"client_order_id": next(NAMES), "symbol": "ALPH", "side": side, "shares": shares, "price": str(price)}
    status, answer = api.insist("POST", "/v1/orders", order)
    assert status in (200, 201), answer
    return answer


def pages(api, path, name, limit=2):
    """All rows of a list on /v1."""
    page = api.get(f"{path}&limit={limit}")
    rows = page[name]
    while page["next"]:
        page = api.get(f"{path}&limit={limit}&cursor={page['next']}")
        rows += page[name]
    return rows


def await_day(node, api):
    day = node.days()[-1].name
    until(f"{day} is open", lambda: api.get("/v1/status").items() >= {"day": day, "market": "open"}.items())
    return day


def lists(api, day=""):
    """What the routes say of a day, or of today."""
    chosen = f"day={day}" if day else ""
    return {
        "orders": pages(api, f"/v1/orders?status=all&{chosen}", "orders"),
        "executions": pages(api, f"/v1/executions?{chosen}", "executions"),
        "trades": pages(api, f"/v1/symbols/ALPH/trades?{chosen}", "trades"),
        "candles": api.get(f"/v1/symbols/ALPH/candles?resolution=1d&{chosen}")["candles"],
    }


def holding(api):
    (position,) = api.get("/v1/positions")["positions"]
    return position["shares"], position["average_price"], position["cost"], position["profit"]


# What A001 trades on each day, and what it holds then: shares, average price, cost and profit.
DAYS = [
    ([("buy", 100, 10), ("sell", 90, 11), ("buy", 10, 20)], (20, "15.00", "300.00", "100.00")),
    ([("buy", 10, 20)], (30, "16.6667", "500.00", "100.00")),
    ([("sell", 15, 12)], (15, "16.6667", "250.00", "-70.00")),
    ([("sell", 15, 13), ("buy", 5, 14)], (5, "14.00", "70.00", "0.00")),
    ([("buy", 5, 16)], (10, "15.00", "150.00", "10.00")),
]


def test_five_days_with_two_nights_without_the_services():
    with Venue(settings()) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        said, resting, held = {}, [], None
        for number, (trades, expected) in enumerate(DAYS):
            clients = Clients(node)
            day = await_day(node, clients.alfa)
            if held:
                until("the costs of the day before", lambda c=clients: holding(c.alfa)[1])
                assert holding(clients.alfa) == held
            for trade in trades:
                clients.trade(*trade)
            held = holding(clients.alfa)
            assert held == expected
            first = place(clients.alfa, "buy", 9, 1)
            status, changed = clients.alfa.insist("PATCH", f"/v1/orders/{first['id']}", {"price": "2"})
            assert status == 200
            resting.append(changed["id"])
            said[day] = lists(clients.alfa)
            if number in (1, 2):
                node.services.process.stop()
            if number < len(DAYS) - 1:
                node.next_day()
            if number in (1, 2):
                node.services.start()

        for day, then in list(said.items())[:-1]:
            check_day(node, clients.alfa, day, then)
        check_stock_clients(clients, said, resting)
        check_isolation(clients, said)


def check_day(node, api, day, then):
    """The routes say what they said on that day, and what its report says."""
    now = lists(api, day)
    last = now["orders"][0]
    assert (last["status"], then["orders"][0]["status"]) == ("canceled", "open")
    assert last["reason_code"] == "day_ended"
    then["orders"][0] |= {field: last[field] for field in ("status", "open", "reason", "reason_code", "changed")}
    assert now == then
    assert [api.get(f"/v1/orders/{order['id']}") for order in now["orders"]] == now["orders"]

    (report,) = until("the report", lambda: list(node.directory.glob(f"**/private/reports/{day}/executions.csv")))
    rows = [row for row in csv.DictReader(report.read_text().splitlines()) if row["account"] == "A001"][::-1]
    assert [(e["order_id"], e["client_order_id"], e["side"]) for e in now["executions"]] == [
        (row["order_id"], row["client_order_id"], row["side"]) for row in rows
    ]
    traded = [(int(row["quantity"]), Decimal(row["price"])) for row in rows]
    for name in ("executions", "trades"):
        assert [(row["shares"], Decimal(row["price"])) for row in now[name]] == traded
    (candle,) = now["candles"]
    prices = [price for _, price in traded]
    assert [Decimal(candle[field]) for field in ("open", "high", "low", "close")] == [
        prices[-1],
        max(prices),
        min(prices),
        prices[0],
    ]


def check_stock_clients(clients, said, resting):
    """Without a day they get all five."""
    orders = [order["id"] for then in said.values() for order in then["orders"][::-1]]
    executions = [row for then in said.values() for row in then["executions"][::-1]]
    closes = [trades[-1][2] for trades, _ in DAYS]
    assert pages(clients.alfa, "/v1/executions?start=2020-01-01", "executions") == executions[::-1]
    assert len({row["id"] for row in executions}) == len(executions)

    assert [candle[4] for candle in clients.ccxt.fetch_ohlcv("ALPH/USD", "1d")] == closes
    own = clients.ccxt.fetch_my_trades("ALPH/USD")
    assert [trade["order"] for trade in own] == [row["order_id"] for row in executions]
    assert [trade["id"] for trade in own] == [trade["id"] for trade in clients.ccxt.fetch_trades("ALPH/USD")]
    assert len({trade["id"] for trade in own}) == len(own)
    assert clients.ccxt.fetch_my_trades("ALPH/USD", since=own[3]["timestamp"]) == own[3:]
    assert {order["id"] for order in clients.ccxt.fetch_orders("ALPH/USD")} == set(orders)
    assert clients.ccxt.fetch_order(orders[0])["filled"] == 100
    name = executions[0]["client_order_id"]
    assert clients.ccxt.fetch_order(None, params={"clientOrderId": name})["id"] == orders[0]
    assert str(clients.alpaca.get_order_by_client_id(name).id) == orders[0]
    for api, code in ((clients.alfa, "order_of_past_day"), (clients.brvo, "order_not_found")):
        status, answer = api.insist("GET", f"/v1/orders/client:{name}")
        assert (status, answer["code"]) == (404, code)
    assert clients.ccxt.fetch_order_trades(orders[0], "ALPH/USD") == own[:1]

    bars = clients.bars.get_stock_bars(
        StockBarsRequest(symbol_or_symbols="ALPH", timeframe=TimeFrame.Day, start=LONG_AGO)
    )
    assert [bar.close for bar in bars["ALPH"]] == closes
    found = clients.alpaca.get_orders(GetOrdersRequest(status=QueryOrderStatus.ALL, direction=Sort.ASC))
    assert [str(order.id) for order in found] == orders
    states = [clients.alpaca.get_order_by_id(id) for id in resting]
    assert [(o.status, bool(o.expired_at), o.canceled_at) for o in states[:-1]] == [("expired", True, None)] * 4
    assert [str(order.id) for order in clients.alpaca.get_orders()] == resting[-1:]
    for day, then in said.items():
        fills = clients.alpaca.get("/account/activities/FILL", {"date": day[:10]})
        assert [fill["id"] for fill in fills] == [row["id"] for row in then["executions"]]
    (position,) = clients.alpaca.get_all_positions()
    assert (position.avg_entry_price, position.cost_basis, position.unrealized_pl) == DAYS[-1][1][1:]


def check_isolation(clients, said):
    own = {order["id"] for then in said.values() for order in then["orders"]}
    others = pages(clients.brvo, "/v1/orders?start=2020-01-01", "orders", 100)
    traded = pages(clients.brvo, "/v1/executions?start=2020-01-01", "executions", 100)
    assert len(others) == len(traded) == sum(len(trades) for trades, _ in DAYS)
    assert own.isdisjoint([order["id"] for order in others] + [row["order_id"] for row in traded])
    for id in own:
        for path in (f"/v1/orders/{id}", f"/orders/{id}", f"/fills?order_id={id}"):
            assert clients.brvo.insist("GET", path)[0] == 404, path


def test_lists_that_are_longer_than_a_page():
    tables = settings()
    for session in tables["session"]:
        session |= {"rate": 10_000, "burst": 10_000}
    with Venue(tables) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        clients = Clients(node)
        await_day(node, clients.alfa)
        for _ in range(250):
            place(clients.brvo, "sell", 1, 10)
        # All its executions have the same time.
        order = place(clients.alfa, "buy", 250, 10)
        for found in (
            clients.ccxt.fetch_order_trades(order["id"], "ALPH/USD"),
            clients.ccxt.fetch_my_trades("ALPH/USD"),
            clients.ccxt.fetch_my_trades("ALPH/USD", params={"paginate": True}),
        ):
            assert len({trade["id"] for trade in found}) == len(found) == 250
        ids = [fill["trade_id"] for fill in clients.alfa.get("/fills")]
        assert [fill["trade_id"] for fill in clients.alfa.get(f"/fills?limit=3&after={ids[9]}")] == ids[10:13]
        assert [fill["trade_id"] for fill in clients.alfa.get(f"/fills?limit=3&before={ids[9]}")] == ids[6:9]

        seller = TradingClient("brvo", config.SECRET, url_override=clients.url)
        for direction, bound in ((Sort.DESC, "until"), (Sort.ASC, "after")):
            request, found = GetOrdersRequest(status=QueryOrderStatus.CLOSED, direction=direction, limit=100), []
            while page := seller.get_orders(request):
                found += [order.id for order in page]
                assert len(set(found)) == len(found)
                setattr(request, bound, page[-1].submitted_at)
            assert len(found) == 250
        asyncio.run(asyncio.wait_for(check_streams(clients), 60))


async def check_streams(clients):
    """An order of 100 is reduced to 50, and trades 10, 10 and 30."""
    live = ccxt.pro.coinbaseexchange(clients.login)
    live.urls["api"] = {
        "public": clients.url,
        "private": clients.url,
        "ws": clients.url.replace("http", "ws") + "/feed",
    }
    first = asyncio.ensure_future(live.watch_orders("ALPH/USD"))
    while not first.done():  # the subscription begins at an unknown time
        place(clients.alfa, "buy", 1, 1)
        await asyncio.wait([first], timeout=0.1)

    async def seen(**fields):
        while not any(order.items() >= fields.items() for order in live.orders):
            await asyncio.sleep(0.05)

    async with live.session.ws_connect(clients.url + "/stream") as alpaca:
        await alpaca.send_json({"action": "authenticate", "data": {"key_id": "alfa", "secret_key": config.SECRET}})
        await alpaca.send_json({"action": "listen", "data": {"streams": ["trade_updates"]}})
        assert [(await alpaca.receive_json())["stream"] for _ in range(2)] == ["authorization", "listening"]
        id = place(clients.alfa, "buy", 100, 5)["id"]
        await seen(id=id, amount=100)
        assert clients.alfa.insist("PATCH", f"/v1/orders/{id}", {"shares": 50})[0] == 200
        await seen(id=id, amount=50, filled=0, remaining=50, status="open")
        for shares in (10, 10, 30):
            place(clients.brvo, "sell", shares, 5)
        await seen(id=id, amount=50, filled=50, status="closed")
        fills = []
        while len(fills) < 3:
            update = (await alpaca.receive_json())["data"]
            fills += [update] if "fill" in update["event"] else []
    assert [fill["position_qty"] for fill in fills] == ["260", "270", "300"]
    assert len({fill["execution_id"] for fill in fills}) == 3
    await live.close()
