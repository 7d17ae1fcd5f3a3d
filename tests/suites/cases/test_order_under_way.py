"""Something happens at the venue while a message of `rialto order`, or its answer, is still on the network."""

import select
import socket
import threading
import time

import pytest
from harness import config, until

PUBLIC, GATEWAY = ("127.0.0.1", 9001), ("127.0.0.1", 9011)


class Line(threading.Thread):
    """Passes datagrams between the public address and the gateway, and can delay those of one client."""

    def __init__(self, node):
        super().__init__()
        self.node, self.is_open = node, True
        self.sign = self.delayed_client = None
        self.delays_answers = False
        self.file = config.write(node.directory / "clients.toml", node.config)
        self.public = socket.socket(type=socket.SOCK_DGRAM)
        self.public.bind(PUBLIC)

    def run(self):
        sockets, clients, delayed = {}, {}, []
        while self.is_open:
            for ready in select.select([self.public, *clients], [], [], 0.005)[0]:
                datagram, client = ready.recvfrom(2048)
                is_answer = ready is not self.public
                if is_answer:
                    client = clients[ready]
                elif client not in sockets:
                    sockets[client] = socket.socket(type=socket.SOCK_DGRAM)
                    clients[sockets[client]] = client
                if not is_answer and self.sign and self.sign in datagram:
                    self.sign, self.delayed_client = None, client
                way, to = (self.public, client) if is_answer else (sockets[client], GATEWAY)
                if client == self.delayed_client and is_answer == self.delays_answers:
                    delayed.append((way, datagram, to))
                else:
                    way.sendto(datagram, to)
            while delayed and not self.delayed_client:
                way, datagram, to = delayed.pop(0)
                way.sendto(datagram, to)
        for each in (self.public, *clients):
            each.close()

    def order(self, words, log="order"):
        return self.node.venue.spawn(log, [self.node.program, "order", *words.split(), "--config", self.file])

    def delayed_order(self, words, sign, answers=False):
        """Delays the command's datagrams from the first one with `sign` on, or else their `answers`."""
        self.delays_answers, self.sign = answers, sign
        process = self.order(words, "delayed")
        until("the message is sent", lambda: self.delayed_client)
        return process

    def release(self):
        self.delayed_client = None


@pytest.fixture
def line(node):
    """ALFA01 has order 1, which buys 1,000 at 10.00."""
    config.operated(node.config)
    line = Line(node)
    node.config["gateway"] |= {"listen": "%s:%d" % GATEWAY, "public": "%s:%d" % PUBLIC}
    line.start()
    try:
        node.start()
        line.order("buy ALPH 1000 10.00").wait()
        yield line
    finally:
        line.is_open = False
        line.join()


@pytest.mark.parametrize(("is_in_time", "code", "words"), [(True, 0, "loses 950 shares"), (False, 3, "no longer open")])
def test_a_cancel_of_an_order_that_is_filled_meanwhile(line, is_in_time, code, words):
    """Right: the exit code says whether the cancel has removed shares, not whether the order is still open."""
    cancel = line.delayed_order("cancel 1 --keep 50 --timeout-ms 60000", b"X\0\0\0\x01", answers=is_in_time)
    line.order("sell ALPH 1000 10.00 --user BRVO01").wait()
    line.release()
    cancel.wait(code)
    assert words in cancel.output()


def test_a_blocked_firm_does_not_wait_for_its_timeout(line, node):
    order = line.delayed_order("buy ALPH 1 9.00 --timeout-ms 3600000", b"ALPH")
    node.rialto("admin", "block", "ALFA")
    line.release()
    order.wait(1)
    assert "not known whether" in order.output() and "blocked" in order.output()


def test_the_timeout_counts_only_while_the_exchange_is_silent(line):
    order = line.delayed_order("buy ALPH 1 9.00 --timeout-ms 2500", b"ALPH")
    end = time.monotonic() + 3
    while time.monotonic() < end:
        line.order("sell ALPH 1 10.00 --user BRVO01").wait()
    line.release()
    order.wait()
    assert "accepted" in order.output()
