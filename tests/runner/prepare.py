"""Installs what the chosen suites need. Each function raises `Lacking` with the step that failed."""

import fcntl
import os
import shutil
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

from .suite import REPOSITORY, SHARED, TARGET, Suite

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
    unattended = ["env", "DEBIAN_FRONTEND=noninteractive"]
    # A run that ends during an installation leaves it half done, and apt then refuses. If this fails, apt says why.
    subprocess.run([*unattended, "dpkg", "--configure", "--pending"], stdin=subprocess.DEVNULL, check=False)
    apt = [*unattended, "apt-get", "-qq", "-o", "DPkg::Lock::Timeout=600"]
    call(*apt, "update")
    call(*apt, "install", "--no-install-recommends", *missing)


def install_pypi(suite: Suite) -> None:
    """Makes the suite's virtual environment, with the versions of tests/requirements.txt."""
    lines = (REPOSITORY / "tests/requirements.txt").read_text().splitlines()
    pins = {line.partition("==")[0]: line for line in lines}
    wanted = [pins[name] for name in words([PYPI, suite.pypi])]
    directory = suite.python_directory()
    record = directory / "installed"
    if not record.exists() or record.read_text().split() != wanted:  # it is new, half made, or of other versions
        record.unlink(missing_ok=True)
        call(sys.executable, "-m", "venv", "--clear", directory)
        call(directory / "bin/python", "-m", "pip", "install", "--quiet", *wanted)
        record.write_text("\n".join(wanted))


def install(suites: list[Suite]) -> None:
    """Installs the packages of Debian and PyPI. Waits while another run does so."""
    with open(TARGET / "install.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        install_debian(suites)
        for suite in suites:
            install_pypi(suite)
