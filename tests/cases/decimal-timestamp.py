"""A user with a right clock signs with str(time.time()), as clients for Coinbase Exchange do. Another one uses milliseconds.

Right: seconds with decimals are accepted. Milliseconds are accepted, or the refusal says that they are the cause.
Nobody is told to set a clock that is right.
"""

import re
import time

from venue import Services, Venue, fails, settings, with_services

services = Services(Venue(with_services(settings())).must_be_ready())
services.place("buy", 1, "1.00")
wrong = []
for path in ("/accounts", "/v1/balances"):
    status, answer = services.ask("GET", path, timestamp="%.6f" % time.time())
    if status != 200:
        wrong.append("%s with decimals: %d %s" % (path, status, answer.get("detail")))
status, answer = services.ask("GET", "/v1/balances", timestamp=str(time.time_ns() // 10**6))
if status != 200 and not re.search(r"millis|\bms\b", answer.get("detail", "")):
    wrong.append("milliseconds are not named as the cause")
if wrong:
    fails("; ".join(wrong))
