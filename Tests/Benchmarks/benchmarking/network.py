"""Loopback ports, a certificate for them, and a slow link."""

import contextlib
import queue
import random
import socket
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from . import Failed
from .commands import run

NEW_CERTIFICATE = ["openssl", "req", "-x509", "-newkey", "ec", "-nodes", "-days", "2"]
NEW_CERTIFICATE += ["-pkeyopt", "ec_paramgen_curve:P-256"]


def is_free(port: int) -> bool:
    try:
        socket.create_server(("127.0.0.1", port)).close()
    except OSError:
        return False
    return True


def free_ports(count: int) -> int:
    """The first of `count` unused ports in a row, below those that the kernel assigns."""
    for _ in range(100):
        first = random.randrange(20000, 32000 - count)
        if all(map(is_free, range(first, first + count))):
            return first
    raise Failed(f"there are no {count} free ports in a row")


def create_certificate(directory: Path) -> None:
    """Writes tls.crt and tls.key. The certificate is self-signed, so it is also the CA."""
    command = [*NEW_CERTIFICATE, "-subj", "/CN=benchmark", "-addext", "subjectAltName=IP:127.0.0.1"]
    run(*command, "-keyout", directory / "tls.key", "-out", directory / "tls.crt")


def create_client_certificate(directory: Path, name: str, subject: str) -> None:
    """Writes NAME.crt and NAME.key, signed by the certificate of `create_certificate`."""
    command = [*NEW_CERTIFICATE, "-subj", subject, "-addext", "basicConstraints=CA:FALSE"]
    command += ["-CA", f"{directory}/tls.crt", "-CAkey", f"{directory}/tls.key"]
    run(*command, "-keyout", directory / f"{name}.key", "-out", directory / f"{name}.crt")


def forward(source: socket.socket, sink: socket.socket, delay: float) -> None:
    """Passes data on `delay` seconds after its arrival, without limiting the bandwidth."""
    parts: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()

    def read() -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 18):
                parts.put((time.monotonic() + delay, data))
        parts.put((0, b""))

    threading.Thread(target=read, daemon=True).start()
    with contextlib.suppress(OSError):
        for due, data in iter(parts.get, (0, b"")):
            time.sleep(max(0, due - time.monotonic()))
            sink.sendall(data)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_RDWR)


@contextlib.contextmanager
def slow_link(port: int, target: int, round_trip: float) -> Iterator[None]:
    """Connects `port` to `target`. A proxy, because some kernels lack netem."""

    def serve(client: socket.socket) -> None:
        address = ("127.0.0.1", target)
        with client, contextlib.suppress(OSError), socket.create_connection(address) as server:
            for each in (client, server):
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            back = threading.Thread(target=forward, args=(server, client, round_trip / 2))
            back.start()
            forward(client, server, round_trip / 2)
            back.join()

    def accept() -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()

    with socket.create_server(("127.0.0.1", port)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        try:
            yield
        finally:
            listener.shutdown(socket.SHUT_RDWR)
