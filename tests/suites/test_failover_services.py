"""`rialto serve` beside each node of a cluster on loopback, while the leader changes."""

import base64
import collections
import hashlib
import itertools
import json
import re
import signal
import socket
import struct
import threading
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest
from harness import LOOPBACK, REPOSITORY, Api, Cluster, Host, config, rialto, until

CLIENTS = 4
LEVEL_2 = ("239.192.2.1", 9121)


@contextmanager
def served(*actives, voters=(1, 2, 3)):
    """A running cluster with one node for each value of `serve.active`, and a client of each host by its id."""
    settings = config.market(["ALPH"])
    config.add_firm(settings, "ALFA", "A001", "ALFA01", cash="100000000.00", shares=1_000_000)
    config.trading(settings, {f"k{n}": "A001" for n in range(CLIENTS + 1)})
    hosts = [Host(f"127.0.0.{id}", "lo") for id in range(1, len(actives) + 1)]
    with Cluster(settings, hosts, LOOPBACK, list(voters)) as cluster:
        for node, active in zip(cluster.nodes, actives, strict=True):
            ports = {"public": 8080, "trade": 8081, "metrics": 9105}
            node.config["serve"] |= {key: f"{node.host.address}:{port}" for key, port in ports.items()}
            node.config["serve"]["active"] = active
            node.config["cluster"] |= {"failover": "auto", "election_ms": 300}
            node.services.start()
        cluster.start()
        yield (
            cluster,
            {id: Api(node.services.url("trading"), f"k{CLIENTS}") for id, node in enumerate(cluster.nodes, 1)},
        )


def order(name, n=0):
    """Each one changes the price levels, and some trade."""
    side, price = ("buy", 100 + n % 7) if n % 2 else ("sell", 105 + n % 7)
    return {"client_order_id": name, "symbol": "ALPH", "side": side, "shares": 1 + n % 9, "price": f"{price / 100:.2f}"}


def place(apis, body):
    """Asks the hosts in turn until one confirms. Returns its answer."""

    def confirmation():
        for api in apis:
            status, answer = api.ask("POST", "/v1/orders", body)
            if status in (200, 201):
                return answer
            assert status in (None, 429, 503), answer
        return None

    return until(f"{body} is confirmed", confirmation)


def ids_in_the_log(day):
    log = rialto("log", day, "--log", "event")
    return collections.Counter(re.findall(r" (?:Accepted|Rejected) .*?cl_ord_id \"?([\w-]{14})(?![\w-])", log))


def hashed(name):
    return base64.urlsafe_b64encode(hashlib.sha256(b"A001\0" + name.encode()).digest())[:14].decode()


def view(api):
    return api.get("/v1/status")["cluster"]


def settle(apis):
    """Waits until all nodes are up, and every host names the same leader. Returns its id."""

    def leader():
        views = {(seen["leader"], seen["level"]) for seen in map(view, apis.values())}
        return views.pop()[0] if len(views) == 1 and next(iter(views))[1] == "full" else None

    return until("every host sees level full", leader)


def messages(blocks):
    at = 0
    while at < len(blocks):
        (length,) = struct.unpack_from(">H", blocks, at)
        yield blocks[at + 2 : at + 2 + length]
        at += 2 + length


def sniff(done):
    """Until `done`: all contents that each number of L2 has on line A, and who sent them."""
    contents, senders = collections.defaultdict(set), set()
    with socket.socket(type=socket.SOCK_DGRAM) as line:
        line.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        line.bind(LEVEL_2)
        membership = socket.inet_aton(LEVEL_2[0]) + socket.inet_aton(LOOPBACK.address)
        line.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, membership)
        line.settimeout(0.1)
        while not done.is_set():
            try:
                packet, (sender, _) = line.recvfrom(2_000)
            except TimeoutError:
                continue
            senders.add(sender)
            for number, message in enumerate(messages(packet[20:]), struct.unpack_from(">Q", packet, 10)[0]):
                contents[number].add(message)
    return contents, senders


def repaired(host, session, count):
    """The first messages of L2, from the repair server of one host."""
    found = []
    with socket.socket(type=socket.SOCK_DGRAM) as asker:
        asker.settimeout(0.2)

        def has_all():
            try:
                while len(found) < count:
                    asker.sendto(struct.pack(">10sQH", session.encode(), len(found) + 1, 1_000), (host.address, 9123))
                    packet = asker.recv(2_000)
                    if struct.unpack_from(">Q", packet, 10)[0] == len(found) + 1:
                        found.extend(messages(packet[20:]))
            except TimeoutError:
                return False
            return True

        until(f"{host.address} repairs {count} messages", has_all)
    return found[:count]


def test_orders_and_feeds_continue_through_five_failovers():
    done, confirmed = threading.Event(), {}

    def trade(client):
        hosts = [Api(api.url, f"k{client}") for api in apis.values()]
        for n in itertools.count():
            if done.wait(0.02):
                return
            name = f"{client}-{n}"
            confirmed[name] = place(hosts, order(name, n))["id"]
            if n % 5 == 0:  # as after a lost answer
                assert place(hosts, order(name, n))["id"] == confirmed[name]

    def orders_continue():
        enough = len(confirmed) + 10 * CLIENTS
        until("more orders are confirmed", lambda: len(confirmed) >= enough or any(c.done() for c in clients))

    with served("leader", "leader", "leader") as (cluster, apis), ThreadPoolExecutor(CLIENTS + 1) as threads:
        record = ("--from", 1, "--quiet", "--json")
        recorders = [cluster[1].spawn(f"L{n}", "feed", "--level", n, "--record", f"L{n}", *record) for n in (1, 2)]
        sniffer, clients = threads.submit(sniff, done), [threads.submit(trade, n) for n in range(CLIENTS)]
        try:
            for fault in ("node", "host", "frozen", "promote", "node"):
                orders_continue()
                old = settle(apis)
                node, other = cluster[old], old % 3 + 1
                if fault == "promote":
                    until("a hand-over", lambda other=other: cluster.command("cluster", "promote", other)[0] == 0)
                elif fault == "frozen":
                    node.freeze()
                else:
                    node.kill()
                if fault == "host":
                    node.services.process.kill()
                    node.services.start()
                until("the old host stands by", lambda old=old: not view(apis[old])["active"])
                orders_continue()
                if fault == "frozen":
                    node.thaw()
                elif fault != "promote":
                    node.start()
            orders_continue()
            leader = settle(apis)
        finally:
            done.set()
        for client in clients:
            client.result()

        # The last active host knows the orders of all hosts, and the log has each one once.
        for name in list(confirmed)[::10]:
            found = apis[leader].get(f"/v1/orders/client:{name}")
            assert (found["id"], found["client_order_id"]) == (confirmed[name], name)
        assert ids_in_the_log(cluster[leader].days()[0]) == collections.Counter(map(hashed, confirmed))

        for recorder in recorders:
            recorder.stop()
            summary = json.loads(re.search(r"^\{.*", recorder.output(), re.MULTILINE)[0])
            assert (summary["lost"], summary["missing"], summary["other_venue"]) == (0, 0, None), summary
        recorded = list(messages((cluster[1].directory / "L2").read_bytes()))
        assert len(recorded) > len(confirmed) / 2
        contents, senders = sniffer.result()
        assert len(senders) > 1
        wholes = [repaired(node.host, summary["session"], max(len(recorded), *contents)) for node in cluster.nodes]
        assert all(whole == wholes[0] for whole in wholes) and recorded == wholes[0][: len(recorded)]
        assert all(found == {wholes[0][number - 1]} for number, found in contents.items())

        check_a_follower(cluster, apis, leader)
    print(f"{len(confirmed)} orders, {len(recorded)} messages of L2 from {len(senders)} hosts")


def check_a_follower(cluster, apis, leader):
    follower = leader % 3 + 1
    api = apis[follower]
    for method, path in (("POST", "/v1/orders"), ("DELETE", "/orders"), ("POST", "/v1/cancel-after")):
        status, answer = api.ask(method, path, {})
        assert (status, answer["code"], answer["leader"]) == (503, "not_leader", leader), answer
        assert f"node {leader}" in answer["message"]
    alpaca = {"APCA-API-KEY-ID": api.key, "APCA-API-SECRET-KEY": api.secret}
    with pytest.raises(urllib.error.HTTPError, match="503") as refused:
        urllib.request.urlopen(urllib.request.Request(f"{api.url}/v2/orders", b"{}", alpaca))
    assert json.load(refused.value)["leader"] == leader
    assert api.ask("GET", "/v1/orders/client:none")[1]["code"] == "outcome_unknown"
    assert apis[leader].insist("GET", "/v1/orders/client:none")[0] == 404
    assert api.get("/v1/symbols/ALPH/book")["bids"] and api.get("/v1/orders/client:0-0")

    with urllib.request.urlopen(cluster[follower].services.url("metrics")) as answer:
        metrics = answer.read().decode()
    rules = (REPOSITORY / "sysconfig/prometheus/rialto.rules.yml").read_text()
    for name in re.findall(r"rialto_cluster_\w+", rules):
        assert re.search(rf"\n{name}[{{ ]", metrics), name
    assert f"\nrialto_cluster_leader {leader}.0\n" in metrics and "\nrialto_services_active 0.0\n" in metrics


def test_the_timer_of_an_account_moves_with_the_leader():
    with served("leader", "leader", "leader") as (cluster, apis):
        old = settle(apis)
        place([apis[old]], order("rests"))
        for seconds in (1_000, 0, 5):
            assert apis[old].insist("POST", "/v1/cancel-after", {"seconds": seconds})[0] == 200
        cluster[old].kill()
        cluster[old].services.process.kill()
        new = apis[until("another leader", lambda: (id := cluster.leader()) != old and id)]
        until("the cancel", lambda: new.ask("GET", "/v1/orders/client:rests")[1].get("status") == "canceled")

        # It was carried out once, also for the host that has set it.
        place([new], order("later"))
        cluster[old].start()
        cluster[old].services.start()
        settle(apis)
        cluster.promote(old)
        place([apis[old]], order("after the return"))
        assert apis[old].get("/v1/orders/client:later")["status"] == "open"


def test_a_copy_that_is_always_active_keeps_its_address_and_continues_after_a_loss():
    with served("never", "never", "always", voters=(1, 2)) as (cluster, apis):
        first = place([apis[3]], order("first"))
        assert apis[cluster.leader()].ask("POST", "/v1/orders", order("first"))[1]["code"] == "not_active"
        cluster.promote()
        place([apis[3]], order("second"))
        assert place([apis[3]], order("first"))["id"] == first["id"]

        cluster[1].kill()
        cluster[2].kill()
        cluster[3].rialto("cluster", "force", "--accept-loss")
        until("the next incarnation", lambda: apis[3].get("/v1/status")["day"].endswith("-B"))
        assert apis[3].insist("POST", "/v1/orders", order("first"))[0] == 409, "it may be a repeat"
        place([apis[3]], order("third"))
        assert ids_in_the_log(cluster[3].days()[-1]) == {hashed("third"): 1}


def test_status_names_other_api_keys_and_a_leader_without_services_hands_over():
    with served("leader", "leader", "leader") as (cluster, _):
        old = cluster.leader()
        cluster[old].config["serve"]["key"].pop()
        cluster[old].file()
        cluster[old].services.process.signal(signal.SIGHUP)
        until("status names the node", lambda: "API keys differ" in str(cluster.member(old)["notes"]))
        cluster[old].services.process.kill()
        until("another node leads", lambda: cluster.leader() != old)
        until("status says why", lambda: "serve` has stopped" in str(cluster.member(old)["notes"]))
