"""What continuous backup and restore drills cost clients, and a restore to a point in time.

throughput: eight clients write 1 KiB values as fast as they can: without continuous backup, with
            it, and without it again. The lag is the age of the last saved change.
cost:       also beside a restore drill, and at 500 writes a second with and without a drill.
back:       a restore replays --events changes on top of the last backup.

The default is cost and back. The cluster has three members, and flushes its delta log each second.
"""

import math
import os
import time
from argparse import ArgumentParser, Namespace
from datetime import datetime

from ..commands import run
from ..figures import Figures, percentile, show
from ..local import Operator
from ..network import free_ports
from ..options import add_common, add_count, add_duration, new_operator
from ..resources import CLUSTER
from ..rpc import Message
from ..traffic import data_key, fill, writes_beside, writes_for
from ..waiting import sampled

# Writes a second that leave some CPU time free.
CALM = 500
# As the operator starts a drill: in a session of its own, which has the lowest priority.
LOW_PRIORITY = ["setsid", "sh", "-c", 'echo 19 >/proc/self/autogroup; exec nice -n 19 "$@"', "sh"]


class Subject:
    def __init__(self, operator: Operator) -> None:
        self.operator = operator
        self.continuous = {"enabled": True, "flushInterval": "1s"}
        self.spec = {
            "replicas": 3,
            "network": {"basePort": free_ports(20)},
            "settings": {"snapshotCount": 10000},
            "backup": {"store": operator.store(), "schedule": "", "continuous": self.continuous},
        }
        operator.bring_up({CLUSTER: self.spec})

    def set_continuous(self, enabled: bool) -> None:
        def has_changed() -> bool:
            return ("time" in self.operator.status().get("backup", {}).get("log", {})) == enabled

        self.continuous["enabled"] = enabled
        self.operator.declare({CLUSTER: self.spec})
        self.operator.wait(f"continuous.enabled is {enabled}", has_changed)
        if enabled:
            self.operator.wait("changes are saved", lambda: self.lag() < 3)

    def lag(self) -> float:
        """Seconds since the store had every change."""
        saved = self.operator.read("backup/log/state.json").get("body", {}).get("time")
        return time.time() - datetime.fromisoformat(saved).timestamp() if saved else math.inf

    def drill(self) -> None:
        command = self.operator.command("backup", "verify", CLUSTER, "latest", "--restore")
        run(*LOW_PRIORITY, *command)

    def drill_cost(self, seconds: float) -> Figures:
        self.operator.wait("all changes are saved", lambda: self.lag() < 2)
        # Without a new backup, each run would replay more than the one before.
        self.operator.run("backup", "create", CLUSTER)
        leader = self.operator.leader()
        figures = {"writes/s beside a drill too": writes_beside(self.drill, leader).rate}
        calm = {
            f"at {CALM}/s": writes_for(seconds, leader, CALM),
            f"at {CALM}/s beside a drill": writes_beside(self.drill, leader, CALM),
        }
        for name, writes in calm.items():
            figures[f"median {name}, ms"] = percentile(writes.latencies_ms, 50)
            figures[f"p99 {name}, ms"] = percentile(writes.latencies_ms, 99)
        return figures

    def cost(self, seconds: float, with_drills: bool) -> Figures:
        self.set_continuous(False)
        before = writes_for(seconds, self.operator.leader())
        self.set_continuous(True)
        with sampled(self.lag, 0.2) as lags:
            saved = writes_for(seconds, self.operator.leader())
        drills = self.drill_cost(seconds) if with_drills else {}
        # A shared machine's speed drifts, so the baseline is from just before and just after.
        self.set_continuous(False)
        base = (before.rate + writes_for(seconds, self.operator.leader()).rate) / 2
        return {
            "writes/s without continuous backup": base,
            "writes/s with it": saved.rate,
            "cost, %": 100 * (1 - saved.rate / base),
            "median lag, s": percentile(lags, 50),
            "longest lag, s": max(lags),
        } | drills

    def replay(self, changes: int) -> Figures:
        def value() -> bytes:
            return os.urandom(64).hex().encode()

        def saved_revision() -> int:
            return int(operator.status()["backup"]["log"]["revision"])

        operator = self.operator
        self.set_continuous(True)
        operator.run("backup", "create", CLUSTER)
        leader = operator.leader()
        fill(leader, range(changes), value, lambda n: data_key(n % 80_000), batch=100, writers=8)
        revision = Message(leader.call("Maintenance/Status", b"")).child(1).numbers[3]
        operator.wait("all changes are saved", lambda: saved_revision() >= revision)
        return operator.time_restore("--revision", str(revision))


def configure(parser: ArgumentParser) -> None:
    add_common(parser, runs=5)
    add_count(parser, "--events", 1_000_000, "changes to replay")
    add_duration(parser, "--seconds", 10, "duration of each load")
    parser.add_argument("--only", choices=["throughput", "cost", "back"])


def measure(options: Namespace) -> None:
    with new_operator(options) as operator:
        subject, runs = Subject(operator), range(options.runs)
        if options.only != "back":
            with_drills = options.only != "throughput"
            show("Continuous backup", [subject.cost(options.seconds, with_drills) for _ in runs])
        if options.only in (None, "back"):
            show(f"{options.events:,} changes", [subject.replay(options.events) for _ in runs])
