"""The package alpaca-py from PyPI, unchanged, trades on the exchange."""

import json
import logging
import threading
import time
from datetime import UTC, datetime, timedelta

import pytest
from alpaca.common.exceptions import APIError
from alpaca.data.historical.stock import StockHistoricalDataClient
from alpaca.data.requests import (
    StockBarsRequest,
    StockLatestBarRequest,
    StockLatestQuoteRequest,
    StockLatestTradeRequest,
    StockSnapshotRequest,
    StockTradesRequest,
)
from alpaca.data.timeframe import TimeFrame, TimeFrameUnit
from alpaca.trading.client import TradingClient
from alpaca.trading.models import TradeActivity
from alpaca.trading.requests import (
    ClosePositionRequest,
    GetAssetsRequest,
    GetOrdersRequest,
    LimitOrderRequest,
    MarketOrderRequest,
    ReplaceOrderRequest,
)
from alpaca.trading.stream import TradingStream
from harness import until
from harness.config import SECRET
from websockets.sync.client import connect


def refused(status, code, reason, call, *arguments):
    """The call fails with this HTTP status, this number of Alpaca's, and this word of ours."""
    with pytest.raises(APIError) as raised:
        call(*arguments)
    assert (raised.value.status_code, raised.value.code) == (status, code)
    assert raised.value.message and raised.value.response.json()["reason"] == reason


def test_alpaca(url):
    client = TradingClient("alpaca-key", SECRET, url_override=url)
    data = StockHistoricalDataClient("alpaca-key", SECRET, url_override=url)
    assert client.cancel_orders() == []

    def order(kind, side, shares, **more):
        return client.submit_order(kind(symbol="ALPH", qty=shares, side=side, time_in_force="day", **more))

    # The market.
    asset, *others = client.get_all_assets()
    assert [other.symbol for other in others] == ["BETA", "GAMA"]
    assert (asset.symbol, asset.tradable, asset.price_increment) == ("ALPH", True, 0.01)
    assert client.get_asset("ALPH") == asset
    assert client.get_all_assets(GetAssetsRequest(exchange="NYSE")) == []
    clock = client.get_clock()
    assert clock.is_open and clock.next_close > clock.timestamp < clock.next_open, clock
    days = client.get_calendar()
    assert len(days) > 300 and days[0].open < days[0].close, days[:1]

    # An order rests, changes, and trades.
    first = order(LimitOrderRequest, "sell", 100, limit_price=10.05, client_order_id="alpaca-1")
    assert (first.status, first.qty, first.limit_price) == ("new", "100", "10.05")
    again = order(LimitOrderRequest, "sell", 100, limit_price=10.05, client_order_id="alpaca-1")
    assert again.id == first.id
    assert client.get_order_by_id(first.id) == first
    assert client.get_order_by_client_id("alpaca-1") == first
    new = client.replace_order_by_id(first.id, ReplaceOrderRequest(limit_price=10.06))
    assert (new.replaces, new.limit_price) == (first.id, "10.06")
    assert client.get_order_by_id(first.id).replaced_by == new.id
    assert new.client_order_id == "alpaca-1"
    assert client.get_order_by_client_id("alpaca-1") == new
    other = LimitOrderRequest(
        symbol="ALPH", qty=7, side="sell", time_in_force="day", limit_price=10.09, client_order_id="alpaca-1"
    )
    refused(422, 40010001, "client_order_id_used", client.submit_order, other)
    quote = data.get_stock_latest_quote(StockLatestQuoteRequest(symbol_or_symbols="ALPH"))["ALPH"]
    assert (quote.ask_price, quote.ask_size, quote.bid_price, quote.bid_size) == (10.06, 100, 0, 0)
    taken = order(MarketOrderRequest, "buy", 40)
    assert (taken.status, taken.filled_qty, taken.filled_avg_price) == ("filled", "40", "10.06")
    order(MarketOrderRequest, "buy", 1, position_intent="buy_to_open")

    # Lists of orders.
    assert [(o.id, o.filled_qty) for o in client.get_orders()] == [(new.id, "41")]
    closed = GetOrdersRequest(status="closed", symbols=["ALPH"], limit=2, direction="asc")
    assert [o.id for o in client.get_orders(closed)] == [first.id, taken.id]
    assert client.get_orders(GetOrdersRequest(side="buy")) == []

    # What traded.
    yesterday = datetime.now(UTC) - timedelta(days=1)
    trades = data.get_stock_trades(StockTradesRequest(symbol_or_symbols=["ALPH"], start=yesterday))["ALPH"]
    assert [(t.price, t.size) for t in trades] == [(10.06, 40), (10.06, 1)]
    page = data.get("/stocks/trades", {"symbols": "ALPH", "limit": 1, "sort": "desc"})
    page = data.get("/stocks/trades", {"symbols": "ALPH", "sort": "desc", "page_token": page["next_page_token"]})
    assert ([t["s"] for t in page["trades"]["ALPH"]], page["next_page_token"]) == ([40], None)
    for frame in [TimeFrame.Minute, TimeFrame(30, TimeFrameUnit.Minute), TimeFrame.Hour, TimeFrame.Day]:
        wanted = StockBarsRequest(symbol_or_symbols="ALPH", timeframe=frame)
        bars = data.get_stock_bars(wanted)["ALPH"]
        assert {(b.open, b.high, b.low, b.close, b.vwap) for b in bars} == {(10.06,) * 5}
        assert sum(b.volume for b in bars) == 41
    assert data.get_stock_latest_trade(StockLatestTradeRequest(symbol_or_symbols="ALPH"))["ALPH"] == trades[-1]
    assert data.get_stock_latest_bar(StockLatestBarRequest(symbol_or_symbols="ALPH"))["ALPH"].trade_count >= 1
    snapshot = data.get_stock_snapshot(StockSnapshotRequest(symbol_or_symbols="ALPH"))["ALPH"]
    assert (snapshot.latest_trade, snapshot.daily_bar.volume) == (trades[-1], 41)

    # The account.
    fills = [TradeActivity(**row) for row in client.get("/account/activities/FILL")]
    assert sorted((f.side, f.qty, f.cum_qty, f.leaves_qty) for f in fills if f.qty == 40) == [
        ("buy", 40, 40, 0),
        ("sell", 40, 40, 60),
    ]
    assert len(fills) == 4
    assert client.get("/account/activities/FILL?date=2020-01-01") == []
    first = client.get("/account/activities/FILL", {"direction": "asc", "page_size": 3, "after": "2020-01-01"})
    rest = client.get("/account/activities/FILL", {"direction": "asc", "page_token": first[-1]["id"]})
    assert [row["id"] for row in first + rest] == [fill.id for fill in reversed(fills)]
    account = client.get_account()
    assert (account.account_number, account.cash) == ("A001", "100000000.00")
    assert account.last_equity == "110060000.00"
    (position,) = client.get_all_positions()
    assert (position.symbol, position.qty, position.qty_available) == ("ALPH", "1000000", "999941")
    assert (position.avg_entry_price, position.unrealized_pl) == ("10.06", "0.00")
    assert client.get_open_position("ALPH") == position

    # Cancels and refusals.
    change = ReplaceOrderRequest(qty=50)
    client.cancel_order_by_id(new.id)
    assert client.get_order_by_id(new.id).status == "canceled"
    refused(422, 42210000, "order_done", client.cancel_order_by_id, taken.id)
    refused(422, 42210000, "order_done", client.replace_order_by_id, taken.id, change)
    by_id = LimitOrderRequest(symbol=str(asset.id), qty=1, side="buy", time_in_force="day", limit_price=1)
    assert client.submit_order(by_id).symbol == "ALPH"
    assert [answer.status for answer in client.cancel_orders()] == [200]

    # Positions are closed by market orders. One order cannot sell all of these shares.
    order(LimitOrderRequest, "buy", 30, limit_price=10)
    sold = client.close_position("ALPH", ClosePositionRequest(qty="20"))
    assert (sold.side, sold.type, sold.status, sold.filled_qty) == ("sell", "market", "filled", "20")
    sold = client.close_position("ALPH", ClosePositionRequest(percentage="0.010000333"))
    assert (sold.qty, sold.filled_qty) == ("100", "10")
    refused(404, 40410000, "no_position", client.close_position, "NONE")
    (answer,) = client.close_all_positions(cancel_orders=True)
    assert (answer.symbol, answer.status, answer.body.existing_qty) == ("ALPH", 422, 1000000)
    assert answer.body.code == 42210000

    dear = LimitOrderRequest(symbol="ALPH", qty=900000, side="buy", time_in_force="day", limit_price=1999.99)
    refused(422, 40310000, "aggregate_exposure", client.submit_order, dear)
    part = MarketOrderRequest(symbol="ALPH", qty=0.5, side="buy", time_in_force="day")
    refused(400, 40010001, "bad_request", client.submit_order, part)

    # Own orders by WebSocket.
    updates = []

    async def note(update):
        updates.append(update)

    stream = url.replace("http", "ws") + "/stream"
    logging.disable()  # the listener logs the end of the services
    listener = TradingStream("alpaca-key", SECRET, url_override=stream)
    listener.subscribe_trade_updates(note)
    threading.Thread(target=listener.run, daemon=True).start()
    while not updates:  # until it listens
        client.cancel_order_by_id(order(LimitOrderRequest, "buy", 1, limit_price=1).id)
        time.sleep(0.05)
    rests = order(LimitOrderRequest, "sell", 10, limit_price=10.5)
    order(MarketOrderRequest, "buy", 4)
    client.cancel_order_by_id(rests.id)
    until("the last update", lambda: any(u.order.id == rests.id and u.event == "canceled" for u in updates))
    told = [(u.event, u.qty, u.price, u.order.status, u.order.filled_qty) for u in updates if u.order.id == rests.id]
    traded = [("new", None, None, "new", "0"), ("partial_fill", 4, 10.5, "partially_filled", "4")]
    assert told == [*traded, ("canceled", None, None, "canceled", "4")]
    with connect(stream) as socket:
        socket.send('{"action":"listen","data":{"streams":["trade_updates"]}}')
        assert json.loads(socket.recv())["data"]["status"] == "unauthorized"
        socket.send('{"action":"authenticate","data":{"key_id":"alpaca-key","secret_key":"bm90IGl0"}}')
        assert json.loads(socket.recv())["data"]["status"] == "unauthorized"

    refused(404, 40410000, "order_not_found", client.get_order_by_client_id, "nobody")
    refused(401, 40110000, "bad_secret", TradingClient("alpaca-key", SECRET[::-1], url_override=url).get_account)
