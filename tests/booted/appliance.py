"""An operator who follows docs/appliance.md in the guest. The commands come from that page and from sysconfig/README.md."""

import json
import re
import secrets
import shlex
import tomllib
from pathlib import Path
from typing import Any

import tomli_w
from guest import Guest, until
from harness import REPOSITORY, config
from harness.config import Config
from image import IGB, Card

PAGE = (REPOSITORY / "docs/appliance.md").read_text()
FILE = "/etc/rialto/rialto.toml"
GRUB_FILE = "/etc/default/grub.d/rialto.cfg"
BROKERS = [f"BRK{n:03}" for n in range(4)]


def step(number: int) -> str:
    """The command in a row of the page's table."""
    found = re.search(rf"^\| {number}\. [^|]*\| `([^`]*)`", PAGE, re.MULTILINE)
    assert found, f"docs/appliance.md has no step {number}"
    return found[1]


def block(page: str, containing: str) -> str:
    """The fenced commands that contain a text."""
    return next(text for text in page.split("```")[1::2] if containing in text).strip()


class Appliance:
    """The venue on one card of a guest."""

    def __init__(self, guest: Guest, card: Card) -> None:
        self.guest, self.card = guest, card
        self.key = secrets.token_hex(32)
        self.config: Config = {}
        # The guest has virtio_net as a module, which must not send without a copy (docs/host.md).
        self.path = "(af_xdp:native:zero-copy)" if card == IGB else "(af_xdp:native:copy)"

    def install(self, packages: list[Path]) -> None:
        """Steps 1 to 4, with the reboot."""
        for package in packages:
            self.guest.run(f"cat >{package.name}", stdin=package)
        self.guest.run(f"yes | {step(1)} {' '.join(f'./{p.name}' for p in packages[1:])}\n{step(2)}")
        self.config = tomllib.loads(self.changed(self.guest.run(f"cat {FILE}")))
        self.add_market()
        self.save()
        assert "good" in self.guest.run(step(3))
        words = self.guest.run(step(4))
        self.guest.run(block((REPOSITORY / "sysconfig/README.md").read_text(), "update-grub"))
        self.guest.reboot()
        assert words in self.guest.run("cat /proc/cmdline")

    def changed(self, text: str) -> str:
        """The example with new values in the lines that are marked CHANGE, and in no other."""
        values = {"open": '"immediate"', "close": None, "layout": '"2"', "key": f'"{self.key}"'}
        lines = []
        for line in text.splitlines():
            key = line.partition(" = ")[0]
            if "CHANGE" not in line:
                lines.append(line)
            elif key not in values:
                lines.append(line.replace("10.1.0.", f"10.{self.card.number}.0."))
            elif value := values.pop(key):
                lines.append(f"{key} = {value}")
        assert not values, f"not marked CHANGE: {values}"
        return "\n".join(lines)

    def add_market(self) -> None:
        """Adds what the recorded hour and the witnesses need. Small segments and tables: emulation makes pages slowly."""
        self.config["capacity"] |= {"segment_mib": 8, "orders_max": 100_000, "orders_per_day": 1_000_000}
        self.config["capacity"]["price_pages_max"] = 256
        self.config["symbol"].append({"name": "AAPL"})
        rich = {"cash": "100000000000.00", "shares": 1_000_000_000, "order_quantity_max": 500_000}
        for n, user in enumerate([*BROKERS, "HOUR01"]):
            config.add_firm(self.config, f"F{n:03}", f"B{n:03}", user, **rich)
            self.config["session"][-1] |= {"allow": [self.card.outside], "rate": 100_000, "burst": 100_000}
            self.config["session"][-1]["key"] = secrets.token_hex(32)

    def add_vlans(self, vlans: list[Card]) -> None:
        """Gives the card these VLAN interfaces, as an operator does with systemd-networkd."""
        files = {
            f"10-{self.card.name}.network.d/vlans.conf": "[Network]\n" + "".join(f"VLAN={v.name}\n" for v in vlans)
        }
        for vlan in vlans:
            files[f"20-{vlan.name}.netdev"] = f"[NetDev]\nName={vlan.name}\nKind=vlan\n[VLAN]\nId={vlan.number}\n"
            files[f"20-{vlan.name}.network"] = f"[Match]\nName={vlan.name}\n[Network]\nAddress={vlan.address}/24\n"
        self.write_network(files)
        self.guest.run("networkctl reload")
        until("the VLANs have their addresses", lambda: all(v.address in self.guest.run("ip -br a") for v in vlans))

    def add_bond(self, members: list[Card]) -> None:
        """From the next boot on, the card's address is on an active-backup bond of these cards."""
        bond = "[NetDev]\nName=bond0\nKind=bond\n[Bond]\nMode=active-backup\nMIIMonitorSec=100ms\n"
        files = {"05-bond0.netdev": bond}
        files["05-bond0.network"] = f"[Match]\nName=bond0\n[Network]\nAddress={self.card.address}/24\n"
        files |= {f"05-{it.name}.network": f"[Match]\nName={it.name}\n[Network]\nBond=bond0\n" for it in members}
        self.guest.run("rm -f /etc/systemd/network/20-*")
        self.write_network(files)

    def write_network(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            self.guest.run(f"printf %s {shlex.quote(text)} | install -D -m 644 /dev/stdin /etc/systemd/network/{name}")

    def doctor(self) -> list[dict[str, str]]:
        """The rows of step 6, whatever its exit code."""
        rows: list[dict[str, str]] = json.loads(self.guest.ssh(f"{step(6)} --json --seconds 0").stdout)["rows"]
        return rows

    def save(self) -> None:
        self.guest.run(f"printf %s {shlex.quote(tomli_w.dumps(self.config))} >{FILE}; sync")

    def journal(self) -> str:
        """The venue's log since the guest has booted."""
        return self.guest.run("journalctl -b -u rialto -o cat --no-pager")

    def ready(self, starts: int) -> str:
        """Waits for the venue's line `ready` of this number since the boot, and returns it."""

        def line() -> str | None:
            journal = self.journal()
            assert journal and "-- No entries" not in journal and "status=1/" not in journal, journal
            lines = re.findall(r"^ready.*", journal, re.MULTILINE)
            return lines[starts - 1] if len(lines) >= starts else None

        return until(f"start {starts} is ready", line)

    def starts(self) -> int:
        return len(re.findall(r"^ready", self.journal(), re.MULTILINE))

    def day(self) -> str:
        """The directory of the newest day."""
        return self.guest.run("ls -d /var/lib/rialto/2* | tail -n 1")

    def status(self) -> dict[str, Any]:
        status: dict[str, Any] = json.loads(self.guest.run("cat $(ls /var/lib/rialto/2*/status.json | tail -n 1)"))
        return status

    def trades(self) -> None:
        """Waits until 200 more messages of brokers are sequenced. A broker logs in only if answers reach it."""

        def messages() -> int:
            return int(self.status()["agents"]["gateway_ingress"]["messages"])

        enough = messages() + 200
        until("the brokers trade", lambda: messages() >= enough)

    def link_downs(self) -> int:
        """How often the card has lost its link since the boot."""
        return int(self.guest.run(f"cat /sys/class/net/{self.card.name}/carrier_down_count"))
