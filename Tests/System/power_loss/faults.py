"""The kinds of round. Each cuts the power at some point, and ends with all members serving."""

import os
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from benchmarking.commands import run

from . import RequestError
from .cluster import Cluster
from .members import Member, encode
from .membership import membership

Fault = Callable[[Cluster], None]


def everyone(cluster: Cluster) -> None:
    leader, *followers = cluster.roles()
    cluster.cut(cluster.members)
    cluster.recover(cluster.rng.choice([followers, [leader]]))


def leader_only(cluster: Cluster) -> None:
    leader = cluster.roles()[0]
    cluster.stall_during(cluster.rng.choice(leader.drives), 0)
    cluster.cut([leader])
    cluster.recover()


def stall_and_cut(cluster: Cluster, stalled: list[Member], victims: list[Member]) -> None:
    for member in stalled:
        drive = cluster.rng.choice([member.wal, member.wal, member.data])
        drive.stall()
        cluster.notes.append(f"stall {drive.mount.name}")
    time.sleep(cluster.rng.choice([0.2, 0.5, 1, 2, 5]))
    cluster.cut(victims)
    if len(victims) < len(cluster.members):
        cluster.pause(0, 3)
        if cluster.rng.random() < 0.5:
            cluster.cut([member for member in cluster.members if member not in victims])
    cluster.recover(stalled)


def stalled_leader(cluster: Cluster) -> None:
    leader, one, other = cluster.roles()
    victims = cluster.rng.choice([[leader], [one], [leader, one], [one, other], cluster.members])
    stall_and_cut(cluster, [leader], victims)


def stalled_follower(cluster: Cluster) -> None:
    leader, one, other = cluster.roles()
    victims = cluster.rng.choice(
        [[leader], [other], [leader, one], [leader, other], cluster.members]
    )
    stall_and_cut(cluster, [one], victims)


def stalled_majority(cluster: Cluster) -> None:
    stall_and_cut(cluster, cluster.rng.sample(cluster.members, 2), cluster.members)


def compaction(cluster: Cluster) -> None:
    def compact() -> None:
        revision = cluster.history.audited
        cluster.members[0].call("kv/compaction", {"revision": revision, "physical": True}, 10)
        cluster.history.compacted = revision

    member = cluster.rng.choice(cluster.members)
    cluster.stall_during(member.data, cluster.rng.randrange(10), compact)
    cluster.cut(cluster.rng.choice([[member], cluster.members]))
    cluster.recover([member])


def defragmentation(cluster: Cluster) -> None:
    member = cluster.rng.choice(cluster.members)
    defragment = partial(member.call, "maintenance/defragment", {}, 30)
    cue = (member, "defragmenting")
    cluster.stall_during(member.data, cluster.rng.randrange(6), defragment, cue)
    cluster.cut(cluster.rng.choice([[member], cluster.members]))
    cluster.note_leftovers(member)
    cluster.recover([member])


def snapshot(cluster: Cluster) -> None:
    """The power fails while a follower receives or installs a snapshot."""
    leader, member, _ = cluster.roles()
    cluster.cut([member])
    # A leader keeps its log for a follower that it knows to be behind, so replace it too.
    goal = cluster.history.revision + 350
    cluster.retry("350 writes", lambda: cluster.history.revision >= goal)
    cluster.cut([leader])
    cluster.serve([other for other in cluster.members if other is not member])
    member.power_on()
    if cluster.rng.random() < 0.25:
        cluster.stall_during(member.data, cluster.rng.randrange(4, 16), member.start)
    else:
        cue = (member, "applying snapshot")
        cluster.stall_during(member.data, cluster.rng.randrange(6), member.start, cue)
    cluster.cut(cluster.rng.choice([[member], cluster.members]))
    cluster.note_leftovers(member)
    cluster.recover([member])


def rollover(cluster: Cluster) -> None:
    """The power fails while a member ends one WAL segment and begins the next."""
    leader, member = cluster.roles()[0], cluster.rng.choice(cluster.members)
    # A transaction that fails fills the WAL, but not the database.
    never = {"key": encode("none"), "target": "MOD", "mod_revision": 1}
    put = {"key": encode("none"), "value": encode(os.urandom(1_000_000))}

    def fill(megabytes: int) -> None:
        for _ in range(megabytes):
            with suppress(RequestError):
                leader.call("kv/txn", {"compare": [never], "success": [{"request_put": put}]})

    def free_bytes() -> int:
        segment = max(run("find", member.wal.mount, "-name", "*.wal").split())
        measure = "import sys; print(len(open(sys.argv[1], 'rb').read().rstrip(bytes(1))))"
        return 64_000_000 - int(run(sys.executable, "-c", measure, segment))

    for _ in range(8):
        if (megabytes := free_bytes() // 1_000_000) == 0:
            break
        fill(megabytes - 1 or 1)
    cluster.stall_during(member.wal, cluster.rng.randrange(12), lambda: fill(1))
    cluster.cut(cluster.rng.choice([[member], cluster.members]))
    member.wal.power_on()
    sizes = run("find", member.wal.mount, "-name", "*.wal", "-printf", "%f:%s ").split()
    cluster.notes.append(" ".join(sorted(sizes)[-2:]))
    cluster.recover([member])


def bootstrap(cluster: Cluster) -> None:
    """The power fails during a member's first start."""
    member, *others = cluster.rng.sample(cluster.members, 3)
    for other in others:
        other.start()
    member.power_on()
    cluster.stall_during(cluster.rng.choice(member.drives), cluster.rng.randrange(20), member.start)
    cluster.cut(cluster.rng.choice([[member], cluster.members]))
    cluster.recover([member])


def restart(cluster: Cluster) -> None:
    """The power fails while a member starts after a power cut or a kill."""
    member = cluster.rng.choice(cluster.members)
    if cluster.rng.random() < 0.5:
        member.kill()
    else:
        cluster.cut([member])
    member.power_on()
    cluster.stall_during(cluster.rng.choice(member.drives), cluster.rng.randrange(8), member.start)
    cluster.cut(cluster.members)
    cluster.recover([member])


# The order of the rounds, which repeats. A single stalled drive has the most variants.
SCHEDULE: list[Fault] = [
    *(everyone, stalled_leader, stalled_follower, leader_only, compaction, stalled_majority),
    *(snapshot, stalled_leader, defragmentation, stalled_follower, restart, membership, rollover),
]
KINDS = {fault.__name__: fault for fault in SCHEDULE}
