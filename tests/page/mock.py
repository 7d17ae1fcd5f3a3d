"""A server of the page's contract with a market in memory, for states that a real exchange seldom shows.

    python3 tests/page/mock.py PORT [--still] [--public] [--prefix]     0: any free port; the address is printed

`--still`: the crowd does not trade. `--public`: the listener without trading. `--prefix`: as behind a proxy,
everything is below /venue/. Key `alfa-1`, secret `SECRET` below.
POST /mock with JSON changes what it does: {"market": "halted"}, {"symbol": "ALPH", "state": "halted"}, {"add": "NEWC"},
an operator's halt with {"halt": {"reason": "News"}} beside either of the first two,
{"silent": true} (streams say nothing more), {"drop": true} (cuts all streams), {"down": true} (refuses new ones),
{"next": "late"} (no answer to the next order in time), {"next": {"code": ..., "detail": ...}} (refused),
{"gap": true} (one message of a book is lost), {"day": "2026-12-24-A"} (that day begins: nothing has traded yet),
{"revoked": true} (the key is not known any more), {"busy": "orders"} (refuses this channel once, for now),
{"used": 8900} (shares of each symbol that count against the account's limit of 10,000 a day),
{"cluster": {"active": false, "node": 2, "leader": 1, "level": "full"}} (as in /v1/status),
{"sees": {"everybody": ["L1", 900], "key": ["L2-5", 0]}} (level and delay in seconds; the data is not really late),
{"symbol": "ALPH", "last": "48.10"} (its last price),
{"symbol": "ALPH", "state": "call", "held": true, "short_test": "started"} (a hold, the price test for short sales),
{"symbol": "ALPH", "company": "Alpha Mills", "next_day": {...}} (as in /v1/symbols),
{"long": true} (the symbol LONGNAME, and long numbers for it and for the account),
{"morning": true} (no symbol has a last price), {"fills": 835} (the account gets so many more executions).
"""

import asyncio
import base64
import dataclasses
import hashlib
import hmac
import json
import sys
import time
from datetime import UTC, datetime, timedelta
from itertools import product
from pathlib import Path

from market import UNIT, Market, Order, text, units
from web import Answer, Request, Socket, serve

PAGE = Path(__file__).parent.parent.parent / "serve" / "page"
SECRET = base64.b64encode(b"a secret of the mock").decode()
PREFIX = "/venue" if "--prefix" in sys.argv else ""
PAST_DAYS = 3
DAY_SHARES = 10_000
CALL = {"auction": "reopening", "price": None, "volume": 0, "surplus": 0, "surplus_side": None}
DEPTHS = {"L1": 1, "L2-5": 5, "L2-10": 10}
SECONDS = {"1s": 1, "1m": 60, "5m": 300, "15m": 900, "1h": 3600, "1d": 86400}
TYPES = {".html": "text/html; charset=utf-8", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}
POLICY = (
    "default-src 'none'; script-src 'self'; connect-src 'self'; img-src 'self' data:; style-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
)


def stamp(at: float) -> str:
    """RFC 3339 in UTC."""
    return datetime.fromtimestamp(at, UTC).isoformat(timespec="microseconds").replace("+00:00", "Z")


def page_of(name: str, rows: list[dict[str, object]], when: str, r: Request) -> dict[str, object]:
    """A page of today's `rows`, which are oldest first. The days before had one row: the first one, a day earlier."""
    if "start" in r.query:
        rows = [row | {when: stamp(time.time() - 86400), "id": "old", "order_id": "old"} for row in rows[:1]]
    end = int(r.query.get("cursor", len(rows)))
    begin = max(end - int(r.query.get("limit", "100")), 0)
    return {name: rows[begin:end][::-1], "next": str(begin) if begin else None}


class Mock:
    """The routes over one market."""

    def __init__(self, still: bool, public: bool) -> None:
        self.market, self.still, self.public = Market(time.time()), still, public
        self.state: dict[str, object] = {"market": "open", "since": None}
        self.next: object = None
        self.silent = self.down = self.gap = self.revoked = False
        self.busy = ""
        self.streams: set[Socket] = set()
        self.day = datetime.now(UTC).strftime("%Y-%m-%d-A")
        self.deadline = 0.0
        self.used = 0
        self.sees = {"everybody": ["L3", 0], "key": ["L3", 0]}
        self.logins: set[Socket] = set()
        self.morning = False
        self.account = "A001"

    # ---- what is said ----

    def stand(self) -> dict[str, object]:
        """Day and number through which an answer holds."""
        return {"day": self.day, "seq": self.market.seq}

    def status(self) -> dict[str, object]:
        return {
            "exchange": "running", **self.state, **self.stand(), "time": stamp(time.time()), "behind_records": 0,
            "behind_ms": 0, "version": "mock", "trading": not self.public, "venue": "MOCKEX",
        }  # fmt: skip

    def statistics(self, symbol: str) -> dict[str, object]:
        book = self.market.books[symbol]
        change = book.last - book.previous
        bid, ask = book.best(True), book.best(False)
        candles = book.candles
        return {
            "symbol": symbol, "last": None if self.morning else text(book.last), "change": text(change),
            "state": book.state, "halt": book.halt, "held": book.held, "short_test": book.short_test,
            **({"call": CALL} if book.state == "call" else {}),
            "change_percent": f"{change * 100 / book.previous:.2f}", "previous_close": text(book.previous),
            "open": text(candles[0][1]), "high": text(max(c[2] for c in candles)),
            "low": text(min(c[3] for c in candles)), "volume": sum(c[5] for c in candles), "turnover": None,
            "trades": sum(c[6] for c in candles), "bid": bid and text(bid), "ask": ask and text(ask),
            "bid_shares": book.total(True)[bid][0] if bid else None,
            "ask_shares": book.total(False)[ask][0] if ask else None,
        }  # fmt: skip

    def symbols(self) -> list[dict[str, object]]:
        return [
            {"symbol": name, "lot": 1, "price_min": text(round(b.previous * 0.95 / 100) * 100), "state": b.state,
             "price_max": text(round(b.previous * 1.05 / 100) * 100), "protection": "1.00",
             "ticks": [{"from": "0.00", "tick": "0.01"}], "company": b.company, "next_day": b.next_day}
            for name, b in self.market.books.items()
        ]  # fmt: skip

    def levels(self, symbol: str, buy: bool, depth: int | None) -> dict[str, tuple[int, int]]:
        """Shares and orders by price, best first."""
        total = self.market.books[symbol].total(buy)
        return {text(price): total[price] for price in sorted(total, reverse=buy)[:depth]}

    def trades(self, symbol: str) -> list[dict[str, object]]:
        """Newest first."""
        return [
            {"match": t["match"], "seq": t["seq"], "time": stamp(t["at"]), "price": text(t["price"]),
             "shares": t["shares"], "aggressor": "buy" if t["buy"] else "sell"}
            for t in reversed(self.market.books[symbol].trades)
        ]  # fmt: skip

    def candles(self, symbol: str, resolution: str, days: int = 0) -> list[dict[str, object]]:
        """Oldest first. Each of so many past `days` was as today."""
        size, merged = SECONDS[resolution], {}
        today = self.market.books[symbol].candles
        for back, (start, opened, high, low, close, volume, trades) in product(range(days, -1, -1), today):
            key = (start - back * 86400) // size * size
            old = merged.get(key, (opened, high, low, close, 0, 0))
            merged[key] = (old[0], max(old[1], high), min(old[2], low), close, old[4] + volume, old[5] + trades)
        return [
            {"start": stamp(start), "open": text(c[0]), "high": text(c[1]), "low": text(c[2]), "close": text(c[3]),
             "volume": c[4], "trades": c[5]}
            for start, c in merged.items()
        ]  # fmt: skip

    def order(self, o: Order) -> dict[str, object]:
        average = f"{o.paid / o.executed / UNIT:.4f}" if o.executed else None
        return {
            "id": str(o.number), "client_order_id": o.client, "symbol": o.symbol, "side": "buy" if o.buy else "sell",
            "type": "limit", "price": text(o.price), "shares": o.shares, "executed": o.executed, "open": o.open,
            "average_price": average, "time_in_force": o.force, "status": o.status, "reason": o.reason,
            "created": stamp(o.created), "changed": stamp(o.changed or o.created),
            "replaces": o.replaces and str(o.replaces), "replaced_by": o.replaced_by and str(o.replaced_by),
        }  # fmt: skip

    def execution(self, e: dict[str, object]) -> dict[str, object]:
        o: Order = e["order"]
        return {
            "match": e["match"], "order_id": str(o.number), "client_order_id": o.client, "time": stamp(e["at"]),
            "symbol": o.symbol, "side": "buy" if o.buy else "sell", "price": text(e["price"]), "shares": e["shares"],
            "liquidity": "removed" if e["taker"] else "added",
        }  # fmt: skip

    def used_of(self, symbol: str) -> int:
        """As the exchange counts: executed today and open."""
        return self.used + sum(o.executed + o.open for o in self.market.orders.values() if o.symbol == symbol)

    def held(self) -> int:
        return sum(o.open * o.price for o in self.market.orders.values() if o.buy)

    # ---- routes ----

    async def answer(self, request: Request) -> Answer:
        try:
            if not request.path.startswith(PREFIX + "/"):
                raise KeyError(request.path)
            request.path, request.target = request.path.removeprefix(PREFIX), request.target.removeprefix(PREFIX)
            status, body = await self.route(request)
        except KeyError as missing:
            status, body = 404, {"code": "not_found", "detail": f"there is no {missing}"}
        if isinstance(body, Answer):
            return body
        return Answer(status, json.dumps(body).encode())

    async def route(self, r: Request) -> tuple[int, object]:
        if not r.path.startswith("/v1/"):
            if r.path == "/mock":
                return 200, self.control(json.loads(r.body))
            file = PAGE / (r.path.lstrip("/") or "index.html")
            if not file.is_file():
                raise KeyError(r.path)
            return 200, Answer(200, file.read_bytes(), TYPES.get(file.suffix, "text/plain; charset=utf-8"))
        part = r.path.split("/")[2:]
        stand = self.stand()
        if part[0] == "status":
            level, delay = self.sees["key" if "x-rialto-key" in r.headers else "everybody"]
            return 200, {**self.status(), "level": level, "delay_seconds": delay}
        if part[0] == "hours":
            now = datetime.now(UTC)
            closes = (now + timedelta(hours=2)).replace(minute=0, second=0, microsecond=0)
            return 200, {
                "zone": "America/New_York", "now": stamp(now.timestamp()), "state": "open", "opens": None,
                "closes": stamp(closes.timestamp()), "ends": None, "next": None, "desk": "555 0100",
            }  # fmt: skip
        if part == ["symbols"]:
            return 200, {**stand, "symbols": self.symbols()}
        if part == ["statistics"]:
            return 200, {**stand, "statistics": [self.statistics(name) for name in self.market.books]}
        if part[0] == "symbols" and part[2] == "candles":
            resolution = r.query.get("resolution", "1m")
            found = self.candles(part[1], resolution, PAST_DAYS if "start" in r.query else 0)
            found = [c for c in found if c["start"][:19] < r.query.get("end", "9")[:19]]
            candles = found[-int(r.query.get("limit", "100")) :]
            older = candles[0]["start"] if len(found) > len(candles) else None
            return 200, {**stand, "symbol": part[1], "resolution": resolution, "candles": candles, "next": older}
        if part[0] == "symbols" and part[2] == "trades":
            return 200, {**stand, "symbol": part[1], "trades": self.trades(part[1])[:100], "next": None}
        if self.public:
            raise KeyError(r.path)
        given = [r.headers.get(f"x-rialto-{name}", "") for name in ("key", "timestamp", "signature")]
        if not self.signed(*given, r.method, r.target, r.body):
            return 401, {"code": "bad_signature", "detail": "the key is unknown or the signature is wrong"}
        return await self.private(r, part)

    def signed(self, key: str, timestamp: str, signature: str, method: str, target: str, body: bytes = b"") -> bool:
        signed = f"{timestamp}{method}{target}".encode() + body
        right = base64.b64encode(hmac.digest(base64.b64decode(SECRET), signed, hashlib.sha256)).decode()
        fresh = timestamp.isdigit() and abs(int(timestamp) - time.time()) < 30
        return key == "alfa-1" and not self.revoked and fresh and hmac.compare_digest(right, signature)

    async def private(self, r: Request, part: list[str]) -> tuple[int, object]:
        market, now = self.market, time.time()
        open_orders = [o for o in market.orders.values() if o.status == "open"]
        if part[0] == "account":
            return 200, {"account": self.account, "firm": "ALFA", "role": "trade", "key": "alfa-1"}
        if part[0] == "balances":
            held = self.held()
            return 200, {"cash": text(market.cash), "available": text(market.cash - held), "held": text(held)}
        if part[0] == "positions":
            held_shares = {s: sum(o.open for o in open_orders if o.symbol == s and not o.buy) for s in market.shares}
            return 200, {"positions": [
                {"symbol": s, "shares": n, "available": n - held_shares[s], "bought": 0, "sold": 0,
                 "bought_busted": 0, "sold_busted": 0,
                 "average_price": text(market.books[s].previous), "cost": text(n * market.books[s].previous)}
                for s, n in market.shares.items()
            ]}  # fmt: skip
        if part[0] == "limits":
            used = [{"symbol": symbol, "used": self.used_of(symbol)} for symbol in market.books]
            return 200, {"order_shares": 50000, "order_value": None, "day_shares": DAY_SHARES, "symbols": used}
        if part[0] == "order-entry":
            return 200, {"enabled": True, "verified": True, "firm_blocked": False}
        if part[0] == "fees":
            return 200, {"schedule": None}
        if part[0] == "executions":
            return 200, page_of("executions", [self.execution(e) for e in market.executions], "time", r)
        if part[0] == "cancel-after":
            seconds = json.loads(r.body)["seconds"]
            self.deadline = now + seconds if seconds else 0
            return 200, {"at": stamp(self.deadline) if seconds else None}
        if r.method == "POST":
            return await self.place(json.loads(r.body), now)
        if r.method == "DELETE" and len(part) == 1:
            gone = [o for o in open_orders if o.symbol == r.query.get("symbol", o.symbol) and market.cancel(o, now)]
            return 200, {"canceled": [str(o.number) for o in gone]}
        if len(part) == 1:
            done = r.query.get("status") == "done"
            orders = [self.order(o) for o in market.orders.values() if done == (o.status != "open")]
            return 200, page_of("orders", orders, "created", r)
        if part[1].startswith("client:"):
            order = next((o for o in market.orders.values() if o.client == part[1][7:]), None)
            if order is None:
                raise KeyError(part[1])
        else:
            order = market.orders[int(part[1])]
        if r.method == "DELETE":
            market.cancel(order, now)
        if r.method == "PATCH":
            return self.change(order, json.loads(r.body), now)
        return 200, self.order(order)

    async def place(self, body: dict[str, object], now: float) -> tuple[int, object]:
        special, self.next = self.next, None
        if isinstance(special, dict):
            return 422, {"title": "Rejected", "status": 422, "message": special["detail"], **special}
        buy, symbol = body["side"] == "buy", body["symbol"]
        if self.used_of(symbol) + body["shares"] > DAY_SHARES:
            return 422, {"code": "volume_limit", "detail": "the account's limit of the day is used up"}
        best = self.market.books[symbol].best(not buy) or 0
        price = units(body["price"]) if body["type"] == "limit" else best + (UNIT if buy else -UNIT)
        self.market.number += 1
        order = Order(
            self.market.number, "A001", body["client_order_id"], symbol, buy, price, body["shares"], now,
            force=body["time_in_force"] if body["type"] == "limit" else "ioc",
        )  # fmt: skip
        if special != "lost":
            self.market.orders[order.number] = order
            self.market.place(order, now)
        if special in ("late", "lost"):
            return 503, {"code": "outcome_unknown", "detail": "the exchange has not answered yet"}
        return 201, self.order(order)

    def change(self, old: Order, body: dict[str, object], now: float) -> tuple[int, object]:
        price, shares = units(body["price"]), body["shares"]
        if price == old.price and shares - old.executed < old.open:
            old.open, old.shares, old.changed = shares - old.executed, shares, now
            self.market.seq += 1
            return 200, self.order(old)
        if not self.market.cancel(old, now, "replaced"):
            return 409, {"code": "not_open", "detail": "the order is not open any more"}
        self.market.number += 1
        new = Order(self.market.number, "A001", old.client + "+", old.symbol, old.buy, price, shares, now,
                    executed=old.executed, paid=old.paid, replaces=old.number)  # fmt: skip
        old.replaced_by = new.number
        self.market.orders[new.number] = new
        self.market.place(new, now)
        return 200, self.order(new)

    def control(self, wish: dict[str, object]) -> dict[str, object]:
        if "market" in wish:
            self.state = {"market": wish["market"], "since": stamp(time.time())}
            if "halt" in wish:
                self.state.update(halt=wish["halt"], cancels=True)
        if "add" in wish:
            self.market.books[wish["add"]] = dataclasses.replace(self.market.books["NOVA"], symbol=wish["add"])
            self.market.seq += 1
            self.state["symbols_seq"] = self.market.seq
        if "long" in wish:
            self.market.enlarge(time.time())
            self.account = "DE893704004405320130"
        if "cluster" in wish:
            self.state["cluster"] = wish["cluster"]
        if "symbol" in wish:
            book = self.market.books[wish["symbol"]]
            book.halt, book.company = wish.get("halt"), wish.get("company", book.company)
            if "next_day" in wish:
                book.next_day = wish["next_day"]
                self.market.seq += 1
                self.state["next_day_seq"] = self.market.seq
            book.held, book.short_test = wish.get("held", book.held), wish.get("short_test", book.short_test)
            book.state, book.last = wish.get("state", book.state), units(wish.get("last", text(book.last)))
        if "day" in wish:
            self.day, self.market.match, self.market.executions = wish["day"], 0, []
            for book in self.market.books.values():
                book.trades.clear()
        if "trade" in wish:  # the crowd takes or gives: {"trade": "ALPH", "buy": true, "price": "48.08", "shares": 100}
            self.market.number += 1
            crowd = Order(self.market.number, "", "", wish["trade"], wish["buy"], units(wish["price"]), wish["shares"],
                          time.time(), force="ioc")  # fmt: skip
            self.market.place(crowd, time.time())
        for _ in range(wish.get("fills", 0)):
            self.market.match += 1
            order = Order(0, "A001", "", "ALPH", True, units("48.00"), 1, time.time())
            fill = {"match": self.market.match, "at": time.time(), "price": order.price, "shares": 1, "taker": False}
            self.market.executions.append(fill | {"order": order})
        self.sees = wish.get("sees", self.sees)
        self.morning = wish.get("morning", self.morning)
        self.still = wish.get("still", self.still)
        self.next = wish.get("next", self.next)
        self.used = wish.get("used", self.used)
        self.silent = wish.get("silent", self.silent)
        self.down = wish.get("down", self.down)
        self.gap = wish.get("gap", self.gap)
        self.revoked = wish.get("revoked", self.revoked)
        self.busy = wish.get("busy", self.busy)
        if wish.get("drop"):
            for socket in list(self.streams):
                socket.close()
        return {"seq": self.market.seq}

    # ---- streams ----

    async def stream(self, socket: Socket) -> None:
        if self.down or socket.path != f"{PREFIX}/v1/stream":
            return socket.close()
        self.streams.add(socket)
        channels: dict[tuple[str, str, str], object] = {}
        task = asyncio.create_task(self.pump(socket, channels))
        logged_in = False
        try:
            while (message := await socket.receive()) is not None:
                name = tuple(message.get(k, "") for k in ("channel", "symbol", "resolution"))
                if message["op"] == "login":
                    given = [message[name] for name in ("key", "timestamp", "signature")]
                    logged_in = self.signed(*given, "GET", "/v1/stream")
                    if logged_in:
                        self.logins.add(socket)
                        socket.send({"type": "login", "account": "A001", "role": "trade"})
                    else:
                        socket.send({"type": "error", "code": "bad_signature", "message": "the signature is wrong"})
                elif message["op"] == "subscribe" and name[0] in ("orders", "executions") and not logged_in:
                    socket.send({"type": "error", "code": "not_logged_in", "message": "log in first"})
                elif message["op"] == "subscribe" and name[0] == self.busy:
                    self.busy = ""
                    socket.send({"type": "error", "code": "too_many_requests", "message": "wait 1 s"})
                elif message["op"] == "subscribe":
                    channels[name] = None
                else:
                    channels.pop(name, None)
        finally:
            self.streams.discard(socket)
            self.logins.discard(socket)
            task.cancel()

    async def pump(self, socket: Socket, channels: dict[tuple[str, str, str], object]) -> None:
        tick = 0
        while True:
            if not self.silent:
                for name, held in list(channels.items()):
                    channels[name] = self.news(socket, name, held, tick)
                    await asyncio.sleep(0)
            tick += 1
            await asyncio.sleep(0.1)

    def news(self, socket: Socket, name: tuple[str, str, str], held: object, tick: int) -> object:
        """Sends what is new on a channel; `held` is what the client knows, the return value what it knows now."""
        channel, symbol, resolution = name
        head = {"channel": channel, **({"symbol": symbol} if symbol else {}), **self.stand()}
        if channel == "status" and (held is None or tick % 10 == 0):
            socket.send({"type": "status", **head, **self.status()})
            return True
        if channel == "statistics" and (held is None or tick % 5 == 0):
            known = held or {}
            now = {name: self.statistics(name) for name in self.market.books}
            changed = [row for name, row in now.items() if known.get(name) != row]
            if changed:
                socket.send({"type": "statistics", **head, "statistics": changed})
            return now
        if channel == "book":
            depth = DEPTHS.get(self.sees["key" if socket in self.logins else "everybody"][0])
            sides = {"bids": self.levels(symbol, True, depth), "asks": self.levels(symbol, False, depth)}
            if held is None:
                full = {side: [[p, *v] for p, v in levels.items()] for side, levels in sides.items()}
                socket.send({"type": "snapshot", **head, **full})
                return self.market.seq, sides
            seq, old = held
            changes = {
                side: [[p, *v] for p, v in levels.items() if old[side].get(p) != v]
                + [[p, 0, 0] for p in old[side] if p not in levels]
                for side, levels in sides.items()
            }
            if not any(changes.values()):
                return held
            if self.gap:
                self.gap = False
            else:
                socket.send({"type": "changes", "prev": seq, **head, **changes})
            return self.market.seq, sides
        if channel == "trades":
            trades = [t for t in reversed(self.trades(symbol)[:50]) if t["match"] > (held or 0)]
            if trades or held is None:
                socket.send({"type": "trades", "prev": held or 0, **head, "trades": trades})
            return trades[-1]["match"] if trades else held or 0
        if channel == "candles":
            newest = self.candles(symbol, resolution)[-1]
            if newest != held:
                socket.send({"type": "candle", "resolution": resolution, **head, "candle": newest})
            return newest
        if channel == "orders":
            now = {n: self.order(o) for n, o in self.market.orders.items()}
            if held is None:
                socket.send({"type": "snapshot", **head, "orders": [o for o in now.values() if o["status"] == "open"]})
            elif changed := [o for n, o in now.items() if held.get(n) != o]:
                socket.send({"type": "orders", **head, "orders": changed})
            return now
        if channel == "executions":
            new = [self.execution(e) for e in self.market.executions[held or 0 :]]
            if held is None or new:
                kind = "snapshot" if held is None else "executions"
                socket.send({"type": kind, **head, "executions": new[-50:] if held is None else new})
            return len(self.market.executions)
        return held

    async def run(self, port: int) -> None:
        headers = {"Content-Security-Policy": POLICY, "Cache-Control": "no-store"}
        server = await serve(port, self.answer, self.stream, headers)
        print(f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}{PREFIX}/", flush=True)
        while True:
            await asyncio.sleep(0.1)
            if not self.still and self.state["market"] == "open":
                self.market.move(time.time())


if __name__ == "__main__":
    asyncio.run(Mock("--still" in sys.argv, "--public" in sys.argv).run(int(sys.argv[1])))
