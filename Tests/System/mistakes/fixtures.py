"""The files, the disk and the ports that the table's rows name."""

import base64
import contextlib
import os
import shutil
import socket
from collections.abc import Iterator
from pathlib import Path

from benchmarking.commands import run

# A run's network namespace has only 127.0.0.1 and ::1, and no route to anything else.
ABSENT_ADDRESS = "192.0.2.1"
# The first of a block of ports that another program listens on.
TAKEN_PORT, BLOCK = 25000, 20
NEW_KEY = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")


def create(files: Path, etcd: Path) -> None:
    files.mkdir()
    create_certificates(files)
    for name in ("jwt", "other"):
        key = files / f"{name}.key"
        run("openssl", "genrsa", "-out", key, "2048")
        run("openssl", "rsa", "-in", key, "-pubout", "-out", key.with_suffix(".pub"))
    for name in ("backup.key", "other-backup.key"):
        write(files / name, base64.b64encode(os.urandom(32)).decode(), 0o600)
    write(files / "wrong-credentials", "root:wrong", 0o600)
    write(files / "not-etcd", "#!/bin/sh\necho hello", 0o755)
    version = run(etcd, "--version").splitlines()[0]
    script = f'#!/bin/sh\nif [ "$1" = --version ]; then echo "{version}"; else sleep 3600; fi'
    write(files / "hanging-etcd", script, 0o755)


def write(path: Path, text: str, mode: int) -> None:
    path.write_text(text + "\n")
    path.chmod(mode)


def create_certificates(files: Path) -> None:
    for name in ("client-ca", "peer-ca", "unknown-ca"):
        output = ("-keyout", files / f"{name}.key", "-out", files / f"{name}.crt")
        run("openssl", "req", "-x509", *NEW_KEY, "-days", "3650", "-subj", f"/CN={name}", *output)
    issue(files / "server", "client-ca")
    issue(files / "peer", "peer-ca")
    issue(files / "operator", "client-ca", usages="clientAuth")
    issue(files / "expired", "client-ca", days=0)
    issue(files / "other-name", "client-ca", names="DNS:other.test")
    issue(files / "other-ca", "unknown-ca")
    issue(files / "no-client-usage", "peer-ca", usages="serverAuth")


def issue(
    directory: Path,
    issuer: str,
    names: str = "IP:127.0.0.1",
    usages: str = "serverAuth,clientAuth",
    days: int = 365,
) -> None:
    """Writes the three files that spec.tls.provided expects in a directory."""
    directory.mkdir()
    ca = directory.with_name(f"{issuer}.crt")
    shutil.copy(ca, directory / "ca.crt")
    command = ["openssl", "req", *NEW_KEY, "-subj", f"/CN={directory.name}"]
    command += ["-addext", f"subjectAltName={names}", "-addext", f"extendedKeyUsage={usages}"]
    request = run(*command, "-keyout", directory / "tls.key")
    command = ["openssl", "x509", "-req", "-copy_extensions", "copy", "-days", str(days)]
    signer = ("-CA", ca, "-CAkey", ca.with_suffix(".key"))
    run(*command, *signer, "-out", directory / "tls.crt", text=request)


def mount_tiny_disk(files: Path) -> None:
    """The mount ends with the run's mount namespace."""
    (files / "tiny-disk").mkdir()
    run("mount", "-t", "tmpfs", "-o", "size=256k", "tmpfs", files / "tiny-disk")


@contextlib.contextmanager
def taken_ports() -> Iterator[None]:
    with contextlib.ExitStack() as stack:
        for port in range(TAKEN_PORT, TAKEN_PORT + BLOCK):
            stack.enter_context(socket.create_server(("127.0.0.1", port)))
        yield
