"""Three busy members go through compaction, defragmentation, a crash and a replacement."""

import contextlib
import dataclasses
import threading
import time
from argparse import Namespace
from collections.abc import Iterator

from . import MIB, Failed, progress
from .cgroups import memory_limit
from .cluster import Cluster, Setup, running
from .figures import LiveTable, percentile
from .maintenance import add_learner, evict_from_page_cache, join, remove
from .pods import Pods, Updates, pod_key
from .rpc import field
from .servers import Server
from .traffic import pair
from .waiting import background, sampled, wait

PHYSICAL = field(2, 1)
FILL_STEP = 10_000
MEMBER_DOWN = "leader killed, and down"


@contextlib.contextmanager
def filled(setup: Setup, server: Server, pods: Pods, limit: int | None) -> Iterator[Cluster]:
    """Fills without syncs or a limit. Then restarts the members, which forget the fill's memory."""
    hasty = dataclasses.replace(server, flags=(*server.flags, "--unsafe-no-fsync"))
    with contextlib.ExitStack() as stack:
        prefixes = [stack.enter_context(memory_limit(limit)) for _ in range(3)] if limit else []
        cluster = stack.enter_context(running(setup, hasty, 3))
        progress(f"{server.name}: writing {pods.count:,} Pods")
        # A follower of etcd that fell far behind in the fill did not catch up.
        for first in range(0, pods.count, FILL_STEP):
            pods.fill(cluster.leader.endpoint, slice(first, first + FILL_STEP))
            cluster.wait_for_leader()
            cluster.catch_up()
        # A start reads the entries since the last Raft snapshot, which must not be the large ones.
        with cluster.leader.connect() as connection:
            for _ in range(11):
                puts = [connection.start("KV/Put", pair(b"/pad", b"")) for _ in range(1000)]
                for put in puts:
                    connection.receive(put)
        cluster.settle()
        cluster.kill(*cluster.members)
        # Pages that are cached already would not count against a limit.
        evict_from_page_cache(setup.scratch / "cluster")
        progress(f"{server.name}: starting the members")
        cluster.server, cluster.prefixes = server, dict(zip(cluster.ports, prefixes))
        for port in cluster.ports:
            cluster.launch(port)
        cluster.wait_for_leader()
        yield cluster


class Scenario:
    def __init__(self, options: Namespace, cluster: Cluster, pods: Pods, title: str) -> None:
        self.options, self.cluster, self.table = options, cluster, LiveTable(title)
        endpoints = [cluster.setup.endpoint(port) for port in cluster.ports]
        self.updates = Updates(pods, endpoints, options.rate)
        self.compactions = 0
        self.snapshots = 0.0

    def run(self) -> None:
        cluster = self.cluster
        with background(self.compact_regularly), self.updates.running():
            try:
                self.run_phases()
            finally:
                # Ends the requests that the threads wait for.
                cluster.kill(*cluster.members)

    def run_phases(self) -> None:
        cluster, options = self.cluster, self.options

        def has_compacted() -> bool:
            cluster.check_running()
            return bool(self.compactions >= options.compactions)

        with self.phase("updates and compaction"):
            limit = options.compactions * (options.interval + options.timeout)
            wait("the history is compacted", has_compacted, limit)
        with self.phase("defragmentation"):
            cluster.leader.call("Maintenance/Defragment", b"")
            # Files are deleted and held-back writes are committed after the response.
            time.sleep(2)
        port, old_id = cluster.leader.port, cluster.leader.status().member
        with self.phase(MEMBER_DOWN):
            cluster.kill(cluster.leader)
            time.sleep(options.down)
        with self.phase("replacement"):
            remove(cluster, port, old_id)
            new = join(cluster, port, add_learner(cluster, port), pod_key(0))
        self.snapshots = new.snapshots_received()

    def compact_regularly(self, done: threading.Event) -> None:
        due = time.monotonic() + self.options.interval
        while not done.wait(max(0.1, due - time.monotonic())):
            # It is tried again if the member was killed.
            with contextlib.suppress(Failed, OSError, IndexError):
                leader = self.cluster.leader
                leader.call("KV/Compact", field(1, leader.status().revision) + PHYSICAL)
                self.compactions += 1
                due += self.options.interval

    def peak(self) -> float:
        return max((member.anonymous_mib() for member in self.cluster.members[:]), default=0)

    @contextlib.contextmanager
    def phase(self, name: str) -> Iterator[None]:
        cluster = self.cluster
        term, first = cluster.leader.status().term, len(self.updates.results)
        begin = time.monotonic()
        with sampled(self.peak, 0.05) as memory:
            try:
                yield
                self.updates.drain(cluster.setup.timeout)
            finally:
                # A member that was killed at its limit explains any other error.
                cluster.check_running()
        seconds, results = time.monotonic() - begin, self.updates.results[first:]
        cluster.wait_for_leader()
        status, latencies = cluster.leader.status(), [latency for latency, _ in results]
        figures = {
            "Seconds": seconds,
            "Updates/s": len(results) / seconds,
            "p99, ms": 1000 * percentile(latencies, 99),
            "Longest write, s": max(latencies),
            "Errors": sum(errors for _, errors in results),
            "Elections": status.term - term,
            "Peak MiB": max(memory),
            "Database MiB": status.database_bytes / MIB,
        }
        self.table.add(name, figures)
