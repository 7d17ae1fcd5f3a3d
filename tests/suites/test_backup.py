"""Backup and restore, data that was copied with other tools, and a day that a wrong clock has begun."""

import json
import re
import shutil
import time

import pytest
from harness import Venue, Witnesses, clients, cluster_of, config, faketime, rialto, until

DAY = 86_400


def trade(node, shares):
    node.rialto("order", "sell", "ALPH", shares, "10.00", "--user", "BRVO01")
    node.rialto("order", "buy", "ALPH", shares, "10.00")


def shares(node):
    return int(
        re.search(r"ALPH +([\d,]+) free", rialto("replay", node.days()[-1], "--account", "A001"))[1].replace(",", "")
    )


def refusal(node, *arguments):
    process = node.spawn("refused", *arguments)
    process.wait(1, 2, 3)
    return process.output()


def lose(node, memory=True):
    node.stop()
    shutil.rmtree(node.directory / "data")
    if memory:
        shutil.rmtree(node.hot)


@pytest.fixture
def node():
    """It has bought 10 shares, and has an order that is good till canceled. It is noon, and the day ends at 18:00."""
    settings = config.with_every_kind(["ALPH"])
    settings["venue"] |= {"open": "09:00", "close": "17:00", "end": "18:00", "linger_seconds": 1}
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        until("the market opens", lambda: node.status()["phase"] == "open")
        trade(node, 10)
        node.rialto("order", "buy", "ALPH", 77, "9.00", "--tif", "gtc")
        yield node


def restart(node, later, line="^ready"):
    node.stop()
    node.env = faketime(time.time() + later)
    node.start(wait=False)
    node.process.expect(line)


@pytest.mark.parametrize("at_night", [False, True])
def test_each_restore_begins_a_new_incarnation_with_the_balances_of_the_backup(node, at_night):
    backup = node.directory / "b"
    if at_night:
        restart(node, DAY // 3, "^waiting for day")
    node.rialto("backup", "--to", backup)
    if at_night:
        assert "checked 0 files" in node.rialto("backup", "--to", backup)
        restart(node, DAY)
    for letter, keeps in ("B", False), ("C", True):
        until("the market opens", lambda: node.status()["phase"] == "open")
        trade(node, 5)
        assert "runs" in refusal(node, "restore", "--from", backup)
        lose(node, memory=keeps)
        assert f"incarnation {letter}" in node.rialto("restore", "--from", backup, *["--keep-orders"] * keeps)
        node.start()
        assert node.days()[-1].name.endswith(letter) and shares(node) == 1010
        node.applies(3)
        assert ("77 ALPH" in node.rialto("order", "list")) == node.status()["admin"]["market_halted"] == keeps
    node.rialto("admin", "resume", "--market")
    node.rialto("days", "verify")
    node.rialto("backup", "--to", backup)


def test_a_damaged_backup_restores_nothing_and_a_longer_one_is_not_replaced(node):
    old, new = node.directory / "old", node.directory / "new"
    node.rialto("backup", "--to", old)
    key = old / "data/gateway.key"
    key.write_text("x")
    node.rialto("backup", "--to", old)
    assert key.read_bytes() == (node.directory / "data/gateway.key").read_bytes()
    trade(node, 5)
    node.rialto("backup", "--to", new)
    (new / "data/gateway.key").write_text("x")
    lose(node)
    assert "gateway.key is damaged" in refusal(node, "restore", "--from", new) and not node.days()
    assert "a restore is not complete" in refusal(node, "run")
    node.rialto("restore", "--from", old)
    assert "that this venue lacks" in refusal(node, "backup", "--to", new)


def test_a_backup_beside_trading_has_all_that_was_acknowledged():
    with Venue(clients.settings()) as venue:
        (node,) = venue.nodes
        node.start()
        brokers = Witnesses(venue)
        brokers.brokers(1, 10_000, 1)
        for _ in range(4):
            node.applies(5000)
            acknowledged = node.status()["commands_applied"]
            node.rialto("backup", "--to", "b")
        brokers.stop()
        lose(node)
        node.rialto("restore", "--from", "b")
        node.start()
        node.rialto("days", "verify")
        assert json.loads(rialto("replay", node.days()[0], "--json"))["commands"] >= acknowledged


def move(node):
    """Puts a copy in the place of the data directory."""
    data = node.directory / "data"
    shutil.copytree(data.rename(node.directory / "before"), data)
    shutil.rmtree(node.directory / "before")
    shutil.rmtree(node.hot)


def test_a_copy_continues_with_a_warning_until_a_loss_is_declared(node):
    signed_for = node.status()["admin"]["day"]
    node.stop()
    move(node)
    node.start()
    node.process.expect("the data directory is a copy")
    assert len(node.days()) == 1 and node.status()["admin"]["day"] != signed_for
    node.config["venue"]["incarnation"] = "B"
    restart(node, 0)
    assert node.days()[-1].name.endswith("-B")


def test_a_day_of_a_wrong_year_waits_for_an_operator_and_can_be_taken_back(node):
    node.config["venue"]["test_keys"] = False
    restart(node, 365 * DAY, "so the start waits")
    (today,) = node.days()
    node.rialto("days", "confirm-clock")
    node.process.expect("(?s)^carried.*^ready")
    node.stop()
    node.rialto("days", "take-back", node.days()[-1].name)
    assert "has a match" in refusal(node, "days", "take-back", today.name)
    node.start(wait=False)
    node.process.expect("so the start waits")  # although the first boot has ended today at the wrong time
    node.stop()
    node.env = faketime(time.time() + DAY)
    node.start()
    until("the order is carried", lambda: "77 ALPH" in node.rialto("order", "list"))
    node.rialto("days", "verify")


def test_a_day_that_is_taken_back_after_a_restore_does_not_begin_again(node):
    node.rialto("backup", "--to", "b")
    lose(node)
    node.rialto("restore", "--from", "b")
    node.start()
    node.stop()
    node.rialto("days", "take-back", node.days()[-1].name)
    node.start()
    assert node.days()[-1].name.endswith("-C")


@pytest.mark.parametrize("was_taken_back", [False, True])
def test_a_jump_at_night_begins_no_day(node, was_taken_back):
    if was_taken_back:  # the last record then has the time to which the clock jumps
        restart(node, 3 * DAY, "(?s)^carried.*^ready")
    node.stop()
    if was_taken_back:
        node.rialto("days", "take-back", node.days()[-1].name)
    clock = node.directory / "clock"
    clock.write_text("+8h")
    node.config["host"] = {"sandbox": "off"}  # libfaketime reads the clock's file
    node.env = faketime(0) | {"FAKETIME_TIMESTAMP_FILE": str(clock), "FAKETIME_NO_CACHE": "1"}
    del node.env["FAKETIME"]
    node.start(wait=False)
    node.process.expect("^waiting for day")
    for offset, line in ("+3d", "from the trusted time"), ("+8h", "no longer in doubt"):
        clock.with_suffix(".new").write_text(offset)
        clock.with_suffix(".new").replace(clock)
        node.process.expect(line)
    assert len([day for day in node.days() if not day.suffix]) == 1


def test_a_cluster_continues_after_a_move_and_needs_force_after_a_restore():
    with cluster_of(config.with_every_kind(["ALPH"])) as cluster:

        def has_order():
            return "77 ALPH" in cluster.command("order", "list")[1]

        cluster.start()
        until("an order", lambda: cluster.command("order", "buy", "ALPH", 77, "9.00", "--tif", "gtc")[0] == 0)
        cluster.stop()
        for node in cluster.nodes:
            move(node)
        cluster.start()
        until("the order is open", has_order)
        assert cluster.status()["generation"] == 1 and len(cluster[2].days()) == 1

        cluster[2].rialto("backup", "--to", "b")
        cluster.promote(1)
        cluster[3].stop()
        until("an order without node 3", lambda: cluster.command("order", "buy", "ALPH", 78, "9.00")[0] == 0)
        assert "stopped or behind" in refusal(cluster[3], "backup", "--to", "b")
        lose(cluster[1])
        lose(cluster[2])
        assert "no leader" in refusal(cluster[3], "backup", "--to", "b")
        cluster.erase(3, disk=True)
        cluster[2].rialto("restore", "--from", "b")
        cluster[2].start()
        cluster[2].rialto("cluster", "force", "--accept-loss", "--keep-orders")
        until("the order is kept", has_order)
        cluster[1].start()
        assert cluster.command("cluster", "add-voter", 1)[0] == 0 and cluster.status()["day"].endswith("-B")
