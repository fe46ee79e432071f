"""Follows the advice in a message, where the lab can."""

import re
import shlex
import subprocess
from dataclasses import replace

from . import Failed
from .checks import Invariants
from .cluster import Cluster
from .spec import ACCOUNTS, CLASS_WITHOUT_DRIVER, CLASSES, PRIORITY_CLASS


def follow(message: str, cluster: Cluster, invariants: Invariants, commands: set[str]) -> bool:
    """Returns whether there was anything left to do. `commands` are those that have been run.

    A missing ConfigMap is not created: the kubelet may take two minutes to retry its mount.
    """
    spec = cluster.spec
    existing = {*ACCOUNTS, *CLASSES, CLASS_WITHOUT_DRIVER, *cluster.provided}
    command = re.search(r"run `(kubectl etcd-operator replace [^`]+)`", message)
    if "set spec.pod.antiAffinity: Preferred" in message and spec.anti_affinity == "Required":
        cluster.apply(replace(spec, anti_affinity="Preferred"), "as advised")
    elif "set spec.pod.priorityClassName" in message and not spec.priority_class:
        cluster.apply(replace(spec, priority_class=PRIORITY_CLASS), "as advised")
    elif f'serviceaccount "{spec.account}" not found' in message and spec.account not in existing:
        cluster.provide_account()
    elif f'class "{spec.storage_class}" exists' in message and spec.storage_class not in existing:
        cluster.provide_class()
    elif command and command[1] not in commands:
        commands.add(command[1])
        cluster.log(f"as advised: {command[1]}")
        invariants.allow_removal()
        result = subprocess.run(
            shlex.split(command[1]), input="", capture_output=True, text=True, timeout=120,
            check=False,
        )
        if result.returncode != 0:
            raise Failed(f"the advised `{command[1]}` failed: {result.stderr.strip()}")
    else:
        return False
    return True
