"""How long the operator takes to bootstrap and heal a cluster, and what it costs when idle.

bootstrap: three members, from the start of the operator.
restart:   a follower is killed, and then the leader.
replace:   a follower's data, 100 MiB, is wiped.
recover:   the data of the leader and a follower is wiped.
idle:      the operator's CPU time and resident memory, with embedded members only.

spec.healing has its shortest waits. Members and the cluster's status are polled every 5 ms.
"""

import json
import shutil
import time
from argparse import ArgumentParser, Namespace
from pathlib import Path

from .. import Failed, Json
from ..figures import Figures, show
from ..local import Operator, kill
from ..network import free_ports
from ..options import (
    add_common,
    add_duration,
    add_engines,
    count,
    new_operator,
    servers,
)
from ..processes import cpu_seconds, status_field
from ..resources import CLUSTER, is_ready
from ..rpc import field
from ..traffic import SERIALIZABLE, count_keys, fill, takes_writes
from ..waiting import Condition, seconds_until

MEMBERS = [f"{CLUSTER}-{number}" for number in range(3)]
PORTS_PER_CLUSTER = 6
# The operator restarts a member without backoff only if it has served for two seconds.
STABLE_SECONDS = 2.5
# The operator probes five times a second while a member is younger than ten seconds.
SETTLE_SECONDS = 15
# More clusters than this get slower heartbeats, or their members would take all CPU time.
CROWD = 100


def cluster_spec(engine: Json, port: int, **settings: str) -> Json:
    return {
        "replicas": 3,
        "engine": engine,
        "network": {"basePort": port},
        "settings": {"snapshotCount": 1000, **settings},
        "healing": {"unhealthyAfter": "1s", "quorumLoss": {"after": "1s"}},
    }


def roles(operator: Operator) -> list[str]:
    """The members' names, the leader's first."""
    leader = operator.status()["leader"]
    return sorted(MEMBERS, key=lambda name: name != leader)


def crash(operator: Operator, *names: str, wipe: bool = False) -> float:
    """Kills members, and returns the time of the signal."""
    pids = [operator.member(name)["processID"] for name in names]
    if not all(Path(f"/proc/{pid}/exe").readlink().is_relative_to(operator.state) for pid in pids):
        raise Failed("cannot kill a member that a script has started; pass --etcd with binaries")
    for name in names if wipe else ():
        shutil.rmtree(operator.path(f"members/{name}/data"))
    begin = time.monotonic()
    kill(pids)
    return begin


def replicate(operator: Operator, keys: int, value_bytes: int) -> None:
    fill(operator.leader(), range(keys), lambda: bytes(value_bytes), batch=1, writers=16)
    endpoints = [operator.endpoint(name) for name in MEMBERS]
    operator.wait(
        "all members have all keys",
        lambda: all(count_keys(each, SERIALIZABLE) == keys for each in endpoints),
    )


def is_ready_with(operator: Operator, names: set[str]) -> bool:
    status = operator.status()
    return is_ready(status) and {member["name"] for member in status["members"]} == names


def bootstrap(operator: Operator, spec: Json) -> Figures:
    operator.declare({CLUSTER: spec})
    begin = time.monotonic()
    operator.start()
    return seconds_until({"bootstrap to Ready": lambda: is_ready(operator.status())}, begin)


def restart(operator: Operator, spec: Json) -> Figures:
    operator.bring_up({CLUSTER: spec})
    time.sleep(STABLE_SECONDS)
    follower = roles(operator)[1]
    endpoint, read = operator.endpoint(follower), field(1, b"/absent")
    conditions: dict[str, Condition] = {
        "follower killed, to restart": lambda: operator.events("MemberRestarted"),
        "follower killed, to first response": lambda: (
            endpoint.attempt("KV/Range", read + SERIALIZABLE, 0.5)
        ),
        "follower killed, to linearizable read": lambda: endpoint.attempt("KV/Range", read, 0.5),
    }
    figures = seconds_until(conditions, crash(operator, follower))
    time.sleep(STABLE_SECONDS)
    operator.wait("the cluster is Ready", operator.is_steady)
    leader, follower, _ = roles(operator)
    endpoint = operator.endpoint(follower)
    conditions = {"leader killed, to first write": lambda: takes_writes(endpoint)}
    return figures | seconds_until(conditions, crash(operator, leader))


def replace(operator: Operator, spec: Json) -> Figures:
    operator.bring_up({CLUSTER: spec})
    # etcd keeps 5000 entries behind a snapshot, so the new member needs the snapshot.
    replicate(operator, 6400, 16 << 10)
    victim = roles(operator)[1]
    wanted = {*MEMBERS, f"{CLUSTER}-3"} - {victim}
    begin = crash(operator, victim, wipe=True)
    return seconds_until({"member wiped, to Ready": lambda: is_ready_with(operator, wanted)}, begin)


def recover(operator: Operator, spec: Json) -> Figures:
    operator.bring_up({CLUSTER: spec})
    replicate(operator, 100, 100)
    leader, survivor, other = roles(operator)
    # The first member of the new cluster listens where the survivor did.
    endpoint = operator.endpoint(survivor)
    wanted = {f"{CLUSTER}-{number}" for number in (3, 4, 5)}
    conditions: dict[str, Condition] = {
        "majority wiped, to first write": lambda: takes_writes(endpoint),
        "majority wiped, to Ready": lambda: is_ready_with(operator, wanted),
    }
    figures = seconds_until(conditions, crash(operator, leader, other, wipe=True))
    if count_keys(endpoint) != 100:
        raise Failed("the recovered cluster has lost keys")
    return figures


FAULTS = {each.__name__: each for each in (bootstrap, restart, replace, recover)}


def idle(options: Namespace, clusters: int) -> list[Figures]:
    slow = {"heartbeatInterval": "1s", "electionTimeout": "10s"} if clusters > CROWD else {}
    first = free_ports(PORTS_PER_CLUSTER * clusters)
    ports = [first + PORTS_PER_CLUSTER * number for number in range(clusters)]
    specs = {f"c{port}": cluster_spec({"type": "embedded"}, port, **slow) for port in ports}
    runs = []
    with new_operator(options) as operator:
        pid = operator.bring_up(specs)
        time.sleep(SETTLE_SECONDS)
        for _ in range(options.runs):
            before = cpu_seconds(pid)
            time.sleep(options.idle)
            share = 100 * (cpu_seconds(pid) - before) / options.idle
            runs.append({"% of a core": share, "resident MiB": status_field(pid, "VmRSS") / 1024})
    return runs


def configure(parser: ArgumentParser) -> None:
    installed, parts = shutil.which("etcd"), [*FAULTS, "idle"]
    add_common(parser, runs=5)
    add_engines(parser, Path(installed).parent if installed else None)
    add_duration(parser, "--idle", 60, "seconds of each idle run")
    add = parser.add_argument
    add("--clusters", nargs="+", type=count, default=[1, 20, 200], help="when idle (1 20 200)")
    add("--only", nargs="+", choices=parts, default=parts)
    add("--json", type=Path, metavar="FILE", help="save the figures of every run")


def measure(options: Namespace) -> None:
    results: dict[str, list[Figures]] = {}

    def report(title: str, runs: list[Figures]) -> None:
        show(title, runs)
        results[title] = runs
        if options.json:
            options.json.write_text(json.dumps(results, indent=1) + "\n")

    for server in servers(options):
        for name in filter(FAULTS.__contains__, options.only):
            runs = []
            for _ in range(options.runs):
                with new_operator(options) as operator:
                    spec = cluster_spec(server.engine, free_ports(PORTS_PER_CLUSTER))
                    runs.append(FAULTS[name](operator, spec))
            report(f"{name}, {server.name}", runs)
    if "idle" in options.only and options.engine != "etcd":
        for clusters in options.clusters:
            report(f"idle operator, clusters: {clusters}", idle(options, clusters))
