"""What a fleet of idle clusters costs, on one machine or in .ci/kube-lab.

    Tests/Benchmarks/measure fleet --clusters 8
    .ci/kube-lab exec -- Tests/Benchmarks/measure fleet --kubernetes --clusters 20 --disrupt

The lab needs three nodes and the chart installed. All clusters are created at once, each with three
members, TLS, authentication and continuous backup. CPU and memory are read from this machine's
/proc, and --runs repeats only that. Exits with 1 if a disruption had more effect than it should.
"""

import json
import os
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Callable

from .. import Failed, Json, kubernetes
from ..commands import run
from ..figures import Figures, by_case, show, show_cases
from ..options import Runtime, add_common, add_count, add_duration, add_runtime, runtime
from ..processes import anonymous_mib, command_lines, cpu_seconds
from ..resources import is_ready, true_since
from ..waiting import wait

SPEC: Json = {"replicas": 3, "tls": {"mode": "Auto"}, "auth": {"enabled": True}}
BACKUP: Json = {"schedule": "@yearly", "continuous": {"enabled": True}}
# With the default requests, twenty members would not fit on a node with two cores.
POD = {"pod": {"resources": {"requests": {"cpu": "50m", "memory": "32Mi"}}}}
MEMBER_PODS = ("get", "pods", "-l", "etcd-operator.dev/role=member")
# Long enough for a new operator to take the Lease and to reconcile every cluster.
SETTLE_SECONDS = 30


def wait_until_ready(operator: Runtime) -> None:
    wait("all clusters are Ready", lambda: all(map(is_ready, operator.statuses().values())), step=2)


def kind_of(arguments: list[str], operator: Runtime) -> str | None:
    """None for a process that does not belong to this run."""
    program, command = os.path.basename(arguments[0]), arguments[1:3]
    if program == "etcd-operator" and command[:1] == ["controller"]:
        return "operator" if isinstance(operator, kubernetes.Namespace) else None
    if not any(operator.marker in argument for argument in arguments):
        return None
    if any(argument.startswith("--data-dir=") for argument in arguments):
        return "members"
    if command == ["backup", "follow"]:
        return "delta log"
    if command[:1] == ["agent"]:
        return "work agent" if "--work" in arguments else "agents"
    return "operator" if command[:1] == ["run"] else None


def kinds(operator: Runtime) -> dict[int, str]:
    return {pid: kind for pid, line in command_lines() if (kind := kind_of(line, operator))}


def idle(operator: Runtime, clusters: int, seconds: float) -> dict[str, Figures]:
    processes = kinds(operator)
    begin, before = time.monotonic(), {pid: cpu_seconds(pid) for pid in processes}
    time.sleep(seconds)
    if kinds(operator) != processes:
        raise Failed("the clusters are not idle: a process started or exited")
    elapsed = time.monotonic() - begin
    cores = {pid: (cpu_seconds(pid) - before[pid]) / elapsed for pid in processes}
    cases = {}
    for kind in [*sorted(set(processes.values())), "total"]:
        pids = [pid for pid in processes if kind in (processes[pid], "total")]
        cases[kind] = {
            "Processes": len(pids) / clusters,
            "% of a core": 100 * sum(cores[pid] for pid in pids) / clusters,
            "Anonymous MiB": sum(map(anonymous_mib, pids)) / clusters,
        }
    return cases


def restart_operator(_: kubernetes.Namespace) -> None:
    selector = "app.kubernetes.io/name=etcd-operator"
    listed = run("kubectl", "get", "deployments", "--all-namespaces", "-l", selector, "-o", "json")
    (deployment,) = (item["metadata"] for item in json.loads(listed)["items"])
    target = ["--namespace", deployment["namespace"], f"deployment/{deployment['name']}"]
    run("kubectl", "rollout", "restart", *target)
    run("kubectl", "rollout", "status", "--timeout=10m", *target)


def drain_node(namespace: kubernetes.Namespace) -> None:
    node = namespace.kubectl(*MEMBER_PODS, "-o", "jsonpath={.items[0].spec.nodeName}")
    try:
        flags = ["--ignore-daemonsets", "--delete-emptydir-data", "--timeout=10m"]
        run("kubectl", "drain", node, *flags)
    finally:
        run("kubectl", "uncordon", node)


def ready_pods(namespace: kubernetes.Namespace) -> int:
    """A cluster's status may be stale while the operator is overloaded, but a Pod's is not."""
    query = '{.items[*].status.conditions[?(@.type=="Ready")].status}'
    return namespace.kubectl(*MEMBER_PODS, "-o", f"jsonpath={query}").split().count("True")


def disrupt(
    namespace: kubernetes.Namespace, action: Callable[[kubernetes.Namespace], None], needed: str
) -> bool:
    """Returns whether every cluster kept the condition `needed`."""
    before, begin = namespace.statuses(), time.monotonic()
    action(namespace)
    figures = {"done after, s": time.monotonic() - begin}
    wait("every member's Pod is ready", lambda: ready_pods(namespace) == 3 * len(before), step=2)
    figures["all members ready after, s"] = time.monotonic() - begin
    time.sleep(SETTLE_SECONDS)
    wait_until_ready(namespace)
    figures["all clusters Ready after at most, s"] = time.monotonic() - begin
    after = namespace.statuses()
    for condition in ("Ready", "Available"):
        times = ([true_since(each[name], condition) for each in (before, after)] for name in before)
        figures[f"stayed {condition}"] = sum(old is not None and old == new for old, new in times)
    show(f"{action.__name__.replace('_', ' ')}, {len(before)} clusters", [figures])
    return figures[f"stayed {needed}"] == len(before)


def configure(parser: ArgumentParser) -> None:
    add_common(parser, runs=1)
    add_runtime(parser)
    add_count(parser, "--clusters", 1, "clusters")
    add_duration(parser, "--idle", 60, "seconds of each idle run")
    parser.add_argument("--disrupt", action="store_true", help="restart the operator, drain a node")


def measure(options: Namespace) -> None:
    if options.disrupt and not options.kubernetes:
        raise Failed("--disrupt needs --kubernetes")
    count, more = options.clusters, (POD if options.kubernetes else {}) | options.spec
    with runtime(options) as operator:
        specs = {
            name: SPEC | {"backup": BACKUP | {"store": operator.store(name, "1Gi")}} | more
            for name in (f"db{number}" for number in range(count))
        }
        begin = time.monotonic()
        operator.declare(specs)
        wait_until_ready(operator)
        print(f"All {count} clusters were Ready after {time.monotonic() - begin:.0f} s.\n")
        wait(
            "every delta log runs",
            lambda: list(kinds(operator).values()).count("delta log") == count,
            step=2,
        )
        time.sleep(SETTLE_SECONDS)
        runs = [idle(operator, count, options.idle) for _ in range(options.runs)]
        show_cases("One idle cluster", by_case(runs))
        if options.disrupt and isinstance(operator, kubernetes.Namespace):
            restarted = disrupt(operator, restart_operator, "Ready")
            # A member with a local volume is down until its node is uncordoned.
            drained = disrupt(operator, drain_node, "Available")
            if not (restarted and drained):
                raise Failed("not all stayed Ready through the restart, and Available in the drain")
