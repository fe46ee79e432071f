"""The etcd scenario of Kubernetes' perf-tests, also with more data than memory.

    Tests/Benchmarks/measure busy --etcd etcd-v3.7.1/ --only pods
    Tests/Benchmarks/measure busy --engine ours --only limited large

pods:    three members with TLS hold 150,000 Pods of 10 KB. Clients update 1,000 a second in
         transactions. Every 90 seconds the whole history is compacted, where perf-tests keeps the
         last interval. After the first compaction, the leader is defragmented. Then it is killed,
         stays down for a while, and is replaced by a learner.
limited: the same with 4 GiB of values, and a memory limit of 512 MiB for each member. Needs root
         and cgroup v1.
large:   the operator starts one idle member with 16 GiB of values, a sixth of them outdated. It is
         compacted, defragmented and backed up. A tenth of that size runs first, for comparison.

A write lasts from its first attempt to its success, on whichever member. Peak MiB is the anonymous
memory of the largest member; in `large`, that of the member, the operator and its jobs together.
The disk needs seven times --limited-size, and three times --large-size.

Exits with 1 if a run of etcd-member fails; a missed target is not a failure.
"""

from argparse import ArgumentParser, Namespace

from .. import MIB, UPSTREAM, Failed
from ..cluster import Setup
from ..commands import require, scratch
from ..figures import LiveTable, show_target
from ..growth import maintain
from ..options import add_bin, add_count, add_duration, add_engines, add_port, servers
from ..pods import Pods
from ..scenario import MEMBER_DOWN, Scenario, filled
from ..servers import Server

OURS = "etcd-member"
SCALE = 10


def run_scenario(options: Namespace, server: Server, count: int, limit: int | None) -> Scenario:
    pods = Pods(count, options.value_bytes)
    title = f"{server.name}, {count:,} Pods" + (f", limit {limit} MiB" if limit else "")
    quota = 8192 * MIB + 2 * count * options.value_bytes
    with scratch() as directory:
        setup = Setup(directory, options.port, tls=True, quota=quota, timeout=options.timeout)
        with filled(setup, server, pods, limit) as cluster:
            scenario = Scenario(options, cluster, pods, title)
            scenario.run()
    print(f"\nSnapshots for the replacement: {scenario.snapshots:g}")
    if server.name == OURS:
        rows = scenario.table.rows
        elections = sum(row["Elections"] for row in rows.values())
        show_target("elections, with the one that the kill causes", elections, 1)
        show_target("snapshots for the replacement", scenario.snapshots, 1)
        print(f"No other member was killed. With one down: {rows[MEMBER_DOWN]['Peak MiB']:.0f} MiB")
    return scenario


def pods(options: Namespace, server: Server) -> LiveTable:
    return run_scenario(options, server, options.pods, None).table


def limited(options: Namespace, server: Server) -> LiveTable:
    count = max(1, options.limited_size * MIB // options.value_bytes)
    return run_scenario(options, server, count, options.limit).table


def large(options: Namespace, server: Server) -> LiveTable:
    small = maintain(options, server, max(1, options.large_size // SCALE))
    full = maintain(options, server, options.large_size)
    ratios = LiveTable(f"{server.name}, ratio of the two; linear is {SCALE}")
    for step, row in full.rows.items():
        ratios.add(step, {name: value / small.rows[step][name] for name, value in row.items()})
    return full


PARTS = {each.__name__: each for each in (pods, limited, large)}


def configure(parser: ArgumentParser) -> None:
    add_bin(parser)
    add_engines(parser, UPSTREAM)
    add_port(parser)
    parser.add_argument("--only", nargs="+", choices=PARTS, default=list(PARTS))
    add_count(parser, "--pods", 150_000, "Pods in `pods`")
    add_count(parser, "--limited-size", 4096, "MiB of values in `limited`")
    add_count(parser, "--limit", 512, "MiB of memory for each member in `limited`")
    add_count(parser, "--large-size", 16384, "MiB of values in `large`")
    add_count(parser, "--value-bytes", 10_000, "the size of the average Pod")
    add_count(parser, "--rate", 1000, "updates a second")
    add_duration(parser, "--interval", 90, "seconds between compactions")
    add_count(parser, "--compactions", 1, "compactions before the defragmentation")
    add_duration(parser, "--down", 15, "seconds until the killed leader is replaced")
    add_duration(parser, "--timeout", 600, "seconds after which a step has failed")


def measure(options: Namespace) -> None:
    require("openssl", "openssl")
    failed = []
    for name in options.only:
        tables = []
        for server in servers(options):
            try:
                tables.append(PARTS[name](options, server))
            except (Failed, OSError) as error:
                # The other runs still count, and etcd is not expected to fit every limit.
                print(f"\nFAILED: {name} on {server.name}: {error}")
                failed += [name] if server.name == OURS else []
        if name == "pods" and len(tables) == 2:
            for figure in ("Longest write, s", "Peak MiB"):
                ours, theirs = (table.highest(figure) for table in tables)
                show_target(f"{figure}, as a share of etcd's", ours / theirs, 0.5)
    if failed:
        raise Failed(f"{OURS} failed in: {', '.join(failed)}")
