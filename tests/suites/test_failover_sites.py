"""Voters that are far apart or half broken, and changes of a cluster while it trades."""

import re
import time
from itertools import pairwise

import pytest
from harness import LONG, cluster_of, config, until
from harness.clients import Clients, settings
from harness.cluster import RAFT_PORT
from harness.faults import move_away
from test_failover import automatic, measured, reaches, start


def longest_outage_ms(clients, since):
    """The longest time in which no broker was told of an accepted order."""
    times = sorted(at for kind, _, at in clients.reports() if kind == b"A")
    return max(after - before for before, after in pairwise(times) if after > since) // 10**6


@pytest.mark.parametrize("round_trip_ms", [2, 30, 160])
def test_three_sites_lose_nothing_with_one_of_them(round_trip_ms):
    with automatic() as cluster:
        for node in cluster.nodes:
            move_away(node, round_trip_ms / 4, loss_percent=0)
        clients = start(cluster, 1000)
        began = time.time_ns()
        for _ in range(4 if LONG else 1):
            old, *_ = reaches(cluster, "full")
            assert cluster.member(old)["round_trip_ms"] >= round_trip_ms
            cluster[old].kill()
            cluster.erase(old, disk=True)
            cluster.commits(but=old)
            cluster[old].start()
        clients.judge()
        outage_ms = longest_outage_ms(clients, began)
        print(f"three sites {round_trip_ms} ms apart, and the leader's is lost: an outage of {outage_ms} ms")
        assert outage_ms <= 1000 + 10 * round_trip_ms


def edit(cluster, nodes, **keys):
    """Changes `[cluster]` in the files of these nodes one by one, with trading between, and then in the operator's."""
    for node in nodes:
        count = node.process.output().count("reloaded:")
        node.config["cluster"] = {key: value for key, value in (node.config["cluster"] | keys).items() if value}
        node.file()
        until(f"{node.name} reloads", lambda node=node, count=count: node.process.output().count("reloaded:") > count)
        cluster.commits(200)
    config.write(cluster.file, nodes[0].config)


@pytest.mark.parametrize("round_trip_ms", [0, 30, 160] if LONG else [0, 160])
def test_a_voter_and_the_key_are_replaced_while_the_market_trades(round_trip_ms):
    with cluster_of(settings(), nodes=4) as cluster:
        *members, spare = cluster[1].config["cluster"]["member"]
        for node in cluster.nodes:
            node.config["cluster"] |= {"failover": "auto", "member": members}
            if round_trip_ms:
                move_away(node, round_trip_ms / 4, loss_percent=0)
        new = cluster.nodes.pop()
        config.write(cluster.file, cluster[1].config)
        cluster.start()
        # The clients' list has the spare address, so that any voter may lead.
        cluster[1].config["cluster"]["member"] = [*members, spare]
        clients = Clients(cluster, 1000 if round_trip_ms else 2000)
        cluster.commits()
        began = time.time_ns()
        with measured(cluster):
            cluster[3].kill()
            members = [*members[:2], spare | {"id": 3}]
            edit(cluster, cluster.nodes[:2], member=members)
            new.config["cluster"] |= {"node": 3, "member": members}
            cluster.nodes[2] = new
            new.start()
            reaches(cluster, "full")
        old_key, new_key = new.config["cluster"]["key"], "d2" * 32
        for key, second_key in (old_key, new_key), (new_key, old_key), (new_key, None):
            edit(cluster, cluster.nodes, key=key, second_key=second_key)
            reaches(cluster, "full")
        cluster.promote(3)
        cluster.commits()

        assert not any(row["notes"] for row in cluster.status()["members"])
        cluster[2].config["symbol"].append({"name": "NEW"})
        cluster[2].file()
        until("status names the node", lambda: "market in its file" in str(cluster.member(2)["notes"]))
        clients.judge()
        outage_ms = longest_outage_ms(clients, began)
        print(f"a new address and a new key, {round_trip_ms} ms apart: the longest pause was {outage_ms} ms")
        assert outage_ms <= 1000 + 10 * round_trip_ms


def test_a_copy_does_not_flood_a_narrow_line():
    with cluster_of(settings(), nodes=2, voters=[1]) as cluster:
        clients = start(cluster, 10_000)
        cluster[2].stop()
        cluster.commits(15_000)
        clients.stop()
        cluster[2].host.nft(
            "add table ip line",
            "add chain ip line input { type filter hook input priority 0; }",
            f"add rule ip line input udp dport {RAFT_PORT} counter limit rate over 500/second burst 50 packets counter drop",
        )
        cluster[2].start()
        cluster.catch_up()
        sent, dropped = map(int, re.findall(r"counter packets (\d+)", cluster[2].host.nft("list table ip line")))
        print(f"a line of 5 Mbit/s dropped {dropped} of {sent} datagrams")
        assert 0 < dropped < sent / 2


def test_a_leader_whose_syncs_are_slow_hands_over():
    with automatic(settings(durability="disk"), election_ms=1000) as cluster:
        cluster.start()
        old, *_ = reaches(cluster, "full")
        slow = "-e", "trace=fdatasync", "-e", "inject=fdatasync:delay_exit=150000"
        cluster.spawn("slow", ["strace", "-f", *slow, "-p", cluster[old].status()["pid"]])
        until("another node leads", lambda: cluster.leader() != old)
        until("status says why", lambda: "each sync" in str(cluster.member(old)["notes"]))


def test_promote_chooses_again_when_its_choice_is_cut_off():
    with automatic(failover="manual", election_ms=1000) as cluster:
        cluster.start()
        reaches(cluster, "full")
        cluster.cut(1)
        reaches(cluster, "no-leader")
        cluster.promote()
        assert cluster.leader() != 1


def test_a_leader_that_cannot_commit_says_so_and_gives_way_at_promote():
    with automatic(failover="manual", election_ms=300) as cluster:
        clients = start(cluster)
        for node in cluster.nodes[1:]:
            node.host.nft(
                "add table ip mtu",
                "add chain ip mtu input { type filter hook input priority 0; }",
                f"add rule ip mtu input ip saddr {cluster[1].host.address} ip length > 600 drop",
            )
        # The orders that pile up meanwhile make a long entry.
        cluster[1].freeze()
        time.sleep(0.05)
        cluster[1].thaw()
        cluster[1].process.expect("ERROR.*this leader cannot commit")
        until("status names the path", lambda: "long datagrams of node 1" in str(cluster.member(2)["notes"]))
        assert cluster.status()["level"] == "no-leader"
        cluster.promote()
        cluster.commits(but=1)
        clients.judge()
