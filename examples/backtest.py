"""A first backtest: one engine at two latencies, on a synthetic hour. It draws the profit into backtest.png."""

import matplotlib.pyplot as plt
import pandas as pd
import rialto

SIZE, POSITION_MAX = 100, 500


def engine(client: rialto.Client) -> None:
    """Joins the best bid and the best offer of ALPH."""
    for _ in client:
        if not client.is_settled():
            continue
        book, position = client.book("ALPH", 1, own=False), client.position("ALPH").shares
        for side, levels, has_room in (
            ("buy", book.bids, position + SIZE <= POSITION_MAX),
            ("sell", book.asks, position - SIZE >= -POSITION_MAX),
        ):
            price = levels[0].price if levels and has_room else None
            own = [order for order in client.orders("ALPH") if order.side == side]
            if own and own[0].price != price:
                client.cancel(own[0].urn)
            elif price and not own:
                client.enter(side, "ALPH", SIZE, price, post_only=True)


for latency in 0.000_05, 0.05:
    outcome = rialto.Backtest(latency=latency).run(engine)
    print(outcome)
    executions = pd.DataFrame(outcome.executions)
    plt.plot(pd.to_datetime(executions.time_ns), executions.profit, label=f"{latency * 1000:g} ms")
plt.legend(title="latency")
plt.ylabel("profit after fees")
plt.savefig("backtest.png")
