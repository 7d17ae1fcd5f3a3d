"""Nothing private leaves before its public message. A capture outside of the venue is the judge.

`rialto load` trades over UDP while brokers trade ALPH over FIX, SoupBinTCP and HTTP. Each order in ALPH has a number of shares of
its own, which identifies it in every protocol. So each layout also runs under load here; without its CPUs it is not pinned.
"""

import json
import re
import socket
import struct
import time
from collections import Counter
from contextlib import suppress
from functools import partial

import pytest
from harness import LONG, Api, Host, Venue, cluster_of, config, gateways, program, veth_pair
from harness.capture import Capture
from harness.gateways import FIX, OUCH, Fix, Soup, order
from harness.network import bridge_port

LAYOUTS = ["shared", "2", "4", "8", "16"]
PATHS = ["udp", "af_xdp"]
RUNS = (len(LAYOUTS) + 1) * len(PATHS)
ORDERS = -(-(10_000_000 if LONG else 100_000) // RUNS)
"""Of each run."""
RATE = 20_000 if LONG else 4_000
HTTP_PORT = 8081
API = Api(f"http://127.0.0.1:{HTTP_PORT}", "alfa")
LOADERS = ["LOAD01", "LOAD02"]
PONG = b"\x8a\x80" + bytes(4)
"""An empty WebSocket pong. The services close a stream whose client says nothing for 30 s."""


def settings(layout, path):
    venue = gateways.settings()
    venue["symbol"] += [{"name": "BETA"}, {"name": "GAMA"}]
    venue["capacity"] |= {"orders_max": 400_000, "segment_mib": 8, "hot_segments_max": 32}
    venue["host"], venue["network"] = {"layout": layout, "card_cpus": "auto"}, {"path": path}
    services = venue["session"][1]
    venue["session"] += [
        services | {"user": "ALFAWB"},
        services | {"user": "BRVOSB", "firm": "BRVO", "account": "B001"},
    ]
    for n, user in enumerate(LOADERS):
        config.add_firm(venue, f"LOD{n}", f"L00{n}", user, cash="100000000000.00", shares=1_000_000_000)
        venue["session"][-1] |= {"rate": 1_000_000, "burst": 1_000_000}
    venue["serve"]["login"].append(gateways.login("BRVOSB", "ouch"))
    venue["serve"] |= {
        "requests_per_second": 100_000,
        "firm": [{"user": "ALFAWB"}],
        "key": [{"id": "alfa", "secret": config.SECRET, "account": "A001", "role": "trade"}],
    }
    return venue


def serve_outside(node, clients, hosts):
    """Lets the gateways of `node` listen on its address, and log in from any of `hosts`. HTTP stays on the node's loopback
    interface and is captured there, because elsewhere it needs TLS."""
    address = node.host.address
    node.config["serve"] |= {"ouch": f"{address}:{OUCH[1]}", "fix": f"{address}:{FIX[1]}", "gateways_tls": False}
    for login in node.config["serve"]["login"]:
        login["allow"] = [clients.address]
    for session in node.config["session"]:
        session["allow"] = [host.address for host in (clients, *hosts)]


def open_stream(channel):
    """A WebSocket that has subscribed to a private channel."""
    stream = socket.create_connection(("127.0.0.1", HTTP_PORT), 60)
    headers = {"Host": "127.0.0.1", "Connection": "Upgrade", "Upgrade": "websocket"}
    headers |= {"Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": "A" * 22 + "=="}
    stream.sendall("\r\n".join(["GET /v1/stream HTTP/1.1", *map(": ".join, headers.items()), "\r\n"]).encode())
    assert stream.recv(4096).startswith(b"HTTP/1.1 101")
    key, timestamp, signature = API.headers("GET", "/v1/stream", b"").values()
    login = {"op": "login", "key": key, "timestamp": timestamp, "signature": signature}
    for request in (login, {"op": "subscribe", "channel": channel}):
        text = json.dumps(request).encode()
        size = bytes([0x80 | len(text)]) if len(text) < 126 else struct.pack(">BH", 0x80 | 126, len(text))
        stream.sendall(b"\x81" + size + bytes(4) + text)
    said = b""
    while b'"snapshot"' not in said:
        said += (more := stream.recv(4096))
        assert more and b'"error"' not in said, said
    return stream


def trade_over_tcp(node, streamer, clients, goes_on):
    """Each broker's order rests, and is then hit. Returns the number of orders, and the port of the stream of executions."""
    fix, soup, seller, *copies = brokers = [Fix(), Soup(), Soup("BRVOSB"), Fix("ALFADC"), Soup("ALFADC")]
    for broker in brokers:
        broker.source, broker.address = clients.address, (node.host.address, broker.address[1])
        broker.log_in()
    for it in (node, streamer):
        it.host.call(lambda: API.get("/v1/orders"))
    streams = streamer.host.call(lambda: [open_stream(channel) for channel in ("orders", "executions")])
    shares = 0
    while shares < 150 or goes_on():
        shares += 1
        if shares % 3 == 0:
            fix.ask("D", str(shares), order("B", shares, 100))
        elif shares % 3 == 1:
            soup.enter("B", shares, 100)
            soup.wait("its answer", lambda: not soup.unanswered)
        else:
            body = {"client_order_id": str(shares), "symbol": "ALPH", "side": "buy", "shares": shares, "price": "1.00"}
            assert node.host.call(partial(API.insist, "POST", "/v1/orders", body))[0] in (200, 201)
        seller.enter("S", shares, 100, tif="3")
        seller.wait("its answer", lambda: not seller.unanswered)
        for broker in (fix, soup, *copies):
            broker.poll(0.0001)
        for stream in streams:
            stream.settimeout(0.0001)
            if shares % 10 == 0:
                stream.send(PONG)
            with suppress(TimeoutError):
                assert stream.recv(1 << 16), "the stream was closed"
    return 2 * shares, streams[1].getsockname()[1]


def blocks(data, at):
    """Offset and content of each message with its length before it, as MoldUDP64, the sessions and SoupBinTCP have them."""
    while at + 2 < (end := at + 2 + int.from_bytes(data[at : at + 2])) <= len(data):  # a packet MAC may follow
        yield at, bytes(data[at + 2 : end])
        at = end


def public_times(datagrams, port):
    """When each event came on one line, by the keys that `private_times` uses."""
    times, in_alph = {}, set()
    for datagram in (it for it in datagrams if it.port == port):
        for _, message in blocks(datagram.payload, 20):
            kind, reference, keys = message[:1], message[11:19], []
            if kind in b"AF":
                keys.append(("accepted", reference))
                if message[24:32] == b"ALPH    ":
                    in_alph.add(reference)
                    keys.append(("shares rest", int.from_bytes(message[20:24])))
            elif kind == b"E":
                keys.append(("executed", message[23:31]))
                if reference in in_alph:
                    keys.append(("shares trade", int.from_bytes(message[19:23])))
            elif kind in b"DX":
                keys.append(("canceled", reference, int.from_bytes(message[5:11])))
            for key in keys:
                times.setdefault(key, datagram.time)
    return times


def ouch_key(report, references):
    """`references` has the order reference of each UserRefNum of the session."""
    if report[:1] == b"A" and len(report) >= 44:
        references[report[9:13]] = report[36:44]
        return "accepted", report[36:44]
    if report[:1] == b"E" and len(report) >= 34:
        return "executed", report[26:34]
    if report[:1] == b"C":
        return "canceled", references.get(report[9:13]), int.from_bytes(report[1:9])
    return None


def private_times(datagrams, streams, executions_port):
    """Each private message as its way, the key of its event, and its time."""
    sessions = {}
    for datagram in (it for it in datagrams if it.source_port == 9001):
        for _, report in blocks(datagram.payload, 20):
            yield "UDP", ouch_key(report, sessions.setdefault(datagram.port, {})), datagram.time
    for stream in streams:
        source_port, port = stream.source_port, stream.port
        if source_port == OUCH[1]:
            way, references = "SoupBinTCP" + " drop copy" * (b"ALFADC" in stream.data[:40]), {}
            for at, packet in blocks(stream.data, 0):
                if packet[:1] == b"S":
                    yield way, ouch_key(packet[1:], references), stream.time_of(at)
        elif source_port == FIX[1]:
            way = "FIX" + " drop copy" * (b"56=ALFADC" in stream.data[:200])
            for found in re.finditer(rb"8=FIX.*?\x0110=\d+\x01", stream.data):
                fields = dict(re.findall(rb"(\d+)=(.*?)\x01", bytes(found[0])))
                if kind := {b"0": ("shares rest", b"38"), b"F": ("shares trade", b"32")}.get(fields.get(b"150")):
                    yield way, (kind[0], int(fields[kind[1]])), stream.time_of(found.start())
        elif source_port == HTTP_PORT:
            way = "HTTP stream" if stream.data.startswith(b"HTTP/1.1 101") else "HTTP answer"
            kind = "shares trade" if port == executions_port else "shares rest"
            for found in re.finditer(rb'"shares":(\d+)', stream.data):
                yield way, (kind, int(found[1])), stream.time_of(found.start())


def judge(venue, node, streamer, clients, ends):
    loopbacks = {Host("127.0.0.1", "lo", it.host.namespace) for it in (node, streamer)}
    capture, figures_file = Capture(venue, *ends, *loopbacks), venue.directory / "load.json"
    options = [word for user in LOADERS for word in ("--user", user)] + ["--symbol", "BETA", "--symbol", "GAMA"]
    # About half of its messages are orders; the rest are cancels and replaces.
    options += ["--rate", RATE, "--seconds", -(-ORDERS * 22 // 10 // RATE), "--json", figures_file, "--yes"]
    load = venue.spawn("load", clients.command(program("rialto"), "load", "--config", node.file(), *options))
    over_tcp, executions_port = clients.call(lambda: trade_over_tcp(node, streamer, clients, load.alive))
    load.wait(0, 1)  # whether the rate is held depends on the host
    figures = json.loads(figures_file.read_text())
    assert figures["answered"] == figures["sent"] > 0 == figures["lost"] == figures["doubled"]
    time.sleep(1.5)  # tcpdump gets frames in blocks, and status.json is some time old
    datagrams, streams = capture.read()

    ports = [int(node.config["feed"][line].rpartition(":")[2]) for line in "ab"]
    lines = [public_times(datagrams, port) for port in ports]
    compared, early, accepted = Counter(), Counter(), set()
    for way, key, at in private_times(datagrams, streams, executions_port):
        if key and key[0] == "accepted":
            accepted.add(key)
        # An order that trades at once, or is canceled at once, never shows in the book.
        if key in lines[0]:
            compared[way, key[0]] += 1
            early[way] += any(at < line[key] for line in lines)
    print(
        f"\n{len(accepted)} orders, {over_tcp} of them over TCP; {compared.total()} messages compared; early: {dict(+early)}"
    )
    assert len(accepted) >= ORDERS
    wanted = {"UDP": ["accepted", "executed", "canceled"], "SoupBinTCP": ["accepted", "executed"]}
    wanted |= {way: ["shares rest", "shares trade"] for way in ("FIX", "HTTP stream")}
    wanted |= {"SoupBinTCP drop copy": ["executed"], "FIX drop copy": ["shares trade"], "HTTP answer": ["shares rest"]}
    assert [(way, kind) for way in wanted for kind in wanted[way] if compared[way, kind] < 40] == [], compared

    # A host that keeps the publisher off its CPU for 100 ms causes the one exception, which the venue must count and tell.
    counted = node.status()["agents"]["gateway_egress"]["ahead_of_feed"]
    assert early.pop("UDP") <= counted
    assert not early.total() or any(
        "before their public messages" in it.services.process.output() for it in (node, streamer)
    )


@pytest.mark.parametrize("path", PATHS)
@pytest.mark.parametrize("layout", LAYOUTS)
def test_one_machine(layout, path):
    with veth_pair() as (inside, outside), Venue() as venue:
        node = venue.add(settings(layout, path), inside)
        config.place(node.config, inside, outside)
        serve_outside(node, outside, [inside])
        node.start()
        node.services.start()
        judge(venue, node, node, outside, [outside])


@pytest.mark.parametrize("path", PATHS)
def test_a_cluster_with_the_stream_from_a_follower(path):
    with cluster_of(settings("8", path)) as cluster:
        for node in cluster.nodes:
            serve_outside(node, cluster.clients, [it.host for it in cluster.nodes])
        cluster.start()
        leader = cluster.leader()
        follower = leader % 3 + 1
        for id in (leader, follower):
            cluster[id].services.start()
        judge(cluster, cluster[leader], cluster[follower], cluster.clients, map(bridge_port, (leader, follower)))
