"""A day of mourning is declared. The operator removes its row from the calendar while the venue waits for that day.

The venue reads the file again by itself. Right: within some seconds the services say the same: clock and calendar of the
stock clients, and `next` of /v1/hours, which a venue that waits for its first day has too.
"""

import os
import time

from venue import Services, Venue, fails, folder, settings, wait_for, with_services

dates = [time.strftime("%Y-%m-%d", time.gmtime(time.time() + days * 86400)) for days in range(2, 60)]
tables, path = with_services(settings()), folder()
tables["venue"]["calendar"] = "days.csv"


def calendar(dates):
    with open(path + "/days.new", "w") as f:
        f.write("date,open,close\n" + "".join(date + ",09:30,16:00\n" for date in dates))
    os.rename(f.name, path + "/days.csv")


def wrong():
    told = {
        "next_open of /v2/clock": services.get("/v2/clock")["next_open"],
        "the first date of /v2/calendar": services.get("/v2/calendar")[0]["date"],
        "next of /v1/hours": (services.get("/v1/hours")["next"] or {}).get("at") or "null",
    }
    return ["%s is %s" % item for item in told.items() if not item[1].startswith(dates[1])]


calendar(dates)
venue = Venue(tables, path, seconds=0)
wait_for(lambda: dates[0] in venue.said, "the venue says that it waits for " + dates[0])
services = Services(venue)
calendar(dates[1:])
wait_for(lambda: dates[1] in venue.said, "the venue says that it waits for " + dates[1])
until = time.monotonic() + 10
while wrong() and time.monotonic() < until:
    time.sleep(0.5)
if wrong():
    fails("the venue waits for %s, but 10 s later %s" % (dates[1], "; ".join(wrong())))
