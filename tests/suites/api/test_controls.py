"""Post-only, self-match prevention, cancels by side and the switch of order entry, as the stock clients send them."""

import ccxt
import pytest
from alpaca.common.exceptions import APIError
from alpaca.trading.client import TradingClient
from alpaca.trading.requests import LimitOrderRequest
from harness.config import SECRET


def test_ccxt(url):
    exchange = ccxt.coinbaseexchange({"apiKey": "ccxt-key", "secret": SECRET, "password": "-"})
    exchange.urls["api"] = {"public": url, "private": url}
    exchange.cancel_all_orders()
    rests = exchange.create_order("BETA/USD", "limit", "sell", 10, 10.05, {"postOnly": True})
    assert (rests["status"], rests["postOnly"]) == ("open", True)
    for more in ({"postOnly": True}, {"stp": "dc"}):
        order = exchange.create_order("BETA/USD", "limit", "buy", 4, 10.05, more)
        assert (order["status"], order["filled"]) == ("canceled", 0)
    exchange.create_order("BETA/USD", "limit", "buy", 1, 2)
    exchange.cancel_all_orders("BETA/USD", {"side": "buy"})
    assert [order["remaining"] for order in exchange.fetch_open_orders("BETA/USD")] == [6]
    exchange.request("order-entry", api=["private"], method="POST", params={"enabled": False})
    with pytest.raises(ccxt.ExchangeError, match="order entry is disabled"):
        exchange.create_order("BETA/USD", "limit", "buy", 2, 2)
    assert exchange.request("order-entry", api=["private"], method="POST", params={"enabled": True})["enabled"]
    exchange.cancel_all_orders()


def test_alpaca(url):
    client = TradingClient("alpaca-key", SECRET, url_override=url)
    order = LimitOrderRequest(symbol="ALPH", qty=1, side="buy", time_in_force="day", limit_price=2)
    settings = client.get_account_configurations()
    settings.suspend_trade = True
    assert client.set_account_configurations(settings).suspend_trade
    assert client.get_account().trade_suspended_by_user
    with pytest.raises(APIError, match="order entry is disabled"):
        client.submit_order(order)
    settings.suspend_trade = False
    client.set_account_configurations(settings)
    placed = client.submit_order(order)
    assert client.delete("/orders", {"symbol": "ALPH", "side": "sell"}) == []
    assert [row["id"] for row in client.delete("/orders", {"symbol": "ALPH", "side": "buy"})] == [str(placed.id)]
