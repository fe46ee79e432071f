"""etcd-member and etcd with a large database that is shaped like Kubernetes' data.

    Tests/Benchmarks/measure large --size 8192 --members 1 --snapshot /var/tmp/8192.db \\
        --only start compact
    Tests/Benchmarks/measure large --size 4096 --only replace operator

8192 MiB are two million keys with values of 1 to 30 KiB, a fifth of which have an older version.
One member is filled, and every measured member is restored from its snapshot. The parts:

start:      a member is killed and started, without its files in the page cache and then with.
snapshot:   a client downloads a snapshot from the leader, as a backup does.
hash:       the leader hashes its keys, as the operator and a backup ask it to.
compact:    the history is compacted.
defragment: the leader is defragmented.
replace:    a follower is removed, and a learner joins until it serves as a voter. With one member,
            the learner only joins.
operator:   the operator backs up to a directory, first by its schedule and then by `backup create`,
            while eight clients write as fast as they can. It fills a cluster of its own.

From snapshot to replace, a client updates a watched key on the leader every 10 ms. Memory is the
peak of any one member's anonymous memory. The disk needs about 1.3 times the size for each member,
and three times the size for snapshots.
"""

import dataclasses
import os
import threading
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Callable
from pathlib import Path

from .. import MIB, UPSTREAM, Failed, Json, progress, registry
from ..cluster import PORTS_PER_MEMBER, Cluster, Member, Setup, running
from ..commands import run, scratch
from ..figures import Figures, by_case, show_cases
from ..local import Operator
from ..maintenance import (
    add_learner,
    evict_from_page_cache,
    join,
    remove,
    wait_until_serving,
)
from ..network import free_ports
from ..options import (
    absolute,
    add_common,
    add_count,
    add_engines,
    add_port,
    new_operator,
    our_binary,
    servers,
)
from ..processes import cpu_seconds
from ..resources import CLUSTER
from ..rpc import Message, field
from ..servers import Server, embedded
from ..traffic import writes_beside, writes_for
from ..waiting import LIMIT, background, sampled, timed

KEY = registry.object_key(0)
Cases = dict[str, Figures]


def beside_updates(cluster: Cluster, work: Callable[[], object]) -> Figures:
    leader, term = cluster.leader, cluster.leader.status().term

    def update(done: threading.Event) -> tuple[float, int]:
        with leader.connect() as connection:
            return registry.update_until(connection, done)

    with (
        sampled(lambda: max(member.anonymous_mib() for member in cluster.members), 0.05) as memory,
        background(update) as [updates],
    ):
        time.sleep(0.2)
        seconds = timed(work)
        # Files are deleted and held-back writes are committed after the response.
        time.sleep(2)
    longest, errors = updates.result()
    return {
        "Seconds": seconds,
        "Peak MiB": max(memory),
        "Longest write, s": longest,
        "Errors": errors,
        "Elections": leader.status().term - term,
    }


def download(member: Member, write: Callable[[bytes], object]) -> None:
    with member.connect() as connection:
        stream, remaining = connection.start("Maintenance/Snapshot", b""), 1
        while remaining:
            piece = Message(connection.receive(stream))
            remaining = piece.numbers[2]
            write(piece.parts[3][0])
        checksum = Message(connection.receive(stream)).parts[3][0]
        write(checksum)


def restart(cluster: Cluster, is_cold: bool) -> Figures:
    old = cluster.members[-1]
    cluster.kill(old)
    if is_cold:
        evict_from_page_cache(cluster.setup.data_directory(old.port))
    member = cluster.launch(old.port)
    with sampled(member.anonymous_mib, 0.05) as memory:
        seconds = timed(lambda: wait_until_serving(cluster, member, KEY))
    cpu = cpu_seconds(member.process.pid)
    return {"Seconds": seconds, "Peak MiB": max(memory), "CPU seconds": cpu}


def start(cluster: Cluster) -> Cases:
    # After the cold start, the page cache has what a start reads, as far as it fits.
    return {"cold start": restart(cluster, True), "warm start": restart(cluster, False)}


def snapshot(cluster: Cluster) -> Cases:
    return {"snapshot": beside_updates(cluster, lambda: download(cluster.leader, len))}


def hash_keys(cluster: Cluster) -> Cases:
    return {"hash": beside_updates(cluster, lambda: cluster.leader.call("Maintenance/HashKV", b""))}


def compact(cluster: Cluster) -> Cases:
    leader = cluster.leader
    request = field(1, leader.status().revision) + field(2, 1)
    return {"compaction": beside_updates(cluster, lambda: leader.call("KV/Compact", request))}


def defragment(cluster: Cluster) -> Cases:
    leader = cluster.leader
    figures = beside_updates(cluster, lambda: leader.call("Maintenance/Defragment", b""))
    return {"defragmentation": figures | {"Database MiB": leader.status().database_bytes / MIB}}


def replace(cluster: Cluster) -> Cases:
    if len(cluster.members) == 1:
        port = cluster.ports[0] + PORTS_PER_MEMBER
        cluster.ports.append(port)
    else:
        old = cluster.members[-1]
        port, old_id = old.port, old.status().member
        cluster.kill(old)
        remove(cluster, port, old_id)
    new_id = add_learner(cluster, port)
    return {"replacement": beside_updates(cluster, lambda: join(cluster, port, new_id, KEY))}


PARTS = {
    "start": start,
    "snapshot": snapshot,
    "hash": hash_keys,
    "compact": compact,
    "defragment": defragment,
    "replace": replace,
}


def create_snapshot(options: Namespace, setup: Setup, path: Path) -> None:
    progress(f"filling {registry.key_count(options.size):,} keys")
    ours = embedded(our_binary(options, "etcd-member"))
    partial = path.with_name(path.name + ".partial")
    try:
        with running(setup, ours, 1) as cluster, partial.open("wb") as file:
            registry.fill(cluster.leader.endpoint, registry.key_count(options.size))
            download(cluster.leader, file.write)
        partial.rename(path)
    finally:
        partial.unlink(missing_ok=True)


def run_server(options: Namespace, setup: Setup, server: Server, source: Path) -> Cases:
    member = our_binary(options, "etcd-member")
    restore = (member, "snapshot", "restore", source, f"--backend={server.backend}")
    cases: Cases = {}
    with running(setup, server, options.members, restore) as cluster:
        progress(f"{server.name} has {cluster.leader.status().database_bytes // MIB} MiB")
        for name, part in PARTS.items():
            if name in options.only:
                progress(f"{server.name}: {name}")
                cluster.wait_for_leader()
                cases |= part(cluster)
    return cases


def beside_clients(operator: Operator, seconds: float, work: Callable[[], object]) -> Figures:
    """The rate without `work` is measured for `seconds`, before and after it."""
    before = writes_for(seconds, operator.leader())
    beside = writes_beside(work, operator.leader())
    base = (before.rate + writes_for(seconds, operator.leader()).rate) / 2
    return {
        "Seconds": beside.seconds,
        "Writes/s": beside.rate,
        "Writes/s without": base,
        "Cost, %": 100 * (1 - beside.rate / base),
        "Longest write, s": max(beside.latencies_ms) / 1000,
    }


def run_operator(options: Namespace, quota: int) -> Cases:
    def has_backup() -> bool:
        if failures := operator.events("BackupFailed"):
            raise Failed(f"the scheduled backup failed: {failures[0]}")
        return operator.has_current_backup()

    def scheduled() -> None:
        # A cluster without a backup gets its first one at once.
        backup = {"schedule": "@daily", "continuous": {"enabled": False}, "store": operator.store()}
        operator.declare({CLUSTER: spec | {"backup": backup}})
        operator.wait("the scheduled backup is stored", has_backup, LIMIT)

    def create() -> None:
        # The kernel divides CPU time by session, so the command must not share the clients'.
        run("setsid", *operator.command("backup", "create", CLUSTER))

    spec: Json = {"replicas": options.members, "storage": {"quota": quota}}
    spec["network"] = {"basePort": free_ports(20)}
    seconds = min(40, 3 + options.size / 20)
    with new_operator(options) as operator:
        operator.bring_up({CLUSTER: spec})
        leader = dataclasses.replace(operator.leader(), timeout=LIMIT)
        registry.fill(leader, registry.key_count(options.size))
        os.sync()
        return {
            "scheduled backup": beside_clients(operator, seconds, scheduled),
            "backup create": beside_clients(operator, seconds, create),
        }


def configure(parser: ArgumentParser) -> None:
    add_common(parser, runs=1)
    add_engines(parser, UPSTREAM)
    add_port(parser)
    add_count(parser, "--size", 8192, "MiB of data")
    add, parts = parser.add_argument, [*PARTS, "operator"]
    add("--members", type=int, choices=[1, 3], default=3, help="(3)")
    add("--only", nargs="+", choices=parts, default=parts)
    add("--snapshot", type=absolute, metavar="FILE", help="keep the snapshot there, or reuse it")


def measure(options: Namespace) -> None:
    quota, runs = (8192 + 2 * options.size) * MIB, range(options.runs)
    with scratch() as directory:
        setup = Setup(directory, options.port, quota=quota, timeout=LIMIT)
        source = options.snapshot or directory / "snapshot.db"
        for server in servers(options) if PARTS.keys() & options.only else []:
            if not source.exists():
                create_snapshot(options, setup, source)
            cases = by_case([run_server(options, setup, server, source) for _ in runs])
            show_cases(server.name, cases)
    if "operator" in options.only and options.engine != "etcd":
        show_cases("etcd-operator", by_case([run_operator(options, quota) for _ in runs]))
