"""A program that uses every documented item of the last release's libraries compiles with this version.
Hidden items keep their paths.

tests/interface writes the program. test_upgrade_breaks.py shows which changes it finds.
"""

import pytest
from harness import REPOSITORY
from interface import Program, Project
from runner.suite import TARGET

RELEASE = TARGET / "suites/release/source"
# What a user's Cargo.toml may say. Each feature must keep its items without the help of another one.
DEPENDENCIES = {
    "rialto": {"rialto": {}, "rialto-client": {}, "af_xdp": {}},
    "rialto with cli": {"rialto": {"default-features": False, "features": ["cli"]}, "af_xdp": {}},
    "rialto without cli": {"rialto": {"default-features": False}, "af_xdp": {}},
    "client": {"rialto-client": {"default-features": False}},
    "client with af_xdp": {"rialto-client": {"features": ["af_xdp"]}, "af_xdp": {}},
    "client with serde": {"rialto-client": {"features": ["serde"]}},
    "client with zerocopy": {"rialto-client": {"features": ["zerocopy"]}},
    "exchange": {"rialto-exchange": {}},
}


def substitutes(crate):
    """Checks of the items whose signature has a type without a public path: `MirrorOrder`, `Holes`, or the open `Config`."""
    imports = f"use {crate}::{{subscriber::{{mirror::BookMirror, repair::{{Ask, Requests}}}}, types::*}};"
    checks = {
        "BookMirror::order": """
            fn check(mirror: &BookMirror, reference: OrderRef) -> Option<impl Copy + Eq + std::fmt::Debug + Send + Sync> {
                let it = *mirror.order(reference)?;
                let _: (OrderRef, Price, Quantity, Locate, Side) = (it.order_ref, it.price, it.quantity, it.locate, it.side);
                Some(it)
            }""",
        "BookMirror::queue": """
            fn check(mirror: &BookMirror, locate: Locate, side: Side, price: Price, reference: OrderRef) -> bool {
                mirror.queue(locate, side, price).next() == mirror.order(reference)
            }""",
        "Requests::plan": """
            fn check(requests: &mut Requests, now: Nanos, limit: u64, send: impl FnMut(Ask)) -> u64 {
                requests.plan(now, &mut Default::default(), limit, send)
            }""",
        "Deref for rialto::config::Config": """
            fn check(config: &rialto::config::Config) -> &impl Sized {
                std::ops::Deref::deref(config)
            }""",
        "LevelConfig::repair_servers": """
            fn check(level: &rialto::config::LevelConfig, config: &rialto::config::Config) -> Vec<std::net::SocketAddrV4> {
                level.repair_servers(config)
            }""",
    }
    return {name: imports + check for name, check in checks.items()}


@pytest.mark.parametrize("name", DEPENDENCIES)
def test_every_documented_item_can_be_used_as_before(name, tmp_path):
    project = Project(tmp_path, TARGET / "suites/upgrade", DEPENDENCIES[name])
    crate = "rialto" if "rialto" in project.dependencies else "rialto_client"
    program = Program(project.read(RELEASE), substitutes(crate))
    program.add_hidden_paths()
    print(f"{len(program.checks)} checks")
    known = "::Exchange" if name == "exchange" else "::broker::BrokerConfig"
    assert any(subject.endswith(known) for subject in program.checks.values())
    if breaks := project.breaks(program, REPOSITORY):
        if faults := project.breaks(program, RELEASE):
            pytest.fail("the program does not compile with the release either:\n" + "".join(faults[:20]))
        pytest.fail(f"{len(breaks)} errors, beginning with:\n" + "".join(breaks[:20]))
