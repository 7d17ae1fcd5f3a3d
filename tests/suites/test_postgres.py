"""The reports in PostgreSQL equal those in SQLite and the event log, whatever happens to reporter, server and connection."""

import csv
import hashlib
import os
import random
import shutil
import signal
import sqlite3
import subprocess
import time
import urllib.request
from contextlib import closing
from decimal import Decimal

import pytest
from harness import LONG, REPOSITORY, Venue, config, program, rialto, run, until
from harness.postgres import PASSWORD, BadConnection, Postgres

EXECUTIONS = int(os.environ.get("EXECUTIONS", 10_000_000 if LONG else 200_000))
LONGEST = 1200 if LONG else 200
"""Seconds for a step that reads the whole day."""
KILLS, RESTARTS = 20, (6, 13)
ROWS = {"orders": "seq", "executions": "seq", "busts": "seq", "acts": "number", "transfers": "number"}
FILES = ("summary", "positions", "cash", "fees", "adjustments", "obligations", "settlement", "companies", "changes")


@pytest.fixture(scope="module")
def server():
    with Venue() as venue, Postgres(venue) as server:
        yield server


@pytest.fixture(scope="module")
def small():
    """A node with an ended day of two batches, and its report."""
    with Venue() as venue:
        yield filled(venue, 50_000)


def market():
    settings = config.with_every_kind(["ALPH", "BETA", "GAMA"])
    settings["capacity"]["segment_mib"] = 16
    settings["venue"] |= {"trial_day_seconds": 3600, "linger_seconds": 1}
    settings["serve"]["metrics"] = "127.0.0.1:0"
    return settings


def serve(node, only):
    process = node.spawn(only.split(",")[0], "serve", "--only", only)
    process.expect("^ready")
    return process


def end_day(node):
    """Ends the only day of a node that is stopped, and makes its report."""
    (day,) = node.days()
    node.config["venue"]["trial_day_seconds"] = 1
    node.start(wait=False)
    until("the day's end", (day / "ended").exists, LONGEST)
    node.process.signal_family(signal.SIGKILL)
    node.process.kill()
    for later in node.days()[1:]:
        shutil.rmtree(later)
    reporter = serve(node, "report")
    until("the report", (report(node) / "summary.csv").exists, LONGEST)
    reporter.stop()


def filled(venue, executions):
    node = venue.add(market())
    node.config["venue"]["self_match"] = "none"  # each order is to trade, whoever it meets
    node.rialto("fill", "--trades", "--tail", 0, "--commands", executions * 10 // 16 + 20)
    end_day(node)
    return node


def beside(venue, node, postgres):
    """Another host with the days and reports of `node`, and this `[serve.postgres]`."""
    host = venue.add(market())
    host.config["venue"] |= {"data": str(node.directory / node.config["venue"]["data"]), "hot": str(node.hot)}
    host.config["serve"]["postgres"] = postgres
    if (node.directory / "serve").exists():
        shutil.copytree(node.directory / "serve", host.directory / "serve")
    return host


def report(node):
    return node.directory / "serve/private/reports" / node.days()[0].name


def position(server, schema):
    return int(server.ask("SELECT max(seq) FROM days", schema) or 0)


def arrives(server, schema):
    until("the day in PostgreSQL", lambda: server.ask("SELECT result FROM summary", schema), LONGEST)


def shows(process, *lines):
    def has_all():
        url = process.expect("^metrics: (.*)\n")[1]
        with urllib.request.urlopen(url, timeout=30) as answer:
            return set(lines) <= set(answer.read().decode().splitlines())

    until(f"the metrics {lines}", has_all)


def same_rows(server, schema, node):
    """Compares every value of the first day with report.db and the CSV files. Returns the rows of each table."""
    day, counts = report(node).name, {}
    with closing(sqlite3.connect(f"file:{report(node)}/report.db?mode=ro", uri=True)) as db:
        db.text_factory = bytes
        for table, key in ROWS.items():
            # As COPY writes them.
            forms = {
                b"INTEGER": r"ifnull({}, '\N')",
                b"TEXT": r"ifnull(replace({}, '\', '\\'), '\N')",
                b"BLOB": r"'\\x' || lower(hex({}))",
            }
            columns = [forms[row[2]].format(row[1].decode()) for row in db.execute(f"PRAGMA table_info({table})")]
            line = f"printf('{chr(9).join(['%s'] * len(columns))}\n', {', '.join(columns)})"
            copy = server.psql(f"COPY (SELECT * FROM {table} WHERE day = '{day}' ORDER BY {key}) TO STDOUT", schema)
            with subprocess.Popen(["bash", "-c", '"$@" | sha256sum', "-", *copy], stdout=subprocess.PIPE) as theirs:
                ours, lines, counts[table] = (
                    hashlib.sha256(),
                    db.execute(f"SELECT {line} FROM {table} ORDER BY {key}"),
                    0,
                )
                while some := lines.fetchmany(10_000):
                    ours.update(b"".join(text for (text,) in some))
                    counts[table] += len(some)
                assert theirs.stdout.read().split()[0].decode() == ours.hexdigest(), f"{table} differs"
    for table in FILES:
        _, *rows = csv.reader((report(node) / f"{table}.csv").read_text().splitlines())
        stored = server.sql(f"SELECT * FROM {table} WHERE day = '{day}'", schema).splitlines()
        assert sorted(stored) == sorted("|".join(row).replace("|false", "|f") for row in rows), table
        counts[table] = len(rows)
    return counts


def test_many_executions_with_kills_and_restarts(server):
    with Venue() as venue:
        node = filled(venue, EXECUTIONS)
        with closing(sqlite3.connect(report(node) / "report.db")) as db:
            (events,) = db.execute("SELECT max(seq) FROM executions").fetchone()
        node.config["serve"]["postgres"] = server.settings("million")
        copies = "SELECT 1 FROM pg_stat_progress_copy"
        stopped_at = []
        random.seed(1)
        for kill in range(KILLS):
            reporter = serve(node, "postgres")
            if kill == 0:
                # However late this test gets the processor, the day does not end before the last kill.
                until("the tables", lambda: server.ask("SELECT 1 FROM schema_version", "million"))
                server.sql("ALTER TABLE days ADD CONSTRAINT not_yet CHECK (NOT complete)", "million")

            # Most kills come early, because each start reads the day up to the stored position.
            def is_writing(reporter=reporter, due=events * kill**3 // KILLS**3):
                asked = f"{copies} WHERE (SELECT seq FROM days) >= {due}"
                return server.ask(asked, "million") or "not_yet" in reporter.output()

            until("a COPY", is_writing, LONGEST)
            if kill in RESTARTS:
                server.stop(crash=kill == RESTARTS[0])
                reporter.expect("postgres: nothing is written now")
                server.start()
                until("it writes again", lambda r=reporter: "writes again" in r.output() or "not_yet" in r.output())
            time.sleep(random.random() * 0.1 * (kill % 2))
            assert reporter.alive(), reporter.output()
            reporter.kill()
            stopped_at.append(position(server, "million"))
        assert stopped_at == sorted(stopped_at)
        server.sql("ALTER TABLE days DROP CONSTRAINT not_yet", "million")
        serve(node, "postgres")
        arrives(server, "million")

        counts = same_rows(server, "million", node)
        assert counts["executions"] >= EXECUTIONS
        sums = [0, 0, 0, 0]
        with subprocess.Popen(
            [program("rialto"), "log", node.days()[0], "--trades", "--csv"], stdout=subprocess.PIPE, text=True
        ) as log:
            trades = csv.reader(log.stdout)
            at = {name: index for index, name in enumerate(next(trades))}
            for trade in trades:
                shares, fees = int(trade[at["shares"]]), Decimal(trade[at["buy_fee"]]) + Decimal(trade[at["sell_fee"]])
                more = (2, 2 * shares, 2 * shares * Decimal(trade[at["price"]]), fees)
                sums = [total + one for total, one in zip(sums, more, strict=True)]
        asked = "SELECT count(*), sum(quantity), sum(quantity * price) * 0.0001, sum(fee) * 0.0001 FROM executions"
        assert list(map(Decimal, server.sql(asked, "million").split("|"))) == sums
        assert server.sql("SELECT result FROM summary", "million") == "reconciled"
        print(f"\n{counts['executions']:,} executions and {counts['orders']:,} orders equal those in SQLite")
        print(f"{sums[1]:,} shares, amount {sums[2]:,} and fees {sums[3]:,} equal those in the event log")
        print(f"{len(RESTARTS)} restarts of the server; {KILLS} kills, at events {stopped_at}")
    server.sql("DROP SCHEMA million CASCADE")


def test_two_hosts_follow_a_day_with_every_kind_of_row(server):
    with Venue(market()) as venue:
        (node,) = venue.nodes
        node.start()
        hosts = [beside(venue, node, server.settings("live") | {"live": True}) for _ in range(2)]
        hosts[0].config["serve"]["postgres"]["sqlite"] = False
        for host in hosts:
            host.config["serve"]["owner"] = [{"name": "Meyer", "accounts": ["A001", "B001"]}]
        reporters = [serve(host, "postgres,report") for host in hosts]

        def trade(count):
            node.rialto("order", "buy", "ALPH", 1, "10.00", "--user", "ALFA01")
            until(f"match {count}", lambda: server.ask("SELECT count(*) FROM executions", "live") == str(2 * count))

        node.rialto("order", "sell", "ALPH", 100, "10.00", "--tif", "gtc", "--user", "BRVO01")
        trade(1)
        reporters[0].kill()
        backup = server.sql("SELECT seq, time_ns FROM days", "live").split("|")
        trade(2)
        # The server loses its last commits.
        lost = "".join(f"DELETE FROM {table} WHERE seq > {backup[0]};" for table in ("orders", "executions"))
        server.sql("UPDATE days SET (seq, time_ns) = ({}, {});".format(*backup) + lost, "live")
        trade(3)
        reporters[0] = serve(hosts[0], "postgres,report")
        node.rialto("admin", "bust", 1, "--why", "a \\ and an é")
        node.rialto("admin", "deposit", "A001", "--cash", "0.0001")
        node.rialto("admin", "dividend", "ALPH", "0.25")
        node.stop()
        end_day(node)
        arrives(server, "live")
        assert all(same_rows(server, "live", node).values())
        assert not any("postgres: nothing is written" in reporter.output() for reporter in reporters)
        own = hosts[0].directory / report(node).relative_to(node.directory)
        until("the files", (own / "summary.csv").exists)
        assert not (own / "report.db").exists()

        manual = (REPOSITORY / "docs/postgres.md").read_text().split("```sql\n")[1].split("```")[0]
        assert server.sql(manual, "live") == f"{own.name}|A001|ALPH|2|20.0000"
        rules = (REPOSITORY / "serve/src/past/report/surveillance").glob("*.sql")
        found = {rule.stem: server.sql(rule.read_text(), "live") for rule in rules}
        # Both sides of the two matches that stand.
        assert found.pop("same-owner").count("|Meyer|") == 4
        assert found == {"layering": "", "closing-price": ""}


def test_two_hosts_at_once_and_one_hangs_with_the_lock(server, small):
    with Venue() as venue:
        bad = BadConnection(server.port, "hang")
        settings = server.settings("two", f"127.0.0.1:{bad.port}/reports?sslmode=disable") | {"timeout_seconds": 3600}
        first = serve(beside(venue, small, settings), "postgres")
        until("the first host hangs", lambda: not bad.faults)
        for _ in range(2):
            serve(beside(venue, small, server.settings("two") | {"timeout_seconds": 1}), "postgres")
        arrives(server, "two")
        same_rows(server, "two", small)
        first.stop()


def test_lost_commits_lost_answers_and_a_slow_server(server, small):
    with Venue() as venue:
        bad = BadConnection(server.port, "lose answer", "lose commit", "lose answer")
        settings = server.settings("lost", f"127.0.0.1:{bad.port}/reports?sslmode=disable")
        serve(beside(venue, small, settings), "postgres")
        slow = BadConnection(server.port)
        slow.delay_seconds = 1.2
        settings = server.settings("slow", f"127.0.0.1:{slow.port}/reports?sslmode=disable") | {"timeout_seconds": 1}
        serve(beside(venue, small, settings), "postgres").expect("has not answered within 1 s")
        for schema in ("lost", "slow"):
            arrives(server, schema)
            same_rows(server, schema, small)
        assert not bad.faults


def test_a_full_server_keeps_the_day_here_and_catches_up(server, small):
    disk = server.directory / "small-disk"
    disk.mkdir()
    run("mount", "-t", "tmpfs", "-o", "size=2m,uid=postgres,mode=700", "tmpfs", disk)
    try:
        with Venue() as venue:
            server.sql(f"CREATE TABLESPACE small OWNER rialto LOCATION '{disk}'")
            server.sql("CREATE DATABASE cramped OWNER rialto TABLESPACE pg_default")
            url = f"localhost:{server.port}/cramped?options=--default_tablespace%3Dsmall"
            host = beside(venue, small, server.settings("rialto", url))
            reporter, note = serve(host, "postgres,metrics"), host.directory / "serve/read/postgres"
            reporter.expect("postgres: nothing is written now.*No space left on device")
            shows(reporter, 'rialto_service_failed{service="postgres"} 1.0', "rialto_postgres_days_waiting 1.0")
            assert note.read_text() == "\n"
            run("mount", "-o", "remount,size=200m", disk)
            until("the note", lambda: note.read_text().strip() == report(small).name)
            shows(reporter, 'rialto_service_failed{service="postgres"} 0.0', "rialto_postgres_days_waiting 0.0")
            executions = server.sql("SELECT count(*), 2 * max(matches) FROM executions, summary", "rialto", "cramped")
            assert len(set(executions.split("|"))) == 1
    finally:
        server.sql("DROP DATABASE IF EXISTS cramped WITH (FORCE)")
        server.sql("DROP TABLESPACE IF EXISTS small")
        run("umount", "--lazy", disk)


@pytest.mark.parametrize("version", [1, 2], ids=["0.3", "0.4"])
def test_the_tables_of_a_release_are_migrated(server, small, version):
    schema = f"older{version}"
    with Venue() as venue:
        host = beside(venue, small, server.settings(schema))
        reporter = serve(host, "postgres")
        arrives(server, schema)
        reporter.stop()
        # The day stays without partitions of the new tables. Its report is newer, as if it were made again.
        undo = f"""DROP TABLE companies, changes; ALTER TABLE positions DROP account_id, DROP company_id;
            ALTER TABLE orders DROP busted_before, DROP self_match_group;
            ALTER TABLE cash DROP account_id; UPDATE days SET report_ns = 0; UPDATE schema_version SET version = {version};"""
        if version == 1:
            # The rows that are there get no values.
            undo += """ALTER TABLE orders DROP short, DROP first_order_id, DROP earlier_order_id, DROP executed_before;
                ALTER TABLE executions DROP short, DROP first_order_id; DELETE FROM days"""
        server.sql(undo, schema)
        serve(host, "postgres")
        until("the migration", lambda: server.sql("SELECT version FROM schema_version", schema) == "4")
        until("the day again", lambda: server.sql("SELECT report_ns > 0 FROM days", schema) == "t", LONGEST)
        same_rows(server, schema, small)


def test_a_database_as_administrators_run_it(server, small):
    """With a publication, without the right to end sessions, and with columns and checks of their own."""
    server.sql("CREATE DATABASE managed OWNER rialto", database="postgres")

    def sql(text):
        return server.sql(text, "own", "managed")

    sql("SET client_min_messages = error; CREATE PUBLICATION everything FOR ALL TABLES")
    sql("REVOKE EXECUTE ON FUNCTION pg_terminate_backend FROM PUBLIC")
    with Venue() as venue:
        url = f"localhost:{server.port}/managed?channel_binding=require&application_name=clerk&connect_timeout=30"
        reporter = serve(beside(venue, small, server.settings("own", url)), "postgres")
        reporter.expect("is in the database")
        assert sql("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'rialto-serve own clerk'") == "1"
        sql("""ALTER TABLE executions ADD dollars numeric GENERATED ALWAYS AS (price * 0.0001) STORED,
            ADD source text DEFAULT 'rialto', ADD CHECK (quantity > 0); DELETE FROM days""")
        until("the day again", lambda: sql("SELECT report_ns > 0 FROM days") == "t", LONGEST)
        assert sql("SELECT bool_and(dollars * 10000 = price), count(source) = count(*) FROM executions") == "t|t"
        # As release 0.3.0 has left it.
        sql(f"ALTER TABLE cash_{report(small).name.replace('-', '_')} REPLICA IDENTITY DEFAULT")
        sql("UPDATE days SET report_ns = 0")
        until("the files again", lambda: sql("SELECT report_ns > 0 FROM days") == "t")


def test_another_log_and_a_newer_schema_are_refused(server, small):
    with Venue() as venue:
        host = beside(venue, small, server.settings("other"))
        reporter, note = serve(host, "postgres"), host.directory / "serve/read/postgres"
        arrives(server, "other")
        # Another day of this name; another event of this number; more events than the log has.
        for change in ("log_id = '0'", "complete = false, time_ns = 1", "complete = false, seq = seq + 1"):
            reporter.kill()
            row = server.sql("SELECT log_id, seq, time_ns FROM days", "other").split("|")
            server.sql(f"UPDATE days SET {change}", "other")
            reporter = serve(host, "postgres")
            remedy = reporter.expect("rows of another log.*run: (.*)\n")[1]
            assert note.read_text() == "\n"
            server.sql("UPDATE days SET (log_id, seq, time_ns) = ('{}', {}, {})".format(*row), "other")
        server.sql(remedy, "other")
        until("the note", lambda: note.read_text().strip())
        same_rows(server, "other", small)
        server.sql("UPDATE schema_version SET version = 99; DELETE FROM days", "other")
        reporter.expect("the schema has version 99, and this release knows only 4")
        assert server.sql("SELECT count(*) FROM days", "other") == "0"


def test_the_service_report_keeps_the_days_for_postgres(server, small):
    with Venue() as venue:
        host = beside(venue, small, server.settings("unsent"))
        note = host.directory / "serve/read/postgres"
        serve(host, "report").stop()
        assert note.read_text() == "\n"
        del host.config["serve"]["postgres"]
        serve(host, "report").stop()
        assert not note.exists()


def test_a_report_that_was_made_again_replaces_the_older_one(server, small):
    with Venue() as venue:
        old, new = (beside(venue, small, server.settings("again")) for _ in range(2))
        first = serve(old, "postgres")
        arrives(server, "again")
        dates = server.sql("SELECT DISTINCT settlement_date FROM settlement", "again")
        shutil.rmtree(new.directory / report(small).relative_to(small.directory))
        new.config["serve"]["settlement"] = {"days": 5}
        second = serve(new, "postgres,report")
        second.expect("is in the database")
        later = server.sql("SELECT DISTINCT settlement_date FROM settlement", "again")
        assert later > dates
        # The host with the older files has looked at the day when it writes its note.
        first.stop()
        note = old.directory / "serve/read/postgres"
        note.unlink()
        serve(old, "postgres")
        until("the note", lambda: note.read_text().strip())
        assert server.sql("SELECT DISTINCT settlement_date FROM settlement", "again") == later


def test_days_of_released_versions_arrive(server):
    for release in sorted((REPOSITORY / "tests/released").iterdir()):
        with Venue(config.read(release / "two-days.toml")) as venue:
            (node,), schema = venue.nodes, f"of_{release.name}"
            run("tar", "-xf", release / "two-days.tar.xz", "-C", node.directory)
            node.config["serve"] = {"postgres": server.settings(schema)}
            serve(node, "postgres,report")
            arrives(server, schema)
            tape = csv.DictReader(rialto("log", node.days()[0], "--trades", "--csv").splitlines())
            trades = [trade for trade in tape if trade["kind"] != "bust"]
            assert server.sql("SELECT count(*) FROM executions", schema) == str(2 * len(trades))


def test_tls_and_passwords(server):
    local, files = f"localhost:{server.port}/reports", server.directory
    by_address = f"127.0.0.1:{server.port}/reports"
    own = server.certificate("own")
    server.certificate("rialto", "-CA", "ca.pem", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:FALSE")
    (files / "wrong").write_text(f"{PASSWORD}x\n")
    with Venue() as venue:

        def check(url, outcome, **more):
            """`outcome`: the session's row of pg_stat_ssl, or the error."""
            node, schema = venue.add(market()), f"tls_{len(venue.nodes)}"
            node.config["serve"]["postgres"] = server.settings(schema, url) | more
            reporter = serve(node, "postgres")
            session = f"pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE application_name = 'rialto-serve {schema}'"
            if "|" in outcome:
                until(url, lambda: server.sql(f"SELECT ssl, client_dn FROM {session}") == outcome)
            else:
                reporter.expect(f"postgres: nothing is written now.*{outcome}")
            reporter.stop()
            assert PASSWORD not in reporter.output()

        check(local, "t|")
        check(f"{local}?sslmode=disable", "f|")
        check(f"/reports?host={files}&port={server.port}", "f|")
        check(f"{by_address}?sslmode=verify-ca&sslrootcert={files}/ca.pem", "t|")
        check(f"{by_address}?sslmode=verify-full&sslrootcert={files}/ca.pem", "not valid for name")
        check(f"{local}?sslmode=require&sslrootcert={own}", "UnknownIssuer")
        check(f"{local}?sslcert={files}/rialto.pem&sslkey={files}/rialto.key", "t|/CN=rialto")
        check(local, "password authentication failed", password_file=str(files / "wrong"))
        check(local, "password_file .*missing: No such file", password_file=str(files / "missing"))
        check(f"{local}?options=--default_transaction_read_only%3Don", "the server is read-only")
        server.stop()
        server.start("own")
        check(f"{local}?sslmode=verify-full&sslrootcert={own}", "t|")
        server.stop()
        server.start(None)
        check(f"{local}?sslmode=require", "server does not support TLS")
        check(local, "f|")
        server.stop()
        server.start()
