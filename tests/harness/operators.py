"""A client of the operator's page (docs/serve.md). It signs as the browser does."""

import http.client
import json
import secrets
import subprocess
import tempfile
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

# What stands before the 32 bytes of an Ed25519 key: RFC 8410, section 7.
PKCS8 = "302e020100300506032b657004220420"


@dataclass
class Operator:
    """One operator at the address `serve.operate`. `key` begins with 64 hexadecimal digits, as a key file does."""

    url: str
    name: str
    key: str
    headers: dict[str, str] = field(default_factory=dict)

    def ask(self, path: str, body: object = None) -> tuple[int, Any]:
        """GET, or POST with a body: the status and the JSON of the answer."""
        with closing(http.client.HTTPConnection(urlsplit(self.url).netloc, timeout=20)) as connection:
            method, data = ("GET", None) if body is None else ("POST", json.dumps(body))
            connection.request(method, path, data, self.headers)
            answer = connection.getresponse()
            return answer.status, json.loads(answer.read())

    def sign(self, digits: str) -> bytes:
        with tempfile.TemporaryDirectory() as directory:
            Path(directory, "key").write_bytes(bytes.fromhex(PKCS8 + self.key[:64]))
            Path(directory, "message").write_bytes(bytes.fromhex(digits))
            words = ["openssl", "pkeyutl", "-sign", "-rawin", "-keyform", "DER", "-inkey", "key", "-in", "message"]
            return subprocess.run(words, cwd=directory, capture_output=True, check=True).stdout

    def relay(self, **wish: object) -> tuple[int, Any]:
        """Has a request made, signs it, and has it sent."""
        status, made = self.ask("/v1/prepare", {"operator": self.name, **wish})
        if status != 200:
            return status, made
        return self.ask("/v1/send", {"ticket": made["ticket"], "signature": self.sign(made["bytes"]).hex()})

    def sign_in(self) -> None:
        status, answer = self.relay()
        assert status == 200, answer
        self.headers["Authorization"] = f"Bearer {answer['pass']}"

    def state(self) -> Any:
        """What the page shows."""
        self.sign_in()
        status, state = self.ask("/v1/state")
        assert status == 200, state
        return state

    def act(self, why: str, act_id: str | None = None, **deed: str) -> Any:
        """The answer to an act, which the exchange may have refused."""
        self.sign_in()
        status, answer = self.relay(deed=deed, why=why, id=act_id or secrets.token_hex(8))
        assert status == 200, answer
        return answer
