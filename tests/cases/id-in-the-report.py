"""A customer asks about the order "invoice-2291" of the day before, which was placed over HTTP. The clerk searches the day's report.

The report has a short digest in its place, and nothing keeps the text beyond the day.
Right: executions.csv has the client order id as it was sent, and the id that the API gave to the order.
"""

import glob
import os

from venue import Services, Venue, fails, settings, wait_for, with_days, with_services

venue = Venue(with_days(with_services(settings()))).must_be_ready()
services = Services(venue)
services.place("sell", 5, "10.00", key="brvo")
order = {"client_order_id": "invoice-2291", "symbol": "ALPH", "side": "buy", "shares": 5, "price": "10.00"}
placed = wait_for(
    lambda: (got := services.ask("POST", "/v1/orders", order))[0] in (200, 201) and got[1], "the order is accepted"
)
venue.next_day()
summary = wait_for(lambda: sorted(glob.glob(venue.path + "/serve/private/reports/*/summary.csv")), "the report", 30)[0]
with open(os.path.join(os.path.dirname(summary), "executions.csv")) as f:
    text = f.read()
missing = [
    name
    for name, value in (("the client order id", "invoice-2291"), ("the order's id", placed["id"]))
    if value not in text
]
if missing:
    fails("executions.csv lacks " + " and ".join(missing))
