"""One scenario for the clients in Rust, C, Python and Java. Each language has a driver that answers a line with a line:

| command | answer |
|---|---|
| order SYMBOL SIDE QUANTITY PRICE LIFETIME UNTIL PEAK STOP FLAGS SELF_MATCH | its reference, or 0 if it is rejected. With SELF_MATCH it is in the group KT |
| replace URN OPEN PRICE; cancel URN; opening SYMBOL SHARES | nothing |
| chase SYMBOL | buys 100 at 10.00, and at the first execution moves what that leaves open to 10.01; nothing |
| symbols SYMBOL | its lot and its trading state |
| state SYMBOL | the position, the open orders, and the levels of the book |
| allowance SYMBOL | the orders that it may send now, rate, burst, wait_max_ms, and 1 if it is limited |
| query SYMBOL | not Rust: the venue's answers: account, cash, cash held, shares, shares held; lot, price, tick, its lowest price, the band |
| churn SYMBOL COUNT | only C: enters so many orders and then cancels each; how many are accepted, canceled and rejected |
| flood SYMBOL COUNT | only C and ENGINE: sends so many immediate orders without waiting; the ns until all have ended |
| bench SYMBOL COUNT GAP_NS | for each order the ns from its due time to its Accepted |

The numbers are those of rialto.h.
"""

import datetime
import os
import re
import signal
import statistics
import subprocess
import sys
import time
from xml.etree import ElementTree

import pytest
from harness import LONG, REPOSITORY, Venue, cluster_of, config, program, rialto, run, until, veth_pair
from runner.suite import TARGET

MARKET, OPENING = 0x7FFFFFFF, 10_000
DAY, IMMEDIATE, FILL_OR_KILL, SECONDS, TILL_CANCELED, ON_OPEN, ON_CLOSE = range(7)
HIDDEN, POST_ONLY = 1, 2


class Driver:
    """The program of one user. Its account and its symbol are named after it."""

    def __init__(self, nodes, host, user, command, has_feed=True, env=None):
        key = next(session["key"] for session in nodes[0].config["session"] if session["user"] == user)
        gateways, repair = (
            ",".join(n.config[a][b] for n in nodes) for a, b in (("gateway", "listen"), ("feed", "repair"))
        )
        feed = [nodes[0].config["feed"]["a"], nodes[0].config["feed"]["b"], repair] * has_feed
        self.user, self.nodes = user, nodes
        self.command, self.env = host.command(*command, gateways, user, key, *feed), env
        self.start()

    def start(self):
        reader, self.writer = os.pipe()
        self.process, self.lines = self.nodes[0].venue.spawn(self.user, self.command, self.env, stdin=reader), 1
        os.close(reader)
        self.process.expect("^ready\n")
        self.ask("opening", self.user, OPENING)

    def ask(self, *words):
        os.write(self.writer, (" ".join(map(str, words)) + "\n").encode())
        self.lines += 1
        until(
            f"{self.user} answers {words}",
            lambda: not self.process.alive() or self.process.output().count("\n") >= self.lines,
        )
        assert self.process.alive(), self.process.output()
        return self.process.output().splitlines()[-1].split()

    def order(self, side, shares, cents, lifetime=DAY, until=0, peak=0, stop=0, flags=0, self_match=0, symbol=None):
        price = MARKET if cents is None else cents * 100
        terms = side, shares, price, lifetime, until, peak, stop * 100, flags, self_match
        return int(self.ask("order", symbol or self.user, *terms)[0])

    def truth(self, node):
        """What `state` must answer, from a node's log."""
        parts = ("--book", self.user), ("--account", self.user[:4])
        text = "".join(rialto("replay", node.days()[-1], *part) for part in parts).replace(",", "")
        free, held = re.search(rf"{self.user} +(\d+) free +(\d+) held", text).groups()
        said = [str(int(free) + int(held))]
        for side, shares, price in re.findall(r"order \d+ (b|s)\w+ (\d+) \w+ at ([\d.]+)", text):
            said.append(f"{side.upper()}:{shares}:{round(float(price) * 10_000)}")
        for side, levels in zip("SB", text.split("best first:")[1:], strict=True):
            said += [
                f"book{side}:{n}:{round(float(p) * 10_000)}"
                for p, n in re.findall(r"([\d.]+) +(\d+) shares in", levels)
            ]
        return said

    def agrees(self, node, bought, orders):
        """Waits until the exchange has this position and so many open orders, and the client has all that it has.

        Returns the references of the orders."""
        deadline = time.monotonic() + 60
        while True:
            truth, said = self.truth(node), self.ask("state", self.user)
            figures = int(truth[0]) - OPENING, sum(word[1] == ":" for word in truth)
            if (figures, sorted(word.partition("#")[0] for word in said)) == ((bought, orders), sorted(truth)):
                return [int(word.partition("#")[2]) for word in said if "#" in word]
            assert time.monotonic() < deadline, (self.user, figures, said, truth)
            time.sleep(0.05)


def settings(users):
    made = config.market(users) | {table: config.example()[table] for table in ("orders", "auctions")}
    for user in users:
        config.add_firm(made, user[:4], user[:4], user, cash="1000000.00", shares=OPENING)
    return made


def trade_each_kind(it, other):
    """Leaves a position of -15, and 12 open orders."""
    assert other.order("S", 50, 1000, symbol=it.user)
    date = int(f"{datetime.date.today() + datetime.timedelta(9):%Y%m%d}")
    assert it.order("B", 30, None) and it.order("B", 10, 1000, IMMEDIATE)
    assert it.order("B", 999, 1000, FILL_OR_KILL) and it.order("B", 10, 1000, FILL_OR_KILL)
    assert not it.order("B", 1, 900, ON_OPEN), "there is no call"
    it.ask("replace", it.order("B", 100, 950), 80, 95_500)
    it.ask("cancel", it.order("B", 50, 940, flags=POST_ONLY))
    it.ask("replace", it.order("S", 41, 1041, flags=HIDDEN), 40, 104_000)
    assert all([
        it.order("S", 100, 1050, peak=10), it.order("B", 5, None, stop=1045), it.order("S", 5, 900, stop=910),
        it.order("B", 7, 930, SECONDS, 3600), it.order("B", 11, 920, TILL_CANCELED), it.order("S", 13, 1100, TILL_CANCELED, date),
        it.order("B", 3, 800, ON_CLOSE), it.order("T", 9, 1090), it.order("B", 1, 915, self_match=ord("W")),
        it.order("B", 2, 905, flags=POST_ONLY), it.order("B", 4, 904, flags=HIDDEN), it.order("B", 6, 903),
    ])  # fmt: skip
    # It takes the hidden order and 25 of the iceberg. That triggers the stop, which buys 5 more of its own iceberg.
    assert other.order("B", 65, 1050, symbol=it.user)


def unnamed_bytes(capture):
    """The names of the fields in a capture, and the packets that have a byte without one."""
    command = (
        "tshark",
        "-X",
        f"lua_script:{REPOSITORY}/client/rialto.lua",
        "-r",
        capture,
        "-T",
        "pdml",
        "-J",
        "udp rialto",
    )
    names, faulty = set(), []
    for packet in ElementTree.fromstring(run(*command)):
        (payload,) = packet.iterfind(".//field[@name='udp.payload']")
        fields = [
            it
            for it in packet.iter("field")
            if it.get("name").startswith("rialto.") and it.get("name") != "rialto.unknown"
        ]
        places = [[int(it.get("pos")) + n for n in range(int(it.get("size")))] for it in [payload, *fields]]
        names |= {it.get("name") for it in fields}
        if places[0] != sorted(place for field in places[1:] for place in field):
            faulty.append(payload.get("value"))
    return names, faulty


def test_each_client_agrees_with_the_exchange_through_loss_a_bust_a_failover_a_restart_and_a_night(programs):
    made = settings([*programs, "OTHER"])
    made["venue"] |= {"trial_day_seconds": 3600, "linger_seconds": 2}
    config.operated(made)
    with cluster_of(made) as cluster:
        began, hosts, capture = time.time(), [node.host for node in cluster.nodes], cluster.directory / "kit.pcapng"
        for node in cluster.nodes:
            node.config["cluster"]["failover"] = "auto"
        cluster.start()
        dump = "dumpcap", "-q", "-i", "w0", "-f", "udp port 9001 or udp portrange 9101-9103", "-w", capture
        (dumpcap := cluster.spawn("dumpcap", cluster.clients.command(*dump))).expect("^File: ")
        for host in [*hosts, cluster.clients]:
            chain = "add chain ip loss input { type filter hook input priority 0; }"
            rules = (
                f"add rule ip loss input udp {end} {{ 9001, 9101-9103 }} numgen random mod 100 < 5 counter drop"
                for end in ("sport", "dport")
            )
            host.nft("add table ip loss", chain, *rules)
        other = Driver(cluster.nodes, cluster.clients, "OTHER", programs["PYTHON"][0], has_feed=False)
        drivers = [Driver(cluster.nodes, cluster.clients, user, commands[0]) for user, commands in programs.items()]
        leader = cluster[cluster.leader()]
        for it in drivers:
            trade_each_kind(it, other)
            it.agrees(leader, -15, 12)
            log = rialto("log", leader.days()[-1], "--log", "event")
            assert log.count("self_match_group") == drivers.index(it) + 1
            bust = (
                "admin",
                "bust",
                "--symbol",
                it.user,
                "--from",
                "00:00",
                "--to",
                "23:59",
                "--above",
                "10.45",
                "--why",
                "kit",
            )
            run(*cluster.clients.command(program("rialto"), *bust, "--config", leader.file()))
            it.agrees(leader, 10, 12)

        for round in range(1, 6 if LONG else 2):
            leader.kill()
            for it in drivers:
                assert it.order("S", 1, 1200) and other.order("S", 2, 955, symbol=it.user)
            leader.start()
            leader = cluster[cluster.leader()]
            for it in drivers:
                it.agrees(leader, 10 + 2 * round, 12 + round)
                it.process.kill()
                it.start()
                it.agrees(leader, 10 + 2 * round, 12 + round)

        cluster.stop()
        for node in cluster.nodes:
            node.config["venue"]["trial_day_seconds"] = int(time.time() - began) + 12
        cluster.start()
        until("the next day", lambda: all(len(node.days()) > 1 for node in cluster.nodes))
        for node in cluster.nodes:
            node.ready()
        leader = cluster[cluster.leader()]
        for it in drivers:
            until("the new day's references", lambda it=it: it.agrees(leader, 10 + 2 * round, 2) == [1, 2])
            it.ask("cancel", 1)
            assert it.order("B", 1, 500)
            it.agrees(leader, 10 + 2 * round, 2)
        assert not re.search("packets 0 ", cluster.clients.nft("list table ip loss"))
        dumpcap.stop()
        names, faulty = unnamed_bytes(capture)
        assert not faulty, (len(faulty), faulty[:3])
        wanted = (
            "mac client_id own.login.hmac own.applied.epoch tag.stopprice tag.lastdate report.broken.urn feed.add.price"
        )
        assert {f"rialto.{name}" for name in wanted.split()} <= names


@pytest.mark.parametrize("user", ["C", "ENGINE"])
def test_c_and_python_trade_over_af_xdp_and_join_late_by_a_snapshot(programs, user):
    with veth_pair() as (exchange, outside), Venue() as venue:
        node = venue.add(settings([user, "OTHER"]), exchange)
        config.place(node.config, exchange, outside)
        node.start()
        node.services.start()
        other = Driver([node], outside, "OTHER", programs["PYTHON"][0], has_feed=False)
        assert other.order("S", 1, 2000, symbol=user)
        # So only the snapshot has that order.
        exchange.nft(
            "add table ip t",
            "add chain ip t i { type filter hook input priority 0; }",
            "add rule ip t i udp dport 9103 drop",
        )
        env = {"KIT_PATH": "af_xdp", "KIT_SNAPSHOTS": f"{exchange.address}:9104"}
        it = Driver([node], outside, user, programs[user][0], env=env)
        assert "xdp" in outside.ip("link", "show", outside.interface)
        it.agrees(node, 0, 0)
        trade_each_kind(it, other)
        it.agrees(node, -15, 12)


def test_a_replace_that_races_with_fills_trades_no_more_than_was_meant(programs):
    with Venue(settings([*programs, "OTHER"])) as venue:
        (node,) = venue.nodes
        node.start()
        other = Driver([node], node.host, "OTHER", programs["PYTHON"][0], has_feed=False)
        for user, commands in programs.items():
            it = Driver([node], node.host, user, commands[0])
            assert other.order("S", 9_000, 1001, symbol=user)
            for round, resting in enumerate([(10, 60), (10, 89), (1, 1, 1, 1), (99,)], 1):
                assert all(other.order("S", shares, 1000, symbol=user) for shares in resting)
                it.ask("chase", user)
                it.agrees(node, 100 * round, 0)


def test_a_client_that_joins_in_a_halt_knows_of_it(programs):
    made = settings(list(programs))
    config.operated(made)
    for symbol in made["symbol"]:
        symbol["lot"] = 10
    with Venue(made) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        for user, commands in programs.items():
            node.rialto("admin", "halt", user, "--why", "news")
            it = Driver([node], node.host, user, commands[0], env={"KIT_SNAPSHOTS": "127.0.0.1:9104"})
            until(f"{user} has the halt", lambda it=it: it.ask("symbols", it.user) == ["10", "H"])


@pytest.mark.parametrize("user", ["C", "PYTHON", "ENGINE", "JAVA"])
def test_each_translation_gets_the_balance_the_tick_and_the_band_from_the_venue(programs, user):
    made = settings([user])
    ticks = [{"from": "0.01", "tick": "0.01"}, {"from": "5.00", "tick": "0.05"}]
    made["symbol"][0] |= {"lot": 10, "ticks": ticks, "reference": "10.00", "band_percent": 20}
    with Venue(made) as venue:
        (node,) = venue.nodes
        node.start()
        it = Driver([node], node.host, user, programs[user][0])
        assert it.order("B", 100, 900) and it.order("S", 30, 1100)
        balance, info = f"{user[:4]} 10000000000 9000000 10000 30", "10 100000 500 50000 80000 120000"
        assert it.ask("query", user) == f"{balance} {info}".split()


def test_each_client_knows_its_allowance_and_a_loop_in_c_that_keeps_to_it_loses_nothing(programs):
    made = settings(list(programs))
    made["gateway"]["wait_max_ms"] = 5_000
    made["capacity"]["orders_max"] = 20_000
    for session in made["session"]:
        session |= {"rate": 5_000, "burst": 500}
    with Venue(made) as venue:
        (node,) = venue.nodes
        node.start()
        drivers = {user: Driver([node], node.host, user, commands[0]) for user, commands in programs.items()}
        for user, it in drivers.items():
            assert it.order("B", 1, 900, IMMEDIATE)
            until(f"{user} is told", lambda it=it: it.ask("allowance", it.user) == ["500", "5000", "500", "5000", "0"])
        assert drivers["C"].ask("churn", "C", 5_000) == ["5000", "5000", "0"]
        assert node.fresh_status()["open_orders"] == 0


@pytest.mark.parametrize("node", [{"venue": {"self_match": "none"}}], indirect=True, ids=["with itself"])
def test_c_tells_of_a_fork_a_lost_login_and_the_kind_of_an_open_order(node, tmp_path):
    flags = run("pkg-config", "--cflags", "--libs", "rialto").split()
    run("cc", "-Wall", "-Wextra", "-Werror", "-o", tmp_path / "rules", REPOSITORY / "tests/suites/kit/rules.c", *flags)
    assert run(tmp_path / "rules") == "passed\n"


@pytest.mark.parametrize("node", [{"gateway": {"wait_max_ms": 0}}], indirect=True, ids=["without an allowance"])
def test_c_keeps_its_session_while_events_wait_and_tells_of_missing_reports(node, reports_dropped, tmp_path):
    flags = run("pkg-config", "--cflags", "--libs", "rialto").split()
    run("cc", "-Wall", "-Wextra", "-Werror", "-o", tmp_path / "it", REPOSITORY / "tests/suites/kit/pressed.c", *flags)
    with subprocess.Popen([tmp_path / "it"], stdout=subprocess.PIPE, text=True) as engine:
        assert engine.stdout.readline() == "quoted\n"
        with reports_dropped():
            node.rialto("order", "sell", "ALPH", 100, "10.00", "--user", "BRVO01")
            assert engine.stdout.readline() == "blind\n"
        assert engine.stdout.readline() == "100\n"
        with reports_dropped():
            node.rialto("order", "sell", "ALPH", 10, "10.00", "--user", "BRVO01")
            assert engine.stdout.readline() == "blind\n"
            node.next_day()
        assert engine.wait() == 0


@pytest.mark.parametrize("node", [{"gateway": {"wait_max_ms": 0}}], indirect=True, ids=["it takes old orders"])
def test_c_has_safe_defaults_and_flags_for_their_opposites(node, tmp_path):
    flags = run("pkg-config", "--cflags", "--libs", "rialto").split()
    run("cc", "-Wall", "-Wextra", "-Werror", "-o", tmp_path / "it", REPOSITORY / "tests/suites/kit/defaults.c", *flags)
    with subprocess.Popen([tmp_path / "it"], stdout=subprocess.PIPE, text=True) as engine:
        for line in engine.stdout:
            {"kill\n": node.kill, "start\n": node.start}[line]()
        assert engine.wait() == 0


def test_the_first_order_of_each_language(programs, node):
    said = {user: run(*programs[user][1]) for user in ("PYTHON", "RUST", "C", "JAVA")}
    assert said["PYTHON"].startswith("40\nBook(bids=[], asks=[Level(price=Decimal('10.00'), shares=60, orders=1)])"), (
        said
    )
    assert said["RUST"] == "bought 20\n" and "executed: order 2 trades 10 at 10.00" in said["C"], said
    assert said["JAVA"].endswith("position 60, offers [Level[price=100000, shares=20, orders=1]]\n"), said


def test_with_the_package_installed_the_market_maker_trades_under_the_address_sanitizer(node, tmp_path):
    script = f"""unset PKG_CONFIG_PATH; mount -t tmpfs tmpfs {tmp_path}; cd {tmp_path}
        for top in usr etc var; do
            mkdir $top $top.work; mount -t overlay overlay -o lowerdir=/$top,upperdir=$top,workdir=$top.work /$top
        done
        dpkg -i {TARGET}/suites/kit/librialto-dev_*.deb
        c++ -Wall -Wextra -Werror -fsanitize=address,undefined -fno-sanitize-recover {REPOSITORY}/examples/market_maker.cpp $(pkg-config --cflags --libs rialto)
        exec ./a.out"""
    maker = node.venue.spawn("maker", ["unshare", "--mount", "sh", "-ec", script])
    maker.expect("accepted: .* sells 100 ALPH at 10.02")
    assert "trades 100 at 10.02" in node.rialto("order", "buy", "ALPH", 100, "market")
    maker.expect("(?s)(?=.*replaced: .* buys 100 ALPH at 10.01)(?=.*sells 100 ALPH at 10.05)")
    maker.stop()
    assert "no open order" in node.rialto("order", "list", "--user", "BRVO01")


def test_ctrl_c_ends_a_wait(node):
    script = "import rialto; order = rialto.Broker('localhost:9001', 'ALFA01', '01' * 32).buy('ALPH', 1, 1); print(1, flush=True); order.wait()"
    restore = "import signal; signal.signal(signal.SIGINT, signal.default_int_handler); "
    with subprocess.Popen(
        [sys.executable, "-c", restore + script], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as it:
        assert it.stdout.readline() == "1\n"
        time.sleep(0.2)
        it.send_signal(signal.SIGINT)
        assert it.communicate(timeout=60)[1].endswith("KeyboardInterrupt\n")


def benchmarked(venue, programs, users):
    """Starts the venue, and a driver for each user. The drivers share a CPU that the venue does not use."""
    (node,) = venue.nodes
    node.config["venue"]["durability"] = "memory"  # the disk's sync would hide each difference
    node.start()
    # Or else the times depend on which driver happens to share a CPU with the venue.
    *others, own = sorted(os.sched_getaffinity(0))
    for pid in node.process.family():
        run("taskset", "--all-tasks", "--cpu-list", "--pid", ",".join(map(str, others or [own])), pid)
    commands = {user: ["taskset", "--cpu-list", own, *programs[user][0]] for user in users}
    return [Driver([node], node.host, user, commands[user], has_feed=False) for user in users]


def test_order_rate(programs):
    """The benchmark of client/README.md: C and Python take turns, as fast as they can. Times are not judged."""
    users, count = ["C", "ENGINE"], 20_000
    made = settings(users)
    made["capacity"] |= {"segment_mib": 32, "fair_use": False}
    made["gateway"]["wait_max_ms"] = 0
    for session in made["session"]:
        session |= {"rate": 1_000_000, "burst": 1_000_000}
    with Venue(made) as venue:
        drivers, rates = benchmarked(venue, programs, users), {user: [] for user in users}
        for _ in range(15 if LONG else 3):
            for it in drivers:
                rates[it.user].append(count * 1e9 / int(it.ask("flood", it.user, count)[0]))
    c, python = (statistics.median(rates[user]) for user in users)
    print(f"\nC sends {c:,.0f} orders a second, and Python {python:,.0f}: {python / c:.2f} times as many", end="")


def test_round_trip(programs):
    """The benchmark of docs/connect.md: the languages take turns, at 2,000 orders a second. Times are not judged."""
    users = ["RUST", "C", "PYTHON", "ENGINE"]
    with Venue(settings(users)) as venue:
        drivers, times = benchmarked(venue, programs, users), {user: [] for user in users}
        for _ in range(100 if LONG else 5):
            for it in drivers:
                times[it.user] += map(int, it.ask("bench", it.user, 200, 500_000))
    for user, all_ns in times.items():
        assert len(all_ns) == len(times["RUST"]) >= 1000
        p50, p90, p99 = (statistics.quantiles(all_ns, n=100)[n] / 1000 for n in (49, 89, 98))
        print(
            f"\n{user}: p50 {p50:.1f} us, p90 {p90:.1f}, p99 {p99:.1f}; p50 is {p50 * 1000 / statistics.median(times['RUST']):.2f} times Rust's",
            end="",
        )
