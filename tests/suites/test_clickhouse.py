"""A day is loaded into ClickHouse's engine over HTTPS. Whatever goes wrong, the tables have each row of the log once."""

import csv
import re
import shutil
import threading
import urllib.request
from collections import defaultdict
from decimal import Decimal

import pytest
from chdb_server import Server
from harness import LONG, REPOSITORY, Venue, config, program, rialto, run, until
from test_postgres import filled

DAY = "2026-03-06"
ORDERS = 1_000_000 if LONG else 300_000
"""Their events need more than one request."""
PASSWORD = "pass: wörd&"
LOADED = f"day {DAY} is loaded"
REPLACE_ORDERS = "ALTER TABLE orders REPLACE"


class Host:
    """The services of one host, with files of their own."""

    def __init__(self, venue, name, server):
        self.venue, self.name = venue, name
        self.settings = config.read(venue.directory / "day/rialto.toml")
        clickhouse = {"url": server.url, "user": "rialto", "password_file": "../password", "ca_file": "../server.crt"}
        self.settings["serve"] |= {"data": name, "metrics": "127.0.0.1:0", "clickhouse": clickhouse}

    def start(self, **clickhouse):
        serve = self.settings["serve"] | {"clickhouse": self.settings["serve"]["clickhouse"] | clickhouse}
        file = config.write(self.venue.directory / f"day/{self.name}.toml", self.settings | {"serve": serve})
        self.process = self.venue.spawn(
            self.name, [program("rialto-serve"), "--config", file, "--only", "store,metrics"]
        )
        return self.process

    def has_failed(self):
        with urllib.request.urlopen(self.process.expect("^metrics: (.*)\n")[1], timeout=30) as answer:
            return re.search(r'rialto_service_failed\{service="clickhouse"\} (\d)', answer.read().decode())[1] == "1"


def certificate(directory, name):
    files = directory / f"{name}.crt", directory / f"{name}.key"
    subject = "-subj", "/CN=clickhouse", "-addext", "subjectAltName=IP:127.0.0.1"
    run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", *subject, "-out", files[0], "-keyout", files[1])
    return files


@pytest.fixture(scope="module")
def world():
    """The server, two hosts, and the sums of the log. The first host made the day's files while the server was away."""
    with Venue() as venue:
        home = venue.directory
        orders = int(
            re.search(r"has (\d+) orders", run(program("rialto-bench"), "abuse", home / "day", "--orders", ORDERS))[1]
        )
        sums = defaultdict(lambda: [0, 0, 0])
        for trade in csv.DictReader(rialto("log", home / "day/data" / DAY, "--trades", "--csv").splitlines()):
            shares = int(trade["shares"])
            for at, more in enumerate((1, shares, shares * Decimal(trade["price"]))):
                sums[trade["symbol"]][at] += more
        (home / "password").write_text(PASSWORD + "\r\n")
        server = Server(home / "engine", f"rialto:{PASSWORD}", *certificate(home, "server"))
        one, two = Host(venue, "one", server), Host(venue, "two", server)
        one.start().expect("clickhouse: nothing is written now.*no connection")
        assert one.has_failed()
        server.start()
        until("the day's files", lambda: "files of day" in one.process.output(), 600)
        one.process.expect(LOADED)
        until("the alarm ends", lambda: not one.has_failed())
        one.process.stop()
        shutil.copytree(home / "day/one", home / "day/two")
        yield server, one, two, (dict(sums), orders)
        assert not any(PASSWORD in log.read_text() for log in home.glob("*.log"))
        server.shutdown()
        server.engine.close()


def check(server, log):
    sums, orders = log
    for query in (
        "SELECT symbol, count(), sum(shares), sum(shares * price) FROM rialto.trades",
        "SELECT symbol, sum(trades), sum(shares), sum(turnover) FROM rialto.candles WHERE seconds = 1",
        "SELECT symbol, count(), sum(shares), sum(shares * price) FROM rialto.orders WHERE event = 'executed' AND side = 'buy'",
    ):
        assert {symbol: list(map(Decimal, rest)) for symbol, *rest in server.rows(f"{query} GROUP BY 1")} == sums, query
    counts = "SELECT countIf(event IN ('accepted', 'replaced')), count() FROM rialto.orders"
    ((entered, events),) = server.rows(counts)
    assert int(entered) == orders and server.rows("SELECT day, orders FROM rialto.days") == [[DAY, events]]
    assert server.run("SHOW TABLES FROM rialto").split() == [
        "accounts",
        "candles",
        "companies",
        "days",
        "orders",
        "trades",
    ]
    with_ids = "SELECT count() FROM rialto.orders JOIN rialto.accounts USING (day, account)"
    assert server.rows(with_ids) == [[events]]


def forget(server):
    """What the docs say to load a day again. The other tables keep their rows."""
    server.run(f"ALTER TABLE rialto.days DROP PARTITION '{DAY}'")


def test_it_catches_up_and_the_queries_of_the_docs_run(world):
    server, _, _, log = world
    check(server, log)
    assert sum(bool(re.match("INSERT INTO loading_.*_orders_", sql)) for sql in server.statements) > 1
    print("\nas in the log: trades, shares, amount:", *(sum(column) for column in zip(*log[0].values(), strict=True)))
    queries = re.findall(r"(?s)```sql\n(.*?)```", (REPOSITORY / "docs/history.md").read_text())
    turnover, hours, volatile, firms, resting = map(server.rows, queries)
    assert {row[1]: list(map(Decimal, row[2:5])) for row in turnover} == log[0]
    assert hours[0][0] == "14:30" and sum(float(row[1]) for row in hours) == pytest.approx(100, abs=1)
    # Every fifth symbol has news.
    assert {row[1] for row in volatile[:4]} == {"S04", "S09", "S14", "S19"}
    assert sum(int(row[2]) for row in firms) == 2 * sum(sums[0] for sums in log[0].values())
    assert [row[0] for row in resting] == sorted(log[0])


def test_the_limit_for_dropping_tables_keeps_no_day_back(world):
    server, one, _, log = world
    forget(server)
    server.run("SET max_table_size_to_drop = 9000, max_partition_size_to_drop = 9000")
    one.start().expect(LOADED)
    one.process.stop()
    server.run("SET max_table_size_to_drop = 0, max_partition_size_to_drop = 0")
    assert any("max_table_size_to_drop" in sql for sql in server.statements)
    check(server, log)


@pytest.mark.parametrize(
    ("statement", "fault", "said"),
    [
        ("INSERT.*_orders_", "early error", "500 .*NOT_ENOUGH_SPACE"),
        ("INSERT.*_trades_", "late error", "200 OK: Code: 243"),
        ("INSERT.*_trades_", "lost rows", "rows were sent, the server has 0"),
        ("INSERT.*_trades_", "doubled rows", "rows were sent, the server has"),
        ("ALTER TABLE trades", "no answer", "the connection ended"),
        ("SELECT day", "silence", "no answer within 1s"),
    ],
)
def test_a_fault_of_the_server_is_said_and_changes_no_row(world, statement, fault, said):
    server, one, _, log = world
    forget(server)
    server.fault = lambda sql: fault if re.match(statement, sql) else None
    one.start(timeout_seconds=1 if fault == "silence" else 300).expect(f"clickhouse: nothing is written now.*{said}")
    one.process.stop()
    server.fault = lambda _: None
    assert server.rows("SELECT count() FROM rialto.days") == [["0"]]
    assert server.rows("SELECT count() FROM rialto.trades") == [[str(sum(sums[0] for sums in log[0].values()))]]


def test_killed_at_each_kind_of_step_then_two_hosts_at_once(world):
    server, one, two, log = world
    server.run("DROP DATABASE rialto SYNC")
    for step in ("CREATE TABLE.*candles", "INSERT", "SELECT count", ".*REPLACE", "DROP.*_candles_", REPLACE_ORDERS):
        # The server goes on with the statement of a client that is gone.
        server.fault = lambda sql, step=step: one.process.kill() if re.match(step, sql) else None
        one.start()
        until(f"it is killed at {step}", lambda: not one.process.alive())
        assert LOADED not in one.process.output()
    # Both learn that the day is missing before one of them loads it.
    both = threading.Barrier(2, timeout=120)
    server.fault = lambda sql: re.match("CREATE TABLE loading.*_trades_", sql) and both.wait()
    for process in [one.start(), two.start()]:
        process.expect(LOADED)
    one.process.stop()
    two.process.stop()
    check(server, log)


def test_a_table_of_release_0_3_gets_the_column_short(world):
    server, one, _, log = world
    server.fault = lambda _: None
    server.run("ALTER TABLE rialto.orders DROP COLUMN short")
    forget(server)
    one.start().expect(LOADED)
    one.process.stop()
    assert server.rows("SELECT count(short) FROM rialto.orders WHERE side = 'buy'") == [["0"]]
    check(server, log)


def test_a_loaded_day_is_not_sent_again_and_not_replaced_by_another_one(world):
    server, one, _, log = world
    server.statements.clear()
    server.fault = lambda sql: "early error" if len(server.statements) == 1 else None
    one.start().expect("clickhouse: it writes again")
    one.process.stop()
    server.run("ALTER TABLE rialto.days UPDATE log = 'ab' WHERE true SETTINGS mutations_sync = 1")
    one.start().expect("another day of this name")
    one.process.stop()
    assert not any(sql.startswith("INSERT") for sql in server.statements)
    check(server, log)


def test_the_day_of_the_suite_postgres_is_interrupted_and_repeated(world):
    """With --long it has the same million executions."""
    server, one, _, _ = world
    home, executions = one.venue.directory, 1_000_000 if LONG else 50_000
    with Venue() as venue:
        node = filled(venue, executions)
        (day,) = node.days()
        files = {"password_file": str(home / "password"), "ca_file": str(home / "server.crt")}
        node.config["serve"]["clickhouse"] = {"url": server.url, "user": "rialto", "database": "filled"} | files
        trades = csv.DictReader(rialto("log", day, "--trades", "--csv").splitlines())
        rows = [(1, int(trade["shares"]), int(trade["shares"]) * Decimal(trade["price"])) for trade in trades]
        sums, reached = list(map(sum, zip(*rows, strict=True))), threading.Event()
        assert 2 * sums[0] >= executions

        server.fault = lambda sql: "no answer" if re.match(REPLACE_ORDERS, sql) and not reached.set() else None
        loader = node.spawn("store", "serve", "--only", "store")
        until("the trades are there, and the orders not", reached.is_set, 600)
        loader.kill()
        server.fault = lambda _: None
        for _ in range(2):
            loader = node.spawn("store", "serve", "--only", "store")
            until("the day", lambda loader=loader: f"day {day.name} is loaded" in loader.output(), 600)
            loader.stop()
            for table in ("trades", "orders WHERE event = 'executed' AND side = 'buy'"):
                (row,) = server.rows(f"SELECT count(), sum(shares), sum(shares * price) FROM filled.{table}")
                assert list(map(Decimal, row)) == sums
            server.run(f"ALTER TABLE filled.days DROP PARTITION '{day.name}'")
    print(f"\n{2 * sums[0]:,} executions of both sides, {2 * sums[1]:,} shares, amount {2 * sums[2]:,}: as in the log")


def test_a_wrong_user_and_a_wrong_certificate_are_named(world):
    _, one, _, _ = world
    other, _ = certificate(one.venue.directory, "other")
    for keys, said in (({"user": "nobody"}, "403 .*AUTHENTICATION_FAILED"), ({"ca_file": str(other)}, "TLS: invalid")):
        one.start(**keys).expect(f"clickhouse: nothing is written now.*{said}")
        one.process.stop()


def test_files_of_release_0_2_are_loaded(world):
    server, one, _, _ = world
    home = one.venue.directory / "day"
    run("tar", "-xf", REPOSITORY / "tests/released/93ff9f6/two-days.tar.xz", "-C", home, "serve")
    old = Host(one.venue, "serve", server)
    old.settings["venue"]["data"] = "removed"
    old.start(database="old").expect("day 2026-12-21 is loaded")
    old.process.stop()
    (summary,) = csv.DictReader((home / "serve/private/reports/2026-12-21/summary.csv").read_text().splitlines())
    for table in ("trades WHERE busted IS NULL", "orders WHERE event = 'executed' AND side = 'buy'"):
        assert server.rows(f"SELECT count(), sum(shares) FROM old.{table}") == [[summary["matches"], summary["shares"]]]
