"""Brokers on FIX, SoupBinTCP and UDP trade with each other in a cluster, while its services and leaders are killed.

SEED in the environment gives another order of faults, and other orders.
"""

import itertools
import os
import random
import struct
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from decimal import Decimal

from harness import LONG, LOOPBACK, Cluster, Host, Witnesses, gateways, until
from harness.gateways import FIX, OUCH, Fix, Soup, content, logged, order

SEED = int(os.environ.get("SEED", 1))
FAULTS = (["services"] * 20 + ["leader"] * 5) * (5 if LONG else 1)
HOSTS = [Host(f"127.0.0.{id}", "lo") for id in (1, 2, 3)]
UNANSWERED_MAX = 20
LETTERS = {"SessionMark": "S", "Accepted": "A", "Executed": "E", "Canceled": "C", "QueryResponse": "Q"}


class Brokers:
    """The clients over TCP, each on a thread. They trade at about `cents`, and then follow their own executions."""

    def __init__(self, cents):
        self.cents, self.done = cents, threading.Event()
        self.fix, self.soup = Fix(), Soup()
        self.fix_copy, self.soup_copy, self.udp_copy = Fix("ALFADC"), Soup("ALFADC"), Soup("BRVODC")
        self.requests = {}
        """The MsgType of each FIX request, by ClOrdID."""
        self.orders = []
        """The ClOrdIDs of their latest orders and replaces."""
        self.steps = {self.fix: self.trade_fix, self.soup: self.trade_soup}
        self.steps |= dict.fromkeys((self.fix_copy, self.soup_copy, self.udp_copy), lambda: None)

    def run(self, client):
        """Tries the hosts in turn. Now and then the client goes without a word, also with requests under way."""
        addresses = itertools.cycle((host.address, client.address[1]) for host in HOSTS)
        while not (self.done.is_set() and client.is_in):
            if not client.is_in and not client.try_login():
                client.address = next(addresses)
                time.sleep(0.02)
                continue
            self.steps[client]()
            client.poll(0.01)
            if random.random() < 0.004:
                self.steps[client]()
                client.close()

    def terms(self):
        return random.choice("BS"), random.randrange(1, 300), self.cents + random.randrange(-6, 7)

    def trade_fix(self):
        time.sleep(random.uniform(0, 0.02))
        for _ in range(min(random.randrange(4), UNANSWERED_MAX - len(self.fix.unanswered))):
            id = f"{len(self.requests)}{random.choice(['', '-of-a-customer-with-a-long-name'])}"
            kind = random.choice("DDDFGG") if self.orders else "D"
            if kind == "D":
                fields = order(*self.terms(), tif=random.choice("0003"))
            else:
                fields = {41: self.orders.pop(random.randrange(len(self.orders)))}
            if kind == "G" and random.random() < 0.5:  # else it changes only the ClOrdID
                _, shares, cents = self.terms()
                fields |= {38: str(shares)} | random.choice([{}, {44: f"{cents / 100:.2f}"}])
            self.orders = self.orders[-8:] + [id] * (kind != "F")
            self.requests[id] = kind
            self.fix.request(kind, id, fields)

    def trade_soup(self):
        time.sleep(random.uniform(0, 0.04))
        if len(self.soup.unanswered) < UNANSWERED_MAX:
            urn = self.soup.enter(*self.terms())
            self.soup.cancel(max(1, urn - 5))
        if self.soup.reports and self.soup.reports[-1][:1] == b"E":
            self.cents = int.from_bytes(self.soup.reports[-1][17:25]) // 100


@contextmanager
def served(settings):
    """Three voters on loopback, each with gateways. Nothing is started yet."""
    settings["serve"]["login"].append(gateways.login("BRVODC", "ouch", drop_copy=True, firm="BRVO"))
    # On a busy host a failover can stall an order until it is refused as late. Here all orders must get through.
    settings["gateway"]["wait_max_ms"] = 60_000
    with Cluster(settings, HOSTS, LOOPBACK, [1, 2, 3]) as cluster:
        for node in cluster.nodes:
            ports = {"public": 8080, "metrics": 9105, "ouch": OUCH[1], "fix": FIX[1]}
            node.config["serve"] |= {key: f"{node.host.address}:{port}" for key, port in ports.items()}
            node.config["cluster"] |= {"failover": "auto", "election_ms": 300}
        yield cluster


@contextmanager
def trading(cluster, rate):
    """Starts nodes, services and brokers; the one on UDP sends `rate` messages a second. Yields the brokers over TCP, and a
    function that waits until they get new reports. In the end what each broker was told is compared with the log."""
    for node in cluster.nodes:
        node.services.start()
    cluster.start()
    witness = Witnesses(cluster, users=["BRVO01"])
    witness.brokers(1, rate, SEED)
    day = cluster[cluster.leader()].days()[0]
    price = until("an order over UDP", lambda: [r["price"] for r in logged(day)[0] if r["kind"] == "Accepted"])[0]
    brokers = Brokers(int(Decimal(price) * 100))

    def counts():
        for client in clients:
            if client.done():
                client.result()  # raises its failure
        return len(brokers.fix.answers), len(brokers.soup.reports), len(brokers.fix_copy.reports)

    def trading_continues():
        before = counts()
        until("trading continues", lambda: all(now > then for now, then in zip(counts(), before, strict=True)))

    with ThreadPoolExecutor(5) as threads:
        clients = [threads.submit(brokers.run, client) for client in brokers.steps]
        try:
            yield brokers, trading_continues
            trading_continues()
        finally:
            brokers.done.set()
    for client in clients:
        client.result()

    witness.stop()
    brokers.soup.settle()
    brokers.fix.settle()
    assert brokers.fix.ask("q", "the-rest", {530: "7"})[531] == "7"
    brokers.soup.settle()
    leader = cluster[cluster.leader()]
    log = logged(leader.days()[0])
    check_fix(brokers, log[1], day.name.replace("-", ""))
    check_soup(brokers.soup, log[2])
    check_copies(brokers, log, [body[8:] for _, body in witness.records("BRVO01", b"R")])
    command = cluster.catch_up()
    cluster.stop()
    print("The audit has only the records of the broker on UDP, so it must name the other two:")
    witness.audit(leader, others=["ALFAFX", "ALFASB"])
    cluster.same_state(command)
    udp, fix = ({report["match_number"] for report in executions(log[session])} for session in (0, 1))
    assert udp & fix, "the run has shown too little"
    print(f"{len(udp & fix)} matches of FIX with UDP; {len(brokers.soup_copy.reports)} executions in the drop copy")


def test_no_order_or_report_is_lost_or_doubled():
    random.seed(SEED)
    faults = random.sample(FAULTS, len(FAULTS))
    settings = gateways.settings()
    settings["serve"]["gateway_threads"] = 2
    with served(settings) as cluster, trading(cluster, rate=100) as (brokers, trading_continues):
        for n, fault in enumerate(faults):
            if n % 4 != 3:  # else the fault comes during the logins and resends after the last one
                trading_continues()
            node = cluster[cluster.leader()]
            time.sleep(random.uniform(0, 0.3))
            if fault == "leader":
                node.kill()
                if n % 2:  # the whole host
                    node.services.process.kill()
                    node.services.start()
                trading_continues()
                node.start()
                cluster.catch_up()
            else:
                assert node.services.process.alive(), "the services ended by themselves"
                node.services.process.kill()
                node.services.start()
    repeated = brokers.fix.repeated
    assert repeated[43] and repeated[97], "the run has shown too little"
    print(f"killed: {dict(Counter(FAULTS))}; FIX requests: {dict(Counter(brokers.requests.values()))}")
    print(f"sent again: {repeated[43]} with PossDup, {repeated[97]} with PossResend")


def executions(reports):
    return [report for report in reports if report["kind"] == "Executed"]


def check_fix(brokers, log, day):
    """Each order is once in the log, each replace and cancel at most once, and each event has one report."""
    fix, kinds = brokers.fix, Counter(event["kind"] for event in log)
    reports = {kind: [r for r in fix.reports.values() if r[150] == kind] for kind in "0458F"}
    orders = [id for id, kind in brokers.requests.items() if kind == "D"]
    # A Logon with a reset may have reached another host, which this client does not know. Its own host then takes over.
    unexpected = Counter(report[58] for report in reports["8"] if not report[58].endswith("stale"))
    assert not unexpected, dict(unexpected)
    orders = [id for id in orders if id not in {report[11] for report in reports["8"]}]
    assert sorted(report[11] for report in reports["0"]) == sorted(orders)
    assert kinds["Accepted"] == len(orders)
    ids = Counter(event["cl_ord_id"] for event in log if event["kind"] in ("Accepted", "Replaced"))
    assert max(ids.values()) == 1 and all(id in ids for id in orders if len(id) <= 14)
    # A replace that changes only the ClOrdID is confirmed, and is neither event.
    terms, renamed = {}, 0
    entered = [report for report in fix.reports.values() if report[150] != "8"]
    for report in entered:
        renamed += report[150] == "5" and terms[report[37]] == (report[38], report[44])
        terms[report[37]] = report[38], report[44]
    assert kinds["Replaced"] + kinds["Canceled"] + renamed == len(reports["4"]) + len(reports["5"])
    assert renamed, "the run has shown too little"
    print(f"{renamed} replaces changed only the ClOrdID")
    assert max(Counter(report[11] for report in reports["5"]).values()) == 1
    assert [(r[17], r[32], Decimal(r[31])) for r in reports["F"]] == [
        (f"{day}-{e['match_number']}{e['side'][0]}", e["quantity"], Decimal(e["price"])) for e in executions(log)
    ]
    executed, leaves = Counter(), {}
    for report in entered:
        executed[report[37]] += int(report[32]) if report[150] == "F" else 0
        assert int(report[14]) == executed[report[37]], report
        leaves[report[37]] = report[151]
    assert len(leaves) == len(orders) and set(leaves.values()) == {"0"}
    refused = {id for id, answer in fix.answers.items() if answer[35] == "9"}
    assert not refused & {report[11] for report in fix.reports.values()}, "they were refused, and took effect"


def check_soup(soup, log):
    assert soup.first == 1 and soup.kinds() == "".join(LETTERS[event["kind"]] for event in log)
    named = [(report, event) for report, event in zip(soup.reports, log, strict=True) if "urn" in event]
    assert all(int.from_bytes(report[9:13]) == int(event["urn"]) for report, event in named)
    assert [int(event["urn"]) for event in log if event["kind"] == "Accepted"] == list(range(1, soup.urn + 1))


def check_copies(brokers, log, udp_reports):
    """Each drop copy has the executions of its firm's sessions, as these got them."""
    count = len(executions(log[1]) + executions(log[2]))
    for copy, wanted in (
        (brokers.fix_copy, count),
        (brokers.soup_copy, count),
        (brokers.udp_copy, len(executions(log[0]))),
    ):
        copy.log_in().wait(f"{wanted} executions", lambda copy=copy, wanted=wanted: len(copy.reports) >= wanted)
        assert len(copy.reports) == wanted
    for copy, user, reports in (
        (brokers.soup_copy, b"ALFASB", brokers.soup.reports),
        (brokers.udp_copy, b"BRVO01", udp_reports),
    ):
        own = [report for report in reports if report[:1] == b"E"]
        copied = [record[:36] for record in copy.reports if record[36:42] == user]
        # The broker on UDP has ended before the others, and its orders stay.
        assert own and copied[: len(own) if user == b"BRVO01" else None] == own

    def body(report):
        return {tag: value for tag, value in content(report).items() if tag not in (56, 57)}

    copies = list(brokers.fix_copy.reports.values())
    own = [body(report) for report in brokers.fix.reports.values() if report[150] == "F"]
    assert [body(copy) for copy in copies if copy[57] == "ALFAFX"] == own
    for copy, record in zip(copies, brokers.soup_copy.reports, strict=True):
        match, user, side, shares, price, leaves, id = struct.unpack(">26xQ2x6s12xcIQ8xI64s", record)
        assert copy[17].endswith(f"-{match}{side.decode()}")
        theirs = user.decode(), shares, price, leaves, id.decode().rstrip()
        assert (copy[57], int(copy[32]), Decimal(copy[31]) * 10_000, int(copy[151]), copy[11]) == theirs
