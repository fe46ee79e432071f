"""Takes one cluster from an edit back to Ready, as a user would.

The generators yield to wait. Before they resume, the status is read and the invariants are checked.
"""

from collections.abc import Iterator

from . import Failed, advice, now
from .checks import Invariants, differences
from .cluster import Cluster
from .deck import Round
from .edits import edits_of
from .lab import Cordon

WORK_CLAIMS = "etcd-operator.dev/role%3Dwork,!etcd-operator.dev/trash"

# All in seconds.
ACCOUNT_DELAY = 5
# A stall that is shorter may describe the previous spec.
READING_TIME = 2
# For the operator to notice a remedy, and to publish its next status.
REACTION_TIME = 30
# From Ready until the Pods match, and the backups have a new write.
PROOF_TIME = 90
# From the user's last action until the step is done.
TIMEOUT = 420


def pause(seconds: float) -> Iterator[None]:
    end = now() + seconds
    while now() < end:
        yield


class Step:
    def __init__(self, cluster: Cluster, invariants: Invariants, cordon: Cordon) -> None:
        self.cluster = cluster
        self.invariants = invariants
        self.client = invariants.client
        self.cordon = cordon
        self.before = cluster.spec
        self.commands: set[str] = set()
        self.has_reverted = False
        # The step may stall although the spec is right, and no node is cordoned.
        self.needs_help = False
        self.acted = now()

    def take(self, number: int, planned: Round) -> Iterator[None]:
        cluster, start = self.cluster, now()
        yield from self.cause(number, planned)
        yield from self.reach_ready()
        self.invariants.check(cluster.is_right)
        self.invariants.expect(cluster.spec.replicas)
        self.cordon.release(cluster.namespace)
        cluster.log(f"== step {number} ({planned}) passed in {now() - start:.0f} s")

    def cause(self, number: int, planned: Round) -> Iterator[None]:
        cluster = self.cluster
        spec = edits_of(self.before, cluster.members, f"{cluster.namespace}-{number}")[planned.edit]
        self.invariants.expect(min(self.before.replicas, spec.replicas))
        cluster.apply(spec, planned.edit)
        if planned.revert_after is not None:
            yield from pause(planned.revert_after)
            self.revert("revert early")
        elif planned.edit == "account-late":
            yield from pause(ACCOUNT_DELAY)
            cluster.provide_account()

    def reach_ready(self) -> Iterator[None]:
        cluster = self.cluster
        may_help = self.needs_help or self.cordon.node is not None or not cluster.is_right
        while True:
            yield from self.poll()
            if cluster.status.holds("Stalled"):
                yield from self.end_stall(may_help)
                continue
            # The proof starts over if the cluster does not stay Ready.
            since, written = now(), len(self.client.acknowledged)
            while cluster.status.holds("Ready") and not cluster.status.holds("Stalled"):
                if not (lacking := self.lacking_proof(written)):
                    return
                if now() - max(since, self.acted) > PROOF_TIME:
                    raise Failed(f"the cluster is Ready, but {lacking}")
                yield from self.poll()

    def poll(self) -> Iterator[None]:
        """Waits for the next status, and uncordons if that is advised."""
        yield
        if now() - self.acted > TIMEOUT:
            raise Failed(f"the step is not done after {TIMEOUT} s: {self.cluster.status}")
        status = self.cluster.status
        messages = status.message("Stalled") + status.message("BackupHealthy")
        if status.is_current and f"`kubectl uncordon {self.cordon.node}`" in messages:
            self.cluster.log("as advised: uncordon, once no other cluster's step needs the cordon")
            self.cordon.release(self.cluster.namespace)
            while self.cordon.node:
                yield
            self.acted = now()

    def end_stall(self, may_help: bool) -> Iterator[None]:
        cluster, start = self.cluster, now()
        while cluster.status.holds("Stalled"):
            message = cluster.status.message("Stalled")
            age = now() - max(start, self.acted)
            if may_help and age >= READING_TIME:
                # A right spec without a cordon must work. A revert would hide its dead end.
                is_hindered = self.cordon.node is not None or not cluster.is_right
                is_stale = self.acted > start - READING_TIME and age < REACTION_TIME
                if advice.follow(message, cluster, self.invariants, self.commands):
                    self.acted = now()
                elif is_hindered and not is_stale and not self.has_reverted:
                    self.revert("revert")
            if age > REACTION_TIME and now() - self.acted > REACTION_TIME:
                kind = "advice or a revert ended in a stall" if may_help else "a right spec stalled"
                raise Failed(f"{kind}: {message}")
            yield from self.poll()

    def revert(self, why: str) -> None:
        self.cluster.apply(self.before, why)
        self.has_reverted = True
        self.acted = now()

    def lacking_proof(self, written: int) -> str | None:
        """`written` counts the writes from before the cluster was Ready."""
        cluster, client, status = self.cluster, self.client, self.cluster.status
        if len(client.acknowledged) == written:
            return f"it accepts no write: {client.last_error}"
        revision = client.acknowledged[written].revision
        if not status.holds("BackupHealthy") or status.recoverable_revision < revision:
            return (
                f"its backups are unhealthy or lack revision {revision}; they reach "
                f"{status.recoverable_revision}: {status.message('BackupHealthy')}"
            )
        pods = cluster.items("pods?labelSelector=etcd-operator.dev/role%3Dmember")
        claims = cluster.items("persistentvolumeclaims")
        work = cluster.items("persistentvolumeclaims?labelSelector=" + WORK_CLAIMS).values()
        if (classes := [each["spec"]["storageClassName"] for each in work]) != [
            cluster.spec.storage_class
        ]:
            return f"the work Pod's PVCs have the classes {classes}"
        if found := list(differences(cluster.spec, client.voters[-1], pods, claims)):
            return "; ".join(found)
        if client.has_undone_writes():
            return "it has writes that a restore should have undone"
        if (lost := client.lost_writes()) is None:
            return f"it cannot be read: {client.last_error}"
        if lost:
            raise Failed(f"{len(lost)} acknowledged writes are lost, the first being {lost[0]}")
        return None
