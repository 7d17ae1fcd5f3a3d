"""The client in Python that test_kit.py commands. Between commands it does nothing, as at a prompt."""

import datetime
import sys
import time
from decimal import Decimal

import rialto

MARKET = 0x7FFFFFFF
broker = rialto.Broker(sys.argv[1].split(","), sys.argv[2], sys.argv[3], timeout=60)
feed = rialto.Feed(*sys.argv[4:7], timeout=60) if len(sys.argv) > 4 else None


def price(units):
    return None if units in (0, MARKET) else Decimal(units) / 10_000


def order(symbol, side, *numbers):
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
    try:
        yield (broker.buy if side == "B" else broker.sell)(symbol, quantity, price(limit), **options).urn
    except rialto.Rejected:
        yield 0


def find(urn):
    return next(order for order in broker.orders() if order.urn == int(urn))


def state(symbol):
    yield broker.position(symbol).shares
    for it in broker.orders():
        yield f"{it.side[0].upper()}:{it.open}:{int(it.price * 10_000) if it.price else MARKET}#{it.urn}"
    book = feed.book(symbol)
    for side, levels in (("B", book.bids), ("S", book.asks)):
        yield from (f"book{side}:{level.shares}:{int(level.price * 10_000)}" for level in levels)


def chase(symbol):
    it = broker.buy(symbol, 100, "10.00")
    first = next(report for report in broker.reports() if (report.kind, report.urn) == ("executed", it.urn))
    it.replace(100 - first.quantity, "10.01")
    return []


def symbols(symbol):
    it = feed.symbols()[symbol]
    return it.lot, it.state[0].upper()


def allowance():
    it = broker.allowance()
    return it.orders, it.rate or 0, it.burst or 0, it.wait_max_ms or 0, int(it.is_limited)


def bench(symbol, count, gap_ns):
    due = time.perf_counter_ns()
    for _ in range(int(count)):
        due += int(gap_ns)
        while time.perf_counter_ns() < due:
            next(broker.reports(timeout=0), None)
        broker.buy(symbol, 1, "0.01", tif="ioc")
        yield time.perf_counter_ns() - due


print("ready", flush=True)
for line in sys.stdin:
    said = []
    match line.split():
        case ["replace", urn, shares, units]:
            find(urn).replace(int(shares), price(int(units)))
        case ["cancel", urn]:
            find(urn).cancel()
        case ["opening", symbol, shares]:
            broker.set_opening(symbol, int(shares))
        case ["allowance", _]:
            said = allowance()
        case [verb, *words]:
            said = {"order": order, "state": state, "bench": bench, "chase": chase, "symbols": symbols}[verb](*words)
    print(*said, flush=True)
