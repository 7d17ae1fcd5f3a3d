"""The logical replication of docs/postgres.md, on the oldest PostgreSQL that has it and on the newest.

postgres_versions.sh installs both.
"""

import re
import shutil
from pathlib import Path

import pytest
from harness import REPOSITORY, Venue, until
from harness.postgres import Postgres
from test_postgres import market, serve

VERSIONS = Path("/opt/rialto-tests")
MANUAL = (REPOSITORY / "docs/postgres.md").read_text()


def contents(server):
    """Every row of rialto's tables."""
    names = server.sql(
        "SELECT relname FROM pg_class WHERE relnamespace = 'rialto'::regnamespace AND relkind IN ('p', 'r') AND NOT relispartition"
    )
    return {name: sorted(server.sql(f"SELECT * FROM {name}", "rialto").splitlines()) for name in names.split()}


@pytest.mark.parametrize("version", ["oldest", "newest"])
def test_a_subscriber_gets_the_next_days(version):
    programs = VERSIONS / f"postgresql-{version}/bin"
    with (
        Venue(market()) as venue,
        Venue() as other,
        Postgres(venue, programs, True) as source,
        Postgres(other, programs) as copy,
    ):
        (node,) = venue.nodes
        node.config["serve"]["postgres"] = source.settings("rialto")
        node.start()
        reporter = serve(node, "postgres,report")

        def trade_a_day():
            day = node.days()[-1].name
            node.rialto("order", "sell", "ALPH", 10, "10.00", "--user", "BRVO01")
            node.rialto("order", "buy", "ALPH", 10, "10.00", "--user", "ALFA01")
            node.next_day()
            until(f"{day} is stored", lambda: source.ask(f"SELECT result FROM summary WHERE day = '{day}'", "rialto"))
            return day

        def replicates():
            until("the subscriber has all rows", lambda: contents(copy) == contents(source))

        first = trade_a_day()
        source.sql("ALTER TABLE cash ADD COLUMN net numeric GENERATED ALWAYS AS (received - paid) STORED", "rialto")
        copy.script(source.schema())
        copy.script(re.search(r"```sql\n(SELECT format.*?)```", MANUAL, re.S)[1])
        publication = re.search(r"`(CREATE PUBLICATION .*?)`", MANUAL)[1]
        number = int(source.sql("SHOW server_version_num")) // 10_000
        print("PostgreSQL", number)
        if number >= 18:
            publication = publication.replace(")", ", publish_generated_columns = stored)")
            copy.sql("ALTER TABLE cash ALTER COLUMN net DROP EXPRESSION", "rialto")
        source.sql(publication)
        connection = f"host={source.directory} port={source.port} user=postgres dbname=reports"
        copy.sql(f"CREATE SUBSCRIPTION rialto CONNECTION '{connection}' PUBLICATION rialto")
        replicates()

        days = [first, trade_a_day(), trade_a_day()]
        replicates()
        assert sorted(copy.sql("SELECT DISTINCT day FROM executions", "rialto").split()) == days

        # A report that is made again deletes the day's rows first.
        dates = f"SELECT DISTINCT settlement_date FROM settlement WHERE day = '{days[1]}'"
        before = copy.sql(dates, "rialto")
        reporter.stop()
        shutil.rmtree(node.directory / "serve/private/reports" / days[1])
        (node.directory / "serve/read/postgres").unlink()
        node.config["serve"]["settlement"] = {"days": 5}
        serve(node, "postgres,report")
        until("the later date", lambda: copy.sql(dates, "rialto") > before)
        replicates()
