"""What the operator alone needs for many idle clusters, on a real API server.

Real: the operator with the RBAC of Manifests/kubernetes, and kube-apiserver on etcd-member.
Imitated: kubelets with their heartbeats, the scheduler, volumes, agents and members.

Each cluster has three members and a namespace of its own. It has no member TLS, authentication,
backups, work Pod or clients, and no member ever fails. A run measures the idle operator, and then
a new one that takes over.

Needs root, openssl, ip and `.ci/kube-lab install`. Everything runs in private network, mount and
PID namespaces, and ends with this command. The logs are kept after a failure.
"""

import json
import os
import resource
import shutil
import sys
import tempfile
import time
from argparse import ArgumentParser, Namespace
from collections import Counter
from pathlib import Path

from .. import Failed, fake_nodes, progress
from ..commands import executable, run
from ..control_plane import TOOLS, ControlPlane
from ..figures import Figures, percentile, show
from ..options import add_common, add_count, add_duration, our_binary
from ..processes import anonymous_mib, cpu_seconds, status_field
from ..resources import GROUP, is_ready, manifest
from ..waiting import sampled

# Clusters are created in batches, so that the imitations keep up.
BATCH = 25
CONTROLLER = ("controller", "--member-image=fake:1")


def ready(plane: ControlPlane, selector: str = "") -> int:
    clusters = plane.api.send("GET", f"/apis/{GROUP}/etcdclusters?labelSelector={selector}")
    return sum(is_ready(cluster.get("status", {})) for cluster in clusters["items"])


def check_ready(plane: ControlPlane, clusters: int) -> None:
    if (count := ready(plane)) != clusters:
        raise Failed(f"only {count} of {clusters} clusters are still Ready")


def create_clusters(plane: ControlPlane, numbers: range) -> None:
    cluster = manifest("etcd", {"replicas": 3})
    cluster["metadata"]["labels"] = {"batch": str(numbers.start)}
    for number in numbers:
        plane.api.send("POST", "/api/v1/namespaces", {"metadata": {"name": f"tenant-{number}"}})
        plane.api.send("POST", f"/apis/{GROUP}/namespaces/tenant-{number}/etcdclusters", cluster)
    selector = f"batch={numbers.start}"
    plane.wait("a batch is Ready", lambda: ready(plane, selector) == len(numbers), 300, step=2)
    progress(f"{numbers.stop} clusters are Ready")


def idle(plane: ControlPlane, pid: int, seconds: float) -> Figures:
    with plane.audit_log.open() as audit:
        audit.seek(0, os.SEEK_END)
        before = cpu_seconds(pid)
        with sampled(lambda: (anonymous_mib(pid), status_field(pid, "Threads")), 0.25) as samples:
            plane.pause(seconds)
        cpu = cpu_seconds(pid) - before
        # The first and the last line may be partial.
        lines = [line for line in audit if line.startswith('{"kind"') and line.endswith("\n")]
    events = map(json.loads, lines)
    requests = Counter(f"{each['verb']} {each['objectRef']['resource']}" for each in events)
    memory, threads = zip(*samples)
    return {
        "idle CPU, cores": cpu / seconds,
        "peak anonymous MiB": max(memory),
        "threads": percentile(threads, 50),
        "threads at most": max(threads),
        "open files": len(os.listdir(f"/proc/{pid}/fd")),
        "API requests a minute": len(lines) * 60 / seconds,
    } | {f"of those, {name}": count * 60 / seconds for name, count in requests.most_common()}


def take_over(plane: ControlPlane, binary: Path, number: int, clusters: int) -> Figures:
    """The old leader releases the Lease. After a crash, the Lease's duration comes on top."""
    old = plane.processes.pop(f"operator-{number}")
    old.terminate()
    old.wait()
    plane.pause(1)
    plane.members.probed.clear()
    begin = time.monotonic()
    pid = plane.start(f"operator-{number + 1}", binary, *CONTROLLER)
    plane.wait("all clusters are probed", lambda: len(plane.members.probed) == clusters, 600)
    return {
        "new leader has probed all, s": time.monotonic() - begin,
        "new leader, CPU seconds": cpu_seconds(pid),
        "new leader, anonymous MiB": anonymous_mib(pid),
    }


def measure_isolated(options: Namespace, directory: Path) -> None:
    _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    run("ip", "link", "set", "lo", "up")
    binary, clusters = our_binary(options, "etcd-operator"), options.clusters
    plane = ControlPlane(directory)
    plane.start_api_server(our_binary(options, "etcd-member"))
    plane.install()
    plane.create_nodes(options.nodes)
    plane.start("operator-1", binary, *CONTROLLER)
    for first in range(0, clusters, BATCH):
        create_clusters(plane, range(first, min(first + BATCH, clusters)))
    plane.imitate(lambda: fake_nodes.send_heartbeats(plane.api, options.nodes))
    runs = []
    for number in range(1, options.runs + 1):
        plane.pause(options.seconds / 2)
        figures = idle(plane, plane.processes[f"operator-{number}"].pid, options.seconds)
        check_ready(plane, clusters)
        runs.append(figures | take_over(plane, binary, number, clusters))
        plane.pause(options.seconds / 4)
        check_ready(plane, clusters)
    show(f"{clusters} clusters, {options.nodes} Nodes", runs)


def configure(parser: ArgumentParser) -> None:
    add_common(parser, runs=1)
    add_count(parser, "--clusters", 500, "clusters")
    add_count(parser, "--nodes", 3000, "Nodes")
    add_duration(parser, "--seconds", 120, "how long the idle operator is measured")


def measure(options: Namespace) -> None:
    executable(TOOLS / "kube-apiserver", "run `.ci/kube-lab install`")
    if os.geteuid():
        raise Failed("creating namespaces needs root")
    if "FLEET_IS_ISOLATED" not in os.environ or os.getpid() != 1:
        unshare = ["unshare", "--net", "--mount", "--pid", "--mount-proc", "--kill-child"]
        environment = os.environ | {"FLEET_IS_ISOLATED": "1"}
        os.execvpe("unshare", [*unshare, sys.executable, *sys.argv], environment)
    directory = Path(tempfile.mkdtemp(prefix="fleet-"))
    try:
        measure_isolated(options, directory)
    except Failed as error:
        raise Failed(f"{error}; the logs are in {directory}") from error
    shutil.rmtree(directory)
