"""A program has ended more orders today than the services keep in memory, and a user pages through the account's orders.

Right: the page that lacks rows says so, and the next day has all of them.
"""

from venue import Services, Venue, fails, settings, wait_for, with_days, with_services

COUNT = 11_500
tables = with_days(with_services(settings()))
tables["session"][0].update(rate=1_000_000, burst=1_000_000)
venue = Venue(tables).must_be_ready()
services = Services(venue)
client = venue.client()
if client.many(COUNT) != COUNT:  # the table holds 1,000; the others are rejected
    fails("the venue does not answer all orders")
day = services.get("/v1/status")["day"]


def pages(query):
    found, cursor = [], ""
    while cursor is not None:
        path = "/v1/orders?limit=1000&%s%s" % (query, cursor)
        found.append(
            wait_for(
                lambda path=path: (got := services.ask("GET", path))[0] == 200 and got[1], "an answer to " + path, 60
            )
        )
        cursor = found[-1]["next"] and "&cursor=" + found[-1]["next"]
    return found


wait_for(
    lambda: [int(o["id"][-8:], 16) for o in services.get("/v1/orders?limit=1")["orders"]] == [client.urn - 1],
    "the last order",
)
today = pages("status=all")
if today[0]["incomplete_before"] or not any(page["incomplete_before"] for page in today):
    fails("incomplete_before of the pages is %s" % [page["incomplete_before"] for page in today])
status, answer = services.ask("GET", "/v2/orders?status=closed&direction=asc")
if status != 400 or services.ask("GET", "/v2/orders?status=closed")[0] != 200:
    fails("the oldest orders for alpaca-py: %d, not a refusal" % status)
services.follow(venue.next_day())
past = pages("day=" + day)
ids = [order["id"] for page in past for order in page["orders"]]
if len(ids) != COUNT or len(set(ids)) != COUNT or any(page["incomplete_before"] for page in past):
    fails("the next day has %d of %d orders" % (len(set(ids)), COUNT))
