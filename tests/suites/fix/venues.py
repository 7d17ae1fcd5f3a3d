"""Configurations with logins at the gateways. All ports are free ones, so these venues can run side by side."""

from contextlib import contextmanager

from harness import LOOPBACK, Venue, config

PASSWORD = "practice"


def market(symbols):
    """The firms ALFA and BRVO, every kind of order, and fees: 0.003 a share to remove, -0.00205 to add, 0.001 in an auction."""
    settings = config.with_every_kind(symbols)
    for account in settings["account"][:2]:
        account |= {"cash": "10000000.00", "shares": 100_000}
    settings["account"].append({"name": "A002", "firm": "ALFA", "cash": "10000000.00"})
    settings["gateway"]["services_key"] = "5e" * 32
    settings["serve"] = dict.fromkeys(["public", "metrics", "operate", "fix", "ouch"], f"{LOOPBACK.address}:0")
    settings["serve"]["login"] = []
    return settings


def add_login(settings, user, firm, protocol="fix", **keys):
    """Adds the session too, except for a drop copy."""
    allow = [LOOPBACK.address]
    login = {"user": user, "protocol": protocol, "password": PASSWORD, "allow": allow} | keys
    if keys.get("drop_copy"):
        login["firm"] = firm
    else:
        session = {"user": user, "firm": firm, "account": f"{firm[0]}001", "services": True, "allow": allow}
        settings["session"].append(session)
    settings["serve"]["login"].append(login)


@contextmanager
def running(settings):
    """The node, with its services started."""
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        yield node


def address(node, listener):
    host, port = node.services.url(listener).split(":")
    return host, int(port)
