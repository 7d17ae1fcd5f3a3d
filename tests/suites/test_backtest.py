"""Backtests and rehearsals, as the manual shows them. The Python package here has the feature `backtest`."""

import json
import re
import sys

import pandas as pd
import pytest
import rialto as package
from harness import REPOSITORY, Venue, config, program, rialto, run, until
from harness.founded import Founded

HOUR = REPOSITORY.parent / "shared/data/aapl_2012-06-21_0930-1030_commands.csv.gz"
SAMPLE = REPOSITORY / "examples/sample_commands.csv"
DAY = 86_400
NOON = 20_458.5 * DAY
MAKERS = {
    "python": ([sys.executable, REPOSITORY / "examples/market_maker.py", "ALPH"], "0.02"),
    "rust": ([program("examples/market_maker"), "--symbol", "ALPH"], "20ms"),
}


def result(*words):
    return json.JSONDecoder().raw_decode((said := rialto(*words, "--json"))[said.index("{") :])[0]


def taker(client):
    """Buys 10 shares a second, by a timer."""
    due = client.time_ns()
    while True:
        client.poll(max(0, due - client.time_ns()) / 1e9)
        if client.time_ns() >= due:
            due += 10**9
            if client.is_settled():
                client.enter("buy", "ALPH", 10)


def follower(client):
    """Buys once, after the first trade."""
    for event in client:
        if isinstance(event, package.Message) and event.traded:
            client.enter("buy", "ALPH", 5, "10.01")
            client.poll(1)
            return


def test_the_recorded_hour_hits_all_its_executions():
    assert "4,036 of 4,036 executions" in rialto("backtest", HOUR)


@pytest.mark.parametrize("language", MAKERS)
def test_an_example_engine_repeats_its_result_and_latency_changes_it(language, tmp_path):
    command, slow = MAKERS[language]
    file = tmp_path / "executions.csv"

    def hash_of(*options):
        return re.search(r"^hash (\w{16})$", run(*command, "--backtest", HOUR, *options), re.M)[1]

    assert hash_of() == hash_of("--executions", file) != hash_of("--latency", slow)
    table = pd.read_csv(file)
    signed = table.quantity.where(table.side == "buy", -table.quantity)
    assert len(table) > 100 and list(signed.cumsum()) == list(table.position)
    assert table.profit.iloc[-1] == pytest.approx((signed * (table.price.iloc[-1] - table.price)).sum())


def test_a_backtest_that_was_kept_replays_to_its_hash(tmp_path):
    outcome = package.Backtest(SAMPLE, keep=tmp_path / "kept").run(taker, taker)
    assert outcome.positions["engine"] == ["TEST01", "TEST02"]
    assert result("replay", outcome.day, "--verify")["state_hash"] == outcome.hash
    assert result("backtest", outcome.day)["hash"] == outcome.hash


def test_timers_go_by_the_virtual_clock():
    times = pd.Series(package.Backtest(seconds=600).run(taker).executions["time_ns"]).drop_duplicates()
    assert len(times) > 500 and set(times.diff().dropna() % 10**9) == {0}


def test_an_engines_exception_ends_the_backtest():
    def faulty(client):
        client.poll(5)
        raise ZeroDivisionError

    for engines in (faulty, taker), (taker, faulty):
        with pytest.raises(ZeroDivisionError):
            package.Backtest(seconds=600).run(*engines)


def test_the_manuals_program_is_the_example_and_draws_its_result(tmp_path):
    example = REPOSITORY / "examples/backtest.py"
    (shown,) = re.findall(r"^```python\n(.*?)^```", (REPOSITORY / "docs/backtest.md").read_text(), re.M | re.S)
    assert example.read_text().endswith(shown)
    said = run(sys.executable, example, cwd=tmp_path)
    assert len(set(re.findall("^hash .*", said, re.M))) == 2 and "has not traded" not in said
    assert (tmp_path / "backtest.png").stat().st_size > 10_000


def test_the_stubs_are_those_of_the_package(tmp_path):
    (tmp_path / "allowed").write_text("rialto.rialto\nrialto.__all__\nrialto.Message.__getattr__\nrialto.__getattr__\n")
    options = "--allowlist", "allowed", "--ignore-unused-allowlist"
    run(sys.executable, "-m", "mypy.stubtest", "rialto", *options, cwd=tmp_path)


def test_a_rehearsal_finds_only_what_the_configuration_changes():
    """The second day begins with an order of the first. It has a session that an act adds, and a bust."""
    with Venue() as venue:
        v = Founded(venue)
        file, symbols = v.files[0], v.home / "symbols.csv"
        v.start(NOON)
        v.order("BRVO", "sell", "ALPH", 500, "10.01", "--tif", "gtc")
        v.start(NOON + DAY, says="(?s)^ended.*^ready")

        def act(*words):
            said = v.admin(*words, "--why", "test")
            if request := re.search(r"request (\d+)", said):
                said += v.admin("approve", request[1], operator="OP-2")
            return said

        said = act("add", "session", "ALFA09", "--firm", "ALFA", "--account", "10000001", "--allow", "127.0.0.1")
        key = re.search(r"\b\w{64}\b", said)[0]
        config.write(v.home / "members/added.toml", v.sheet("ALFA") | {"user": "ALFA09", "key": key})
        v.order("added", "buy", "ALPH", 30, "10.01")
        v.order("ALFA", "buy", "ALPH", 20, "10.05")
        v.order("ALFA", "buy", "ALPH", 10, "10.05")
        v.order("ALFA", "buy", "ALPH", 40, "9.99")
        act("bust", 3)
        act("hold", "BETA")
        v.order("BRVO", "sell", "BETA", 1, "25.00")
        v.order("ALFA", "buy", "BETA", 1, "25.00")
        act("uncross", "BETA")
        until("the auction", lambda: "BETA" in rialto("log", max(v.home.glob("data/2*")), "--trades"))
        v.start(NOON + 2 * DAY, says="^ended")
        day = sorted(v.home.glob("data/2*"))[1]

        assert rialto("rehearse", day.name, "--config", file).startswith("no difference in ")
        assert result("backtest", day)["hash"] == result("replay", day)["state_hash"]
        assert package.Backtest(day).run(follower).executions["price"] == [10.01]

        # The random end of BETA's call must not follow its place.
        listed = symbols.read_text()
        symbols.write_text(listed.replace("ALPH,", "AAAA,New,5.00\nALPH,"))
        assert not result("rehearse", day.name, "--config", file)["differs"]
        symbols.write_text(listed)

        own = file.read_text()
        file.write_text(own + '[fees]\naccount = "10000002"\n[[fees.schedule]]\nname = "ALL"\nremove = "0.01"\n')
        found = result("rehearse", day.name, "--config", file)
        assert [(row["firm"], float(row["change"])) for row in found["fees"]] == [("ALFA", 0.5)]
        assert not found["trades"] and not found["rejections"]

        file.write_text(own)
        symbols.write_text("symbol,reference,tick\nALPH,10.00,0.05\nBETA,25.00,0.01\n")
        found = result("rehearse", day.name, "--config", file)
        assert [(row["day"], row["rehearsal"]) for row in found["rejections"]] == [(0, 2)]
        assert [(row["day_shares"], row["rehearsal_shares"]) for row in found["trades"]] == [(50, 0)]
        assert "ALPH" in "".join(found["not_carried"])
