"""Test hosts: network namespaces on this machine. Making them needs root."""

import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

from .process import Word, run


@dataclass(frozen=True)
class Host:
    """Where a program runs. Without `namespace` it is the suite's own network."""

    address: str
    interface: str
    namespace: str | None = None

    def command(self, *words: Word) -> list[Word]:
        """The command that runs `words` on this host, as the same process."""
        return ["ip", "netns", "exec", self.namespace, *words] if self.namespace else list(words)

    def ip(self, *arguments: Word) -> str:
        """Runs `ip` on this host, and returns its output."""
        return run("ip", *(["-n", self.namespace] if self.namespace else []), *arguments)


LOOPBACK = Host("127.0.0.1", "lo")


@contextmanager
def veth_pair() -> Iterator[tuple[Host, Host]]:
    """Two hosts joined by a veth pair, which carries multicast and native XDP."""
    names = f"rialto-a-{os.getpid()}", f"rialto-b-{os.getpid()}"
    a, b = Host("10.79.0.2", "w0", names[0]), Host("10.79.0.1", "w1", names[1])
    with ExitStack() as undo:
        for name in names:
            run("ip", "netns", "add", name)
            undo.callback(run, "ip", "netns", "delete", name)
        a.ip("link", "add", a.interface, "type", "veth", "peer", "name", b.interface, "netns", names[1])
        for host in (a, b):
            host.ip("link", "set", "lo", "up")
            host.ip("address", "add", f"{host.address}/24", "dev", host.interface)
            host.ip("link", "set", host.interface, "up")
            host.ip("route", "add", "224.0.0.0/4", "dev", host.interface)
        yield a, b
