"""Both pages at five sizes, on three nodes from `rialto init`: each message is true, and lies inside the window.

The traders' requests pass a proxy. All five take each step before the next one begins, so they share the waits.
"""

import re
import time
from collections.abc import Callable, Generator, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from datetime import datetime
from typing import Any
from zoneinfo import ZoneInfo

from browser import is_phone, log_in, page
from checks import fits, in_view, legible, shot
from harness import Api, Operator, Venue, until
from harness.founded import Founded
from operator_day import prepare
from playwright.sync_api import Browser, Page, expect
from proxy import Fault, Kind, Proxy
from real import NOON, ZONES

SIZES = [(375, 553), (390, 664), (844, 390), (1366, 650), (1440, 900)]
HOSTS = ["127.0.0.1", "127.0.0.2", "127.0.0.3"]
SIGNATURE_MS = 60_000
"""Longer than a signed request can take to arrive."""


class Cluster:
    """Firms F0 to F4 trade the symbols S0 to S4 on their pages. F5 is everybody else."""

    def __init__(self, venue: Venue) -> None:
        tables = {
            "symbols": ["symbol,name,reference", *(f"S{n},Nestlé {n} SA,10.00" for n in range(5))],
            "accounts": ["account,firm,cash", *(f"{1000 + n},F{n},100000.00" for n in range(6))],
            "holdings": ["account,symbol,shares", *(f"{1000 + n},S{s},5000" for n in range(6) for s in range(5))],
        }
        for name, lines in tables.items():
            (venue.directory / f"{name}.csv").write_text("\n".join(lines) + "\n")
        files = [word for name in tables for word in (f"--{name}", venue.directory / f"{name}.csv")]
        zone = next(zone for zone in ZONES if datetime.now(ZoneInfo(zone)).hour in NOON)
        self.founded = Founded(venue, *files, "--zone", zone, "--nodes", ",".join(HOSTS))
        self.founded.start(None)
        self.nodes = list(self.founded.running)
        for number, file in enumerate(self.founded.files):
            self.founded.spawn(f"services-{number}", "serve", file=file).expect("^ready")

    def leader(self, other_than: int = 0) -> int:
        def elected() -> int | None:
            status = Api(f"http://{HOSTS[other_than % len(HOSTS)]}:8080").get("/v1/status")
            leader: int | None = status["cluster"]["leader"]
            return leader if leader != other_than else None

        return until("a leader", elected)

    def api(self, firm: str, node: int) -> Api:
        sheet = self.founded.sheet(firm)
        return Api(f"http://{HOSTS[node - 1]}:8081", sheet["api_key"], sheet["api_secret"])

    def key(self, operator: str) -> str:
        return (self.founded.home / f"operators/{operator}.key").read_text()[:64]

    def operator(self, name: str, node: int) -> Operator:
        return Operator(f"http://{HOSTS[node - 1]}:8082", name, self.key(name))


@dataclass
class Trader:
    shown: Page
    proxy: Proxy
    symbol: str
    api: Api
    """The same account, not through the page."""
    other: Api

    def go(self, screen: str) -> None:
        if is_phone(self.shown):
            self.shown.get_by_role("navigation", name="Parts of the page").get_by_role("button", name=screen).click()

    def enter(self, side: str, shares: int, price: str) -> None:
        self.shown.get_by_role("radio", name=side).click()
        self.shown.locator("#shares").fill(str(shares))
        self.shown.locator("#price").fill(price)
        expect(self.shown.locator("#send")).to_have_text(f"{side} {shares} {self.symbol} at {price}")

    def send(self, request: str = "", kind: Kind = "delay") -> Fault:
        """Presses the button. The proxy spoils `request`, if one is named."""
        fault = self.proxy.spoil(request, kind) if request else Fault(b"", kind)
        self.shown.locator("#send").click()
        assert not request or fault.caught.wait(30)
        return fault

    def reads(self, text: str, name: str = "", timeout: float = 15_000) -> None:
        """The ticket says `text`, where $ stands for the symbol. All of that and the button are in view."""
        expect(self.shown.locator(".message")).to_contain_text(text.replace("$", self.symbol), timeout=timeout)
        for part in (".message > *", "#send", *([".screens"] if is_phone(self.shown) else [])):
            in_view(self.shown.locator(part))
        fits(self.shown)
        if name:
            picture(self.shown, name)

    def orders(self, price: str) -> list[dict[str, Any]]:
        """What the exchange has at this price."""
        return [order for order in self.api.get("/v1/orders?status=all")["orders"] if order["price"] == price]

    def somebody_buys(self, shares: int, price: str) -> None:
        order = {"symbol": self.symbol, "side": "buy", "shares": shares, "price": price}
        status, answer = self.other.insist("POST", "/v1/orders", order | {"client_order_id": self.symbol + price})
        assert status in (200, 201), answer


def picture(shown: Page, name: str) -> None:
    shot(shown, "{}-{width}x{height}".format(name, **(shown.viewport_size or {})))


def a_change_follows_its_order(t: Trader) -> None:
    t.enter("Sell", 40, "10.05")
    t.send()
    t.reads("Sell 40 $ at 10.05 accepted.", "accepted")
    t.go("Orders")
    t.shown.get_by_role("button", name="Change Sell 40").click()
    t.somebody_buys(25, "10.05")
    expect(t.shown.locator("#shares")).to_have_value("15")
    t.shown.locator("#shares").fill("20")
    t.reads("Goes to the end of the queue")
    change = t.send("PATCH", "time out")
    t.reads("No answer to the change yet.", "change-unknown")
    assert [order["open"] for order in t.orders("10.05")] == [15]
    change.released.set()
    t.reads("Changed to sell 20 $ at 10.05.")
    assert sorted(order["open"] for order in t.orders("10.05")) == [0, 20]
    t.enter("Buy", 10, "10.05")
    t.reads("self-match prevention cancels the rest of this order.", "self-match")


def a_failed_cancel_is_told(t: Trader) -> None:
    t.go("Orders")
    t.proxy.spoil("DELETE", "lose")
    t.shown.get_by_role("button", name="Cancel Sell 20").click()
    notice = t.shown.locator(".warning")
    expect(notice).to_contain_text(f"No answer to the cancel yet. Sell 20 {t.symbol} at 10.05 may still trade.")
    in_view(notice)
    in_view(t.shown.locator(".rows td.valid"))
    picture(t.shown, "cancel-lost")
    t.proxy.spoil("DELETE", "lose answer")
    t.shown.get_by_role("button", name="Cancel Sell 20").click()
    expect(notice).to_have_count(0)
    assert not any(order["open"] for order in t.orders("10.05"))
    t.go("Trade")


def no_order_is_doubled(t: Trader) -> None:
    faults: dict[str, Kind] = {"10.06": "repeat", "10.07": "lose answer"}
    for price, kind in faults.items():
        t.enter("Sell", 10, price)
        t.send("POST /v1/orders", kind)
        t.reads(f"Sell 10 $ at {price} accepted.")
        assert len(t.orders(price)) == 1


def sell(traders: list[Trader], price: str, kind: Kind) -> list[Fault]:
    for t in traders:
        t.enter("Sell", 10, price)
    return [t.send("POST /v1/orders", kind) for t in traders]


def a_late_order_is_unknown_until_it_arrives(traders: list[Trader]) -> None:
    faults = sell(traders, "10.08", "delay")
    for t in traders:
        expect(t.shown.locator(".message")).to_contain_text("No answer yet.", timeout=15_000)
    time.sleep(4)  # the page is told several times that there is no such order
    for t, fault in zip(traders, faults, strict=True):
        expect(t.shown.locator(".message")).to_contain_text("No answer yet.")
        assert not t.orders("10.08")
        fault.released.set()
    for t in traders:
        t.reads("Sell 10 $ at 10.08 accepted.")


def an_order_is_not_placed_only_when_it_cannot_arrive(traders: list[Trader]) -> None:
    faults = sell(traders, "10.09", "time out")
    for t in traders:
        t.reads("Do not send it again", "unknown")
    for t, fault in zip(traders, faults, strict=True):
        t.reads("Not placed.", "not-placed", SIGNATURE_MS)
        fault.released.set()
    time.sleep(1)
    for t in traders:
        assert not t.orders("10.09")
        t.send()
        t.reads("Sell 10 $ at 10.09 accepted.")
        assert len(t.orders("10.09")) == 1


def a_bust_reaches_the_message(t: Trader, first: Operator, second: Operator) -> None:
    t.somebody_buys(20, "10.00")
    t.enter("Sell", 20, "10.00")
    t.send()
    t.reads("Sold 20 $ at 10.00.")
    number = t.api.get("/v1/executions")["executions"][0]["match"]
    request = first.act("Wrong price", act="bust", symbol=t.symbol, match=str(number))["record"]["number"]
    assert second.act("", act="approve", request=str(request))["record"]["outcome"] == "done"
    t.reads("Busted: all 20 $ that you sold have gone back.", "busted")
    t.go("Orders")
    t.shown.get_by_role("tab", name="Done").click()
    expect(t.shown.locator(".rows td.result").first).to_have_text("Busted")
    fits(t.shown)
    picture(t.shown, "done")
    t.go("Trade")


def a_rejection_in_a_halt_is_read(traders: list[Trader], operator: Operator) -> None:
    faults = sell(traders, "10.04", "delay")
    operator.act("News pending", act="halt", market="true")
    for fault in faults:
        fault.released.set()
    for t in traders:
        t.reads("Rejected", "rejected")
        expect(t.shown.locator(".message")).to_contain_text("halted")
        assert not any(order["open"] for order in t.orders("10.04"))


@contextmanager
def desk(browser: Browser, cluster: Cluster, node: int, name: str, size: tuple[int, int]) -> Iterator[Page]:
    with page(browser, f"http://{HOSTS[node - 1]}:8082/", size) as shown:
        shown.get_by_label("Operator").fill(name)
        shown.get_by_label("Key").fill(cluster.key(name))
        shown.keyboard.press("Enter")
        shown.locator(".desk").wait_for()
        yield shown


def answers(shown: Page, text: str) -> None:
    """Sends the form."""
    shown.locator(".draft .send").click()
    expect(shown.locator(".answer")).to_contain_text(text, timeout=15_000)
    in_view(shown.locator(".answer p"))


def acts_say_what_happens(first: Page, second: Page, user: str) -> None:
    expect(first.locator(".offer")).to_contain_text(re.compile(r"The market was halted by OP-1 at .*: News pending\."))
    prepare(first, "Market", "Resume", Why="News is out")
    expect(first.locator(".says")).to_contain_text("A re-opening call of 5 min begins in the market.")
    answers(first, "Done")
    expect(first.locator(".status")).to_contain_text("Market in a call")
    first.get_by_role("button", name="End the calls").click()
    first.locator(".draft").get_by_label("Why").fill("Enough")
    answers(first, "Done: 5 of 5 acts.")
    expect(first.locator(".status")).to_contain_text("Market open")

    prepare(first, "Firm", "Add", Firm="newf", Why="Admitted", Type="newf")
    answers(first, "Asked: Add firm NEWF")

    prepare(first, "Session", "New key", Session=user, Why="Leaked", Type=user)
    expect(first.locator(".says")).to_contain_text("The new key needs a second operator, who gets it.")
    answers(first, "The old key has stopped working.")
    second.locator(".requests > div", has_text=user).get_by_role("button", name="Decline").click()
    expect(second.locator(".says")).to_contain_text(f"{user} stays without a key that works.")
    expect(second.locator(".preview")).to_contain_text("none → the new one")
    answers(second, "Declined")
    expect(first.locator(".answer")).to_contain_text("OP-2 has declined it.")


def a_blocked_firm_is_told(t: Trader, operator: Operator) -> None:
    for act, button in (("block", "This account cannot trade"), ("unblock", "Sell")):
        operator.act("A drill", act=act, firm=t.api.key or "")
        expect(t.shown.locator("#send")).to_contain_text(button, timeout=15_000)
        assert ("Your firm is blocked." in t.shown.locator(".status").inner_text()) == (act == "block")
    until("its session is back", lambda: t.api.ask("DELETE", "/v1/orders")[0] == 200)


def a_killed_leader_leaves_no_untruth(browser: Browser, cluster: Cluster, traders: list[Trader]) -> None:
    old = cluster.leader()
    with desk(browser, cluster, old, "OP-1", SIZES[0]) as shown:
        expect(shown.locator(".health tbody td:nth-child(2)")).to_have_count(3)
        faults = sell(traders, "10.03", "delay")
        cluster.nodes[old - 1].kill()
        for fault in faults:
            fault.released.set()
        new = cluster.leader(other_than=old)
        for number, t in enumerate(traders):
            t.api = cluster.api(f"F{number}", new)
            until("the new host serves", lambda t=t: t.api.ask("GET", "/v1/orders")[0] == 200)
            expect(t.shown.locator(".message")).to_contain_text(re.compile("Not sent|No answer yet"), timeout=15_000)
            t.reads("", "leader-killed")
            # Until this host has noticed the loss of its node, it may pass an order on to the new leader.
            said, orders = t.shown.locator(".message").inner_text(), t.orders("10.03")
            assert len(orders) <= ("No answer yet" in said), (said, orders)

        link = shown.get_by_role("link", name=f"Open the page of node {new}")
        expect(link).to_have_attribute("href", f"http://{HOSTS[new - 1]}:8082/", timeout=15_000)
        expect(shown.locator(".status")).to_contain_text("Tables, requests and record are from")
        expect(shown.locator(".health")).to_contain_text("The cluster's level is no-spare.", timeout=15_000)
        expect(shown.locator(".health tbody tr").nth(new - 1)).to_contain_text("leader")
        expect(shown.locator(".health tbody tr").nth(old - 1)).to_contain_text("no answer")
        unavailable = shown.locator(".figures div").last.inner_text()
        for width, height in SIZES:
            shown.set_viewport_size({"width": width, "height": height})
            shown.evaluate("scrollTo(0, 0)")
            in_view(link)
            in_view(shown.locator(".health .mark").first)
            legible(shown)
            picture(shown, "operator-apart")
            prepare(shown, "Symbol", "Uncross", Symbol="s1", Why="A mistake")
            answers(shown, "Refused")
        prepare(shown, "Firm", "Block", Firm="F4", Why="Runaway", Type="F4")
        answers(shown, "Done: Block firm F4")
        assert shown.locator(".figures div").last.inner_text() == unavailable

    with desk(browser, cluster, new, "OP-2", SIZES[-1]) as shown:
        expect(shown.locator(".health")).to_contain_text(f"Node {old} does not answer.", timeout=15_000)
        expect(shown.locator(".lists")).to_contain_text("Blocked by the venue")
        for width, height in SIZES[3:]:
            shown.set_viewport_size({"width": width, "height": height})
            for tab in ("Symbols", "Firms"):
                shown.get_by_role("tab", name=tab).click()
                expect(shown.get_by_role("table", name=tab)).to_be_visible()
                wider = "all => all.filter((it) => it.scrollWidth > it.clientWidth + 1).map((it) => it.textContent)"
                assert not (cut_off := shown.locator(".scroll").evaluate_all(wider)), cut_off
            fits(shown)
            picture(shown, "operator")


def steps(browser: Browser, ends: ExitStack) -> Generator[tuple[str, Callable[[], object]], None, None]:
    """Each step with its name. A step needs those before it."""
    cluster = Cluster(ends.enter_context(Venue()))
    leader = cluster.leader()
    until("the host serves", lambda: cluster.api("F5", leader).ask("DELETE", "/v1/orders")[0] == 200)
    traders = []
    for number, size in enumerate(SIZES):
        proxy = ends.enter_context(Proxy((HOSTS[leader - 1], 8081), f"127.0.1.{number + 1}"))
        shown = ends.enter_context(page(browser, f"{proxy.url}#S{number}", size))
        api = cluster.api(f"F{number}", leader)
        log_in(shown, api.secret, f"F{number}")
        traders.append(Trader(shown, proxy, f"S{number}", api, cluster.api("F5", leader)))
    follower = leader % len(HOSTS) + 1
    first, second = (cluster.operator(name, follower) for name in ("OP-1", "OP-2"))

    for step in (a_change_follows_its_order, a_failed_cancel_is_told, no_order_is_doubled):
        yield step.__name__, lambda step=step: [step(t) for t in traders]
    for together in (a_late_order_is_unknown_until_it_arrives, an_order_is_not_placed_only_when_it_cannot_arrive):
        yield together.__name__, lambda together=together: together(traders)
    yield "a_bust_reaches_the_message", lambda: [a_bust_reaches_the_message(t, first, second) for t in traders]
    yield "a_rejection_in_a_halt_is_read", lambda: a_rejection_in_a_halt_is_read(traders, first)
    with (
        desk(browser, cluster, follower, "OP-1", SIZES[3]) as asks,
        desk(browser, cluster, leader, "OP-2", SIZES[0]) as decides,
    ):
        yield "acts_say_what_happens", lambda: acts_say_what_happens(asks, decides, cluster.founded.sheet("F5")["user"])
    yield "a_blocked_firm_is_told", lambda: a_blocked_firm_is_told(traders[0], first)
    yield "a_killed_leader_leaves_no_untruth", lambda: a_killed_leader_leaves_no_untruth(browser, cluster, traders)
