"""Joins the best bid and offer in a command CSV, as with_nautilus.py does. Prints the time in ns, and the executions."""

import sys
import time
from typing import Literal

import rialto

SIZE, POSITION_MAX = 100, 500
SIDES: tuple[Literal["buy", "sell"], ...] = "buy", "sell"


def engine(client: rialto.Client) -> None:
    quoted = None
    for event in client:
        book = client.book("ALPH", 1, own=False) if client.is_settled() else None
        if not book or not book.bids or not book.asks:
            quoted = None
            continue
        best = book.bids[0].price, book.asks[0].price
        if best == quoted and isinstance(event, rialto.Message):
            continue
        quoted, position, orders = best, client.position("ALPH").shares, client.orders("ALPH")
        for side, price, room in zip(SIDES, best, (POSITION_MAX - position, POSITION_MAX + position), strict=True):
            own = next((order for order in orders if order.side == side), None)
            if own and own.price != price:
                client.cancel(own.urn)
            elif not own and room >= SIZE:
                client.enter(side, "ALPH", SIZE, price, post_only=True)


begun = time.perf_counter_ns()
outcome = rialto.Backtest(sys.argv[1], latency=50e-6, progress=False).run(engine)
print(time.perf_counter_ns() - begun, len(outcome.executions["price"]))
