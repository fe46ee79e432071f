"""The time and memory that `undelete` takes to bring back a namespace in an external etcd.

Upstream etcd has one member, filled with incompressible objects of 4 KiB. The controller manager's
Lease is not renewed, and the time includes the wait for it. Memory is the sum over the command
and its child processes, sampled every 20 ms.
"""

import contextlib
import os
import time
from argparse import ArgumentParser, Namespace
from pathlib import Path

from .. import MIB, UPSTREAM, Failed
from ..cluster import Member, Setup, running
from ..commands import output_of, started
from ..figures import Figures, show
from ..local import Operator
from ..network import free_ports
from ..options import add_common, add_count, add_etcd, etcd_binary, new_operator
from ..processes import status_field
from ..resources import CLUSTER, is_ready
from ..rpc import field
from ..servers import upstream
from ..traffic import fill, pair
from ..waiting import LIMIT, sampled

NAMESPACE = b"/registry/namespaces/shop"
LEASE = b"/registry/leases/kube-system/kube-controller-manager"
TERMINATING = b'{"metadata":{"deletionTimestamp":"2026-11-22T10:15:00Z"}}'


def add_secrets(member: Member, namespace: bytes, indexes: range) -> None:
    prefix = b"/registry/secrets/%s/" % namespace
    fill(member.endpoint, indexes, lambda: os.urandom(4096), lambda n: prefix + b"%08d" % n)


def resident_mib(pid: int) -> float:
    """Includes the descendants, which may exit at any time."""
    total = status_field(pid, "VmRSS") / 1024
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        for task in Path(f"/proc/{pid}/task").iterdir():
            total += sum(resident_mib(int(n)) for n in (task / "children").read_text().split())
    return total


def undelete(operator: Operator, member: Member, objects: int) -> Figures:
    def saved_revision() -> int:
        return int(operator.status()["backup"].get("log", {}).get("revision", 0))

    # With a change after the backup, the command has to replay the delta log.
    member.call("KV/Put", pair(LEASE, os.urandom(8)))
    member.call("KV/Put", pair(NAMESPACE, TERMINATING))
    member.call("KV/DeleteRange", pair(b"/registry/secrets/shop/", b"/registry/secrets/shop0"))
    member.call("KV/DeleteRange", field(1, NAMESPACE))
    status = member.status()
    operator.wait("the deletion is saved", lambda: saved_revision() >= status.revision)
    command = operator.command("undelete", CLUSTER, "namespace", "shop")
    begin = time.monotonic()
    with (
        started(["env", f"TMPDIR={operator.directory}", *command]) as process,
        sampled(lambda: resident_mib(process.pid), 0.02) as memory,
    ):
        output = output_of("undelete", process, LIMIT)
    if f"restored: {objects + 1}," not in output:
        raise Failed(f"undelete did not restore every object:\n{output[-2000:]}")
    return {
        "database, MiB": status.database_bytes / MIB,
        "undelete, s": time.monotonic() - begin,
        "peak resident memory, MiB": max(memory),
    }


def configure(parser: ArgumentParser) -> None:
    add_common(parser, runs=1)
    add_etcd(parser, UPSTREAM)
    add_count(parser, "--objects", 10_000, "objects in the namespace")
    add_count(parser, "--size", 1024, "MiB of etcd's database")


def measure(options: Namespace) -> None:
    server = upstream(etcd_binary(options, "etcd"))
    with (
        new_operator(options) as operator,
        running(Setup(operator.directory, free_ports(3)), server, 1) as cluster,
    ):
        member, others = cluster.leader, 0
        member.call("KV/Put", pair(NAMESPACE, b'{"metadata":{}}'))
        add_secrets(member, b"shop", range(options.objects))
        while member.status().database_bytes < options.size * MIB:
            add_secrets(member, b"other", range(others, others + 2048))
            others += 2048
        external = {"endpoints": [cluster.setup.url(member.port)]}
        continuous = {"enabled": True, "flushInterval": "1s"}
        backup = {"store": operator.store(), "schedule": "", "continuous": continuous}
        operator.declare({CLUSTER: {"external": external, "backup": backup}})
        operator.start()
        operator.wait("the first backup is taken", lambda: is_ready(operator.status()))
        runs = [undelete(operator, member, options.objects) for _ in range(options.runs)]
        show(f"{options.objects:,} objects", runs)
