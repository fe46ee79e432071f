"""What an administrator does to the members of a cluster that has no operator."""

import os
import shutil
import time
from pathlib import Path

from . import Failed
from .cluster import Cluster, Member
from .rpc import Message, field
from .traffic import SERIALIZABLE
from .waiting import wait


def retry(cluster: Cluster, member: Member, method: str, request: bytes) -> Message:
    deadline = time.monotonic() + cluster.setup.timeout
    while (response := member.endpoint.attempt(method, request)) is None:
        cluster.check_running()
        if time.monotonic() > deadline:
            raise Failed(f"{method} still fails after {cluster.setup.timeout:g} s")
        time.sleep(0.05)
    return Message(response)


def wait_until_serving(cluster: Cluster, member: Member, key: bytes) -> None:
    if not retry(cluster, member, "KV/Range", field(1, key)).parts[2]:
        raise Failed(f"the member on port {member.port} serves without the data")


def evict_from_page_cache(directory: Path) -> None:
    for path in filter(Path.is_file, directory.rglob("*")):
        with path.open("rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def remove(cluster: Cluster, port: int, member_id: int) -> None:
    """Removes a member that was killed, and its data."""
    retry(cluster, cluster.leader, "Cluster/MemberRemove", field(1, member_id))
    shutil.rmtree(cluster.setup.data_directory(port))


def add_learner(cluster: Cluster, port: int) -> int:
    """Returns its ID."""
    request = field(1, cluster.setup.url(port + 1).encode()) + field(2, 1)
    return retry(cluster, cluster.leader, "Cluster/MemberAdd", request).child(2).numbers[1]


def join(cluster: Cluster, port: int, member_id: int, key: bytes) -> Member:
    """Starts a learner, and returns when it serves `key` as a voter."""
    learner = cluster.launch(port, "--initial-cluster-state=existing")
    # As the operator does, promote it only once it serves: one voter alone would stall.
    wait(
        "the learner has the data",
        lambda: retry(cluster, learner, "KV/Range", field(1, key) + SERIALIZABLE).parts[2],
        cluster.setup.timeout,
        step=0.05,
    )
    retry(cluster, cluster.leader, "Cluster/MemberPromote", field(1, member_id))
    wait_until_serving(cluster, learner, key)
    return learner
