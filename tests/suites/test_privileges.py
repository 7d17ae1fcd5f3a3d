"""A running venue over AF_XDP can use its own files and send its datagrams. Its sandbox refuses everything else."""

import os
import re
import signal
import subprocess
from pathlib import Path

from harness import config, remote_venue, until

LAYERS = "capabilities", "files", "system_calls"
NO_CAPABILITY = "0" * 16
SECCOMP_MODE_FILTER = "2"


def example(sandbox="on"):
    return remote_venue(config.example() | {"host": {"sandbox": sandbox}})


def kernel_status(task):
    """The fields of /proc/ID/status, for a process or a thread."""
    return dict(re.findall(r"(\w+):\t(.*)", Path(f"/proc/{task}/status").read_text()))


def test_files_sockets_and_processes_are_refused_in_the_sandbox():
    with example() as venue:
        probe = venue.node.rialto("run", "--config", venue.node.file(), "--probe-sandbox")
    for layer in LAYERS:
        assert f"{layer}: full" in probe
    assert "make a file in the data directory: done" in probe
    assert "read /etc/passwd: Permission denied" in probe
    for call in ("a socket (UDP)", "a socket (AF_XDP)", "start a program", "a process (std)", "bpf", "ptrace", "mount"):
        assert f"{call}: Operation not permitted" in probe


def test_the_probe_fails_without_the_sandbox():
    with example(sandbox="off") as venue:
        probe = venue.node.spawn("probe", "run", "--probe-sandbox")
        probe.wait(1)
        assert "read /etc/passwd: done: WRONG" in probe.output()


def start_and_trade(venue):
    venue.node.start()
    assert "af_xdp" in venue.node.ready()
    venue.order("ALFA01", "buy", "ALPH", 100, "10.00")
    venue.order("BRVO01", "sell", "ALPH", 40, "10.00")
    return venue.node


def test_no_thread_of_a_trading_venue_has_privileges():
    with example() as venue:
        node = start_and_trade(venue)
        threads = os.listdir(f"/proc/{node.process.pid}/task")
        assert len(threads) >= 5
        for thread in map(kernel_status, threads):
            for capabilities in ("CapInh", "CapPrm", "CapEff", "CapBnd", "CapAmb"):
                assert thread[capabilities] == NO_CAPABILITY, (thread["Name"], capabilities)
            assert thread["NoNewPrivs"] == "1", thread["Name"]
            assert thread["Seccomp"] == SECCOMP_MODE_FILTER, thread["Name"]
        for layer in LAYERS:
            assert node.status()["sandbox"][layer] == "full", layer
        venue.stop_cleanly()


def has_shadow(node):
    """Whether any shadow reads the node's data, also one whose parent has ended."""
    return bool(subprocess.run(["pgrep", "-f", f"shadow {node.data_directory()}"], capture_output=True).stdout)


def test_the_shadow_is_confined_is_replaced_and_leaves_nothing_that_hinders_a_restart():
    with example() as venue:
        node = start_and_trade(venue)
        shadow = until("a shadow", lambda: node.status()["snapshot"]["shadow_pid"])
        assert kernel_status(shadow)["CapEff"] == NO_CAPABILITY
        until("the shadow has a filter", lambda: kernel_status(shadow)["Seccomp"] == SECCOMP_MODE_FILTER)
        # A shadow that took the hot tier for that of another boot would read the disk, and not know how far it lags.
        maps = Path(f"/proc/{shadow}/maps")
        until("the shadow maps the hot tier", lambda: re.search(r"/command-.*\.seg\n", maps.read_text()))

        os.kill(shadow, signal.SIGKILL)
        until("another shadow", lambda: node.status()["snapshot"]["shadow_pid"] not in (None, shadow))
        assert has_shadow(node)
        venue.stop_cleanly()
        assert not has_shadow(node)

        node.start()
        venue.order("ALFA01", "buy", "ALPH", 1, "9.00")
        venue.stop_cleanly()
        assert "ERROR" not in node.process.output()


def test_the_process_ends_with_its_day_and_the_next_process_opens_the_next_day():
    with example() as venue:
        node = venue.node
        node.config["venue"] |= {"trial_day_seconds": 3, "linger_seconds": 1}
        for _ in range(2):
            node.start()
            node.process.wait(10)
            node.process.expect("^ended")
        assert len(node.days()) == 2
        node.process.expect("^carried")
