"""Simulates one machine and clusters (lab/sim/sim.md): with the same seeds for CI, or with new ones to search for faults."""

import argparse
import os
import random
import re
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from harness import LONG, REPOSITORY, program

FIRST_SEEDS = {"machine": 1000 if LONG else 60, "cluster": 3000 if LONG else 300}
"""How many seeds from 1 on each kind runs, beside those of tests/seeds.txt. They must reach every limit, key and act."""
JOBS = len(os.sched_getaffinity(0))
BATCH = 50 * JOBS
"""Fresh seeds between two looks at the time: a minute or less."""


def simulate(
    world: str, first: int, count: int, jobs: int = JOBS, *, coverage: bool = False
) -> subprocess.CompletedProcess[str]:
    """Runs a range of seeds. The output is printed if one fails, and has the command that repeats it."""
    options = f"--first {first} --seeds {count} --jobs {jobs} {'--cluster' * (world == 'cluster')}"
    options += " --coverage" * coverage
    done = subprocess.run([program("rialto-sim"), *options.split()], stdout=subprocess.PIPE, text=True)
    if done.returncode:
        print(f"rialto-sim {options}: exit code {done.returncode}\n{done.stdout}")
    return done


def fixed(world: str) -> None:
    lines = (line.partition("#")[0].split() for line in (REPOSITORY / "tests/seeds.txt").read_text().splitlines())
    listed: dict[str, list[int]] = {name: [] for name in FIRST_SEEDS}
    for name, *seeds in filter(None, lines):
        listed[name] += (seed for seed in map(int, seeds) if seed > FIRST_SEEDS[name])
    first = simulate(world, 1, FIRST_SEEDS[world], coverage=True)
    with ThreadPoolExecutor(JOBS) as pool:
        others = list(pool.map(lambda seed: simulate(world, seed, 1), listed[world]))
    if any(done.returncode for done in (first, *others)):
        sys.exit(1)
    print(f"{first.stdout}{len(others)} further seeds of tests/seeds.txt pass")
    assert re.search(r"\nauctions interrupted +[1-9]", first.stdout), "no fault came in the middle of an auction"
    if world == "cluster":
        assert simulate(world, 1, 10, 1).stdout == simulate(world, 1, 10, 2).stdout, "a seed gives two traces"


def fresh(first: int, count: int, minutes: float) -> None:
    """Runs `count` seeds of each kind, or as many as fit into the time. A failure does not end the search."""
    deadline, has_failed = time.monotonic() + minutes * 60, False
    lines: dict[str, str] = {}
    print(f"seeds from {first} on")
    for begin in range(first, first + count, BATCH):
        size = min(BATCH, first + count - begin)
        for world in FIRST_SEEDS:
            done = simulate(world, begin, size)
            has_failed |= done.returncode != 0
            for seed, rule in re.findall(r"^seed (\d+):? ([^:\n]*)", done.stdout, re.MULTILINE):
                lines.setdefault(f"{world} {seed}", rule)
        print(f"{begin + size - first} seeds of each kind, {len(lines)} failed")
        if time.monotonic() > deadline:
            break
    if lines:
        print("Add to tests/seeds.txt:", *(f"{seed}  # {rule}" for seed, rule in lines.items()), sep="\n")
    sys.exit(has_failed)


def main() -> None:
    if sys.argv[1] != "fresh":
        argparse.ArgumentParser(prog="tests/run sim --").parse_args(sys.argv[2:])
        return fixed(sys.argv[1])
    parser = argparse.ArgumentParser(
        prog="tests/run fresh --", description="Runs new seeds of one machine and of a cluster."
    )
    length = parser.add_mutually_exclusive_group()
    length.add_argument("--seeds", type=int, default=2000, help="of each kind (default: 2000)")
    length.add_argument("--minutes", type=float, help="run for this time instead, and up to a minute longer")
    parser.add_argument("--first", type=int, default=random.randrange(10**4, 2**32), help="default: a random seed")
    given = parser.parse_args(sys.argv[2:])
    if given.seeds < 1 or given.first < 0 or not (given.minutes is None or given.minutes > 0):
        parser.error("--seeds and --minutes must be above 0, and --first must not be below 0")
    fresh(given.first, 2**32 if given.minutes else given.seeds, given.minutes or float("inf"))


main()
