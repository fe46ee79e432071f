"""Runs many gRPC clients in one thread, for the loads that h2load cannot generate.

h2load presents no certificate and repeats a single request. etcd's benchmark tool takes several
times the CPU time of this, which the servers would lack.
"""

import contextlib
import select
import socket
import ssl
import time
from collections import deque
from collections.abc import Generator
from dataclasses import dataclass, replace

from . import Failed
from .rpc import FRAME_HEADER, Connection, Endpoint, framed

# Yields a request, and gets the start of its response and the size of the whole.
Client = Generator[bytes, tuple[bytes, int], None]
# A response is kept up to at least this size. Keeping large ones would cost more than sending them.
KEPT_BYTES = 1024
# 16 MiB, the largest window of etcd's Go client.
WINDOW_BITS = 24
# A read stays below the size from which malloc maps new pages each time.
READ_BYTES, RECORD_BYTES = 100 << 10, 16 << 10
PREFIX = len(framed(b""))


def receive(plain: socket.socket) -> bytes:
    if not (data := plain.recv(READ_BYTES)):
        raise ConnectionError("the server closed the connection")
    return data


@dataclass(slots=True)
class Call:
    client: Client
    begin: float
    start: bytes = b""
    size: int = 0


class Encrypted:
    """TLS that reads many records in one system call. Python's own sockets take two for each."""

    def __init__(self, plain: socket.socket, context: ssl.SSLContext, host: str) -> None:
        self.plain, self.input, self.output = plain, ssl.MemoryBIO(), ssl.MemoryBIO()
        self.session = context.wrap_bio(self.input, self.output, server_hostname=host)
        while True:
            try:
                # Its last message goes out with the first data.
                self.session.do_handshake()
                return
            except ssl.SSLWantReadError:
                plain.sendall(self.output.read())
                self.input.write(receive(plain))

    def send(self, data: bytes) -> None:
        self.session.write(data)
        self.plain.sendall(self.output.read())

    def receive(self) -> bytes:
        self.input.write(receive(self.plain))
        records = []
        with contextlib.suppress(ssl.SSLWantReadError):
            while self.input.pending:
                if not (record := self.session.read(RECORD_BYTES)):
                    raise ConnectionError("the server ended the TLS session")
                records.append(record)
        return b"".join(records)


class Pipeline(Connection):
    """Each of its clients has one request in flight. Their frames are written together."""

    receive_window = 1 << WINDOW_BITS

    def __init__(self, endpoint: Endpoint, method: str, streaming: bool) -> None:
        self.method, self.streaming = method, streaming
        self.calls: dict[int, Call] = {}
        # Requests that wait for flow control, with their streams.
        self.unsent: deque[tuple[int, memoryview]] = deque()
        self.output: list[bytes] = []
        self.partial_frame = b""
        self.latencies: list[float] = []
        super().__init__(replace(endpoint, tls=None), endpoint.timeout)
        self.tls = Encrypted(self.socket, endpoint.tls, endpoint.host) if endpoint.tls else None
        self.scheme = "https" if self.tls else "http"

    def add(self, client: Client) -> None:
        if (request := next(client, None)) is not None:
            self._request(self._open(self.method), client, request)

    def flush(self) -> None:
        while self.unsent:
            stream, request = self.unsent.popleft()
            if rest := self._send(stream, request, self.streaming):
                self.unsent.appendleft((stream, rest))
                break
        if self.output:
            (self.tls.send if self.tls else self.socket.sendall)(b"".join(self.output))
            self.output.clear()

    def read(self) -> None:
        arrived = self.tls.receive() if self.tls else receive(self.socket)
        data, at, header = self.partial_frame + arrived, 0, FRAME_HEADER.size
        while (start := at + header) <= len(data):
            head, flags, stream = FRAME_HEADER.unpack_from(data, at)
            if (end := start + (head >> 8)) > len(data):
                break
            self._handle(head & 255, flags, stream, data[start:end])
            at = end
        self.partial_frame = data[at:]

    def _request(self, stream: int, client: Client, request: bytes) -> None:
        self.calls[stream] = Call(client, time.monotonic())
        self.unsent.append((stream, memoryview(framed(request))))

    def _deliver(self, stream: int, data: bytes) -> None:
        if not (call := self.calls.get(stream)):
            raise Failed(f"{self.method} returned a response that was not requested")
        if call.size < KEPT_BYTES:
            call.start += data
        call.size += len(data)
        if call.size < PREFIX + int.from_bytes(call.start[1:PREFIX]):
            return
        del self.calls[stream]
        self.latencies.append(time.monotonic() - call.begin)
        try:
            request = call.client.send((call.start[PREFIX:], call.size - PREFIX))
        except StopIteration:
            return
        self._request(stream if self.streaming else self._open(self.method), call.client, request)

    def _end(self, stream: int) -> None:
        if stream in self.calls:
            raise Failed(f"{self.method} returned an error")

    def _transmit(self, data: bytes) -> None:
        self.output.append(data)


def run_clients(
    shares: list[tuple[Endpoint, list[Client]]], method: str, streaming: bool
) -> tuple[float, list[float]]:
    """Gives each share a connection. Returns the seconds, and the latency of each request."""
    timeout, poll = shares[0][0].timeout, select.poll()
    with contextlib.ExitStack() as stack:
        pipelines = [stack.enter_context(Pipeline(each, method, streaming)) for each, _ in shares]
        begin = time.monotonic()
        for pipeline, (_, clients) in zip(pipelines, shares):
            for client in clients:
                pipeline.add(client)
            pipeline.flush()
        busy = {pipeline.socket.fileno(): pipeline for pipeline in pipelines if pipeline.calls}
        for descriptor in busy:
            poll.register(descriptor, select.POLLIN)
        while busy:
            if not (ready := poll.poll(1000 * timeout)):
                raise Failed(f"{method} had no response within {timeout:g} s")
            for descriptor, _ in ready:
                pipeline = busy[descriptor]
                pipeline.read()
                pipeline.flush()
                if not pipeline.calls:
                    poll.unregister(descriptor)
                    del busy[descriptor]
        seconds = time.monotonic() - begin
    return seconds, [latency for pipeline in pipelines for latency in pipeline.latencies]
