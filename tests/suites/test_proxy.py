"""Page, API and streams behind Debian's nginx, with the lines of docs/serve.md."""

import http.client
import json
import os
import re
import socket
import ssl
import tomllib
from contextlib import closing, suppress
from pathlib import Path

import pytest
from harness import REPOSITORY, Api, Venue, config, run, until
from playwright.sync_api import sync_playwright

NGINX = Path(os.environ.get("CARGO_TARGET_DIR", REPOSITORY / "target"), "suites/nginx/usr/sbin/nginx").resolve()
MANUAL = (REPOSITORY / "docs/serve.md").read_text()
TLS = ssl.create_default_context()
TLS.check_hostname, TLS.verify_mode = False, ssl.CERT_NONE
STREAM = {
    "Connection": "Upgrade",
    "Upgrade": "websocket",
    "Sec-WebSocket-Version": "13",
    "Sec-WebSocket-Key": "AAAAAAAAAAAAAAAAAAAAAA==",
}


def start_nginx(venue, prefix, upstream):
    """On a port that is not the usual one, where a wrong `Host` shows. One process, which ends with the venue."""
    options = "req -x509 -newkey rsa:2048 -nodes -subj /CN=test -keyout market.example.key -out market.example.crt"
    run("openssl", *options.split(), cwd=venue.directory)
    block = re.findall(r"(?s)```nginx\n(.*?)```", MANUAL)[0].replace("listen 443", "listen 127.0.0.1:8443")
    block = re.sub("/etc/ssl/(private/)?", "", block).replace("location / ", f"location {prefix}/ ")
    temporary = "".join(f"{name}_temp_path .;" for name in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (venue.directory / "nginx.conf").write_text(
        "daemon off; master_process off; pid nginx.pid; events {}\n"
        f"http {{ access_log off; {temporary}\n{block.replace(':8081', f':{upstream}')}}}"
    )
    venue.spawn("nginx", [NGINX, "-p", venue.directory, "-c", "nginx.conf", "-e", "stderr"])

    def listens():
        with suppress(ConnectionError), socket.create_connection(("127.0.0.1", 8443)):
            return True

    until("nginx listens", listens)


def start(venue, prefix, upstream, **serve):
    settings = config.market(["ALPH", "BF/B"])
    config.add_firm(settings, "ALFA", "A001", "ALFA01", cash="1000000.00", shares=1000)
    config.trading(settings, {"k": "A001"})
    blocks = re.findall(r"(?s)```toml\n(.*?)```", MANUAL)
    manual = tomllib.loads("".join(block for block in blocks if "operate =" not in block))["serve"]
    assert manual.pop("prefix") == "/rialto"
    settings["serve"] |= manual | ({"prefix": prefix} if prefix else {}) | serve
    node = venue.add(settings)
    node.start()
    node.services.start()
    Api(node.services.url("trading"), "k").get("/v1/orders")
    start_nginx(venue, prefix, upstream)
    return node


def connect(source="127.0.0.2"):
    return http.client.HTTPSConnection("127.0.0.1", 8443, timeout=60, source_address=(source, 0), context=TLS)


def ask(method, path, headers=None, body=b"", source="127.0.0.2"):
    with closing(connect(source)) as connection:
        connection.request(method, path, body or None, headers or {})
        answer = connection.getresponse()
        return answer.status, answer.headers, answer.read()


@pytest.mark.parametrize("prefix", ["", "/rialto"])
def test_page_api_and_streams(prefix):
    with Venue() as venue, sync_playwright() as playwright:
        node = start(venue, prefix, 8081)
        signer = Api("", "k")
        for symbol in ("ALPH", "BF/B"):
            order = {"client_order_id": symbol, "symbol": symbol, "side": "buy", "shares": 7, "price": "12.34"}
            body = json.dumps(order).encode()

            def is_placed(body=body):
                return ask("POST", f"{prefix}/v1/orders", signer.headers("POST", "/v1/orders", body), body)[0] < 300

            until("the order is placed", is_placed)
        path = "/v1/symbols/BF%2FB/book"
        assert json.loads(ask("GET", prefix + path)[2])["bids"] == [["12.34", 7, 1]]
        _, _, problem = ask("GET", f"{prefix}/v1/nothing", {"X-Forwarded-For": "192.0.2.1"})
        node.services.process.expect(f"request {json.loads(problem)['request_id']} of 127.0.0.2:")

        # A browser asks no other host.
        quiet = ["--disable-background-networking", "--disable-component-update", "--no-first-run", "--disable-gpu"]
        with playwright.chromium.launch(executable_path="/usr/bin/chromium-headless-shell", args=quiet) as browser:
            page = browser.new_page(ignore_https_errors=True, viewport={"width": 1440, "height": 900})
            page.set_default_timeout(60_000)
            frames = []
            page.on("websocket", lambda stream: stream.on("framereceived", lambda frame: frames.append(frame)))
            page.goto(f"https://127.0.0.1:8443{prefix}")
            page.get_by_text("12.34").locator("visible=true").first.wait_for()
            page.get_by_label("Key", exact=True).fill("k")
            page.get_by_label("Secret").fill(config.SECRET)
            page.keyboard.press("Enter")
            page.locator("#shares").wait_for()
            until("a stream has the book", lambda: page.wait_for_timeout(50) or any("12.34" in f for f in frames))


def test_limits_and_other_sites_see_the_client():
    with Venue() as venue:
        start(venue, "", 8080, block=["127.0.0.3"], connections_per_address=2)
        status, _, problem = ask("GET", "/v1/status", {"X-Forwarded-For": "127.0.0.2"}, source="127.0.0.3")
        assert (status, json.loads(problem)["code"]) == (403, "blocked")

        for site, allowed in (("https://news.example", "https://news.example"), ("https://other.example", None)):
            status, headers, _ = ask("GET", "/v1/symbols", {"Origin": site})
            assert (status, headers["Access-Control-Allow-Origin"], headers["Vary"]) == (200, allowed, "Origin")
            status, headers, _ = ask("OPTIONS", "/v1/symbols", {"Origin": site, "Access-Control-Request-Method": "GET"})
            assert (status, headers["Access-Control-Allow-Origin"]) == (204, allowed)
        assert ask("GET", "/v1/stream", STREAM | {"Origin": "https://other.example"})[0] == 403

        with closing(connect()) as own, closing(connect()) as other:
            for connection, site in ((own, "https://127.0.0.1:8443"), (other, "https://news.example")):
                connection.request("GET", "/v1/stream", headers=STREAM | {"Origin": site})
                assert connection.getresponse().status == 101
            assert ask("GET", "/v1/status")[0] == 429
            assert ask("GET", "/v1/status", source="127.0.0.4")[0] == 200
        until("closed streams count no more", lambda: ask("GET", "/v1/status")[0] == 200)
