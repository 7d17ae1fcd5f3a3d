"""What the operator's page shows to an approver: rare and long values with made-up answers, and each kind on a real exchange."""

import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
from urllib.parse import urlsplit

from browser import HERE, page, venue
from checks import check, legible, shot
from harness import Api, Operator, Venue, until
from operator_day import KEYS, configuration, sign_in
from playwright.sync_api import Browser, Locator, Page, Route, expect

Json = dict[str, Any]

PAGE = HERE.parent.parent / "serve/page"
AT = "2026-12-23T10:31:05.25Z"
ACCOUNT = "DE893704004405320130"
BUST = {"kind": "bust", "symbol": "ALPH", "count": 7}
CASH = {"kind": "transfer", "account": ACCOUNT, "shares_of": None, "amount": "2500.50", "withdraws": False}
SAME = {"symbol": "ALPH", "split": [1, 1], "per_share": "0.00", "reference": "50.00", "warning": None}
NEXT = {"kind": "next_day", "symbol": "ALPH", "now": SAME}
# The deed, its terms, and what the approver must see.
REQUESTS: list[tuple[str, Json | None, list[str]]] = [
    ("Bust 7 matches of ALPH, from match 52 to 58", BUST,
     ["Shares700Amount, without fees3,500.00", "10:31:05.2 #58100 at 5.00500.00", "50.00 → not known"]),
    ("Set the price of ALPH to 500.00", {"kind": "price", "symbol": "ALPH", "price": "500.00"},
     ["Alpha Mills", "50.00 → 500.00+450.00 (+900.00%)", "outside the price band"]),
    (f"Deposit 2500.50 to account {ACCOUNT} (id wire-7)", CASH,
     ["Cash900,000,000,000,100.01 → 900,000,000,002,600.51+2,500.50"]),
    (f"Withdraw 40 ALPH from account {ACCOUNT}", CASH | {"shares_of": "ALPH", "amount": "40", "withdraws": True},
     ["Shares of ALPH0 → \u221240", "too little"]),
    (f"Deposit 2800000000 ALPH to account {ACCOUNT}",
     CASH | {"shares_of": "ALPH", "amount": "2800000000", "outstanding": "101000"},
     ["Shares outstanding101,000 → 2,800,101,000", "at least doubles"]),
    ("Split ALPH 2 for 1 on the next day", NEXT | {"after": SAME | {"split": [2, 1], "reference": "25.00"}},
     ["stays ALPH", "Splitnone → 2 for 1", "50.00 → 25.00"]),
    ("Delist ALPH on the next day", NEXT | {"after": SAME | {"symbol": None, "per_share": "12.50", "reference": None}},
     ["ALPH → delisted", "none → 12.50", "Present price50.00"]),
    ("Add firm NEWF", {"kind": "add", "what": "Firm NEWF", "exists": False}, ["does not exist → exists"]),
    ("Close the market", {"kind": "close"}, ["open → closed", "Open nownot known"]),
    ("An act of a later release", None, ["does not know what this act changes"]),
]  # fmt: skip


def matches(count: int, price: int = 5, shares: int = 100, first: int = 52) -> Json:
    """An answer of /v1/matches that lists 30 at most."""
    rows = [{"match": first + n, "time": AT, "price": f"{price}.00", "shares": shares} for n in range(min(count, 30))]
    sums = {"count": count, "shares": count * shares, "amount": f"{count * shares * price}.00"}
    return sums | {"from": AT, "to": AT, "low": f"{price}.00", "high": f"{price}.00", "rows": rows}


@contextmanager
def approver(browser: Browser, size: tuple[int, int]) -> Iterator[tuple[Page, Json]]:
    """The page, signed in, and the answers of its routes by path. A path without an answer fails."""
    asked = {"by": "OP-1", "time": AT, "lapses": AT, "outcome": "requested", "why": "Confirmed by telephone"}
    requests = [asked | {"number": n, "deed": deed, "terms": terms} for n, (deed, terms, _) in enumerate(REQUESTS, 1)]
    done = requests[2] | {"number": 1_234_567_890, "outcome": "done", "asked_by": "ANNA-MARIA-BROWN", "by": "OP-2"}
    symbol = {"name": "ALPH", "company": "Alpha Mills", "state": "trading", "last": "50.00", "previous_close": "49.00"}
    answers: Json = {
        "/v1/prepare": {"ticket": "", "bytes": "00"},
        "/v1/send": {
            "pass": "pass", "may": ["view", "market", "members", "cash", "approve"],
            "rows": [{"asset": "cash", "free": "900000000000000.01", "held": "100.00"}],
        },
        "/v1/matches": matches(7),
        "/v1/state": {
            "now": time.time() * 1000, "day": "2026-12-23", "exchange": "running", "market": "open", "latency": [],
            "symbols": [symbol | {"price_min": "45.00", "price_max": "55.00"}], "firms": [], "sessions": [],
            "requests": requests, "acts": [done, *requests[:2]], "acts_total": 3,
        },
    }  # fmt: skip

    def answer(route: Route) -> None:
        found = answers.get(urlsplit(route.request.url).path)
        route.fulfill(status=200 if found else 404, json=found or {"detail": "the log cannot be read"})

    with venue("--still") as server, page(browser, server.address + "icon.svg", size) as shown:
        shown.route(server.address, lambda route: route.fulfill(path=PAGE / "operator/index.html"))
        shown.route("**/v1/*", answer)
        shown.goto(server.address)
        sign_in(shown, "OP-2")
        yield shown, answers


def preview(shown: Page, request: int, *texts: str) -> Locator:
    """Opens an approval, which must show all `texts`."""
    shown.get_by_role("button", name=f"Approve request {request}", exact=True).click()
    expect(shown.locator(".draft h2")).to_have_text(f"Approve request {request}")
    for text in texts:
        expect(shown.locator(".preview")).to_contain_text(text)
    legible(shown)
    return shown.locator(".preview")


@check
def an_approver_sees_what_will_change(browser: Browser) -> None:
    for size in ((1440, 900), (360, 800)):
        with approver(browser, size) as (shown, _):
            for number, (_, _, texts) in enumerate(REQUESTS, 1):
                preview(shown, number, *texts)
                shot(shown, f"approve-{number}-{size[0]}")
            for cell in shown.locator(".record td:is(.deed, .why)").all():
                box = cell.bounding_box()
                assert box and box["width"] >= 160 and box["x"] + box["width"] <= size[0], box
            shown.locator(".record").scroll_into_view_if_needed()
            shot(shown, f"record-{size[0]}")


@check
def an_approver_is_told_what_is_missing_or_has_changed(browser: Browser) -> None:
    with approver(browser, (360, 800)) as (shown, answers):
        state = answers["/v1/state"]
        del answers["/v1/matches"]
        seen = preview(shown, 1, "The matches are not known: the log cannot be read", "Sharesnot known")
        answers["/v1/matches"] = matches(1200, price=199_999, shares=999_999, first=123_456_789)
        seen.get_by_role("button", name="Read again").click()
        expect(seen).to_contain_text("The first 10 of 1,200 matches")
        legible(shown)
        shot(shown, "approve-long")
        seen.get_by_role("button", name="Show more").click()
        expect(seen).to_contain_text("The first 30 of 1,200 matches. The sums cover all. For the whole list")
        for left, text in ((5, "left out here: 2 of 7"), (0, "Nothing is left")):
            answers["/v1/matches"] = matches(left)
            state["acts_total"] += 1
            expect(seen).to_contain_text(text)

        preview(shown, 2, "50.00 → 500.00")
        for field, text in (("last", "previous close49.00 → 500.00"), ("previous_close", "none → 500.00")):
            state["symbols"][0][field] = None
            expect(seen).to_contain_text(text)
        del answers["/v1/send"]
        preview(shown, 3, "The balances are not known", "not known → not known+2,500.50")
        state["requests"] = []
        expect(seen).to_contain_text("does not wait any more")
        del answers["/v1/state"]
        expect(seen).to_contain_text("These values are from")


@check
def the_alarms_of_all_nodes_and_what_the_day_waits_for_are_shown(browser: Browser) -> None:
    with approver(browser, (1366, 650)) as (shown, answers):
        state, own = answers["/v1/state"], {"level": "full", "term": 3, "may_lead": True}
        log = {"written": 0, "archived": 0, "backlog_percent": 0}
        hours = {"zone": "UTC", "ends": "2026-12-23T17:00:00Z"}
        status = {"phase": "closed", "mode": "normal", "hours": hours, "agents": {}, "alarms": []}
        answers["/v1/send"]["rows"] = [
            own | {"id": 1, "role": "leader", "alarms": ["The venue is overloaded.", "The disk is full in 1 hour."]},
            own | {"id": 2, "role": "follower", "alarms": ["The disk is full in 1 hour."]},
        ]
        state |= {"node": 2, "status": status | {"command_log": log, "event_log": log}, "status_age_ms": 0}
        state |= {"auctions": {"end_wait_seconds": 1230}, "latency": [[state["now"], 900, 26_140, 1_234_567_890]]}
        hold = {"by": "OP-1", "time": AT, "why": "Imbalance"}
        state["symbols"][0] |= {"state": "call", "held": True, "hold": hold, "call": {"price": None}}
        expect(shown.locator(".health .mark")).to_have_text([
            "Node 1: The venue is overloaded.",
            "The disk is full in 1 hour.",
            "The day's end waits for the closing auction of ALPH, until 17:20 at most. Uncross ends the hold.",
        ])  # fmt: skip
        expect(shown.locator(".latency svg")).to_have_attribute(
            "aria-label", "Latest: 50% 900 ns, 99% 26.1 µs, 99.9% 1.23 s"
        )
        expect(shown.locator(".record")).to_contain_text("Lapsed without an answer: Bust 7 matches")
        shown.get_by_role("tab", name="Symbols").click()
        expect(shown.locator(".lists td.state")).to_contain_text("by OP-1 at Wed 23 Dec 10:31:05: Imbalance")
        legible(shown)
        shot(shown, "operator-alarms")


def on_a_real_exchange(browser: Browser) -> None:
    settings = configuration()
    settings["symbol"][0]["company"] = "Alpha Mills"
    with Venue(settings) as real:
        (node,) = real.nodes
        node.start()
        services = node.spawn("services", "serve", "--only", "public,operate")
        url, public = (services.expect(f"^{name}: (.*)\n")[1] for name in ("operator's page", "market data"))
        until("the services have read the day", lambda: Api(public).ask("GET", "/v1/symbols")[0] == 200)
        # One order makes three matches, so they have the same time.
        for shares, price in (("10", "9.80"), ("20", "9.90"), ("30", "10.00")):
            node.rialto("order", "sell", "ALPH", shares, price, "--user", "BRVO01")
        node.rialto("order", "buy", "ALPH", "60", "10.00", "--user", "ALFA01")
        first, second = (Operator(url, name, KEYS[name]) for name in ("OP-1", "OP-2"))
        assert first.ask("/v1/matches?request=1")[0] == 401

        with page(browser, url) as shown, page(browser, public + "/") as market:

            def ask(deed: str, *texts: str) -> int:
                record = first.act("Check", **dict(field.split("=") for field in f"act={deed}".split()))["record"]
                assert record["outcome"] == "requested", record
                preview(shown, record["number"], *texts)
                return int(record["number"])

            sign_in(shown, "OP-2")
            ask("price symbol=ALPH price=10.50", "Alpha Mills", "10.00 → 10.50+0.50 (+5.00%)")
            ask("deposit account=B001 amount=0.50 id=a", "Cash100,596.00 → 100,596.50")
            ask("withdraw account=B001 symbol=ALPH amount=40 id=b", "Shares of ALPH940 → 900", "Shares outstanding")
            ask("split symbol=ALPH new=2 old=1", "none → 2 for 1", "10.00 → 5.00")
            ask("dividend symbol=ALPH per_share=0.25", "none → 0.25", "10.00 → 9.75")
            ask("add kind=firm name=NEWF", "Firm NEWFdoes not exist → exists")
            ask("close market=true", "open → closed", "0 orders")

            single = ask("bust symbol=ALPH match=2", "Matches1", "Price9.90Shares20Amount, without fees198.00")
            ask("bust symbol=ALPH from=00:00 to=48:00 below=10.00", "9.80 to 9.90Shares30Amount, without fees296.00")
            shot(shown, "approve-real")
            second.act("", act="approve", request=str(single))
            expect(shown.locator(".preview")).to_contain_text("left out here: 1 of 2")

            rename = ask("rename symbol=ALPH to=ALFX", "ALPH → ALFX")
            assert first.ask(f"/v1/matches?request={rename}")[0] == 404
            expect(market.locator(".about")).to_have_text("Alpha Mills")
            second.act("", act="approve", request=str(rename))
            expect(market.locator(".about")).to_contain_text("Next day: becomes ALFX")
            ask("delist symbol=ALPH per_share=12.50", "ALFX → delisted", "none → 12.50")
            shown.set_viewport_size({"width": 360, "height": 800})
            legible(shown)
