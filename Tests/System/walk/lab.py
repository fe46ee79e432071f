"""The lab's API server, and the objects that all clusters share."""

import http.client
import json
import os
import re
import ssl
from contextlib import ExitStack, closing
from pathlib import Path

from . import Failed, Json, log
from .spec import (
    CLASS_WITHOUT_DRIVER,
    CLASSES,
    NODES,
    POOL_LABEL,
    POOLS,
    PRIORITY_CLASS,
)


class Refused(Failed):
    """The API server asks to try again later."""


class Lab:
    """Acts as the administrator. `undo` takes back what it changes."""

    def __init__(self, undo: ExitStack) -> None:
        directory = Path(os.environ.get("KUBE_LAB", ""))
        config = directory / "kubeconfig"
        if not config.is_absolute() or os.environ.get("KUBECONFIG") != str(config):
            raise Failed("run it with `.ci/kube-lab exec --`, or run `.ci/kubernetes walk`")
        self.address = re.findall(r'server: "https://([^"]+)"', config.read_text())[0]
        self.tls = ssl.create_default_context(cafile=directory / "pki/ca.crt")
        self.tls.load_cert_chain(directory / "pki/admin.crt", directory / "pki/admin.key")
        self.undo = undo

    def request(self, method: str, path: str, body: Json | list[Json] | None = None) -> Json:
        kind = "json"
        if method == "PATCH":
            kind = "json-patch+json" if isinstance(body, list) else "merge-patch+json"
        text = None if body is None else json.dumps(body)
        connection = http.client.HTTPSConnection(self.address, context=self.tls, timeout=30)
        with closing(connection):
            connection.request(method, path, text, {"Content-Type": f"application/{kind}"})
            response = connection.getresponse()
            if response.status >= 400:
                error = Refused if response.status == 429 else Failed
                raise error(f"{method} {path}: {response.read().decode()}")
            result: Json = json.load(response)
        return result

    def items(self, path: str) -> dict[str, Json]:
        return {item["metadata"]["name"]: item for item in self.request("GET", path)["items"]}

    def create_temporary(self, path: str, body: Json) -> str:
        name: str = self.request("POST", path, body)["metadata"]["name"]
        self.undo.callback(self.request, "DELETE", f"{path}/{name}")
        return name

    def create_class(self, name: str, provisioner: str = "kube-lab/local") -> None:
        body = {
            "metadata": {"name": name},
            "provisioner": provisioner,
            "volumeBindingMode": "WaitForFirstConsumer",
        }
        self.create_temporary("/apis/storage.k8s.io/v1/storageclasses", body)

    def patch_node(self, node: str, patch: Json) -> None:
        self.request("PATCH", f"/api/v1/nodes/{node}", patch)

    def prepare(self) -> None:
        nodes = self.items("/api/v1/nodes")
        if set(nodes) != set(NODES) or any(node["spec"].get("taints") for node in nodes.values()):
            raise Failed("the lab must have exactly three nodes, without cordons or taints")
        self.create_class(CLASSES[1])
        self.create_class(CLASS_WITHOUT_DRIVER, "missing.kube-lab.test")
        priority = {"metadata": {"name": PRIORITY_CLASS}, "value": 1000}
        self.create_temporary("/apis/scheduling.k8s.io/v1/priorityclasses", priority)
        for node in NODES:
            keys = [POOL_LABEL + pool for pool, members in POOLS.items() if node in members]
            self.patch_node(node, {"metadata": {"labels": dict.fromkeys(keys, "true")}})
            plain = {"metadata": {"labels": dict.fromkeys(keys)}, "spec": {"unschedulable": None}}
            self.undo.callback(self.patch_node, node, plain)


class Cordon:
    """A round's cordon, if `node` is set.

    It lasts until each cluster has finished its step or has advised to uncordon. One cluster's
    advice therefore never rescues the other, and the faster one does not decide the outcome.
    """

    def __init__(self, lab: Lab, node: str | None, holders: set[str]) -> None:
        self.lab = lab
        self.node = node
        self.holders = holders
        if node:
            log(f"cordon {node}")
            lab.patch_node(node, {"spec": {"unschedulable": True}})

    def release(self, holder: str) -> None:
        self.holders.discard(holder)
        if self.node and not self.holders:
            log(f"uncordon {self.node}")
            self.lab.patch_node(self.node, {"spec": {"unschedulable": None}})
            self.node = None
