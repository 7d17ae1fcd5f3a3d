"""Shared by the cases: a venue and its services on loopback, single commands, recorded orders, small OUCH and HTTP clients.

Needs Python 3.11 and nothing else. RIALTO names the program under test; rialto-serve stands beside it. What a case
starts or writes is gone when it ends: processes (by their ids), folders, the hot tier in /dev/shm.
"""

import atexit
import base64
import glob
import hashlib
import hmac
import http.client
import json
import os
import random
import re
import secrets
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time

RIALTO = os.path.abspath(os.environ.get("RIALTO") or sys.exit("RIALTO must name the program: RIALTO=path ./run"))
PORTS = range(31000, 31500)
signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended from outside"))  # so that all is cleaned up then, too


def fails(what):
    """Ends the case: what happened instead of what."""
    print(" ".join(str(what).split()))
    sys.exit(1)


def folder():
    """A temporary folder, removed at the end with the hot tiers that its days name."""
    path = tempfile.mkdtemp(prefix="case-")
    atexit.register(remove, path)
    return path


def remove(path):
    for name in glob.glob(path + "/**/hot", recursive=True):
        if os.path.isfile(name):
            with open(name, errors="replace") as f:
                hot = re.match(r"/dev/shm/rialto-\w+", f.read())
            if hot:
                shutil.rmtree(hot[0], ignore_errors=True)
    shutil.rmtree(path, ignore_errors=True)


def ports(count):
    """UDP ports that are free on loopback just now."""
    free = []
    for port in random.sample(PORTS, len(PORTS)):
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
            try:
                s.bind(("127.0.0.1", port))
            except OSError:
                continue
        free.append(port)
        if len(free) == count:
            return free
    fails("no free UDP ports from %d to %d" % (PORTS[0], PORTS[-1]))


def settings():
    """A small good configuration as a dictionary, for a case to change: two firms, one symbol."""
    gateway, repair, a, b = ports(4)
    net = "239.192.%d" % random.randrange(1, 255)
    parties = (("ALFA", "A001", "ALFA01"), ("BRVO", "B001", "BRVO01"))
    return {
        "venue": {"name": "CASES", "data": "data"},
        "capacity": {"orders_max": 1000, "segment_mib": 1, "hot_segments_max": 3},
        "gateway": {"listen": "127.0.0.1:%d" % gateway},
        "feed": {
            "interface": "127.0.0.1",
            "a": "%s.1:%d" % (net, a),
            "b": "%s.2:%d" % (net, b),
            "repair": "127.0.0.1:%d" % repair,
        },
        "snapshot": {"every_seconds": 0},
        "symbol": [{"name": "ALPH"}],
        "firm": [{"name": firm} for firm, _, _ in parties],
        "account": [
            {"name": account, "firm": firm, "cash": "1000000.00", "shares": 1000000} for firm, account, _ in parties
        ],
        "session": [
            {"user": user, "firm": firm, "account": account, "allow": ["127.0.0.1"], "key": secrets.token_hex(32)}
            for firm, account, user in parties
        ],
    }


def toml(tables):
    """The dictionary as TOML: tables, and lists of tables."""
    out = []
    for name, value in tables.items():
        for table in value if isinstance(value, list) else [value]:
            out.append(("[[%s]]" if isinstance(value, list) else "[%s]") % name)
            out += ["%s = %s" % (key, json.dumps(v)) for key, v in table.items()] + [""]
    return "\n".join(out)


def write(path, tables):
    """Writes rialto.toml into the folder `path`, mode 600, and returns its name."""
    name = os.path.join(path, "rialto.toml")
    with os.fdopen(os.open(name, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as f:
        f.write(toml(tables))
    return name


def rialto(*arguments, cwd=None, env=None, timeout=20):
    """Runs a command to its end: exit code, and all that it printed."""
    process = subprocess.Popen(
        [RIALTO, *map(str, arguments)],
        cwd=cwd,
        env={**os.environ, **(env or {})},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
    )
    try:
        said = process.communicate(timeout=timeout)[0]
    except subprocess.TimeoutExpired:
        process.terminate()  # it may have something to clean up
        process.communicate()
        fails("no end of `rialto %s` within %d s" % (" ".join(map(str, arguments)), timeout))
    return process.returncode, said.decode(errors="replace")


HEADER = "time_ns,op,order_id,side,price_e4,qty,expect_resting_order_id"


def demo(name, data):
    """Plays a file of recorded orders: exit code, what was printed (without the file's name), and the figures."""
    path = folder()
    flow, figures = os.path.join(path, name), os.path.join(path, "figures")
    with open(flow, "wb") as f:
        f.write(data if isinstance(data, bytes) else data.encode())
    code, text = rialto("demo", "--path", "udp", "--data", flow, "--json", figures, cwd=path, timeout=60)
    text = text.replace(flow, "FILE").replace(name, "FILE")
    return code, text, json.load(open(figures)) if os.path.exists(figures) else {}


class Venue:
    """`rialto run` in a folder of its own. `ready` is false when it ended instead."""

    def __init__(self, tables, path=None, env=None, seconds=15):
        self.tables, self.path = tables, path or folder()
        self.config = write(self.path, tables)
        self.log = open(os.path.join(self.path, "run.log"), "w+b")
        self.process = subprocess.Popen(
            [RIALTO, "run", "--config", "rialto.toml"],
            cwd=self.path,
            stdin=subprocess.DEVNULL,
            stdout=self.log,
            stderr=self.log,
            env={**os.environ, **(env or {})},
        )
        atexit.register(self.stop)
        until = time.monotonic() + seconds
        while not self.ready and self.process.poll() is None and time.monotonic() < until:
            time.sleep(0.02)

    @property
    def said(self):
        with open(self.log.name, errors="replace") as f:
            return f.read()

    @property
    def ready(self):
        return any(line.startswith("ready") for line in self.said.splitlines())

    def must_be_ready(self):
        if not self.ready:
            fails("the venue does not start: " + (self.said.strip() or "it says nothing").splitlines()[-1])
        return self

    def stop(self):
        if self.process.poll() is None:
            self.process.terminate()
            try:
                self.process.wait(10)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()

    def order(self, *arguments, user="ALFA01"):
        """`rialto order`: exit code 0 taken, 3 refused, 1 not reached."""
        return rialto("order", "--config", self.config, "--user", user, *arguments)

    def next_day(self):
        """Ends the day of a venue whose tables come from `with_days`, and returns the name of the next one."""

        def days():
            return sorted(os.path.basename(name) for name in glob.glob(self.path + "/data/????-??-??"))

        before = days()
        self.stop()
        self.tables["venue"]["trial_day_seconds"] = 1
        self.__init__(self.tables, self.path)
        write(self.path, with_days(self.tables))  # the next day reads the file again
        return wait_for(lambda: days() != before and days()[-1], "the next day")

    def client(self, user="ALFA01"):
        key = next(s["key"] for s in self.tables["session"] if s["user"] == user)
        host, port = self.tables["gateway"]["listen"].split(":")
        return Client((host, int(port)), user, bytes.fromhex(key))


def with_services(tables):
    """Adds what rialto-serve needs: free ports, a session of each firm, and the API keys "alfa" and "brvo", which may trade."""
    tables["serve"] = {"public": "127.0.0.1:0", "trade": "127.0.0.1:0", "requests_per_second": 10000}
    tables["serve.feeds"], tables["serve.snapshots"] = {"on": False}, {"joiners_max": 0}
    tables["serve.firm"], tables["serve.key"] = [], []
    for session in tables["session"][:]:
        user = session["firm"] + "02"
        tables["session"].append({**session, "user": user, "key": secrets.token_hex(32)})
        tables["serve.firm"].append({"user": user})
        tables["serve.key"].append(
            {
                "id": session["firm"].lower(),
                "account": session["account"],
                "role": "trade",
                "secret": base64.b64encode(secrets.token_bytes(32)).decode(),
            }
        )
    return tables


def with_days(tables):
    """Trial days, each of which lasts until `Venue.next_day`."""
    tables["venue"].update(trial_day_seconds=3600, linger_seconds=2)
    tables["host"] = {"sandbox": "off"}
    return tables


def wait_for(look, what, seconds=15):
    """The first result of `look` that is true. Fails when there is none in time."""
    until = time.monotonic() + seconds
    while not (found := look()):
        if time.monotonic() > until:
            fails("not within %d s: %s" % (seconds, what))
        time.sleep(0.05)
    return found


class Services(Venue):
    """rialto-serve for a venue whose tables come from `with_services`. `port` is that of the trading address."""

    def __init__(self, venue, env=None):
        program = os.path.join(os.path.dirname(RIALTO), "rialto-serve")
        if not os.access(program, os.X_OK):
            fails("rialto-serve must stand beside RIALTO: cargo build --release -p rialto-serve")
        self.tables, self.path, self.config = venue.tables, venue.path, venue.config
        self.log = open(os.path.join(self.path, "serve.log"), "w+b")
        self.process = subprocess.Popen(
            [program, "--config", "rialto.toml"],
            cwd=self.path,
            stdin=subprocess.DEVNULL,
            stdout=self.log,
            stderr=self.log,
            env={**os.environ, **(env or {})},
        )
        atexit.register(self.stop)
        wait_for(lambda: self.ready or self.process.poll() is not None, "rialto-serve starts")
        self.port = int(re.search(r"trading: \S+:(\d+)", self.must_be_ready().said)[1])

    def signed(self, method, path, data=b"", key="alfa", timestamp=None):
        """The headers of a request: a signature, or for the routes of alpaca-py the secret itself."""
        secret = next(k["secret"] for k in self.tables["serve.key"] if k["id"] == key)
        if path.startswith("/v2/"):
            return {"APCA-API-KEY-ID": key, "APCA-API-SECRET-KEY": secret}
        timestamp = timestamp or str(int(time.time()))
        mac = hmac.digest(base64.b64decode(secret), (timestamp + method + path).encode() + data, hashlib.sha256)
        names = (
            ("X-Rialto-Key", "X-Rialto-Timestamp", "X-Rialto-Signature")
            if path.startswith("/v1/")
            else ("CB-ACCESS-KEY", "CB-ACCESS-TIMESTAMP", "CB-ACCESS-SIGN")
        )
        return dict(zip(names, (key, timestamp, base64.b64encode(mac).decode()), strict=False))

    def ask(self, method, path, body=None, key="alfa", timestamp=None):
        """One request: status and answer. `headers` has those of the answer afterwards."""
        data = b"" if body is None else json.dumps(body).encode()
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=10)
        connection.request(
            method,
            path,
            data or None,
            {"Content-Type": "application/json", **self.signed(method, path, data, key, timestamp)},
        )
        answer = connection.getresponse()
        self.headers, text = answer.headers, answer.read()
        connection.close()
        return answer.status, json.loads(text) if "json" in answer.headers.get("Content-Type", "") else text

    def get(self, path, key="alfa"):
        """The answer to a request that has to succeed."""
        status, answer = self.ask("GET", path, key=key)
        if status != 200:
            fails("GET %s: %d %s" % (path, status, answer))
        return answer

    def place(self, side, shares, price, symbol="ALPH", key="alfa"):
        """An order that has to be accepted; it is repeated until the services have logged in."""
        order = {
            "client_order_id": secrets.token_hex(8),
            "symbol": symbol,
            "side": side,
            "shares": shares,
            "price": price,
        }
        status, answer = wait_for(
            lambda: (got := self.ask("POST", "/v1/orders", order, key))[0] not in (429, 503) and got,
            "an answer to an order",
        )
        if status not in (200, 201):
            fails("an order is refused: %d %s" % (status, answer))
        return answer

    def trade(self, shares, price, symbol="ALPH"):
        """The account of the key alfa buys from that of brvo."""
        self.place("sell", shares, price, symbol, "brvo")
        return self.place("buy", shares, price, symbol)

    def follow(self, day):
        """Waits until the answers are of this day, and its market is open."""
        wait_for(
            lambda: (now := self.get("/v1/status"))["day"] == day and now["market"] == "open",
            "the services show day " + day,
        )


BLANK = b" " * 10


class Client:
    """One user's order entry: sends a message, returns the reports that it causes."""

    def __init__(self, gateway, user, key):
        self.socket, self.gateway = socket.socket(socket.AF_INET, socket.SOCK_DGRAM), gateway
        self.socket.settimeout(0.05)
        nonce, challenge = secrets.token_bytes(16), bytes(16)
        for _ in range(60):
            head = struct.pack(
                ">cB2x6s2x10s8x2xQ16s16s", b"L", 1, user.encode().ljust(6), BLANK, time.time_ns(), nonce, challenge
            )
            signed = head + socket.inet_aton(gateway[0]) + struct.pack(">H", gateway[1])
            self.send(BLANK, 0, head + hmac.digest(key, signed, hashlib.sha256))
            for _, _, block in self.receive():
                if block[:1] == b"H":
                    challenge = block[1:]
                elif block[:1] == b"J":
                    fails("login refused with code " + chr(block[1]))
                elif block[:1] == b"A":
                    self.token, self.name = block[4:14], block[14:24]
                    self.next_report, applied, self.urn = struct.unpack(">QQI", block[24:44])
                    self.sequence = applied + 1
                    return
        fails("no answer to a login")

    def send(self, name, number, block):
        self.socket.sendto(struct.pack(">10sQHH", name, number, 1, len(block)) + block, self.gateway)

    def receive(self):
        """Blocks of one datagram as (name, number, bytes); none when nothing comes."""
        try:
            data = self.socket.recv(2048)
        except OSError:
            return []
        (name, number, count), at, out = struct.unpack(">10sQH", data[:20]), 20, []
        for i in range(0 if count == 0xFFFF else count):
            end = at + 2 + int.from_bytes(data[at : at + 2])
            out.append((name, number + (i if number else 0), data[at + 2 : end]))
            at = end
        return out

    def message(self, block):
        """Sends a message until it is settled; returns the reports behind it, in order."""
        sequence, self.sequence = self.sequence, self.sequence + 1
        reports, applied, until = {}, False, time.monotonic() + 3
        while time.monotonic() < until:
            self.send(self.token, sequence, block)
            for name, number, got in self.receive():
                if name == self.name and number >= self.next_report:
                    reports[number] = got
                elif name == self.token and number == 0 and got[:1] == b"K":
                    done, following = struct.unpack(">QQ", got[1:17])
                    applied = done >= sequence and all(n in reports for n in range(self.next_report, following))
            if applied:
                self.next_report += len(reports)
                return [reports[n] for n in sorted(reports)]
        fails("a message is not settled within 3 s")

    def enter(self, side, quantity, symbol, price, display=b"Y", tags=b""):
        """Enters a day order; price in 1/10,000. Returns its URN and the reports."""
        urn, self.urn = self.urn, self.urn + 1
        return urn, self.message(
            struct.pack(
                ">cIcI8sQccccc14sH",
                b"O",
                urn,
                side,
                quantity,
                symbol.encode().ljust(8),
                price,
                b"0",
                display,
                b"P",
                b"N",
                b"N",
                b"case".ljust(14),
                len(tags),
            )
            + tags
        )

    def many(self, count):
        """Enters `count` day orders to buy 1 ALPH at 1.00, 25 to a datagram. Returns how many the venue has settled:
        fewer when it answers nothing for 3 s."""
        before = done = self.sequence - 1
        while self.sequence <= before + count:
            size = min(25, before + count + 1 - self.sequence)
            blocks = [
                struct.pack(
                    ">cIcI8sQccccc14sH",
                    b"O",
                    self.urn + i,
                    b"B",
                    1,
                    b"ALPH".ljust(8),
                    10_000,
                    b"0",
                    b"Y",
                    b"P",
                    b"N",
                    b"N",
                    b"case".ljust(14),
                    0,
                )
                for i in range(size)
            ]
            data = struct.pack(">10sQH", self.token, self.sequence, size) + b"".join(
                struct.pack(">H", len(b)) + b for b in blocks
            )
            self.sequence, self.urn, until = self.sequence + size, self.urn + size, time.monotonic() + 3
            self.socket.sendto(data, self.gateway)
            while done < self.sequence - 1:
                if time.monotonic() > until:
                    return done - before
                got = self.receive()
                if not got:
                    self.socket.sendto(data, self.gateway)
                for name, number, block in got:
                    if name == self.token and number == 0 and block[:1] == b"K":
                        done, self.next_report = struct.unpack(">QQ", block[1:17])
        return count

    def replace(self, old, quantity, price):
        urn, self.urn = self.urn, self.urn + 1
        return urn, self.message(
            struct.pack(">cIIIQccc14sH", b"U", old, urn, quantity, price, b"0", b"Y", b"N", b"case".ljust(14), 0)
        )
