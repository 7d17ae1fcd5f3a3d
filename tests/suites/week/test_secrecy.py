"""Three voters from `rialto init`, with their services: what somebody learns who taps their cables, or asks from an unknown host."""

import http.client
import re
import socket
import struct
import tomllib
from collections.abc import Iterator
from contextlib import ExitStack, closing, suppress
from datetime import UTC, datetime
from signal import SIGKILL, SIGTERM

import pytest
from harness import Api, Venue, until
from harness.capture import UDP, Capture
from harness.network import bridge_port, bridged
from machines import ACCOUNTS, Machine, Site
from members import Members

NOON = datetime(2027, 3, 1, 12, tzinfo=UTC).timestamp()
STRANGER = "10.9.0.9"
GATEWAY, REPAIR, SNAPSHOTS, PUBLIC, TRADE, FIX = 9001, 9103, 9104, 8080, 8081, 9012
DEPOSIT = "7654321.98"


@pytest.fixture(scope="module")
def site() -> Iterator[Site]:
    with bridged(4) as hosts, ExitStack() as disks, Venue() as venue, disks:
        site = Site(venue, hosts, disks)
        site.skip_to(NOON)
        site.clients.ip("address", "add", f"{STRANGER}/24", "dev", site.clients.interface)
        for machine in site.machines:
            machine.host.ip("route", "add", "10.9.0.0/24", "dev", machine.host.interface)
        yield site
        site.end(site.running(), SIGTERM)


def secrets_of(site: Site) -> set[bytes]:
    """Each key and password of the venue's files, as text and as bytes."""
    home = site.venue.directory / "v"
    files = [home / "node1/secrets.toml", *home.glob("members/*.toml"), *home.glob("operators/*")]
    keys = {key for file in files for key in re.findall(r"\b[0-9a-f]{32,64}\b", without_public_keys(file.read_text()))}
    assert len(keys) >= 12, "those of the gateway, the services, the audit, the cluster, two operators and two members"
    return {key.encode() for key in keys} | {bytes.fromhex(key) for key in keys}


def without_public_keys(text: str) -> str:
    return re.sub(r"(?m)^\w*public\w* = .*", "", text)


def test_a_tap_shows_only_a_members_own_session_and_the_feeds(site: Site):
    capture = Capture(site.venue, *map(bridge_port, range(1, 5)))
    for machine in site.machines:
        machine.boot()
    site.settle()
    members, sheet = Members(site), site.sheet("ALFA")
    members.trade()
    members.over_udp("ALFA", "buy", "ALPH", 7, "9.70", "--hidden", "--id", "over-udp-1")
    members.over_fix("over-fix-1", 960)
    # As a member would: from its own host, with nothing but its sheet.
    address = sheet["api"].split(",")[site.leader().id - 1]
    api = Api(
        f"https://{address}", sheet["api_key"], sheet["api_secret"], site.offset, certificate=sheet["tls_certificate"]
    )
    order = {"client_order_id": "over-http-1", "symbol": "ALPH", "side": "buy", "shares": 1, "price": "9.60"}
    assert site.clients.call(lambda: api.insist("POST", "/v1/orders", order))[0] == 201
    assert str(ACCOUNTS["ALFA"]) in str(site.clients.call(lambda: api.get("/v1/account")))
    site.act("deposit", ACCOUNTS["ALFA"], "--cash", DEPOSIT)
    operator = "--operator", "OP-1", "--key-file", site.venue.directory / "v/operators/OP-1.key"
    assert str(ACCOUNTS["ALFA"]) in site.must("admin", "limit", ACCOUNTS["ALFA"], *operator)
    # A new disk: the whole day crosses the network again.
    lost = site.leader()
    site.switch_off([lost], SIGKILL)
    lost.erase()
    lost.boot()
    site.settle()
    members.over_fix("over-fix-2", 950)

    own_session, rest = bytearray(), {}
    for packet in capture.packets():
        ends = {(packet.source, packet.source_port), (packet.destination, packet.port)}
        is_members = site.clients.address in (packet.source, packet.destination)
        if packet.protocol == UDP and is_members and any(port == GATEWAY for _, port in ends):
            own_session += packet.payload
        elif not packet.destination.startswith("239."):
            rest.setdefault(min(packet.source_port, packet.port), bytearray()).extend(packet.payload)
    assert b"over-udp-1" in own_session, "the search finds what is readable"
    assert {9150, 9151, 9152, TRADE, FIX} <= {port for port, sent in rest.items() if sent}
    private = {b"over-udp-1", b"over-fix-", b"over-http-1", b"lasting-1", DEPOSIT.encode()}
    private |= {struct.pack(f"{order}Q", int(DEPOSIT.replace(".", "")) * 100) for order in "<>"}
    private |= {str(number).encode() for number in ACCOUNTS.values()}
    keys = secrets_of(site)
    assert not [secret for secret in keys if secret in own_session]
    assert not [(port, secret) for port, sent in rest.items() for secret in private | keys if secret in sent]


def session_of(site: Site, line: str) -> bytes:
    """The session's name in the next packet of a group."""
    group, port = line.split(":")
    with closing(site.clients.udp_socket()) as subscriber:
        subscriber.bind((group, int(port)))
        both = socket.inet_aton(group) + socket.inet_aton(site.clients.address)
        subscriber.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, both)
        subscriber.settimeout(30)
        return subscriber.recv(2048)[:10]


def what_answers(source: str, machine: Machine, sessions: dict[int, bytes]) -> set[str]:
    """The services of a machine that give `source` more than best prices. Runs on the clients' host."""
    found, host = set(), machine.host.address
    for port, session in sessions.items():
        with socket.socket(type=socket.SOCK_DGRAM) as udp, suppress(TimeoutError):
            udp.bind((source, 0))
            udp.settimeout(1)
            udp.sendto(struct.pack(">10sQH", session, 1, 100), (host, port))
            found.add(f"repair at {port}" if udp.recv(2048) else "")
    with socket.create_connection((host, SNAPSHOTS), 5, (source, 0)) as tcp, suppress(ConnectionError):
        tcp.sendall(struct.pack(">Hc26s20s", 47, b"L", b" " * 26, b"1".rjust(20)))
        found.add("snapshot" if tcp.recv(3)[2:] == b"A" else "")
    with closing(http.client.HTTPConnection(host, PUBLIC, 5, (source, 0))) as web:
        for depth in (1, 0):
            web.request("GET", f"/v1/symbols/ALPH/book?depth={depth}")
            answer = web.getresponse()
            answer.read()
            assert depth == 0 or answer.status == 200, "best prices are for everybody"
        found.add("book" if answer.status == 200 else "")
    return found - {""}


def test_a_host_gets_the_feed_only_when_the_venue_knows_it(site: Site):
    for machine in site.machines:
        if not machine.node:
            machine.boot()
    site.settle()
    Members(site).over_udp("ALFA", "buy", "ALPH", 1, "9.40")
    line = tomllib.loads(site.machines[0].file.read_text())["feed"]["a"]
    main = session_of(site, line)
    levels = {REPAIR + 10 * level: main[:5] + str(level).encode() + main[6:] for level in (1, 2)}

    def gets(source: str, machine: Machine) -> set[str]:
        sessions = {REPAIR: main} | (levels if machine is leader else {})
        return site.clients.call(lambda: what_answers(source, machine, sessions))

    def gets_all(source: str) -> None:
        for machine in site.machines:
            ports = [REPAIR, *(levels if machine is leader else [])]
            all = {"snapshot", "book", *(f"repair at {port}" for port in ports)}
            until(f"host {machine.id} serves {source}", lambda one=machine, all=all: gets(source, one) == all, 30)

    leader = site.leader()
    gets_all(site.clients.address)  # on the feed's subnet
    assert [gets(STRANGER, machine) for machine in site.machines] == [set()] * 3
    site.act("add", "session", "ALFA02", "--firm", "ALFA", "--account", ACCOUNTS["ALFA"], "--allow", "10.9.0.0/24")
    gets_all(STRANGER)
