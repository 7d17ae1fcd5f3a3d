"""Orders, line A, line B and Raft on networks of their own: what one loses costs the others nothing."""

import json
import re
import signal
import time
from contextlib import ExitStack, contextmanager

import pytest
from harness import LONG, Venue, cluster_of, config, program, run, until, veth_pair
from harness.clients import Clients, settings
from harness.network import another_bridge, another_pair

BOTH_PATHS = pytest.mark.parametrize("path", ["udp", "af_xdp"])


class Colocation:
    """A venue that is not started yet and its clients' host, joined by three veth pairs."""

    def __init__(self, venue, hosts, path):
        self.venue, (inside, self.outside) = venue, hosts
        settings = config.under_load(4, ["ALPH", "BETA"])
        config.place(settings, inside, self.outside)
        settings["network"] = {"path": path}
        self.node, self.lines = venue.add(settings, inside), {}
        for name in "ab":
            self.connect(name)
            settings["feed"][f"interface_{name}"] = self.lines[name][0].address
            venue.line_options += [f"--interface-{name}", self.lines[name][1].address]

    def connect(self, name):
        self.lines[name] = another_pair("ab".index(name), self.node.host, self.outside)

    def set_link(self, name, state, end=1):
        """At end 1, the subscriber's, the venue's interface loses its carrier."""
        host = self.lines[name][end]
        host.ip("link", "set", host.interface, state)

    def client(self, *words):
        options = "--config", self.node.file(), "--interface", self.outside.address, *self.venue.line_options
        return self.venue.spawn(words[0], self.outside.command(program("rialto"), *words, *options))

    def hears(self, name):
        """Waits until the subscriber's end of a line gets frames."""
        host = self.lines[name][1]

        def frames():
            return json.loads(host.ip("-s", "-j", "link", "show", host.interface))[0]["stats64"]["rx"]["packets"]

        enough = frames() + 100
        until(f"line {name} sends", lambda: frames() > enough)

    @contextmanager
    def trading(self, rate):
        """Orders flow meanwhile. All must be answered, and the subscriber must need no repair."""
        file = self.node.directory / "load.json"
        load = self.client("load", "--yes", "--rate", rate, "--seconds", 180, "--json", file)
        load.expect(r"^ +1 s  sent")
        yield
        load.signal(signal.SIGINT)
        load.wait(130, 1)  # whether the rate is held depends on the host
        figures = json.loads(file.read_text())
        print(f"{figures['sent']} orders, {figures['rate']:.0f} a second; feed: {figures['feed']}")
        assert figures["answered"] == figures["sent"] > 0 == figures["lost"] == figures["doubled"]
        assert figures["feed"]["executions_compared"] > 0
        assert [figures["feed"][name] for name in ("repaired", "lost", "differences")] == [0, 0, 0]

    def state(self, name):
        line = self.node.status()["lines"][name]
        return line["path"].partition(":")[0], line["is_up"]


@pytest.fixture
def site(path):
    with veth_pair() as hosts, Venue() as venue:
        yield Colocation(venue, hosts, path)


@BOTH_PATHS
def test_line_a_is_down_and_then_line_b(site, path):
    site.node.start()
    assert site.state("a") == site.state("b") == (path, True)
    with site.trading(43_000):
        for name, end in ("a", 1), ("b", 0):
            site.set_link(name, "down", end)
            time.sleep(5)
            site.node.process.expect(f"ERROR line {name.upper()} of the feed is down")
            until("the status says so", lambda name=name: site.state(name) == (path, False))
            site.set_link(name, "up", end)
            site.hears(name)
            time.sleep(1)  # what the card had kept leaves first
    for name in "AB":
        site.node.process.expect(f"line {name} of the feed works again")
    assert "the NIC has no link" not in site.node.process.output()


@BOTH_PATHS
def test_a_line_that_is_missing_at_the_start_or_removed_comes_back(site, path):
    inside = site.lines["a"][0]
    inside.ip("address", "flush", inside.interface)
    assert "feed.interface_a: no interface" in site.node.rialto("config", "check", "rialto.toml")
    site.node.start()
    assert (site.state("a"), site.state("b")) == (("udp", False), (path, True))
    with site.trading(1_000):
        inside.ip("address", "add", f"{inside.address}/24", "dev", inside.interface)
        site.hears("a")
        inside.ip("link", "delete", site.lines["b"][0].interface)
        site.node.process.expect("ERROR line B of the feed is down")
        site.connect("b")
        site.hears("b")
        until("the subscriber joins again", lambda: "239." in site.outside.ip("maddress", "show", "dev", "net1"))
        time.sleep(1)
        site.set_link("a", "down")
        site.hears("b")
    assert site.state("b") == ("udp", True)


@pytest.mark.parametrize("path", ["af_xdp"])
def test_a_slow_line_raises_an_alarm(site):
    site.node.config["network"]["path_b"] = "udp"
    site.node.start()
    host = site.lines["b"][0]
    slow = "tbf", "rate", "64kbit", "burst", "2k", "limit", "2k"
    with site.trading(2_000):
        run(*host.command("tc", "qdisc", "add", "dev", host.interface, "root", *slow))
        site.node.process.expect("ERROR line B of the feed skips packets")
    assert site.node.status()["agents"]["publisher"]["dropped_a"] == 0


@pytest.mark.parametrize("path", ["udp"])
def test_a_feed_on_one_interface_raises_an_alarm_without_a_link_and_for_silent_drops(site):
    feed, host = site.node.config["feed"], site.lines["a"][0]
    feed["interface"] = feed.pop("interface_a")
    del feed["interface_b"]
    site.node.start()
    site.set_link("a", "down")
    site.node.process.expect("ERROR .*both lines of the feed are down")
    status = site.node.fresh_status()
    assert not status["lines"]["a"]["is_up"] and not status["lines"]["b"]["is_up"]
    until("a heartbeat counts as dropped", lambda: site.node.status()["agents"]["publisher"]["dropped_b"] > 0)
    site.set_link("a", "up")
    site.node.process.expect("this host sends the feed again")

    # As fq_codel does, this queue drops packets that it has taken.
    for queue in "root handle 1: tbf rate 80bit burst 100 limit 1k", "parent 1:1 pfifo_head_drop limit 1":
        run(*host.command("tc", "qdisc", "add", "dev", host.interface, *queue.split()))
    site.node.process.expect(f"ERROR the queue of the interface with {host.address} drops packets")
    assert site.node.fresh_status()["lines"]["a"]["queue_drops"] > 0


@pytest.mark.parametrize("path", ["af_xdp"])
def test_the_programs_of_all_cards_stay_over_the_day_change(site):
    def links():
        """The kernel's numbers of the BPF links that the serving process holds."""
        pid = int((site.node.directory / "data/lock").read_text())
        return set(re.findall(r"link_id:\s+(\d+)", run("sh", "-c", f"cat /proc/{pid}/fdinfo/* || true")))

    site.node.config["venue"] |= {"trial_day_seconds": 3, "linger_seconds": 1}
    site.node.start()
    first = links()
    site.node.config["venue"]["trial_day_seconds"] = 3600
    site.node.file()
    until("the next day is served", lambda: site.node.process.output().count("\nready") > 1)
    assert links() == first and len(first) == 3
    with site.trading(1_000):
        site.hears("a")
        site.hears("b")


@pytest.mark.parametrize("path", ["af_xdp"])
def test_a_path_that_a_line_cannot_have_is_refused_by_its_key(site):
    site.node.config["network"]["path_b"] = "af_xdp:native:zero-copy"
    site.node.start(wait=False)
    site.node.process.wait(1)
    assert 'network.path_b is "af_xdp:native:zero-copy"' in site.node.process.output() and site.node.days() == []


def test_a_cluster_with_three_networks_loses_its_leader():
    """Raft is on the network of line B, over AF_XDP. Node 3 sends that line so too, and takes orders over sockets."""
    network = {"path": "af_xdp", "path_b": "udp", "path_raft": "af_xdp"}
    with cluster_of(settings() | {"network": network}) as cluster, ExitStack() as undo:
        hosts = [node.host for node in cluster.nodes] + [cluster.clients]
        a, b = (undo.enter_context(another_bridge(number, hosts)) for number in range(2))
        for at, node in enumerate(cluster.nodes):
            node.config["feed"] |= {"interface_a": a[at].address, "interface_b": b[at].address}
            node.config["cluster"]["member"][at]["raft"] = f"{b[at].address}:9150"
        cluster[3].config["network"] |= {"path": "udp", "path_b": "af_xdp"}
        cluster.line_options = ["--interface-a", a[-1].address, "--interface-b", b[-1].address]
        cluster.start()
        clients = Clients(cluster, 2000)
        assert clients.trade() == 1
        for id in (3, 2, 1) if LONG else (3,):
            old = cluster[cluster.leader()]
            old.kill()
            cluster.promote(id)
            clients.trade()
            old.start()
            cluster.catch_up()
        for node in cluster.nodes:
            status = node.status()
            assert status["raft_path"] != "udp"
            assert status["lines"]["b"]["path"] == (status["raft_path"] if node is cluster[3] else "udp")
            until("Raft's frames", lambda node=node: node.status()["agents"]["nic_raft"]["frames_sent"] > 10)
        assert "a venue at" not in "".join(node.process.output() for node in cluster.nodes)
        clients.judge()
