"""A program calls /v1/cancel-after every 20 s, as docs/trading-api.md advises, on one connection.

The server closes a connection after exactly 20 s without a request. Some calls cross with that, and the client gets
"Remote end closed connection without response". Libraries do not repeat a POST.
Right: a connection that has had a request stays open clearly longer than the usual pauses of programs. Here: 31 s.
"""

import http.client
import select
import time

from venue import Services, Venue, fails, settings, with_services

services = Services(Venue(with_services(settings())).must_be_ready())
services.place("buy", 1, "1.00")
connection, data = http.client.HTTPConnection("127.0.0.1", services.port, timeout=10), b'{"seconds": 60}'


def call():
    connection.request("POST", "/v1/cancel-after", data, services.signed("POST", "/v1/cancel-after", data))
    answer = connection.getresponse()
    text = answer.read()
    if answer.status != 200:
        fails("/v1/cancel-after: %d %s" % (answer.status, text))


call()
since = time.monotonic()
if select.select([connection.sock], [], [], 31)[0]:
    fails(
        "the server closes the connection %.1f s after its last answer, when the next call is due"
        % (time.monotonic() - since)
    )
call()
