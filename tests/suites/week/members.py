"""The members of the week: they trade over each protocol, know what they must own, and ask every host."""

import ssl
from datetime import UTC, datetime

from harness import until
from harness.gateways import Fix, order
from machines import SHARES, SYMBOLS, Machine, Site

ALL_EXECUTIONS = "/v1/executions?start=2027-01-01&limit=1000"


class Engine(Fix):
    """A new FIX engine with the venue's clock."""

    def __init__(self, site: Site, host: Machine) -> None:
        super().__init__("ALFAFX")
        self.site, self.source, self.password = site, site.clients.address, site.sheet("ALFA")["fix_password"]
        self.address = host.host.address, 9012
        self.tls = ssl.create_default_context(cafile=host.home / "tls.crt")

    def encode(self, fields):
        now = datetime.fromtimestamp(self.site.now(), UTC).strftime("%Y%m%d-%H:%M:%S.%f")[:-3]
        return super().encode({52: now} | dict(fields))


class Members:
    """ALFA buys from BRVO, one share with each order."""

    def __init__(self, site: Site) -> None:
        self.site, self.rounds, self.purchases = site, 0, 0
        self.holdings = dict.fromkeys(SYMBOLS, SHARES)
        """ALFA's, by today's tickers."""
        self.lasting: set[str] = set()
        """The client order ids of ALFA's orders that are good till canceled."""

    def over_udp(self, firm: str, *words: object) -> None:
        sheet = self.site.sheet_file(firm)
        code, said = self.site.run(self.site.clients, "order", *words, "--sheet", sheet, "--timeout-ms", 30_000)
        assert code == 0, said

    def over_fix(self, id: str, cents: int) -> None:
        def is_accepted() -> bool:
            engine = Engine(self.site, self.site.leader())
            if engine.try_login():
                # An earlier attempt may have arrived.
                engine.request("D", id, order("B", 1, cents) | {97: "Y"})
                engine.wait("an answer", lambda: id in engine.answers or not engine.socket)
            answer = engine.answers.get(id)
            engine.close()
            assert not answer or answer[39] != "8", answer
            return bool(answer)

        self.site.clients.call(lambda: until("an order over FIX is accepted", is_accepted, 60))

    def over_http(self, id: str, price: str, **terms: str) -> None:
        body = {"client_order_id": id, "symbol": "ALPH", "side": "buy", "shares": 1, "price": price, **terms}

        def is_accepted() -> bool:
            status, answer = self.site.leader().ask("POST", "/v1/orders", body)
            assert status in (200, 201, 503, None), answer
            return status in (200, 201)

        until("an order over HTTP is accepted", is_accepted, 60)

    def trade(self) -> None:
        """Three trades at a new price, and an order that rests for good."""
        self.rounds += 1
        cents = 1_000 + self.rounds
        price = f"{cents / 100:.2f}"
        until("the market is open", lambda: self.get(self.site.leader(), "/v1/status").get("market") == "open", 60)
        self.over_udp("BRVO", "sell", "ALPH", 3, price)
        self.over_udp("ALFA", "buy", "ALPH", 1, price)
        self.over_fix(f"fix-{self.rounds}", cents)
        self.over_http(f"http-{self.rounds}", price)
        self.over_http(f"lasting-{self.rounds}", "9.50", time_in_force="gtc")
        self.lasting.add(f"lasting-{self.rounds}")
        self.holdings["ALPH"] += 3
        self.purchases += 3

    @staticmethod
    def get(machine: Machine, path: str) -> dict:
        """Empty while the host says that it is not ready."""
        status, answer = machine.ask("GET", path)
        assert status in (200, 503, None), f"host {machine.id}, {path}: {status} {answer}"
        return answer if status == 200 else {}

    def compare_hosts(self, machines: list[Machine]) -> None:
        """Each host has ALFA's shares and open orders. About the past, all give the same answer or say that they do not know."""
        seen: dict[int, object] = {}

        def present(machine: Machine) -> bool:
            positions = self.get(machine, "/v1/positions").get("positions", [])
            orders = self.get(machine, "/v1/orders?status=open").get("orders", [])
            found = {row["symbol"]: row["shares"] for row in positions}, {row["client_order_id"] for row in orders}
            seen[machine.id] = found
            return found == (self.holdings, self.lasting)

        lists, averages = [], set()
        for machine in machines:
            try:
                until(f"host {machine.id} has the present", lambda machine=machine: present(machine), 60)
            except AssertionError as error:
                raise AssertionError(f"{error}\n{seen}\nnot {self.holdings}, {self.lasting}") from None
            page = until("executions", lambda machine=machine: self.get(machine, ALL_EXECUTIONS), 60)
            rows = [(row["id"], row["price"], row["time"]) for row in page["executions"]]
            since = page["incomplete_before"]
            assert since or len(rows) == self.purchases, f"host {machine.id} has {len(rows)} of {self.purchases}"
            lists.append((since or "", rows))
            positions = self.get(machine, "/v1/positions").get("positions", [])
            averages |= {row["average_price"] for row in positions if row["symbol"] == "ALPH"}
            # The day may have begun again by night, under another name.
            date = datetime.fromtimestamp(self.site.now(), UTC).date()
            assert self.get(machine, f"/v1/executions?day={date}").get("executions") != [], f"host {machine.id}"
        assert len(averages - {None}) <= 1, averages
        for since, rows in lists:
            others = {row for _, other in lists for row in other if row[2] >= since}
            assert others <= set(rows), f"a host lacks executions from {since!r} on: {others - set(rows)}"
