"""A venue lists BAC-L and BF/B, as docs/configuration.md shows. A user of ccxt looks for them.

ccxt cuts a product's id at each hyphen, and takes the first two parts as asset and currency. So BAC-L-USD is "BAC, paid
in L", BAC-L/USD does not exist, and the shares stand in the balance under a name that no market has.
Right: each product is an asset in USD, and /accounts uses the same name for it.
"""

from venue import Services, Venue, fails, settings, with_services

tables = with_services(settings())
tables["symbol"] += [{"name": "BAC"}, {"name": "BAC-L"}, {"name": "BF/B"}]
services = Services(Venue(tables).must_be_ready())
services.trade(1, "10.00")
held = {row["currency"] for row in services.get("/accounts")}
markets = {product["id"]: product["id"].split("-")[:2] for product in services.get("/products")}
wrong = [
    "%s as %s/%s" % (name, asset, currency)
    for name, (asset, currency) in markets.items()
    if currency != "USD" or asset not in held
]
if wrong or len({asset for asset, _ in markets.values()}) != len(tables["symbol"]):
    fails("ccxt reads %s; the balance has %s" % (", ".join(wrong or markets), ", ".join(sorted(held))))
