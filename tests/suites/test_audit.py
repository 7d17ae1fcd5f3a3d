"""The audit chain finds what was done to stored days, and the export of a firm has that firm alone (docs/audit.md)."""

import csv
import re
import shutil
import struct
import subprocess
import sys
from datetime import datetime, timedelta

import pytest
from harness import REPOSITORY, Venue, config, faketime, program, rialto, run, until
from harness.checksum import crc32c

DAY_IS_OVER = 10  # exit code
TICK = 6  # kind of a record


def settings():
    made = config.market(["ALPH"])
    for firm, account in (("ALFA", "A001"), ("BRVO", "B001")):
        config.add_firm(made, firm, account, f"{firm}01", cash="100000.00", shares=1000)
    config.operated(made)
    made["venue"] |= {"trial_day_seconds": 3600, "linger_seconds": 1}
    return made


def trade(node):
    node.rialto("order", "buy", "ALPH", 100, "10.00", "--user", "ALFA01", "--id", "=1+1;@A1")
    node.rialto("order", "sell", "ALPH", 40, "10.00", "--user", "BRVO01")


def end_day(node, linger=1):
    """Starts a process that ends the open day, or runs a whole day of one second. Waits for it if `linger` is 1."""
    node.config["venue"] |= {"trial_day_seconds": 1, "linger_seconds": linger}
    node.process = node.spawn("exchange", "run", "--one-day")
    if linger == 1:
        node.process.wait(DAY_IS_OVER)
    else:
        node.process.expect("^over: ")
    node.config["venue"]["trial_day_seconds"] = 3600
    return node.process.output()


def days(data, *arguments):
    """Exit code, output and errors of `rialto days`, without a configuration."""
    words = [program("rialto"), "days", "--data", data, *arguments]
    done = subprocess.run(list(map(str, words)), capture_output=True, text=True, cwd="/", timeout=120)
    return done.returncode, done.stdout, done.stderr


def failures(data, *arguments):
    """What `verify` says about each day that fails."""
    code, output, errors = days(data, "verify", *arguments)
    failed = dict(re.findall(r"^(\S+): FAILED: (.*)", output, re.MULTILINE))
    assert code == bool(failed), output + errors
    return failed


def script(data, keys, *names):
    """The regulator's script of the manual."""
    (text,) = re.findall(r"```python\n(.*?)```", (REPOSITORY / "docs/audit.md").read_text(), re.DOTALL)
    words = [sys.executable, "-c", text, keys, *(data / name for name in names)]
    return subprocess.run(words, capture_output=True, text=True, timeout=120)


def change_command(*directories):
    """Changes the flags of the first Tick, and corrects its checksum. No event changes, so a replay cannot find it."""
    for directory in directories:
        file = directory / "command-0000000000.seg"
        data, at = bytearray(file.read_bytes()), 4096
        while (header := struct.unpack_from("<I24xH", data, at))[1] != TICK:
            assert header[0], "the day has no Tick"
            at += (header[0] + 31) // 32 * 32
        data[at + 30] ^= 1
        struct.pack_into("<I", data, at + 4, crc32c(data[at + 8 : at + header[0]]))
        file.write_bytes(data)


def change_events(directory, how):
    """Removes the last event, or adds a copy of it that belongs to a later command."""
    file = directory / "event-0000000000.seg"
    data, last, end = bytearray(file.read_bytes()), 4096, 4096
    while length := int.from_bytes(data[end : end + 4], "little"):
        last, end = end, end + (length + 31) // 32 * 32
    record = data[last:end]
    if how == "cut":
        data[last:end] = bytes(len(record))
    else:
        length, seq = struct.unpack_from("<I4xQ", record)
        struct.pack_into("<Q", record, 8, seq + 1)
        struct.pack_into("<Q", record, 32, 1 << 40)
        struct.pack_into("<I", record, 4, crc32c(record[8:length]))
        data[end : end + len(record)] = record
    file.write_bytes(data)


@pytest.fixture(scope="module")
def stored():
    """Three ended days and an open one. The first has a restart and a crash, the third a new key."""
    made = settings()
    made["storage"] = {"pack": False}  # tests change the logs' bytes, and the regulator's script reads them
    config.add_firm(made, "LOAD", "L001", "LOAD01", cash="0.00", shares=0)  # all its orders are rejected
    with Venue(made) as venue:
        (node,) = venue.nodes
        node.start()
        trade(node)
        node.stop()
        node.start()
        node.rialto("order", "replace", 1, 150, "9.50", "--user", "ALFA01")
        node.rialto("admin", "bust", 1, "--why", "BRVO has asked ALFA")
        node.rialto("admin", "deposit", "A001", "--cash", 111, "--id", "first")
        node.rialto("admin", "deposit", "B001", "--cash", 222, "--id", "second")
        node.rialto("admin", "add", "firm", "CHLI")
        node.kill()
        end_day(node)
        node.start()
        trade(node)
        # Several pieces, and a restart within one.
        node.spawn("load", "load", "--rate", 1_500, "--seconds", 2, "--user", "LOAD01").wait(0, 1)
        node.stop()
        end_day(node)
        node.config["audit"] = {"key": "ad" * 32}
        end_day(node)
        node.start()
        node.stop()
        yield node.directory / "data"


@pytest.fixture
def copy(stored, tmp_path):
    """A copy of the days alone, and their names."""
    names = sorted(day.name for day in stored.glob("2*"))
    for name in names:
        shutil.copytree(stored / name, tmp_path / name)
    return tmp_path, names


def test_the_public_key_is_enough(stored, copy):
    data, names = copy
    old, new = (stored / "audit.pub").read_text().split()
    code, output, _ = days(data, "verify", "--key", stored / "audit.pub")
    digests = re.findall(r"^(\S+): good: .* sealed, digest (\w+)", output, re.MULTILINE)
    assert code == 0 and len(digests) == 3, output
    assert [(data / name / "audit.seal").read_text().split()[2] for name in names] == ["2"] * 4
    own = script(data, stored / "audit.pub", *names[:3])
    assert own.stdout.splitlines() == [" ".join(pair) for pair in digests], own.stderr
    assert f"note: signed with key {old}" in days(data, "verify")[1]
    assert failures(stored) == failures(data, "--key", old, "--key", new) == {}
    assert list(failures(data, "--key", new)) == names[:2]
    assert "64 hexadecimal digits" in days(data, "verify", "--key", new[1:])[2]


@pytest.mark.parametrize("day", [0, 1], ids=["after a crash", "in several pieces"])
def test_a_changed_command_with_a_correct_checksum(stored, copy, day):
    data, names = copy
    change_command(data / names[day])
    rialto("replay", data / names[day], "--verify")
    assert failures(data) == {names[day]: "its commands do not match its seal: a command was changed"}
    assert "wrong commands" in script(data, stored / "audit.pub", *names[:3]).stderr


def test_what_was_not_checked_is_not_good(copy):
    data, names = copy
    (data / names[1] / "closing").unlink()
    assert failures(data) == {names[1]: "the file `closing` is missing"}
    for segment in (data / names[3]).glob("*.seg"):
        segment.unlink()
    assert list(failures(data)) == [names[1], names[3]]
    (data / "empty").mkdir()
    code, output, _ = days(data / "empty", "verify")
    assert code == 1 and "no day of" in output


def test_a_command_that_was_made_void_afterwards(copy):
    data, names = copy
    (log,) = struct.unpack_from("<Q", (data / names[2] / "command-0000000000.seg").read_bytes(), 16)
    text = f"rialto voided 1\nlog {log:016x}\ncommand 3\n"
    (data / names[2] / f"voided-{3:020}").write_text(f"{text}crc {crc32c(text.encode()):08x}\n")
    assert failures(data) == {names[2]: "it has other void commands than were sealed"}


@pytest.mark.parametrize("gone", [1, 2])
def test_a_day_that_is_missing_between_two_others(copy, gone):
    data, names = copy
    shutil.rmtree(data / names[gone])
    assert failures(data) == {names[gone + 1]: f"day {names[gone]} is missing between {names[gone - 1]} and this day"}
    code, output, errors = days(data, "export", "--firm", "ALFA", "--from", names[0], "--to", names[2])
    assert code == 1 and f"up to {names[gone]} are missing" in errors and ",execution," in output
    assert days(data, "export", "--firm", "ALFA", "--from", names[0], "--to", names[0])[0] == 0


def test_two_days_in_the_wrong_order(copy):
    data, (first, second, *_) = copy
    for old, new in ((first, "x"), (second, first), ("x", second)):
        (data / old).rename(data / new)
    failed = failures(data)
    assert "wrong order" in failed[first] and "wrong order" in failed[second]


def test_removed_old_days_are_a_note(copy):
    data, names = copy
    shutil.rmtree(data / names[0])
    code, output, _ = days(data, "verify")
    assert code == 0 and f"note: {names[0]} and older days were removed" in output
    code, _, errors = days(data, "export", "--firm", "ALFA", "--from", names[0], "--to", names[1])
    assert code == 1 and f"{names[0]} and older days were removed" in errors


def test_seals_that_were_changed_or_removed(copy):
    data, names = copy
    seal = data / names[2] / "audit.seal"
    seal.write_text(seal.read_text().replace("void -", "void 5"))
    assert "signature is wrong" in failures(data)[names[2]]
    (data / names[0] / "ended").unlink()
    assert "its seal says `ended`" in failures(data)[names[0]]
    for name in names:
        (data / name / "audit.seal").unlink()
    assert all("audit.seal is missing" in failures(data)[name] for name in names[:3])


def test_the_newest_day_cannot_pass_for_an_open_one(copy):
    data, (*_, newest, still_open) = copy
    assert f"{still_open}: has not ended; the first " in days(data, "verify")[1]
    shutil.rmtree(data / still_open)
    (data / newest / "ended").unlink()
    code, output, _ = days(data, "verify")
    assert code == 0 and re.search(f"{newest}: good: .*`ended` is missing; sealed, digest", output), output
    change_events(data / newest, "cut")
    assert list(failures(data)) == [newest]
    (data / newest / "audit.seal").unlink()
    assert failures(data) == failures(data, newest) == {newest: "it has commands, but its file audit.seal is missing"}


def test_a_seal_and_a_list_of_keys_that_cannot_be_read():
    with Venue(settings()) as venue:
        (node,) = venue.nodes
        node.start()
        node.stop()
        (day,) = node.days()
        seal, keys = day / "audit.seal", day.parent / "audit.pub"
        key, good = keys.read_text().strip(), seal.rename(node.directory / "good")
        # A link to itself gives an I/O error, also to root.
        seal.symlink_to(seal)
        refused = node.spawn("exchange", "run")
        refused.wait(*range(1, 128))
        assert "audit.seal" in refused.output() and seal.is_symlink()
        good.replace(seal)
        keys.unlink()
        keys.symlink_to(keys)
        assert f"may lack the public key {key}" in end_day(node)
        assert "state ended\n" in seal.read_text() and failures(day.parent, "--key", key) == {}


@pytest.mark.parametrize("done", ["nothing", "changed", "changed without its seal", "another key"])
def test_a_day_that_is_over_while_the_venue_is_down(done):
    with Venue(settings()) as venue:
        (node,) = venue.nodes
        node.start()
        trade(node)
        node.applies(3)
        node.stop()
        end_day(node, linger=600)
        node.kill()
        (day,) = node.days()
        if done == "another key":
            node.config["audit"] = {"key": "5e" * 32}
        elif done != "nothing":
            change_command(day, *node.hot.glob("*-2*"))
        if done == "changed without its seal":
            (day / "audit.seal").unlink()
        output = end_day(node)
        assert ("is not sealed" in output) == (done == "changed without its seal"), output
        node.start()
        node.stop()
        assert (day.name in failures(day.parent)) == (done != "nothing")


def test_a_day_that_was_given_up_is_in_the_chain(tmp_path):
    with Venue(settings()) as venue:
        (node,) = venue.nodes
        node.start()
        trade(node)
        node.kill()
        shutil.rmtree(node.hot)
        node.config["venue"]["incarnation"] = "B"
        end_day(node)
        first, second = node.days()
        assert "state given up\n" in (first / "audit.seal").read_text()
        assert failures(first.parent) == {}
        assert script(first.parent, first.parent / "audit.pub", first.name, second.name).returncode == 0
        for how, error in (("cut", "the event log lacks 1 of"), ("extended", "which no command makes")):
            shutil.copytree(first, tmp_path / how / first.name)
            change_events(tmp_path / how / first.name, how)
            assert error in failures(tmp_path / how)[first.name]


def export(data, firm, *arguments):
    code, output, errors = days(data, "export", "--firm", firm, *arguments)
    assert code == 0, errors
    return output, list(csv.DictReader(output.splitlines()))


def test_an_export_has_one_firm_and_nothing_of_another(copy):
    data, names = copy
    text, rows = export(data, "ALFA", "--from", names[0], "--to", names[0])
    assert not re.search("BRVO|B001|CHLI|second", text), text
    rows = [row for row in rows if row["kind"] not in ("login", "logout", "message")]
    assert [(row["kind"], row["shares"], row["price"], bool(row["received"])) for row in rows] == [
        ("order", "100", "10.00", True),
        ("execution", "40", "10.00", False),
        ("replace", "150", "9.50", True),
        ("act", "", "", False),
        ("bust", "40", "10.00", False),
        ("act", "", "", False),
        ("cancel", "150", "", False),
    ]
    assert all(row["received"] <= row["sequenced"] for row in rows)
    assert rows[0]["client_order_id"] == "'=1+1;'@A1"
    assert rows[5]["details"].startswith("Deposit 111.00 to account A001")

    text, rows = export(data, "brvo")
    assert not re.search("ALFA|A001|CHLI|id first", text), text
    executions = [(row["day"], row["side"], bool(row["received"])) for row in rows if row["kind"] == "execution"]
    assert executions == [(names[0], "S", True), (names[1], "S", True)]
    assert [row["details"] for row in export(data, "CHLI")[1]] == ["Add firm CHLI, self_match newest, by OP-1: done"]


def test_the_range_of_an_export(stored, copy):
    data, names = copy
    rows = export(data, "ALFA", "--to", names[0])[1]
    first, last = (next(row["sequenced"] for row in rows if row["kind"] == kind) for kind in ("execution", "replace"))
    inside = [row for row in rows if first <= row["sequenced"] <= last]
    assert export(data, "ALFA", "--from", first, "--to", last)[1] == inside != rows

    def written(moment, minutes):
        return f"{datetime.fromisoformat(moment[:19]) + timedelta(minutes=minutes)}{moment[19:-1]}"

    local = config.read(stored.parent / "rialto.toml")["venue"]["zone_offset_minutes"]
    assert export(data, "ALFA", "--from", written(first, local), "--to", written(last, local)[11:])[1] == inside
    assert export(data, "ALFA", "--from", written(first, -330) + " -05:30", "--to", last)[1] == inside
    for arguments, error in [
        (("--firm", "NONE"), "there is no firm NONE"),
        (("--firm", "ALFA", "--from", "2001-01-01", "--to", "2001-01-02"), "no day is in this range"),
        (("--firm", "ALFA", "--from", names[1], "--to", names[0]), "--from is after --to"),
        (("--firm", "ALFA", "--from", "2026-02-30"), "write a date"),
    ]:
        code, output, errors = days(data, "export", *arguments)
        assert code != 0 and output == "" and error in errors, errors


@pytest.mark.parametrize("release", sorted((REPOSITORY / "tests/released").iterdir()), ids=lambda path: path.name)
def test_days_of_a_release_are_exported_and_the_chain_begins_or_continues(release):
    with Venue(config.read(release / "two-days.toml")) as venue:
        (node,) = venue.nodes
        run("tar", "-xf", release / "two-days.tar.xz", "-C", node.directory)
        ended, following = node.days()
        data, is_sealed = ended.parent, (ended / "audit.seal").exists()
        text, rows = export(data, "ALFA", "--from", ended.name, "--to", ended.name)
        assert not re.search("BRVO|B001", text)
        tape = csv.DictReader(rialto("log", ended, "--trades", "--csv").splitlines())
        trades = [trade for trade in tape if trade["kind"] != "bust"]
        sides = [trade["match"] for trade in trades for side in ("buyer", "seller") if trade[side] == "A001"]
        assert [row["match"] for row in rows if row["kind"] == "execution"] == sides != []
        assert all(row["received"] for row in rows if row["kind"] == "order")

        node.rialto("days", "adopt")
        node.env = faketime(datetime.fromisoformat(f"{following.name}T08:00Z").timestamp() + 86_400)
        node.start()
        until("the end of the old day", (following / "ended").exists)
        node.process.stop(0, DAY_IS_OVER)
        node.start()
        node.stop()
        code, output, _ = days(data, "verify")
        begins = re.search("older than the audit chain\n.*the audit chain begins here", output)
        assert code == 0 and bool(begins) != is_sealed, output
        (following / "audit.seal").unlink()
        assert following.name in failures(data, following.name)
