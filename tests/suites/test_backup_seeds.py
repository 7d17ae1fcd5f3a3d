"""Files of a venue and of its backup are damaged, swapped and rolled back between backups, by a seed.

A backup that ends with 0 must restore, start, and have every command that the one before it had. One that ends otherwise
must have given nothing up. `SEED=17 tests/run backup -- -k seed` runs one seed.
"""

import json
import os
import random
import shutil
import subprocess
import time
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

import pytest
from harness import LONG, Node, Venue, config, faketime, program, rialto, until

SEEDS = [int(os.environ["SEED"])] if "SEED" in os.environ else range(1, 201 if LONG else 13)
STEPS = 7


@dataclass
class Past:
    """Copies of a venue's directory: its own states in order, and those of other histories."""

    node: Node
    own: list[Path]
    others: list[Path]


def copy(source, target):
    shutil.rmtree(target, ignore_errors=True)
    return Path(shutil.copytree(source, target))


@pytest.fixture(scope="module")
def past():
    settings = config.under_load(2, ["ALPH"])
    settings["capacity"] |= {"orders_max": 20_000, "price_pages_max": 64, "segment_mib": 1, "hot_segments_max": 8}
    settings["venue"] |= {"trial_day_seconds": 3600, "linger_seconds": 1}
    with Venue(settings) as venue:
        (node,) = venue.nodes

        def serve(name, ends_day=False):
            """Trades enough for a further segment, and keeps the directory as it is after a stop."""
            node.start()
            if ends_day:
                node.next_day()
                until("the next day", lambda: node.status()["state"] == "running")
            # Exit code 1 may only say that this host did not hold the rate.
            node.spawn("load", "load", "--rate", 9_000, "--seconds", 1).wait(0, 1)
            node.stop()
            shutil.rmtree(node.hot)
            return copy(node.directory, venue.directory / name)

        own = [serve("own-0"), serve("own-1", ends_day=True), serve("own-2")]
        node.rialto("days", "pack")
        own += [copy(node.directory, venue.directory / "own-3"), serve("own-4", ends_day=True)]
        node.env = faketime(time.time() + 20 * 86_400)
        assert "removed 1 day" in node.rialto("days", "remove", "--older-than", 1, "--yes")
        node.env = {}
        own.append(copy(node.directory, venue.directory / "own-5"))

        # The venue was put back and traded on. It started without its disk. And it is the test venue.
        copy(own[1], node.directory)
        node.rialto("days", "adopt")
        others = [serve("fork")]
        shutil.rmtree(node.directory / "data")
        others += [serve("twin-0"), serve("twin-1", ends_day=True)]
        shutil.rmtree(node.directory / "data")
        node.config["venue"]["name"] = "TEST"
        others.append(serve("test"))
        assert len(list(own[0].glob("data/2*/event-*.seg"))) > 1, "the days are too short"
        yield Past(node, own, others)


def files_in(directory):
    return sorted(path for path in directory.rglob("*") if path.is_file() and path.suffix != ".log")


def spoil(dice, directory, sources):
    """Changes one file below `directory`, as a bad disk or a careless hand would. `sources` are other states of it."""
    files = files_in(directory)
    file = dice.choice(dice.choice([files, [file for file in files if file.suffix == ".seg"] or files]))
    name, times, content = file.relative_to(directory), file.stat(), bytearray(file.read_bytes())
    earlier = [source / name for source in sources if (source / name).exists()]
    how = dice.choice(["flip", "cut", "remove", "swap", *["replace"] * 2 * bool(earlier)])
    if name == Path("rialto.toml"):
        # A changed digit may be a valid edit, which no backup can tell from damage.
        how = dice.choice(["typing error", "replace"])
    match how:
        case "flip" if content:
            content[dice.randrange(len(content.rstrip(b"\0")) or 1)] ^= 1 << dice.randrange(8)
        case "cut":
            del content[dice.randrange(len(content) + 1) :]
        case "remove":
            file.unlink()
            return f"remove {name}"
        case "swap":
            other = dice.choice(
                [other for other in files if other.suffix == file.suffix and other.name != "rialto.toml"] or [file]
            )
            content, before = other.read_bytes(), content
            other.write_bytes(before)
            how += f" {other.relative_to(directory)} with"
        case "replace":
            source = dice.choice(earlier)
            content, how = source.read_bytes(), f"put {source} over"
        case "typing error":
            content = content.replace(b'firm = "F001"', b'firm = "F0O1"', 1)
    file.write_bytes(content)
    if dice.random() < 0.5:
        os.utime(file, ns=(times.st_atime_ns, times.st_mtime_ns))
    return f"{how} {name}"


def run(directory, *arguments):
    done = subprocess.run([program("rialto"), *map(str, arguments)], cwd=directory, capture_output=True, text=True)
    assert done.returncode in (0, 1), done.stderr
    return done.returncode, done.stdout + done.stderr


def end_of(day, *until_command):
    """The number of the last command, and the state after it."""
    replayed = json.loads(rialto("replay", day, "--json", *until_command))
    return replayed["commands"], replayed["state_hash"]


def restore(node, backup, at_least):
    """Restores a copy of the backup on an empty machine, and starts it. Returns the end of each day."""
    machine = node.venue.directory / "restored"
    shutil.rmtree(machine, ignore_errors=True)
    machine.mkdir()
    code, said = run(machine, "restore", "--open", "--from", copy(backup, node.venue.directory / "taken"))
    assert code == 0, said
    days = {day.name: day for day in machine.glob("data/2*")}
    for name, (command, state) in at_least.items():
        assert name in days and end_of(days[name], "--at", command) == (command, state), f"{name} has become less"
    ends = {name: end_of(day) for name, day in days.items()}
    if "the next day does not begin" not in said:  # the first backup may have had no better configuration
        process = node.venue.spawn("restored", [node.program, "run", "--config", machine / "rialto.toml"])
        process.expect("^ready")
        process.stop()
        shutil.rmtree(node.hot)
    return ends


@pytest.fixture(scope="module")
def outcomes():
    counted = Counter()
    yield counted
    print(f"\n{dict(counted)}")
    assert len(SEEDS) == 1 or all(counted[fault, code] for fault in ("venue", "backup") for code in (0, 1)), counted


@pytest.mark.parametrize("seed", SEEDS)
def test_a_backup_only_gets_better(past, outcomes, seed):
    dice, node, root = random.Random(seed), past.node, past.node.venue.directory
    backup, earlier_backups = root / f"backup-{seed}", []
    position, had, is_sound, is_clean = dice.randrange(2), {}, True, True
    for step in range(STEPS):
        position = min(position + dice.choice([0, 1, 1, 2]), len(past.own) - 1)
        venue, said = copy(past.own[position], node.directory), f"state {position}"
        fault = dice.choice(["none", "venue", "venue", "backup", "backup", "history"]) if step else "none"
        if fault == "history":
            source = dice.choice(past.own + past.others)
            venue, said = copy(source, venue), f"all of {source.name}"
        elif fault == "venue":
            said += "".join(f"; {spoil(dice, venue, past.own + past.others)}" for _ in range(dice.choice([1, 1, 3])))
        elif fault == "backup":
            said += f"; in the backup: {spoil(dice, backup, earlier_backups)}"
            is_sound = False
        is_clean &= fault == "none"
        code, output = run(venue, "backup", "--to", backup)
        print(f"step {step}: {said}: exit code {code}\n{output}")
        outcomes[fault, code] += 1
        assert code == 0 or not is_clean
        if code == 0 or is_sound:
            had, is_sound = restore(node, backup, had), True
        earlier_backups.append(copy(backup, root / f"backup-{seed}-{step}"))
    for directory in (backup, *earlier_backups):
        shutil.rmtree(directory)
