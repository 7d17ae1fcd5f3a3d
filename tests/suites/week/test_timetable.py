"""Three voters from `rialto init`, with a share that trades all day and one that trades only in three auctions."""

import json
import sqlite3
from contextlib import ExitStack, closing
from datetime import UTC, datetime
from decimal import Decimal
from signal import SIGKILL, SIGTERM

import pyarrow.parquet as pq
from harness import Api, Venue, until
from harness.network import bridged
from machines import Machine, Site
from members import Members

MONDAY = datetime(2027, 3, 1, tzinfo=UTC).timestamp()
HOUR, DAY = 3_600, 86_400
HOURS = [10, 12, 16]
LEAD = 12
"""Seconds before an auction at which the machines are booted."""
LATE = 15
"""Seconds that an auction may come after its time: a start or a failover can fall on it."""


class Market:
    def __init__(self, site: Site) -> None:
        self.site, self.members = site, Members(site)

    def public(self, path: str, machine: Machine | None = None) -> dict:
        """Empty while the host says that it is not ready."""
        machine = machine or self.site.leader()
        status, answer = machine.host.call(lambda: Api(f"http://{machine.host.address}:8080").ask("GET", path))
        return answer if status == 200 else {}

    def figures(self, symbol: str) -> dict:
        return self.public(f"/v1/symbols/{symbol}/statistics").get("statistics", {})

    def wait(self, what: str, symbol: str, holds) -> dict:
        return until(what, lambda: (found := self.figures(symbol)) and holds(found) and found, 60)

    def cross(self, symbol: str, price: str) -> None:
        self.members.over_udp("BRVO", "sell", symbol, 10, price)
        self.members.over_udp("ALFA", "buy", symbol, 10, price)

    def auction(self, day: int, hour: int, price: str, fails_over: bool = False) -> None:
        """Orders wait for the auction at this hour, and trade in it."""
        site, due = self.site, MONDAY + day * DAY + hour * HOUR
        site.skip_to(due - 30 * 60)
        if not site.running():
            for machine in site.machines:
                machine.boot()
        until("the day", lambda: site.settle()["day"] == date_of(day), 90)
        until("the market is open", lambda: self.public("/v1/status").get("market") == "open", 60)
        next_time = f"{date_of(day)}T{hour}:00:00"
        before = self.wait("the next auction", "BETA", lambda it: it.get("next_auction", "").startswith(next_time))
        trades = self.figures("ALPH")["trades"]
        for symbol in ("BETA", "ALPH"):
            self.cross(symbol, price)
        self.wait("ALPH trades at once", "ALPH", lambda it: it["trades"] == trades + 1)
        waiting = self.wait("the indicative price", "BETA", lambda it: it["call"]["price"] == price)
        assert (waiting["trades"], waiting["call"]["volume"], waiting["auctions_only"]) == (before["trades"], 10, True)

        site.skip_to(due - LEAD)
        if fails_over:
            leader = site.leader()
            until("the last moment", lambda: site.now() > due - 0.3, LEAD)
            site.end([leader], SIGKILL)
            until("another leader", lambda: site.status()["leader"] not in (None, leader.id), 60)
            leader.boot()
        after = self.wait("the auction", "BETA", lambda it: it["trades"] == before["trades"] + 1)
        assert after["last"] == price

    def end_day(self, day: int, close: str) -> None:
        last = self.wait("the official close", "BETA", lambda it: it.get("closing_price") == close)
        assert "next_auction" not in last and "call" not in last
        self.site.skip_to(MONDAY + day * DAY + 17 * HOUR - 2)
        for machine in self.site.machines:
            machine.node.expect("^ended")
        for machine in self.site.machines:
            self.check_files(machine, day, close)

    def check_files(self, machine: Machine, day: int, close: str) -> None:
        date, units = date_of(day), int(Decimal(close) * 10_000)
        public, private = (machine.home / "serve" / part / "days" / date for part in ("public", "private"))
        until("the day's files", public.exists, 60)
        trades = pq.read_table(public / "trades.parquet", filters=[("symbol", "=", "BETA")])
        assert trades["auction"].to_pylist() == ["reopening", "reopening", "closing"]
        for ns, hour in zip(trades["time"].cast("int64").to_pylist(), HOURS, strict=True):
            assert 0 <= ns / 1e9 - (MONDAY + day * DAY + hour * HOUR) < LATE, (ns, hour)

        daily = [("symbol", "=", "BETA"), ("seconds", "=", DAY)]
        (candle,) = pq.read_table(public / "candles.parquet", filters=daily).to_pylist()
        (figures,) = (row for row in json.loads((public / "statistics.json").read_text()) if row["symbol"] == "BETA")
        assert candle["close"] == Decimal(figures["close"]) == Decimal(close)
        assert json.loads((private / "closes.json").read_text())["BETA"] == units
        assert f"symbol\tBETA\t{Decimal(close):.4f}" in (machine.data / date / "closing").read_text()
        with closing(sqlite3.connect(f"file:{machine.home}/serve/public/market.db?mode=ro", uri=True)) as db:
            query = "SELECT close FROM candles WHERE day = ? AND symbol = 'BETA' AND seconds = ?"
            assert db.execute(query, (date, DAY)).fetchall() == [(units,)]


def date_of(day: int) -> str:
    return datetime.fromtimestamp(MONDAY + day * DAY, UTC).date().isoformat()


def test_a_share_trades_only_at_its_times_and_then_all_day():
    with bridged(4) as hosts, ExitStack() as disks, Venue() as venue, disks:
        site = Site(venue, hosts, disks, " ".join(f"{hour}:00" for hour in HOURS))
        site.edit_all("rialto.toml", r"\[auctions\]\n", "[auctions]\nreopening_seconds = 1\nrandom_ms = 500\n")
        market = Market(site)
        for day, prices in enumerate([["10.10", "10.20", "10.15"], ["10.30", "10.25", "10.40"]]):
            for hour, price in zip(HOURS, prices, strict=True):
                market.auction(day, hour, price, fails_over=(day, hour) in ((0, 12), (1, 16)))
                assert market.figures("BETA")["previous_close"] == ["10.00", "10.15"][day]
                if (day, hour) == (1, 12):
                    site.edit_all("symbols.csv", "10:00 12:00 16:00", "")
            market.end_day(day, prices[-1])

        site.skip_to(MONDAY + 2 * DAY + 11 * HOUR)
        until("the third day", lambda: site.settle()["day"] == date_of(2), 90)
        market.wait("BETA is open", "BETA", lambda it: it["state"] == "open" and it["previous_close"] == "10.40")
        market.cross("BETA", "10.50")
        assert "auctions_only" not in market.wait("BETA trades at once", "BETA", lambda it: it["last"] == "10.50")
        site.end(site.running(), SIGTERM)
