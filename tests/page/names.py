"""Checks of what the trader's page says about a company, and of long names and numbers."""

from browser import log_in, order, page, venue
from checks import check, fits, legible, shot
from playwright.sync_api import Browser, expect

COMPANY = "Northern <b>Mills</b> & Consolidated Shipping Holdings Limited"
RENAME = {"symbol": "ALFX", "split_new": 1, "split_old": 1, "per_share": "0.00"}
ALL = RENAME | {"split_new": 3, "split_old": 2, "per_share": "0.25"}


@check
def the_company_and_its_next_day_are_shown(browser: Browser) -> None:
    for size in ((1440, 900), (390, 844)):
        with venue("--still") as server:
            server.does(symbol="ALPH", company=COMPANY)
            with page(browser, server.address, size) as shown:
                log_in(shown)
                line = shown.locator(".about")
                expect(line).to_have_text(COMPANY)
                place = shown.locator(".book").bounding_box()
                for next_day, words in (
                    (ALL | {"symbol": None}, "delisted, pays 0.25 a share"),
                    (ALL | {"symbol": "ALPH"}, "split 3 for 2, pays 0.25 a share"),
                    (RENAME, "becomes ALFX"),
                ):
                    server.does(symbol="ALPH", next_day=next_day, short_test="started")
                    expect(line.locator(".notice").first).to_have_text(f"Next day: {words}")
                    expect(line.locator(".tested")).to_be_in_viewport(ratio=1)
                    fits(shown)
                assert shown.locator(".book").bounding_box() == place
                shot(shown, f"company-{size[0]}")
                line.click()
                expect(shown.get_by_role("dialog")).to_contain_text(f"{COMPANY}Next trading day: becomes ALFX.")
                legible(shown)
                shot(shown, f"company-panel-{size[0]}")
                shown.keyboard.press("Escape")
                shown.locator("h1 button").click()
                for typed, first in (("mills", "ALPH"), ("alfx", "ALPH"), ("li", "HLIO")):
                    shown.locator("#find").fill(typed)
                    expect(shown.locator(".symbols .symbol").first).to_contain_text(first)
                server.does(symbol="ALPH", next_day=None, short_test="off")
                expect(line).to_have_text(COMPANY)


@check
def long_numbers_fit(browser: Browser) -> None:
    with venue("--still") as server:
        server.does(long=True)
        server.does(symbol="ALPH", last="474.00", company=COMPANY)
        server.does(symbol="RHEA", last="3460.00")
        server.does(symbol="LONGNAME", company=COMPANY, next_day=ALL, short_test="started")
        server.does(trade="LONGNAME", buy=True, price="188888.89", shares=1_000_000)
        with page(browser, server.address + "#LONGNAME") as shown:

            def look(name: str) -> None:
                shown.evaluate("new Promise((drawn) => requestAnimationFrame(() => requestAnimationFrame(drawn)))")
                shot(shown, f"long-{name}")
                fits(shown)

            log_in(shown)
            expect(shown.get_by_role("option", name="ALPH")).to_contain_text("+900.00%")
            order(shown, "b", 4000, "188888.87")
            expect(shown.locator(".mine")).to_have_text("4,000")
            shown.locator("#shares").fill("5000")
            for width in (1440, 1180, 1024):
                shown.set_viewport_size({"width": width, "height": 900})
                look(str(width))
            for width in (390, 360):
                shown.set_viewport_size({"width": width, "height": 800})
                for screen in ("Trade", "Chart", "Account", "Orders"):
                    shown.locator(".screens").get_by_role("button", name=screen).click()
                    look(f"{width}-{screen.lower()}")
            expect(shown.get_by_role("button", name="Cancel Buy")).to_be_in_viewport(ratio=1)
            shown.locator("#tab-positions").click()
            expect(shown.locator(".rows td.profit").first).to_be_in_viewport(ratio=1)
            look("360-positions")
            shown.locator("h1 button").click()
            look("360-symbols")
            shown.get_by_role("option", name="RHEA").click()
            expect(shown.locator(".head")).to_contain_text("+99,900.00%")
            look("360-change")
