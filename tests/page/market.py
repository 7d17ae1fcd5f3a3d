"""A small market in memory for the page's mock server: books, matching, trades, candles, one account.

Prices are integers in 1/10,000, as in the exchange. Matching is by price and time; nothing is checked that the
mock's user does not ask for. The opening state of ALPH is the one in the design's pictures.
"""

import math
import random
from dataclasses import dataclass, field

UNIT = 10_000
NAMES = (
    "ALPH 48.02 47.40,BETA 112.35 113.10,BRK.B 487.20 485.94,CORV 23.18 23.18,DELT 9.64 9.71,EPSI 264.90 259.02,"
    "FARO 31.07 30.66,GAMA 74.55 75.02,HLIO 18.92 18.40,INDR 150.11 151.37,JUNO 6.05 5.98,KAPA 92.40 92.11,"
    "LMDA 41.73 42.20,MERC 205.66 204.11,NOVA 12.87 12.87,ORIN 58.24 57.90,PRIS 33.90 34.41,QUAD 127.05 126.32,"
    "RHEA 3.41 3.46,SIGM 71.88 71.02,TAUR 19.35 19.30"
)
SELLERS = "2 600,3 500,4 1900,5 2100,6 2100,7 1200,8 900,9 3000,11 2200,12 1400,13 3600,14 3100,15 2200,17 800"
BUYERS = "1 1400,0 2700,-1 3300,-2 3400,-3 3000,-5 9400,-6 1000,-7 4700,-8 5200,-10 2500,-11 3700,-12 5800,-14 2400"


def text(price: int) -> str:
    """A decimal with at least two places."""
    whole, rest = divmod(abs(price), UNIT)
    digits = f"{rest:04}".rstrip("0").ljust(2, "0")
    return f"{'-' if price < 0 else ''}{whole}.{digits}"


def units(decimal: str) -> int:
    """The integer of a decimal text."""
    whole, _, rest = decimal.partition(".")
    return int(whole) * UNIT + int(rest.ljust(4, "0")[:4])


@dataclass
class Order:
    """An order; `owner` is empty for the crowd's."""

    number: int
    owner: str
    client: str
    symbol: str
    buy: bool
    price: int
    shares: int
    created: float
    force: str = "day"
    executed: int = 0
    open: int = 0
    paid: int = 0
    status: str = "open"
    reason: str | None = None
    changed: float = 0
    replaces: int | None = None
    replaced_by: int | None = None


@dataclass
class Book:
    """One symbol."""

    symbol: str
    last: int
    previous: int
    tick: int = 100
    state: str = "open"
    halt: dict[str, str] | None = None
    held: bool = False
    short_test: str = "off"
    company: str | None = None
    next_day: dict[str, object] | None = None
    levels: dict[bool, dict[int, list[Order]]] = field(default_factory=lambda: {True: {}, False: {}})
    trades: list[dict[str, object]] = field(default_factory=list)
    candles: list[list[int]] = field(default_factory=list)  # start s, open, high, low, close, volume, trades

    def best(self, buy: bool) -> int | None:
        """Best price of a side."""
        prices = self.levels[buy]
        return (max(prices) if buy else min(prices)) if prices else None

    def total(self, buy: bool) -> dict[int, tuple[int, int]]:
        """Open shares and orders by price."""
        return {price: (sum(o.open for o in queue), len(queue)) for price, queue in self.levels[buy].items()}


class Market:
    """All symbols and the account's orders."""

    def __init__(self, now: float, seed: int = 7) -> None:
        self.random = random.Random(seed)
        self.seq, self.number, self.match = 1000, 0, 0
        self.books: dict[str, Book] = {}
        self.orders: dict[int, Order] = {}
        self.executions: list[dict[str, object]] = []
        self.cash = 496_102_4000
        self.shares = {"ALPH": 2400, "BETA": 750, "EPSI": 120, "MERC": 40}
        for row in NAMES.split(","):
            symbol, last, previous = row.split()
            book = self.books[symbol] = Book(symbol, units(last), units(previous))
            self.history(book, now)
            if symbol == "ALPH":
                for side, levels in ((False, SELLERS), (True, BUYERS)):
                    for level in levels.split(","):
                        ticks, shares = map(int, level.split())
                        self.rest(book, side, units("48.00") + ticks * 100, shares, now)
                continue
            for step in range(30):
                for side in (True, False):
                    price = book.last + (-step if side else step + 1) * book.tick
                    self.rest(book, side, price, self.random.randrange(1, 40) * 100, now)
        self.books["NOVA"].state = "halted"

    def enlarge(self, now: float) -> None:
        """Adds LONGNAME with the highest prices and many shares, and makes the account rich."""
        book = self.books["LONGNAME"] = Book("LONGNAME", units("188888.88"), units("188000.00"))
        self.history(book, now)
        for step in range(15):
            self.rest(book, True, book.last - step * book.tick, 8_888_888, now)
            self.rest(book, False, book.last + (step + 1) * book.tick, 8_888_888, now)
        self.cash, self.shares["LONGNAME"] = units("888888888888.88"), 888_888_888

    def rest(self, book: Book, buy: bool, price: int, shares: int, now: float) -> None:
        """Adds an order of the crowd that does not trade."""
        self.number += 1
        order = Order(self.number, "", "", book.symbol, buy, price, shares, now, open=shares)
        book.levels[buy].setdefault(price, []).append(order)

    def history(self, book: Book, now: float) -> None:
        """Candles of one minute from the previous close to the last price, five hours."""
        count, close = 300, book.previous
        for index in range(count):
            left = count - index
            drift = (book.last - close) / left
            wave = math.sin(index / 23) * book.last * 0.0004
            step = drift + wave + self.random.gauss(0, book.last * 0.0005)
            start, opened = int(now // 60 - left) * 60, close
            close = book.last if left == 1 else round((close + step) / book.tick) * book.tick
            high = max(opened, close) + self.random.randrange(3) * book.tick
            low = min(opened, close) - self.random.randrange(3) * book.tick
            book.candles.append([start, opened, high, low, close, self.random.randrange(5, 60) * 100, 9])

    def place(self, order: Order, now: float) -> None:
        """Matches an order and lets a day order's rest stand."""
        self.seq += 1
        book = self.books[order.symbol]
        order.open = order.shares - order.executed
        levels = book.levels[not order.buy]
        while order.open and levels:
            best = book.best(not order.buy) or 0
            if (best > order.price) if order.buy else (best < order.price):
                break
            resting = levels[best][0]
            shares = min(order.open, resting.open)
            self.trade(book, order, resting, best, shares, now)
            if not resting.open:
                levels[best].pop(0)
                if not levels[best]:
                    del levels[best]
        if order.open and order.force == "day":
            book.levels[order.buy].setdefault(order.price, []).append(order)
        elif order.open:
            order.open, order.status, order.reason = 0, "canceled", "what did not trade at once was canceled"

    def trade(self, book: Book, taker: Order, resting: Order, price: int, shares: int, now: float) -> None:
        """One match: trades, candle, both orders, the account."""
        self.match += 1
        self.seq += 1
        book.last = price
        book.trades.append(
            {"match": self.match, "seq": self.seq, "at": now, "price": price, "shares": shares, "buy": taker.buy}
        )
        del book.trades[:-2000]
        start = int(now // 60) * 60
        if not book.candles or book.candles[-1][0] != start:
            book.candles.append([start, price, price, price, price, 0, 0])
        candle = book.candles[-1]
        candle[2], candle[3], candle[4] = max(candle[2], price), min(candle[3], price), price
        candle[5] += shares
        candle[6] += 1
        for order in (taker, resting):
            order.open -= shares
            order.executed += shares
            order.paid += shares * price
            order.changed = now
            if not order.open:
                order.status = "filled"
            if order.owner:
                sign = 1 if order.buy else -1
                self.cash -= sign * shares * price
                self.shares[book.symbol] = self.shares.get(book.symbol, 0) + sign * shares
                self.executions.append(
                    {"match": self.match, "order": order, "at": now, "price": price, "shares": shares,
                     "taker": order is taker}
                )  # fmt: skip

    def cancel(self, order: Order, now: float, status: str = "canceled") -> bool:
        """Takes an open order out of its book; false if it is not open."""
        if order.status != "open":
            return False
        self.seq += 1
        queue = self.books[order.symbol].levels[order.buy][order.price]
        queue.remove(order)
        if not queue:
            del self.books[order.symbol].levels[order.buy][order.price]
        order.open, order.status, order.changed = 0, status, now
        return True

    def move(self, now: float) -> None:
        """What the crowd does in a tenth of a second."""
        for book in self.books.values():
            if book.state != "open" or self.random.random() < (0.5 if book.symbol == "ALPH" else 0.9):
                continue
            buy = self.random.random() < 0.5
            best = book.best(not buy)
            if best is None:
                self.rest(book, not buy, book.last + (book.tick if buy else -book.tick), 1000, now)
                continue
            self.number += 1
            near = best + (-1 if buy else 1) * book.tick * self.random.randrange(1, 14)
            cross = self.random.random() < 0.35
            price = best if cross else near
            shares = self.random.choice((50, 100, 100, 200, 300, 400, 1200))
            self.place(Order(self.number, "", "", book.symbol, buy, price, shares, now), now)
            crowd = [q[0] for q in book.levels[buy].values() if len(book.levels[buy]) > 25 and not q[0].owner]
            if crowd:
                self.cancel(self.random.choice(crowd), now)
