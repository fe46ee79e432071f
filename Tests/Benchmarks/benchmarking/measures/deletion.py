"""A deletion of many keys in one revision, with the backup jobs in a work Pod's memory limit.

The operator stands in for the Pod's agent, and shares the limit with its jobs. The member has none.

writer:  a client deletes all keys and puts another, until the delta log has both revisions.
restore: beside the writer, a restore's job builds the snapshot of that put, from the full backup
         before the deletion. A new member then starts from it, and must have only that key.

An embedded member sends the revision in fragments, and an external one in a single message. Peak
MiB is the anonymous memory of the operator and its jobs together. A killed job or a gap in the log
is a failure. Needs root and cgroup v1.
"""

import contextlib
import itertools
import json
import signal
from argparse import ArgumentParser, Namespace
from collections.abc import Callable
from pathlib import Path

from .. import Failed, Json
from ..cgroups import memory_limit, oom_kills
from ..cluster import PORTS_PER_MEMBER, Setup, running
from ..commands import Command, run, scratch
from ..figures import LiveTable
from ..local import Operator
from ..network import free_ports
from ..options import add_bin, add_count, new_operator, our_binary
from ..processes import anonymous_mib
from ..resources import CLUSTER
from ..rpc import Endpoint, Message, field
from ..servers import embedded
from ..traffic import DATA, count_keys, fill, pair
from ..waiting import sampled, timed

AFTER = b"/data/after"


def put(member: Endpoint, key: bytes) -> int:
    return Message(member.call("KV/Put", pair(key, b""))).child(1).numbers[3]


def logged_revision(operator: Operator) -> int:
    """The end of the delta log in the store. A segment's name has its first and last revision."""
    names = sorted(path.name.split("-") for path in operator.backups.rglob("delta-*.zst"))
    for before, after in itertools.pairwise(names):
        if int(after[1]) != int(before[2]) + 1:
            raise Failed(f"the delta log has a gap after revision {int(before[2])}")
    return int(names[-1][2]) if names else 0


def check_snapshot(options: Namespace, file: Path) -> None:
    binary = our_binary(options, "etcd-member")
    with scratch() as directory:
        setup = Setup(directory, free_ports(PORTS_PER_MEMBER))
        with running(setup, embedded(binary), 1, [binary, "snapshot", "restore", file]) as cluster:
            count = count_keys(cluster.leader.endpoint)
            if count != 1 or not Message(cluster.leader.call("KV/Range", field(1, AFTER))).parts[2]:
                raise Failed(f"the restored member has {count} keys, not only {AFTER.decode()}")


def delete_and_restore(
    options: Namespace, operator: Operator, member: Endpoint, limited: Command, table: LiveTable
) -> None:
    def check_kills() -> None:
        if kills := oom_kills(limited):
            raise Failed(f"the kernel killed {kills} processes at {options.memory} MiB")

    def wait_for_log(revision: int) -> None:
        def is_saved() -> bool:
            check_kills()
            return logged_revision(operator) >= revision

        operator.wait(f"the delta log has revision {revision}", is_saved, 300)

    def memory() -> float:
        pids = Path(limited[-1]).read_text().split()
        return sum(anonymous_mib(int(pid)) for pid in pids)

    def step(name: str, work: Callable[[], object]) -> None:
        with sampled(memory, 0.02) as sizes:
            seconds = timed(work)
        check_kills()
        table.add(name, {"Seconds": seconds, "MiB before": sizes[0], "Peak MiB": max(sizes)})

    def delete() -> None:
        if (count := Message(member.call("KV/DeleteRange", DATA)).numbers[2]) != options.keys:
            raise Failed(f"{count} keys were deleted instead of {options.keys}")
        wait_for_log(put(member, AFTER))

    operator.wait("the first backup is taken", operator.has_current_backup, 300)
    before = put(member, b"/before")
    wait_for_log(before)
    step("writer", delete)
    restore = json.dumps({"id": "a", "backup": "latest", "revision": before + 2})
    # The operator would remove a snapshot that no spec asks for. Stopped, it keeps its memory.
    if operator.process:
        operator.process.send_signal(signal.SIGSTOP)
    # A whole restore would start the new member within the limit too.
    prepare = operator.command("backup", "prepare", CLUSTER, "--restore", restore)
    step("restore", lambda: run(*limited, *prepare))
    prepared = operator.read("restore/state.json")["body"]
    check_snapshot(options, operator.path(prepared["snapshot"]))


def one_run(options: Namespace, kind: str) -> None:
    with contextlib.ExitStack() as stack:
        limited = stack.enter_context(memory_limit(options.memory))
        operator = stack.enter_context(new_operator(options))
        spec: Json = {"replicas": 1, "network": {"basePort": free_ports(20)}}
        operator.bring_up({CLUSTER: spec})
        member = operator.leader()
        operator.leave_members()
        fill(member, range(options.keys), lambda: b"v", lambda index: b"/data/%034d" % index)
        if kind == "external":
            spec = {"external": {"endpoints": [f"http://{member.host}:{member.port}"]}}
            operator = stack.enter_context(new_operator(options))
        continuous = {"enabled": True, "flushInterval": "1s"}
        spec["backup"] = {"store": operator.store(), "schedule": "", "continuous": continuous}
        operator.declare({CLUSTER: spec})
        operator.start(limited)
        table = LiveTable(f"{options.keys:,} keys, {kind}")
        delete_and_restore(options, operator, member, limited, table)


def configure(parser: ArgumentParser) -> None:
    add_bin(parser)
    add_count(parser, "--keys", 1_000_000, "keys of 40 bytes")
    add_count(parser, "--memory", 128, "the limit in MiB")
    parser.add_argument("--only", choices=["embedded", "external"])


def measure(options: Namespace) -> None:
    for kind in [options.only] if options.only else ["embedded", "external"]:
        one_run(options, kind)
