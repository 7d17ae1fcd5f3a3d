"""`rialto doctor` and `rialto configure` on this machine. The tests change its kernel settings for some seconds, and
restore them, also after a failure or a signal."""

import json
import os
import re
import shutil
import signal
import stat
import subprocess
import time
import tomllib
from contextlib import suppress
from glob import glob
from pathlib import Path

import pytest
from harness import LOOPBACK, REPOSITORY, Venue, config, program, rialto, run, veth_pair

CPU = len(os.sched_getaffinity(0)) - 1
"""The last one, for the order path."""
HUGE_PAGES = Path("/sys/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages")
RECORD = Path("/run/rialto-test-host/configure.json")
"""Where `configure` keeps the old values. It outlasts a run that is killed, so that the next one can restore them."""
SYSCTL_TREES = "kernel", "vm", "net/core", "net/ipv4"
OTHER_SETTINGS = (
    "/proc/irq/*/smp_affinity*",
    "/proc/irq/default_smp_affinity",
    "/sys/devices/virtual/workqueue/cpumask",
    "/sys/devices/system/cpu/cpu*/cpuidle/state*/disable",
    "/sys/devices/system/cpu/cpu*/cpufreq/scaling_governor",
    "/sys/kernel/mm/hugepages/*/nr_hugepages",
    "/sys/kernel/mm/ksm/run",
    "/sys/kernel/mm/transparent_hugepage/*",
)
# The kernel lowers the second one when the interrupts of a profiler take too long.
CHANGED_BY_THE_KERNEL = {"/proc/sys/kernel/ns_last_pid", "/proc/sys/kernel/perf_event_max_sample_rate"}
TUNED_ROWS = (
    "kernel.timer_migration",
    "vm.stat_interval",
    "net.core.rmem_max",
    "net.core.busy_poll",
    "work queues",
    "new interrupts",
    "receive buffer granted",
    "huge pages of 2 MiB",
)
CARD_STAGES = "channels", "rings", "coalescing", "offloads", "pause", "napi"


def kernel_settings():
    """The value of every setting that can be written, whether `configure` knows it or not, by its file."""
    files = [file for tree in SYSCTL_TREES for file in glob(f"/proc/sys/{tree}/**", recursive=True)]
    files = [file for file in files if os.stat(file).st_mode & stat.S_IWUSR]
    files += [file for pattern in OTHER_SETTINGS for file in glob(pattern)]
    values = {}
    for file in files:
        with suppress(OSError):  # a directory, or a file that can only be written
            values[file] = Path(file).read_bytes()
    return values


def differences(before, after):
    return {file for file in before | after if before.get(file) != after.get(file)}


def restore():
    """Undoes what `RECORD` has, if there is one. No signal interrupts that: the child inherits that they are ignored."""
    before = {
        number: signal.signal(number, signal.SIG_IGN) for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
    }
    try:
        if RECORD.exists():
            print(rialto("configure", "fini", "--config", REPOSITORY / "rialto.toml", "--state", RECORD))
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)


@pytest.fixture(scope="module")
def changed():
    """A function that returns the settings which are not as they were at first, but for those that change by themselves."""
    restore()
    first = kernel_settings()
    time.sleep(1)
    before = kernel_settings()
    moving = differences(first, before) | CHANGED_BY_THE_KERNEL
    print(f"{len(before)} settings of this machine; {len(moving)} of them change by themselves")
    return lambda: differences(before, kernel_settings()) - moving


@pytest.fixture(scope="module", autouse=True)
def signals_end_the_run_like_ctrl_c():
    """Without a handler Python ends at once, and no fixture restores the machine."""
    before = {number: signal.signal(number, signal.default_int_handler) for number in (signal.SIGTERM, signal.SIGHUP)}
    yield
    for number, handler in before.items():
        signal.signal(number, handler)


@pytest.fixture
def file():
    """A configuration that asks for a CPU and for four more huge pages. Whatever it has changed is restored at the end."""
    assert CPU >= 1, "needs two CPUs"
    settings = config.example()
    huge_pages = int(HUGE_PAGES.read_text()) if HUGE_PAGES.exists() else 0
    settings["host"] = {"state": str(RECORD), "huge_pages": huge_pages + 4}
    settings["thread"] = [
        {"agents": ["ingress", "sequencer", "engine", "publisher", "egress", "timer"], "cpu": CPU},
        {"agents": ["resender", "retransmitter"]},
        {"agents": ["archiver"]},
    ]
    with Venue() as venue:
        yield config.write(venue.directory / "rialto.toml", settings)
        restore()


def attempt(*command, seconds=120):
    """Runs a command that may fail. After `seconds` it gets SIGKILL, and this raises `TimeoutExpired`."""
    return subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=seconds)


def doctor(file, *options, host=LOOPBACK, codes=(0,)):
    """The rows of `rialto doctor`. Its exit code is 1 if one of them fails."""
    done = attempt(*host.command(program("rialto"), "doctor", "--config", file, "--seconds", 0, "--json", *options))
    assert done.returncode in codes, done.stdout + done.stderr
    return json.loads(done.stdout)["rows"]


def warnings(rows):
    return [row["name"] for row in rows if row["state"] == "warn"]


def test_doctor_accepts_this_machine_measures_the_cpu_and_changes_nothing(file, changed):
    text = rialto("doctor", "--config", file)
    print(text)
    assert not [line for line in text.splitlines() if len(line) > 100]
    assert f"gaps of CPU {CPU}" in text
    assert not changed()


def test_doctor_fails_for_a_cpu_that_does_not_exist(file, changed):
    settings = config.read(file)
    settings["thread"][0]["cpu"] = 1000
    done = attempt(program("rialto"), "doctor", "--config", config.write(file, settings), "--seconds", 0)
    assert done.returncode == 1
    assert re.search(r"(?m)^FAIL CPUs of \[\[thread\]\] *no CPU 1000", done.stdout), done.stdout
    assert not changed()


def test_init_without_root_says_why_it_is_refused(file, changed):
    copy = Path(shutil.copy(program("rialto"), file.parent))
    for path, mode in ((file.parent, 0o755), (copy, 0o755), (file, 0o644)):
        path.chmod(mode)
    done = attempt("setpriv", "--reuid", 65534, "--clear-groups", copy, "configure", "init", "--config", file)
    assert done.returncode != 0
    assert "only root can change" in done.stderr
    assert not changed()


def test_init_tunes_the_machine_once_and_fini_restores_every_setting(file, changed):
    before = doctor(file)
    check = attempt(program("rialto"), "configure", "check", "--config", file)
    assert check.returncode == 1, "nothing to change on this machine: boot it again"
    assert not changed()

    output = rialto("configure", "init", "--config", file)
    print(output)
    assert changed()
    old_values = RECORD.read_bytes()
    after = doctor(file)
    assert len(warnings(after)) < len(warnings(before))
    for name in TUNED_ROWS:
        states = [row["state"] for row in after if row["name"] == name]
        assert states in (["ok"], ["not_applicable"]) or "not available" in output, name

    assert not re.search(r"[1-9]\d* changed", rialto("configure", "init", "--config", file))
    assert RECORD.read_bytes() == old_values

    print(rialto("configure", "fini", "--config", file))
    assert not changed()
    assert not RECORD.exists()
    assert "nothing to restore" in rialto("configure", "fini", "--config", file)


def test_fini_restores_every_setting_after_init_was_killed(file, changed):
    for milliseconds in range(3, 31, 3):
        with suppress(subprocess.TimeoutExpired):
            attempt(program("rialto"), "configure", "init", "--config", file, seconds=milliseconds / 1000)
        print(f"after {milliseconds} ms: {'old values are saved' if RECORD.exists() else 'nothing is saved yet'}")
        rialto("configure", "fini", "--config", file)
        assert not changed()


def test_a_queue_that_was_set_with_tc_is_told_and_stays(file):
    with veth_pair() as (host, _):

        def queue():
            rows = doctor(file, "--interface", host.interface, host=host, codes=(0, 1))
            return [(row["state"], row["seen"]) for row in rows if row["name"] == "transmit queue"]

        assert queue() == [("ok", "default noqueue")]
        run(*host.command("tc", "qdisc", "add", "dev", host.interface, "root", "pfifo_head_drop"))
        options = "--config", file, "--state", file.with_name("card.json"), "--interface", host.interface
        run(*host.command(program("rialto"), "configure", "init", "--stage=qdisc", *options))
        assert queue() == [("warn", "pfifo_head_drop")]


def test_a_card_is_tuned_and_restored(file):
    """The card has four queues, and only one of the two settings that defer interrupts. It ends with its namespace."""
    config.write(file, tomllib.loads(file.read_text()) | {"network": {"queues": "0"}})
    with veth_pair(queues=4) as (host, _):
        run(*host.command("sh", "-c", f"echo 100000 >/sys/class/net/{host.interface}/gro_flush_timeout"))
        card = "--interface", host.interface, "--path", "auto"
        configure = host.command(program("rialto"), "configure")
        files = "--config", file, "--state", file.with_name("card.json")

        def card_rows():
            rows = doctor(file, *card, host=host, codes=(0, 1))
            return "".join(f"\n{row['name']} {row['state']} {row['seen']}" for row in rows if row["group"] == "card")

        before = card_rows()
        assert "\ndeferred interrupts warn 0 times, 100000 ns" in before
        assert "\nchannels fail 4: orders also reach queue 1-3" in before
        run(*configure, "init", *files, *card, *(f"--stage={stage}" for stage in CARD_STAGES))
        after = card_rows()
        assert "\ndeferred interrupts ok 0 times, 0 ns" in after
        assert "\nchannels ok 1" in after
        run(*configure, "fini", *files)
        assert card_rows() == before
