"""An overloaded venue refuses new orders, says why in every protocol, and applies every cancel (docs/incidents.md)."""

import json
import time
from concurrent.futures import ThreadPoolExecutor

from harness import Api, Venue, Witnesses, config, gateways, until
from harness.gateways import Fix, Soup, order

OVERLOADED = (0x0028).to_bytes(2)
ALARM = "the venue is overloaded: it has refused"


def counted(node, name):
    return node.status()["agents"]["gateway_ingress"][name]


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
