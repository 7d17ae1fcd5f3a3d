"""Drives engine.cpp: one FIX session of the stock QuickFIX engine, with the settings of examples/quickfix.

A message is written as its type and fields: `D 11=X 38=100`. In what a test expects, `150=2|F` has the values for FIX 4.2 and
FIX 4.4, `-` is a field that must be missing, and `*` is any value.
"""

import configparser
import os
import queue
import subprocess
import threading
import time
from decimal import Decimal

from harness import REPOSITORY
from harness.process import TIMEOUT_SECONDS

QUICKFIX = REPOSITORY / os.environ.get("CARGO_TARGET_DIR", "target") / "suites/quickfix"
"""What prepare.sh has made."""
EXAMPLE = REPOSITORY / "examples/quickfix"
VERSIONS = ["FIX.4.2", "FIX.4.4"]
NUMBERS = {6, 12, 14, 31, 32, 38, 44, 99, 111, 151}
CLIENT_IDS = {11, 41}


def timestamp(seconds_from_now=0):
    return time.strftime("%Y%m%d-%H:%M:%S", time.gmtime(time.time() + seconds_from_now))


def fields(text, separator=None):
    return {int(tag): value for tag, _, value in (field.partition("=") for field in text.split(separator) if field)}


def show(message):
    return " ".join(f"{tag}={value}" for tag, value in message.items())


def is_execution_or_bust(message):
    return message[35] == "8" and (message[150] in "12FH" or message.get(20) == "1") and message.get(20) != "3"


class Engine:
    """It is logged on inside `with`."""

    def __init__(self, node, user, version, **keys):
        """`keys` replace those of the example's settings."""
        self.version = version
        self.symbol = ""
        """Of the orders that name none. ClOrdIDs begin with it on the wire, so each test has ids of its own."""
        self.executions = []
        """The reports of executions and busts that `receive` has returned."""
        self._exec_ids = set()
        self._lines = queue.Queue()

        dictionary = f"{version.replace('.', '')}.xml"
        host, port = node.services.url("FIX").split(":")
        settings = configparser.ConfigParser()
        settings.optionxform = str
        settings.read(EXAMPLE / "initiator.cfg")
        far_from_now = timestamp(43_200)[9:]
        settings["SESSION"].update(
            BeginString=version,
            SenderCompID=user,
            SocketConnectHost=host,
            SocketConnectPort=port,
            DataDictionary=str(EXAMPLE / dictionary),
            StartTime=far_from_now,
            EndTime=far_from_now,
        )
        settings["SESSION"].update(keys)
        path = node.directory / f"{user}.cfg"
        with open(path, "w") as file:
            settings.write(file, space_around_delimiters=False)
        command = [QUICKFIX / "engine", path, QUICKFIX / "spec" / dictionary]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        self._process = subprocess.Popen(command, env={**os.environ, **node.env}, **pipes)
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        for line in self._process.stdout:
            self._lines.put(line.rstrip("\n"))
        self._lines.put("fault the engine has ended")

    def _line(self, deadline):
        try:
            line = self._lines.get(timeout=max(0, deadline - time.monotonic()))
        except queue.Empty:
            raise AssertionError(f"no message within {TIMEOUT_SECONDS} s") from None
        assert not line.startswith("fault"), line.replace("\1", " ")
        return line

    def __enter__(self):
        deadline = time.monotonic() + TIMEOUT_SECONDS
        try:
            # Services that have just started refuse a logon, and the engine tries again.
            while self._line(deadline) != "logon":
                pass
        except AssertionError:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self._process.kill()
        self._process.wait()

    def send(self, text, valid=True):
        """Adds the fields that the standard requires: a buy of `symbol` with a limit, unless `text` says otherwise."""
        kind, _, rest = text.partition(" ")
        named = {55: self.symbol, 54: "1"}
        order = named | {21: "1", 40: "2", 60: timestamp()}
        required = {"D": order, "G": order, "F": named | {60: timestamp()}, "H": named, "q": {60: timestamp()}}
        message = {35: kind} | required.get(kind, {}) | fields(rest)
        message |= {tag: self.symbol + message[tag] for tag in CLIENT_IDS & set(message)}
        line = "".join(f"{tag}={value}\1" for tag, value in message.items() if value != "-")
        print(line if valid else f"!{line}", file=self._process.stdin, flush=True)

    def receive(self):
        """The next message that is no Heartbeat or TestRequest."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        message = {35: "0"}
        while message[35] in "01":
            event, _, text = self._line(deadline).partition(" ")
            assert event == "received", event
            message = fields(text, "\1")
        message |= {tag: message[tag].removeprefix(self.symbol) for tag in CLIENT_IDS & set(message)}
        if message[35] == "8" and message[17] != "0":
            assert message[17] not in self._exec_ids, f"an ExecID comes twice: {show(message)}"
            self._exec_ids.add(message[17])
        if is_execution_or_bust(message):
            self.executions.append(message)
        return message

    def received(self):
        """The application messages that have come meanwhile. The engine may have logged out and on again."""
        lines = [self._line(0) for _ in range(self._lines.qsize())]
        messages = [fields(line.partition(" ")[2], "\1") for line in lines if line.startswith("received")]
        return [message for message in messages if message[35] not in "01245A"]

    def expect(self, text):
        """The next message, which must have this type and these fields."""
        message = self.receive()
        wrong = {}
        for tag, values in fields(f"35={text}").items():
            want, got = values.split("|")[-1 if self.version == "FIX.4.4" else 0], message.get(tag, "-")
            if want == "*":
                is_right = tag in message
            elif tag in NUMBERS and "-" not in (want, got):
                is_right = Decimal(want) == Decimal(got)
            else:
                is_right = want == got
            if not is_right:
                wrong[tag] = want
        assert not wrong, f"expected {show(wrong)} in {show(message)}"
        return message

    def enter(self, text):
        """Sends a new order with these fields, and returns the report that accepts it."""
        order = fields(text)
        self.send(f"D {text}")
        return self.expect(f"8 11={order[11]} 20=0|- 150=0 39=0 38={order[38]} 14=0 151={order[38]} 6=0")
