"""A slow link between a host and its bridge. Like a card, it holds the sender's memory until a frame has been sent."""

import json
import os
from typing import Any

from .network import Host
from .process import Word, run

QUEUE_BYTES = 150_000
"""Of a host with sockets: 100 packets, a tenth of what Linux gives a card."""
RING_BYTES = 8_000_000
"""Of a host with AF_XDP: all frames that a venue sends with, because a card drops nothing from its TX ring."""


class Link:
    """What `host` sends to its bridge's `port`. It is fast until `set_rate`.

    With sockets the queue is that of the host's interface. AF_XDP bypasses that queue, so its frames wait at the port.
    """

    def __init__(self, host: Host, port: Host, path: str) -> None:
        self._port, self._queue, self._limit = port, host, QUEUE_BYTES
        # Each CPU has its own queue of received frames. One CPU takes all, so that no frame passes another one.
        cpu = min(os.sched_getaffinity(0))
        mask = f"{1 << cpu % 32:x}" + ",00000000" * (cpu // 32)
        run(*port.command("sh", "-c", f"echo {mask} >/sys/class/net/{port.interface}/queues/rx-0/rps_cpus"))
        if path != "udp":
            self._queue, self._limit = Host("0.0.0.0", f"slow-{port.interface}", port.namespace), RING_BYTES
            port.ip("link", "add", self._queue.interface, "up", "type", "ifb")
            run(*port.command("tc", "qdisc", "add", "dev", port.interface, "ingress"))
            redirect = f"ingress u32 match u32 0 0 action mirred egress redirect dev {self._queue.interface}"
            run(*port.command("tc", "filter", "add", "dev", port.interface, *redirect.split()))

    def set_rate(self, mbit: float) -> None:
        """In Mbit/s. Frames that wait, and the counters, stay."""
        options: list[Word] = ["rate", f"{mbit}mbit", "burst", 4_000, "limit", self._limit]
        run(*self._queue.command("tc", "qdisc", "replace", "dev", self._queue.interface, "root", "tbf", *options))

    def cut(self) -> None:
        """The host's interface loses its carrier."""
        self._port.ip("link", "set", self._port.interface, "down")

    def counters(self) -> dict[str, Any]:
        """Of the queue: `packets` that were sent, `drops`, and `overlimits`, which counts waits for the rate."""
        shown = run(*self._queue.command("tc", "-s", "-j", "qdisc", "show", "dev", self._queue.interface, "root"))
        counters: dict[str, Any] = json.loads(shown)[0]
        return counters
