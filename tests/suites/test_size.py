"""The largest number of accounts, each with shares in 100 symbols. `config check` refuses what a day cannot hold."""

import re
import time

import pytest
from harness import LOOPBACK, Venue, config, refusal, rialto

ACCOUNTS_MAX = 60_000
FIRMS = 300


def large(accounts, symbols):
    """Accounts G000 and up, with 1,000 shares of each symbol. USER0 and USER1 trade for the first two."""
    settings = config.market([f"S{n}" for n in range(symbols)])
    settings["venue"] |= {"trial_day_seconds": 86_400, "linger_seconds": 1}
    settings["capacity"] |= {"price_pages_max": 4, "segment_mib": 16}
    settings["firm"] = [{"name": f"F{n}"} for n in range(FIRMS)]
    names = [f"{chr(ord('G') + n // 4096)}{n % 4096:03X}" for n in range(accounts)]
    settings["account"] = [
        {"name": name, "firm": f"F{n % FIRMS}", "cash": "100000", "shares": 1000} for n, name in enumerate(names)
    ]
    settings["session"] = [
        {"user": f"USER{n}", "firm": f"F{n}", "account": names[n], "allow": [LOOPBACK.address], "key": "01" * 32}
        for n in range(2)
    ]
    return settings


@pytest.mark.parametrize(
    ("accounts", "symbols", "reason"),
    [(ACCOUNTS_MAX + 1, 1, "must be at most 60000"), (ACCOUNTS_MAX, 600, "accounts x symbols must be at most")],
)
def test_a_venue_that_is_too_large_is_refused(accounts, symbols, reason):
    with Venue(large(accounts, symbols)) as venue:
        assert reason in refusal("config", "check", venue.nodes[0].file())


def free_cash_and_shares(day, account, symbol):
    text = rialto("replay", day, "--account", account)
    return re.search(r"cash free +(\S+)\n", text)[1], re.search(rf"{symbol} +(\S+) free", text)[1]


def test_the_largest_venue_trades_restarts_and_carries_its_holdings_over():
    settings = large(ACCOUNTS_MAX, symbols=100)
    for account in settings["account"][9::10]:
        del account["shares"]
        account["positions"] = {f"S{n}": 1000 + n for n in range(100)}
    with Venue(settings) as venue:
        (node,) = venue.nodes
        # Writing this file takes seconds, and `node.start` and `node.rialto` would write it each time.
        file = node.file()
        start = node.program, "run", "--config", file
        assert "60000 accounts" in rialto("config", "check", file)

        began = time.monotonic()
        node.process = venue.spawn("exchange", start)
        print(node.ready())
        rialto("order", "--config", file, "--user", "USER0", "sell", "S7", 40, "10.00")
        rialto("order", "--config", file, "--user", "USER1", "buy", "S7", 40, "10.00")
        node.stop()

        ends_soon = f"trial_day_seconds = {round(time.monotonic() - began) + 5}"
        file.write_text(file.read_text().replace("trial_day_seconds = 86400", ends_soon))
        node.process = venue.spawn("exchange", start)
        print(node.ready())
        node.process.expect(r"(?s)^ready.*^ready")
        node.stop()

        _, next_day = node.days()
        assert free_cash_and_shares(next_day, "G000", "S7") == ("100400.00", "960")
        assert free_cash_and_shares(next_day, "G001", "S7") == ("99600.00", "1,040")
        assert free_cash_and_shares(next_day, "G009", "S7") == ("100000.00", "1,007")
