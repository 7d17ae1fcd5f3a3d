"""An operator puts nginx before the services, with the usual lines for WebSockets. The page then says "Connecting" for ever.

Without `proxy_set_header Host`, nginx sends the address of the services as Host; with `Host $host` it leaves out the port.
Either way Origin differs from Host, and each stream is refused. A browser does not show the reason of that refusal.
Right: the stream opens. Or the log of the services names the header Host, with the value that came.
"""

import base64
import http.client
import secrets
import time

from venue import Services, Venue, fails, settings, with_services

services = Services(Venue(with_services(settings())).must_be_ready())
services.place("buy", 1, "1.00")


def opens(host, origin):
    connection = http.client.HTTPConnection("127.0.0.1", services.port, timeout=10)
    connection.request(
        "GET",
        "/v1/stream",
        headers={
            "Host": host,
            "Origin": origin,
            "X-Forwarded-For": "127.0.0.1",
            "Connection": "Upgrade",
            "Upgrade": "websocket",
            "Sec-WebSocket-Version": "13",
            "Sec-WebSocket-Key": base64.b64encode(secrets.token_bytes(16)).decode(),
        },
    )
    return connection.getresponse().status == 101


if not opens("market.example:8443", "https://market.example:8443"):
    fails("no stream although Host and Origin agree")
if not opens("market.example", "https://market.example:8443"):
    time.sleep(2)
    if not any("host" in line.lower() and "market.example" in line for line in services.said.splitlines()):
        fails(
            "the page's stream is refused behind a proxy that sends Host without the port, and the log says nothing of it"
        )
