"""The list of the checks that use the mock server, and what all of them look at."""

from collections.abc import Callable
from pathlib import Path

from playwright.sync_api import Browser, Locator, Page, expect

CHECKS: list[Callable[[Browser], None]] = []
SHOTS: list[Path] = []


def check(function: Callable[[Browser], None]) -> Callable[[Browser], None]:
    CHECKS.append(function)
    return function


def shot(shown: Page, name: str) -> None:
    for folder in SHOTS:
        shown.screenshot(path=folder / f"{name}.png")


def legible(shown: Page) -> None:
    """The page is no wider than the window. No text leaves its box, touches another one, or is broken inside a number."""
    found = shown.evaluate((Path(__file__).parent / "legible.js").read_text())
    assert not found, (shown.viewport_size, found)


def in_view(part: Locator) -> None:
    """All of it lies inside the window, and it hides nothing of its own content."""
    expect(part).to_be_in_viewport(ratio=0.99)
    assert part.evaluate("(it) => !it.clientHeight || it.scrollHeight <= it.clientHeight + 1"), part.inner_text()


def fits(shown: Page) -> None:
    """Nothing scrolls, nothing is cut off, all parts are inside the window."""
    size = shown.viewport_size
    inside = "() => document.documentElement.scrollWidth <= innerWidth && document.documentElement.scrollHeight <= innerHeight"
    assert shown.evaluate(inside)
    for region in shown.locator(".page > *:visible").all():
        box = region.bounding_box()
        assert box and box["x"] >= 0 and box["x"] + box["width"] <= size["width"] + 1, (region, box)
        assert box["y"] + box["height"] <= size["height"] + 1, (region, box)
    cut = """() => [...document.querySelectorAll('button, dt, dd, td, th, h1, .box input, .price, .values, .note, .status span, .message')]
        .filter((e) => e.offsetParent && getComputedStyle(e).display !== 'inline' && e.clientWidth
            && e.scrollWidth > e.clientWidth + 1).map((e) => e.className + ': ' + e.textContent)"""
    assert not (found := shown.evaluate(cut)), found
    legible(shown)
