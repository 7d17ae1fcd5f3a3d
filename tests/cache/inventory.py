"""The inventory: a checksum of each file in the mirror's target directory, taken when a run ends.

The next run keeps only what still agrees with it. That removes what was damaged, and what a killed run left half written.
"""

import json
import os
import re
import shutil
import stat
import subprocess
import sys
import time
import zlib
from collections import defaultdict
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from .mirror import NOT_SOURCE, make_directory, remove, walk

DIRECTORY_UNIT = re.compile(r"(suites|programs|.+/incremental)/[^/]+|.+?/build/[^/]+/[0-9a-f]{16}")


class Entry(NamedTuple):
    stamp: str
    """Changes with every write to the file, and with every boot. While it stays, the file is not read again."""
    checksum: str


def unit_of(name: str) -> str:
    """The directory of a tool of the suites, a set of programs, a crate's incremental state or one build of a crate;
    otherwise the file itself. A unit is kept or removed as a whole, because its maker notices only that all of it is gone.
    """
    found = DIRECTORY_UNIT.match(name)
    return found[0] if found else name


def checksum(path: str, status: os.stat_result) -> str:
    """Of content, permissions and time. The time counts, because Cargo compares it with that of the source."""
    if stat.S_ISLNK(status.st_mode):
        return os.readlink(path)
    crc = 0
    if stat.S_ISREG(status.st_mode):
        try:
            # `trim` takes the time of access for the last use.
            with open(os.open(path, os.O_RDONLY | os.O_NOATIME), "rb") as file:
                while block := file.read(1 << 20):
                    crc = zlib.crc32(block, crc)
        except OSError:
            return "unreadable"
    return f"{status.st_mode:o} {status.st_size} {int(status.st_mtime)} {crc:08x}"


def toolchain(mirror: Path) -> list[str]:
    """What the builds depend on beside their source and the environment. Cargo notices only some of it."""
    facts = [str(mirror), sys.base_prefix, sys.version]
    for tool in filter(shutil.which, ["rustc", "cc", "ldd"]):
        facts.append(subprocess.run([tool, "--version"], cwd=mirror, capture_output=True, text=True).stdout)
    homes = [Path(os.environ.get("CARGO_HOME") or Path.home() / ".cargo"), *(up / ".cargo" for up in mirror.parents)]
    configurations = [home / name for home in homes for name in ("config", "config.toml")]
    return facts + [str(zlib.crc32(file.read_bytes())) for file in configurations if os.path.isfile(file)]


class Inventory:
    """Use it only while no command runs in the mirror. `check` and `save` each read all new and changed files."""

    def __init__(self, file: Path, mirror: Path) -> None:
        self.file = file
        self.mirror = mirror
        self.target = mirror / "target"
        self.toolchain = toolchain(mirror)
        self.entries: dict[str, Entry] = {}
        self.source_times: dict[str, int] = {}
        make_directory(self.target)
        # Without a readable inventory, no build is kept.
        with suppress(OSError, ValueError, LookupError, TypeError, AttributeError):
            stored = json.loads(file.read_bytes())
            if stored["toolchain"] == self.toolchain:
                self.source_times = dict(stored["source_times"])
                self.entries = {name: Entry(*entry) for name, entry in stored["entries"].items()}

    def measure_source(self) -> dict[str, int]:
        return {name: (self.mirror / name).lstat().st_mtime_ns for name in walk(self.mirror, NOT_SOURCE)}

    def statuses(self) -> dict[str, os.stat_result]:
        return {name: os.lstat(f"{self.target}/{name}") for name in walk(self.target)}

    def measure(self, statuses: dict[str, os.stat_result]) -> dict[str, Entry]:
        boot = Path("/proc/sys/kernel/random/boot_id").read_text()[:8]
        entries = {}
        for name, status in statuses.items():
            stamp = f"{boot} {status.st_ino} {status.st_ctime_ns}"
            known = self.entries.get(name)
            if known and known.stamp == stamp:
                entries[name] = known
            else:
                entries[name] = Entry(stamp, checksum(f"{self.target}/{name}", status))
        return entries

    def remove_units(self, units: set[str]) -> None:
        for unit in units:
            remove(self.target / unit)

    def check(self) -> list[str]:
        """Removes each unit that has a missing, added or changed file. Returns those files."""
        # A source file whose time was set back could hide an edit from Cargo.
        for name, _ in self.measure_source().items() - self.source_times.items():
            (self.mirror / name).touch()
        statuses = self.statuses()
        found = self.measure(statuses)
        suspect = found.keys() ^ self.entries.keys()
        suspect |= {name for name in found.keys() - suspect if found[name].checksum != self.entries[name].checksum}
        # After the clock was set back, Cargo would take such a build for newer than any edit.
        now = time.time()
        suspect |= {name for name, status in statuses.items() if status.st_mtime > now}
        self.remove_units(set(map(unit_of, suspect)))
        self.entries = found
        return sorted(suspect)

    def trim(self, bytes_max: float) -> dict[str, os.stat_result]:
        """Removes the units that were unused for longest, until the others fit. Returns the files that remain."""
        while True:
            statuses = self.statuses()
            excess = sum({status.st_ino: status.st_blocks * 512 for status in statuses.values()}.values()) - bytes_max
            if excess <= 0:
                return statuses
            units = defaultdict(list)
            for name, status in statuses.items():
                units[unit_of(name)].append(status)
            oldest = set()
            for unit in sorted(units, key=lambda unit: max(status.st_atime for status in units[unit])):
                if excess > 0:
                    oldest.add(unit)
                    # A file that another unit links frees nothing. The next round sees that.
                    excess -= sum(status.st_blocks * 512 for status in units[unit])
            self.remove_units(oldest)

    def save(self, bytes_max: float) -> None:
        """Trims the builds, and notes the remaining ones as good."""
        entries = self.measure(self.trim(bytes_max))
        text = json.dumps({"toolchain": self.toolchain, "source_times": self.measure_source(), "entries": entries})
        remove(self.file)
        self.file.write_text(text)
