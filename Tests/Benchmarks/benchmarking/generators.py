"""Runs etcd's benchmark, h2load or the pipelines.

The two programs exit with 0 after errors, so their output is checked.
"""

import contextlib
import math
import re
from dataclasses import dataclass, replace

from . import Failed
from .cluster import Cluster, Member
from .commands import output_of, started
from .figures import percentile
from .pipeline import WINDOW_BITS, Client, run_clients
from .processes import cores
from .rpc import framed, header_size
from .traffic import ABSENT

GRPC_HEADERS = ["-Hcontent-type: application/grpc", "-Hte: trailers"]


@dataclass(frozen=True)
class Load:
    operations: int
    seconds: float
    p99: float | None
    # The cores that the generator could have used.
    cores: int = 1
    # The most anonymous memory, in bytes, of a command that did the work without the members.
    command_peak: float | None = None


def connections(clients: int, members: list[Member]) -> int:
    """About ten clients share a connection, and every member gets one if there are enough."""
    return min(clients, max(clients // 10, len(members)))


def benchmark(cluster: Cluster, clients: int, operations: int, arguments: list[str]) -> Load:
    """Spreads the clients over all members, and requires exactly `operations` successes."""
    command = [str(cluster.setup.benchmark), *cluster.setup.client_flags(cluster.members)]
    command += [f"--clients={clients}", f"--conns={connections(clients, cluster.members)}"]
    with started([*command, "--precise", *arguments]) as process:
        load = parse_benchmark(output_of("benchmark", process), operations)
    return replace(load, cores=cores())


def parse_benchmark(output: str, operations: int) -> Load:
    # The client retries a failed read, and only logs that.
    if error := re.search(r"Error distribution:\s+.*|retrying of unary invoker failed.*", output):
        raise Failed(f"benchmark had errors, such as: {error[0]}")
    summary = output.rpartition("\nSummary:\n")[2]
    done = sum(map(int, re.findall(r" \[(\d+)\]\t\|", summary)))
    if done != operations:
        raise Failed(f"benchmark completed {done} of {operations} operations:\n{output[-2000:]}")
    seconds = dict(re.findall(r"(Total|Slowest|99%)(?::| in)\s(\S+) secs", summary))
    # With fewer than 100 operations, it prints no 99th percentile.
    return Load(done, float(seconds["Total"]), float(seconds.get("99%", seconds["Slowest"])))


def pipelined(
    members: list[Member], method: str, clients: list[Client], streaming: bool = False
) -> Load:
    """Spreads the clients over the members. With `streaming`, each stays on one stream."""
    count = connections(len(clients), members)
    shares = [(members[n % len(members)].client, clients[n::count]) for n in range(count)]
    seconds, latencies = run_clients(shares, method, streaming)
    return Load(len(latencies), seconds, percentile(latencies, 99))


def send_all(members: list[Member], clients: int, method: str, requests: list[bytes]) -> Load:
    """For requests whose effect the caller checks."""
    remaining = iter(requests)

    def client() -> Client:
        for request in remaining:
            _ = yield request

    return pipelined(members, method, [client() for _ in range(clients)])


def repeat(members: list[Member], clients: int, count: int, request: bytes, size: int) -> Load:
    """Repeats a range whose response has `size` bytes after its header."""
    # h2load takes the least CPU time, but it cannot present a certificate.
    if not members[0].setup.has_users:
        return h2load(members, clients, count, "KV/Range", request, size)
    turns = iter(range(max(clients, count)))

    def client() -> Client:
        for _ in turns:
            start, length = yield request
            if (found := length - header_size(start)) != size:
                raise Failed(f"a response has {found} bytes after its header, not {size}")

    return pipelined(members, "KV/Range", [client() for _ in range(clients)])


def h2load(
    members: list[Member], clients: int, count: int, method: str, request: bytes, body_size: int = 0
) -> Load:
    """Repeats one request about `count` times, with one process for each member.

    Without `body_size`, the bytes after a range's header, it first sends each member the request.
    """
    setup = members[0].setup
    body = setup.scratch / "request"
    body.write_bytes(framed(request))
    total_connections = connections(clients, members)
    streams = clients // total_connections
    per_connection = max(streams, count // total_connections)
    # h2load ignores grpc-status. A failed call has no message, so bytes are missing instead.
    sizes = [
        len(framed(member.call(method, ABSENT if body_size else request))) + body_size
        for member in members
    ]
    spans: list[tuple[int, int]] = []
    with contextlib.ExitStack() as stack:
        runs = []
        for index, member in enumerate(members):
            share = len(range(index, total_connections, len(members)))
            log = setup.scratch / f"h2load-{index}.log"
            log.unlink(missing_ok=True)
            command = ["h2load", f"-n{share * per_connection}", f"-c{share}", f"-m{streams}"]
            command += [*GRPC_HEADERS, f"--data={body}", f"-w{WINDOW_BITS}", f"-W{WINDOW_BITS}"]
            command += [f"--log-file={log}", f"{setup.url(member.port)}/etcdserverpb.{method}"]
            runs.append((stack.enter_context(started(command)), share * per_connection, log))
        for (process, requests, log), size in zip(runs, sizes):
            check_h2load(output_of("h2load", process), requests, size)
            rows = (line.split() for line in log.read_text().splitlines())
            spans += [(int(row[0]), int(row[0]) + int(row[2])) for row in rows]
    microseconds = max(end for _, end in spans) - min(start for start, _ in spans)
    latencies = [(end - start) / 1e6 for start, end in spans]
    return Load(len(spans), microseconds / 1e6, percentile(latencies, 99), len(members))


def check_h2load(output: str, requests: int, response_bytes: int) -> None:
    received = re.search(r"\((\d+)\) data", output)
    if f" {requests} succeeded," not in output or not received:
        raise Failed(f"h2load did not complete {requests} requests:\n{output[-2000:]}")
    if (missing := requests * response_bytes - int(received[1])) > 0:
        errors = math.ceil(missing / response_bytes)
        raise Failed(f"at least {errors} of h2load's {requests} calls returned an error")
