"""Plays the kubelets, the scheduler and a volume provisioner against a real API server."""

import base64
import hashlib
import http.client
import itertools
import json
import ssl
import threading
import time
from collections.abc import Iterator
from datetime import UTC, datetime
from ipaddress import IPv4Address
from pathlib import Path

from . import Failed, Json
from .fake_members import FakeMembers, Member

API_PORT = 6443
CLUSTER_LABEL = "etcd-operator.dev/cluster"
# How often a kubelet writes the status of a Node on which nothing changes.
HEARTBEAT_SECONDS = 300


class API:
    """An administrator's client, with one connection for each thread."""

    def __init__(self, certificate: Path, token: str) -> None:
        self.context = ssl.create_default_context(cafile=certificate)
        self.token = token
        self.local = threading.local()

    def connect(self, timeout: float | None) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection(
            "127.0.0.1", API_PORT, timeout=timeout, context=self.context
        )

    def send(self, method: str, path: str, body: Json | None = None) -> Json:
        # The server closes a connection that has been idle for 90 seconds.
        if time.monotonic() > getattr(self.local, "expiry", 0):
            self.local.connection = self.connect(timeout=60)
        self.local.expiry = time.monotonic() + 60
        kind = "strategic-merge-patch+json" if method == "PATCH" else "json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": f"application/{kind}"}
        self.local.connection.request(method, path, body and json.dumps(body), headers)
        response = self.local.connection.getresponse()
        text = response.read()
        if response.status >= 300:
            raise Failed(f"{method} {path}: HTTP {response.status}: {text[:400]!r}")
        return dict(json.loads(text))

    def added(self, plural: str) -> Iterator[Json]:
        """Yields each of the operator's objects once. The server may end a watch at any time."""
        seen: set[str] = set()
        while True:
            connection = self.connect(timeout=None)
            path = f"/api/v1/{plural}?watch=true&labelSelector={CLUSTER_LABEL}"
            connection.request("GET", path, headers={"Authorization": f"Bearer {self.token}"})
            response = connection.getresponse()
            if response.status != 200:
                raise Failed(f"cannot watch {plural}: HTTP {response.status}")
            for event in map(json.loads, response):
                if event["type"] == "ADDED" and event["object"]["metadata"]["uid"] not in seen:
                    seen.add(event["object"]["metadata"]["uid"])
                    yield event["object"]


def now() -> str:
    return datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def digest(value: object) -> str:
    return hashlib.sha256(str(value).encode()).hexdigest()


def node_conditions() -> list[Json]:
    kinds = ["MemoryPressure", "DiskPressure", "PIDPressure", "NetworkUnavailable", "Ready"]
    return [
        {
            "type": kind,
            "status": str(kind == "Ready"),
            "reason": f"Kubelet{kind}",
            "message": f"the kubelet has checked for {kind}",
            "lastHeartbeatTime": now(),
            "lastTransitionTime": "2025-01-01T00:00:00Z",
        }
        for kind in kinds
    ]


def node(number: int) -> Json:
    """Most of a Node is its list of images, of which a kubelet reports up to 50."""
    name = f"node-{number}"
    labels = {f"node.example.com/label-{each}": digest(each)[:12] for each in range(10)}
    labels |= {"kubernetes.io/hostname": name, "topology.kubernetes.io/zone": f"zone-{number % 3}"}
    resources = {"cpu": "16", "memory": "64Gi", "pods": "110", "ephemeral-storage": "200Gi"}
    images = [f"registry.example.com/team/service-{each}" for each in range(50)]
    return {
        "metadata": {"name": name, "labels": labels},
        "spec": {"providerID": f"example:///{digest(number)[:20]}"},
        "status": {
            "capacity": resources,
            "allocatable": resources,
            "conditions": node_conditions(),
            "addresses": [{"type": "Hostname", "address": name}],
            "nodeInfo": {key: digest(number)[:32] for key in ("machineID", "systemUUID", "bootID")},
            "images": [
                {
                    "names": [f"{each}@sha256:{digest(each)}", f"{each}:v1.2.3"],
                    "sizeBytes": 123456789,
                }
                for each in images
            ],
        },
    }


def send_heartbeats(api: API, nodes: int) -> None:
    due = time.monotonic()
    for number in itertools.cycle(range(nodes)):
        due += HEARTBEAT_SECONDS / nodes
        time.sleep(max(0, due - time.monotonic()))
        patch = {"status": {"conditions": node_conditions()}}
        api.send("PATCH", f"/api/v1/nodes/node-{number}/status", patch)


def bind_claims(api: API) -> None:
    for claim in api.added("persistentvolumeclaims"):
        metadata = claim["metadata"]
        path = (
            f"/api/v1/namespaces/{metadata['namespace']}/persistentvolumeclaims/{metadata['name']}"
        )
        api.send("PATCH", path, {"spec": {"volumeName": f"pvc-{metadata['uid']}"}})
        status = {"phase": "Bound", "capacity": claim["spec"]["resources"]["requests"]}
        api.send("PATCH", f"{path}/status", {"status": status})


def agent_context(secret: Json, directory: Path) -> ssl.SSLContext:
    files = {key: base64.b64decode(value).decode() for key, value in secret["data"].items()}
    identity = directory / "agent.pem"
    identity.write_text(f"{files['tls.crt']}\n{files['tls.key']}")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(identity)
    context.load_verify_locations(cadata=files["ca.crt"])
    context.verify_mode = ssl.CERT_REQUIRED
    return context


def run_pods(api: API, nodes: int, members: FakeMembers, directory: Path) -> None:
    """Gives each Pod a Node and a loopback address, and reports it as ready at once."""
    for number, pod in enumerate(api.added("pods")):
        name, namespace = pod["metadata"]["name"], pod["metadata"]["namespace"]
        base = f"/api/v1/namespaces/{namespace}"
        if namespace not in members.contexts:
            secret = api.send(
                "GET", f"{base}/secrets/{pod['metadata']['labels'][CLUSTER_LABEL]}-agent"
            )
            members.contexts[namespace] = agent_context(secret, directory)
        address = str(IPv4Address("127.1.0.1") + number)
        members.by_address[address] = Member(name, namespace)
        binding = {"metadata": {"name": name}, "target": {"name": f"node-{number % nodes}"}}
        api.send("POST", f"{base}/pods/{name}/binding", binding)
        kinds = ["PodReadyToStartContainers", "Initialized", "ContainersReady", "Ready"]
        container = {
            "name": "member",
            "image": pod["spec"]["containers"][0]["image"],
            "imageID": f"sha256:{digest(0)}",
            "containerID": f"containerd://{digest(number)}",
            "ready": True,
            "restartCount": 0,
            "state": {"running": {"startedAt": now()}},
        }
        status = {
            "phase": "Running",
            "podIP": address,
            "conditions": [
                {"type": each, "status": "True", "lastTransitionTime": now()} for each in kinds
            ],
            "containerStatuses": [container],
        }
        api.send("PATCH", f"{base}/pods/{name}/status", {"status": status})
