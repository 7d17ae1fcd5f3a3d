"""The users of the cases: a broker who sends OUCH over UDP, and traders at the HTTP API."""

import runpy
import secrets
import struct
import time
from typing import Any

from harness import REPOSITORY, Api, Node, config, until
from harness.process import TIMEOUT_SECONDS

EXAMPLE = runpy.run_path(str(REPOSITORY / "examples/client.py"))
CLIENT_ORDER_ID = b"case".ljust(14)
WINDOW = 25
"""Orders in flight. Their reports fit into a socket's buffer."""


class Broker:
    """The node's first session, through the client of examples/client.py. It buys ALPH; prices are in 1/10,000.

    That client fails the test if it hears nothing of the exchange for 5 s.
    """

    def __init__(self, node: Node) -> None:
        session, gateway = node.config["session"][0], EXAMPLE["gateway"](node.config["gateway"]["listen"])
        self._client = EXAMPLE["Client"](gateway, session["user"], bytes.fromhex(session["key"]))
        self._client.login(TIMEOUT_SECONDS)
        self.urn: int = self._client.next_urn - 1
        """The UserRefNum of its last order."""
        self.accepted = 0
        """How many reports of the kind Accepted it has got."""
        self._settle()

    def buy(self, shares: int, price: int, display: bytes = b"Y", options: bytes = b"") -> list[bytes]:
        """Enters a day order, and returns the reports that it causes."""
        self._enter(shares, price, display, options)
        return self._settle()

    def buy_many(self, count: int, seconds: float = TIMEOUT_SECONDS) -> None:
        """Enters orders for one share at 1.00. Raises TimeoutError if one has no answer within `seconds`."""
        for sent in range(0, count, WINDOW):
            for _ in range(min(WINDOW, count - sent)):
                self._enter(1, 1_0000)
            self._settle(seconds)

    def replace(self, shares: int, price: int) -> list[bytes]:
        """Replaces its last order, and returns the reports that this causes."""
        self.urn += 1
        head = struct.pack(">cIIIQ", b"U", self.urn - 1, self.urn, shares, price)
        self._client.message(head + struct.pack(">ccc14sH", b"0", b"Y", b"N", CLIENT_ORDER_ID, 0))
        return self._settle()

    def _enter(self, shares: int, price: int, display: bytes = b"Y", options: bytes = b"") -> None:
        self.urn += 1
        head = struct.pack(">cIcI8sQ", b"O", self.urn, b"B", shares, b"ALPH    ", price)
        rest = struct.pack(">ccccc14sH", b"0", display, b"P", b"N", b"N", CLIENT_ORDER_ID, len(options))
        self._client.message(head + rest + options)

    def _settle(self, seconds: float = TIMEOUT_SECONDS) -> list[bytes]:
        """Waits until all messages are settled and no report is missing. Returns the new reports."""
        client, deadline = self._client, time.monotonic() + seconds
        reports = []
        while client.unsettled or client.next_report < client.known:
            if time.monotonic() > deadline:
                raise TimeoutError(f"no answer to order {self.urn} within {seconds} s")
            for _, report in client.poll():
                reports.append(report)
                self.accepted += report.startswith(b"A")
        return reports


class Trader(Api):
    """An API key that trades ALPH."""

    def headers(self, method: str, path: str, body: bytes) -> dict[str, str]:
        """On the routes for ccxt, the signature has the headers that ccxt sends."""
        signed = super().headers(method, path, body)
        if not path.startswith(("/v1/", "/v2/")):
            signed = dict(zip(("CB-ACCESS-KEY", "CB-ACCESS-TIMESTAMP", "CB-ACCESS-SIGN"), signed.values(), strict=True))
        return signed | {"Content-Type": "application/json"}

    def ask(self, method: str, path: str, body: object = None) -> tuple[int | None, Any]:
        """No case kills the services during a request, so each one must get a whole answer."""
        status, answer = super().ask(method, path, body)
        assert status is not None, f"{method} {path}: no answer"
        return status, answer

    def get(self, path: str, *, insists: bool = False) -> Any:
        """The JSON of the first answer, whose status must be 200. With `insists`, 429 and 503 are asked again."""
        status, answer = (self.insist if insists else self.ask)("GET", path)
        assert status == 200, f"GET {path}: {status} {answer}"
        return answer

    def place(self, side: str, shares: int, price: str, client_order_id: str | None = None) -> Any:
        """Returns the order, which must be accepted. Waits until the services have logged in."""
        order = {"symbol": "ALPH", "side": side, "shares": shares, "price": price}
        order["client_order_id"] = client_order_id or secrets.token_hex(8)
        status, answer = self.insist("POST", "/v1/orders", order)
        assert status in (200, 201), f"{status} {answer}"
        return answer

    def wait_for_day(self, day: str) -> None:
        """Waits until the answers are of this day, and its market is open."""
        wanted = {"day": day, "market": "open"}
        until(f"the services show {day}", lambda: wanted.items() <= self.get("/v1/status", insists=True).items())


ALFA, BRVO = (Trader("http://127.0.0.1:8081", key) for key in ("alfa", "brvo"))


def add_traders(node: Node) -> None:
    """Configures `ALFA` and `BRVO`. The services get sessions of their own, so a `Broker` can log in beside them."""
    config.trading(node.config, {"alfa": "A001", "brvo": "B001"})
    sessions = [own | {"user": own["firm"] + "02", "key": secrets.token_hex(32)} for own in node.config["session"]]
    node.config["session"] += sessions
    node.config["serve"]["firm"] = [{"user": session["user"]} for session in sessions]
    node.config["serve"] |= {"feeds": {"on": False}, "snapshots": {"joiners_max": 0}}


def start_with_traders(node: Node) -> None:
    """Starts the exchange and the services, for `ALFA` and `BRVO`."""
    add_traders(node)
    node.start()
    node.services.start()


def trade(shares: int, price: str) -> None:
    """`ALFA` buys from `BRVO`."""
    BRVO.place("sell", shares, price)
    ALFA.place("buy", shares, price)
