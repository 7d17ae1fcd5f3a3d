"""`rialto run`, started by hand: from day to day, each day in the sandbox, and what its two processes do together."""

import json
import os
import re
import shutil
import signal
from pathlib import Path

import pytest
from harness import LONG, Venue, config, refusal, rialto, until


def trial(seconds):
    settings = config.example()
    settings["venue"] |= {"trial_day_seconds": seconds, "linger_seconds": 1}
    return settings


def processes(node):
    """The living processes that run in the node's directory: process id -> command of rialto."""
    found = {}
    for entry in Path("/proc").glob("[0-9]*"):
        try:
            if (entry / "cwd").readlink() == node.directory:
                found[int(entry.name)] = (entry / "cmdline").read_text().split("\0")[1]
        except (OSError, IndexError):
            pass  # it has ended
    return found


def serving(node):
    """The process that has the day open."""
    return int((node.directory / "data/lock").read_text())


def test_day_after_day_each_in_the_sandbox():
    count = 10 if LONG else 3
    with Venue(trial(2)) as venue:
        node = venue.nodes[0]
        node.start()
        until(f"{count} days have ended", lambda: len(node.days()) > count or not node.process.alive(), 300)
        node.stop()
        for day in node.days()[:count]:
            status = json.loads((day / "status.json").read_text())
            assert status["state"] == "ended"
            assert status["sandbox"]["system_calls"] == status["sandbox"]["capabilities"] == "full"
        assert "exit code 10" not in node.process.output()
        assert "durability disk" in node.ready()
        until("nothing is left", lambda: not processes(node))


@pytest.mark.parametrize("victim", ["parent", "child"])
def test_kill_of_either_process_ends_both_and_a_start_right_after_it_works(victim):
    with Venue(trial(3600)) as venue:
        node = venue.nodes[0]
        node.start()
        for n in range(1, 6):
            node.rialto("order", "buy", "ALPH", n, "1.00")
            until("the shadow runs", lambda: "shadow" in processes(node).values())
            old, before = node.process, set(processes(node))
            assert serving(node) != old.pid
            os.kill(old.pid if victim == "parent" else serving(node), signal.SIGKILL)
            old.wait(-signal.SIGKILL)
            node.start()
            until("nothing of the old venue is left", lambda before=before: not before & set(processes(node)))
        assert len(re.findall(r"\bALPH\b", node.rialto("order", "list"))) == 5


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_the_parent_passes_signals_on(number):
    with Venue(trial(3600)) as venue:
        node = venue.nodes[0]
        node.start()
        node.process.signal(signal.SIGHUP)
        node.rialto("order", "buy", "ALPH", 1, "1.00")
        node.process.signal(number)
        node.process.wait()
        assert node.status()["state"] == "stopped"
        assert not processes(node).get(serving(node))


def test_a_fault_in_the_file_holds_the_next_day_up_until_it_is_corrected():
    with Venue(trial(2)) as venue:
        node = venue.nodes[0]
        node.start()
        with (node.directory / "rialto.toml").open("a") as file:
            file.write("[[symbol\n")
        node.process.expect("the day cannot begin")
        days = len(node.days())
        node.file()
        until("the next day begins", lambda: len(node.days()) > days)
        node.stop()


@pytest.mark.parametrize(
    ("options", "sandbox", "ends"), [(["--one-day"], "auto", True), ([], "off", True), ([], "auto", False)]
)
def test_one_process_where_no_parent_is_needed(options, sandbox, ends):
    settings = trial(2) if ends else config.example()
    settings["host"] = {"sandbox": sandbox}
    with Venue(settings) as venue:
        node = venue.nodes[0]
        node.process = node.spawn("exchange", "run", *options)
        node.ready()
        assert serving(node) == node.process.pid
        if options:
            node.process.wait(10)
            return
        if ends:
            until("the next day is served", lambda: node.process.output().count("\nready") > 1)
            assert serving(node) == node.process.pid
        node.stop()


def test_a_restart_does_not_read_or_make_whole_segments():
    settings = config.example()
    settings["capacity"] |= {"segment_mib": 64, "hot_segments_max": 3}
    with Venue(settings) as venue:
        node = venue.nodes[0]
        node.start()
        node.rialto("order", "buy", "ALPH", 1, "1.00")
        node.kill()
        # Held open, so that no new file gets the number of an old one.
        segments = {path: path.open("rb") for path in node.hot.glob("*/*.seg")}
        node.start()
        assert len(segments) == 6
        for path, file in segments.items():
            with file:
                assert os.fstat(file.fileno()).st_ino == path.stat().st_ino, f"{path} was made again"
        read = re.search(r"rchar: (\d+)", Path(f"/proc/{node.process.pid}/io").read_text())
        assert int(read[1]) < 64 << 20, "the two archived segments have 128 MiB"
        assert "ALPH" in node.rialto("order", "list")


def test_one_snapshot_of_a_stopped_day_has_its_last_command_or_fails():
    with Venue(config.example()) as venue:
        (node,) = venue.nodes

        def trade_and_stop():
            node.start()
            node.rialto("order", "buy", "ALPH", 1, "1.00")
            node.stop()
            (day,) = node.days()
            last = re.match(r"after command ([\d,]+)", rialto("replay", day))[1]
            assert rialto("shadow", day, "--once") == f"snapshot after command {last}\n"
            return day

        behind = venue.directory / "behind"
        shutil.copytree(trade_and_stop(), behind)
        # The commands of the second run without their events, as after a stop before the engine had them.
        for file in trade_and_stop().glob("command*"):
            shutil.copy(file, behind)
        assert "Start the venue once" in refusal("shadow", behind, "--once")
