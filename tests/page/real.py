"""A real exchange with its services, and a crowd that trades on it through the API like everybody else."""

import random
import threading
from datetime import datetime
from typing import Self
from zoneinfo import ZoneInfo

from harness import Api, Venue, config, until
from market import BUYERS, NAMES, SELLERS, text, units

# It is about noon in one of them at any time, so that no day ends while the suite runs.
ZONES = ("America/New_York", "America/Los_Angeles", "Pacific/Auckland", "Asia/Tokyo", "Asia/Dubai", "Europe/London")
NOON = range(10, 15)
STILL = "BETA"  # nobody trades in it unless a check says so
BUSY = "ALPH"  # the crowd's favourite
KEYS = {"alfa-1": "A001", "crowd": "C001"}
SECRET = config.SECRET


def configuration() -> config.Config:
    rows = [row.split() for row in NAMES.split(",")]
    settings = config.market([])
    del settings["venue"]["zone_offset_minutes"]
    settings["venue"]["zone"] = next(zone for zone in ZONES if datetime.now(ZoneInfo(zone)).hour in NOON)
    settings["capacity"] |= {"orders_max": 50_000, "segment_mib": 4}
    settings["symbol"] = [{"name": name, "reference": previous, "band_percent": 5} for name, _, previous in rows]
    config.add_firm(settings, "ALFA", "A001", "ALFA01", cash="496102.40", shares=2400)
    config.add_firm(settings, "CRWD", "C001", "CRWD01", cash="9000000000.00", shares=100_000_000)
    settings["firm"][-1]["self_match"] = "none"  # its one account stands for many traders
    config.trading(settings, KEYS)
    return settings


class Trader:
    """Places orders through the API. `name` keeps its orders apart from those of others with the same key."""

    def __init__(self, url: str, name: str) -> None:
        self.who, self.number = name, 0
        self.api = Api(url, "crowd")
        self.ended = threading.Event()

    def ask(self, method: str, path: str, body: dict[str, object] | None = None) -> dict:
        """A signed request, repeated until the exchange has answered it."""
        while not self.ended.is_set():
            status, answer = self.api.ask(method, path, body)
            if status not in (None, 429, 503):
                return answer
            self.ended.wait(0.2)
        return {}

    def place(self, symbol: str, side: str, shares: int, price: int, force: str = "day") -> dict:
        """An order; `price` in 1/10,000."""
        self.number += 1
        order = {"client_order_id": f"{self.who}-{self.number}", "symbol": symbol, "side": side, "shares": shares}
        return self.ask("POST", "/v1/orders", order | {"price": text(price), "time_in_force": force})


class Crowd(Trader, threading.Thread):
    """Builds the books, then moves all of them but one."""

    def __init__(self, url: str, seed: int = 7) -> None:
        threading.Thread.__init__(self, daemon=True)
        Trader.__init__(self, url, "crowd")
        self.random = random.Random(seed)
        self.lean = 0.0

    def run(self) -> None:
        names = [row.split() for row in NAMES.split(",")]
        for name, last, _ in names:
            self.fill(name, units(last))
        others = [name for name, _, _ in names if name not in (BUSY, STILL)]
        while not self.ended.wait(0.02):
            if self.random.random() < 0.03:
                self.lean = self.random.uniform(-0.35, 0.35)
            self.move(BUSY if self.random.random() < 0.8 else self.random.choice(others))

    def fill(self, name: str, last: int) -> None:
        """The book of the design's pictures about `last`."""
        depth = 14 if name in (BUSY, STILL) else 4
        for side, levels in (("sell", SELLERS), ("buy", BUYERS)):
            for level in levels.split(",")[:depth]:
                ticks, shares = map(int, level.split())
                self.place(name, side, shares, last + (ticks - 2) * 100)

    def move(self, name: str) -> None:
        """Takes some or all of the best level; where it is gone, the other side follows."""
        book = self.ask("GET", f"/v1/symbols/{name}/book?depth=14")
        buys = self.random.random() < 0.5 + self.lean
        side, other = ("buy", "sell") if buys else ("sell", "buy")
        levels = book.get("asks" if buys else "bids") or []
        if len(levels) < 2:
            return
        price, shares = units(levels[0][0]), levels[0][1]
        takes = shares if self.random.random() < 0.4 else min(shares, self.random.choice((50, 100, 100, 200, 300)))
        self.place(name, side, takes, price, "ioc")
        size = self.random.choice((400, 600, 900, 1400, 2200, 3100))
        if takes == shares:
            self.place(name, side, size, price)
        away = (1 if buys else -1) * 100 * self.random.randrange(1, 14)
        if len(levels) < 14 or self.random.random() < 0.2:
            self.place(name, other, size, price + away)


class Exchange:
    """Exchange, services and crowd, from the start until the `with` ends."""

    def __enter__(self) -> Self:
        self.venue = Venue(configuration())
        (self.node,) = self.venue.nodes
        self.start("rialto")
        self.start("rialto-serve")
        self.public, self.address = (self.node.services.url(name) + "/" for name in ("market data", "trading"))
        self.crowd = Crowd(self.address)
        self.crowd.start()
        # The crowd first builds all books, which takes long on a busy host.
        until("the crowd trades", lambda: self.crowd.ask("GET", f"/v1/symbols/{BUSY}/trades").get("trades"))
        return self

    def __exit__(self, *failure: object) -> None:
        self.crowd.ended.set()
        self.crowd.join()
        self.venue.__exit__(*failure)

    def trader(self) -> Trader:
        """Somebody else, for one check."""
        return Trader(self.address, "somebody")

    def start(self, program: str) -> None:
        """`rialto` or `rialto-serve`, after `kill`."""
        (self.node if program == "rialto" else self.node.services).start()

    def kill(self, program: str) -> None:
        """At once, with no word to it."""
        (self.node if program == "rialto" else self.node.services).process.kill()
