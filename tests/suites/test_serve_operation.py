"""What docs/serve.md promises operators: processes of their own, memory, reload, the log, and an idle process."""

import base64
import os
import re
import resource
import signal
import socket
import ssl
import time
import urllib.request
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest
from harness import REPOSITORY, Api, Venue, config, faketime, program, run, until

MANUAL = (REPOSITORY / "docs/serve.md").read_text()
PUBLIC, TRADER = Api("http://127.0.0.1:8080"), Api("http://127.0.0.1:8081", "k")


def settings(**serve):
    market = config.market(["ALPH"])
    config.add_firm(market, "ALFA", "A001", "ALFA01", cash="1000000.00", shares=1000)
    config.trading(market, {"k": "A001"})
    market["serve"] |= serve
    return market


def place(name, price="1.00"):
    order = {"client_order_id": name, "symbol": "ALPH", "side": "buy", "shares": 1, "price": price}
    return TRADER.insist("POST", "/v1/orders", order)[0]


def metrics():
    with urllib.request.urlopen("http://127.0.0.1:9105/metrics") as answer:
        return answer.read().decode()


def test_each_service_runs_in_a_process_of_its_own():
    names = re.findall(r"rialto-serve@\{(.*)\}", MANUAL)[0].split(",")
    with Venue(settings(metrics="127.0.0.1:9105")) as venue:
        (node,) = venue.nodes
        node.start()
        processes = {name: node.spawn(name, "serve", "--only", name) for name in names}
        for process in processes.values():
            process.expect("^ready")
        for only in (["--only", "store"], ["--only", "api"], []):
            second = node.spawn("second", "serve", *only)
            second.wait(1)
            assert "runs already" in second.output()

        assert place("1") in (200, 201) and place("off the tick", "1.005") == 422
        until("the order is public", lambda: PUBLIC.get("/v1/symbols/ALPH/book")["bids"])
        for line in (
            *(rf'rialto_service_up{{service="{name}"}} 1' for name in names if name != "metrics"),
            r'rialto_session_orders_total{session="0",what="accepted"} 1',
            r'rialto_rejections_total{code="29",reason="price .*"} 1',
            r'rialto_level_feed_messages_total{feed="level1"} [1-9]',
            r'rialto_http_answer_seconds_count{listener="public"} [1-9]',
        ):
            until(line, lambda line=line: re.search(line, metrics()))

        processes.pop("public").stop()
        assert 'rialto_service_up{service="public"} 0' in metrics()
        public = node.spawn("public", "serve", "--only", "public")
        public.expect(r"public-records: following day \S+ from event (?!1 )")
        public.kill()
        assert place("2") in (200, 201)
        for process in processes.values():
            process.stop()
        own = node.directory / "serve"
        states = {path.stem for path in own.glob("private/*.state")}
        assert states >= {"records", "public-records", "metrics-records", "feeds"}
        assert {path.name for path in own.glob("read/*")} == {"store", "report"}
        assert ",L2" in next(own.glob("market-data-public-*.csv")).read_text()


def test_the_two_units_differ_only_in_their_services():
    whole, single = ((REPOSITORY / f"sysconfig/serve/rialto-serve{at}.service").read_text() for at in ("", "@"))
    assert whole.partition("\nWants=")[2] == single.partition("\nWants=")[2].replace(" --only %i", "")


@pytest.mark.parametrize("mib", [int(re.findall(r"needs (\d+) GiB", MANUAL)[0]) << 10, 512])
def test_clients_with_unfinished_requests_end_nothing(mib):
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    clients = min(12_000, files // 4 * 3)  # the default of connections_max, if the host allows so many files
    head = b"GET /v1/status HTTP/1.1\r\nHost: test\r\nX: " + b"x" * 16_000
    body = b"POST /v1/orders HTTP/1.1\r\nHost: test\r\nContent-Length: 65536\r\n\r\n" + b" " * 60_000
    with Venue(settings(connections_max=clients)) as venue, ExitStack() as sockets:
        (node,) = venue.nodes
        node.start()
        command = ["prlimit", f"--data={mib << 20}", program("rialto-serve"), "--config", node.file()]
        services = venue.spawn("services", command)
        services.expect("^ready")
        assert mib == 512 or "(serve.connections_max)" not in services.output(), "the stated size is too small"
        assert place("before") in (200, 201)
        for n in range(clients):
            source = (f"127.1.0.{1 + n % 250}", 0)
            client = sockets.enter_context(socket.create_connection(("127.0.0.1", 8080), 60, source))
            with suppress(ConnectionError):  # it was refused
                client.sendall(body if n % 4 == 0 else head)
        assert place("meanwhile") in (200, 201)
        sockets.close()
        PUBLIC.get("/v1/status")
        print(re.findall(r"VmHWM.*", Path(f"/proc/{services.pid}/status").read_text()))
        services.stop()


def certify(directory, env=None):
    """Writes a new certificate for two days, and its key. Returns the certificate as a client gets it."""
    options = "req -x509 -newkey ed25519 -nodes -days 2 -subj /CN=test -keyout tls.key -out tls.crt"
    run("openssl", *options.split(), cwd=directory, env=env)
    return (directory / "tls.crt").read_text()


def test_sighup_reads_the_certificate_again_and_keeps_it_if_the_new_one_is_bad():
    with Venue(settings(tls_certificate="tls.crt", tls_key="tls.key")) as venue:
        (node,) = venue.nodes
        first = certify(node.directory)
        node.services.start()
        assert ssl.get_server_certificate(("127.0.0.1", 8081)) == first

        def reload(line):
            node.services.process.signal(signal.SIGHUP)
            node.services.process.expect(line)
            return ssl.get_server_certificate(("127.0.0.1", 8081))

        second = certify(node.directory)
        for name, encoding in ("tls.crt", "utf-8-sig"), ("tls.key", "utf-16"):
            file = node.directory / name
            file.write_text(file.read_text(), encoding=encoding, newline="\r\n")
        assert reload("new connections get the certificate") == second
        (node.directory / "tls.crt").write_text(second[:200])
        assert reload("old certificate stays: serve.tls_certificate .* cut short") == second
        (node.directory / "tls.crt").write_text(re.sub(r"\n.*\n", "\n", second, count=1))
        assert reload("old certificate stays: serve.tls_certificate .* certificate is damaged") == second
        certify(node.directory, faketime(time.time() - 10 * 86_400))
        assert reload("old certificate stays: serve.tls_certificate .* expired at") == second
        check = node.spawn("check", "serve", "--check")
        check.wait(1)
        assert "expired at" in check.output()


def test_sighup_reads_the_keys_again_and_a_refusal_is_in_the_log():
    with Venue(settings(public_level="L1")) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        services, new = node.services.process, Api(TRADER.url, "new", base64.b64encode(b"n" * 16).decode())
        stream = socket.create_connection(("127.0.0.1", 8081), 60)
        headers = TRADER.headers("GET", "/v1/stream", b"") | {"Connection": "Upgrade", "Upgrade": "websocket"}
        headers |= {"Host": "test", "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": "A" * 22 + "=="}
        stream.sendall("\r\n".join(["GET /v1/stream HTTP/1.1", *map(": ".join, headers.items()), "\r\n"]).encode())
        assert stream.recv(4096).startswith(b"HTTP/1.1 101")
        node.file().write_text("[serve")
        services.signal(signal.SIGHUP)
        services.expect("the old API keys and certificate stay")
        assert place("old key") in (200, 201)

        node.config["serve"]["key"][0] |= {"id": new.key, "secret": new.secret, "level": "L2"}
        node.file()
        services.signal(signal.SIGHUP)
        services.expect("1 API keys were read")
        with stream:
            until("the old key's stream is closed", lambda: re.search(b"(?s)\x88.\x03\xf0", stream.recv(4096)))
        assert new.get("/v1/orders")["orders"] and new.get("/v1/symbols/ALPH/book?depth=0")["bids"]
        status, problem = TRADER.ask("GET", "/v1/orders")
        assert status == 401
        status, refused = new.ask("GET", "/v1/orders?limit=x")
        services.expect(f"request {refused['request_id']} .*: {status} bad_request: with an API key$")
        services.expect(f"request {problem['request_id']} of 127.0.0.1: GET /v1/orders: 401")


def test_an_idle_process_seldom_wakes_up():
    """Counts sleeps, which a slow host does not raise. Each one costs some 20 us, so 1,000 a second are 2% of a CPU."""
    with Venue(settings()) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        assert place("1") in (200, 201)
        process = Path(f"/proc/{node.services.process.pid}")

        def look():
            threads = "".join(path.read_text() for path in process.glob("task/*/status"))
            sleeps = sum(map(int, re.findall(r"\nvoluntary_ctxt_switches:\s(\d+)", threads)))
            ticks = sum(map(int, (process / "stat").read_text().split()[13:15]))
            return time.monotonic(), sleeps, ticks / os.sysconf("SC_CLK_TCK")

        time.sleep(2)
        before = look()
        time.sleep(3)
        seconds, sleeps, cpu = (now - then for now, then in zip(look(), before, strict=True))
        print(f"{sleeps / seconds:.0f} sleeps a second, {cpu / seconds:.1%} of a CPU")
        assert sleeps / seconds < 800
