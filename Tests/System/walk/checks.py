"""What must hold all the time, and what must hold once a cluster is Ready."""

import json
from collections.abc import Iterator
from itertools import pairwise

from . import Failed, Json, now
from .client import Client
from .spec import POOLS, Spec
from .status import Status

# The longest time without a write, in seconds. For three members, it allows for an election and
# for requests that time out on a loaded machine.
PAUSE_OF_THREE = 8
PAUSE_OF_ONE = 60
PAUSE_OF_RESTORE = 30


class Invariants:
    """Judges everything that the client has observed since the last call."""

    def __init__(self, client: Client, replicas: int) -> None:
        self.client = client
        self.writes = len(client.acknowledged)
        self.lists = len(client.voters)
        self.right_since = now()
        self.expect(replicas)

    def expect(self, replicas: int) -> None:
        self.replicas = replicas
        self.fewest_voters = replicas
        self.pause = PAUSE_OF_ONE if replicas == 1 else PAUSE_OF_THREE
        self.is_restoring = False

    def allow_restore(self) -> None:
        """It may cost the old cluster one follower, and the new one may begin with one member."""
        self.allow_removal()
        self.pause = max(self.pause, PAUSE_OF_RESTORE)
        self.is_restoring = True

    def allow_removal(self) -> None:
        self.fewest_voters = max(1, self.replicas - 1)

    def check(self, is_right: bool) -> None:
        for voters in self.client.voters[self.lists :]:
            is_new = set(voters).isdisjoint(self.client.voters[self.lists - 1])
            if self.is_restoring and is_new:
                self.fewest_voters = 1
            self.lists += 1
            if len(voters) < self.fewest_voters:
                raise Failed(f"the voters fell to {voters}, below {self.fewest_voters}")
        # A mistake may stop a single member, so its time counts from the correction.
        if not is_right:
            self.right_since = now()
        since = self.right_since if self.replicas == 1 else 0.0
        times = [write.time for write in self.client.acknowledged[self.writes - 1 :]]
        self.writes += len(times) - 1
        for start, end in pairwise([*times, now()]):
            if end - max(start, since) > self.pause:
                error = self.client.last_error
                raise Failed(f"no write succeeded for {end - start:.0f} s; last error: {error}")


def check_stall(status: Status) -> None:
    if not status.holds("Stalled"):
        return
    plan = status.fields.get("plan", {})
    # A halt stalls at once, while the member that was rolled back is still on its way.
    if plan.get("waitingFor") and status.conditions["Stalled"].get("reason") != "RolloutHalted":
        raise Failed(f"the cluster is Stalled, but its plan waits for {plan['waitingFor']}")
    if "preemption" in (json.dumps(plan) + status.message("Stalled")).lower():
        raise Failed("Stalled or the plan quotes the scheduler's text on preemption")


def differences(
    spec: Spec, voters: list[str], pods: dict[str, Json], claims: dict[str, Json]
) -> Iterator[str]:
    """How etcd's voters, the member Pods and their PVCs differ from the spec."""
    live = {name: pod for name, pod in pods.items() if "deletionTimestamp" not in pod["metadata"]}
    if len(voters) != spec.replicas or sorted(live) != voters:
        yield f"{spec.replicas} replicas have the voters {voters} and the Pods {sorted(live)}"
    nodes = [pod["spec"].get("nodeName") for pod in live.values()]
    is_required = spec.anti_affinity == "Required"
    if is_required and len(set(nodes)) < len(nodes):
        yield f"members share a node: {nodes}"
    if not set(nodes) <= set(POOLS.get(spec.pool, ())):
        yield f"members are outside the pool {spec.pool}: {nodes}"
    for name, pod in live.items():
        own = pod["spec"]
        container = {each["name"]: each for each in own["containers"]}["member"]
        volumes = {each["name"]: each for each in own["volumes"]}
        claim = claims.get(volumes["data"]["persistentVolumeClaim"]["claimName"], {})
        config_map = volumes.get("extra", {}).get("configMap", {})
        rules = own.get("affinity", {}).get("podAntiAffinity", {})
        repels = "requiredDuringSchedulingIgnoredDuringExecution" in rules
        for field, found, wanted in (
            ("phase", pod["status"].get("phase"), "Running"),
            ("node selector", own.get("nodeSelector"), spec.node_selector),
            ("required anti-affinity", repels, is_required),
            ("storage class", claim.get("spec", {}).get("storageClassName"), spec.storage_class),
            ("requests", container["resources"].get("requests"), spec.requests),
            ("image", container["image"], spec.image),
            ("ConfigMap", config_map.get("name"), spec.config_map),
            ("PriorityClass", own.get("priorityClassName"), spec.priority_class),
            ("ServiceAccount", own.get("serviceAccountName"), spec.account),
        ):
            if found != wanted:
                yield f"{name} has {field} {found} instead of {wanted}"
