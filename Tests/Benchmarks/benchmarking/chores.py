"""Jobs that an administrator runs on a cluster that holds a data set. Each is one operation."""

import contextlib
import re
import shutil
from collections.abc import Callable, Iterator
from pathlib import Path

from . import MIB, Failed, maintenance, users
from .cluster import PORTS_PER_MEMBER, Cluster, identity_flags
from .commands import output_of, started
from .datasets import OBJECTS
from .generators import Load
from .jobs import Work
from .network import is_free
from .processes import anonymous_mib, cores
from .rpc import Message
from .traffic import ABSENT, SERIALIZABLE, require_keys
from .waiting import LIMIT, sampled, timed, wait

Chore = Callable[..., contextlib.AbstractContextManager[Work]]


def snapshot_file(cluster: Cluster) -> Path:
    return cluster.setup.scratch / "cluster/snapshot.db"


def save_snapshot(cluster: Cluster) -> None:
    setup = cluster.setup
    command = [str(setup.etcdctl), *setup.client_flags([cluster.leader], users.ROOT)]
    with started([*command, "snapshot", "save", snapshot_file(cluster)]) as process:
        output_of("etcdctl", process, LIMIT)


def spare_port(cluster: Cluster) -> int:
    """The client port for one more member."""
    first = cluster.ports[-1] + PORTS_PER_MEMBER
    if not all(map(is_free, range(first, first + PORTS_PER_MEMBER))):
        raise Failed(f"the ports from {first} are not free; choose others with --port")
    return first


@contextlib.contextmanager
def save(cluster: Cluster, _: int, keys: int) -> Iterator[Work]:
    file = snapshot_file(cluster)
    file.unlink(missing_ok=True)
    yield lambda: Load(1, timed(lambda: save_snapshot(cluster)), None, cores=cores())
    with started([cluster.server.offline_tool, "snapshot", "status", "-w", "json", file]) as tool:
        status = output_of("snapshot status", tool, LIMIT)
    found = re.search(r'"totalKey":\s*(\d+)', status)
    if not found or int(found[1]) < keys:
        raise Failed(f"the snapshot has fewer than {keys} keys: {status[-200:]}")


@contextlib.contextmanager
def restore(cluster: Cluster, _: int, keys: int) -> Iterator[Work]:
    """The server's own tool restores the server's own snapshot. The result is then started."""
    file, port = snapshot_file(cluster), spare_port(cluster)
    if not file.exists():
        save_snapshot(cluster)
    copy = Cluster(cluster.setup, cluster.server, 1)
    copy.ports = [port]
    command = [str(cluster.server.offline_tool), "snapshot", "restore", str(file)]

    def work() -> Load:
        with (
            started([*command, *identity_flags(copy, port)]) as process,
            sampled(lambda: anonymous_mib(process.pid), 0.02) as sizes,
        ):
            seconds = timed(lambda: output_of("snapshot restore", process, LIMIT))
        return Load(1, seconds, None, command_peak=MIB * max(sizes))

    try:
        yield work
        copy.launch(port)
        copy.wait_for_leader()
        require_keys(copy.leader.client, OBJECTS, keys)
    finally:
        copy.kill(*copy.members)
        if (directory := cluster.setup.data_directory(port)).exists():
            shutil.rmtree(directory)


@contextlib.contextmanager
def learner(cluster: Cluster, _: int, keys: int) -> Iterator[Work]:
    """From the start of a learner until it serves the leader's revision.

    A learner of etcd serves only after it has published its URLs. If that request gets no response,
    it waits 7 s before it tries again, however early it has the data.
    """
    port, revision = spare_port(cluster), cluster.leader.status().revision
    endpoint = cluster.setup.endpoint(port)

    def has_caught_up() -> bool:
        cluster.check_running()
        response = endpoint.attempt("KV/Range", ABSENT + SERIALIZABLE)
        return response is not None and Message(response).child(1).numbers[3] >= revision

    def catch_up() -> None:
        cluster.launch(port, "--initial-cluster-state=existing").is_learner = True
        wait("the learner has the data", has_caught_up, cluster.setup.timeout, step=0.05)

    member_id = maintenance.add_learner(cluster, port)
    cluster.ports.append(port)
    try:
        yield lambda: Load(1, timed(catch_up), None)
        require_keys(endpoint, OBJECTS, keys, SERIALIZABLE)
    finally:
        cluster.kill(*(member for member in cluster.members if member.port == port))
        cluster.ports.remove(port)
        maintenance.remove(cluster, port, member_id)


@contextlib.contextmanager
def defragment(cluster: Cluster, _: int, keys: int) -> Iterator[Work]:
    leader = cluster.leader
    yield lambda: Load(1, timed(lambda: leader.call("Maintenance/Defragment", b"")), None)
    require_keys(leader.client, OBJECTS, keys)
