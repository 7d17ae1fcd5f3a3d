"""Plays one of QuickFIX's acceptance scripts against the venue.

QuickFIX's own runner compares bytes, and expects an acceptor that echoes orders. This one compares fields:

- The order of fields, BodyLength, times, Text and additional fields are free. Length and checksum must be right.
- An ExecutionReport with the same header and ClOrdID stands for the echo of an order.
- A Logout may come before an expected disconnect.
"""

import math
import re
import socket
import time
from contextlib import ExitStack, suppress

from engine import QUICKFIX, fields, show
from harness.process import TIMEOUT_SECONDS

SCRIPTS = sorted(QUICKFIX.glob("test/definitions/server/fix4[24]/*.def"))
FREE = {9, 10, 42, 52, 58, 60, 122}
OF_AN_ECHO = {8, 11, 34, 43, 49, 56}
STEP = re.compile(r"([iIeE])(?:(\d),)?(.*)")
"""What the client does (i) or sends (I), or what the acceptor does (e) or sends (E); the connection; the rest."""


def clock(placeholder):
    """The time for <TIME> or <TIME+N>. It is rounded away from now, because scripts miss a limit by one second."""
    offset = int(placeholder[1] or 0)
    rounded = math.ceil if offset > 0 else math.floor
    return time.strftime("%Y%m%d-%H:%M:%S", time.gmtime(rounded(time.time() + offset)))


def frame(text):
    """The bytes of a message. A BodyLength or CheckSum that the script gives stays, also if it is wrong."""
    parts = re.sub(r"<TIME([+-]\d+)?>", clock, text).removesuffix("\1").split("\1")
    if parts[0].startswith("8="):
        checksum = parts.pop() if parts[-1].startswith("10=") else None
        if not parts[1].startswith("9="):
            parts.insert(1, f"9={sum(len(part) + 1 for part in parts[1:])}")
        parts.append(checksum or f"10={sum(sum(part.encode()) + 1 for part in parts) % 256:03}")
    return "".join(f"{part}\1" for part in parts).encode()


class Connection:
    def __init__(self, address):
        self.socket = socket.create_connection(address, TIMEOUT_SECONDS)
        self._unread = b""

    def receive(self):
        """The next message, or None if the venue has closed the connection."""
        while not (found := re.match(rb"(8=[^\1]+\x019=(\d+)\x01(35=.*?\x01))10=(\d{3})\x01", self._unread, re.S)):
            more = b""
            with suppress(ConnectionResetError):
                more = self.socket.recv(65_536)
            if not more:
                assert not self._unread, f"no message: {self._unread}"
                return None
            self._unread += more
        self._unread = self._unread[found.end() :]
        assert (int(found[2]), int(found[4])) == (len(found[3]), sum(found[1]) % 256), f"garbled: {found[0]}"
        return fields(found[1].decode(), "\1")

    def expect(self, want):
        got = self.receive()
        assert got, f"the connection is closed, expected 35={want[35]}"
        compared = OF_AN_ECHO if (want[35], got[35]) == ("D", "8") else set(want) - FREE
        if want[35] == "1":
            compared -= {112}  # The sender of a TestRequest chooses its id.
        wrong = {tag: value for tag, value in want.items() if tag in compared and got.get(tag) != value}
        assert not wrong, f"expected {show(wrong)} in {show(got)}"

    def expect_end(self):
        got = self.receive()
        if got and got[35] == "5":
            got = self.receive()
        assert not got, f"expected a disconnect, got {show(got)}"

    def close(self):
        """Returns when the venue has closed its side too, so the login is free."""
        with self.socket, suppress(OSError):
            self.socket.shutdown(socket.SHUT_WR)
            while self.socket.recv(65_536):
                pass


def play(script, address, comp_id):
    """Returns the first difference, or None. `comp_id` replaces the client's name TW, and must have two characters too."""
    lines = script.read_text("latin1").replace("=TW\1", f"={comp_id}\1").split("\n")
    steps = [(number, *step.groups()) for number, line in enumerate(lines, 1) if (step := STEP.fullmatch(line))]
    assert steps, f"{script} has no steps"
    connections = {}
    with ExitStack() as opened:
        for number, kind, name, text in steps:
            try:
                match kind, text.strip():
                    case "i", "CONNECT":
                        connections[name] = Connection(address)
                        opened.callback(connections[name].close)
                    case "i", "DISCONNECT":
                        connections[name].close()
                    case "e", "DISCONNECT":
                        connections[name].expect_end()
                    case "I", _:
                        with suppress(BrokenPipeError, ConnectionResetError):  # The venue need not wait for a Logout.
                            connections[name].socket.sendall(frame(text))
                    case "E", _:
                        connections[name].expect(fields(text.strip(), "\1"))
                    case _:
                        raise ValueError(f"{script}, line {number}: unknown step")
            except (AssertionError, OSError) as difference:
                return f"line {number}: {difference}"
    return None
