"""A venue as `rialto init` writes it. Only the place of its shared memory is the test's."""

import csv
import tomllib
from pathlib import Path
from typing import Any

from .process import Process, Word, faketime, program, rialto, run, until
from .venue import Venue


class Founded:
    """What `init` has made, with all its programs on one wrong clock."""

    def __init__(self, venue: Venue, *options: Word) -> None:
        self.venue, self.home = venue, venue.directory / "v"
        self.running: list[Process] = []
        self.env: dict[str, str] = {}
        self.totals = rialto("init", self.home, *options)
        self.files = sorted(self.home.glob("**/rialto.toml"))
        for node, file in enumerate(self.files):
            file.write_text(file.read_text().replace("[venue]\n", f'[venue]\nhot = "{venue.memory}/{node}"\n'))

    def start(self, now: float | None, says: str = "^ready") -> None:
        """Stops what runs, and starts all nodes at this time."""
        for process in self.running:
            process.stop()
        self.env = faketime(now) if now else {}
        self.running = [self.spawn(f"node-{node}", "run", file=file) for node, file in enumerate(self.files)]
        for process in self.running:
            process.expect(says)

    def spawn(self, log: str, *arguments: Word, file: Path | None = None) -> Process:
        return self.venue.spawn(log, [program("rialto"), *arguments, "--config", file or self.files[0]], self.env)

    def serve(self, file: Path | None = None) -> None:
        self.running.insert(0, self.spawn("services", "serve", file=file))
        self.running[0].expect("^ready")

    def admin(self, *words: Word, operator: str = "OP-1") -> str:
        key = "--operator", operator, "--key-file", self.home / f"operators/{operator}.key"
        return run(program("rialto"), "admin", *words, *key, "--config", self.files[0], env=self.env)

    def order(self, firm: str, *words: Word) -> str:
        return run(program("rialto"), "order", *words, "--sheet", self.home / f"members/{firm}.toml", env=self.env)

    def sheet(self, firm: str) -> dict[str, Any]:
        return tomllib.loads((self.home / f"members/{firm}.toml").read_text())

    def report(self, day: object, name: str) -> list[dict[str, str]]:
        directory = self.files[0].parent / "serve/private/reports"
        summary = until("the report", lambda: next(directory.glob(f"{day}/summary.csv"), None))
        assert "not reconciled" not in summary.read_text()
        return list(csv.DictReader((summary.parent / name).read_text().splitlines()))
