"""Python's blocking clients: their prices, exceptions and iterators, and a session that outlasts a pause."""

import importlib.metadata
import os
import pickle
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import date, timedelta
from decimal import Decimal

import pytest
import rialto
from harness import REPOSITORY, Venue, program, run, until

GATEWAY, FEED = "127.0.0.1:9001", ("239.192.0.1:9101", "239.192.0.2:9102", "127.0.0.1:9103")


@pytest.fixture
def alfa(node):
    with rialto.Broker(GATEWAY, "ALFA01", "01" * 32) as broker:
        yield broker


def test_a_price_is_exact_or_refused(alfa):
    for price in ("10.05", Decimal("10.0500"), 10.05, Decimal("1.005E+1")):
        assert alfa.buy("ALPH", 1, price).price == Decimal("10.05")
    for price in (0.1 + 0.2, 10.00001, float("nan"), -1, "10,05", True, 1e9):
        with pytest.raises(ValueError, match="is no price"):
            alfa.buy("ALPH", 1, price)
    assert len(alfa.orders()) == 4


def test_each_failure_has_its_exception(alfa):
    for error, text, call in [
        (TypeError, "no option 'postonly'", lambda: alfa.buy("ALPH", 1, 10, postonly=True)),
        (ValueError, "only one of iceberg, hidden", lambda: alfa.buy("ALPH", 9, 10, peak=1, hidden=True)),
        (ValueError, "only a sell", lambda: alfa.buy("ALPH", 1, 10, short="short")),
        (ValueError, "symbol", lambda: alfa.cancel_all("")),
        (ValueError, "no symbol NOPE", lambda: alfa.position("NOPE")),
        (ValueError, "no symbol NOPE", lambda: alfa.symbol("NOPE")),
        (ValueError, "no account B001", lambda: alfa.balance(account="B001")),
        (TypeError, "no option 'repeat'", lambda: rialto.Broker(GATEWAY, "ALFA02", "02" * 32, repeat=2)),
        (ValueError, "window 3", lambda: rialto.Broker(GATEWAY, "ALFA02", "02" * 32, window=3)),
        (ValueError, "too large", lambda: rialto.Broker(GATEWAY, "ALFA02", "02" * 32, dead_time_ms=70_000)),
        (rialto.NotOpen, "not open", lambda: alfa.buy("ALPH", 1, 10).cancel().replace(2)),
        (rialto.Rejected, "unknown symbol", lambda: alfa.buy("NONE", 1, 10)),
        (rialto.Rejected, "old order is canceled", lambda: alfa.buy("ALPH", 1, 10).replace(1, "10.001")),
        (TimeoutError, "still has 1 open", lambda: alfa.buy("ALPH", 1, 10).wait(0.01)),
        (rialto.LoginRefused, "not authorised", lambda: rialto.Broker(GATEWAY, "ALFA02", "ff" * 32)),
        (
            TimeoutError,
            "no answer from 127.0.0.1:9",
            lambda: rialto.Broker("127.0.0.1:9", "ALFA02", "02" * 32, timeout=0.1),
        ),
    ]:
        with pytest.raises(error, match=text):
            call()
    order = alfa.buy("ALPH", 1, 10)
    with rialto.Broker(GATEWAY, "ALFA01", "01" * 32), pytest.raises(rialto.NotReady, match="another program"):
        order.wait(60)


def test_orders_reports_and_messages_follow_a_trade_and_its_bust(alfa, node):
    with rialto.Feed(*FEED) as feed:
        order = alfa.buy("ALPH", 100, "10.00", id="mine")
        node.rialto("order", "sell", "ALPH", 30, "10.00", "--user", "BRVO01")
        time.sleep(6)  # longer than the session timeout
        assert "disconnected" not in (it.kind for it in alfa.events(0))
        assert (order.state, order.open, order.executed, order.cash) == ("open", 70, 30, 300)
        order.replace(50, "9.99")
        node.rialto("admin", "bust", 1, "--why", "test")
        broken = next(report for report in alfa.reports(60) if report.kind == "broken")
        assert (broken.symbol, broken.side, broken.quantity, broken.price) == ("ALPH", "buy", 30, 10)
        assert (order.executed, order.cancel(keep=20).open, alfa.position("ALPH").shares) == (0, 20, 0)
        alfa.cancel_all(side="buy")
        assert (order.state, order.id, alfa.orders()) == ("canceled", "mine", [])
        messages = feed.messages(60)
        # After the bust a CrossTrade says the price of record.
        kinds = ["Add", "Executed", "Replaced", "BrokenTrade", "CrossTrade", "Canceled", "Deleted"]
        seen = [next(messages) for _ in kinds]
        assert [it.kind for it in seen] == kinds
        assert (seen[0].side, seen[1].symbol, seen[1].price, seen[1].traded) == ("buy", "ALPH", 10, 30)


def test_a_cancel_finds_the_order_that_another_thread_replaces(alfa):
    with ThreadPoolExecutor(1) as thread:
        for _ in range(100):
            order = alfa.buy("ALPH", 10, 1)
            replace = thread.submit(order.replace, 5)
            time.sleep(0)
            assert order.cancel().state == "canceled"
            assert replace.exception() is None or "is not open" in str(replace.exception())


def test_after_a_timeout_the_open_orders_are_not_told_until_its_answer_has_come(node):
    with rialto.Broker(GATEWAY, "ALFA01", "01" * 32, timeout=2) as broker:
        stop = broker.sell("ALPH", 9, stop=5).replace(8)
        node.freeze()
        for call in (lambda: broker.buy("ALPH", 7, 1), broker.orders):
            with pytest.raises(TimeoutError):
                call()
        node.thaw()
        # On a slow host the session may have ended meanwhile. The order is then withdrawn.
        first, *others = broker.orders()
        assert first == stop and [order.open for order in others] in ([7], [])
        assert node.rialto("order", "list", "--user", "ALFA01").count("buys 7") == len(others)


def test_a_quantity_counts_from_the_last_look_at_the_order(alfa):
    def fill(shares):
        sold = brvo.position("ALPH").sold + shares
        brvo.sell("ALPH", shares)
        until("the execution is applied", lambda: alfa.position("ALPH").bought == sold)

    with rialto.Broker(GATEWAY, "BRVO01", "03" * 32) as brvo:
        order = alfa.buy("ALPH", 100, "10.00")
        seen = order.open
        fill(30)
        assert "open=70" in repr(order)
        assert order.replace(seen, order.price + 1).open == 70
        fill(10)
        assert order.replace(price="10.00").open == 60
        fill(10)
        assert order.cancel(keep=40).open == 30
        order.replace(50)
        fill(5)
        assert order.replace(50).open == 50, "without a look it counts from now"
        fill(20)
        with pytest.raises(rialto.Rejected, match="old order is canceled"):
            order.replace(15)
        assert (order.open, order.executed) == (0, 75)
        with pytest.raises(TypeError, match="a quantity, a price, or both"):
            order.replace()


def test_a_quantity_counts_from_the_last_report_that_was_read(alfa):
    with rialto.Broker(GATEWAY, "BRVO01", "03" * 32) as brvo:
        order = alfa.buy("ALPH", 100, "10.00")
        left = order.open
        fills = (report for report in alfa.reports(60) if report.kind == "executed")
        for sold, open in (((30, 30), 40), ((20,), 20)):
            for shares in sold:
                brvo.sell("ALPH", shares)
            until("all are applied", lambda: alfa.position("ALPH").bought == brvo.position("ALPH").sold > 0)
            left -= next(fills).quantity
            assert f"open={open}," in repr(order.replace(left))


def test_a_forked_child_gets_errors_and_leaves_the_session_alone(alfa):
    with rialto.Feed(*FEED) as feed:
        order = alfa.buy("ALPH", 100, "9.00")
        calls = [alfa.orders, alfa.cancel_all, alfa.login, order.cancel, order.wait, lambda: order.open, feed.symbols]
        calls += [lambda: alfa.buy("ALPH", 1, 9), lambda: alfa.position("ALPH"), lambda: alfa.set_opening("ALPH", 1)]
        calls += [lambda: next(alfa.reports()), lambda: next(feed.messages()), lambda: feed.book("ALPH")]
        if (child := os.fork()) == 0:
            try:
                for call in calls:
                    with pytest.raises(rialto.NotReady, match="parent process"):
                        call()
                alfa.close()
                feed.close()
                rialto.Broker(GATEWAY, "BRVO01", "03" * 32).sell("ALPH", 1, "9.00")
                os._exit(0)
            finally:
                os._exit(1)
        assert os.waitpid(child, 0)[1] == 0
        until(
            "the parent sees the child's own order", lambda: [level.shares for level in feed.book("ALPH").bids] == [99]
        )
        assert order.replace(price="8.00").open == 99


def test_an_engine_that_wakes_up_gives_way_to_its_standby(node):
    script = f"""import rialto
for it in rialto.Broker({GATEWAY!r}, "ALFA01", "01" * 32).events(): print(it.kind, flush=True)"""
    first = node.venue.spawn("engine", [sys.executable, "-c", script])
    first.expect("^ready")
    os.kill(first.pid, signal.SIGSTOP)
    until("its session has ended", lambda: '"logged_in": true' not in node.rialto("admin", "who", "--json"))
    with rialto.Broker(GATEWAY, "ALFA01", "01" * 32) as standby:
        quote = standby.buy("ALPH", 100, "9.00")
        os.kill(first.pid, signal.SIGCONT)
        first.expect("^disconnected\ndisplaced")
        assert quote.cancel().state == "canceled"
        assert [it.kind for it in standby.events(0) if isinstance(it, rialto.Event)] == ["ready"]


def test_after_an_outage_a_session_ends_its_own_old_login_and_keeps_its_orders(node):
    with rialto.Broker(GATEWAY, "ALFA01", "01" * 32, cancel_on_disconnect=True) as alfa:
        order = alfa.buy("ALPH", 100, "9.00")
        node.freeze()
        assert "disconnected" in (it.kind for it in alfa.events(60))
        node.thaw()
        assert "ready" in (it.kind for it in alfa.events(60))
        assert order.state == "open", "it has waited for the old login's end, which cancels"


def test_a_position_that_may_be_wrong_is_an_error(alfa, node):
    node.rialto("order", "sell", "ALPH", 100, "10.00", "--user", "BRVO01")
    node.rialto("order", "buy", "ALPH", 100, "10.00", "--user", "ALFA01", "--take-over")
    assert "displaced" in (it.kind for it in alfa.events(60))
    with pytest.raises(rialto.NotReady, match="another program"):
        alfa.position("ALPH")
    alfa.login()
    assert alfa.position("ALPH").shares == 100
    alfa.close()
    assert alfa.position("ALPH").shares == 100


def test_missing_reports_are_told(node, reports_dropped):
    with rialto.Broker(GATEWAY, "ALFA01", "01" * 32, timeout=2, repeat_previous=2, dead_time_ms=15_000) as alfa:
        alfa.buy("ALPH", 100, "10.00")
        with reports_dropped():
            node.rialto("order", "sell", "ALPH", 100, "10.00", "--user", "BRVO01")
            assert "reports_missing" in (it.kind for it in alfa.events(60))
            with pytest.raises(TimeoutError, match="reports are missing"):
                alfa.position("ALPH")
        events = alfa.events(60)
        assert [next(events).kind, next(events).kind] == ["executed", "reports_complete"]
        assert alfa.position("ALPH").shares == 100


def test_closing_does_not_make_a_doubtful_position_right(node):
    broker = rialto.Broker(GATEWAY, "ALFA01", "01" * 32, timeout=2)
    node.freeze()
    assert "disconnected" in (it.kind for it in broker.events(60))
    with pytest.raises(TimeoutError, match="reports may be missing"):
        broker.position("ALPH")
    broker.close()
    with pytest.raises(rialto.NotReady, match="reports may be missing"):
        broker.position("ALPH")
    node.thaw()


def test_after_a_day_whose_last_reports_are_lost_a_position_must_be_set_again(alfa, node):
    node.kill()
    for directory in (node.days()[0].parent, node.venue.memory):
        run("find", directory, "-mindepth", "1", "-delete")
    node.config["venue"]["incarnation"] = "B"
    node.start()
    assert "new_day_after_gap" in (it.kind for it in alfa.events(60))
    alfa.set_opening("BETA", 7)
    assert alfa.position("BETA").shares == 7
    with pytest.raises(rialto.NotReady, match="set_opening"):
        alfa.position("ALPH")


def test_a_silent_feed_is_told_and_closing_it_ends_its_reader(node):
    with ThreadPoolExecutor(1) as thread, rialto.Feed(*FEED) as feed:
        node.freeze()
        assert next(feed.events(60)).kind == "stale"
        node.thaw()
        assert next(feed.events(60)).kind == "current"
        reader = thread.submit(list, feed.messages())
        time.sleep(0.2)
        feed.close()
        assert reader.result(60) == []


def test_an_order_of_an_earlier_process_shows_its_kind(node):
    last = date.today() + timedelta(9)
    with rialto.Broker(GATEWAY, "ALFA01", "01" * 32) as earlier:
        earlier.sell("ALPH", 9, "4.90", stop=5, good_till=last, account="A001")
        earlier.buy("ALPH", 90, "1.00", peak=10, good_till=600)
        earlier.buy("ALPH", 9, "1.00", tif="close")
    with rialto.Broker(GATEWAY, "ALFA01", "01" * 32) as broker:
        found = [(it.account, it.tif, it.good_till, it.stop, it.peak) for it in broker.orders()]
    assert found == [("A001", "gtc", last, 5, None), (None, "day", 600, None, 10), (None, "close", None, None, None)]


def test_values_can_be_pickled(alfa):
    assert rialto.__version__ == importlib.metadata.version("rialto")
    with rialto.Feed(*FEED) as feed:
        alfa.buy("ALPH", 9, "10.00", id="mine")
        alfa.sell("ALPH", 4)
        values = [next(feed.messages(60)), feed.book("ALPH"), feed.symbols(), alfa.position("ALPH"), *alfa.events(0.2)]
    for value in values:
        copy = pickle.loads(pickle.dumps(value))
        assert (type(copy), repr(copy), str(copy)) == (type(value), repr(value), str(value))


def test_a_sheet_is_all_that_a_member_needs():
    with Venue() as venue:
        run(program("rialto"), "init", venue.directory)
        file, sheet = venue.directory / "rialto.toml", venue.directory / "members/ALFA.toml"
        file.write_text(file.read_text().replace("[venue]\n", f'[venue]\nhot = "{venue.memory}"\n'))
        venue.spawn("exchange", [program("rialto"), "run", "--config", file]).expect("^ready")
        in_c, flags = venue.directory / "sheet", run("pkg-config", "--cflags", "--libs", "rialto").split()
        run("cc", "-Wall", "-Wextra", "-Werror", "-o", in_c, REPOSITORY / "tests/suites/kit/sheet.c", *flags)
        assert "rejected" in run(in_c, sheet, "10000001"), "only the other account has these shares"
        assert "accepted" in run(in_c, sheet, "10000002")
        assert 'snapshots = "127.0.0.1:9104"' in sheet.read_text(), "the feed below does without it: no services run"
        with rialto.Client(sheet=sheet) as client:
            assert "ready" in (it.kind for it in client)
            client.enter("sell", "BETA", 2_000, "25.00", account="10000002")
            assert "Add" in (it.kind for it in client)
        with rialto.Broker.from_sheet(sheet) as broker, rialto.Feed.from_sheet(sheet) as feed:
            assert broker.sell("BETA", 2_000, "25.00", account="10000002").open == 2_000
            until("the feed has it", lambda: feed.book("BETA").asks)
            with pytest.raises(ValueError, match="20000001"):
                broker.sell("BETA", 1, "25.00", account="20000001")


def test_the_stubs_fit_the_package(tmp_path):
    typed = "examples/first_order.py", "examples/market_maker.py", "client/python/src/async_events.py"
    run(sys.executable, "-m", "mypy", "--strict", *(REPOSITORY / file for file in typed), cwd=tmp_path)
    allowed = (
        "rialto",
        "__all__",
        "Message.__getattr__",
        "__getattr__",
        "Backtest",
        "Outcome",
    )  # the suite `backtest` has these
    (tmp_path / "allowed").write_text("".join(f"rialto.{name}\n" for name in allowed))
    run(
        sys.executable,
        "-m",
        "mypy.stubtest",
        "rialto",
        "--allowlist",
        "allowed",
        "--ignore-unused-allowlist",
        cwd=tmp_path,
    )
