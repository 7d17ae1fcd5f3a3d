"""Brokers and subscribers in processes of their own. They record what they send and receive, and `rialto audit`
compares their records with a node's logs."""

import copy
import json
import signal
import struct
from collections.abc import Iterator, Sequence
from typing import Any

from . import config as configs
from .network import LOOPBACK, Host
from .process import Process, Word, program, until
from .venue import Node, Venue


class Witnesses:
    """The witnesses of a venue on one host. They take addresses and sessions from its first node."""

    def __init__(self, venue: Venue, host: Host = LOOPBACK, users: Sequence[str] = ()) -> None:
        """Brokers use the sessions of `users`; without any, all."""
        self._venue, self._host = venue, host
        self._evidence = venue.directory / "evidence"
        self._processes: list[Process] = []
        config = copy.deepcopy(venue.nodes[0].config)
        config.pop("network", None)  # they use sockets
        self._users = list(users) or [session["user"] for session in config["session"]]
        self._file = configs.write(venue.directory / "witness.toml", config)

    def _start(self, name: str, kind: str, *arguments: Word) -> Process:
        command = program("rialto"), "witness", kind, "--config", self._file, "--out", self._evidence, *arguments
        self._processes.append(self._venue.spawn(name, self._host.command(*command)))
        return self._processes[-1]

    def brokers(self, processes: int, rate: int, seed: int, *arguments: Word) -> list[Process]:
        """Starts brokers for the sessions. Together they send `rate` orders a second."""
        started = []
        for n in range(processes):
            own = "--users", ",".join(self._users[n::processes]), "--rate", rate // processes, "--seed", seed * 100 + n
            started.append(self._start(f"broker-{n}", "broker", *own, *arguments))
        return started

    def subscriber(self, name: str, *arguments: Word) -> None:
        """Starts a subscriber, with further arguments of `rialto witness feed`."""
        self._start(
            name, "feed", "--name", name, "--interface", self._host.address, *self._venue.line_options, *arguments
        )
        until(f"subscriber {name} records", (self._evidence / f"{name}.evidence").exists)

    def stop(self) -> None:
        """Brokers stop sending and wait for their answers. All must end with exit code 0."""
        for process in self._processes:
            process.signal(signal.SIGTERM)
        while self._processes:
            self._processes.pop().wait()

    def records(self, name: str, letter: bytes) -> Iterator[tuple[int, bytes]]:
        """Time and body of the records with this letter, of a session or subscriber that has ended (evidence.md)."""
        data, at = (self._evidence / f"{name}.evidence").read_bytes(), 24
        while at < len(data):
            length, found, time = struct.unpack_from("<HcQ", data, at)
            if found == letter:
                yield time, data[at + 11 : at + 2 + length]
            at += 2 + length

    def audit(
        self, node: Node, others: Sequence[str] = (), partial: bool = False, seconds: float | None = 600
    ) -> dict[str, Any]:
        """Checks that the node's newest day has lost and doubled nothing. Returns all figures of `rialto audit`.

        `others` are users who traded without a witness: the audit reports one fault for each, and must have no other.
        `partial`: the day began before the witnesses did. `seconds` limits the audit's time.
        """
        file, evidence = self._venue.directory / "verdict.json", sorted(self._evidence.glob("*.evidence"))
        words: list[Word] = ["audit", node.days()[-1], *evidence, "--kills", self._venue.kills, "--json", file]
        if partial:
            words.append("--partial")
        audit = self._venue.spawn("audit", [program("rialto"), *words])
        audit.wait(1 if others else 0, seconds=seconds)
        print(audit.output())
        assert all(f"FAULT: {user} has reports in the log, but no evidence" in audit.output() for user in others)
        verdict: dict[str, Any] = json.loads(file.read_text())
        verdict["faults"] -= len(others)
        for figure in ("faults", "missing", "doubled", "without_conclusion"):
            assert verdict[figure] == 0, f"{figure} is {verdict[figure]}"
        return verdict
