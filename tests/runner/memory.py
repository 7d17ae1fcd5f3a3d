"""Makes the key of a suite, and keeps its verdict under that key: tests/builds.md, "Verdicts". Use it in the mirror."""

import hashlib
import os
import re
import shutil
import subprocess
from collections.abc import Iterable
from dataclasses import asdict
from pathlib import Path

from cache import inventory, mirror
from cache.directory import say
from cache.verdicts import Verdicts

from .inputs import Inputs, Tree
from .prepare import DEBIAN
from .programs import COMPILERS_READ
from .suite import REPOSITORY, SHARED, Suite

# Tools and libraries read the variables that begin like this. The repository's code need not name them.
TOOLS_READ = (*COMPILERS_READ, "RIALTO_", "RUST", "CXX", "LD", "PKG_CONFIG", "PYTHON", "PYTEST_", "FAKETIME", "JAVA_")
LOCALE = ("LANG", "LC_", "TZ")
# These say where a run keeps its files, or how it shows its output. Programs and the recording count by their content.
NO_OPTION = re.compile(
    r"RIALTO_(CACHE|CACHE_GB|CLONE_TARGET|COMMIT|PROGRAMS|SHARED|STEPS|VERDICTS)|CARGO_(TARGET_DIR|TERM_\w+)"
    r"|KEEP|OLDPWD|PWD|SHLVL|TERM|XDG_CACHE_HOME|_"
)
# This names programs whose content is in no key.
OTHER_PROGRAMS = "RIALTO_PACKAGES"


def variables(inputs: Inputs) -> dict[str, str]:
    """Those of the environment that may change the suite's result."""
    # Only Rust tests use proptest. `.ci/run` sets its seed, and still shares the other verdicts with `tests/run`.
    starts = (*TOOLS_READ, *LOCALE, *["PROPTEST_"] * inputs.reads_source)
    names = [name for name in sorted(os.environ) if name.startswith(starts) or name in inputs.words]
    found = {name: os.environ[name] for name in names if not NO_OPTION.fullmatch(name)}
    # pyenv adds its directory again at each start of Python.
    return found | {"PATH": ":".join(dict.fromkeys(os.environ["PATH"].split(":")))}


def debian_versions() -> dict[str, str]:
    if not shutil.which("dpkg-query"):
        return {}
    query = ["dpkg-query", "--show", "--showformat=${Package} ${Version}\n"]
    lines = subprocess.run(query, capture_output=True, text=True, check=True).stdout.splitlines()
    return {line.partition(" ")[0]: line for line in lines}


class Memory:
    """Make it after the packages are installed. That reads the source, and takes a few seconds.

    A key reads each of its files once, and again only after a change. Methods raise OSError if a pass cannot be erased.
    """

    def __init__(self, table: Iterable[Suite], *, long: bool, has_namespaces: bool) -> None:
        self.verdicts = Verdicts(Path(os.environ["RIALTO_VERDICTS"]))
        self.tree = Tree(mirror.read(REPOSITORY), table)
        self.debian = debian_versions()
        capabilities = re.findall(r"(?m)^Cap.*", Path("/proc/self/status").read_text())
        self.options = [long, has_namespaces, os.geteuid(), capabilities]
        self.host = [inventory.toolchain(REPOSITORY), os.uname().release, len(os.sched_getaffinity(0))]
        self.digests: dict[tuple[str, int, int], str] = {}
        self.begun: dict[str, str | None] = {}

    def digest(self, path: str) -> str | None:
        """Of the content and the permission to execute. None if the file cannot be read."""
        try:
            status = os.stat(path)
            stamp = path, status.st_ino, status.st_ctime_ns
            if stamp not in self.digests:
                with open(path, "rb") as file:
                    self.digests[stamp] = f"{hashlib.file_digest(file, 'sha256').hexdigest()} {status.st_mode & 0o100}"
            return self.digests[stamp]
        except OSError:
            return None

    def key(self, suite: Suite) -> str | None:
        """Of the files and programs as they are now, so those must be built. None if the suite is never remembered."""
        if suite.random or os.environ.get(OTHER_PROGRAMS):
            return None
        inputs = self.tree.inputs(suite)
        recording = sorted(mirror.walk(SHARED / "data")) if (SHARED / "data").is_dir() else []
        parts = [
            asdict(suite),
            [(name, self.digest(f"{REPOSITORY}/{name}")) for name in inputs.files],
            # A Rust test checks that the links of all pages lead to a file.
            sorted(self.tree.source) if inputs.reads_source else [],
            [self.digest(f"{suite.program_directory()}/{name}") for name in suite.programs.split()],
            [(name, self.digest(f"{SHARED}/data/{name}")) for name in recording],
            [self.debian.get(name) for name in f"{DEBIAN} {suite.debian}".split()],
            variables(inputs),
            self.options,
            self.host,
        ]
        return hashlib.sha256(ascii(parts).encode()).hexdigest()

    def earlier_pass(self, suite: Suite) -> str | None:
        """When and on which commit the suite passed with its present key, for people. None if it has not."""
        key = self.key(suite)
        return self.verdicts.find(key) if key else None

    def begin(self, suite: Suite, *, is_whole: bool = True) -> None:
        """Call it before the suite starts. The earlier pass is erased now, because a run that is killed cannot do it."""
        key = self.begun[suite.name] = self.key(suite)
        if key and is_whole:
            self.verdicts.erase(key)

    def end(self, suite: Suite, *, passed: bool, is_whole: bool = True) -> None:
        """Remembers a pass of the whole suite, unless a file or a program has changed since `begin`."""
        if not (key := self.begun.pop(suite.name)):
            return
        if not passed:
            self.verdicts.erase(key)
        elif is_whole and key != self.key(suite):
            say(f"the pass of {suite.name} is not remembered: its files or programs changed while it ran")
        elif is_whole:
            try:
                self.verdicts.add(key, suite.name, os.environ["RIALTO_COMMIT"])
            except OSError as error:
                say(f"the pass of {suite.name} may not be remembered: {error}")
