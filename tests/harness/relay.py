"""relay.py TAP TAP DELAY_MS LOSS_PERCENT: a long and bad cable between two TAP interfaces, for kernels without netem."""

import contextlib
import fcntl
import os
import random
import select
import struct
import sys
import time
from collections import deque

# Source: linux/if_tun.h.
TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454CA, 0x0002, 0x1000


def attach(name: str) -> int:
    tap = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TAP | IFF_NO_PI))
    return tap


def relay(a: int, b: int, delay_seconds: float, loss: float) -> None:
    """Passes each frame to the other interface after the delay, in order, or drops it."""
    frames: deque[tuple[float, int, bytes]] = deque()
    while True:
        timeout = max(frames[0][0] - time.monotonic(), 0) if frames else None
        for source in select.select([a, b], [], [], timeout)[0]:
            with contextlib.suppress(BlockingIOError):
                while frame := os.read(source, 2048):
                    if random.random() >= loss:
                        frames.append((time.monotonic() + delay_seconds, b if source == a else a, frame))
        while frames and frames[0][0] <= time.monotonic():
            _, destination, frame = frames.popleft()
            os.write(destination, frame)


if __name__ == "__main__":
    taps = attach(sys.argv[1]), attach(sys.argv[2])
    random.seed(1)
    print("ready", flush=True)
    relay(*taps, float(sys.argv[3]) / 1000, float(sys.argv[4]) / 100)
