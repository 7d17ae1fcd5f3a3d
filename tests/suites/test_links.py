"""The feed fits its link: bursts and repair on links that carry less than a tenth of what the publisher can send.

With one interface, orders, repair and both lines share a slow link. With two, each line has a slow link of its own. Orders then
have a fast one, on which a report could easily pass its public message.
"""

import math
import time
from bisect import bisect_right
from contextlib import ExitStack, closing, contextmanager, nullcontext

import pytest
from harness import LONG, LOOPBACK, Venue, cluster_of, config, run, until
from harness.link import Link
from harness.mold import HEADER, Broker, Line, address, blocks, prepare, waiting
from harness.network import another_bridge, bridge_port, bridged

CARRIED, MATCHES = 100_000, 50_000
LINE_MBIT = 15
"""For each line. The opening then takes 2 s, and a lag that allows only cancels has 5 s."""
FAST_MBIT = 1_000
"""For a link that is no bottleneck. Without a rate it would have a queue of only 32 frames."""
FRAMING_BYTES = 66
ONLY_CANCELS = 0x0022
PATHS = ["udp", "af_xdp"]
BOTH_PATHS = pytest.mark.parametrize("path", PATHS)
ALL_SITES = [(path, interfaces) for path in PATHS for interfaces in (1, 2)]


def settings(path="udp", **feed):
    venue = config.under_load(2, ["ALPH"])
    venue["venue"] |= {"trial_day_seconds": 3600, "linger_seconds": 1}
    venue["capacity"] |= {"orders_max": 2 * CARRIED, "price_pages_max": 4, "segment_mib": 8}
    venue["orders"] = {"icebergs": True, "lasting_max": CARRIED}
    venue["gateway"]["key"] = "a1" * 32
    venue["snapshot"]["every_seconds"] = 0
    venue["network"] = {"path": path}
    venue["feed"] |= feed
    return venue


def rest(broker, count, shares, **terms):
    """Enters so many bids, and waits until all are accepted."""
    for sent in range(0, count, 500):
        enough = broker.count("A") + len(broker.enter("B", shares, min(500, count - sent), **terms))
        until("bids are accepted", lambda enough=enough: broker.read() or broker.count("A") == enough)


@pytest.fixture(scope="module")
def yesterday():
    """The data directory of an ended day. It carries `CARRIED` bids of the first session, each for one share."""
    with Venue(settings()) as venue:
        (node,) = venue.nodes
        node.start()
        with closing(Broker(LOOPBACK, node.config["gateway"]["listen"], node.config["session"][0])) as buyer:
            rest(buyer, CARRIED, 1, time_in_force="1")
        node.stop()
        node.config["venue"] |= {"trial_day_seconds": 1, "linger_seconds": 3600}
        node.start()
        until("the day has ended", (node.days()[0] / "closing").exists)
        node.stop()
        assert len(node.days()) == 1
        yield node.data_directory()


class Site:
    """A venue that is not started yet, its links, and a subscriber of each line on the clients' host."""

    def __init__(self, venue, clients, interfaces, undo):
        self.venue, self.clients, self.undo = venue, clients, undo
        self.node = venue.nodes[0]
        """The one that leads."""
        self.brokers = []
        self.asks_for_reports = False
        hosts = [node.host for node in venue.nodes] + [clients]
        path = self.node.config["network"]["path"]
        self.links = {node: [Link(node.host, bridge_port(n), path)] for n, node in enumerate(venue.nodes, 1)}
        """The slow ones of each node."""
        ends = {"a": clients, "b": clients}
        if interfaces == 2:
            for (of_orders,) in self.links.values() if path != "udp" else []:
                of_orders.set_rate(FAST_MBIT)
            self.links = {node: [] for node in venue.nodes}
            for network, name in enumerate("ab"):
                *inside, ends[name] = undo.enter_context(another_bridge(network, hosts))
                for n, (node, host) in enumerate(zip(venue.nodes, inside, strict=True), 1):
                    node.config["feed"][f"interface_{name}"] = host.address
                    self.links[node].append(Link(host, bridge_port(n, network), path))
        self.lines = {name: self.closing(Line(end, self.node.config["feed"][name])) for name, end in ends.items()}
        """Those that must be complete."""
        if len(venue.nodes) > 1:
            *inside, _ = undo.enter_context(another_bridge(2, hosts))
            for member, host in zip(self.node.config["cluster"]["member"], inside, strict=True):
                for node in venue.nodes:
                    its = node.config["cluster"]["member"][member["id"] - 1]
                    its |= {"raft": f"{host.address}:9150", "peer": f"{host.address}:9151"}
            config.write(venue.file, self.node.config)

    def closing(self, thing):
        return self.undo.enter_context(closing(thing))

    def set_rate(self, line_mbit, node=None):
        links = self.links[node or self.node]
        for link in links:
            link.set_rate(line_mbit * 2 / len(links))

    def carry_over(self, yesterday):
        for node in self.venue.nodes:
            run("cp", "-a", yesterday, node.data_directory())
            node.rialto("days", "adopt")

    def log_in(self):
        """Returns the buyer and the seller."""
        gateway = self.node.config["gateway"]["listen"]
        self.brokers = [self.closing(Broker(self.clients, gateway, it)) for it in self.node.config["session"]]
        return self.brokers

    def read(self):
        for receiver in (*self.lines.values(), *self.brokers):
            receiver.read()
        for broker in self.brokers if self.asks_for_reports else []:
            broker.ask_for_missing()

    def wait(self, what, condition):
        return until(what, lambda: self.read() or condition())

    def published(self, kind, count):
        """Waits until each line has so many messages of a kind. A gap fails the test."""

        def is_there():
            for name, line in self.lines.items():
                missing = line.missing()
                assert not missing, f"line {name} lacks {len(missing)} messages, from {missing[0]} to {missing[-1]}"
            return all(line.count(kind) >= count for line in self.lines.values())

        self.wait(f"{count} messages {kind} on each line", is_there)

    def told(self, broker, kind, count):
        """Waits until a broker has so many reports of a kind. Unless it asks for reports, a gap fails the test."""

        def is_there():
            missing = [] if self.asks_for_reports else broker.missing()
            assert not missing, f"{broker.session} lacks {len(missing)} reports, from {missing[0]} to {missing[-1]}"
            return broker.count(kind) >= count

        self.wait(f"{count} reports {kind} for {broker.session}", is_there)

    def sell(self, shares):
        """Sends one order, and returns when it trades. After a long lag the venue may refuse it at first."""
        seller, line = self.brokers[1], next(iter(self.lines.values()))
        executions = line.count("E")

        def trades():
            refusals = seller.count("J")
            seller.enter("S", shares, time_in_force="3")
            self.wait("an answer", lambda: line.count("E") > executions or seller.count("J") > refusals)
            assert set(reasons(seller)) <= {ONLY_CANCELS}
            return line.count("E") > executions

        until("the venue accepts an order", trades)

    def rest_icebergs(self):
        """Logs in on a day without orders. Each of the `MATCHES` shares that it bids for is a peak of its own."""
        buyer, _ = self.log_in()
        rest(buyer, MATCHES // 50, 50, peak=1)
        self.published("A", MATCHES // 50)

    def check_reports_are_not_early(self):
        """The nth execution or cancel that a broker is told of is the nth one on the feed.

        If the lines have links of their own, reports wait only for the faster one.
        """
        lines, pick = list(self.lines.values()), max if len(self.links[self.node]) == 1 else min
        assert lines[0].count("E")
        for broker, kind, public in (*((it, "E", "E") for it in self.brokers), (self.brokers[0], "C", "D")):
            early = []
            for report, message in zip(broker.numbers(kind), lines[0].numbers(public), strict=True):
                assert broker.messages[report][3:9] == lines[0].messages[message][5:11], "their timestamps differ"
                if (ns := pick(line.times[message] for line in lines) - broker.times[report]) > 0:
                    early.append(ns)
            count, most_us = len(early), max(early, default=0) // 1000
            assert count == 0, f"{count} reports {kind} are up to {most_us} us before the feed"

    def check_nothing_was_dropped(self):
        """By the venue's counters, and by those of its links, which must have been the bottleneck."""
        agents = self.node.fresh_status()["agents"]
        counted = {key: agents["publisher"][key] for key in ("datagrams_dropped", "skipped_a", "skipped_b")}
        counted |= {f"egress {key}": agents["gateway_egress"][key] for key in ("datagrams_dropped", "ahead_of_feed")}
        assert not any(counted.values()), counted
        assert "skips packets" not in self.node.process.output()
        assert self.lines["a"].messages == self.lines["b"].messages
        queues = [link.counters() for links in self.links.values() for link in links]
        assert not any(queue["drops"] for queue in queues), queues
        assert sum(queue["overlimits"] for queue in queues) > len(self.lines["a"].packets) / 2, queues


def reasons(broker):
    return [int.from_bytes(broker.messages[number][13:15]) for number in broker.numbers("J")]


@contextmanager
def one_machine(venue_settings, interfaces=1, line_mbit=LINE_MBIT):
    with bridged(2) as (inside, clients), Venue() as venue, ExitStack() as undo:
        config.place(venue.add(venue_settings, inside).config, inside, clients)
        site = Site(venue, clients, interfaces, undo)
        site.set_rate(line_mbit)
        yield site


def trade_in_bursts(site, around=lambda kind, total: nullcontext()):
    """Starts the venue: the opening, one order with `MATCHES` matches, and a mass cancel of the other orders.

    Each burst begins within `around`, which is told its kind of messages and their number.
    """
    with around("A", CARRIED):
        for node in site.venue.nodes:
            node.start(wait=False)
    site.published("A", CARRIED)
    buyer, seller = site.log_in()

    with around("E", MATCHES):
        site.sell(MATCHES)
    site.published("E", MATCHES)
    for broker in (buyer, seller):
        site.told(broker, "E", MATCHES)

    with around("D", CARRIED - MATCHES):
        buyer.cancel_all()
    site.published("D", CARRIED - MATCHES)
    site.told(buyer, "C", CARRIED - MATCHES)
    site.check_reports_are_not_early()


def trade_with_kills(site, recover):
    """Kills the leader in each burst, and calls `recover`. Brokers ask for the reports that a kill has cost them."""

    @contextmanager
    def kill_within(kind, total):
        # At this rate the shortest burst lasts 8 s, so a busy host does not miss it.
        site.set_rate(1)
        yield
        # Both what has left and what has not are more than the 1,024 messages that are always repeated.
        site.published(kind, 2_000)
        for node in site.venue.nodes:
            node.ready()
        site.node.kill()
        site.set_rate(LINE_MBIT)
        site.read()
        assert all(line.count(kind) < total - 2_000 for line in site.lines.values()), "the kill came too late"
        recover()

    site.asks_for_reports = True
    trade_in_bursts(site, kill_within)
    site.check_nothing_was_dropped()


@pytest.mark.parametrize(("path", "interfaces"), ALL_SITES)
def test_bursts_are_complete_on_each_line_and_at_the_brokers(yesterday, path, interfaces):
    with one_machine(settings(path), interfaces) as site:
        site.carry_over(yesterday)
        trade_in_bursts(site)
        site.check_nothing_was_dropped()


@pytest.mark.parametrize(("path", "interfaces"), ALL_SITES if LONG else [("udp", 1), ("af_xdp", 2)])
def test_bursts_are_complete_across_a_kill(yesterday, path, interfaces):
    with one_machine(settings(path), interfaces) as site:
        site.carry_over(yesterday)
        trade_with_kills(site, site.node.start)


@pytest.mark.parametrize(("path", "interfaces"), ALL_SITES if LONG else [("udp", 2), ("af_xdp", 1)])
def test_bursts_are_complete_across_a_failover(yesterday, path, interfaces):
    with cluster_of(settings(path)) as cluster, ExitStack() as undo:
        site = Site(cluster, cluster.clients, interfaces, undo)
        for node in cluster.nodes:
            site.set_rate(LINE_MBIT, node)
        site.carry_over(yesterday)

        def promote():
            old = site.node
            cluster.promote()
            site.node = cluster[cluster.leader()]
            for broker in site.brokers:
                broker.gateway = address(site.node.config["gateway"]["listen"])
            old.start(wait=False)

        trade_with_kills(site, promote)


@BOTH_PATHS
def test_with_one_line_down_the_other_is_complete(yesterday, path):
    with one_machine(settings(path), interfaces=2) as site:
        site.carry_over(yesterday)

        @contextmanager
        def cut_within(kind, _):
            yield
            if kind == "A":
                site.published("A", 2_000)
                del site.lines["a"]
                site.links[site.node][0].cut()

        trade_in_bursts(site, cut_within)
        site.node.process.expect("line A of the feed is down")
        agents = site.node.fresh_status()["agents"]
        assert agents["publisher"]["dropped_a"] > 0 == agents["publisher"]["dropped_b"]


@BOTH_PATHS
def test_a_line_that_is_much_slower_than_the_other_skips(path):
    with one_machine(settings(path), interfaces=2) as site:
        site.node.start()
        site.rest_icebergs()
        site.links[site.node][1].set_rate(LINE_MBIT / 30)
        fast, slow = site.lines["a"], site.lines.pop("b")
        site.sell(MATCHES)
        site.published("E", MATCHES)
        site.node.process.expect("line B of the feed skips packets")
        until("line B has caught up", lambda: slow.read() or slow.next == fast.next)
        assert slow.missing() and slow.messages.items() <= fast.messages.items()
        counters = site.node.fresh_status()["agents"]["publisher"]
        assert counters["skipped_a"] == counters["dropped_a"] == 0
        skipped = len(fast.packets) - len(slow.packets)
        assert skipped <= counters["skipped_b"] <= skipped + counters["heartbeats"]
        assert counters["skipped_b"] == counters["dropped_b"] == counters["datagrams_dropped"]

        site.brokers[0].enter("B", 1)
        site.published("A", fast.count("A") + 1)
        until("line B has the next order", lambda: slow.read() or fast.next - 1 in slow.messages)


@BOTH_PATHS
def test_a_long_lag_of_both_lines_skips_nothing_and_allows_only_cancels(path):
    """The matches need 10 s. So the orders that follow the alarm arrive while the feed still lags."""
    with one_machine(settings(path), interfaces=2, line_mbit=3) as site:
        site.node.start()
        site.rest_icebergs()
        buyer, seller = site.brokers
        (last,) = buyer.enter("B", 1, cents=99)
        site.told(buyer, "A", MATCHES // 50 + 1)
        site.sell(MATCHES)
        site.node.process.expect("the venue accepts only cancels: the feed is")
        buyer.enter("B", 1)
        buyer.cancel(last)

        def lag_ms():
            counters = site.node.status()["agents"]["publisher"]
            return min(counters["lag_a_ms"], counters["lag_b_ms"])

        until("the status has the lag", lambda: lag_ms() >= 5_000)
        site.told(buyer, "C", 1)
        assert reasons(buyer) == [ONLY_CANCELS]
        until("the lag is over", lambda: lag_ms() < 1_000)

        def is_accepted():
            accepted, answers = buyer.count("A"), buyer.count("A") + buyer.count("J")
            buyer.enter("B", 1)
            site.wait("an answer", lambda: buyer.count("A") + buyer.count("J") > answers)
            return buyer.count("A") > accepted

        until("the venue accepts orders again", is_accepted)
        site.sell(1)
        site.published("E", MATCHES + 1)
        for broker in (buyer, seller):
            site.told(broker, "E", MATCHES + 1)
        site.check_reports_are_not_early()
        site.check_nothing_was_dropped()


class Asker:
    """A host that asks for the first messages of `line`, in parts that fit into a packet, with some requests open."""

    PART, PARTS = 25, 40

    def __init__(self, site, source, open_max):
        self.socket = prepare(site.closing(site.clients.udp_socket()))
        self.socket.bind((source, 0))
        self.source, self.open_max = source, open_max
        self.server, self.line = address(site.node.config["feed"]["repair"]), site.lines["a"]
        self.lacks = dict.fromkeys(range(1, self.PARTS * self.PART, self.PART), -math.inf)
        """The first number of each part that it lacks, and when it asked for that part last."""
        self.times, self.bytes = [], 0

    def ask(self, number, count):
        self.socket.sendto(HEADER.pack(self.line.session, number, count), self.server)

    def poll(self):
        """Sends one request at most, so that many hosts do not overflow the server's buffer. True when it has all."""
        for arrival, packet in waiting(self.socket):
            _, number, _ = HEADER.unpack_from(packet)
            assert list(blocks(packet)) == [self.line.messages[n] for n in range(number, number + self.PART)]
            self.times.append(arrival)
            self.bytes += len(packet)
            self.lacks.pop(number, None)
        # The server forgets most requests that have waited for a second, unless they are repeated.
        number = min(list(self.lacks)[: self.open_max], key=self.lacks.get, default=None)
        if number and time.monotonic() > self.lacks[number] + 0.6:
            self.ask(number, self.PART)
            self.lacks[number] = time.monotonic()
        return not self.lacks

    def answers(self, begin, end):
        return bisect_right(self.times, end) - bisect_right(self.times, begin)


def add_addresses(host, numbers):
    """Gives a host more addresses in its network, and returns them."""
    addresses = [f"{host.address.rpartition('.')[0]}.{n}" for n in numbers]
    commands = [f"ip address add {it}/24 dev {host.interface}" for it in addresses]
    run(*host.command("sh", "-ec", "; ".join(commands)))
    return addresses


@BOTH_PATHS
def test_200_hosts_share_repair_beside_a_burst_of_the_live_feed(path):
    with one_machine(settings(path), line_mbit=10) as site:
        sources = add_addresses(site.clients, range(10, 210))
        site.node.start()
        site.rest_icebergs()
        # Answers in the order of the requests would give every second host three times as much.
        hosts = [Asker(site, source, (6, 18)[n % 2]) for n, source in enumerate(sources)]

        def poll():
            time.sleep(0.02)
            return [host.poll() for host in hosts]

        until("each host has an answer", lambda: poll() and all(host.times for host in hosts))
        site.brokers[1].enter("S", MATCHES // 2, time_in_force="3")
        until("all hosts have caught up", lambda: all(poll()))
        site.published("E", MATCHES // 2)
        for broker in site.brokers:
            site.told(broker, "E", MATCHES // 2)

        begin, end = max(host.times[0] for host in hosts), min(host.times[-1] for host in hosts)
        shares = [host.answers(begin, end) for host in hosts]
        mean = sum(shares) / len(shares)
        print(f"while all hosts asked, each got {min(shares)} to {max(shares)} answers")
        assert mean >= 10 and 0.8 * mean <= min(shares) and max(shares) <= 1.2 * mean, shares

        line = site.lines["a"]
        executions = line.numbers("E")
        begin, end = line.times[executions[0]], line.times[executions[-1]]
        live = 2 * sum(size + FRAMING_BYTES for at, size in line.packets if begin < at <= end)
        repair = sum(host.answers(begin, end) * (host.bytes / len(host.times) + FRAMING_BYTES) for host in hosts)
        print(f"during the burst, repair had {repair / (repair + live):.0%} of the link")
        assert 0.05 < repair / (repair + live) < 0.5
        site.check_reports_are_not_early()
        site.check_nothing_was_dropped()
        use = site.node.status()["repair_hosts"]
        assert all(use[it]["messages"] >= Asker.PART * Asker.PARTS for it in sources), use


@BOTH_PATHS
def test_repair_answers_only_allowed_hosts_and_shows_who_asked(path):
    allow = ["10.79.1.10", "10.79.1.16/28"]
    with one_machine(settings(path, allow=allow), line_mbit=FAST_MBIT) as site:
        *allowed, stranger = (Asker(site, it, 4) for it in add_addresses(site.clients, [10, 31, 32]))
        site.node.start()
        site.rest_icebergs()
        for _ in range(3):
            stranger.ask(1, Asker.PART)
        for host in allowed:
            until("an allowed host has caught up", host.poll)
        site.node.process.expect(f"repair refused: {stranger.source} is not in feed.allow")
        status = site.node.fresh_status()
        assert list(waiting(stranger.socket)) == []
        assert status["agents"]["retransmitter"]["not_allowed"] == 3
        use = status["repair_hosts"]
        assert [use[stranger.source][key] for key in ("refused", "messages", "bytes")] == [3, 0, 0]
        for host in allowed:
            host.poll()
            answers = len(host.times)
            counts = {"requests": answers, "messages": answers * Asker.PART, "bytes": host.bytes, "refused": 0}
            assert use[host.source] == counts


@BOTH_PATHS
def test_the_keys_bound_the_rate_of_each_line_and_the_size_of_each_packet(path):
    rate, size = 1_000_000, 600
    venue = settings(path, line_bytes_per_second=rate)
    venue["network"]["packet_bytes"] = size
    with one_machine(venue, line_mbit=FAST_MBIT) as site:
        site.node.start()
        site.rest_icebergs()
        begin = time.time_ns()
        site.sell(MATCHES // 2)
        site.published("E", MATCHES // 2)
        for broker in site.brokers:
            site.told(broker, "E", MATCHES // 2)
        site.check_reports_are_not_early()
        for name, line in site.lines.items():
            sent = 0
            for at, length in (it for it in line.packets if it[0] > begin):
                sent += length + FRAMING_BYTES
                assert sent <= rate * (at - begin) / 10**9 + rate / 100, f"line {name} is too fast"

        def check_sizes(what, packets):
            assert size - 100 < max(length for _, length in packets) <= size, what

        for receiver in (*site.lines.values(), *site.brokers):
            check_sizes(receiver.session, receiver.packets)

        # The venue has old reports only in its log, and new ones in memory.
        buyer = site.brokers[0]
        for number in (buyer.first, buyer.next - 100):
            buyer.packets.clear()
            buyer.ask(number, 100)
            wanted = sum(2 + len(buyer.messages[n]) for n in range(number, number + 100))
            site.wait("a replay", lambda wanted=wanted: sum(it[1] - HEADER.size for it in buyer.packets) >= wanted)
            check_sizes("replay", buyer.packets)

        host = Asker(site, site.clients.address, 1)
        host.ask(1, 1_000)
        check_sizes("repair", until("repair", lambda: [(at, len(packet)) for at, packet in waiting(host.socket)]))
