"""Ten days in which tickers and account numbers change (docs/names.md). SEED=N plays one seed again.

The test keeps its own books by company and account, and compares them with what each firm gets from the services.
"""

import csv
import json
import os
import random
from collections import Counter
from dataclasses import dataclass, field, replace
from decimal import Decimal

import pyarrow.parquet
import pytest
from harness import LONG, Api, Venue, config, until

SEEDS = [int(os.environ["SEED"])] if "SEED" in os.environ else range(20 if LONG else 2)
FIRMS = ("ALFA", "BRVO", "CHLO")
DAYS = 10
CASH, SHARES = 100_000, 1_000


@dataclass(eq=False)
class Company:
    id: int
    ticker: str
    written: str | None
    """The ticker in its row; None = it has no row."""
    listed: bool = True
    former: list = field(default_factory=list)


@dataclass(eq=False)
class Account:
    number: str
    firm: str
    holdings: list
    """The companies that its row gives it shares of."""
    letters: str | None = None
    open: bool = True
    former: list = field(default_factory=list)
    former_firm: str | None = None


@dataclass(frozen=True)
class Trade:
    day: str
    company: Company
    ticker: str
    price: Decimal
    shares: int
    buyer: Account
    seller: Account
    firms: tuple


class Play:
    """A venue, and what has happened in it."""

    def __init__(self, venue, seed):
        self.dice, self.trades, self.created, self.assets = random.Random(seed), [], Counter(), {}
        self.corrected = []
        self.companies = [Company(n, f"C{n}", f"C{n}") for n in range(1, 6)]
        # The first account of each firm is its session's, and stays as it is.
        self.accounts = [Account(str(10_000 + n), FIRMS[n % 3], list(self.companies)) for n in range(9)]
        self.created |= {"cash": 9 * CASH, **{company.id: 9 * SHARES for company in self.companies}}
        settings = config.market([])
        for firm in FIRMS:
            config.add_firm(settings, firm, str(10_000 + FIRMS.index(firm)), f"{firm}01")
        config.operated(settings)
        settings["venue"] |= {"trial_day_seconds": 3600, "linger_seconds": 1}
        self.node = venue.add(settings)
        self.write_tables()
        self.node.start()
        self.serve()

    def write_tables(self):
        rows = [company for company in self.companies if company.written]
        accounts = [account for account in self.accounts if account.open]
        self.node.config["symbol"] = [
            # The prices number the trades, whatever a split has made of the last close.
            {"name": one.written, "company": f"Company {one.id}", "pause_percent": 0}
            for one in rows
        ]
        self.node.config["account"] = [
            {"number": one.number, "firm": one.firm, "cash": CASH}
            | {"positions": {company.written: SHARES for company in one.holdings if company.written}}
            | ({"name": one.letters} if one.former else {})
            for one in accounts
        ]
        config.trading(self.node.config, {one.number: one.number for one in accounts})
        for key in self.node.config["serve"]["key"]:
            key["firm_statements"] = True

    def admin(self, *words):
        return self.node.rialto("admin", *words, "--operator", "OP-1")

    def serve(self):
        self.node.services.start()
        self.url, self.day = self.node.services.url("trading"), self.node.days()[-1].name
        until("the day", lambda: Api(self.url).get("/v1/status").items() >= {"day": self.day, "trading": True}.items())
        letters = {
            row["account"]: row["letters"] for row in json.loads(self.admin("list", "accounts", "--json"))["accounts"]
        }
        for account in filter(lambda account: account.open, self.accounts):
            assert account.letters in (None, letters[account.number]), "an account's id never changes"
            account.letters = letters[account.number]
            until("its key", lambda account=account: self.api(account).ask("GET", "/v1/account")[0] == 200)
        assert len({account.letters for account in self.accounts}) == len(self.accounts)
        for company in filter(lambda company: company.listed, self.companies):
            asset = Api(self.url, "10000").get(f"/v2/assets/{company.ticker}")["id"]
            assert self.assets.setdefault(asset, company) is company
        assert len(self.assets) == len(self.companies), "each company has one asset id"

    def api(self, account):
        return Api(self.url, account.number)

    def next_day(self):
        self.write_tables()
        self.node.rialto("config", "check")
        self.node.next_day()
        # Before the services have read the new file, a key follows its account, and gets no other one.
        day = self.node.days()[-1].name
        until("the day", lambda: Api(self.url).get("/v1/status")["day"] == day)
        while self.corrected:
            account = self.corrected.pop()
            old = Api(self.url, account.former[-1])
            until(
                "its number", lambda old=old, now=account.number: old.ask("GET", "/v1/account")[1].get("account") == now
            )
        self.node.services.process.stop()
        self.serve()

    def holdings(self, account):
        return {row["symbol"]: row["shares"] for row in self.api(account).get("/v1/positions")["positions"]}

    def trade(self):
        """Each listed company trades once, at a price that no other trade has."""
        accounts = [account for account in self.accounts if account.open]
        held = {account: self.holdings(account) for account in accounts}
        for company in filter(lambda company: company.listed, self.companies):
            sellers = [account for account in accounts if held[account].get(company.ticker, 0) >= 9]
            buyers = [one for one in accounts if Decimal(self.api(one).get("/v1/balances")["available"]) > 1_000]
            if not sellers:
                continue
            seller = self.dice.choice(sellers)
            buyer = self.dice.choice([account for account in buyers if account is not seller])
            price, shares = Decimal(1_000 + len(self.trades)) / 100, self.dice.randint(1, 9)
            for account, side in (seller, "sell"), (buyer, "buy"):
                order = {"symbol": company.ticker, "side": side, "shares": shares, "price": str(price)}
                order["client_order_id"] = f"{side}{len(self.trades)}"
                status, answer = self.api(account).insist("POST", "/v1/orders", order)
                assert status in (200, 201) and answer["status"] != "rejected", answer
            firms = (buyer.firm, seller.firm)
            self.trades.append(Trade(self.day, company, company.ticker, price, shares, buyer, seller, firms))

    # Changes. Each returns False if it cannot be made today.

    def some_company(self):
        return self.dice.choice([one for one in self.assets.values() if one.listed and one.written == one.ticker])

    def some_account(self):
        return self.dice.choice([one for one in self.accounts[3:] if one.open and one.letters and one not in self.busy])

    def rename(self):
        company = self.some_company()
        company.former.append(company.ticker)
        company.ticker = f"R{company.id}X{len(company.former)}"
        self.admin("rename", company.former[-1], company.ticker)

    def delist(self):
        company = self.some_company()
        self.admin("delist", company.ticker, "3.50")
        company.former.append(company.ticker)
        company.listed = False

    def split(self):
        ticker = self.some_company().ticker
        self.admin("split", ticker, "3:2")
        self.admin("dividend", ticker, "0.25")

    def reuse_ticker(self):
        if not self.free_tickers:
            return False
        ticker = self.free_tickers.pop(self.dice.randrange(len(self.free_tickers)))
        self.companies.append(company := Company(len(self.companies) + 1, ticker, ticker))
        for account in self.accounts[:3]:
            account.holdings.append(company)
        self.created[company.id] += 3 * SHARES

    def correct_number(self):
        self.busy.append(account := self.some_account())
        self.corrected.append(account)
        account.former.append(account.number)
        account.number += "7"

    def move(self):
        self.busy.append(account := self.some_account())
        account.former_firm = account.firm
        account.firm = self.dice.choice([firm for firm in FIRMS if firm != account.firm])

    def close(self):
        self.busy.append(account := self.some_account())
        cash = self.api(account).get("/v1/balances")["available"]
        self.admin("withdraw", account.number, "--cash", cash, "--id", f"w{account.number}")
        for ticker, shares in self.holdings(account).items():
            if shares:
                self.admin(
                    "withdraw", account.number, "--shares", shares, "--symbol", ticker, "--id", ticker + account.number
                )
        account.open = False

    def reuse_number(self):
        if not self.free_numbers:
            return False
        number, firms = self.free_numbers.pop(self.dice.randrange(len(self.free_numbers)))
        other = self.dice.choice([one for one in FIRMS if one not in firms])
        self.accounts.append(Account(number, other, []))
        self.created["cash"] += CASH

    def older_table(self):
        """The row of a closed account and the old tickers come back, where nobody else has their names."""
        numbers = {number for number, _ in self.free_numbers}
        closed = [one for one in self.accounts if not one.open and one.number in numbers]
        renamed = [one for one in self.companies if one.listed and one.former and one.former[-1] in self.free_tickers]
        if not closed and not renamed:
            return False
        for account in closed[:1]:
            account.open = True
        for company in renamed:
            company.written = company.former[-1]
        self.free_numbers, self.free_tickers = [], []

    def begin_changes(self):
        """Notes the names that are free today, and brings the rows of yesterday's renames up to date."""
        taken = {name for one in self.companies for name in (one.written, one.listed and one.ticker)}
        self.free_tickers = sorted({name for one in self.companies for name in one.former} - taken)
        numbers = {one.number for one in self.accounts if one.open}
        had = {(name, (one.firm, one.former_firm or "")) for one in self.accounts for name in (*one.former, one.number)}
        self.free_numbers, self.busy = sorted(pair for pair in had if pair[0] not in numbers), []
        for company in self.companies:
            company.written = company.ticker if company.listed else None


def play(venue, seed):
    game = Play(venue, seed)
    first = [game.rename, game.rename, game.delist, game.close, game.close, game.correct_number, game.split, game.move]
    later = [game.reuse_ticker, game.reuse_ticker, game.reuse_number, game.reuse_number, game.split, game.rename]
    for changes in first, later:
        game.dice.shuffle(changes)
    waiting = [*first, game.older_table, *later]
    for _ in range(DAYS - 1):
        game.trade()
        game.begin_changes()
        for _ in range(3):
            if waiting and waiting[0]() is not False:
                waiting.pop(0)
        game.next_day()
    assert not waiting, "each kind of change was made"
    game.trade()
    return game


def check_companies(game):
    public, since = Api(game.url), "start=2000-01-01&limit=1000"
    listed = {row["company_id"]: row for row in public.get("/v1/companies")["companies"]}
    year = {row["symbol"]: row for row in public.get("/v1/statistics/year")["statistics"]}
    for company in game.companies:
        own = [trade for trade in game.trades if trade.company is company]
        assert listed[company.id]["symbol"] == (company.ticker if company.listed else None)
        later = {name for other in game.companies[company.id :] for name in (other.ticker, *other.former)}
        names = {f"id:{company.id}", company.ticker, *company.former} - later
        for name in names:
            trades = public.get(f"/v1/symbols/{name}/trades?{since}")["trades"]
            assert [Decimal(row["price"]) for row in reversed(trades)] == [trade.price for trade in own], name
            candles = public.get(f"/v1/symbols/{name}/candles?resolution=1d&{since}")["candles"]
            assert [Decimal(row["close"]) for row in candles] == [trade.price for trade in own], name
        if company.ticker in names:
            assert [Decimal(year[company.ticker][end]) for end in ("low", "high")] == [own[0].price, own[-1].price]
            assert len(public.get(f"/products/{company.ticker}-USD/trades")) == len(own)


def check_accounts(game):
    for account in filter(lambda account: account.open, game.accounts):
        api = game.api(account)
        own = [
            one
            for one in game.trades
            if (account, account.firm) in zip((one.buyer, one.seller), one.firms, strict=True)
        ]
        for route, rows in ("executions", "executions"), ("orders", "orders"):
            found = api.get(f"/v1/{route}?start=2000-01-01&limit=1000")[rows]
            assert [(row["symbol"], Decimal(row["price"])) for row in reversed(found)] == [
                (one.ticker, one.price) for one in own
            ]
        orders = Api(game.url, account.number).get("/v2/orders?status=all&direction=asc&after=2000-01-01T00:00:00Z")
        assert [game.assets[row["asset_id"]] for row in orders] == [trade.company for trade in own]
        for company in filter(lambda company: company.listed, game.companies):
            prices = [trade.price for trade in reversed(own) if trade.company is company]
            found = api.get(f"/v1/executions?start=2000-01-01&symbol={company.ticker}")["executions"]
            assert [Decimal(row["price"]) for row in found] == prices
            product = f"{company.ticker}-USD"
            fills = api.get(f"/fills?product_id={product}")
            assert [(row["product_id"], Decimal(row["price"])) for row in fills] == [
                (product, price) for price in prices
            ]


def check_statements(game, days):
    """Each opening balance is the closing one of the day before, with what the statement shows between them."""
    created, kinds = Counter(), set()
    for firm, account in zip(FIRMS, game.accounts, strict=False):
        api, balances = game.api(account), Counter()
        until("the reports", lambda api=api: api.get("/v1/statements")["days"] == days)
        for day in days:
            names = "cash", "positions", "adjustments", "changes", "executions"
            texts = [api.download(f"/v1/statements/{day}/{name}.csv") for name in names]
            assert not any(other in text for text in texts for other in FIRMS if other != firm)
            cash, positions, adjustments, changes, executions = (
                list(csv.DictReader(text.splitlines())) for text in texts
            )
            sides = [one.price for one in game.trades if one.day == day for side in one.firms if side == firm]
            assert [Decimal(row["price"]) for row in executions] == sides
            for row in changes:
                amount = Decimal(row["cash"] or row["shares"] or 0)
                balances[row["account_id"], row["company_id"]] += amount
                created[int(row["company_id"]) if row["company_id"] else "cash"] += amount * (row["kind"] == "created")
                kinds.add(row["kind"])
            rows = {(row["account_id"], row.get("company_id", "")): row for row in cash + positions}
            assert balances == Counter({key: Decimal(row["opening"]) for key, row in rows.items()}), (firm, day)
            assert all(Decimal(row["difference"]) == 0 for row in rows.values())
            balances = Counter({key: Decimal(row["exchange"]) for key, row in rows.items()})
            keys = {(row["account"], row.get("symbol")): key for key, row in rows.items()}
            for row in adjustments:
                balances[keys[row["account"], row["symbol"]]] += int(row["shares_after"]) - int(row["shares_before"])
                balances[keys[row["account"], None]] += Decimal(row["dividend"]) + Decimal(row["fraction"])
    assert created == game.created
    assert kinds == {"created", "ticker", "number", "moved in", "moved out"}


def check_files(game, days):
    """The files' ids link each trade to its company, and each side to its account."""
    for day in days:

        def table(part, name, day=day):
            """Without its times: Python has no type for nanoseconds."""
            rows = pyarrow.parquet.read_table(game.node.directory / f"serve/{part}/days/{day}/{name}.parquet")
            return rows.drop([it.name for it in rows.schema if pyarrow.types.is_timestamp(it.type)]).to_pylist()

        companies = {row["symbol"]: row["company_id"] for row in table("public", "companies")}
        accounts = {row["account"]: row["account_id"] for row in table("private", "accounts")}
        own = [trade for trade in game.trades if trade.day == day]
        assert [companies[row["symbol"]] for row in table("public", "trades")] == [one.company.id for one in own]
        buys = [row for row in table("private", "orders") if (row["event"], row["side"]) == ("executed", "buy")]
        assert [accounts[row["account"]] for row in buys] == [one.buyer.letters for one in own]


@pytest.mark.parametrize("seed", SEEDS)
def test_history_stays_with_its_owner_and_money_exists_once(seed):
    with Venue() as venue:
        game = play(venue, seed)
        check_companies(game)
        check_accounts(game)
        game.next_day()
        days = [day.name for day in game.node.days()[:-1]]
        assert len(days) == DAYS
        check_statements(game, days)
        check_accounts(game)
        check_files(game, days)


def test_the_past_of_a_renamed_firm_follows_it():
    with Venue() as venue:
        game = Play(venue, seed=1)
        game.trade()
        first, account = game.day, game.accounts[0]
        for row in game.node.config["firm"]:
            row["name"] = row["name"].replace("ALFA", "NEW")
        for row in game.node.config["session"]:
            row["firm"] = row["firm"].replace("ALFA", "NEW")
        for one in game.accounts:
            one.firm = one.firm.replace("ALFA", "NEW")
        game.trades = [replace(one, firms=tuple(it.replace("ALFA", "NEW") for it in one.firms)) for one in game.trades]
        assert any("NEW" in one.firms for one in game.trades)
        game.next_day()
        second = game.day
        game.next_day()
        check_accounts(game)

        def rows(day, file):
            return list(csv.DictReader(game.api(account).download(f"/v1/statements/{day}/{file}").splitlines()))

        until("the reports", lambda: game.api(account).get("/v1/statements")["days"] == [first, second])
        assert [row["firm"] for row in rows(first, "cash.csv")] == ["ALFA"] * 3
        assert sum(Decimal(row["cash"] or 0) for row in rows(second, "changes.csv")) == 0
