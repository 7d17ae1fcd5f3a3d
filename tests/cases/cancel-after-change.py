"""A program places an order with an id of its own, changes the price, and later cancels the order by that id.

The answer is 200, and the order stays in the market.
Right: after the cancel the account has no open order. Or the cancel is refused, so that the program knows.
"""

import time

from venue import Services, Venue, fails, settings, with_services

services = Services(Venue(with_services(settings())).must_be_ready())
own = "/v1/orders/client:" + services.place("buy", 10, "9.00")["client_order_id"]
status, answer = services.ask("PATCH", own, {"price": "9.01"})
if status not in (200, 201):
    fails("the change is refused: %d %s" % (status, answer))
status, answer = services.ask("DELETE", own)
time.sleep(0.5)
if status < 300 and services.get("/v1/symbols/ALPH/book")["bids"]:
    fails("the cancel is answered with %d (%s), and the order stays in the market" % (status, answer.get("status")))
