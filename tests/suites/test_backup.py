"""Backup and restore, a missing disk, data that was copied with other tools, and a day that a wrong clock has begun."""

import copy
import json
import re
import shutil
import subprocess
import time

import pytest
from harness import Venue, Witnesses, clients, cluster_of, config, faketime, rialto, until
from harness.checksum import crc32c

DAY = 86_400
MARKS_BYTES = 8192
"""Behind an archived segment."""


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
        assert ("77 ALPH" in node.rialto("order", "list")) == keeps and node.status()["admin"]["market_halted"]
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
        assert "nobody could resume it" in refusal(node, "restore", "--from", "b") and not node.days()
        node.rialto("restore", "--from", "b", "--open")
        node.start()
        node.rialto("days", "verify")
        assert json.loads(rialto("replay", node.days()[0], "--json"))["commands"] >= acknowledged


def move(node):
    """Puts a copy in the place of the data directory."""
    data = node.directory / "data"
    shutil.copytree(data.rename(node.directory / "before"), data)
    shutil.rmtree(node.directory / "before")
    shutil.rmtree(node.hot)


def test_a_copy_continues_once_it_is_adopted_or_a_loss_is_declared(node):
    signed_for = node.status()["admin"]["day"]
    assert "runs" in refusal(node, "days", "adopt")
    node.stop()
    move(node)
    assert "is a copy" in refusal(node, "run")
    node.rialto("days", "adopt")
    node.start()
    assert len(node.days()) == 1 and node.status()["admin"]["day"] != signed_for
    assert "77 ALPH" in node.rialto("order", "list")
    node.stop()
    move(node)
    assert 'incarnation = "B"' in refusal(node, "run")
    node.config["venue"]["incarnation"] = "B"
    node.start()
    assert node.days()[-1].name.endswith("-B")


@pytest.mark.parametrize("at_night", [False, True])
def test_a_real_venue_starts_without_its_days_only_after_days_new(node, at_night):
    node.config["venue"]["test_keys"] = False
    # This start finds days, and so writes the mark.
    restart(node, *((DAY // 3, "^waiting for day") if at_night else (0,)))
    node.stop()
    assert "removes nothing" in refusal(node, "days", "new")
    disk = node.data_directory().rename(node.directory / "disk")
    node.data_directory().mkdir()
    assert "has had days" in refusal(node, "run") and not list(node.data_directory().iterdir())
    disk.replace(node.data_directory())
    node.env = faketime(time.time() + DAY)
    node.start(wait=False)
    node.process.expect("(?s)^carried.*^ready")
    last = node.days()[-1].name
    lose(node, memory=False)
    assert f"up to {last}" in refusal(node, "run")
    node.rialto("days", "new")
    node.start()
    assert [day.name for day in node.days()] == [f"{last}-B"] and shares(node) == 1000


def test_a_cluster_whose_disks_are_all_missing_founds_no_day():
    settings = config.with_every_kind(["ALPH"])
    settings["venue"]["test_keys"] = False
    with cluster_of(settings) as cluster:
        cluster.start()
        cluster[3].stop()
        cluster.erase(3, disk=True)
        cluster[3].start()
        cluster.stop()
        for node in cluster.nodes:
            shutil.rmtree(node.hot)
            shutil.rmtree(node.data_directory())
            node.start(wait=False)
        cluster[1].process.expect("has had days")
        cluster.stop()
        for node in cluster.nodes:
            assert not node.days()
            node.rialto("days", "new")
        cluster.start()
        assert cluster.status()["day"].endswith("-B")


# By default rsync skips a file of the same size and second, and a test can take less than a second.
PUT_BACK = {
    "rsync": "rsync -a --modify-window=-1 --delete copy/ data/",
    "rsync in place": "rsync -a --modify-window=-1 --inplace --delete copy/ data/",
    "cp": "cp -a copy/. data/",
    "tar": "tar -C copy -c . | tar -C data -x",
}


def copy_while_it_runs(node):
    """Copies the data directory to `copy`, and returns when its mark has changed."""
    mark = next(node.directory.glob("data/original" if "cluster" in node.config else "data/2*/original"))
    # Or else the copy may confirm a Tick that its log lacks, and the start refuses it as damaged.
    node.freeze()
    subprocess.run(["rsync", "-a", "data/", "copy/"], cwd=node.directory, check=True)
    copied = mark.read_bytes()
    node.thaw()
    until("a new mark", lambda: mark.read_bytes() != copied)


def put_back(node, how):
    shutil.rmtree(node.hot)
    subprocess.run(PUT_BACK[how], shell=True, cwd=node.directory, check=True)


@pytest.mark.parametrize("how", PUT_BACK)
def test_data_that_are_put_back_over_themselves_are_recognised(how):
    settings = config.with_every_kind(["ALPH"])
    settings["venue"]["durability"] = "disk"
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        copy_while_it_runs(node)
        trade(node, 5)
        node.kill()
        put_back(node, how)
        assert "is a copy" in refusal(node, "run")


def test_a_whole_day_that_rsync_has_removed_is_noticed(node):
    restart(node, DAY // 3, "^waiting for day")
    subprocess.run(["rsync", "-a", "data/", "copy/"], cwd=node.directory, check=True)
    restart(node, DAY)
    node.stop()
    put_back(node, "rsync")
    for _ in range(2):  # a refused start changes nothing
        assert "is a copy" in refusal(node, "run")
    node.config["venue"]["incarnation"] = "B"
    node.start()
    assert node.days()[-1].name.endswith("-B")


@pytest.mark.parametrize("how", ["rsync", "cp"])
def test_a_voter_that_is_put_back_elects_no_leader_without_the_orders(how):
    settings = config.with_every_kind(["ALPH"])
    settings["venue"]["durability"] = "disk"
    with cluster_of(settings) as cluster:
        cluster.start()
        cluster[3].stop()
        copy_while_it_runs(cluster[2])
        until("an order", lambda: cluster.command("order", "buy", "ALPH", 77, "9.00")[0] == 0)
        cluster[2].kill()
        cluster[1].stop()
        put_back(cluster[2], how)
        cluster[2].start()
        cluster[3].start()
        assert cluster.command("cluster", "promote")[0] == 1 and cluster.member(2)["role"] == "recovering"
        cluster[1].start()
        until("the order is open", lambda: "77 ALPH" in cluster.command("order", "list")[1])


def test_two_leaders_are_named_and_one_gives_way_when_they_meet():
    with cluster_of(config.with_every_kind(["ALPH"]), nodes=2, voters=[1, 2]) as cluster:
        cluster.start()
        cluster.cut(2)
        until("no leader", lambda: not any(row["role"] == "leader" for row in cluster.status()["members"]))
        for node in cluster.nodes:
            node.rialto("cluster", "force")
        for command in ("status",), ("status", "--json"), ("promote", 1), ("remove-voter", 2):
            code, text = cluster.command("cluster", *command)
            assert code == 1 and "Two leaders serve" in text, text
        code, text = cluster.command("admin", "halt", "ALPH")
        assert code == 1 and "only one leader" in text, text
        code, text = cluster.command("cluster", "status", "--json")
        status = json.JSONDecoder().raw_decode(text)[0]
        assert sorted(status["serving"]) == [1, 2] and {row["role"] for row in status["members"]} == {"leader"}
        cluster.connect()
        (loser,) = until("one stops", lambda: [node for node in cluster.nodes if not node.process.alive()])
        assert "two leaders served" in loser.process.output() and "two leaders served" in refusal(loser, "run")
        assert cluster[cluster.leader()] is not loser


def test_the_readings_of_the_clock_are_restored_also_if_the_host_lost_them_first(node):
    serve = node.directory / "serve"
    clock = serve / "private/clock"
    clock.mkdir(parents=True)
    (serve / "other").write_text("a file of the services")
    one, two, three = (body + bytes([crc32c(body) & 0xFF]) for body in (bytes([us] * 6 + [1]) for us in (1, 2, 3)))
    hole = bytes(8)
    for date, samples in [("2026-03-02", one), ("2026-03-03", two), ("2026-03-03", hole * 3 + three)]:
        (clock / date).write_bytes(samples)
        node.rialto("backup", "--to", "b")
        node.rialto("backup", "--to", "b", "--verify")
        (clock / date).unlink()
    lose(node)
    shutil.rmtree(serve)
    # On the new disk, the services have run before the restore.
    clock.mkdir(parents=True)
    (clock / "2026-03-03").write_bytes(hole + one)
    node.rialto("restore", "--from", "b")
    readings = {"2026-03-02": one, "2026-03-03": two + one + hole + three}
    assert {file.name: file.read_bytes() for file in clock.iterdir()} == readings

    (saved,) = (node.directory / "b").rglob("clock/2026-03-02")
    saved.write_bytes(three)
    (clock / "2026-03-02").write_bytes(hole + two)
    shutil.rmtree(node.directory / "data")
    assert "2026-03-02 is damaged" in node.rialto("restore", "--from", "b")
    assert (clock / "2026-03-02").read_bytes() == hole + two


def test_a_restore_compares_the_configurations(node):
    node.rialto("backup", "--to", "b")
    lose(node)
    own = copy.deepcopy(node.config)
    node.config["venue"]["name"], node.config["audit"] = "TEST", {"key": "07" * 32}
    assert "it differs in audit.key, venue.name" in refusal(node, "restore", "--from", "b")
    node.config = copy.deepcopy(own)
    del node.config["account"][0], node.config["session"][0], node.config["serve"]
    assert "no day can follow the backup" in refusal(node, "restore", "--from", "b") and not node.days()

    # A start that fails makes no last seal. On its own date the day would begin again with its own accounts.
    assert "warning: no day can follow" in node.rialto("restore", "--from", "b", "--keep-config")
    today, node.env = node.env, faketime(time.time() + DAY)
    refusal(node, "run")
    node.env = today
    assert "state open" in (node.days()[0] / "audit.seal").read_text()
    shutil.rmtree(node.directory / "data")

    node.config = own
    node.config["capacity"]["orders_max"] += 1
    assert re.search("differs from .* in: capacity.orders_max$", node.rialto("restore", "--from", "b"), re.MULTILINE)
    node.start()
    assert shares(node) == 1010


def test_a_backup_refuses_another_history_and_changes_nothing(node):
    backup = node.directory / "b"
    node.rialto("backup", "--to", backup)
    before = {file: file.read_bytes() for file in backup.rglob("*") if file.is_file()}
    lose(node)
    node.env = faketime(time.time() + DAY)
    node.start()
    assert "that this venue lacks" in refusal(node, "backup", "--to", backup)
    assert before == {file: file.read_bytes() for file in backup.rglob("*") if file.is_file()}


def test_a_segment_that_grew_while_it_was_copied_is_restored(node):
    """A copy reads a segment's records first, and its group marks last."""
    node.rialto("backup", "--to", "b")
    (day,) = node.days()
    trade(node, 5)
    node.rialto("backup", "--to", "later")
    name = f"data/{day.name}/command-0000000000.seg"
    copied, later = ((node.directory / to / name).read_bytes() for to in ("b", "later"))
    copied = copied[:-MARKS_BYTES] + later[-MARKS_BYTES:]
    (node.directory / "b" / name).write_bytes(copied)
    manifest = json.loads((node.directory / "b/backup.json").read_text())
    manifest["files"][name]["sum"][1] = crc32c(copied)
    del manifest["checksum"]
    (node.directory / "b/backup.json").write_text(json.dumps(manifest))
    lose(node)
    node.rialto("restore", "--from", "b")
    node.start()
    assert shares(node) == 1010


def test_a_split_that_waits_ends_no_kept_order(node):
    node.rialto("admin", "split", "ALPH", "2:1")
    node.rialto("backup", "--to", "b")
    lose(node)
    node.rialto("restore", "--from", "b", "--keep-orders")
    node.start()
    assert "77 ALPH" in node.rialto("order", "list")


def test_a_healthy_first_day_is_no_failure(node):
    said = node.rialto("days", "verify")
    assert "no day has ended yet" in said and "FAILED" not in said


def test_a_full_backup_disk_is_not_blamed_on_the_venue(node):
    (day,) = node.days()
    # A hole: longer than any disk, and takes nothing of it.
    with open(day / "large", "wb") as file:
        file.truncate(15 << 40)
    said = refusal(node, "backup", "--to", "b")
    assert "has no room for it" in said and "not good" not in said


def test_a_damaged_old_day_does_not_keep_the_new_one_out(node):
    restart(node, DAY, "(?s)^carried.*^ready")
    node.rialto("backup", "--to", "b")
    restart(node, 2 * DAY, "(?s)^carried.*^ready")
    (node.days()[0] / "ended").write_text("?")
    assert "The backup keeps its own copy" in node.rialto("backup", "--to", "b")
    assert len(list(node.directory.glob("b/data/2*"))) == 3


@pytest.mark.parametrize("log", ["command", "event"])
def test_a_log_that_ends_before_its_confirmed_position_replaces_none(node, log):
    node.stop()
    shutil.copytree(node.directory / "data", node.directory / "earlier")
    node.rialto("backup", "--to", "b")
    node.start()
    trade(node, 10)
    node.stop()
    shutil.rmtree(node.hot)
    (day,) = node.days()
    later = (day / f"{log}.confirmed").read_bytes()
    shutil.copytree(node.directory / "earlier", node.directory / "data", dirs_exist_ok=True)
    (day / f"{log}.confirmed").write_bytes(later)
    assert f"ends before the position in {log}.confirmed" in refusal(node, "backup", "--to", "b")


def test_a_configuration_without_a_place_for_a_balance_replaces_none(node):
    node.rialto("backup", "--to", "b")
    good = (node.directory / "rialto.toml").read_text()
    node.config["symbol"][0]["name"] = "BETA"
    assert "has no place for" in node.rialto("backup", "--to", "b")
    assert (node.directory / "b/config/rialto.toml").read_text() == good


def test_a_day_that_was_taken_back_and_has_returned_stays_in_the_backup(node):
    node.rialto("backup", "--to", "b")
    node.stop()
    (day,) = node.days()
    shutil.copytree(day, day.with_suffix(".taken-back"))
    node.rialto("backup", "--to", "b")
    shutil.rmtree(node.directory / "data")
    shutil.rmtree(node.hot)
    node.rialto("restore", "--from", "b")
    assert shares(node) == 1010


def test_a_backup_goes_on_after_its_newest_day_was_removed(node):
    node.rialto("backup", "--to", "b")
    for days in (1, 2, 3):
        restart(node, days * DAY, "(?s)^carried.*^ready")
    assert "removed 2 days" in node.rialto("days", "remove", "--older-than", 1, "--yes")
    assert "only the beginning" in node.rialto("backup", "--to", "b")
    assert len(list(node.directory.glob("b/data/2*"))) == 3
    lose(node)
    assert "is left out" in node.rialto("restore", "--from", "b") and len(node.days()) == 2


def test_an_error_for_tomorrow_stops_no_command(node):
    node.rialto("backup", "--to", "b")
    good = node.file().read_bytes()
    node.config["symbol"][0]["tick"] = "0.0l"
    for command in ("days",), ("admin", "halt", "ALPH"), ("order", "list"), ("backup", "--to", "b"):
        process = node.spawn("command", *command)
        process.wait(0)
        # `admin` reads no symbols, so that a halt is fast.
        assert ("the next day does not begin until this is corrected" in process.output()) == (command[0] != "admin")
    assert (node.directory / "b/config/rialto.toml").read_bytes() == good
    assert (node.directory / "b/config-pending/rialto.toml").read_bytes() == node.file().read_bytes()


@pytest.mark.parametrize("edit", [{"name": "ALFX"}, {"tick": "0.0l"}])
def test_a_restored_day_begins_again_whatever_the_tables_say_for_tomorrow(node, edit):
    node.rialto("admin", "rename", "ALPH", "ALFX")
    node.config["symbol"][0] |= edit
    node.rialto("backup", "--to", "b")
    lose(node)
    node.rialto("restore", "--from", "b")
    node.start()
    node.rialto("admin", "resume", "--market")
    until("the market opens", lambda: node.status()["phase"] == "open")
    trade(node, 1)
    assert node.days()[-1].name.endswith("-B") and shares(node) == 1011


def test_days_are_removed_by_the_trusted_time(node):
    for days in (1, 2):
        restart(node, days * DAY, "(?s)^carried.*^ready")
    remove = ("days", "remove", "--older-than", 5, "--yes")
    for ahead in (20, 365):
        node.env = faketime(time.time() + ahead * DAY)
        assert "clock is ahead of the venue's time" in node.rialto(*remove)
    node.stop()
    assert "confirm-clock" in refusal(node, *remove) and len(node.days()) == 3
    node.rialto("days", "confirm-clock")
    assert "removed 1 day" in node.rialto(*remove)


def test_a_day_is_taken_back_until_shares_or_cash_have_moved(node):
    def act_in_a_later_day(days, *act):
        restart(node, days * DAY, "(?s)^carried.*^ready")
        node.rialto("admin", *act)
        node.stop()
        return "days", "take-back", node.days()[-1].name

    assert "no longer holds. Repeat it if you need it: Halt" in node.rialto(*act_in_a_later_day(3, "halt", "--market"))
    node.start(wait=False)
    node.process.expect("^ready")
    assert "moved cash or shares" in refusal(
        node, *act_in_a_later_day(4, "deposit", "A001", "--cash", "1.00", "--id", "D-1")
    )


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
