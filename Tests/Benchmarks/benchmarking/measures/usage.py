"""What `etcd-operator usage` and the operator's count of a user's keys cost.

Three members with TLS and authentication get one user's keys, with values of 256 bytes. Another
user writes to the leader every 10 ms. CPU time is that of the command, the operator and the
members, less what they use for the writer alone.
"""

import dataclasses
import json
import os
import resource
import threading
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Callable

from .. import Failed, Json
from ..figures import Figures, by_case, percentile, show_cases
from ..local import Operator
from ..options import add_common, add_count, add_spec, new_operator
from ..processes import total_cpu_seconds
from ..resources import CLUSTER
from ..rpc import Endpoint, tls_context
from ..traffic import call_with_retries, fill, pair
from ..waiting import background, timed


def user_status(operator: Operator, user: str) -> Json:
    users = operator.read("users/resources.json").get("body", [])
    return next((each.get("status", {}) for each in users if each["metadata"]["name"] == user), {})


def grant(operator: Operator, user: str, prefix: str) -> int:
    """Returns the operator's count of the user's keys, which a new prefix makes due at once."""

    def is_counted() -> bool:
        status = user_status(operator, user)
        ranges = [entry["range"] for entry in status.get("usage", {}).get("ranges", [])]
        is_ready = any(entry["status"] == "True" for entry in status.get("conditions", []))
        return is_ready and ranges == [f"{prefix}*"]

    permissions = [{"prefix": prefix, "access": "ReadWrite"}]
    operator.declare({user: {"cluster": CLUSTER, "permissions": permissions}}, kind="EtcdUser")
    operator.wait(f"the keys of {user} are counted", is_counted)
    return int(user_status(operator, user)["usage"]["keys"])


def leader_as(operator: Operator, user: str) -> Endpoint:
    files = operator.directory / user
    operator.run("credentials", CLUSTER, "--user", user, "--output-dir", files)
    context = tls_context(files / "ca.crt")
    context.load_cert_chain(files / "tls.crt", files / "tls.key")
    return dataclasses.replace(operator.leader(), tls=context)


def cpu_seconds(operator: Operator) -> float:
    """Includes the commands that have exited."""
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return children.ru_utime + children.ru_stime + total_cpu_seconds(operator.pids())


def beside_writer(operator: Operator, work: Callable[[], object], idle_cores: float) -> Figures:
    connection, request = leader_as(operator, "mail").connect(), pair(b"/mail/probe", bytes(256))

    def write(done: threading.Event) -> list[float]:
        latencies = []
        while not done.wait(0.01):
            latencies.append(1000 * timed(lambda: call_with_retries(connection, "KV/Put", request)))
        return latencies

    with connection, background(write) as [writer]:
        before = cpu_seconds(operator)
        seconds = timed(work)
        cpu = cpu_seconds(operator) - before
    return {
        "Seconds": seconds,
        "CPU seconds": cpu - idle_cores * seconds,
        "Median write, ms": percentile(writer.result(), 50),
        "p99, ms": percentile(writer.result(), 99),
        "Longest, ms": percentile(writer.result(), 100),
    }


def one_run(operator: Operator, keys: int) -> dict[str, Figures]:
    def check(found: int) -> None:
        if found != keys:
            raise Failed(f"{found} keys were counted, not {keys}")

    def usage() -> None:
        output = operator.run("usage", CLUSTER, "--depth", "1", "-o", "json")
        check(json.loads(output)["items"][0]["keys"])

    # Keeps the periodic count out of the other figures.
    grant(operator, "shop", "/empty/")
    alone = beside_writer(operator, lambda: time.sleep(10), 0)
    cores = alone["CPU seconds"] / alone["Seconds"]
    return {
        "writer alone": alone,
        "usage": beside_writer(operator, usage, cores),
        "count": beside_writer(operator, lambda: check(grant(operator, "shop", "/data/")), cores),
    }


def configure(parser: ArgumentParser) -> None:
    add_common(parser, runs=3)
    add_spec(parser)
    add_count(parser, "--keys", 1_000_000, "keys of the counted user")


def measure(options: Namespace) -> None:
    spec = {"replicas": 3, "tls": {"mode": "Auto"}, "auth": {"enabled": True}} | options.spec
    with new_operator(options) as operator:
        operator.bring_up({CLUSTER: spec})
        grant(operator, "mail", "/mail/")
        grant(operator, "shop", "/data/")
        fill(leader_as(operator, "shop"), range(options.keys), lambda: os.urandom(256))
        os.sync()
        runs = [one_run(operator, options.keys) for _ in range(options.runs)]
    show_cases(f"{options.keys:,} keys", by_case(runs))
