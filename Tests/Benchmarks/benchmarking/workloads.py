"""The rows of the benchmark, in the order in which they run, with their targets."""

from dataclasses import dataclass, replace
from functools import partial

from . import MIB, chores, jobs, loads
from .chores import Chore
from .datasets import DataSet, object_value, small_value
from .jobs import Job, whole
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
    cpu: float | None = None


@dataclass(frozen=True)
class Workload:
    name: str
    title: str
    target: Target
    job: Job
    # Data keys of 1 KiB that must exist.
    keys: int = 0
    # Rows share a cluster if these three are equal. `--members` overrides the size.
    members: int = 3
    data: DataSet | None = None
    # Whether the cluster has TLS and users, if that does not follow `--plaintext`.
    tls: bool | None = None
    # It is one operation, beside which another client writes.
    is_task: bool = False
    shows_peak: bool = False
    # It runs only if `--only` selects it.
    is_optional: bool = False
    # It has one round, unless `--only` selects it.
    is_slow: bool = False

    def has_tls(self, default: bool) -> bool:
        return default if self.tls is None else self.tls


def requests(few: int) -> list[Workload]:
    put, get = partial(jobs.put, clients=100, size=256), partial(jobs.get, clients=100, size=256)
    renew, twice, thrice = partial(jobs.renew, streams=90), Target(2), Target(3)
    secure, large = partial(Workload, tls=True), partial(Workload, shows_peak=True)
    plain = partial(Workload, tls=False)
    put_title, get_title = "Put 256 B, 100 clients", "Linearizable get, 100 clients"
    renew_title = "Lease renewals, 90 streams"
    return [
        secure("tls-put", put_title, thrice, put),
        secure("tls-get", get_title, thrice, get),
        secure(
            "tls-kube-update",
            "Kubernetes' update, 1 to 10 KiB, 50 clients",
            thrice,
            partial(jobs.update, clients=50),
        ),
        secure(
            "tls-txn-put",
            "Transaction with a put of 4 KiB, 100 clients",
            twice,
            partial(put, size=4096, batch=1),
        ),
        secure("tls-keepalive", renew_title, twice, renew),
        secure(
            "tls-range",
            f"Range of {few} keys, 10 clients",
            twice,
            whole(loads.read_lightly, clients=10, keys=few),
            few,
        ),
        Workload(
            "put-batch",
            "Puts in transactions of 100, 8 clients",
            twice,
            partial(put, clients=8, batch=100),
        ),
        large("get-1m", "Get 1 MiB, 6 clients", twice, partial(get, clients=6, size=MIB)),
        large("put-64k", "Put 64 KiB, 24 clients", twice, partial(put, clients=24, size=64 << 10)),
        plain("put", put_title, twice, put),
        plain("get", get_title, twice, get),
        plain("lease-keepalive", renew_title, twice, renew),
    ]


def ranges(few: int, data: DataSet) -> list[Workload]:
    row, twice, keys = partial(Workload, members=1, data=data), Target(2), f"{data.keys:,} keys"
    large = partial(row, shows_peak=True)
    ten = partial(jobs.sorted_range, clients=4, limit=10)
    return [
        row(
            "gateway-range",
            f"Range of {few} keys as JSON, 10 clients",
            twice,
            partial(jobs.gateway_range, clients=10, keys=few),
            few,
        ),
        row("range-last", f"The last 10 of {keys}", Target(5), partial(ten, order=jobs.BY_KEY)),
        large(
            "range-newest",
            f"The newest 10 of {keys}",
            Target(5),
            partial(ten, order=jobs.BY_CHANGE),
        ),
        large(
            "range-by-value",
            f"The 10 greatest values of {keys}",
            twice,
            partial(ten, order=jobs.BY_VALUE),
        ),
        large(
            "range-sorted",
            f"All {keys}, sorted by creation",
            twice,
            partial(ten, order=jobs.BY_CREATION, limit=0),
        ),
        large(
            "range-ten-lists",
            f"Ten lists of {keys} at once",
            twice,
            partial(jobs.lists, clients=10, keys=data.keys),
        ),
    ]


def tasks(kube: DataSet, small: DataSet, leases: int) -> list[Workload]:
    task = partial(Workload, members=1, is_task=True, shows_peak=True)

    def chore(name: str, what: str, rate: float, job: Chore, data: DataSet) -> Workload:
        title = f"{what}, {data.keys:,} keys of {'64 B' if data is small else '1 to 10 KiB'}"
        return task(name, title, Target(rate), partial(job, keys=data.keys), data=data)

    expire = partial(jobs.expire, leases=leases)
    return [
        chore("kube-save", "Snapshot save", 2, chores.save, kube),
        chore("small-save", "Snapshot save", 2, chores.save, small),
        chore("kube-restore", "Offline restore", 1.4, chores.restore, kube),
        chore("small-restore", "Offline restore", 1, chores.restore, small),
        chore("kube-learner", "Until a learner serves", 2, chores.learner, kube),
        chore("small-learner", "Until a learner serves", 2, chores.learner, small),
        # After the others, because it changes the file that they copy.
        chore("kube-defrag", "Defragmentation", 2, chores.defragment, kube),
        # etcd revokes only 1,000 leases a second.
        task("lease-expire", f"{leases:,} leases expire", Target(5), expire, is_slow=True),
    ]


def further_loads(keys: int, few: int) -> list[Workload]:
    """Most are driven by etcd's benchmark tool. h2load cannot present a client certificate."""
    single, small, large = Target(1.2, 2 / 3), Target(2, 1 / 3), Target(1.7, 1 / 2)
    get, lists, watch = Target(2, 1 / 4), Target(1.5, 1 / 2), Target(2, 1 / 4)
    many = min(5000, keys)
    put, read = partial(whole, loads.put), partial(whole, loads.read)
    light_put = partial(whole, loads.put_with_h2load)
    light_read = partial(whole, loads.read_lightly)
    watchers, plain = partial(whole, loads.watch), partial(Workload, tls=False)
    rows = [
        Workload("put-1", "Put 256 B, 1 client", single, put(clients=1, size=256)),
        Workload("put-100", "Put 256 B, 100 clients (Go)", small, put(clients=100, size=256)),
        plain(
            "put-100-h2load",
            "Put 256 B to one key, 100 clients (h2load)",
            small,
            light_put(clients=100),
        ),
        Workload("put-1000", "Put 256 B, 1,000 clients", small, put(clients=1000, size=256)),
        plain(
            "put-1000-h2load",
            "Put 256 B to one key, 1,000 clients (h2load)",
            small,
            light_put(clients=1000),
        ),
        Workload("put-8k", "Put 8 KiB, 100 clients", large, put(clients=100, size=8192)),
        Workload("get-1", "Linearizable get, 1 client", single, read(clients=1), 1),
        Workload("get-100", "Linearizable get, 100 clients (Go)", get, read(clients=100), 1),
        plain(
            "get-100-h2load",
            "Linearizable get, 100 clients (h2load)",
            get,
            light_read(clients=100),
            1,
        ),
        Workload(
            "get-serializable",
            "Serializable get, 100 clients",
            get,
            read(clients=100, consistency="s"),
            1,
        ),
        plain(
            "get-serializable-h2load",
            "Serializable get, 100 clients (h2load)",
            get,
            light_read(clients=100, options=SERIALIZABLE),
            1,
        ),
        Workload("watch-1", "1,000 watchers of one key", watch, watchers(keys=1)),
        Workload("watch-1000", "1,000 watchers of 1,000 keys", watch, watchers(keys=1000)),
        Workload(
            "range", f"Range of {few} keys, 10 clients (Go)", lists, read(clients=10, keys=few), few
        ),
        plain(
            "range-h2load",
            f"Range of {few} keys, 10 clients (h2load)",
            lists,
            light_read(clients=10, keys=few),
            few,
        ),
        Workload(
            "keys-only",
            f"{many:,} keys without values, 10 clients",
            lists,
            light_read(clients=10, keys=many, options=KEYS_ONLY),
            many,
        ),
        Workload(
            "watch-delay",
            f"10 readers of {many / 1000:.2g} MB; p99 of a watch event",
            Target(None),
            whole(loads.watch_delay, keys=many),
            many,
        ),
        Workload(
            "pages",
            f"Pages of {loads.PAGE} over {keys:,} keys at an old revision",
            lists,
            whole(loads.pages, keys=keys),
            keys,
        ),
    ]
    return [replace(row, is_optional=row.name not in ("put-1", "watch-1000")) for row in rows]


def scaled(count: int, scale: float) -> int:
    return max(1, round(count * scale))


def workloads(keys: int, scale: float) -> list[Workload]:
    """`keys` is the size of the paged list, and limits that of the other ranges of data keys."""
    few = min(200, keys)
    listed = DataSet(scaled(15_000, scale), object_value)
    kube = DataSet(scaled(105_000, scale), object_value, is_large=True)
    small = DataSet(scaled(1_000_000, scale), small_value, is_large=True)
    return [
        *requests(few),
        *further_loads(keys, few),
        *ranges(few, listed),
        *tasks(kube, small, scaled(50_000, scale)),
    ]
