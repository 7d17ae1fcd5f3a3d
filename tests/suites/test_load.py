"""`rialto load` finds what a venue loses, and says when it is too slow. Packed logs serve every reader."""

import json
import shutil
import signal
import time
import xml.etree.ElementTree as ElementTree
from pathlib import Path

import pytest
from harness import Venue, cluster_of, config, rialto, run, until, veth_pair

PACKED = b"RIALTOSG\x02"


def load(node, *arguments, codes=(0,), meanwhile=None):
    """Runs it beside the node. Returns its figures and what it printed."""
    file = node.directory / "load.json"
    process = node.spawn("load", "load", "--json", file, *arguments)
    if meanwhile:
        process.expect(r"^ +1 s  sent")
        meanwhile(process)
    process.wait(*codes, seconds=120)
    return json.loads(file.read_text()), process.output()


def is_whole(figures):
    """Whether the rate is held depends on the host. Nothing else may be wrong."""
    faults = [fault for fault in figures["faults"] if "waited for" not in fault]
    return faults == [] and figures["answered"] == figures["sent"] > 0 and figures["feed"]["executions_compared"] > 0


@pytest.fixture
def node():
    with Venue(config.under_load(3, ["ALPH", "BETA"])) as venue:
        yield venue.nodes[0]


def test_the_practice_venue_is_measured_and_left_without_open_orders():
    with Venue(config.example()) as venue:
        (node,) = venue.nodes
        node.start()
        node.rialto("order", "buy", "ALPH", 5, "9.00", "--user", "ALFA02")
        chart = node.directory / "load.svg"
        figures, _ = load(node, "--rate", 200, "--seconds", 3, "--shape", "day", "--chart", chart, codes=(0, 1))
        assert is_whole(figures) and figures["sent"] == 600 and figures["latency_us"]["p99"] > 0
        assert figures["feed"]["orders_compared"] > 0 == figures["left_open"]
        until("only the earlier order is open", lambda: node.status()["open_orders"] == 1)
        assert len(ElementTree.parse(chart).findall("{*}path")) == 4

        recorded = node.directory / "orders.csv"
        rows = [
            "34200000000000,N,1,S,1000000,10,",
            "34260000000000,I,2,B,1000000,4,1",
            "34320000000000,C,1,S,1000000,6,",
        ]
        recorded.write_text("\n".join(["time_ns,op,order_id,side,price_e4,qty,expect_resting_order_id", *rows, ""]))
        figures, _ = load(node, "--data", recorded, "--speed", 120, codes=(0, 1))
        assert is_whole(figures) and (figures["sent"], figures["executions"]) == (3, 2) and figures["seconds"] >= 1

        figures, printed = load(node, "--rate", 40_000, "--seconds", 1, "--user", "ALFA02", codes=(1,))
        assert not figures["held"] and "warning: the sessions may send 5,000" in printed


def test_every_reason_for_a_missed_rate_is_named(node):
    for session in node.config["session"]:
        session |= {"rate": 100, "burst": 100}
    node.start()
    _, printed = load(
        node, "--rate", 2_000, "--seconds", 100, "--timeout", 3, codes=(1,), meanwhile=lambda _: node.kill()
    )
    assert "not sent" in printed and "the venue refused" in printed and "were rejected" not in printed


def test_throttling_is_told_apart_from_an_outage(node):
    for session in node.config["session"]:
        session |= {"rate": 40, "burst": 40}
    node.start()
    figures, printed = load(node, "--rate", 600, "--seconds", 3, codes=(1,))
    assert figures["throttled_ms"] > 0 and "while sessions sent above their `rate`" in printed


def test_real_balances_need_yes(node):
    node.config["venue"]["test_keys"] = False
    for number, session in enumerate(node.config["session"]):
        session["key"] = bytes(range(number, number + 32)).hex()
    node.file().chmod(0o600)
    refused = node.spawn("refused", "load")
    refused.wait(1)
    assert "real cash and shares of BRK000, BRK001, BRK002" in refused.output()
    unanswered = node.spawn("unanswered", "load", "--yes", "--timeout", 1)
    unanswered.wait(1)
    assert "no answer from 127.0.0.1:9001" in unanswered.output()


def test_an_outage_is_measured_and_a_venue_that_stays_away_is_a_loss(node):
    def restart(_):
        node.kill()
        time.sleep(0.3)  # A start alone can be too fast to count as an outage.
        node.start()

    node.start()
    figures, _ = load(node, "--rate", 2_000, "--seconds", 4, "--timeout", 60, codes=(0, 1), meanwhile=restart)
    assert is_whole(figures) and figures["outages"]["count"] >= 1 and figures["repeated"] > 0

    figures, _ = load(node, "--seconds", 100, codes=(130, 1), meanwhile=lambda process: process.signal(signal.SIGINT))
    assert is_whole(figures) and figures["left_open"] == 0

    figures, printed = load(node, "--seconds", 100, "--timeout", 3, codes=(1,), meanwhile=lambda _: node.kill())
    assert figures["lost"] > 0 and "the venue gave no answer for 3 s" in printed


def test_acknowledged_orders_that_a_power_cut_takes_are_lost(node):
    def cut_power(_):
        node.kill()
        shutil.rmtree(node.hot)
        node.config["venue"]["incarnation"] = "B"
        node.start()

    node.start()
    figures, printed = load(node, "--rate", 1_000, "--seconds", 9, "--timeout", 30, codes=(1,), meanwhile=cut_power)
    assert figures["lost"] > 0 and "acknowledged orders that are lost" in printed


def test_it_continues_on_the_next_day(node):
    node.config["venue"] |= {"trial_day_seconds": 4, "linger_seconds": 1}
    node.start()
    figures, printed = load(node, "--rate", 500, "--seconds", 9, codes=(1,))
    assert "the day is over" in printed and figures["skipped"] > 0
    assert (figures["lost"], figures["doubled"], figures["feed"]["differences"]) == (0, 0, 0)
    assert "Accepted" in rialto("log", node.days()[1], "--log", "event", "--count", 200)


@pytest.mark.parametrize("path", ["udp", "af_xdp"])
def test_from_another_host_without_the_configuration(path):
    with veth_pair() as (exchange, clients), Venue() as venue:
        settings = config.under_load(2, ["ALPH"])
        config.place(settings, exchange, clients)
        node = venue.add(settings, exchange)
        node.start()
        words = ["--gateway", settings["gateway"]["listen"], "--symbol", "ALPH=20.00", "--path", path, "--yes"]
        feed = settings["feed"]
        words += ["--group-a", feed["a"], "--group-b", feed["b"], "--request", feed["repair"]]
        for session in settings["session"]:
            (venue.directory / session["user"]).write_text(session["key"])
            words += ["--user", session["user"], "--key-file", venue.directory / session["user"]]
        file = venue.directory / "load.json"
        command = clients.command(node.program, "load", "--seconds", 2, "--json", file, *words)
        venue.spawn("load", command).wait(0, 1)
        figures = json.loads(file.read_text())
        assert is_whole(figures) and figures["sent"] == 10_000 and figures["path"].startswith(path)


def forms(day):
    return [segment.read_bytes().startswith(PACKED) for segment in sorted(day.glob("command-*.seg"))]


def test_a_packed_day_is_repaired_restarted_copied_and_unpacked(node):
    node.config["capacity"] |= {"segment_mib": 1, "hot_segments_max": 8}
    node.config |= {"storage": {"pack": True}, "snapshot": {"every_seconds": 0}}
    node.start()
    load(node, "--seconds", 1, "--rate", 120_000, codes=(0, 1))
    (day,) = node.days()
    until(
        "the full segments are packed", lambda: sum(forms(day)) >= 9 and not list(node.hot.glob("*/*-0000000000.seg"))
    )
    heard = json.loads(node.rialto("feed", "--from", 1, "--count", 30_000, "--quiet", "--json"))
    assert (heard["messages"], heard["lost"]) == (30_000, 0)
    node.rialto("backup", "--to", node.directory / "backup")
    node.kill()
    node.config["venue"] |= {"trial_day_seconds": 1, "linger_seconds": 1}
    node.start()
    until("the next day has packed the rest", lambda: all(forms(day)) and (day / "ended").exists())
    node.stop()
    good = node.rialto("days", "verify", day.name)

    def files(directory):
        return {file.name: file.read_bytes() for file in Path(directory).glob("*.seg")}

    copies = node.directory / "copies"
    node.rialto("days", "copy", day.name, "--to", copies)
    node.rialto("days", "compress", day.name, "--to", node.directory)
    run("tar", "-xzf", f"{day.name}.tar.gz", cwd=node.directory)
    node.rialto("days", "unpack", day.name)
    assert not any(forms(day)) and files(day) == files(copies / day.name) == files(node.directory / day.name)
    assert node.rialto("days", "verify", day.name) == good


@pytest.mark.parametrize("log", ["command", "event", "both"])
def test_log_begins_late_in_a_day_without_reading_what_is_before(node, log):
    node.config["capacity"] |= {"segment_mib": 1, "hot_segments_max": 8}
    node.start()
    load(node, "--seconds", 1, "--rate", 60_000, codes=(0, 1))
    node.stop()
    (day,) = node.days()
    late = ["log", day, "--log", log, "--from", 45_000]
    whole, rest = rialto("log", day, "--log", log), rialto(*late)
    assert whole.endswith(rest) and "45000" in rest.split()[:3]
    assert rialto("log", day, "--log", log, "--from", 10**9) == ""

    copy = shutil.copytree(day, node.directory / "copy", ignore=shutil.ignore_patterns("hot"))
    for second in copy.glob("*-0000000001.seg"):
        second.write_bytes(b"damaged")
    assert rialto("log", copy, *late[2:]) == rest


def test_a_new_node_fetches_packed_logs():
    settings = config.under_load(2, ["ALPH"]) | {"storage": {"pack": True}}
    settings["capacity"] |= {"segment_mib": 1, "hot_segments_max": 8}
    with cluster_of(settings, nodes=2, voters=[1]) as cluster:
        cluster[1].start()
        cluster.command("load", "--seconds", 1, "--rate", 100_000)
        until(
            "the first segment is packed and not hot", lambda: not list(cluster[1].hot.glob("*/command-0000000000.seg"))
        )
        until("it is packed", lambda: forms(cluster[1].days()[0])[0])
        cluster[2].start()
        cluster.same_state(cluster.catch_up())
