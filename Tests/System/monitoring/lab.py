"""An operator, its clusters and a Prometheus, in the namespaces of Tests/System/test-monitoring."""

import json
import os
import shutil
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

import benchmarking
from benchmarking.waiting import wait

from monitoring import SOURCE, CommandFailed, documents, run


class Failed(Exception):
    pass


def eventually(what: str, missing: Callable[[], object], seconds: int = 60) -> None:
    """Waits until `missing` returns nothing. On a timeout, the error shows its last result."""
    start = time.monotonic()
    problem: object = None

    def holds() -> bool:
        nonlocal problem
        problem = missing()
        return not problem

    try:
        wait(what, holds, seconds, step=2)
    except benchmarking.Failed:
        raise Failed(f"expected within {seconds} s: {what}; found {problem}") from None
    print(f"ok: {what} ({time.monotonic() - start:.0f} s)")


def api(path: str, parameters: dict[str, Any] | None = None) -> Any:
    url = f"http://127.0.0.1:9090/api/v1/{path}?{urllib.parse.urlencode(parameters or {})}"
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with direct.open(url, timeout=30) as response:
            return json.load(response)["data"]
    except urllib.error.HTTPError as error:
        raise Failed(f"{path} {parameters}: {error.read().decode()}") from error


def query(expression: str) -> Any:
    return api("query", {"query": expression})["result"]


class Lab:
    def __init__(self, work: Path) -> None:
        self.work = work
        self.specs = work / "specs"
        self.specs.mkdir()
        os.environ["PATH"] = f"{os.environ['BIN']}:{os.environ['PATH']}"
        os.environ["ETCD_OPERATOR_STATE_DIR"] = str(work / "state")

    def start(self, name: str, *command: str | Path, **variables: str) -> subprocess.Popen[bytes]:
        with (self.work / f"{name}.log").open("w") as log:
            return subprocess.Popen(
                command,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                env=os.environ | variables,
            )

    def declare(self, name: str, kind: str = "EtcdCluster", **spec: Any) -> None:
        resource = {
            "apiVersion": "etcd-operator.dev/v1alpha1",
            "kind": kind,
            "metadata": {"name": name},
            "spec": spec,
        }
        (self.specs / f"{name}.yaml").write_text(json.dumps(resource))

    def lacks(self, condition: str, cluster: str) -> Exception | None:
        try:
            run("etcd-operator", "wait", cluster, f"--for=condition={condition}", "--timeout=0s")
        except CommandFailed as error:
            return error
        return None

    def members(self, cluster: str) -> Any:
        return json.loads(run("etcd-operator", "get", "ec", cluster, "-o", "json"))["status"][
            "members"
        ]

    def etcdctl(self, cluster: str, *arguments: str, stdin: str = "") -> str:
        return run("etcd-operator", "exec", cluster, "--", "etcdctl", *arguments, stdin=stdin)

    def list_members(self) -> None:
        run(SOURCE / "member-targets", self.work / "etcd-members.json")

    def start_prometheus(self) -> None:
        """Uses the shipped configuration and rules, with shorter intervals."""
        run("etcd-operator", "credentials", "secure", "--output-dir", self.work / "secure")
        self.list_members()
        shutil.copy(SOURCE / "alerts.yaml", self.work)
        config = documents((SOURCE / "prometheus.yaml").read_text())[0]
        config["global"] = {"scrape_interval": "3s", "evaluation_interval": "3s"}
        replicas = {"files": ["replicas.json"]}
        config["scrape_configs"][0]["file_sd_configs"] = [replicas]
        (self.work / "prometheus.yaml").write_text(json.dumps(config))
        self.start(
            "prometheus",
            "prometheus",
            f"--config.file={self.work}/prometheus.yaml",
            f"--storage.tsdb.path={self.work}/tsdb",
            "--web.listen-address=127.0.0.1:9090",
        )

        def not_ready() -> Exception | None:
            try:
                query("up")
            except (OSError, Failed) as error:
                return error
            return None

        eventually("Prometheus is ready", not_ready)

    def start_replica(self) -> None:
        """Starts a Kubernetes replica whose API server is down, and has Prometheus scrape it."""
        account = Path("/run/secrets/kubernetes.io/serviceaccount")
        account.mkdir(parents=True)
        (account / "token").write_text("unused")
        shutil.copy(self.work / "secure/ca.crt", account)
        self.start(
            "replica",
            *("etcd-operator", "controller", "--member-image=unused"),
            "--metrics-address=127.0.0.1:9380",
            KUBERNETES_SERVICE_HOST="127.0.0.1",
            KUBERNETES_SERVICE_PORT="6443",
            POD_NAME="replica",
            POD_NAMESPACE="system",
        )
        targets = [{"targets": ["127.0.0.1:9380"], "labels": {"namespace": "system"}}]
        (self.work / "replicas.json").write_text(json.dumps(targets))

    def print_logs(self) -> None:
        for log in sorted(self.work.glob("*.log")):
            print(f"--- {log.name}", *log.read_text().splitlines()[-15:], sep="\n")
