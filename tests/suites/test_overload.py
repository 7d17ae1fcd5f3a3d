"""An overloaded venue refuses new orders, says why in every protocol, and applies every cancel.

No firm can harm the others unseen (docs/incidents.md).
"""

import json
import runpy
import signal
import struct
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest
from harness import REPOSITORY, Api, Venue, Witnesses, config, gateways, until
from harness.gateways import TIMEOUT_SECONDS, Fix, Soup, order
from harness.process import is_stopped

OVERLOADED = (0x0028).to_bytes(2)
EXAMPLE = runpy.run_path(str(REPOSITORY / "examples/client.py"))
ALARM = "the venue is overloaded: it has refused"


def counted(node, name):
    return node.status()["agents"]["gateway_ingress"][name]


def first_session(node):
    """Logged in over UDP, with a client that sends whatever it is told."""
    host, port = node.config["gateway"]["listen"].split(":")
    session = node.config["session"][0]
    client = EXAMPLE["Client"]((host, int(port)), session["user"], bytes.fromhex(session["key"]))
    client.login()
    return client


def reports_until_settled(client):
    reports = []
    while client.unsettled or client.next_report < client.known:
        reports += [report for _, report in client.poll()]
    return reports


def test_orders_that_have_waited_are_refused_in_every_protocol_and_cancels_pass():
    settings = gateways.settings()
    settings["gateway"]["wait_max_ms"] = 500
    logins = settings["serve"]
    config.trading(settings, {"k": "B001"})
    settings["serve"] |= logins | {"firm": [{"user": "BRVO01"}]}
    with Venue(settings) as venue, ThreadPoolExecutor(1) as pool:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        fix, soup, api = Fix().log_in(), Soup().log_in(), Api(node.services.url("trading"), "k")
        body = {"symbol": "ALPH", "side": "buy", "shares": 1, "price": "1.00"}
        assert api.insist("POST", "/v1/orders", body | {"client_order_id": "in-time"})[0] == 201
        resting = soup.enter("B", 10, 900)
        soup.settle()

        node.freeze()
        fix.request("D", "late", order("B", 10, 1000))
        soup.enter("B", 10, 901)
        soup.cancel(resting)
        over_http = pool.submit(api.ask, "POST", "/v1/orders", body | {"client_order_id": "late"})
        time.sleep(1.2)
        node.thaw()

        report = fix.wait("the refusal", lambda: fix.answers.get("late"))
        assert (report[150], report[103]) == ("8", "8") and "overloaded" in report[58]
        soup.settle()
        assert soup.kinds().endswith("JCQ") and soup.reports[-3][13:15] == OVERLOADED
        over_http.result()  # It may have given up waiting. The same request then gets the outcome.
        status, answer = api.insist("POST", "/v1/orders", body | {"client_order_id": "late"})
        assert status == 422 and "overloaded" in json.dumps(answer), answer
        node.process.expect(ALARM)
        until("three are counted", lambda: counted(node, "late_messages") == 3)

        assert fix.ask("D", "again", order("B", 10, 1000))[150] == "0"


def test_the_age_of_an_order_counts_from_its_arrival_at_the_gateway():
    settings = gateways.settings()
    settings["gateway"]["wait_max_ms"] = 500
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        fix, soup = Fix().log_in(), Soup().log_in()
        resting = soup.enter("B", 10, 900)
        soup.settle()

        node.services.process.signal(signal.SIGSTOP)
        until("the gateways are stopped", lambda: is_stopped(node.services.process.pid))
        fix.request("D", "old", order("B", 10, 1000))
        soup.enter("B", 10, 901)
        soup.cancel(resting)
        time.sleep(1)
        node.services.process.signal(signal.SIGCONT)

        assert "overloaded" in fix.wait("the refusal", lambda: fix.answers.get("old"))[58]
        soup.settle()
        assert soup.kinds().endswith("JCQ") and soup.reports[-3][13:15] == OVERLOADED
        assert fix.ask("D", "new", order("B", 10, 1000))[150] == "0"


def test_no_order_that_fix_has_brought_in_a_long_pause_is_accepted_when_it_is_old():
    settings = gateways.settings()
    settings["gateway"]["wait_max_ms"] = 1_000
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        fix = Fix().log_in()
        assert fix.ask("D", "before", order("B", 1, 900, tif="3"))[150] == "0"
        node.freeze()
        for number in range(100):
            fix.request("D", f"old{number}", order("B", 1, 900, tif="3"))
            time.sleep(0.02)
        time.sleep(1.1)
        node.thaw()
        fix.settle()
        assert [fix.answers[f"old{number}"][150] for number in range(100)] == 100 * ["8"]


def test_the_gateways_pace_a_burst_far_above_the_sessions_rate_and_lose_no_cancel():
    settings = gateways.settings()
    settings["gateway"]["wait_max_ms"] = 20_000
    for session in settings["session"]:
        session |= {"rate": 1_000, "burst": 50}
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        fix, soup = Fix().log_in(), Soup().log_in()
        assert fix.ask("D", "first", order("B", 1, 900, tif="3"))[150] == "0"
        for number in range(500):
            fix.request("D", str(number), order("B", 1, 900, tif="3"))
        urns = [soup.enter("B", 1, 900) for _ in range(500)]
        fix.settle()
        soup.wait("all answers", lambda: not soup.unanswered)
        for urn in urns:
            soup.cancel(urn)
        soup.settle()
        assert [fix.answers[str(number)][150] for number in range(500)] == 500 * ["0"]
        assert soup.kinds() == "S" + 500 * "A" + 500 * "C" + "Q"
        assert counted(node, "floods") == 0, "no datagram was dropped and repeated"


@contextmanager
def slow_sessions(wait_max_ms):
    """A node whose gateways' sessions may send 10 messages a second, and cancel on disconnect."""
    settings = gateways.settings()
    settings["gateway"]["wait_max_ms"] = wait_max_ms
    for session in settings["session"]:
        session |= {"rate": 10, "burst": 10}
    for login in settings["serve"]["login"][:2]:
        login["cancel_on_disconnect"] = True
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        yield node


# At twice the rate the exchange would need 400 s to refuse them, and over FIX they are more than the gateway reads ahead.
RUNAWAY_ORDERS = 8_000


@pytest.mark.parametrize(
    ("way_out", "wait_max_ms"), [("cancel", 0), ("cancel", 1_000), ("mass cancel", 60_000), ("logout", 60_000)]
)
def test_no_way_out_of_fix_waits_behind_orders_that_are_refused(way_out, wait_max_ms):
    with slow_sessions(wait_max_ms) as node, ThreadPoolExecutor(1) as pool:
        fix = Fix().log_in()
        assert fix.ask("D", "quote", order("B", 1, 900))[150] == "0"
        last = {"cancel": {35: "F", 11: "out", 41: "quote"}, "mass cancel": {35: "q", 11: "out", 530: 7}}
        messages = [{35: "D", 11: n, **order("B", 1, 800, tif="3")} for n in range(RUNAWAY_ORDERS)]
        messages.append(last.get(way_out, {35: "5"}))
        with fix.socket.dup() as writer:
            writer.settimeout(TIMEOUT_SECONDS)
            written = pool.submit(writer.sendall, b"".join(map(fix.encode, messages)))
            fix.wait("every answer", lambda: str(RUNAWAY_ORDERS - 1) in fix.answers)
            written.result()
        until("the quote is canceled", lambda: node.status()["open_orders"] == 0)
        answers = [fix.answers[str(n)] for n in range(RUNAWAY_ORDERS)]
        refused = [answer[58] for answer in answers if answer[150] == "8"]
        assert set(refused) == {"too many messages per second; slow down"}
        accepted = [report for report in gateways.logged(node.days()[-1])[1] if report["kind"] == "Accepted"]
        assert len(accepted) == 1 + RUNAWAY_ORDERS - len(refused)


@pytest.mark.parametrize(
    ("way_out", "wait_max_ms"), [("cancel", 0), ("cancel", 60_000), ("logout", 60_000), ("close", 60_000)]
)
def test_a_soup_client_whose_orders_cannot_be_refused_in_time_is_disconnected_after_its_cancels(way_out, wait_max_ms):
    with slow_sessions(wait_max_ms) as node:
        soup = Soup().log_in()
        quote = soup.enter("B", 1, 900)
        soup.settle()
        until("the quote is counted", lambda: node.status()["open_orders"] == 1)
        packets = []
        soup.write = packets.append  # in one write, so that no pause of this test comes before the cancels
        urns = [soup.enter("B", 1, 800, tif="3") for _ in range(RUNAWAY_ORDERS)]
        if way_out == "cancel":
            for urn in *urns[100:], quote:
                soup.cancel(urn)
        elif way_out == "logout":
            packets.append(b"\0\1O")
        del soup.write
        soup.write(b"".join(packets))
        if way_out == "close":
            soup.close()
        else:
            assert "too many messages per second" in soup.is_closed()
            assert {report[13:15] for report in soup.reports if report[:1] == b"J"} == {b"\0\x29"}
            entered = [report for report in gateways.logged(node.days()[-1])[2] if report["kind"] == "Accepted"]
            assert len(entered) == soup.kinds().count("A"), "an order without an answer was not entered"
        if way_out == "cancel":
            assert soup.reports[-1][:1] + soup.reports[-1][9:13] == b"C" + quote.to_bytes(4)
        until("the quote is canceled", lambda: node.status()["open_orders"] == 0)


def test_a_fix_order_that_the_rate_has_refused_is_not_entered_by_its_repeat():
    with slow_sessions(1_000):
        fix = Fix().log_in()
        made = time.strftime("%Y%m%d-%H:%M:%S", time.gmtime())
        orders = [{35: "D", 11: n, **order("B", 1, 800), 60: made} for n in range(40)]
        fix.socket.sendall(b"".join(map(fix.encode, orders)))
        fix.wait("every answer", lambda: "39" in fix.answers)
        assert fix.answers.pop("39")[150] == "8"
        fix.close()
        fix.numbered_by = None
        fix.log_in().send(orders[39] | {97: "Y"})
        fix.wait("its answer", lambda: "39" in fix.answers)
        assert fix.answers["39"][150] == "8" and "is stale" in fix.answers["39"][58]


@pytest.mark.parametrize("cancel", ["one", "all", "of a waiting order", "of another account", "none"])
def test_orders_that_wait_for_the_rate_over_http_end_at_a_cancel_of_their_account_or_when_they_are_late(cancel):
    settings = gateways.settings()
    settings["gateway"]["wait_max_ms"] = 1_000 if cancel == "none" else 60_000
    for session in settings["session"]:
        session |= {"rate": 10, "burst": 5}
    settings["account"].append(settings["account"][0] | {"name": "B002"})
    logins = settings["serve"]
    config.trading(settings, {"k": "B001", "other": "B002"})
    settings["serve"] |= logins | {"firm": [{"user": "BRVO01"}]}
    with Venue(settings) as venue, ThreadPoolExecutor(40) as pool:
        (node,) = venue.nodes
        node.start()
        node.services.start()

        def client(key="k"):
            return Api(node.services.url("trading"), key)

        def enter(name):
            """Its last answer. A request whose outcome is not known yet is repeated."""
            body = {"symbol": "ALPH", "side": "buy", "shares": 1, "price": "1.00", "client_order_id": name}
            while "outcome_unknown" in json.dumps(answer := client().ask("POST", "/v1/orders", body)):
                pass
            return answer

        body = {"symbol": "ALPH", "side": "buy", "shares": 1, "price": "1.00", "client_order_id": "resting"}
        owner = "other" if cancel == "of another account" else "k"
        status, resting = client(owner).insist("POST", "/v1/orders", body)
        assert status == 201
        waiting = [pool.submit(enter, f"waits{number}") for number in range(40)]
        until("the burst is spent", lambda: sum(answer.done() for answer in waiting) >= 8)
        if cancel == "of a waiting order":
            paths = [f"/v1/orders/client:waits{number}" for number in reversed(range(40))]
            path = next(path for path in paths if client().ask("GET", path)[0] == 503)
            assert client().insist("DELETE", path)[0] in (200, 404)
        elif cancel != "none":
            path = "/v1/orders" if cancel == "all" else f"/v1/orders/{resting['id']}"
            assert client(owner).insist("DELETE", path)[0] == 200
        if owner == "other":
            assert sum(not answer.done() for answer in waiting) >= 10, "it has not waited for them"

        answers = [answer.result() for answer in waiting]
        refused = [json.dumps(answer) for answer in answers if "not_placed" in json.dumps(answer)]
        unplaced = len(refused)
        assert unplaced == 0 if owner == "other" else unplaced >= 10
        assert all("too many messages per second" in answer for answer in refused)
        placed = sum(status in (200, 201) for status, _ in answers)
        known = [client().insist("GET", f"/v1/orders/client:waits{number}") for number in range(40)]
        assert sum(status == 404 for status, _ in known) == unplaced
        assert sum(status == 200 and order["status"] != "rejected" for status, order in known) == placed


def test_a_pause_under_load_leaves_no_order_open_and_no_message_unanswered():
    settings = config.under_load(4, ["ALPH", "BETA"])
    settings["gateway"]["wait_max_ms"] = 100
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        file = node.directory / "load.json"
        load = node.spawn("load", "load", "--rate", 4_000, "--seconds", 5, "--timeout", 60, "--json", file)
        load.expect(r"^ +1 s  sent")
        node.freeze()
        time.sleep(1)
        node.thaw()
        load.wait(0, 1, seconds=120)
        figures = json.loads(file.read_text())
        assert figures["answered"] == figures["sent"] and figures["lost"] == figures["left_open"] == 0
        assert figures["feed"]["differences"] == 0 and "most often: the venue is overloaded" in load.output()
        until("every cancel is applied", lambda: node.status()["open_orders"] == 0)


def test_a_pause_of_the_venue_costs_a_session_below_its_rate_no_order_and_no_cancel():
    settings = config.under_load(1, ["ALPH"])
    settings["session"][0] |= {"rate": 1_000, "burst": 20}
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        client = first_session(node)
        node.freeze()
        for urn in range(1, 51):
            for message in EXAMPLE["order"](urn, b"B", 1, "ALPH", 10_000, False), struct.pack(">cII", b"X", urn, 0):
                client.message(message)
                time.sleep(0.002)
        node.thaw()
        assert bytes(report[0] for report in reports_until_settled(client)) == b"S" + 50 * b"AC"


def test_a_session_that_floods_the_gateway_is_named():
    with Venue(config.under_load(2, ["ALPH"])) as venue:
        (node,) = venue.nodes
        node.start()
        client = first_session(node)

        def is_named():
            for _ in range(2_000):
                client.send(EXAMPLE["packet"](client.token, 1, b"Q"))
            return "session BRK000 floods the gateway" in node.process.output()

        until("the log names the session", is_named)
        assert "BRK001 floods" not in node.process.output()


def test_a_firm_that_never_cancels_is_refused_and_named_while_another_one_trades_also_after_a_crash():
    settings = gateways.settings()
    settings["capacity"] |= {"orders_max": 200, "fair_use": True}
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        soup = Soup().log_in()
        refusing = "has no place for ALFA, which has its share: 101 of 200"
        for orders, line in (80, "is filling up: 80 of 200"), (30, refusing):
            for _ in range(orders):
                soup.enter("B", 1, 900)
            soup.settle()
            node.process.expect(f"the table of open orders {line}")
        assert [report[13:15].hex() for report in soup.reports if report[:1] == b"J"] == 9 * ["00a1"]
        report = Fix().log_in().ask("D", "one more", order("B", 1, 900))
        assert report[150] == "8" and "no room for more open orders" in report[58]

        node.kill()
        node.start()
        assert "accepted" in node.rialto("order", "sell", "ALPH", 1, "11.00")
        fill = {"used": 102, "places": 200, "firm": "ALFA", "held": 101, "limit_percent": 100}
        until("status.json has the table", lambda: node.status().get("tables", {}).get("orders") == fill)


def test_the_audit_accepts_that_a_throttled_query_is_not_applied():
    settings = config.for_witnesses(sessions=1, symbols=1)
    # A witness's thousandth message is a query. It is above the burst, and below twice the burst, where it would be dropped.
    settings["session"][0] |= {"rate": 1, "burst": 700}
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        witnesses = Witnesses(venue)
        (broker,) = witnesses.brokers(1, 2_000, 1, "--messages", 1_100)
        broker.expect("idle")
        witnesses.stop()
        node.stop()
        assert witnesses.audit(node)["not_applied"] == 1
