"""What the stock clients make of refusals: the right exception, and no request that they repeat into a second order."""

import re

import ccxt
import pytest
from alpaca.common.exceptions import APIError
from alpaca.trading.client import TradingClient
from alpaca.trading.requests import ClosePositionRequest, LimitOrderRequest
from harness import Api
from harness.config import SECRET


def coinbase(url, key="ccxt-key"):
    exchange = ccxt.coinbaseexchange({"apiKey": key, "secret": SECRET, "password": "-"})
    exchange.urls["api"] = {"public": url, "private": url}
    exchange.options["maxRetriesOnFailure"] = 2
    exchange.load_markets()
    return exchange


@pytest.mark.parametrize(
    ("key", "shares", "price", "more", "error", "words"),
    [
        ("read-key", 1, 10, {}, ccxt.AuthenticationError, "role"),
        ("ccxt-key", 1_000_000, 10, {}, ccxt.ExchangeError, "size is too large"),
        ("ccxt-key", 1, 10, {"size": "0"}, ccxt.InvalidOrder, "size is too small"),
        ("ccxt-key", 1, 2001, {}, ccxt.ExchangeError, "price too large"),
        ("ccxt-key", 1, 0.5, {}, ccxt.InvalidOrder, "price too small"),
        ("ccxt-key", 1, 10, {"price": "10.001"}, ccxt.InvalidOrder, "price too precise"),
        ("ccxt-key", 1, 10, {"product_id": "NONE-USD"}, ccxt.InvalidOrder, "Product not found"),
        ("ccxt-key", 1, 10, {"stopLossPrice": 9}, ccxt.ExchangeError, "stopLossPrice"),
        ("ccxt-key", 1, 10, {"triggerPrice": 9}, ccxt.ExchangeError, "stop_price"),
    ],
)
def test_ccxt_names_the_cause(url, key, shares, price, more, error, words):
    with pytest.raises(error, match=words) as raised:
        coinbase(url, key).create_order("BETA/USD", "limit", "buy", shares, price, more)
    assert type(raised.value) is error


@pytest.mark.parametrize("request_of", ["ccxt", "alpaca", "close"])
def test_an_order_without_an_id_and_without_an_answer_is_not_repeated(node, url, request_of):
    api, exchange = Api(url, "ccxt-key"), coinbase(url)
    client = TradingClient("ccxt-key", SECRET, url_override=url)
    order = LimitOrderRequest(symbol="BETA", qty=1, side="buy", time_in_force="day", limit_price=2)
    send = {
        "ccxt": lambda: exchange.create_order("BETA/USD", "limit", "buy", 1, 2),
        "alpaca": lambda: client.submit_order(order),
        "close": lambda: client.close_position("BETA", ClosePositionRequest(qty="1")),
    }[request_of]
    assert api.insist("DELETE", "/v1/orders")[0] == 200
    before = api.get("/v1/orders")["orders"]
    node.freeze()
    try:
        with pytest.raises((ccxt.ExchangeError, APIError), match="Do not repeat") as raised:
            send()
    finally:
        node.thaw()
    (name,) = set(re.findall(r"client order id ([0-9a-f]{16})", str(raised.value)))
    # On a busy host the session may have ended meanwhile. Then the look-up says that there is no order.
    status, _ = api.insist("GET", f"/v1/orders/client:{name}")
    new = [found["client_order_id"] for found in api.get("/v1/orders")["orders"] if found not in before]
    assert (status, new) in ((200, [name]), (404, []))
    if status == 200:
        assert client.get_order_by_client_id(name).qty == "1"
        assert exchange.fetch_order(None, params={"clientOrderId": name})["amount"] == 1
