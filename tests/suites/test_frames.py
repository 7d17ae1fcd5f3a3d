"""Hostile Ethernet frames at a venue over AF_XDP.

`rialto-bench frames` hears honest brokers, with and without the packet MAC, and sends mutants of their frames. It also
watches TCP and ping through the same interface. The brokers' records show that the log has each of their messages
once, as they sent it, and no other message.

COUNT, SEED and RATE in the environment replace the values here.
"""

import json
import math
import re
import signal

from harness import LONG, Witnesses, config, program, remote_venue, setting, until

COUNT = setting("COUNT", 10_000_000 if LONG else 1_000_000)
SEED = setting("SEED", 1)
RATE = setting("RATE", 1000)
SESSIONS = 4
MTU = 3000
"""Longer than the venue's own frames, as behind a switch that passes jumbo frames."""
REFUSALS = "refused_length", "refused_ip_checksum", "refused_udp_checksum", "refused_source", "frames_for_other_hosts"


def pin_neighbour(host, other):
    """Anybody on the cable can forge ARP, so the host learns the other's address beforehand."""
    (link,) = json.loads(other.ip("-json", "link", "show", "dev", other.interface))
    host.ip("neighbour", "replace", other.address, "lladdr", link["address"], "dev", host.interface, "nud", "permanent")


def start_attacker(venue, quiet):
    """Returns when the attacker listens for brokers. It makes its last checks when the file `quiet` exists."""
    node, exchange, clients = venue.node, venue.node.host, venue.clients
    exchange.ip("link", "set", exchange.interface, "mtu", MTU)
    clients.ip("link", "set", clients.interface, "mtu", MTU + 400)  # it also sends frames that are too long
    echo = venue.spawn("echo", exchange.command(program("rialto-bench"), "frames-echo", "--ip", exchange.address))
    echo_port = echo.expect(r"^(\d+)\n")[1]
    status = node.days()[-1] / "status.json"
    until("the first status", status.exists)

    command = clients.command(program("rialto-bench"), "frames", "--count", COUNT, "--seed", SEED)
    command += "--interface", clients.interface, "--client", clients.address, "--mtu", MTU, "--sessions", SESSIONS
    command += "--gateway", node.config["gateway"]["listen"], "--repair", node.config["feed"]["repair"]
    command += "--inside", exchange.namespace, "--inside-interface", exchange.interface
    command += "--echo", f"{exchange.address}:{echo_port}", "--status", status, "--quiet", quiet
    attacker = venue.spawn("attacker", command)
    attacker.expect("^listening")
    return attacker


def assert_alarms_name_the_frames_and_nothing_else(log):
    for cause in REFUSALS:
        assert re.search(f"ERROR .* frames were refused: .*{cause}", log), cause
    # The XDP program passes fragments and frames with IP options to the kernel, which delivers them.
    assert re.search("ERROR .* datagrams came through the kernel", log)
    for line in log.splitlines():
        if "ERROR" in line or "panicked" in line:
            assert " frames were " in line or " datagrams came through the kernel" in line


def test_mutated_frames_raise_alarms_and_change_no_session():
    settings = config.for_witnesses(SESSIONS, symbols=5)
    settings["capacity"]["segment_mib"] = 8
    with remote_venue(settings) as venue:
        node = venue.node
        pin_neighbour(node.host, venue.clients)
        pin_neighbour(venue.clients, node.host)
        node.start()
        assert "(af_xdp:native" in node.ready()
        quiet = venue.directory / "quiet"
        attacker = start_attacker(venue, quiet)
        with_mac = Witnesses(venue, venue.clients, ["BRK000", "BRK001"])
        plain = Witnesses(venue, venue.clients, ["BRK002", "BRK003"])
        plain.subscriber("SUB1")
        with_mac.brokers(1, RATE // 2, 1)
        (plain_brokers,) = plain.brokers(1, RATE // 2, 2, "--no-mac")

        def attack_is_over():
            assert node.process.alive(), "the exchange has ended"
            return "the attack is over" in attacker.output() or not attacker.alive()

        until("the attack is over", attack_is_over, seconds=math.inf)  # COUNT can ask for any length
        # Both stop sending at once. Otherwise one would trade with the orders of brokers that have ended.
        plain_brokers.signal(signal.SIGTERM)
        with_mac.stop()
        plain.stop()
        quiet.touch()
        attacker.wait(seconds=None)
        print(attacker.output())

        assert_alarms_name_the_frames_and_nothing_else(node.process.output())
        node.stop()
        verdict = plain.audit(node)  # it reads the records of both groups
        assert verdict["sessions"] == verdict["logins"] == SESSIONS
        assert verdict["acknowledged"] >= 1000
