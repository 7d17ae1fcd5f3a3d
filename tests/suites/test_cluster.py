"""Nodes of a cluster are cut off, frozen, killed, erased and promoted. Brokers and subscribers keep their own records,
which are compared with the logs at the end. Each case prints what it did and what was lost.

Two times are promises, and are judged: the start after `kill -9` of all nodes, and the answer of `cluster status`.
"""

import contextlib
import hashlib
import json
import random
import re
import signal
import socket
import struct
import time

import pytest
from harness import LONG, cluster_of, rialto, until
from harness.clients import USERS, Clients, count_feed_packets, settings
from harness.cluster import PEER_PORT, RAFT_PORT


@pytest.fixture(autouse=True, params=range(1, 21 if LONG else 2))
def seed(request):
    """With --long each case runs 20 times."""
    random.seed(request.param)
    print(f"\n=== {request.node.name}")


@contextlib.contextmanager
def trading(rate=2000, **shape):
    """A running cluster, led by node 1, and its clients."""
    with cluster_of(settings(), **shape) as cluster:
        cluster.start()
        clients = Clients(cluster, rate)
        assert clients.trade() == 1
        yield cluster, clients


def without_leader(cluster):
    until("no node leads", lambda: cluster.status()["leader"] is None)


def refused(cluster, *id):
    """`promote` must fail. Returns the reason."""
    code, text = cluster.command("cluster", "promote", *id)
    print(f"promote {' '.join(map(str, id))}: {text.strip()}")
    assert code == 1
    return text


def test_a_leader_that_is_cut_off_from_the_voters_tells_clients_nothing_new():
    with trading() as (cluster, clients):
        cluster.cut(1)
        cut = time.time_ns()
        without_leader(cluster)
        time.sleep(1)
        promoted = time.time_ns()
        cluster.promote()
        leader = clients.trade()
        assert leader != 1
        cluster.connect()
        print(f"node 1 was cut off from the voters, node {leader} was promoted, node 1 was connected again")
        clients.judge()

        sent = sum(cut < at < promoted for user in USERS for at, _ in clients.records(user, b"M"))
        reports = sum(cut < made < promoted for _, made, _ in clients.reports())
        feed = [clients.made(body[13:19]) for _, body in clients.records("SUB1", b"F")]
        published = sum(cut < made < promoted for made in feed)
        print(f"until the promotion brokers sent {sent} messages; reports {reports}, feed messages {published}")
        assert sent > 0 and feed[0] < cut and feed[-1] > promoted
        assert (reports, published) == (0, 0)


def leave_node_3_behind(cluster, clients):
    """Returns the times between which at least 10,000 orders are to be accepted without node 3."""
    cluster.cut(3)
    cut = time.time_ns()
    clients.trade(30_000)  # less than half of the messages are new orders
    return cut, time.time_ns()


def test_a_voter_that_is_behind_does_not_lead_without_the_acknowledged_orders():
    with trading(rate=10_000) as (cluster, clients):
        alone = leave_node_3_behind(cluster, clients)
        cluster[1].kill()
        cluster.erase(1, disk=True)
        cluster.connect()
        code, text = cluster.command("cluster", "promote", 3)
        print(f"node 3 was cut off; node 1 was killed and erased; promote 3: exit code {code}: {text.strip()}")
        # If node 3 leads now, the audit shows whether it had waited for all orders.
        assert code == 0 or (code == 1 and re.search(r"\b(node|promote) 2\b", text))
        cluster.promote(2)
        assert clients.trade() == 2
        cluster[1].start()
        print("node 2 was promoted; node 1 returned empty")
        clients.judge()
        print(f"{(accepted := clients.accepted(*alone))} orders were acknowledged without node 3")
        assert accepted >= 10_000


def test_nobody_leads_while_only_a_frozen_leader_has_the_acknowledged_orders():
    with trading(rate=10_000) as (cluster, clients):
        alone = leave_node_3_behind(cluster, clients)
        cluster[1].freeze()
        cluster[2].kill()
        cluster.erase(2)
        cluster[2].start(wait=False)
        cluster.connect()
        until("node 2 recovers", lambda: cluster.member(2)["role"] == "recovering")
        print("node 3 was cut off; node 1 was frozen; node 2 lost its memory; node 3 was connected again")
        for id in ([3], [2], []):
            refused(cluster, *id)
            assert cluster.status()["leader"] is None
        assert cluster.member(2)["why_not"] and not cluster.member(2)["may_lead"]
        cluster[1].thaw()
        print(f"node 1 continued, and node {clients.trade()} leads")
        clients.judge()
        print(f"{(accepted := clients.accepted(*alone))} orders were acknowledged without node 3")
        assert accepted >= 10_000


def test_trading_continues_after_kill_9_of_all_nodes():
    with trading() as (cluster, clients):
        for node in random.sample(cluster.nodes, 3):
            node.kill()
        started = time.time_ns()
        cluster.start()
        clients.trade()
        clients.judge()
        first = min(at for kind, made, at in clients.reports() if kind == b"A" and made > started)
        print(f"all nodes were killed; an order was acknowledged {(first - started) / 1e9:.2f} s after their start")
        assert first - started < 5e9


def test_trading_continues_after_an_orderly_stop_and_the_loss_of_all_memory():
    with trading() as (cluster, clients):
        cluster.stop()
        for id in (1, 2, 3):
            cluster.erase(id)
        cluster.start()
        clients.trade()
        print("all nodes were stopped under load, lost their memory, and were started")
        clients.judge()
        assert [len(node.days()) for node in cluster.nodes] == [1, 1, 1]


def test_a_silent_session_with_cancel_on_disconnect_keeps_its_orders():
    def resting():
        return json.loads(rialto("replay", cluster[2].days()[-1], "--json"))["resting"]

    with cluster_of(settings()) as cluster:
        cluster.start()
        clients = Clients(cluster, 2000, "--cancel-on-disconnect", 1000, "--messages", 400)
        clients.broker.expect("^idle")
        cluster.catch_up()
        orders, silent = resting(), time.time_ns()
        assert orders > 0
        for outage in (0, 2):
            old = cluster[cluster.leader()]
            old.kill()
            time.sleep(outage)
            cluster.promote()
            old.start()
            time.sleep(2)  # a session that the new leader does not hear ends in this time
            cluster.catch_up()
            print(f"{old.name} was killed, another was promoted {outage} s later; {resting()} of {orders} orders rest")
            assert resting() == orders

        frozen = time.time_ns()
        clients.broker.signal(signal.SIGSTOP)
        until("the orders of a broker that is really gone are canceled", lambda: resting() == 0)
        clients.broker.signal(signal.SIGCONT)
        print("the broker was frozen, and its orders were canceled")
        clients.judge()
        assert not [kind for kind, made, _ in clients.reports() if silent < made < frozen]


def test_hand_overs_under_load():
    count = 20 if LONG else 5
    with trading(rate=20_000) as (cluster, clients):
        leader, first = 1, time.time_ns()
        for _ in range(count):
            leader = random.choice([id for id in (1, 2, 3) if id != leader])
            began = time.time_ns()
            cluster.promote(leader)
            cluster.note("kill", began, time.time_ns())  # the audit measures the pause around it
            assert clients.trade(8000) == leader
        last = time.time_ns()
        verdict = clients.judge()
        sent = sum(first < at < last for user in USERS for at, _ in clients.records(user, b"M"))
        print(
            f"{count} hand-overs at {sent * 1e9 / (last - first):.0f} messages/s; not applied {verdict['not_applied']}"
        )
        print("pause: p50 {p50} ms, maximum {max} ms (aim: 50 ms)".format(**verdict["pause_ms"]))
        assert verdict["restart_ms"]["samples"] == count, "each leader has acknowledged orders"


def test_a_copy_follows_serves_nobody_and_delays_nothing():
    with trading(rate=10_000, nodes=2, voters=[1]) as (cluster, clients):
        copy, packets = cluster[2], count_feed_packets(cluster)
        row = cluster.member(2)
        assert (row["role"], row["voter"], row["may_lead"]) == ("copy", False, False)
        refused(cluster, 2)
        key = cluster.directory / "key"
        key.write_text(copy.config["session"][0]["key"])
        login = "--gateway", copy.config["gateway"]["listen"], "--user", USERS[0], "--key-file", key
        code, text = cluster.command("order", "buy", "SYM000", 1, "1.00", *login, "--timeout-ms", 1000)
        assert code == 1 and "do not lead" in text, text

        copy.freeze()
        clients.trade(10_000)
        copy.thaw()
        cluster.catch_up()
        copy.kill()
        cluster.erase(2)
        clients.trade(10_000)
        copy.start()
        print("trading went on while the copy was frozen, and while it was away and lost its memory")
        clients.judge()
        print(f"feed packets of the voter and of the copy: {packets()}")
        assert packets()[0] > 0 and packets()[1] == 0


def order(cluster, side, user):
    """Sends an order until it is accepted: between days nobody answers."""
    words = "order", side, "SYM000", 10, "1.00", "--user", user, "--timeout-ms", 1000
    until(f"{user} {side}s", lambda: cluster.command(*words)[0] == 0)


def has_closed(node, day):
    return (node.directory / "data" / day / "closing").exists()


def trade_in_each_day(cluster, count):
    """Trades until node 1 has closed so many more days, and returns their names."""
    days = []
    for _ in range(count):
        order(cluster, "buy", USERS[0])
        order(cluster, "sell", USERS[1])
        days.append(cluster[1].days()[-1].name)
        until(f"day {days[-1]} is closed", lambda: has_closed(cluster[1], days[-1]))
    return days


def digests(node, name):
    """Of a day's closing balances, seal and segments. The last 8192 bytes of a segment say when its node has synced it.
    Each node packs a day in its own time, and a copy has plain segments."""
    node.rialto("days", "copy", name, "--to", "plain")
    day = node.directory / "plain" / name
    files = {file.name: file.read_bytes()[:-8192] for file in day.glob("*.seg")}
    assert len(files) >= 2 and all(files.values())
    files |= {name: (day / name).read_bytes() for name in ("closing", "audit.seal")}
    return {name: hashlib.sha256(content).hexdigest() for name, content in files.items()}


def same_days(cluster, days):
    """Waits until all nodes have closed these days, and stops them. The logs and the closing balances are equal."""
    for node in cluster.nodes:
        until(f"{node.name} closes {days[-1]}", lambda node=node: has_closed(node, days[-1]))
    cluster.stop()
    for day in days:
        first, *others = [node.directory / "data" / day for node in cluster.nodes]
        for other in others:
            assert rialto("replay", other, "--verify") == rialto("replay", first, "--verify")
            assert rialto("log", other) == rialto("log", first)
        expected, *found = [digests(node, day) for node in cluster.nodes]
        assert all(digest == expected for digest in found), (day, expected, found)
        for node in cluster.nodes:
            assert re.search(rf"^{day} .* ended ", node.rialto("days"), re.MULTILINE)
    for node in cluster.nodes:
        node.rialto("days", "verify")
    print(f"lost 0: days {', '.join(days)} are equal on all nodes, byte for byte")


@pytest.mark.parametrize("voters", [[1, 2, 3], [1]], ids=["voter", "copy"])
def test_a_node_that_was_away_for_two_days_gets_them(voters):
    with cluster_of(settings(trial_day_seconds=2, linger_seconds=1), voters=voters) as cluster:
        cluster.start()
        order(cluster, "buy", USERS[0])
        cluster[3].kill()
        days = trade_in_each_day(cluster, 3)
        assert not {day.name for day in cluster[3].days()} & set(days[1:])
        cluster[3].start(wait=False)
        print(f"node 3 was killed, missed {days[1]} and {days[2]}, and returned")
        days += trade_in_each_day(cluster, 1)
        same_days(cluster, [day.name for day in cluster[1].days() if day.name <= days[-1]])


def test_a_cluster_begins_with_the_next_day():
    with cluster_of(settings(trial_day_seconds=3600, linger_seconds=1)) as cluster:
        first, table = cluster[1], cluster[1].config.pop("cluster")
        first.start()
        order(cluster, "buy", USERS[0])
        first.stop()
        first.config["cluster"] = table
        for node in cluster.nodes:
            node.start(wait=False)
        first.ready()
        order(cluster, "sell", USERS[1])
        (alone,) = first.days()
        assert len(rialto("log", alone, "--trades", "--csv").splitlines()) == 2, "the day's first order has traded"
        assert cluster[2].days() == cluster[3].days() == []
        print(f"[cluster] was added during {alone.name}, and node 1 continued that day alone")

        cluster.stop()
        for node in cluster.nodes:
            node.config["venue"]["trial_day_seconds"] = 2
            node.start(wait=False)
        until("the next day", lambda: len(first.days()) > 1)
        order(cluster, "buy", USERS[0])
        day = first.days()[1].name
        same_days(cluster, [day])
        account = rialto("replay", cluster[3].directory / "data" / day, "--account", "A000")
        assert "1,000,000,010" in account, f"the shares that were bought in {alone.name}:\n{account}"


def overhear(sender, receiver, port):
    """The payload of the next UDP datagram that one node gets from another on this port, alone.

    Over veth a raw socket sees a bundle of datagrams as one packet. Sent again, that has a wrong MAC.
    """
    with receiver.host.udp_socket(socket.SOCK_RAW) as raw:
        raw.settimeout(60)
        while True:
            packet, (source, _) = raw.recvfrom(2000)
            ports = struct.unpack_from("!HH", packet, 20)
            payload = packet[28:]
            # Each datagram begins with its version and its sender's salt.
            is_alone = payload.count(payload[:17]) == 1
            if source == sender.host.address and ports == (port, port) and is_alone:
                return payload


@pytest.mark.parametrize(("agent", "port"), [("cluster_raft", RAFT_PORT), ("cluster_peer", PEER_PORT)])
def test_bad_datagrams_are_counted_and_dropped(agent, port):
    with trading() as (cluster, clients), cluster[1].host.udp_socket(socket.SOCK_RAW) as raw:
        real = overhear(cluster[1], cluster[2], port)
        for counter, payload in [
            ("old_number", real),
            ("wrong_mac", real[:-1] + bytes([real[-1] ^ 1])),
            ("wrong_mac", b"?"),
            ("malformed", overhear(cluster[3], cluster[1], port)),  # authentic, but for another node
        ]:

            def count(counter=counter):
                return cluster[2].status()["agents"][agent][counter]

            before = count()
            for _ in range(20):
                # With the ports of node 1, so that only the content is wrong.
                header = struct.pack("!4H", port, port, 8 + len(payload), 0)
                raw.sendto(header + payload, (cluster[2].host.address, 0))
            until(f"{agent}.{counter} counts 20 datagrams", lambda before=before: count() >= before + 20)
        with cluster.clients.udp_socket() as udp:
            for node in cluster.nodes * 200:
                udp.sendto(random.randbytes(random.randrange(1473)), (node.host.address, port))
        assert clients.trade() == 1
        print(
            f"repeated, changed, short, misdirected and random datagrams were sent; node 2: {cluster[2].status()['agents'][agent]}"
        )
        clients.judge()


def test_status_names_a_node_with_another_key():
    with trading() as (cluster, clients):
        odd = cluster[3]
        for table in ("cluster", "gateway"):
            odd.stop()
            right, odd.config[table]["key"] = odd.config[table]["key"], "ee" * 32
            odd.start(wait=False)

            def reasons(name=f"{table}.key"):
                return [why for why in cluster.member(3)["why_not"] if name in why]

            why = until(f"status names {table}.key of node 3", reasons)[0]
            print(f"node 3 was started with another {table}.key; status: {why}")
            assert why in cluster.command("cluster", "status")[1]
            assert not cluster.member(3)["may_lead"]
            refused(cluster, 3)
            assert clients.trade() == 1
            odd.config[table]["key"] = right
        odd.stop()
        odd.start()
        clients.judge()


def test_status_answers_within_a_second_without_a_leader():
    def roles():
        seconds = []
        for _ in range(3):  # the host can stall once
            began, status = time.monotonic(), cluster.status()
            seconds.append(time.monotonic() - began)
        print(f"status: leader {status['leader']}, level {status['level']}, after {min(seconds):.2f} s")
        assert min(seconds) < 1 and status["leader"] is None and status["level"] == "no-leader"
        assert cluster.command("cluster", "status")[0] == 1
        return [row["role"] for row in status["members"]]

    with cluster_of(settings()) as cluster:
        assert roles() == ["unreachable"] * 3
        cluster.start()
        until("level full", lambda: cluster.status()["level"] == "full")
        status = cluster.status()
        assert status.keys() >= {"leader", "term", "generation", "level", "day", "members"}
        assert status["day"] == cluster[1].days()[-1].name
        columns = {"id", "role", "voter", "committed", "applied", "archived", "lag_ms", "may_lead", "why_not"}
        assert all(row.keys() >= columns for row in status["members"])
        until("status.json has the node's row", lambda: cluster[2].status()["cluster"]["role"] == "follower")
        cluster[1].freeze()
        without_leader(cluster)
        assert roles() == ["unreachable", "follower", "follower"]
