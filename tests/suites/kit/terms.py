"""The words of test_kit.py as Python's arguments, and back: what both drivers in Python share."""

import datetime
from decimal import Decimal

MARKET = 0x7FFFFFFF


def price(units):
    return None if units in (0, MARKET) else Decimal(units) / 10_000


def order(side, *numbers):
    """The quantity, the price and the options."""
    quantity, limit, lifetime, until, peak, stop, flags, self_match = map(int, numbers)
    options = {
        "tif": [None, "ioc", "fok", None, "gtc", "open", "close"][lifetime],
        "good_till": datetime.date.fromisoformat(str(until)) if until > 86_400 else until or None,
        "peak": peak or None,
        "stop": price(stop),
        "hidden": bool(flags & 1),
        "post_only": bool(flags & 2),
        "self_match": "newest" if self_match else None,
        "self_match_group": "KT" if self_match else None,
        "short": "short" if side == "T" else None,
    }
    return quantity, price(limit), options


def open_orders(orders):
    for it in orders:
        yield f"{it.side[0].upper()}:{it.open}:{int(it.price * 10_000) if it.price else MARKET}#{it.urn}"


def levels(book):
    for side, found in (("B", book.bids), ("S", book.asks)):
        yield from (f"book{side}:{level.shares}:{int(level.price * 10_000)}" for level in found)


def listing(it):
    return it.lot, it.state[0].upper()


def answers(balance, info):
    yield from (
        balance.account,
        int(balance.cash * 10_000),
        int(balance.cash_held * 10_000),
        balance.shares,
        balance.shares_held,
    )
    yield info.lot
    yield from (int(it * 10_000) for it in (info.price, info.tick, info.tick_from, info.price_min, info.price_max))


def allowance(it):
    return it.orders, it.rate or 0, it.burst or 0, it.wait_max_ms or 0, int(it.is_limited)
