"""tests/cached and tests/run with real Cargo, on a workspace that compiles in a second."""

import fcntl
import importlib.metadata
import json
import os
import re
import shutil
import subprocess
import time

import pytest
from harness import REPOSITORY, run, until
from runner import prepare, schedule
from runner.suite import Suite

# One by one: a suite that names their directory depends on the files of all suites.
RUNNER = [
    REPOSITORY / "tests/cache",
    REPOSITORY / "tests/cached",
    REPOSITORY / "tests/run",
    REPOSITORY / "tests/runner",
    REPOSITORY / "tests/step",
]
MAIN = "fn main() {}\n"
FILES = {
    ".gitignore": "/target\n",
    "Cargo.toml": """
        workspace.members = ["serve", "bench", "sim"]
        package = { name = "rialto", edition = "2024" }
        profile.incremental = { inherits = "release", incremental = true, opt-level = 2 }
    """,
    "build.rs": """fn main() {
        println!("cargo::rerun-if-changed=build.rs");
        std::fs::write(std::env::var("OUT_DIR").unwrap() + "/level", std::env::var("OPT_LEVEL").unwrap()).unwrap();
    }""",
    "src/lib.rs": "pub mod word;\n",
    "src/word.rs": 'pub const WORD: &str = "one";\n',
    "src/main.rs": """fn main() {
        print!("{} {}", rialto::word::WORD, include_str!(concat!(env!("OUT_DIR"), "/level")));
    }""",
    "examples/first_order.rs": MAIN,
    "serve/Cargo.toml": 'package = { name = "rialto-serve", edition = "2024" }',
    "serve/src/main.rs": MAIN,
    "bench/Cargo.toml": 'package = { name = "rialto-bench", edition = "2024" }',
    "bench/src/main.rs": MAIN,
    "sim/Cargo.toml": 'package = { name = "rialto-sim", edition = "2024" }',
    "sim/src/main.rs": MAIN,
    "tests/cargo.toml": "",
    "tests/runner/table.py": """
from . import prepare
from .suite import Suite
prepare.install = lambda suites: None  # there is no network
COMMAND = '"$RIALTO_PROGRAMS/rialto"'
GROUPS = {"all": [Suite("plain", "", COMMAND), Suite("timed", "", COMMAND, release=True), Suite("bad", "", "exit 3")]}
CI = QUICK = []
""",
}


class Clone:
    def __init__(self, path):
        self.path = path

    def another(self):
        run("git", "clone", "--quiet", self.path, f"{self.path} too")
        return Clone(self.path.with_name(f"{self.path.name} too"))

    def edit(self, word):
        """An edit that neither the file's time nor its size shows."""
        file = self.path / "src/word.rs"
        file.write_text(FILES["src/word.rs"].replace("one", word))
        os.utime(file, (0, 0))

    def call(self, *command, code=0):
        done = subprocess.run(command, cwd=self.path, capture_output=True, text=True, timeout=600)
        assert done.returncode == code, done.stdout + done.stderr
        self.said = done.stderr
        self.compiled = "Compiling" in done.stderr
        return done.stdout

    def result(self):
        """The word of the source, and the level of optimisation that the build script has written to a file."""
        return self.call("tests/cached", "cargo", "run")

    def suite(self, name, *options):
        self.call("tests/run", name, *options)
        return (self.path / f"target/suites/logs/{name}.log").read_text()

    def start(self, script):
        command = ["tests/cached", "sh", "-c", script]
        return subprocess.Popen(command, cwd=self.path, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def hold(self, until_file):
        """A run that has built the program. It starts the program when the file appears."""
        process = self.start(f"cargo build; echo; until [ -e {until_file} ]; do sleep 0.05; done; target/debug/rialto")
        process.stdout.readline()
        return process


@pytest.fixture
def cache(tmp_path, monkeypatch):
    for name in [name for name in os.environ if name.startswith(("RIALTO_", "GIT_", "CARGO_TARGET_DIR", "PYTHONPATH"))]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("RIALTO_CACHE", str(tmp_path / "cache"))
    return tmp_path / "cache"


@pytest.fixture
def clone(tmp_path, cache):
    path = tmp_path / "clone"
    (path / "tests").mkdir(parents=True)
    run("cp", "-r", *RUNNER, path / "tests")
    run("cp", "-r", REPOSITORY / ".ci", path)
    for name, text in FILES.items():
        (path / name).parent.mkdir(parents=True, exist_ok=True)
        (path / name).write_text(text)
    commit = "git -c user.name=test -c user.email=test@localhost commit -qm first"
    run("sh", "-c", f"cargo -q generate-lockfile && git init -q -b main && git add . && {commit}", cwd=path)
    return Clone(path)


def test_a_new_clone_compiles_nothing(clone):
    assert clone.result() == "one 0" and clone.compiled
    second = clone.another()
    shutil.rmtree(clone.path)
    assert second.result() == "one 0" and not second.compiled
    assert second.call("tests/cached", "git", "log", "--format=%s") == "first\n"
    shutil.rmtree(second.path / ".git")
    assert second.result() == "one 0" and not second.compiled


def test_a_host_of_ci_makes_and_finds_the_same_builds(clone, cache, monkeypatch):
    monkeypatch.setenv("CI", "true")
    assert clone.result() == "one 0"
    assert list(cache.glob("rialto-mirror/target/debug/incremental/*"))
    monkeypatch.delenv("CI")
    assert clone.result() == "one 0" and not clone.compiled


def test_only_content_counts(clone):
    second = clone.another()
    clone.result()
    second.edit("two")
    assert (second.result(), clone.result()) == ("two 0", "one 0")
    (second.path / "src/word.rs").unlink()
    second.call("tests/cached", "cargo", "run", code=101)
    assert "file not found for module" in second.said


def test_suites_get_their_profile_and_an_earlier_commit_compiles_nothing(clone, monkeypatch):
    assert clone.suite("plain") == "one 2" == clone.call("target/release/rialto")
    clone.edit("two")
    assert clone.suite("plain") == "two 2"
    assert clone.suite("timed") == "two 3" == clone.call("target/release/rialto")
    second = clone.another()
    assert second.suite("plain") == "one 2" and not second.compiled
    assert second.suite("plain", "--release") == "one 3" == second.call("target/suites/programs/rialto")
    monkeypatch.setenv("CARGO_PROFILE_RELEASE_OPT_LEVEL", "1")
    assert second.suite("timed") == "one 1"


def test_cargo_in_the_clone_and_the_cache_do_not_disturb_each_other(clone):
    clone.suite("plain")
    clone.edit("two")
    assert clone.call("cargo", "run", "--release") == "two 3"
    assert clone.call("target/suites/programs/rialto") == "one 2"
    second = clone.another()
    assert second.suite("timed") == "one 3"
    assert clone.call("target/release/rialto") == "two 3"


def garble(file):
    status = file.stat()
    file.write_bytes(b"7" * status.st_size)
    os.utime(file, ns=(status.st_atime_ns, status.st_mtime_ns))


@pytest.mark.parametrize("damage", [garble, os.unlink])
def test_damage_costs_only_time(clone, cache, damage):
    clone.result()
    for pattern in ("debug/rialto", "out/*.rlib", "out/level", "*.o", "word.rs", "inventory.json", "*"):
        files = [file for file in cache.rglob(pattern) if file.is_file()]
        assert files, pattern
        for file in files:
            damage(file)
        assert clone.result() == "one 0", pattern
        # Some of these files are read only by the next compile.
        with open(clone.path / "src/main.rs", "a") as main:
            main.write("\n")
        assert clone.result() == "one 0", pattern


def test_a_build_from_the_future_hides_no_edit(clone):
    clone.call("tests/cached", "sh", "-c", "cargo build && find target -exec touch -d @4000000000 {} +")
    clone.edit("two")
    assert clone.result() == "two 0"


def test_a_source_file_that_was_dated_back_hides_no_edit(clone, cache):
    clone.result()
    clone.edit("two")
    clone.call("tests/cached", "true")
    os.utime(cache / "rialto-mirror/src/word.rs", (0, 0))
    assert clone.result() == "two 0"


def test_it_runs_as_a_hook_of_git(clone, monkeypatch):
    monkeypatch.setenv("GIT_INDEX_FILE", ".git/index")
    assert "src/word.rs" in clone.call("tests/cached", "git", "ls-files")


def test_a_cache_that_was_saved_and_restored_still_serves(clone, cache):
    clone.result()
    run("sh", "-c", "cp -a cache saved && rm -r cache && mv saved cache", cwd=cache.parent)
    assert clone.result() == "one 0" and not clone.compiled


def test_an_unusable_cache_is_named_and_left_alone(clone, cache):
    cache.write_text("mine")
    assert clone.result() == "one 0" and "cannot be used" in clone.said
    assert cache.read_text() == "mine"


def test_the_bound_removes_what_was_unused_for_longest(clone, cache, monkeypatch):
    monkeypatch.setenv("RIALTO_CACHE_GB", "0.0025")
    for name, days_ago in (("a", 2), ("b", 3), ("c", 1)):
        file = f"target/suites/{name}/file"
        script = f"mkdir -p target/suites/{name}; head -c 1000000 /dev/urandom >{file}"
        clone.call("tests/cached", "sh", "-c", f"{script}; touch -a -d @{time.time() - days_ago * 86400} {file}")
    assert sorted(os.listdir(cache / "rialto-mirror/target/suites")) == ["a", "c"]
    assert clone.result() == clone.result() == "one 0"
    monkeypatch.setenv("RIALTO_CACHE_GB", "much")
    clone.call("tests/cached", "true", code=2)
    assert "RIALTO_CACHE_GB is 'much'" in clone.said


def test_a_second_run_waits(clone, tmp_path):
    second = clone.another()
    first = clone.hold(tmp_path / "go")
    second.edit("two")
    waiting = second.start("cargo run")
    assert "waiting" in waiting.stderr.readline()
    (tmp_path / "go").touch()
    assert (first.communicate()[0], waiting.communicate()[0]) == ("one 0", "two 0")


def test_an_interrupted_run_keeps_its_builds(clone, tmp_path):
    first = clone.hold(tmp_path / "never")
    first.terminate()
    assert first.wait() == 143
    assert clone.result() == "one 0" and not clone.compiled


def test_the_command_of_a_killed_run_keeps_the_mirror_until_it_ends(clone, tmp_path):
    first = clone.hold(tmp_path / "go")
    first.kill()
    first.wait()
    clone.edit("two")
    waiting = clone.start("cargo run")
    assert "waiting" in waiting.stderr.readline()
    (tmp_path / "go").touch()
    result, said = waiting.communicate()
    assert result == "two 0" and "killed run" in said


def test_files_that_a_command_writes_are_named_and_do_not_reach_the_next_run(clone):
    clone.call("tests/cached", "sh", "-c", "mkdir -p data/day && touch data/day/log && echo >src/word.rs")
    assert re.search("were written.*: data/day/log src/word.rs", clone.said)
    assert clone.call("tests/cached", "sh", "-c", "[ ! -e data ] && cargo run") == "one 0"


def test_a_builds_time_limit_does_not_count_the_wait_for_another_build(clone, tmp_path, monkeypatch):
    monkeypatch.setattr(schedule, "LOGS", tmp_path)
    clone.call("cargo", "build")
    with open(clone.path / "target/debug/.cargo-lock") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        suite = Suite("hangs", "", "true", build=f"cd {clone.path} && cargo build && sleep 1000")
        job = schedule.Job(suite, schedule.Options(None, False, 1, [], []))
        until("Cargo waits", lambda: re.search("waiting for file lock on .* directory", job.log.read_text()))
        job.deadline = 0
        assert not job.poll(some_build_runs=True) and not job.interrupted
    until("Cargo has ended", lambda: "Finished" in job.log.read_text())
    job.deadline = 0
    assert until("the result", lambda: job.poll(some_build_runs=True)).fault == "over its time limit"


def test_this_suite_has_no_package_that_only_other_suites_name():
    pinned = set(re.findall(r"(?m)^(.+)==", (REPOSITORY / "tests/requirements.txt").read_text()))
    installed = {name for name in pinned if list(importlib.metadata.distributions(name=name))}
    assert installed == set(prepare.PYPI.split())


def test_each_run_is_recorded(clone, cache):
    clone.call("tests/run", "plain", "bad", code=1)
    clone.edit("two")
    clone.call("tests/cached", "true")
    first, second = map(json.loads, (cache / "runs.jsonl").read_text().splitlines())
    assert first["commit"] == clone.call("git", "rev-parse", "HEAD").strip()
    assert [(line["exit_code"], line["uncommitted_changes"]) for line in (first, second)] == [(1, False), (0, True)]
    faults = {step["name"]: step["fault"] for step in first["steps"] if "seconds" in step}
    assert faults == {"programs (incremental)": None, "plain": None, "bad": "exit code 3"}
