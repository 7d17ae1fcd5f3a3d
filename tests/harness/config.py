"""Configurations as dictionaries, with the tables and keys of docs/configuration.md. A test changes them in place.

All but `with_every_kind` use the ports of rialto.toml, because each suite has a network of its own.
"""

import base64
import hashlib
import itertools
import secrets
import socket
import time
import tomllib
from contextlib import suppress
from pathlib import Path
from typing import Any

import tomli_w

from .network import LOOPBACK, Host
from .process import REPOSITORY

Config = dict[str, Any]
SECRET = base64.b64encode(b"the secret of the suites").decode()
"""The secret of every API key that `trading` adds."""
ADMIN_PORT = 9152
"""Of a venue that `place` has moved."""
_PORTS = itertools.count(secrets.randbelow(10_000))


def read(path: Path) -> Config:
    return tomllib.loads(path.read_text())


def write(path: Path, config: Config) -> Path:
    """Replaces the file in one step, because a program may be reading it. Only its owner may read it. See `own_keys`."""
    own_keys(config)
    draft = path.with_suffix(".new")
    draft.touch(0o600)
    draft.write_text(tomli_w.dumps(config))
    return draft.replace(path)


def own_keys(config: Config) -> None:
    """If other hosts reach the venue, replaces each key that only repeats or counts: a venue refuses those as published.

    Equal keys stay equal, also those of several nodes. So a test reads a key from its configuration after `place`.
    """
    gateway, admin, cluster, audit, serve = (
        config.get(it, {}) for it in ("gateway", "admin", "cluster", "audit", "serve")
    )
    addresses = [gateway.get("listen"), gateway.get("public"), admin.get("listen"), serve.get("operate")]
    if "proxies" not in serve and all(str(address).startswith("127.") for address in addresses if address):
        return
    for table in (gateway, cluster, audit, *config.get("session", []), *config.get("operator", [])):
        for name in table.keys() & {"key", "second_key", "services_key"}:
            with suppress(ValueError):  # a test of a malformed key
                key = bytes.fromhex(table[name])
                if len({(later - byte) % 256 for byte, later in zip(key, key[8:], strict=False)}) == 1:
                    table[name] = hashlib.sha256(key).hexdigest()


def example() -> Config:
    """The venue of rialto.toml, in a time zone where it is noon: its day does not end during a test."""
    config = read(REPOSITORY / "rialto.toml")
    config["venue"]["zone_offset_minutes"] = (43_200 - int(time.time()) % 86_400) // 60
    return config


def add_firm(config: Config, firm: str, account: str, user: str, **holdings: object) -> None:
    """Adds a firm with one account and one session. `holdings` are further keys of the account."""
    key = f"{len(config.setdefault('session', [])) + 1:02x}" * 32
    config["session"].append({"user": user, "firm": firm, "account": account, "key": key, "allow": [LOOPBACK.address]})
    config.setdefault("firm", []).append({"name": firm})
    config.setdefault("account", []).append({"name": account, "firm": firm, **holdings})


def market(symbols: list[str]) -> Config:
    """A small venue with these symbols and no firm yet."""
    config = {table: keys for table, keys in example().items() if table in ("venue", "gateway", "feed", "snapshot")}
    del config["gateway"]["services_key"]
    config["capacity"] = {"orders_max": 10_000, "price_pages_max": 16, "segment_mib": 1}
    config["symbol"] = [{"name": name} for name in symbols]
    return config


def under_load(sessions: int, symbols: list[str]) -> Config:
    """A venue for generated orders: sessions BRK000 and up, each of its own firm. It refuses and prevents nothing,
    and does not wait for a disk that other suites use."""
    config = market(symbols)
    config["capacity"] = {"orders_max": 400_000, "price_pages_max": 256, "segment_mib": 32, "hot_segments_max": 16}
    config["capacity"]["fair_use"] = False
    config["venue"] |= {"durability": "memory", "matches_max": 0, "self_match": "none"}
    config["gateway"]["wait_max_ms"] = 0
    config["feed"]["repair_bytes_per_second"] = 50_000_000
    rich = {"cash": "100000000000.00", "shares": 1_000_000_000, "order_quantity_max": 500_000}
    for n in range(sessions):
        add_firm(config, f"F{n:03}", f"A{n:03}", f"BRK{n:03}", **rich)
        config["session"][-1] |= {"rate": 1_000_000, "burst": 1_000_000}
    return config


def for_witnesses(sessions: int, symbols: int, durability: str = "memory") -> Config:
    """`under_load` with the symbols SYM000 and up. Market orders trade at most 5.00 from the best price."""
    config = under_load(sessions, [f"SYM{n:03}" for n in range(symbols)])
    config["venue"]["durability"] = durability
    for symbol in config["symbol"]:
        symbol["protection"] = "5.00"
    return config


def operated(config: Config, two_people: bool = False) -> None:
    """Adds the admin port of rialto.toml and its operators: OP-1, OP-2, and ALFA-RISK of the firm ALFA."""
    config |= {table: keys for table, keys in example().items() if table in ("admin", "operator")}
    config["admin"]["two_people"] = two_people


def trading(config: Config, keys: dict[str, str]) -> None:
    """Lets the services take orders on port 8081, through all sessions. `keys` maps an API key to its account."""
    config["serve"] = {
        "trade": f"{LOOPBACK.address}:8081",
        "requests_per_second": 100_000,
        "firm": [{"user": session["user"]} for session in config["session"]],
        "key": [{"id": key, "secret": SECRET, "account": account, "role": "trade"} for key, account in keys.items()],
    }


def free_ports(count: int) -> list[int]:
    """Below the ports that the kernel hands out, so that no client takes one before its server starts."""
    ports: list[int] = []
    while len(ports) < count:
        with socket.socket(type=socket.SOCK_DGRAM) as one, suppress(OSError):
            one.bind((LOOPBACK.address, 21_000 + next(_PORTS) % 10_000))
            ports.append(one.getsockname()[1])
    return ports


def with_every_kind(symbols: list[str]) -> Config:
    """A venue with all kinds of orders, fees and operators, and the API keys `alfa` and `brvo`. It takes free ports, so it
    can run beside another one."""
    config = market(symbols) | {table: keys for table, keys in example().items() if table in ("orders", "auctions")}
    for firm, account in (("ALFA", "A001"), ("BRVO", "B001")):
        add_firm(config, firm, account, f"{firm}01", cash="100000.00", shares=1000)
    config["account"].append({"name": "FEES", "firm": "BRVO"})
    rates = {"name": "BASE", "remove": "0.003", "add": "-0.00205", "auction": "0.001"}
    config["fees"] = {"account": "FEES", "schedule": [rates]}
    operated(config)
    trading(config, {"alfa": "A001", "brvo": "B001"})
    gateway, repair, a, b = free_ports(4)
    config["gateway"]["listen"] = f"{LOOPBACK.address}:{gateway}"
    config["feed"] |= {"repair": f"{LOOPBACK.address}:{repair}", "a": f"239.192.8.1:{a}", "b": f"239.192.8.2:{b}"}
    config["serve"] |= {"public": f"{LOOPBACK.address}:0", "trade": f"{LOOPBACK.address}:0"}
    return config


def place(config: Config, exchange: Host, clients: Host) -> None:
    """Moves the exchange's addresses to a host, and allows logins and acts from the host of the clients."""
    for table, key in (("gateway", "listen"), ("feed", "repair")):
        config[table][key] = f"{exchange.address}:{config[table][key].rpartition(':')[2]}"
    config["feed"]["interface"] = exchange.address
    if "admin" in config:
        config["admin"]["listen"] = f"{exchange.address}:{ADMIN_PORT}"
    for session in config["session"] + config.get("operator", []):
        session["allow"] = [clients.address]
    own_keys(config)
