"""A cluster replaces its leader by itself, or an operator forces it to continue on fewer machines. Brokers and
subscribers keep their own records, which are compared with the logs at the end. Each case prints what it did and what
was lost.

A host that stalls can cause an election at any time. So the cases ask who leads, and do not assume it. Two times are
promises, and are judged: those from `force` to the first acknowledged order.
"""

import contextlib
import json
import random
import re
import statistics
import struct
import time
from collections import Counter
from decimal import Decimal

import pytest
from harness import LONG, Witnesses, cluster_of, faketime, rialto, run, until
from harness.clients import USERS, Clients, count_feed_packets, settings
from harness.faults import GatewayNetwork, kill_at_once, lossy, move_away, no_fetching, own_disks

CANCELS_ONLY, HALTED = 0x0022, 0x0007
"""Reasons of Rejected."""


@pytest.fixture(autouse=True, params=range(1, 4 if LONG else 2))
def seed(request):
    """With --long each case runs 3 times."""
    random.seed(request.param)
    print(f"\n=== {request.node.name}")


@contextlib.contextmanager
def automatic(config=None, nodes=3, **keys):
    """Three voters with `failover = "auto"`, which do not run yet. `keys` are further keys of `[cluster]`."""
    with cluster_of(config or settings(), nodes) as cluster:
        for node in cluster.nodes:
            node.config["cluster"] |= {"failover": "auto", **keys}
        yield cluster


def start(cluster, rate=2000, *arguments):
    """Starts nodes and clients, and waits until orders are committed."""
    cluster.start()
    clients = Clients(cluster, rate, *arguments)
    cluster.commits()
    return clients


def row_of(cluster, id):
    """The row of `status` for a node that runs. On a busy host it can miss a query."""
    return until(f"node {id} answers", lambda: (row := cluster.member(id))["role"] != "unreachable" and row)


def reaches(cluster, level):
    """Waits for a service level. Returns the leader, and the other voters."""
    status = until(f"level {level}", lambda: (status := cluster.status())["level"] == level and status)
    voters = [row["id"] for row in status["members"] if row["voter"] and row["id"] != status["leader"]]
    return status["leader"], *voters


@contextlib.contextmanager
def measured(cluster):
    """The audit prints the outage around what happens inside."""
    began = time.time_ns()
    yield
    cluster.note("kill", began, time.time_ns())


def rejections(clients):
    """When each Rejected was made, and its reason."""
    bodies = [body for user in USERS for _, body in clients.records(user, b"R") if body[8:9] == b"J"]
    return sorted((clients.made(body[9:17]), int.from_bytes(body[21:23])) for body in bodies)


def alarms(node):
    return re.findall(r"ERROR.* cluster: (.*)", node.process.output())


def test_a_frozen_leader_is_replaced():
    with automatic() as cluster:
        clients = start(cluster)
        leaders = []
        for _ in range(10 if LONG else 3):
            old, *_ = reaches(cluster, "full")
            with measured(cluster):
                cluster[old].freeze()
            end = time.monotonic() + 2
            leaders.append(cluster.commits(but=old))
            time.sleep(max(end - time.monotonic(), 0))
            cluster[old].thaw()
        cluster.commits()
        print(f"the leader was frozen for 2 s, again and again; the next leaders were {leaders}")
        # A subscriber that sees another venue ends with an error. Two contents under one number are a fault of the audit.
        verdict = clients.judge()
        print(f"{verdict['report_copies'] + verdict['feed_copies']} messages came again, each with the same content")


def test_the_shadow_moves_with_the_leader_and_followers_start_from_their_own_snapshots():
    def has_one_shadow(leader):
        seen = [node.status()["snapshot"] for node in cluster.nodes]
        found = [(snapshot["shadow_pid"] is not None, snapshot.get("from_engine", False)) for snapshot in seen]
        return found == [(id == leader, id != leader) for id in (1, 2, 3)]

    config = settings()
    config["snapshot"]["shadow"] = "leader"
    with automatic(config) as cluster:
        clients = start(cluster)
        for _ in range(2):
            _, follower, _ = reaches(cluster, "full")
            applied = cluster[follower].status()["commands_applied"]
            until("a snapshot", lambda n=cluster[follower], a=applied: (n.status()["snapshot"]["command"] or 0) > a)
            cluster[follower].kill()
            cluster[follower].start()
            assert "skipped snapshot" not in cluster[follower].process.output()
            reaches(cluster, "full")
            cluster.promote(follower)
            until("only the leader has a shadow", lambda: has_one_shadow(cluster.leader()))
            cluster.commits()
        assert not any(node.status()["snapshot"]["diverged"] for node in cluster.nodes)
        clients.judge()


# Who ignores whom: 0 is the leader, 1 and 2 are the followers.
PARTITIONS = {
    "the leader is cut off": {0: [1, 2], 1: [0], 2: [0]},
    "the leader hears nobody": {0: [1, 2]},
    "nobody hears the leader": {1: [0], 2: [0]},
    "the leader and one follower do not hear each other": {0: [1], 1: [0]},
    "one follower hears nobody": {1: [0, 2]},
    "nobody hears one follower": {0: [1], 2: [1]},
    "the leader hears one follower, and only the other one hears the leader": {0: [1], 2: [0]},
}


def test_partitions_and_loss_between_the_voters():
    with automatic() as cluster:
        clients = start(cluster)
        for what, ignored in PARTITIONS.items():
            leader, *followers = reaches(cluster, "full")
            ids = [leader, *random.sample(followers, 2)]
            with measured(cluster):
                for place, others in ignored.items():
                    cluster[ids[place]].host.ignore(*(cluster[ids[other]].host for other in others))
            # In each of these two voters still hear each other, so trading must go on.
            print(f"{what}: node {leader} led, and node {cluster.commits(1000)} trades")
            cluster.connect()

        for node in cluster.nodes:
            node.host.ignore(*(other.host for other in cluster.nodes if other is not node))
        reaches(cluster, "no-leader")
        cluster.connect()
        print(f"all were cut off and connected again: node {cluster.commits()} trades")

        with lossy([node.host for node in cluster.nodes], percent=5):
            cluster.commits(20_000 if LONG else 3000)
            for _ in range(3 if LONG else 1):
                old, *_ = reaches(cluster, "full")
                cluster[old].kill()
                print(f"5% loss between the voters: node {old} was killed, and node {cluster.commits(but=old)} trades")
                cluster[old].start()
        clients.judge()


def test_a_follower_that_is_cut_off_and_returns_causes_no_election():
    # This case does count elections. Its timeout is longer than the stalls of a busy host.
    with automatic(election_ms=500) as cluster:
        clients = start(cluster)
        leader, follower, _ = reaches(cluster, "full")
        term = cluster.status()["term"]
        cluster.cut(follower)
        until(f"node {follower} asks for votes", lambda: row_of(cluster, follower)["role"] == "candidate")
        cluster.commits(3000)
        cluster.connect()
        cluster.catch_up()
        reaches(cluster, "full")
        cluster.commits(2000)
        status = cluster.status()
        print(f"node {follower} was cut off, asked for votes, and returned; term {term} before, {status['term']} after")
        assert (status["leader"], status["term"]) == (leader, term)
        clients.judge()


def small_hot_tier():
    """Under load it is full within seconds when the archive stands still."""
    config = settings()
    config["capacity"] |= {"segment_mib": 1, "hot_segments_max": 8}
    return config


def test_a_leader_with_a_full_disk_hands_over():
    with automatic(small_hot_tier()) as cluster, own_disks(cluster) as disks:
        clients = start(cluster, 5000)
        old, *_ = reaches(cluster, "full")
        with measured(cluster):
            disks[old].fill()
            new = cluster.commits(but=old)

        def backlog():
            return next(row["value"] for row in row_of(cluster, old)["criteria"] if row["name"] == "backlog_percent")

        until(f"node {old} would accept cancels only", lambda: backlog() > 55)
        row = row_of(cluster, old)
        print(f"the disk of node {old} was full, and node {new} took over; status: {'; '.join(row['why_not'])}")
        assert not row["may_lead"] and any("archive cannot be written" in why for why in row["why_not"])
        disks[old].free()
        until(f"node {old} may lead again", lambda: row_of(cluster, old)["may_lead"])
        verdict = clients.judge()
        print(f"{verdict['rejected']} orders were refused")
        assert verdict["rejected"] == 0, Counter(reason for _, reason in rejections(clients))


def test_with_all_disks_full_the_cluster_accepts_cancels_only_and_then_halts():
    with automatic(small_hot_tier()) as cluster, own_disks(cluster) as disks:
        clients = start(cluster, 10_000)
        for disk in disks.values():
            disk.fill()
        reaches(cluster, "cancels-only")
        reaches(cluster, "halted")
        time.sleep(0.2)  # brokers send orders meanwhile
        for disk in disks.values():
            disk.free()
        reaches(cluster, "full")
        freed = time.time_ns()
        cluster.commits(2000)
        print("all disks were full: level cancels-only, then halted; with room again: level full")
        clients.judge()

        refused = rejections(clients)
        reasons = Counter(reason for _, reason in refused)
        assert reasons.keys() == {CANCELS_ONLY, HALTED} and refused[0][1] == CANCELS_ONLY, reasons
        begin, end = refused[0][0], next(made for made, reason in refused if reason == HALTED)
        between = Counter(kind for kind, made, _ in clients.reports() if begin < made < end)
        print(f"refused: {reasons[CANCELS_ONLY]} for cancels only, {reasons[HALTED]} for the halt")
        print(f"with cancels only, {between[b'C']} orders were canceled and {between[b'A']} were accepted")
        assert between[b"C"] > 0 and between[b"A"] == 0
        assert clients.accepted(freed, time.time_ns()) > 0


def test_a_leader_whose_gateway_has_no_link_hands_over():
    with automatic() as cluster:
        network = GatewayNetwork(cluster)
        cluster.file = cluster[1].file()
        clients = start(cluster)
        old, *_ = reaches(cluster, "full")
        with measured(cluster):
            network.cable(old, "down")
        new = cluster.commits(but=old)
        row = row_of(cluster, old)
        print(f"the gateway of node {old} lost its link, and node {new} took over; status: {'; '.join(row['why_not'])}")
        assert not row["may_lead"] and "its gateway's link is down" in row["why_not"]
        network.cable(old, "up")
        until(f"node {old} may lead again", lambda: row_of(cluster, old)["may_lead"])
        clients.judge()


def has_logged_book(node, symbol):
    """Whether the node's services show the book that its log gives. It must not be empty."""
    url = f"{node.services.url()}/v1/symbols/{symbol}/book?depth=0"
    # While they read the day, the answer is an error without sides.
    book = json.loads(run(*node.host.command("curl", "-sS", url)))
    served = [(Decimal(price), shares) for price, shares, _ in book.get("asks", []) + book.get("bids", [])]
    text = rialto("replay", node.days()[-1], "--book", symbol).replace(",", "")
    logged = [(Decimal(price), int(shares)) for price, shares in re.findall(r"([\d.]+) +(\d+) shares in", text)]
    return served and served == logged


def repair(cluster, node, count):
    """The first messages of the day's feed, at least so many, by MoldUDP64 requests to the node's repair server."""
    session = b"RIALTOA" + time.strftime("%j", time.strptime(node.days()[-1].name, "%Y-%m-%d")).encode()
    address, port = node.config["feed"]["repair"].split(":")
    messages = []

    def has_all():
        with contextlib.suppress(TimeoutError):
            while len(messages) < count:
                udp.send(struct.pack(">10sQH", session, len(messages) + 1, 1000))
                packet, at = udp.recv(2000), 20
                is_next = int.from_bytes(packet[10:18]) == len(messages) + 1
                while is_next and at < len(packet):
                    length = int.from_bytes(packet[at : at + 2])
                    messages.append(packet[at + 2 : at + 2 + length])
                    at += 2 + length
        return len(messages) >= count

    with cluster.clients.udp_socket() as udp:
        udp.connect((address, int(port)))
        udp.settimeout(1)
        until(f"{node.name} repairs {count} messages", has_all, seconds=30)
    return messages


def test_one_voter_of_three_serves_books_and_repair():
    with automatic() as cluster:
        clients = start(cluster)
        survivor = cluster[reaches(cluster, "full")[1]]
        survivor.services.start()
        published = json.loads(rialto("replay", survivor.days()[-1], "--json"))["feed_next"] - 1
        cluster.commits()
        first, second = (node for node in cluster.nodes if node is not survivor)
        first.kill()
        reaches(cluster, "no-spare")
        second.kill()
        reaches(cluster, "no-leader")
        assert cluster.command("order", "buy", "SYM000", 1, "1.00", "--timeout-ms", 300)[0] == 1
        repaired = repair(cluster, survivor, published)
        until("the services have the book of the log", lambda: has_logged_book(survivor, "SYM000"))
        assert cluster.status()["level"] == "no-leader"
        print(f"{first.name} and {second.name} were killed: level no-spare, then no-leader")
        print(f"{survivor.name} repaired {len(repaired)} messages of the feed, and its services had the book")

        first.start()
        print(f"{first.name} returned, and node {cluster.commits()} trades")
        second.start()
        clients.judge()
        assert repaired == [body[8:] for _, body in clients.records("SUB1", b"F")][: len(repaired)]


def test_at_level_disk_the_cluster_continues_after_all_machines_lost_power():
    with automatic(settings(durability="disk")) as cluster:
        clients = start(cluster)
        for _ in range(5 if LONG else 2):
            with measured(cluster):
                kill_at_once(cluster.nodes)
            for id in (1, 2, 3):
                cluster.erase(id)
            cluster.start()
            print(f"all nodes were killed, lost their memory, and were started; node {cluster.commits()} trades")
        clients.judge()
        assert [len(node.days()) for node in cluster.nodes] == [1, 1, 1]


def test_alarms_for_a_lost_voter_a_copy_that_lags_and_clocks_that_differ():
    expected = ("voter 3 is lost", "copy 4 is more than 1000 ms behind", "the clocks of the nodes differ")
    with automatic(nodes=4) as cluster:
        clients = start(cluster)
        watcher, copy = cluster[1], cluster[4]
        assert not [alarm for alarm in alarms(watcher) if alarm.startswith(expected)]
        cluster[2].stop()
        cluster[2].env = faketime(time.time() + 4)
        cluster[2].start()
        reaches(cluster, "full")
        cluster[3].kill()
        with no_fetching(copy):
            for text in expected:
                print(watcher.process.expect(f"^.*ERROR.* cluster: {text}.*")[0])
            reaches(cluster, "no-spare")
            assert row_of(cluster, 4)["lag_ms"] > 1000 and row_of(cluster, 2)["clock_offset_ms"] > 1000

        cluster[3].start()
        reaches(cluster, "full")
        cluster.promote(2)
        cluster.commits()
        # It returns with a right clock, while the newest times in its log are still in the future.
        cluster[2].stop()
        cluster[2].env = {}
        cluster[2].start()
        cluster.commits()
        print("the node whose clock was 4 s ahead led for a while; then all three faults were repaired")
        for text in expected:
            print(watcher.process.expect(f"^.*cluster: no longer true: {text}.*")[0])
        clients.judge()


def force(node, *arguments, code=0):
    """Runs `rialto cluster force` on that node. Returns what it printed."""
    process = node.spawn("force", "cluster", "force", *arguments)
    process.wait(code)
    print(f"{' '.join(['force', *arguments])} on {node.name}: {process.output().strip()}")
    return process.output()


@pytest.mark.parametrize("stopped", [False, True] if LONG else [False], ids=lambda x: "stopped" if x else "running")
def test_one_of_two_voters_continues_after_force_and_loses_nothing(stopped):
    with cluster_of(settings(), nodes=2, voters=[1, 2]) as cluster:
        # The longest session timeout: a session that ends all the same shows as canceled orders and as a login.
        clients = start(cluster, 10_000, "--cancel-on-disconnect", 15_000)
        cluster[1].kill()
        cluster.erase(1, disk=True)
        reaches(cluster, "no-leader")
        print("node 1 was killed, and its directories were deleted")
        if stopped:
            cluster[2].stop()
        forced = time.time_ns()
        assert "nothing is missing" in force(cluster[2])
        if stopped:
            cluster[2].start()
        assert cluster.commits() == 2

        cluster[1].start()
        until("node 1 is a copy", lambda: row_of(cluster, 1)["role"] == "copy")
        code, text = cluster.command("cluster", "add-voter", 1)
        print(f"node 1 returned empty; add-voter 1: {text.strip()}")
        assert code == 0 and row_of(cluster, 1)["voter"]
        cluster.promote(1)
        assert cluster.commits() == 1 and cluster.status()["generation"] == 2
        verdict = clients.judge()

        first = min(at for kind, made, at in clients.reports() if kind == b"A" and made > forced)
        print(f"an order was acknowledged {(first - forced) / 1e9:.2f} s after force began; {verdict['logins']} logins")
        assert first - forced < 5e9 and verdict["logins"] == len(USERS)
        assert [len(node.days()) for node in cluster.nodes] == [1, 1]


def accept_loss(node):
    """Returns number and timestamp of the last command that is kept, as `force --accept-loss` prints them."""
    text = force(node, "--accept-loss").replace(",", "")
    number, hours, minutes, seconds = re.search(r"ends with command (\d+) .* (\d\d):(\d\d):([\d.]+) ", text).groups()
    return int(number), int((int(hours) * 3600 + int(minutes) * 60 + Decimal(seconds)) * 10**9)


def lost_orders(told, day, end):
    """How many acknowledged orders the day lacks. None of them is older than the timestamp `end`."""
    logged = accepted(day)
    lost = [made for reference, made, _ in told if reference not in logged]
    print(f"of {len(told)} acknowledged orders, {len(lost)} were lost")
    # The commands of one cycle have the same time, and a copy may have only some of them.
    assert all(made >= end for made in lost) and len(lost) < len(told)
    return len(lost)


def holdings(day, *arguments):
    """Cash, and the shares of each symbol, for each account: free and held together."""
    result = Counter()
    for account in (f"A{n:03}" for n in range(len(USERS))):
        text = rialto("replay", day, "--account", account, *arguments).replace(",", "")
        result[account, "cash"] = sum(map(Decimal, re.findall(r"cash (?:free|held) +([\d.]+)", text)))
        for symbol, free, held in re.findall(r"(\w+) +(\d+) free +(\d+) held", text):
            result[account, symbol] = int(free) + int(held)
    return result


def totals(holdings):
    return {asset: sum(n for (_, its), n in holdings.items() if its == asset) for _, asset in holdings}


def accepted(day):
    """The references of the orders in a day's event log."""
    return set(map(int, re.findall(r" Accepted order_ref (\d+)", rialto("log", day, "--log", "event"))))


def acknowledgements(clients):
    """Order reference, timestamp and time of arrival of each Accepted: those of incarnation A, and those of B."""
    days = [], []
    for user in USERS:
        ((changed, _),) = clients.records(user, b"C")
        incarnations = {(at >= changed, login[30:31]) for at, login in clients.records(user, b"L")}
        assert incarnations == {(False, b"A"), (True, b"B")}, incarnations
        for at, body in clients.records(user, b"R"):
            if body[8:9] == b"A":
                days[at >= changed].append((int.from_bytes(body[44:52]), int.from_bytes(body[9:17]), at))
    return days


def test_a_copy_at_a_second_site_becomes_the_exchange():
    config = settings()
    config["capacity"] |= {"orders_max": 400_000, "segment_mib": 16}
    with cluster_of(config, nodes=4) as cluster:
        voters, copy = cluster.nodes[:3], cluster[4]
        move_away(copy, delay_ms=10, loss_percent=1)
        cluster.start()
        clients = Witnesses(cluster, cluster.clients)
        clients.brokers(1, 43_000, random.randrange(1000))
        cluster.commits(10_000)
        began, first, lags = time.monotonic(), row_of(cluster, 1)["committed"], []
        while time.monotonic() - began < (20 if LONG else 3):
            time.sleep(0.1)
            lags.append(cluster.member(4)["lag_ms"])
        rate = (row_of(cluster, 1)["committed"] - first) / (time.monotonic() - began)
        kill_at_once(voters)
        lags = [lag for lag in lags if lag is not None]
        print(f"a copy behind 10 ms of delay and 1% loss, at {rate:.0f} commands/s; then all voters were killed")
        print(f"lag: p50 {statistics.median(lags):.0f} ms, maximum {max(lags)} ms (aim: 100 ms)")

        assert "--accept-loss" in force(copy, code=1)
        assert cluster.status()["leader"] is None and len(copy.days()) == 1
        forced = time.time_ns()
        last, end = accept_loss(copy)
        assert cluster.commits(5000) == 4

        old, packets = voters[0], count_feed_packets(cluster)
        old.start(wait=False)
        until("node 1 stops or copies", lambda: not old.process.alive() or cluster.member(1)["role"] == "copy")
        assert cluster.commits(5000) == 4
        clients.stop()
        outcome = "became a copy" if old.process.alive() else "stopped"
        print(f"node 1 returned, {outcome}, and sent {packets()[0]} packets of the feed")
        assert old.process.alive() or "commands that the cluster does not have" in old.process.output()
        assert packets()[0] == 0 and packets()[3] > 0 and "leads:" not in old.process.output()
        copy.stop()

        day_a, day_b = copy.days()
        told_a, told_b = acknowledgements(clients)
        lost_orders(told_a, day_a, end)
        assert {reference for reference, _, _ in told_b} == accepted(day_b)
        # The copy fetched from one voter. The logs of the others may end earlier.
        states = [json.loads(rialto("replay", node.days()[0], "--json", "--at", last)) for node in voters]
        kept = json.loads(rialto("replay", day_a, "--json"))
        assert kept["commands"] == last and kept in states

        opening, closing = holdings(day_a, "--at", 1), holdings(day_a)
        assert opening != closing == holdings(day_b, "--at", 1)
        assert totals(opening) == totals(closing) == totals(holdings(day_b))
        first = min(at for _, _, at in told_b)
        print(
            f"cash and shares are conserved; {day_b.name} acknowledged an order {(first - forced) / 1e9:.2f} s after force"
        )
        assert first - forced < 10e9


def test_force_takes_the_longest_log_and_an_old_voter_keeps_its_longer_one():
    with cluster_of(settings(), voters=[1]) as cluster:
        cluster.start()
        clients = Witnesses(cluster, cluster.clients)
        clients.brokers(1, 2000, random.randrange(1000))
        old, best, behind = cluster.nodes
        cluster.commits()
        assert "node 1 leads" in force(best, "--accept-loss", code=1)
        cluster.catch_up()
        with no_fetching(behind):
            cluster.commits()
            until("node 2 is ahead", lambda: row_of(cluster, 2)["committed"] > row_of(cluster, 3)["committed"])
            with no_fetching(best):
                cluster.commits()
                old.kill()
            print("copy 3 fell behind, then copy 2; the only voter went on, and was killed")
            assert "node 2 has a longer log" in force(behind, "--accept-loss", code=1)
        _, end = accept_loss(best)
        assert cluster.commits() == 2

        (day,) = old.days()
        packets, before = count_feed_packets(cluster), rialto("log", day, "--log", "command")
        old.start(wait=False)
        old.process.wait(1, 2)
        print(f"node 1 returned: {old.process.expect('^.*has commands that the cluster does not have.*')[0]}")
        assert old.days() == [day] and rialto("log", day, "--log", "command").startswith(before)

        evidence = day.rename(old.directory / "evidence")
        old.start()
        assert cluster.commits() == 2 and row_of(cluster, 1)["role"] == "copy"
        clients.stop()
        command = cluster.catch_up()
        assert packets()[0] == 0 and packets()[1] > 0
        cluster.stop()
        print(f"its day was moved away, and it followed as a copy; all nodes have state {cluster.same_state(command)}")

        told, _ = acknowledgements(clients)
        assert lost_orders(told, best.days()[0], end) > 0
        assert {reference for reference, _, _ in told} <= accepted(evidence)
        print("the day that node 1 kept has all of them")
