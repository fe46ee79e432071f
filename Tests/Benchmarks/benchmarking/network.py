"""Loopback ports, and a certificate for them."""

import random
import socket
from pathlib import Path

from . import Failed
from .commands import run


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
    command = ["openssl", "req", "-x509", "-newkey", "ec", "-nodes", "-days", "2"]
    command += ["-pkeyopt", "ec_paramgen_curve:P-256", "-subj", "/CN=benchmark"]
    command += ["-addext", "subjectAltName=IP:127.0.0.1"]
    run(*command, "-keyout", directory / "tls.key", "-out", directory / "tls.crt")
