"""`rialto demo --serve` in a browser: its past days, and README's picture of it."""

import json
import re
import urllib.error
import urllib.request
from pathlib import Path

from browser import launch, log_in, order, page
from harness import Venue, program, until
from market import text, units
from playwright.sync_api import Playwright, expect

SYMBOL = "BETA"


def ask(address: str, path: str) -> dict:
    """Market data of the symbol; nothing while the files of a past day are still being made."""
    try:
        return json.load(urllib.request.urlopen(f"{address}v1/symbols/{SYMBOL}/{path}"))
    except urllib.error.HTTPError as error:
        assert error.code == 503, error
        return {}


def picture(playwright: Playwright, file: Path) -> None:
    """The trading page with some orders, in the design's font."""
    with Venue() as venue:
        demo = venue.spawn("demo", [program("rialto"), "demo", "--serve"])
        demo.expect("^Ctrl-C")
        address = demo.expect("^trading: (.*)\n")[1] + "/"
        secret = demo.expect("^log in there with key demo and secret (.*)\n")[1]
        days = until("the past days", lambda: ask(address, "candles?resolution=1d&start=1970-01-01").get("candles"))
        assert len(days) == 6, days
        assert ask(address, "statistics")["statistics"]["previous_close"] == days[-2]["close"]
        until("a full book", lambda: min(len(ask(address, "book")[side]) for side in ("bids", "asks")) > 13)

        browser = launch(playwright, Path(__file__).parent / "fonts.conf")
        with page(browser, f"{address}#{SYMBOL}") as shown:
            log_in(shown, secret, "demo")
            for side, shares, away in (("b", 500, 20), ("s", 900, 45), ("b", 1000, -60), ("b", 300, -35)):
                best = units(ask(address, "book")["asks" if away > 0 else "bids"][0][0])
                order(shown, side, shares, text(best + away * 100))
                # The market moves: it may come to meet an order.
                expect(shown.locator(".message")).to_contain_text(re.compile("accepted|Bought|Sold"))
            # This morning does not fill the chart: it begins on an earlier day.
            today = " ".join(shown.locator(".status .clock").inner_text().split()[:3])
            expect(shown.get_by_role("img")).to_have_attribute("aria-label", re.compile(f"begins on (?!{today})"))
            expect(shown.locator(".holdings")).to_contain_text(re.compile(r"bought at [\d.]+"))
            shown.keyboard.press("b")
            shown.keyboard.type("1500")
            shown.get_by_role("button", name=re.compile("^Best seller")).click()
            shown.locator("#shares").press("End")
            expect(shown.locator(".message")).to_contain_text("As the book stands")
            shown.screenshot(path=file)
        browser.close()
        demo.stop()
    size = file.stat().st_size
    assert size < 300_000, f"{file} has {size} bytes"
