"""From spreadsheets to a running venue, and its changes over the days (docs/founding.md)."""

import json
import os
import re
import shutil
import signal
import subprocess
import time
from contextlib import ExitStack, suppress
from datetime import UTC, datetime
from pathlib import Path

import pytest
from harness import Api, Operator, Venue, config, program, refusal, rialto, run, until
from harness.founded import Founded
from harness.gateways import Fix, order

NOON = datetime(2027, 3, 1, 12, tzinfo=UTC).timestamp()
HOUR, DAY = 3_600, 86_400


def write_tables(directory, accounts):
    """100 symbols and 20 firms. Account n has the number 10000000 + n, and 500 shares each of 8 symbols."""
    tables = {
        "symbols": ["symbol,name,reference"] + [f'S{n:02},"Company {n}, Inc.",10.00' for n in range(100)],
        "accounts": ["account,firm,cash"] + [f'{10_000_000 + n},F{n % 20:02},"682,147.54"' for n in range(accounts)],
        "holdings": ["account,symbol,shares"]
        + [f"{10_000_000 + n},S{(n + k) % 100:02},500" for n in range(accounts) for k in range(8)],
    }
    for name, lines in tables.items():
        (directory / f"{name}.csv").write_text("\n".join(lines) + "\n")
    return [word for name in tables for word in (f"--{name}", directory / f"{name}.csv")]


def test_members_trade_with_their_sheets_on_three_nodes():
    with Venue() as venue:
        v = Founded(venue, *write_tables(venue.directory, 2_000), "--nodes", "127.0.0.1,127.0.0.2,127.0.0.3")
        assert "100 symbols, 20 firms, 2,000 accounts, 16,000 holdings" in v.totals
        assert "1,364,295,080.00" in v.totals and "8,000,000" in v.totals
        for file in v.files:
            assert len(file.read_text().splitlines()) <= 100 and "key =" not in file.read_text()
        # FIX compares clocks, so this day is today, unless that is about to end.
        time.sleep(DAY - time.time() % DAY if time.time() % DAY > DAY - 60 else 0)
        v.start(None)
        v.order("F00", "sell", "S20", 300, "10.00", "--account", "10000020")
        leader = json.loads(rialto("cluster", "status", "--json", "--config", v.files[0]))["leader"]
        v.serve(v.files[leader - 1])

        sheet = v.sheet("F01")
        engine, (host, port) = Fix(sheet["fix_sender_comp_id"]), sheet["fix"].split(",")[leader - 1].split(":")
        engine.address, engine.password = (host, int(port)), sheet["fix_password"]
        answer = engine.log_in().ask("D", "first", order("B", 200, 1_000) | {55: "S20", 1: "10000041"})
        assert answer[1] == "10000041" and answer[39] != "8", answer
        engine.wait("the fill", lambda: any(report[39] == "2" for report in engine.reports.values()))
        # An account of another firm, by its number and by its letters, is like one that does not exist.
        names = "10000020", v.sheet("F00")["accounts"]["10000020"], "99999999", "NONE"
        refused = [engine.ask("D", f"x{name}", order("B", 1, 1_000) | {55: "S20", 1: name}) for name in names]
        assert [(report[39], report[1]) for report in refused] == [("8", name) for name in names]
        assert len({(report[58], report[103]) for report in refused}) == 1

        sheet = v.sheet("F02")
        api = Api(v.running[0].expect("^trading: (.*)\n")[1], sheet["api_key"], sheet["api_secret"])
        buy = {"type": "limit", "side": "buy", "product_id": "S20-USD", "price": "10", "size": "100"}
        assert api.insist("POST", "/orders", buy)[0] == 200
        assert "10000002" in json.dumps(api.get("/v1/account"))
        assert "Company 20, Inc." in json.dumps(api.get("/v1/symbols"))

        today = datetime.now(UTC).date()
        v.start(time.time() + DAY)
        v.serve()
        sides = [(row["account"], row["quantity"]) for row in v.report(today, "executions.csv")]
        assert sorted(sides) == [("10000002", "100"), ("10000020", "100"), ("10000020", "200"), ("10000041", "200")]
        assert [row["account"] for row in v.report(today, "cash.csv")] == [str(10_000_000 + n) for n in range(2_000)]
        v.order("F01", "sell", "S20", 200, "10.00", "--account", "10000041")


def test_the_time_to_found_follows_the_accounts(tmp_path):
    """Prints the ratio. It asserts the totals only, as no test judges a time."""
    seconds = []
    for accounts in (2_000, 60_000):
        tables, began = write_tables(tmp_path, accounts), time.monotonic()
        totals = rialto("init", tmp_path / str(accounts), *tables)
        seconds.append(time.monotonic() - began)
        assert f"shares  {accounts * 4_000:,}\n" in totals
    print(f"2,000 accounts: {seconds[0]:.2f} s; 60,000: {seconds[1]:.2f} s; ratio {seconds[1] / seconds[0]:.1f}")


def test_init_overwrites_nothing_and_leaves_nothing_after_an_error(tmp_path):
    tables = write_tables(tmp_path, 30)
    rialto("init", tmp_path / "v", *tables)
    secrets = (tmp_path / "v/secrets.toml").read_text()
    with pytest.raises(AssertionError, match="overwrites nothing"):
        rialto("init", tmp_path / "v", *tables)
    assert (tmp_path / "v/secrets.toml").read_text() == secrets
    holdings = tmp_path / "holdings.csv"
    holdings.write_text(holdings.read_text().replace(",500", ",5.000"))
    done = subprocess.run([program("rialto"), "init", tmp_path / "w", *tables], capture_output=True, text=True)
    assert done.returncode and done.stderr.count("holdings.csv") == 1 and "line 2" in done.stderr, done.stderr
    assert not (tmp_path / "w").exists()


def open_at_noon(venue, *options):
    """A small venue with market hours and without auctions."""
    v = Founded(venue, *write_tables(venue.directory, 200), "--hours", "09:30-16:00", *options)
    for file in v.files:
        file.write_text(file.read_text().replace("opening_seconds = 300\nclosing_seconds = 300\n", ""))
    v.start(NOON)
    return v


def test_a_block_at_night_holds_in_a_cluster_that_loses_a_node():
    with Venue() as venue:
        v = open_at_noon(venue, "--nodes", "127.0.0.1,127.0.0.2,127.0.0.3")
        v.order("F01", "buy", "S01", 1, "10.00")
        v.start(NOON + 11 * HOUR, says="(?s)^ended.*^joining")
        assert "the next one" in v.admin("block", "F01")
        del v.files[0]
        v.start(NOON + DAY)
        v.order("F00", "buy", "S01", 1, "10.00")
        with pytest.raises(AssertionError, match="block"):
            v.order("F01", "buy", "S01", 1, "10.00")


def test_staff_join_and_leave_while_the_venue_runs():
    with Venue() as venue:
        v = Founded(venue, "--operators", "OP-1,OP-2,OP-3")
        secrets, config = v.home / "secrets.toml", ("--config", v.files[0])
        for file in (v.home / "operators").iterdir():
            assert file.read_text().split()[0] not in secrets.read_text() + v.files[0].read_text()
        v.start(None)
        v.serve()

        def edit(text):
            count = v.running[-1].output().count("reloaded: the operators")
            secrets.write_text(text)
            until("the edit", lambda: v.running[-1].output().count("reloaded: the operators") > count)

        founded, key = secrets.read_text(), v.home / "operators/DESK.key"
        venue_key = rialto("admin", "venue-key", *config).strip()
        table = rialto("admin", "keygen", "--operator", "DESK", "--key-file", key, "--venue-key", venue_key)
        edit(f'{founded}\n{table}\nmay = ["cash"]\n')
        assert "not done yet" in v.admin("deposit", "10000002", "--cash", "1.00", operator="DESK")
        with pytest.raises(AssertionError, match="needs the role `market`"):
            v.admin("halt", "--market", operator="DESK")
        page = Operator(v.running[0].expect("^operator's page: (.*)\n")[1], "DESK", key.read_text())
        assert until("the page", lambda: page.relay()[1].get("may")) == ["view", "cash"]
        page.sign_in()
        assert page.relay(deed={"act": "halt", "market": "true"}, why="test", id="01" * 8)[0] == 403

        # An error elsewhere in the file does not keep him in office.
        edit(f"{founded}\n[misspelled]\n")
        requests = "requests", "--json", "--address", "127.0.0.1:9152"
        until("his request ends", lambda: not json.loads(v.admin(*requests))["requests"])
        until("his pass ends", lambda: page.ask("/v1/state")[0] == 401)
        assert page.relay()[0] == 403
        secrets.write_text(founded)

        assert "done" in rialto("admin", "revoke", "OP-3", "--operator", "OP-1", *config)
        v.start(None)
        with pytest.raises(AssertionError, match="revoked"):
            v.admin("who", operator="OP-3")


def test_config_check_tells_who_has_access_now():
    with Venue() as venue:
        v = Founded(venue, "--operators", "OP-1,OP-2,OP-3")
        secrets, key = v.home / "secrets.toml", v.home / "operators/OP-1.key"
        key.write_text(key.read_text(), encoding="utf-16", newline="\r\n")
        v.start(None)
        session = "add", "session", "ALFA09", "--firm", "ALFA", "--account", "10000001", "--allow", "10.88.0.0/24"
        v.admin("approve", re.search(r"request (\d+)", v.admin(*session))[1], operator="OP-2")
        v.admin("revoke", "OP-3")
        said = rialto("config", "check", v.files[0])
        assert "the feed is for 10.88.0.0/24, 127.0.0.0/8" in said
        assert "OP-2: view, market, members, cash, approve\n    OP-3: revoked" in said
        assert "warning" not in said.split("two_people")[1].split("offers")[0]

        secrets.write_text(re.sub(r"(?m)^public_key = ", 'may = ["cash"]\nkey = ', secrets.read_text(), count=2))
        said = rialto("config", "check", v.files[0])
        assert "operator OP-1 has a `key`" in said and "no operator has the role `approve`" in said


def test_a_revocation_at_night_holds_at_once_and_on_the_next_day():
    with Venue() as venue:
        v = open_at_noon(venue)
        v.start(NOON + 11 * HOUR, says="^waiting for day")
        assert "done" in v.admin("revoke", "OP-2")
        with pytest.raises(AssertionError, match="revoked"):
            v.admin("block", "F01", operator="OP-2")
        v.start(NOON + DAY)
        with pytest.raises(AssertionError, match="revoked"):
            v.admin("halt", "--market", operator="OP-2")


def has_open(pid, path):
    with suppress(FileNotFoundError):  # it has just closed a file
        return path in [link.readlink() for link in Path(f"/proc/{pid}/fd").iterdir()]


def test_nodes_elect_a_leader_while_they_read_their_tables_and_then_take_an_edit():
    with Venue() as venue:
        options = "--hours", "09:30-16:00", "--zone", "Europe/London", "--nodes", "127.0.0.1,127.0.0.2,127.0.0.3"
        v = Founded(venue, *write_tables(venue.directory, 200), *options)
        for file in v.files:
            file.write_text(file.read_text().replace("[venue]\n", '[venue]\nbegin = "08:00"\n'))
        desk = shutil.copytree(v.files[0].parent, venue.directory / "desk") / "rialto.toml"
        tables = [file.with_name("holdings.csv") for file in v.files]
        right = tables[0].read_text()

        def leader():
            asked = v.spawn("status", "cluster", "status", "--json", file=desk)
            return asked.wait(0, 1) == 0 and json.loads(asked.output())["leader"]

        v.start(NOON - 9 * HOUR, says="^joining: (follows|leads)")
        with ExitStack() as pipes:
            # The reading of a pipe lasts until the test closes it.
            for table, process in zip(tables, v.running, strict=True):
                os.mkfifo(pipe := table.with_name("pipe"))
                pipes.enter_context(open(pipe, "rb+", buffering=0))
                pipe.replace(table)
                until("the node reads", lambda t=table, p=process: has_open(p.family()[1], t))
            lost = until("a leader", leader)
            v.running.pop(lost - 1).signal_family(signal.SIGKILL)
            until("another leader", lambda: leader() not in (False, lost))
            for table in tables:
                table.unlink()
                table.write_text(right + "10000000,S50,1o0\n")
        for process in v.running:
            process.expect("could not begin with the present configuration.*holdings.csv line 1602")

        # The nodes take the corrected table, and an earlier hour with which the day begins at once.
        for table, file in zip(tables, v.files, strict=True):
            table.write_text(right + "10000000,S50,100\n")
            text = re.sub(r"(?m)^(begin|open|close|end|opening_seconds|closing_seconds) = .*", "", file.read_text())
            file.write_text(text)
        for process in v.running:
            process.expect("^ready")
        assert "accepted" in v.order("F00", "sell", "S50", 100, "10.00")


def test_a_waiting_cluster_begins_no_day_while_a_table_has_an_error():
    with Venue() as venue:
        # The opening call begins with the day, so an order is accepted at once.
        options = "--hours", "08:05-16:00", "--zone", "Europe/London", "--nodes", "127.0.0.1,127.0.0.2,127.0.0.3"
        v = Founded(venue, *write_tables(venue.directory, 200), *options)
        for file in v.files:
            file.write_text(file.read_text().replace("[venue]\n", '[venue]\nbegin = "08:00"\n'))
        tables = [file.with_name("holdings.csv") for file in v.files]
        right = tables[0].read_text()
        v.start(NOON - 4 * HOUR - 20, says="^joining: (follows|leads)")
        for table in tables:
            table.write_text(right + "10000000,S50,1o0\n")
        refusal = "the day cannot begin: the configuration has errors"
        until("the day is due", lambda: any(refusal in process.output() for process in v.running), 60)
        assert not any(re.search("(?m)^ready", process.output()) for process in v.running)

        for table in tables:
            table.write_text(right + "10000000,S50,100\n")
        for process in v.running:
            process.expect("^ready")
        assert "accepted" in v.order("F00", "sell", "S50", 100, "10.00")


def test_a_venue_changes_from_day_to_day():
    with Venue() as venue:
        v = open_at_noon(venue)
        file = v.files[0]
        acts = venue.directory / "acts.csv"
        rows = [f"add,account,{30_000_000 + n},F00,,,,,," for n in range(17)]
        rows += ['deposit,,,,30000016,,"5,000.50",wire-1,,', "rename,,,,,S00,,,NEW,", "delist,,,,,S01,,,,12.50"]
        acts.write_text("\n".join(["act,kind,name,firm,account,symbol,amount,id,to,per_share", *rows]))
        second = "--operator", "OP-2", "--key-file", v.home / "operators/OP-2.key"
        approver = v.spawn("approver", "admin", "apply", acts, "--approve", *second)
        assert "done: 20 of the 20" in v.admin("apply", acts)
        approver.wait()
        again = v.admin("apply", acts)
        assert "done: 0 of the 20" in again and "line 21: skipped" in again
        acts.write_text("act,firm,cancel\nblock,F05,true\n")
        v.admin("apply", acts)
        v.admin("unblock", "F05")
        with pytest.raises(AssertionError, match=r"line 2: act \d+ has done it earlier today, but .* Unblock"):
            v.admin("apply", acts)
        acts.write_text("act,account,amount,id\n" + "deposit,10000001,5,wire-2\n" * 2)
        with pytest.raises(AssertionError, match=r"line 3, column id .* is the id of line 2 too"):
            v.admin("apply", acts)
        v.serve()
        symbols = Api(v.running[0].expect("^market data: (.*)\n")[1])
        until("all members learn of it", lambda: '"symbol": "NEW"' in json.dumps(symbols.get("/v1/symbols")))

        # An error about tomorrow does not keep the open day from starting.
        accounts = v.home / "accounts.csv"
        right = accounts.read_text()
        accounts.write_text(right + "10009999,F00,1o0\n")
        v.start(NOON + HOUR)
        v.running[0].expect("accounts.csv line 202")
        v.order("F00", "sell", "S00", 1, "10.00")
        accounts.write_text(right)

        # Without the table of firms, a key still counts for today's firm, and for no other.
        firms, secrets = v.home / "firms.csv", v.home / "secrets.toml"
        before = {path: path.read_text() for path in (firms, secrets)}
        firms.write_bytes(b"PK\x03\x04")
        secrets.write_text(before[secrets].replace('firm = "F02"', 'firm = "F03"'))
        v.start(NOON + 2 * HOUR)
        v.running[0].expect("firms.csv: it is a workbook")
        v.order("F00", "sell", "S00", 1, "10.00")
        v.running[0].expect("user F02.* has another firm")
        with pytest.raises(AssertionError):
            v.order("F02", "list")
        for path, text in before.items():
            path.write_text(text)

        v.start(NOON + 11 * HOUR, says="^waiting for day")
        assert "the next one" in v.admin("block", "F01")
        v.start(NOON + DAY)
        with pytest.raises(AssertionError, match="block"):
            v.order("F01", "buy", "NEW", 1, "10.00")
        v.order("F00", "sell", "NEW", 500, "10.00")
        v.serve()
        v.start(NOON + 2 * DAY)
        v.serve()
        cash = {row["account"]: row for row in v.report("2027-03-02", "cash.csv")}
        assert "5000.5" in str(cash["30000016"]) and "688397.54" in str(cash["10000001"]), "500 shares at 12.50"
        held = {(row["account"], row["symbol"]) for row in v.report("2027-03-02", "positions.csv")}
        assert ("10000000", "NEW") in held and not {"S00", "S01"} & {symbol for _, symbol in held}

        # A backup has the tables and the secrets too.
        run(program("rialto"), "backup", "--to", venue.directory / "backup", "--config", file, env=v.env)
        assert [
            path
            for path in (venue.directory / "backup").rglob("*")
            if path.is_file() and path.read_bytes() == right.encode()
        ]


def test_a_member_follows_the_feed_with_its_sheet_alone():
    settings = config.example()
    settings["feed"] |= {"a": "239.192.7.1:9701", "b": "239.192.7.2:9702", "repair": "127.0.0.1:9703"}
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        node.rialto("order", "buy", "ALPH", 123, "9.87")
        sheet = venue.directory / "ALFA.toml"
        sheet.write_text(node.rialto("config", "sheet", "ALFA"))

        def summary_with_book():
            """Nothing if the order has not arrived within two seconds."""
            options = "--sheet", sheet, "--book", "ALPH", "--json", "--seconds", 2
            feed = venue.spawn("feed", [program("rialto"), "feed", *options])
            feed.wait(0, 1)
            return json.loads(re.findall(r"(?m)^\{.*", feed.output())[-1]) if "9.87" in feed.output() else {}

        assert not until("the book comes by repair", summary_with_book)["snapshot"]
        node.services.start()
        until("the book comes as a snapshot", lambda: summary_with_book().get("snapshot"))
        assert "only the feed of level 3" in refusal("feed", "--sheet", sheet, "--level", 2)


def test_a_sheet_has_the_ticks():
    settings = config.example()
    first, second, *others = settings["symbol"]
    first.pop("tick", None)
    first["ticks"] = [{"from": "0.01", "tick": "0.01"}, {"from": "10.00", "tick": "0.05"}]
    second["tick"] = "0.005"
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        file = node.directory / "sheet.toml"
        file.write_text(node.rialto("config", "sheet", "ALFA"))
        sheet = config.read(file)
        assert (sheet["tick 0.01 from 0.01, 0.05 from 10.00"], sheet["tick 0.0050"]) == ("ALPH", "BETA")
        assert sum(len(names.split()) for key, names in sheet.items() if key.startswith("tick ")) == 2 + len(others)
        run(program("rialto"), "order", "list", "--sheet", file)
