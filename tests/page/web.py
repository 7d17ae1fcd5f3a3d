"""HTTP/1.1 and WebSocket (RFC 6455) for the page's mock server, on the standard library's asyncio.

Knows nothing of markets: calls `answer(request)` for a request and `stream(socket)` for a WebSocket.
"""

import asyncio
import base64
import hashlib
import json
import struct
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from urllib.parse import parse_qs, unquote, urlsplit

GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"


@dataclass
class Request:
    """One request; `target` is the path with its query as it was sent."""

    method: str
    target: str
    headers: dict[str, str]
    body: bytes
    path: str = ""
    query: dict[str, str] = field(default_factory=dict)


@dataclass
class Answer:
    """Status, type and body of an answer."""

    status: int
    body: bytes
    kind: str = "application/json"


class Socket:
    """One WebSocket: text messages in and out, whole frames only."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, path: str) -> None:
        self.reader, self.writer, self.path = reader, writer, path

    def send(self, message: object) -> None:
        """Queues a message as JSON text."""
        self._frame(1, json.dumps(message, separators=(",", ":")).encode())

    def _frame(self, opcode: int, data: bytes) -> None:
        size = len(data)
        head = bytes([0x80 | opcode])
        if size < 126:
            head += bytes([size])
        elif size < 1 << 16:
            head += b"\x7e" + struct.pack(">H", size)
        else:
            head += b"\x7f" + struct.pack(">Q", size)
        if not self.writer.is_closing():
            self.writer.write(head + data)

    async def receive(self) -> object | None:
        """The next message, or None when the client has closed."""
        while True:
            first, second = await self.reader.readexactly(2)
            size = second & 0x7F
            if size == 126:
                (size,) = struct.unpack(">H", await self.reader.readexactly(2))
            elif size == 127:
                (size,) = struct.unpack(">Q", await self.reader.readexactly(8))
            mask = await self.reader.readexactly(4)
            data = await self.reader.readexactly(size)
            data = bytes(byte ^ mask[i % 4] for i, byte in enumerate(data))
            if first & 0x0F == 8:
                return None
            if first & 0x0F == 9:
                self._frame(10, data)
            if first & 0x0F == 1:
                message: object = json.loads(data)
                return message

    def close(self) -> None:
        """Cuts the connection without a farewell, as a broken network does."""
        self.writer.transport.abort()


async def read_request(reader: asyncio.StreamReader) -> Request | None:
    """The next request of a connection, or None at its end."""
    try:
        head = (await reader.readuntil(b"\r\n\r\n")).decode("latin-1").split("\r\n")
    except (asyncio.IncompleteReadError, ConnectionError):
        return None
    method, target, _ = head[0].split(" ", 2)
    headers = {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in head[1:] if line)}
    body = await reader.readexactly(int(headers.get("content-length", "0")))
    parts = urlsplit(target)
    query = {name: values[0] for name, values in parse_qs(parts.query).items()}
    return Request(method, target, headers, body, unquote(parts.path), query)


async def serve(
    port: int,
    answer: Callable[[Request], Awaitable[Answer]],
    stream: Callable[[Socket], Awaitable[None]],
    headers: dict[str, str],
) -> asyncio.Server:
    """Listens on loopback."""

    async def connection(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            while request := await read_request(reader):
                if request.headers.get("upgrade", "").lower() == "websocket":
                    key = request.headers["sec-websocket-key"] + GUID
                    accept = base64.b64encode(hashlib.sha1(key.encode()).digest()).decode()
                    writer.write(
                        "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                        f"Sec-WebSocket-Accept: {accept}\r\n\r\n".encode()
                    )
                    await stream(Socket(reader, writer, request.path))
                    break
                result = await answer(request)
                lines = {"Content-Type": result.kind, "Content-Length": str(len(result.body)), **headers}
                head = "".join(f"{name}: {value}\r\n" for name, value in lines.items())
                writer.write(f"HTTP/1.1 {result.status} -\r\n{head}\r\n".encode() + result.body)
                await writer.drain()
        except (asyncio.IncompleteReadError, ConnectionError):
            pass  # the client has gone
        finally:
            writer.close()

    return await asyncio.start_server(connection, "127.0.0.1", port)
