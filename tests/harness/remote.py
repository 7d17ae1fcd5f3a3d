"""A venue of one node, whose clients are at the other end of a veth pair. It needs root."""

import re
from collections.abc import Iterator
from contextlib import contextmanager

from . import config as configs
from .config import Config
from .network import Host, veth_pair
from .process import Word, program, run
from .venue import Venue


class RemoteVenue(Venue):
    """`node` is the exchange, and `clients` is the host from which it accepts logins."""

    def __init__(self, settings: Config, exchange: Host, clients: Host) -> None:
        super().__init__()
        configs.place(settings, exchange, clients)
        self.node = self.add(settings, exchange)
        self.clients = clients

    def order(self, user: str, *arguments: Word) -> str:
        """Runs `rialto order` on the clients' host, and returns its output. The exchange must accept the order."""
        options = "--config", self.node.file(), "--timeout-ms", 60_000, "--user", user
        return run(*self.clients.command(program("rialto"), "order", *options, *arguments))

    def stop_cleanly(self) -> None:
        """Stops the node. Since its start it must have reported no panic, and nothing that its sandbox refused."""
        self.node.stop()
        complaints = re.findall(r"(?m)^.*(?:panicked|not permitted|denied).*", self.node.process.output())
        assert not complaints, "\n".join(complaints)


@contextmanager
def remote_venue(settings: Config, path: str = "af_xdp") -> Iterator[RemoteVenue]:
    """Makes the two hosts and the venue, with `path` as `network.path`. The node is not started yet."""
    settings.setdefault("network", {})["path"] = path
    with veth_pair() as hosts, RemoteVenue(settings, *hosts) as venue:
        yield venue
