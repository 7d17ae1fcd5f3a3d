"""A user of ccxt protects a position with a stop loss. The field for it is one that the route does not know.

The field is ignored, and the shares are sold at once.
Right: no field of an order is ignored. The order waits for its price, or it is refused and the field is named.
"""

import time

from venue import Services, Venue, fails, settings, with_services

services = Services(Venue(with_services(settings())).must_be_ready())
services.place("buy", 100, "10.00", key="brvo")
services.place("buy", 1, "1.00")
order = {"type": "market", "side": "sell", "product_id": "ALPH-USD", "size": "100", "stopLossPrice": 9}
status, answer = services.ask("POST", "/orders", order)
time.sleep(0.5)
if services.get("/v1/symbols/ALPH/trades")["trades"]:
    fails("a sell with stopLossPrice 9 has traded at 10.00")
if status >= 300 and "stopLossPrice" not in str(answer):
    fails("the refusal does not name the field: %s" % answer)
