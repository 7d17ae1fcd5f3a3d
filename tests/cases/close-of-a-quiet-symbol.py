"""A symbol trades on one day and not on the next (few trade it, or the day is a Sunday). The services are stopped over the
following night, for a restart of the host.

Right: the symbol's previous close is its last price, as when the services keep running, and its shares keep their value.
"""

from venue import Services, Venue, fails, settings, with_days, with_services

venue = Venue(with_days(with_services(settings()))).must_be_ready()
services = Services(venue)


def figures():
    return (
        services.get("/v1/symbols/ALPH/statistics")["statistics"]["previous_close"],
        services.get("/v2/account")["equity"],
    )


services.trade(5, "7.00")
services.follow(venue.next_day())
before = figures()
if before[0] != "7.00":
    fails("previous_close is %s on the day after a trade at 7.00" % before[0])
services.stop()
day = venue.next_day()
services = Services(venue)
services.follow(day)
if figures() != before:
    fails(
        "after a day without trades and a start of the services, previous_close and equity are %s and %s instead of %s and %s"
        % (*figures(), *before)
    )
