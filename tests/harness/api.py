"""A client of the HTTP API (docs/api.md, docs/trading-api.md)."""

import base64
import hmac
import http.client
import json
import ssl
import time
import urllib.request
from contextlib import closing
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlsplit

from .config import SECRET
from .process import TIMEOUT_SECONDS


@dataclass(frozen=True)
class Api:
    """A listener of the services. With `key`, requests are signed."""

    url: str
    key: str | None = None
    secret: str = SECRET
    clock_offset_seconds: int = 0
    """How far the clock of the services is ahead of ours."""
    timestamp: str | None = None
    """Is signed and sent in place of the current time."""
    certificate: str | None = None
    """In PEM: the only one that is trusted, for a URL with https."""

    def headers(self, method: str, path: str, body: bytes) -> dict[str, str]:
        """The headers that sign a request."""
        if self.key is None:
            return {}
        if path.startswith("/v2/"):
            return {"APCA-API-KEY-ID": self.key, "APCA-API-SECRET-KEY": self.secret}
        now = self.timestamp or str(int(time.time()) + self.clock_offset_seconds)
        mac = hmac.digest(base64.b64decode(self.secret), (now + method + path).encode() + body, "sha256")
        signature = base64.b64encode(mac).decode()
        return {"X-Rialto-Key": self.key, "X-Rialto-Timestamp": now, "X-Rialto-Signature": signature}

    def connection(self) -> closing[http.client.HTTPConnection]:
        """For `with`: a connection that opens with its first request, and waits 10 s for an answer. It signs nothing."""
        address = urlsplit(self.url).netloc
        if self.certificate:
            trusted = ssl.create_default_context(cadata=self.certificate)
            return closing(http.client.HTTPSConnection(address, timeout=10, context=trusted))
        return closing(http.client.HTTPConnection(address, timeout=10))

    def ask(self, method: str, path: str, body: object = None) -> tuple[int | None, Any]:
        """One request: the status and the JSON of the answer, or (None, None) if no whole answer came."""
        data = b"" if body is None else json.dumps(body).encode()
        try:
            with self.connection() as connection:
                connection.request(method, path, data or None, self.headers(method, path, data))
                answer = connection.getresponse()
                return answer.status, json.loads(answer.read())
        except (OSError, http.client.HTTPException, ValueError):
            return None, None

    def insist(self, method: str, path: str, body: object = None) -> tuple[int | None, Any]:
        """Repeats a request while there is no answer, or one that says to try again."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while (answer := self.ask(method, path, body))[0] in (None, 429, 503):
            assert time.monotonic() < deadline, f"{method} {path}: still {answer} after {TIMEOUT_SECONDS} s"
            time.sleep(0.1)
        return answer

    def download(self, path: str) -> str:
        """The text of an answer in CSV, whose status must be 200."""
        request = urllib.request.Request(self.url + path, headers=self.headers("GET", path, b""))
        with urllib.request.urlopen(request, timeout=30) as answer:
            assert answer.headers["Content-Type"].startswith("text/csv")
            return str(answer.read().decode())

    def get(self, path: str) -> Any:
        """The JSON of an answer, whose status must be 200."""
        status, answer = self.insist("GET", path)
        assert status == 200, f"GET {path}: {status} {answer}"
        return answer
