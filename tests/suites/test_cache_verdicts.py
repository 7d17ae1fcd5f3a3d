"""What the gate skips, and what it must run again. The workspace is that of test_cache, with suites that only note their names."""

import os
import re
import signal
import subprocess
import tomllib
from pathlib import Path

import pytest
import test_cache
from cache import mirror, verdicts
from harness import REPOSITORY, until
from runner.inputs import TABLE, Tree
from runner.suite import Suite
from runner.table import GROUPS

cache, clone = test_cache.cache, test_cache.clone

ONE, TWO = "tests/suites/test_one.py", "tests/suites/test_two.py"
CASES = tomllib.loads(Path(__file__).with_name("cache_inputs.toml").read_text())
# Files in NOTES tell a suite how to end. They are in no key.
SUITE = """
import os, sys, time
notes = os.environ["NOTES"]
print(os.environ["RIALTO_SUITE"], file=open(notes + "/ran", "a"), flush=True)
os.environ.get("LENGTH")
while os.path.exists(notes + "/hold"):
    time.sleep(0.05)
sys.exit(os.path.exists(notes + "/fail"))
"""
NOTE = """fn note(name: &str) -> bool {
    let notes = std::path::PathBuf::from(std::env::var("NOTES").unwrap());
    let mut file = std::fs::File::options().append(true).create(true).open(notes.join("ran")).unwrap();
    std::io::Write::write_all(&mut file, name.as_bytes()).unwrap();
    notes.join("skip").exists()
}
"""
FILES = {
    ONE: SUITE,
    TWO: f"open('guide/two.md'){SUITE}",
    "guide/two.md": "",
    "tests/check.sh": 'echo lint >>"$NOTES/ran"',
    "src/main.rs": NOTE + 'fn main() { note("demo\\n"); print!("{}", rialto::word::WORD) }',
    "tests/toy.rs": NOTE
    + """#[test] fn toy() {
        if note("cargo-test\\n") { std::process::Command::new("echo").arg("skipped".to_uppercase()).status().unwrap(); }
    }""",
    TABLE: f"""
from . import prepare
from .suite import Suite
prepare.install = lambda suites: None  # there is no network
GROUPS = {{"all": [
    Suite("lint", "", "sh tests/check.sh", programs="", long=True),
    Suite("one", "the first", "python3 {ONE}"),
    Suite("two", "the second", "python3 {TWO}"),
    Suite("fresh", "", "python3 {TWO}", long=True, random=True),
]}}
CI = QUICK = ["one"]
""",
}
STEPS = {"lint", "cargo-test", "demo"}
GATE = ".ci/run", "--all"
SKIPPING = "tests/run", "--skip-passed", "one"


class Project:
    def __init__(self, clone, notes):
        self.clone, self.notes = clone, notes

    def change(self, name, old="", new="\n"):
        file = self.clone.path / name
        assert old in file.read_text()
        file.write_text(file.read_text().replace(old, new) if old else file.read_text() + new)

    def ran(self, *command, code=0):
        """The suites and steps that the command runs."""
        (self.notes / "ran").write_text("")
        self.printed = self.clone.call(*command, code=code)
        return set((self.notes / "ran").read_text().split())

    def hold(self):
        """A run in which the suite `one` has begun. It ends when the file `hold` is gone."""
        (self.notes / "hold").touch()
        (self.notes / "ran").write_text("")
        process = subprocess.Popen(["tests/run", "one"], cwd=self.clone.path, stdout=subprocess.DEVNULL)
        until("the suite begins", (self.notes / "ran").read_text)
        return process


@pytest.fixture
def project(clone, tmp_path, monkeypatch):
    for name, text in FILES.items():
        (clone.path / name).parent.mkdir(exist_ok=True)
        (clone.path / name).write_text(text)
    monkeypatch.setenv("NOTES", str(tmp_path))
    for name in ("LENGTH", "PROPTEST_RNG_SEED"):
        monkeypatch.delenv(name, raising=False)
    project = Project(clone, tmp_path)
    project.change(".ci/cargo-test", " --bounding-set=-all", "")  # that needs root
    return project


def test_after_an_edit_the_gate_runs_only_what_the_edit_reaches(project):
    assert project.ran(*GATE) == STEPS | {"one", "two"}
    assert project.ran(*GATE) == set()
    commit = project.clone.call("git", "rev-parse", "HEAD")[:8]
    said = rf"(?m)^=== (.*): skipped, passed at 20\S+Z on commit {commit} with uncommitted changes$"
    assert len(set(re.findall(said, project.printed))) == 6

    project.change(ONE)
    assert project.ran(*GATE) == {"lint", "one"}
    assert "Compiling" not in project.printed
    project.change(TABLE, "the second", "another")
    assert project.ran(*GATE) == {"lint", "two"}
    project.change("guide/two.md")
    assert project.ran(*GATE) == STEPS | {"two"}
    project.change("tests/toy.rs")
    assert project.ran(*GATE) == STEPS
    project.clone.edit("two")
    assert project.ran(*GATE) == STEPS | {"one", "two"}


def test_only_the_gate_skips_and_it_gains_from_all_runs(project):
    assert project.ran(".ci/run") == project.ran(".ci/run") == STEPS | {"one"}
    assert project.ran("tests/run", "--release", "one", "two") == {"one", "two"}
    assert project.ran(*GATE) == set()
    assert project.ran(*GATE, "--again") == STEPS | {"one", "two"}
    assert project.ran(*GATE, "--long") == {"lint", "one", "two", "fresh"}
    assert project.ran(*GATE, "--long") == {"fresh"}
    assert project.ran(".ci/run", "--again", code=2) == set()


def test_a_rust_test_that_skips_itself_erases_the_pass_of_its_step(project):
    project.ran(*GATE)
    (project.notes / "skip").touch()
    project.ran(".ci/run", code=1)
    (project.notes / "skip").unlink()
    assert project.ran(*GATE) == {"cargo-test"}


def test_other_options_programs_and_shared_files_have_other_verdicts(project, tmp_path, monkeypatch):
    def runs_once(*options):
        return (project.ran(*SKIPPING, *options), project.ran(*SKIPPING, *options)) == ({"one"}, set())

    assert runs_once() and runs_once("--release")
    for name in ("LENGTH", "RIALTO_PLANT", "PYTEST_ADDOPTS"):
        monkeypatch.setenv(name, "7")
        assert runs_once(), name
    monkeypatch.setenv("NO_CODE_HAS_THIS", "7")
    assert not project.ran(*SKIPPING)

    (tmp_path / "data").mkdir()
    (tmp_path / "rialto").write_text("other bytes")
    monkeypatch.setenv("RIALTO_PROGRAMS", str(tmp_path))
    monkeypatch.setenv("RIALTO_SHARED", str(tmp_path))
    assert runs_once()
    for file in (tmp_path / "rialto", tmp_path / "data/hour", project.clone.path / "new-file"):
        file.write_text("changed")
        assert runs_once(), file
    monkeypatch.setenv("RIALTO_PACKAGES", str(tmp_path))
    assert project.ran(*SKIPPING) == project.ran(*SKIPPING) == {"one"}


def test_a_part_of_a_suite_gives_no_pass_and_any_failure_erases_one(project):
    project.ran("tests/run", "one", "--", "part")
    assert project.ran(*SKIPPING)
    project.ran("tests/run", "one", "--", "part")
    assert not project.ran(*SKIPPING)
    for arguments in ([], ["--", "part"]):
        (project.notes / "fail").touch()
        project.ran("tests/run", "one", *arguments, code=1)
        (project.notes / "fail").unlink()
        assert project.ran(*SKIPPING), arguments


def test_a_pass_is_gone_while_its_suite_runs_again_and_after_an_interruption(project, cache):
    project.ran(*SKIPPING)
    process = project.hold()
    stored = os.listdir(cache / "rialto-verdicts")  # what kill -9 would leave
    process.send_signal(signal.SIGTERM)
    assert process.wait() != 0 and not stored
    (project.notes / "hold").unlink()
    assert project.ran(*SKIPPING)


@pytest.mark.parametrize("place", ["clone", "mirror", "program"])
def test_a_pass_is_of_what_the_suite_saw(project, cache, place):
    files = {
        "clone": project.clone.path / ONE,
        "mirror": cache / "rialto-mirror" / ONE,
        "program": project.clone.path / "target/suites/programs/rialto",
    }
    process = project.hold()
    with open(files[place], "a") as file:
        file.write("\n")
    (project.notes / "hold").unlink()
    assert process.wait() == 0
    assert project.ran(*SKIPPING)


def test_a_damaged_verdict_is_none(tmp_path):
    store, key, other = verdicts.Verdicts(tmp_path), "a" * 64, "b" * 64
    store.add(other, "one", "commit 1")
    good = (tmp_path / other).read_bytes()
    for content in (b"", b"\xff", b"[]", b"7", good, good.replace(other.encode(), key.encode())[:-1]):
        (tmp_path / key).write_bytes(content)
        assert store.find(key) is None, content
    (tmp_path / key).unlink()
    (tmp_path / key).mkdir()
    assert store.find(key) is None
    store.erase(key)
    store.add(key, "one", "commit 2")
    assert store.find(key).endswith("on commit 2")


def test_the_verdicts_that_were_used_last_remain(tmp_path, monkeypatch):
    monkeypatch.setattr(verdicts, "VERDICTS_MAX", 2)
    store = verdicts.Verdicts(tmp_path)
    for seconds, digit in enumerate("ab"):
        store.add(digit * 64, "one", "")
        os.utime(tmp_path / (digit * 64), (seconds, seconds))
    store.find("a" * 64)
    store.add("c" * 64, "one", "")
    assert sorted(name[0] for name in os.listdir(tmp_path)) == ["a", "c"]


@pytest.mark.parametrize("case", CASES["case"], ids=lambda case: case.get("command") or case["text"][:40])
def test_a_suite_depends_on_what_its_code_names(case):
    texts = CASES["source"] | {ONE: case["text"]} | case.get("source", {})
    one = Suite("one", "", case.get("command", f"pytest {ONE}"))
    two = Suite("two", "", f"pytest {TWO} tests/suites/sub")
    tree = Tree({name: mirror.File(text.encode()) for name, text in texts.items()}, [one, two])
    assert set(tree.inputs(one).files) == {*CASES["expected"]["always"].split(), *case["files"].split()}


def test_only_the_linters_depend_on_the_files_of_most_suites():
    """One name of a directory or one wide pattern in a suite's code would make the gate repeat that suite after each edit."""
    suites = [suite for group in GROUPS.values() for suite in group]
    tree = Tree(mirror.read(REPOSITORY), suites)
    wide = [suite.name for suite in suites if len(tree.owned & set(tree.inputs(suite).files)) > len(tree.owned) / 4]
    assert wide == ["lint"]
