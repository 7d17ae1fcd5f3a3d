"""schemathesis from PyPI asks every route of the OpenAPI document, on both listeners. No answer may be a server error,
undocumented, or against its schema. It runs after the stock clients, because it trades in every symbol."""

import base64
import shutil
import urllib.request
from pathlib import Path

import pytest
from harness import Api, run
from harness.config import SECRET

HERE = Path(__file__).parent
# One worker: with two threads, the parser of Python 3.11 fails now and then inside hypothesis.
OPTIONS = """--checks=all --phases=examples,coverage,fuzzing --max-examples=50 --seed=1 --no-color --workers=1
--generation-database=none --continue-on-failure --generation-with-security-parameters=false"""


@pytest.fixture(scope="module", autouse=True)
def orders_and_trades(node):
    api = Api(node.services.url("trading"), "suite-key-0")
    for n, (side, shares) in enumerate([("sell", 100), ("buy", 40), ("sell", 7), ("buy", 90)]):
        order = {"client_order_id": f"o-{n}", "symbol": "GAMA", "side": side, "shares": shares, "price": "10.00"}
        assert api.insist("POST", "/v1/orders", order)[0] == 201


@pytest.mark.parametrize("listener", ["market data", "trading"])
def test_answers_follow_the_document(node, listener):
    shutil.copy(HERE / "schemathesis.toml", node.directory)
    hooks = (
        {"SCHEMATHESIS_HOOKS": "signing", "PYTHONPATH": f"{HERE}:{HERE.parents[1]}"} if listener == "trading" else {}
    )
    document = node.services.url(listener) + "/v1/openapi.json"
    output = run("schemathesis", "run", document, *OPTIONS.split(), cwd=node.directory, env=hooks)
    print(*(line for line in output.splitlines() if "generated" in line or "Tested:" in line))


def test_logs_and_metrics_name_no_key_and_no_account(node):
    with urllib.request.urlopen(node.services.url("metrics"), timeout=10) as answer:
        metrics = answer.read().decode()
    assert "rialto_" in metrics
    secrets = [SECRET, base64.b64decode(SECRET).decode()]
    secrets += [session["key"] for session in node.config["session"]]
    secrets += [key[field] for key in node.config["serve"]["key"] for field in ("id", "account")]
    for text in (metrics, node.process.output(), node.services.process.output()):
        assert [secret for secret in secrets if secret in text] == []
