"""ClickHouse's embedded engine behind the HTTP interface of its server, with faults on request.

The engine runs every statement as it was sent. As the server does, this checks the login and the database, refuses
parameters that are no settings, answers in chunks, and names an error in a header and in the body.
"""

import base64
import re
import ssl
import tempfile
import threading
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, urlsplit

from chdb import session

STATUS = {60: 404, 62: 400, 81: 404, 115: 404, 516: 403}
"""Of the server's error codes; all others are 500."""


class Server(ThreadingHTTPServer):
    """Has its port at once, and refuses connections until `start`."""

    def __init__(self, directory, login, certificate, key):
        super().__init__(("127.0.0.1", 0), Handler, bind_and_activate=False)
        self.server_bind()
        self.url = f"https://127.0.0.1:{self.server_address[1]}"
        self.login, self.engine, self.lock = login, session.Session(str(directory)), threading.Lock()
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(certificate, key)
        self.statements = []
        self.fault = lambda _sql: None
        """Sees each statement first, and returns None or the name of a fault in `Handler.do_POST`."""

    def start(self):
        self.server_activate()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, client_address):
        with suppress(OSError), self.tls.wrap_socket(request, server_side=True) as secured:
            super().finish_request(secured, client_address)

    def run(self, sql, database="default", data=b""):
        """The result as tab-separated text. `data`: the rows of an INSERT."""
        with self.lock, tempfile.NamedTemporaryFile() as file:
            self.engine.query(f"USE `{database}`")
            if data:
                file.write(data)
                file.flush()
                sql = sql.replace(" FORMAT ", f" FROM INFILE '{file.name}' FORMAT ")
            return self.engine.query(sql, "TabSeparated").bytes().decode()

    def rows(self, sql):
        return [line.split("\t") for line in self.run(sql).splitlines()]


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        parameters = dict(parse_qsl(urlsplit(self.path).query))
        sql, database = parameters.pop("query"), parameters.pop("database", "default")
        if base64.b64decode(self.headers.get("Authorization", "").removeprefix("Basic ")).decode() != self.server.login:
            return self.refuse("Code: 516. DB::Exception: Authentication failed. (AUTHENTICATION_FAILED)")
        if unknown := set(parameters) - {"wait_end_of_query"}:
            return self.refuse(f"Code: 115. DB::Exception: Unknown setting {unknown}. (UNKNOWN_SETTING)")
        self.server.statements.append(sql)
        fault, full = self.server.fault(sql), "Code: 243. DB::Exception: Cannot reserve 1 MiB. (NOT_ENOUGH_SPACE)"
        length = int(self.headers["Content-Length"])
        if fault == "early error":
            self.refuse(full)
            # Closing with unread bytes resets the connection, and drops what is not sent of the answer.
            return self.rfile.read(length)
        if len(data := self.rfile.read(length)) < length:
            return None
        try:
            runs = {"lost rows": 0, "doubled rows": 2}.get(fault, 1)
            result = "".join(self.server.run(sql, database, data) for _ in range(runs))
        except RuntimeError as error:
            return self.refuse(str(error))
        if fault == "late error":
            return self.answer(200, f"{result}\r\n__exception__\r\ntag\r\n{full}\n", is_complete=False)
        if fault == "silence":
            return self.rfile.read()
        return None if fault == "no answer" else self.answer(200, result)

    def refuse(self, error):
        code = int(re.search(r"Code: (\d+)", error)[1])
        self.answer(STATUS.get(code, 500), error + "\n", code)

    def answer(self, status, body, code=None, is_complete=True):
        self.send_response(status)
        self.send_header("Transfer-Encoding", "chunked")
        self.send_header("Connection", "close")
        if code:
            self.send_header("X-ClickHouse-Exception-Code", str(code))
        self.end_headers()
        for chunk in body.encode().splitlines(keepends=True) + [b""] * is_complete:
            self.wfile.write(b"%x\r\n%s\r\n" % (len(chunk), chunk))

    def log_message(self, *_):
        pass
