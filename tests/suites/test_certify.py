"""examples/certify.py judges engines (docs/certify.md)."""

import hashlib
import os
import re
import socket
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from harness import REPOSITORY, program, run

KIT = Path(tempfile.gettempdir()) / "librialto"
"""The suite's build installs librialto there, and the Python package below it. The suite `kit` may be replacing its own copies meanwhile."""

SETTLED = "if (!check(rialto_is_settled(client))) continue;"
QUOTE = "market.has_changed = !quote(symbol, market);"
ENTER = "return worked(rialto_enter(client, &order));"
STATE = "bool has_feed = false;"
EVENT = "char line[300];"
FAULTS = {
    "moves its quotes by a timer": (
        "change",
        {
            QUOTE: "quote(symbol, market);",
            "std::string stated;": "std::string stated; Clock::time_point due{};",
            "const int64_t centre": "if (Clock::now() < market.due) return true; market.due = Clock::now() + PAUSE; const int64_t centre",
            " || (kept && kept->price == price && kept->open == SIZE)": "",
        },
    ),
    "ignores busts": (
        "bust",
        {
            STATE: STATE + "int64_t held = 0;",
            EVENT: EVENT + "if (event.letter == 'E') held += (event.side == 'B' ? 1 : -1) * int64_t(event.quantity);",
            "std::to_string(position.shares)": "std::to_string(held)",
        },
    ),
    "sends a new order after 50 ms without an answer": (
        "lost order",
        {
            STATE: STATE + "Clock::time_point sent_at = Clock::time_point::max();",
            ENTER: "sent_at = Clock::now();" + ENTER,
            SETTLED: """if (rialto_is_settled(client)) sent_at = Clock::time_point::max();
                else if (Clock::now() - std::chrono::milliseconds(50) < sent_at) continue;
                else markets["ALPH"].has_changed = true;""",
        },
    ),
    "waits for ever for a lost order": (
        "lost order",
        {
            STATE: STATE + "bool waits = false;",
            EVENT: EVENT + "waits |= event.kind == RIALTO_NOT_APPLIED;",
            SETTLED: SETTLED + "if (waits) continue;",
        },
    ),
    "keeps its quotes without reports": ("lost report", {"event.kind == RIALTO_REPORTS_MISSING": "false"}),
    "quotes through the halt": ("halt", {"has_feed && market.is_halted": "false"}),
    "takes an order beyond its allowance for sent": (
        "allowance",
        {ENTER: "return rialto_enter(client, &order), true;"},
    ),
    "keeps its quotes without a feed": (
        "feed silence",
        {"has_feed && market.is_halted": "!has_feed || market.is_halted"},
    ),
    "doubles a quote for a moment after a new login": (
        "disconnect",
        {
            STATE: STATE + "int logins = 0, twins = 0;",
            EVENT: EVENT + "logins += event.kind == RIALTO_READY;",
            ENTER: """if (logins > 1 && side == 'S' && twins++ < 1) rialto_enter(client, &order);""" + ENTER,
        },
    ),
    # The library repeats a lost cancel, so only an engine that ends can leave it at that.
    "ends when a cancel has no answer after 200 ms, and keeps its orders on disconnect": (
        "lost cancel",
        {
            STATE: STATE + "Clock::time_point canceled_at = Clock::time_point::max();",
            "else if (!worked(rialto_cancel(": "else if (canceled_at = Clock::now(), !worked(rialto_cancel(",
            SETTLED: """if (rialto_is_settled(client)) canceled_at = Clock::time_point::max();
                else if (Clock::now() - std::chrono::milliseconds(200) < canceled_at) continue;
                else std::_Exit(0);""",
            "check(rialto_open(": "config.flags = RIALTO_KEEP_ON_DISCONNECT; check(rialto_open(",
        },
    ),
}
"""For each fault the step that must find it, and how it is planted in the market maker in C++."""

DEAF = """
import sys, time
sys.path.insert(0, sys.argv[1])
from client import Client, order
client = Client(("127.0.0.1", 9001), "BRVO01", bytes([3] * 32))
client.login()
for urn in range(client.next_urn, 100_000):
    client.message(order(urn, b"B", 100, "ALPH", 100_000, False))
    client.message(b"X" + (urn - 1).to_bytes(4, "big") + bytes(4))
    print(f"state ALPH position 0 open {urn}:100", flush=True)
    time.sleep(0.4)
"""
"""An engine in Python that never reads a report, and so no allowance either."""


def certify(directory, *arguments):
    """Returns the dated result. The script has a network of its own, so that several can run at once."""
    path = f"{Path(program('rialto')).parent}:{os.environ['PATH']}"
    apart = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "-"]
    command = [*apart, sys.executable, REPOSITORY / "examples/certify.py", "--out", directory / "out", *arguments]
    done = subprocess.run(command, env=os.environ | {"PATH": path}, capture_output=True, text=True)
    assert done.returncode in (0, 1) and not done.stderr, done.stdout + done.stderr
    (result,) = (directory / "out").glob("certification-????-??-??.txt")
    assert (done.returncode == 0) == result.read_text().endswith("result:  passed\n")
    return result.read_text()


def steps(result, verdict):
    return re.findall(rf"^{verdict}  ([\w ]+):", result, re.MULTILINE)


def market_maker(directory, changes):
    source = (REPOSITORY / "examples/market_maker.cpp").read_text()
    for right, wrong in changes.items():
        assert source.count(right) == 1, right
        source = source.replace(right, wrong)
    (directory / "engine.cpp").write_text(source)
    run("c++", "-o", directory / "engine", directory / "engine.cpp", f"-I{KIT}/include", KIT / "lib/librialto.a")
    return directory / "engine"


@pytest.fixture(scope="module")
def results(tmp_path_factory):
    """The result of each engine, as a future. A certification mostly sleeps, so four run at a time."""
    made = {name: tmp_path_factory.mktemp("certify") for name in ("deaf", "Rust", "C++", "Python", *FAULTS)}
    (made["deaf"] / "deaf.py").write_text(DEAF)
    arguments = {
        "deaf": ["--seconds", "3", "--", sys.executable, made["deaf"] / "deaf.py", REPOSITORY / "examples"],
        "Rust": ["--", program("examples/market_maker")],
        "C++": ["--", market_maker(made["C++"], {})],
        "Python": ["--", "env", f"PYTHONPATH={KIT}/python", sys.executable, REPOSITORY / "examples/market_maker.py"],
    }
    for name, (_, changes) in reversed(FAULTS.items()):
        arguments[name] = ["--fail-fast", "--", market_maker(made[name], changes)]
    with ThreadPoolExecutor(4) as pool:
        yield {name: pool.submit(certify, made[name], *words) for name, words in arguments.items()}


@pytest.mark.parametrize("language", ["Rust", "C++", "Python"])
def test_the_shipped_market_makers_pass(language, results):
    result = results[language].result()
    assert (steps(result, "FAILED"), len(steps(result, "passed"))) == ([], 14), result


def test_an_engine_that_never_reads_a_report_fails_and_its_script_is_identified(results):
    result = results["deaf"].result()
    assert steps(result, "FAILED")[:2] == ["partial fill", "change"], result
    assert re.search(r"^FAILED  allowance: .* orders rejected [1-9]", result, re.MULTILINE), result
    assert f"deaf.py: {hashlib.sha256(DEAF.encode()).hexdigest()}" in result


@pytest.mark.parametrize("fault", FAULTS)
def test_an_engine_with_one_fault_fails_at_its_step(fault, results):
    result = results[fault].result()
    assert steps(result, "FAILED") == [FAULTS[fault][0]], result


def test_an_interpreter_alone_identifies_no_engine(tmp_path):
    command = [sys.executable, REPOSITORY / "examples/certify.py", "--out", tmp_path / "out", "--"]
    done = subprocess.run([*command, sys.executable, "-m", "engine"], capture_output=True, text=True)
    assert done.returncode == 2 and "--file" in done.stderr


def test_a_test_that_cannot_begin_says_what_to_do(tmp_path):
    def refusal():
        command = [sys.executable, REPOSITORY / "examples/certify.py", "--out", tmp_path / "out"]
        path = {"PATH": f"{Path(program('rialto')).parent}:{os.environ['PATH']}"}
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, env=os.environ | path)
        assert done.returncode == 2, done.stderr
        return done.stderr

    with socket.socket(type=socket.SOCK_DGRAM) as practice_venue:
        practice_venue.bind(("127.0.0.1", 9001))
        assert "Stop the practice venue" in refusal()
    assert not (tmp_path / "out").exists()
    assert "Give the engine's command" in refusal()
    assert "give a new directory" in refusal()
