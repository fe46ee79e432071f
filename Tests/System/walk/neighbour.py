"""Another workload, which fills the nodes and waits for any room that is freed."""

from collections.abc import Iterator

from . import Failed, Json, log, now
from .lab import Lab
from .spec import MEMORY, NODES

UNITS = {"Ki": 1 << 10, "Mi": 1 << 20, "Gi": 1 << 30}
WAITING_PODS = 3
# For the nodes to fill, in seconds.
TIMEOUT = 60


def size(quantity: str) -> int:
    return int(quantity[:-2]) * UNITS[quantity[-2:]] if quantity[-2:] in UNITS else int(quantity)


def memory_of(pod: Json) -> int:
    requests = [each["resources"].get("requests", {}) for each in pod["spec"]["containers"]]
    return sum(size(each.get("memory", "0")) for each in requests)


class Neighbour:
    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        metadata = {"generateName": "walk-neighbour-"}
        namespace = lab.create_temporary("/api/v1/namespaces", {"metadata": metadata})
        self.path = f"/api/v1/namespaces/{namespace}"

    def create(self, name: str, memory: str, node: str | None = None) -> None:
        container = {
            "name": "pause",
            "image": "kube-lab/pause:1",
            "resources": {"requests": {"memory": memory}},
        }
        spec = {"containers": [container], "nodeName": node, "terminationGracePeriodSeconds": 0}
        self.lab.request("POST", f"{self.path}/pods", {"metadata": {"name": name}, "spec": spec})

    def arrive(self) -> Iterator[None]:
        deadline = now() + TIMEOUT
        while "default" not in self.lab.items(f"{self.path}/serviceaccounts"):
            if now() > deadline:
                raise Failed("the neighbour's namespace lacks its ServiceAccount")
            yield
        log("a neighbour fills the nodes")
        nodes = self.lab.items("/api/v1/nodes")
        pods = self.lab.request("GET", "/api/v1/pods")["items"]
        live = [pod for pod in pods if pod["status"]["phase"] not in ("Failed", "Succeeded")]
        for node in NODES:
            used = sum(memory_of(pod) for pod in live if pod["spec"].get("nodeName") == node)
            free = size(nodes[node]["status"]["allocatable"]["memory"]) - used
            self.create(f"fills-{node}", str(free), node)
        for number in range(WAITING_PODS):
            self.create(f"waits-{number}", MEMORY[0])
        while self.phases().count("Running") != len(NODES):
            if now() > deadline:
                raise Failed(f"the neighbour's Pods are {self.phases()}")
            yield

    def phases(self) -> list[str]:
        return [pod["status"]["phase"] for pod in self.lab.items(f"{self.path}/pods").values()]

    def leave(self) -> None:
        log("the neighbour leaves")
        self.lab.request("DELETE", f"{self.path}/pods")
