"""The drills of docs/incidents.md: faults of the host while orders flow, judged by the records of brokers and a subscriber.

RATE in the environment replaces the orders a second.
"""

import copy
import os
import signal
import time
from contextlib import contextmanager

import pytest
from harness import Venue, Witnesses, config, disks, refusal, rialto, run, setting, until
from harness.process import has_ended, is_stopped

RATE = setting("RATE", 10_000)


@contextmanager
def machine(level):
    """A node with this durability that is not started yet."""
    with Venue(config.for_witnesses(sessions=8, symbols=10, durability=level)) as venue:
        yield venue.nodes[0]


def trade(node, seconds):
    """Waits until the latest process has applied as many commands as the brokers send in this time."""
    until("a status of this process", lambda: node.status()["pid"] == node.process.pid)
    node.applies(int(RATE * seconds))


def start_under_load(node, seconds=1.5):
    node.start()
    witnesses = Witnesses(node.venue)
    witnesses.subscriber("SUB1")
    witnesses.brokers(1, RATE, setting("SEED", 1))
    trade(node, seconds)
    return witnesses


def assert_nothing_is_lost(node, witnesses):
    """Trading goes on. Then all processes end, and the logs agree with the witnesses. Returns the audit's figures."""
    trade(node, seconds=0.7)
    witnesses.stop()
    node.stop()
    verdict = witnesses.audit(node)
    assert verdict["acknowledged"] >= 1000
    return verdict


def test_a_second_venue_on_the_same_data_is_refused_and_the_first_goes_on():
    with machine("memory") as node:
        witnesses = start_under_load(node, seconds=0.5)
        second = copy.deepcopy(node.config)
        second["gateway"]["listen"] = "127.0.0.1:9002"
        second["feed"] |= {"a": "239.192.1.1:9101", "b": "239.192.1.2:9102", "repair": "127.0.0.1:9104"}
        file = config.write(node.directory / "second.toml", second)
        assert "another venue uses this directory" in refusal("run", "--config", file)
        assert_nothing_is_lost(node, witnesses)


def remove_hot_tier(node):
    # Unlike shutil.rmtree, this accepts that the exchange removes a segment at the same moment.
    run("rm", "-rf", node.hot)


def crash_without_hot_tier(node):
    """The exchange dies before it can notice that its shared memory is gone."""
    node.process.signal(signal.SIGSTOP)
    until("the exchange is stopped", lambda: is_stopped(node.process.pid))
    remove_hot_tier(node)
    node.kill()


def test_a_crash_without_the_hot_tier_loses_nothing_at_level_disk():
    with machine("disk") as node:
        witnesses = start_under_load(node)
        crash_without_hot_tier(node)
        node.start()
        assert_nothing_is_lost(node, witnesses)


def test_a_crash_without_the_hot_tier_needs_a_new_incarnation_at_level_memory():
    with machine("memory") as node:
        start_under_load(node, seconds=0.7)
        crash_without_hot_tier(node)
        assert "incarnation" in refusal("run", "--config", node.file())


def test_a_running_venue_archives_a_removed_hot_tier_and_asks_for_a_restart():
    with machine("memory") as node:
        witnesses = start_under_load(node)
        remove_hot_tier(node)
        node.process.wait(10)
        node.start()
        assert_nothing_is_lost(node, witnesses)


def test_a_start_on_read_only_data_is_refused_and_damages_nothing():
    with machine("memory") as node:
        witnesses = start_under_load(node, seconds=0.7)
        node.kill()
        with disks.read_only(node.data_directory()):
            assert "read-only" in refusal("run", "--config", node.file()).lower()
        node.start()
        assert_nothing_is_lost(node, witnesses)


@contextmanager
def full_disk(level):
    """A node under load whose logs have just filled its disk, its witnesses, and the disk."""
    with machine(level) as node, disks.tmpfs(node.data_directory(), size_mib=24, stays_in_use=False) as disk:
        node.config["capacity"]["segment_mib"] = 2
        node.config["storage"] = {"pack": False}  # packed logs would take ten times as long
        witnesses = start_under_load(node, seconds=0)
        until("the archiver waits for room", lambda: node.status()["archive_waits"], seconds=300)
        yield node, witnesses, disk


def test_two_crashes_on_a_full_disk_lose_nothing_at_level_memory():
    with full_disk("memory") as (node, witnesses, disk):
        time.sleep(0.5)
        node.kill()
        node.start()
        time.sleep(1.5)
        node.kill()
        disk.free()
        node.start()
        trade(node, seconds=1.5)
        until("the archiver goes on", lambda: node.status()["archive_waits"] is None)
        assert_nothing_is_lost(node, witnesses)


def test_one_snapshot_does_not_wait_for_a_full_disk():
    with full_disk("memory") as (node, witnesses, disk):
        (day,) = node.days()
        assert "No space left on device" in refusal("shadow", day, "--once")
        disk.free()
        until("the archiver goes on", lambda: node.status()["archive_waits"] is None)
        assert "snapshot after command" in rialto("shadow", day, "--once")
        assert_nothing_is_lost(node, witnesses)


def test_trading_resumes_when_a_full_disk_gets_room_at_level_disk():
    with full_disk("disk") as (node, witnesses, disk):
        time.sleep(1)
        disk.free()
        trade(node, seconds=1.5)
        node.kill()
        node.start()
        assert_nothing_is_lost(node, witnesses)


@pytest.mark.parametrize("level", ["memory", "disk"])
def test_a_frozen_disk_delays_answers_only_at_level_disk_and_a_crash_on_it_loses_nothing(level):
    with machine(level) as node, disks.ext4(node.data_directory(), size_mib=512):
        witnesses = start_under_load(node)
        with disks.frozen(node.data_directory()):
            # The audit measures the time from a kill to the next answer. So this freeze is noted as the only kill.
            now = time.time_ns()
            node.venue.note("kill", now, now)
            time.sleep(3)
        trade(node, seconds=1)

        with disks.frozen(node.data_directory()):
            time.sleep(0.3)
            node.process.signal(signal.SIGKILL)  # it cannot end before the disk is thawed
            time.sleep(0.5)
        node.process.wait(-signal.SIGKILL)
        node.start()

        first_answer_ms = assert_nothing_is_lost(node, witnesses)["restart_ms"]
        assert first_answer_ms["samples"] == 1
        if level == "memory":
            assert first_answer_ms["max"] < 2900
        else:
            assert first_answer_ms["max"] >= 2000


def test_a_killed_shadow_is_replaced_and_the_next_start_loads_a_snapshot():
    with machine("memory") as node:
        node.config["snapshot"]["every_seconds"] = 1
        witnesses = start_under_load(node)
        first = until("a shadow", node.shadow)
        os.kill(first, signal.SIGKILL)
        until("the shadow ends", lambda: has_ended(first))
        second = until("another shadow", node.shadow)
        until("a snapshot that is no draft", lambda: any(node.days()[-1].glob("snapshot-*[0-9]")))
        node.kill()
        until("the shadow ends with the exchange", lambda: has_ended(second))
        node.start()
        assert node.commands_from_snapshot() > 0
        assert_nothing_is_lost(node, witnesses)
