"""Each test here is something that a user did and that went wrong. It checks what the user sees: whether rialto accepts the
input, the exit code, and the output. A message must name the cause: the key, the value, the group."""

import re
import shutil

import pytest
from harness import Venue, config


@pytest.fixture
def node(request):
    """Not started yet, so a test may change `node.config`. The firms ALFA and BRVO have cash, and shares of ALPH."""
    settings = config.market(["ALPH"])
    # With so few and small segments, some thousand orders push the oldest ones out of shared memory.
    settings["capacity"] = {"orders_max": 1000, "segment_mib": 1, "hot_segments_max": 3}
    settings["snapshot"]["every_seconds"] = 0
    for firm, account in (("ALFA", "A001"), ("BRVO", "B001")):
        config.add_firm(settings, firm, account, f"{firm}01", cash="1000000.00", shares=1_000_000)
    settings["session"][0] |= {"rate": 1_000_000, "burst": 1_000_000}
    failures, venue = request.session.testsfailed, Venue(settings)
    yield venue.nodes[0]
    # With hot = "auto" the venue has chosen a directory that the harness does not know.
    notes = "\n".join(note.read_text() for note in venue.directory.rglob("data/*/hot"))
    # No exception reaches a fixture, so `with` would not show the logs after a failure.
    venue.__exit__(request.session.testsfailed > failures)
    for hot in set(re.findall(r"^/dev/shm/rialto-\w+(?=/)", notes, re.MULTILINE)):
        shutil.rmtree(hot, ignore_errors=True)
