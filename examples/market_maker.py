"""A market maker in Python. It quotes both sides of each symbol around the last trade, and leans against its position.

    python3 examples/market_maker.py [--sheet FILE] [SYMBOL ...]
    python3 examples/market_maker.py --backtest FILE [--latency SECONDS] [--config FILE] [--executions FILE] [SYMBOL ...]

Without arguments it trades ALPH and BETA as BRVO01 on the venue of rialto.toml. It sends only when all its messages have
their answers, so the library's list of open orders is all that it must know. It has no quotes while its books or its
position may be wrong, and sends none in a halt. If it ends or hangs, the exchange cancels its quotes.
"""

import argparse
import contextlib
import csv
import sys
from dataclasses import dataclass
from decimal import Decimal
from typing import Literal

import rialto

TICK, FIRST_MID = Decimal("0.01"), Decimal("10.00")
HALF_SPREAD_TICKS, SIZE, POSITION_MAX = 2, 100, 1_000
PAUSE_NS = 1_000_000_000
"""After a refusal, so that the same message does not flood the exchange."""


@dataclass
class Market:
    """What the engine knows of one symbol."""

    symbol: str
    mid: Decimal = FIRST_MID
    is_halted: bool = False
    has_changed: bool = True
    paused_until: int = 0
    stated: str = ""


class Engine:
    def __init__(self, client: rialto.Client, symbols: list[str]) -> None:
        self.client = client
        self.markets = {symbol: Market(symbol) for symbol in symbols}
        self.has_feed = False

    def run(self) -> None:
        while True:
            event = self.client.poll(0.001)  # on a CPU of its own, an engine does not wait
            while event is not None:
                self.on_event(event)
                event = self.client.poll()
            if self.client.is_settled():
                for market in self.markets.values():
                    if market.has_changed and self.client.time_ns() >= market.paused_until:
                        # Such as beyond the allowance. The next round tries again.
                        with contextlib.suppress(rialto.WindowFull, rialto.NotReady):
                            self.quote(market)
                            market.has_changed = False

    def on_event(self, event: rialto.Report | rialto.Message | rialto.Event) -> None:
        if not isinstance(event, rialto.Message):
            print(event, flush=True)
        match event:
            case rialto.Message() if market := self.markets.get(event.symbol):
                if event.traded:
                    market.mid, market.has_changed = event.price, True
                elif event.kind == "TradingAction":
                    market.is_halted, market.has_changed = event.state in ("H", "P"), True
            case rialto.Report():
                if (info := event.symbol_info) and info.price:
                    self.markets[info.symbol].mid = info.price
                # A rejected order has no symbol.
                for market in [self.markets[event.symbol]] if event.symbol in self.markets else self.markets.values():
                    market.has_changed = True
                    if event.reason or event.kind == "cancel_refused":
                        market.paused_until = self.client.time_ns() + PAUSE_NS
            case rialto.Event(kind="displaced"):
                sys.exit(str(event))
            case rialto.Event(kind="reports_missing"):
                with contextlib.suppress(rialto.NotReady):  # without a login, the exchange cancels by itself
                    self.client.cancel_all()
            case rialto.Event():
                if event.kind == "ready":
                    for symbol in self.markets:
                        with contextlib.suppress(rialto.WindowFull, rialto.NotReady):
                            self.client.query_symbol(symbol)
                if event.kind in ("feed_current", "feed_stale"):
                    self.has_feed = event.kind == "feed_current"
                for market in self.markets.values():
                    market.has_changed = True

    def quote(self, market: Market) -> None:
        position, orders = self.client.position(market.symbol).shares, self.client.orders(market.symbol)
        # The certification reads this line.
        state = f"state {market.symbol} position {position} open" + "".join(f" {it.urn}:{it.open}" for it in orders)
        if state != market.stated:
            print(state, flush=True)
            market.stated = state
        if self.has_feed and market.is_halted:
            return
        centre = max(int(market.mid / TICK) - int(position / SIZE), HALF_SPREAD_TICKS + 1)
        bid = (centre - HALF_SPREAD_TICKS) * TICK if self.has_feed and position + SIZE <= POSITION_MAX else None
        offer = (centre + HALF_SPREAD_TICKS) * TICK if self.has_feed and position - SIZE >= -POSITION_MAX else None
        self.keep(market.symbol, "buy", bid, orders)
        self.keep(market.symbol, "sell", offer, orders)

    def keep(
        self, symbol: str, side: Literal["buy", "sell"], price: Decimal | None, orders: list[rialto.OpenOrder]
    ) -> None:
        """Sends what leaves this side with one order at `price`, or with none."""
        own = [order for order in orders if order.side == side]
        for order in own if price is None else own[1:]:
            self.client.cancel(order.urn)
        if price is not None and not own:
            self.client.enter(side, symbol, SIZE, price, self_match="oldest")
        elif price is not None and (own[0].price, own[0].open) != (price, SIZE):
            self.client.replace(own[0].urn, SIZE, price)


def backtest(given: argparse.Namespace) -> None:
    """Runs the same engine against recorded orders, on a virtual clock: see docs/backtest.md."""
    try:
        test = rialto.Backtest(given.backtest, latency=given.latency, config=given.config, symbols=given.symbols)
        outcome = test.run(lambda client: Engine(client, given.symbols).run())
    except ValueError as error:
        sys.exit(str(error))
    print(outcome)
    if given.executions:
        with open(given.executions, "w", newline="") as file:
            columns = outcome.executions
            csv.writer(file).writerows([columns, *zip(*columns.values(), strict=True)])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    venue = parser.add_mutually_exclusive_group()
    venue.add_argument("--sheet", help="the member's sheet that your venue gave you")
    venue.add_argument("--backtest", metavar="FILE", help="a stored day, an ITCH file or a command CSV")
    parser.add_argument("--latency", type=float, default=50e-6, help="of a backtest, in seconds each way [0.00005]")
    parser.add_argument("--config", metavar="FILE", help="a venue's rialto.toml, for the backtest's rules and fees")
    parser.add_argument("--executions", metavar="FILE", help="writes the backtest's executions as CSV")
    parser.add_argument("symbols", nargs="*", default=["ALPH", "BETA"])
    given = parser.parse_args()
    if given.backtest:
        return backtest(given)
    if given.config or given.executions or given.latency != parser.get_default("latency"):
        parser.error("--latency, --config and --executions need --backtest")
    if given.sheet:
        client = rialto.Client(sheet=given.sheet)
    else:
        a, b = "239.192.0.1:9101", "239.192.0.2:9102"
        client = rialto.Client("127.0.0.1:9001", "BRVO01", "03" * 32, feed_a=a, feed_b=b, repair="127.0.0.1:9103")
    with contextlib.suppress(KeyboardInterrupt), client:
        Engine(client, given.symbols).run()


if __name__ == "__main__":
    main()
