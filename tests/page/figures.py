"""Checks that the page says no more than it knows, and no less: delays, hidden levels, long lists, past days."""

import re

from browser import log_in, order, page, venue
from checks import check, fits, shot
from playwright.sync_api import Browser, expect


@check
def delays_and_hidden_levels_are_told(browser: Browser) -> None:
    with venue("--still") as server:
        server.does(sees={"everybody": ["L1", 900], "key": ["L1", 0]}, morning=True)
        with page(browser, server.address) as shown:
            for part in (".symbols", ".head", ".chart", ".ladder", ".trades"):
                expect(shown.locator(part)).to_contain_text("Delayed 15 min")
            expect(shown.locator(".status")).to_have_text(re.compile("MOCKEX.*Prices delayed 15 min"))
            expect(shown.locator(".head")).to_contain_text(re.compile("47.40.*Previous close.*High"))
            expect(shown.get_by_role("option", name="BETA")).to_contain_text("113.10")

            # This key sees the best prices at once: 600 shares at 48.02.
            log_in(shown)
            expect(shown.locator(".delay")).to_have_count(0)
            message = shown.locator(".message")
            shown.locator("#price").fill("48.02")
            shown.locator("#shares").press_sequentially("1,5")
            expect(shown.locator("#shares-note")).to_contain_text("Whole shares only")
            expect(shown.locator("#send")).to_have_attribute("aria-disabled", "true")
            shown.locator("#shares").press_sequentially("00")
            expect(message).to_contain_text("600 shares trade at once at 48.02. The other 900 wait")
            shown.locator("#price").fill("48.05")
            expect(message).to_contain_text("at least 600 shares trade at once at 48.02. You see the best prices only")
            shown.get_by_role("radio", name="FOK").click()
            expect(message).to_contain_text("the other 900 may trade too. If not all shares can trade")

            server.does(sees={"everybody": ["L1", 900], "key": ["L2-5", 900]}, morning=False, drop=True)
            expect(message).to_contain_text("These prices are delayed 15 min.The order may trade at once at 48.05")
            fits(shown)
            shot(shown, "delayed")
            shown.set_viewport_size({"width": 390, "height": 844})
            expect(shown.locator(".sellers .level")).to_have_count(5)
            fits(shown)
            shot(shown, "phone-delayed")


@check
def every_row_and_past_days_can_be_reached_under_a_prefix(browser: Browser) -> None:
    with venue("--still", "--prefix") as server, page(browser, server.address) as shown:
        server.does(fills=1010)
        chart = shown.get_by_role("img", name=re.compile("ALPH: last"))
        length = shown.get_by_role("radio", name="1m", exact=True)
        expect(chart).to_be_visible()
        length.click()
        expect(length).to_be_checked()
        expect(shown.locator(".chart")).to_have_attribute("aria-busy", "false")
        chart.hover()
        with shown.expect_response(re.compile("resolution=1m.*&end=")) as earlier:
            for _ in range(30):  # today has 300 candles, and a turn moves by about 10
                shown.mouse.wheel(-100, 0)
        oldest = earlier.value.json()["candles"][0]["start"]
        day = shown.evaluate("async (at) => (await import('./state/times.js')).day(at)", oldest)
        expect(chart).to_have_attribute("aria-label", re.compile(f"begins on {day}"))

        log_in(shown)
        # 2,400 shares that cost 47.40 are worth 48.02.
        expect(shown.locator(".holdings")).to_contain_text("Open profit, bought at 47.4000+1,488.00")
        shown.get_by_role("tab", name="Executions 1,000+").click()
        expect(shown.locator(".below")).to_contain_text("100 of 1,000 rows.")
        expect(shown.locator(".answers")).to_contain_text("Bought at least 1,000 ALPH at 48.00")
        for _ in range(4):
            shown.locator(".below button", has_text="Show more").click()
        shown.locator(".below button", has_text="Show older").click()
        expect(shown.locator("#tab-executions")).to_have_text("Executions 1,010")
        shown.locator(".below button", has_text="Show earlier days").click()
        expect(shown.locator(".rows tbody tr")).to_have_count(1011)
        shown.locator("#tab-positions").click()
        expect(shown.locator(".rows tr", has_text="BETA")).to_contain_text("113.1000112.3584,262.50\u2212562.50")
        shown.locator("#tab-done").click()
        expect(shown.locator(".none")).to_contain_text("No order has ended today.")
        order(shown, "b", 1100, "48.03")
        expect(shown.locator(".rows tbody")).to_contain_text("ALPHBuy1,1001,10048.0348.0245Filled")
        fits(shown)
        shot(shown, "done")

        # One cent below the close of 485.94.
        server.does(symbol="BRK.B", last="485.93")
        change = shown.get_by_role("option", name="BRK.B").locator(".change")
        expect(change).to_have_text("0.00%")
        expect(change).not_to_have_class(re.compile("down"))
