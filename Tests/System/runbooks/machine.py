"""The host, its service, and the cluster `quickstart`."""

import json
import os
import shutil
import signal
import uuid
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import-untyped]

from .runbook import Runbook
from .shell import attempt, run, wait

Json = dict[str, Any]

SPEC = Path("/etc/etcd-operator/quickstart.yaml")
STATE = Path("/var/lib/etcd-operator")
CLUSTER = STATE / "clusters/default/quickstart"
STORE = Path("/var/backups/etcd")
DISKS = Path("/srv/etcd")
WORK = Path("/root/work")
SHELL = f"""\
kubectl() {{ PYTHONPATH={Path(__file__).parents[1]} python3 -B -m runbooks.kubectl "$@"; }}
CLUSTER={CLUSTER}
"""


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


def await_service() -> None:
    wait("the operator runs", lambda: attempt("ss -Hltn sport = 9379").stdout)


def become_another() -> None:
    """After `power_off`, starts the service on a machine that has only the specs and the store."""
    Path("/etc/machine-id").write_text(f"{uuid.uuid4().hex}\n")
    run(f"rm -r {STATE}; systemctl start etcd-operator")


def mount(path: Path, size: str) -> None:
    path.mkdir(parents=True, exist_ok=True)
    run(f"mount -t tmpfs -o size={size},mode=700 tmpfs {path} && chown etcd-operator: {path}")


def prepare() -> None:
    """Starts over as the guide does. The store and the disks are small volumes of their own."""
    shutil.rmtree(WORK, ignore_errors=True)
    WORK.mkdir()
    os.chdir(WORK)
    power_off()
    for path in STORE, DISKS:
        run(f"while umount -q {path}; do :; done")
    run(f"rm -rf {STATE} {SPEC.parent}/*")
    mount(STORE, "256m")
    mount(DISKS, "2g")
    drop_in = Path("/etc/systemd/system/etcd-operator.service.d/disks.conf")
    drop_in.parent.mkdir(exist_ok=True)
    drop_in.write_text(f"[Service]\nReadWritePaths={DISKS}\n")
    Runbook("Prepare the store and the key").follow(1)
    Runbook("Configure the service").follow(1)
    await_service()


def install(changes: Json) -> None:
    """Declares the guide's cluster, with shorter timers and the default TLS mode."""
    prepare()
    guide = yaml.safe_load(Runbook("Declare the cluster").blocks("yaml")[0])
    waits = {"after": "10s"}
    timers: Json = {
        "healing": {"unhealthyAfter": "5s", "quorumLoss": waits, "dataLoss": waits},
        "backup": {"continuous": {"flushInterval": "1s"}},
    }
    cluster = merged(guide, {"metadata": {"name": "quickstart"}, "spec": timers | {"tls": None}})
    edit(merged(cluster, {"spec": changes}))
