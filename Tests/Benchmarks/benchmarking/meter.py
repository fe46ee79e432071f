"""Runs one row on one cluster, and records what it cost."""

import contextlib
import os
import threading
import time
from collections.abc import Iterator

from . import MIB, Failed, registry
from .cluster import Cluster
from .generators import Load
from .processes import children_cpu_seconds
from .waiting import background, sampled
from .workloads import Workload

Values = dict[str, float]


@contextlib.contextmanager
def peak_memory(cluster: Cluster, values: Values) -> Iterator[None]:
    with sampled(lambda: max(each.anonymous_mib() for each in cluster.members), 0.02) as sizes:
        yield
    values["peak"] = MIB * max(sizes)


@contextlib.contextmanager
def bystander(cluster: Cluster, values: Values) -> Iterator[None]:
    def update(done: threading.Event) -> tuple[float, int]:
        return registry.update_until(connection, done)

    with cluster.leader.client.connect() as connection, background(update) as [updates]:
        yield
    values["longest_write"], values["write_errors"] = updates.result()


def measure(cluster: Cluster, workload: Workload, count: int) -> Values:
    cluster.check_running()
    cluster.fill(workload.keys)
    # The kernel would write the files of an earlier row during this one.
    os.sync()
    term, values = cluster.leader.status().term, Values()
    with workload.job(cluster, count) as work, contextlib.ExitStack() as observers:
        if workload.shows_peak:
            observers.enter_context(peak_memory(cluster, values))
        if workload.is_task:
            observers.enter_context(bystander(cluster, values))
        servers, begin = cluster.cpu_seconds(), time.monotonic()
        own, children = time.process_time(), children_cpu_seconds()
        load = work()
        elapsed = time.monotonic() - begin
        children = children_cpu_seconds() - children
        generator = time.process_time() - own + children
        cluster.settle()
        servers = cluster.cpu_seconds() - servers
    if cluster.leader.status().term != term:
        cluster.wait_for_leader()
        raise Failed("there was an election during the load; is the machine busy?")
    rate = load.operations / load.seconds
    speed = {"operations": load.operations, "seconds": load.seconds, "rate": rate}
    if load.command_peak is not None:
        return speed | {"cpu": children, "peak": load.command_peak}
    values |= speed
    values |= {
        "cpu": servers / load.operations,
        "generator_share": generator / (generator + servers),
        "generator_busy": generator / elapsed / load.cores,
        "memory": cluster.memory(),
    }
    return values if load.p99 is None else values | {"p99": load.p99}


def count_for(seconds: float, cluster: Cluster, workload: Workload) -> int:
    """Extrapolates from a short run how many operations take `seconds`."""

    def run(count: int) -> Load:
        with workload.job(cluster, count) as work:
            return work()

    cluster.fill(workload.keys)
    load = run(10)
    while load.seconds < seconds / 8:
        load = run(round(load.operations * min(30, seconds / 4 / load.seconds)))
    return max(1, round(seconds * load.operations / load.seconds))
