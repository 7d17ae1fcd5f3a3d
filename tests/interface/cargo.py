"""A user's Cargo package, which depends on the libraries of one tree or another."""

import json
import shutil
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

import tomli_w
from harness import run

from .library import Json, Library
from .program import Program


@dataclass(frozen=True)
class Project:
    directory: Path
    target: Path
    dependencies: Mapping[str, Json]
    """The table of Cargo.toml, without the paths: these are looked up in the tree's workspace."""

    def depend_on(self, tree: Path, others: Mapping[str, str] | None = None) -> None:
        """Writes an empty package. `others` has the versions of further packages, from the registry."""
        members = json.loads(run("cargo", "metadata", "--format-version=1", "--no-deps", cwd=tree))["packages"]
        paths = {member["name"]: str(Path(member["manifest_path"]).parent) for member in members}
        dependencies = {name: {"path": paths[name], **keys} for name, keys in self.dependencies.items()}
        for name, version in (others or {}).items():
            dependencies[name] = {"version": version, "default-features": False}
        manifest = {
            "package": {"name": "user", "edition": "2024"},
            "workspace": {},
            "dependencies": dependencies,
            "profile": {"dev": {"debug": False, "incremental": False}},
        }
        (self.directory / "src").mkdir(parents=True, exist_ok=True)
        (self.directory / "src/lib.rs").write_text("")
        (self.directory / "Cargo.toml").write_text(tomli_w.dumps(manifest))
        shutil.copyfile(tree / "Cargo.lock", self.directory / "Cargo.lock")

    def cargo(self, *arguments: str) -> str:
        environment = {"CARGO_TARGET_DIR": str(self.target), "RUSTDOC": str(Path(__file__).with_name("rustdoc.sh"))}
        return run("cargo", "--offline", *arguments, cwd=self.directory, env=environment, seconds=1800)

    def read(self, tree: Path) -> Library:
        """What the dependencies offer in `tree`."""
        self.depend_on(tree)
        host = run("rustc", "--print=host-tuple").strip()
        metadata = json.loads(self.cargo("metadata", "--format-version=1", f"--filter-platform={host}"))
        packages = [package for package in metadata["packages"] if package["id"] != metadata["resolve"]["root"]]
        own = [package for package in packages if package["source"] is None]
        # The names of the files are the same for all trees and features.
        shutil.rmtree(self.target / "doc", ignore_errors=True)
        self.cargo("doc", "--no-deps", "--lib", *(f"--package={package['name']}" for package in own))
        return Library(
            crates={crate_of(it): json.loads((self.target / f"doc/{crate_of(it)}.json").read_text()) for it in own},
            roots=[crate_of(it) for it in own if it["name"] in self.dependencies],
            packages={crate_of(it): it for it in packages if it["source"]},
        )

    def breaks(self, program: Program, tree: Path) -> list[str]:
        """The errors of `program` with the libraries of `tree`. Each begins with the item that it is about."""
        self.depend_on(tree, program.library.named_packages)
        source = program.source()
        (self.directory / "src/lib.rs").write_text(source)
        command = ["cargo", "check", "--offline", "--message-format=json", f"--target-dir={self.target}"]
        done = subprocess.run(command, cwd=self.directory, capture_output=True, text=True)
        if done.returncode == 0:
            return []
        lines = source.splitlines()
        errors = []
        for record in map(json.loads, done.stdout.splitlines()):
            if record["reason"] == "compiler-message" and record["message"]["level"] == "error":
                message = record["message"]
                numbers = [span["line_start"] for span in message["spans"] if span["file_name"] == "src/lib.rs"]
                subject = lines[numbers[0] - 1].rpartition("// ")[2] if numbers else record["target"]["name"]
                errors.append(f"{subject}: {message['rendered']}")
        return errors or [done.stderr]


def crate_of(package: Json) -> str:
    """The name of a package's library in Rust source."""
    (name,) = (it["name"] for it in package["targets"] if {"lib", "rlib", "proc-macro"} & set(it["kind"]))
    return str(name)
