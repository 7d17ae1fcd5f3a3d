"""PostgreSQL with a port and a directory of its own, and a bad connection to it. Needs root."""

import shutil
import signal
import socket
import subprocess
import threading
import time
from contextlib import suppress
from pathlib import Path
from typing import Self

from .config import Config
from .process import Word, has_ended, run, until
from .venue import Venue

PASSWORD = "sécret with blanks"
AS_POSTGRES = ("setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups")


class Postgres:
    """A running server with TLS. The user `rialto` has a password, and owns the database `reports`.

    `programs` is the directory of another version than Debian's. With `publishes`, it can feed a logical replica.
    """

    def __init__(self, venue: Venue, programs: Path | None = None, publishes: bool = False) -> None:
        self.venue, self.directory = venue, venue.directory / "postgres"
        self._programs = programs or max(Path("/usr/lib/postgresql").glob("*/bin"))
        self._wal = ["wal_level=logical"] if publishes else ["wal_level=minimal", "max_wal_senders=0"]
        self.directory.mkdir()
        venue.directory.chmod(0o711)
        self.certificate("ca")
        self.certificate("server", "-CA", "ca.pem", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:FALSE")
        run("chown", "-R", "postgres:", self.directory)
        initdb = ("--no-sync", "--no-locale", "--encoding=UTF8", "--auth-local=trust", "--auth-host=scram-sha-256")
        run(*AS_POSTGRES, self._programs / "initdb", *initdb, "data", cwd=self.directory)
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port: int = free.getsockname()[1]
        self.start()
        self.sql(f"CREATE USER rialto PASSWORD '{PASSWORD}'", database="postgres")
        self.sql("CREATE DATABASE reports OWNER rialto", database="postgres")
        # As an editor on Windows saves it.
        (self.directory / "password").write_text(f"\ufeff{PASSWORD}\r\n")

    def certificate(self, name: str, *options: str) -> Path:
        """Makes NAME.pem and NAME.key for `localhost`; self-signed without options."""
        key = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", f"{name}.key")
        names = ("-subj", f"/CN={name}", "-addext", "subjectAltName=DNS:localhost")
        run("openssl", "req", "-x509", *key, *names, *options, "-out", f"{name}.pem", cwd=self.directory)
        shutil.chown(self.directory / f"{name}.key", "postgres")
        return self.directory / f"{name}.pem"

    def start(self, certificate: str | None = "server") -> None:
        """Without `certificate` it has no TLS."""
        # No test cuts the power.
        settings = [f"port={self.port}", f"unix_socket_directories={self.directory}", "fsync=off", "jit=off"]
        settings += ["listen_addresses=127.0.0.1", "max_wal_size=128MB", *self._wal]
        if certificate:
            settings += ["ssl=on", f"ssl_cert_file=../{certificate}.pem", f"ssl_key_file=../{certificate}.key"]
            settings += ["ssl_ca_file=../ca.pem"]
        command: list[Word] = [*AS_POSTGRES, self._programs / "postgres", "-D", self.directory / "data"]
        self.process = self.venue.spawn("postgres/server", [*command, *(f"--{setting}" for setting in settings)])
        self.process.expect("ready to accept connections")

    def stop(self, crash: bool = False) -> None:
        """With `crash`, it writes nothing more, and the next start recovers from the WAL."""
        family = self.process.family()
        self.process.signal(signal.SIGQUIT if crash else signal.SIGINT)
        self.process.wait()
        until("the server's processes end", lambda: all(map(has_ended, family)))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self.process.alive():
            self.process.signal_family(signal.SIGCONT)
            self.stop(crash=True)

    def settings(self, schema: str, url: str = "") -> Config:
        """`[serve.postgres]`; by default with a verified certificate."""
        url = url or f"localhost:{self.port}/reports?sslmode=verify-full&sslrootcert={self.directory}/ca.pem"
        password = str(self.directory / "password")
        return {"url": f"postgresql://rialto@{url}", "password_file": password, "schema": schema}

    def psql(self, sql: str, schema: str = "public", database: str = "reports") -> list[Word]:
        """The command that runs `sql` as the superuser."""
        target = f"host={self.directory} port={self.port} user=postgres dbname={database} client_encoding=UTF8"
        return [self._programs / "psql", "-XAtq", f"{target} options=--search_path={schema}", "-c", sql]

    def sql(self, sql: str, schema: str = "public", database: str = "reports") -> str:
        """Lines with `|` between the values."""
        return run(*self.psql(sql, schema, database)).strip()

    def script(self, text: str) -> None:
        """Runs a file of `psql`, which may have its own commands, and stops at an error."""
        file = self.directory / "script.sql"
        file.write_text(text)
        run(*self.psql("")[:-2], "-v", "ON_ERROR_STOP=1", "-f", file)

    def schema(self) -> str:
        """The database `reports` without its rows."""
        return run(
            self._programs / "pg_dump",
            "--schema-only",
            "-h",
            self.directory,
            "-p",
            self.port,
            "-U",
            "postgres",
            "reports",
        )

    def ask(self, sql: str, schema: str) -> str:
        """The same, but empty while the tables are not there."""
        return subprocess.run(list(map(str, self.psql(sql, schema))), capture_output=True, text=True).stdout.strip()


class BadConnection:
    """A relay to a server on loopback. `faults` are done in this order, each once, to connections without TLS:

    - `lose answer`: the server gets the COMMIT of rows; the client's connection is closed without the answer.
    - `lose commit`: both connections are closed in place of that COMMIT.
    - `hang`: in the middle of a COPY nothing is passed on any more, and the server's connection stays open.
    """

    def __init__(self, port: int, *faults: str) -> None:
        self.faults = list(faults)
        self.delay_seconds = 0.0
        """Of each transaction with rows."""
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port: int = self._listener.getsockname()[1]
        self._left_open: list[socket.socket] = []
        threading.Thread(target=self._accept, args=(port,), daemon=True).start()

    def _accept(self, port: int) -> None:
        while True:
            client, server = self._listener.accept()[0], socket.create_connection(("127.0.0.1", port))
            for end in (client, server):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=self._requests, args=(client, server), daemon=True).start()
            threading.Thread(target=self._answers, args=(client, server), daemon=True).start()

    def _requests(self, client: socket.socket, server: socket.socket) -> None:
        has_rows = False
        with suppress(OSError):
            while data := client.recv(1 << 16):
                if not has_rows and b"PGCOPY" in data:
                    has_rows = True
                    time.sleep(self.delay_seconds)
                commits = has_rows and b"COMMIT\0" in data
                fault = self.faults[0] if self.faults else ""
                if fault == "hang" and has_rows:
                    self.faults.pop(0)
                    self._left_open += [client, server]
                    return
                if commits and fault.startswith("lose"):
                    self.faults.pop(0)
                    client.shutdown(socket.SHUT_RDWR)
                    server.sendall(data * (fault == "lose answer"))
                    break
                has_rows &= not commits
                server.sendall(data)
        with suppress(OSError):
            server.shutdown(socket.SHUT_WR)

    def _answers(self, client: socket.socket, server: socket.socket) -> None:
        with suppress(OSError):
            while data := server.recv(1 << 16):
                client.sendall(data)
            client.shutdown(socket.SHUT_RDWR)
