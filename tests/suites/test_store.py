"""The services are killed while they store trades, and the day ends. Then the stock tools of analysts read the day's
files, and each sum equals that of the event log.

KILLS and SEED in the environment replace the values here. All kills must fit into the day, which lasts SECONDS_OPEN.
"""

import csv
import json
import re
import sqlite3
import urllib.request
from collections import Counter
from contextlib import closing
from decimal import Decimal

import databento
import pyarrow.parquet as parquet
import pytest
from chdb import session
from harness import Api, Venue, Witnesses, config, rialto, setting, until

KILLS = setting("KILLS", 10)
SEED = setting("SEED", 1)
SECONDS_OPEN = setting("SECONDS_OPEN", 25)


def query(node, statement, *values):
    """Rows of market.db, which anybody may read while the market is open."""
    with closing(sqlite3.connect(f"file:{node.directory}/serve/public/market.db?mode=ro", uri=True)) as database:
        return database.execute(statement, values).fetchall()


def stored_trades(node):
    try:
        return query(node, "SELECT count(*) FROM trades")[0][0]
    except sqlite3.Error:  # the services are making or recovering the database
        return 0


def stores_more_than(node, trades):
    until(f"more than {trades} trades are stored", lambda: stored_trades(node) > trades, 20)


def files(node, access="public"):
    """The directory with the files of the first day."""
    return node.directory / "serve" / access / "days" / node.days()[0].name


@pytest.fixture(scope="module")
def node():
    """A node whose first day has ended and is stored. Only its services still run."""
    settings = config.for_witnesses(sessions=4, symbols=5)
    settings["venue"] |= {"trial_day_seconds": SECONDS_OPEN, "linger_seconds": 1}
    settings["serve"] = {"public": "127.0.0.1:0"}
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        witnesses = Witnesses(venue)
        witnesses.brokers(1, 2000, SEED)
        stores_more_than(node, 50)
        for _ in range(KILLS):
            before = stored_trades(node)
            assert node.services.process.alive()
            node.services.process.kill()
            node.services.start()
            stores_more_than(node, before)
        witnesses.stop()
        until("the day ends", (node.days()[0] / "ended").exists, SECONDS_OPEN + 60)
        node.stop()  # the database keeps only two days
        until("the day's files", files(node).is_dir, 60)
        yield node


def sums(trades):
    """Trades, shares and cash by symbol."""
    found = {}
    for symbol, shares, price in trades:
        count, volume, cash = found.get(symbol, (0, 0, 0))
        found[symbol] = (count + 1, volume + int(shares), cash + int(shares) * Decimal(str(price)))
    return found


def sums_of_rows(rows):
    return sums((row["symbol"], row["shares"], row["price"]) for row in rows)


class Logged:
    """The sums of a day's trades, from its event log."""

    def __init__(self, day):
        rows = list(csv.DictReader(rialto("log", "--trades", "--csv", day).splitlines()))
        assert len(rows) >= 100
        self.by_symbol = sums_of_rows(rows)
        self.by_buyer = Counter(row["buyer"] for row in rows)
        self.trades, self.shares, self.cash = map(sum, zip(*self.by_symbol.values(), strict=True))


@pytest.fixture(scope="module")
def logged(node):
    return Logged(node.days()[0])


def test_pyarrow_reads_every_trade_with_exact_types(node, logged):
    trades = parquet.read_table(files(node) / "trades.parquet")
    assert str(trades.schema.field("price").type) == "decimal128(18, 4)"
    assert str(trades.schema.field("time").type) == "timestamp[ns, tz=UTC]"
    assert sums_of_rows(trades.select(["symbol", "shares", "price"]).to_pylist()) == logged.by_symbol


def test_clickhouse_finds_every_trade_in_trades_and_candles(node, logged):
    def select(columns, file, where="true"):
        exact = ", ".join(f"toString({column})" for column in columns)
        statement = f"SELECT {exact} FROM file('{files(node) / file}', Parquet) WHERE {where}"
        (row,) = json.loads(session.Session().query(statement, "JSONCompact").bytes())["data"]
        return tuple(map(Decimal, row))

    totals = select(["count()", "sum(shares)", "sum(price * shares)"], "trades.parquet")
    assert totals == (logged.trades, logged.shares, logged.cash)
    for seconds in (1, 60, 86_400):
        totals = select(["sum(trades)", "sum(shares)"], "candles.parquet", f"seconds = {seconds}")
        assert totals == (logged.trades, logged.shares), seconds


def test_sqlite_finds_every_trade_in_trades_and_candles(node, logged):
    day = node.days()[0].name
    assert sums(query(node, "SELECT symbol, shares, price FROM trades_text WHERE day = ?", day)) == logged.by_symbol
    candles = query(node, "SELECT sum(trades), sum(shares) FROM candles WHERE day = ? GROUP BY seconds", day)
    assert set(candles) == {(logged.trades, logged.shares)}


def test_orders_name_every_buyer_and_are_private(node, logged):
    orders = parquet.read_table(files(node, "private") / "orders.parquet").to_pylist()
    bought = [row for row in orders if (row["event"], row["side"]) == ("executed", "buy")]
    assert sums_of_rows(bought) == logged.by_symbol
    assert Counter(row["account"] for row in bought) == logged.by_buyer
    assert (node.directory / "serve/private").stat().st_mode & 0o7777 == 0o700


def end_of_day(day):
    """The first event and the command with which the exchange cancels what is left."""
    for line in rialto("log", "--log", "event", day).splitlines():
        if " Canceled " in line and " by 5 " in line:
            return tuple(int(n) for n in re.search(r"event (\d+) of command (\d+)", line).groups())
    pytest.fail("no order was left at the end of the day")


def levels_of_replay(day, command, symbols):
    """Shares by symbol, side and price, as `rialto replay` shows them."""
    levels, side = {}, None
    for symbol in symbols:
        for line in rialto("replay", day, "--at", command, "--book", symbol).splitlines():
            if re.search(r" (offers|bids), best first", line):
                side = "A" if " offers" in line else "B"
            elif found := re.match(r"\s+([\d.]+)\s+([\d,]+) shares? in", line):
                levels[symbol, side, Decimal(found[1])] = int(found[2].replace(",", ""))
    return levels


def levels_of_records(mbo):
    """The same from the records A and C alone."""
    places, left = {}, {}
    for record in mbo.itertuples():
        if record.action == "A":
            places[record.order_id] = record.symbol, record.side, record.price
            left[record.order_id] = record.size
        elif record.action == "C":
            left[record.order_id] -= record.size
            if left[record.order_id] == 0:
                del left[record.order_id]
    levels = Counter()
    for order, shares in left.items():
        levels[places[order]] += shares
    return dict(levels)


@pytest.mark.filterwarnings("ignore")
def test_databento_reads_every_trade_and_the_closing_books(node, logged):
    mbo = databento.DBNStore.from_file(files(node) / "mbo.dbn.zst").to_df(price_type="decimal")
    traded = mbo[mbo.action == "T"]
    assert sums(zip(traded.symbol, traded["size"], traded.price, strict=True)) == logged.by_symbol
    day = node.days()[0]
    event, command = end_of_day(day)
    assert levels_of_records(mbo[mbo.sequence < event]) == levels_of_replay(day, command - 1, set(mbo.symbol.dropna()))


def test_a_file_is_listed_and_downloaded_as_it_is(node):
    url = node.services.url()
    status, listing = Api(url).ask("GET", "/v1/days")
    assert status == 200 and "trades.parquet" in json.dumps(listing)
    with urllib.request.urlopen(f"{url}/v1/days/{node.days()[0].name}/trades.parquet", timeout=30) as answer:
        assert answer.read() == (files(node) / "trades.parquet").read_bytes()


def test_no_process_of_the_services_has_logged_an_error(node):
    assert not re.findall(r"(?im)^.*(?:error|panic).*", node.services.process.log.read_text())
