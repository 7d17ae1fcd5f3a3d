"""This version beside the last release, which tests/last_release.sh builds: in one cluster, and as a library."""

import json
import shutil
import subprocess
import time

import pytest
from harness import REPOSITORY, Venue, config, gateways, program, rialto, run, until
from harness.gateways import FIX, Fix, order
from runner.suite import TARGET
from test_gateways_kill import HOSTS, served, trading
from test_released import core_version, holdings

RELEASE = TARGET / "suites/release"
SOURCES = RELEASE / "source", REPOSITORY


@pytest.fixture
def cluster():
    """Three voters and their services, with the release's programs. None is started."""
    settings = gateways.settings()
    settings["venue"] |= {"trial_day_seconds": 3600, "linger_seconds": 1}
    settings["session"][0] |= {"rate": 100_000, "burst": 100_000}
    settings["snapshot"]["every_seconds"] = 1
    with served(settings) as cluster:
        for node in cluster.nodes:
            node.program = RELEASE / "release/rialto"
        yield cluster


def promote(cluster, id):
    until(f"node {id} leads", lambda: cluster.command("cluster", "promote", id)[0] == 0)


def start_with_days_of(seconds, node):
    node.config["venue"]["trial_day_seconds"] = seconds
    node.start(wait=False)


def log_on(fix):
    def at(host):
        fix.address = host.address, FIX[1]
        return fix.try_login()

    until("the FIX client is logged on", lambda: any(map(at, HOSTS)))
    return fix


def test_three_voters_and_their_services_are_upgraded_under_load(cluster):
    began = time.time()
    with trading(cluster, rate=5000) as (brokers, trading_continues):
        for id in (3, 2, 1):
            promote(cluster, 1 if id != 1 else 2)
            trading_continues()
            cluster.commits(10_000)
            node = cluster[id]
            until("a snapshot of the release", lambda node=node: list(node.days()[0].glob("snapshot*")))
            node.services.process.stop()
            node.stop()
            node.program = program("rialto")
            node.start()
            node.services.start()
            assert "snapshot" in node.process.output()
            until("level full", lambda: cluster.status()["level"] == "full")
            # So each release leads followers of the other one, and each new gateway gets the clients.
            promote(cluster, id)
            trading_continues()
            cluster.commits(10_000)

    (day,) = cluster[1].days()
    # The release reads what this version has added to its day.
    assert run(RELEASE / "release/rialto", "replay", day, "--verify") == rialto("replay", day, "--verify")
    seconds = int(time.time() - began) + 20
    for node in cluster.nodes:
        start_with_days_of(seconds, node)
    promote(cluster, 1)
    lasting = log_on(brokers.fix).ask("D", "lasting", order("B", 1, 100, tif="1"))
    assert lasting[150] == "0" and len(cluster[1].days()) == 1, lasting
    brokers.fix.is_closed()
    until("the next day", lambda: all(len(node.days()) > 1 for node in cluster.nodes))
    canceled = log_on(Fix()).ask("F", "next-day", {41: "lasting"})
    assert (canceled[150], canceled[37]) == ("4", lasting[37]), canceled
    for node in cluster.nodes:
        until("the day's report", (node.directory / f"serve/private/reports/{day.name}/summary.csv").exists)
    cluster.stop()
    for node in cluster.nodes:
        node.rialto("days", "verify")
        assert core_version(node.days()[1]) == core_version(day) + 1
        assert holdings(node.days()[1], "A001") == holdings(day, "A001")


def test_new_rules_wait_for_a_majority_and_a_late_voter_follows_after_its_upgrade(cluster):
    for node in cluster.nodes:
        node.config["cluster"]["failover"] = "manual"
    cluster.start()
    cluster.stop()
    first, second, third = cluster.nodes
    first.program = program("rialto")
    start_with_days_of(5, first)
    start_with_days_of(5, second)
    first.process.expect("run an older release")
    assert len(first.days()) == 1

    third.program = first.program
    start_with_days_of(5, third)
    second.process.expect(r"Use rialto [\d.]+ or a later release")
    second.process.stop(0, 1, 2)
    second.program = first.program
    second.start()
    until("the late voter ends a day with the new rules", lambda: len(second.days()) > 2)
    cluster.stop()
    assert rialto("replay", second.days()[1], "--verify") == rialto("replay", first.days()[1], "--verify")


def interface(source, package):
    """rustdoc's description of a library."""
    flags = {"RUSTC_BOOTSTRAP": "1", "RUSTDOCFLAGS": "-Zunstable-options --output-format=json --cap-lints=allow"}
    flags["RUSTDOCFLAGS"] += " --document-private-items --document-hidden-items"
    (made := RELEASE / f"doc/{package.replace('-', '_')}.json").unlink(missing_ok=True)
    # With `rialto` selected, the client has the features that `rialto` gives it.
    packages = f"-p {package}" + " -p rialto" * (package == "rialto-client")
    run(*f"cargo doc --frozen --no-deps --lib {packages} --target-dir".split(), RELEASE, cwd=source, env=flags)
    return made.read_text()


def root(library):
    return library["index"][str(library["root"])]


def part(text, has, file):
    """Writes a library to `file` as `rialto`, with only those items of its root whose name it `has`."""
    library = json.loads(text)
    root(library)["name"] = "rialto"
    items = root(library)["inner"]["module"]["items"]
    items[:] = [item for item in items if has(library["index"][str(item)]["name"])]
    file.write_text(json.dumps(library))
    return file


def breaks(old, new):
    """The changes that can keep a program from compiling. By default the tool allows any between 0.3 and 0.4."""
    tool = RELEASE / "bin/cargo-semver-checks", "semver-checks", "--release-type=minor"
    done = subprocess.run([*tool, "--baseline-rustdoc", old, "--current-rustdoc", new], capture_output=True, text=True)
    print(done.stderr)
    return done.stdout + done.stderr if done.returncode else ""


def test_programs_that_use_the_library_still_compile(tmp_path):
    def compare(old, new, has):
        return breaks(part(old, has, tmp_path / "old.json"), part(new, has, tmp_path / "new.json"))

    assert not (found := compare(*(interface(source, "af_xdp") for source in SOURCES), lambda _: True)), found
    old, new = (interface(source, "rialto") for source in SOURCES)
    client = interface(REPOSITORY, "rialto-client")
    # The tool does not follow a re-export into another crate. So those modules are compared with the client's.
    library = json.loads(new)
    items = [library["index"][str(item)] for item in root(library)["inner"]["module"]["items"]]
    moved = {
        item["inner"]["use"]["name"] for item in items if "use" in item["inner"] and item["visibility"] == "public"
    }
    assert not (found := compare(old, new, lambda name: name not in moved)), found
    assert not (found := compare(old, client, lambda name: name in moved)), found
    # The comparison sees both crates: it finds a field that the release lacks.
    planted = new.replace('"name":"openings"', '"name":"planted"')
    assert "Genesis.planted" in compare(old, planted, lambda name: name not in moved)
    planted = client.replace('"name":"repeat_previous"', '"name":"planted"')
    assert "BrokerConfig.planted" in compare(old, planted, lambda name: name in moved)


def test_the_examples_of_every_release_compile_unchanged_and_trade(tmp_path):
    (tmp_path / "Cargo.toml").write_text(f"""
        [package]
        name = "released"
        edition = "2024"
        [dependencies]
        rialto = {{ path = "{REPOSITORY}", default-features = false }}
        af_xdp = {{ path = "{REPOSITORY}/xdp" }}
    """)
    shutil.copy(REPOSITORY / "Cargo.lock", tmp_path)
    for commit in ("e519da3", "93ff9f6", "4e56e5f5"):
        shutil.rmtree(tmp_path / "examples", ignore_errors=True)
        run("sh", "-c", f"git archive {commit} examples | tar -xm -C {tmp_path}", cwd=REPOSITORY)
        run("cargo", "build", "--offline", "--examples", "--target-dir", RELEASE, cwd=tmp_path)
        with Venue(config.example()) as venue:
            (node,) = venue.nodes
            node.start()
            maker = venue.spawn("maker", [RELEASE / "debug/examples/market_maker", "--mid", "10.00"])
            maker.expect("^logged in")
            run(RELEASE / "debug/examples/slicer", "--buy", 100, "--over", "1s")
            assert "bought 100 " in node.rialto("order", "list", "--user", "ALFA01"), commit
