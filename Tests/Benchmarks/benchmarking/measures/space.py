"""The disk and the memory that one member needs for its data.

values: the size of the database over that of its keys and values, with --size MiB of each kind.
churn:  --updates of random Pods, as fast as the member takes them, with a compaction after every
        90,000 and no defragmentation. The default is an hour of `measure busy`. Each row has the
        peaks of a sixth of the run; the directory includes the WAL.
index:  the anonymous memory that a million keys of 40 bytes add, and then four million revisions.
"""

import contextlib
import os
import random
from argparse import ArgumentParser, Namespace
from collections.abc import Iterator
from functools import partial
from pathlib import Path

from .. import MIB, UPSTREAM
from ..cluster import Cluster, Setup, running
from ..commands import scratch
from ..figures import LiveTable
from ..options import add_bin, add_count, add_engines, add_port, servers
from ..pods import Pods, put_patiently
from ..rpc import field
from ..scenario import PHYSICAL
from ..servers import Server
from ..traffic import data_key, fill
from ..waiting import sampled, timed

MILLION = 1_000_000
UPDATES_PER_COMPACTION = 90_000
PERIODS = 6
SIZES = {"4 KiB": (4096, 4096), "1 to 10 KiB": (1024, 10240), "200 B": (200, 200)}


@contextlib.contextmanager
def one_member(options: Namespace, server: Server) -> Iterator[Cluster]:
    with scratch() as directory, running(Setup(directory, options.port), server, 1) as cluster:
        yield cluster


def overhead(cluster: Cluster, sizes: list[int]) -> float:
    data = sum(sizes) + len(sizes) * len(data_key(0))
    fill(cluster.leader.endpoint, range(len(sizes)), lambda: os.urandom(sizes.pop()))
    cluster.settle()
    return cluster.leader.status().database_bytes / data


def values(options: Namespace, server: Server) -> None:
    table = LiveTable(server.name)
    for name, (least, most) in SIZES.items():
        count = 2 * options.size * MIB // (least + most)
        sizes = [random.randint(least, most) for _ in range(count)]
        with one_member(options, server) as cluster:
            table.add(name, {"Database / data": overhead(cluster, sizes)})


def directory_bytes(directory: Path) -> int:
    total = 0
    for folder, _, names in os.walk(directory):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += 512 * Path(folder, name).stat().st_blocks
    return total


def churn(options: Namespace, server: Server) -> None:
    pods = Pods(options.pods, 10_000)
    table = LiveTable(f"{server.name}, {pods.count * 10_000 / MIB:,.0f} MiB of Pods")
    with one_member(options, server) as cluster:
        member = cluster.leader
        directory = cluster.setup.data_directory(member.port)
        pods.fill(member.endpoint)
        numbers = range(0, options.updates, pods.batch)

        def update(period: int) -> None:
            part = slice(len(numbers) * period // PERIODS, len(numbers) * (period + 1) // PERIODS)
            with member.connect() as connection:
                for number in numbers[part]:
                    batch = random.sample(range(pods.count), min(pods.batch, pods.count))
                    revision = put_patiently(connection, b"".join(map(pods.put, batch)))
                    if number % UPDATES_PER_COMPACTION < pods.batch:
                        connection.call("KV/Compact", field(1, revision) + PHYSICAL)

        def sizes() -> tuple[int, int]:
            return member.status().database_bytes, directory_bytes(directory)

        for period in range(PERIODS):
            with sampled(sizes, 0.5) as samples:
                seconds = timed(partial(update, period))
            database, whole = (max(column) / MIB for column in zip(*samples))
            figures = {"Seconds": seconds, "Database MiB": database, "Directory MiB": whole}
            table.add(f"part {period + 1}", figures)


def index(options: Namespace, server: Server) -> None:
    table = LiveTable(server.name)
    with one_member(options, server) as cluster:
        member = cluster.leader
        for name, millions in (("keys", 1), ("revisions", 4)):
            before = member.anonymous_mib()
            for _ in range(millions):
                fill(member.endpoint, range(MILLION), lambda: b"v", lambda n: b"/data/%034d" % n)
            cluster.settle()
            table.add(name, {"MiB for a million": (member.anonymous_mib() - before) / millions})


PARTS = {each.__name__: each for each in (values, churn, index)}


def configure(parser: ArgumentParser) -> None:
    add_bin(parser)
    add_engines(parser, UPSTREAM)
    add_port(parser)
    parser.add_argument("--only", nargs="+", choices=PARTS, default=list(PARTS))
    add_count(parser, "--size", 128, "MiB of values in `values`")
    add_count(parser, "--pods", 150_000, "Pods of 10 KB in `churn`")
    add_count(parser, "--updates", 3_600_000, "updates in `churn`")


def measure(options: Namespace) -> None:
    for name in options.only:
        for server in servers(options):
            PARTS[name](options, server)
