"""`rialto init` with tables as people save them (docs/founding.md)."""

import json
import re
import resource
import subprocess

import openpyxl
import pytest
from harness import Api, Venue, config, program, rialto, run, until

SYMBOLS = [("ALPH", "Société Älph; “A” €", 10.125, 0.1), ("BRK.B", "Berk, Inc.", 3200.0, 0.075)]
ACCOUNTS = [("00123456", "ALFA", 682147.54), ("10000002", "ALFA", 0), ("20000001", "BRVO", 250000)]
HOLDINGS = [("00123456", "ALPH", 50000), ("20000001", "ALPH", 1500), ("20000001", "BRK.B", 7)]
TABLES = {"symbols": SYMBOLS, "accounts": ACCOUNTS, "holdings": HOLDINGS}
PLAIN = ("symbol,name,reference,band_percent", "account,firm,cash", "account,symbol,shares")
USUAL = ("Ticker,Company Name,Price,Band percent", "Account No.,Member,Balance", "Account No.,Ticker,Quantity")


def as_text(directory, heads, separator, encoding, money, count, percent):
    forms = (str, lambda name: f'"{name}"', money, percent), (str, str, money), (str, str, count)
    for (name, rows), head, form in zip(TABLES.items(), heads, forms, strict=True):
        lines = [head.split(","), *([write(cell) for write, cell in zip(form, row, strict=True)] for row in rows)]
        (directory / name).write_bytes("".join(separator.join(line) + "\r\n" for line in lines).encode(encoding))
    return [word for name in TABLES for word in (f"--{name}", directory / name)]


def clean(directory):
    return as_text(directory, PLAIN, ",", "utf-8", "{:.4f}".format, str, lambda part: f"{100 * part:g}")


def western(directory):
    def german(text):
        return text.translate(str.maketrans(",.", ".,"))

    def money(amount):
        return german(f"{amount:,.3f}".removesuffix("0") + " €") if amount else "- €"

    tables = as_text(directory, USUAL, ";", "cp1252", money, lambda n: german(f"{n:,}"), lambda p: german(f"{p:.1%}"))
    assert "is not UTF-8" in refusal(directory, *tables)
    return [*tables, "--encoding", "windows-1252", "--decimal-sign", "comma"]


def unicode_text(directory):
    tables = as_text(directory, USUAL, "\t", "utf-16", "${:,.4f}".format, "{:,}".format, "{:.1%}".format)
    return [*tables, "--decimal-sign", "point"]


def workbook(directory):
    """One sheet for each table, below a title. An account's number is a number whose format has the leading zeros."""
    book = openpyxl.Workbook()
    for (name, rows), head in zip(TABLES.items(), USUAL, strict=True):
        sheet = book.create_sheet(name.title())
        for row in ([f"Our {name}"], [], head.split(","), *rows):
            sheet.append(row)
        for row in sheet.iter_rows(min_row=4):
            if name == "symbols":
                row[3].number_format = "0.0%"
            else:
                row[0].value, row[0].number_format = int(row[0].value), "00000000"
    book.save(directory / "venue.xlsx")
    return [word for name in TABLES for word in (f"--{name}", directory / "venue.xlsx")]


def founded(form):
    """The totals that `init` prints, and symbols and accounts of the running venue."""
    with Venue() as venue:
        home = venue.directory / "v"
        totals = rialto("init", home, *form(venue.directory))
        file = home / "rialto.toml"
        file.write_text(file.read_text().replace("[venue]\n", f'[venue]\nhot = "{venue.memory}/v"\n'))
        venue.spawn("exchange", [program("rialto"), "run", "--config", file]).expect("^ready")
        services = venue.spawn("services", [program("rialto"), "serve", "--config", file])
        api = Api(services.expect("^market data: (.*)\n")[1])
        symbols = until("the symbols", lambda: api.get("/v1/symbols")["symbols"])
        key = "--operator", "OP-1", "--key-file", home / "operators/OP-1.key", "--config", file, "--json"
        balances = [json.loads(rialto("admin", "limit", row[0], *key))["balances"] for row in ACCOUNTS]
        rules = [[row[key] for key in ("symbol", "company", "price_min", "price_max")] for row in symbols]
        return re.sub(" (USD|EUR)", "", totals).splitlines()[:4], rules, balances


def test_the_same_venue_comes_of_each_form():
    expected = founded(clean)
    assert "932,147.54" in expected[0][1] and [row[1] for row in expected[1]] == [row[1] for row in SYMBOLS]
    for form in workbook, western, unicode_text:
        assert founded(form) == expected, form.__name__


def refusal(directory, *tables):
    done = subprocess.run([program("rialto"), "init", directory / "v", *tables], capture_output=True, text=True)
    assert done.returncode == 1 and not (directory / "v").exists(), done.stdout
    return done.stderr.splitlines()[0]


@pytest.mark.parametrize(
    ("table", "text", "said"),
    [
        ("accounts", 'account,firm,cash,note\n00123456,ALFA,1,"old\n20000001,BRVO,2,\n', "accounts line 2: a quote"),
        ("symbols", "symbol,name\nALPH,A\nBRK.B,B\nTotal,\n", "symbols line 4, column symbol"),
        (
            "accounts",
            "account;firm;cash\n00123456;ALFA;250.000\n20000001;BRVO;12.50\n",
            "can mean thousands or decimals",
        ),
        ("accounts", "account,firm,cash,shares\n00123456,ALFA,1,5\n20000001,BRVO,2,\n", "line 2, column shares"),
        (
            "accounts",
            "account,firm,cash,currency\n00123456,ALFA,1,USD\n20000001,BRVO,2,JPY\n",
            'column currency = "JPY"',
        ),
        ("symbols", "symbol,price\nALPH,10 kr\nBRK.B,5 kr\n", "Name the venue's currency with --currency"),
        ("symbols", "symbol,refrence\nALPH,10\nBRK.B,5\n", "is nearly reference"),
        ("symbols", "symbol\nALPH\nBRK.B\nBAJAJFINSV\n", "Shorten it, or remove the row"),
    ],
)
def test_the_first_line_of_a_refusal_has_its_place_and_cause(tmp_path, table, text, said):
    tables = clean(tmp_path)
    (tmp_path / table).write_text(text)
    assert said in refusal(tmp_path, *tables)


def test_a_fault_in_a_workbook_names_its_row(tmp_path):
    tables = workbook(tmp_path)
    book = openpyxl.load_workbook(tmp_path / "venue.xlsx")
    book["Accounts"]["A5"] = 123456789012345678
    book.save(tmp_path / "venue.xlsx")
    assert 'venue.xlsx line 5, column account = "1.23457E+17": a spreadsheet' in refusal(tmp_path, *tables)


def test_a_list_of_an_exchange_is_taken(tmp_path):
    rows = [f"S{n}|{'Very long name ' * (n % 12)}Inc. - Common Stock|Q|100" for n in range(50)]
    lines = ["Symbol|Security Name|Market Category|Round Lot Size", *rows, "File Creation Time: 1231202621:31||"]
    (tmp_path / "listed.txt").write_text("\r\n".join(lines))
    said = rialto("init", tmp_path / "v", "--symbols", tmp_path / "listed.txt")
    assert "50 symbols" in said and "is cut to 120 bytes" in said and "line 52" in said


def test_a_start_without_enough_memory_says_how_much_it_needs(tmp_path):
    (tmp_path / "s").write_text("symbol\n" + "".join(f"S{n}\n" for n in range(5_569)))
    (tmp_path / "a").write_text("account,firm,cash\n" + "".join(f"{10_000 + n},ALFA,1\n" for n in range(6_000)))
    rialto("init", tmp_path / "v", "--symbols", tmp_path / "s", "--accounts", tmp_path / "a")
    done = subprocess.run(
        [program("rialto"), "run", "--config", tmp_path / "v/rialto.toml"],
        preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_AS, (2 << 30, 2 << 30)),
        capture_output=True,
        text=True,
        timeout=60,
    )
    assert done.returncode > 0 and "GiB of memory" in done.stderr and "ulimit -v" in done.stderr, done.stderr


ACCOUNTING = '_("$"* #,##0.00_);_("$"* \\(#,##0.00\\);_("$"* "-"??_);_(@_)'
CASH = [
    *((1234.5, code, "1,234.50 USD") for code in ("General", "0", "#,##0,", "0.00E+00", "# ?/?", "0.00_);(0.00)")),
    *((1234.5, code, "1,234.50 USD") for code in ('"$"#,##0.00', "[$$-409]#,##0.00", "[Blue]0.0", ACCOUNTING)),
    (1234.5, "#,##0.00\\ [$€-407]", "1,234.50 EUR"),
    (1234.5, "[$$-1009]#,##0.00", "1,234.50 CAD"),
    (1234.5, "[$¥-411]#,##0", "1,234.50 JPY"),
    (1234.5, "[$R-1C09]\\ #,##0.00", "1,234.50 ZAR"),
    (1234.5, "[$RM-4409]#,##0.00", "1,234.50 MYR"),
    (1234.5, "[$Ksh-441]#,##0.00", "1,234.50 KES"),
    (1234.5, '#,##0" Ft"', "1,234.50 HUF"),
    (1234.5, '"Rs."#,##0.00', "1,234.50 INR"),
    (0.005, "0.00", "0.0050 USD"),
    (0, ACCOUNTING, "0.00 USD"),
    ("=1000+234.5", "0.00", "1,234.50 USD"),
    *((2_500_000, code, None) for code in ('0.0,," M"', '0" thousand"', '[>999]0,"k";0')),
    *((46_519, code, None) for code in ("yyyy-mm-dd", "d-mmm-yy", 'yyyy"年"m"月"d"日"', "[$-411]ge.m.d", "h:mm:ss")),
    (-7.5, ACCOUNTING, None),
    (0.25, "0%", None),
    ("=1/0", "0.00", None),
]
"""An account's cash: its value, its format, and the total that `init` prints, or None for a refusal."""


def libreoffice(files, form, directory):
    profile = f"-env:UserInstallation=file://{directory.parent}/profile"
    run("soffice", profile, "--headless", "--convert-to", form, "--outdir", directory, *files, seconds=600)


def cash_of(home, table):
    """The cash of a new venue, or None if `init` refuses the table."""
    done = subprocess.run([program("rialto"), "init", home, "--accounts", table], capture_output=True, text=True)
    if done.returncode:
        assert done.returncode == 1 and f"{table.name} line 2, column cash" in done.stderr, done.stderr
        return None
    return re.search("  cash +(.*)", done.stdout)[1]


def test_a_cell_that_libreoffice_saved_gives_its_stored_value_and_its_currency(tmp_path):
    for number, (value, code, _) in enumerate(CASH):
        book = openpyxl.Workbook()
        for row in ("account", "firm", "cash", "opened"), (10000001, "ALFA", value, 46_519):
            book.active.append(row)
        book.create_sheet("Read me").append(["Opening balances"])
        book.active["C2"].number_format, book.active["D2"].number_format = code, "yyyy-mm-dd"
        book.save(tmp_path / f"{number}.xlsx")
    libreoffice(tmp_path.glob("*.xlsx"), "xlsx", tmp_path / "saved")
    for number, (value, code, expected) in enumerate(CASH):
        assert cash_of(tmp_path / f"v{number}", tmp_path / f"saved/{number}.xlsx") == expected, (value, code)
    never_computed = tmp_path / f"{[row[0] for row in CASH].index('=1000+234.5')}.xlsx"
    assert "cell C2: its formula has no computed result" in refusal(tmp_path, "--accounts", never_computed)


def test_the_currency_of_the_tables_becomes_the_venues(tmp_path):
    accounts = tmp_path / "accounts"
    accounts.write_text("account,firm,cash\n10000001,ALFA,€5000.00\n")
    assert "is not the venue's currency, CHF" in refusal(tmp_path, "--accounts", accounts, "--currency", "CHF")
    rialto("init", tmp_path / "v", "--accounts", accounts)
    assert config.read(tmp_path / "v/rialto.toml")["serve"]["settlement"] == {"currency": "EUR"}


def test_a_workbook_with_two_currencies_is_refused(tmp_path):
    tables = workbook(tmp_path)
    book = openpyxl.load_workbook(tmp_path / "venue.xlsx")
    book["Accounts"]["C4"].number_format, book["Accounts"]["C6"].number_format = "[$$-409]0.00", "[$$-1009]0"
    book.save(tmp_path / "venue.xlsx")
    assert 'line 6, column cash = "CAD": is not the venue' in refusal(tmp_path, *tables)


def test_a_workbook_is_refused_where_its_csv_would_say_something_else(tmp_path):
    def refused(change):
        tables = workbook(tmp_path)
        book = openpyxl.load_workbook(tmp_path / "venue.xlsx")
        change(book)
        book.save(tmp_path / "venue.xlsx")
        return refusal(tmp_path, *tables)

    assert "cell C5: it is merged with C4" in refused(lambda book: book["Symbols"].merge_cells("C4:C5"))
    assert "cell A6: it shows the error #N/A" in refused(lambda book: book["Symbols"].append(["#N/A"]))
    assert "cell A7: it is a number with" in refused(lambda book: book["Accounts"].append([12345.678, "ALFA", 1]))


def test_a_file_of_acts_does_not_split_twice(tmp_path):
    settings = config.example()
    settings["venue"] |= {"trial_day_seconds": 3600, "linger_seconds": 1}
    acts = tmp_path / "acts.csv"
    acts.write_text("act,symbol,new,old,per_share\nsplit,ALPH,4,2,\ndividend,BETA,,,0.25\n")
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        node.next_day(), node.status()
        assert "done: 2 of the 2" in node.rialto("admin", "apply", acts), "a file may be written a day ahead"
        node.next_day(), node.status()
        with pytest.raises(AssertionError, match=r"line 2: day \S+ has had this act"):
            node.rialto("admin", "apply", acts)
        assert "done: 2 of the 2" in node.rialto("admin", "apply", acts, "--act-id", 1)
        acts.write_text("act,symbol\nhalt,BETA\n\nhalt ALPH at once please\n")
        with pytest.raises(AssertionError, match="line 4: 1 fields"):
            node.rialto("admin", "apply", acts)
