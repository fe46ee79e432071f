"""How long a restore keeps clients waiting, on one machine or in .ci/kube-lab.

    Tests/Benchmarks/measure restore --size 100
    # With the chart installed:
    .ci/kube-lab exec -- Tests/Benchmarks/measure restore --kubernetes --size 1024

Three members get incompressible values of 16 KiB and a backup. A client then writes every 20 ms,
on a new connection each time, while spec.restore is set. The outage is the longest time between two
of its acknowledged writes.
"""

import itertools
import os
import threading
import time
from argparse import ArgumentParser, Namespace

from .. import Failed, Json
from ..figures import Figures, show
from ..options import Runtime, add_common, add_count, add_runtime, runtime
from ..resources import CLUSTER, has_backups, healthy_voters
from ..rpc import Endpoint
from ..traffic import fill_with_noise, pair
from ..waiting import background, wait


def acknowledges(endpoint: Endpoint) -> bool:
    try:
        # A Service may drop a connection attempt, which TCP would repeat only after a second.
        with endpoint.connect(timeout=0.3) as connection:
            connection.socket.settimeout(1)
            connection.call("KV/Put", pair(b"/probe", b"x"))
    except (Failed, OSError):
        return False
    return True


def wait_for_members(operator: Runtime, incarnation: int) -> None:
    def are_healthy() -> bool:
        status = operator.status()
        return status.get("incarnation") == incarnation and len(healthy_voters(status)) == 3

    wait("three members are healthy", are_healthy, step=1)


def restore(operator: Runtime, spec: Json, number: int) -> Figures:
    # Each restore adds its safety backup and a backup of the new cluster.
    wait("the backups are stored", lambda: has_backups(operator.status(), 2 * number - 1), step=1)
    os.sync()
    endpoints = itertools.cycle(operator.endpoints())
    times: list[float] = []

    def write(done: threading.Event) -> None:
        endpoint = next(endpoints)
        while not done.wait(0.02):
            if acknowledges(endpoint):
                times.append(time.monotonic())
            else:
                endpoint = next(endpoints)

    with background(write):
        wait("a write is acknowledged", lambda: times)
        begin = time.monotonic()
        request = {"id": f"run-{number}", "from": {"backup": "latest"}}
        operator.declare({CLUSTER: spec | {"restore": request}})
        wait_for_members(operator, incarnation=number + 1)
        end = time.monotonic()
        wait("a write is acknowledged after the restore", lambda: times[-1] > end)
    before, after = max(itertools.pairwise(times), key=lambda gap: gap[1] - gap[0])
    return {
        "outage, s": after - before,
        "request to the end of the outage, s": after - begin,
        "request to three members, s": end - begin,
    }


def configure(parser: ArgumentParser) -> None:
    add_common(parser, runs=3)
    add_runtime(parser)
    add_count(parser, "--size", 1024, "MiB of values")


def measure(options: Namespace) -> None:
    spec = {"replicas": 3} | options.spec
    with runtime(options) as operator:
        store = operator.store(CLUSTER, "32Gi")
        operator.declare({CLUSTER: spec})
        wait_for_members(operator, incarnation=1)
        wait("the endpoints are published", lambda: operator.status().get("endpoints"), step=1)
        endpoint = operator.endpoints()[0]
        wait("a write is acknowledged", lambda: acknowledges(endpoint))
        fill_with_noise(endpoint, options.size, batch=32)
        spec["backup"] = {"schedule": "@yearly", "continuous": {"enabled": False}, "store": store}
        operator.declare({CLUSTER: spec})
        runs = [restore(operator, spec, number + 1) for number in range(options.runs)]
    show(f"{options.size} MiB", runs)
