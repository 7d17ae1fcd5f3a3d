"""A new user stops the venue in the evening, and types `rialto run` again on the next morning.

Right: it ends the old day, begins the new one and accepts orders, and it has dropped its privileges in that day as
well. Needs Debian's package faketime.
"""

import glob
import json
import os
import time

from venue import Venue, fails, settings


def wait_for(condition, what, seconds=15):
    until = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > until:
            fails("not within %d s: %s" % (seconds, what))
        time.sleep(0.05)


def sandbox():
    with open(status) as file:
        return (json.load(file)["sandbox"] or {}).get("system_calls") == "full"


library = glob.glob("/usr/lib/*/faketime/libfaketime.so.1") or fails("needs Debian's package faketime")
tables = settings()
a_day_ago = {"LD_PRELOAD": library[0], "FAKETIME": "-86400", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
yesterday = Venue(tables, env=a_day_ago).must_be_ready()
yesterday.stop()
venue = Venue(tables, yesterday.path)
status = os.path.join(venue.path, "data", time.strftime("%Y-%m-%d", time.gmtime()), "status.json")
wait_for(lambda: os.path.exists(status) or venue.process.poll() is not None, "the new day begins", 30)
if not os.path.exists(status):
    fails("`rialto run` ends with exit code %d instead of beginning the new day" % venue.process.returncode)
wait_for(lambda: venue.order("buy", "ALPH", 1, "1.00")[0] == 0, "an order on the new day")
wait_for(sandbox, "the new day runs in the sandbox")
