"""Two operators on a real exchange: what the routes refuse, and the page from signing in to an approval."""

import re

from browser import page
from checks import fits, shot
from harness import Api, Operator, Venue, config, until
from playwright.sync_api import Browser, Page, Route, expect

KEYS = {"OP-1": "a1" * 32, "OP-2": "a2" * 32, "RISK": "a3" * 32}
MARKUP = '<img src=x onerror="alert(1)"> & <b>news</b>'


def configuration() -> config.Config:
    """All ports are free ones, because another venue of the suite runs too."""
    settings = config.market(["ALPH", "BETA"])
    config.add_firm(settings, "ALFA", "A001", "ALFA01", cash="100000.00", shares=1000)
    config.add_firm(settings, "BRVO", "B001", "BRVO01", cash="100000.00", shares=1000)
    gateway, repair, a, b = config.free_ports(4)
    settings["gateway"]["listen"] = f"127.0.0.1:{gateway}"
    settings["feed"] |= {"repair": f"127.0.0.1:{repair}", "a": f"239.192.7.1:{a}", "b": f"239.192.7.2:{b}"}
    settings["auctions"] = {}
    settings["admin"] = {"listen": "127.0.0.1:0", "two_people_keys": False}
    settings["operator"] = [{"name": name, "key": key} for name, key in KEYS.items()]
    settings["operator"][-1]["firm"] = "ALFA"
    settings["serve"] = {"public": "127.0.0.1:0", "operate": "127.0.0.1:0"}
    return settings


def routes_refuse(url: str, public: str) -> None:
    def code(answer: tuple[int, dict]) -> tuple[int, str]:
        return answer[0], answer[1].get("code")

    halt = {"deed": {"act": "halt", "market": "true"}, "why": "test", "id": "01" * 8}
    first = Operator(url, "OP-1", KEYS["OP-1"])
    assert code(first.ask("/v1/state")) == code(first.relay(**halt)) == (401, "not_signed_in")
    assert code(Operator(url, "OP-1", KEYS["OP-2"]).relay()) == (403, "denied")
    assert code(Operator(url, "RISK", KEYS["RISK"]).relay()) == (403, "risk_officer")
    made = first.ask("/v1/prepare", {"operator": "OP-1"})[1]
    signed = {"ticket": made["ticket"], "signature": first.sign(made["bytes"]).hex()}
    assert [code(first.ask("/v1/send", signed)) for _ in range(2)] == [(200, None), (409, "unknown_ticket")]
    first.sign_in()
    # A pass does not stand for a key.
    assert code(Operator(url, "OP-2", KEYS["OP-1"], first.headers).relay(**halt)) == (403, "denied")
    foreign = Operator(url, "OP-1", KEYS["OP-1"], first.headers | {"Origin": "https://news.example"})
    assert code(foreign.ask("/v1/state")) == (403, "foreign_origin")
    for why in ("", "two\nlines", "x" * 121):
        assert code(first.relay(**halt | {"why": why})) == (400, "bad_request")
    for path in ("/v1/state", "/operator/index.html", "//operator/main.js"):
        assert Api(public).ask("GET", path)[0] == 404, path
    assert first.state()["acts"] == []


def sign_in(shown: Page, name: str) -> None:
    shown.get_by_label("Operator").fill(name)
    shown.get_by_label("Key").fill(KEYS[name])
    shown.keyboard.press("Enter")


def prepare(shown: Page, kind: str, act: str, **fields: str) -> None:
    """Fills the form. A field is named by the start of its label."""
    shown.get_by_role("radio", name=kind).click()
    shown.get_by_role("toolbar").get_by_role("button", name=act, exact=True).click()
    for label, value in fields.items():
        shown.locator(".draft").get_by_label(re.compile(f"^{label}")).fill(value)


def lose_answer(route: Route) -> None:
    """The act arrives, and its answer does not."""
    answer = route.fetch()
    route.abort() if "record" in answer.json() else route.fulfill(response=answer)


def a_hold_and_a_price_test_end_from_their_row(shown: Page, public: Api) -> None:
    def told() -> set[tuple[bool, str]]:
        rows = public.get("/v1/symbols")["symbols"] + public.get("/v1/statistics")["statistics"]
        rows.append(public.get("/v1/symbols/BETA/statistics")["statistics"])
        return {(row["held"], row["short_test"]) for row in rows if row["symbol"] == "BETA"}

    status = shown.locator(".status")
    for act, words in (("Hold", "1 symbol held: BETA"), ("Short test", "1 symbol under the short test: BETA")):
        prepare(shown, "Symbol", act, Symbol="BETA", Why="News")
        shown.keyboard.press("Enter")
        expect(status).to_contain_text(words)
    until("the API has both", lambda: told() == {(True, "started")})
    shown.get_by_role("tab", name="Symbols").click()
    row = shown.locator(".lists").get_by_role("row", name="BETA")
    expect(row.locator(".state")).to_contain_text("held")
    expect(row.locator(".short_test")).to_have_text("started")
    row.click()
    expect(shown.locator(".offer")).to_have_count(2)
    fits(shown)
    shot(shown, "operator-held")
    size = shown.viewport_size
    shown.set_viewport_size({"width": 390, "height": 844})
    shot(shown, "operator-held-phone")
    wider = "all => all.filter((it) => it.scrollWidth > it.clientWidth + 1).map((it) => it.textContent)"
    for name in ("Firms", "Sessions", "Accounts", "Symbols"):
        shown.get_by_role("tab", name=name).click()
        expect(shown.get_by_role("table", name=name)).to_be_visible()
        assert not (cut_off := shown.locator(".scroll").evaluate_all(wider)), cut_off
    shown.set_viewport_size(size)
    for offer, words in (("End the hold", "held"), ("End the test", "short test")):
        shown.get_by_role("button", name=offer).click()
        shown.locator(".draft").get_by_label("Why").fill("News is out")
        shown.keyboard.press("Enter")
        expect(status).not_to_contain_text(words)
    expect(shown.locator(".offer")).to_have_count(0)
    until("the API has neither", lambda: told() == {(False, "off")})


def two_operators_run_the_market(browser: Browser) -> None:
    with Venue(configuration()) as venue:
        (node,) = venue.nodes
        node.start()
        services = node.spawn("services", "serve", "--only", "public,operate")
        url, public = (services.expect(f"^{name}: (.*)\n")[1] for name in ("operator's page", "market data"))
        until("the services have read the day", lambda: Api(public).ask("GET", "/v1/symbols")[0] == 200)
        routes_refuse(url, public)
        node.rialto("order", "buy", "ALPH", "100", "10.00", "--user", "ALFA01")
        with page(browser, url) as first, page(browser, url, theme="light") as second:
            sign_in(first, "RISK")
            expect(first.get_by_role("alert")).to_contain_text("A risk officer uses")
            sign_in(first, "OP-1")
            sign_in(second, "OP-2")
            answer, record = first.locator(".answer"), second.locator(".record tbody tr")
            expect(first.get_by_role("row", name="ALFA").locator(".open_orders")).to_have_text("1")

            first.route("**/v1/send", lose_answer)
            prepare(first, "Symbol", "Halt", Symbol="ALPH", Why=MARKUP)
            first.keyboard.press("Enter")
            expect(answer).to_contain_text("No answer")
            # The page renews its pass every 5 s by the same path. That request may be in `lose_answer` now.
            first.unroute_all(behavior="wait")
            first.get_by_role("button", name="Send it again").click()
            expect(answer).to_contain_text("Done: Halt ALPH. Log number")
            expect(second.locator(".status")).to_contain_text("1 symbol halted: ALPH")
            expect(record.locator(".why")).to_have_text([MARKUP])

            prepare(first, "Account", "Deposit", Account="B001", Cash="2500.50", Id="wire-7", Why="Transfer received")
            ask = first.get_by_role("button", name="Ask a second operator")
            expect(ask).to_be_disabled()
            first.get_by_label("Type B001 to confirm").fill("B001")
            ask.click()
            expect(first.locator(".requests")).to_contain_text("You ask: Deposit 2500.50 to account B001")
            expect(first.get_by_role("button", name="Approve")).to_have_count(0)
            expect(second.locator(".status")).to_contain_text("1 approval waits for you")
            second.get_by_role("button", name="Approve").click()
            second.get_by_label("to confirm").fill(second.locator(".draft h2").inner_text().split()[-1])
            fits(second)
            shot(second, "operator-light")
            second.keyboard.press("Enter")
            expect(record.first).to_contain_text("OP-1OP-2Deposit 2500.50 to account B001 (id wire-7)Transfer received")
            expect(record).to_have_count(3)

            prepare(first, "Firm", "Limits")
            first.get_by_role("row", name="ALFA").click()
            first.get_by_role("button", name="Show the limits of firm ALFA").click()
            expect(answer.get_by_role("row", name="open_orders_max")).to_contain_text("1")

            prepare(first, "Symbol", "Call", Symbol="BETA", Why="News")
            first.keyboard.press("Enter")
            expect(second.locator(".status")).to_contain_text("Market in a call")  # ALPH is halted
            prepare(first, "Symbol", "Uncross", Symbol="BETA", Why="News is out")
            fits(first)
            first.keyboard.press("Enter")
            expect(answer).to_contain_text("The auction had no match.")

            a_hold_and_a_price_test_end_from_their_row(first, Api(public))

            prepare(first, "Session", "New key", Session="BRVO01", Why="Leaked", Type="BRVO01")
            first.keyboard.press("Enter")
            key = first.locator(".secret code").inner_text()
            node.config["session"][1]["key"] = key
            node.rialto("order", "sell", "BETA", "40", "10.00", "--user", "BRVO01")
            first.get_by_role("button", name="I have copied it").click()
            expect(first.locator("body")).not_to_contain_text(key)
            assert not any(secret in services.output() for secret in (key, *KEYS.values()))

            node.kill()
            expect(first.locator(".health")).to_contain_text("The exchange is not running")
            services.kill()
            expect(first.locator(".status")).to_contain_text("Connection lost")
