"""Market data of a venue with thousands of symbols, for stock clients. Memory keeps few rows of each symbol there."""

import itertools
import json
import string
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from datetime import date

import ccxt
import pytest
from alpaca.common.exceptions import APIError
from alpaca.data.historical import StockHistoricalDataClient
from alpaca.data.requests import StockBarsRequest, StockLatestTradeRequest, StockTradesRequest
from alpaca.data.timeframe import TimeFrame
from alpaca.trading.client import TradingClient
from harness import Api, Venue, config, until
from harness.config import SECRET
from websockets.exceptions import ConnectionClosed
from websockets.sync.client import connect

ODD = [
    "USD",
    "BAC",
    "BAC-L",
    "BF/B",
    "BF-B",
    "BRK.A",
    "NA",
    "XBT",
    "BTC",
    "CGLD",
    "CELO",
    "STATS",
    "AB#",
    "A%41",
    "AB^C",
]
ROOTS = ["Q" + "".join(letters) for letters in itertools.product(string.ascii_uppercase, repeat=2)][:250]
SYMBOLS = ODD + [root + end for root in ROOTS for end in ("", ".A", "/A", "-A", "+", "=", "^A", ".WS")]
BUSY = "BUSY"
SYMBOLS.append(BUSY)
KEYS = ["key", *(f"key-{n}" for n in range(11))]  # each has 100 requests a second
TICKS = [{"from": "0.0001", "tick": "0.0001"}, {"from": "1.00", "tick": "0.01"}]


@pytest.fixture(scope="module")
def listed():
    """The trading address, after one trade in each odd symbol: the first one at 1.00, the next at 2.00, and so on."""
    settings = config.market(SYMBOLS)
    settings["venue"] |= {"self_match": "none", "matches_max": 1200}
    settings["symbol"][1]["ticks"] = TICKS
    config.add_firm(
        settings, "ALFA", "A001", "ALFA01", cash="1000000.00", positions=dict.fromkeys(ODD, 100) | {BUSY: 2000}
    )
    config.trading(settings, dict.fromkeys(KEYS, "A001"))
    # The venue of the other tests has the usual ports.
    settings["gateway"]["listen"] = "127.0.0.1:9400"
    settings["feed"] |= {"a": "239.192.9.1:9401", "b": "239.192.9.2:9402", "repair": "127.0.0.1:9403"}
    settings["serve"] |= {"public": "127.0.0.1:0", "trade": "127.0.0.1:0"}
    settings["serve"] |= {"feeds": {"on": False}, "snapshots": {"joiners_max": 0}}
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        api = Api(node.services.url("trading"), "key")
        for (price, symbol), side in itertools.product(enumerate(ODD, 1), ("sell", "buy")):
            order = {"client_order_id": f"{side}{price}", "symbol": symbol, "side": side, "shares": 1}
            assert api.insist("POST", "/v1/orders", order | {"price": f"{price}.00"})[0] in (200, 201)
        yield api.url


def test_every_symbol_is_a_market_of_its_own_in_ccxt(listed):
    exchange = ccxt.coinbaseexchange({"apiKey": "key", "secret": SECRET, "password": "-", "enableRateLimit": False})
    exchange.urls["api"] = {"public": listed, "private": listed}
    markets = list(exchange.load_markets().values())
    assert {market["quote"] for market in markets} == {"USD"}
    assert len({market["base"] for market in markets} - {"USD"}) == len(SYMBOLS)
    prices = {symbol: ticker["last"] for symbol, ticker in exchange.fetch_tickers().items()}
    prices.pop(f"{BUSY}/USD", None)
    assert sorted(prices.values()) == list(range(1, len(ODD) + 1))
    for symbol, price in prices.items():
        assert [trade["price"] for trade in exchange.fetch_trades(symbol)] == [price]
        assert [candle[4] for candle in exchange.fetch_ohlcv(symbol, "1d")] == [price]
    assert exchange.price_to_precision("BAC/USD", 2.0349) == "2.03"
    assert {name for name, held in exchange.fetch_balance()["total"].items() if held == 100} == {
        symbol.removesuffix("/USD") for symbol in prices
    }
    # The ids of release 0.2.
    old = {"BAC-L-USD": "3", "BF-B-USD": "5", "BF%2FB-USD": "4", "USD-USD": "1", "XBT-USD": "8"}
    assert {name: Api(listed).get(f"/products/{name}/stats")["last"] for name in old} == old


def test_alpaca_finds_every_symbol_and_skips_unknown_ones(listed):
    client = TradingClient("key", SECRET, url_override=listed)
    data = StockHistoricalDataClient("key", SECRET, url_override=listed)
    ids = {asset.symbol: asset.id for asset in client.get_all_assets()}
    assert len(set(ids.values())) == len(SYMBOLS)
    assert [client.get_asset(ids[symbol]).symbol for symbol in ODD] == ODD
    assert client.get_asset("BF/B").id == ids["BF/B"]
    prices, many = {symbol: price for price, symbol in enumerate(ODD, 1)}, ["NOPE", *SYMBOLS[:300]]
    latest = data.get_stock_latest_trade(StockLatestTradeRequest(symbol_or_symbols=many))
    assert {symbol: trade.price for symbol, trade in latest.items()} == prices
    trades = data.get_stock_trades(StockTradesRequest(symbol_or_symbols=many)).data
    assert {symbol: trade.price for symbol, (trade,) in trades.items()} == prices
    day = Api(listed).get("/v1/status")["day"]
    today = date.fromisoformat(day)
    for more in ({"timeframe": TimeFrame.Day, "start": today, "end": today}, {"timeframe": TimeFrame.Month}):
        bars = data.get_stock_bars(StockBarsRequest(symbol_or_symbols=many, **more)).data
        assert {symbol: bar.vwap for symbol, (bar,) in bars.items()} == prices
    assert len(data.get("/stocks/trades", {"symbols": "NA", "start": day, "end": day})["trades"]["NA"]) == 1
    with pytest.raises(APIError, match="currency"):
        data.get_stock_trades(StockTradesRequest(symbol_or_symbols="NA", currency="JPY"))


def test_every_trade_of_a_large_order_is_in_the_stream_and_in_the_pages(listed):
    def place(number, side="sell", shares=1):
        order = {"client_order_id": f"busy-{number}", "symbol": BUSY, "side": side, "shares": shares, "price": "1.00"}
        assert Api(listed, KEYS[number % len(KEYS)]).insist("POST", "/v1/orders", order)[0] in (200, 201)

    with ThreadPoolExecutor(len(KEYS)) as pool:
        list(pool.map(place, range(1200)))
    with connect(listed.replace("http", "ws") + "/feed") as socket:
        socket.send(json.dumps({"type": "subscribe", "product_ids": [f"{BUSY}-USD"], "channels": ["matches"]}))
        assert json.loads(socket.recv(30))["type"] == "subscriptions"
        place(1200, "buy", 1200)
        ids = [json.loads(socket.recv(30))["trade_id"] for _ in range(1200)]
    path, paged = f"/products/{BUSY}-USD/trades?limit=500", []
    while page := Api(listed).get(path + (f"&after={paged[-1]}" if paged else "")):
        paged += [trade["trade_id"] for trade in page]
    assert paged[::-1] == ids == sorted(set(ids))
    assert [trade["trade_id"] for trade in Api(listed).get(f"{path}&before={ids[99]}")] == ids[599:99:-1]


def test_no_parameter_with_a_meaning_is_ignored(listed):
    api = Api(listed)
    assert api.get("/v1/symbols/NA/trades?day=2020-01-02")["trades"] == []
    assert len(api.get("/v1/symbols/NA/trades?_=17&nocache=1")["trades"]) == 1
    for path in ("trades?since=1", "candles?resoltion=1h", "statistics?day=2020-01-02", "book?endTime=1"):
        assert api.ask("GET", f"/v1/symbols/NA/{path}")[0] == 400, path


def test_a_proxy_may_change_the_tag(listed):
    url = listed + "/v1/symbols/NA/trades"
    with urllib.request.urlopen(url) as answer:
        tag = answer.headers["ETag"]
    with pytest.raises(urllib.error.HTTPError, match="304"):
        urllib.request.urlopen(urllib.request.Request(url, headers={"If-None-Match": f'"x", {tag.removeprefix("W/")}'}))


@pytest.mark.parametrize("path", ["/v1/stream", "/feed"])
def test_a_stream_ends_with_a_close_frame(listed, path):
    url = listed.replace("http", "ws") + path
    with connect(url) as socket:
        pass
    assert socket.close_code == 1000
    with connect(url) as socket, pytest.raises(ConnectionClosed):
        socket.send("x" * 20_000)
        while True:
            socket.recv(30)
    assert socket.close_code == 1009


def test_the_status_tells_an_outage_from_a_close():
    settings = config.market(["ALPH"])
    config.add_firm(settings, "ALFA", "A001", "ALFA01")
    settings["gateway"]["listen"] = "127.0.0.1:9410"
    settings["feed"] |= {"a": "239.192.9.1:9411", "b": "239.192.9.2:9412", "repair": "127.0.0.1:9413"}
    settings["serve"] = {"public": "127.0.0.1:0", "feeds": {"on": False}, "snapshots": {"joiners_max": 0}}
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        api = Api(node.services.url())
        until("the market is open", lambda: api.get("/v1/status")["market"] == "open")
        status = api.get("/v1/status")
        assert (status["venue"], status["level"], status["delay_seconds"]) == ("RIALTO", "L3", 0)
        node.kill()
        until("the outage shows", lambda: api.get("/v1/status")["market"] == "interrupted")
