"""Python's polling client, as test_kit.py commands it."""

import contextlib
import os
import select
import sys
import time
from decimal import Decimal

import rialto
import terms

feed = dict(zip(("feed_a", "feed_b", "repair"), sys.argv[4:], strict=False))
client = rialto.Client(
    *sys.argv[1:4],
    **feed,
    snapshots=os.getenv("KIT_SNAPSHOTS"),
    path=os.getenv("KIT_PATH"),
    cancel_on_disconnect=False,
    keep_unsettled=True,
)


def answer(urn, *kinds, wait=None):
    while not isinstance(it := client.poll(wait), rialto.Report) or it.urn != urn or it.kind not in kinds:
        pass
    return it


def order(symbol, side, *numbers):
    quantity, price, options = terms.order(side, *numbers)
    urn = client.enter("buy" if side == "B" else "sell", symbol, quantity, price, **options)
    yield urn if answer(urn, "accepted", "rejected").kind == "accepted" else 0


def state(symbol):
    yield client.position(symbol).shares
    yield from terms.open_orders(client.orders())
    with contextlib.suppress(rialto.NotReady):
        yield from terms.levels(client.book(symbol))


def chase(symbol):
    first = answer(client.enter("buy", symbol, 100, "10.00"), "executed")
    answer(client.replace(first.urn, first.open, "10.01"), "replaced")
    return []


def symbols(symbol):
    with contextlib.suppress(rialto.NotReady):
        yield from terms.listing(client.symbols()[symbol])


def query(symbol):
    client.query_balance(symbol)
    client.query_symbol(symbol)
    return terms.answers(answer(0, "balance").balance, answer(0, "symbol_info").symbol_info)


def bench(symbol, count, gap_ns):
    due = time.perf_counter_ns()
    for _ in range(int(count)):
        due += int(gap_ns)
        while time.perf_counter_ns() < due:
            client.poll()
        answer(client.enter("buy", symbol, 1, "0.01", tif="ioc"), "accepted", wait=0)
        yield time.perf_counter_ns() - due


def flood(symbol, count):
    began, count, price = time.perf_counter_ns(), int(count), Decimal("0.01")
    sent = canceled = 0
    while canceled < count:
        for _ in range(min(client.allowance().orders, count - sent)):
            client.enter("buy", symbol, 1, price, tif="ioc")
            sent += 1
        event = client.poll(0.001)
        while event is not None:
            if (kind := event.kind) != "accepted":
                assert kind == "canceled", event
                canceled += 1
            event = client.poll()
    yield time.perf_counter_ns() - began


while next(client).kind != "ready":
    pass
print("ready", flush=True)
while True:
    while not select.select([sys.stdin], [], [], 0)[0]:
        client.poll(0.005)
    said = []
    match sys.stdin.readline().split():
        case []:
            break
        case ["replace", urn, shares, units]:
            answer(client.replace(int(urn), int(shares), terms.price(int(units))), "replaced")
        case ["cancel", urn]:
            client.cancel(int(urn))
            answer(int(urn), "canceled")
        case ["opening", symbol, shares]:
            client.set_opening(symbol, int(shares))
        case ["allowance", _]:
            said = terms.allowance(client.allowance())
        case [verb, *words]:
            said = {it.__name__: it for it in (order, state, bench, flood, chase, symbols, query)}[verb](*words)
    print(*said, flush=True)
