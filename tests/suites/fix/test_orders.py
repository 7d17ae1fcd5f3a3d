"""The stock QuickFIX engine trades in both versions of FIX, as docs/fix.md says.

D1 to D35 in a test's name are the order state matrices of FIX 4.2, appendix D. ALFA buys and BRVO sells. Each test has a
symbol of its own, must expect every message, and ends with a comparison of ALFA's drop copy.
"""

import re
import time
from dataclasses import dataclass

import pytest
from engine import VERSIONS, Engine, fields, show, timestamp
from harness import Node, faketime, until
from venues import add_login, market, running

SYMBOLS = [f"S{number:03}" for number in range(120)]
PARTLY = "20=0|- 150=1|F 39=1"
FILLED = "20=0|- 150=2|F 39=2 151=0"
CANCELED = "20=0|- 150=4 39=4 151=0"
REPLACED = "20=0|- 150=5"
REJECTED = "20=0|- 150=8 39=8 58=*"
STATUS = "20=3|- 17=0"


def with_logins(symbols):
    settings = market(symbols)
    add_login(settings, "ALFAFX", "ALFA")
    add_login(settings, "BRVOFX", "BRVO")
    add_login(settings, "ALFADC", "ALFA", drop_copy=True)
    return settings


@dataclass
class Market:
    node: Node
    alfa: Engine
    brvo: Engine
    copy: Engine

    def __post_init__(self):
        self.unused_symbols = iter(SYMBOLS)
        self.ids = (f"N{number}" for number in range(10_000))

    def admin(self, *words):
        return self.node.rialto("admin", *words)

    def offer(self, shares, price="10.00"):
        """BRVO enters a sell order."""
        self.brvo.enter(f"11={next(self.ids)} 54=2 38={shares} 44={price}")

    def sell(self, shares, price="10.00"):
        """The same, and it is filled at once."""
        self.offer(shares, price)
        while self.brvo.expect("8 32=*")[39] != "2":
            pass

    def bust(self, execution):
        """Takes back an execution of ALFA, and returns the report that BRVO gets."""
        self.admin("bust", re.fullmatch(r"\d{8}-(\d+)B", execution[17])[1])
        return self.brvo.expect(f"8 20=1|- 19={execution[17][:-1]}S")

    def cancel_all(self, engine, scope):
        """Returns all that comes before the answer. That comes from the exchange, so it follows all earlier reports."""
        request, earlier = next(self.ids), []
        engine.send(f"q 11={request} {scope}")
        while (message := engine.receive())[35] != "r" or message[11] != request:
            earlier.append(message)
        return earlier


@pytest.fixture(scope="module", params=VERSIONS)
def version(request):
    return request.param


@pytest.fixture(scope="module")
def shared(version):
    with (
        running(with_logins([*SYMBOLS, "IDLE"])) as node,
        Engine(node, "ALFAFX", version) as alfa,
        Engine(node, "BRVOFX", version) as brvo,
        Engine(node, "ALFADC", version) as copy,
    ):
        yield Market(node, alfa, brvo, copy)


@pytest.fixture
def venue(shared):
    traders = shared.alfa, shared.brvo
    shared.alfa.symbol = shared.brvo.symbol = shared.copy.symbol = next(shared.unused_symbols)
    shared.alfa.executions.clear()
    yield shared
    unexpected = [message for engine in traders for message in shared.cancel_all(engine, "530=1 55=IDLE")]
    for engine in traders:
        shared.cancel_all(engine, "530=7")
    copies = [shared.copy.receive() for _ in shared.alfa.executions]
    assert not list(map(show, unexpected))
    header = dict.fromkeys([9, 10, 34, 52, 56])
    assert [copy | header for copy in copies] == [own | header | {57: "ALFAFX"} for own in shared.alfa.executions]


@pytest.fixture
def alfa(venue):
    return venue.alfa


def test_d1_filled_order(venue, alfa):
    accepted = alfa.enter("11=X 38=100 44=10.00")
    order = f"11=X 37={accepted[37]} 1=A001 55={alfa.symbol} 54=1 38=100 40=2 44=10 59=0 60=*"
    venue.sell(20)
    alfa.expect(f"8 {order} {PARTLY} 32=20 31=10 14=20 151=80 6=10")
    venue.sell(10)
    alfa.expect(f"8 {order} {PARTLY} 32=10 31=10 14=30 151=70 6=10")
    venue.sell(70)
    alfa.expect(f"8 {order} {FILLED} 32=70 31=10 14=100 6=10")


@pytest.mark.parametrize(
    "order",
    [
        "38=100 44=10.00 55=NONE",
        "38=100 44=10.001",
        "38=100 44=10.00001",
        "38=100 44=-10",
        "38=100",
        "38=100 44=10.00 40=1",
        "38=100 44=10.00 99=11.00",
        "38=100 40=3",
        "44=10.00",
        "38=0 44=10.00",
        "38=1.5 44=10.00",
        "38=4294967396 44=10.00",
        "38=100 44=10.00 1=B001",
        "38=100 44=10.00 1=A002 54=2",
        "38=100 44=10.00 1=A002 54=5",
        "38=100 44=10.00 54=5 114=Y",
        "38=100 44=10.00 59=6",
        "38=100 44=10.00 59=3 110=50",
        "38=100 44=10.00 59=2",
        "38=100 44=10.00 167=FUT",
        "38=100 44=10.00 115=OTHER",
        *(f"38=100 44=10.00 {tags}" for tags in ("15=EUR", "100=XNYS", "63=2", "460=4", "22=8 48=IDLE", "75=20010203")),
        *(f"38=100 44=10.00 {tags}" for tags in ("18=1", "40=P", "59=5", "54=8", "211=0.01", "9999=X")),
    ],
)
def test_d1_rejected_order(alfa, order):
    alfa.send(f"D 11=X {order}", valid=False)
    alfa.expect(f"8 11=X {REJECTED} 37=NONE 103=* 14=0 151=0")


@pytest.mark.parametrize("side", ["5", "6"])
def test_a_short_sale_keeps_its_side(venue, alfa, side):
    assert alfa.enter(f"11=X 54={side} 114=N 38=100 44=10.00")[54] == side
    alfa.send(f"G 11=Y 41=X 54={side} 38=110 44=10.00")
    alfa.expect(f"8 11=Y 41=X {REPLACED} 54={side}")
    venue.brvo.enter(f"11={next(venue.ids)} 54=1 38=10 44=10.00")
    venue.brvo.expect(f"8 {FILLED}")
    alfa.expect(f"8 11=Y {PARTLY} 54={side}")
    alfa.send(f"F 11=Z 41=Y 54={side}")
    alfa.expect(f"8 11=Z 41=Y {CANCELED} 54={side} 14=10")


def test_fees_and_average_price(venue, alfa):
    venue.offer(7, "10.00")
    venue.offer(14, "10.01")
    alfa.enter("11=X 38=21 44=10.05 1=A002")
    first = alfa.expect(f"8 {PARTLY} 1=A002 32=7 31=10.00 6=10 12=0.021 13=3 851=-|2")
    venue.brvo.expect(f"8 {FILLED} 17={first[17][:-1]}S 12=-0.0143 13=3 851=-|1")
    second = alfa.expect(f"8 {FILLED} 32=14 31=10.01 12=0.042")
    venue.brvo.expect(f"8 {FILLED} 12=-0.0287")
    assert second[6] in ("10.006666", "10.006667")


def test_d3_cancel_of_an_order_without_executions(alfa):
    order = alfa.enter("11=X 38=100 44=10.00")[37]
    alfa.send(f"F 11=Y 41=X 37={order} 38=100")
    alfa.expect(f"8 11=Y 41=X 37={order} {CANCELED} 38=100 14=0")
    alfa.send("F 11=Z 41=X")
    alfa.expect(f"9 11=Z 41=Y 37={order} 39=4 434=1 102=0")


def test_d3_refused_cancels(alfa):
    alfa.enter("11=X 38=100 44=10.00")
    alfa.send("F 11=Y 41=UNKNOWN")
    alfa.expect("9 11=Y 41=UNKNOWN 37=NONE 39=8 434=1 102=1")
    for number, other in enumerate(["54=2", "55=IDLE", "37=1", "1=A002"]):
        alfa.send(f"F 11=Z{number} 41=X {other}")
        alfa.expect(f"9 11=Z{number} 41=X 39=0 434=1 102=2 58=*")


def test_d4_cancel_of_a_partly_filled_order(venue, alfa):
    alfa.enter("11=X 38=100 44=10.00")
    venue.sell(60)
    alfa.send("F 11=Y 41=X")
    alfa.expect(f"8 11=X {PARTLY} 14=60 151=40")
    alfa.expect(f"8 11=Y 41=X {CANCELED} 38=100 14=60 6=10")


@pytest.mark.parametrize(
    ("request_", "answer"),
    [("F 11=Y 41=X", "434=1"), ("G 11=Y 41=X 38=120 44=10.00", "434=2"), ("G 11=Y 41=X 38=100 44=10.01", "434=2")],
    ids=["d5", "d8", "d9"],
)
def test_d5_d8_d9_the_order_is_filled_first(venue, alfa, request_, answer):
    venue.offer(100)
    alfa.send("D 11=X 38=100 44=10.00")
    alfa.send(request_)
    alfa.expect("8 11=X 150=0")
    alfa.expect(f"8 11=X {FILLED} 14=100")
    alfa.expect(f"9 11=Y 41=X 39=2 102=0 {answer}")
    venue.brvo.expect(f"8 {FILLED}")


def test_d6_more_shares_go_to_the_back(venue, alfa):
    order = alfa.enter("11=X 38=100 44=10.00")[37]
    alfa.enter("11=OTHER 38=5 44=10.00")
    alfa.send("G 11=Y 41=X 38=110 44=10.00")
    alfa.expect(f"8 11=Y 41=X 37={order} {REPLACED} 39=5|0 38=110 14=0 151=110")
    venue.sell(15)
    alfa.expect(f"8 11=OTHER {FILLED}")
    alfa.expect(f"8 11=Y 37={order} {PARTLY} 38=110 14=10 151=100")


def test_d7_more_shares_for_a_partly_filled_order(venue, alfa):
    alfa.enter("11=X 38=100 44=10.00")
    venue.sell(11)
    alfa.send("G 11=Y 41=X 38=120 44=10.00")
    alfa.expect(f"8 11=X {PARTLY} 38=100 14=11 151=89")
    alfa.expect(f"8 11=Y 41=X {REPLACED} 39=1 38=120 14=11 151=109 6=10")
    venue.sell(109)
    alfa.expect(f"8 11=Y {FILLED} 38=120 14=120")


def test_d10_fewer_shares_keep_the_place(venue, alfa):
    order = alfa.enter("11=X 38=100 44=10.00")[37]
    alfa.enter("11=OTHER 38=100 44=10.00")
    venue.sell(15)
    alfa.send("G 11=Y 41=X 38=80 44=10.00")
    alfa.expect(f"8 11=X {PARTLY} 14=15 151=85")
    alfa.expect(f"8 11=Y 41=X 37={order} {REPLACED} 39=1 38=80 14=15 151=65")
    venue.sell(66)
    alfa.expect(f"8 11=Y 37={order} {FILLED} 38=80 32=65 14=80")
    alfa.expect(f"8 11=OTHER {PARTLY} 32=1")


@pytest.mark.parametrize("shares", [70, 60], ids=["d11", "d12"])
def test_d11_d12_no_more_than_the_executed_shares(venue, alfa, shares):
    alfa.enter("11=X 38=100 44=10.00")
    venue.sell(70)
    alfa.send(f"G 11=Y 41=X 38={shares} 44=10.00")
    alfa.expect(f"8 11=X {PARTLY}")
    alfa.expect(f"8 11=Y 41=X {REPLACED} 39=2 38=70 14=70 151=0")
    venue.offer(1)


def test_d13_one_replace_after_another(venue, alfa):
    alfa.enter("11=X 38=100 44=10.00")
    venue.sell(10)
    alfa.expect(f"8 11=X {PARTLY}")
    alfa.send("G 11=Y 41=X 38=80 44=11.00")
    alfa.expect(f"8 11=Y 41=X {REPLACED} 39=1 38=80 44=11 14=10 151=70")
    venue.sell(10)
    alfa.expect(f"8 11=Y {PARTLY} 31=11 14=20 151=60 6=10.5")
    alfa.send("G 11=Z 41=Y 38=60")
    alfa.expect(f"8 11=Z 41=Y {REPLACED} 39=1 38=60 44=11 14=20 151=40 6=10.5")
    venue.sell(40)
    alfa.expect(f"8 11=Z {FILLED} 14=60")


def test_d14_d15_a_refused_replace_leaves_the_order_and_its_place(venue, alfa):
    order = alfa.enter("11=X 38=100 44=10.00")[37]
    alfa.enter("11=OTHER 38=100 44=10.00")
    # The gateway can refuse the first ones. Only the exchange knows the tick and the account's cash.
    changes = ["54=2", "55=IDLE", "1=A002", "59=1", "59=7", "111=10", "18=6", "40=4 99=11"]
    changes += ["44=10.001", "38=99000 44=1000"]
    for number, change in enumerate(changes):
        alfa.send(f"G 11=R{number} 41=X 38=100 44=10.00 {change}")
        alfa.expect(f"9 11=R{number} 41=X 37={order} 39=0 434=2 102=2 58=*")
    venue.admin("halt", alfa.symbol)
    alfa.send("G 11=HALTED 41=X 38=200 44=10.00")
    alfa.expect("9 11=HALTED 41=X 39=0 434=2 102=2")
    venue.admin("resume", alfa.symbol)
    venue.sell(10)
    alfa.expect(f"8 11=X {PARTLY} 38=100 44=10 151=90")
    alfa.send("G 11=Z 41=X 38=60 44=10.01")
    alfa.expect(f"8 11=Z 41=X {REPLACED} 39=1 38=60 151=50")


def test_d16_requests_that_do_not_wait_for_answers(alfa):
    for request in ("D 11=W 38=100 44=10", "G 11=X 41=W 38=80 44=10", "G 11=Y 41=X 38=70 44=9", "F 11=Z 41=Y"):
        alfa.send(request)
    order = alfa.expect("8 11=W 150=0")[37]
    alfa.expect(f"8 11=X 41=W 37={order} {REPLACED} 39=5|0 38=80 151=80")
    alfa.expect(f"8 11=Y 41=X 37={order} {REPLACED} 39=5|0 38=70 44=9 151=70")
    alfa.expect(f"8 11=Z 41=Y 37={order} {CANCELED} 38=70")


@pytest.mark.parametrize("change", ["44=10.05", "40=1", "44=10.05 59=3"])
def test_a_replace_that_trades(venue, alfa, change):
    venue.offer(40, "10.05")
    alfa.enter("11=X 38=100 44=10.00")
    alfa.send(f"G 11=Y 41=X 38=100 {change}")
    alfa.expect(f"8 11=Y 41=X {REPLACED} {change}")
    alfa.expect(f"8 11=Y {PARTLY} 32=40 31=10.05 151=60")
    if change != "44=10.05":
        alfa.expect(f"8 11=Y {CANCELED} 14=40")
    venue.brvo.expect(f"8 {FILLED}")


@pytest.mark.parametrize(
    "kind",
    [
        "59=0",
        "59=1",
        "59=6 126={time}",
        "59=6 432={date}",
        "111=10",
        "111=0",
        "18=6",
        "40=4 99=11",
        "40=B",
        "2964=3",
        "2362=G1",
    ],
)
def test_a_replace_keeps_the_kind_of_an_order(alfa, kind):
    kind = kind.format(time=timestamp(3600), date=timestamp(5 * 86_400)[:8])
    accepted = alfa.enter(f"11=0 38=100 44=10.00 {kind}")
    terms = show({tag: accepted.get(tag, "-") for tag in (37, 40, 59, 99, 111, 126, 432, 2362)})
    for number, change in enumerate(["38=100 44=10", "38=80 44=10", "38=90 44=10", "38=90 44=9"], 1):
        alfa.send(f"G 11={number} 41={number - 1} {change} {kind}")
        alfa.expect(f"8 11={number} 41={number - 1} {REPLACED} {change} 151={fields(change)[38]} {terms}")


def test_d19_an_operator_cancels(venue, alfa):
    alfa.enter("11=X 38=100 44=10.00")
    venue.sell(10)
    alfa.expect(f"8 {PARTLY}")
    venue.admin("cancel", "--symbol", alfa.symbol)
    alfa.expect(f"8 11=X 41=- {CANCELED} 14=10 58=*")


def test_d22_a_repeated_id_is_refused(venue, alfa):
    order = alfa.enter("11=X 38=100 44=10.00")[37]
    venue.sell(10)
    alfa.expect(f"8 {PARTLY}")
    alfa.send("D 11=X 38=500 44=11.00")
    alfa.expect(f"8 11=X 37={order} 150=8 39=1 103=6 38=100 44=10 14=10 151=90")
    for request, answer in (("F 11=X 41=X", "434=1"), ("G 11=X 41=X 38=50 44=10.00", "434=2")):
        alfa.send(request)
        alfa.expect(f"9 11=X 41=X 39=1 102=2|6 {answer}")
    alfa.send("F 11=Y 41=X")
    alfa.expect(f"8 11=Y {CANCELED} 38=100")
    for used in "XY":
        alfa.send(f"D 11={used} 38=100 44=10.00")
        alfa.expect(f"8 11={used} 150=8 103=6")


def test_ids_of_64_characters_that_differ_in_the_last(alfa):
    first, second, third = ("x" * (63 - len(alfa.symbol)) + last for last in "123")
    alfa.enter(f"11={first} 38=1 44=10.00")
    alfa.enter(f"11={second} 38=2 44=10.00")
    alfa.send(f"F 11={third} 41={first}")
    alfa.expect(f"8 11={third} 41={first} {CANCELED} 38=1")
    alfa.send(f"D 11={second}4 38=1 44=10.00")
    alfa.expect(f"8 {REJECTED}")


def test_d24_d26_status(venue, alfa):
    alfa.send("H 11=X")
    alfa.expect(f"8 11=X {STATUS} 150=8|I 39=8 103=5")
    alfa.send("D 11=X 38=100 44=10.00")
    alfa.send("H 11=X")
    alfa.expect("8 11=X 150=0")
    alfa.expect(f"8 11=X {STATUS} 150=0|I 39=0 14=0 151=100")
    venue.sell(20)
    alfa.expect(f"8 {PARTLY}")
    alfa.send("G 11=Y 41=X 38=90 44=10.00")
    alfa.expect(f"8 {REPLACED}")
    for name in "XY":
        alfa.send(f"H 11={name} 790={'-' if alfa.version == 'FIX.4.2' else 'ASKED'}")
        alfa.expect(f"8 {STATUS} 150=1|I 39=1 38=90 14=20 151=70 6=10 790=-|ASKED")
    venue.sell(70)
    alfa.expect(f"8 {FILLED}")
    alfa.send("H 11=Y")
    alfa.expect(f"8 11=Y {STATUS} 150=2|I 39=2 38=90 14=90 151=0")
    alfa.send("H 11=Y 54=2")
    alfa.expect(f"8 {STATUS} 39=8 103=5")


def test_d31_an_order_that_is_sent_again(alfa):
    order = alfa.enter("11=X 38=100 44=10.00")[37]
    alfa.send("D 97=Y 11=X 38=100 44=10.00")
    alfa.expect(f"8 11=X 37={order} {STATUS} 150=0|I 39=0 151=100")
    alfa.enter("97=Y 11=Y 38=150 44=10.00")


@pytest.mark.parametrize(
    ("kind", "other"),
    [
        ("59=3", "59=4"),
        ("59=4", "59=3"),
        ("59=3 110=100", "59=3"),
        ("59=3 111=0", "59=3"),
        ("59=1", "59=6 432={date}"),
        ("59=6 432={date}", "59=1"),
        ("59=6 432={date} 111=10", "59=6 432={later} 111=10"),
        ("59=6 126={time}", "59=0"),
        ("111=10", "111=20"),
        ("111=100", ""),
        ("111=0", ""),
        ("18=6", ""),
        ("40=4 99=11", "40=4 99=12"),
        ("40=B", ""),
        ("2964=0", ""),
        ("2964=3", "2964=4"),
        ("2362=A", "2362=B"),
        ("2362=A", ""),
        ("{capacity}=A", ""),
    ],
)
def test_only_an_order_of_the_same_kind_is_a_repeat(alfa, kind, other):
    times = {"time": timestamp(3600), "date": timestamp(5 * 86_400)[:8], "later": timestamp(6 * 86_400)[:8]}
    capacity = 47 if alfa.version == "FIX.4.2" else 528
    kind, other = kind.format(capacity=capacity, **times), other.format(**times)
    order = alfa.enter(f"11=X 38=100 44=10.00 {kind}")[37]
    if fields(kind).get(59) in ("3", "4"):
        alfa.expect(f"8 11=X {CANCELED}")
    alfa.send(f"D 97=Y 11=X 38=100 44=10.00 {kind}")
    alfa.expect(f"8 11=X 37={order} {STATUS}")
    alfa.send(f"D 97=Y 11=X 38=100 44=10.00 {other}")
    alfa.expect("8 11=X 150=8 103=6")


def test_d32_fill_or_kill(venue, alfa):
    venue.offer(50)
    for name, kind in (("X", "59=4"), ("Y", "59=3 110=51")):
        alfa.enter(f"11={name} 38=51 44=10.00 {kind}")
        alfa.expect(f"8 11={name} {CANCELED} 14=0")
    alfa.enter("11=Z 38=50 44=10.00 59=4")
    alfa.expect(f"8 11=Z {FILLED} 59=4")
    venue.brvo.expect(f"8 {FILLED}")


@pytest.mark.parametrize("kind", ["44=10.00 59=3", "40=1"], ids=["d33", "market"])
def test_d33_immediate_orders(venue, alfa, kind):
    venue.offer(10)
    alfa.enter(f"11=X 38=100 {kind}")
    alfa.expect(f"8 11=X {PARTLY} {kind} 31=10 151=90")
    alfa.expect(f"8 11=X 41=- {CANCELED} 14=10 58=*")
    venue.brvo.expect(f"8 {FILLED}")


def test_d34_busts_of_a_filled_order(venue, alfa):
    venue.offer(10, "10.00")
    venue.offer(90, "11.00")
    alfa.enter("11=X 38=100 44=11.00")
    first, second = alfa.expect(f"8 {PARTLY}"), alfa.expect(f"8 {FILLED} 6=10.9")
    venue.brvo.expect(f"8 {FILLED}")
    venue.brvo.expect(f"8 {FILLED}")
    assert venue.bust(first)[12] == "0.0205"
    alfa.expect(f"8 11=X 20=1|- 150=4|H 39=4 19={first[17]} 32=10 31=10 12=-0.03 38=100 14=90 151=0 6=11")
    venue.bust(second)
    alfa.expect(f"8 11=X 20=1|- 150=4|H 39=4 19={second[17]} 32=90 31=11 12=-0.27 38=100 14=0 151=0 6=0")
    alfa.send("H 11=X")
    alfa.expect(f"8 {STATUS} 39=4 14=0 151=0")


def test_d35_bust_of_a_canceled_order(venue, alfa):
    alfa.enter("11=X 38=100 44=10.00")
    venue.sell(50)
    execution = alfa.expect(f"8 {PARTLY}")
    alfa.send("F 11=Y 41=X")
    alfa.expect(f"8 {CANCELED} 14=50")
    venue.bust(execution)
    bust = alfa.expect(f"8 11=Y 37={execution[37]} 20=1|- 150=4|H 39=4 19={execution[17]} 38=100 14=0 151=0")
    bust[11] = "X"  # What the drop copy must have: it does not know the ids of cancels.


def test_an_open_order_continues_after_a_bust(venue, alfa):
    alfa.enter("11=X 38=100 44=10.00")
    venue.sell(40)
    execution = alfa.expect(f"8 {PARTLY}")
    venue.bust(execution)
    alfa.expect("8 11=X 20=1|- 150=0|H 39=0 38=100 14=0 151=60 12=0.082")
    alfa.send("G 11=Y 41=X 38=100 44=10.01")
    alfa.expect(f"8 11=Y {REPLACED} 38=100 14=0 151=60")
    venue.sell(10)
    alfa.expect(f"8 11=Y {PARTLY} 14=10 151=50 6=10.01")


@pytest.mark.parametrize("kind", ["40=3 99=10.05", "40=4 99=10.05 44=10.10"], ids=["stop", "stop limit"])
def test_stops(venue, alfa, kind):
    venue.offer(1, "10.05")
    venue.offer(30, "10.10")
    assert fields(kind).keys() <= alfa.enter(f"11=X 38=30 {kind}").keys()
    alfa.enter("11=TRIGGER 38=1 44=10.05")
    alfa.expect(f"8 11=TRIGGER {FILLED}")
    alfa.expect(f"8 11=X 150=D 39=0 378=4|99 {kind} 151=30 58=*")
    alfa.expect(f"8 11=X {FILLED} 31=10.10")
    venue.brvo.expect(f"8 {FILLED}")
    venue.brvo.expect(f"8 {FILLED}")


def test_iceberg_and_hidden_orders_trade_behind_shown_shares(venue, alfa):
    alfa.enter("11=HIDDEN 38=5 44=10.00 111=0")
    alfa.enter("11=ICEBERG 38=20 44=10.00 111=10")
    alfa.enter("11=SHOWN 38=5 44=10.00")
    venue.sell(30)
    alfa.expect(f"8 11=ICEBERG {PARTLY} 111=10 32=10 151=10")
    alfa.expect(f"8 11=SHOWN {FILLED} 111=-")
    alfa.expect(f"8 11=ICEBERG {FILLED} 32=10")
    alfa.expect(f"8 11=HIDDEN {FILLED} 111=0")


def test_post_only(venue, alfa):
    venue.offer(10)
    alfa.enter("11=X 38=10 44=9.99 18=6")
    alfa.enter("11=Y 38=10 44=10.00 18=6")
    alfa.expect(f"8 11=Y {CANCELED} 14=0 58=*")
    alfa.send("G 11=Z 41=X 38=10 44=10.00")
    alfa.expect("9 11=Z 41=X 39=0 434=2 102=2 58=*")
    alfa.send("F 11=W 41=X")
    alfa.expect(f"8 11=W {CANCELED} 14=0")


def test_good_till_a_time(alfa):
    alfa.enter(f"11=X 38=10 44=10.00 59=6 126={timestamp(3600)}")
    alfa.send(f"D 11=PAST 38=10 44=10.00 59=6 126={timestamp(-5)}")
    alfa.expect(f"8 11=PAST {REJECTED}")
    alfa.enter(f"11=Y 38=10 44=10.00 59=6 126={timestamp(3)}")
    alfa.expect("8 11=Y 150=C 39=C 151=0 59=6 126=*")


def test_on_open(venue, alfa):
    venue.admin("call", alfa.symbol)
    venue.offer(10)
    alfa.enter("11=X 38=30 44=10.00 59=2")
    venue.admin("uncross", alfa.symbol)
    alfa.expect(f"8 11=X {PARTLY} 59=2 32=10 31=10 12=0.01 851=-")
    alfa.expect(f"8 11=X {CANCELED} 14=10")
    venue.brvo.expect(f"8 {FILLED} 12=0.01")


@pytest.mark.parametrize(
    ("instruction", "reports"),
    [
        (0, [f"11=OLD {PARTLY}", f"11=NEW {FILLED}"]),
        (1, [f"11=NEW {CANCELED}"]),
        (2, [f"11=OLD {CANCELED}"]),
        (3, [f"11=OLD {CANCELED}", f"11=NEW {CANCELED}"]),
        (4, ["11=OLD 150=D 39=0 378=5 38=70 151=70", f"11=NEW {CANCELED}"]),
    ],
    ids=["none", "incoming", "resting", "both", "decrement"],
)
def test_self_match_prevention(alfa, instruction, reports):
    alfa.enter("11=OLD 38=100 44=10.00")
    alfa.enter(f"11=NEW 54=2 38=30 44=10.00 2964={instruction}")
    for report in reports:
        alfa.expect(f"8 {report}")


def test_a_replace_after_a_decrement_has_its_order_qty(alfa):
    alfa.enter("11=OLD 38=100 44=10.00")
    alfa.enter("11=NEW 54=2 38=30 44=10.00 2964=4")
    alfa.expect("8 11=OLD 150=D 38=70 151=70")
    alfa.expect(f"8 11=NEW {CANCELED}")
    alfa.send("G 11=MOVED 41=OLD 38=70 44=9.99")
    alfa.expect(f"8 11=MOVED {REPLACED} 38=70 151=70")
    alfa.send("G 11=FEWER 41=MOVED 38=50 44=9.99")
    alfa.expect(f"8 11=FEWER {REPLACED} 38=50 151=50")


def test_prevention_holds_within_a_group(alfa):
    alfa.enter("11=OLD 38=100 44=10.00 1=A002 2362=A")
    alfa.enter("11=SAME 54=2 38=30 44=10.00 2964=1 2362=A")
    alfa.expect(f"8 11=SAME {CANCELED} 2362=A")
    alfa.send(f"D 11=LONG 55={alfa.symbol} 54=2 40=2 38=30 44=10.00 2362=ABC")
    assert "1 or 2 characters" in alfa.expect("8 11=LONG 39=8")[58]
    alfa.enter("11=OTHER 54=2 38=30 44=10.00 2964=1 2362=B")
    alfa.expect(f"8 11=OLD {PARTLY} 2362=A")
    alfa.expect(f"8 11=OTHER {FILLED} 2362=B")


def test_mass_cancel(venue, alfa):
    venue.offer(1, "12.00")
    alfa.enter("11=SELL 38=1 44=11.00 54=2")
    alfa.enter("11=ACCOUNT 38=1 44=10.00 1=A002")
    alfa.enter("11=SYMBOL 38=1 44=10.00")
    alfa.enter("11=LAST 38=1 44=10.00 55=IDLE 59=1")
    symbol = f"530=1 55={alfa.symbol}"
    for order, scope in {
        "SELL": f"{symbol} 54=2",
        "ACCOUNT": "530=7 1=A002",
        "SYMBOL": symbol,
        "LAST": "530=7",
    }.items():
        alfa.send(f"q 11=Q{order} {scope}")
        alfa.expect(f"8 11={order} {CANCELED}")
        alfa.expect(f"r 11=Q{order} 37=* {scope.removesuffix(' 1=A002')} 531={fields(scope)[530]} 533=1")
    for request in ("11=UNKNOWN 530=1 55=NONE", "11=NONE 530=1", "11=FOREIGN 530=7 1=B001", "11=QLAST 530=7"):
        alfa.send(f"q {request}")
        alfa.expect(f"r 11={fields(request)[11]} 531=0 532=* 58=*")


def test_trading_status(venue, alfa):
    alfa.send("g 335=DAY 263=0")
    alfa.expect("h 335=DAY 336=DAY 340=2")
    alfa.send("e 324=UNKNOWN 263=0 55=NONE")
    alfa.expect("j 372=e 379=UNKNOWN")
    alfa.send("e 324=ALL 263=0 55=*")
    assert {alfa.expect("f 324=ALL 326=17")[55] for _ in range(len(SYMBOLS) + 1)} == {*SYMBOLS, "IDLE"}
    alfa.send(f"e 324=ONE 263=1 55={alfa.symbol}")
    alfa.expect(f"f 324=ONE 55={alfa.symbol} 325=N 326=17")
    for act, status in (("halt", 2), ("resume", 17), ("call", 5), ("uncross", 17)):
        venue.admin(act, alfa.symbol)
        alfa.expect(f"f 324=ONE 55={alfa.symbol} 325=Y 326={status}")
    alfa.send(f"e 324=ONE 263=2 55={alfa.symbol}")
    alfa.enter("11=X 38=1 44=10.00")
    venue.admin("halt", alfa.symbol)
    venue.admin("resume", alfa.symbol)


def test_tags_that_describe_change_nothing(alfa):
    tags = f"15=USD 100=RIALTO 207=XNYS 22=8 48={alfa.symbol} 63=0 109=CLIENT 77=O 581=1 460=5 461=ESVUFR 347=UTF-8"
    alfa.send(f"D 11=X 38=1 44=3.3000000000000003 {tags} 75={timestamp()[:8]}", valid=False)
    alfa.expect("8 11=X 150=0 44=3.30")
    alfa.send("F 11=Y 41=X 15=EUR 40=P 21=1 167=FUT 9999=X", valid=False)
    alfa.expect(f"8 11=Y {CANCELED}")


def test_an_order_id_alone_names_an_order(alfa):
    order = alfa.enter("11=X 38=1 44=10.00")[37]
    alfa.send(f"F 11=Y 37={order}")
    alfa.expect(f"8 11=Y 41=X {CANCELED}")
    alfa.send(f"H 37={order}")
    alfa.expect(f"8 11=Y {STATUS} 39=4")


def test_a_cancel_directly_behind_its_order(alfa):
    alfa.send("D 11=X 38=1 44=10.00"), alfa.send("F 11=Y 41=X")
    alfa.send("D 11=OFF-TICK 38=1 44=10.001"), alfa.send("F 11=Z 41=OFF-TICK")
    for answer in ("8 11=X 150=0", f"8 11=Y {CANCELED}", f"8 11=OFF-TICK {REJECTED}", "9 11=Z 39=8"):
        alfa.expect(answer)


def test_mass_status(alfa):
    request = f"AF 584=ALL 585=1 55={alfa.symbol}"
    alfa.send(request)
    alfa.expect(f"8 {STATUS} 37=NONE 584=-|ALL 911=-|0 912=-|Y")
    alfa.enter("11=X 38=1 44=10.00"), alfa.enter("11=Y 38=2 44=11.00 54=2")
    alfa.enter("11=Z 38=1 44=10.00 55=IDLE")
    alfa.send(request)
    alfa.expect(f"8 11=X {STATUS} 151=1 584=-|ALL 911=-|2 912=-|N")
    alfa.expect(f"8 11=Y {STATUS} 151=2 912=-|Y")
    alfa.send("AF 584=SELLS 585=7 54=2")
    alfa.expect(f"8 11=Y {STATUS} 911=-|1")
    alfa.send("F 11=W 41=Z 55=IDLE")
    alfa.expect(f"8 {CANCELED}")


def test_a_refusal_names_the_limit(alfa):
    alfa.send(f"D 11=X 38=1 44=10.00 59=6 432={timestamp(700 * 86_400)[:8]}")
    assert re.search(r"\d+ days at most", alfa.expect(f"8 {REJECTED}")[58])
    alfa.enter("11=Y 38=100 44=10.00 111=10")
    alfa.send("G 11=Z 41=Y 38=510 44=10.00")
    assert "1/50" in alfa.expect("9 11=Z")[58]


def test_a_type_that_the_page_does_not_have_is_rejected(alfa):
    alfa.send("V 262=X 263=0 264=1", valid=False)
    alfa.expect("j 372=V 380=3")


def test_a_halt_of_the_market_halts_the_trading_session(version):
    with running(with_logins(["ALPH"])) as node, Engine(node, "ALFAFX", version) as alfa:
        alfa.send("g 335=DAY 263=1")
        alfa.expect("h 340=2")
        node.rialto("admin", "halt", "--market", "--why", "test")
        alfa.expect("h 340=1 325=Y")
        node.rialto("admin", "resume", "--market")
        alfa.expect("h 340=2 325=Y")


def test_the_drop_copy_has_orders_over_udp_and_cannot_trade(venue):
    venue.offer(10)
    venue.node.rialto("order", "buy", venue.copy.symbol, 30, "10.00", "--tif", "ioc", "--id", "UDP", "--user", "ALFA01")
    other = venue.brvo.expect(f"8 {FILLED}")
    venue.copy.expect(f"8 57=ALFA01 11=UDP 17={other[17][:-1]}B {PARTLY} 38=30 32=10 31=10 151=20 12=0.03")
    venue.copy.send("D 11=X 38=1 44=10.00")
    venue.copy.expect("j 372=D")
    venue.copy.send("g 335=DAY 263=0")
    venue.copy.expect("h 340=2")


def test_d2_d27_the_close_and_the_next_day(version):
    settings = with_logins(["ALPH"])
    venue = settings["venue"]
    venue["linger_seconds"] = 1
    with running(settings) as node:
        with Engine(node, "ALFAFX", version) as alfa:
            alfa.symbol = "ALPH"
            lasting = alfa.enter("11=LASTS-FOR-SEVERAL-DAYS 38=100 44=9.00 59=1")[37]
            node.rialto("order", "sell", "ALPH", 20, "9.00", "--user", "BRVO01")
            alfa.expect(f"8 {PARTLY}")
            date = timestamp(5 * 86_400)[:8]
            alfa.enter(f"11=DATE 38=10 44=8.00 59=6 432={date}")
            alfa.enter("11=DAY 38=10 44=8.00")
            node.rialto("order", "sell", "ALPH", 40, "10.00", "--user", "BRVO01")
            on_close = {"MARKET": "40=5", "MARKET2": "40=1 59=7", "LIMIT": "40=B 44=10", "LIMIT2": "44=10 59=7"}
            for name, kind in on_close.items():
                alfa.enter(f"11={name} 38=10 {kind}")
            node.rialto("admin", "close")
            for name in on_close:
                alfa.expect(f"8 11={name} {FILLED} 31=10 12=0.01")
            alfa.send("g 335=DAY 263=0")
            alfa.expect("h 340=3")
            alfa.send("D 11=LATE 38=1 44=10.00")
            alfa.expect(f"8 11=LATE {REJECTED} 103=2")

            node.stop()
            venue["end"] = timestamp(60 * venue["zone_offset_minutes"])[9:]
            node.start(wait=False)
            alfa.expect("8 11=DAY 150=C 39=C 151=0")

        until("the day has ended", (node.days()[0] / "ended").exists)
        node.services.process.stop()
        node.stop()
        del venue["end"]
        node.env = faketime(time.time() + 86_400)
        node.start()
        node.services.start()
        with Engine(node, "ALFAFX", version) as alfa:
            alfa.symbol = "ALPH"
            # The engine was killed, perhaps before it had confirmed its executions.
            while (restated := alfa.receive())[150] != "D":
                assert restated[97] == "Y" and 32 in restated
            wanted = fields(f"11=LASTS-FOR-SEVERAL-DAYS 37={lasting} 378=1 39=1 59=1 38=100 14=20 151=80 6=9.00")
            assert restated.items() >= wanted.items()
            alfa.expect(f"8 11=DATE 150=D 378=1 39=0 59=6 432={date}")
            alfa.send("G 11=DAY 41=LASTS-FOR-SEVERAL-DAYS 38=50 44=9.01")
            alfa.expect(f"8 11=DAY 37={lasting} {REPLACED} 39=1 38=50 14=20 151=30")
