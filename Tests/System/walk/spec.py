"""The fields that the walk edits, and which of their values can work on the lab."""

import os
from dataclasses import dataclass

from . import Json

NODES = ("node1", "node2", "node3")
POOLS = {"all": NODES, "new": NODES, "small": NODES[:2], **{node: (node,) for node in NODES}}
POOL_LABEL = "walk.kube-lab.test/"
IMAGES = (
    os.environ.get("E2E_IMAGE", "etcd-operator:e2e"),
    os.environ.get("E2E_UPGRADE_IMAGE", "etcd-operator:e2e-upgrade"),
)
CLASSES = ("local", "local-walk")
CLASS_WITHOUT_DRIVER = "walk-no-driver"
ACCOUNTS = ("default", "etcd")
CONFIG_MAPS = ("first", "second")
CPU = "10m"
MEMORY = ("48Mi", "64Mi")
MEMORY_QUOTA = "1Gi"
STORE = "store"
PRIORITY_CLASS = "walk-high"
# Stalled comes after their sum. On a loaded machine, a Pod may need 15 s to restart.
HEALING = {"nodeTimeout": "15s", "unhealthyAfter": "15s", "replaceAfter": "25s"}


@dataclass(frozen=True)
class Spec:
    replicas: int
    pool: str
    anti_affinity: str = "Required"
    storage_class: str = CLASSES[0]
    cpu: str = CPU
    memory: str = MEMORY[0]
    image: str = IMAGES[0]
    config_map: str | None = None
    account: str = ACCOUNTS[0]
    priority_class: str | None = None
    # The ID and the revision.
    restore: tuple[str, int] | None = None

    @property
    def node_selector(self) -> Json:
        return {POOL_LABEL + self.pool: "true"}

    @property
    def requests(self) -> Json:
        return {"cpu": self.cpu, "memory": self.memory}

    def fits_pool(self) -> bool:
        needed = self.replicas if self.anti_affinity == "Required" else 1
        return len(POOLS.get(self.pool, ())) >= needed

    def is_right(self, provided: set[str]) -> bool:
        """Whether it can run without a cordon. `provided` names the objects created on the way."""
        return (
            self.fits_pool()
            and self.storage_class in (*CLASSES, *provided)
            and self.cpu == CPU
            and self.memory in MEMORY
            and self.image in IMAGES
            and self.config_map in (None, *CONFIG_MAPS)
            and self.account in (*ACCOUNTS, *provided)
        )

    def changes_from(self, old: "Spec") -> str:
        before = vars(old)
        return " ".join(f"{key}={new}" for key, new in vars(self).items() if new != before[key])

    def render(self) -> Json:
        pod: Json = {
            "nodeSelector": self.node_selector,
            "antiAffinity": self.anti_affinity,
            "resources": {"requests": self.requests},
            "serviceAccountName": self.account,
        }
        if self.config_map:
            pod["volumes"] = [{"name": "extra", "configMap": {"name": self.config_map}}]
            pod["volumeMounts"] = [{"name": "extra", "mountPath": "/extra"}]
        if self.priority_class:
            pod["priorityClassName"] = self.priority_class
        restore = self.restore and {"id": self.restore[0], "to": {"revision": self.restore[1]}}
        return {
            **({"restore": restore} if restore else {}),
            "replicas": self.replicas,
            "image": self.image,
            "tls": {"mode": "Disabled"},
            "storage": {"storageClassName": self.storage_class},
            "pod": pod,
            "workPod": {"resources": {"requests": {"cpu": CPU, "memory": MEMORY[0]}}},
            "healing": HEALING,
            "backup": {
                "schedule": "@daily",
                "continuous": {"enabled": True, "flushInterval": "2s"},
                "store": {"pvc": {"claimName": STORE}},
            },
        }
