"""Sizes the loads, then alternates between the two servers and records samples."""

import contextlib
import time
from collections.abc import Iterator
from dataclasses import dataclass, replace

from . import Failed, loads, progress
from .cluster import PORTS_PER_MEMBER, Cluster, Setup, running
from .datasets import DataSet
from .meter import count_for, measure
from .results import Results, Sample
from .servers import Server
from .workloads import FAILOVER, MEMORY_AFTER_LOADS, MEMORY_WITH_KEYS, Workload

# For each server: five members and a learner.
PORTS_PER_SERVER = 6 * PORTS_PER_MEMBER


@dataclass(frozen=True)
class Group:
    """The cluster that some rows share."""

    members: int
    tls: bool
    data: DataSet | None = None
    is_slow: bool = False

    def __str__(self) -> str:
        keys = f", {self.data.keys:,} keys" if self.data else ""
        return f"{self.members}-member cluster, {'TLS' if self.tls else 'plaintext'}{keys}"


@dataclass
class Runner:
    setup: Setup
    results: Results
    servers: dict[str, Server]
    workloads: list[Workload]
    extras: list[str]
    seconds: float
    # Further flags of the measured server.
    flags: list[str]
    # The sizes of the clusters. Without any, each row has its own.
    sizes: list[int]
    slow_rounds: int

    def groups(self) -> dict[Group, list[Workload]]:
        groups: dict[Group, list[Workload]] = {}
        for row in self.workloads:
            tls = row.has_tls(self.results.tls)
            for size in self.sizes or [row.members]:
                groups.setdefault(Group(size, tls, row.data, row.is_slow), []).append(row)
        for size in self.sizes or [3]:
            if FAILOVER in self.extras and size > 1:
                groups.setdefault(Group(size, self.results.tls), [])
        return groups

    def run(self) -> Iterator[None]:
        """Yields whenever there are new results."""
        for group, rows in self.groups().items():
            if group.data and group.data.is_large:
                self.run_on_kept_clusters(group, rows)
            else:
                self.run_on_new_clusters(group, rows)
            yield
        for size in (self.sizes or [1, 3]) if MEMORY_WITH_KEYS in self.extras else []:
            self.measure_memory(Group(size, self.results.tls))
            yield

    def turns(self, rounds: int) -> Iterator[tuple[int, str]]:
        """Each round's number with each server. The one that goes first changes every round."""
        servers = [self.results.theirs, self.results.ours]
        for number in range(1, rounds + 1):
            yield from ((number, server) for server in servers)
            servers.reverse()

    @contextlib.contextmanager
    def cluster(self, group: Group, server: str) -> Iterator[Cluster]:
        """Each server has its own directory and ports, so that both can run at once."""
        subject, is_ours = self.servers[server], server == self.results.ours
        if is_ours:
            subject = replace(subject, flags=(*subject.flags, *self.flags))
        scratch = self.setup.scratch / ("ours" if is_ours else "theirs")
        scratch.mkdir(exist_ok=True)
        port = self.setup.first_port + PORTS_PER_SERVER * is_ours
        setup = replace(
            self.setup,
            scratch=scratch,
            first_port=port,
            tls=group.tls,
            is_mutual=group.tls,
            has_users=group.tls,
        )
        with running(setup, subject, group.members) as cluster:
            if group.data:
                group.data.load(cluster)
            yield cluster

    def calibrate(self, group: Group, rows: list[Workload]) -> dict[str, int]:
        """How many operations the reference server completes in `seconds`.

        Both servers then get that many, so that they hold the same data when memory is compared.
        """
        counts = {row.name: 1 for row in rows if row.is_task}
        if unsized := [row for row in rows if not row.is_task]:
            progress(f"{group}: sizing the loads on {self.results.theirs}")
            with self.cluster(group, self.results.theirs) as cluster:
                for row in unsized:
                    try:
                        counts[row.name] = count_for(self.seconds, cluster, row)
                    except (Failed, OSError) as error:
                        raise Failed(f"{row.name} on {self.results.theirs}: {error}") from error
        return counts

    def run_on_new_clusters(self, group: Group, rows: list[Workload]) -> None:
        counts, size = self.calibrate(group, rows), group.members
        is_main = group == Group(size, self.results.tls)
        rounds = self.slow_rounds if group.is_slow else self.results.rounds
        for number, server in self.turns(rounds):
            progress(f"{group}, round {number}: {server}")
            with self.cluster(group, server) as cluster:
                failures = len(self.results.failures)
                for row in rows:
                    with self.recording(Sample(row.name, size, server, number)) as sample:
                        sample.values = measure(cluster, row, counts[row.name])
                if is_main and rows:
                    with self.recording(Sample(MEMORY_AFTER_LOADS, size, server, number)) as sample:
                        if len(self.results.failures) > failures:
                            raise Failed("not all loads completed")
                        sample.values = {"memory": cluster.memory()}
                if is_main and FAILOVER in self.extras and size > 1:
                    with self.recording(Sample(FAILOVER, size, server, number)) as sample:
                        seconds, election, sample.outcome = loads.failover(cluster)
                        sample.values = {"seconds": seconds, "election": election}

    def run_on_kept_clusters(self, group: Group, rows: list[Workload]) -> None:
        """Only for tasks. The cluster of one server is idle while the other works."""
        with contextlib.ExitStack() as stack:
            clusters = {}
            for server in self.servers:
                progress(f"{group}: filling {server}")
                clusters[server] = stack.enter_context(self.cluster(group, server))
            for row in rows:
                for number, server in self.turns(self.results.rounds):
                    with self.recording(Sample(row.name, group.members, server, number)) as sample:
                        sample.values = measure(clusters[server], row, 1)

    def measure_memory(self, group: Group) -> None:
        # Filling takes too long to repeat it in every round.
        for number, server in self.turns(1):
            progress(f"{group}, {self.results.memory_keys:,} keys: {server}")
            with (
                self.recording(Sample(MEMORY_WITH_KEYS, group.members, server, number)) as sample,
                self.cluster(group, server) as cluster,
            ):
                cluster.fill(self.results.memory_keys, value_bytes=256)
                time.sleep(1)
                sample.values = {"memory": cluster.memory()}

    @contextlib.contextmanager
    def recording(self, sample: Sample) -> Iterator[Sample]:
        """Keeps the sample, or its error, so that one failure does not cost the other results."""
        try:
            yield sample
            if "rate" in sample.values:
                done = "{operations:,.0f} in {seconds:.2f} s".format_map(sample.values)
                progress(f"{sample.name} on {sample.server}: {done}")
        except (Failed, OSError) as error:
            sample.error = str(error) or repr(error)
            progress(f"FAILED: {sample.name} on {sample.server}: {sample.error}")
        self.results.samples.append(sample)
