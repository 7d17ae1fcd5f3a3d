"""The command line of tests/run."""

import argparse
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

from cache import history
from cache.run import is_in_mirror, run_in_mirror

from . import prepare, programs, schedule
from .memory import Memory
from .suite import LOGS, REPOSITORY
from .table import CI, GROUPS, QUICK

SUITES = {suite.name: suite for group in GROUPS.values() for suite in group}
EPILOG = """Arguments after -- go to the suite: tests/run crash -- -k af_xdp.
RIALTO_PROGRAMS=DIRECTORY uses the programs there, and builds none. KEEP=1 keeps the suites' temporary files.
RIALTO_CACHE=DIRECTORY keeps the builds there (default: ~/.cache/rialto), at most RIALTO_CACHE_GB gigabytes of them."""


def print_list() -> None:
    for group, suites in GROUPS.items():
        print(f"{group}:")
        for suite in suites:
            print(f"  {suite.name:<13} {'(--long) ' * suite.long}{suite.shows}\n  {'':<13} needs {suite.needs()}")
        print()


def main() -> int:
    """Exit code 0: all passed. 1: one failed or skipped a check. 2: they could not be started."""
    parser = argparse.ArgumentParser(prog="tests/run", description="Builds and runs suites.", epilog=EPILOG)
    parser.add_argument("names", nargs="*", metavar="NAME", help="default: all suites that are not marked --long")
    parser.add_argument("--list", action="store_true", help="name each suite, what it shows and what it needs")
    length = parser.add_mutually_exclusive_group()
    length.add_argument("--quick", action="store_true", help=f"before a commit: {' '.join(QUICK)}, and each NAME")
    length.add_argument(
        "--long", action="store_true", help="full lengths and --release; without NAME, also the long suites"
    )
    parser.add_argument("--ci", action="store_true", help=f"one suite of each subject: {' '.join(CI)}, and each NAME")
    parser.add_argument("--release", action="store_true", help="build with the release profile, not incrementally")
    parser.add_argument("--prepare", action="store_true", help="install and build, and run nothing")
    parser.add_argument(
        "--skip-passed", action="store_true", help="skip what has passed with the same programs, files and options"
    )
    parser.add_argument("--jobs", type=int, default=3, help="suites that run side by side (default: 3)")
    end = sys.argv.index("--") if "--" in sys.argv else len(sys.argv)
    given, arguments = parser.parse_args(sys.argv[1:end]), sys.argv[end + 1 :]
    if given.list:
        print_list()
        return 0
    given.names += QUICK * given.quick + list(CI) * given.ci
    if unknown := [name for name in given.names if name not in SUITES]:
        parser.error(f"no suite is named {', '.join(unknown)}. The suites: {' '.join(SUITES)}")
    if arguments and len(given.names) != 1:
        parser.error("arguments after -- need exactly one NAME")
    if arguments and given.skip_passed:
        parser.error("arguments after -- have no verdict: leave out --skip-passed")
    if given.jobs < 1:
        parser.error("--jobs must be at least 1")
    suites = [s for s in SUITES.values() if (s.name in given.names if given.names else given.long or not s.long)]
    if given.prepare and not given.names:  # the quick build of all programs
        suites = [replace(suite, release=False) for suite in suites]
    if not is_in_mirror():
        return run_in_mirror(REPOSITORY, [sys.executable, "tests/run", *sys.argv[1:]])

    began = time.monotonic()
    try:
        if not arguments:  # they may choose a part that needs less
            prepare.check_host(suites)
        if os.geteuid() != 0:
            prepare.install(suites)  # names missing packages before the build, not after it
        with ThreadPoolExecutor() as pool:
            built = pool.submit(programs.provide, suites, all_release=given.release or given.long)
            prepare.install(suites)
            if given.prepare:
                built.result()
                return 0
            namespaces = schedule.namespaces()
            if not namespaces:
                print(
                    "This host allows no namespaces: suites run one by one, and the ports of rialto.toml must be free."
                )
            jobs = given.jobs if namespaces else 1
            options = schedule.Options(built, given.long, jobs, arguments, namespaces, given.skip_passed)
            memory = Memory(SUITES.values(), long=given.long, has_namespaces=bool(namespaces))
            results = schedule.run(suites, options, memory)
            built.result()
    except prepare.Lacking as lacking:
        print(f"tests/run: {lacking}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        return 130

    print(f"{'seconds':<13} {'build':>7} {'run':>7} {'CPU':>7}")
    for result in results:
        times = (f"{seconds:7.0f}" for seconds in (result.build_seconds, result.seconds, result.cpu_seconds))
        print(f"{result.name:<13} {' '.join(times)}  {result.verdict()}")
        if not result.earlier_pass:
            history.note_step(
                result.name,
                result.fault,
                build_seconds=result.build_seconds,
                seconds=result.seconds,
                cpu_seconds=result.cpu_seconds,
            )
    print(f"{'(all)':<13} {time.monotonic() - began:15.0f}\nThe output of each suite is in {LOGS}.")
    failed = sum(result.fault is not None for result in results)
    skipped = sum(result.earlier_pass is not None for result in results)
    earlier = f", {skipped} skipped because they passed earlier" if skipped else ""
    print(f"suites: {len(results) - failed - skipped} passed, {failed} failed{earlier}")
    return 1 if failed else 0
