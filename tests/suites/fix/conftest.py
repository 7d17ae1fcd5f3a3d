"""The acceptance scripts wait for heartbeats for half a minute. So they begin first, and run beside the other tests."""

from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import until
from player import SCRIPTS, play
from venues import add_login, address, market, running

SLOW = {"4a_NoDataSentDuringHeartBtInt", "6_SendTestRequest"}


@pytest.fixture(scope="session")
def differences():
    """For each script the future result of `play`. The scripts of a version share a login, but a slow one has its own."""
    queues = defaultdict(list)
    for script in SCRIPTS:
        queues[script if script.stem in SLOW else script.parent].append(script)
    logins = {f"T{number}": scripts for number, scripts in enumerate(queues.values())}
    settings = market(["ALPH"])
    settings["serve"]["fix_comp_id"] = "ISLD"
    for user in logins:
        add_login(settings, user, "ALFA", password="", reset_on_logon=True)
    with running(settings) as node:
        venue, results = address(node, "FIX"), {}
        logon = SCRIPTS[0].with_stem("1a_ValidLogonWithCorrectMsgSeqNum")
        until("the gateway takes logons", lambda: not play(logon, venue, "T0"))
        for user, scripts in logins.items():
            thread = ThreadPoolExecutor(1)
            results |= {script: thread.submit(play, script, venue, user) for script in scripts}
        yield results


@pytest.fixture(scope="session", autouse=True)
def scripts_begin_first(request):
    if any("differences" in test.fixturenames for test in request.session.items):
        request.getfixturevalue("differences")
