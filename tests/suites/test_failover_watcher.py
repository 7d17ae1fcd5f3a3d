"""The watcher announces a leader's death, however the process ends. The successor says when it has followed a notice."""

import os
import re
import signal

import pytest
from harness import LOOPBACK, Cluster, Host, config, until
from harness.process import has_ended

NOTICE = re.compile(r"notice: node \d, the leader of term (\d+), has ended")


def three_voters(**venue):
    """With a timeout that no pause of the host reaches, and in the sandbox. They do not run yet."""
    settings = config.market(["ALPH"])
    config.add_firm(settings, "ALFA", "A001", "ALFA01")
    settings["venue"] |= venue
    cluster = Cluster(settings, [Host(f"127.0.0.{id}", "lo") for id in (1, 2, 3)], LOOPBACK, [1, 2, 3])
    for node in cluster.nodes:
        node.config["cluster"] |= {"failover": "auto", "election_ms": 1000}
    return cluster


def whole(cluster):
    """Waits until all voters may lead, and the leader has known that for some ticks. Returns that node and its term."""

    def leader():
        status = cluster.status()
        return status["level"] == "full" and all(row["may_lead"] for row in status["members"]) and status

    status = until("all voters may lead", leader)
    applied = cluster.member(status["leader"])["applied"]
    until("five Ticks", lambda: (cluster.member(status["leader"])["applied"] or 0) > applied + 5)
    return cluster[status["leader"]], status["term"]


def noticed(cluster):
    """The terms that notices have ended, as the present processes have told."""
    return [int(term) for node in cluster.nodes for term in NOTICE.findall(node.process.output())]


@pytest.mark.parametrize(
    ("victim", "number"), [("day", signal.SIGKILL), ("parent", signal.SIGKILL), ("day", signal.SIGABRT)]
)
def test_the_successor_follows_the_notice_and_the_status_says_died(victim, number):
    with three_voters() as cluster:
        cluster.start()
        node, term = whole(cluster)
        status = node.status()
        os.kill(status["pid"] if victim == "day" else node.process.pid, number)
        assert until("a notice", lambda: noticed(cluster)) == [term]
        until("another leader", lambda: cluster.status()["leader"] not in (None, status["cluster"]["id"]))
        until("the watcher ends", lambda: has_ended(status["cluster"]["watcher_pid"]))
        assert node.status()["state"] == "died"
        node.process.wait(-number)
        node.start()
        whole(cluster)


def test_a_day_change_and_a_stop_cause_no_notice():
    with three_voters(trial_day_seconds=4, linger_seconds=1) as cluster:
        cluster.start()
        until("the third day", lambda: all(len(node.days()) >= 3 for node in cluster.nodes))
        assert noticed(cluster) == []
        assert not any("watcher" in node.process.output() for node in cluster.nodes)
        family = [pid for node in cluster.nodes for pid in node.process.family()]
        cluster.stop()
        until("no process is left", lambda: all(map(has_ended, family)))


def test_a_leader_that_is_told_to_stop_writes_that_it_follows_before_it_ends():
    with three_voters() as cluster:
        cluster.start()
        node, _ = whole(cluster)
        node.process.signal(signal.SIGTERM)
        node.process.wait(0)
        assert re.search(r"leads: .*follows: .*stopped: ", node.process.output(), re.DOTALL)
        node.start()


def test_without_its_watcher_a_leader_says_so_and_is_replaced_after_the_timeout():
    with three_voters() as cluster:
        cluster.start()
        node, term = whole(cluster)
        status = node.status()
        os.kill(status["cluster"]["watcher_pid"], signal.SIGKILL)
        node.process.expect(r"ERROR.* cluster: the watcher has died")
        until("the status has no watcher", lambda: node.status()["cluster"]["watcher_pid"] is None)
        note = "it has no watcher, so its death would cost a timeout. Restart it"
        until("the cluster names it", lambda: note in cluster.member(status["cluster"]["id"])["notes"])
        assert whole(cluster) == (node, term)
        node.kill()
        until("another leader", lambda: cluster.status()["leader"] not in (None, status["cluster"]["id"]))
        assert noticed(cluster) == []
        node.start()
