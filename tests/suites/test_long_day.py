"""Restarts under load, late in a long day. The times from a kill to the brokers' next answer are printed, not judged.

LENGTH, TAIL, KILLS, LEVEL, RATE and SEED in the environment replace the values here.
`LENGTH=30000000 tests/run long_day` takes two minutes and 10 GB of disk.
"""

import os
import random
import shutil
import signal
import time

from harness import Venue, Witnesses, config, run, setting, until

LENGTH = setting("LENGTH", 2_000_000)
"""Commands of the day before the first start."""
TAIL = setting("TAIL", min(LENGTH // 3, 15 * 43_000))
"""How many of them follow the newest snapshot: those of 15 s at 43,000 a second."""
KILLS = setting("KILLS", 6)
LEVEL = os.environ.get("LEVEL") or "memory"
RATE = setting("RATE", 20_000)
SEED = setting("SEED", 1)


def test_repeated_crashes_lose_nothing_and_do_not_prevent_snapshots():
    random.seed(SEED)
    with Venue(config.for_witnesses(sessions=16, symbols=20, durability=LEVEL)) as venue:
        (node,) = venue.nodes
        print(run(node.program, "fill", "--config", node.file(), "--commands", LENGTH, "--tail", TAIL, seconds=None))
        node.start()
        print(node.ready(), end="")
        first_snapshot = node.commands_from_snapshot()
        witnesses = Witnesses(venue)
        witnesses.subscriber("SUB1", "--from", 0)
        witnesses.brokers(2, RATE, SEED, "--live")
        node.applies(100)
        time.sleep(1.5)
        for _ in range(KILLS):
            node.kill()
            if LEVEL == "disk":
                shutil.rmtree(node.hot)
            node.start()
            print(node.ready(), end="")
            node.applies(100)
            time.sleep(random.uniform(1.5, 4.5))
        witnesses.stop()
        node.stop()

        assert node.commands_from_snapshot() > first_snapshot
        restart_ms = witnesses.audit(node, partial=True, seconds=None)["restart_ms"]
        assert restart_ms["samples"] == KILLS
        print(
            f"after {LENGTH:,} commands at level {LEVEL}: restart_ms p50 {restart_ms['p50']}, max {restart_ms['max']}"
        )


def test_a_starved_shadow_says_why_it_starts_again():
    with Venue(config.for_witnesses(sessions=16, symbols=20)) as venue:
        (node,) = venue.nodes
        node.start()
        starved = until("a shadow", node.shadow)
        until("it gives way", lambda: os.getpriority(os.PRIO_PROCESS, starved) > os.getpriority(os.PRIO_PROCESS, 0))
        os.kill(starved, signal.SIGSTOP)
        sender = node.spawn("load", "load", "--rate", 100_000, "--seconds", 3600)
        for _ in range(11):
            node.applies(100_000)
        sender.kill()
        os.kill(starved, signal.SIGCONT)

        node.process.expect(r"the shadow is [\d,]+ commands behind, because other work takes its CPU")
        until("another shadow", lambda: node.shadow() not in (starved, None))
        until("its snapshot", lambda: (node.status()["snapshot"]["command"] or 0) > 1_000_000)
        assert "the shadow process died" not in node.process.output()
