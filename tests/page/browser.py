"""What the checks of the page share: a browser, the mock server, and the acts of a trader."""

import base64
import json
import os
import subprocess
import sys
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from playwright.sync_api import Browser, Page, Playwright

HERE = Path(__file__).parent
KEY, SECRET = "alfa-1", base64.b64encode(b"a secret of the mock").decode()
# Chromium asks its maker's hosts for updates unless it is told not to.
QUIET = "--disable-background-networking --disable-component-update --disable-sync --disable-quic --no-first-run --disable-gpu"


def launch(playwright: Playwright, fonts: Path | None = None) -> Browser:
    """Debian's Chromium without a window; a browser is never downloaded. `fonts`: a configuration other than the system's."""
    env = {**os.environ, "FONTCONFIG_FILE": str(fonts)} if fonts else None
    return playwright.chromium.launch(executable_path="/usr/bin/chromium-headless-shell", args=QUIET.split(), env=env)


class Venue:
    """A running mock server."""

    def __init__(self, address: str) -> None:
        self.address = address

    def does(self, **wish: object) -> None:
        """Changes what the server does; mock.py lists the wishes."""
        request = urllib.request.Request(f"{self.address}mock", json.dumps(wish).encode(), method="POST")
        urllib.request.urlopen(request).close()


@contextmanager
def venue(*options: str) -> Iterator[Venue]:
    """A mock server for one check."""
    command = [sys.executable, str(HERE / "mock.py"), "0", *options]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            yield Venue(server.stdout.readline().strip())
        finally:
            server.terminate()


@contextmanager
def page(browser: Browser, address: str, size: tuple[int, int] = (1440, 900), theme: str = "dark") -> Iterator[Page]:
    """The page in a context of its own. Fails on errors of scripts, on what the policy refused, on other hosts."""
    faults: list[str] = []
    phone = size[0] < 700 or size[1] < 500
    context = browser.new_context(
        viewport={"width": size[0], "height": size[1]},
        color_scheme=theme,
        has_touch=phone,
        device_scale_factor=2 if phone else 1,
    )
    shown = context.new_page()
    shown.set_default_timeout(15_000)
    shown.on("pageerror", lambda error: faults.append(f"{error}\n{error.stack}"))
    shown.on("console", lambda m: faults.append(m.text) if m.type == "error" and "Refused" in m.text else None)
    host = address.split("/")[2]
    shown.on("request", lambda r: None if r.url.startswith("data:") or host in r.url else faults.append(r.url))
    shown.goto(address)
    try:
        yield shown
        assert not faults, faults
    finally:
        context.close()


def is_phone(shown: Page) -> bool:
    """Whether the page shows one part at a time."""
    return bool(shown.evaluate("innerWidth < 700 || innerHeight < 500"))


def log_in(shown: Page, secret: str = SECRET, key: str = KEY) -> None:
    """By keyboard, as everything else here."""
    if is_phone(shown):
        shown.get_by_role("button", name="Log in").click()
    shown.get_by_label("Key", exact=True).fill(key)
    shown.get_by_label("Secret").fill(secret)
    shown.keyboard.press("Enter")
    shown.locator("#shares").wait_for()


def order(shown: Page, side: str, shares: int, price: str) -> None:
    """Places an order with keys alone."""
    shown.locator("#send").focus()
    shown.keyboard.press(side)
    shown.keyboard.type(str(shares))
    shown.keyboard.press("Enter")
    shown.keyboard.type(price)
    shown.keyboard.press("Enter")
    # A host that stands still for 3 s is a lost connection, and the page sends nothing until that is back.
    shown.locator("#send:not(.closed)").wait_for()
    shown.keyboard.press("Enter")
