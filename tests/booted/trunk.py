"""The other end of a guest's VLAN. This host's kernel may have no VLAN devices, so a thread adds and removes the tags."""

import fcntl
import os
import select
import socket
import struct
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from image import Card

# linux/if_tun.h, linux/if_packet.h, linux/if_ether.h
TUNSETIFF, IFF_TAP_NO_PI = 0x400454CA, 0x1002
SOL_PACKET, PACKET_AUXDATA, CHECKSUM_NOT_READY = 263, 8, 8
ETH_P_ALL = 3
UDP_CHECKSUM_AT = 40


@contextmanager
def vlan(card: Card, id: int) -> Iterator[Card]:
    """A tap device for VLAN `id` of the card's cable. The card that is returned has the addresses of both ends."""
    inner = Card(f"vlan{id}", id)
    with (
        open("/dev/net/tun", "r+b", buffering=0) as tap,
        socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL)) as cable,
    ):
        fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", inner.tap.encode(), IFF_TAP_NO_PI))
        lines = f"address add {inner.outside}/24 dev {inner.tap}\nlink set {inner.tap} up"
        subprocess.run(["ip", "-batch", "-"], input=lines, text=True, check=True)
        cable.setsockopt(SOL_PACKET, PACKET_AUXDATA, 1)
        cable.bind((card.tap, ETH_P_ALL))
        stop = threading.Event()
        thread = threading.Thread(target=relay, args=(tap.fileno(), cable, id, stop))
        thread.start()
        try:
            yield inner
        finally:
            stop.set()
            thread.join()


def tagged(frame: bytes, id: int) -> bytes:
    return frame[:12] + struct.pack(">HH", 0x8100, id) + frame[12:]


def relay(tap: int, cable: socket.socket, id: int, stop: threading.Event) -> None:
    while not stop.is_set():
        ready, _, _ = select.select([tap, cable.fileno()], [], [], 0.1)
        if tap in ready:
            cable.send(tagged(os.read(tap, 2048), id))
        if cable.fileno() in ready:
            # The kernel has moved the tag of a received frame into the data beside it.
            frame, beside, _, address = cable.recvmsg(65536, 64)
            status, tag = struct.unpack_from("I12xH", beside[0][2])
            if address[2] != socket.PACKET_OUTGOING and tag & 0xFFF == id:
                if status & CHECKSUM_NOT_READY:
                    frame = frame[:UDP_CHECKSUM_AT] + bytes(2) + frame[UDP_CHECKSUM_AT + 2 :]
                os.write(tap, frame)
