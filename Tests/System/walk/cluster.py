"""An EtcdCluster in a namespace of its own."""

import re
import subprocess

import benchmarking
from benchmarking.waiting import wait

from . import Failed, Json, log
from .edits import first_spec
from .lab import Lab, Refused
from .spec import ACCOUNTS, CONFIG_MAPS, MEMORY_QUOTA, STORE, Spec
from .status import Status

API_VERSION = "etcd-operator.dev/v1alpha1"
NAME = "db"


class Cluster:
    def __init__(self, lab: Lab, members: int) -> None:
        self.lab = lab
        self.members = members
        self.spec = first_spec(members)
        # The missing objects that the walk has created.
        self.provided: set[str] = set()
        self.shown = ""
        metadata = {"generateName": f"walk{members}-"}
        self.namespace = lab.create_temporary("/api/v1/namespaces", {"metadata": metadata})
        self.prepare_namespace()
        clusters = f"/apis/{API_VERSION}/namespaces/{self.namespace}/etcdclusters"
        self.path = f"{clusters}/{NAME}"
        header = {"apiVersion": API_VERSION, "kind": "EtcdCluster", "metadata": {"name": NAME}}
        self.status = Status(lab.request("POST", clusters, {**header, "spec": self.spec.render()}))

    def prepare_namespace(self) -> None:
        self.create("resourcequotas", "memory", spec={"hard": {"requests.memory": MEMORY_QUOTA}})
        self.create("serviceaccounts", ACCOUNTS[1])
        for name in CONFIG_MAPS:
            self.create("configmaps", name)
        claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        self.create("persistentvolumeclaims", STORE, spec=claim)

        def admits_pods() -> object:
            """The API server refuses Pods until both are there."""
            return (
                "default" in self.items("serviceaccounts")
                and self.items("resourcequotas")["memory"]["status"].get("used")
            )

        problem = f"{self.namespace} lacks its ServiceAccount or its quota's status"
        try:
            wait(problem, admits_pods, 60, step=0.5)
        except benchmarking.Failed:
            raise Failed(problem) from None

    def create(self, kind: str, name: str, **fields: Json) -> None:
        body = {"metadata": {"name": name}, **fields}
        self.lab.request("POST", f"/api/v1/namespaces/{self.namespace}/{kind}", body)

    def delete(self, kind: str, name: str) -> None:
        self.lab.request("DELETE", f"/api/v1/namespaces/{self.namespace}/{kind}/{name}")

    def try_eviction(self, pod: str) -> bool:
        body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
        path = f"/api/v1/namespaces/{self.namespace}/pods/{pod}/eviction"
        try:
            self.lab.request("POST", path, body)
        except Refused:
            return False
        return True

    def items(self, kind: str) -> dict[str, Json]:
        return self.lab.items(f"/api/v1/namespaces/{self.namespace}/{kind}")

    def log(self, text: str) -> None:
        log(f"[{self.members}] {text}")

    @property
    def is_right(self) -> bool:
        return self.spec.is_right(self.provided)

    def apply(self, spec: Spec, why: str) -> None:
        self.log(f"{why}: {spec.changes_from(self.spec)}")
        patch: Json = {"op": "replace", "path": "/spec", "value": spec.render()}
        self.status = Status(self.lab.request("PATCH", self.path, [patch]))
        self.spec = spec

    def provide_account(self) -> None:
        self.log(f"create ServiceAccount {self.spec.account}")
        self.create("serviceaccounts", self.spec.account)
        self.provided.add(self.spec.account)

    def provide_class(self) -> None:
        self.log(f"create StorageClass {self.spec.storage_class}")
        self.lab.create_class(self.spec.storage_class)
        self.provided.add(self.spec.storage_class)

    def refresh(self) -> None:
        """Reads the status, and prints it if more than durations and revisions have changed."""
        self.status = Status(self.lab.request("GET", self.path))
        gist = re.sub(r"\d+ ?[smh]\b|\d{3,}", "", str(self.status))
        if gist != self.shown:
            self.log(f"  {self.status}")
        self.shown = gist

    def print_diagnostics(self) -> None:
        for what in ("pods,pvc -o wide", "etcdclusters -o yaml", "events --sort-by=.lastTimestamp"):
            command = f"kubectl get {what} -n {self.namespace} --request-timeout=10s"
            print(f"== {command}", flush=True)
            # kubectl prints its own error, which must not replace the walk's.
            subprocess.run(command.split(), check=False)
