"""What clients notice of a slow or stalled disk.

Three members with mutual TLS get 100 writes a second each. A watcher and the holder of a 5 s lease
start on the member with the bad disk. After an error, or 5 s without a response to a write or
renewal, a client connects to the next member and repeats its request.
"""

import contextlib
import itertools
import math
import threading
import time
from argparse import ArgumentParser, Namespace
from dataclasses import dataclass
from functools import partial

from .. import Failed, progress
from ..cluster import Cluster, Setup, running
from ..commands import scratch
from ..figures import Figures, percentile, show_cases
from ..options import add_common, add_engines, add_port, servers
from ..rpc import Message, field
from ..syncs import Syncs
from ..traffic import pair
from ..waiting import background

LEASE = 7
# In seconds.
LEASE_TTL = TIMEOUT = 5


@dataclass(frozen=True)
class Fault:
    # Positions in the cluster, whose leader comes first.
    victims: tuple[int, ...]
    sync_delay: float
    seconds: float


FAULTS = {
    "usual": Fault((0,), 0, 10),
    "leader, 100 ms": Fault((0,), 0.1, 10),
    "follower, 100 ms": Fault((1,), 0.1, 10),
    "leader, 2 s": Fault((0,), math.inf, 2),
    "follower, 2 s": Fault((1,), math.inf, 2),
    "leader, 30 s": Fault((0,), math.inf, 30),
    "follower, 30 s": Fault((1,), math.inf, 30),
    "all, 10 s": Fault((0, 1, 2), math.inf, 10),
}


class Client:
    """Has all endpoints, and stays with one until it fails."""

    def __init__(self, cluster: Cluster, first: int) -> None:
        members = cluster.members[first:] + cluster.members[:first]
        self.endpoints = itertools.cycle(member.endpoint for member in members)
        self.connection = next(self.endpoints).connect(TIMEOUT)
        self.retries = 0

    def move_on(self) -> None:
        self.retries += 1
        self.connection.close()
        self.connection = next(self.endpoints).connect(TIMEOUT)

    def call(self, method: str, request: bytes) -> Message:
        while True:
            try:
                return Message(self.connection.call(method, request))
            except (Failed, OSError):
                self.move_on()
                time.sleep(0.025)


class Load:
    def __init__(self, cluster: Cluster, victim: int) -> None:
        self.cluster, self.victim = cluster, victim
        self.latencies_ms: list[float] = []
        # When each revision was acknowledged, and when its event arrived.
        self.written: dict[int, float] = {}
        self.watched: dict[int, float] = {}
        self.revision = cluster.leader.status().revision

    def write(self, first: int, done: threading.Event) -> int:
        """Returns the number of retries."""
        client = Client(self.cluster, first)
        while not done.is_set():
            start = time.monotonic()
            response = client.call("KV/Put", pair(b"/key", bytes(256)))
            end = self.written[response.child(1).numbers[3]] = time.monotonic()
            self.latencies_ms.append(1000 * (end - start))
            time.sleep(max(0, start + 0.01 - end))
        return client.retries

    def keeps_lease(self, done: threading.Event) -> int:
        client = Client(self.cluster, self.victim)
        while client.call("Lease/LeaseKeepAlive", field(1, LEASE)).numbers[3] > 0:
            if done.wait(LEASE_TTL / 3):
                return True
        return False

    def watch(self) -> None:
        """Ends when a member cannot be reached, which happens once the cluster is stopped."""
        client = Client(self.cluster, self.victim)
        with contextlib.suppress(OSError):
            while True:
                with contextlib.suppress(Failed, OSError):
                    connection = client.connection
                    connection.socket.settimeout(None)
                    stream = connection.watch(field(1, b"/key") + field(3, self.revision + 1))
                    while True:
                        for event in Message(connection.receive(stream)).parts[11]:
                            self.revision = Message(event).child(2).numbers[3]
                            self.watched[self.revision] = time.monotonic()
                client.move_on()


def one_run(cluster: Cluster, syncs: Syncs, fault: Fault) -> Figures:
    term = cluster.leader.status().term
    cluster.leader.call("Lease/LeaseGrant", field(1, LEASE_TTL) + field(2, LEASE))
    load = Load(cluster, fault.victims[0])
    threading.Thread(target=load.watch, daemon=True).start()
    writes = (partial(load.write, first) for first in range(3))
    with background(load.keeps_lease, *writes) as [lease, *writers]:
        time.sleep(1)
        pids = [cluster.members[victim].process.pid for victim in fault.victims]
        syncs.delay(fault.sync_delay, pids, fault.seconds)
        load.latencies_ms.clear()
        time.sleep(fault.seconds)
        during = list(load.latencies_ms)
        time.sleep(2)
    time.sleep(1)
    lags = [load.watched[r] - at for r, at in load.written.items() if r in load.watched]
    return {
        "Writes/s": len(during) / fault.seconds,
        "p99, ms": percentile(during, 99),
        "Longest write, ms": percentile(load.latencies_ms, 100),
        "Retries": sum(writer.result() for writer in writers),
        "Latest event, ms": 1000 * percentile(lags, 100),
        "Missed events": len(load.written) - len(lags),
        "Expired leases": int(not lease.result()),
        "Elections": cluster.leader.status().term - term,
    }


def configure(parser: ArgumentParser) -> None:
    add_common(parser, runs=1)
    add_engines(parser, None)
    add_port(parser)
    names = list(FAULTS)
    what = "any of: " + "; ".join(names)
    parser.add_argument("--only", nargs="+", choices=names, default=names, metavar="X", help=what)


def measure(options: Namespace) -> None:
    syncs = Syncs()
    with scratch() as directory:
        setup = Setup(directory, options.port, tls=True, is_mutual=True)
        for server in servers(options):
            cases: dict[str, list[Figures]] = {name: [] for name in options.only}
            for _, name in itertools.product(range(options.runs), cases):
                progress(f"{server.name}: {name}")
                with running(setup, server, 3) as cluster:
                    cases[name].append(one_run(cluster, syncs, FAULTS[name]))
            show_cases(server.name, cases)
