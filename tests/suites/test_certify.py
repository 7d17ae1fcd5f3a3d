"""examples/certify.py judges engines (docs/certify.md)."""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest
from harness import REPOSITORY, program, run

KIT = Path(tempfile.gettempdir()) / "librialto"
"""The suite's build installs it there. The suite `kit` may be replacing its own copy meanwhile."""


def certify(directory, *engine):
    """Returns the exit code, and the steps that the dated result has as failed and as passed."""
    path = f"{Path(program('rialto')).parent}:{os.environ['PATH']}"
    command = [sys.executable, REPOSITORY / "examples/certify.py", "--out", directory / "out", "--", *engine]
    code = subprocess.run(command, env=os.environ | {"PATH": path}).returncode
    (result,) = (directory / "out").glob("certification-????-??-??.txt")
    return code, *(
        re.findall(rf"^{word}  ([\w ]+):", result.read_text(), re.MULTILINE) for word in ("FAILED", "passed")
    )


def compiled(source, directory):
    (directory / "engine.cpp").write_text(source)
    run("c++", "-o", directory / "engine", directory / "engine.cpp", f"-I{KIT}/include", KIT / "lib/librialto.a")
    return directory / "engine"


@pytest.mark.parametrize("language", ["Rust", "C++"])
def test_the_shipped_market_makers_pass(language, tmp_path):
    source = (REPOSITORY / "examples/market_maker.cpp").read_text()
    engine = program("examples/market_maker") if language == "Rust" else compiled(source, tmp_path)
    code, failed, passed = certify(tmp_path, engine)
    assert (code, failed, len(passed)) == (0, [], 11)


def test_the_market_maker_of_0_4_0_fails_at_the_silent_feed(tmp_path):
    source = run("git", "show", "493a9786:examples/market_maker.cpp", cwd=REPOSITORY)
    assert certify(tmp_path, compiled(source, tmp_path))[:2] == (1, ["feed silence"])


def test_an_engine_that_does_not_pause_after_a_rejection_fails_at_the_halt_and_the_throttle(tmp_path):
    source = (
        (REPOSITORY / "examples/market_maker.cpp").read_text().replace("seconds(1);  // rejected", "seconds(0); //")
    )
    assert certify(tmp_path, compiled(source, tmp_path))[:2] == (1, ["halt", "throttle"])
