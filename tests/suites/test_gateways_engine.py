"""Debian's QuickFIX with a file store, the standard dictionary and no reset trades through failovers and nights.

Nobody touches the engines. SEED in the environment gives another order of faults.
"""

import os
import random
import time
from collections import Counter
from contextlib import ExitStack

from fix.engine import QUICKFIX, Engine, show
from fix.venues import add_login, market
from harness import LONG, LOOPBACK, Cluster, Host, until
from harness.gateways import logged

SEED = int(os.environ.get("SEED", 1))
FAILOVERS, NIGHTS, DAY_SECONDS = (25, 3, 45) if LONG else (4, 1, 20)
HOSTS = [Host(f"127.0.0.{id}", "lo") for id in (1, 2, 3)]
PORT = "9012"


class Application:
    """Books what its engine gives it."""

    def __init__(self, engine):
        self.engine, self.sent = engine, 0
        self.reports = {}
        """By ExecID."""
        self.repeats = 0

    def read(self):
        for message in self.engine.received():
            assert message[35] == "8", show(message)
            if message[17] in self.reports:
                assert "Y" in (message.get(43), message.get(97)), f"a repeat is not marked: {show(message)}"
                self.repeats += 1
            self.reports[message[17]] = message
        return self

    def enter(self, side):
        self.sent += 1
        self.engine.send(f"D 11={self.sent} 55=ALPH 54={side} 38={random.randint(1, 9)} 44=10.00 15=USD 63=0")

    def ids(self, *kinds):
        return {report[11] for report in self.reports.values() if report[150] in kinds}

    def executions(self):
        return {id for id, report in self.reports.items() if report[150] in "12F"}


def test_stock_engines_keep_their_numbers():
    random.seed(SEED)
    settings = market(["ALPH"])
    settings["venue"] |= {"trial_day_seconds": DAY_SECONDS, "linger_seconds": 2}
    add_login(settings, "ALFAFX", "ALFA")
    add_login(settings, "BRVOFX", "BRVO", schedule="weekly")
    add_login(settings, "ALFADC", "ALFA", drop_copy=True)
    add_login(settings, "BRVODC", "BRVO", drop_copy=True, session="BRVODC")
    settings["session"].append(settings["session"][-1] | {"user": "BRVODC"})
    slots = {session["user"]: slot for slot, session in enumerate(settings["session"])}
    addresses = {f"SocketConnectHost{n or ''}": host.address for n, host in enumerate(HOSTS)}
    addresses |= {f"SocketConnectPort{n or ''}": PORT for n in range(len(HOSTS))}

    with Cluster(settings, HOSTS, LOOPBACK, [1, 2, 3]) as cluster, ExitStack() as engines:
        for node in cluster.nodes:
            node.config["serve"]["fix"] = f"{node.host.address}:{PORT}"
            node.config["cluster"] |= {"failover": "auto", "election_ms": 300}
            node.services.start("--only", "gateways")
        cluster.start()

        def application(user, version):
            keys = {"ResetOnLogon": "N", "FileStorePath": str(cluster[1].directory / "store"), "HeartBtInt": "2"}
            keys["DataDictionary"] = str(QUICKFIX / f"spec/{version.replace('.', '')}.xml")
            return Application(engines.enter_context(Engine(cluster[1], user, version, **keys, **addresses)))

        alfa, brvo = application("ALFAFX", "FIX.4.4"), application("BRVOFX", "FIX.4.2")
        copies = application("ALFADC", "FIX.4.2"), application("BRVODC", "FIX.4.4")
        everybody = alfa, brvo, *copies

        def trade():
            alfa.enter(1), brvo.enter(2)
            time.sleep(0.05)
            return [len(each.read().executions()) for each in everybody]

        def trading_continues():
            before = trade()
            until("executions", lambda: all(now > then + 3 for now, then in zip(trade(), before, strict=True)))

        failovers = 0
        while failovers < FAILOVERS or len(cluster[1].days()) <= NIGHTS:
            trading_continues()
            cluster.catch_up()
            node = cluster[cluster.leader()]
            trade()
            node.kill()
            if random.random() < 0.5:  # the whole host
                node.services.process.kill()
                node.services.start("--only", "gateways")
            node.start(wait=False)
            failovers += 1
        trading_continues()

        def answered(each):
            return len(each.read().ids("0", "8")) == each.sent

        until("every order has an answer", lambda: answered(alfa) and answered(brvo))
        logs = {day.name.replace("-", ""): logged(day) for day in cluster[cluster.leader()].days()}
        for user, trader, copy in (("ALFAFX", alfa, copies[0]), ("BRVOFX", brvo, copies[1])):
            events = [(day, event) for day, log in logs.items() for event in log[slots[user]]]
            wanted = {f"{day}-{e['match_number']}{e['side'][0]}" for day, e in events if e["kind"] == "Executed"}
            for each in (trader, copy):
                until(f"the executions of {user}", lambda each=each, all=wanted: each.read().executions() == all)
            entered = Counter(event["cl_ord_id"] for _, event in events if event["kind"] == "Accepted")
            assert set(entered.values()) == {1} and set(entered) == trader.ids("0")
            assert not trader.ids("8") & set(entered), "it was refused, and entered"
            print(f"{user}: {len(wanted)} executions, {trader.repeats} repeats, {len(trader.ids('8'))} refusals")
        assert alfa.repeats + brvo.repeats, "the run has shown too little"
        print(f"{failovers} failovers, {len(logs) - 1} nights")
