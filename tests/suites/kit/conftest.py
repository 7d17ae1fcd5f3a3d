"""The programs of the suite `kit`, built against what prepare.sh has installed."""

import os
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest
from harness import REPOSITORY, Venue, config, program, run
from runner.suite import TARGET

HERE, KIT = Path(__file__).parent, TARGET / "suites/kit"
os.environ["PKG_CONFIG_PATH"] = str(KIT / "lib/pkgconfig")


@pytest.fixture(scope="session")
def programs(tmp_path_factory):
    """The command of each language's driver, and of its first order. ENGINE is Python's polling client."""
    made, jna = tmp_path_factory.mktemp("kit"), "/usr/share/java/jna.jar"
    cc = "cc -O2 -Wall -Wextra -Werror".split()
    run(*cc, "-o", made / "driver", HERE / "driver.c", *run("pkg-config", "--cflags", "--libs", "rialto").split())
    run(*cc, "-o", made / "first", REPOSITORY / "examples/first_order.c", f"-I{KIT}/include", KIT / "lib/librialto.a")
    run("javac", "-Xlint", "-Werror", "-cp", jna, "-d", made, HERE / "Driver.java", *REPOSITORY.glob("examples/java/*"))
    java = "java", "-XX:TieredStopAtLevel=1", f"-Djna.library.path={KIT}/lib", "-cp", f"{jna}:{made}"
    return {
        "RUST": ([program("examples/kit")], [program("examples/first_order")]),
        "C": ([made / "driver"], [made / "first"]),
        "PYTHON": ([sys.executable, HERE / "driver.py"], [sys.executable, REPOSITORY / "examples/first_order.py"]),
        "ENGINE": ([sys.executable, HERE / "engine.py"], None),
        "JAVA": ([*java, "Driver"], [*java, "FirstOrder"]),
    }


@pytest.fixture
def node(request):
    """The venue of rialto.toml, running. An indirect parameter has further keys, by table."""
    settings = config.example()
    for table, keys in getattr(request, "param", {}).items():
        settings[table] |= keys
    with Venue(settings) as venue:
        venue.nodes[0].start()
        yield venue.nodes[0]


@pytest.fixture
def reports_dropped():
    """While it is entered, the user ALFA01 gets its heartbeats, but no report."""

    @contextmanager
    def dropped():
        # Behind UDP's 8 bytes comes the downstream name, which begins with the user. A heartbeat has 20 bytes.
        rule = f"udp sport 9001 udp length > 28 @th,64,48 0x{b'ALFA01'.hex()} drop"
        run("nft", f"table ip reports {{ chain in {{ type filter hook input priority 0; {rule}; }}; }}")
        try:
            yield
        finally:
            run("nft", "delete table ip reports")

    return dropped
