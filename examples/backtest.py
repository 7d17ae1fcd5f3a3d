"""A first backtest: one engine at two latencies, on a synthetic hour. It draws the profit into backtest.png."""

from typing import Literal

import matplotlib.pyplot as plt
import pandas as pd
import rialto

SIZE, POSITION_MAX = 100, 500


def join(client: rialto.Client, side: Literal["buy", "sell"], levels: list[rialto.Level], room: int) -> None:
    """Keeps one order at the best of `levels`, while the position has room for it."""
    price = levels[0].price if levels and room >= SIZE else None
    own = [order for order in client.orders("ALPH") if order.side == side]
    if own and own[0].price != price:
        client.cancel(own[0].urn)
    elif price and not own:
        client.enter(side, "ALPH", SIZE, price, post_only=True)


def engine(client: rialto.Client) -> None:
    for _ in client:
        if client.is_settled():
            book, position = client.book("ALPH", 1, own=False), client.position("ALPH").shares
            join(client, "buy", book.bids, POSITION_MAX - position)
            join(client, "sell", book.asks, POSITION_MAX + position)


for latency in 0.000_05, 0.05:
    outcome = rialto.Backtest(latency=latency).run(engine)
    print(outcome)
    executions = pd.DataFrame(outcome.executions)
    plt.plot(pd.to_datetime(executions.time_ns), executions.profit, label=f"{latency * 1000:g} ms")
plt.legend(title="latency")
plt.ylabel("profit after fees")
plt.savefig("backtest.png")
