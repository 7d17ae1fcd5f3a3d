"""Python's polling client: one loop, sending without waiting, asyncio, and what becomes of an engine that hangs."""

import asyncio
import os
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal

import pytest
import rialto
from harness import until

GATEWAY, KEY = "127.0.0.1:9001", "01" * 32
FEED = {"feed_a": "239.192.0.1:9101", "feed_b": "239.192.0.2:9102", "repair": "127.0.0.1:9103"}


def expect(client, *kinds):
    """Polls until an event of each kind has come, in any order. Returns the first of each."""
    found, deadline = {}, time.monotonic() + 60
    while len(found) < len(kinds):
        assert time.monotonic() < deadline, (kinds, found)
        if (event := client.poll(0.1)) and event.kind in kinds:
            found.setdefault(event.kind, event)
    return [found[kind] for kind in kinds]


def settle(client):
    until("each message has its answer", lambda: client.poll(0.01) is None and client.is_settled())


def open_at_the_venue(node):
    return node.fresh_status()["open_orders"]


@pytest.fixture
def client(node):
    with rialto.Client(GATEWAY, "ALFA01", KEY, **FEED) as it:
        expect(it, "ready", "feed_current")
        yield it


def test_one_loop_has_reports_and_feed_and_no_call_waits(node):
    threads = len(os.listdir("/proc/self/task"))
    with rialto.Client(GATEWAY, "ALFA01", KEY, **FEED, dead_time_ms=15_000) as client:
        expect(client, "ready", "feed_current")
        assert len(os.listdir("/proc/self/task")) <= threads
        node.freeze()
        urns = [client.enter("buy", "ALPH", 100, Decimal(900 + cents) / 100, id="mine") for cents in range(50)]
        client.flush()
        assert (urns, client.orders(), client.is_settled()) == (list(range(1, 51)), [], False)
        node.thaw()
        accepted, added = expect(client, "accepted", "Add")
        assert (accepted.urn, accepted.open, accepted.id, accepted.order_ref) == (1, 100, "mine", added.order_ref)
        settle(client)
        assert (client.replace(1, 70, "9.60"), client.reprice(2, "9.55")) == (51, 52)
        client.cancel(3, keep=10)
        client.cancel(4)
        settle(client)
        found = {it.urn: (it.open, str(it.price)) for it in client.orders("ALPH")}
        assert [found.get(urn) for urn in (51, 52, 3, 4)] == [(70, "9.60"), (100, "9.55"), (10, "9.02"), None]
        assert client.orders("BETA") == []
        until("the book has them", lambda: client.poll(0.01) is None and len(client.book("ALPH").bids) == 49)
        request = client.cancel_all("ALPH", side="buy")
        assert (expect(client, "done")[0].urn, client.orders()) == (request, [])
    assert client.closed and list(client) == []
    with pytest.raises(rialto.NotReady, match="closed"):
        client.poll()


def test_a_refused_query_has_a_reason_and_no_figures(client):
    client.query_balance(account="B001")
    client.query_symbol("NOPE")
    balance, info = expect(client, "balance", "symbol_info")
    assert balance.reason and info.reason and (balance.balance, info.symbol_info, info.symbol) == (None, None, "NOPE")


def test_the_book_of_others_lacks_the_own_orders(client, node):
    node.rialto("order", "buy", "ALPH", 30, "9.00", "--user", "BRVO01")
    for price in ("9.00", "9.10"):
        client.enter("buy", "ALPH", 100, price)
    settle(client)
    until("the feed has them", lambda: client.poll(0.01) is None and len(client.book("ALPH").bids) == 2)
    assert [(it.shares, it.orders) for it in client.book("ALPH").bids] == [(100, 1), (130, 2)]
    assert [(it.price, it.shares, it.orders) for it in client.book("ALPH", own=False).bids] == [(9, 30, 1)]


def test_a_position_says_what_it_counts_from_and_needs_a_listed_symbol(client, node):
    client.enter("buy", "ALPH", 30, "10.00")
    expect(client, "accepted")
    node.rialto("order", "sell", "ALPH", 30, "10.00", "--user", "BRVO01")
    expect(client, "executed")
    it = client.position("ALPH")
    assert (it.shares, it.opening, it.is_opening_set) == (30, 0, False)
    client.set_opening("ALPH", 500)
    it = client.position("ALPH")
    assert (it.shares, it.opening, it.is_opening_set) == (530, 500, True)
    assert client.position("BETA").shares == 0
    for call in (client.position, client.book):
        with pytest.raises(ValueError, match="the day has no symbol NOPE"):
            call("NOPE")


@pytest.mark.parametrize(("settings", "left"), [({}, 0), ({"cancel_on_disconnect": False}, 1)])
def test_an_engine_that_hangs_loses_its_session_and_by_default_its_quotes(node, settings, left):
    with rialto.Client(GATEWAY, "ALFA01", KEY, dead_time_ms=1_000, **settings) as client:
        expect(client, "ready")
        client.enter("buy", "ALPH", 100, "9.00")
        expect(client, "accepted")
        until("its session has ended", lambda: '"logged_in": true' not in node.rialto("admin", "who", "--json"))
        assert open_at_the_venue(node) == left
        expect(client, "disconnected", "ready")
        assert len(client.orders()) == left


def test_a_blocking_broker_that_cancels_on_disconnect_does_not_hide_a_hung_program(node):
    with rialto.Broker(GATEWAY, "ALFA01", KEY, cancel_on_disconnect=True, dead_time_ms=1_000) as broker:
        order = broker.buy("ALPH", 100, "9.00")
        with pytest.raises(TimeoutError):
            order.wait(3)
        assert "disconnected" not in (it.kind for it in broker.events(0)), "a program that waits in a call is alive"
        until("the exchange has canceled the quote", lambda: open_at_the_venue(node) == 0)
        time.sleep(1)  # the venue counts from the last heartbeat, and the broker from its last poll
        assert broker.buy("ALPH", 1, "9.00").state == "open"
        assert order.wait(60).state == "canceled"
        assert "disconnected" in (it.kind for it in broker.events(0))


@pytest.mark.parametrize("node", [{"gateway": {"wait_max_ms": 0}}], indirect=True, ids=["it takes old orders"])
@pytest.mark.parametrize(("settings", "answer"), [({}, "not_applied"), ({"keep_unsettled": True}, "accepted")])
def test_an_order_from_before_an_outage_is_dropped_by_default(node, settings, answer):
    with rialto.Client(GATEWAY, "ALFA01", KEY, dead_time_ms=1_000, **settings) as client:
        expect(client, "ready")
        node.kill()
        urn = client.enter("buy", "ALPH", 100, "9.00")
        expect(client, "disconnected")
        node.start()
        assert expect(client, answer)[0].urn == urn
        settle(client)
        assert len(client.orders()) == (answer == "accepted")


def test_other_threads_run_while_it_sleeps_but_cannot_use_it(node):
    def is_refused():
        try:
            client.flush()
        except RuntimeError as error:
            return "another thread" in str(error)
        return False

    with rialto.Client(GATEWAY, "ALFA01", KEY) as client, ThreadPoolExecutor(1) as thread:
        expect(client, "ready")
        seen = thread.submit(until, "the main thread sleeps in a poll", is_refused)
        while not seen.done():
            client.poll(0.1)
        seen.result()


def test_ctrl_c_ends_the_loop_and_logs_off(node):
    script = f"""import rialto, signal
signal.signal(signal.SIGINT, signal.default_int_handler)
with rialto.Client({GATEWAY!r}, "ALFA01", {KEY!r}, dead_time_ms=15_000) as client:
    for event in client:
        if event.kind == "ready": client.enter("buy", "ALPH", 1, 1)
        if event.kind == "accepted": print(1, flush=True)"""
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", script], text=True, **pipes) as it:
        assert it.stdout.readline() == "1\n"
        time.sleep(0.2)
        it.send_signal(signal.SIGINT)
        assert it.communicate(timeout=60)[1].endswith("KeyboardInterrupt\n")
    assert open_at_the_venue(node) == 0


def test_asyncio_runs_it_beside_other_tasks_without_a_thread(node):
    async def read(client, accepted):
        """Most waits are cancelled, and none may lose an event."""
        events = aiter(client)
        while True:
            try:
                async with asyncio.timeout(0.0005):
                    event = await anext(events)
            except TimeoutError:
                continue
            except StopAsyncIteration:
                return
            if event.kind == "accepted":
                accepted.append(event.urn)

    async def trade():
        client, accepted, threads = rialto.Client(GATEWAY, "ALFA01", KEY, **FEED), [], threading.active_count()
        async for event in client:
            if event.kind == "ready":
                break
        reader = asyncio.create_task(read(client, accepted))
        for _ in range(200):
            client.enter("buy", "ALPH", 1, "9.00")
            await asyncio.sleep(0.001)
        while len(accepted) < 200:
            await asyncio.sleep(0.01)
        assert (accepted, threading.active_count()) == (list(range(1, 201)), threads)
        client.close()
        await reader

    asyncio.run(asyncio.wait_for(trade(), 60))


def test_a_task_that_hangs_loses_its_quotes_although_the_event_loop_runs(node):
    async def trade():
        with rialto.Client(GATEWAY, "ALFA01", KEY, dead_time_ms=1_000) as client:
            async for event in client:
                if event.kind == "ready":
                    client.enter("buy", "ALPH", 100, "9.00")
                elif event.kind == "accepted":
                    while await asyncio.to_thread(open_at_the_venue, node):
                        pass
                elif event.kind == "disconnected":
                    return

    asyncio.run(asyncio.wait_for(trade(), 60))


def test_a_forked_child_cannot_use_it(client):
    if (child := os.fork()) == 0:
        try:
            for call in (client.poll, client.orders, lambda: client.enter("buy", "ALPH", 1, 9)):
                with pytest.raises(rialto.NotReady, match="parent process"):
                    call()
            client.close()
            os._exit(0)
        finally:
            os._exit(1)
    assert os.waitpid(child, 0)[1] == 0
    assert client.enter("buy", "ALPH", 1, 9) == expect(client, "accepted")[0].urn == 1
