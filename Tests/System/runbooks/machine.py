"""The host, its service, and the cluster `quickstart`."""

import json
import os
import shutil
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import-untyped]

Json = dict[str, Any]

SPEC = Path("/etc/etcd-operator/quickstart.yaml")
STATE = Path("/var/lib/etcd-operator")
CLUSTER = STATE / "clusters/default/quickstart"
STORE = Path("/var/backups/etcd")
DISKS = Path("/srv/etcd")
WORK = Path("/root/work")


class Failed(Exception):
    pass


def attempt(command: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        ["bash", "--norc", "-euo", "pipefail", "-c", command],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        cwd=WORK,
        timeout=600,
        check=False,
    )


def run(command: str) -> str:
    result = attempt(command)
    if result.returncode != 0:
        raise Failed(f"{command}\nexited with {result.returncode}: {result.stdout}{result.stderr}")
    return result.stdout


def wait(what: str, holds: Callable[[], object], seconds: int = 180) -> None:
    deadline = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > deadline:
            raise Failed(f"timed out waiting until {what}")
        time.sleep(0.5)


def merged(base: Json, patch: Json) -> Json:
    """A JSON merge patch."""
    result = dict(base)
    for key, value in patch.items():
        if value is None:
            result.pop(key, None)
        else:
            result[key] = merged(base.get(key, {}), value) if isinstance(value, dict) else value
    return result


def edit(patch: Json) -> None:
    """Edits the spec file, which may be YAML once a command has written to it."""
    current = yaml.safe_load(SPEC.read_text()) if SPEC.exists() else {}
    draft = SPEC.with_name(".draft")
    draft.write_text(yaml.safe_dump(merged(current, patch)))
    draft.rename(SPEC)


def status() -> Json:
    result = attempt("etcd-operator get quickstart -o json")
    return dict(json.loads(result.stdout).get("status", {})) if result.returncode == 0 else {}


def is_true(*types: str) -> bool:
    found = {each["type"]: each["status"] for each in status().get("conditions", [])}
    return all(found.get(name) == "True" for name in types)


def members() -> list[Json]:
    return list(status().get("members", []))


def saved_revision() -> int:
    return int(status().get("backup", {}).get("log", {}).get("revision", 0))


def processes(pattern: str) -> list[int]:
    return [int(pid) for pid in attempt(f"pgrep -u etcd-operator -f '{pattern}'").stdout.split()]


def kill(member: str, number: int = signal.SIGKILL) -> None:
    for pid in processes(f"etcd-member .*--name[= ]{member}( |$)"):
        os.kill(pid, number)


def power_off() -> None:
    """Ends the operator, its jobs and the members."""
    run("systemctl stop etcd-operator")
    wait("all processes have ended", lambda: attempt("pkill -9 -u etcd-operator").returncode == 1)


def mount(path: Path, size: str) -> None:
    path.mkdir(parents=True, exist_ok=True)
    run(f"mount -t tmpfs -o size={size},mode=700 tmpfs {path} && chown etcd-operator: {path}")


def install(spec: Json) -> None:
    """Starts over with a new cluster, whose store and disks are small volumes of their own."""
    shutil.rmtree(WORK, ignore_errors=True)
    WORK.mkdir()
    power_off()
    run(f"umount -q {STORE} {DISKS} || true; rm -rf {STATE} {SPEC.parent}; mkdir {SPEC.parent}")
    mount(STORE, "256m")
    mount(DISKS, "2g")
    drop_in = Path("/etc/systemd/system/etcd-operator.service.d/paths.conf")
    drop_in.parent.mkdir(exist_ok=True)
    drop_in.write_text(f"[Service]\nReadWritePaths={STORE} {DISKS}\n")
    waits = {"after": "10s"}
    base = {
        "replicas": 3,
        "healing": {"unhealthyAfter": "5s", "quorumLoss": waits, "dataLoss": waits},
        "backup": {
            "store": {"file": {"path": str(STORE)}},
            "schedule": "@yearly",
            "continuous": {"enabled": True, "flushInterval": "1s"},
        },
    }
    head = {"apiVersion": "etcd-operator.dev/v1alpha1", "kind": "EtcdCluster"}
    edit({**head, "metadata": {"name": "quickstart"}, "spec": merged(base, spec)})
    run("systemctl daemon-reload && systemctl start etcd-operator")
