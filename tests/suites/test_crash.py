"""The exchange is killed under load and started again, many times. Brokers and subscribers keep their own records,
which are compared with its logs at the end. Times are printed, not judged.

KILLS, SEED and RATE in the environment replace the values here.
"""

import contextlib
import os
import random
import re
import shutil
import signal
import subprocess
import time

import pytest
from harness import LONG, LOOPBACK, Venue, Witnesses, config, disks, rialto, veth_pair


def setting(name, default):
    return int(os.environ.get(name, default))


@contextlib.contextmanager
def trading(kills, seed, rate, sessions, symbols, level="memory", hosts=(LOOPBACK, LOOPBACK), path="udp"):
    """Yields a node under load, which the test kills `kills` times, and a dictionary for the audit's figures."""
    settings = config.under_load(sessions, [f"SYM{n:03}" for n in range(symbols)])
    config.place(settings, *hosts)
    for symbol in settings["symbol"]:
        symbol["protection"] = "5.00"
    settings["venue"]["durability"] = level
    settings["network"] = {"path": path}
    # So often that starts find no snapshot, a whole one, or one that was being written.
    settings["snapshot"]["every_seconds"] = 2
    random.seed(seed)
    with Venue() as venue, contextlib.ExitStack() as mounts:
        node, verdict = venue.add(settings, hosts[0]), {}
        if level == "disk":
            mounts.enter_context(disks.ext4(node.data_directory(), size_mib=1024 + 32 * kills))
        node.start()
        witnesses = Witnesses(venue, hosts[1])
        witnesses.subscriber("SUB1")
        witnesses.subscriber("SUB2", "--loss-ppm", 1000)
        witnesses.brokers(2, setting("RATE", rate), seed)
        node.applies(100)
        yield node, verdict
        witnesses.stop()
        node.stop()
        verdict |= witnesses.audit(node)
        assert verdict["kills"] == kills
        assert verdict["acknowledged"] >= kills * 100
        rialto("replay", node.days()[-1], "--verify")


def kill_on_a_frozen_disk(node):
    """Keeps the last orders out of the archive. A plain kill often loses none, even if answers do not wait for the disk."""
    with disks.frozen(node.data_directory()):
        time.sleep(0.3)
        before = time.time_ns()
        node.process.signal(signal.SIGKILL)  # it cannot end before the disk is thawed
    node.process.wait(-signal.SIGKILL)
    node.venue.note("kill", before, time.time_ns())


def kill_shadow(node):
    """Kills the process that writes snapshots, if there is one now."""

    def children(parents, command):
        found = subprocess.run(["pgrep", "-P", ",".join(parents), "-f", f" {command} "], capture_output=True, text=True)
        return found.stdout.split()

    for pid in children(children([str(node.process.pid)], "keeper"), "shadow"):
        with contextlib.suppress(ProcessLookupError):
            os.kill(int(pid), signal.SIGKILL)


@pytest.mark.parametrize(
    ("level", "kills", "seed"), [("memory", 50 if LONG else 10, 1), ("disk", 20 if LONG else 5, 2)]
)
def test_over_sockets(level, kills, seed):
    kills = setting("KILLS", kills)
    with trading(kills, setting("SEED", seed), rate=20_000, sessions=16, symbols=20, level=level) as (node, verdict):
        for life in range(1, kills + 1):
            if level == "disk" and life == 1:  # only in the first life do brokers trade for certain
                kill_on_a_frozen_disk(node)
            else:
                node.kill()
            if level == "disk":
                shutil.rmtree(node.hot, ignore_errors=True)
            node.start(wait=False)
            if random.random() < 0.25 and life < kills:
                time.sleep(random.uniform(0, 0.3))
                continue  # it is killed during its recovery
            node.ready()
            if life % 2 == 0:
                node.applies(100)  # brokers notice this life, however slow the host is
            if level == "memory" and life % 16 == 8:
                time.sleep(0.3)
                node.process.signal(signal.SIGSTOP)
                node.venue.note("freeze", time.time_ns())
                time.sleep(2)
                node.process.signal(signal.SIGCONT)
            time.sleep(random.uniform(0.2, 1.2))
            if life % 8 == 4:
                kill_shadow(node)
        node.stop()
        node.start()
        time.sleep(0.5)
    assert verdict["restart_ms"]["samples"] >= kills // 4


def xdp_program(host):
    """The id of the XDP program on the host's interface, or None."""
    found = re.search(r"prog/xdp id (\d+)", host.ip("-d", "link", "show", "dev", host.interface))
    return found and found[1]


def test_over_af_xdp():
    """Each kill removes the XDP program at once. Each start finds the queue still being closed, and serves."""
    kills, programs, slowest = setting("KILLS", 20 if LONG else 4), {None}, 0
    with veth_pair() as hosts:
        load = {"rate": 4000, "sessions": 8, "symbols": 10}
        with trading(kills, setting("SEED", 1), **load, hosts=hosts, path="af_xdp") as (node, verdict):
            for _ in range(kills):
                assert "(af_xdp:native" in node.ready()
                program = xdp_program(node.host)
                assert program not in programs, "no program, or that of an earlier process"
                programs.add(program)
                began = time.monotonic()
                node.kill()
                assert xdp_program(node.host) is None
                slowest = max(slowest, time.monotonic() - began)
                node.start()
                node.applies(100)
                time.sleep(random.uniform(0.5, 1.2))
        assert xdp_program(node.host) is None
    assert verdict["restart_ms"]["samples"] == kills
    print(f"the XDP program was gone at most {slowest * 1000:.0f} ms after kill -9")
