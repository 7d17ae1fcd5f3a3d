"""Order entry and market data for the rialto stock exchange.

A wrong argument raises ValueError or TypeError, and nothing is sent. A wait that ends raises TimeoutError: a message that
was sent can then still take effect.
"""

from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from datetime import date
from decimal import Decimal
from os import PathLike
from pathlib import Path
from typing import Any, Literal, TypeAlias, TypedDict, final

from typing_extensions import Self, Unpack  # noqa: UP035 (Python 3.10)

_Price: TypeAlias = Decimal | str | int | float
_Pickled: TypeAlias = tuple[object, ...]
_Side: TypeAlias = Literal["buy", "sell"]
_Tif: TypeAlias = Literal["day", "ioc", "fok", "gtc", "open", "close"]
_SelfMatch: TypeAlias = Literal["none", "newest", "oldest", "both", "decrement"]
_Short: TypeAlias = Literal["short", "exempt"]
_Capacity: TypeAlias = Literal["agency", "principal", "riskless"]

__version__: str

class BacktestEnded(BaseException): ...
class Error(Exception): ...
class LoginRefused(Error): ...
class NotApplied(Error): ...
class NotOpen(Error): ...
class NotReady(Error): ...
class Overrun(Error): ...
class WindowFull(Error): ...

class Rejected(Error):
    reason: int

class _Options(TypedDict, total=False):
    tif: _Tif | None
    good_till: int | date | None
    peak: int | None
    stop: _Price | None
    hidden: bool
    post_only: bool
    self_match: _SelfMatch | None
    self_match_group: str | None
    short: _Short | None
    account: str | None
    id: str | None
    capacity: _Capacity | None

class _Tuning(TypedDict, total=False):
    resend_after_ns: int | None
    resend_max_ns: int | None
    window: int | None
    repeat_previous: int | None
    dead_time_ms: int | None

@final
class Client:
    def __new__(
        cls,
        gateways: str | Sequence[str] | None = None,
        user: str | None = None,
        key: str | None = None,
        *,
        sheet: str | PathLike[str] | None = None,
        feed_a: str | None = None,
        feed_b: str | None = None,
        repair: str | Sequence[str] | None = None,
        sources: str | Sequence[str] | None = None,
        feed_tcp: str | Sequence[str] | None = None,
        snapshots: str | None = None,
        interface: str | None = None,
        interface_a: str | None = None,
        interface_b: str | None = None,
        path: str | None = None,
        cancel_on_disconnect: bool | None = None,
        keep_unsettled: bool | None = None,
        **tuning: Unpack[_Tuning],
    ) -> Self: ...
    def poll(self, timeout: float | None = 0.0) -> Report | Message | Event | None: ...
    def __iter__(self) -> Self: ...
    def __next__(self) -> Report | Message | Event: ...
    def __aiter__(self) -> AsyncIterator[Report | Message | Event]: ...
    def time_ns(self) -> int: ...
    def enter(
        self,
        side: _Side,
        symbol: str,
        quantity: int,
        price: _Price | None = None,
        *,
        tif: _Tif | None = None,
        good_till: int | date | None = None,
        peak: int | None = None,
        stop: _Price | None = None,
        hidden: bool | None = None,
        post_only: bool | None = None,
        self_match: _SelfMatch | None = None,
        self_match_group: str | None = None,
        short: _Short | None = None,
        account: str | None = None,
        id: str | None = None,
        capacity: _Capacity | None = None,
    ) -> int: ...
    def replace(self, urn: int, quantity: int, price: _Price) -> int: ...
    def reprice(self, urn: int, price: _Price) -> int: ...
    def cancel(self, urn: int, keep: int = 0) -> int: ...
    def cancel_all(
        self, symbol: str | None = None, *, side: _Side | None = None, account: str | None = None
    ) -> int: ...
    def query_balance(self, symbol: str | None = None, *, account: str | None = None) -> int: ...
    def query_symbol(self, symbol: str, price: _Price | None = None) -> int: ...
    def flush(self) -> None: ...
    def is_settled(self) -> bool: ...
    def orders(self, symbol: str | None = None) -> list[OpenOrder]: ...
    def position(self, symbol: str) -> Position: ...
    def check_position(self, symbol: str) -> None: ...
    def set_opening(self, symbol: str, shares: int) -> None: ...
    def allowance(self) -> Allowance: ...
    def book(self, symbol: str, depth: int | None = None, *, own: bool = True) -> Book: ...
    def symbols(self) -> dict[str, Listing]: ...
    def fds(self) -> list[int]: ...
    def login(self) -> None: ...
    @property
    def closed(self) -> bool: ...
    def close(self) -> None: ...
    def __enter__(self) -> Self: ...
    def __exit__(self, kind: object, *_others: object) -> None: ...

@final
class OpenOrder:
    urn: int
    side: _Side
    symbol: str
    price: Decimal | None
    open: int
    id: str
    account: str | None
    tif: Literal["day", "gtc", "open", "close"]
    good_till: int | date | None
    stop: Decimal | None
    peak: int | None
    hidden: bool

@final
class Broker:
    def __new__(
        cls,
        gateways: str | Sequence[str],
        user: str,
        key: str,
        *,
        timeout: float | None = 10.0,
        cancel_on_disconnect: bool = False,
        packet_mac: bool = True,
        **tuning: Unpack[_Tuning],
    ) -> Self: ...
    @staticmethod
    def from_sheet(
        path: str | PathLike[str],
        *,
        timeout: float | None = 10.0,
        cancel_on_disconnect: bool = False,
        packet_mac: bool = True,
        **tuning: Unpack[_Tuning],
    ) -> Broker: ...
    def buy(self, symbol: str, quantity: int, price: _Price | None = None, **options: Unpack[_Options]) -> Order: ...
    def sell(self, symbol: str, quantity: int, price: _Price | None = None, **options: Unpack[_Options]) -> Order: ...
    def cancel_all(
        self, symbol: str | None = None, *, side: _Side | None = None, account: str | None = None
    ) -> None: ...
    def orders(self) -> list[Order]: ...
    def position(self, symbol: str) -> Position: ...
    def balance(self, symbol: str | None = None, *, account: str | None = None) -> Balance: ...
    def symbol(self, symbol: str, price: _Price | None = None) -> SymbolInfo: ...
    def allowance(self) -> Allowance: ...
    def set_opening(self, symbol: str, shares: int) -> None: ...
    def reports(self, timeout: float | None = None) -> Iterator[Report]: ...
    def events(self, timeout: float | None = None) -> Iterator[Report | Event]: ...
    def login(self) -> None: ...
    def close(self) -> None: ...
    def __enter__(self) -> Self: ...
    def __exit__(self, kind: object, *_others: object) -> None: ...

@final
class Order:
    urn: int
    side: _Side
    symbol: str
    price: Decimal | None
    open: int
    executed: int
    cash: Decimal
    state: Literal["open", "filled", "canceled", "carried"]
    id: str
    cancel_reason: str | None
    account: str | None
    tif: Literal["day", "gtc", "open", "close"]
    good_till: int | date | None
    stop: Decimal | None
    peak: int | None
    hidden: bool
    def wait(self, timeout: float | None = None) -> Self: ...
    def cancel(self, keep: int = 0) -> Self: ...
    def replace(self, quantity: int | None = None, price: _Price | None = None) -> Self: ...

@final
class Allowance:
    orders: int
    rate: int | None
    burst: int | None
    wait_max_ms: int | None
    is_limited: bool

@final
class Position:
    shares: int
    bought: int
    sold: int
    cash: Decimal
    opening: int
    is_opening_set: bool
    def __new__(cls, state: _Pickled, /) -> Self: ...

@final
class Balance:
    account: str
    cash: Decimal
    cash_held: Decimal
    symbol: str
    shares: int
    shares_held: int

@final
class SymbolInfo:
    symbol: str
    lot: int
    price: Decimal
    tick: Decimal
    tick_from: Decimal
    tick_to: Decimal
    price_min: Decimal
    price_max: Decimal
    trade_min: Decimal
    trade_max: Decimal

@final
class Report:
    kind: str
    number: int
    timestamp: int
    urn: int
    old_urn: int
    side: _Side | None
    symbol: str
    quantity: int
    price: Decimal | None
    open: int
    id: str
    order_ref: int
    match_number: int
    code: str | None
    reason: int
    balance: Balance | None
    symbol_info: SymbolInfo | None
    def __new__(cls, state: _Pickled, /) -> Self: ...

@final
class Event:
    kind: str
    urn: int
    number: int
    def __new__(cls, state: _Pickled, /) -> Self: ...

@final
class Feed:
    def __new__(
        cls,
        a: str,
        b: str,
        repair: str | Sequence[str],
        *,
        snapshots: str | None = None,
        interface: str | None = None,
        interface_a: str | None = None,
        interface_b: str | None = None,
        sources: str | Sequence[str] | None = None,
        timeout: float | None = 10.0,
    ) -> Self: ...
    @staticmethod
    def connect(
        servers: str | Sequence[str], *, snapshots: str | None = None, timeout: float | None = 10.0
    ) -> Feed: ...
    @staticmethod
    def from_sheet(
        path: str | PathLike[str],
        *,
        snapshots: str | None = None,
        interface: str | None = None,
        sources: str | Sequence[str] | None = None,
        timeout: float | None = 10.0,
    ) -> Feed: ...
    def book(self, symbol: str, depth: int | None = None) -> Book: ...
    def messages(self, timeout: float | None = None) -> Iterator[Message]: ...
    def events(self, timeout: float | None = None) -> Iterator[Message | Event]: ...
    def symbols(self) -> dict[str, Listing]: ...
    def close(self) -> None: ...
    def __enter__(self) -> Self: ...
    def __exit__(self, *_exception: object) -> None: ...

@final
class DropCopy:
    def __new__(
        cls,
        gateways: str | Sequence[str],
        user: str,
        password: str,
        *,
        certificate: str | None = None,
        server_name: str | None = None,
        clear_text: bool = False,
        resume: tuple[str, int, bool] | list[str | int | bool] | None = None,
    ) -> Self: ...
    def poll(self, timeout: float | None = 0.0) -> Execution | Event | None: ...
    def __iter__(self) -> Self: ...
    def __next__(self) -> Execution | Event: ...
    def __aiter__(self) -> AsyncIterator[Execution | Event]: ...
    def bookmark(self) -> tuple[str, int, bool] | None: ...
    @property
    def closed(self) -> bool: ...
    def close(self) -> None: ...
    def __enter__(self) -> Self: ...
    def __exit__(self, *_exception: object) -> None: ...

@final
class Execution:
    kind: Literal["executed", "broken"]
    number: int
    timestamp: int
    user: str
    account: str
    urn: int
    id: str
    side: _Side
    short: _Short | None
    symbol: str
    quantity: int
    price: Decimal
    fee: Decimal
    open: int
    match_number: int

@final
class Book:
    bids: list[Level]
    asks: list[Level]
    def __new__(cls, state: _Pickled, /) -> Self: ...

@final
class Level:
    price: Decimal
    shares: int
    orders: int
    def __new__(cls, state: _Pickled, /) -> Self: ...

@final
class Listing:
    symbol: str
    lot: int
    state: Literal["trading", "halted", "paused", "call", "unknown"]
    def __new__(cls, state: _Pickled, /) -> Self: ...

@final
class Message:
    kind: str
    number: int
    timestamp: int
    symbol: str
    traded: int
    def __new__(cls, state: _Pickled, /) -> Self: ...
    def __getattr__(self, name: str) -> Any: ...  # noqa: ANN401 (each kind has its own fields)

# These two exist only in a package that was built with the feature `backtest`.
@final
class Backtest:
    def __new__(
        cls,
        flow: str | PathLike[str] | None = None,
        *,
        latency: float = 0.00005,
        config: str | PathLike[str] | None = None,
        symbols: Sequence[str] = ...,
        keep: str | PathLike[str] | None = None,
        progress: bool = True,
        seconds: int | None = None,
        rate: int | None = None,
        seed: int | None = None,
    ) -> Self: ...
    def run(self, *engines: Callable[[Client], object], users: Sequence[str | None] | None = None) -> Outcome: ...

@final
class Outcome:
    @property
    def hash(self) -> str: ...
    @property
    def executions(self) -> dict[str, list[Any]]: ...
    @property
    def positions(self) -> dict[str, list[Any]]: ...
    @property
    def recorded_executions(self) -> int: ...
    @property
    def hits(self) -> int: ...
    @property
    def day(self) -> Path | None: ...
