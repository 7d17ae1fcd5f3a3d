"""The package ccxt from PyPI, unchanged, trades on the exchange."""

import asyncio
import base64

import ccxt
import ccxt.pro
import pytest
from harness.config import SECRET


def test_ccxt(url):
    exchange = ccxt.coinbaseexchange({"apiKey": "ccxt-key", "secret": SECRET, "password": "-"})
    exchange.urls["api"] = {"public": url, "private": url}
    exchange.cancel_all_orders()
    markets = exchange.load_markets()
    assert markets["BETA/USD"]["precision"]["price"] == 0.01
    order = exchange.create_order("BETA/USD", "limit", "sell", 100, 10.05, {"client_oid": "ccxt-1"})
    assert (order["status"], order["amount"], order["price"]) == ("open", 100, 10.05)
    assert exchange.fetch_order(order["id"])["clientOrderId"] == "ccxt-1"
    assert exchange.fetch_order_book("BETA/USD")["asks"][0][:2] == [10.05, 100]
    taken = exchange.create_order("BETA/USD", "market", "buy", 40)
    assert (taken["status"], taken["filled"], taken["average"]) == ("closed", 40, 10.05)
    assert [o["remaining"] for o in exchange.fetch_open_orders("BETA/USD")] == [60]
    assert [o["id"] for o in exchange.fetch_closed_orders("BETA/USD")] == [taken["id"]]
    assert {t["takerOrMaker"] for t in exchange.fetch_my_trades("BETA/USD")} == {"maker", "taker"}
    one = exchange.fetch_order_trades(taken["id"], "BETA/USD")
    assert [(t["order"], t["amount"]) for t in one] == [(taken["id"], 40)]
    assert [(t["side"], t["amount"]) for t in exchange.fetch_trades("BETA/USD")] == [("buy", 40)]
    assert exchange.fetch_ohlcv("BETA/USD", "1m")[-1][1:] == [10.05, 10.05, 10.05, 10.05, 40]
    assert exchange.fetch_ohlcv("BETA/USD", "6h")[-1][1:] == [10.05, 10.05, 10.05, 10.05, 40]
    assert exchange.fetch_ticker("BETA/USD")["last"] == 10.05
    tickers = {name: ticker["last"] for name, ticker in exchange.fetch_tickers().items() if name != "ALPH/USD"}
    assert tickers == {"BETA/USD": 10.05}  # GAMA has not traded, and ALPH is another client's
    exchange.options["fetchTickerMethod"] = "publicGetProductsIdStats"
    day = exchange.fetch_ticker("BETA/USD")
    assert [day[k] for k in ["open", "high", "low", "last", "baseVolume"]] == [10.05] * 4 + [40]
    assert len(exchange.fetch_order_book("BETA/USD", params={"level": 1})["asks"]) == 1
    assert [a["id"] for a in exchange.fetch_accounts()] == ["USD", "BETA"]
    assert exchange.fetch_balance()["BETA"]["used"] == 60
    exchange.cancel_order(order["id"], "BETA/USD")
    assert exchange.fetch_order(order["id"])["status"] == "canceled"
    exchange.create_order("BETA/USD", "limit", "buy", 1, 1)
    exchange.cancel_all_orders("BETA/USD")
    assert exchange.fetch_open_orders("BETA/USD") == []
    with pytest.raises(ccxt.InsufficientFunds):
        exchange.create_order("BETA/USD", "limit", "buy", 900000, 1999.99)
    with pytest.raises(ccxt.OrderNotFound):
        exchange.cancel_order(order["id"][:-1] + "f")
    with pytest.raises(ccxt.ExchangeError):  # an iceberg order
        exchange.create_order("BETA/USD", "limit", "buy", 10, 1, {"max_floor": "1"})
    asyncio.run(asyncio.wait_for(stream(exchange, url), 120))


async def stream(exchange, url):
    """The same by WebSocket."""
    live = ccxt.pro.coinbaseexchange({"apiKey": "ccxt-key", "secret": exchange.secret, "password": "-"})
    live.urls["api"] = {"public": url, "private": url, "ws": url.replace("http", "ws") + "/feed"}

    async def told(watch, happens):
        """The next message of a channel. The subscription begins at an unknown time, so `happens` is repeated."""
        task = asyncio.ensure_future(watch)
        while not task.done():
            await asyncio.to_thread(happens)
            await asyncio.wait([task], timeout=0.1)
        return task.result()

    def trade():
        exchange.create_order("BETA/USD", "market", "buy", 1)

    exchange.create_order("BETA/USD", "limit", "sell", 1000, 10.07, {"client_oid": "ccxt-2"})
    book = await live.watch_order_book("BETA/USD")
    assert book["asks"][0] == [10.07, 1000]
    book = await told(live.watch_order_book("BETA/USD"), trade)
    assert book["asks"][0][0] == 10.07 and book["asks"][0][1] < 1000, book
    assert (await told(live.watch_ticker("BETA/USD"), trade))["ask"] == 10.07
    trades = await told(live.watch_trades("BETA/USD"), trade)
    assert (trades[-1]["price"], trades[-1]["amount"], trades[-1]["side"]) == (10.07, 1, "buy")
    # Both sides are its own and have the same id: the client keeps one of them.
    (own,) = {(t["takerOrMaker"], t["side"]) for t in await told(live.watch_my_trades("BETA/USD"), trade)}
    assert own in {("maker", "sell"), ("taker", "buy")}, own
    orders = []
    while not any((o["status"], o["filled"], o["amount"]) == ("closed", 1, 1) for o in orders):
        orders = await told(live.watch_orders("BETA/USD"), trade)
    await live.close()
    live.secret = base64.b64encode(b"another secret, not it").decode()
    with pytest.raises(ccxt.AuthenticationError):
        await live.watch_orders("BETA/USD")
    await live.close()
