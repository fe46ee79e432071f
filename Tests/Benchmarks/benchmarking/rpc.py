"""A small gRPC client, for set-up and for requests that the load generators cannot express."""

import socket
import ssl
import struct
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path
from typing import Self
from urllib.parse import urlsplit

from . import Failed

DATA, HEADERS, RESET, SETTINGS, PING, GO_AWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
INITIAL_WINDOW_SIZE = 4
DEFAULT_WINDOW = 65535
RECEIVE_WINDOW = 1 << 30
MAX_FRAME = 1 << 14


def varint(value: int) -> bytes:
    result = bytearray()
    while value > 127:
        result.append(value & 127 | 128)
        value >>= 7
    return bytes(result) + bytes([value])


def field(number: int, value: int | bytes) -> bytes:
    """Encodes one protobuf field."""
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    return varint(number << 3 | 2) + varint(len(value)) + value


def read_varint(data: bytes, at: int) -> tuple[int, int]:
    """Returns the value and the offset after it."""
    value = shift = 0
    while True:
        value |= (data[at] & 127) << shift
        at, shift = at + 1, shift + 7
        if data[at - 1] < 128:
            return value, at


class Message:
    """A decoded protobuf message. etcd's responses have no fixed-width fields."""

    def __init__(self, data: bytes) -> None:
        self.numbers: defaultdict[int, int] = defaultdict(int)
        self.parts: defaultdict[int, list[bytes]] = defaultdict(list)
        at = 0
        while at < len(data):
            tag, at = read_varint(data, at)
            value, at = read_varint(data, at)
            if tag & 7 == 0:
                self.numbers[tag >> 3] = value
            else:
                self.parts[tag >> 3].append(data[at : at + value])
                at += value

    def child(self, number: int) -> "Message":
        return Message(self.parts[number][0])


def framed(message: bytes) -> bytes:
    """Adds gRPC's length prefix."""
    return struct.pack(">BI", 0, len(message)) + message


def tls_context(authority: Path) -> ssl.SSLContext:
    context = ssl.create_default_context(cafile=authority)
    context.set_alpn_protocols(["h2"])
    return context


@dataclass(frozen=True)
class Endpoint:
    port: int
    host: str = "127.0.0.1"
    tls: ssl.SSLContext | None = None
    # Seconds that connecting, and each response, may take.
    timeout: float = 60

    @staticmethod
    def parse(url: str) -> "Endpoint":
        host, _, port = urlsplit(url).netloc.rpartition(":")
        return Endpoint(int(port), host)

    def connect(self, timeout: float | None = None) -> "Connection":
        return Connection(self, timeout or self.timeout)

    def call(self, method: str, request: bytes, timeout: float | None = None) -> bytes:
        """Makes one call on a new connection."""
        with self.connect(timeout) as connection:
            return connection.call(method, request)

    def attempt(self, method: str, request: bytes, timeout: float | None = None) -> bytes | None:
        """Like `call`, but returns None after any error."""
        try:
            return self.call(method, request, timeout)
        except (Failed, OSError):
            return None


class Connection:
    """One HTTP/2 connection, for one thread.

    Response headers are not decoded: a call has failed if it ends without a message.
    """

    def __init__(self, endpoint: Endpoint, timeout: float) -> None:
        self.socket = socket.create_connection((endpoint.host, endpoint.port), timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if endpoint.tls:
            self.socket = endpoint.tls.wrap_socket(self.socket, server_hostname=endpoint.host)
        self.scheme = "https" if endpoint.tls else "http"
        self.input = self.socket.makefile("rb", 1 << 18)
        self.methods: dict[int, str] = {}
        self.received: defaultdict[int, bytearray] = defaultdict(bytearray)
        self.ended: set[int] = set()
        # Bytes received since the last window update, by stream. 0 is the connection.
        self.unacknowledged: defaultdict[int, int] = defaultdict(int)
        # Bytes that may be sent on a stream, beyond its initial window. 0 is the connection.
        self.credit: defaultdict[int, int] = defaultdict(int)
        self.stream_window = DEFAULT_WINDOW
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self._write(SETTINGS, 0, 0, struct.pack(">HI", INITIAL_WINDOW_SIZE, RECEIVE_WINDOW))
        self._write(WINDOW_UPDATE, 0, 0, struct.pack(">I", RECEIVE_WINDOW))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self.input.close()
        self.socket.close()

    def call(self, method: str, request: bytes) -> bytes:
        return self.receive(self.start(method, request))

    def start(self, method: str, request: bytes, keep_open: bool = False) -> int:
        """Sends a request without waiting for the response, and returns its stream."""
        stream = 2 * len(self.methods) + 1
        self.methods[stream] = method
        headers = [":method", "POST", ":scheme", self.scheme, ":path", f"/etcdserverpb.{method}"]
        headers += [":authority", "127.0.0.1", "content-type", "application/grpc", "te", "trailers"]
        texts = [bytes([len(text)]) + text.encode() for text in headers]
        block = b"".join(b"\0" + name + value for name, value in zip(texts[::2], texts[1::2]))
        self._write(HEADERS, END_HEADERS, stream, block)
        rest = memoryview(framed(request))
        while rest and stream not in self.ended:
            room = min(DEFAULT_WINDOW + self.credit[0], self.stream_window + self.credit[stream])
            if room <= 0:
                self._read_frame()
                continue
            part = bytes(rest[: min(room, MAX_FRAME)])
            rest = rest[len(part) :]
            self.credit[0] -= len(part)
            self.credit[stream] -= len(part)
            self._write(DATA, 0 if rest or keep_open else END_STREAM, stream, part)
        return stream

    def receive(self, stream: int) -> bytes:
        """Waits for the next message of a stream."""
        data = self.received[stream]
        while len(data) < (end := 5 + int.from_bytes(data[1:5])):
            if stream in self.ended:
                raise Failed(f"{self.methods[stream]} returned an error")
            self._read_frame()
        message = bytes(data[5:end])
        del data[:end]
        return message

    def watch(self, create_request: bytes) -> int:
        """Returns the stream of a new watch, once the server has confirmed it."""
        stream = self.start("Watch/Watch", field(1, create_request), keep_open=True)
        self.receive(stream)
        return stream

    def _read_frame(self) -> None:
        size, kind, flags, stream = struct.unpack(">3sBBI", self._read(9))
        payload = self._read(int.from_bytes(size))
        if kind == DATA:
            self.received[stream] += payload
            for window in (0, stream):
                self.unacknowledged[window] += len(payload)
                if self.unacknowledged[window] > RECEIVE_WINDOW // 2:
                    increment = struct.pack(">I", self.unacknowledged.pop(window))
                    self._write(WINDOW_UPDATE, 0, window, increment)
        elif kind == WINDOW_UPDATE:
            self.credit[stream] += int.from_bytes(payload)
        elif kind == SETTINGS and not flags & ACK:
            settings = dict(struct.iter_unpack(">HI", payload))
            self.stream_window = settings.get(INITIAL_WINDOW_SIZE, self.stream_window)
            self._write(SETTINGS, ACK, 0, b"")
        elif kind == PING and not flags & ACK:
            self._write(PING, ACK, 0, payload)
        elif kind == GO_AWAY:
            raise ConnectionError(f"the server sent GOAWAY: {payload[8:]!r}")
        if kind == RESET or (kind in (DATA, HEADERS) and flags & END_STREAM):
            self.ended.add(stream)

    def _read(self, count: int) -> bytes:
        data = self.input.read(count)
        if len(data) < count:
            raise ConnectionError("the server closed the connection")
        return data

    def _write(self, kind: int, flags: int, stream: int, payload: bytes) -> None:
        head = struct.pack(">3sBBI", len(payload).to_bytes(3), kind, flags, stream)
        self.socket.sendall(head + payload)
