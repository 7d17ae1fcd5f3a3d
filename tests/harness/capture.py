"""What leaves a host, as tcpdump sees it at the other end of the cable. Times are the kernel's, in ns."""

import bisect
import signal
import socket
import struct
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass

from .network import Host
from .venue import Venue

SO_TIMESTAMPNS = 35
UDP, TCP = 17, 6
SYN = 2
Segment = tuple[int, int, bytes]


@dataclass(frozen=True)
class Datagram:
    time: int
    source_port: int
    port: int
    payload: bytes


@dataclass(frozen=True)
class Packet:
    """Of UDP or TCP."""

    protocol: int
    source: str
    source_port: int
    destination: str
    port: int
    payload: bytes


class Stream:
    """One direction of a TCP connection, from its segments in any order: offset, time and payload of each."""

    def __init__(self, source_port: int, port: int, segments: list[Segment]) -> None:
        self.source_port, self.port, self.data = source_port, port, bytearray()
        self._offsets: list[int] = []
        self._times: list[int] = []
        for offset, time, payload in sorted(segments):
            known = len(self.data) - offset
            assert known >= 0, f"from port {source_port} to {port} the capture lacks bytes {len(self.data)} to {offset}"
            if known < len(payload):
                self._offsets.append(len(self.data))
                self._times.append(time)
                self.data += payload[known:]

    def time_of(self, offset: int) -> int:
        """When this byte came first."""
        return self._times[bisect.bisect_right(self._offsets, offset) - 1]


class Capture:
    """Records the IPv4 frames that come in at `ends`, until `read` or `packets`."""

    def __init__(self, venue: Venue, *ends: Host) -> None:
        # While a socket asks for times, the kernel stamps each frame as the sender hands it over, and not when tcpdump gets it.
        self._stamps = socket.socket(type=socket.SOCK_DGRAM)
        self._stamps.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
        self._files = [venue.directory / f"{n}.pcap" for n in range(len(ends))]
        options = "-Q", "in", "-Z", "root", "-B", 1 << 17, "--time-stamp-precision=nano"
        self._processes = [
            venue.spawn(f"tcpdump-{file.stem}", end.command("tcpdump", "-i", end.interface, *options, "-w", file, "ip"))
            for end, file in zip(ends, self._files, strict=True)
        ]
        for process in self._processes:
            process.expect("listening on")

    def packets(self) -> Iterator[Packet]:
        """Stops. Gives the packets of each end in their order."""
        for _, protocol, packet, addresses in self._stop():
            source, destination = socket.inet_ntoa(addresses[:4]), socket.inet_ntoa(addresses[4:])
            source_port, port = struct.unpack_from(">HH", packet)
            payload = packet[8 if protocol == UDP else (packet[12] >> 4) * 4 :]
            yield Packet(protocol, source, source_port, destination, port, payload)

    def read(self) -> tuple[list[Datagram], list[Stream]]:
        """Stops. Returns the datagrams, and the streams of the connections that began meanwhile."""
        datagrams: list[Datagram] = []
        # A later connection can have the same ports, so each is known by its first sequence number too.
        firsts: dict[tuple[int, int], int] = {}
        segments: dict[tuple[int, int, int], list[Segment]] = defaultdict(list)
        for time, protocol, packet, _ in sorted(self._stop()):
            source_port, port, sequence = struct.unpack_from(">HHI", packet)
            if protocol == UDP:
                datagrams.append(Datagram(time, source_port, port, packet[8:]))
            elif packet[13] & SYN:
                firsts[source_port, port] = sequence + 1
            elif payload := packet[(packet[12] >> 4) * 4 :]:
                first = firsts[source_port, port]
                segments[source_port, port, first].append(((sequence - first) % 2**32, time, payload))
        return datagrams, [Stream(source_port, port, its) for (source_port, port, _), its in segments.items()]

    def _stop(self) -> Iterator[tuple[int, int, bytes, bytes]]:
        """Time, protocol, content and both addresses of each packet."""
        self._stamps.close()
        for process in self._processes:
            process.signal(signal.SIGINT)
            process.wait()
            process.expect("^0 packets dropped by kernel")
        for file in self._files:
            with file.open("rb") as pcap:
                pcap.read(24)
                while head := pcap.read(16):
                    seconds, ns, size, _ = struct.unpack("=IIII", head)
                    ip = pcap.read(size)[14:]
                    if ip[9] in (UDP, TCP):
                        yield seconds * 10**9 + ns, ip[9], ip[(ip[0] & 15) * 4 : int.from_bytes(ip[2:4])], ip[12:20]
