"""Runs what the pages show: every command and program in their code blocks, on the venue of rialto.toml.

Output that a page shows must come as shown. Arguments: the pages.
"""

import glob
import os
import re
import shutil
import signal
import subprocess
import sys
from contextlib import closing

from harness import REPOSITORY, Venue, until

BUILD = os.environ["RIALTO_PROGRAMS"]
PAGES = sys.argv[1:] or ["README.md", "docs/connect.md", "docs/founding.md"]
# A line of a block is a command when it begins with one of these; a block without any is a picture or bytes.
PROGRAMS = ("cargo ", "rialto ", "target/release/rialto ", "python3 ", "export ")

# Not run here, and why.
ELSEWHERE = [
    (r"cargo build --release$", "tests/run has built it"),
    (r"cargo run --release -- demo$", "a step of .ci/run"),
    (r"cargo test$", "a step of .ci/run"),
    (r"cargo build --release -p rialto -p rialto-serve$", "tests/run build"),
    (r"target/release/rialto demo --serve$", "tests/run market starts and ends it"),
    (r"cargo install ", "takes minutes: tests/run package installs the program"),
    (r"cargo run --release --example bypass ", "needs a NIC and a second host: tests/run clients makes both"),
]
# Runs until it is stopped: what it says when it works, and what it must have said by the end of the page (None: it is
# stopped at once).
ENDLESS = [
    (r"rialto run\b", r"^ready", r"^ready"),
    (r"rialto feed --book ", r"^feed ", r"\bALPH\b"),  # off a terminal the book comes at the end
    (r"rialto feed\b", r"^session", r"\bALPH\b"),
    (r"--example market_maker ", r"^logged in", r"^executed"),
    (r"--example slicer ", r"^executed", None),
    (r"--follow$", r"accepted", None),
]
# Exit codes other than 0 that are no error: these two say that this host is not tuned.
UNTUNED = r"rialto (doctor|configure check)$"
SECONDS_MAX = 60


def fails(what):
    sys.exit("FAILS: " + what)


def blocks(page):
    """Language and text of each fenced block."""
    with open(os.path.join(REPOSITORY, page)) as f:
        return re.findall(r"^```(\w*)\n(.*?)^```$", f.read(), re.M | re.S)


def commands(text):
    """Commands of a block, each with the output that the page shows (None: it shows none)."""
    if re.search(r"^\$ ", text, re.M):
        for part in re.split(r"^\$ ", text, flags=re.M)[1:]:
            command, _, output = part.partition("\n")
            yield command, output
    elif any(line.startswith(PROGRAMS) for line in text.splitlines()):
        for line in filter(None, text.splitlines()):
            yield re.sub(r"\s{2,}#.*", "", line), None


def timeless(text):
    """Times of day differ from run to run."""
    return re.sub(r"\b\d\d:\d\d:\d\d\.\d+", "TIME", text).strip()


class Page:
    """A page's commands in a directory of their own, which looks like a clean clone that was built."""

    def __init__(self, name, venue):
        self.name, self.venue, self.home = name, venue, venue.directory
        self.exports, self.count = "", 0
        self.running = {}
        """The endless processes, each with what it must have said by the end of the page."""
        os.makedirs(os.path.join(self.home, "target"))
        os.symlink(BUILD, os.path.join(self.home, "target/release"))
        os.symlink(os.path.join(REPOSITORY, "examples"), os.path.join(self.home, "examples"))
        shutil.copy(os.path.join(REPOSITORY, "rialto.toml"), self.home)

    def start(self, command):
        # What cargo would build and start is built.
        command = re.sub(r"^cargo run --release --example (\w+)( --)?", r"target/release/examples/\1", command)
        installed = {"PATH": BUILD + ":" + os.environ["PATH"]}
        return self.venue.spawn(f"command-{self.count:02}", ["bash", "-c", self.exports + "exec " + command], installed)

    def run(self, command, shown=None):
        for pattern, why in ELSEWHERE:
            if re.match(pattern, command):
                print(f"   not here  {command}  ({why})")
                return ""
        if command.startswith("export "):
            self.exports += command + "\n"
            return ""
        self.count += 1
        endless = next((row for row in ENDLESS if re.search(row[0], command)), None)
        print(f"   {self.count:02}        {command}")
        process = self.start(command)
        if endless:
            _, works, must_say = endless
            self.running[process] = must_say
            process.expect(works)
            if must_say is None:
                self.stop(process)
        else:
            codes = (0, 1) if re.search(UNTUNED, command) else (0,)
            process.wait(*codes, seconds=SECONDS_MAX)
        said = process.output()
        if shown is not None and timeless(said) != timeless(shown):
            fails(f"{self.name}: {command}\nsays:\n{said}\nand the page shows:\n{shown}")
        return said

    def stop(self, process):
        """With any exit code: some examples have no handler for the signal."""
        process.signal(signal.SIGTERM)
        until(f"{process.log.stem} ends", lambda: not process.alive())
        if must_say := self.running.pop(process):
            process.expect(must_say)

    def program(self, text):
        """A program must be a file of examples/, so that it is built and started: here, or by the suite `kit`."""
        for name in glob.glob("**", root_dir=os.path.join(REPOSITORY, "examples"), recursive=True):
            path = os.path.join(REPOSITORY, "examples", name)
            if os.path.isfile(path) and open(path).read().endswith("\n" + text):
                print(f"   the same  examples/{name}")
                return
        fails(f"{self.name}: no file of examples/ ends with the program that begins\n{text[:300]}")

    def manifest(self, text):
        """The lines for a Cargo.toml: a program of its own is built with them."""
        crate = os.path.join(self.home, "engine")
        os.makedirs(os.path.join(crate, "src"))
        os.symlink(REPOSITORY, os.path.join(self.home, "rialto"))
        with open(os.path.join(crate, "Cargo.toml"), "w") as f:
            f.write('[package]\nname = "engine"\nversion = "0.0.0"\nedition = "2024"\n\n' + text + "\n[workspace]\n")
        shutil.copy(os.path.join(REPOSITORY, "Cargo.lock"), crate)
        shutil.copy(os.path.join(REPOSITORY, "examples/first_order.rs"), os.path.join(crate, "src/main.rs"))
        target = os.path.join(REPOSITORY, os.environ.get("CARGO_TARGET_DIR", "target"), "docs")
        done = subprocess.run(["cargo", "check", "--quiet", "--offline", "--target-dir", target], cwd=crate)
        if done.returncode:
            fails(f"{self.name}: a program with these lines in its Cargo.toml is not built:\n{text}")
        self.count += 1
        print("   built     a program of its own with the lines for Cargo.toml")

    def close(self):
        """Removes the shared memory that the page's venues have chosen."""
        for process in self.running:
            process.kill()
        hot = [open(os.path.join(at, "hot")).read().strip() for at, _, files in os.walk(self.home) if "hot" in files]
        for directory in hot:
            shutil.rmtree(directory, ignore_errors=True)
            if os.path.isdir(os.path.dirname(directory)) and not os.listdir(os.path.dirname(directory)):
                os.rmdir(os.path.dirname(directory))


def check(page):
    name = page.name
    for language, text in blocks(name):
        if language in ("rust", "python", "c", "java"):
            page.program(text)
        elif language == "toml" and "[dependencies]" in text:
            page.manifest(text)
        elif not language:
            for command, shown in commands(text):
                page.run(command, shown)
                if "--example first_order" in command:
                    # Started again, it sends nothing: the same order, the same shares.
                    before = page.run("rialto order list --user ALFA02")
                    page.run(command)
                    if page.run("rialto order list --user ALFA02") != before or "bought 20 " not in before:
                        fails(f"{name}: started twice, {command} does not buy 20 shares once:\n{before}")
    if page.count == 0:
        fails(name + " shows no command")
    # How to be rid of it again stands in the text.
    with open(os.path.join(REPOSITORY, name)) as f:
        removal = re.search(r"`(rm -r [^`]+)`", f.read())
    for process in reversed(list(page.running)):
        page.stop(process)
    if removal:
        process = subprocess.run(["bash", "-c", removal[1]], cwd=page.home)
        if process.returncode or os.path.exists(os.path.join(page.home, "data")):
            fails(f"{name}: {removal[1]} does not remove the day")
        print(f"   ok        {removal[1]}")


for name in PAGES:
    print(name)
    with Venue() as venue, closing(Page(name, venue)) as page:
        check(page)
print("every command that the pages show works")
