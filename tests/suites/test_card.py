"""What a venue does with its network card, as far as a veth pair shows it. tests/booted has real drivers."""

import os
import re
import runpy
import shutil
import signal
import socket
import struct
import sys
import time
from pathlib import Path

import pytest
from harness import REPOSITORY, Venue, config, program, run, until, veth_pair


@pytest.fixture
def node():
    """A venue over AF_XDP that is not started yet. `node.clients` is the host at the other end."""
    with veth_pair() as (inside, outside), Venue() as venue:
        settings = config.example()
        config.place(settings, inside, outside)
        settings["network"] = {"path": "af_xdp"}
        node = venue.add(settings, inside)
        node.clients = outside
        yield node


def attached(node):
    return "prog/xdp" in node.host.ip("-d", "link", "show", node.host.interface)


def link_id(node):
    """The kernel's number of the BPF link that the serving process holds. A program that is attached again has a new one."""
    pid = int((node.directory / "data/lock").read_text())
    texts = "".join(file.read_text() for file in Path(f"/proc/{pid}/fdinfo").iterdir() if is_link(pid, file.name))
    [number] = set(re.findall(r"link_id:\s+(\d+)", texts))
    return number


def is_link(pid, fd):
    try:
        return "bpf" in str(Path(f"/proc/{pid}/fd/{fd}").readlink())
    except FileNotFoundError:
        return False


def order(node):
    run(*node.clients.command(program("rialto"), "order", "buy", "ALPH", 1, "1.00"), cwd=node.directory)


class ServiceManager:
    """Keeps one descriptor for a service and passes it to its next process, as systemd does (sd_notify(3))."""

    def __init__(self, node):
        self.node, self.socket = node, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(str(node.directory / "notify"))
        self.socket.setblocking(False)
        self.stored = None

    def start(self):
        passed = 'exec 3<&0 </dev/null; LISTEN_PID=$$ LISTEN_FDS=1 LISTEN_FDNAMES=xdp exec "$@"'
        command = program("rialto"), "run", "--one-day", "--config", self.node.file()
        script = passed if self.stored else 'exec "$@"'
        self.node.process = self.node.venue.spawn(
            f"{self.node.name}/exchange",
            self.node.host.command("sh", "-c", script, "sh", *command),
            {"NOTIFY_SOCKET": self.socket.getsockname()},
            stdin=self.stored,
        )

    def receive(self):
        """Handles the messages that have come."""
        while True:
            try:
                text, fds, _, _ = socket.recv_fds(self.socket, 200, 1)
            except BlockingIOError:
                return
            lines = text.decode().splitlines()
            assert "FDNAME=xdp" in lines
            if "FDSTOREREMOVE=1" in lines:
                self.forget()
            elif "FDSTORE=1" in lines:
                assert self.stored is None, "one card has one link"
                [self.stored] = fds

    def forget(self):
        if self.stored:
            socket.close(self.stored)
        self.stored = None


@pytest.mark.parametrize("sandbox", ["auto", "off"])
def test_the_program_stays_from_day_to_day_and_goes_with_the_venue(node, sandbox):
    node.config["venue"] |= {"trial_day_seconds": 2, "linger_seconds": 1}
    node.config["host"] = {"sandbox": sandbox}
    node.start()
    first = link_id(node)
    node.config["venue"]["trial_day_seconds"] = 3600
    node.file()
    until("the next day is served", lambda: node.process.output().count("\nready") > 1)
    assert link_id(node) == first
    order(node)
    node.kill()
    until("the program is removed", lambda: not attached(node))


def test_the_program_stays_over_a_kill_while_the_service_manager_holds_it(node):
    manager = ServiceManager(node)
    links = []
    for _ in range(3):
        manager.start()
        node.ready()
        links.append(link_id(node))
        order(node)
        node.kill()
        manager.receive()
        assert attached(node)
    assert len(set(links)) == 1
    for path, stays in (("af_xdp:generic", True), ("af_xdp", True), ("udp", False)):
        node.config["network"]["path"] = path
        manager.start()
        assert f"({path}" in node.ready()
        assert attached(node) == stays
        order(node)
        node.stop()
        manager.receive()
    manager.forget()


def test_a_start_that_is_refused_for_its_data_does_not_touch_the_card(node):
    node.config["venue"]["durability"] = "memory"
    node.start()
    order(node)
    node.kill()
    shutil.rmtree(node.hot)  # as after a power cut
    manager = ServiceManager(node)
    manager.start()
    node.process.wait(1)
    assert "incarnation" in node.process.output()
    manager.receive()
    assert manager.stored is None and not attached(node)


def test_a_card_that_cannot_be_opened_leaves_no_day(node):
    node.config["network"]["path"] = "af_xdp:native:zero-copy"
    node.start(wait=False)
    node.process.wait(1)
    assert node.days() == [] and not attached(node)


def test_a_card_that_cannot_be_opened_does_not_cost_a_stopped_day_at_the_next_reboot(node):
    node.start()
    order(node)
    node.stop()
    node.config["network"]["path"] = "af_xdp:native:zero-copy"
    node.start(wait=False)
    node.process.wait(1)
    shutil.rmtree(node.hot)
    node.config["network"]["path"] = "af_xdp"
    node.start()
    assert " 0 commands recovered" not in node.ready()


def test_the_first_part_of_a_split_frame_raises_an_alarm(node):
    node.start()
    mac = bytes.fromhex(
        re.search(r"ether (\S+)", node.host.ip("link", "show", node.host.interface))[1].replace(":", "")
    )
    addresses = socket.inet_aton(node.clients.address) + socket.inet_aton(node.host.address)
    headers = mac + bytes([2] * 6) + struct.pack(">HHHIBBH", 0x0800, 0x4500, 1428, 0, 64, 17, 0) + addresses
    frame = (headers + struct.pack(">HHHH", 7000, 9001, 1408, 0)).ljust(1024, b"\0")
    send = f"import socket; socket.socket(socket.AF_PACKET, socket.SOCK_RAW).sendto({frame}, ('{node.clients.interface}', 0))"
    run(*node.clients.command(sys.executable, "-c", send))
    node.process.expect("ERROR 1 frames were refused: .*card splits long frames.*refused_length")


def send_in_a_pause(node, count, size):
    node.process.signal(signal.SIGSTOP)
    send = f"[s.sendto(bytes({size}), ('{node.host.address}', 9001)) for _ in range({count})]"
    run(
        *node.clients.command(sys.executable, "-c", f"import socket; s = socket.socket(type=socket.SOCK_DGRAM); {send}")
    )
    node.process.signal(signal.SIGCONT)


def test_the_socket_holds_what_finds_the_queue_full_and_a_full_socket_raises_an_alarm(node):
    node.start()
    order(node)  # the clients' host now knows the venue's Ethernet address
    send_in_a_pause(node, 30_000, 60)
    until("all are read", lambda: node.status()["agents"]["gateway_ingress"]["datagrams"] > 30_000)
    agents = node.fresh_status()["agents"]
    assert agents["bypass"]["frames_overflowed"] >= 27_000
    assert agents["nic"]["kernel_lost"] == agents["bypass"]["received_by_kernel"] == 0

    send_in_a_pause(node, 100_000, 1_400)
    node.process.expect("ERROR .* frames were lost in the kernel: .*kernel_lost")
    until("the count", lambda: 0 < node.status()["agents"]["nic"]["kernel_lost"] < 100_000)
    order(node)


@pytest.mark.parametrize("router", ["fe80::2", "fe80::3"], ids=["answers", "is_silent"])
def test_reports_over_an_ipv6_next_hop_bypass_the_kernel_or_raise_an_alarm(node, router):
    for host, own in (node.host, "fe80::1"), (node.clients, "fe80::2"):
        host.ip("address", "add", f"{own}/64", "dev", host.interface, "nodad")
    node.host.ip("route", "add", node.clients.address, "via", "inet6", "fe80::2", "dev", node.host.interface)
    node.start()
    order(node)
    if router == "fe80::2":
        before = node.fresh_status()["agents"]
        order(node)
        after = node.fresh_status()["agents"]
        assert after["bypass"]["sent_by_kernel"] == 0
        assert after["bypass"]["sent_unresolved"] == before["bypass"]["sent_unresolved"]
        return
    example = runpy.run_path(REPOSITORY / "examples/client.py")
    key = bytes.fromhex(node.config["session"][0]["key"])
    broker = node.clients.call(lambda: example["Client"]((node.host.address, 9001), "ALFA01", key))
    broker.login()
    node.host.ip("route", "replace", node.clients.address, "via", "inet6", router, "dev", node.host.interface)

    def is_told():
        broker.message(b"Q")
        return re.search("datagrams left through the kernel.* its next hop does not answer", node.process.output())

    until("the alarm", is_told)


def test_the_log_says_when_the_link_is_back(node):
    node.start()
    node.clients.ip("link", "set", node.clients.interface, "down")
    node.process.expect("the NIC has no link")
    node.clients.ip("link", "set", node.clients.interface, "up")
    node.process.expect("the NIC has a link again")
    order(node)


@pytest.mark.parametrize("path", ["udp", "af_xdp"])
def test_the_wait_in_the_queue_of_a_frozen_venue_is_counted(path):
    with veth_pair() as (inside, outside), Venue() as venue:
        settings = config.under_load(2, ["ALPH"])
        config.place(settings, inside, outside)
        settings["network"] = {"path": path}
        node = venue.add(settings, inside)
        node.start()
        assert node.status()["queue_wait_ns"] is None
        command = outside.command(node.program, "load", "--yes", "--seconds", 600, "--config", node.file())
        began = time.monotonic_ns()
        venue.spawn("load", command)

        def freeze():
            """A busy host may stop the sender too, so this is repeated until orders have come during a freeze."""
            node.applies(1_000)
            before = node.status()["queue_wait_ns"]["max"]
            stopped = node.process.signal_family(signal.SIGSTOP)
            time.sleep(0.05)
            for pid in stopped:
                os.kill(pid, signal.SIGCONT)
            node.applies(1_000)
            status = node.status()
            longest = status["queue_wait_ns"]["max"]
            print(f"{path}: the longest wait was {before / 1e6:.1f} ms, after the freeze {longest / 1e6:.1f} ms")
            return status if min(longest, status["inside_ns"]["max"]) > 45_000_000 else None

        status = until("a wait as long as the freeze", freeze)
        assert status["queue_wait_ns"]["max"] < time.monotonic_ns() - began
        assert status["agents"]["gateway_ingress"]["without_arrival"] == 0
        until("the recent waits", lambda: node.status().get("queue_wait_recent_ns", {}).get("samples"))
