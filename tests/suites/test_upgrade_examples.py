"""The last release's examples trade, unchanged, with this version's libraries and venue. So does its own library.

tests/last_release.sh provides the release. kit/prepare.sh installs this version's librialto and Python package.
"""

import importlib.metadata
import shutil
import sys
import tomllib

import pytest
import tomli_w
from harness import REPOSITORY, Services, Venue, config, run
from runner.suite import TARGET

RELEASE = TARGET / "suites/release"
EXAMPLES = RELEASE / "source/examples"
LIBRIALTO = (TARGET / "suites/kit/lib/librialto.so").resolve()
WITH_LIBRIALTO = {"LD_LIBRARY_PATH": str(LIBRIALTO.parent), "LD_BIND_NOW": "1"}


@pytest.fixture
def node():
    """The venue of rialto.toml, running."""
    with Venue(config.example()) as venue:
        venue.nodes[0].start()
        yield venue.nodes[0]


def first_order_built_with_this_version(directory):
    """In a user's package, which depends on this tree's library. Returns the program."""
    dependencies = {"rialto-client": {"path": str(REPOSITORY / "client")}}
    manifest = {
        "package": {"name": "user", "edition": "2024"},
        "workspace": {},
        "dependencies": dependencies,
        "profile": {"dev": {"debug": False, "incremental": False}},
    }
    (directory / "Cargo.toml").write_text(tomli_w.dumps(manifest))
    shutil.copy(REPOSITORY / "Cargo.lock", directory)
    (directory / "examples").mkdir()
    shutil.copy(EXAMPLES / "first_order.rs", directory / "examples")
    target = TARGET / "suites/upgrade"
    run("cargo", "build", "--offline", "--examples", "--target-dir", target, cwd=directory, seconds=1800)
    return target / "debug/examples/first_order"


def test_the_rust_example_compiles_and_trades(node, tmp_path):
    node.rialto("order", "sell", "ALPH", 100, "10.00", "--user", "BRVO01")
    assert run(first_order_built_with_this_version(tmp_path)) == "bought 20\n"


def compiled_for_the_release(compiler, example, directory):
    """A program that knows only the release's header and library, and loads this version's library."""
    program = directory / "example"
    run(compiler, "-o", program, EXAMPLES / example, f"-I{RELEASE}/source/client/c", f"-L{RELEASE}/release", "-lrialto")
    assert f"=> {LIBRIALTO} " in run("ldd", program, env=WITH_LIBRIALTO)
    return program


def test_librialto_keeps_its_soname_and_its_symbols():
    def soname(library):
        return run("objdump", "-p", library).partition("SONAME")[2].split()[0]

    def symbols(library):
        return set(run("nm", "--dynamic", "--defined-only", "--just-symbols", library).split())

    released = RELEASE / "release/librialto.so"
    assert soname(released) == soname(LIBRIALTO)
    assert {"rialto_open"} <= symbols(released) <= symbols(LIBRIALTO)


def test_the_c_example_trades_without_being_compiled_again(node, tmp_path):
    program = compiled_for_the_release("cc", "first_order.c", tmp_path)
    node.rialto("order", "sell", "ALPH", 100, "10.00", "--user", "BRVO01")
    assert "trades 10 at 10.00" in run(program, env=WITH_LIBRIALTO)


def test_the_java_example_trades_with_either_library(node, tmp_path):
    jna = "/usr/share/java/jna.jar"
    run("javac", "-cp", jna, "-d", tmp_path, *EXAMPLES.glob("java/*.java"))
    node.rialto("order", "sell", "ALPH", 100, "10.00", "--user", "BRVO01")
    for directory, position in ((LIBRIALTO.parent, 10), (RELEASE / "release", 20)):
        output = run("java", "-cp", f"{jna}:{tmp_path}", f"-Djna.library.path={directory}", "FirstOrder")
        assert f"position {position}," in output


def test_the_cpp_example_follows_the_market_without_being_compiled_again(node, tmp_path):
    program = compiled_for_the_release("c++", "market_maker.cpp", tmp_path)
    maker = node.venue.spawn("maker", [program], env=WITH_LIBRIALTO)
    maker.expect("accepted: .* sells 100 ALPH at 10.02")
    assert "trades 100 at 10.02" in node.rialto("order", "buy", "ALPH", 100, "market")
    maker.expect("sells 100 ALPH at 10.05")
    maker.stop()


def test_the_python_example_trades_with_this_versions_package(node):
    workspace = tomllib.loads((REPOSITORY / "Cargo.toml").read_text())["workspace"]
    assert importlib.metadata.version("rialto") == workspace["package"]["version"]
    output = run(sys.executable, EXAMPLES / "first_order.py")
    assert output.startswith("40\nBook(bids=[], asks=[Level(price=Decimal('10.00'), shares=60, orders=1)])")


def test_the_python_client_without_a_library_trades(node):
    node.rialto("order", "sell", "ALPH", 40, "10.00", "--user", "BRVO01")
    run(sys.executable, EXAMPLES / "client.py", "buy", "ALPH", 100, "10.00")
    assert "bought 40 " in node.rialto("order", "list", "--user", "ALFA01")


def test_the_quickfix_example_trades(node, tmp_path):
    Services(node).start()
    node.rialto("order", "sell", "ALPH", 40, "10.00", "--user", "BRVO01")
    directory = shutil.copytree(EXAMPLES / "quickfix", tmp_path / "quickfix")  # it writes a file there
    assert "executed 40 at 10.00" in run(sys.executable, "trade.py", "buy", "ALPH", 100, "10.00", cwd=directory)
