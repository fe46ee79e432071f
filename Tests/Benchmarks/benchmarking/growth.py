"""The time and memory that one member's maintenance takes at a given size."""

import dataclasses
from argparse import Namespace
from collections.abc import Callable

from . import MIB, progress
from .figures import LiveTable
from .local import Operator
from .maintenance import evict_from_page_cache
from .network import free_ports
from .options import new_operator
from .pods import Pods, pod_key
from .processes import anonymous_mib
from .resources import CLUSTER
from .rpc import Message, field
from .scenario import PHYSICAL
from .servers import Server
from .waiting import sampled, timed

# Every fifth Pod has an older version, for the compaction to remove.
UPDATED = 5


def maintain(options: Namespace, server: Server, mebibytes: int) -> LiveTable:
    with new_operator(options) as operator:
        return maintain_with(operator, options, server, mebibytes)


def maintain_with(
    operator: Operator, options: Namespace, server: Server, mebibytes: int
) -> LiveTable:
    def status() -> Message:
        return Message(member.call("Maintenance/Status", b""))

    def step(name: str, work: Callable[[], object]) -> None:
        with sampled(lambda: sum(map(anonymous_mib, operator.pids())), 0.1) as memory:
            seconds = timed(work)
        figures = {"Seconds": seconds, "Peak MiB": max(memory)}
        table.add(name, figures | {"Database MiB": status().numbers[3] / MIB})

    def start() -> None:
        operator.start()
        read = field(1, pod_key(0))
        operator.wait("the member serves", lambda: member.attempt("KV/Range", read), member.timeout)
        operator.leave_members()

    table = LiveTable(f"{server.name}, {mebibytes:,} MiB of values")
    versions = mebibytes * MIB // options.value_bytes
    pods = Pods(max(1, versions * UPDATED // (UPDATED + 1)), options.value_bytes)
    spec = {
        "replicas": 1,
        "engine": server.engine,
        "network": {"basePort": free_ports(20)},
        "storage": {"quota": (2048 + 2 * mebibytes) * MIB},
        "backup": {"store": operator.store(), "schedule": "", "continuous": {"enabled": False}},
    }
    operator.bring_up({CLUSTER: spec})
    member = dataclasses.replace(operator.leader(), timeout=options.timeout)
    # It would compact and defragment by itself.
    operator.leave_members()
    progress(f"{server.name}: writing {pods.count:,} Pods")
    pods.fill(member)
    pods.fill(member, slice(0, None, UPDATED))
    operator.stop()
    evict_from_page_cache(operator.path("members"))
    step("cold start", start)
    compaction = field(1, status().child(1).numbers[3]) + PHYSICAL
    step("compaction", lambda: member.call("KV/Compact", compaction))
    step("defragmentation", lambda: member.call("Maintenance/Defragment", b""))
    step("backup", lambda: operator.run("backup", "create", CLUSTER))
    return table
