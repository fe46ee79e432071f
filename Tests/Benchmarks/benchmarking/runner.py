"""Sizes the loads, then alternates between the two servers and records samples."""

import contextlib
import resource
import time
from collections.abc import Iterator
from dataclasses import dataclass, replace

from . import Failed, loads, progress
from .cluster import Cluster, Setup, running
from .results import Results, Sample
from .servers import Server
from .workloads import FAILOVER, MEMORY_AFTER_LOADS, MEMORY_WITH_KEYS, Workload


def generator_cpu_seconds() -> float:
    """Members do not count: a child's time is added only after it has exited."""
    usages = map(resource.getrusage, (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))
    return sum(usage.ru_utime + usage.ru_stime for usage in usages)


def measure(cluster: Cluster, workload: Workload, count: int) -> dict[str, float]:
    cluster.check_running()
    cluster.fill(workload.keys)
    term = cluster.leader.status().term
    servers, generator = cluster.cpu_seconds(), generator_cpu_seconds()
    load = workload.run(cluster, count)
    generator = generator_cpu_seconds() - generator
    cluster.settle()
    servers = cluster.cpu_seconds() - servers
    if cluster.leader.status().term != term:
        cluster.wait_for_leader()
        raise Failed("there was an election during the load; is the machine busy?")
    values = {
        "operations": load.operations,
        "seconds": load.seconds,
        "rate": load.operations / load.seconds,
        "cpu": servers / load.operations,
        "generator_share": generator / (generator + servers),
        "memory": cluster.memory(),
    }
    return values if load.p99 is None else values | {"p99": load.p99}


def count_for(seconds: float, cluster: Cluster, workload: Workload) -> int:
    """Extrapolates from a short run how many operations take `seconds`."""
    cluster.fill(workload.keys)
    load = workload.run(cluster, 10)
    while load.seconds < seconds / 8:
        growth = min(30, seconds / 4 / load.seconds)
        load = workload.run(cluster, round(load.operations * growth))
    return max(1, round(seconds * load.operations / load.seconds))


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

    def run(self, size: int) -> None:
        counts = self.calibrate(size) if self.workloads else {}
        servers = [self.results.theirs, self.results.ours]
        for number in range(1, self.results.rounds + 1):
            for server in servers:
                progress(f"{size}-member cluster, round {number}: {server}")
                self.run_loads(size, server, number, counts)
            servers.reverse()
        # Filling takes too long to repeat it in every round.
        for server in servers if MEMORY_WITH_KEYS in self.extras else []:
            progress(f"{size}-member cluster, {self.results.memory_keys:,} keys: {server}")
            with (
                self.recording(Sample(MEMORY_WITH_KEYS, size, server, 1)) as sample,
                running(self.setup, self.servers[server], size) as cluster,
            ):
                cluster.fill(self.results.memory_keys, value_bytes=256)
                time.sleep(1)
                sample.values = {"memory": cluster.memory()}

    def calibrate(self, size: int) -> dict[str, int]:
        """How many operations the reference server completes in `seconds`.

        Both servers then get that many, so that they hold the same data when memory is compared.
        """
        progress(f"{size}-member cluster: sizing the loads on {self.results.theirs}")
        counts = {}
        with running(self.setup, self.servers[self.results.theirs], size) as cluster:
            for workload in self.workloads:
                try:
                    counts[workload.name] = count_for(self.seconds, cluster, workload)
                except (Failed, OSError) as error:
                    raise Failed(f"{workload.name} on {self.results.theirs}: {error}") from error
        return counts

    def run_loads(self, size: int, server: str, number: int, counts: dict[str, int]) -> None:
        has_failover = FAILOVER in self.extras and size > 1
        if not self.workloads and not has_failover:
            return
        subject = self.servers[server]
        if server == self.results.ours:
            subject = replace(subject, flags=(*subject.flags, *self.flags))
        with running(self.setup, subject, size) as cluster:
            failures = len(self.results.failures)
            for workload in self.workloads:
                with self.recording(Sample(workload.name, size, server, number)) as sample:
                    sample.values = measure(cluster, workload, counts[workload.name])
            if self.workloads:
                with self.recording(Sample(MEMORY_AFTER_LOADS, size, server, number)) as sample:
                    if len(self.results.failures) > failures:
                        raise Failed("not all loads completed")
                    sample.values = {"memory": cluster.memory()}
            if has_failover:
                with self.recording(Sample(FAILOVER, size, server, number)) as sample:
                    seconds, election, sample.outcome = loads.failover(cluster)
                    sample.values = {"seconds": seconds, "election": election}

    @contextlib.contextmanager
    def recording(self, sample: Sample) -> Iterator[Sample]:
        """Keeps the sample, or its error, so that one failure does not cost the other results."""
        try:
            yield sample
            if "rate" in sample.values:
                progress(f"{sample.name} on {sample.server}: {sample.values['rate']:,.0f}/s")
        except (Failed, OSError) as error:
            sample.error = str(error) or repr(error)
            progress(f"FAILED: {sample.name} on {sample.server}: {sample.error}")
        self.results.samples.append(sample)
