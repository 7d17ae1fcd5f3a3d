"""The recorded hour goes through an exchange. Its report for settlement (docs/reports.md) has the recorded executions,
also after `kill -9`, a full disk and a damaged database. Then `rialto days` copies and removes the day.

The tests share one venue, and the last one removes the day. KILLS and SEED in the environment replace the values here.
"""

import csv
import os
import random
import re
import shutil
import sqlite3
import time
from collections import Counter
from contextlib import ExitStack, closing, contextmanager
from decimal import Decimal
from pathlib import Path

import pytest
from harness import Venue, config, faketime, program, run, setting, until
from harness.disks import tmpfs

KILLS = setting("KILLS", 20)
SEED = setting("SEED", 1)
HOUR = Path(os.environ["RIALTO_SHARED"], "data/aapl_2012-06-21_0930-1030_commands.csv.gz")
MATCHES, SHARES = 4036, 348_310  # of the recording


@contextmanager
def services(node):
    """Starts the services without waiting for them, and ends them with `kill -9`."""
    process = node.spawn("services", "serve")
    try:
        yield process
    except Exception:
        print(process.output()[-3000:])
        raise
    finally:
        process.kill()


@contextmanager
def days_later(node, days):
    """Sets the clock of the programs that the node starts meanwhile."""
    node.env = faketime(time.time() + days * 86_400)
    try:
        yield
    finally:
        node.env = {}


def end_day(node):
    """A day without `end` is over at the first start on a later date, which then begins the next one."""
    days = node.days()
    with days_later(node, len(days)):
        node.start()
    node.process.expect("(?s)ready: .*ready: ")
    assert f"ended: {days[-1].name}" in node.process.output()
    node.stop()


@contextmanager
def finishing(node, day):
    """`services` that then run on until each of them has noted anew that it needs this day no more."""
    notes = [node.directory / "serve/read" / service for service in ("report", "store")]
    for note in notes:
        note.unlink(missing_ok=True)
    with services(node) as process:
        yield process
        until("the notes", lambda: all(note.exists() and note.read_text().strip() == day.name for note in notes))


def finish(node, day):
    """Runs the services until they have finished this day."""
    with finishing(node, day):
        pass


class Report:
    """The report of a node's first day."""

    def __init__(self, node):
        self.day = node.days()[0]
        self.directory = node.directory / "serve/private/reports" / self.day.name
        self.database = self.directory / "report.db"
        self.announcement = f"the report of day {self.day.name} is in"

    def query(self, statement, mode="rw"):
        with closing(sqlite3.connect(f"file:{self.database}?mode={mode}", uri=True)) as database:
            return database.execute(statement).fetchall()

    def is_complete(self):
        """Whether the tables say so: the summary may be older than they are."""
        try:
            return bool(self.query("SELECT 1 FROM progress WHERE result IS NOT NULL", mode="ro"))
        except sqlite3.Error:
            return False

    def wait(self):
        until("the report is complete", self.is_complete, 60)

    def rows(self, name):
        with open(self.directory / name, newline="") as file:
            return list(csv.DictReader(file))

    def content(self):
        """The files and tables that follow from the logs, by name."""
        files = {file.name: file.read_bytes() for file in self.directory.glob("*.csv")}
        # The logs do not have the clock. The day ends at a faked time, so its minutes are still being recorded.
        assert files.pop("clock.csv")
        return files | {table: self.query(f"SELECT * FROM {table}") for table in ("orders", "executions", "progress")}

    def differences(self, expected):
        """The names of what differs from an earlier `content`."""
        content = self.content()
        return [name for name in content | expected if content.get(name) != expected.get(name)]


@pytest.fixture(scope="module")
def node():
    """The demo's venue after the hour. Its day has ended beside the services, and is reported. Nothing runs."""
    with ExitStack() as undo, Venue() as venue:
        demo = program("rialto"), "demo", "--data", HOUR, "--path", "udp", "--keep"
        output = run(*demo, env={"TMPDIR": str(venue.directory)})
        directory, memory = re.search(r"kept: (\S+) and (\S+)", output).groups()
        undo.callback(shutil.rmtree, memory, ignore_errors=True)
        settings = config.read(Path(directory, "rialto.toml"))
        settings["serve"] = {"public": "127.0.0.1:0", "trade": "127.0.0.1:0"}
        settings["storage"] = {"pack": False}  # a copy of a day has plain segments, and tests compare the two
        hot = settings["venue"]["hot"]
        node = venue.add(settings)
        settings["venue"]["hot"] = hot  # the open day continues in the demo's memory
        Path(directory, "data").rename(node.data_directory())
        report = Report(node)
        with services(node) as process:
            process.expect("^ready")
            assert "the report of day" not in process.output(), "the day is still open"
            end_day(node)
            process.expect(report.announcement)
            report.wait()
        yield node


@pytest.fixture
def report(node):
    """It is complete when a test begins."""
    report = Report(node)
    if not report.is_complete():
        with services(node):
            report.wait()
    return report


@pytest.fixture(scope="module")
def expected(node):
    """The content of the report that was made without a fault."""
    return Report(node).content()


def test_executions_are_those_of_the_recording_and_of_the_event_log(node, report):
    executions = report.rows("executions.csv")
    assert len(executions) == 2 * MATCHES
    assert sum(int(row["quantity"]) for row in executions) == 2 * SHARES
    logged = [
        (row["match"], row["symbol"], Decimal(row["price"]), row["shares"], row["buyer"], row["seller"])
        for row in csv.DictReader(node.rialto("log", report.day, "--trades", "--csv").splitlines())
    ]
    sellers = {row["match"]: row["account"] for row in executions if row["side"] == "sell"}
    reported = [
        (row["match"], row["symbol"], Decimal(row["price"]), row["quantity"], row["account"], sellers[row["match"]])
        for row in executions
        if row["side"] == "buy"
    ]
    assert sorted(reported) == sorted(logged)


def test_opening_balances_and_executions_add_up_to_the_closing_balances(report):
    cash, shares = Counter(), Counter()
    for row in report.rows("cash.csv"):
        cash[row["account"]] += Decimal(row["opening"])
    for row in report.rows("positions.csv"):
        shares[row["account"], row["symbol"]] += int(row["opening"])
    for row in report.rows("executions.csv"):
        sign = 1 if row["side"] == "buy" else -1
        cash[row["account"]] -= sign * Decimal(row["price"]) * int(row["quantity"])
        shares[row["account"], row["symbol"]] += sign * int(row["quantity"])
    for line in (report.day / "closing").read_text().splitlines():
        kind, *fields = line.split("\t")
        if kind == "account":
            account, left, *held = fields
            assert cash.pop(account) == Decimal(left), line
            for symbol, count in zip(held[::2], held[1::2], strict=True):
                assert shares.pop((account, symbol)) == int(count), line
    assert not cash and not any(shares.values()), (cash, shares)
    assert [row["result"] for row in report.rows("summary.csv")] == ["reconciled"]


def test_other_users_cannot_read_reports(node):
    assert (node.directory / "serve/private").stat().st_mode & 0o777 == 0o700


def test_figures_for_regulators_agree_with_orders_and_executions(report):
    orders_by_second = [n for (n,) in report.query("SELECT count(*) FROM orders GROUP BY time_ns / 1000000000")]
    [(executed,)] = report.query("SELECT count(DISTINCT reference) FROM executions")
    (load,) = report.rows("load.csv")
    # Cancels are messages too, and have no row.
    assert max(orders_by_second) <= int(load["busiest_messages"]) <= int(load["messages"])
    assert int(load["messages"]) > sum(orders_by_second)
    ratios = report.rows("ratios.csv")
    assert sum(int(row["executed_shares"]) for row in ratios) == 2 * SHARES
    assert sum(int(row["transactions"]) for row in ratios) == executed
    assert sum(int(row["orders"]) for row in ratios) > sum(orders_by_second)


def test_the_clock_is_not_called_good_for_the_time_before_the_services_ran(report):
    minutes = report.rows("clock.csv")
    assert minutes[0]["result"] != "good" and any(int(row["seconds"]) for row in minutes), minutes[:3]
    assert all((row["result"] == "missing") == (row["seconds"] == "0") for row in minutes)


def test_kills_while_the_report_is_made_do_not_change_it(node, report, expected):
    print(f"seed {SEED}")
    random.seed(SEED)
    shutil.rmtree(report.directory.parent)
    kills, seconds_max = 0, 1.0
    while kills < KILLS:
        with services(node):
            time.sleep(random.uniform(0, seconds_max))
            is_too_late = report.is_complete()
        if is_too_late:
            assert not report.differences(expected)
            shutil.rmtree(report.directory.parent)
            seconds_max = max(0.2, 0.8 * seconds_max)
        else:
            kills += 1
    with services(node):
        report.wait()
    assert not report.differences(expected)


def test_a_damaged_database_is_made_again(node, report, expected):
    with open(report.database, "r+b") as file:
        file.seek(report.database.stat().st_size // 2)
        file.write(b"\xa5" * 8192)
    with finishing(node, report.day) as process:
        process.expect(report.announcement)
    assert not report.differences(expected)


def test_a_full_disk_is_logged_and_the_report_continues_when_there_is_room(node, report, expected):
    with tmpfs(node.directory / "serve", size_mib=3) as disk:  # room for some thousand rows
        with finishing(node, report.day) as process:
            process.expect("nothing is written now")
            assert not report.is_complete()
            disk.free()
            report.wait()
        assert not report.differences(expected)


@pytest.fixture(scope="module")
def days(node):
    """The day of the hour, which the services have finished; a day that has ended without them; and an open one."""
    finish(node, node.days()[0])
    end_day(node)
    assert len(node.days()) == 3
    return node.days()


def test_days_are_listed_and_verified(node, days):
    assert re.findall(r"(ended|open) ", node.rialto("days")) == ["ended", "ended", "open"]
    assert node.rialto("days", "verify").count("good: ") == 2


def test_tar_unpacks_a_compressed_day_as_it_was(node, days):
    day, backup = days[0], node.directory / "backup"
    node.rialto("days", "compress", day.name, "--to", "backup")
    run("tar", "-xzf", f"{day.name}.tar.gz", cwd=backup)
    run("diff", "-r", day, backup / day.name)


def test_a_copy_equals_its_day_and_one_changed_bit_in_it_is_found(node, days):
    day, copies = days[0], node.directory / "copies"
    node.rialto("days", "copy", day.name, "--to", "copies")
    run("diff", "-r", day, copies / day.name)
    segment = copies / day.name / "event-0000000000.seg"
    data = bytearray(segment.read_bytes())
    data[100_000] ^= 1
    segment.write_bytes(data)
    verify = node.venue.spawn(f"{node.name}/verify", [node.program, "days", "--data", "copies", "verify"])
    verify.wait(1)
    assert "FAILED" in verify.output()


def test_a_day_is_removed_only_when_nothing_needs_it_and_its_report_stays(node, days, report, expected):
    remove = "days", "remove", "--older-than", 20
    assert "no day is more than 20 days old" in node.rialto(*remove)
    with days_later(node, 30):
        plan = node.rialto(*remove)
        assert f"{days[0].name}: would go" in plan and f"{days[1].name}: stays: the next day" in plan
        (node.directory / "serve/read/report").write_text("\n")
        assert f"{days[0].name}: stays: a service has not finished it" in node.rialto(*remove, "--yes")
    assert node.days() == days

    finish(node, days[1])
    with days_later(node, 30):
        node.rialto(*remove, "--yes")
    assert node.days() == days[1:]
    assert not report.differences(expected)
