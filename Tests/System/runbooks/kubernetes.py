"""The faults on Kubernetes, each with the runbook that is followed after it.

`.ci/kubernetes runbooks` runs them, on five nodes with the operator on node1.

usage: python3 -m runbooks.kubernetes [NAME...]
"""

import http.client
import json
import os
import re
import ssl
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import closing

from walk import Json, now
from walk.client import Client
from walk.status import Status

from .runbook import Runbook
from .shell import Failed, attempt, run, wait

LAB = os.environ["KUBE_LAB_COMMAND"]
OPERATOR = "deployment etcd-operator -n etcd-system"
CLAIM: Json = {
    "apiVersion": "v1",
    "kind": "PersistentVolumeClaim",
    "metadata": {"name": "backups"},
    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
}
# The lab reaches Services through node1, so that one is never stopped.
ON_NODE1 = {"nodeSelector": {"kubernetes.io/hostname": "node1"}}
SPEC = {
    "replicas": 3,
    "workPod": ON_NODE1,
    "healing": {
        "nodeTimeout": "15s",
        "unhealthyAfter": "15s",
        "replaceAfter": "25s",
        "quorumLoss": {"after": "10s"},
        "dataLoss": {"after": "10s"},
    },
    "backup": {
        "schedule": "@daily",
        "continuous": {"enabled": True, "flushInterval": "1s"},
        "store": {"pvc": {"claimName": "backups"}},
    },
}

# Returns the time before which acknowledged writes of the last five seconds may be lost.
Fault = Callable[[Runbook], float | None]
SCENARIOS: dict[str, tuple[str, Fault]] = {}


def runbook(heading: str) -> Callable[[Fault], Fault]:
    def register(fault: Fault) -> Fault:
        SCENARIOS[fault.__name__] = heading, fault
        return fault

    return register


class TLSClient(Client):
    """Presents the certificate that the cluster publishes for its applications."""

    def __init__(self, address: str) -> None:
        super().__init__(address)
        with tempfile.TemporaryDirectory() as files:
            run(f"kubectl etcd-operator credentials quickstart --output-dir {files}")
            self.tls = ssl.create_default_context(cafile=f"{files}/ca.crt")
            self.tls.load_cert_chain(f"{files}/gateway.crt", f"{files}/gateway.key")
        # No certificate covers the Service's IP address.
        self.tls.check_hostname = False

    def call(self, path: str, body: Json, timeout: float = 2) -> Json | None:
        connection = http.client.HTTPSConnection(
            self.address, 2379, timeout=timeout, context=self.tls
        )
        try:
            with closing(connection):
                connection.request("POST", f"/v3/{path}", json.dumps(body))
                response = connection.getresponse()
                return dict(json.load(response)) if response.status == 200 else None
        except (OSError, ValueError, http.client.HTTPException):
            return None


def get(what: str) -> Json:
    return dict(json.loads(run(f"kubectl get {what} -o json")))


def create(body: Json) -> None:
    run(f"kubectl create -f - <<'END'\n{json.dumps(body)}\nEND")


def declare(spec: Json) -> None:
    head = {"apiVersion": "etcd-operator.dev/v1alpha1", "kind": "EtcdCluster"}
    create({**head, "metadata": {"name": "quickstart"}, "spec": spec})


def edit(spec: Json) -> None:
    run(f"kubectl patch etcdcluster quickstart --type=merge -p '{json.dumps({'spec': spec})}'")


def status() -> Status:
    return Status(get("etcdcluster quickstart"))


def is_healthy() -> bool:
    current = status()
    return current.holds("Ready") and current.holds("BackupHealthy")


def stop_operator() -> None:
    run(f"kubectl scale {OPERATOR} --replicas=0")
    wait("its Pod is gone", lambda: not get("pods -n etcd-system")["items"])


def start_operator() -> None:
    run(f"kubectl scale {OPERATOR} --replicas=1; kubectl rollout status {OPERATOR}")


def node_of(pod: str) -> str:
    return str(get(f"pod {pod}")["spec"]["nodeName"])


@runbook("The store's PVC is being deleted")
def store_deleted(page: Runbook) -> None:
    before = status().fields["backup"]["last"]
    volume = get("pvc backups")["spec"]["volumeName"]
    run("kubectl delete pvc backups --wait=false")
    page.expect()
    page.follow(1, 2)
    create({**CLAIM, "spec": {**CLAIM["spec"], "volumeName": volume}})
    wait("backups are healthy", is_healthy)
    run(f"kubectl etcd-operator backup verify quickstart {before}")


@runbook("The record is lost or outdated")
def record_rolled_back(page: Runbook) -> None:
    old, copy = status().fields["clusterID"], get("configmap quickstart-record")
    edit({"settings": {"snapshotCount": 5000}})
    run("kubectl etcd-operator rollout status quickstart")
    stop_operator()
    del copy["metadata"]["resourceVersion"]
    run(f"kubectl replace -f - <<'END'\n{json.dumps(copy)}\nEND")
    start_operator()
    page.expect()
    page.follow(1)
    wait("the cluster is Ready", is_healthy)
    if status().fields["clusterID"] != old:
        raise Failed("the cluster was rebuilt")


@runbook("The operator is absent")
def operator_absent(page: Runbook) -> None:
    stop_operator()
    if "lease" not in page.follow(1):
        raise Failed("the Lease is not shown")
    start_operator()


@runbook("An edit does not finish")
def too_many_members(page: Runbook) -> None:
    edit({"replicas": 7})
    page.expect()
    # The advice comes first, while the operator still waits for the Pod.
    wait("the plan is blocked", lambda: "Blocked by" in page.follow(1))
    edit({"replicas": 3})


@runbook("Data is missing")
def volumes_retained(page: Runbook) -> None:
    old = status().fields["clusterID"]
    members = "-l 'etcd-operator.dev/member,!etcd-operator.dev/trash'"
    volumes = [claim["spec"]["volumeName"] for claim in get(f"pvc {members}")["items"]]

    def set_policy(policy: str) -> None:
        patch = json.dumps({"spec": {"persistentVolumeReclaimPolicy": policy}})
        run(f"kubectl patch pv {' '.join(volumes)} -p '{patch}'")

    set_policy("Retain")
    run(f"kubectl delete pvc,pods {members}")
    page.expect()
    wait("each volume is named", lambda: all(name in page.describe() for name in volumes))
    # Longer than the fencing of the members and `dataLoss.after`.
    time.sleep(90)
    page.expect()
    for name in volumes:
        page.follow(1, VOLUME=name)
    wait("the cluster is Ready", is_healthy, 300)
    if status().fields["clusterID"] != old:
        raise Failed("the cluster was rebuilt")
    set_policy("Delete")


@runbook("A majority is unreachable")
def majority_unreachable(page: Runbook) -> float:
    old = status().fields
    nodes = {member["id"]: node_of(member["name"]) for member in old["members"]}
    lost = [member for member, node in nodes.items() if node != "node1"][:2]
    for member in lost:
        run(f"{LAB} stop-node {nodes[member].removeprefix('node')}")
    stopped = now()
    page.expect()
    wait("the status says how to go on", lambda: "lost-members" in status().message("Stalled"))
    page.follow(1, ID1=lost[0], ID2=lost[1])
    wait("it is rebuilt", lambda: status().fields.get("clusterID") != old["clusterID"], 300)
    wait("the cluster is Ready", is_healthy, 300)
    if "lost-members" in json.dumps(status().fields):
        raise Failed("the status still gives the advice")
    for member in lost:
        run(f"{LAB} start-node {nodes[member].removeprefix('node')}")
    return stopped


def start_over_after_unbound_claims() -> None:
    """A first attempt names a class that does not exist, and its record is deleted with it."""
    page = Runbook("The record is lost or outdated")
    declare({"replicas": 3, "storage": {"storageClassName": "typo"}})
    wait("it has PVCs", lambda: len(get("pvc")["items"]) == 3)
    run("kubectl delete etcdcluster quickstart")
    page.follow(1)
    create(CLAIM)
    declare(SPEC)
    wait("the status has a command", lambda: page.advised("kubectl delete pvc"))
    run(page.advised("kubectl delete pvc")[0])
    deleted: set[str] = set()

    def delete_named_secrets() -> bool:
        """Returns whether the cluster is healthy, and no other Secret is in its way."""
        text = page.describe()
        named = set(re.findall(r"Secret (quickstart-\w+) exists", text)) - deleted
        if named and "spec.image" in text:
            raise Failed("the status blames the image")
        for name in named:
            run(f"kubectl delete secret {name}")
        deleted.update(named)
        return not named and is_healthy()

    wait("the first attempt's Secrets are named and deleted", delete_named_secrets, 420)
    if "quickstart-agent" not in deleted:
        raise Failed("the status did not name the Secret quickstart-agent")


def follow(name: str, client: Client) -> None:
    heading, fault = SCENARIOS[name]
    begin, count = time.monotonic(), len(client.acknowledged)
    wait("the client can write", lambda: len(client.acknowledged) > count + 3)
    loss = fault(Runbook(heading))
    wait("all is healthy again", is_healthy, 300)
    count = len(client.acknowledged)
    wait("the client can write", lambda: len(client.acknowledged) > count + 3)
    wait("the client can read", client.stored)
    lost = client.lost_writes()
    if lost is None or any(loss is None or not -5 < each.time - loss < 1 for each in lost):
        raise Failed(f"acknowledged writes are lost: {lost}")
    for each in lost:
        client.acknowledged.remove(each)
    run("kubectl etcd-operator backup verify quickstart latest")
    seconds, kept = time.monotonic() - begin, len(client.acknowledged)
    print(f"== {name}: {seconds:.0f} s, {kept} writes kept, {len(lost)} lost")


def main(wanted: list[str]) -> None:
    if unknown := set(wanted) - SCENARIOS.keys():
        sys.exit(f"no scenario is named {min(unknown)}; use some of {', '.join(SCENARIOS)}")
    try:
        start_over_after_unbound_claims()
        client = TLSClient(get("service quickstart")["spec"]["clusterIP"])
        client.start()
        for name in wanted or SCENARIOS:
            follow(name, client)
    except Failed as error:
        state = attempt("COLUMNS=1000 kubectl etcd-operator describe quickstart").stdout
        sys.exit(f"runbooks: {error}\n{state}")
    print("runbooks: passed on Kubernetes")


if __name__ == "__main__":
    main(sys.argv[1:])
