"""A program that runs for days asks in the morning what became of an order of the day before. 4 of its 9 shares had traded.

It is told that there is no such order, so it asks for ever, or takes the order as never placed.
Right: the order's last state. Or a refusal that a program can tell from that of an unknown order (another status or code).
"""

from venue import Services, Venue, fails, settings, with_days, with_services

venue = Venue(with_days(with_services(settings()))).must_be_ready()
services = Services(venue)
services.place("sell", 4, "10.00", key="brvo")
order = services.place("buy", 9, "10.00")["id"]
services.follow(venue.next_day())
today = services.place("buy", 1, "1.00")["id"]
unknown = today[:-4] + "ffff"
wrong = []
for route, executed in (("/v1/orders/", "executed"), ("/orders/", "filled_size"), ("/v2/orders/", "filled_qty")):
    (status, answer), (never_status, never) = services.ask("GET", route + order), services.ask("GET", route + unknown)
    if status == 200 and float(answer[executed]) != 4:
        wrong.append("%s says that %s shares traded" % (route, answer[executed]))
    elif status != 200 and (status, answer.get("code")) == (never_status, never.get("code")):
        wrong.append("%s says %d %s" % (route, status, answer.get("code")))
if wrong:
    fails("an order of the day before, with 4 shares traded, is like one that never was: " + ", ".join(wrong))
