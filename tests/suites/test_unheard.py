"""A venue whose output cannot be written, and whose terminal is closed, still answers orders and changes its day."""

import os
import signal
from contextlib import contextmanager

import pytest
from harness import Venue, config, refusal, until

REDIRECTIONS = {"full": ">/dev/full 2>/dev/full", "closed": ">&- 2>&-", "unread": ">pipe 2>pipe"}
NO_ANSWER, REFUSED = 1, 3
"""Exit codes of `rialto order`."""


@contextmanager
def full_pipe(path):
    """A named pipe without room for one more byte. It has a reader, which never reads."""
    os.mkfifo(path)
    with open(path, "r+b", buffering=0) as pipe:
        os.set_blocking(pipe.fileno(), False)
        while pipe.write(bytes(4096)):
            pass
        yield


def wait_for_day(node, number):
    until(f"day {number} runs", lambda: len(node.days()) >= number and node.status()["state"] == "running", seconds=30)


def provoke_warnings(node):
    """Logs in with a wrong key, many times."""
    key = node.directory / "wrong.key"
    key.touch(0o600)
    key.write_text("99" * 32)
    login = "--gateway", node.config["gateway"]["listen"], "--user", "ALFA01", "--key-file", key
    for _ in range(30):
        refusal("order", *login, "--timeout-ms", 300, "list", codes=(NO_ANSWER, REFUSED))


def place_order(node):
    """Tries again, because no order is accepted between two days."""

    def accepted():
        return node.spawn("order", "order", "buy", "ALPH", 10, "10.05").wait(0, NO_ANSWER, REFUSED) == 0

    until("an order is accepted", accepted, seconds=30)


@pytest.mark.parametrize("output", REDIRECTIONS)
def test_orders_are_answered_and_the_day_changes(output):
    settings = config.example()
    settings["venue"] |= {"trial_day_seconds": 6, "linger_seconds": 1}
    with Venue(settings) as venue, full_pipe(venue.directory / "pipe"):
        (node,) = venue.nodes
        redirected = "bash", "-c", f'exec "$@" {REDIRECTIONS[output]}', "bash"
        node.process = venue.spawn("exchange", [*redirected, node.program, "run", "--config", node.file()])
        wait_for_day(node, 1)
        # The second day reads the file again, and must still be open at the end of the test.
        settings["venue"]["trial_day_seconds"] = 3600
        node.file()

        node.process.signal_family(signal.SIGHUP)
        provoke_warnings(node)
        place_order(node)
        wait_for_day(node, 2)
        place_order(node)
        node.stop()
        assert node.status()["state"] == "stopped"


def test_a_command_whose_output_is_full_does_its_work_and_says_so():
    with Venue(config.example()) as venue:
        (node,) = venue.nodes
        node.start()
        order = node.program, "order", "--config", node.file(), "buy", "ALPH", 17, "10.05"
        process = venue.spawn("order", ["bash", "-c", 'exec "$@" >/dev/full', "bash", *order])
        process.wait(NO_ANSWER)
        assert process.output().count("cannot write to standard output: No space left") == 1
        assert "10.05" in node.rialto("order", "list")
