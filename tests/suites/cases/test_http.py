"""What programs, stock clients and proxies sent to the HTTP API."""

import base64
import dataclasses
import json
import re
import secrets
import select
import time

import pytest
from harness import until
from users import ALFA, BRVO, start_with_traders, trade


@pytest.fixture
def services(node):
    """They run, and have logged in for ALFA."""
    start_with_traders(node)
    assert ALFA.insist("DELETE", "/v1/orders")[0] == 200
    return node.services


def test_a_stream_that_is_refused_behind_a_proxy_is_logged(services):
    """An operator puts nginx before the services, with `proxy_set_header Host $host`, which leaves out the port. Origin then
    differs from Host, and the page says "Connecting" for ever: a browser does not show why a stream is refused.

    Right: the log of the services names the header Host, with the value that came.
    """

    def open_stream(host):
        headers = {
            "Host": host,
            "Origin": "https://market.example:8443",
            "X-Forwarded-For": "127.0.0.1",
            "Connection": "Upgrade",
            "Upgrade": "websocket",
            "Sec-WebSocket-Version": "13",
            "Sec-WebSocket-Key": base64.b64encode(secrets.token_bytes(16)).decode(),
        }
        with ALFA.connection() as connection:
            connection.request("GET", "/v1/stream", headers=headers)
            return connection.getresponse().status

    assert open_stream("market.example:8443") == 101
    assert open_stream("market.example") == 403
    services.process.expect(r"Host.*market\.example(?!:)")


def test_a_connection_stays_open_between_calls(services):
    """A program calls /v1/cancel-after every 20 s on one connection, as docs/trading-api.md advises. A call is lost if the
    server closes the connection at that moment, because libraries do not repeat a POST.

    Right: the connection stays open for clearly longer, here for 31 s.
    """
    request = ("POST", "/v1/cancel-after", b'{"seconds": 60}')

    def call(connection):
        connection.request(*request, ALFA.headers(*request))
        answer = connection.getresponse()
        body = answer.read()
        assert answer.status == 200, body

    with ALFA.connection() as connection:
        call(connection)
        closed, _, _ = select.select([connection.sock], [], [], 31)
        assert not closed
        call(connection)


def test_a_timestamp_may_have_decimals(services):
    """A user signs with `str(time.time())`, as clients for Coinbase Exchange do.

    Right: the request is accepted.
    """
    for path in ("/accounts", "/v1/balances"):
        status, answer = dataclasses.replace(ALFA, timestamp=f"{time.time():.6f}").ask("GET", path)
        assert status == 200, (path, answer)


def test_a_timestamp_in_milliseconds_is_named_as_the_cause(services):
    """A user whose clock is right signs with milliseconds.

    Right: the refusal names the unit, so that the user does not look for a fault of the clock.
    """
    status, answer = dataclasses.replace(ALFA, timestamp=str(time.time_ns() // 10**6)).ask("GET", "/v1/balances")
    assert status == 401
    assert re.search(r"millis|\bms\b", answer["detail"])


def test_a_changed_order_is_canceled_by_its_client_order_id(services):
    """A program places an order with an id of its own, changes the price, and later cancels the order by that id.

    Right: the order leaves the market.
    """

    def bids():
        return ALFA.get("/v1/symbols/ALPH/book")["bids"]

    ALFA.place("buy", 10, "9.00", client_order_id="mine")
    status, answer = ALFA.ask("PATCH", "/v1/orders/client:mine", {"price": "9.01"})
    assert status in (200, 201), answer
    until("the book has the new price", lambda: "9.01" in str(bids()))
    status, answer = ALFA.ask("DELETE", "/v1/orders/client:mine")
    assert status == 200, answer
    until("the book is empty", lambda: not bids())


def test_a_stop_loss_in_an_unknown_field_does_not_sell(services):
    """A user of ccxt protects a position with a stop loss, in a field that the route does not know. Without that field, the
    order sells at once.

    Right: the order is refused, and the field is named.
    """
    BRVO.place("buy", 100, "10.00")
    order = {"type": "market", "side": "sell", "product_id": "ALPH-USD", "size": "100", "stopLossPrice": 9}
    status, answer = ALFA.ask("POST", "/orders", order)
    assert status == 400
    assert "stopLossPrice" in str(answer)

    trade(1, "11.00")  # a sale at 10.00 would be published before this one
    trades = until("a trade is published", lambda: ALFA.get("/v1/symbols/ALPH/trades")["trades"])
    assert [row["price"] for row in trades] == ["11.00"]


def test_ccxt_finds_symbols_with_a_hyphen_or_a_slash(node):
    """A venue lists BAC-L and BF/B. ccxt cuts a product's id at each hyphen, and takes the first two parts as asset and
    currency: BAC-L-USD would be BAC, paid in L.

    Right: each product is an asset of its own in USD, and the balance has the same name for it.
    """
    node.config["symbol"] += [{"name": "BAC"}, {"name": "BAC-L"}, {"name": "BF/B"}]
    start_with_traders(node)
    trade(1, "10.00")
    markets = [product["id"].split("-")[:2] for product in ALFA.get("/products")]
    assets = {asset for asset, _ in markets}
    assert {currency for _, currency in markets} == {"USD"}
    assert len(assets) == len(node.config["symbol"])
    assert assets <= {row["currency"] for row in ALFA.get("/accounts")}


@pytest.mark.parametrize(
    ("route", "id_field"),
    [
        ("/products/ALPH-USD/trades?", "trade_id"),
        ("/fills?product_id=ALPH-USD&", "trade_id"),
        ("/orders?status=open&", "id"),
    ],
)
def test_pages_have_each_row_once(services, route, id_field):
    """A user of ccxt asks for the next page of trades, own trades or open orders. Such clients send `after`: the header
    CB-AFTER of the last answer or, for trades, the oldest trade_id that they have.

    Right: the pages have each row once, and come to an end.
    """
    count, limit = 25, 10
    for _ in range(count):
        trade(1, "10.00")
        ALFA.place("buy", 1, "5.00")
    until(f"{count} rows", lambda: len(ALFA.get(f"{route}limit=100")) == count)

    ids, after = [], ""
    for _ in range(count // limit + 2):
        path = f"{route}limit={limit}{after}"
        with ALFA.connection() as connection:
            connection.request("GET", path, headers=ALFA.headers("GET", path, b""))
            answer = connection.getresponse()
            page = json.load(answer)
        assert answer.status == 200, page
        ids += [row[id_field] for row in page]
        cursor = answer.headers["CB-AFTER"] or (page and page[-1].get("trade_id"))
        if not cursor:
            break
        after = f"&after={cursor}"
    assert not cursor
    assert len(ids) == len(set(ids)) == count
