"""What happened to venues on their users' hosts. ../test_days.py has the venue that is left running over a weekend."""

import dataclasses
import os
import pty
import re
import shutil
import time
from contextlib import suppress

import pytest
from harness import config, faketime, rialto, until, veth_pair
from users import Broker

START_AGAIN = 10
"""The exit code that asks the service manager for another start."""


def test_a_start_on_the_next_morning_begins_the_new_day(node):
    """A user stops the venue in the evening, and types `rialto run` again on the next morning.

    Right: it ends the old day, begins the new one, and accepts orders. The new day runs in the sandbox too.
    """
    node.env = faketime(time.time() - 86_400)
    node.start()
    node.stop()
    node.env = {}
    node.start(wait=False)
    today = time.strftime("%Y-%m-%d", time.gmtime(time.time() + 60 * node.config["venue"]["zone_offset_minutes"]))
    until("the new day", lambda: node.days()[-1].name == today, seconds=30)
    until("an order", lambda: node.spawn("order", "order", "buy", "ALPH", 1, "1.00").wait(0, 1, 3) == 0, seconds=15)
    until("the sandbox", lambda: (node.status()["sandbox"] or {}).get("system_calls") == "full", seconds=15)


def test_a_start_waits_for_its_address(node):
    """A host boots, and its address comes 12 s after the venue's start, as with a bond, a VLAN or DHCP. By then systemd
    has given up on a service that fails at once.

    Right: the venue waits, and takes orders soon after the address is there.
    """
    with veth_pair() as (host, _):
        node.host = dataclasses.replace(host, address="10.79.9.1")
        config.place(node.config, exchange=node.host, clients=node.host)
        node.start(wait=False)
        time.sleep(12)
        host.ip("address", "add", f"{node.host.address}/24", "dev", host.interface)
        added = time.monotonic()
        node.ready()
        assert time.monotonic() - added < 15
        node.rialto("order", "buy", "ALPH", 1, "1.00")


@pytest.mark.parametrize(("table", "key", "value"), [("capacity", "segment_mib", 1), ("venue", "degraded", True)])
def test_the_advice_for_small_shared_memory_works(node, table, key, value):
    """A user starts a venue in a container, which has 64 MiB of /dev/shm, and does what the refusal says.

    Right: the refusal names what to change. After that change the venue starts, with the same data directory.
    """

    def start_in_a_new_container():
        script = 'mount -t tmpfs -o size=64m tmpfs /dev/shm && exec "$@"'
        container = ["unshare", "--mount", "--map-root-user", "sh", "-c", script, "sh"]
        return node.venue.spawn("container", [*container, node.program, "run", "--config", node.file()])

    node.config["venue"]["hot"] = "auto"
    node.config["capacity"] |= {"segment_mib": 16, "hot_segments_max": 16}
    refused = start_in_a_new_container()
    refused.wait(1)
    assert key in refused.output().splitlines()[-1]

    node.config[table][key] = value
    start_in_a_new_container().expect("^ready")


def test_no_order_is_lost_when_shared_memory_is_removed(node):
    """A user starts the venue with nohup or tmux, and logs out. systemd then removes all that the account has in /dev/shm
    (RemoveIPC=yes, its default).

    Right: the venue does not run on without answering, but ends. The next start has every accepted order, and takes more.
    """
    node.config["venue"]["hot"] = "auto"
    node.config["capacity"]["orders_max"] = 50_000
    node.start()
    (day,), broker = node.days(), Broker(node)
    broker.buy_many(100)
    shutil.rmtree(re.match(r"/dev/shm/rialto-\w+", (day / "hot").read_text())[0])
    with suppress(TimeoutError):
        broker.buy_many(25_000, seconds=3)  # several segments
        until("the venue ends", lambda: not node.process.alive())
    node.process.wait(START_AGAIN, seconds=0)

    node.start()
    assert node.rialto("order", "list").count("ALPH") >= broker.accepted >= 100
    node.rialto("order", "buy", "ALPH", 1, "1.00", "--take-over")


def wait_for_the_disk(node, orders):
    """Waits until so many orders are open, and both logs are on the disk up to there."""
    until(f"{orders} open orders", lambda: node.status()["open_orders"] == orders)
    written = {log: node.status()[log]["written"] for log in ("command_log", "event_log")}
    until("the logs are archived", lambda: all(node.status()[log]["archived"] >= written[log] for log in written))


def test_a_copy_of_a_running_day_stays_readable(node, tmp_path):
    """A user copies the day's directory while the venue runs, and checks the copy on the same host later.

    Right: `replay --verify` and `log` read what was there when it was copied, however far the venue has come since.
    """
    node.config["venue"]["hot"] = "auto"
    node.config["capacity"]["orders_max"] = 50_000
    node.start()
    (day,), broker = node.days(), Broker(node)
    broker.buy_many(300)
    wait_for_the_disk(node, orders=300)
    copy = shutil.copytree(day, tmp_path / day.name)
    rialto("replay", copy, "--verify")

    Broker(node).buy_many(20_000)  # several segments
    wait_for_the_disk(node, orders=20_300)
    assert re.search(r"resting orders +300\b", rialto("replay", copy, "--verify"))
    assert "order_ref" in rialto("log", copy, "--no-ticks")


class Terminal:
    """`rialto feed` on a terminal, where it draws the book again and again."""

    def __init__(self, node, *options):
        ours, theirs = pty.openpty()
        command = ["sh", "-c", 'exec "$@" >&0 2>&0', "sh", node.program, "feed", *options]
        node.venue.spawn("feed", command, stdin=theirs)
        os.close(theirs)
        os.set_blocking(ours, False)
        self._screen = open(ours, "rb", buffering=0)
        self._shown = b""

    def shows(self, text):
        """Whether it has shown this text since the last time that this was true."""
        self._shown += self._screen.read() or b""
        if found := text.encode() in self._shown:
            self._shown = b""
        return found


@pytest.mark.parametrize("view", ["--book ALPH", "--from 1"])
def test_a_feed_that_falls_silent_says_so(node, view):
    """A user watches the feed, and its packets no longer come: the venue has died, or a switch has dropped the group.

    Right: the book and the list of messages say so within 10 s, because a heartbeat is due every second.
    """
    node.start()
    node.rialto("order", "buy", "ALPH", 100, "10.00")
    terminal = Terminal(node, "--config", node.file(), *view.split())
    until("the order is shown", lambda: terminal.shows("10.00"))
    node.kill()
    until("the silence is shown", lambda: terminal.shows("no packet"), seconds=10)


def test_a_feed_that_never_had_a_packet_says_so(node):
    """A user watches other groups than those of the venue.

    Right: `rialto feed` says within 10 s that nothing arrives.
    """
    node.start()
    groups = ["--group-a", "239.192.9.1:9301", "--group-b", "239.192.9.2:9302"]
    terminal = Terminal(node, *groups, "--interface", "127.0.0.1")
    until("the silence is shown", lambda: terminal.shows("no packet"), seconds=10)
