"""One member at a small memory limit, with requests and indexes that could exceed it.

responses: each kind of operation asks for 45 values of 1 MB, alone and from many clients at once,
           as a plain transaction, a nested one, and one with a put. A member may refuse these.
index:     clients write until the member refuses puts. It must then start again in the same
           memory, and take puts after deletions and compactions.

Peak MiB is anonymous memory. A killed member is a failure. Needs root and cgroup v1.
"""

import contextlib
import itertools
import os
import threading
from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Iterator

from .. import Failed
from ..cgroups import memory_limit
from ..cluster import Cluster, Setup, running
from ..commands import scratch
from ..figures import LiveTable
from ..options import add_bin, add_count, add_port, our_binary
from ..rpc import field
from ..scenario import PHYSICAL
from ..servers import embedded
from ..traffic import DATA, MAX_TXN_OPS, count_keys, data_key, fill, pair, transaction
from ..waiting import background, sampled

VALUES = 45
CLIENTS = 16
# The fields of a RequestOp.
RANGE, PUT, DELETE, TXN = 1, 2, 3, 4
BY_VALUE = field(5, 1) + field(6, 4)
KEYS = [field(1, data_key(index)) for index in range(VALUES)]
OPERATIONS = {
    "gets": [field(RANGE, key) for key in KEYS],
    "range": [field(RANGE, DATA)],
    "sort by value": [field(RANGE, DATA + BY_VALUE)],
    "puts with prev_kv": [field(PUT, key + field(4, 1)) for key in KEYS],
    "puts with ignore_value": [field(PUT, key + field(4, 1) + field(5, 1)) for key in KEYS],
    "deletes with prev_kv": [field(DELETE, key + field(3, 1)) for key in KEYS],
    "range deletion with prev_kv": [field(DELETE, DATA + field(3, 1))],
}
FORMS: dict[str, Callable[[list[bytes]], list[bytes]]] = {
    "plain": lambda operations: operations,
    "nested": lambda operations: [field(TXN, field(2, each)) for each in operations],
    "with a put": lambda operations: [*operations, field(PUT, pair(b"/other", b""))],
}
# The key that a put's number goes to.
SHAPES: dict[str, Callable[[int], int]] = {
    "new keys": lambda number: number,
    "2 revisions of each key": lambda number: number // 256 * 128 + number % 128,
    "10 revisions of each key": lambda number: number // 1280 * 128 + number % 128,
    "1,024 busy keys": lambda number: number % 1024,
}


def restart(cluster: Cluster) -> None:
    cluster.kill(cluster.leader)
    cluster.launch(cluster.ports[0])
    cluster.wait_for_leader()


@contextlib.contextmanager
def limited_member(options: Namespace) -> Iterator[Cluster]:
    server = embedded(our_binary(options, "etcd-member"))
    with (
        scratch() as directory,
        memory_limit(options.memory) as prefix,
        running(Setup(directory, options.port), server, 1) as cluster,
    ):
        cluster.prefixes[options.port] = prefix
        restart(cluster)
        try:
            yield cluster
        finally:
            # A kill explains any other error.
            cluster.check_running()


def compact(cluster: Cluster) -> None:
    cluster.leader.call("KV/Compact", field(1, cluster.leader.status().revision) + PHYSICAL)


def ask(cluster: Cluster, request: bytes, clients: int) -> dict[str, float]:
    member = cluster.leader
    fill(member.endpoint, range(VALUES), lambda: os.urandom(1_000_000), batch=1, writers=1)
    compact(cluster)

    def is_answered(_: threading.Event) -> bool:
        return member.endpoint.attempt("KV/Txn", request) is not None

    with (
        sampled(member.anonymous_mib, 0.01) as sizes,
        background(*[is_answered] * clients) as tasks,
    ):
        answers = sum(task.result() is True for task in tasks)
    cluster.check_running()
    return {"Clients": clients, "Answers": answers, "Peak MiB": max(sizes)}


def responses(options: Namespace) -> None:
    table = LiveTable(f"Limit {options.memory} MiB")
    with limited_member(options) as cluster:
        for kind, form, clients in itertools.product(OPERATIONS, FORMS, (1, CLIENTS)):
            request = b"".join(field(2, each) for each in FORMS[form](OPERATIONS[kind]))
            table.add(f"{kind}, {form}", ask(cluster, request, clients))


def long_key(number: int) -> bytes:
    return b"/data/%034d" % number


def put_until_refused(cluster: Cluster, shape: Callable[[int], int]) -> int:
    with cluster.leader.connect() as connection:
        puts = 0
        while True:
            keys = (long_key(shape(puts + number)) for number in range(MAX_TXN_OPS))
            try:
                connection.call("KV/Txn", transaction(pair(key, b"v") for key in keys))
            except Failed:
                return puts
            puts += MAX_TXN_OPS


def empty(cluster: Cluster, keys: int) -> None:
    """Tries all keys at once, and halves the range after each refusal."""
    member, first, step = cluster.leader, 0, keys
    compact(cluster)
    while first < keys:
        if member.endpoint.attempt("KV/DeleteRange", pair(long_key(first), long_key(first + step))):
            first += step
            compact(cluster)
        elif not (step := step // 2):
            raise Failed("the member refuses every deletion")
    member.call("KV/Put", pair(b"/first", b""))
    compact(cluster)
    member.call("KV/Put", pair(b"/next", b""))


def index(options: Namespace) -> None:
    table = LiveTable(f"Limit {options.memory} MiB")
    for name, shape in SHAPES.items():
        with limited_member(options) as cluster:
            with sampled(cluster.leader.anonymous_mib, 0.05) as filling:
                puts = put_until_refused(cluster, shape)
            restart(cluster)
            keys = count_keys(cluster.leader.endpoint) or 0
            with sampled(cluster.leader.anonymous_mib, 0.05) as emptying:
                empty(cluster, keys)
        peaks = {"Peak MiB": max(filling), "Peak MiB after the start": max(emptying)}
        table.add(name, {"Puts": puts, "Keys": keys} | peaks)


PARTS = {each.__name__: each for each in (responses, index)}


def configure(parser: ArgumentParser) -> None:
    add_bin(parser)
    add_port(parser)
    parser.add_argument("--only", nargs="+", choices=PARTS, default=list(PARTS))
    add_count(parser, "--memory", 200, "the limit in MiB")


def measure(options: Namespace) -> None:
    for name in options.only:
        PARTS[name](options)
