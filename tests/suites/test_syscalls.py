"""The system calls of the order path's thread, as strace counts them: over AF_XDP, spinning, and under load.

Context switches and cycle times are printed, not judged. tests/alloc_nic.rs counts the calls of the allocator.
RATE and SECONDS_TRACED in the environment replace the values here.
"""

import re
import signal
import time
from pathlib import Path

from harness import LONG, Witnesses, config, remote_venue, setting, until

RATE = setting("RATE", 10_000)
SECONDS = setting("SECONDS_TRACED", 10 if LONG else 3)
THREAD = "rialto-ingress"


def spinning():
    settings = config.for_witnesses(sessions=8, symbols=10)
    # A segment of the command log ends about every second, so the trace includes several such ends.
    settings["capacity"] |= {"segment_mib": 1, "hot_segments_max": 64}
    settings["thread"] = [
        {"agents": ["ingress", "sequencer", "engine", "publisher", "egress", "timer"], "idle": "spin"},
        {"agents": ["resender", "retransmitter"]},
        {"agents": ["archiver"]},
    ]
    return settings


def messages(status):
    return status["agents"]["gateway_ingress"]["messages"]


def repair_requests(status):
    outcomes = "answered", "repeated", "malformed", "beyond", "not_allowed", "over_rate", "over_total", "table_full"
    return sum(status["agents"]["retransmitter"][outcome] for outcome in outcomes)


def print_untraced_figures(node, thread):
    def counts():
        status = node.status()
        switches = re.search(r"nonvoluntary_ctxt_switches:\t(\d+)", (thread / "status").read_text())[1]
        kicks = status["agents"]["nic"]["kicks"]
        return {"messages": messages(status), "kicks": kicks, "involuntary switches": int(switches)}

    before = counts()
    time.sleep(SECONDS)
    print(f"in {SECONDS} s without strace:", {name: count - before[name] for name, count in counts().items()})
    cycles = node.status()["threads"][THREAD]
    names = "longest_cycle_ns", "longest_housekeeping_ns", "overruns", "busy_cycles"
    print("since the start:", {name: cycles[name] for name in names})


def trace(venue, thread):
    """How often the thread makes each system call within `SECONDS`, by name."""
    table = venue.directory / "calls"
    strace = venue.spawn("strace", ["strace", "-c", "--summary-columns=name,calls", "-o", table, "-p", thread.name])
    strace.expect("attached")
    time.sleep(SECONDS)
    strace.signal(signal.SIGINT)
    strace.wait(0, -signal.SIGINT)
    calls = {name: int(count) for name, count in re.findall(r"(?m)^(\w+) +(\d+)$", table.read_text())}
    total = calls.pop("total")
    assert sum(calls.values()) == total, table.read_text()
    return calls


def test_the_order_path_only_kicks_the_nic_and_wakes_the_repair_thread():
    with remote_venue(spinning()) as venue:
        node = venue.node
        node.start()
        assert "(af_xdp:native" in node.ready()
        witnesses = Witnesses(venue, venue.clients)
        witnesses.subscriber("SUB1")
        witnesses.brokers(1, RATE, setting("SEED", 1))
        until("orders flow", lambda: messages(node.status()) > 2 * RATE)
        threads = Path(f"/proc/{node.process.pid}/task").iterdir()
        (thread,) = (thread for thread in threads if (thread / "comm").read_text().strip() == THREAD)
        print_untraced_figures(node, thread)

        before = node.status()
        calls = trace(venue, thread)
        after = node.fresh_status()
        witnesses.stop()
        node.stop()
        witnesses.audit(node)

    traced = messages(after) - messages(before)
    requests = repair_requests(after) - repair_requests(before)
    print(f"with strace: {traced} messages, {requests} repair requests, {calls}")
    assert traced >= 1000
    assert calls.pop("sendto", 0) > 100, "the trace lacks the kicks of the NIC"
    assert calls.pop("write", 0) <= requests, "only a repair request may wake the repair thread"
    assert calls == {}
