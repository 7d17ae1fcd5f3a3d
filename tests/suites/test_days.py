"""Trading days one after the other: what is carried over, and what begins again."""

import json
import re
import shutil
import time
from pathlib import Path

import pytest
from harness import Venue, Witnesses, clients, config, faketime, rialto, until

EQUAL = ("opening_equal", "closing_equal", "limits_equal", "numbers_anew", "reports_equal", "feed_equal")


def test_a_whole_day_of_the_demo(tmp_path):
    file = tmp_path / "figures.json"
    output = rialto("demo", "--day", "--seconds", 40, "--json", file)
    figures = json.loads(file.read_text())
    checks = ("happened", "books_equal", "volume_equal", "cash_equal", "cash_conserved", "verified")
    assert all(figures[name] is True for name in checks), output
    # By hand: 550 at the open, 1,200 with the iceberg, 200 after the pause, 150 at the close.
    assert (figures["shares_traded"], figures["closing_price"]) == (2100, "102.80"), output


@pytest.mark.parametrize(("count", "loss"), [(3, 0.02), (2, 0)])
def test_days_of_the_demo(count, loss, tmp_path):
    file = tmp_path / "figures.json"
    output = rialto("demo", "--days", count, "--loss", loss, "--seconds", 3, "--rate", 3000, "--json", file, "--keep")
    kept, memory = re.search(r"^kept: (\S+) and (\S+)", output, re.MULTILINE).groups()
    days = json.loads(file.read_text())["days"]
    assert len(days) == len({day["session"] for day in days}) == len({day["day"] for day in days}) == count
    for day in days:
        assert all(day[name] is True for name in EQUAL), day
        assert day["feed_first"] == 1 and day["unanswered"] == 0, day
        # 9,000 are due. On a host that stalls, the day ends before the last of them.
        assert day["orders_sent"] >= 1000 and day["expired"] > 0 and day["shares_traded"] > 0, day

    # A reader that follows the first day continues with the next ones.
    directories = sorted(Path(kept, "data").glob("20*"))
    trades = [row for day in directories for row in rialto("log", day, "--trades", "--csv").splitlines()[1:]]
    assert len(trades) > 20
    followed = rialto("log", directories[0], "--follow", "--trades", "--csv", "--count", len(trades))
    assert followed.splitlines()[1:] == trades
    # So does one of both logs, although the last commands of a day make no events.
    commands = sum(
        len(re.findall(r"^ *\d+ ", rialto("log", day, "--log", "command"), re.MULTILINE)) for day in directories
    )
    lines = [line for day in directories for line in rialto("log", day).splitlines()]
    followed = rialto("log", directories[0], "--follow", "--count", commands).splitlines()
    assert [line for line in followed if not line.startswith("day ")] == lines
    shutil.rmtree(memory)


def test_orders_that_meet_the_end_of_the_day_have_no_effect_and_brokers_are_told_so():
    def messages_after_the_end():
        # At level disk the gateway goes on sequencing while the day's end waits for its sync.
        with Venue(clients.settings(trial_day_seconds=2, linger_seconds=600, durability="disk")) as venue:
            (node,), witnesses = venue.nodes, Witnesses(venue)
            node.start()
            witnesses.brokers(1, 20_000, 1)
            node.process.expect("over: day")
            witnesses.stop()
            node.stop()
            late = rialto("log", node.days()[0]).partition("EndOfDay")[2].count("  session")
            if late:
                assert witnesses.audit(node)["not_applied"] > 0
            return late

    print(until("a day's log has messages after its end", messages_after_the_end), "messages came after the end")


def seconds(time_of_day):
    hours, minutes, rest = time_of_day.split(":")
    return int(hours) * 3600 + int(minutes) * 60 + float(rest)


def test_a_venue_without_end_runs_over_a_weekend():
    """In 79 hours it takes every order, the feed's times never go back, and `replay --at` takes the times of `log`."""
    settings = config.example()
    del settings["venue"]["zone_offset_minutes"]
    settings["capacity"] |= {"segment_mib": 1, "orders_max": 1000}
    settings["storage"] = {"pack": False}  # to see the size of a segment
    settings["host"] = {"sandbox": "off"}  # libfaketime reads the clock's file
    # It starts at noon UTC, so the same orders fall into each day whenever this runs.
    noon = 43_200 - int(time.time()) % 86_400
    with Venue(settings) as venue:
        (node,) = venue.nodes
        clock, draft = venue.directory / "clock", venue.directory / "clock.new"
        library = faketime(0)["LD_PRELOAD"]
        node.env = {"LD_PRELOAD": library, "FAKETIME_TIMESTAMP_FILE": str(clock), "FAKETIME_NO_CACHE": "1"}

        def set_clock(hours):
            draft.write_text(f"{noon + hours * 3600:+d}\n")
            draft.rename(clock)

        def order_is_taken():
            order = node.spawn("order", "order", "buy", "ALPH", 1, "1.00")
            return order.wait(0, 1, 3) == 0

        set_clock(0)
        node.start()
        feeds = [node.spawn("first", "feed", "--from", 1)]
        for hours in (0, 26, 52, 79):
            set_clock(hours)
            time.sleep(0.5)
            until(f"an order after {hours} hours", order_is_taken)
        feeds.append(node.spawn("second", "feed", "--from", 1))
        until("all orders on the feeds", lambda: [len(re.findall(r" A \d+ ALPH", f.output())) for f in feeds] == [3, 1])
        node.stop()

        for feed in feeds:
            times = [seconds(text) for text in re.findall(r"^.*?\b(\d+:\d\d:\d\d\.\d+)", feed.output(), re.MULTILINE)]
            assert times and times == sorted(times)
        assert len(node.days()) >= 2
        sizes = {segment.stat().st_size >> 20 for segment in node.days()[0].glob("*.seg")}
        assert sizes == {1}, "segments of 1 MiB"
        login = re.compile(r"^ +\d+ +(\d+:\d\d:\d\d\.\d+)  session", re.MULTILINE)
        logins = [(day, at) for day in node.days() for at in login.findall(node.rialto("log", day, "--no-ticks"))]
        assert len(logins) >= 4
        for day, at in logins:
            node.rialto("replay", day, "--at", at)
