"""A cluster: a venue whose nodes are hosts on one bridge, with one more host for clients and the operator."""

import copy
import json
import shutil
import signal
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from . import config as configs
from .config import Config
from .network import Host, bridged
from .process import TIMEOUT_SECONDS, Word, program, rialto, until
from .venue import Node, Venue

RAFT_PORT, PEER_PORT = 9150, 9151


class Cluster(Venue):
    """`cluster[ID]` is the node with that id, from 1. The test says who leads, unless it sets `failover`."""

    def __init__(self, settings: Config, hosts: Sequence[Host], clients: Host, voters: list[int]) -> None:
        super().__init__()
        self.clients = clients
        for host in hosts:
            configs.place(self.add(copy.deepcopy(settings), host).config, host, clients)
        members = [
            {
                "id": id,
                "raft": f"{node.host.address}:{RAFT_PORT}",
                "peer": f"{node.host.address}:{PEER_PORT}",
                "gateway": node.config["gateway"]["listen"],
                "repair": node.config["feed"]["repair"],
            }
            | ({"admin": node.config["admin"]["listen"]} if "admin" in node.config else {})
            for id, node in enumerate(self.nodes, 1)
        ]
        for id, node in enumerate(self.nodes, 1):
            node.config["gateway"]["key"] = "a1" * 32
            node.config["cluster"] = {"node": id, "key": "c1" * 32, "voters": voters, "member": members}
            node.config["cluster"]["failover"] = "manual"
        self.file = configs.write(self.directory / "operator.toml", self[1].config)
        """What clients and the operator use: the first node's configuration, as it is now."""

    def __getitem__(self, id: int) -> Node:
        return self.nodes[id - 1]

    def command(self, *arguments: Word) -> tuple[int, str]:
        """Runs a command of `rialto` on the clients' host. Returns the exit code, and output and errors as one text."""
        words = map(str, self.clients.command(program("rialto"), *arguments, "--config", self.file))
        done = subprocess.run(list(words), capture_output=True, text=True, timeout=TIMEOUT_SECONDS)
        return done.returncode, done.stdout + done.stderr

    def status(self) -> dict[str, Any]:
        """`rialto cluster status --json`, whose exit code must agree with `leader`."""
        code, text = self.command("cluster", "status", "--json")
        assert code in (0, 1) and text.startswith("{"), f"cluster status: exit code {code}\n{text}"
        status: dict[str, Any] = json.JSONDecoder().raw_decode(text)[0]
        assert code == (status["leader"] is None), f"cluster status: exit code {code}\n{text}"
        return status

    def member(self, id: int) -> dict[str, Any]:
        """That node's row of `status`."""
        row: dict[str, Any] = next(row for row in self.status()["members"] if row["id"] == id)
        return row

    def leader(self) -> int:
        """Waits until there is a leader, and returns its id."""
        id: int = until("a leader", lambda: self.status()["leader"])
        return id

    def commits(self, commands: int = 500, but: int | None = None) -> int:
        """Waits until so many more commands are committed in one day, and a node other than `but` leads. Returns it."""
        first: dict[str, int] = {}

        def leader() -> int | None:
            status = self.status()
            id: int | None = status["leader"]
            if id in (None, but):
                return None
            committed = next(row["committed"] for row in status["members"] if row["id"] == id)
            return id if committed - first.setdefault(status["day"], committed) >= commands else None

        # Without orders the timer makes 10 commands a second: too few for this time.
        return until(f"{commands} more commands", leader, seconds=min(60, commands // 12))

    def promote(self, *id: int) -> None:
        """`rialto cluster promote`, which must succeed."""
        code, text = self.command("cluster", "promote", *id)
        assert code == 0, f"cluster promote {id}: exit code {code}\n{text}"

    def start(self) -> None:
        """Starts all nodes, and waits until all have the day and one leads."""
        for node in self.nodes:
            node.start(wait=False)
        for node in self.nodes:
            node.ready()
        self.leader()

    def stop(self) -> None:
        """SIGTERM to all nodes at once. All must still run, and end with exit code 0."""
        for node in self.nodes:
            assert node.process.alive(), f"{node.name} ended by itself:\n{node.process.output()[-3000:]}"
            node.process.signal(signal.SIGTERM)
        for node in self.nodes:
            node.process.wait()

    def erase(self, id: int, disk: bool = False) -> None:
        """A node that does not run loses its memory, and with `disk` also its data directory."""
        shutil.rmtree(self[id].hot)
        if disk:
            shutil.rmtree(self[id].directory / self[id].config["venue"]["data"])

    def cut(self, id: int) -> None:
        """The node and the other nodes no longer hear each other. All still reach the clients."""
        others = [node.host for node in self.nodes if node is not self[id]]
        self[id].host.ignore(*others)
        for host in others:
            host.ignore(self[id].host)

    def connect(self) -> None:
        """Undoes every `cut`."""
        for node in self.nodes:
            node.host.ignore()

    def catch_up(self) -> int:
        """Waits until every node has applied what the leader has committed now. Returns that command's number."""
        number: int = until("the leader has a command", lambda: self.member(self.leader())["committed"])
        until(
            f"all nodes have applied command {number}",
            lambda: all((row["applied"] or 0) >= number for row in self.status()["members"]),
        )
        return number

    def same_state(self, command: int) -> str:
        """Replays each node's newest day up to that command, against its event log. Returns the one state hash."""
        replays = [rialto("replay", node.days()[-1], "--verify", "--json", "--at", command) for node in self.nodes]
        hashes: set[str] = {json.loads(replay)["state_hash"] for replay in replays}
        assert len(hashes) == 1, replays
        return hashes.pop()


@contextmanager
def cluster_of(settings: Config, nodes: int = 3, voters: Sequence[int] = (1, 2, 3)) -> Iterator[Cluster]:
    """So many nodes with these settings; none is started yet. Needs root and nftables."""
    with bridged(nodes + 1) as hosts, Cluster(settings, hosts[:-1], hosts[-1], list(voters)) as cluster:
        yield cluster
