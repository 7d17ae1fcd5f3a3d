"""The strategy of with_rialto.py in nautilus_trader, on a book of orders. It prints the same two numbers.

The time is that of the run alone. Reading the file and making nautilus_trader's objects of it do not count.
"""

import csv
import gzip
import sys
import time

from nautilus_trader.backtest.engine import BacktestEngine, BacktestEngineConfig
from nautilus_trader.backtest.models import LatencyModel
from nautilus_trader.config import LoggingConfig, RiskEngineConfig
from nautilus_trader.model.currencies import USD
from nautilus_trader.model.data import BookOrder, OrderBookDelta, TradeTick
from nautilus_trader.model.enums import AccountType, AggressorSide, BookAction, BookType, OmsType, OrderSide, RecordFlag
from nautilus_trader.model.identifiers import TradeId
from nautilus_trader.model.objects import Money, Price, Quantity
from nautilus_trader.test_kit.providers import TestInstrumentProvider
from nautilus_trader.trading.strategy import Strategy

SIZE, POSITION_MAX = 100, 500
SHARE = TestInstrumentProvider.equity()


class Joiner(Strategy):  # type: ignore[misc]
    def on_start(self) -> None:
        self.quoted: tuple[Price, Price] | None = None
        self.executions = 0
        self.subscribe_order_book_deltas(SHARE.id, BookType.L3_MBO)
        self.book = self.cache.order_book(SHARE.id)

    def on_order_book_deltas(self, _: object) -> None:
        self.quote()

    def on_order_filled(self, _: object) -> None:
        self.executions += 1

    def on_order_event(self, _: object) -> None:
        self.quoted = None

    def quote(self) -> None:
        best = self.book.best_bid_price(), self.book.best_ask_price()
        if best[0] is None or best[1] is None or best == self.quoted or self.cache.orders_inflight_count():
            return
        self.quoted, position, orders = best, int(self.portfolio.net_position(SHARE.id)), self.cache.orders_open()
        sides = (OrderSide.BUY, best[0], POSITION_MAX - position), (OrderSide.SELL, best[1], POSITION_MAX + position)
        for side, price, room in sides:
            own = next((order for order in orders if order.side == side), None)
            if own and own.price != price:
                self.cancel_order(own)
            elif not own and room >= SIZE:
                self.submit_order(self.order_factory.limit(SHARE.id, side, Quantity(SIZE, 0), price, post_only=True))


def read(path: str) -> tuple[list[OrderBookDelta], list[TradeTick]]:
    """An execution is a trade, and a change of its resting order."""
    deltas, trades, resting = [], [], {}
    with gzip.open(path, "rt") if path.endswith(".gz") else open(path) as file:
        for row in csv.DictReader(file):
            at, shares, op = int(row["time_ns"]), int(row["qty"]), row["op"]
            number = int(row["expect_resting_order_id"] or 0 if op == "I" else row["order_id"])
            price, is_buy = Price(int(row["price_e4"]) / 10_000, 2), row["side"] == "B"
            if op == "I":
                taker = AggressorSide.BUYER if is_buy else AggressorSide.SELLER
                trades.append(TradeTick(SHARE.id, price, Quantity(shares, 0), taker, TradeId(row["order_id"]), at, at))
            if op == "N":
                resting[number] = OrderSide.BUY if is_buy else OrderSide.SELL, price, 0
            if number not in resting:
                continue
            side, price, before = resting[number]
            left = shares if op == "N" else 0 if op == "C" else before - shares
            resting[number] = side, price, left
            action = BookAction.ADD if op == "N" else BookAction.UPDATE if left else BookAction.DELETE
            order = BookOrder(side, price, Quantity(left or before, 0), number)
            deltas.append(OrderBookDelta(SHARE.id, action, order, RecordFlag.F_LAST, 0, at, at))
    return deltas, trades


quiet, unchecked = LoggingConfig(bypass_logging=True), RiskEngineConfig(bypass=True)
engine = BacktestEngine(BacktestEngineConfig(logging=quiet, risk_engine=unchecked, run_analysis=False))
engine.add_venue(
    SHARE.id.venue,
    OmsType.NETTING,
    AccountType.MARGIN,
    [Money(1_000_000_000, USD)],
    latency_model=LatencyModel(base_latency_nanos=50_000),
    book_type=BookType.L3_MBO,
    trade_execution=True,
)
engine.add_instrument(SHARE)
for data in reversed(read(sys.argv[1])):
    engine.add_data(data)
engine.add_strategy(strategy := Joiner())
begun = time.perf_counter_ns()
engine.run()
print(time.perf_counter_ns() - begun, strategy.executions)
