"""The clients of a cluster under test: they trade, keep their own records, and judge the cluster by them."""

import random
import re
import time
from collections.abc import Callable, Sequence
from typing import Any

from . import config as configs
from .cluster import Cluster
from .config import Config
from .process import Word
from .witness import Witnesses

USERS = [f"BRK{n:03}" for n in range(4)]
DAY_NS = 86_400 * 10**9


def settings(**venue: object) -> Config:
    """A small venue for `USERS`, with segments so small that a test fills several. `venue` are keys of `[venue]`."""
    config = configs.under_load(len(USERS), [f"SYM{n:03}" for n in range(5)])
    config["capacity"] |= {"orders_max": 100_000, "segment_mib": 2, "hot_segments_max": 16}
    config["snapshot"]["every_seconds"] = 2
    config["venue"] |= venue
    return config


class Clients(Witnesses):
    """Brokers and two subscribers, which start at once. Times are ns since 1970."""

    def __init__(self, cluster: Cluster, rate: int, *arguments: Word) -> None:
        """`arguments` are for `rialto witness broker`."""
        super().__init__(cluster, cluster.clients)
        self.cluster = cluster
        self.subscriber("SUB1")
        self.subscriber("SUB2", "--loss-ppm", 1000)
        (self.broker,) = self.brokers(1, rate, random.randrange(1000), *arguments)

    def trade(self, commands: int = 1000) -> int:
        """Waits until so many more commands are committed, by whichever node leads. Returns the id of the leader."""
        return self.cluster.commits(commands)

    def judge(self) -> dict[str, Any]:
        """Ends clients and nodes. Nothing is lost or doubled, and all nodes have the same state."""
        self.stop()
        leader, command = self.cluster.leader(), self.cluster.catch_up()
        self.cluster.stop()
        verdict = self.audit(self.cluster[leader])
        assert verdict["acknowledged"] > 0 and verdict["subscribers"] == 2
        state = self.cluster.same_state(command)
        print(f"lost {verdict['missing']}, doubled {verdict['doubled']}; all nodes have state {state}")
        return verdict

    def made(self, timestamp: bytes) -> int:
        """When the exchange made a message, from its timestamp, which counts from the venue's midnight."""
        now = time.time_ns()
        offset_minutes: int = self.cluster[1].config["venue"]["zone_offset_minutes"]
        return now - (now + offset_minutes * 60 * 10**9) % DAY_NS + int.from_bytes(timestamp)

    def reports(self, users: Sequence[str] = USERS) -> list[tuple[bytes, int, int]]:
        """Each report that brokers got: its OUCH type, when it was made, and when it arrived."""
        return [(body[8:9], self.made(body[9:17]), at) for user in users for at, body in self.records(user, b"R")]

    def accepted(self, begin: int, end: int) -> int:
        """How many orders the brokers were told were accepted between these times."""
        return sum(kind == b"A" and begin < made < end for kind, made, _ in self.reports())


def count_feed_packets(cluster: Cluster) -> Callable[[], list[int]]:
    """Counts multicast datagrams at the clients' host. Returns a function that gives the count of each node."""
    cluster.clients.nft(
        "add table ip feed",
        "add chain ip feed input { type filter hook prerouting priority 0; }",
        *(
            f"add rule ip feed input ip saddr {node.host.address} ip daddr 224.0.0.0/4 ip protocol udp counter"
            for node in cluster.nodes
        ),
    )
    return lambda: [int(count) for count in re.findall(r"packets (\d+)", cluster.clients.nft("list table ip feed"))]
