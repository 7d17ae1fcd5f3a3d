"""PyPI's nasdaq-protocols trades over SoupBinTCP. It has no messages of its own, so those of ouch.md are declared here."""

import asyncio
from functools import partial

from harness.process import TIMEOUT_SECONDS
from nasdaq_protocols import ouch, soup
from nasdaq_protocols.common import CharAscii, Field, FixedAsciiString, LongBE, Record, UnsignedIntBE, UnsignedShortBE
from venues import PASSWORD, add_login, address, market, running

TYPES = {
    **dict.fromkeys(["urn", "old_urn", "quantity"], UnsignedIntBE),
    **dict.fromkeys(["time", "price", "reference", "match"], LongBE),
    **dict.fromkeys(["side", "tif", "display", "capacity", "iso", "cross", "state", "code", "liquidity"], CharAscii),
    **dict.fromkeys(["appendage", "reason"], UnsignedShortBE),
    "symbol": FixedAsciiString(8),
    "id": FixedAsciiString(14),
}
DEFAULTS = {"symbol": "ALPH", "tif": "0", "display": "Y", "capacity": "P", "iso": "N", "cross": "N"}


class Message(ouch.Message, app_name="rialto"):
    pass


class Session(ouch.ClientSession):
    def decode(self, data):
        return Message.from_bytes(data)


CONNECT = partial(ouch.connect_async, session_factory=Session)


def message(name, letter, direction, layout):
    body = type(
        name, (Record,), {"Fields": [Field(field, TYPES[field], DEFAULTS.get(field)) for field in layout.split()]}
    )
    keys = {"app_name": "rialto", "indicator": ord(letter), "direction": direction}
    return type(name, (Message,), {"BodyRecord": body}, **keys)


# The library names directions as the exchange sees them.
Enter = message("Enter", "O", "incoming", "urn side quantity symbol price tif display capacity iso cross id appendage")
Replace = message("Replace", "U", "incoming", "old_urn urn quantity price tif display iso id appendage")
Cancel = message("Cancel", "X", "incoming", "urn quantity")
ORDER = "urn side quantity symbol price tif display reference capacity iso cross state id appendage"
SystemEvent = message("SystemEvent", "S", "outgoing", "time code")
Accepted = message("Accepted", "A", "outgoing", f"time {ORDER}")
Replaced = message("Replaced", "U", "outgoing", f"time old_urn {ORDER}")
Executed = message("Executed", "E", "outgoing", "time urn quantity price liquidity match appendage")
Canceled = message("Canceled", "C", "outgoing", "time urn quantity code")
Rejected = message("Rejected", "J", "outgoing", "time urn reason id")


def send(session, kind, **values):
    request = kind()
    for name, value in values.items():
        setattr(request, name, value)
    session.send_message(request)


async def expect(session, kind, **values):
    report = await session.receive_message()
    assert (type(report), {name: getattr(report, name, None) for name in values}) == (kind, values), str(report)
    return report


async def log_in(node, user, sequence, connect=CONNECT):
    """Tries again while the services start, or have not yet seen the end of the last connection."""
    while True:
        try:
            return await connect(address(node, "OUCH over SoupBinTCP"), user, PASSWORD, "", sequence)
        except ConnectionRefusedError:
            await asyncio.sleep(0.05)


async def trade(node):
    alfa, brvo = await log_in(node, "ALFAOU", 1), await log_in(node, "BRVOOU", 1)
    await expect(alfa, SystemEvent, code="S")
    await expect(brvo, SystemEvent, code="S")
    send(alfa, Enter, urn=1, side="B", quantity=100, price=100_000, id="FIRST")
    await expect(alfa, Accepted, urn=1, side="B", quantity=100, price=100_000, id="FIRST")
    send(brvo, Enter, urn=1, side="S", quantity=40, price=99_900)
    await expect(brvo, Accepted, urn=1)
    sold = await expect(brvo, Executed, quantity=40, price=100_000, liquidity="R")
    reports = [await expect(alfa, Executed, urn=1, quantity=40, price=100_000, liquidity="A", match=sold.match)]
    send(alfa, Replace, old_urn=1, urn=2, quantity=90, price=100_100, id="SECOND")
    reports.append(await expect(alfa, Replaced, old_urn=1, urn=2, quantity=50, price=100_100, id="SECOND"))
    send(alfa, Cancel, urn=2, quantity=0)
    reports.append(await expect(alfa, Canceled, urn=2, quantity=50, code="U"))
    send(alfa, Enter, urn=3, side="B", quantity=1, price=100_000, symbol="NONE")
    reports.append(await expect(alfa, Rejected, urn=3, reason=0x17))
    await alfa.close()

    alfa = await log_in(node, "ALFAOU", 3)
    assert [str(await alfa.receive_message()) for _ in reports] == list(map(str, reports))

    copy = await log_in(node, "ALFADC", 1, soup.connect_async)
    while not isinstance(packet := await copy.receive_msg(), soup.SequencedData):
        pass
    assert bytes(packet.data[:55]) == reports[0].to_bytes()[1] + b"ALFAOUA001ALPH    B"
    for session in (alfa, brvo, copy):
        await session.close()


def test_orders_reports_from_any_number_and_the_drop_copy():
    settings = market(["ALPH"])
    add_login(settings, "ALFAOU", "ALFA", "ouch")
    add_login(settings, "BRVOOU", "BRVO", "ouch")
    add_login(settings, "ALFADC", "ALFA", "ouch", drop_copy=True)
    with running(settings) as node:
        asyncio.run(asyncio.wait_for(trade(node), TIMEOUT_SECONDS))
