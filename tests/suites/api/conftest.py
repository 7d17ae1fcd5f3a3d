"""One venue for all stock clients. Each has a symbol and an account of its own, and trades with itself."""

import pytest
from harness import Api, Venue, config
from harness.config import SECRET

# A key has 100 requests a second, so schemathesis has several.
KEYS = {"alpaca-key": "A001", "ccxt-key": "B001"} | {f"suite-key-{n}": "C001" for n in range(20)}


@pytest.fixture(scope="session")
def node():
    settings = config.market(["ALPH", "BETA", "GAMA"])
    settings["venue"]["self_match"] = "none"
    for firm, account, symbol in (("ALFA", "A001", "ALPH"), ("BRVO", "B001", "BETA"), ("CHLY", "C001", "GAMA")):
        config.add_firm(settings, firm, account, f"{firm}01", cash="100000000.00", positions={symbol: 1_000_000})
    config.trading(settings, KEYS)
    settings["serve"]["key"].append({"id": "read-key", "secret": SECRET, "account": "B001", "role": "read"})
    settings["symbol"][1] |= {"price_min": "1.00", "price_max": "2000.00"}
    settings["serve"]["metrics"] = "127.0.0.1:0"
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        for key in ("alpaca-key", "ccxt-key", "suite-key-0"):  # until the services have logged in
            assert Api(node.services.url("trading"), key).insist("DELETE", "/v1/orders")[0] == 200
        yield node


@pytest.fixture
def url(node):
    return node.services.url("trading")
