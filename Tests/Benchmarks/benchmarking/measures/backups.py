"""Backups and restores of three members with incompressible values, beside etcd's tools.

etcd:    on one etcd, `etcdctl snapshot save` and zstd; then `etcdutl snapshot restore` of the plain
         file, until etcd accepts a write.
folder:  `backup create` to a directory, which includes verification. Its memory is the peak of the
         command or a child. Then eight clients write as fast as they can: alone, and for at most
         twice as long beside another backup. Last, the latest backup is restored.
compare: both, without the clients.
"""

import contextlib
import os
import subprocess
import time
from argparse import ArgumentParser, Namespace

from .. import UPSTREAM, Failed
from ..cluster import PORTS_PER_MEMBER, Setup, running
from ..commands import output_of, require, scratch, started
from ..etcd_tools import save_snapshot
from ..figures import Figures, percentile, show, show_ratio
from ..local import Operator
from ..network import free_ports
from ..options import (
    add_common,
    add_count,
    add_duration,
    add_etcd,
    count,
    etcd_binary,
    new_operator,
)
from ..resources import CLUSTER
from ..servers import upstream
from ..traffic import fill_with_noise, pair, writes_beside, writes_for
from ..waiting import LIMIT


def with_etcd_tools(options: Namespace) -> list[Figures]:
    require("zstd", "zstd")
    etcd = upstream(etcd_binary(options, "etcd"))
    etcdctl, etcdutl = etcd_binary(options, "etcdctl"), etcd_binary(options, "etcdutl")
    with scratch() as directory:
        setup = Setup(directory, free_ports(PORTS_PER_MEMBER), timeout=LIMIT)
        file = directory / "snapshot.db"
        with running(setup, etcd, 1) as cluster:
            endpoint = cluster.leader.endpoint
            fill_with_noise(endpoint, options.size)
            runs = [save_snapshot(etcdctl, endpoint, file) for _ in range(options.runs)]
        for figures in runs:
            begin = time.monotonic()
            with running(setup, etcd, 1, [etcdutl, "snapshot", "restore", file]) as cluster:
                cluster.leader.call("KV/Put", pair(b"/probe", b"x"))
                figures["snapshot restore to first write, s"] = time.monotonic() - begin
    return runs


def backup(operator: Operator) -> Figures:
    begin = time.monotonic()
    with started(operator.command("backup", "create", CLUSTER)) as process:
        output = process.stdout.read() if process.stdout else ""
        _, status, usage = os.wait4(process.pid, 0)
    if status != 0:
        raise Failed(f"backup create failed:\n{output[-2000:]}")
    return {"backup, s": time.monotonic() - begin, "memory, MiB": usage.ru_maxrss / 1024}


def backup_beside_writes(operator: Operator, seconds: float) -> Figures:
    def wait_for_backup() -> None:
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(2 * seconds)

    alone = writes_for(seconds, operator.leader())
    with started(operator.command("backup", "create", CLUSTER)) as process:
        beside = writes_beside(wait_for_backup, operator.leader())
        output_of("backup create", process, LIMIT)
    return {
        "writes/s alone": alone.rate,
        "writes/s beside a backup": beside.rate,
        "p99 alone, ms": percentile(alone.latencies_ms, 99),
        "p99 beside a backup, ms": percentile(beside.latencies_ms, 99),
    }


def with_operator(options: Namespace) -> list[Figures]:
    with new_operator(options) as operator:
        spec = {
            "replicas": 3,
            "network": {"basePort": free_ports(20)},
            "settings": {"snapshotCount": 10000},
            "backup": {"store": operator.store(), "schedule": "", "continuous": {"enabled": False}},
        }
        operator.bring_up({CLUSTER: spec})
        fill_with_noise(operator.leader(), options.size)
        # These come before the clients, because a child's peak memory includes this script's.
        runs = [backup(operator) for _ in range(options.runs)]
        peak = max(figures["memory, MiB"] for figures in runs)
        if options.memory and peak > options.memory:
            raise Failed(f"a backup took {peak:.0f} MiB of memory, more than {options.memory}")
        for figures in runs if options.only != "compare" else []:
            figures |= backup_beside_writes(operator, options.seconds)
        for figures in runs:
            # The backup that follows a restore would slow down the next restore.
            operator.wait("the cluster has a backup", operator.has_current_backup)
            figures |= operator.time_restore()
    return runs


def configure(parser: ArgumentParser) -> None:
    add_common(parser, runs=5)
    add_etcd(parser, UPSTREAM)
    add_count(parser, "--size", 1024, "MiB of values")
    add_duration(parser, "--seconds", 30, "how long the clients write alone")
    parser.add_argument("--only", choices=["etcd", "folder", "compare"])
    parser.add_argument("--memory", type=count, metavar="MIB", help="fail if a backup takes more")


def measure(options: Namespace) -> None:
    if options.only != "folder":
        show(f"etcd's tools, {options.size} MiB", theirs := with_etcd_tools(options))
    if options.only != "etcd":
        show(f"etcd-operator, {options.size} MiB", ours := with_operator(options))
    if options.only in (None, "compare"):
        both = [a | b for a, b in zip(ours, theirs)]
        show_ratio(both, "backup, s", "snapshot save and zstd, s")
        show_ratio(both, "restore to first write, s", "snapshot restore to first write, s")
