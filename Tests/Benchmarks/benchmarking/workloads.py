"""The rows of the benchmark, in the order in which they run, with their targets."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from . import loads
from .cluster import Cluster
from .generators import Load
from .traffic import KEYS_ONLY, SERIALIZABLE

# Measurements other than loads.
MEMORY_AFTER_LOADS, MEMORY_WITH_KEYS, FAILOVER = "memory-after-loads", "memory-keys", "failover"
MEMORY_TARGET = 1 / 2
# A response within this many seconds after the election counts as immediate.
FAILOVER_TARGET = 0.25


@dataclass(frozen=True)
class Target:
    """Limits on our figure divided by etcd's. The p99 must always be at most etcd's."""

    rate: float | None
    cpu: float | None


@dataclass(frozen=True)
class Workload:
    name: str
    title: str
    target: Target
    run: Callable[[Cluster, int], Load]
    # Data keys of 1 KiB that must exist.
    keys: int = 0


def workloads(keys: int) -> list[Workload]:
    """`keys` is the size of the paged list, and limits that of the other ranges."""
    single, small, large = Target(1.2, 2 / 3), Target(2, 1 / 3), Target(1.7, 1 / 2)
    get, ranges, watch = Target(2, 1 / 4), Target(1.5, 1 / 2), Target(2, 1 / 4)
    few, many = min(200, keys), min(5000, keys)
    put, read, cheap_read = loads.put, loads.read, loads.read_with_h2load
    return [
        Workload("put-1", "Put 256 B, 1 client", single, partial(put, clients=1, size=256)),
        Workload("put-100", "Put 256 B, 100 clients", small, partial(put, clients=100, size=256)),
        Workload(
            "put-100-h2load",
            "Put 256 B to one key, 100 clients (h2load)",
            small,
            partial(loads.put_with_h2load, clients=100),
        ),
        Workload(
            "put-1000", "Put 256 B, 1,000 clients", small, partial(put, clients=1000, size=256)
        ),
        Workload(
            "put-1000-h2load",
            "Put 256 B to one key, 1,000 clients (h2load)",
            small,
            partial(loads.put_with_h2load, clients=1000),
        ),
        Workload("put-8k", "Put 8 KiB, 100 clients", large, partial(put, clients=100, size=8192)),
        Workload("get-1", "Linearizable get, 1 client", single, partial(read, clients=1), 1),
        Workload("get-100", "Linearizable get, 100 clients", get, partial(read, clients=100), 1),
        Workload(
            "get-100-h2load",
            "Linearizable get, 100 clients (h2load)",
            get,
            partial(cheap_read, clients=100),
            1,
        ),
        Workload(
            "get-serializable",
            "Serializable get, 100 clients",
            get,
            partial(read, clients=100, consistency="s"),
            1,
        ),
        Workload(
            "get-serializable-h2load",
            "Serializable get, 100 clients (h2load)",
            get,
            partial(cheap_read, clients=100, options=SERIALIZABLE),
            1,
        ),
        Workload("watch-1", "1,000 watchers of one key", watch, partial(loads.watch, keys=1)),
        Workload(
            "watch-1000", "1,000 watchers of 1,000 keys", watch, partial(loads.watch, keys=1000)
        ),
        Workload(
            "range",
            f"Range of {few} keys, 10 clients",
            ranges,
            partial(read, clients=10, keys=few),
            few,
        ),
        Workload(
            "range-h2load",
            f"Range of {few} keys, 10 clients (h2load)",
            ranges,
            partial(cheap_read, clients=10, keys=few),
            few,
        ),
        Workload(
            "keys-only",
            f"{many:,} keys without values, 10 clients (h2load)",
            ranges,
            partial(cheap_read, clients=10, keys=many, options=KEYS_ONLY),
            many,
        ),
        Workload(
            "watch-delay",
            f"10 readers of {many / 1000:.2g} MB (h2load); p99 of a watch event",
            Target(None, None),
            partial(loads.watch_delay, keys=many),
            many,
        ),
        Workload(
            "pages",
            f"Pages of {loads.PAGE} over {keys:,} keys at an old revision",
            ranges,
            partial(loads.pages, keys=keys),
            keys,
        ),
    ]
