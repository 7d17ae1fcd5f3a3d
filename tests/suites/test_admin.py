"""Operators run the market while it is open: `rialto admin` (docs/admin.md).

RATE in the environment replaces the 20,000 orders a second, for programs that are not optimised.
"""

import csv
import json
import os
import re
import secrets
import subprocess
import time
import urllib.request
from datetime import datetime
from typing import Any

import pytest
from harness import (
    LONG,
    LOOPBACK,
    Api,
    Cluster,
    Host,
    Operator,
    Venue,
    Witnesses,
    config,
    faketime,
    program,
    rialto,
    run,
    until,
)

RATE = int(os.environ.get("RATE", 20_000))
KEYS = {name: secrets.token_hex(32) for name in ("ANNA", "BERT", "RISK", "gateway")}
LOAD = [f"BRK{n:03}" for n in range(4)]
WHY = 'news: <b>"é"</b>, \u202epending'


def call(directory, *words, env=None):
    """Runs `rialto` there. Returns the exit code, and output and errors as one text."""
    command = [program("rialto"), *map(str, words)]
    environment = {**os.environ, **(env or {})}
    done = subprocess.run(command, cwd=directory, env=environment, capture_output=True, text=True, timeout=120)
    return done.returncode, done.stdout + done.stderr


def time_of(answer):
    return datetime.fromisoformat(answer["time"]).timestamp()


def key_file(directory, name, key):
    file = directory / f"{name}.key"
    file.touch(0o600)
    file.write_text(key + "\n")
    return file


def test_the_practice_venue_needs_no_set_up():
    with Venue() as venue:
        venue.spawn("exchange", [program("rialto"), "run"]).expect("^ready")
        for line, code, text in (
            ("admin halt ALPH --why test", 0, r"^done, act \d+: Halt ALPH$"),
            ("order buy ALPH 10 10.00", 3, "halted"),
            ("admin resume ALPH", 0, "^done"),
            ("order buy ALPH 10 10.00", 0, "accepted"),
            ("admin add symbol NEWC --price-max 2000", 0, "^NEWC is held in a call until"),
            ("admin deposit B001 --shares 100 --symbol NEWC", 0, r"100 NEWC to account B001 \(id \w{16}\)"),
            ("admin deposit B001 --shares 100 --symbol NEWC", 1, r"act \d+ has made an equal transfer"),
            ("admin deposit B001 --shares 900 --symbol NEWC --id a", 0, "^Warning: .* NEWC went from 100 to 1,000"),
            ("admin deposit B001 --shares 900 --symbol NEWC", 1, "give it an --id of its own"),
            ("admin withdraw B001 --shares 900 --symbol NEWC", 0, "^The shares .* NEWC went from 1,000 to 100"),
            ("order sell NEWC 100 5.00 --user BRVO01", 0, "accepted"),
            ("order buy NEWC 100 5.00", 0, "accepted"),
            ("admin list symbols", 0, "^NEWC +call .* yes +off$"),
            ("admin uncross NEWC", 0, "^The auction matched 100 at 5.00"),
            ("admin history", 0, r"done +Halt ALPH +test$"),
            ("admin limit ALFA", 0, r"^open_orders_max +- +- +1 "),
            ("admin limit ALFA01", 0, "^rate +5000$"),
            ("admin find ALFA01:2", 0, "ALPH"),
            ("admin cancel --firm ALFA", 0, "^1 order canceled"),
            ("admin add symbol NEWD --price_max 50 --price-min 1", 0, "prices 1.00 to 50.00"),
            ("admin uncross NEWD", 0, "^done"),
            ("admin limit NEWD --price-min 2 --price_max 3", 0, "price_max of NEWD to 3.00"),
            ("admin limit NEWD --price-min 20 --price_max 30 --band-percent 5 --reference 25", 0, "to 5%"),
            ("admin limit NEWD", 0, r"^price_min +20.00 +23.75$"),
            ("admin limit NEWD --reference none --band-percent none", 0, "reference of NEWD to none"),
            ("admin add firm ALPH", 0, "^done"),
            ("admin limit ALPH", 1, "--firm, --account"),
            ("admin limit ALPH --open-orders-max 5", 0, "of firm ALPH"),
            ("admin halt", 2, "--market"),
            ("admin halt ALPH --market", 2, "cannot be used"),
            ("admin cancel", 2, "--firm"),
            ("admin halt NONE", 1, r"refused, act \d+: Halt NONE: there is no such symbol"),
            ("admin halt ALPH --why \x1b[2J", 1, "control characters"),
            ("admin add account N001 --firm ALFA --cash 5", 1, "--cash: .*rialto admin deposit"),
            ("admin add session N1 --firm ALFA --account A001", 1, "--allow: is missing"),
            ("admin add symbol newc", 1, "A-Z"),
            ("admin deposit A001 --cash -5", 1, "above 0"),
            ("admin limit A001 --order-quantity-max 5 --rate 5", 1, "--rate is for a session"),
            ("admin limit A001 --restrict NONE,BETA", 1, "^not sent: Restrict BETA"),
            ("admin limit A001", 0, r"^order_quantity_max +100000 "),
            ("admin split ALPH 2", 1, "NEW:OLD"),
            ("admin limit A001 --order-quantity-max 0", 1, "above 0. For no limit, write none"),
            ("order buy BETA 10 2.00", 0, "accepted"),
            ("admin limit A001", 0, r"^cash +99999480.0+ +20.0+$"),
            ("admin limit A001", 0, "^NEWC +100 +0$"),
            ("admin split NEWC 2:1", 0, "^done"),
            ("admin dividend NEWC 0.25", 0, "^done"),
            ("admin list symbols", 0, "^NEWC .* split 2 for 1, pays 0.25$"),
            ("admin dividend NEWC 5", 1, "below the last price"),
            ("admin split NEWC 1:1000", 0, "^Warning: NEWC .* reference price 4750.00, but"),
            ("config check", 0, "warning: NEWC .* reference price 4750.00, but"),
            ("admin limit ALFA", 0, "^self_match +newest "),
            ("admin halt --market", 0, "^done"),
            ("admin halt BETA", 0, "^done"),
            ("admin resume BETA", 0, "^Orders are rejected: the market is halted"),
            ("admin resume --market", 0, "^done"),
            ("admin call GAMA", 0, "^done"),
            ("order buy GAMA 100 10.10", 0, "accepted"),
            ("order sell GAMA 60 10.00 --user BRVO01", 0, "accepted"),
            ("admin list symbols", 0, "^GAMA +call "),
            ("admin hold GAMA --why news", 0, "^done"),
            ("admin short-test BETA --why fall", 0, "^done"),
            ("admin list symbols", 0, "^GAMA +call .* yes +off$"),
            ("admin list symbols", 0, "^BETA +normal .* no +started$"),
            ("admin list halts", 0, r"^[\d:]+ +\S+ +GAMA is held in a call, until uncross +news$"),
            ("admin list halts", 0, r"^[\d:]+ +\S+ +BETA is under the price test .* next trading day +fall$"),
            ("admin list halts --operator ALFA-RISK", 0, "^- +- +GAMA is held in a call, until uncross +-$"),
            ("admin short-test BETA --end", 0, "^done"),
            ("admin uncross GAMA", 0, "^The auction matched 60 at 10.10"),
            ("admin uncross GAMA", 1, "not in a call"),
            ("admin bust 4", 1, "4 is the number of an auction in GAMA"),
            ("admin bust 5", 1, "the day has no match 5"),
            ("admin bust 1 --operator ALFA-RISK", 1, "a risk officer may only"),
            ("admin bust 3", 0, "^done.* 60 GAMA at 10.10, bought by account A001 .* sold by account B001"),
            ("admin bust 3", 1, "busted already"),
            ("admin withdraw A001 --shares 40 --symbol NEWC", 0, "^done"),
            ("admin bust 1", 1, "^Account A001 lacks 40 NEWC"),
            ("admin breaker 4", 1, "1, 2 or 3"),
            ("admin breaker 2", 0, "^done"),
            ("admin list halts", 0, "The market is halted at breaker level 2"),
            ("order buy ALPH 10 10.00", 3, "halted"),
            ("admin resume --market", 0, "^done"),
            ("admin list halts", 0, "^no halts"),
            ("admin breaker 1", 1, "was reached today"),
        ):
            found, output = call(venue.directory, *line.split())
            assert found == code and re.search(text, output, re.MULTILINE), f"{line}: exit code {found}\n{output}"
            if code == 1:
                found, output = call(venue.directory, *line.split(), "--json")
                assert found == 1 and json.loads(output)["refusal"], line


def add_operators(node):
    """The admin port with two people, a symbol for orders by hand, and the firms ALFA and BRVO."""
    settings, host = node.config, node.host.address
    settings["admin"] = {"listen": f"{host}:9002", "two_people": True}
    settings["gateway"]["key"] = KEYS["gateway"]
    settings["operator"] = [{"name": name, "key": KEYS[name]} for name in ("ANNA", "BERT", "RISK")]
    settings["operator"][2]["firm"] = "ALFA"
    settings["symbol"].append({"name": "ALPH"})
    for firm, account in (("ALFA", "A001"), ("BRVO", "B001")):
        config.add_firm(settings, firm, account, f"{firm}01", cash="10000.00", positions={"ALPH": 100})
        settings["session"].append(settings["session"][-1] | {"user": f"{firm}02"})
    for member in settings.get("cluster", {}).get("member", []):
        member["admin"] = member["gateway"].partition(":")[0] + ":9002"


class Desk:
    """Runs commands with the first node's configuration, and keeps the answer to every act."""

    def __init__(self, venue):
        self.venue, self.directory = venue, venue.nodes[0].file().parent
        self.answers = []

    def look(self, *words, by="ANNA"):
        code, output = call(self.directory, "admin", *words, "--json", "--operator", by, "--timeout-ms", 60_000)
        assert code == 0, f"{words}: {output}"
        return json.loads(output)

    def words(self, line, by, why):
        """Operators work from another host, with a key file and without the configuration."""
        addresses = ",".join(node.config["admin"]["listen"] for node in self.venue.nodes)
        signer = "--operator", by, "--key-file", key_file(self.venue.directory, by, KEYS[by]), "--address", addresses
        return "admin", *line.split(), *signer, "--why", why, "--json", "--timeout-ms", 60_000

    def keep(self, output, outcome):
        answer = json.loads(output)
        assert answer["outcome"] == outcome, answer
        self.answers += [*answer.get("earlier", []), answer]
        return answer

    def act(self, line, outcome="done", by="ANNA", why=WHY):
        code, output = call("/", *self.words(line, by, why))
        assert code == (outcome in ("refused", "failed")), f"{line}: exit code {code}\n{output}"
        return self.keep(output, outcome)

    def agreed(self, line):
        return self.act(f"approve {self.act(line, 'requested')['number']}", by="BERT")

    def approve_new_key(self, request: dict[str, Any]) -> str:
        """The key of the last `new-key`. That is two acts: one ends the old key at once, and the answer is the `request`."""
        *_, ended, asked = self.look("history")["acts"]
        assert (ended["outcome"], asked["number"]) == ("done", request["number"]) and "key" not in request
        self.answers.insert(-1, ended)
        return str(self.act(f"approve {request['number']}", by="BERT")["key"])

    def order(self, line, expected, user="ALFA01", key=None):
        """`rialto order`, whose output must match `expected`."""
        words = ["order", *line.split(), "--user", user, "--take-over", "--timeout-ms", 60_000]
        if key:
            words += ["--key-file", key_file(self.venue.directory, user, key)]
            words += [word for node in self.venue.nodes for word in ("--gateway", node.config["gateway"]["listen"])]
        output = call(self.directory, *words)[1]
        assert re.search(expected, output), f"{line}: {output}"

    def session(self, user):
        return next(row for row in self.look("who")["sessions"] if row["user"] == user)

    def throw_out(self, line, user, by="ANNA", outcome="done"):
        """Logs the user in, performs the act, and prints when the user's program has heard of it."""
        words = "order", "buy", "ALPH", 1, "9.00", "--follow", "--user", user, "--take-over"
        client = self.venue.nodes[0].spawn("client", *words)
        client.expect("accepted")
        row, heard = self.session(user), client.output()
        assert row["logged_in"] and row["since"] and row["address"].startswith(LOOPBACK.address), row
        operator = self.venue.spawn("operator", [program("rialto"), *self.words(line, by, WHY)])
        deadline = time.monotonic() + 60
        while client.output() == heard:
            assert time.monotonic() < deadline, f"{user} does not hear of `{line}`"
            time.sleep(0.001)
        out = time.time()
        operator.wait()
        answer = self.keep(operator.output(), outcome)
        print(f"{line}: {user} was out after {(out - time_of(answer)) * 1e3:.0f} ms")
        client.kill()
        return answer


def halts(desk, api):
    def halt_of(symbol):
        return next(row for row in api.get("/v1/symbols")["symbols"] if row["symbol"] == symbol)["halt"]

    desk.act("halt ALPH --code T1")
    desk.order("buy ALPH 1 9.00", "halted")
    assert until("the API shows the halt", lambda: halt_of("ALPH"))["reason"] == WHY
    assert "\u202e" not in call(desk.directory, "admin", "list", "halts", "--operator", "ANNA")[1]
    desk.act("halt --market", why="drill")
    assert until("the API shows the market's halt", lambda: halt_of("SYM000"))["reason"] == "drill"
    desk.act("resume --market")
    desk.order("buy ALPH 1 9.00", "halted")
    desk.act("resume ALPH")
    desk.act("resume ALPH", "refused")
    until("the API shows no halt", lambda: not halt_of("ALPH") and not halt_of("SYM000"))
    desk.order("sell ALPH 10 10.00", "accepted", "BRVO01")
    desk.order("buy ALPH 10 10.00", "executed")


def members(desk, api):
    """Returns the key of the added session."""
    desk.agreed("add firm NEWF --open-orders-max 10")
    desk.agreed("add account N001 --firm NEWF --unverified")
    key = desk.agreed(f"add session NEWF01 --firm NEWF --account N001 --allow {LOOPBACK.address}")["key"]
    desk.agreed("add symbol NEWC --tick 0.05")
    desk.agreed("deposit N001 --cash 1000.00 --id wire-1")
    desk.act("deposit N001 --cash 1000.00 --id wire-1", "repeated")
    desk.act("deposit N001 --cash 999.00 --id wire-1", "refused")
    desk.agreed("deposit B001 --shares 110 --symbol NEWC")
    desk.agreed("withdraw B001 --shares 10 --symbol NEWC")
    desk.agreed("withdraw B001 --cash 100.00")
    desk.act("withdraw N001 --cash 1000.01", "refused")
    desk.order("sell NEWC 40 5.00", "accepted", "BRVO01")
    desk.order("buy NEWC 40 5.00", "rejected", "NEWF01", key)
    assert desk.look("list", "accounts")["accounts"][-1]["verified_by"] is None
    desk.act("verify N001", by="BERT")
    account = desk.look("list", "accounts")["accounts"][-1]
    assert (account["account"], account["verified"], account["verified_by"]) == ("N001", True, "BERT")
    desk.order("buy NEWC 40 5.00", "executed", "NEWF01", key)
    until("the API has the trade", lambda: api.ask("GET", "/v1/symbols/NEWC/trades")[1].get("trades"))
    # 10,000 + 100 for ALPH - 100 withdrawn + 200 for NEWC
    until("the API has the transfers", lambda: api.get("/v1/balances")["cash"] == "10200.00")
    return key


def limits(desk):
    for line, order in (
        ("A001 --order-quantity-max 5", "buy ALPH 6 9.50"),
        ("ALFA --order-notional-max 20.00", "buy ALPH 3 9.50"),
        ("ALFA --day-shares-max 12", "buy ALPH 3 9.50"),
        ("A001 --collar-percent 2", "buy ALPH 1 9.50"),
        ("ALPH --band-percent 2 --reference 10.00", "buy ALPH 1 9.50"),
    ):
        desk.act(f"limit {line}")
        desk.order(order, "rejected")
        desk.act("limit " + " ".join([*line.split()[:2], "none"]))
        desk.order(f"{order} --tif ioc", "accepted")
    desk.act("limit ALFA --open-orders-max 1 --restrict NEWC --self-match newest")
    desk.order("buy NEWC 1 1.00", "rejected")
    desk.order("buy ALPH 1 9.00", "accepted")
    desk.order("buy ALPH 1 9.00", "rejected")
    shown = {row["limit"]: row for row in desk.look("limit", "ALFA")["limits"]}
    assert (shown["open_orders_max"]["used"], shown["restricted"]["symbol"]) == ("1", "NEWC")
    desk.act("limit ALFA --open-orders-max 100 --unrestrict NEWC")
    desk.order("sell ALPH 1 9.00", "canceled")
    desk.act("limit ALFA01 --rate 777")
    assert desk.session("ALFA01")["rate"] == 777
    desk.act("limit --market --matches-max 500")

    desk.act("limit --open-orders-max 50", by="RISK")
    for line in ("limit --open-orders-max 101", "halt ALPH", "block BRVO"):
        desk.act(line, "refused", by="RISK")
    assert {row["firm"] for row in desk.look("who", by="RISK")["sessions"]} == {"ALFA"}


def stops(desk):
    """Returns the new key of ALFA02. BRVO stays blocked."""
    for option in ("--firm ALFA", "--account A001", "--user ALFA01", "--symbol ALPH"):
        assert desk.act(f"cancel {option}")["canceled"] == 1
        desk.order("buy ALPH 1 9.00", "accepted")
    assert desk.act("cancel --firm F000")["canceled"] > 0
    desk.throw_out("disconnect ALFA02", "ALFA02")
    assert desk.throw_out("block ALFA", "ALFA02", by="RISK")["canceled"] == 3
    desk.order("buy ALPH 1 9.00", "refused")
    desk.act("unblock ALFA", by="RISK")
    request = desk.throw_out("new-key ALFA02", "ALFA02", outcome="requested")
    desk.order("buy ALPH 1 9.00", "refused", "ALFA02")
    key = desk.approve_new_key(request)
    desk.throw_out("block BRVO --cancel", "BRVO01")
    return key


def check_logins(desk, keys):
    desk.order("buy ALPH 1 4.00 --tif ioc", "refused", "ALFA02")
    desk.order("buy ALPH 1 4.00 --tif ioc", "refused", "BRVO01")
    for user, key in keys.items():
        desk.order("buy ALPH 1 4.00 --tif ioc", "accepted", user, key)


def check_wrong_signers(desk, node):
    """A wrong key, an unknown name and an old time change nothing, and are counted."""

    words = list(desk.words("halt --market", "ANNA", WHY))
    words[words.index("--address") + 1] = node.config["admin"]["listen"]
    old = faketime(time.time() - 600)
    for name, env, counter in (
        ("BERT", {}, "wrong_key"),
        ("CARL", {}, "unknown_operator"),
        ("ANNA", old, "wrong_time"),
    ):
        words[words.index("--operator") + 1] = name
        assert node.status()["agents"]["admin"][counter] == 0
        code, output = call("/", *words, env=env)
        assert (code, json.loads(output)["outcome"]) == (1, "failed"), output
        until(counter, lambda counter=counter: node.status()["agents"]["admin"][counter])


def check_no_key(venue, served, keys):
    """No file but the configurations and key files has a key, as bytes or as text, and no metric has one."""
    with urllib.request.urlopen(served.services.url("metrics")) as answer:
        texts = {"metrics": answer.read()}
    files = [file for node in venue.nodes for top in (node.directory, node.hot) for file in top.rglob("*")]
    files = [file for file in files if file.is_file() and file.name != "rialto.toml"]
    assert {".seg", ".json", ".log"} <= {file.suffix for file in files} and any("snap" in file.name for file in files)
    needles = [form for key in keys for form in (key.encode(), bytes.fromhex(key))]
    for name in [*texts, *files]:
        data = texts[name] if name in texts else name.read_bytes()
        assert not any(needle in data for needle in needles), f"{name} has a key"


def seen(rows):
    return [(int(row["number"]), row["by"], row["deed"], row["why"]) for row in rows]


def restart(venue, day_seconds):
    for node in venue.nodes:
        node.config["venue"] |= {"trial_day_seconds": day_seconds, "linger_seconds": 1}
        node.start(wait=False)


def stop(venue):
    (venue if isinstance(venue, Cluster) else venue.nodes[0]).stop()


@pytest.mark.parametrize("nodes", [1, 3])
def test_every_act_under_load(nodes):
    settings = config.under_load(len(LOAD), [f"SYM{n:03}" for n in range(5)])
    for account, session in zip(settings["account"], settings["session"], strict=True):
        account["name"] = session["account"] = account["firm"]  # A001 is for orders by hand
    settings["capacity"] |= {"orders_max": 100_000, "segment_mib": 4, "hot_segments_max": 32}
    settings["snapshot"]["every_seconds"] = 2
    settings["venue"] |= {"trial_day_seconds": 3600, "linger_seconds": 1}
    hosts = [Host(f"127.0.0.{id}", "lo") for id in (1, 2, 3)]
    with Cluster(settings, hosts, LOOPBACK, [1, 2, 3]) if nodes == 3 else Venue(settings) as venue:
        witnesses = Witnesses(venue)  # they know only the symbols and sessions of the load
        for node in venue.nodes:
            add_operators(node)
            config.trading(node.config, {"brvo": "B001"})
            ports = {"public": 8080, "trade": 8081, "operate": 8082, "metrics": 9105}
            node.config["serve"] |= {key: f"{node.host.address}:{port}" for key, port in ports.items()}
            node.config["serve"]["firm"] = [{"user": "BRVO02"}]
            if nodes == 3:
                node.config["cluster"] |= {"failover": "auto", "election_ms": 1000}
        first, started = venue.nodes[0], time.time()
        (venue if nodes == 3 else first).start()
        first.services.start()
        desk, api = Desk(venue), Api(first.services.url("trading"), "brvo")
        page = Operator(first.services.url("operator's page"), "BERT", KEYS["BERT"])
        witnesses.subscriber("SUB1")
        witnesses.brokers(1, RATE, 1)
        first.applies(RATE // 2)

        halts(desk, api)
        keys = {"NEWF01": members(desk, api)}
        limits(desk)
        keys["ALFA02"] = stops(desk)
        check_wrong_signers(desk, venue[venue.leader()] if nodes == 3 else first)
        desk.act(f"decline {desk.act('close', 'requested')['number']}", "declined", by="BERT")
        desk.agreed("dividend NEWC 0.25")
        for _ in range(5 if LONG else 1):
            request = desk.act("split NEWC 2:1", "requested")["number"]
            desk.act(f"approve {request}", "refused")
            if nodes == 3:
                old = venue.leader()
                venue[old].kill()
                venue.commits(RATE // 2, but=old)
            assert [row["number"] for row in desk.look("requests")["requests"]] == [request]
            assert desk.act(f"approve {request}", by="BERT")["asked_by"] == "ANNA"
            check_logins(desk, keys)
            if nodes == 3:
                venue[old].start()
                venue.catch_up()
        for id in range(1, nodes + 1) if nodes == 3 else ():
            until(f"node {id} leads", lambda id=id: venue.command("cluster", "promote", id)[0] == 0)
            check_logins(desk, keys)
        last = time_of(desk.act("halt ALPH"))
        first.applies(RATE * (30 if LONG else 1))
        desk.agreed("close")
        desk.order("buy NEWC 1 1.00", "closed")
        witnesses.stop()

        acts = seen(desk.answers)
        assert seen(desk.look("history")["acts"]) == acts
        until("the page shows each act", lambda: sorted(seen(page.state()["acts"])) == acts)
        begun, ended = (time_of(desk.answers[at]) for at in (0, -1))
        print(f"{len(acts)} acts among {(acts[-1][0] - acts[0][0]) / (ended - begun):,.0f} commands a second")
        for user in LOAD:
            assert {body for _, body in witnesses.records(user, b"G")} <= {b"S"}, f"{user} was thrown out"
            assert any(body[8:9] == b"A" and at > last * 1e9 for at, body in witnesses.records(user, b"R"))
        feed = [body[8:] for _, body in witnesses.records("SUB1", b"F") if body[8:9] in b"HRS"]
        states = [
            message[19:20] + message[21:25].strip() for message in feed if message[:1] + message[11:15] == b"HALPH"
        ]
        assert states == [b"T", b"HT1", b"T", b"H"]
        assert [message[:1] for message in feed if message[11:15] == b"NEWC"] == [b"R", b"H"]
        assert [message[11:12] for message in feed if message[:1] == b"S"][-1] == b"M"

        command = venue.catch_up() if nodes == 3 else None
        stop(venue)
        day = first.days()[0]
        assert witnesses.audit(first, ["ALFA01", "ALFA02", "BRVO01", "NEWF01"])["acknowledged"] > RATE // 2
        print(venue.same_state(command) if nodes == 3 else rialto("replay", day, "--verify"))
        assert seen(json.loads(rialto("admin", "history", "--day", day, "--json"))["acts"]) == acts
        check_no_key(venue, first, [*KEYS.values(), *keys.values()])

        restart(venue, int(ended - started))  # its end has just passed
        report = first.directory / "serve/private/reports" / day.name
        until("the report", (report / "summary.csv").exists)
        until("the next day on all nodes", lambda: all(len(node.days()) > 1 for node in venue.nodes))
        stop(venue)
        restart(venue, 3600)
        for node in venue.nodes:
            node.ready()
        check_the_next_day(desk, keys)
        check_report(report, acts)


def check_report(report, acts):
    def rows(name):
        with open(report / name, newline="") as file:
            return list(csv.DictReader(file))

    assert seen(row | {"by": row["second_person"] or row["who"]} for row in rows("acts.csv")) == acts
    assert rows("summary.csv")[0]["result"] == "reconciled"
    assert next(row for row in rows("cash.csv") if row["account"] == "N001")["exchange"] == "800.0000"


def check_the_next_day(desk, keys):
    assert desk.look("history")["acts"] == []
    assert [(row["deed"], row["why"]) for row in desk.look("list", "halts")["halts"]] == [("Halt ALPH", WHY)]
    assert re.search(r"\n\d{4}-\S+Z +ANNA", call(desk.directory, "admin", "list", "halts", "--operator", "ANNA")[1])
    desk.act("resume ALPH")
    check_logins(desk, keys)
    desk.act("deposit N001 --cash 1000.00 --id wire-1", "repeated")
    shown = {row["limit"]: row for row in desk.look("limit", "ALFA")["limits"]}
    assert (shown["open_orders_max"]["venue"], shown["open_orders_max"]["own"]) == ("100", "50")
    assert desk.session("ALFA01")["rate"] == 777
    # 40 shares became 80, and earned 10.00.
    account = rialto("replay", desk.venue.nodes[0].days()[-1], "--verify", "--account", "N001")
    assert re.search(r"cash free +810.00\n", account) and re.search(r"NEWC +80 free", account), account


def test_a_start_from_a_snapshot_keeps_sessions_and_requests():
    settings = config.market([])
    settings["snapshot"]["every_seconds"] = 1
    with Venue(settings) as venue:
        (node,) = venue.nodes
        add_operators(node)
        node.start()
        desk = Desk(venue)
        key = desk.agreed(f"add session ALFA03 --firm ALFA --account A001 --allow {LOOPBACK.address}")["key"]
        keys = {"ALFA03": key, "ALFA02": desk.approve_new_key(desk.act("new-key ALFA02", "requested"))}
        desk.act("block BRVO")
        request = desk.act("deposit A001 --cash 5.00", "requested")
        until("a snapshot with the request", lambda: (node.status()["snapshot"]["command"] or 0) >= request["number"])
        node.kill()
        node.start()
        assert "snapshot" in node.ready()
        check_logins(desk, keys)
        again = desk.act(f"deposit A001 --cash 5.00 --act-id {request['act_id']}", "requested")
        assert again["number"] == request["number"]
        assert desk.act(f"approve {request['number']}", by="BERT")["id"] == request["id"]
        assert re.search(
            r"cash free +10005.00\n", node.rialto("replay", node.days()[0], "--verify", "--account", "A001")
        )


def test_an_approver_sees_the_shares_outstanding():
    settings = config.market(["BETA"])
    config.add_firm(settings, "CHLY", "C001", "CHLY01", positions={"BETA": 100_000})
    with Venue(settings) as venue:
        (node,) = venue.nodes
        add_operators(node)
        node.start()
        desk = Desk(venue)
        desk.agreed("deposit A001 --shares 1000 --symbol BETA")
        node.kill()
        node.start()
        deposit = "deposit A001 --shares 2800000000 --symbol BETA"
        warning = "Warning: the shares outstanding of BETA would go from 101,000 to 2,800,101,000."
        assert desk.act(deposit, "requested")["notes"] == [warning]
        assert warning in node.rialto("admin", "requests", "--operator", "BERT")
        assert "waits for the approval of an equal transfer" in desk.act(deposit, "failed")["refusal"]


def test_holds_and_price_tests_are_listed_with_their_acts():
    with Venue(config.market(["BETA"]) | {"auctions": {}}) as venue:
        (node,) = venue.nodes
        add_operators(node)
        node.start()
        desk = Desk(venue)
        acts = [desk.act("hold ALPH"), desk.act("short-test BETA", by="BERT")]
        # After a stop the venue starts from a snapshot.
        for end in (node.kill, node.stop, node.stop):
            rows = desk.look("list", "symbols")["symbols"]
            found = {row["symbol"]: (row["state"], row["held"], row["short_test"]) for row in rows}
            assert found == {"ALPH": ("call", True, "off"), "BETA": ("normal", False, "started")}
            listed = desk.look("list", "halts")
            (hold,), (test,) = listed["halts"], listed["short_tests"]
            assert (hold["symbol"], hold["state"], hold["held"]) == ("ALPH", "call", True)
            assert (test["symbol"], test["short_test"]) == ("BETA", "started")
            for row, act in zip((hold, test), acts, strict=True):
                assert all(row[field] == act[field] for field in ("number", "time", "by", "why")), (row, act)
            end()
            node.start()


def test_the_answer_to_a_repair_or_a_close_says_what_is_left_to_do():
    settings = config.market([]) | {"auctions": {"pause_percent": 0}, "breakers": {}}
    settings["venue"]["short_test_percent"] = 10
    with Venue(settings) as venue:
        (node,) = venue.nodes
        add_operators(node)
        node.config["admin"]["two_people"] = False
        node.config["symbol"][0]["reference"] = "10.00"
        node.start()
        desk = Desk(venue)

        def notes(line):
            return " ".join(desk.look(*line.split()).get("notes", []))

        desk.order("sell ALPH 10 8.00", "accepted", "BRVO01")
        desk.order("buy ALPH 10 8.00", "executed")
        assert "ALPH is still under the price test" in notes("price ALPH 8.50")
        assert "price test" not in notes("bust 1")
        desk.act("breaker 1")
        assert "A breaker halts the market" in notes("price ALPH 10.00")
        desk.act("resume --market")
        assert notes("price ALPH 10.01") == ""
        desk.act("hold ALPH")
        assert "ALPH is held. It has no closing auction" in notes("close")


def test_calls_and_a_breaker_outlast_a_restart_and_a_bust_needs_two():
    settings = config.market(["BETA"]) | {"auctions": {"reopening_seconds": 3600, "pause_percent": 5}, "breakers": {}}
    settings["serve"] = {"operate": "127.0.0.1:0"}
    with Venue(settings) as venue:
        (node,) = venue.nodes
        add_operators(node)
        node.start()
        desk = Desk(venue)
        for price in ("10.00", "11.00"):
            desk.order(f"sell ALPH 10 {price}", "accepted", "BRVO01")
        desk.order("buy ALPH 20 11.00", "executed")
        desk.act("call BETA")
        services = node.spawn("services", "serve", "--only", "operate")
        page = Operator(services.expect("^operator's page: (.*)\n")[1], "BERT", KEYS["BERT"])

        def shows(*states):
            for _ in range(2):
                assert tuple(row["state"] for row in desk.look("list", "symbols")["symbols"]) == states
                node.kill()
                node.start()

        shows("call", "pause")
        until(
            "the page has the calls", lambda: [s["state"] for s in page.state().get("symbols", [])] == ["call", "pause"]
        )
        assert desk.act("uncross ALPH")["auction"] == {"price": "11.00", "volume": 10}
        request = page.act("wrong price", act="bust", symbol="ALPH", match="2")["record"]
        assert "is not a match in BETA" in str(page.relay(deed={"act": "bust", "symbol": "BETA", "match": "2"}))
        desk.agreed("withdraw B001 --cash 10200.00")
        lacks = desk.act(f"approve {request['number']}", "refused")["lacks"]
        assert lacks == {"account": "B001", "symbol": None, "amount": "100.00"}
        desk.agreed("deposit B001 --cash 100.00")
        again = desk.look("bust", 2)
        assert (again["outcome"], again["deed"]) == ("requested", request["deed"])
        assert page.act("", act="approve", request=str(again["number"]))["record"]["outcome"] == "done"
        assert [row["free"] for row in desk.look("limit", "B001")["balances"]] == ["0.00", "90"]
        desk.act("breaker 3")
        shows("breaker", "breaker")
        until("the page has the breaker", lambda: page.state()["breaker"] == 3)


def test_other_orders_are_answered_during_a_mass_cancel():
    """The benchmark fails if an order is lost, or if a count is wrong. It prints the times."""
    orders = 1_000_000 if LONG else 10 * RATE
    print(
        run("sh", "-c", '"$@" 2>&1', "-", program("rialto-bench"), "bounded", "--orders", orders, "--rate", RATE // 10)
    )
