"""Each rule finds its planted cases in a day of a million orders, and accuses few honest ones."""

import csv
import sqlite3
from contextlib import closing

from harness import REPOSITORY, Venue, config, program, rialto, run, until

DAY = "2026-03-06"
PLANTED = {"same-owner": 10, "layering": 5, "closing-price": 2}
"""Orders. Each has the name of its rule as its id, which no rule looks at."""
MARKET_MAKERS = {f"A{n:03}" for n in range(6)}


def test_planted_cases_are_found():
    with Venue() as venue:
        home = venue.directory / "day"
        run(program("rialto-bench"), "abuse", home)
        options = "--config", home / "rialto.toml"
        services = venue.spawn("services", [program("rialto-serve"), *options, "--only", "report"])
        until("the report", lambda: ": reconciled" in services.output(), 600)
        services.stop()
        found = list(csv.DictReader(rialto("serve", "surveil", DAY, *options).splitlines()))

        with closing(sqlite3.connect(f"file:{home}/serve/private/reports/{DAY}/report.db?mode=ro", uri=True)) as db:
            counts = "SELECT count(*), sum(state IN ('canceled', 'replaced')) FROM orders WHERE state != 'rejected'"
            orders, withdrawn = db.execute(counts).fetchone()
            plain = db.execute(rialto("serve", "surveil", "--sql", "same-owner")).fetchall()
        assert orders >= 1_000_000 and withdrawn > 0.8 * orders
        assert [str(row[6]) for row in plain] == [row["reference"] for row in found if row["rule"] == "same-owner"]

        print(f"\n{orders:,} orders, of which {withdrawn:,} were canceled or replaced")
        for rule, count in PLANTED.items():
            listed = {row["reference"]: row for row in found if row["rule"] == rule}.values()
            honest = [row for row in listed if row["client_order"] != rule]
            print(
                f"{rule}: found {len(listed) - len(honest)} of {count} planted orders; accused {len(honest)} honest ones,"
                f" {sum(row['account'] in MARKET_MAKERS for row in honest)} of them of market makers"
            )
            assert len(listed) - len(honest) == count
            assert len(honest) < orders / 500


def test_a_report_of_release_0_2_is_read(tmp_path):
    release = REPOSITORY / "tests/released/93ff9f6"
    run("tar", "-xf", release / "two-days.tar.xz", "-C", tmp_path)
    settings = config.read(release / "two-days.toml")
    settings["serve"]["owner"] = [{"name": "all", "accounts": [account["name"] for account in settings["account"]]}]
    found = rialto("serve", "surveil", "2026-12-21", "--config", config.write(tmp_path / "rialto.toml", settings))
    executions = (tmp_path / "serve/private/reports/2026-12-21/executions.csv").read_text().splitlines()[1:]
    assert found.count("\nsame-owner,") == len(executions) > 0


def test_the_benchmark_of_records_runs():
    """It fails unless the report of its day reconciles."""
    rows = run(program("rialto-bench"), "records", "--commands", 20_000).splitlines()
    assert [row[:14].strip() for row in rows[-4:]] == ["bare reading", "report", "files", "both"]
