"""A first trade in Python. docs/connect.md shows it."""

import rialto

with rialto.Broker("127.0.0.1:9001", user="BRVO01", key="03" * 32) as seller:
    seller.sell("ALPH", 100, "10.00")
with rialto.Broker("127.0.0.1:9001", user="ALFA01", key="01" * 32) as buyer:
    print(buyer.buy("ALPH", 40, "10.00").wait(timeout=5).executed)
with rialto.Feed("239.192.0.1:9101", "239.192.0.2:9102", repair="127.0.0.1:9103") as feed:
    print(feed.book("ALPH"))
