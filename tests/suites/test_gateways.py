"""What docs/gateways.md promises operators and members, on one machine."""

import collections
import os
import random
import re
import resource
import select
import shutil
import signal
import socket
import ssl
import struct
import tempfile
import threading
import time
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta

import pytest
from harness import LONG, Venue, Witnesses, config, gateways, program, run, until
from harness.gateways import Fix, Soup, frame, logged, login, order

ONLY = ("--only", "gateways")


@pytest.fixture
def node():
    """Nothing runs yet."""
    settings = gateways.settings()
    config.operated(settings)
    with Venue(settings) as venue:
        yield venue.nodes[0]


def start(node):
    """Returns the two brokers, logged in."""
    node.start()
    node.services.start(*ONLY)
    return Fix().log_in(), Soup().log_in()


def trade(fix, soup, name):
    """One match between the two."""
    assert fix.ask("D", name, order("B", 10, 1000))[150] == "0"
    soup.enter("S", 10, 1000)
    soup.settle()
    fix.wait("the execution", lambda: any(r[11] == name and r[39] == "2" for r in fix.reports.values()))


def kinds(node, session):
    return [report["kind"] for report in logged(node.days()[-1])[session]]


def test_soup_has_the_reports_of_udp_from_any_number_on(node):
    fix, soup = start(node)
    trade(fix, soup, "first")
    node.rialto("admin", "bust", 1)
    soup.enter("B", 0, 900)
    urn = soup.enter("B", 50, 900)
    soup.urn += 2
    soup.send(struct.pack(">cIIIQ", b"U", urn, urn + 1, 60, 91_000) + b"0YN" + b"replaced      \0\0")
    soup.send(struct.pack(">cI", b"C", urn + 2) + b" " * 12 + b"\0\0")
    soup.wait("the end of the mass cancel", lambda: "X" in soup.kinds())
    soup.settle()
    assert soup.kinds() == "SAEQBJAUCXQ"

    second = Soup()
    assert not second.try_login() and second.last_words() == "JS", "the user is connected"
    soup.close()
    for first in (1, 2, 7, 11):
        late = Soup("alfasb", first).log_in()
        late.wait("the last report", lambda late=late: late.first + len(late.reports) > 11)
        assert (late.first, late.reports) == (first, soup.reports[first - 1 :])
        late.close()
    for first in (0, 12, 10**19):
        assert Soup(first=first).log_in().first == 12
    second.session = b"ANOTHER"
    assert not second.try_login() and second.last_words() == "JS"

    copy = Soup("ALFADC").log_in()
    copy.wait("both sides of the match and of its bust", lambda: len(copy.reports) == 4)
    assert [record[:36] for record in copy.reports if record[36:42] == b"ALFASB"] == [soup.reports[2], soup.reports[4]]
    copy.enter("B", 1, 100)
    copy.is_closed()

    node.services.process.stop()
    witness = Witnesses(node.venue, users=["ALFASB"])
    witness.brokers(1, 1, 1, "--messages", 0)[0].expect("^idle")
    witness.stop()
    assert [body[8:] for _, body in witness.records("ALFASB", b"R")] == soup.reports


def test_a_login_waits_for_the_reports_that_a_faster_host_has_sent(node):
    fix, soup = start(node)
    copy = Soup("ALFADC").log_in()
    copy.close()
    copy.first = 3
    copy.connect()
    copy._log_in()
    trade(fix, soup, "first")
    trade(fix, soup, "second")
    copy.wait("the second match", lambda: len(copy.reports) >= 2)
    assert (copy.first, len(copy.reports)) == (3, 2)


def test_a_drop_copy_follows_a_replace_that_changes_only_the_id(node):
    fix, soup = start(node)
    fix.ask("D", "old", order("B", 10, 1000))
    assert fix.ask("G", "new", {41: "old"})[150] == "5"
    soup.enter("S", 10, 1000)
    copy = Fix("ALFADC").log_in()
    copy.wait("both sides", lambda: len(copy.reports) == 2)
    assert [report[11] for report in copy.reports.values() if report[57] == "ALFAFX"] == ["new"]


def test_a_mass_status_lists_what_a_mass_cancel_ends(node):
    fix, _ = start(node)
    for side in "1256":
        fix.ask("D", side, order("B", 1, 900 if side == "1" else 1100) | {54: side})
    for side in "125":
        fix.send({35: "AF", 584: side, 585: 7, 54: side})
    fix.settle()
    listed = [[it[11] for it in fix.received.values() if it.get(584) == side] for side in "125"]
    assert listed == [["1"], ["2", "5", "6"], ["5"]]
    assert fix.ask("q", "all", {530: "7", 54: "2"})[533] == "3"


def test_a_long_mass_status_is_whole_and_comes_before_the_answer_to_the_next_request(node):
    node.config["gateway"]["wait_max_ms"] = 60_000  # no order is late on a busy host
    fix, _ = start(node)
    for n in range(250):
        fix.request("D", f"{n}", order("B", 1, 900))
    fix.send({35: "AF", 584: "list", 585: 7})
    fix.request("F", "cancel", {41: "249"})
    fix.settle()
    assert {fix.answers[f"{n}"].get(58) for n in range(250)} == {None}
    *listed, canceled = [it for it in fix.received.values() if it.get(584) or it.get(11) == "cancel"]
    assert sorted(int(it[11]) for it in listed) == list(range(250)) and canceled[150] == "4"
    assert [(it[911], it[912]) for it in listed] == 249 * [("250", "N")] + [("250", "Y")]


def test_cancel_on_disconnect_acts_when_the_client_goes_and_not_when_the_gateway_does(node):
    for table in node.config["serve"]["login"][:2]:
        table["cancel_on_disconnect"] = True
    fix, soup = start(node)

    def enter(tif="0"):
        assert fix.ask("D", f"{tif}-{soup.urn}", order("B", 1, 100, tif))[150] == "0"
        soup.enter("B", 1, 100, tif)
        soup.settle()

    def canceled():
        return [kinds(node, session).count("Canceled") for session in (1, 2)]

    def both_return():
        for client in (fix, soup):
            client.is_closed()
            client.log_in().settle()

    enter(tif="1")
    for end in ("kill", "stop"):
        enter()
        getattr(node.services.process, end)()
        node.services.start(*ONLY)
        both_return()
    enter()
    node.kill()
    fix.request("D", "without-an-exchange", order("B", 1, 100))
    soup.enter("B", 1, 100)
    node.start()
    for client in (fix, soup):
        client.wait("its answer", lambda client=client: (client.is_in or client.log_in()) and not client.unanswered)
    assert canceled() == [0, 0]

    ways = [
        (fix.close, soup.close),
        (lambda: fix.send({35: 5}), lambda: soup.send(b"", b"O")),
        (lambda: fix.send({35: 0, 34: 1}), lambda: soup.send(b"", b"?")),
        tuple(lambda user=user: node.rialto("admin", "disconnect", user) for user in ("ALFAFX", "ALFASB")),
    ]
    for count, (fix_goes, soup_goes) in enumerate(ways, 5):
        enter()
        fix_goes(), soup_goes()
        until(f"{count} orders of each are canceled", lambda count=count: canceled() == [count, count])
        both_return()
    assert fix.ask("H", "1-0", {})[39] == "0" and canceled() == [8, 8]
    assert sum(report[150] == "4" for report in fix.reports.values()) == 8


def test_cancel_on_disconnect_acts_when_the_client_of_a_dead_gateway_stays_away(node):
    for table in node.config["serve"]["login"][:2]:
        table |= {"cancel_on_disconnect": True, "return_seconds": 2}
    fix, soup = start(node)
    for tif in "01":
        fix.ask("D", tif, order("B", 1, 100, tif))
    soup.enter("B", 1, 100)
    soup.settle()
    node.services.process.kill()
    node.services.start(*ONLY)
    soup.is_closed()
    soup.log_in()
    soup.wait("the cancel of the other", lambda: "Canceled" in kinds(node, 1))
    fix.is_closed()
    fix.log_in().settle(), soup.settle()
    assert [fix.ask("H", tif, {})[39] for tif in "01"] == ["4", "0"] and "C" not in soup.kinds()


def test_a_logon_asks_for_cancel_on_disconnect(node):
    node.config["serve"]["login"][0]["return_seconds"] = 1
    fix, _ = start(node)

    def log_on(tags):
        fix.close()
        fix.logon_tags = tags
        fix.log_in().settle()
        return [message for message in fix.received.values() if message[35] == "A"][-1].get(9001)

    def canceled():
        return kinds(node, 1).count("Canceled")

    fix.ask("D", "first", order("B", 1, 100))
    assert log_on({9001: "N"}) == "N" and log_on({9001: "Y"}) == "Y" and canceled() == 0
    assert log_on({}) is None and canceled() == 1

    # The choice of an earlier connection does not last.
    fix.ask("D", "second", order("B", 1, 100))
    assert log_on({9001: "Y"}) == "Y" and canceled() == 1

    # The next gateway knows it from the log.
    node.services.process.kill()
    node.services.start(*ONLY)
    until("the cancel for a client that stays away", lambda: canceled() == 2)


def test_a_logon_cannot_turn_cancel_on_disconnect_off(node):
    node.config["serve"]["login"][0]["cancel_on_disconnect"] = True
    node.start()
    node.services.start(*ONLY)
    for value, why in [("N", "the operator has set it for this login"), ("S", "9001")]:
        fix = Fix()
        fix.logon_tags = {9001: value}
        assert not fix.try_login() and why in fix.last_words()


def test_reports_repeat_all_terms_of_an_order(node):
    node.config["orders"]["icebergs"] = True
    fix, _ = start(node)
    terms = {59: "1", 111: "10", 2362: "AB"}
    accepted = fix.ask("D", "iceberg", order("B", 100, 100) | terms)
    node.services.process.stop()
    node.services.start(*ONLY)
    fix.is_closed()
    canceled = fix.log_in().ask("F", "cancel", {41: "iceberg"})
    assert (accepted[150], canceled[150]) == ("0", "4")
    assert terms.items() <= accepted.items() and terms.items() <= canceled.items()


def test_a_reset_without_the_replay_and_the_age_of_orders(node):
    node.config["serve"]["login"][0] |= {"replay_on_reset": False}
    node.start()
    node.services.start(*ONLY)
    fix = Fix()
    fix.heartbeat_seconds = 1
    fix.log_in().ask("D", "confirmed", order("B", 1, 100))
    fix.wait("a TestRequest", lambda: any(message[35] == "1" for message in fix.received.values()))
    first_sent = fix.sent[1][52]
    time.sleep(0.5)
    fix.settle()
    stale = fix.ask("D", "old", order("B", 1, 100) | {43: "Y", 122: first_sent})
    assert (stale[103], stale[58]) == ("8", "it was first sent more than 1 s ago, and is stale")
    assert fix.ask("D", "repeated", order("B", 1, 100) | {97: "Y", 60: first_sent})[58] == stale[58]
    fix.request("D", "not-confirmed", order("B", 1, 100))
    until("the order", lambda: kinds(node, 1).count("Accepted") == 2)
    fix.close()
    again = Fix()
    again.numbered_by = None
    again.log_in().wait("a report", lambda: again.reports)
    again.settle()
    assert list(again.answers) == ["not-confirmed"]


def test_a_pause_of_the_gateway_is_no_silence_of_its_client(node):
    node.config["serve"]["login"][0]["cancel_on_disconnect"] = True
    node.start()
    node.services.start(*ONLY)
    fix = Fix()
    fix.heartbeat_seconds = 1
    fix.log_in().ask("D", "stays", order("B", 1, 100))
    node.services.process.signal(signal.SIGSTOP)
    for _ in range(6):
        time.sleep(0.5)
        fix.send({35: 0})
    node.services.process.signal(signal.SIGCONT)
    assert fix.ask("H", "stays", {})[39] == "0"


def test_an_engine_that_comes_without_its_reset_uses_up_no_report(node):
    fix, soup = start(node)
    trade(fix, soup, "before")
    node.services.process.kill()
    shutil.rmtree(node.directory / "serve/private/gateways")  # as on another host
    node.services.start(*ONLY)
    # An engine that expects a higher number than the Logon has logs out at once.
    fix.connect()
    fix.send({35: "A", 98: 0, 108: 30, 554: fix.password})
    fix.send({35: 5})
    answers = b"".join(iter(lambda: fix.socket.recv(1 << 16), b""))
    assert [kind for kind in "A258" if f"\x0135={kind}\x01".encode() in answers] == list("A25")


@contextmanager
def lossy_way(entrance, exchange):
    """Passes datagrams between clients and the exchange, and drops a fifth of those that have orders."""
    ways, chance, done, dropped = {}, random.Random(1), threading.Event(), []

    def relay(front):
        while not done.is_set():
            for ready in select.select([front, *ways.values()], [], [], 0.05)[0]:
                data, source = ready.recvfrom(2000)
                if ready is not front:
                    front.sendto(data, next(client for client, way in ways.items() if way is ready))
                elif b"ALPH" in data and chance.random() < 0.2:
                    dropped.append(data)
                else:
                    if source not in ways:
                        ways[source] = socket.socket(type=socket.SOCK_DGRAM)
                    ways[source].sendto(data, exchange)

    with socket.socket(type=socket.SOCK_DGRAM) as front:
        front.bind(entrance)
        thread = threading.Thread(target=relay, args=[front])
        thread.start()
        try:
            yield dropped
        finally:
            done.set()
            thread.join()
            for way in ways.values():
                way.close()


def test_no_order_is_lost_with_a_datagram_to_the_exchange(node):
    host, port = node.config["gateway"]["listen"].split(":")
    node.config["gateway"]["public"] = node.config["serve"]["gateway"] = f"{host}:9002"
    node.config["gateway"]["wait_max_ms"] = 0  # each loss delays all later orders
    with lossy_way((host, 9002), (host, int(port))) as dropped:
        fix, soup = start(node)
        for n in range(1500):
            fix.request("D", f"{n}", order("B", 1, 100))
            soup.enter("B", 1, 100)
        fix.settle()
        soup.settle()
    assert len(dropped) > 10
    assert [kinds(node, session) for session in (1, 2)] == [
        ["SessionMark", *["Accepted"] * 1500],
        ["SessionMark", *["Accepted"] * 1500, "QueryResponse"],
    ]


def test_tls_passwords_addresses_and_the_rate(node):
    options = "req -x509 -newkey ed25519 -nodes -subj /CN=localhost -addext subjectAltName=DNS:localhost"
    run("openssl", *options.split(), "-keyout", "tls.key", "-out", "tls.crt", cwd=node.directory)
    node.config["serve"] |= {"tls_certificate": "tls.crt", "tls_key": "tls.key"}
    for session in node.config["session"]:
        session |= {"rate": 50, "burst": 10}
    node.config["gateway"]["wait_max_ms"] = 0  # the gateways keep to the rate also without an allowance
    node.start()
    node.services.start(*ONLY)
    fix, soup = Fix(version="FIX.4.2"), Soup()
    for client, refusal in ((fix, "35=5"), (soup, "JA")):
        client.tls = ssl.create_default_context(cafile=node.directory / "tls.crt")
        client.log_in()
        for key, wrong in (("password", "wrong"), ("password", ""), ("source", "127.0.0.9"), ("user", "NOBODY")):
            stranger = Soup() if client is soup else Fix(version="FIX.4.2")
            stranger.tls = client.tls
            setattr(stranger, key, wrong)
            assert not stranger.try_login(), key
            assert refusal in stranger.last_words() or key == "source", key
    assert not Fix("ALFADC").try_login(), "without TLS"
    node.services.process.expect("127.0.0.9")
    assert gateways.PASSWORD not in node.services.process.output()

    for n in range(150):
        fix.request("D", f"{n}", order("B", 1, 100))
        soup.enter("B", 1, 100)
    fix.settle()
    soup.wait("all answers", lambda: not soup.unanswered)
    for session, accepted in ((1, sum(a[150] == "0" for a in fix.answers.values())), (2, soup.kinds().count("A"))):
        assert 10 <= accepted == kinds(node, session).count("Accepted") < 150
    assert {report[13:15] for report in soup.reports if report[:1] == b"J"} == {b"\0\x29"}
    (why,) = {answer[58] for answer in fix.answers.values() if answer[150] != "0"}
    assert "too many messages" in why


def test_wrong_passwords_from_another_address_lock_no_member_out(node):
    for table in node.config["serve"]["login"]:
        table["allow"] = ["127.0.0.0/8"]
    node.start()
    node.services.start(*ONLY)
    for kind, refusal in ((Fix, "is wrong"), (Soup, "JA")):
        kind("ALFADC").log_in()
        for _ in range(30):
            stranger = kind()
            stranger.source, stranger.password = "127.0.0.9", "wrong"
            assert not stranger.try_login()
        member = kind()
        assert member.try_login() or refusal not in member.last_words()  # its session may not be ready yet
    node.services.process.expect("too many wrong passwords from this address")


def test_an_operator_adds_disconnects_and_blocks(node):
    fix, soup = start(node)
    copy, logins = Fix("ALFADC").log_in(), node.config["serve"]["login"]

    def reload():
        node.file()
        node.services.process.signal(signal.SIGHUP)

    def add(user):
        node.rialto("admin", "add", "session", user, "--firm=ALFA", "--account=A001", "--allow=127.0.0.1", "--services")

    add("NEW1")
    logins += [login("NEW1", "fix", firm="ALFA"), login("NEW2", "ouch", firm="ALFA")]
    reload()
    new = Fix("NEW1").log_in()
    assert not Soup("NEW2").try_login()
    add("NEW2")
    trade(new, Soup("NEW2").log_in(), "new")
    trade(fix, soup, "old")
    copy.wait("four executions", lambda: len(copy.reports) == 4)
    assert [report[57] for report in copy.reports.values()] == ["NEW1", "NEW2", "ALFAFX", "ALFASB"]

    logins[-2]["password"] = "another"
    reload()
    new.is_closed()
    assert not new.try_login()
    new.password = "another"
    assert new.log_in().ask("H", "new", {})[39] == "2"

    for client in (fix, soup):
        node.rialto("admin", "disconnect", client.user)
        client.is_closed()
        client.log_in()
    fix.ask("D", "stays", order("B", 10, 1000))
    node.rialto("admin", "block", "ALFA", "--keep-orders")
    for client in (fix, soup, new):
        client.is_closed()
        assert not client.try_login()
    assert soup.last_words() == "JA"
    node.rialto("order", "sell", "ALPH", 10, "10.00")
    copy.wait("the execution of a blocked firm", lambda: len(copy.reports) == 5)
    node.rialto("admin", "unblock", "ALFA")
    trade(fix.log_in(), soup.log_in(), "again")
    assert sum(report[150] == "F" for report in fix.reports.values()) == 3


def test_bad_clients_hold_up_nobody(node):
    for user, protocol in (("BAD1", "fix"), ("BAD2", "ouch")):
        node.config["session"].append(node.config["session"][1] | {"user": user})
        node.config["serve"]["login"].append(login(user, protocol))
    fix, soup = start(node)
    bad_fix, bad_soup = Fix("BAD1").log_in(), Soup("BAD2").log_in()
    names = map(str, range(1000))

    def others_trade():
        trade(fix, soup, next(names))

    silent = [socket.create_connection(address, 60) for address in (gateways.FIX, gateways.OUCH) for _ in range(50)]
    for client in (Fix(), Soup()):
        client.connect()
        client.write(b"GET / HTTP/1.1\r\n\r\n" * 500)
        client.is_closed()

    # A garbled message does not use up its number.
    good = bad_fix.encode({35: "D", 11: "slow", **order("B", 1, 100)})
    bad_fix.write(good[:-4] + b"999\x01" + good.replace(b"9=", b"9=x", 1) + b"\0\xff" * 100)
    slow = struct.pack(">Hc", 2, b"U") + b"Q"
    for client, message in ((bad_fix, good), (bad_soup, slow)):
        for at in range(len(message)):
            client.write(message[at : at + 1])
            if at % 40 == 1:
                others_trade()
    assert bad_fix.wait("its order", lambda: bad_fix.answers.get("slow"))[150] == "0"
    bad_soup.wait("the answer to Q", lambda: bad_soup.kinds() == "SQ")

    bad_fix.write(frame(b"35=0\x0158=" + b"x" * 4096 + b"\x01"))
    assert "MsgSeqNum is missing" in bad_fix.is_closed()
    for refused in (struct.pack(">cIcI", b"M", 1, b"B", 1), struct.pack(">cIIHBBB", b"X", 1, 0, 3, 2, 28, 1)):
        bad_soup.send(refused)
    bad_soup.wait("two refusals", lambda: bad_soup.kinds() == "SQJJ")
    for packet in (b"\0\0", b"\0\1?", b"\0\2UZ", struct.pack(">Hc", 60_000, b"U")):
        bad_soup.log_in().write(packet)
        assert bad_soup.is_closed().startswith("+"), packet
    others_trade()

    # It asks for far more than the kernel keeps for a connection, and reads nothing.
    for n in range(200):
        bad_fix.request("D", f"{n}", order("B", 1, 100))
    bad_fix.log_in().socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)  # else it may grow to hold all
    bad_fix.settle()
    # A request joins a resend that is under way. So on a busy CPU each adds only 30 KB, and the kernel keeps 4 MiB.
    for _ in range(250):
        bad_fix.send({35: 2, 7: 1, 16: 0})
        others_trade()
    if LONG:
        node.services.process.expect("BAD1.*the client has read nothing")
        node.services.process.expect("ALFASB.*disconnected")
        assert all(connection.recv(1) == b"" for connection in silent)
    assert bad_fix.log_in().ask("D", "afterwards", order("B", 1, 100))[150] == "0"
    assert kinds(node, 3).count("Accepted") == 202
    for connection in silent:
        connection.close()


def cut(files):
    for file in filter(lambda path: path.is_file(), files.rglob("*")):
        os.truncate(file, file.stat().st_size * 2 // 3)


@pytest.mark.parametrize("damage", [None, cut, shutil.rmtree])
def test_a_start_continues_whatever_became_of_the_files(node, damage):
    fix, soup = start(node)
    fix.ask("D", "an-order-that-stays-over-the-restart", order("B", 30, 900))
    for n in range(5):
        trade(fix, soup, f"{n}")
    node.services.process.stop()
    fix.is_closed()
    node.rialto("order", "sell", "ALPH", 10, "9.00")
    if damage:
        damage(node.directory / "serve/private/gateways")
        fix.numbered_by = None
    node.services.start(*ONLY)
    trade(fix.log_in(), soup.log_in(), "after")
    assert fix.ask("D", "3", order("B", 1, 100))[103] == "6"
    canceled = fix.ask("F", "cancel", {41: "an-order-that-stays-over-the-restart"})
    assert (canceled[150], canceled[14]) == ("4", "10")
    assert [report[150] for report in fix.reports.values()] == list("0" + "0F" * 5 + "F0F84")

    fix.send({35: 2, 7: 1, 16: 0})  # the engine compares each message with the first one of that number
    fix.settle()
    soup.close()
    whole, copy = Soup().log_in(), Soup("ALFADC").log_in()
    whole.wait("all reports", lambda: whole.reports == soup.reports)
    copy.wait("all executions", lambda: len(copy.reports) == 13)
    assert len({record[:36] for record in copy.reports}) == 13


def test_a_disk_that_takes_nothing_loses_nothing(node):
    node.start()
    # Beyond the limit of a file's size, a write fails as on a full disk.
    command = ["env", "--ignore-signal=XFSZ", program("rialto-serve"), "--config", node.file(), *ONLY]
    services = node.venue.spawn("services", command)
    services.expect("^ready")
    fix, soup = Fix().log_in(), Soup().log_in()
    trade(fix, soup, "before")
    resource.prlimit(services.pid, resource.RLIMIT_FSIZE, (0, resource.RLIM_INFINITY))
    for n in range(10):
        fix.request("D", f"{n}", order("B", 1, 100))
        soup.enter("S", 1, 100)
    # A mapped file of FIX numbers has 64 KiB of room in advance. Each Heartbeat takes some of it.
    for n in range(10_000):
        if not fix.socket:
            break
        fix.send({35: 1, 112: f"fill-{n}"})
        fix.poll(0.002)
        soup.poll(0.001)
    fix.is_closed()
    soup.settle()  # its connection stays, although not even the log can be written
    resource.prlimit(services.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY,) * 2)
    fix.log_in().settle(), soup.settle()
    trade(fix, soup, "after")
    services.kill()
    node.services.start(*ONLY)
    fix.log_in().send({35: 2, 7: 1, 16: 0})
    fix.settle()
    assert sorted(report[150] for report in fix.reports.values()) == sorted("0F" * 12)
    assert [soup.kinds().count(kind) for kind in "AE"] == [12, 12]
    assert [kinds(node, session).count("Accepted") for session in (1, 2)] == [12, 12]


def test_the_next_day_has_new_numbers_and_the_lasting_orders(node):
    node.config["venue"] |= {"trial_day_seconds": 3600, "linger_seconds": 3}
    fix, soup = start(node)
    name = "good-till-canceled-with-a-long-name"
    first = fix.ask("D", name, order("B", 100, 1000, "1"))
    fix.ask("D", "for-the-day", order("B", 1, 100))
    soup.enter("S", 30, 1000)
    soup.settle()

    # A start with days of one second ends the open day. The next day reads the file again.
    node.stop()
    node.config["venue"]["trial_day_seconds"] = 1
    node.start()
    node.config["venue"]["trial_day_seconds"] = 3600
    node.file()
    until("End of Session", lambda: soup.log_in().is_closed() == "Z")
    assert soup.reports[-1][::9] == b"SE"
    until("the next day", lambda: len(node.days()) == 2)
    fix.socket.settimeout(60)  # it confirms nothing
    assert b"the next trading day" in b"".join(iter(lambda: fix.socket.recv(1 << 16), b""))

    yesterday = soup
    soup = until("another session", lambda: (new := Soup()).try_login() and new.session != yesterday.session and new)
    soup.settle()
    assert soup.kinds() == "SQ"
    assert not yesterday.try_login() and yesterday.last_words() == "JS"
    fix = Fix().log_in()
    assert fix.received[1][35] == "A"
    fix.wait("the order of yesterday", lambda: len(fix.reports) == 2)
    unconfirmed, restated = fix.reports.values()
    assert [unconfirmed[tag] for tag in (97, 150, 32)] == ["Y", "F", "30"]
    assert fix.ask("H", "for-the-day", {})[39] == "C"
    assert [restated[tag] for tag in (150, 378, 37, 38, 14, 151, 39)] == ["D", "1", first[37], "100", "30", "70", "1"]
    assert fix.ask("D", name, order("B", 1, 100))[103] == "6"
    minute_ago = (datetime.now(UTC) - timedelta(seconds=60)).strftime("%Y%m%d-%H:%M:%S")
    stale = fix.ask("D", "of-yesterday", order("B", 1, 100) | {43: "Y", 122: minute_ago})
    assert "before this trading day" in stale[58]
    assert fix.ask("D", "for-the-day", order("B", 1, 100))[150] == "0", "the ids of yesterday are free"
    replaced = fix.ask("G", "replaced", {41: name, 38: "120", 44: "10.01"})
    assert [replaced[tag] for tag in (150, 37, 38, 14, 151)] == ["5", first[37], "120", "30", "90"]
    soup.enter("S", 10, 1000)
    soup.settle()
    canceled = fix.ask("F", "canceled", {41: "replaced"})
    assert [canceled[tag] for tag in (150, 37, 14, 151, 6)] == ["4", first[37], "40", "0", "10.0025"]


def test_an_order_that_a_rename_cancels_has_its_reason_and_its_status(node):
    node.config["venue"] |= {"trial_day_seconds": 3600, "linger_seconds": 1}
    fix, soup = start(node)
    ticker = fix.ask("D", "lasting", order("B", 100, 1000, "1"))[55]
    soup.enter("S", 30, 1000)
    soup.settle()
    node.rialto("admin", "rename", ticker, "NEWN")
    node.next_day()
    fix.socket.settimeout(60)
    assert b"the next trading day" in b"".join(iter(lambda: fix.socket.recv(1 << 16), b""))
    until("the gateways' new day", lambda: (new := Soup()).try_login() and new.session != soup.session)

    fix = Fix().log_in()
    fix.wait("the cancel", lambda: any("a rename" in report.get(58, "") for report in fix.reports.values()))
    for symbol in ticker, "NEWN":
        status = fix.ask("H", "lasting", {55: symbol})
        assert [status[tag] for tag in (39, 14, 55)] == ["4", "30", "NEWN"]


@pytest.fixture
def in_memory():
    """A directory whose file system allows mapped FIX numbers."""
    with tempfile.TemporaryDirectory(dir="/dev/shm") as directory:
        yield directory


@pytest.mark.parametrize("spins", [False, True])
def test_an_order_costs_no_kill_and_no_write_to_a_file(in_memory, node, spins):
    node.config["serve"] |= {"gateway_spin": spins, "data": in_memory}
    fix, _ = start(node)
    trace, orders = node.directory / "trace", 1_000
    calls = "trace=kill,pwrite64,epoll_wait,epoll_pwait"
    strace = node.venue.spawn(
        "strace", ["strace", "-f", "-y", "-e", calls, "-o", trace, "-p", node.services.process.pid]
    )
    strace.expect("attached")
    began = time.monotonic()
    for number in range(orders):
        assert fix.ask("D", f"order-{number}", order("B", 1, 900))[150] == "0"
    strace.stop(0, -signal.SIGTERM)
    seconds, lines = time.monotonic() - began, trace.read_text().splitlines()
    assert not [line for line in lines if "pwrite64(" in line and ".sent>" in line]
    # Each thread asks at most every 20 ms whether the exchange lives.
    kills = collections.Counter(line.split()[0] for line in lines if " kill(" in line)
    assert max(kills.values(), default=0) <= 50 * seconds + 10
    waits = [line for line in lines if "epoll_" in line and re.search(r", 0(, NULL, 8)?\) += 0$", line)]
    assert not spins or waits


def test_the_benchmark_gets_every_answer():
    run(program("rialto-bench"), "gateways", "--quick")
