"""Three members at full rate while they are killed: what clients saw, and memory over time.

h2load writes and reads on every member. Beside it, each member has a writer whose acknowledged
writes are recorded, and a watcher that resumes after a kill. Every 20 seconds one of two members is
killed, half of the time as the leader, and the history is compacted. The third member lives until
all are killed at the end, so its memory shows any growth.

Exits with 1 if a write was lost, an event was missing, repeated or out of order, or the members
differ. Needs h2load (Debian: nghttp2-client).
"""

import contextlib
import dataclasses
import math
import subprocess
import threading
import time
from argparse import ArgumentParser, Namespace
from concurrent.futures import Future
from functools import partial

from .. import Failed
from ..cluster import Cluster, Member, Setup, running
from ..commands import daemon, require, scratch
from ..generators import GRPC_HEADERS
from ..options import add_common, add_duration, add_port, our_binary
from ..rpc import Endpoint, Message, field, framed
from ..servers import Server
from ..traffic import pair
from ..waiting import background

LEDGER, LAST_KEY = b"/ledger/", b"/ledger/last"
LOADS = {"Put": pair(b"/load", bytes(256)), "Range": field(1, b"/load")}
KILLS_PER_MINUTE = 3
# The key and value that each revision wrote.
Writes = dict[int, tuple[bytes, bytes]]


def write(port: int, done: threading.Event) -> Writes:
    acknowledged: Writes = {}
    key, attempt = LEDGER + b"%d" % port, 0
    while not done.wait(0.05):
        # After an error, the write may or may not have happened.
        with contextlib.suppress(OSError, Failed), Endpoint(port).connect() as connection:
            while not done.is_set():
                attempt += 1
                value = b"%d" % attempt
                response = Message(connection.call("KV/Put", pair(key, value)))
                acknowledged[response.child(1).numbers[3]] = key, value
    return acknowledged


@dataclasses.dataclass
class Watcher:
    port: int
    prefix: bytes
    revision: int = 1
    events: int = 0
    ledger: Writes = dataclasses.field(default_factory=dict)
    versions: dict[bytes, int] = dataclasses.field(default_factory=dict)

    def follow(self, aborted: threading.Event) -> None:
        keys = field(1, self.prefix) + field(2, self.prefix[:-1] + b"0")
        while LAST_KEY not in self.versions and not aborted.wait(0.05):
            with contextlib.suppress(OSError), Endpoint(self.port).connect() as connection:
                request = field(1, keys + field(3, self.revision + 1))
                stream = connection.start("Watch/Watch", request, keep_open=True)
                while LAST_KEY not in self.versions:
                    self.check(Message(connection.receive(stream)))

    def check(self, response: Message) -> None:
        if response.numbers[4]:
            raise Failed(f"the watch on port {self.port} was cancelled after {self.revision}")
        for event in response.parts[11]:
            kv = Message(event).child(2)
            key, revision, version = kv.parts[1][0], kv.numbers[3], kv.numbers[4]
            expected = self.versions.get(key, 0) + 1
            if revision <= self.revision or version != expected:
                raise Failed(
                    f"the watch on port {self.port} got version {version} of {key!r} at revision "
                    f"{revision}; expected version {expected} after revision {self.revision}"
                )
            self.revision, self.versions[key] = revision, version
            self.events += 1
            if key.startswith(LEDGER):
                self.ledger[revision] = key, kv.parts[5][0]


class Run:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.ports = cluster, cluster.ports
        first = self.ports[0]
        # Only one watcher follows the load too, or Python would take a core from the members.
        self.watchers = [Watcher(port, b"/" if port == first else LEDGER) for port in self.ports]
        self.loads: dict[int, list[subprocess.Popen[bytes]]] = {}

    def member(self, port: int) -> Member:
        return next(member for member in self.cluster.members if member.port == port)

    def restart(self, *ports: int) -> None:
        self.cluster.kill(*map(self.member, ports))
        for port in ports:
            self.stop_load(port)
        # Long enough for an election, and for a backlog.
        time.sleep(2)
        for port in ports:
            self.cluster.launch(port)
        self.cluster.wait_for_leader()

    def start_load(self, port: int) -> None:
        setup = self.cluster.setup
        for method, request in LOADS.items():
            body = setup.scratch / f"{method}-{port}"
            body.write_bytes(framed(request))
            command = ["h2load", "--duration=24h", "-c4", "-m25", f"--data={body}"]
            command += [*GRPC_HEADERS, f"{setup.url(port)}/etcdserverpb.KV/{method}"]
            process = daemon(command, setup.scratch / "h2load.log")
            self.loads.setdefault(port, []).append(process)

    def stop_load(self, port: int) -> None:
        for process in self.loads.pop(port, []):
            process.kill()
            process.wait()

    def disrupt(self, number: int) -> None:
        victim, leader = self.member(self.ports[1 + number % 2]), self.cluster.leader
        revision = min(watcher.revision for watcher in self.watchers)
        leader.call("KV/Compact", field(1, revision))
        successor = victim if number % 4 < 2 else self.member(self.ports[0])
        if successor is not leader:
            leader.call("Maintenance/MoveLeader", field(1, successor.status().member))
        self.restart(victim.port)
        self.start_load(victim.port)

    def endure(self, minutes: float, watches: list[Future[None]]) -> None:
        survivor, begin = self.member(self.ports[0]), time.monotonic()
        kills = range(math.ceil(minutes * KILLS_PER_MINUTE))
        for minute, first in enumerate(kills[::KILLS_PER_MINUTE], 1):
            start, revision, memory = time.monotonic(), survivor.status().revision, []
            for kill in kills[first : first + KILLS_PER_MINUTE]:
                while time.monotonic() < begin + (kill + 1) * 60 / KILLS_PER_MINUTE:
                    time.sleep(0.25)
                    self.cluster.check_running()
                    memory.append(round(survivor.anonymous_mib()))
                    for watch in filter(Future.done, watches):
                        watch.result()
                self.disrupt(kill)
            rate = (survivor.status().revision - revision) / (time.monotonic() - start)
            print(f"minute {minute}: {rate:.0f} writes/s, {min(memory)} to {max(memory)} MiB")

    def check(self, acknowledged: Writes) -> None:
        ledger = self.watchers[0].ledger
        if any(watcher.ledger != ledger for watcher in self.watchers):
            raise Failed("the watchers saw different histories")
        if lost := [at for at, written in acknowledged.items() if ledger.get(at) != written]:
            raise Failed(f"{len(lost)} acknowledged writes are lost, first at revision {min(lost)}")
        self.cluster.catch_up()
        hashes = set()
        for member in self.cluster.members:
            response = Message(member.call("KV/Range", field(1, b"/") + field(2, b"0")))
            stored = {kv.parts[1][0]: kv.numbers[4] for kv in map(Message, response.parts[2])}
            if stored != self.watchers[0].versions:
                raise Failed(f"port {member.port} has the versions {stored}, unlike the events")
            hashes.add(Message(member.call("Maintenance/HashKV", b"")).numbers[2])
        if len(hashes) != 1:
            raise Failed("the members' hashes differ")
        events = sum(watcher.events for watcher in self.watchers)
        print(f"{len(acknowledged)} recorded writes were kept; {events} events came in order")

    def run(self, minutes: float) -> None:
        with background(*(watcher.follow for watcher in self.watchers)) as watches:
            try:
                with background(*(partial(write, port) for port in self.ports)) as writers:
                    for port in self.ports:
                        self.start_load(port)
                    self.endure(minutes, watches)
                    self.restart(*self.ports)
                writes = [each for writer in writers for each in writer.result().items()]
                if len(dict(writes)) != len(writes):
                    raise Failed("two writes were acknowledged with the same revision")
                self.cluster.leader.call("KV/Put", pair(LAST_KEY, b"end"))
                for watch in watches:
                    watch.result(self.cluster.setup.timeout)
                self.check(dict(writes))
            finally:
                # This also ends the watchers' waits.
                self.cluster.kill(*self.cluster.members)
                for port in self.ports:
                    self.stop_load(port)


def configure(parser: ArgumentParser) -> None:
    add_common(parser, runs=1)
    add_port(parser)
    add_duration(parser, "--minutes", 10, "duration of a run")
    parser.add_argument("--client-threads", type=int, default=4, metavar="N", help="per member (4)")


def measure(options: Namespace) -> None:
    require("h2load", "nghttp2-client")
    flags = (f"--client-threads={options.client_threads}",)
    server = Server("etcd-member", our_binary(options, "etcd-member"), flags)
    for _ in range(options.runs):
        with scratch() as directory, running(Setup(directory, options.port), server, 3) as cluster:
            Run(cluster).run(options.minutes)
