"""Starts a cluster on loopback, fills it, and reads its CPU time and memory."""

import contextlib
import os
import shutil
import socket
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from . import Failed
from .rpc import Connection, Message, field

PORTS_PER_MEMBER = 3
MAX_TXN_OPS = 128
# Without the variables that would configure etcd or etcdctl, or tune the Go runtime.
ENVIRONMENT = {"PATH": os.environ.get("PATH", os.defpath)}


@dataclass(frozen=True)
class Setup:
    """What all clusters of a run share."""

    scratch: Path
    first_port: int
    tls: bool
    benchmark: Path
    etcdctl: Path
    quota: int = 8 << 30
    # Seconds that a member may take to respond, and half of it to start.
    timeout: float = 60

    @property
    def certificate(self) -> Path | None:
        return self.scratch / "tls.crt" if self.tls else None

    def create_certificate(self) -> None:
        """One self-signed certificate is the CA and identifies every member."""
        command = ["openssl", "req", "-x509", "-newkey", "ec", "-nodes", "-days", "2"]
        command += ["-pkeyopt", "ec_paramgen_curve:P-256", "-subj", "/CN=benchmark"]
        command += ["-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "tls.key"]
        subprocess.run(
            [*command, "-out", "tls.crt"], cwd=self.scratch, check=True, capture_output=True
        )

    def url(self, port: int) -> str:
        return f"{'https' if self.tls else 'http'}://127.0.0.1:{port}"

    def client_flags(self, members: "list[Member]") -> list[str]:
        """For etcdctl and benchmark."""
        flags = ["--endpoints=" + ",".join(self.url(member.port) for member in members)]
        return flags + ([f"--cacert={self.certificate}"] if self.tls else [])


@dataclass(frozen=True)
class Status:
    member: int
    leader: int
    term: int
    revision: int


@dataclass
class Member:
    setup: Setup
    port: int
    process: "subprocess.Popen[bytes]"
    log: Path

    def connect(self) -> Connection:
        return Connection(self.port, self.setup.certificate, self.setup.timeout)

    def call(self, method: str, request: bytes) -> bytes:
        with self.connect() as connection:
            return connection.call(method, request)

    def status(self) -> Status:
        status = Message(self.call("Maintenance/Status", b""))
        header = status.child(1).numbers
        return Status(header[2], status.numbers[4], status.numbers[6], header[3])

    def cpu_seconds(self) -> float:
        # The ID that clock_getcpuclockid(3) returns. /proc counts only in steps of 10 ms.
        return time.clock_gettime(~self.process.pid << 3 | 2)

    def anonymous_bytes(self) -> int:
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        return int(status.split("RssAnon:")[1].split()[0]) << 10


def data_key(index: int) -> bytes:
    return b"/data/%09d" % index


class Cluster:
    def __init__(self, setup: Setup) -> None:
        self.setup = setup
        # The leader comes first, so that a single client always takes the same path.
        self.members: list[Member] = []
        self.keys = 0

    @property
    def leader(self) -> Member:
        return self.members[0]

    def check_running(self) -> None:
        for member in self.members:
            if (code := member.process.poll()) is not None:
                log = "\n".join(member.log.read_text(errors="replace").splitlines()[-10:])
                raise Failed(f"the member on port {member.port} exited with {code}:\n{log}")

    def wait_for_leader(self) -> None:
        limit = self.setup.timeout / 2
        deadline = time.monotonic() + limit
        while True:
            self.check_running()
            try:
                self.catch_up()
                self.members.sort(key=lambda member: (s := member.status()).member != s.leader)
                return
            except (OSError, Failed) as error:
                if time.monotonic() > deadline:
                    raise Failed(f"the cluster did not serve in {limit:g} s: {error}") from error
                time.sleep(0.05)

    def catch_up(self) -> None:
        """Returns when every member has applied every acknowledged write."""
        for member in self.members:
            member.call("KV/Range", field(1, b"/absent"))

    def fill(self, keys: int, value_bytes: int = 1024) -> None:
        """Writes those of the first `keys` data keys that are missing."""

        def write(batches: range) -> None:
            with self.leader.connect() as connection:
                for first in batches:
                    indexes = range(first, min(first + MAX_TXN_OPS, keys))
                    value = field(2, os.urandom(value_bytes))
                    puts = (field(2, field(2, field(1, data_key(i)) + value)) for i in indexes)
                    connection.call("KV/Txn", b"".join(puts))

        batches = range(self.keys, keys, MAX_TXN_OPS)
        if batches:
            with ThreadPoolExecutor() as pool:
                list(pool.map(write, (batches[writer::4] for writer in range(4))))
            self.keys = keys
            self.settle()

    def settle(self) -> None:
        """Waits for the work that follows a load: etcd commits its backend every 100 ms."""
        self.catch_up()
        time.sleep(0.12)

    def cpu_seconds(self) -> float:
        return sum(member.cpu_seconds() for member in self.members)

    def memory(self) -> float:
        """Anonymous memory of the average member, in bytes."""
        self.check_running()
        return sum(member.anonymous_bytes() for member in self.members) / len(self.members)


def data_directory(setup: Setup, port: int) -> Path:
    return setup.scratch / "cluster" / f"m{port}.etcd"


def member_flags(setup: Setup, ports: range, port: int) -> list[str]:
    peers = ",".join(f"m{other}={setup.url(other + 1)}" for other in ports)
    flags = {
        "name": f"m{port}",
        "listen-client-urls": setup.url(port),
        "advertise-client-urls": setup.url(port),
        "listen-peer-urls": setup.url(port + 1),
        "initial-advertise-peer-urls": setup.url(port + 1),
        # On a TLS port that also serves HTTP, etcd uses a much slower gRPC server.
        "listen-client-http-urls": setup.url(port + 2),
        "initial-cluster": peers,
        "quota-backend-bytes": str(setup.quota),
        # The default of etcd 3.6. That of 3.5 keeps ten times as many entries in memory.
        "snapshot-count": "10000",
        "log-level": "error",
    }
    if setup.tls:
        for name in ("cert-file", "peer-cert-file", "peer-trusted-ca-file"):
            flags[name] = str(setup.certificate)
        flags["key-file"] = flags["peer-key-file"] = str(setup.scratch / "tls.key")
    return [f"--{name}={value}" for name, value in flags.items()]


def launch(setup: Setup, binary: Path, ports: range, port: int, *flags: str) -> Member:
    log = setup.scratch / "cluster" / f"{port}.log"
    with log.open("ab") as output:
        process = subprocess.Popen(
            [binary, *member_flags(setup, ports, port), *flags],
            cwd=log.parent,
            env=ENVIRONMENT,
            stdout=output,
            stderr=output,
        )
    return Member(setup, port, process, log)


@contextlib.contextmanager
def running(
    setup: Setup,
    binary: Path,
    size: int,
    prepare: Callable[[range, int], None] | None = None,
    flags: Sequence[str] = (),
) -> Iterator[Cluster]:
    """A new cluster, whose processes and data are gone afterwards.

    `prepare` gets all client ports and that of one member, and creates the member's data.
    """
    ports = range(setup.first_port, setup.first_port + PORTS_PER_MEMBER * size, PORTS_PER_MEMBER)
    # Otherwise the load could go to another server that listens there.
    for port in range(ports.start, ports.stop):
        try:
            socket.create_server(("127.0.0.1", port)).close()
        except OSError as error:
            raise Failed(f"port {port} is not free; choose others with --port") from error
    directory = setup.scratch / "cluster"
    directory.mkdir()
    cluster = Cluster(setup)
    try:
        if prepare:
            for port in ports:
                prepare(ports, port)
        for port in ports:
            cluster.members.append(launch(setup, binary, ports, port, *flags))
        cluster.wait_for_leader()
        yield cluster
    finally:
        for member in cluster.members:
            member.process.kill()
            member.process.wait()
        shutil.rmtree(directory)
