"""Datagrams take the venue's path, or an alarm says why not. And a venue can require the packet MAC."""

import re
import socket
import struct
import subprocess
from contextlib import contextmanager

import pytest
from harness import Venue, config, gateways, program, run, until, veth_pair
from harness.network import another_pair


@contextmanager
def site(card_queues=None, **network):
    """A venue over AF_XDP that is not started yet, and its clients' host."""
    with veth_pair(card_queues) as (inside, outside), Venue() as venue:
        settings = config.example()
        config.place(settings, inside, outside)
        settings["network"] = {"path": "af_xdp"} | network
        yield venue.add(settings, inside), outside


def order(node, clients, *options):
    run(*clients.command(program("rialto"), "order", "buy", "ALPH", 1, "1.00", *options), cwd=node.directory)


def counted(node, datagrams):
    """The counters of the path, once the gateway has had so many datagrams."""
    until("the datagrams", lambda: node.status()["agents"]["gateway_ingress"]["datagrams"] >= datagrams)
    return node.status()["agents"]["bypass"]


def send_from_many_ports(node, clients):
    for _ in range(100):
        with clients.udp_socket() as sender:
            sender.sendto(b"x", (node.host.address, 9001))


def test_a_queue_that_is_not_read_raises_an_alarm_and_fails_the_doctor():
    with site(8, queues="0") as (node, clients):
        node.start()
        send_from_many_ports(node, clients)
        node.process.expect("ERROR .* on a queue of the card that the venue does not read")
        words = node.host.command(node.program, "doctor", "--seconds", "0", "--config", node.file())
        doctor = subprocess.run(list(map(str, words)), capture_output=True, text=True)
        assert re.search(r"FAIL channels +8: orders also reach queue 1-7", doctor.stdout), doctor.stdout


def test_all_queues_are_read_by_venue_and_engine():
    with site(8, queues="all") as (node, clients):
        node.start()
        send_from_many_ports(node, clients)
        until("the frames", lambda: counted(node, 100)["frames_redirected"] == 100)
        before = udp_received(clients)
        load = "load", "--yes", "--rate", 500, "--seconds", 1, "--path", "af_xdp", "--no-feed"
        run(*clients.command(program("rialto"), *load), cwd=node.directory)
        assert udp_received(clients) == before, "reports came through the kernel of the engine's host"
        assert counted(node, 100)["received_by_kernel"] == 0 and "ERROR" not in node.process.output()


def udp_received(host):
    return re.findall(r"^Udp: (\d+)", run(*host.command("cat", "/proc/net/snmp")), re.MULTILINE)


def test_datagrams_over_another_interface_raise_an_alarm_in_each_direction():
    with site() as (node, clients):
        inside, outside = another_pair(1, node.host, clients)
        for session in node.config["session"]:
            session["allow"] = [outside.address]
        clients.ip("route", "add", node.host.address, "via", inside.address)
        node.start()
        order(node, clients)
        node.process.expect("ERROR .* datagrams came through the kernel")
        node.process.expect("ERROR .* datagrams left through the kernel")


def test_a_client_on_the_venues_own_host_raises_no_alarm():
    with site() as (node, _):
        for session in node.config["session"]:
            session["allow"] = [node.host.address]
        node.start()
        order(node, node.host)
        counters = counted(node, 3)
        assert counters["received_by_kernel"] == counters["sent_by_kernel"] == 0


def test_a_frame_with_a_priority_tag_takes_the_bypass():
    with site() as (node, clients):
        run(*node.host.command("ethtool", "-K", node.host.interface, "rxvlan", "off"))
        node.start()
        mac = re.search(r"ether (\S+)", node.host.ip("link", "show", node.host.interface))[1].replace(":", "")
        addresses = socket.inet_aton(clients.address) + socket.inet_aton(node.host.address)
        header = struct.pack(">HHIBBH", 0x4500, 29, 0, 64, 17, 0) + addresses
        header = header[:10] + struct.pack(">H", -int.from_bytes(header) % 0xFFFF) + header[12:]
        ethernet = bytes.fromhex(mac) + bytes([2] * 6) + struct.pack(">HHH", 0x8100, 5 << 13, 0x0800)
        with clients.call(lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW)) as cable:
            cable.sendto(ethernet + header + struct.pack(">HHHH", 7000, 9001, 9, 0) + b"x", (clients.interface, 0))
        until("the frame", lambda: counted(node, 1)["frames_redirected"] == 1)
        assert counted(node, 1)["received_by_kernel"] == 0


def test_an_interface_with_members_gets_the_generic_mode_or_no_start():
    """A bridge, because this host's kernel may have no bonding. tests/booted has a bond."""
    with site() as (node, clients):
        host = node.host
        host.ip("link", "add", "both", "up", "type", "bridge")
        host.ip("address", "flush", "dev", host.interface)
        host.ip("link", "set", host.interface, "master", "both")
        host.ip("address", "add", f"{host.address}/24", "dev", "both")
        node.start()
        assert "(af_xdp:generic)" in node.ready()
        order(node, clients)
        node.stop()
        node.config["network"]["path"] = "af_xdp:native"
        node.start(wait=False)
        node.process.wait(1)
        assert "is a bond, or has member interfaces" in node.process.output()


def test_a_session_that_requires_the_mac_refuses_a_client_without_it():
    settings = gateways.settings()
    settings["gateway"]["require_mac"] = True
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        assert "accepted" in node.rialto("order", "buy", "ALPH", 1, "1.00").lower()
        assert gateways.Fix().log_in().ask("D", "1", gateways.order("B", 1, 100))[150] == "0"
        node.env = {"RIALTO_SESSION_KEY": settings["session"][0]["key"]}
        plain = "order", "buy", "ALPH", 1, "1.00", "--gateway", settings["gateway"]["listen"], "--user", "BRVO01"
        with pytest.raises(AssertionError, match=r"(?s)exit code 3.*packet MAC"):
            node.rialto(*plain, "--mac=false")
        node.process.expect("BRVO01.*requires the packet MAC")
        node.rialto(*plain)
        node.rialto(*plain, "--mac")
