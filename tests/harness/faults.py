"""Faults of a cluster's machines and cables, beyond `Cluster.cut`. All need root."""

import os
import signal
import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from .cluster import RAFT_PORT, Cluster
from .disks import Disk, tmpfs
from .network import Host
from .process import has_ended, until
from .venue import Node


def kill_at_once(nodes: Sequence[Node]) -> None:
    """`kill -9` of these nodes, which must still run. None of them has time to notice the end of another."""
    assert all(node.process.alive() for node in nodes), "a node ended by itself"
    pids = [pid for node in nodes for pid in node.process.family()]
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    until("their processes end", lambda: all(map(has_ended, pids)))


@contextmanager
def lossy(hosts: Sequence[Host], percent: int) -> Iterator[None]:
    """Each host drops this share of the packets from the others. Fails if one of them had nothing to drop."""
    for host in hosts:
        host.nft(
            "add table ip lossy",
            "add chain ip lossy input { type filter hook input priority 0; }",
            *(
                f"add rule ip lossy input ip saddr {other.address} ip daddr {host.address}"
                f" numgen random mod 100 < {percent} counter drop"
                for other in hosts
                if other != host
            ),
        )
    yield
    for host in hosts:
        rules = host.nft("list table ip lossy")
        assert rules.count("packets 0 ") < len(hosts) - 1, rules
        host.nft("delete table ip lossy")


@contextmanager
def no_fetching(copy: Node) -> Iterator[None]:
    """A copy gets no answers to its fetches. It still hears the other nodes' reports, and they hear its own."""
    copy.host.nft(
        "add table ip behind",
        "add chain ip behind input { type filter hook input priority 0; }",
        f"add rule ip behind input udp dport {RAFT_PORT} drop",
    )
    yield
    copy.host.nft("delete table ip behind")


def move_away(node: Node, delay_ms: float, loss_percent: int) -> None:
    """Puts a node that does not run yet behind a relay, which delays and drops frames in each direction.

    Multicast from the other hosts does not reach it, as at a second site.
    """
    host = node.host
    host.ip("address", "flush", "dev", host.interface)
    # With ARP the bridge would answer for the host's address, and frames would not pass the relay.
    host.ip("link", "add", "site", "arp", "off", "up", "type", "bridge", "mcast_snooping", 0)
    for tap in ("near", "far"):
        host.ip("tuntap", "add", tap, "mode", "tap")
        host.ip("link", "set", tap, "txqueuelen", 10_000, "up")
    for port in (host.interface, "near"):
        host.ip("link", "set", port, "master", "site")
    host.ip("link", "set", "near", "type", "bridge_slave", "mcast_flood", "off")
    host.ip("address", "add", f"{host.address}/24", "dev", "far")
    host.ip("route", "replace", "224.0.0.0/4", "dev", "far")
    relay = sys.executable, "-I", Path(__file__).with_name("relay.py"), "near", "far", delay_ms, loss_percent
    node.venue.spawn("relay", host.command(*relay)).expect("^ready")


class GatewayNetwork:
    """A second network between the clients and the gateways of a cluster that does not run yet."""

    def __init__(self, cluster: Cluster) -> None:
        self._clients, own = cluster.clients, "10.79.2.100"
        self._clients.ip("link", "add", "gateways", "up", "type", "bridge")
        self._clients.ip("address", "add", f"{own}/24", "dev", "gateways")
        for id, node in enumerate(cluster.nodes, 1):
            peer = "peer", "name", "g0", "netns", str(node.host.namespace)
            self._clients.ip("link", "add", f"gateway{id}", "master", "gateways", "up", "type", "veth", *peer)
            node.host.ip("address", "add", f"10.79.2.{id}/24", "dev", "g0")
            node.host.ip("link", "set", "g0", "up")
            gateway = node.config["gateway"]
            gateway["listen"] = f"10.79.2.{id}:{gateway['listen'].rpartition(':')[2]}"
            for session in node.config["session"]:
                session["allow"] = [own]
            for other in cluster.nodes:
                other.config["cluster"]["member"][id - 1]["gateway"] = gateway["listen"]

    def cable(self, id: int, state: str) -> None:
        """Sets the switch's port for that node's gateway `up` or `down`."""
        self._clients.ip("link", "set", f"gateway{id}", state)


@contextmanager
def own_disks(cluster: Cluster) -> Iterator[dict[int, Disk]]:
    """Gives each node, by id, a file system for its data directory. No node runs yet."""
    with ExitStack() as undo:
        yield {id: undo.enter_context(tmpfs(node.data_directory())) for id, node in enumerate(cluster.nodes, 1)}
