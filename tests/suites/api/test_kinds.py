"""Stops, fees and orders that last several days, as the stock clients send and show them. On a venue of its own."""

import asyncio

import ccxt
import ccxt.pro
import pytest
from alpaca.common.exceptions import APIError
from alpaca.trading import (
    LimitOrderRequest,
    MarketOrderRequest,
    NonTradeActivity,
    ReplaceOrderRequest,
    StopLimitOrderRequest,
    StopOrderRequest,
    TradingClient,
)
from harness import Api, Venue, config, until


@pytest.fixture(scope="module")
def node():
    settings = config.with_every_kind(["ALPH", "BETA"])
    settings["venue"] |= {"trial_day_seconds": 3600, "linger_seconds": 1}
    settings["host"] = {"sandbox": "off"}
    key = {"secret": config.SECRET, "account": "A001", "role": "trade"}
    settings["serve"]["key"] += [key | {"id": "lasting"}, key | {"id": "daily", "gtc_lasts": False}]
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        logged_in(node.services.url("trading"))
        yield node


def logged_in(url):
    for key in ("alfa", "brvo"):
        assert Api(url, key).insist("DELETE", "/v1/orders?symbol=BETA")[0] == 200


def coinbase(url, key, module=ccxt):
    exchange = module.coinbaseexchange(
        {"apiKey": key, "secret": config.SECRET, "password": "-", "enableRateLimit": False}
    )
    exchange.urls["api"] = {"public": url, "private": url, "ws": url.replace("http", "ws") + "/feed"}
    return exchange


def test_ccxt_places_stops_and_shows_fees(url):
    alfa, brvo, market = coinbase(url, "alfa"), coinbase(url, "brvo"), "BETA/USD"
    iceberg = brvo.create_order(market, "limit", "sell", 100, 10, {"postOnly": True, "max_floor": "20"})
    assert alfa.fetch_order_book(market)["asks"][0][:2] == [10, 20]
    stop = alfa.create_order(market, "market", "buy", 7, None, {"triggerPrice": 10})
    far = alfa.create_order(market, "limit", "buy", 1, 12, {"triggerPrice": 11, "stop": "entry"})
    assert [(o["status"], o["triggerPrice"], o["price"]) for o in (stop, far)] == [("open", 10, None), ("open", 11, 12)]
    assert alfa.fetch_order_book(market)["bids"] == []

    assert alfa.create_order(market, "market", "buy", 3)["fee"]["cost"] == 0.009
    stop = alfa.fetch_order(stop["id"])
    assert (stop["status"], stop["filled"], stop["fee"]["cost"]) == ("closed", 7, 0.021)
    assert sorted(trade["fee"]["cost"] for trade in brvo.fetch_my_trades(market)) == [-0.0143, -0.0061]
    assert brvo.fetch_order(iceberg["id"])["fee"]["cost"] == -0.0204
    rates = alfa.fetch_trading_fees()[market]
    assert (rates["taker"], rates["info"]["schedule"]["remove"]) == (None, "0.003000")
    timed = alfa.create_order(market, "limit", "buy", 1, 9, {"timeInForce": "GTT", "cancel_after": "hour"})
    assert timed["timeInForce"] == "GTT"
    for more, words in (({"triggerPrice": 9}, "reached the stop"), ({"triggerPrice": 11, "stop": "loss"}, "entry")):
        with pytest.raises(ccxt.ExchangeError, match=words):
            alfa.create_order(market, "limit", "buy", 1, 12, more)

    async def streamed():
        live = coinbase(url, "alfa", ccxt.pro)
        told = asyncio.ensure_future(live.watch_my_trades(market))
        while not told.done():  # the subscription begins at an unknown time
            await asyncio.to_thread(alfa.create_order, market, "market", "buy", 1)
            await asyncio.wait([told], timeout=0.3)
        await live.close()
        return told.result()[-1]

    assert asyncio.run(asyncio.wait_for(streamed(), 60))["fee"]["cost"] == pytest.approx(0.003)


def test_alpaca_places_stops_and_shows_fees(url):
    alfa, brvo = (TradingClient(key, config.SECRET, url_override=url) for key in ("alfa", "brvo"))
    sell = {"symbol": "ALPH", "side": "sell", "time_in_force": "day"}
    bid = sell | {"side": "buy", "type": "limit", "qty": 100, "limit_price": 10, "post_only": True}
    assert brvo.post("/orders", bid)["post_only"]
    stop = alfa.submit_order(StopOrderRequest(**sell, qty=5, stop_price=10))
    far = alfa.submit_order(StopLimitOrderRequest(**sell, qty=1, stop_price=9, limit_price=8))
    assert [(o.type, o.status, o.stop_price) for o in (stop, far)] == [
        ("stop", "new", "10.00"),
        ("stop_limit", "new", "9.00"),
    ]
    stop = alfa.replace_order_by_id(stop.id, ReplaceOrderRequest(qty=7, stop_price=10))
    with pytest.raises(APIError, match="stop_price cannot be changed"):
        alfa.replace_order_by_id(far.id, ReplaceOrderRequest(stop_price=9.5))
    alfa.submit_order(MarketOrderRequest(**sell, qty=3))
    stop = alfa.get(f"/orders/{stop.id}")
    assert (stop["status"], stop["filled_qty"], stop["commission"]) == ("filled", "7", "0.0210")

    def fees(client):
        rows = (NonTradeActivity(**row) for row in client.get("/account/activities/FEE"))
        return [row.net_amount for row in rows if row.symbol == "ALPH"]

    assert (fees(alfa), fees(brvo)) == ([-0.021, -0.009], [0.0143, 0.0061])
    first = alfa.get("/account/activities", {"page_size": 1})
    second = alfa.get("/account/activities", {"page_size": 1, "page_token": first[-1]["id"]})
    rows = [(row["activity_type"], row["qty"]) for row in first + second]
    assert rows == [("FILL", "7"), ("FEE", "7"), ("FILL", "3"), ("FEE", "3")]

    closing = alfa.submit_order(MarketOrderRequest(**sell | {"time_in_force": "cls"}, qty=1))
    assert (closing.time_in_force, closing.status) == ("cls", "new")
    with pytest.raises(APIError, match="not in an opening"):
        alfa.submit_order(MarketOrderRequest(**sell | {"time_in_force": "opg"}, qty=1))


def test_gtc_lasts_unless_the_key_says_otherwise(node, url):
    Api(url, "alfa").insist("DELETE", "/v1/orders")
    old, new = (TradingClient(key, config.SECRET, url_override=url) for key in ("daily", "lasting"))

    def place(client, name):
        buy = {"symbol": "ALPH", "side": "buy", "qty": 10, "limit_price": 5, "time_in_force": "gtc"}
        return client.submit_order(LimitOrderRequest(**buy, client_order_id=name))

    assert place(old, "for the day").time_in_force == "day"
    kept, changed = place(new, "kept"), place(new, "changed")
    new.replace_order_by_id(changed.id, ReplaceOrderRequest(limit_price=5.5, time_in_force="gtc"))
    coinbase(url, "lasting").create_order("ALPH/USD", "limit", "buy", 1, 4, {"clientOrderId": "by default"})

    node.services.process.stop()
    node.next_day()
    node.services.start()
    url = node.services.url("trading")
    api, new = Api(url, "lasting"), TradingClient("lasting", config.SECRET, url_override=url)
    today = {"day": node.days()[-1].name, "market": "open"}
    until("it is open", lambda: api.get("/v1/status").items() >= today.items())
    logged_in(url)

    orders = [(o["client_order_id"], o["price"], o["carried"]) for o in api.get("/v1/orders")["orders"]]
    assert sorted(orders) == [("by default", "4.00", True), ("changed", "5.50", True), ("kept", "5.00", True)]
    assert place(new, "kept").id == new.get_order_by_id(kept.id).id != kept.id
    with pytest.raises(APIError, match="belongs to an order of"):
        place(new, "for the day")
    assert place(new, "of today").status == "new"
    new.cancel_order_by_id(kept.id)
    status, answer = api.insist("PATCH", "/v1/orders/client:changed", {"price": "5.60"})
    assert (status, answer["time_in_force"], answer["client_order_id"]) == (200, "gtc", "changed"), answer
    assert len(new.cancel_orders()) == 3
    assert api.get("/v1/balances")["held"] == "0.00"
