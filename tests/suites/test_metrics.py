"""Metrics, alerts and the dashboard (docs/monitor.md), with a real Prometheus beside a venue that trades."""

import json
import os
import re
import subprocess
import urllib.request
from contextlib import contextmanager
from pathlib import Path
from urllib.parse import urlencode, urlsplit

from harness import REPOSITORY, Api, Venue, Witnesses, config, run, until

TOOLS = REPOSITORY / os.environ.get("CARGO_TARGET_DIR", "target") / "suites/prometheus/usr/bin"
PROMETHEUS = "127.0.0.1:9090"
RULES = REPOSITORY / "sysconfig/prometheus/rialto.rules.yml"
PANELS = json.loads((REPOSITORY / "sysconfig/grafana/rialto.json").read_text())["panels"]
# Only where trading has TLS, and only with [serve.postgres].
OPTIONAL = {"rialto_certificate_left_seconds", "rialto_postgres_days_waiting"}
OUTAGE = "rialto_day_unserved_seconds"
BUSIEST = "rialto_day_busiest_second_messages"


def scrape(node):
    with urllib.request.urlopen(node.services.url("metrics"), timeout=30) as answer:
        return answer.read().decode()


def metrics(node):
    """The values of the metrics without labels."""
    return {name: float(value) for name, value in re.findall(r"(?m)^(\w+) (\S+)$", scrape(node))}


def becomes(node, name, value):
    until(f"{name} is {value}", lambda: metrics(node).get(name) == value, 60)


@contextmanager
def trading():
    """Yields a node with its services, at which four brokers trade."""
    settings = config.for_witnesses(sessions=4, symbols=3)
    settings["observe"] = {"stages": True}
    limits = {"messages_per_second_max": 1_000_000, "ratio_by_number_max": 1_000_000}
    settings["serve"] = {"public": "127.0.0.1:0", "metrics": "127.0.0.1:0", "regulation": limits}
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        becomes(node, "rialto_serving", 1)
        witnesses = Witnesses(venue)
        witnesses.brokers(1, 400, seed=1)
        becomes(node, "rialto_sessions", 4)
        yield node
        witnesses.stop()
        node.stop()


def start_prometheus(node):
    target = urlsplit(node.services.url("metrics")).netloc
    settings = {
        "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
        "rule_files": [str(RULES)],
        "scrape_configs": [{"job_name": "rialto", "static_configs": [{"targets": [target]}]}],
    }
    (node.venue.directory / "prometheus.yml").write_text(json.dumps(settings))
    options = "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb", f"--web.listen-address={PROMETHEUS}"
    node.venue.spawn("prometheus", [TOOLS / "prometheus", *options]).expect("Server is ready")


def ask_prometheus(query):
    return Api(f"http://{PROMETHEUS}").get("/api/v1/query?" + urlencode({"query": query}))["data"]["result"]


def queries_of_panels():
    for panel in PANELS:
        for target in panel["targets"]:
            query = target["expr"].replace("$__rate_interval", "5s").replace("$instance", ".+")
            yield query.replace('instance="', 'instance=~"')


def metrics_of_alerts():
    """Without those of a cluster, which test_failover_services.py checks."""
    expressions = re.findall(r"expr:(.*?)\n +(?:for|labels):", RULES.read_text(), re.DOTALL)
    return set(re.findall(r"rialto_(?!cluster_)\w+", " ".join(expressions))) - OPTIONAL


def test_alerts_are_valid_and_fire_in_their_cases():
    run(TOOLS / "promtool", "check", "rules", RULES)
    run(TOOLS / "promtool", "test", "rules", Path(__file__).with_name("alert_cases.yml"))


def test_each_panel_has_a_description_and_shows_no_stale_figure():
    for panel in PANELS:
        assert panel["description"], panel["title"]
        # A query over a range would show the last value of an exchange that has been down for an hour.
        assert panel["type"] != "stat" or all(target["instant"] for target in panel["targets"]), panel["title"]


def test_metrics_are_well_formed_and_name_no_user_account_or_firm():
    with trading() as node:
        text = scrape(node)
    subprocess.run([TOOLS / "promtool", "check", "metrics"], input=text, text=True, check=True)
    assert not re.findall(r"(?m)^.*(?:BRK0|A00\d|F00\d).*", text)


def test_a_healthy_venue_has_data_for_each_panel_and_alert_and_no_alert_fires():
    queries = [*queries_of_panels(), *sorted(metrics_of_alerts())]
    assert len(queries) > 25
    with trading() as node:
        start_prometheus(node)
        assert Api(node.services.url()).ask("GET", "/v1/status")[0] == 200  # for the panels of requests
        for query in queries:
            until(f"a result of {query}", lambda query=query: ask_prometheus(query), 30)
        # The clock is the host's, and may be wrong.
        assert not ask_prometheus('ALERTS{alertstate="firing",alertname!="RialtoClockWrong"}')


def test_an_outage_is_counted_and_no_restart_forgets_the_figures_of_the_day():
    with trading() as node:
        node.applies(1000)
        node.kill()
        becomes(node, "rialto_serving", 0)
        until("the outage counts", lambda: metrics(node).get(OUTAGE, 0) > 2, 60)
        assert "rialto_open_orders" not in metrics(node), "an old status file is shown as if it were new"

        node.start()
        becomes(node, "rialto_serving", 1)
        node.applies(100)
        before = metrics(node)
        assert before[OUTAGE] > 2
        assert before[BUSIEST] > 0
        assert before["rialto_clock_record_failed"] == 0

        node.services.process.kill()
        node.services.start()
        until("the busiest second is known again", lambda: metrics(node).get(BUSIEST, 0) >= before[BUSIEST], 60)
        becomes(node, "rialto_services_behind_records", 0)
        # On a busy host there may be more by now.
        assert metrics(node)[OUTAGE] > before[OUTAGE] - 0.001
