"""A trader's day on the page of a real exchange."""

import json
import re
import urllib.request

from browser import log_in, order, page
from checks import fits, shot
from harness import Api, Venue, config
from market import units
from playwright.sync_api import Browser, Page, expect
from real import SECRET, STILL, Exchange


def ask(exchange: Exchange, path: str) -> dict:
    """Public market data."""
    return json.load(urllib.request.urlopen(exchange.public + path))


def an_order_lives(browser: Browser, exchange: Exchange) -> None:
    """Placed, seen in the book, traded, changed, canceled; exchange and services are killed in between."""
    with page(browser, exchange.address) as shown:
        shown.get_by_role("option", name=re.compile(STILL)).click()
        expect(shown.locator(".chart .nothing")).to_have_text(f"No trades of {STILL} yet today.")
        log_in(shown, SECRET)
        # Two levels of sellers, and a rest.
        order(shown, "b", 1500, "112.36")
        expect(shown.locator(".message")).to_have_text(
            f"Bought 1,100 of 1,500 {STILL} at 112.3545 on average. 400 wait at 112.36."
        )
        mine = shown.get_by_role("button", name="Buyer, 112.36, 400 shares, 400 are mine")
        expect(mine).to_be_visible()
        assert ask(exchange, f"v1/symbols/{STILL}/book")["bids"][0] == ["112.36", 400, 1]
        expect(shown.get_by_role("tab", name="Executions 2")).to_be_visible()
        expect(shown.locator(".holdings")).to_contain_text("3,500")
        expect_candle(shown, exchange, volume="1,100", close="112.36")

        exchange.kill("rialto")
        expect(shown.locator(".status")).to_contain_text("The exchange is not running.")
        expect(shown.locator("#send")).to_have_text("Exchange not running")
        exchange.start("rialto")
        expect(shown.locator(".status")).to_contain_text("Market open")
        expect(mine).to_be_visible()
        exchange.kill("rialto-serve")
        expect(shown.locator(".status")).to_contain_text("Connection lost. These prices are from")
        expect(shown.locator(".status")).to_contain_text("Your 1 open order can still trade.")
        exchange.start("rialto-serve")
        expect(shown.locator(".status")).to_contain_text("Connected again. Prices and orders are up to date.")
        expect(mine).to_be_visible()

        # Somebody else sells to the order that was there before all this, and lower.
        trader = exchange.trader()
        trader.place(STILL, "sell", 100, units("112.36"))
        expect(shown.locator(".answers")).to_contain_text(f"Bought 600 {STILL} at 112.36")
        trader.place(STILL, "sell", 300, units("112.36"))
        trader.place(STILL, "sell", 200, units("112.34"))
        expect(shown.locator(".answers")).to_contain_text(f"Bought 900 {STILL} at 112.36")
        expect_candle(shown, exchange, volume="1,700", close="112.34")

        order(shown, "b", 300, "112.30")
        expect(shown.locator(".message")).to_have_text(f"Buy 300 {STILL} at 112.30 accepted.")
        shown.get_by_role("button", name=f"Change Buy 300 {STILL} at 112.30").click()
        shown.keyboard.type("200")
        expect(shown.locator(".message")).to_have_text("Keeps its place in the queue.")
        shown.locator("#send").click()
        expect(shown.locator(".message")).to_have_text(f"Changed to buy 200 {STILL} at 112.30.")
        shown.get_by_role("button", name=f"Cancel Buy 200 {STILL} at 112.30").click()
        expect(shown.get_by_role("button", name="Place again")).to_be_visible()
        expect(shown.get_by_role("tab", name="Open orders", exact=True)).to_be_visible()
        shown.get_by_role("tab", name="Done orders").click()
        expect(shown.locator(".rows td.result")).to_have_text(["Canceled", "Filled"])
        shown.get_by_role("button", name="Show earlier days").click()
        expect(shown.locator(".below")).to_have_count(0)


def a_call_ends_in_an_auction(browser: Browser) -> None:
    """A stop and an iceberg from the ticket, a crossed book with its indicative price, fees, and a bust."""
    with Venue(config.with_every_kind(["ALPH"])) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        url = node.services.url("trading")
        sell = {"client_order_id": "1", "symbol": "ALPH", "side": "sell", "shares": 300, "price": "10.00"}
        assert Api(url, "alfa").insist("DELETE", "/v1/orders")[0] == 200
        assert Api(url, "brvo").insist("POST", "/v1/orders", sell)[0] in (200, 201)
        with page(browser, url + "/") as shown:
            log_in(shown, SECRET, "alfa")
            message = shown.locator(".message")
            shown.get_by_role("button", name="More", exact=True).click()
            shown.get_by_label("Kind").select_option("Stop")
            expect(message).to_have_text("Enter the stop price.")
            shown.get_by_label("Stop price").fill("11")
            shown.get_by_label("Valid", exact=True).select_option("Till canceled")
            order(shown, "b", 50, "11.50")
            expect(message).to_have_text("Buy 50 ALPH at 11.50 (stop 11.00) accepted.")
            expect(shown.locator(".rows td.valid")).to_have_text(re.compile(r"Until \d{4}-\d\d-\d\d, stop 11.00"))

            node.rialto("admin", "call", "ALPH", "--why", "test", "--operator", "OP-1")
            expect(shown.locator(".head .mark")).to_have_text("Re-opening call")
            shown.get_by_label("Kind").select_option("Iceberg")
            shown.get_by_label("Shares to show").fill("40")
            shown.get_by_label("Valid", exact=True).select_option("Day")
            order(shown, "b", 200, "10.10")
            expect(shown.get_by_role("button", name="Buyer, 10.10, 40 shares, 40 are mine")).to_be_visible()
            expect(shown.locator(".book .note")).to_have_text("Crossed until the auction")
            expect(shown.locator(".head .figure dd").nth(1)).to_have_text("200")
            expect(shown.locator(".head .figure dd").first).to_have_text("10.00")
            shown.locator("#shares").fill("100")
            expect(shown.locator(".costs .strong")).to_have_text("Cost with fees, at most1,010.30")
            fits(shown)
            shot(shown, "call")
            size = shown.viewport_size
            shown.set_viewport_size({"width": 390, "height": 844})
            expect(shown.locator("#send")).to_be_in_viewport(ratio=1)
            shot(shown, "call-phone")
            shown.set_viewport_size(size)
            shown.get_by_role("button", name="Less", exact=True).click()
            shown.get_by_role("radio", name="Market").click()
            shown.get_by_role("radio", name="Sell").click()
            expect(message).to_contain_text("Waits unseen for the auction.")

            node.rialto("admin", "uncross", "ALPH", "--why", "test", "--operator", "OP-1")
            expect(shown.locator(".trades tbody tr")).to_contain_text("10.00200Auction")
            shown.get_by_role("tab", name="Executions 1").click()
            expect(shown.locator(".rows td.fee")).to_have_text("0.20")
            node.rialto("admin", "bust", "1", "--why", "test", "--operator", "OP-1")
            for part in (".rows td.valid", ".trades tbody tr", ".answers"):
                expect(shown.locator(part)).to_contain_text("Busted")
            expect(shown.locator(".holdings")).to_contain_text("100,000.00")
            expect(shown.locator(".chart .nothing")).to_be_visible()
            shot(shown, "bust")

            shown.get_by_role("radio", name="Limit").click()
            shown.get_by_role("button", name="More", exact=True).click()
            shown.get_by_label("Kind").select_option("Short sale")
            node.rialto("admin", "short-test", "ALPH", "--why", "test", "--operator", "OP-1")
            expect(shown.locator("#shares-note")).to_have_text("Price test: above the best bid only.")

            shown.get_by_label("Kind").select_option("Iceberg")
            shown.get_by_label("Shares to show").fill("40")
            shown.locator("#shares").fill("40")
            shown.locator("#price").fill("10.00")
            expect(message).to_have_text("Show fewer shares than the order has.")
            order(shown, "b", 200, "10.00")
            expect(shown.get_by_role("button", name="Buyer, 10.00, 20 shares, up to 20 are mine")).to_be_visible()


def expect_candle(shown: Page, exchange: Exchange, volume: str, close: str) -> None:
    """The page's candle of the day, and the one that the API tells."""
    shown.get_by_role("radio", name="1d", exact=True).click()
    values = shown.locator(".chart .values")
    expect(values).to_contain_text(f"Close {close}")
    expect(values).to_contain_text(f"Volume {volume}")
    [candle] = ask(exchange, f"v1/symbols/{STILL}/candles?resolution=1d")["candles"]
    assert (candle["close"], f"{candle['volume']:,}") == (close, volume), candle
