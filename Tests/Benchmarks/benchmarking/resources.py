"""Builds the operator's resources, and interprets an EtcdCluster's status."""

from . import Json

GROUP = "etcd-operator.dev/v1alpha1"
# The cluster of a measurement that needs only one.
CLUSTER = "db"


def manifest(name: str, spec: Json, kind: str = "EtcdCluster") -> Json:
    """A cluster whose spec has no `tls` is plaintext, since most clients here have none."""
    if kind == "EtcdCluster" and "external" not in spec:
        spec = {"tls": {"mode": "Disabled"}} | spec
    return {"apiVersion": GROUP, "kind": kind, "metadata": {"name": name}, "spec": spec}


def true_since(status: Json, condition: str) -> str | None:
    """The time of the condition's last transition, or None if it is not true."""
    for each in status.get("conditions", []):
        if (each["type"], each["status"]) == (condition, "True"):
            return str(each["lastTransitionTime"])
    return None


def is_ready(status: Json) -> bool:
    return true_since(status, "Ready") is not None


def is_steady(status: Json) -> bool:
    """Ready, and the operator has nothing left to do."""
    plan = status.get("plan", {})
    is_busy = plan.get("next") or plan.get("waitingFor")
    return is_ready(status) and status["phase"] == "Running" and not is_busy


def healthy_voters(status: Json) -> set[str]:
    return {
        member["name"]
        for member in status.get("members", [])
        if member["role"] in ("Leader", "Follower") and member["health"] == "Healthy"
    }


def has_backups(status: Json, count: int) -> bool:
    """The store has at least `count` backups, and no other is in progress."""
    backup = status.get("backup", {})
    return backup.get("count", 0) >= count and "underWay" not in backup
