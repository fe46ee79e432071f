"""A real kube-apiserver on etcd-member, with imitated Nodes, agents and members.

It uses fixed ports and mounts over /var/run, so it needs network and mount namespaces of its own.
Its processes end with the PID namespace.
"""

import asyncio
import json
import os
import secrets
import shutil
import subprocess
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from . import ROOT, Failed, fake_nodes
from .commands import daemon, run
from .fake_members import FakeMembers
from .fake_nodes import API, API_PORT
from .network import create_certificate
from .resources import GROUP
from .waiting import Condition, wait

CACHE = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache"))
TOOLS = Path(os.environ.get("KUBE_LAB_TOOLS", CACHE / "kube-lab")).absolute() / "bin"
NAMESPACE, ACCOUNT = "etcd-system", "etcd-operator"


class ControlPlane:
    def __init__(self, directory: Path) -> None:
        self.directory, self.audit_log = directory, directory / "audit.log"
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.threads: list[threading.Thread] = []
        self.members = FakeMembers()
        create_certificate(directory)
        self.certificate, self.key = directory / "tls.crt", directory / "tls.key"
        self.api = API(self.certificate, secrets.token_hex())

    def start(self, name: str, *command: str | Path) -> int:
        """Starts a process with the environment of a Pod."""
        environment = {
            "KUBERNETES_SERVICE_HOST": "127.0.0.1",
            "KUBERNETES_SERVICE_PORT": str(API_PORT),
            "POD_NAMESPACE": NAMESPACE,
            "POD_NAME": name,
        }
        self.processes[name] = daemon(command, self.directory / f"{name}.log", environment)
        return self.processes[name].pid

    def imitate(self, role: Callable[[], None]) -> None:
        self.threads.append(threading.Thread(target=role, daemon=True))
        self.threads[-1].start()

    def check(self) -> None:
        for name, process in self.processes.items():
            if process.poll() is not None:
                raise Failed(f"{name} exited with {process.returncode}")
        if not all(thread.is_alive() for thread in self.threads):
            raise Failed("an imitation has failed")
        if self.members.unsupported:
            raise Failed(f"the operator asked for what is not imitated: {self.members.unsupported}")

    def pause(self, seconds: float) -> None:
        time.sleep(seconds)
        self.check()

    def wait(self, what: str, holds: Condition, limit: float, step: float = 0.2) -> None:
        def check() -> object:
            self.check()
            return holds()

        wait(what, check, limit, step)

    def kubectl(self, *arguments: str) -> None:
        access = [f"--server=https://127.0.0.1:{API_PORT}", f"--token={self.api.token}"]
        access += [f"--certificate-authority={self.certificate}", "--kubeconfig=/dev/null"]
        run(TOOLS / "kubectl", *access, f"--cache-dir={self.directory}/cache", *arguments)

    def serves(self, path: str) -> bool:
        try:
            self.kubectl("get", f"--raw={path}")
        except Failed:
            return False
        return True

    def start_api_server(self, member: Path) -> None:
        directory, store = self.directory, "http://127.0.0.1:12379"
        urls = [f"--listen-client-urls={store}", f"--advertise-client-urls={store}"]
        self.start("store", member, f"--data-dir={directory}/store", *urls)
        (directory / "tokens").write_text(f"{self.api.token},admin,admin,system:masters\n")
        rule = {"level": "Metadata", "users": [f"system:serviceaccount:{NAMESPACE}:{ACCOUNT}"]}
        policy = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [rule]}
        (directory / "policy").write_text(json.dumps(policy | {"omitStages": ["RequestReceived"]}))
        flags = {
            "etcd-servers": store,
            "bind-address": "127.0.0.1",
            "advertise-address": "127.0.0.1",
            "secure-port": API_PORT,
            "endpoint-reconciler-type": "none",
            "tls-cert-file": self.certificate,
            "tls-private-key-file": self.key,
            "token-auth-file": directory / "tokens",
            "authorization-mode": "RBAC",
            "service-cluster-ip-range": "10.96.0.0/16",
            "service-account-issuer": "https://kubernetes.default.svc",
            "service-account-signing-key-file": self.key,
            "service-account-key-file": self.certificate,
            # These two rely on the controller manager.
            "disable-admission-plugins": "ServiceAccount,TaintNodesByCondition",
            "audit-policy-file": directory / "policy",
            "audit-log-path": self.audit_log,
            "audit-log-maxsize": 100_000,
        }
        self.start("apiserver", TOOLS / "kube-apiserver", *(f"--{k}={v}" for k, v in flags.items()))
        self.wait("the API server is ready", lambda: self.serves("/readyz"), 180, step=1)

    def install(self) -> None:
        """Applies the manifests, and mounts the service account as a kubelet would."""
        paths = ("kubernetes/namespace.yaml", "crds", "kubernetes/operator.yaml")
        self.kubectl("create", *(f"-f={ROOT}/Manifests/{path}" for path in paths))
        self.wait("the CRDs are served", lambda: self.serves(f"/apis/{GROUP}/etcdclusters"), 60)
        path = f"/api/v1/namespaces/{NAMESPACE}/serviceaccounts/{ACCOUNT}/token"
        response = self.api.send("POST", path, {"spec": {"expirationSeconds": 86400}})
        run("mount", "-t", "tmpfs", "tmpfs", "/var/run")
        account = Path("/var/run/secrets/kubernetes.io/serviceaccount")
        account.mkdir(parents=True)
        (account / "token").write_text(response["status"]["token"])
        shutil.copy(self.certificate, account / "ca.crt")

    def create_nodes(self, count: int) -> None:
        def create(number: int) -> None:
            self.api.send("POST", "/api/v1/nodes", fake_nodes.node(number))

        with ThreadPoolExecutor(4) as pool:
            list(pool.map(create, range(count)))
        self.imitate(lambda: asyncio.run(self.members.serve()))
        self.imitate(lambda: fake_nodes.bind_claims(self.api))
        self.imitate(lambda: fake_nodes.run_pods(self.api, count, self.members, self.directory))
