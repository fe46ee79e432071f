"""The delta log's lag while clients create many leases, far from the backup job.

The operator backs up one external member to a directory, through a link with a delay. Clients
beside the member grant leases, and put a key with each. The lag is the age of the oldest
acknowledged put that no segment in the store has. It may reach two flush intervals.
"""

import bisect
import dataclasses
import threading
import time
from argparse import ArgumentParser, Namespace

from ..cluster import PORTS_PER_MEMBER, Cluster, Setup, running
from ..commands import scratch
from ..figures import Figures, LiveTable, percentile, show_target
from ..local import Operator
from ..network import free_ports, slow_link
from ..options import add_bin, add_count, add_duration, count, new_operator, our_binary
from ..resources import CLUSTER
from ..rpc import Message, field
from ..servers import embedded
from ..traffic import data_key, pair
from ..waiting import background, sampled

TTL = field(1, 3600)
TICK = 0.02


def saved_revision(operator: Operator) -> int:
    """A segment's name has its first and last revision."""
    names = (path.name.split("-") for path in operator.backups.rglob("delta-*.zst"))
    return max((int(name[2]) for name in names), default=0)


def lag_under_load(options: Namespace, cluster: Cluster, operator: Operator) -> Figures:
    # The revision of each put, and when it was acknowledged.
    puts: list[tuple[int, float]] = []

    def write(done: threading.Event) -> None:
        with cluster.leader.connect() as connection:
            while not done.wait(TICK):
                due = round(options.rate * (time.monotonic() - begin))
                leases = range(len(puts) + 1, min(due, len(puts) + 500) + 1)
                grants = [connection.start("Lease/LeaseGrant", TTL + field(2, n)) for n in leases]
                for stream in grants:
                    connection.receive(stream)
                requests = (pair(data_key(n), bytes(256)) + field(3, n) for n in leases)
                streams = [connection.start("KV/Put", request) for request in requests]
                revisions = [Message(connection.receive(s)).child(1).numbers[3] for s in streams]
                puts.extend((revision, time.monotonic()) for revision in sorted(revisions))

    def lag() -> float:
        unsaved = bisect.bisect(puts, saved_revision(operator), key=lambda put: put[0])
        return time.monotonic() - puts[unsaved][1] if unsaved < len(puts) else 0

    begin = time.monotonic()
    with background(write) as [writer], sampled(lag, 0.05) as lags:
        time.sleep(options.seconds)
    writer.result()
    return {
        "Leases/s": len(puts) / (time.monotonic() - begin),
        "Median lag, s": percentile(lags, 50),
        "Longest lag, s": max(lags),
    }


def one_run(options: Namespace, flush: int) -> Figures:
    port = free_ports(PORTS_PER_MEMBER + 1)
    link = port + PORTS_PER_MEMBER
    with scratch() as directory, slow_link(link, port, options.delay / 1000):
        setup = Setup(directory, port)
        server = dataclasses.replace(
            embedded(our_binary(options, "etcd-member")),
            flags=(f"--advertise-client-urls={setup.url(link)}",),
        )
        with running(setup, server, 1) as cluster, new_operator(options) as operator:
            continuous = {"enabled": True, "flushInterval": f"{flush}s"}
            backup = {"store": operator.store(), "schedule": "@yearly", "continuous": continuous}
            external = {"endpoints": [setup.url(link)]}
            operator.declare({CLUSTER: {"external": external, "backup": backup}})
            operator.start()
            operator.wait("the first backup is taken", operator.has_current_backup, 60)
            cluster.leader.call("KV/Put", pair(b"/first", b""))
            operator.wait("a segment is stored", lambda: saved_revision(operator), 60 + flush)
            return lag_under_load(options, cluster, operator)


def configure(parser: ArgumentParser) -> None:
    add_bin(parser)
    add_count(parser, "--rate", 1000, "new leases a second")
    add_count(parser, "--delay", 20, "milliseconds of a round trip from the operator to the member")
    add_duration(parser, "--seconds", 30, "duration of each load")
    what = "flush intervals in seconds, with a run for each (1 10)"
    parser.add_argument("--flush", nargs="+", type=count, default=[1, 10], metavar="N", help=what)


def measure(options: Namespace) -> None:
    table, lags = LiveTable(f"Flush interval, {options.delay} ms away"), []
    for flush in options.flush:
        table.add(f"{flush} s", figures := one_run(options, flush))
        lags.append(figures["Longest lag, s"] / flush)
    print()
    show_target("the longest lag, in flush intervals", max(lags), 2)
