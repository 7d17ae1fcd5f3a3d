"""What the builds promise: one compile of rialto, a small library without `cli`, documentation without warnings."""

import json

from harness import REPOSITORY, run


def cargo(line, **env):
    return run("cargo", *line.split(), "--locked", cwd=REPOSITORY, env=env, seconds=3600)


def test_adding_the_services_does_not_compile_rialto_again():
    cargo("build --release")
    # Features follow from the packages. With --bin, cargo leaves out the services themselves, which take minutes.
    output = cargo("build --release -p rialto -p rialto-serve --bin rialto --message-format=json")
    crates = [message for message in map(json.loads, output.splitlines()) if message["reason"] == "compiler-artifact"]
    assert [crate["target"]["name"] for crate in crates if not crate["fresh"]] == [], "see features-of-serve"
    assert any(crate["target"]["name"] == "rialto" for crate in crates)


def test_the_dependencies_of_the_order_path_fit_on_a_screen():
    assert len(cargo("tree --no-default-features -e normal").splitlines()) <= 60


def test_the_library_builds_without_its_default_features():
    cargo("check --no-default-features")


def test_the_documentation_has_no_warnings():
    cargo("doc --no-deps -p rialto -p rialto-serve -p af_xdp", RUSTDOCFLAGS="-D warnings")
