"""Starts a cluster on loopback, fills it, and reads its CPU time and memory."""

import contextlib
import os
import re
import shutil
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from http.client import HTTPConnection, HTTPSConnection
from pathlib import Path
from ssl import SSLContext, create_default_context

from . import MIB, Failed, processes, traffic, users
from .commands import Command, daemon, last_lines, output_of, started
from .network import create_certificate, create_client_certificate, is_free
from .rpc import Connection, Endpoint, Message, tls_context
from .servers import Server

PORTS_PER_MEMBER = 3


@dataclass(frozen=True)
class Setup:
    """What all clusters of a run share."""

    scratch: Path
    first_port: int
    tls: bool = False
    benchmark: Path = Path("benchmark")
    etcdctl: Path = Path("etcdctl")
    quota: int = 8 << 30
    # Seconds that a member may take to respond, and half of it to start.
    timeout: float = 60
    # With `tls`: clients and peers need certificates, as in the operator's default cluster.
    is_mutual: bool = False
    # With `is_mutual`: `running` enables authentication.
    has_users: bool = False

    def __post_init__(self) -> None:
        if self.tls:
            create_certificate(self.scratch)
        for name, subject in users.SUBJECTS.items() if self.is_mutual else ():
            create_client_certificate(self.scratch, name, subject)

    @property
    def certificate(self) -> Path | None:
        return self.scratch / "tls.crt" if self.tls else None

    def key_pair(self, user: str) -> tuple[Path, Path]:
        return self.scratch / f"{user}.crt", self.scratch / f"{user}.key"

    @cached_property
    def contexts(self) -> dict[str, SSLContext]:
        """For gRPC, by user."""
        if not self.certificate:
            return {}
        contexts = {user: tls_context(self.certificate) for user in (users.ROOT, users.CLIENT)}
        for user, context in contexts.items() if self.is_mutual else ():
            context.load_cert_chain(*self.key_pair(user))
        return contexts

    def endpoint(self, port: int, user: str = users.ROOT) -> Endpoint:
        return Endpoint(port, tls=self.contexts.get(user), timeout=self.timeout)

    def data_directory(self, port: int) -> Path:
        return self.scratch / "cluster" / f"m{port}.etcd"

    def url(self, port: int) -> str:
        return f"{'https' if self.tls else 'http'}://127.0.0.1:{port}"

    def client_flags(self, members: "list[Member]", user: str = users.CLIENT) -> list[str]:
        """For etcdctl and benchmark."""
        flags = ["--endpoints=" + ",".join(self.url(member.port) for member in members)]
        if self.is_mutual:
            certificate, key = self.key_pair(user)
            flags += [f"--cert={certificate}", f"--key={key}"]
        return flags + ([f"--cacert={self.certificate}"] if self.tls else [])


@dataclass(frozen=True)
class Status:
    member: int
    leader: int
    term: int
    revision: int
    database_bytes: int


@dataclass
class Member:
    setup: Setup
    port: int
    process: "subprocess.Popen[bytes]"
    log: Path
    # It refuses linearizable reads.
    is_learner: bool = False

    @property
    def endpoint(self) -> Endpoint:
        return self.setup.endpoint(self.port)

    @property
    def client(self) -> Endpoint:
        """For a load. If the cluster has users, `endpoint` is root's and this is not."""
        return self.setup.endpoint(self.port, users.CLIENT)

    def connect(self) -> Connection:
        return self.endpoint.connect()

    def call(self, method: str, request: bytes) -> bytes:
        return self.endpoint.call(method, request)

    def status(self) -> Status:
        status = Message(self.call("Maintenance/Status", b""))
        header, numbers = status.child(1).numbers, status.numbers
        return Status(header[2], numbers[4], numbers[6], header[3], numbers[3])

    def anonymous_mib(self) -> float:
        return processes.anonymous_mib(self.process.pid)

    def http(self) -> HTTPConnection:
        """A client of the metrics and the JSON gateway."""
        setup, port = self.setup, self.port + 2
        if not setup.tls:
            return HTTPConnection("127.0.0.1", port, timeout=setup.timeout)
        context = create_default_context(cafile=setup.certificate)
        if setup.is_mutual:
            context.load_cert_chain(*setup.key_pair(users.NAMELESS))
        return HTTPSConnection("127.0.0.1", port, timeout=setup.timeout, context=context)

    def snapshots_received(self) -> float:
        """Transfers from a leader since the member started, including failed ones."""
        with contextlib.closing(self.http()) as client:
            client.request("GET", "/metrics")
            metrics = client.getresponse().read().decode()
        pattern = r"^etcd_network_snapshot_receive_(?:success|failures)\S* (\S+)$"
        return sum(map(float, re.findall(pattern, metrics, re.MULTILINE)))


class Cluster:
    def __init__(self, setup: Setup, server: Server, size: int) -> None:
        self.setup, self.server = setup, server
        # The members' client ports.
        self.ports = [setup.first_port + PORTS_PER_MEMBER * index for index in range(size)]
        # The leader comes first, so that a single client always takes the same path.
        self.members: list[Member] = []
        self.keys = 0
        # What precedes a member's command, by its port.
        self.prefixes: dict[int, Command] = {}

    @property
    def leader(self) -> Member:
        return self.members[0]

    def launch(self, port: int, *flags: str) -> Member:
        common = [*identity_flags(self, port), *serving_flags(self.setup, port)]
        log = self.setup.scratch / "cluster" / f"{port}.log"
        command = [*self.prefixes.get(port, ()), self.server.binary, *common]
        process = daemon([*command, *self.server.flags, *flags], log)
        self.members.append(Member(self.setup, port, process, log))
        return self.members[-1]

    def kill(self, *members: Member) -> None:
        for member in members:
            member.process.kill()
        for member in members:
            member.process.wait()
            self.members.remove(member)

    def restore(self, command: Command) -> None:
        """Creates the data of all members in parallel, with a `snapshot restore` command."""
        with contextlib.ExitStack() as stack:
            commands = ([*command, *identity_flags(self, port)] for port in self.ports)
            for process in [stack.enter_context(started(each)) for each in commands]:
                output_of("snapshot restore", process, self.setup.timeout)

    def check_running(self) -> None:
        for member in self.members:
            if (code := member.process.poll()) is not None:
                log = last_lines(member.log, 10)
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
        """Returns when every voter has applied every acknowledged write."""
        for member in self.members:
            if not member.is_learner:
                member.call("KV/Range", traffic.ABSENT)

    def fill(self, keys: int, value_bytes: int = 1024) -> None:
        """Writes those of the first `keys` data keys that are missing."""
        if missing := range(self.keys, keys):
            traffic.fill(self.leader.endpoint, missing, lambda: os.urandom(value_bytes))
            self.keys = keys
            self.settle()

    def settle(self) -> None:
        """Waits for the work that follows a load: etcd commits its backend every 100 ms."""
        self.catch_up()
        time.sleep(0.12)

    def cpu_seconds(self) -> float:
        return sum(processes.cpu_seconds(member.process.pid) for member in self.members)

    def memory(self) -> float:
        """Anonymous memory of the average member, in bytes."""
        self.check_running()
        return MIB * sum(member.anonymous_mib() for member in self.members) / len(self.members)


def identity_flags(cluster: Cluster, port: int) -> list[str]:
    """The flags that a server and `snapshot restore` share."""
    url = cluster.setup.url
    return [
        f"--name=m{port}",
        f"--data-dir={cluster.setup.data_directory(port)}",
        f"--initial-advertise-peer-urls={url(port + 1)}",
        "--initial-cluster=" + ",".join(f"m{other}={url(other + 1)}" for other in cluster.ports),
    ]


def serving_flags(setup: Setup, port: int) -> list[str]:
    flags = {
        "listen-client-urls": setup.url(port),
        "advertise-client-urls": setup.url(port),
        "listen-peer-urls": setup.url(port + 1),
        # On a TLS port that also serves HTTP, etcd uses a much slower gRPC server.
        "listen-client-http-urls": setup.url(port + 2),
        "quota-backend-bytes": str(setup.quota),
        # The default of etcd 3.6. That of 3.5 keeps ten times as many entries in memory.
        "snapshot-count": "10000",
        "log-level": "error",
    }
    if setup.tls:
        for name in ("cert-file", "peer-cert-file", "peer-trusted-ca-file"):
            flags[name] = str(setup.certificate)
        flags["key-file"] = flags["peer-key-file"] = str(setup.scratch / "tls.key")
    if setup.is_mutual:
        flags["trusted-ca-file"] = str(setup.certificate)
        flags["client-cert-auth"] = flags["peer-client-cert-auth"] = "true"
    return [f"--{name}={value}" for name, value in flags.items()]


@contextlib.contextmanager
def launched(setup: Setup, server: Server, size: int, restore: Command = ()) -> Iterator[Cluster]:
    """A new cluster that may not serve yet. Its processes and data are gone afterwards."""
    # Otherwise the load could go to another server that listens there.
    for port in range(setup.first_port, setup.first_port + PORTS_PER_MEMBER * size):
        if port > 65535 or not is_free(port):
            raise Failed(f"port {port} is not free; choose others with --port")
    directory = setup.scratch / "cluster"
    directory.mkdir()
    cluster = Cluster(setup, server, size)
    try:
        if restore:
            cluster.restore(restore)
        for port in cluster.ports:
            cluster.launch(port)
        yield cluster
    finally:
        cluster.kill(*cluster.members)
        shutil.rmtree(directory)


@contextlib.contextmanager
def running(setup: Setup, server: Server, size: int, restore: Command = ()) -> Iterator[Cluster]:
    """A new cluster that serves. Its processes and data are gone afterwards."""
    with launched(setup, server, size, restore) as cluster:
        cluster.wait_for_leader()
        if setup.has_users:
            users.enable(cluster.leader.endpoint, cluster.leader.client)
            cluster.catch_up()
        yield cluster
