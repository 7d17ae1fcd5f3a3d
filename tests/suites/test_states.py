"""Each state of the market and of a symbol, as FIX, HTTP, both imitated APIs and the operator's page tell it."""

from harness import Api, Operator, Venue, config, gateways, until

# 326 of FIX, `state` of HTTP, whether the imitated APIs call it tradable, and the word of the operator's page.
SYMBOL = {
    "open": ("17", "open", True, "trading"),
    "call": ("5", "call", True, "call"),
    "halted": ("2", "halted", False, "halted"),
    "closed": ("18", "closed", True, "closed"),
}
# 340 of FIX, `market` of HTTP and of the operator's page, and `is_open` of Alpaca's clock.
MARKET = {
    "before": ("4", "closed", False),
    "open": ("2", "open", True),
    "call": ("2", "call", False),
    "halted": ("1", "halted", False),
    "after": ("3", "closed", False),
}


def settings(**venue):
    """ALPH and BETA trade continuously, and GAMA only in one auction. It is noon."""
    tables = gateways.settings()
    tables["venue"] |= {"end": "23:00", **venue}
    tables["symbol"] += [{"name": "BETA"}, {"name": "GAMA", "reference": "10.00", "auctions": ["15:00"]}]
    tables |= {"auctions": {"random_ms": 100}, "breakers": {}}
    config.operated(tables)
    key = {"id": "brvo", "secret": config.SECRET, "account": "B001", "role": "trade"}
    tables["serve"] |= {"trade": "127.0.0.1:8081", "operate": "127.0.0.1:8082", "requests_per_second": 100_000}
    tables["serve"] |= {"firm": [{"user": "BRVO01"}], "key": [key]}
    return tables


class Interfaces:
    def __init__(self, venue):
        (self.node,) = venue.nodes
        self.node.start()
        self.node.services.start()
        self.api = Api(self.node.services.url("trading"), "brvo")
        self.operator = Operator("http://127.0.0.1:8082", "OP-1", self.node.config["operator"][0]["key"])
        self.fix = gateways.Fix().log_in()
        self.fix.send({35: "g", 335: "market", 263: 1})
        self.fix.send({35: "e", 324: "symbols", 263: 1, 55: "*"})

    def told(self):
        """FIX by its subscriptions, so each change must have been sent without a question."""
        self.fix.poll()
        last = {message.get(55): message for message in self.fix.received.values() if message[35] in "fh"}
        page = self.operator.state()
        clock, word = self.api.get("/v2/clock"), self.api.get("/v1/status")["market"]
        market = (
            last.get(None, {}).get(340),
            word if word == page["market"] else (word, page["market"]),
            clock["is_open"],
        )
        rows = zip(
            self.api.get("/v1/symbols")["symbols"],
            self.api.get("/products"),
            self.api.get("/v2/assets"),
            page["symbols"],
            strict=True,
        )
        symbols = [
            (
                last.get(own["symbol"], {}).get(326),
                own["state"],
                asset["tradable"] if asset["tradable"] != product["trading_disabled"] else None,
                row["state"],
            )
            for own, product, asset, row in rows
        ]
        return market, symbols

    def say(self, market, *symbols):
        expected, seen = (MARKET[market], [SYMBOL[state] for state in symbols]), []
        try:
            until("all interfaces agree", lambda: seen.append(self.told()) or seen[-1] == expected, 30)
        finally:
            assert seen[-1] == expected

    def act(self, *words):
        self.node.rialto("admin", *words, "--why", "test", "--operator", "OP-1")


def test_all_interfaces_follow_a_day():
    with Venue(settings()) as venue:
        clients = Interfaces(venue)
        clients.say("open", "open", "open", "call")
        for words, market, *symbols in (
            ("halt ALPH", "open", "halted", "open", "call"),
            ("call BETA", "call", "halted", "call", "call"),
            ("halt --market", "halted", "halted", "halted", "halted"),
            ("resume --market", "call", "halted", "call", "call"),
            ("uncross BETA", "open", "halted", "open", "call"),
            ("breaker 1", "halted", "halted", "halted", "halted"),
            ("resume --market", "open", "halted", "open", "call"),
            ("close", "after", "halted", "closed", "closed"),
            ("resume ALPH", "after", "closed", "closed", "closed"),
        ):
            clients.act(*words.split())
            clients.say(market, *symbols)


def test_all_interfaces_wait_for_the_opening():
    with Venue(settings(open="14:00", close="16:00")) as venue:
        Interfaces(venue).say("before", "closed", "closed", "closed")


def test_the_operator_sees_that_a_slow_feed_leaves_cancels_only_and_who_sends():
    """Members learn nothing before the feed, so for them this state is over almost as soon as it is told."""
    tables = settings()
    tables["feed"]["line_bytes_per_second"] = 10_000
    tables["orders"]["icebergs"] = True
    with Venue(tables) as venue:
        clients = Interfaces(venue)
        clients.say("open", "open", "open", "call")
        for number in range(40):
            clients.fix.ask("D", f"iceberg-{number}", gateways.order("S", 50, 1_000) | {111: "1"})
        for number in range(2):
            clients.fix.request("D", f"sweep-{number}", gateways.order("B", 1_000, 1_000))

        def takes_cancels_only():
            state = clients.operator.state()
            return "The exchange takes cancels only." in state["status"]["alarms"] and state

        state = until("the alarm", takes_cancels_only, 30)
        assert any(alarm.endswith("ms behind, and reports wait for it.") for alarm in state["status"]["alarms"])
        assert state["as_of"] and all(firm["orders_per_second"] is not None for firm in state["firms"])
