"""From the package to the next day on a host that boots: Debian with systemd in QEMU, once for each card.

The tests of a card share one guest, and run in their order. `PYTEST_ADDOPTS="-k igb"` selects a card. Times in an emulated
guest mean nothing.
"""

import copy
import csv
import itertools
import json
import os
import re
import shlex
import signal
import socket
import struct
import time
from collections import Counter
from pathlib import Path

import flow
import pytest
import tomli_w
from appliance import BROKERS, FILE, GRUB_FILE, PAGE, Appliance, block, step
from guest import Guest, lay_cables, switch, until
from harness import REPOSITORY, Host, Venue, Witnesses, config, program, rialto, run
from image import CONTROL, IGB, SECOND_IGB, VIRTIO, image
from trunk import tagged, vlan

TARGET = REPOSITORY / os.environ.get("CARGO_TARGET_DIR", "target")
HOUR = Path(os.environ.get("RIALTO_SHARED", REPOSITORY / "../shared"), "data/aapl_2012-06-21_0930-1030_commands.csv.gz")
# asm/socket.h, linux/if_ether.h, RFC 4330
SO_RCVBUFFORCE, ETH_P_IP, SECONDS_BEFORE_1970 = 33, 0x0800, 2_208_988_800


@pytest.fixture(scope="session")
def made():
    """The guest's image and the packages. Afterwards this process has no network but the guest's cables."""
    if "RIALTO_PACKAGES" not in os.environ:
        run(REPOSITORY / "sysconfig/package.sh", "--config=tests/cargo.toml", seconds=3600)
    directory = Path(os.environ.get("RIALTO_PACKAGES", TARGET / "package"))
    packages = [next(directory.glob(f"{name}_*.deb")) for name in ("rialto", "rialto-serve", "rialto-engines")]
    disk = image(TARGET / "suites/booted")
    lay_cables()
    return disk, packages


@pytest.fixture(scope="module", params=[IGB, VIRTIO], ids=["igb", "virtio"])
def host(request, made, tmp_path_factory):
    disk, packages = made
    guest = Guest(disk, tmp_path_factory.mktemp("guest"))
    try:
        guest.power_on()
        appliance = Appliance(guest, request.param)
        appliance.install(packages)
        yield appliance
    finally:
        guest.cut_power()
        guest.disk.unlink()


@pytest.fixture(autouse=True)
def journal_after_a_failure(request, host):
    failed = request.session.testsfailed
    yield
    if request.session.testsfailed > failed:
        print(host.guest.ssh("journalctl -b -n 25 -u 'rialto*' -o cat; dmesg | tail -n 5").stdout)
        # Where did packets end: in the venue, in the guest's driver, or in this host's kernel?
        print(host.guest.ssh(f"cat /var/lib/rialto/2*/status.json; ip -s link show {host.card.name}").stdout)
        print(run("ip", "-s", "link", "show", host.card.tap), run("nstat", "-as"))


def gateway(host):
    return host.card.address, 9001


def session(host, user):
    return flow.Session(gateway(host), user, next(s["key"] for s in host.config["session"] if s["user"] == user))


def assert_healthy(host):
    assert host.guest.run("systemctl --failed --no-legend") == ""
    assert host.guest.run("systemctl is-active rialto-configure rialto").split() == ["active", "active"]
    assert "unset environment" not in host.guest.run("journalctl -b -u rialto-configure")


def test_the_steps_of_the_page_give_a_venue_on_the_best_path_that_is_safe(host, tmp_path):
    guest = host.guest
    guest.run(step(5))
    assert "rialto: " not in guest.run("journalctl -b -u rialto-configure -o cat")
    print("\n" + "\n".join(line for line in guest.run(step(6)).splitlines() if line.startswith("WARN")))
    rows = host.doctor()
    guest.run(step(7))
    assert [row for row in rows if row["state"] == "fail"] == []
    # What `configure` has just applied, `doctor` does not recommend.
    assert [row for row in rows if row["state"] == "warn" and "configure init" in row["mend"]] == []
    assert [row["wanted"][:5] for row in rows if row["name"] == "interrupts of the card"] == ["CPU 1"]
    assert host.path in host.ready(1)
    assert "interrupts of the card" not in host.journal(), "attaching the program has moved them"
    assert ("can lose all that is sent without a copy" in host.journal()) == (host.card == VIRTIO)
    assert "the memory for packets is on huge pages" in host.journal()
    assert_healthy(host)
    print(f"link down {host.link_downs()} times from the boot to the first start")

    (tmp_path / "key").touch(0o600)
    (tmp_path / "key").write_text(host.key)
    commands = block(PAGE, "--key-file").replace("10.1.0.", f"10.{host.card.number}.0.") + " --seconds 10"
    path = {"PATH": f"{program('rialto').parent}:{os.environ['PATH']}"}
    assert flow.shown_book(run("sh", "-ec", commands, cwd=tmp_path, env=path)) == {("B", 100_000): [100, 1]}


def test_after_a_reboot_the_venue_starts_by_itself(host):
    # From here on no CPU of the guest spins: the clients outside need the host's CPUs too.
    host.config["host"]["layout"] = "shared"
    host.save()
    host.guest.run(f"rm {GRUB_FILE}; update-grub")
    host.guest.reboot()
    assert host.path in host.ready(1)
    assert_healthy(host)


def test_datagrams_of_every_size_are_answered(host):
    broker = session(host, "HOUR01")
    # An order that is cut short or too long is rejected with its number; a still shorter block is not applied.
    for size in range(flow.HEAD_BYTES + 2, flow.DATAGRAM_BYTES_MAX + 1):
        broker.reports.clear()
        order = struct.pack(">cI", b"O", broker.client.next_urn + size).ljust(size, b"\xff")
        assert broker.send([order[: size - flow.HEAD_BYTES - 2]]) == size
        assert [report[:1] for report in broker.reports] == [b"J" if size >= 27 else b"N"], size
    broker.client.logoff()
    # status.json is up to 200 ms old.
    until("they are counted as frames of AF_XDP", lambda: host.status()["agents"]["nic"]["frames_received"] > 1378, 5)
    agents = host.status()["agents"]
    assert agents["nic"]["frames_refused"] == agents["nic"]["kernel_lost"] == 0
    assert "frames were" not in host.journal() and "through the kernel" not in host.journal()


def test_long_frames_of_other_traffic_arrive(host):
    with socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP) as ping:
        ping.settimeout(60)
        for size in range(900, 1473, 4):
            # A word and its complement leave the checksum as it is.
            payload = b"\x12\x34\xed\xcb" * (size // 4)
            ping.sendto(b"\x08\x00\xf7\xff\0\0\0\0" + payload, (host.card.address, 0))
            assert ping.recv(2000)[28:] == payload


def test_the_recorded_hour_gives_its_fills_and_its_book(host):
    feed = host.config["feed"]
    groups = "--group-a", feed["a"], "--group-b", feed["b"], "--request", feed["repair"]
    book = "--book", "AAPL", "--levels", 1000, "--interface", host.card.outside
    with Venue() as outside:
        subscriber = outside.spawn("subscriber", [program("rialto"), "feed", *groups, *book])
        broker = session(host, "HOUR01")
        recording = flow.read(HOUR, 10_000, "AAPL", broker.client.next_urn)
        broker.send_packed(recording.blocks)
        assert broker.fills() == recording.fills and recording.fills
        assert not [report for report in broker.reports if report[:1] in b"JNI"]
        broker.client.logoff()
        time.sleep(3)  # heartbeats tell the subscriber what it lacks
        subscriber.signal(signal.SIGINT)
        subscriber.wait()
        assert flow.shown_book(subscriber.output()) == recording.book
    print(f"\n{len(recording.fills)} fills and {len(recording.book)} price levels as recorded")


class Flow:
    """Brokers and a subscriber outside, for one day."""

    def __init__(self, host, venue, interface=None):
        self.host, self.venue = host, venue
        settings = copy.deepcopy(host.config)
        settings["session"] = [s for s in settings["session"] if s["user"] in BROKERS]
        del settings["host"]
        settings.pop("thread", None)
        venue.add(settings)
        self.witnesses = Witnesses(venue, Host(host.card.outside, interface or host.card.tap))
        self.witnesses.subscriber("SUB1")
        self.witnesses.brokers(1, 100, seed=1)
        self.day = host.day()
        host.trades()

    def survives(self, what, act, link_downs=None):
        """Does something to the host, and waits until the brokers trade again."""
        before = self.host.link_downs()
        act()
        self.host.trades()
        self.report(what, before, link_downs)

    def report(self, what, before, expected):
        """`expected` None: the guest has booted, and counts from 0."""
        downs = self.host.link_downs() - (0 if expected is None else before)
        print(f"\n{self.host.card.name}: {what}: link down {downs} times", end="")
        assert expected in (None, downs)

    def audit(self):
        self.host.guest.copy_out(self.day, self.venue.directory / "day")
        verdict = self.venue.directory / "verdict.json"
        evidence = sorted(self.venue.directory.glob("evidence/*.evidence"))
        print("\n" + rialto("audit", self.venue.directory / "day", "--partial", *evidence, "--json", verdict))
        figures = json.loads(verdict.read_text())
        assert [figures[name] for name in ("faults", "missing", "doubled")] == [0, 0, 0]
        assert figures["acknowledged"] > 200


def test_kill_cable_reboot_and_day_change_under_flow(host):
    guest = host.guest

    def restart(command):
        starts = host.starts()
        guest.run(command)
        assert host.path in host.ready(starts + 1)

    def pull_cable():
        guest.set_cable(host.card, plugged=False)
        until("the alarm", lambda: "the NIC has no link" in host.journal())
        until("networkd removes the address", lambda: host.card.address not in guest.run("ip -br address"))
        guest.set_cable(host.card, plugged=True)
        until("the end of the alarm", lambda: "the NIC has a link again" in host.journal())

    def reboot():
        guest.reboot()
        assert host.path in host.ready(1)

    with Venue() as outside:
        day = Flow(host, outside)
        day.survives("kill -9", lambda: restart("kill -9 $(systemctl show rialto -P MainPID)"), link_downs=0)
        day.survives("pulled cable", pull_cable, link_downs=1)
        day.survives("reboot", reboot)
        # The day ends a minute from now. The process that knows this has read the file, which then gets the next day.
        begun = int(guest.run(f"stat -c %W {day.day}"))
        host.config["venue"] |= {"trial_day_seconds": int(time.time()) - begun + 90, "linger_seconds": 10}
        host.save()
        day.survives("systemctl restart", lambda: restart("systemctl restart rialto"), link_downs=0)
        starts, downs = host.starts(), host.link_downs()
        host.config["venue"] |= {"trial_day_seconds": 86_400, "durability": "disk"}
        host.save()
        until("the day is over", lambda: "over: day" in host.journal())
        day.witnesses.stop()
        ready = host.ready(starts + 1)
        assert host.path in ready and "durability disk" in ready and host.day() > day.day
        day.report("day change", downs, 0)
        day.audit()
    assert_healthy(host)


def test_a_power_cut_at_level_disk_loses_nothing(host):
    def cut_power():
        host.guest.cut_power()
        host.guest.power_on()
        assert host.path in host.ready(1)

    with Venue() as outside:
        day = Flow(host, outside)
        day.survives("power cut", cut_power)
        day.witnesses.stop()
        assert_healthy(host)
        host.guest.run("systemctl stop rialto")
        day.audit()


def send_stray_frames(host, address, tags):
    """Datagrams to the gateway's address and port on other VLANs of its cable; None is the one without a tag."""
    header = (
        struct.pack(">HHIBBH", 0x4500, 29, 0, 64, 17, 0) + socket.inet_aton(IGB.outside) + socket.inet_aton(address)
    )
    header = header[:10] + struct.pack(">H", -int.from_bytes(header) % 0xFFFF) + header[12:]
    ethernet = bytes.fromhex(host.card.mac.replace(":", "")) + bytes([2] * 6) + b"\x08\x00"
    frame = ethernet + header + struct.pack(">HHHH", 7000, 9001, 9, 0) + b"x"
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as cable:
        for tag in tags:
            cable.sendto(frame if tag is None else tagged(frame, tag), (host.card.tap, 0))


@pytest.mark.parametrize("host", [IGB], ids=["igb"], indirect=True)
def test_two_cards_and_vlans(host):
    """Orders on VLAN 5 and line A on VLAN 6 of one card, and line B on a second card."""
    guest, feed = host.guest, host.config["feed"]

    def restart(command):
        starts = host.starts()
        guest.run(command)
        return host.ready(starts + 1)

    def datagrams():
        time.sleep(2)  # status.json is some time old
        return host.status()["agents"]["gateway_ingress"]["datagrams"]

    def paths():
        return [host.status()["path"], *(line["path"] for line in host.status()["lines"].values())]

    with vlan(IGB, 5) as orders, vlan(IGB, 6) as line_a, Venue() as outside:
        guest.run("systemctl stop rialto rialto-configure")
        host.add_vlans([orders, line_a])
        host.config["gateway"]["listen"] = f"{orders.address}:9001"
        feed |= {"interface": orders.address, "repair": f"{orders.address}:9103"}
        feed |= {"interface_a": line_a.address, "interface_b": SECOND_IGB.address}
        for each in host.config["session"]:
            each["allow"] = [orders.outside, orders.address]
        host.save()
        assert host.path in restart("systemctl start rialto-configure rialto")
        until("all three are without a copy", lambda: paths() == [host.path.strip("()")] * 3, 20)
        rows = host.doctor()
        assert [row for row in rows if row["state"] == "warn" and "configure init" in row["mend"]] == []
        assert {row["seen"] for row in rows if row["name"] == "VLAN tags"} == {"stay"}
        assert {row["group"] for row in rows if row["name"] == "VLAN tags"} == {"card", "card of line B"}

        before = datagrams()
        send_stray_frames(host, orders.address, [None, 6, 7, 5])
        assert datagrams() == before + 1, "only the one of VLAN 5 is ours"

        def trades_without_repair(lines):
            options = "--group-a", feed["a"], "--group-b", feed["b"], "--request", feed["repair"], "--quiet", "--json"
            own = "--interface", orders.outside, "--interface-a", line_a.outside, "--interface-b", SECOND_IGB.outside
            enough = "--count", 200, "--seconds", 300
            subscriber = outside.spawn("subscriber", [program("rialto"), "feed", *options, *own, *enough])
            key = next(each["key"] for each in host.config["session"] if each["user"] == "HOUR01")
            broker = flow.Session((orders.address, 9001), "HOUR01", key)
            numbers = itertools.count(broker.client.next_urn)
            while subscriber.alive():
                broker.send([flow.client.order(next(numbers), b"B", 1, "AAPL", 10_000, False)])
            broker.client.logoff()
            subscriber.wait()
            figures = json.loads(subscriber.output())
            assert figures["messages"] >= 200
            assert figures["repaired"] == 0 and [name for name in "ab" if figures[f"packets_{name}"]] == list(lines)

        trades_without_repair("ab")
        guest.run(f"rialto order buy ALPH 1 1.00 --user ALFA01 --config {FILE}")  # as the services on this host do
        assert host.status()["agents"]["gateway_ingress"]["without_arrival"] == 0
        guest.set_cable(SECOND_IGB, plugged=False)
        until("the alarm", lambda: "line B of the feed is down" in host.journal())
        trades_without_repair("a")
        guest.set_cable(SECOND_IGB, plugged=True)
        until("the end of the alarm", lambda: "line B of the feed works again" in host.journal())
        trades_without_repair("ab")

        count = "cat /sys/class/net/igb?/carrier_down_count"
        downs = guest.run(count)
        assert host.path in restart("kill -9 $(systemctl show rialto -P MainPID)")
        trades_without_repair("ab")
        assert guest.run(count) == downs and paths() == [host.path.strip("()")] * 3

        assert "(af_xdp:generic)" in restart(f"ethtool -K {IGB.name} rxvlan on; systemctl restart rialto")
        assert f"{IGB.name} removes VLAN tags" in host.journal()
        trades_without_repair("ab")


def test_stopping_the_units_gives_the_host_back(host):
    host.guest.run("systemctl stop rialto rialto-configure")
    until("the program is removed", lambda: "prog/xdp" not in host.guest.run(f"ip -d link show {host.card.name}"))
    assert host.guest.run("cat /proc/sys/net/core/busy_poll") == "0"
    assert host.guest.ssh("ls /run/rialto/*.json").returncode != 0, "old values are left"
    if host.card == IGB:
        assert "Autonegotiate:\ton" in host.guest.run(f"ethtool -a {IGB.name}")


def pages_by_node(host):
    """For each kind of the venue's memory, its KiB on node 0 and on node 1. Mappings below 1 MiB and programs are left out."""
    kinds = {"logs": Counter(), "frames": Counter(), "tables": Counter()}
    for line in host.guest.run("cat /proc/$(systemctl show rialto -P MainPID)/numa_maps").splitlines():
        page = re.search(r"kernelpagesize_kB=(\d+)", line)
        kib = Counter({int(node): int(count) * int(page[1]) for node, count in re.findall(r" N(\d)=(\d+)", line)})
        kind = "frames" if " huge" in line else "logs" if "/dev/shm" in line else None if "file=" in line else "tables"
        if kind and kib.total() >= 1024:
            kinds[kind] += kib
    return {kind: (kib[0], kib[1]) for kind, kib in kinds.items()}


@pytest.mark.parametrize("host", [IGB], ids=["igb"], indirect=True)
def test_a_bond_on_a_host_with_two_memory_nodes(host):
    """The order thread has CPU 1 and node 1. Everything else starts on CPU 0, whose node is 0."""
    guest, feed = host.guest, host.config["feed"]
    host.config["gateway"]["listen"] = f"{IGB.address}:9001"
    feed |= {"interface": IGB.address, "repair": f"{IGB.address}:9103"}
    for key in ("interface_a", "interface_b"):
        feed.pop(key, None)
    for each in host.config["session"]:
        each["allow"] = [IGB.outside]
    # As layout "2", but asleep when idle: the clients outside need the host's CPUs too.
    path = ["ingress", "sequencer", "engine", "publisher", "egress", "timer"]
    host.config["thread"] = [
        {"agents": path, "cpu": 1},
        {"agents": ["resender", "retransmitter"]},
        {"agents": ["archiver"]},
    ]
    del host.config["host"]["layout"]
    host.config["host"]["card_cpus"] = "1"
    host.save()
    host.add_bond([IGB, SECOND_IGB])
    guest.run("systemctl enable rialto")
    guest.has_two_nodes = True

    def active():
        return guest.run("cat /sys/class/net/bond0/bonding/active_slave")

    with switch(IGB, SECOND_IGB), Venue() as outside:
        guest.reboot()
        assert "(af_xdp:generic)" in host.ready(1)
        rows = {row["name"]: row for row in host.doctor()}
        assert [row for row in rows.values() if row["state"] == "fail"] == []
        assert [row for row in rows.values() if row["state"] == "warn" and "configure init" in row["mend"]] == []
        assert rows["members of the bond"]["seen"] == "igb0 up, igb1 up"
        assert rows["igb0: channels"]["seen"] == rows["igb1: channels"]["seen"] == "1"
        assert rows["igb1: interrupts of the card"]["wanted"].startswith("CPU 1")

        day = Flow(host, outside, "switch")
        for _ in range(2):
            card = next(card for card in (IGB, SECOND_IGB) if card.name == active())
            guest.set_cable(card, plugged=False)
            until("the other card is active", lambda card=card: active() not in ("", card.name))
            host.trades()
            guest.set_cable(card, plugged=True)
            until("the card is back", lambda: "down" not in guest.run("cat /sys/class/net/igb?/operstate"))
        day.witnesses.stop()
        bypass = host.status()["agents"]["bypass"]
        assert bypass["frames_redirected"] > 0 == bypass["frames_vanished"] == bypass["received_by_kernel"]

        pages = pages_by_node(host)
        print(f"\nKiB on the other node and on the engine's: {pages}")
        assert all(near > 10 * far for far, near in pages.values())
        assert rows["memory node"]["seen"].startswith("node 1")
        guest.run("systemctl stop rialto")
        day.audit()

        # A card that keeps its queues spreads over those that the venue reads.
        host.config["network"]["queues"], host.config["host"]["local_memory"] = "1", False
        host.save()
        failed = {row["name"] for row in host.doctor() if row["state"] == "fail"}
        assert failed == {"memory node", "igb0: channels", "igb1: channels"}
        guest.run("systemctl restart rialto-configure")
        assert {row["name"] for row in host.doctor() if row["state"] == "fail"} == {"memory node"}
        until("the bond has a link", active)
        starts = host.starts()
        guest.run("systemctl start rialto")
        host.ready(starts + 1)
        session(host, "HOUR01").client.logoff()
        assert "set host.local_memory = true" in host.journal() and "through the kernel" not in host.journal()


def own_venue(host, name, settings, inside="", programs=("run",)):
    """Starts programs of a venue beside the appliance's, as units of this name. `inside`: a command that they run under."""
    file = f"/root/{name}/rialto.toml"
    host.guest.run(f"mkdir /root/{name}; printf %s {shlex.quote(tomli_w.dumps(settings))} >{file}")
    for each in programs:
        host.guest.run(f"systemd-run -u own-{name}-{each} {inside} rialto {each} --config {file}")
        log = f"journalctl -u own-{name}-{each} -o cat"
        said = until("its start", lambda log=log: re.search("^ready.*|^rialto: .*", host.guest.run(log), re.MULTILINE))
        assert said[0].startswith("ready"), said[0]
    return file


@pytest.mark.parametrize("host", [IGB], ids=["igb"], indirect=True)
@pytest.mark.parametrize("mode", ["balance-alb", "balance-tlb", "balance-xor", "balance-rr", "broadcast", "802.3ad"])
def test_each_broker_trades_on_a_bond_of_each_mode(host, mode):
    """All hosts are namespaces of the guest. The adaptive modes need no bond on the switch."""
    guest, brokers = host.guest, range(11, 15)
    port = "switch" if mode.endswith("lb") else "trunk"
    guest.run(f"""systemctl stop rialto 'own-*'; ip -all netns delete; ip netns add venue; ip netns add net
        ip -n venue link set lo up
        ip -n venue link add bond9 type bond mode {mode} miimon 100
        ip -n net link add switch up type bridge
        ip -n net link add trunk master switch type bond mode {mode} miimon 100
        for card in e0 e1; do
            ip -n venue link add $card type veth peer name $card netns net
            ip -n venue link set $card master bond9; ip -n net link set $card master {port}
            ip -n venue link set $card up; ip -n net link set $card up
        done
        ip -n net link set trunk up; ip -n venue link set bond9 up; ip -n venue address add 10.50.0.1/24 dev bond9
        for n in {" ".join(map(str, brokers))}; do
            ip netns add broker$n; ip -n net link add p$n up master switch type veth peer name eth0 netns broker$n
            ip -n broker$n address add 10.50.0.$n/24 dev eth0; ip -n broker$n link set eth0 up
        done""")
    settings = config.example()
    config.place(settings, Host("10.50.0.1", "bond9"), Host("10.50.0.0/24", "eth0"))
    file = own_venue(host, mode, settings | {"network": {"path": "af_xdp"}}, "ip netns exec venue")
    for n, user in zip(brokers, ("ALFA01", "ALFA02", "BRVO01", "BRVO02"), strict=True):
        guest.run(f"ip netns exec broker{n} rialto order buy ALPH 1 1.00 --user {user} --config {file}")
    known = {guest.run(f"ip -n broker{n} neighbour show 10.50.0.1").split()[4] for n in brokers}
    assert len(known) == (2 if mode == "balance-alb" else 1), "the Ethernet addresses that the brokers send to"
    guest.run("systemctl stop 'own-*'")
    agents = json.loads(guest.run(f"cat /root/{mode}/data/2*/status.json"))["agents"]
    assert agents["nic"]["frames_received"] > 0 == agents["nic"]["frames_for_other_hosts"]
    assert agents["bypass"]["received_by_kernel"] == agents["bypass"]["sent_by_kernel"] == 0


def wire_order(cable):
    """The executions on the feed, and those of them that came after the report to ALFA02. It reads until a heartbeat follows that."""
    public, before = set(), None
    while True:
        packet = cable.recv(65_536)
        unpacked = flow.client.unpack(packet[28:]) or flow.client.unpack(packet[28:-8])  # reports have a packet MAC
        if packet[9] != socket.IPPROTO_UDP or not unpacked:
            continue
        name, first, count, blocks = unpacked
        executions = {number for number, block in enumerate(blocks, first) if block[:1] == b"E"}
        if packet[16] == 239:
            public |= executions
            if before is not None and count == 0:
                return public, public - before
        elif executions and name.startswith(b"ALFA02") and before is None:
            before = set(public)


@pytest.mark.parametrize("host", [IGB], ids=["igb"], indirect=True)
@pytest.mark.parametrize("kbit", [500, 10_000])
def test_behind_fq_codel_on_a_slow_link_the_feed_comes_first(host, kbit):
    """That queue sends a quiet flow first, such as the one report to the owner of the last order in a long match."""
    guest, matches = host.guest, 300
    settings = config.example()
    config.place(settings, Host(VIRTIO.address, VIRTIO.name), Host(VIRTIO.outside, VIRTIO.tap))
    guest.run(f"systemctl stop rialto 'own-*'; tc qdisc delete dev {VIRTIO.name} root || true")
    own_venue(host, f"slow{kbit}", settings)
    keys = {each["user"]: each.get("key") for each in settings["session"]}
    guest.run(f"""tc qdisc replace dev {VIRTIO.name} root handle 1: tbf rate {kbit}kbit burst 3000 latency 5s
        tc qdisc add dev {VIRTIO.name} parent 1:1 fq_codel""")
    maker, last, taker = (flow.Session((VIRTIO.address, 9001), it, keys[it]) for it in ("ALFA01", "ALFA02", "BRVO01"))
    maker.send_packed([flow.client.order(urn, b"S", 1, "ALPH", 10_000, False) for urn in range(1, matches)])
    last.send([flow.client.order(1, b"S", 1, "ALPH", 10_000, False)])
    with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM) as cable:
        cable.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 24)
        cable.bind((VIRTIO.tap, ETH_P_IP))
        cable.settimeout(flow.TIMEOUT_S)
        taker.send([flow.client.order(1, b"B", matches, "ALPH", 10_000, True)])
        public, late = wire_order(cable)
    (queue,) = json.loads(guest.run(f"tc -s -j qdisc show dev {VIRTIO.name} root"))
    print(f"\n{kbit} kbit/s: {len(public)} public executions, {len(late)} after the report; {queue['drops']} drops")
    assert public and not late and queue["overlimits"] > 0
    # Below 10 Mbit/s the smallest window waits so long that the queue drops packets (docs/feed.md).
    assert len(public) == matches or (kbit < 10_000 and queue["drops"] > 0)


def answer_time(server, error_s):
    """Answers one request of SNTP (RFC 4330) with a time that is so far off."""
    request, client = server.recvfrom(1024)
    now = int((time.time() + error_s + SECONDS_BEFORE_1970) * 2**32).to_bytes(8)
    server.sendto(struct.pack(">BBBbII4s", 0x24, 1, 4, -20, 0, 0, b"TEST") + now + request[40:48] + now + now, client)


@pytest.mark.parametrize("host", [IGB], ids=["igb"], indirect=True)
def test_a_wrong_clock_that_timesyncd_keeps_is_not_called_good(host):
    guest = host.guest
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind((CONTROL.outside, 123))
        server.settimeout(flow.TIMEOUT_S)
        guest.run(f"""systemctl stop rialto 'own-*'; date -s @{time.time()}
            printf '[Time]\\nNTP={CONTROL.outside}\\nFallbackNTP=\\n' >/etc/systemd/timesyncd.conf
            systemctl start systemd-timesyncd""")
        answer_time(server, error_s=0.25)
    until("timesyncd has told the kernel", lambda: guest.run("timedatectl show -P NTPSynchronized") == "yes")
    (row,) = (row for row in host.doctor() if row["name"] == "wall clock")
    assert row["state"] == "warn" and re.match("synchronised, .* error unknown", row["seen"]), row

    settings = config.example()
    settings["venue"] |= {"trial_day_seconds": 45, "linger_seconds": 1}
    own_venue(host, "clock", settings, programs=("run", "serve"))
    report = "cd /root/clock/serve/private/reports/$(ls /root/clock/data | grep ^2 | head -n 1) && test -e summary.csv"
    minutes = until("the day's report", lambda: guest.ssh(f"{report} && cat clock.csv").stdout)
    results = {row["result"] for row in csv.DictReader(minutes.splitlines())} - {"missing"}
    assert results and results <= {"above limit", "unknown"}, minutes
    guest.run("systemctl stop 'own-*' systemd-timesyncd")
