"""The members' memory under full load, while a follower is down and when it returns.

Three members hold --keys keys of 256 B. A hundred clients overwrite one more key on the leader as
fast as they can, and the history is compacted every five seconds. The load goes on while a follower
is killed, stays down, and catches up. The leader may gain 32 MiB while the follower is down.

MiB are peaks of anonymous memory. Needs h2load (Debian: nghttp2-client).
"""

import contextlib
import math
import os
import threading
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Iterator
from functools import partial

from .. import MIB, Failed
from ..cluster import Cluster, Setup, running
from ..commands import require, scratch, started
from ..figures import Figures, LiveTable, show_target
from ..generators import GRPC_HEADERS
from ..maintenance import retry, wait_until_serving
from ..options import add_bin, add_count, add_duration, add_engines, add_port, servers
from ..rpc import field, framed
from ..traffic import pair
from ..waiting import background, sampled, timed

KEY = b"/load"
ALLOWED_MIB = 32
ROW_SECONDS = 60


@contextlib.contextmanager
def full_load(cluster: Cluster, value_bytes: int) -> Iterator[None]:
    def compact(done: threading.Event) -> None:
        while not done.wait(5):
            retry(cluster, leader, "KV/Compact", field(1, leader.status().revision))

    leader, body = cluster.leader, cluster.setup.scratch / "request"
    body.write_bytes(framed(pair(KEY, os.urandom(value_bytes))))
    command = ["h2load", "--duration=86400", "-c10", "-m10", *GRPC_HEADERS, f"--data={body}"]
    command.append(f"{cluster.setup.url(leader.port)}/etcdserverpb.KV/Put")
    with started(command) as h2load, background(compact) as [compactions]:
        yield
        if h2load.poll() is not None:
            raise Failed(f"h2load exited with {h2load.returncode}")
    compactions.result()


def disk_mib(cluster: Cluster) -> float:
    blocks = 0
    for path in cluster.setup.data_directory(cluster.leader.port).rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            blocks += path.stat().st_blocks
    return blocks * 512 / MIB


def during(cluster: Cluster, work: Callable[[], object]) -> Figures:
    before = cluster.leader.status()
    with sampled(lambda: [each.anonymous_mib() for each in cluster.members], 0.05) as memory:
        seconds = timed(work)
    cluster.check_running()
    after = cluster.leader.status()
    if after.leader != after.member:
        raise Failed("the leader has changed; is the machine busy?")
    return {
        "Seconds": seconds,
        "Writes/s": (after.revision - before.revision) / seconds,
        "Leader, MiB": max(leader for leader, *_ in memory),
        "Follower, MiB": max(max(followers) for _, *followers in memory),
        "Leader's disk, MiB": disk_mib(cluster),
    }


def run(options: Namespace, cluster: Cluster) -> None:
    def rest(case: str, seconds: float) -> float:
        table.add(case, during(cluster, partial(time.sleep, seconds)))
        return table.rows[case]["Leader, MiB"]

    table = LiveTable(f"{cluster.server.name}, {options.keys:,} keys")
    cluster.fill(options.keys, 256)
    rest("idle", 1)
    with full_load(cluster, options.value_bytes):
        before = rest("all are up", options.before)
        port = cluster.members[-1].port
        cluster.kill(cluster.members[-1])
        rows = math.ceil(options.seconds / ROW_SECONDS)
        each = options.seconds / rows
        peak = max(rest(f"one is down, {(row + 1) * each:g} s", each) for row in range(rows))
        follower = cluster.launch(port)
        try:
            returns = during(cluster, lambda: wait_until_serving(cluster, follower, KEY))
            table.add("it returns", returns)
        finally:
            print()
            show_target("MiB that the leader gained with one down", peak - before, ALLOWED_MIB)
        print(f"Snapshots for the follower: {follower.snapshots_received():g}")


def configure(parser: ArgumentParser) -> None:
    add_bin(parser)
    add_engines(parser, None)
    add_port(parser)
    add_count(parser, "--keys", 100, "keys besides the one that is overwritten")
    add_count(parser, "--value-bytes", 4096, "the size of a write")
    add_duration(parser, "--before", 20, "seconds of load before the follower is killed")
    add_duration(parser, "--seconds", 300, "how long the follower is down")
    add_duration(parser, "--timeout", 60, "seconds that the follower may take to catch up")
    parser.add_argument("--tls", action="store_true", help="encrypt client and peer connections")


def measure(options: Namespace) -> None:
    require("h2load", "nghttp2-client")
    with scratch() as directory:
        setup = Setup(directory, options.port, options.tls, timeout=options.timeout)
        for server in servers(options):
            with running(setup, server, 3) as cluster:
                run(options, cluster)
