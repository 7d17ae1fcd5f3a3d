"""This version in one cluster with the last release, which tests/last_release.sh builds."""

import json
import re
import socket
import subprocess
import time
from collections import defaultdict
from itertools import takewhile

import pytest
from harness import cluster_of, gateways, program, rialto, run, until
from harness.clients import USERS
from harness.clients import settings as plain_settings
from harness.cluster import PEER_PORT, RAFT_PORT
from harness.gateways import FIX, Fix, order
from runner.suite import TARGET
from test_gateways_kill import HOSTS, served, trading
from test_released import core_version, holdings

RELEASED_RIALTO = TARGET / "suites/release/release/rialto"
# The first byte of a datagram between nodes.
CLEAR, ENCRYPTED = 1, 2
END = b"end of the recording"
SO_RCVBUFFORCE = 33


@pytest.fixture
def cluster():
    """Three voters at level `memory` and their services, with the release's programs. None is started."""
    settings = gateways.settings()
    settings["venue"] |= {"trial_day_seconds": 3600, "linger_seconds": 1, "durability": "memory"}
    settings["session"][0] |= {"rate": 100_000, "burst": 100_000}
    settings["snapshot"]["every_seconds"] = 1
    with served(settings) as cluster:
        for node in cluster.nodes:
            node.program = RELEASED_RIALTO
        yield cluster


def promote(cluster, id):
    until(f"node {id} leads", lambda: cluster.command("cluster", "promote", id)[0] == 0)


def upgrade(node):
    """As the changelog says. The node is stopped."""
    node.program = program("rialto")
    del node.config["venue"]["durability"]


def between_nodes(cluster, raw):
    """Sender, receiver, port and payload of each datagram that a raw socket gets from a node. A bundle counts as one."""
    ids = {node.host.address: id for id, node in enumerate(cluster.nodes, 1)}
    raw.settimeout(60)
    while True:
        packet, (source, _) = raw.recvfrom(1 << 16)
        port = int.from_bytes(packet[22:24])
        if source in ids and port in (RAFT_PORT, PEER_PORT):
            yield ids[source], ids.get(socket.inet_ntoa(packet[16:20])), port, packet[28:]


def check_encryption(cluster, leader):
    """Two nodes encrypt all that they send to each other, unless one of them has the release."""
    for id, node in enumerate(cluster.nodes, 1):
        others = {1, 2, 3} - {id}
        ways = [(other, PEER_PORT) for other in others] + [(o, RAFT_PORT) for o in others if leader in (id, o)]
        forms = defaultdict(list)
        with node.host.udp_socket(socket.SOCK_RAW) as raw:
            for sender, receiver, port, payload in between_nodes(cluster, raw):
                if receiver == id:
                    forms[sender, port].append(payload[0])
                if all(len(forms[way]) >= 10 for way in ways):
                    break
        for sender, port in ways:
            has_release = RELEASED_RIALTO in (node.program, cluster[sender].program)
            assert set(forms[sender, port]) == {CLEAR if has_release else ENCRYPTED}, (sender, id, dict(forms))
    for row, node in zip(cluster.status()["members"], cluster.nodes, strict=True):
        assert ("not encrypted" in str(row["notes"])) == (node.program == RELEASED_RIALTO), row


def start_with_days_of(seconds, node):
    node.config["venue"]["trial_day_seconds"] = seconds
    node.start(wait=False)


def log_on(fix):
    def at(host):
        fix.address = host.address, FIX[1]
        return fix.try_login()

    until("the FIX client is logged on", lambda: any(map(at, HOSTS)))
    return fix


def test_three_voters_and_their_services_are_upgraded_under_load(cluster):
    began = time.time()
    with trading(cluster, rate=5000) as (brokers, trading_continues):
        for id in (3, 2, 1):
            promote(cluster, 1 if id != 1 else 2)
            trading_continues()
            cluster.commits(10_000)
            node = cluster[id]
            until("a snapshot of the release", lambda node=node: list(node.days()[0].glob("snapshot*")))
            node.services.process.stop()
            node.stop()
            upgrade(node)
            node.start()
            node.services.start()
            assert "snapshot" in node.process.output()
            until("level full", lambda: cluster.status()["level"] == "full")
            # So each release leads followers of the other one, and each new gateway gets the clients.
            promote(cluster, id)
            trading_continues()
            cluster.commits(10_000)
            check_encryption(cluster, leader=id)

    (day,) = cluster[1].days()
    # The release reads what this version has added to its day.
    assert run(RELEASED_RIALTO, "replay", day, "--verify") == rialto("replay", day, "--verify")
    seconds = int(time.time() - began) + 20
    for node in cluster.nodes:
        start_with_days_of(seconds, node)
    promote(cluster, 1)
    lasting = log_on(brokers.fix).ask("D", "lasting", order("B", 1, 100, tif="1"))
    assert lasting[150] == "0" and len(cluster[1].days()) == 1, lasting
    brokers.fix.is_closed()
    until("the next day", lambda: all(len(node.days()) > 1 for node in cluster.nodes))
    canceled = log_on(Fix()).ask("F", "next-day", {41: "lasting"})
    assert (canceled[150], canceled[37]) == ("4", lasting[37]), canceled
    for node in cluster.nodes:
        until("the day's report", (node.directory / f"serve/private/reports/{day.name}/summary.csv").exists)
    cluster.stop()
    # Each node has changed its release at another command of that day. The day keeps the release's default seal.
    (seal,) = {(node.days()[0] / "audit.seal").read_text() for node in cluster.nodes}
    assert seal.startswith("rialto seal 1\n")
    assert "sealed, digest" in run(RELEASED_RIALTO, "days", "--data", day.parent, "verify", day.name)
    for node in cluster.nodes:
        assert (node.days()[1] / "audit.seal").read_text().startswith("rialto seal 2\n")
        node.rialto("days", "verify")
        assert core_version(node.days()[1]) == core_version(day) + 1
        assert holdings(node.days()[1], "A001") == holdings(day, "A001")


@pytest.mark.parametrize("voters", [[1, 2], [1]], ids=["voter", "copy"])
def test_orders_are_readable_only_while_the_other_node_has_the_release(voters):
    with cluster_of(plain_settings(), nodes=2, voters=voters) as cluster:
        first, second = cluster.nodes

        def is_readable(name):
            with second.host.udp_socket(socket.SOCK_RAW) as raw:
                raw.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 26)
                words = "order", "buy", "SYM000", 10, "1.00", "--user", USERS[0], "--id", name
                until("an order", lambda: cluster.command(*words)[0] == 0)
                cluster.catch_up()
                with first.host.udp_socket() as udp:
                    udp.sendto(END, (second.host.address, PEER_PORT))
                heard = takewhile(lambda one: one[-1] != END, between_nodes(cluster, raw))
                return any(name.encode() in payload for *_, payload in heard)

        def restart(node, release):
            node.stop()
            node.program = release
            node.start()
            cluster.catch_up()

        def released_console():
            words = cluster.clients.command(RELEASED_RIALTO, "cluster", "status", "--json", "--config", cluster.file)
            status = json.loads(subprocess.run(list(map(str, words)), capture_output=True, timeout=60).stdout)
            return [row["role"] != "unreachable" for row in status["members"]]

        first.program = second.program = RELEASED_RIALTO
        cluster.start()
        restart(first, program("rialto"))
        assert is_readable("MIXED")
        until("the release's console hears both", lambda: released_console() == [True, True])
        restart(second, program("rialto"))
        assert not is_readable("UPGRADED")
        assert released_console() == [False, False]
        restart(second, RELEASED_RIALTO)
        assert is_readable("ROLLED-BACK")
        restart(second, program("rialto"))
        assert not is_readable("UPGRADED-AGAIN")


def test_after_the_change_to_disk_a_power_cut_of_all_voters_loses_no_order(cluster):
    prices = []

    def rest_an_order():
        prices.append(f"9.{len(prices):02}")
        code, text = cluster.command("order", "buy", "ALPH", 10, prices[-1])
        assert code == 0, text

    cluster.start()
    rest_an_order()
    for id in (3, 2, 1):
        promote(cluster, 1 if id != 1 else 2)
        cluster[id].stop()
        upgrade(cluster[id])
        cluster[id].start()
        until("level full", lambda: cluster.status()["level"] == "full")
        rest_an_order()
        promote(cluster, id)
        rest_an_order()

    for node in cluster.nodes:
        node.freeze()
    for id in (1, 2, 3):
        cluster[id].kill()
        cluster.erase(id)
    cluster.start()
    assert cluster.status()["generation"] == 1
    assert re.findall(r"10 ALPH at ([\d.]+)", cluster.command("order", "list")[1]) == prices


def test_new_rules_wait_for_a_majority_and_a_late_voter_follows_after_its_upgrade(cluster):
    for node in cluster.nodes:
        node.config["cluster"]["failover"] = "manual"
    cluster.start()
    cluster.stop()
    first, second, third = cluster.nodes
    first.program = program("rialto")
    start_with_days_of(5, first)
    start_with_days_of(5, second)
    first.process.expect("run an older release")
    assert len(first.days()) == 1

    third.program = first.program
    start_with_days_of(5, third)
    second.process.expect(r"Use rialto [\d.]+ or a later release")
    second.process.stop(0, 1, 2)
    second.program = first.program
    second.start()
    until("the late voter ends a day with the new rules", lambda: len(second.days()) > 2)
    cluster.stop()
    assert rialto("replay", second.days()[1], "--verify") == rialto("replay", first.days()[1], "--verify")
