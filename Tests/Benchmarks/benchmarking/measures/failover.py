"""How long writes pause when one of three members fails, beside etcd.

    Tests/Benchmarks/measure failover --etcd DIR
    # With the chart installed:
    .ci/kube-lab exec -- Tests/Benchmarks/measure failover --kubernetes

A client begins a write every 10 ms, each on a connection that no other write is using, so no write
waits for an earlier one. The pause is the longest time between two responses.

On one machine, clients and peers have mutual TLS. The client uses a member that survives, and opens
its connections before the fault, so that the pause includes none of its handshakes.

On Kubernetes, the cluster is plaintext and only the leader's process is killed. Each write opens a
new connection to the Service, which chooses the member.
"""

import contextlib
import itertools
import os
import signal
import threading
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial

from .. import UPSTREAM, Failed, progress
from ..cluster import Setup, running
from ..commands import scratch
from ..figures import Figures, show, show_cases
from ..options import Runtime, add_common, add_engines, add_port, runtime, servers
from ..processes import command_lines
from ..resources import CLUSTER, healthy_voters, is_steady
from ..rpc import Endpoint
from ..traffic import ABSENT, SERIALIZABLE, pair, takes_writes
from ..waiting import background, wait

# The position of the victim, where the leader comes first, and its signal.
FAULTS = {
    "A follower crashes": (1, signal.SIGKILL),
    "The leader shuts down": (0, signal.SIGTERM),
    "The leader crashes": (0, signal.SIGKILL),
    "The leader goes silent": (0, signal.SIGSTOP),
}
PROBE = pair(b"/probe", b"x")
# Seconds after which a write is abandoned, and its connection with it.
TIMEOUT = 1
# Enough for a pause of five seconds in which no write gets a response.
CONNECTIONS = 500

# Returns whether the write was acknowledged.
Write = Callable[[], bool]


def write_on_new_connection(endpoint: Endpoint) -> bool:
    return endpoint.attempt("KV/Put", PROBE, TIMEOUT) is not None


@contextlib.contextmanager
def connected(endpoint: Endpoint) -> Iterator[Write]:
    """Yields a write for any thread. It connects only if all connections are busy or lost."""
    with contextlib.ExitStack() as stack:
        idle = [stack.enter_context(endpoint.connect(TIMEOUT)) for _ in range(CONNECTIONS)]

        def write() -> bool:
            try:
                connection = idle.pop()
            except IndexError:
                return write_on_new_connection(endpoint)
            try:
                connection.call("KV/Put", PROBE)
            except OSError:
                connection.close()
                return False
            except Failed:
                idle.append(connection)
                return False
            idle.append(connection)
            return True

        # A response shows that the member has finished its part of the handshake too.
        for each in idle:
            each.call("KV/Range", ABSENT + SERIALIZABLE)
        yield write


def pause_ms(write: Write, fault: Callable[[], None]) -> float:
    responses: list[float] = []

    def put() -> None:
        if write():
            responses.append(time.monotonic())

    def keep_writing(done: threading.Event) -> None:
        with ThreadPoolExecutor(128) as pool:
            while not done.wait(0.01):
                pool.submit(put)

    with background(keep_writing):
        wait("writes are acknowledged", lambda: len(responses) > 50, step=0.01)
        first = len(responses) - 1
        fault()
        end = time.monotonic() + 1
        wait("writes are acknowledged again", lambda: responses[-1] > end, limit=30)
    gaps = itertools.pairwise(sorted(responses[first:]))
    return 1000 * max(later - earlier for earlier, later in gaps)


def on_one_machine(options: Namespace) -> None:
    cases: dict[str, list[Figures]] = {name: [] for name in options.only}
    timeout = options.election_timeout
    flags = (f"--election-timeout={timeout}", f"--heartbeat-interval={timeout // 10}")
    timed = [replace(server, flags=server.flags + flags) for server in servers(options)]
    with scratch() as directory:
        setup = Setup(directory, options.port, tls=True, is_mutual=True)
        for _, name in itertools.product(range(options.runs), options.only):
            progress(name)
            (victim, number), figures = FAULTS[name], Figures()
            for server in timed:
                with running(setup, server, 3) as cluster:
                    fault = partial(cluster.members[victim].process.send_signal, number)
                    with connected(cluster.members[2].endpoint) as write:
                        figures[f"{server.name}, ms"] = pause_ms(write, fault)
            cases[name].append(figures)
    show_cases("Pause of writes", cases)


def leader_pid(operator: Runtime) -> int:
    members = operator.status()["members"]
    leader = next(member["name"] for member in members if member["role"] == "Leader")
    for pid, words in command_lines():
        if f"--name={leader}" in words and any(operator.marker in word for word in words):
            return pid
    raise Failed(f"{leader} does not run on this machine; use .ci/kube-lab")


def on_kubernetes(options: Namespace) -> None:
    runs: list[Figures] = []
    with runtime(options) as operator:

        def is_whole() -> bool:
            return is_steady(status := operator.status()) and len(healthy_voters(status)) == 3

        operator.declare({CLUSTER: {"replicas": 3}})
        for _ in range(options.runs):
            # The status must have seen the last kill, and the agent must not back off.
            time.sleep(15)
            wait("three members are healthy", is_whole, step=1)
            service = operator.endpoints()[0]
            wait("the Service takes writes", partial(takes_writes, service))
            kill = partial(os.kill, leader_pid(operator), signal.SIGKILL)
            write = partial(write_on_new_connection, service)
            runs.append({"pause of writes, ms": pause_ms(write, kill)})
    show("The leader crashes", runs)


def configure(parser: ArgumentParser) -> None:
    add_common(parser, runs=5)
    add_engines(parser, UPSTREAM)
    add_port(parser)
    names = list(FAULTS)
    what = "on one machine, any of: " + "; ".join(names)
    parser.add_argument("--only", nargs="+", choices=names, default=names, metavar="X", help=what)
    add = parser.add_mutually_exclusive_group().add_argument
    add("--kubernetes", action="store_true", help="use kubectl's current cluster")
    add("--election-timeout", type=int, default=1000, metavar="MS",
        help="on one machine, with heartbeats ten times as frequent (1000)")


def measure(options: Namespace) -> None:
    (on_kubernetes if options.kubernetes else on_one_machine)(options)
