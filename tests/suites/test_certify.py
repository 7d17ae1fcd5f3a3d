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
"""The suite's build installs it there. The suite `kit` may be replacing its own copy meanwhile."""

MOVE = "    void move(rialto_client *client, const char *symbol, uint32_t wanted) {\n"
WAITS = "if (awaited != 0 || (urn != 0 && price == wanted) || Clock::now() < not_before) return;"
SENT = "if (is_sent(sent)) awaited = sent;"
FAULTS = {
    "moves its quotes by a timer": (
        "change",
        {
            WAITS: "if (awaited != 0 || Clock::now() < not_before) return;",
            SENT: SENT + " not_before = Clock::now() + std::chrono::seconds(1);",
        },
    ),
    "ignores busts": (
        "bust",
        {
            "int64_t mid = FIRST_MID;": "int64_t mid = FIRST_MID, held = 0;",
            "has_news = true;": """has_news = true;
                if (event.letter == 'E') held += (event.side == 'B' ? 1 : -1) * int64_t(event.quantity);""",
            "state(client, symbol, position.shares)": "state(client, symbol, held)",
        },
    ),
    "sends a new order after 50 ms without an answer": (
        "lost order",
        {
            "Clock::time_point not_before{};": "Clock::time_point not_before{}, sent_at{};",
            MOVE: MOVE + "if (urn == 0 && Clock::now() > sent_at + std::chrono::milliseconds(50)) awaited = 0;",
            SENT: SENT + " sent_at = Clock::now();",
        },
    ),
    "waits for ever for a lost order": (
        "lost order",
        {"awaited != 0 && event.urn == awaited": "awaited != 0 && event.urn == awaited && event.kind == RIALTO_REPORT"},
    ),
    "keeps its quotes without reports": ("lost report", {"event.kind == RIALTO_REPORTS_MISSING": "false"}),
    "quotes through the halt": ("halt", {"!has_feed || is_halted": "!has_feed"}),
    "takes an order beyond its allowance for sent": (
        "allowance",
        {SENT: "if (is_sent(sent) || sent == RIALTO_WINDOW_FULL) awaited = sent;"},
    ),
    "keeps its quotes without a feed": ("feed silence", {"quote.withdraw(client);": "(void)quote;"}),
    "doubles a quote for a moment after a new login": (
        "disconnect",
        {
            SENT: """static int twins = 0;
                if (has_logged_in_again && side == 'S' && twins++ < 1) rialto_cancel(client, rialto_enter(client, &order), 0);
                """
            + SENT,
            "volatile std::sig_atomic_t stops = 0;": "volatile std::sig_atomic_t stops = 0, has_logged_in_again = 0;",
            "is_ready |= ": "has_logged_in_again |= is_ready && event.kind == RIALTO_READY;\nis_ready |= ",
        },
    ),
    "sends each cancel only once": (
        "lost cancel",
        {"urn, 0))) not_before = Clock::now() + std::chrono::seconds(1);": "urn, 0))) urn = 0;"},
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
    made = {name: tmp_path_factory.mktemp("certify") for name in ("deaf", "Rust", "C++", *FAULTS)}
    (made["deaf"] / "deaf.py").write_text(DEAF)
    arguments = {
        "deaf": ["--seconds", "3", "--", sys.executable, made["deaf"] / "deaf.py", REPOSITORY / "examples"],
        "Rust": ["--", program("examples/market_maker")],
        "C++": ["--", market_maker(made["C++"], {})],
    }
    for name, (_, changes) in reversed(FAULTS.items()):
        arguments[name] = ["--fail-fast", "--", market_maker(made[name], changes)]
    with ThreadPoolExecutor(4) as pool:
        yield {name: pool.submit(certify, made[name], *words) for name, words in arguments.items()}


@pytest.mark.parametrize("language", ["Rust", "C++"])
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
