"""A user of ccxt has more trades, own trades and open orders than one answer holds, and asks for the next page.

Clients of this kind send `after`: the header CB-AFTER of the last answer or, for trades, the oldest trade_id that they have.
Right: these pages have each row once, and come to an end. A cursor is never ignored: that repeats one page for ever.
"""

from venue import Services, Venue, fails, settings, wait_for, with_services

COUNT, PAGE = 25, 10
services = Services(Venue(with_services(settings())).must_be_ready())
for _ in range(COUNT):
    services.trade(1, "10.00")
    services.place("buy", 1, "5.00")
wrong = []
for first, name in (
    ("/products/ALPH-USD/trades?", "trade_id"),
    ("/fills?product_id=ALPH-USD&", "trade_id"),
    ("/orders?status=open&", "id"),
):
    wait_for(lambda first=first: len(services.get(first + "limit=100")) == COUNT, "%d rows of %s" % (COUNT, first))
    rows, after = [], ""
    for _ in range(COUNT // PAGE + 2):
        page = services.get("%slimit=%d%s" % (first, PAGE, after))
        rows += [row[name] for row in page]
        cursor = services.headers["CB-AFTER"] or (page[-1].get("trade_id") if page else None)
        if not cursor:
            break
        after = "&after=%s" % cursor
    if len(rows) != COUNT or len(set(rows)) != COUNT:
        wrong.append(
            "%s gives %d of %d rows (%s)"
            % (
                first.split("?")[0],
                len(set(rows)),
                COUNT,
                "`after` is ignored" if after else "no CB-AFTER says that there are more",
            )
        )
if wrong:
    fails("; ".join(wrong))
