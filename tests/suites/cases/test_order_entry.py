"""What brokers sent in OUCH. src/base/wire/ouch.md has the layouts and the codes."""

import pytest
from users import Broker

DEFAULTS = {
    "PostOnly": (12, b"N"),
    "PriceType": (6, b"L"),
    "CustomerType": (4, b"N"),
    "TradeNow": (16, b"N"),
    "SharesLocated": (25, b"N"),
    "Firm": (2, b"    "),
}
"""The tag and the default value of options."""
REPLACE_REFUSED = 200
"""The tag of the venue's own option of Canceled."""


@pytest.fixture
def broker(node):
    node.start()
    return Broker(node)


def option(tag, value):
    return bytes([1 + len(value), tag]) + value


def kinds(reports):
    return "".join(chr(report[0]) for report in reports)


def test_options_that_state_the_default_are_accepted(broker):
    """A broker's library for OUCH 5.0 writes options out that have their default value.

    Right: the order is accepted, as it is without them.
    """
    assert kinds(broker.buy(10, 10_0000)) == "A"
    answers = {name: kinds(broker.buy(10, 10_0000, options=option(*DEFAULTS[name]))) for name in DEFAULTS}
    assert answers == dict.fromkeys(DEFAULTS, "A")


def test_a_hidden_order_is_refused_where_there_are_none(broker):
    """A user asks for a hidden order at a venue that does not offer them.

    Right: it is rejected with the code for a bad display, and not shown to everybody.
    """
    reports = broker.buy(10, 10_0000, display=b"N")
    assert kinds(reports) == "J"
    assert int.from_bytes(reports[0][13:15]) == 0x0003


@pytest.mark.parametrize(
    ("shares", "price", "code"),
    [
        pytest.param(10, 10_0050, 0x001D, id="off the tick"),
        pytest.param(1_000_000, 10_0000, 0x0013, id="too many shares"),
        pytest.param(999_999, 10_0000, 0x0020, id="no funds"),
    ],
)
def test_a_refused_replace_has_its_reason(broker, shares, price, code):
    """A broker replaces an order, and is refused. The standard then cancels the old order, and has no field for the cause.

    Right: a program can tell the causes apart. Canceled has the code in an option, which old clients skip.
    """
    assert kinds(broker.buy(10, 10_0000)) == "A"
    reports = broker.replace(shares, price)
    assert kinds(reports) == "C"
    assert reports[0][20:] == option(REPLACE_REFUSED, code.to_bytes(2))
