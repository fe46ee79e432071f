"""How long large requests hold up small ones.

On three members, a transaction puts one key and reads all others. Then they are deleted under a
watch. Meanwhile, other connections to the leader renew a lease and make serializable reads.
"""

import math
import threading
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Callable
from functools import partial

from .. import Failed, progress
from ..cluster import Cluster, Member, Setup, running
from ..commands import scratch
from ..figures import Figures, by_case, show_cases
from ..options import add_common, add_count, add_engines, add_port, servers
from ..rpc import field
from ..traffic import DATA, SERIALIZABLE, pair
from ..waiting import background, timed

PUT = pair(b"/key", b"value")
LEASE = 1
WITH_PREVIOUS_VALUES = field(6, 1)


def longest_wait(member: Member, method: str, request: bytes, done: threading.Event) -> float:
    """Infinite if a request fails."""
    longest = 0.0
    with member.connect() as connection:
        while not done.wait(0.01):
            try:
                longest = max(longest, timed(lambda: connection.call(method, request)))
            except Failed:
                return math.inf
    return longest


def beside(cluster: Cluster, work: Callable[[], object]) -> Figures:
    leader, term = cluster.leader, cluster.leader.status().term
    renew = partial(longest_wait, leader, "Lease/LeaseKeepAlive", field(1, LEASE))
    read = partial(longest_wait, leader, "KV/Range", field(1, b"/key") + SERIALIZABLE)
    with background(renew, read) as [renewals, reads]:
        try:
            seconds = timed(work)
            leader.call("KV/Put", PUT)
            time.sleep(2)
        except Failed as error:
            progress(str(error))
            seconds = math.inf
    return {
        "Seconds": seconds,
        "Longest renewal, s": renewals.result(),
        "Longest read, s": reads.result(),
        "Elections": leader.status().term - term,
    }


def one_run(cluster: Cluster, keys: int) -> dict[str, Figures]:
    def delete() -> None:
        with cluster.leader.connect() as connection:
            events = connection.watch(DATA + WITH_PREVIOUS_VALUES)
            connection.call("KV/DeleteRange", DATA)
            connection.receive(events)

    cluster.fill(keys, 64)
    cluster.leader.call("Lease/LeaseGrant", field(1, 600) + field(2, LEASE))
    txn = field(2, field(2, PUT)) + field(2, field(1, DATA))
    return {
        "transaction": beside(cluster, lambda: cluster.leader.call("KV/Txn", txn)),
        "deletion": beside(cluster, delete),
    }


def configure(parser: ArgumentParser) -> None:
    add_common(parser, runs=1)
    add_engines(parser, None)
    add_port(parser)
    add_count(parser, "--keys", 1_000_000, "keys that the large requests touch")
    parser.add_argument("--tls", action="store_true", help="encrypt client and peer connections")


def measure(options: Namespace) -> None:
    with scratch() as directory:
        setup = Setup(directory, options.port, options.tls)
        for server in servers(options):
            runs = []
            for _ in range(options.runs):
                with running(setup, server, 3) as cluster:
                    runs.append(one_run(cluster, options.keys))
            show_cases(server.name, by_case(runs))
