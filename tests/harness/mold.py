"""Receivers of MoldUDP64 for bursts: a subscriber of one line, and a broker. Making them needs root.

Their sockets hold a whole burst, so they need not keep up. Times are the kernel's, in ns since 1970.
"""

import runpy
import socket
import struct
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import suppress

from .capture import SO_TIMESTAMPNS
from .config import Config
from .network import Host
from .process import REPOSITORY

SO_RCVBUFFORCE = 33
HEADER = struct.Struct(">10sQH")
"""Session, number and count. Alone it is a heartbeat, or a request."""
Address = tuple[str, int]
_EXAMPLE = runpy.run_path(str(REPOSITORY / "examples/client.py"))


def address(text: str) -> Address:
    host, _, port = text.partition(":")
    return host, int(port)


def prepare(receiver: socket.socket) -> socket.socket:
    """Gives a socket a large buffer, and the times that `waiting` needs."""
    receiver.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 128 << 20)
    receiver.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
    receiver.settimeout(None)
    return receiver


def waiting(receiver: socket.socket) -> Iterator[tuple[int, bytes]]:
    """The datagrams that a socket has now, each with the time of its arrival."""
    with suppress(BlockingIOError):
        while True:
            datagram, ((_, _, stamp),), _, _ = receiver.recvmsg(2_048, 64, socket.MSG_DONTWAIT)
            seconds, ns = struct.unpack("qq", stamp)
            yield seconds * 10**9 + ns, datagram


def blocks(packet: bytes) -> Iterator[bytes]:
    at = HEADER.size
    while at < len(packet):
        begin = at + 2
        at = begin + (packet[at] << 8 | packet[at + 1])
        yield packet[begin:at]


class Receiver:
    """The messages of one session by their numbers, as of the last `read`."""

    def __init__(self, receiver: socket.socket, session: bytes, first: int) -> None:
        self.socket = prepare(receiver)
        self._begin(session, first)

    def _begin(self, session: bytes, first: int) -> None:
        self.session, self.first = session, first
        self.next = first
        """The sender's next number, as far as it has told."""
        self.messages: dict[int, bytes] = {}
        self.times: dict[int, int] = {}
        """When each message came first."""
        self.packets: list[tuple[int, int]] = []
        """Time and length of each packet with messages."""
        self._kinds: dict[int, list[int]] = {}

    def _is_wanted(self, session: bytes, packet: bytes) -> bool:
        return session == self.session

    def read(self) -> None:
        for arrival, packet in waiting(self.socket):
            session, number, _ = HEADER.unpack_from(packet)
            if not self._is_wanted(session, packet):
                continue
            if len(packet) > HEADER.size:
                self.packets.append((arrival, len(packet)))
            for message in blocks(packet):
                if number in self.messages:
                    assert self.messages[number] == message, f"{session!r}: message {number} has changed"
                else:
                    self.messages[number], self.times[number] = message, arrival
                    self._kinds.setdefault(message[0], []).append(number)
                number += 1
            self.next = max(self.next, number)

    def count(self, kind: str) -> int:
        """Of the messages with this letter."""
        return len(self._kinds.get(ord(kind), []))

    def numbers(self, kind: str) -> list[int]:
        return sorted(self._kinds.get(ord(kind), []))

    def missing(self) -> list[int]:
        if len(self.messages) == self.next - self.first:
            return []
        return [number for number in range(self.first, self.next) if number not in self.messages]

    def close(self) -> None:
        self.socket.close()


class Line(Receiver):
    """A subscriber of one line, who never asks for repair. It forgets a day when the next one begins."""

    def __init__(self, host: Host, group: str) -> None:
        super().__init__(host.udp_socket(), b"", 1)
        self.socket.bind(address(group))
        membership = socket.inet_aton(address(group)[0]) + socket.inet_aton(host.address)
        self.socket.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, membership)
        self._ended: set[bytes] = set()

    def _is_wanted(self, session: bytes, packet: bytes) -> bool:
        if session != self.session and session not in self._ended:
            self._ended.add(self.session)
            self._begin(session, 1)
        return session == self.session


class Broker(Receiver):
    """Logs in, and has the reports from then on. It repeats no message, and asks for reports only in `ask_for_missing`.

    It does without the packet MAC, which Python computes too slowly for a burst.
    """

    def __init__(self, host: Host, gateway: str, session: Config) -> None:
        self.gateway = address(gateway)
        client = host.call(lambda: _EXAMPLE["Client"](self.gateway, session["user"], bytes.fromhex(session["key"]), 0))
        client.login(60)
        super().__init__(client.socket, client.name, client.known)
        self._token, self._sequence, self._urn = client.token, client.sequence, client.next_urn
        self._asked = (0, 0.0)
        self._closed = threading.Event()
        self._heartbeats = threading.Thread(target=self._send_heartbeats)
        self._heartbeats.start()

    def _send_heartbeats(self) -> None:
        while not self._closed.wait(0.5):
            self.socket.sendto(HEADER.pack(self._token, self._sequence, 0), self.gateway)

    def _is_wanted(self, session: bytes, packet: bytes) -> bool:
        if packet[10:18] == bytes(8) and packet[22:23] == b"K":
            self.next = max(self.next, int.from_bytes(packet[31:39]))
        return session == self.session and packet[10:18] != bytes(8)

    def _send(self, messages: Sequence[bytes]) -> None:
        for at in range(0, len(messages), 20):
            some = messages[at : at + 20]
            self.socket.sendto(_EXAMPLE["packet"](self._token, self._sequence, *some), self.gateway)
            self._sequence += len(some)

    def _urns(self, count: int) -> range:
        self._urn += count
        return range(self._urn - count, self._urn)

    def enter(
        self, side: str, shares: int, count: int = 1, cents: int = 100, time_in_force: str = "0", peak: int = 0
    ) -> range:
        """Sends `count` equal orders for ALPH. Returns their URNs."""
        terms = side.encode(), shares, b"ALPH    ", cents * 100, time_in_force.encode() + b"YPNN", b" " * 14
        tags = struct.pack(">BBI", 5, 5, peak) if peak else b""
        urns = self._urns(count)
        self._send([struct.pack(">cIcI8sQ5s14sH", b"O", urn, *terms, len(tags)) + tags for urn in urns])
        return urns

    def cancel(self, urn: int) -> None:
        self._send([struct.pack(">cII", b"X", urn, 0)])

    def cancel_all(self) -> None:
        self._send([struct.pack(">cI12sH", b"C", self._urns(1)[0], b" " * 12, 0)])

    def ask(self, number: int, count: int) -> None:
        """Sends a replay request."""
        self.socket.sendto(HEADER.pack(self.session, number, count), self.gateway)

    def ask_for_missing(self) -> None:
        """Asks for the first gap. It repeats that request after half a second."""
        if missing := self.missing()[:1_000]:
            number, at = self._asked
            if missing[0] >= number or time.monotonic() > at + 0.5:
                count = min(missing[-1] + 1 - missing[0], 1_000)
                self.ask(missing[0], count)
                self._asked = missing[0] + count, time.monotonic()

    def close(self) -> None:
        self._closed.set()
        self._heartbeats.join()
        super().close()
