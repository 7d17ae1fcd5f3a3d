"""The services are killed between orders and answers. KILLS and SEED in the environment replace the values here."""

import base64
import collections
import hashlib
import os
import random
import re
import time
from concurrent.futures import ThreadPoolExecutor

from harness import Api, Venue, config, rialto

KILLS = int(os.environ.get("KILLS", 20))
ORDERS_PER_LIFE = 40
OFF_THE_TICK = "1.005"  # the exchange refuses it


def order(life, n):
    price = OFF_THE_TICK if n % 10 == 9 else "1.00"
    return {"client_order_id": f"{life}-{n}", "symbol": "ALPH", "side": "buy", "shares": 1 + n, "price": price}


def id_in_the_log(order):
    digest = hashlib.sha256(b"A001\0" + order["client_order_id"].encode()).digest()
    return base64.urlsafe_b64encode(digest)[:14].decode()


def test_each_order_is_placed_once_and_found_by_its_repeated_request():
    random.seed(int(os.environ.get("SEED", 1)))
    settings = config.market(["ALPH"])
    config.add_firm(settings, "ALFA", "A001", "ALFA01", cash="100000000.00", shares=1_000_000)
    config.trading(settings, {"k": "A001"})
    with Venue(settings) as venue, ThreadPoolExecutor(8) as clients:
        (node,) = venue.nodes
        node.start()
        orders, answers = [], []
        for life in range(KILLS):
            node.services.start()
            api = Api(node.services.url("trading"), "k")
            new = [order(life, n) for n in range(ORDERS_PER_LIFE)]
            requests = [clients.submit(api.ask, "POST", "/v1/orders", body) for body in new]
            if life % 2:
                random.choice(requests).result()  # among the answers, however slow the host is
            else:
                time.sleep(random.uniform(0, 0.25))  # also before the login
            node.services.process.kill()
            orders += new
            answers += [request.result() for request in requests]
        assert (None, None) in answers, "no kill came between an order and its answer"

        node.services.start()
        repeated = clients.map(lambda body: api.insist("POST", "/v1/orders", body), orders)
        for body, (status_before, before), (status, answer) in zip(orders, answers, repeated, strict=True):
            assert status in ((422,) if body["price"] == OFF_THE_TICK else (200, 201)), (body, answer)
            if status_before in (200, 201):
                assert (status, answer["id"]) == (200, before["id"])

        log = rialto("log", node.days()[0], "--log", "event")
        found = re.findall(r" (?:Accepted|Rejected) .*?cl_ord_id \"?([\w-]{14})(?![\w-])", log)
        assert collections.Counter(found) == collections.Counter(map(id_in_the_log, orders))
    print(f"{KILLS} kills, {len(orders)} orders, {answers.count((None, None))} of them without an answer at first")
