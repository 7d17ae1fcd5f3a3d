"""What users wrote into rialto.toml and into the calendar."""

import copy
import json
import re
import time

from harness import rialto


def check(node, code):
    """What `config check` prints. It must end with this exit code."""
    command = node.venue.spawn("check", [node.program, "config", "check", node.file()])
    command.wait(code)
    return command.output()


def refused_start(node):
    """What `rialto run` prints. It must fail before it is ready."""
    node.start(wait=False)
    node.process.wait(1)
    assert not re.search("^ready", node.process.output(), re.MULTILINE)
    return node.process.output()


def test_a_key_that_is_not_hexadecimal_is_refused(node):
    """A user types a key of 64 characters, not all of which are hexadecimal digits.

    Right: the file is refused, and the message names the key.
    """
    node.config["session"][0]["key"] = "+1" * 32
    assert re.search(r"session.*\bkey\b", check(node, code=1))


def test_a_tilde_is_the_home_directory(node, tmp_path):
    """A user writes `data = "~/rialto"`, as in a shell.

    Right: the day is in the home directory, and no directory is called "~".
    """
    node.config["venue"]["data"] = "~/rialto"
    node.env = {"HOME": str(tmp_path)}
    node.start()
    assert not (node.directory / "~").exists()
    assert list(tmp_path.glob("rialto/20*"))


def test_hours_are_printed_with_their_zone(node):
    """A user writes `open = "09:30"`, means local time, and names no zone.

    Right: `config check` and the start print the hours with their zone or offset.
    """
    del node.config["venue"]["zone_offset_minutes"]
    node.config["venue"] |= {"open": "09:30", "close": "23:50"}
    node.start()
    node.process.expect("09:30.*UTC")
    assert re.search("09:30.*UTC", check(node, code=0))

    node.config["venue"]["zone_offset_minutes"] = -300
    assert re.search("09:30.*-05:00", check(node, code=0))


def test_a_half_day_until_one_at_night_is_named(node):
    """An operator types the half day after a holiday as it is announced: 9:30 to 1:00. That would open the market on the
    holiday.

    Right: `config check` warns of one row that passes midnight among rows that do not, and names it.
    """
    year = time.gmtime().tm_year + 1
    del node.config["venue"]["zone_offset_minutes"]
    node.config["venue"] |= {"zone": "America/New_York", "calendar": "days.csv"}

    def is_named(close):
        rows = [f"{year}-11-{day},9:30,{close if day == 27 else '16:00'}\n" for day in (23, 24, 25, 27, 30)]
        (node.directory / "days.csv").write_text("date,open,close\n" + "".join(rows))
        return re.search(rf"{year}-11-27|line 5\b", check(node, code=0))

    assert not is_named("13:00")
    assert is_named("1:00")


def test_a_gateway_on_all_addresses_needs_its_public_address(node, tmp_path):
    """A user lets the gateway listen on 0.0.0.0, as is usual for servers. But a login signs the gateway's address.

    Right: `config check` and `run` both refuse, and name the key to set. With that key, brokers log in.
    """
    node.config["gateway"]["listen"] = "0.0.0.0:9001"
    assert "gateway.public" in check(node, code=1)
    assert "gateway.public" in refused_start(node)

    node.config["gateway"]["public"] = "127.0.0.1:9001"
    node.start()
    key = tmp_path / "key"
    key.touch(0o600)
    key.write_text(node.config["session"][0]["key"])
    rialto("order", "--gateway", "127.0.0.1:9001", "--user", "ALFA01", "--key-file", key, "buy", "ALPH", 1, "1.00")


def test_repair_works_on_all_addresses(node):
    """A user lets the feed's repair listen on 0.0.0.0, and gives the same file to a subscriber who joins late.

    Right: the subscriber gets the whole day.
    """
    node.config["feed"]["repair"] = "0.0.0.0:9103"
    check(node, code=0)
    node.start()
    node.rialto("order", "buy", "ALPH", 1, "1.00")
    feed = node.spawn("feed", "feed", "--from", 1, "--quiet", "--json", "--seconds", 2)
    figures = json.loads(feed.expect(r"^\{.*\n")[0])
    assert (figures["open_orders"], figures["missing"]) == (1, 0)


def test_a_second_venue_on_the_same_groups_does_not_start(node):
    """A user copies rialto.toml for a second venue, gives it other ports, and forgets the groups of the feed.

    Right: the second venue refuses to start and names a group, so no subscriber gets a mixed book.
    """
    second = node.venue.add(copy.deepcopy(node.config))
    second.config["gateway"]["listen"] = "127.0.0.1:9201"
    second.config["feed"]["repair"] = "127.0.0.1:9203"
    node.start()
    assert re.search(r"feed\.[ab]\b|239\.192\.0\.[12]", refused_start(second))
