"""Test hosts: network namespaces on this machine. Making them needs root."""

import ctypes
import os
import socket
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from typing import TypeVar

from .process import Word, run

CLONE_NEWNET = 0x40000000
T = TypeVar("T")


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

    def nft(self, *commands: str) -> str:
        """Runs commands of nftables on this host, as one transaction, and returns their output."""
        return run(*self.command("nft", "; ".join(commands)))

    def ignore(self, *others: "Host") -> None:
        """From now on this host drops all packets from `others`, and no other packets. The senders are not told."""
        self.nft(
            "add table ip ignore",
            "add chain ip ignore input { type filter hook input priority 0; }",
            "flush chain ip ignore input",
            *(f"add rule ip ignore input ip saddr {other.address} drop" for other in others),
        )

    def call(self, work: Callable[[], T]) -> T:
        """Runs `work` in the test's own process, on a thread that is on this host. So are the sockets that it makes."""

        def inside() -> T:
            with open(f"/run/netns/{self.namespace}") as namespace:
                assert ctypes.CDLL(None).setns(namespace.fileno(), CLONE_NEWNET) == 0, "setns"
            return work()

        if not self.namespace:
            return work()
        # Only this thread enters the namespace, and it ends here.
        with ThreadPoolExecutor(1) as thread:
            return thread.submit(inside).result()

    def udp_socket(self, kind: int = socket.SOCK_DGRAM) -> socket.socket:
        """A socket on this host, for the test's own process."""
        return self.call(lambda: socket.socket(socket.AF_INET, kind, socket.IPPROTO_UDP))


LOOPBACK = Host("127.0.0.1", "lo")


def _namespace(name: str) -> str:
    return f"rialto-{name}-{os.getpid()}"


def _add_namespace(name: str, undo: ExitStack) -> str:
    name = _namespace(name)
    run("ip", "netns", "add", name)
    undo.callback(run, "ip", "netns", "delete", name)
    return name


def _bring_up(host: Host) -> None:
    host.ip("link", "set", "lo", "up")
    host.ip("address", "add", f"{host.address}/24", "dev", host.interface)
    host.ip("link", "set", host.interface, "up")


def _first_network(hosts: Sequence[Host]) -> None:
    for host in hosts:
        host.ip("route", "add", "224.0.0.0/4", "dev", host.interface)


def _pair(a: Host, b: Host, *, queues: int | None = None) -> None:
    each: list[Word] = ["numrxqueues", queues, "numtxqueues", queues] if queues else []
    a.ip(
        "link", "add", a.interface, *each, "type", "veth", "peer", "name", b.interface, *each, "netns", str(b.namespace)
    )
    for host in (a, b):
        _bring_up(host)


def _bridge(name: str, hosts: Sequence[Host], undo: ExitStack) -> None:
    bridge = Host("0.0.0.0", "bridge0", _add_namespace(name, undo))
    bridge.ip("link", "add", bridge.interface, "up", "type", "bridge", "mcast_snooping", 0)
    for n, host in enumerate(hosts, 1):
        port = f"port{n}"
        bridge.ip("link", "add", port, "type", "veth", "peer", "name", host.interface, "netns", str(host.namespace))
        bridge.ip("link", "set", port, "master", bridge.interface, "up")
        _bring_up(host)


def _on_network(number: int, hosts: Sequence[Host]) -> list[Host]:
    return [Host(f"10.80.{number}.{n}", f"net{number}", host.namespace) for n, host in enumerate(hosts, 1)]


@contextmanager
def veth_pair(queues: int | None = None) -> Iterator[tuple[Host, Host]]:
    """Two hosts joined by a veth pair, which carries multicast and native XDP. `queues`: of each end; else one."""
    with ExitStack() as undo:
        names = _add_namespace("a", undo), _add_namespace("b", undo)
        a, b = Host("10.79.0.2", "w0", names[0]), Host("10.79.0.1", "w1", names[1])
        _pair(a, b, queues=queues)
        _first_network([a, b])
        yield a, b


@contextmanager
def bridged(count: int) -> Iterator[list[Host]]:
    """Hosts 10.79.1.1 and up, on a bridge that passes multicast to all of them."""
    with ExitStack() as undo:
        hosts = [Host(f"10.79.1.{n}", "w0", _add_namespace(str(n), undo)) for n in range(1, count + 1)]
        _bridge("bridge", hosts, undo)
        _first_network(hosts)
        yield hosts


def bridge_port(number: int, network: int | None = None) -> Host:
    """The other end of the cable of host `number` of `bridged`, from 1: the first place outside of that host.

    With `network`, the same on that `another_bridge`.
    """
    return Host("0.0.0.0", f"port{number}", _namespace("bridge" if network is None else f"bridge{network}"))


def another_pair(number: int, a: Host, b: Host) -> list[Host]:
    """Joins two hosts by one more veth pair, 10.80.NUMBER.0/24. Returns them with their addresses there."""
    hosts = _on_network(number, [a, b])
    _pair(*hosts)
    return hosts


@contextmanager
def another_bridge(number: int, hosts: Sequence[Host]) -> Iterator[list[Host]]:
    """The same for any number of hosts."""
    with ExitStack() as undo:
        hosts = _on_network(number, hosts)
        _bridge(f"bridge{number}", hosts, undo)
        yield hosts
