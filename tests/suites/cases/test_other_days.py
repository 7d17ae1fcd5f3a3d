"""What users asked the services about the day before, and about the days to come."""

import time

import pytest
from harness import config, until
from users import ALFA, BRVO, Broker, add_traders, start_with_traders, trade


@pytest.fixture
def first_day(node):
    """Starts the node and its services. Returns the name of the day, which lasts until `node.next_day`."""
    node.config["venue"] |= {"trial_day_seconds": 3600, "linger_seconds": 2}
    start_with_traders(node)
    return node.days()[0].name


def pass_the_night(node):
    node.next_day()
    ALFA.wait_for_day(node.days()[-1].name)


def previous_close():
    return ALFA.get("/v1/symbols/ALPH/statistics")["statistics"]["previous_close"]


def test_an_order_of_yesterday_has_its_last_state(node, first_day):
    """A program asks in the morning what became of an order of the day before. 4 of its 9 shares had traded.

    Right: each route has the order's last state, so the program does not take it as never placed.
    """
    BRVO.place("sell", 4, "10.00")
    order = ALFA.place("buy", 9, "10.00")["id"]
    pass_the_night(node)
    ALFA.place("buy", 1, "1.00")
    for route, executed in (("/v1/orders", "executed"), ("/orders", "filled_size"), ("/v2/orders", "filled_qty")):
        assert float(ALFA.get(f"{route}/{order}", insists=True)[executed]) == 4, route


def test_the_report_has_the_ids_of_an_order_over_http(node, first_day):
    """A customer asks about yesterday's order "invoice-2291", and a clerk searches the day's report for it.

    Right: executions.csv has the client order id as it was sent, and the id that the API gave to the order.
    """
    BRVO.place("sell", 5, "10.00")
    order = ALFA.place("buy", 5, "10.00", client_order_id="invoice-2291")
    node.next_day()
    report = node.directory / "serve/private/reports" / first_day
    until("the report", (report / "summary.csv").exists)
    executions = (report / "executions.csv").read_text()
    assert "invoice-2291" in executions
    assert order["id"] in executions


def test_a_quiet_symbol_keeps_its_close_over_a_restart(node, first_day):
    """A symbol trades on one day and not on the next. An operator stops the services over the following night.

    Right: the symbol's previous close is still its last price, and its shares keep their value.
    """
    trade(5, "7.00")
    pass_the_night(node)
    assert previous_close() == "7.00"
    equity = ALFA.get("/v2/account")["equity"]

    node.services.process.stop()
    node.next_day()
    node.services.start()
    ALFA.wait_for_day(node.days()[-1].name)
    assert previous_close() == "7.00"
    assert ALFA.get("/v2/account")["equity"] == equity


def test_the_previous_close_is_the_price_that_an_operator_has_set(node):
    """The last trade of a day is far from the market, and an operator corrects the price. The symbol does not trade on the next day.

    Right: the previous close is the operator's price, also when the services read it from their own files of that day.
    """
    node.config["venue"] |= {"trial_day_seconds": 3600, "linger_seconds": 2}
    config.operated(node.config)
    start_with_traders(node)
    trade(5, "7.00")
    node.rialto("admin", "price", "ALPH", "9.00", "--operator", "OP-1")
    pass_the_night(node)
    until("the day's files", (node.directory / "serve/public/days" / node.days()[0].name).exists)
    assert previous_close() == "9.00"
    pass_the_night(node)
    assert previous_close() == "9.00"


def test_orders_beyond_the_memory_of_the_services_are_there_on_the_next_day(node, first_day):
    """A program has ended more orders today than the services keep in memory, and a user pages through them.

    Right: the page that lacks rows says so, and the next day has all of them.
    """

    def pages(query):
        path = f"/v1/orders?limit=1000&{query}"
        found = [ALFA.get(path, insists=True)]
        while cursor := found[-1]["next"]:
            found.append(ALFA.get(f"{path}&cursor={cursor}", insists=True))
        return found

    def newest_urns():
        return [int(order["id"][-8:], 16) for order in ALFA.get("/v1/orders?limit=1", insists=True)["orders"]]

    count, broker = 11_500, Broker(node)
    broker.buy_many(count)  # the venue holds 1,000, and rejects the others
    until("the services have the last order", lambda: newest_urns() == [broker.urn])
    incomplete = [page["incomplete_before"] for page in pages("status=all")]
    assert not incomplete[0]
    assert any(incomplete)
    # The answers for alpaca-py have no such field, so a request for the oldest orders is refused.
    assert ALFA.ask("GET", "/v2/orders?status=closed&direction=asc")[0] == 400
    assert ALFA.ask("GET", "/v2/orders?status=closed")[0] == 200

    pass_the_night(node)
    past = pages(f"day={first_day}")
    ids = [order["id"] for page in past for order in page["orders"]]
    assert len(ids) == len(set(ids)) == count
    assert not any(page["incomplete_before"] for page in past)


def test_the_services_follow_a_changed_calendar(node):
    """A day of mourning is declared. The operator removes its row from the calendar while the venue waits for that day.

    Right: the venue reads the file again. Within 10 s the clock, the calendar and the hours of the services agree with it.
    """

    def write_calendar(dates):
        draft = node.directory / "days.new"
        draft.write_text("date,open,close\n" + "".join(f"{date},09:30,16:00\n" for date in dates))
        draft.replace(node.directory / "days.csv")

    def next_dates():
        clock = ALFA.get("/v2/clock")["next_open"]
        calendar = ALFA.get("/v2/calendar")[0]["date"]
        hours = (ALFA.get("/v1/hours")["next"] or {}).get("at") or ""
        return {text[:10] for text in (clock, calendar, hours)}

    dates = [time.strftime("%Y-%m-%d", time.gmtime(time.time() + days * 86_400)) for days in range(2, 60)]
    write_calendar(dates)
    del node.config["venue"]["zone_offset_minutes"]
    node.config["venue"]["calendar"] = "days.csv"
    add_traders(node)
    node.start(wait=False)
    node.process.expect(dates[0])
    node.services.start()

    write_calendar(dates[1:])
    node.process.expect(dates[1])
    until(f"clock, calendar and hours name {dates[1]}", lambda: next_dates() == {dates[1]}, seconds=10)
