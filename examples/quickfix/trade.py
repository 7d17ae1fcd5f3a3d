"""Sends one limit order with QuickFIX, prints the reports that are new, and logs out.

Run it in the directory of initiator.cfg:  python3 trade.py buy ALPH 100 10.00
It keeps the ExecIDs that it has printed in exec-ids.txt. Exit code 0: the order was accepted.
"""

import argparse
import sys
import threading
import uuid
from pathlib import Path

import quickfix as fix

TIMEOUT_SECONDS = 10
EXEC_IDS = Path("exec-ids.txt")
EXEC_TYPES = {"0": "accepted", "4": "canceled", "5": "replaced", "8": "rejected", "C": "expired", "D": "restated"}


def fields(message: fix.Message) -> dict[int, str]:
    """By tag. The venue's messages have no repeating groups."""
    return {int(tag): value for tag, _, value in (f.partition("=") for f in message.toString().split("\1") if f)}


def describe(report: dict[int, str]) -> str:
    if 19 in report:
        event = f"busted {report[32]} at {report[31]}"
    else:
        event = EXEC_TYPES.get(report[150]) or f"executed {report[32]} at {report[31]}"
    order = f"{'buy' if report[54] == '1' else 'sell'} {report.get(38, '')} {report[55]}"
    return f"{order}: {event}, {report[151]} open" + (f" ({report[58]})" if 58 in report else "")


class Broker(fix.Application):
    """QuickFIX calls these methods from a thread of its own."""

    def __init__(self, password: str) -> None:
        super().__init__()
        self.password = password
        self.client_order_id = uuid.uuid4().hex
        self.known = set(EXEC_IDS.read_text().split()) if EXEC_IDS.exists() else set()
        self.logged_on, self.answered = threading.Event(), threading.Event()
        self.accepted = False

    def onCreate(self, session: fix.SessionID) -> None:
        self.session = session

    def onLogon(self, session: fix.SessionID) -> None:
        self.logged_on.set()

    def onLogout(self, session: fix.SessionID) -> None:
        pass

    def toAdmin(self, message: fix.Message, session: fix.SessionID) -> None:
        if message.getHeader().getField(35) != fix.MsgType_Logon:
            return
        if message.getHeader().getField(8) == "FIX.4.2":
            message.setField(fix.RawDataLength(len(self.password)))
            message.setField(fix.RawData(self.password))
        else:
            message.setField(fix.Password(self.password))

    def toApp(self, message: fix.Message, session: fix.SessionID) -> None:
        pass

    def fromAdmin(self, message: fix.Message, session: fix.SessionID) -> None:
        answer = fields(message)
        if answer[35] == fix.MsgType_Reject:
            print(f"tag {answer.get(371)} was rejected: {answer.get(58)}", file=sys.stderr)
            self.answered.set()
        elif answer[35] == fix.MsgType_Logout and 58 in answer and not self.answered.is_set():
            print(f"logged out: {answer[58]}", file=sys.stderr)

    def fromApp(self, message: fix.Message, session: fix.SessionID) -> None:
        report = fields(message)
        # After a logon with a reset the day's reports come again.
        if report[35] != fix.MsgType_ExecutionReport or report[17] in self.known:
            return
        print(describe(report))
        self.known.add(report[17])
        with EXEC_IDS.open("a") as file:
            print(report[17], file=file)
        if report.get(11) == self.client_order_id:
            self.accepted = report[39] != fix.OrdStatus_REJECTED
            self.answered.set()

    def send_order(self, side: str, symbol: str, shares: str, price: str) -> None:
        order = fix.Message()
        order.getHeader().setField(fix.MsgType(fix.MsgType_NewOrderSingle))
        order.setField(fix.ClOrdID(self.client_order_id))
        order.setField(fix.Side(fix.Side_BUY if side == "buy" else fix.Side_SELL))
        order.setField(fix.Symbol(symbol))
        order.setField(fix.OrdType(fix.OrdType_LIMIT))
        # As text, because QuickFIX's own classes for these two hold floating-point numbers.
        order.setField(38, shares)
        order.setField(44, price)
        order.setField(fix.TransactTime())
        fix.Session.sendToTarget(order, self.session)


def main() -> str | int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("side", choices=["buy", "sell"])
    for name in ("symbol", "shares", "price"):
        parser.add_argument(name)
    order = parser.parse_args()

    settings = fix.SessionSettings("initiator.cfg")
    broker = Broker(settings.get().getString("Password"))
    store = fix.MemoryStoreFactory()
    # The one without threads does not connect again after a Logout of the venue.
    initiator = fix.ThreadedSocketInitiator(broker, store, settings)
    initiator.start()
    try:
        if not broker.logged_on.wait(TIMEOUT_SECONDS):
            return (
                "no logon: do `rialto run` and `rialto serve` run? The log of `rialto serve` has the cause of a refusal"
            )
        broker.send_order(**vars(order))
        if not broker.answered.wait(TIMEOUT_SECONDS):
            return "no answer: the next run prints what became of the order"
        return 0 if broker.accepted else 1
    finally:
        initiator.stop()


if __name__ == "__main__":
    sys.exit(main())
