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
MAX_FRAME = 1 << 14
# The payload's size in three bytes and the frame's type in one, the flags, and the stream.
FRAME_HEADER = struct.Struct(">IBI")
# Refers to the six newest entries of HPACK's dynamic table, the oldest first.
SAME_HEADERS = bytes(0x80 | index for index in range(67, 61, -1))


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


def header_size(response: bytes) -> int:
    """The bytes of a response's first field, which vary with the member and the revision."""
    size, start = read_varint(response, 1)
    return start + size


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

    receive_window = 1 << 30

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
        self._transmit(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self._write(SETTINGS, 0, 0, struct.pack(">HI", INITIAL_WINDOW_SIZE, self.receive_window))
        self._write(WINDOW_UPDATE, 0, 0, struct.pack(">I", self.receive_window))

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
        stream = self._open(method)
        rest = memoryview(framed(request))
        while stream not in self.ended and (rest := self._send(stream, rest, keep_open)):
            self._read_frame()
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

    def _open(self, method: str) -> int:
        stream = 2 * len(self.methods) + 1
        self.methods[stream] = method
        is_repeated = self.methods.get(stream - 2) == method
        block = SAME_HEADERS if is_repeated else self._new_headers(method)
        self._write(HEADERS, END_HEADERS, stream, block)
        return stream

    def _new_headers(self, method: str) -> bytes:
        """The server adds them to its table, as it does with those of other gRPC clients."""
        headers = [":method", "POST", ":scheme", self.scheme, ":path", f"/etcdserverpb.{method}"]
        headers += [":authority", "127.0.0.1", "content-type", "application/grpc", "te", "trailers"]
        texts = [bytes([len(text)]) + text.encode() for text in headers]
        return b"".join(b"\x40" + name + value for name, value in zip(texts[::2], texts[1::2]))

    def _send(self, stream: int, rest: memoryview, keep_open: bool) -> memoryview:
        """Sends as much as flow control allows, and returns the remainder."""
        credit = self.credit
        while rest:
            room = min(DEFAULT_WINDOW + credit[0], self.stream_window + credit[stream], MAX_FRAME)
            if room <= 0:
                break
            part, rest = rest[:room], rest[room:]
            credit[0] -= len(part)
            credit[stream] -= len(part)
            self._write(DATA, 0 if rest or keep_open else END_STREAM, stream, part)
        return rest

    def _read_frame(self) -> None:
        head, flags, stream = FRAME_HEADER.unpack(self._read(FRAME_HEADER.size))
        self._handle(head & 255, flags, stream, self._read(head >> 8))

    def _handle(self, kind: int, flags: int, stream: int, payload: bytes) -> None:
        if kind in (DATA, HEADERS):
            if kind == DATA:
                self._acknowledge(0, len(payload))
                self._acknowledge(stream, len(payload))
                self._deliver(stream, payload)
            if flags & END_STREAM:
                self._end(stream)
        elif kind == RESET:
            self._end(stream)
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

    def _acknowledge(self, window: int, size: int) -> None:
        self.unacknowledged[window] += size
        if self.unacknowledged[window] > self.receive_window // 4:
            increment = struct.pack(">I", self.unacknowledged.pop(window))
            self._write(WINDOW_UPDATE, 0, window, increment)

    def _deliver(self, stream: int, data: bytes) -> None:
        self.received[stream] += data

    def _end(self, stream: int) -> None:
        self.ended.add(stream)

    def _read(self, count: int) -> bytes:
        data = self.input.read(count)
        if len(data) < count:
            raise ConnectionError("the server closed the connection")
        return data

    def _write(self, kind: int, flags: int, stream: int, payload: bytes | memoryview) -> None:
        self._transmit(FRAME_HEADER.pack(len(payload) << 8 | kind, flags, stream) + payload)

    def _transmit(self, data: bytes) -> None:
        self.socket.sendall(data)
