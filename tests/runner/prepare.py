"""Installs and builds what the chosen suites need. Each function raises `Lacking` with the step that failed."""

import fcntl
import os
import shutil
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

from .suite import PROGRAMS, REPOSITORY, SHARED, TARGET, VENV, Suite

# The runner itself needs ip, mount, unshare and setpriv; most suites need pgrep, and some a time zone.
DEBIAN = "iproute2 mount util-linux procps tzdata"
PYPI = "pytest tomli-w"


class Lacking(Exception):
    """Something that a suite needs is missing, and the runner cannot provide it."""


def words(lists: Iterable[str]) -> list[str]:
    return sorted({word for text in lists for word in text.split()})


def call(*command: str | Path) -> None:
    try:
        subprocess.run(command, cwd=REPOSITORY, stdin=subprocess.DEVNULL, check=True)
    except (OSError, subprocess.CalledProcessError) as error:
        raise Lacking(f"{' '.join(map(str, command))}: {error}") from error


def check_host(suites: list[Suite]) -> None:
    """Fails before anything is built if a suite cannot run here."""
    if os.geteuid() != 0 and (names := [suite.name for suite in suites if suite.root]):
        raise Lacking(f"these suites need root: {' '.join(names)}. Run as root, or name other suites.")
    if not (SHARED / "data").is_dir() and (names := [suite.name for suite in suites if suite.recording]):
        raise Lacking(f"these suites need the recording in {SHARED / 'data'}: {' '.join(names)}")


def install_debian(suites: list[Suite]) -> None:
    """Installs missing packages as root; otherwise names them. Other distributions are not checked."""
    if not shutil.which("dpkg-query"):
        return
    query = ["dpkg-query", "--show", "--showformat=${Package} ${db:Status-Status}\n"]
    present = subprocess.run(query, capture_output=True, text=True, check=True).stdout.splitlines()
    venv = "python3-venv" if sys.base_prefix == "/usr" else ""
    missing = [p for p in words([DEBIAN, venv, *(s.debian for s in suites)]) if f"{p} installed" not in present]
    if not missing:
        return
    if os.geteuid() != 0:
        raise Lacking(f"as root, run: apt-get install --no-install-recommends {' '.join(missing)}")
    apt = ["env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "-qq", "-o", "DPkg::Lock::Timeout=600"]
    call(*apt, "update")
    call(*apt, "install", "--no-install-recommends", *missing)


def install_pypi(suites: list[Suite]) -> None:
    """Makes the virtual environment, with the versions of tests/requirements.txt."""
    lines = (REPOSITORY / "tests/requirements.txt").read_text().splitlines()
    pins = {line.partition("==")[0]: line for line in lines}
    wanted = {pins[name] for name in words([PYPI, *(suite.pypi for suite in suites)])}
    record = VENV / "installed"
    if not record.exists():
        call(sys.executable, "-m", "venv", VENV)
        record.touch()
    installed = set(record.read_text().split())
    if not wanted <= installed:
        wanted |= installed & set(lines)
        call(VENV / "bin/python", "-m", "pip", "install", "--quiet", *sorted(wanted))
        record.write_text("\n".join(wanted))


def install(suites: list[Suite]) -> None:
    """Installs the packages of Debian and PyPI. Waits while another run does so."""
    VENV.mkdir(parents=True, exist_ok=True)
    with open(VENV / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        install_debian(suites)
        install_pypi(suites)


def build_programs(suites: list[Suite]) -> None:
    """Builds the release programs with one command, and puts copies in PROGRAMS, which no later build replaces."""
    names = words(suite.programs for suite in suites)
    if os.environ.get("RIALTO_PROGRAMS"):
        if missing := [name for name in names if not (PROGRAMS / name).exists()]:
            raise Lacking(f"RIALTO_PROGRAMS={PROGRAMS} lacks {', '.join(missing)}")
        return
    (PROGRAMS / "examples").mkdir(parents=True, exist_ok=True)
    if names:
        # Cargo chooses features by the packages, and by whether an example is built. Both are the same for all suites.
        packages = ["--package=rialto", "--package=rialto-serve", "--package=rialto-bench", "--example=first_order"]
        targets = [f"--example={Path(name).name}" if "/" in name else f"--bin={name}" for name in names]
        call("cargo", "build", "--release", "--locked", "--config=tests/cargo.toml", *packages, *targets)
    for name in names:
        # Another run may be executing or copying it.
        os.replace(shutil.copy(TARGET / "release" / name, PROGRAMS / f"{name}.{os.getpid()}"), PROGRAMS / name)
