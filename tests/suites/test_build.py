"""What the builds promise: one compile of rialto, a small library without `cli`, true and complete documentation."""

import json
import re

from harness import REPOSITORY, program, run
from runner.table import CI, GROUPS

LAYERS = [f"rialto-{manifest.parent.name}" for manifest in REPOSITORY.glob("src/*/Cargo.toml")]
LAB = ["rialto-oracle", "rialto-sim"]


def cargo(line, **env):
    return run("cargo", *line.split(), "--locked", cwd=REPOSITORY, env=env, seconds=3600)


def below(selection):
    """Name and version of a package, and of each crate that it depends on."""
    return set(cargo(f"tree -p {selection} -e normal --prefix none --no-dedupe").splitlines())


def files_of_rialto(selection):
    """The files of the library that a release build uses. Their names have a hash of all that went into them."""
    messages = map(json.loads, cargo(f"build --release --message-format=json {selection}").splitlines())
    built = [message for message in messages if message["reason"] == "compiler-artifact"]
    (library,) = [crate for crate in built if (crate["target"]["name"], crate["target"]["kind"]) == ("rialto", ["lib"])]
    return {file for file in library["filenames"] if "/build/" in file}


def test_adding_the_services_does_not_compile_rialto_again():
    # Features follow from the packages. With --bin, cargo leaves out the services themselves, which take minutes.
    alone, with_services = files_of_rialto(""), files_of_rialto("-p rialto -p rialto-serve --bin rialto")
    assert alone & files_of_rialto("--config=tests/cargo.toml"), "tests/cargo.toml names a crate that rialto links"
    assert alone & with_services, "rialto-serve changes features of a shared crate: see serve/features"


def test_the_other_programs_ask_the_same_of_the_crates_below_a_venue():
    """Otherwise building one of them after `cargo build` compiles the layers again."""

    def features(selection):
        lines = cargo(f"tree {selection} -e normal,no-proc-macro --prefix none --no-dedupe --format {{p}}|{{f}}")
        return dict(line.split("|") for line in lines.splitlines() if line)

    of_root, shared = features(""), features("-p rialto-node -p rialto-load")
    for package in ["rialto-serve", "rialto-bench"]:
        own = features(f"-p {package}")
        differing = {crate for crate in shared if own.get(crate, of_root[crate]) != of_root[crate]}
        assert not differing, f"{package}: see serve/features"


def test_only_hot_callers_have_their_own_copy_of_generic_code():
    symbols = run("nm", "--demangle", program("rialto"))

    def copies(function):
        return len(re.findall(rf"::{function}(?!\w|::\{{)", symbols))

    assert 1 <= copies("Exchange>::apply_message") <= 4, "all but engine, shadow and replay call Exchange::apply_dyn"
    assert copies("XdpPort>::receive_through_kernel") == 1


def test_the_program_has_no_debug_data():
    assert not re.search(r"\.debug_(info|line)", run("readelf", "--sections", "--wide", program("rialto")))


def test_the_dependencies_of_the_order_path_fit_on_a_screen():
    assert len({crate for crate in below("rialto --no-default-features") if not crate.startswith("rialto")}) <= 53


def test_the_core_has_no_crate_for_sockets_files_or_the_command_line():
    crates = {crate.split()[0] for crate in below("rialto-exchange")}
    assert {name for name in crates if name.startswith("rialto")} == {"rialto-exchange", "rialto-base"}
    assert not crates & {"af_xdp", "socket2", "memmap2", "rustix", "zstd", "toml", "csv", "clap", "tracing"}


def test_clients_and_the_order_path_do_not_depend_on_each_other():
    own = {crate.split()[0] for crate in below("rialto-client --all-features") if crate.startswith("rialto")}
    assert own == {"rialto-client", "rialto-net", "rialto-base"}
    assert not [crate for crate in below("rialto-node") if crate.startswith("rialto-client")]


def test_a_build_at_the_root_compiles_nothing_of_the_lab():
    assert not {line.split()[0] for line in cargo("tree -e normal,build --prefix none").splitlines() if line} & {*LAB}


def test_the_documentation_has_no_warnings():
    packages = " ".join(f"-p {name}" for name in ["rialto", "rialto-client", "rialto-serve", "af_xdp", *LAYERS, *LAB])
    cargo(f"doc --no-deps {packages}", RUSTDOCFLAGS="-D warnings")


def test_the_readme_lists_every_suite():
    rows = [row for row in (REPOSITORY / "tests/README.md").read_text().splitlines() if re.match(r"\| `[\w-]+`", row)]
    suites = [suite for group in GROUPS.values() for suite in group]
    assert rows == [
        f"| `{s.name}`{' (long)' * s.long}{' (CI)' * (s.name in CI)} | {s.shows} | {s.needs()} |" for s in suites
    ]
