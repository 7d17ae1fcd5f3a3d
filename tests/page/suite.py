"""The page in a real browser: contents, not only pictures.

    tests/run page -- [--picture "$PWD/docs/page.png"] [--only TEXT] [--shots /DIRECTORY]

With `--real`, which tests/run gives, the days of a trader and of two operators are checked on a real exchange. The other checks need
states that a real exchange seldom has, and use the mock server. `--picture` checks `rialto demo --serve`,
and makes README's picture of it. `--faults` runs the steps of faults.py, and nothing else.
"""

import argparse
import re
import time
import traceback
from collections.abc import Callable
from contextlib import ExitStack, closing
from pathlib import Path

import approvals
import demo
import faults
import figures  # noqa: F401 (it adds its checks)
import names  # noqa: F401 (it adds its checks)
import operator_day
import trader_day
from browser import launch, log_in, order, page, venue
from checks import CHECKS, SHOTS, check, fits, shot
from playwright.sync_api import Browser, Page, expect, sync_playwright
from real import Exchange


def number(text: str) -> float:
    return float(text.replace(",", ""))


def market_is_live(shown: Page) -> None:
    """Symbols, last price, a book that is not crossed, trades; and all of it moves."""
    # As long as any other wait for the page: on a busy host the browser alone needs 5 s to start it.
    shown.get_by_role("option").first.wait_for()
    expect(shown.locator(".connection")).to_contain_text("live")
    expect(shown.locator(".head .big")).to_have_text(re.compile(r"^[\d,]+\.\d\d"))
    # Both sides in one call: between two calls the book moves.
    prices = [number(text) for text in shown.locator(".sellers .price, .buyers .price").all_text_contents()]
    assert len(prices) > 4 and prices == sorted(prices, reverse=True), prices
    expect(shown.get_by_role("img", name=re.compile("last .* high .* low"))).to_be_visible()
    for part in (".ladder", ".trades tbody"):
        before = shown.locator(part).inner_text()
        expect(shown.locator(part)).not_to_have_text(before, use_inner_text=True)


@check
def everything_is_visible_at_once(browser: Browser) -> None:
    with venue("--still") as server, page(browser, server.address) as shown:
        log_in(shown)
        for side, shares, price in (("s", 900, "48.08"), ("b", 1000, "47.93"), ("b", 300, "47.98")):
            order(shown, side, shares, price)
            expect(shown.locator(".message")).to_contain_text("accepted")
        shown.keyboard.press("b")
        shown.keyboard.type("1500")
        shown.locator("#price").fill("48.03")
        expect(shown.locator(".message")).to_have_text(
            re.compile(
                "As the book stands, 1,100 shares trade at once at 48.02 to 48.03. The other 400 wait in the book at 48.03"
            )
        )
        expect(shown.locator("#send")).to_have_text("Buy 1,500 ALPH at 48.03")
        for name in ("Symbols", "Chart of ALPH", "Order book of ALPH", "New order", "My orders"):
            expect(shown.get_by_label(name, exact=True).first).to_be_in_viewport(ratio=1)
        assert shown.locator(".sellers .price").count() == shown.locator(".buyers .price").count() == 13
        expect(shown.get_by_role("button", name="Seller, 48.08, 1,800 shares, 900 are mine")).to_be_visible()
        expect(shown.get_by_role("button", name="Cancel Buy 300 ALPH at 47.98")).to_be_visible()
        fits(shown)
        shot(shown, "trade-dark")
        for height in (800, 700):
            shown.set_viewport_size({"width": 1440, "height": height})
            expect(shown.locator("#send")).to_be_in_viewport(ratio=1)
        shot(shown, "trade-low")


@check
def a_canceled_order_is_placed_again_in_its_own_symbol(browser: Browser) -> None:
    with venue("--still") as server, page(browser, server.address) as shown:
        log_in(shown)
        order(shown, "b", 300, "47.98")
        expect(shown.locator(".message")).to_contain_text("accepted")
        shown.get_by_role("option", name=re.compile("BETA")).click()
        expect(shown.get_by_role("heading", name="BETA")).to_be_visible()
        shown.get_by_role("button", name="Cancel Buy 300 ALPH at 47.98").click()
        shown.get_by_role("button", name="Place again").click()
        expect(shown.get_by_role("heading", name="ALPH")).to_be_visible()
        expect(shown.locator("#send")).to_have_text("Buy 300 ALPH at 47.98")


@check
def a_click_on_a_price_never_sends_and_a_press_holds_while_prices_move(browser: Browser) -> None:
    with venue("--still") as server, page(browser, server.address) as shown:
        log_in(shown)
        shown.get_by_role("button", name="Buyer, 47.99, 3,300 shares").click()
        expect(shown.locator("#price")).to_have_value("47.99")
        expect(shown.get_by_role("radio", name="Sell")).to_be_checked()
        expect(shown.locator(".ladder .note")).to_have_text("To 47.99: 7,400 shares at 48.00")
        expect(shown.get_by_role("tab", name="Open orders", exact=True)).to_be_visible()

        shown.get_by_role("button", name="Shares: one step more").hover()
        shown.mouse.down()
        server.does(trade="ALPH", buy=True, price="48.02", shares=100)
        expect(shown.get_by_role("button", name="Seller, 48.02, 500 shares")).to_be_visible()
        shown.mouse.up()
        expect(shown.locator("#shares")).to_have_value("1")


@check
def mistakes_are_told_before_sending(browser: Browser) -> None:
    cases = [
        ("b", "1.5", "48.00", "Whole shares only."),
        ("b", "100", "48.005", "Prices move in steps of 0.01."),
        ("b", "100", "48,00", "Use a point for decimals, no comma."),
        ("b", "100", "99", "Outside the price band, 45.03 to 49.77."),
        ("b", "20000", "48.00", "Costs 960,000.00; 496,102.40 are available."),
        ("s", "2500", "48.00", "You can sell 2,400 at most."),
    ]
    with venue("--still") as server, page(browser, server.address) as shown:
        log_in(shown)
        for side, shares, price, text in cases:
            shown.locator("#send").focus()
            shown.keyboard.press(side)
            # As a person does: the next field when this one shows what was typed.
            for field, typed in (("#shares", shares), ("#price", price)):
                expect(shown.locator(field)).to_be_visible()
                shown.locator(field).fill(typed)
                shown.wait_for_function(
                    "new Promise((done) => requestAnimationFrame(() => setTimeout(() => done(true))))"
                )
                expect(shown.locator(field)).to_have_value(re.compile(f"^{re.escape(typed)}$|,"))
            expect(shown.locator(".field .mark")).to_have_text(text)
            expect(shown.locator("#send")).to_have_attribute("aria-disabled", "true")
            fits(shown)
        shot(shown, "mistake")


@check
def keys_alone_do_everything(browser: Browser) -> None:
    with venue("--still") as server, page(browser, server.address) as shown:
        shown.locator(".symbol").first.wait_for()
        shown.keyboard.press("/")
        shown.keyboard.type("bet")
        shown.keyboard.press("Enter")
        expect(shown.get_by_role("heading", name="BETA")).to_be_visible()
        log_in(shown)
        order(shown, "s", 250, "113.40")
        expect(shown.locator(".message")).to_have_text("Sell 250 BETA at 113.40 accepted.")
        shown.keyboard.press("k")
        shown.keyboard.press("ArrowDown")
        shown.keyboard.press("Enter")
        expect(shown.get_by_role("radio", name="Sell")).to_be_checked()
        shown.keyboard.press("1")
        expect(shown.get_by_role("radio", name="1m", exact=True)).to_be_checked()
        shown.keyboard.press("r")
        expect(shown.get_by_role("status")).to_have_text(re.compile("BETA: last 112.35, best seller .*, best buyer "))
        shown.keyboard.press("o")
        expect(shown.locator(".rows tbody tr")).to_be_focused()
        shown.keyboard.press("Delete")
        expect(shown.locator(".rows")).to_contain_text("Canceled")
        order(shown, "s", 100, "113.40")
        expect(shown.get_by_role("tab", name="Open orders 1")).to_be_visible()
        shown.keyboard.press("Shift+X")
        expect(shown.get_by_role("button", name="Press again: cancel all 1")).to_be_visible()
        shown.keyboard.press("Shift+X")
        expect(shown.get_by_role("tab", name="Open orders", exact=True)).to_be_visible()
        shown.keyboard.press("?")
        expect(shown.get_by_role("dialog")).to_contain_text("Copyright (c) 2026 TradingView, Inc.")
        shot(shown, "help")
        shown.keyboard.press("Escape")
        expect(shown.get_by_role("dialog")).to_have_count(0)


@check
def a_broken_connection_is_told_and_repaired(browser: Browser) -> None:
    with venue("--still") as server, page(browser, server.address) as shown:
        log_in(shown)
        order(shown, "s", 900, "48.08")
        expect(shown.locator(".message")).to_contain_text("accepted")
        shown.locator("#shares").fill("700")
        colour = "e => getComputedStyle(e).color"
        blue = shown.locator(".buyers .price").first.evaluate(colour)
        server.does(down=True, drop=True)
        expect(shown.locator(".status")).to_contain_text("Connection lost. These prices are from")
        expect(shown.locator(".status")).to_contain_text("Your 1 open order can still trade.")
        expect(shown.locator(".head")).to_contain_text("Old price")
        expect(shown.locator("#send")).to_have_text("Waiting for the connection")
        assert shown.locator(".buyers .price").first.evaluate(colour) != blue
        shown.locator("#send").click(force=True)  # a closed button does nothing
        shot(shown, "disconnected")
        server.does(trade="ALPH", buy=True, price="48.08", shares=20_000)
        server.does(down=False)
        expect(shown.locator(".status")).to_contain_text("Connected again. Prices and orders are up to date.")
        expect(shown.locator("#send")).to_have_text("Sell 700 ALPH at 48.08")
        expect(shown.locator(".answers")).to_contain_text("Sold 900 ALPH at 48.08")
        assert shown.locator(".buyers .price").first.evaluate(colour) == blue
        expect(shown.get_by_role("tab", name="Open orders", exact=True)).to_be_visible()  # nothing was sent by itself


@check
def a_day_that_begins_without_a_connection_replaces_the_old_one(browser: Browser) -> None:
    with venue("--still") as server, page(browser, server.address) as shown:
        log_in(shown)
        order(shown, "s", 900, "48.08")
        expect(shown.locator(".message")).to_contain_text("accepted")
        server.does(trade="ALPH", buy=True, price="48.08", shares=20_000)
        expect(shown.locator(".answers")).to_contain_text("Sold 900 ALPH at 48.08")
        server.does(down=True, drop=True)
        expect(shown.locator(".status")).to_contain_text("Connection lost.")
        server.does(day="2099-01-02-A")
        server.does(trade="ALPH", buy=False, price="48.01", shares=100)
        server.does(down=False)
        expect(shown.locator(".status")).to_contain_text("Connected again.")
        expect(shown.locator(".trades tbody tr")).to_have_count(1)
        expect(shown.get_by_role("tab", name="Executions", exact=True)).to_be_visible()


@check
def a_refused_subscription_is_repeated_and_a_refused_key_ends_the_login_alone(browser: Browser) -> None:
    with venue("--still") as server, page(browser, server.address) as shown:
        log_in(shown)
        server.does(busy="orders", drop=True)
        expect(shown.locator(".status")).to_contain_text("Connected again.")

        server.does(revoked=True, drop=True)
        expect(shown.locator(".login")).to_contain_text("does not know this key any more")
        expect(shown.locator(".status")).to_contain_text("Connected again.")


@check
def a_broken_link_shows_the_first_symbol(browser: Browser) -> None:
    with venue("--still") as server, page(browser, f"{server.address}#BRK%2") as shown:
        expect(shown.get_by_role("heading", name="ALPH")).to_be_visible()
        expect(shown.locator(".connection")).to_contain_text("live")


@check
def silence_is_a_broken_connection(browser: Browser) -> None:
    with venue() as server, page(browser, server.address) as shown:
        expect(shown.locator(".connection")).to_contain_text("live")
        server.does(silent=True)
        expect(shown.locator(".status")).to_contain_text("Connection lost.")
        server.does(silent=False)
        expect(shown.locator(".status")).to_contain_text("Connected again.")


@check
def prices_from_before_a_sleep_are_not_taken_for_live(browser: Browser) -> None:
    with venue() as server, page(browser, server.address) as shown:
        expect(shown.locator(".connection")).to_contain_text("live")
        # As after an hour's sleep.
        shown.evaluate("() => { const now = Date.now; Date.now = () => now() + 3_600_000; }")
        expect(shown.locator(".status")).to_contain_text("Connected again.")


@check
def a_gap_in_the_book_is_repaired_quietly(browser: Browser) -> None:
    with venue("--still") as server, page(browser, server.address) as shown:
        expect(shown.get_by_role("button", name="Seller, 48.02, 600 shares")).to_be_visible()
        server.does(gap=True)
        server.does(trade="ALPH", buy=True, price="48.02", shares=100)
        expect(shown.locator(".trades")).to_contain_text("100")
        server.does(trade="ALPH", buy=False, price="48.01", shares=100)
        expect(shown.get_by_role("button", name="Seller, 48.02, 500 shares")).to_be_visible()
        expect(shown.get_by_role("button", name="Buyer, 48.01, 1,300 shares")).to_be_visible()
        expect(shown.locator(".trouble")).to_have_count(0)


@check
def a_halt_closes_what_the_exchange_refuses(browser: Browser) -> None:
    with venue("--still") as server, page(browser, server.address) as shown:
        log_in(shown)
        order(shown, "s", 900, "48.08")
        expect(shown.locator(".message")).to_contain_text("accepted")
        cancel = shown.get_by_role("button", name="Cancel Sell 900 ALPH at 48.08")
        change = shown.get_by_role("button", name="Change Sell 900 ALPH at 48.08")
        server.does(market="halted")
        expect(shown.locator(".status")).to_contain_text("Your 1 open order keeps its place.")
        expect(shown.locator("#send")).to_have_text("Market halted")
        expect(cancel).to_be_disabled()
        shot(shown, "halted")
        server.does(market="cancels only")
        expect(shown.locator(".status")).to_contain_text("The exchange takes cancels only.")
        expect(cancel).to_be_enabled()
        expect(change).to_be_disabled()
        server.does(market="open")
        server.does(symbol="ALPH", state="halted")
        expect(shown.locator(".status")).to_contain_text(
            "ALPH is halted. You can cancel orders, not place or change them."
        )
        expect(cancel).to_be_enabled()
        server.does(symbol="ALPH", halt={"reason": "<i>News</i> pending"})
        expect(shown.locator(".status")).to_contain_text("ALPH is halted. Reason: <i>News</i> pending. You can")
        server.does(market="halted", halt={"reason": "Fire drill."})
        expect(shown.locator(".status")).to_contain_text("Reason: Fire drill. You can cancel orders")
        expect(cancel).to_be_enabled()
        expect(change).to_be_disabled()
        shot(shown, "halted-by-operator")
        server.does(add="NEWC")
        expect(shown.get_by_role("option", name="NEWC")).to_be_visible()


@check
def a_hold_and_the_price_test_are_shown(browser: Browser) -> None:
    for name, size in (("held", (1440, 900)), ("held-phone", (390, 844))):
        with venue("--still") as server, page(browser, server.address, size) as shown:
            log_in(shown)
            mark, row = shown.locator(".head .mark"), shown.locator(".symbol", has_text="ALPH")
            server.does(symbol="ALPH", state="call")
            expect(mark).to_have_text("Re-opening call")
            server.does(symbol="ALPH", held=True, short_test="started")
            expect(mark).to_have_text("Call held")
            expect(shown.locator(".status")).to_contain_text("Call held")
            expect(row.locator(".change")).to_have_text("Held")
            expect(row.locator(".noted")).to_have_attribute("title", re.compile("through the next trading day"))
            expect(shown.locator(".head").get_by_text("Price test").filter(visible=True)).to_have_count(1)
            fits(shown)
            shot(shown, name)

            server.does(symbol="ALPH", state="open", held=False, short_test="continues")
            expect(mark).to_have_count(0)
            expect(shown.locator(".head")).to_contain_text("Price test for short sales, through today")
            expect(row.locator(".noted")).to_have_attribute("title", re.compile("through today"))
            fits(shown)
            shot(shown, name.replace("held", "price-test"))
            server.does(symbol="ALPH", short_test="off")
            expect(shown.locator(".page")).not_to_contain_text("Price test")
            expect(row.locator(".noted")).to_have_count(0)


@check
def a_host_of_a_cluster_names_level_and_leader(browser: Browser) -> None:
    with venue("--still") as server, page(browser, server.address) as shown:
        log_in(shown)
        for active, node, leader, level, line, button in (
            (True, 1, 1, "no-spare", "Cluster no-spare, leader node 1", "Buy"),
            (False, 1, 2, "full", "This host takes no orders. The leader is node 2", "Not on this host"),
            (False, 1, None, "no-leader", "The cluster has no leader.", "No leader"),
            (False, None, None, None, "This host's node does not answer.", "Not on this host"),
        ):
            server.does(cluster={"active": active, "node": node, "leader": leader, "level": level})
            expect(shown.locator(".status")).to_contain_text(line)
            expect(shown.locator("#send")).to_contain_text(button)
            fits(shown)
            shot(shown, f"cluster-{level}")


@check
def refusals_say_the_reason_and_the_way_out(browser: Browser) -> None:
    with venue("--still") as server, page(browser, server.address) as shown:
        server.does(used=8900)
        log_in(shown)
        # The limits come with the balances, after the login.
        expect(shown.locator(".holdings .strong td").first).to_contain_text(re.compile(r"\d"))
        order(shown, "b", 1500, "48.03")
        expect(shown.locator(".message")).to_have_text(
            re.compile(
                "Rejected: daily limit for ALPH.*Your limit is 10,000 shares a day; 1,100 are left. This order is not in the market."
            )
        )
        expect(shown.get_by_role("button", name="Max 1,100")).to_be_visible()
        expect(shown.get_by_role("alert")).to_contain_text("This order is not in the market.")
        fits(shown)
        shot(shown, "rejected")
        shown.get_by_role("button", name="Change to 1,100 shares").click()
        shown.get_by_role("button", name="Buy 1,100 ALPH at 48.03").click()
        expect(shown.locator(".message")).to_contain_text("Bought 1,100 ALPH at 48.0245 on average.")


@check
def an_order_without_an_answer_is_never_doubled(browser: Browser) -> None:
    with venue("--still") as server, page(browser, server.address) as shown:
        log_in(shown)
        server.does(next="late")
        order(shown, "b", 300, "47.98")
        expect(shown.get_by_role("alert")).to_contain_text("Do not send it again; this page is asking the exchange.")
        expect(shown.locator(".message")).to_have_text("Buy 300 ALPH at 47.98 accepted.")
        expect(shown.get_by_role("tab", name="Open orders 1")).to_be_visible()
        server.does(next="lost")
        order(shown, "b", 200, "47.97")
        expect(shown.locator("#send")).to_have_attribute("aria-disabled", "true")
        shot(shown, "unknown")
        expect(shown.locator(".message")).to_contain_text("Not placed.", timeout=10_000)
        expect(shown.get_by_role("tab", name="Open orders 1")).to_be_visible()
        shown.locator("#send").click()
        expect(shown.get_by_role("tab", name="Open orders 2")).to_be_visible()
        server.does(next="lost")
        order(shown, "b", 100, "47.96")
        expect(shown.locator(".message")).to_contain_text("No answer yet.")
        server.does(day="2099-01-02-A")
        expect(shown.locator(".message")).to_contain_text("The day ended before an answer came.", timeout=10_000)

        # An order whose day has ended is not called rejected.
        server.does(next={"code": "day_ended", "detail": "the trading day ended before the answer came"})
        order(shown, "b", 200, "47.96")
        expect(shown.locator("#send")).to_have_text("Buy 200 ALPH at 47.96")
        expect(shown.locator(".message")).to_contain_text("That day's records say whether it traded.")
        expect(shown.locator(".answers")).not_to_contain_text("rejected")


@check
def what_a_trader_has_entered_outlasts_a_fault(browser: Browser) -> None:
    with venue("--still") as server, page(browser, server.address) as shown:
        shown.get_by_label("Stay logged in").check()
        log_in(shown)
        server.does(symbol="BETA", company="Nestlé SA")
        shown.route("**/v1/account", lambda route: route.fulfill(status=502), times=1)
        shown.reload()
        expect(shown.locator(".login")).to_contain_text("502")
        shown.locator("#shares").wait_for()

        shown.route("**/v1/orders", lambda route: route.fulfill(status=502))
        order(shown, "b", 200, "47.97")
        expect(shown.locator(".message")).to_contain_text("No answer yet.")
        shown.locator("#find").fill("nestle")
        shown.get_by_role("option").get_by_text("Nestlé SA").click()
        expect(shown.get_by_role("heading", name="BETA")).to_be_visible()
        expect(shown.locator(".message")).to_contain_text("No answer yet.")


@check
def numbers_and_times_are_exact(browser: Browser) -> None:
    """The page's own modules, in the browser: no floating point for money, ticks by price, the venue's clock."""
    ranges = "[{from: 0, tick: 1}, {from: 10000, tick: 100}]"
    cases = [
        ("n.units('48.02')", 480200),
        ("n.units('0.0001')", 1),
        ("[n.units(''), n.units('1e5'), n.units('1.00001')]", [None, None, None]),
        ("n.decimal(480200)", "48.02"),
        ("['48.02', '1,234.50', '1 234.5'].map(n.typedPrice)", [480200, 12345000, 12345000]),
        ("['48,02', '48,025', '1.234,50', '1,23.4', ''].map(n.typedPrice)", [None] * 5),
        ("['48 02', '0,500.00', '1,234 567.00'].map(n.typedPrice)", [None] * 3),
        ("['1500', '1,500', ' 1 500 '].map(n.typedShares)", [1500] * 3),
        ("['1,5', '1,50', '1,5000', '0,500', ',500', '1 5', '1.500', '15,'].map(n.typedShares)", [None] * 8),
        (
            "['10,000', '2.5', '1,5', '1.000,50', '1.000'].map((x) => n.typedMoney(x)?.toString())",
            ["100000000", "25000", None, None, None],
        ),
        ("n.decimal(1234567890n)", "123,456.789"),
        ("[n.signed(6200), n.signed(-6200), n.signed(0)]", ["+0.62", "\u22120.62", "0.00"]),
        ("n.rounded(479974, 2)", "48.00"),
        ("String(n.value(1999999900, 999999))", "1999997900000100"),
        (f"[n.step({ranges}, 9999, 1), n.step({ranges}, 10050, 1)]", [10000, 10100]),
        (f"[n.step({ranges}, 10000, -1), n.step({ranges}, 10050, -1), n.step({ranges}, 1, -10)]", [9999, 10000, 1]),
        ("t.wallSeconds('2026-03-08T06:59:59Z') - Date.UTC(2026, 2, 8, 1, 59, 59) / 1000", 0),
        ("t.wallSeconds('2026-03-08T07:00:00Z') - Date.UTC(2026, 2, 8, 3) / 1000", 0),
        ("t.sortable('2026-03-08T07:00:00.5Z') < t.sortable('2026-03-08T07:00:00.512Z')", True),
        ("(t.setZone('UTC-05:30'), [t.clock('2026-03-08T07:00:00Z'), t.wallSeconds(86400000)])", ["01:30:00", 66600]),
    ]
    with venue("--still") as server, page(browser, server.address) as shown:
        expect(shown.locator(".status")).to_contain_text("New York")
        for expression, expected in cases:
            modules = "const n = await import('/state/numbers.js'), t = await import('/state/times.js')"
            result = shown.evaluate(f"async () => {{ {modules}; return {expression}; }}")
            assert result == expected, (expression, result)


@check
def text_stays_text(browser: Browser) -> None:
    """What people and servers write is shown as it is, and never becomes a part of the page."""
    evil = "<img src=x onerror=document.title='taken'><b>bold</b>"
    with venue("--still") as server, page(browser, server.address) as shown:
        shown.locator("#find").fill(evil)
        expect(shown.locator(".symbols .hint")).to_contain_text(evil)
        shown.locator("#find").fill("")
        log_in(shown)
        server.does(next={"code": "other", "detail": evil})
        order(shown, "b", 100, "48.00")
        expect(shown.locator(".message")).to_contain_text(evil)
        assert shown.locator("img").count() == 0
        assert "taken" not in shown.title()


@check
def light_and_dark(browser: Browser) -> None:
    background = "getComputedStyle(document.body).backgroundColor"
    with venue("--still") as server:
        for theme, colour in (("dark", "rgb(16, 20, 24)"), ("light", "rgb(255, 255, 255)")):
            with page(browser, server.address, theme=theme) as shown:
                log_in(shown)
                assert shown.evaluate(background) == colour
                shown.keyboard.press("s")
                shown.keyboard.type("1000")
                shown.locator("#price").fill("48.00")
                expect(shown.locator(".message")).to_contain_text("all 1,000 shares trade at once at 48.01")
                shot(shown, f"theme-{theme}")
                shown.locator("#send").focus()
                shown.keyboard.press("?")
                other = "Light" if theme == "dark" else "Dark"
                shown.get_by_role("radio", name=other).click()
                assert shown.evaluate(background) != colour


@check
def a_phone_shows_one_part_at_a_time(browser: Browser) -> None:
    with venue("--still") as server, page(browser, server.address, size=(390, 844)) as shown:
        log_in(shown)
        shown.get_by_role("button", name="Buyer, 47.98, 3,400 shares").tap()
        shown.get_by_role("radio", name="Buy").tap()
        shown.locator("#shares").fill("300")
        expect(shown.locator("#send")).to_be_in_viewport(ratio=1)
        fits(shown)
        shot(shown, "phone-trade")
        shown.locator("#send").tap()
        expect(shown.locator(".message")).to_contain_text("Buy 300 ALPH at 47.98 accepted.")
        parts = shown.get_by_role("navigation", name="Parts of the page")
        parts.get_by_role("button", name="Chart").tap()
        expect(shown.get_by_role("img", name=re.compile("ALPH"))).to_be_in_viewport()
        expect(shown.get_by_role("button", name="Buy best seller 48.02")).to_be_in_viewport(ratio=1)
        fits(shown)
        shot(shown, "phone-chart")
        parts.get_by_role("button", name="Account").tap()
        expect(shown.locator(".holdings")).to_be_in_viewport(ratio=1)
        fits(shown)
        shot(shown, "phone-account")
        shown.get_by_role("button", name="Settings").tap()
        expect(shown.get_by_role("radio", name="Light")).to_be_in_viewport()
        shown.get_by_role("button", name="Close").tap()
        server.does(fills=835)
        parts.get_by_role("button", name="Orders 1").tap()
        shown.get_by_role("button", name="Cancel Buy 300 ALPH at 47.98").tap()
        expect(shown.locator(".rows")).to_contain_text("Canceled")
        shot(shown, "phone-orders")
        for name in ("Done", "Executions 835", "Positions 4"):
            tab = shown.get_by_role("tab", name=name)
            tab.tap()
            expect(tab).to_be_in_viewport(ratio=1)
            assert tab.bounding_box()["height"] < 50, "one line"
            expect(shown.locator(".rows th:visible").last).to_be_in_viewport(ratio=1)
            shot(shown, f"phone-{name.split()[0].lower()}")
        shown.get_by_role("button", name=re.compile("ALPH ▾")).tap()
        shown.get_by_role("option", name=re.compile("EPSI")).tap()
        expect(shown.get_by_role("heading", name="EPSI")).to_be_visible()
        parts.get_by_role("button", name="Account").tap()
        shown.get_by_role("button", name="Log out").tap()
        expect(parts.get_by_role("button", name="Log in")).to_be_visible()


def market(browser: Browser, address: str | None) -> None:
    """The listener without trading: live, and complete without a login."""
    with venue("--public") as server, page(browser, address or server.address) as shown:
        market_is_live(shown)
        fits(shown)
        shot(shown, "market")


def main() -> None:
    options = argparse.ArgumentParser()
    options.add_argument("--real", action="store_true")
    options.add_argument("--faults", action="store_true")
    options.add_argument("--picture", type=Path)
    options.add_argument("--only", default="")
    options.add_argument("--shots", type=Path)
    wanted = options.parse_args()
    SHOTS.extend([wanted.shots] if wanted.shots else [])
    failed = []

    def run(name: str, function: Callable[[], object]) -> None:
        begun = time.monotonic()
        try:
            function()
            print(f"ok      {name.replace('_', ' ')} ({time.monotonic() - begun:.1f} s)", flush=True)
        except Exception as error:
            failed.append(name)
            print(f"FAILED  {name.replace('_', ' ')}: {str(error) or traceback.format_exc()}", flush=True)

    with ExitStack() as ends:
        playwright = ends.enter_context(sync_playwright())
        browser = launch(playwright)
        if wanted.faults:
            with ExitStack() as opened, closing(faults.steps(browser, opened)) as steps:
                for name, step in steps:
                    run(name, step)
                    assert not failed, "the later steps need this one"
            return
        for function in CHECKS:
            if wanted.only in function.__name__:
                run(function.__name__, lambda function=function: function(browser))
        exchange = ends.enter_context(Exchange()) if wanted.real else None
        if wanted.only in "market_is_live":
            run("market_is_live", lambda: market(browser, exchange and exchange.public))
        if exchange and wanted.only in "an_order_lives_on_a_real_exchange":
            run("an_order_lives_on_a_real_exchange", lambda: trader_day.an_order_lives(browser, exchange))
        if wanted.real and wanted.only in "a_call_ends_in_an_auction":
            run("a_call_ends_in_an_auction", lambda: trader_day.a_call_ends_in_an_auction(browser))
        if wanted.real and wanted.only in "two_operators_run_the_market":
            run("two_operators_run_the_market", lambda: operator_day.two_operators_run_the_market(browser))
        if wanted.real and wanted.only in "approvals_on_a_real_exchange":
            run("approvals_on_a_real_exchange", lambda: approvals.on_a_real_exchange(browser))
        browser.close()
    if wanted.picture:
        with sync_playwright() as playwright:
            run("the_demo_looks_like_a_market", lambda: demo.picture(playwright, wanted.picture))
    if failed:
        raise SystemExit(f"{len(failed)} checks failed")


if __name__ == "__main__":
    main()
