"""A proxy between a browser and a listener on loopback, which delays, loses or repeats one request when it is told to."""

import socket
import threading
from contextlib import suppress
from dataclasses import dataclass, field
from socketserver import StreamRequestHandler, ThreadingTCPServer
from typing import Literal

Address = tuple[str, int]
Kind = Literal["delay", "time out", "lose", "lose answer", "repeat"]
"""`delay` holds a request until its release. `time out` does so too, but tells the browser at once that it has failed."""
FAILED = b"HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"


@dataclass
class Fault:
    start: bytes
    kind: Kind
    caught: threading.Event = field(default_factory=threading.Event)
    released: threading.Event = field(default_factory=threading.Event)


class Proxy(ThreadingTCPServer):
    """`source` is the address from which the listener sees this browser."""

    daemon_threads = True
    request_queue_size = 64

    def __init__(self, listener: Address, source: str) -> None:
        super().__init__(("127.0.0.1", 0), Request)
        self.listener, self.source = listener, source
        self.url = f"http://127.0.0.1:{self.server_address[1]}/"
        self.fault: Fault | None = None
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def spoil(self, start: str, kind: Kind) -> Fault:
        """Does this to the next request whose first line begins with `start`."""
        self.fault = Fault(start.encode(), kind)
        return self.fault

    def connect(self) -> socket.socket:
        return socket.create_connection(self.listener, source_address=(self.source, 0))


class Request(StreamRequestHandler):
    server: Proxy

    def handle(self) -> None:
        with suppress(OSError):
            lines = []
            while (line := self.rfile.readline()).strip():
                lines.append(line)
            headers = dict(line.lower().strip().split(b": ", 1) for line in lines[1:])
            if b"upgrade" in headers:
                self.tunnel(b"".join(lines) + b"\r\n")
            elif lines:
                head = b"".join(line for line in lines if not line.lower().startswith(b"connection:"))
                body = self.rfile.read(int(headers.get(b"content-length", 0)))
                self.relay(head + b"Connection: close\r\n\r\n" + body)

    def relay(self, request: bytes) -> None:
        fault = self.server.fault
        if not fault or not request.startswith(fault.start):
            self.wfile.write(self.forward(request))
            return
        self.server.fault = None
        fault.caught.set()
        if fault.kind in ("lose answer", "repeat"):
            self.forward(request)
        if fault.kind in ("time out", "lose", "lose answer"):
            self.wfile.write(FAILED)
        if fault.kind in ("delay", "time out"):
            fault.released.wait()
        if fault.kind not in ("lose", "lose answer"):
            self.wfile.write(self.forward(request))

    def forward(self, request: bytes) -> bytes:
        with self.server.connect() as listener, listener.makefile("rb") as answer:
            listener.sendall(request)
            return answer.read()

    def tunnel(self, head: bytes) -> None:
        def copy(source: socket.socket, sink: socket.socket) -> None:
            with suppress(OSError):
                while data := source.recv(1 << 16):
                    sink.sendall(data)
                sink.shutdown(socket.SHUT_RDWR)

        with self.server.connect() as listener:
            listener.sendall(head)
            threading.Thread(target=copy, args=(self.connection, listener), daemon=True).start()
            copy(listener, self.connection)
