"""The loads. Each runs about `count` operations, and fails if any of them does."""

import os
import re
import time
from concurrent.futures import ThreadPoolExecutor

from . import Failed
from .cluster import Cluster
from .commands import output_of, started
from .figures import percentile
from .generators import Load, benchmark, h2load, repeat
from .rpc import Connection, Message, field, header_size
from .traffic import data_key

PAGE = 500
WATCHERS = 1000


def range_request(keys: int, first: int = 0) -> bytes:
    return field(1, data_key(first)) + (field(2, data_key(keys)) if keys > 1 else b"")


def put(cluster: Cluster, count: int, clients: int, size: int) -> Load:
    arguments = ["put", f"--total={count}", f"--val-size={size}", "--key-space-size=100000"]
    return benchmark(cluster, clients, count, arguments)


def put_with_h2load(cluster: Cluster, count: int, clients: int) -> Load:
    request = field(1, b"/h2load") + field(2, os.urandom(256))
    before = cluster.leader.status().revision
    load = h2load(cluster.members, clients, count, "KV/Put", request)
    cluster.catch_up()
    # Responses grow with the revision, which could hide missing ones. The h2load function
    # itself sends one request to each member.
    applied = cluster.leader.status().revision - before - len(cluster.members)
    if applied != load.operations:
        raise Failed(f"{applied} of h2load's {load.operations} puts were applied")
    return load


def read(cluster: Cluster, count: int, clients: int, keys: int = 1, consistency: str = "l") -> Load:
    bounds = [data_key(0).decode()] + ([data_key(keys).decode()] if keys > 1 else [])
    arguments = ["range", *bounds, f"--total={count}", f"--consistency={consistency}"]
    return benchmark(cluster, clients, count, arguments)


def checked_size(cluster: Cluster, request: bytes, keys: int) -> int:
    """Reads once, and returns the size of the response without its header."""
    response = cluster.leader.client.call("KV/Range", request)
    if (found := len(Message(response).parts[2])) != keys:
        raise Failed(f"a range has {found} keys, not {keys}")
    return len(response) - header_size(response)


def read_lightly(
    cluster: Cluster, count: int, clients: int, keys: int = 1, options: bytes = b""
) -> Load:
    request = range_request(keys) + options
    return repeat(cluster.members, clients, count, request, checked_size(cluster, request, keys))


def pages(cluster: Cluster, count: int, keys: int) -> Load:
    """Lists all keys in pages, as kube-apiserver does. h2load could only repeat one page."""
    firsts = range(0, keys, PAGE)
    latencies: list[float] = []
    with cluster.leader.client.connect() as connection:
        old = field(3, PAGE) + field(4, cluster.leader.status().revision)
        connection.call("KV/Put", field(1, data_key(keys - 1)) + field(2, os.urandom(1024)))
        for _ in range(max(1, round(count / len(firsts)))):
            for first in firsts:
                begin = time.monotonic()
                response = connection.call("KV/Range", range_request(keys, first) + old)
                latencies.append(time.monotonic() - begin)
                found, expected = len(Message(response).parts[2]), min(PAGE, keys - first)
                if found != expected:
                    raise Failed(f"the page at key {first} has {found} keys, not {expected}")
    return Load(len(latencies), sum(latencies), percentile(latencies, 99))


def watch(cluster: Cluster, count: int, keys: int) -> Load:
    """An operation is one event that reaches one watcher."""
    events_per_put = WATCHERS // keys
    puts = max(1, count // events_per_put)
    arguments = ["watch", "--streams=10", f"--watch-per-stream={WATCHERS // 10}"]
    arguments += [f"--watched-key-total={keys}", f"--key-space-size={keys}", "--sequential-keys"]
    arguments += [f"--put-total={puts}", "--put-rate=1000000000"]
    load = benchmark(cluster, 100, puts * events_per_put, arguments)
    # The latency that benchmark prints for events is only that of its own bookkeeping.
    return Load(load.operations, load.seconds, None)


def watch_delay(cluster: Cluster, count: int, keys: int) -> Load:
    """Ten readers repeat a large range. The p99 is from sending a put to receiving its event.

    `benchmark watch-latency` starts its clock after the put's response, which hides the delay.
    """
    key = field(1, b"/watched")

    def arrivals(connection: Connection, stream: int) -> dict[bytes, float]:
        times: dict[bytes, float] = {}
        while b"end" not in times:
            for event in Message(connection.receive(stream)).parts[11]:
                times[Message(event).child(2).parts[5][0]] = time.monotonic()
        return times

    client, request = cluster.leader.client, range_request(keys)
    size = checked_size(cluster, request, keys)
    with client.connect() as watcher, client.connect() as writer, ThreadPoolExecutor() as pool:
        stream = watcher.watch(key)
        arrived = pool.submit(arrivals, watcher, stream)
        readers = pool.submit(repeat, [cluster.leader], 10, count, request, size)
        sent: dict[bytes, float] = {}
        puts = []
        # Waiting for each response would take the fewest samples when delays are longest.
        while not readers.done():
            time.sleep(0.01)
            value = b"%d" % len(sent)
            sent[value] = time.monotonic()
            puts.append(writer.start("KV/Put", key + field(2, value)))
        for pending in puts:
            writer.receive(pending)
        writer.call("KV/Put", key + field(2, b"end"))
        times, load = arrived.result(), readers.result()
    if lost := sent.keys() - times.keys():
        raise Failed(f"{len(lost)} of {len(sent)} watch events did not arrive")
    return Load(load.operations, load.seconds, percentile([times[v] - sent[v] for v in sent], 99))


def failover(cluster: Cluster) -> tuple[float, float, str]:
    """Kills the leader and writes to a follower.

    Returns the seconds until the response, those until the follower knows a new leader, and
    "OK" or the error. Only an error that leaves the outcome unknown is a valid response.
    """
    leader, follower = cluster.members[:2]
    old = leader.status()
    if old.leader != old.member:
        raise Failed("the leader changed before it was killed")

    def elected() -> float:
        while follower.status().leader in (0, old.leader):
            if time.monotonic() > begin + 30:
                raise Failed("no new leader within 30 s")
            time.sleep(0.02)
        return time.monotonic() - begin

    leader.process.kill()
    begin = time.monotonic()
    leader.process.wait()
    command = [str(cluster.setup.etcdctl), *cluster.setup.client_flags([follower])]
    command += ["--command-timeout=30s", "put", "/failover", "value"]
    with ThreadPoolExecutor() as pool, started(command) as etcdctl:
        election = pool.submit(elected)
        try:
            outcome = output_of("etcdctl", etcdctl).split()[-1]
        except Failed as error:
            unknown = re.search(
                r"Error: etcdserver: ((request timed|leader changed).*)", str(error)
            )
            if not unknown:
                raise
            outcome = unknown[1]
        seconds = time.monotonic() - begin
    stored = Message(follower.call("KV/Range", field(1, b"/failover"))).parts[2]
    version = Message(stored[0]).numbers[4] if stored else 0
    if version > 1 or (outcome == "OK" and version == 0):
        raise Failed(f"the write returned {outcome!r} and was applied {version} times")
    return seconds, election.result(), outcome
