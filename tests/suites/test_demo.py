"""Runs of `rialto demo`: the recorded hour and 43,000 orders a second, also on half a core. Times are not judged."""

import json
import os
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from harness import LONG, Venue, program

DATA = Path(os.environ["RIALTO_SHARED"], "data/aapl_2012-06-21_0930-1030")
HOUR = f"--data {DATA}_commands.csv.gz --bbo {DATA}_bbo_oracle.csv.gz"
FIGURES_OF_THE_HOUR = {
    "matches": 4036,
    "matches_expected": 4036,
    "matches_exact": 4036,
    "shares": 348310,
    "resting": 380,
    "quotes_expected": 23440,
    "quotes_matched": 23395,
}
RATE = "--symbols 100 --rate 43000"
PATHS = ["udp", "af_xdp:native:copy"]


def demo(arguments, meanwhile=lambda pid: None):
    """Runs the demo, checks what must hold for every run, and returns its figures."""
    with Venue() as venue:
        file = venue.directory / "figures.json"
        process = venue.spawn("demo", [program("rialto"), "demo", "--json", file, *arguments.split()])
        try:
            while process.alive():
                meanwhile(process.pid)
                time.sleep(0.02)
        finally:
            process.stop()
        print(process.output())
        figures = json.loads(file.read_text())
    assert figures["unanswered"] == 0
    assert figures["acks"] + figures["rejects"] + figures["not_applied"] == figures["orders_sent"]
    assert figures["reports_equal"] is True
    assert figures["events_verified"] == figures["events"]
    feed = figures["feed"]
    assert (feed["lost"], feed["book_equal"], feed["messages_equal"]) == (0, True, True)
    if HOUR in arguments:
        assert {name: figures[name] for name in FIGURES_OF_THE_HOUR} == FIGURES_OF_THE_HOUR
    return figures


@pytest.mark.parametrize("loss", [0, 0.05])
def test_hour(loss):
    # With loss, a run mostly waits for repeated datagrams, so both paths run at once.
    with ThreadPoolExecutor(len(PATHS) if loss else 1) as pool:
        runs = list(pool.map(lambda path: demo(f"{HOUR} --loss {loss} --path {path}"), PATHS))
    assert [figures["path"] for figures in runs] == PATHS
    assert all((figures["feed"]["repaired"] > 0) == (loss > 0) for figures in runs)


@pytest.mark.parametrize("path", PATHS)
def test_volume(path):
    """A slower venue passes too: it answers later. The demo fails only if an order has waited for 5 s."""
    seconds = 20 if LONG else 4
    figures = demo(f"{RATE} --seconds {seconds} --path {path}")
    assert figures["path"] == path
    assert figures["orders_sent"] >= 43_000 * seconds
    assert figures["rejects"] <= figures["orders_sent"] / 100
    assert figures["executions"] >= figures["orders_sent"] * 0.05


@pytest.mark.parametrize("failover", ["manual", "auto"])
def test_cluster(failover):
    figures = demo(f"--cluster 3 --crash 5 --seconds 6 --failover {failover}")
    cluster = figures["cluster"]
    assert (figures["lost"], figures["doubled"], figures["restarts"]) == (0, 0, 5)
    assert [kill["lost_memory"] for kill in cluster["kills"]] == [False, True, False, True, False]
    assert all(kill["next_leader"] != kill["node"] for kill in cluster["kills"])
    assert [member["id"] for member in cluster["members"]] == [1, 2, 3]
    assert len({member["state_hash"] for member in cluster["members"]}) == 1
    assert 0 < figures["outage_ms"]["p50"] <= figures["outage_ms"]["max"]


def test_cluster_of_two():
    figures = demo("--cluster 2 --seconds 3")
    cluster = figures["cluster"]
    assert figures["orders_sent"] == 30_000
    assert (cluster["nodes"], cluster["kills"], cluster["hashes_equal"]) == (2, [], True)


@pytest.mark.parametrize(
    ("arguments", "reason"),
    [
        ("--cluster 2 --crash 1", "--crash needs --cluster 3"),
        ("--cluster 3 --crash 1 --data orders.csv", "leave out --data"),
        ("--cluster 3 --path af_xdp", "runs on loopback"),
        ("--cluster 3 --days 2", "cannot be used with"),
        ("--failover auto", "--cluster <N>"),
    ],
)
def test_cluster_refuses(arguments, reason):
    refused = subprocess.run([program("rialto"), "demo", *arguments.split()], capture_output=True, text=True)
    assert refused.returncode != 0
    assert reason in refused.stderr


def children(pid, *pattern):
    return subprocess.run(["pgrep", "-P", str(pid), *pattern], capture_output=True, text=True).stdout.split()


def family(pid):
    return [pid, *(member for child in children(pid) for member in family(child))]


@pytest.mark.parametrize(
    ("lives", "arguments"),
    [
        pytest.param(1, f"{HOUR} --loss 0.01", id="recording"),
        (1, f"{RATE} --seconds 8"),
        (3, "--rate 10000 --seconds 8 --crash 2 --signal term"),
        (4, "--rate 10000 --seconds 8 --crash 3 --seed 2"),
        (3, "--rate 10000 --seconds 8 --crash 2 --durability disk --seed 3"),
    ],
)
def test_busy_core(lives, arguments):
    """The exchange may use only one CPU, and shares it with a loop that never sleeps."""
    cpu, *others = map(str, sorted(os.sched_getaffinity(0)))
    assert others, "needs two CPUs"
    confined = set()

    def confine(demo_pid):
        for exchange in children(demo_pid, "-f", " run --config "):
            for pid in set(family(exchange)) - confined:
                # Twice: a thread that was not yet confined may have started another one.
                for _ in range(2):
                    moved = subprocess.run(["taskset", "-a", "-c", "-p", cpu, pid], capture_output=True)
                    confined.update([pid] if moved.returncode == 0 else [])

    with Venue() as venue:
        venue.spawn("loop", ["taskset", "-c", cpu, "sh", "-c", "while :; do :; done"])
        demo(arguments, confine)
    assert len(confined) >= lives
