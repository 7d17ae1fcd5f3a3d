"""Python's blocking client, as test_kit.py commands it. Between commands it does nothing, as at a prompt."""

import sys
import time

import rialto
import terms

broker = rialto.Broker(sys.argv[1].split(","), sys.argv[2], sys.argv[3], timeout=60)
feed = rialto.Feed(*sys.argv[4:7], timeout=60) if len(sys.argv) > 4 else None


def order(symbol, side, *numbers):
    quantity, price, options = terms.order(side, *numbers)
    try:
        yield (broker.buy if side == "B" else broker.sell)(symbol, quantity, price, **options).urn
    except rialto.Rejected:
        yield 0


def find(urn):
    return next(order for order in broker.orders() if order.urn == int(urn))


def state(symbol):
    yield broker.position(symbol).shares
    yield from terms.open_orders(broker.orders())
    yield from terms.levels(feed.book(symbol))


def chase(symbol):
    it = broker.buy(symbol, 100, "10.00")
    first = next(report for report in broker.reports() if (report.kind, report.urn) == ("executed", it.urn))
    it.replace(100 - first.quantity, "10.01")
    return []


def symbols(symbol):
    return terms.listing(feed.symbols()[symbol])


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
            find(urn).replace(int(shares), terms.price(int(units)))
        case ["cancel", urn]:
            find(urn).cancel()
        case ["opening", symbol, shares]:
            broker.set_opening(symbol, int(shares))
        case ["query", symbol]:
            said = terms.answers(broker.balance(symbol), broker.symbol(symbol))
        case ["allowance", _]:
            said = terms.allowance(broker.allowance())
        case [verb, *words]:
            said = {"order": order, "state": state, "bench": bench, "chase": chase, "symbols": symbols}[verb](*words)
    print(*said, flush=True)
