"""Declares clusters in a temporary namespace of kubectl's current cluster."""

import contextlib
import json
import os
from collections.abc import Iterator

from . import Json
from .commands import run
from .resources import CLUSTER, manifest
from .rpc import Endpoint


class Namespace:
    """Declares and observes clusters as `local.Operator` does, so a measurement can use either."""

    def __init__(self, name: str) -> None:
        # Part of the command line of each member, agent and job.
        self.marker = name

    def kubectl(self, *arguments: str, text: str = "") -> str:
        return run("kubectl", "--namespace", self.marker, *arguments, text=text)

    def _apply(self, items: list[Json]) -> None:
        listed = {"apiVersion": "v1", "kind": "List", "items": items}
        self.kubectl("apply", "-f", "-", text=json.dumps(listed))

    def declare(self, specs: dict[str, Json]) -> None:
        self._apply([manifest(name, spec) for name, spec in specs.items()])

    def store(self, cluster: str, capacity: str) -> Json:
        """Creates a volume for the cluster's backups."""
        name, resources = f"store-{cluster}", {"requests": {"storage": capacity}}
        claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name}}
        self._apply([claim | {"spec": {"accessModes": ["ReadWriteOnce"], "resources": resources}}])
        return {"pvc": {"claimName": name}}

    def statuses(self) -> dict[str, Json]:
        items = json.loads(self.kubectl("get", "etcdclusters", "-o", "json"))["items"]
        return {item["metadata"]["name"]: item.get("status", {}) for item in items}

    def status(self) -> Json:
        return self.statuses()[CLUSTER]

    def endpoints(self) -> list[Endpoint]:
        address = self.kubectl("get", "service", CLUSTER, "-o", "jsonpath={.spec.clusterIP}")
        return [Endpoint(2379, address)]


@contextlib.contextmanager
def temporary_namespace() -> Iterator[Namespace]:
    name = f"measure-{os.getpid()}"
    run("kubectl", "create", "namespace", name)
    try:
        yield Namespace(name)
    finally:
        run("kubectl", "delete", "namespace", name)
