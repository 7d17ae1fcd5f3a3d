"""SIGHUP replaces the API keys while the services run."""

import json
import signal

import pytest
from harness import Api, until
from harness.config import SECRET
from websockets.exceptions import ConnectionClosed
from websockets.sync.client import connect


def logins(api):
    """Path of each stream -> the message that logs in there."""

    def signed(path):
        headers = {name.lower(): value for name, value in api.headers("GET", path, b"").items()}
        return {name: headers[f"x-rialto-{name}"] for name in ("key", "timestamp", "signature")}

    user = {"type": "subscribe", "channels": ["user"], "product_ids": ["BETA-USD"]}
    return {
        "/v1/stream": {"op": "login"} | signed("/v1/stream"),
        "/feed": user | signed("/users/self/verify"),
        "/stream": {"action": "authenticate", "data": {"key_id": "passing-key", "secret_key": SECRET}},
    }


@pytest.mark.parametrize("path", ["/v1/stream", "/feed", "/stream"])
def test_the_stream_of_a_removed_key_ends(node, url, path):
    api = Api(url, "passing-key")

    def reload(status):
        node.file()
        node.services.process.signal(signal.SIGHUP)
        until(f"the key gets {status}", lambda: api.ask("GET", "/v1/balances")[0] == status)

    keys = node.config["serve"]["key"]
    keys.append({"id": "passing-key", "secret": SECRET, "account": "B001", "role": "read"})
    reload(200)
    with connect(url.replace("http", "ws") + path) as socket:
        socket.send(json.dumps(logins(api)[path]))
        answer = socket.recv(60)
        assert "error" not in answer and "unauthorized" not in answer
        keys.pop()
        reload(401)
        with pytest.raises(ConnectionClosed, match="1008"):
            while True:
                socket.recv(60)
