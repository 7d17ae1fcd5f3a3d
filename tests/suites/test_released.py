"""What released versions stored (tests/released/COMMIT, made by that commit's programs) is read with the same result.
An open day continues by its old rules, and the next day begins with what it left."""

import contextlib
import csv
import json
import re
import shutil
import sqlite3
import sys
import time
from datetime import UTC, datetime, timedelta
from decimal import Decimal

import pytest
from harness import REPOSITORY, Api, Venue, config, faketime, rialto, run, until

RELEASES = sorted((REPOSITORY / "tests/released").iterdir())
FOUNDED = [release for release in RELEASES if (release / "founded.tar.xz").exists()]
CORE_VERSION = 7  # of days that begin now
DAY_IS_OVER = 10  # exit code
# An order with a display letter and tags, by the client that brokers' developers start from.
ORDER = """
import sys, client
session = client.Client(("127.0.0.1", int(sys.argv[1])), "ALFA01", bytes([1] * 32))
session.login()
order = bytearray(client.order(session.next_urn, b"B", 10, "ALPH", 99000, False))
order[27:28] = sys.argv[2].encode()
tags = bytes.fromhex(sys.argv[3])
order[45:] = len(tags).to_bytes(2) + tags
session.message(bytes(order))
while True:
    for _, report in session.poll():
        if report[:1] in b"AJ" and int.from_bytes(report[9:13]) == session.next_urn:
            print("accepted" if report[:1] == b"A" else "refused " + report[13:15].hex())
            session.logoff()
            sys.exit()
"""


def each(releases):
    return pytest.mark.parametrize("release", releases, ids=lambda release: release.name)


@contextlib.contextmanager
def stored(release, data):
    """A node with the directories and the configuration of a release. It is not started."""
    with Venue(config.read(release / f"{data}.toml")) as venue:
        run("tar", "-xf", release / f"{data}.tar.xz", "-C", venue.nodes[0].directory)
        yield venue.nodes[0]


def set_clock(node, day, hours):
    """Programs of the node start so many hours after the beginning of a day. Returns their clock's offset."""
    now = (datetime.fromisoformat(day.name).replace(tzinfo=UTC) + timedelta(hours=hours)).timestamp()
    node.env = faketime(now)
    return round(now - time.time())


def start_copy(node):
    """Starts a node on a directory that was unpacked, and so is a copy."""
    node.rialto("days", "adopt")
    node.start()


def start_next_day(node):
    """Starts a stopped node on the day after its open one, and returns the new day."""
    last = node.days()[-1]
    # On the next morning the first start ends the old day. It may then end, or go on to the new day.
    set_clock(node, last, 32)
    node.start()
    until("the end of the old day", (last / "ended").exists)
    until("an exit, or the new day", lambda: not node.process.alive() or node.process.output().count("ready:") > 1)
    node.process.stop(0, DAY_IS_OVER)
    set_clock(node, last, 33)
    node.start()
    following = node.days()[-1]
    assert following.name == str(datetime.fromisoformat(last.name).date() + timedelta(days=1))
    return following


def send_order(node, display, tags):
    port = node.config["gateway"]["listen"].rpartition(":")[2]
    arguments = (ORDER, port, display, tags.hex())
    return run(sys.executable, "-c", *arguments, cwd=REPOSITORY / "examples", env=node.env, seconds=60).strip()


def core_version(day):
    return int(re.search(r"Genesis version (\d+)", rialto("log", day, "--count", 1))[1])


def hidden_order(node):
    return send_order(node, "N", b"")


def order_with_origin(node):
    return send_order(node, "Y", b"\x0c\xc9\x07long-idkey")


def holdings(day, account):
    """Cash and shares of an account, with what its open orders hold."""
    held = {"cash": 0}
    for line in rialto("replay", day, "--account", account).splitlines():
        words = line.replace(",", "").split()
        if words[:1] == ["cash"]:
            held["cash"] += Decimal(words[2])
        elif len(words) == 5 and words[2] == "free":
            held[words[0]] = int(words[1]) + int(words[3])
    assert held["cash"] > 0 and len(held) > 1
    return held


def check_replay(day, text):
    parts = re.split(r"^## (.*)\n", text.read_text(), flags=re.MULTILINE)
    assert len(parts) > 1
    for arguments, printed in zip(parts[1::2], parts[2::2], strict=True):
        assert rialto("replay", day, *arguments.split()) == printed


@each(RELEASES)
def test_days_are_read_as_they_were(release):
    with stored(release, "open-day") as node:
        check_replay(*node.days(), release / "open-day.txt")
    with stored(release, "two-days") as node:
        ended, following = node.days()
        check_replay(ended, release / "ended-day.txt")
        check_replay(following, release / "next-day.txt")
        trades = list(csv.DictReader(rialto("log", ended, "--trades", "--csv").splitlines()))
        matches = [trade for trade in trades if trade["kind"] != "bust"]
        assert 2 * len(matches) == rialto("log", ended, "--log", "event").count("Executed") > 0
        assert {trade["buyer"] for trade in trades} == {"A001", "B001"}
        assert all(trade["time"].startswith(ended.name) for trade in trades)


@each(RELEASES)
def test_ended_days_are_packed_and_unpacked(release):
    with stored(release, "two-days") as node:
        ended, _ = node.days()
        before = {file: (file.read_bytes(), file.stat().st_mtime_ns) for file in ended.glob("*.seg")}
        node.rialto("days", "pack")
        assert sum(file.stat().st_size for file in before) < sum(len(data) for data, _ in before.values()) / 10
        check_replay(ended, release / "ended-day.txt")
        node.rialto("days", "unpack", ended.name)
        assert before == {file: (file.read_bytes(), file.stat().st_mtime_ns) for file in ended.glob("*.seg")}


@each(RELEASES)
@pytest.mark.parametrize("data", ["open-day", "two-days"])
def test_the_day_continues_and_the_next_one_follows(release, data):
    with stored(release, data) as node:
        last = node.days()[-1]
        set_clock(node, last, 21)
        start_copy(node)
        # The first release accepted hidden orders, and its days keep that rule.
        hidden = "accepted" if node.config.get("orders", {}).get("hidden") else "refused 0003"
        assert hidden_order(node) == ("accepted" if core_version(last) == 1 else hidden)
        assert order_with_origin(node) == "accepted"
        assert "accepted: order" in node.rialto("order", "sell", "BETA", 10, "20.40")
        node.stop()
        rialto("replay", last, "--verify")

        following = start_next_day(node)
        assert core_version(last) < core_version(following) == CORE_VERSION
        assert hidden_order(node) == hidden
        assert order_with_origin(node) == "accepted"
        assert "accepted: order" in node.rialto("order", "buy", "ALPH", 100, "1.00")
        node.stop()
        for day in (last, following):
            rialto("replay", day, "--verify")
            # The logs of an older day have nothing that its release does not know.
            for log in ("command", "event"):
                assert rialto("log", day, "--log", log).count('"long-id"') == (core_version(day) >= 3)
        for account in ("A001", "B001"):
            assert holdings(following, account) == holdings(last, account)


@each([release for release in RELEASES if (release / "cluster.tar.xz").exists()])
def test_a_cluster_continues_its_day_and_begins_the_next_one(release):
    with Venue() as venue:
        run("tar", "-xf", release / "cluster.tar.xz", "-C", venue.directory)
        for id in (1, 2, 3):
            node = venue.add(config.read(venue.directory / f"node{id}.toml"))
            (venue.directory / f"data-{id}").rename(node.directory / f"data-{id}")
        (day,) = node.days()

        def start(hours, days):
            def is_full():
                asked = node.spawn("status", "cluster", "status", "--json")
                status = json.loads(asked.output()) if asked.wait(0, 1) == 0 else {}
                return status.get("level") == "full" and all(len(one.days()) == days for one in venue.nodes) and status

            set_clock(node, day, hours)
            for one in venue.nodes:
                one.env, one.config["venue"]["linger_seconds"] = node.env, 1
                one.start(wait=False)
            # Voters that could not use their Raft files would begin another generation, or none.
            assert until("level full", is_full)["generation"] == 1

        start(21, days=1)
        for id in (1, 2, 3):
            until(f"node {id} leads", lambda id=id: node.spawn("promote", "cluster", "promote", id).wait(0, 1) == 0)
            listed = re.findall(r"\d+ ALPH at [\d.]+", node.rialto("order", "list"))
            assert listed == (venue.directory / "orders.txt").read_text().splitlines()
        assert "executed" in node.rialto("order", "sell", "ALPH", 10, "9.00", "--user", "BRVO01")
        for one in venue.nodes:
            one.stop()
        start(32, days=2)
        assert "accepted: order" in node.rialto("order", "buy", "ALPH", 100, "1.00")
        for one in venue.nodes:
            one.stop()
            one.rialto("days", "verify")
            assert rialto("replay", one.days()[0], "--verify") == rialto("replay", day, "--verify")
            assert holdings(one.days()[1], "A001") == holdings(day, "A001")
            assert core_version(day) < core_version(one.days()[1]) == CORE_VERSION


class Founded:
    """A venue that `rialto init` of a release made, with a packed day and an open one, and its backup."""

    def __init__(self, venue, release):
        run("tar", "-xf", release / "founded.tar.xz", "-C", venue.directory)
        self.home = venue.directory / "v"
        self.backup = venue.directory / "b"
        self.said = json.loads((venue.directory / "said.json").read_text())
        self.node = venue.add(config.read(self.home / "rialto.toml"))
        self.node.config["venue"] |= {"data": "data", "linger_seconds": 1}
        shutil.copytree(self.home, self.node.directory, dirs_exist_ok=True)
        set_clock(self.node, self.node.days()[-1], 21)

    def admin(self, *words):
        key = self.home / "operators/OP-1.key"
        return self.node.rialto("admin", *words, "--operator", "OP-1", "--key-file", key)

    def order(self, firm, *words):
        return self.node.rialto("order", *words, "--sheet", self.home / f"members/{firm}.toml")

    def balances(self):
        accounts = self.said["balances"]
        return {account: json.loads(self.admin("limit", account, "--json"))["balances"] for account in accounts}

    def open_orders(self):
        return re.findall(r"\d+ ALPH at [\d.]+", self.order("ALFA", "list"))

    def sell_to_an_open_order(self):
        assert "executed" in self.order("BRVO", "sell", "ALPH", 1, "9.50")

    def check_stored_days(self, data):
        rialto("days", "verify", "--data", data)
        for day, trades in self.said["trades"].items():
            assert rialto("log", data / day, "--trades", "--csv") == trades
            rialto("replay", data / day, "--verify")

    def continue_backup(self):
        """Adds the days of the stopped venue to the release's backup."""
        self.node.rialto("backup", "--to", self.backup, "--verify")
        rialto("days", "verify", "--data", self.backup / "data")
        for day in self.node.days():
            assert rialto("replay", self.backup / "data" / day.name, "--verify") == rialto("replay", day, "--verify")


@each(FOUNDED)
def test_a_day_that_the_release_packed_is_read_and_unpacked(release):
    with Venue() as venue:
        founded = Founded(venue, release)
        packed, _ = founded.node.days()
        founded.check_stored_days(packed.parent)
        sizes = {file: file.stat().st_size for file in packed.glob("*.seg")}
        founded.node.rialto("days", "unpack", packed.name)
        assert sizes and all(file.stat().st_size > 10 * size for file, size in sizes.items())
        founded.check_stored_days(packed.parent)


@each(FOUNDED)
def test_a_founded_venue_continues_and_carries_its_orders_to_the_next_day(release):
    with Venue() as venue:
        founded = Founded(venue, release)
        node = founded.node
        last = node.days()[-1]
        start_copy(node)
        assert founded.balances() == founded.said["balances"]
        founded.sell_to_an_open_order()
        balances = founded.balances()
        orders = founded.open_orders()
        assert orders and balances != founded.said["balances"]
        node.stop()

        following = start_next_day(node)
        assert core_version(last) < core_version(following) == CORE_VERSION
        assert founded.open_orders() == orders
        assert founded.balances() == balances
        founded.sell_to_an_open_order()
        node.stop()
        node.rialto("days", "verify")
        founded.continue_backup()


@each(FOUNDED)
def test_its_past_follows_a_rename_and_a_corrected_number(release):
    with Venue() as venue:
        founded = Founded(venue, release)
        node, secrets = founded.node, founded.node.directory / "secrets.toml"
        sheet = config.read(founded.home / "members/ALFA.toml")
        number, letters = next(iter(sheet["accounts"].items()))

        def past(ticker, hours):
            offset = set_clock(node, node.days()[-1], hours)
            node.services.start()
            api = Api(node.services.url("trading"), sheet["api_key"], sheet["api_secret"], offset)
            until("the day", lambda: api.get("/v1/status")["day"] == node.days()[-1].name)
            trades = api.get(f"/v1/symbols/{ticker}/trades?start=2000-01-01")["trades"]
            executions = api.get(f"/v1/executions?start=2000-01-01&symbol={ticker}")["executions"]
            node.services.process.stop()
            return [row["id"] for row in trades], [row["id"] for row in executions]

        node.config["admin"]["two_people"] = node.config["admin"]["two_people_keys"] = False
        start_copy(node)
        before = past("ALPH", 21)
        assert len({one[:10] for one in before[1]}) == 2, "it has traded on both days"
        founded.admin("rename", "ALPH", "ALFX")
        node.stop()

        accounts = node.directory / "accounts.csv"
        head, *rows = accounts.read_text().splitlines()
        rows = [row.replace(number, "77777") + f",{letters}" if number in row else row + "," for row in rows]
        accounts.write_text("\n".join([head + ",letters", *rows]))
        for file in secrets, node.directory / "holdings.csv":
            file.write_text(file.read_text().replace(number, "77777"))
        start_next_day(node)
        assert past("ALFX", 9) == past("ALPH", 9) == before


@each(FOUNDED)
def test_a_backup_is_restored_and_continued(release):
    with Venue() as venue:
        founded = Founded(venue, release)
        node = founded.node
        last = node.days()[-1]
        founded.check_stored_days(founded.backup / "data")

        # The configuration, its tables and its secrets are lost too.
        shutil.rmtree(node.directory)
        node.directory.mkdir()
        run(node.program, "restore", "--from", founded.backup, "--keep-orders", cwd=node.directory, env=node.env)
        for file in [*founded.home.glob("*.toml"), *founded.home.glob("*.csv")]:
            assert (node.directory / file.name).read_bytes() == file.read_bytes()

        node.start()
        restored = node.days()[-1]
        assert restored.name == f"{last.name}-B"
        assert core_version(last) < core_version(restored) == CORE_VERSION
        until("the carried orders", founded.open_orders)
        assert founded.balances() == founded.said["balances"]
        founded.admin("resume", "--market")
        founded.admin("uncross", "ALPH")  # ends the call that follows a halt
        founded.sell_to_an_open_order()
        node.stop()
        founded.check_stored_days(restored.parent)
        founded.continue_backup()


def known_part(now, then):
    """`now` without the fields that `then` lacks: a later program may add fields, but no rows."""
    if isinstance(now, dict) and isinstance(then, dict):
        return {name: known_part(now[name], then[name]) for name in then if name in now}
    if isinstance(now, list) and isinstance(then, list):
        return [known_part(*pair) for pair in zip(now, then, strict=False)] + now[len(then) :]
    return now


def stored_rows(directory, name):
    """The rows of a CSV file, or of `FILE TABLE` for a database."""
    file, _, table = name.partition(" ")
    if not table:
        return list(csv.DictReader((directory / file).read_text().splitlines()))
    with contextlib.closing(sqlite3.connect(f"file:{directory / file}?mode=ro", uri=True)) as database:
        database.row_factory = sqlite3.Row
        return [dict(row) for row in database.execute(f"SELECT * FROM {table}")]


CORRECTED = {
    "9962349.5720": "9962349.5753",
    "79989.7480": "79989.7447",
    "9976774.9270": "9976774.9267",
    "49975.3530": "49975.3533",
    "9957704.4830": "9957704.4790",
    "79956.1970": "79956.2010",
}
"""Cost and profit of a position that has traded between a match and its bust. Release 0.3.0 left a part of the busted
purchase in the average."""


def check_answers(node, api, then):
    for request, answer in then["answers"].items():
        key, route = request.split()
        answer = {name: value for name, value in answer.items() if name not in ("seq", "time", "next")}
        assert known_part(api[key].get(route), answer) == answer, request
    for name, rows in then["stored"].items():
        if name == "files":
            assert {file: (node.directory / file).is_file() for file in rows} == rows
        else:
            assert known_part(stored_rows(node.directory, name), rows) == rows, name


@each([release for release in RELEASES if (release / "answers.json").exists()])
@pytest.mark.parametrize("data", ["open-day", "two-days"])
def test_the_services_answer_as_they_did(release, data):
    text = (release / "answers.json").read_text()
    for wrong, right in CORRECTED.items():
        text = text.replace(f'"{wrong}"', f'"{right}"')
    then = json.loads(text)[data]
    with stored(release, data) as node:
        assert node.days()[-1].name == then["day"]
        offset = set_clock(node, node.days()[-1], 21)
        start_copy(node)
        node.services.start()
        url = node.services.url("trading")
        api = {key["id"]: Api(url, key["id"], key["secret"], offset) for key in node.config["serve"]["key"]}
        current = {"exchange": "running", "trading": True, "behind_records": 0}
        until("the services have read the log", lambda: Api(url).get("/v1/status").items() >= current.items())
        check_answers(node, api, then)
        for key, order, order_id in then["placed"]:
            status, answer = api[key].insist("POST", "/v1/orders", order)
            assert (status, answer.get("id")) == (200, order_id), answer
        # The repeated requests have placed nothing. A new one does.
        check_answers(node, api, then)
        assert api[key].insist("POST", "/v1/orders", order | {"client_order_id": "new"})[0] == 201
        node.services.process.stop()
        node.stop()


@each([release for release in RELEASES if (release / "answers.json").exists()])
def test_a_report_that_was_not_complete_gets_the_same_rows(release):
    then = json.loads((release / "answers.json").read_text())["two-days"]["stored"]
    with stored(release, "two-days") as node:
        (summary,) = node.directory.glob("serve/private/reports/*/summary.csv")
        summary.unlink()
        node.services.start()
        until("the report", summary.exists)
        node.services.process.stop()
        tables = [name for name in then if "/reports/" in name]
        assert any(name.endswith("report.db orders") for name in tables), tables
        for name in tables:
            assert known_part(stored_rows(node.directory, name), then[name]) == then[name], name
