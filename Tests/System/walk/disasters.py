"""The steps that are no edit of the Pods: restores, and what happens to Pods and nodes."""

import os
import subprocess
from collections.abc import Generator, Iterator
from dataclasses import replace

from . import Failed, Json, now
from .cluster import NAME
from .deck import Round
from .neighbour import Neighbour
from .step import TIMEOUT, Step, pause

MEMBERS = "pods?labelSelector=etcd-operator.dev/role%3Dmember"
WORK_POD = f"{NAME}-work"


def claim_of(pod: Json) -> str:
    volumes = {each["name"]: each for each in pod["spec"]["volumes"]}
    return str(volumes["data"]["persistentVolumeClaim"]["claimName"])


class Disaster(Step):
    def cause(self, number: int, planned: Round) -> Iterator[None]:
        name = planned.edit
        # A single member would be down, as the manual says.
        is_single = self.cluster.spec.replicas == 1
        if name == "restore":
            yield from self.restore(number)
        elif name == "work-pod-lost":
            yield from self.lose_work_pod()
        elif is_single:
            self.cluster.log(f"{name} spares a single member")
        elif name == "crowded-restore":
            yield from self.restore_beside_neighbour(number)
        elif name == "long-drain":
            yield from self.drain_for_long()
        else:
            yield from self.wipe_node()

    def restore(self, number: int) -> Iterator[None]:
        cluster = self.cluster
        revision = cluster.status.recoverable_revision
        # So that there are writes to undo.
        yield from pause(2)
        self.invariants.allow_restore()
        self.client.undone_after.append(revision)
        cluster.apply(replace(cluster.spec, restore=(f"walk-{number}", revision)), "restore")

    def restore_beside_neighbour(self, number: int) -> Iterator[None]:
        neighbour = Neighbour(self.cluster.lab)
        yield from neighbour.arrive()
        yield from self.restore(number)
        self.needs_help = True
        yield from self.reach_ready()
        neighbour.leave()

    def lose_work_pod(self) -> Iterator[None]:
        cluster = self.cluster
        pod = cluster.items("pods")[WORK_POD]
        cluster.log(f"delete {WORK_POD} and its PVC")
        cluster.delete("persistentvolumeclaims", claim_of(pod))
        cluster.delete("pods", WORK_POD)
        yield from self.await_end(pod)

    def drain_for_long(self) -> Iterator[None]:
        """The cordon lasts until the stalled status advises to lift it."""
        voters = self.client.voters[-1]
        yield from self.evict()
        yield from self.reach_ready()
        if self.client.voters[-1] != voters:
            raise Failed(f"the drain changed the voters from {voters} to {self.client.voters[-1]}")

    def wipe_node(self) -> Iterator[None]:
        """As an upgrade of the node does. The store's PVC stands for one that is elsewhere."""
        cluster, node = self.cluster, self.cordon.node
        pods = yield from self.evict()
        claims = cluster.items("persistentvolumeclaims")
        volumes = cluster.lab.items("/api/v1/persistentvolumes")
        for pod in pods:
            name = pod["metadata"]["name"]
            path = volumes[claims[claim_of(pod)]["spec"]["volumeName"]]["spec"]["local"]["path"]
            cluster.log(f"wipe the volume of {name}")
            inside = [os.environ["KUBE_LAB_COMMAND"], "node", str(node).removeprefix("node"), "--"]
            subprocess.run([*inside, "find", path, "-mindepth", "1", "-delete"], check=True)
            self.invariants.allow_removal()
            # The limit of one replacement an hour holds for a member that has joined since.
            self.needs_help = int(name.removeprefix(f"{NAME}-")) >= cluster.members
        self.cordon.release(cluster.namespace)
        while self.cordon.node:
            yield

    def evict(self) -> Generator[None, None, list[Json]]:
        """Evicts a member from the cordoned node, if that has one, and returns its Pod."""
        cluster = self.cluster
        members = cluster.items(MEMBERS).values()
        pods = [pod for pod in members if pod["spec"].get("nodeName") == self.cordon.node][:1]
        for pod in pods:
            cluster.log(f"evict {pod['metadata']['name']}")
            while not cluster.try_eviction(pod["metadata"]["name"]):
                yield from self.poll()
            yield from self.await_end(pod)
            while cluster.status.holds("Ready"):
                yield from self.poll()
        return pods

    def await_end(self, pod: Json) -> Iterator[None]:
        deadline = now() + TIMEOUT
        uid = pod["metadata"]["uid"]
        while any(each["metadata"]["uid"] == uid for each in self.cluster.items("pods").values()):
            if now() > deadline:
                raise Failed(f"Pod {pod['metadata']['name']} does not end")
            yield
