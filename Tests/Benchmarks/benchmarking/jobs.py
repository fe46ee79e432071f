"""Loads with a preparation or a check that must not be measured.

Each is a context manager that yields the measured part, which runs about `count` operations.
"""

import base64
import contextlib
import itertools
import json
import math
import os
import threading
import time
from collections.abc import Callable, Iterator
from functools import partial
from http.client import HTTPConnection, HTTPException

from . import Failed, users
from .cluster import Cluster
from .datasets import OBJECTS, object_value
from .figures import percentile
from .generators import Load, pipelined, repeat, send_all
from .loads import checked_size
from .pipeline import Client
from .registry import unchanged_since
from .rpc import Message, field, header_size
from .traffic import KEYS_ONLY, data_key, pair, require_keys, transaction, with_prefix
from .waiting import background

Work = Callable[[], Load]
Job = Callable[[Cluster, int], contextlib.AbstractContextManager[Work]]
HOUR = 3600
SUCCEEDED = field(2, 1)
DESCENDING = field(5, 2)
# A range's sort target, and the field of a key-value pair that it compares.
BY_KEY, BY_CREATION, BY_CHANGE, BY_VALUE = (0, 1), (2, 2), (3, 3), (4, 5)
SERIALS = itertools.count()


def whole(load: Callable[..., Load], **arguments: object) -> Job:
    """A job that measures all of a load."""
    return lambda cluster, count: contextlib.nullcontext(partial(load, cluster, count, **arguments))


def new_prefix() -> bytes:
    return b"/job/%04d/" % next(SERIALS)


def transactions(puts: list[bytes], batch: int) -> list[bytes]:
    return [transaction(puts[first : first + batch]) for first in range(0, len(puts), batch)]


@contextlib.contextmanager
def put(cluster: Cluster, count: int, clients: int, size: int, batch: int = 0) -> Iterator[Work]:
    """Creates keys, with a put or with a transaction of `batch` puts. An operation is one key."""
    prefix, value = new_prefix(), os.urandom(size)
    keys = max(count, clients * (batch or 1))
    puts = [pair(prefix + b"%d" % index, value) for index in range(keys)]
    requests = transactions(puts, batch) if batch else puts

    def work() -> Load:
        load = send_all(cluster.members, clients, "KV/Txn" if batch else "KV/Put", requests)
        return Load(keys, load.seconds, load.p99)

    yield work
    require_keys(cluster.leader.client, prefix, keys)


@contextlib.contextmanager
def get(cluster: Cluster, count: int, clients: int, size: int) -> Iterator[Work]:
    key = new_prefix()
    cluster.leader.client.call("KV/Put", pair(key, os.urandom(size)))
    cluster.settle()
    request = field(1, key)
    expected = checked_size(cluster, request, 1)
    yield partial(repeat, cluster.members, clients, count, request, expected)


@contextlib.contextmanager
def update(cluster: Cluster, count: int, clients: int) -> Iterator[Work]:
    """As kube-apiserver does: put if the key is unchanged, or else get it."""
    prefix, values = new_prefix(), [object_value() for _ in range(1000)]
    turns = iter(range(max(count, clients)))

    def client(key: bytes) -> Client:
        revision, otherwise = 0, field(3, field(1, field(1, key)))
        for turn in turns:
            then = transaction([pair(key, values[turn % len(values)])])
            response, _ = yield unchanged_since(key, revision) + then + otherwise
            # The response of a failed comparison has a value, so only its start is here.
            if not response.startswith(SUCCEEDED, header_size(response)):
                raise Failed(f"{key.decode()} changed after revision {revision}")
            revision = Message(response).child(1).numbers[3]

    writers = [client(prefix + b"%d" % index) for index in range(clients)]
    yield partial(pipelined, cluster.members, "KV/Txn", writers)
    require_keys(cluster.leader.client, prefix, clients)


def column(response: bytes, number: int) -> list[int | bytes]:
    """One field of each key-value pair of a range."""
    pairs = map(Message, Message(response).parts[2])
    return [each.numbers[number] or each.parts[number][0] for each in pairs]


@contextlib.contextmanager
def sorted_range(
    cluster: Cluster, count: int, clients: int, order: tuple[int, int], limit: int = 0
) -> Iterator[Work]:
    """Reads the objects in descending order. One response is compared with an unsorted list."""
    client, (target, number) = cluster.leader.client, order
    request = with_prefix(OBJECTS) + field(3, limit) + DESCENDING + field(6, target)
    unsorted = with_prefix(OBJECTS) + (b"" if order == BY_VALUE else KEYS_ONLY)
    expected = sorted(column(client.call("KV/Range", unsorted), number), reverse=True)
    response = client.call("KV/Range", request)
    if column(response, number) != expected[: limit or None]:
        raise Failed("a sorted range has other keys, or another order, than the sorted list")
    size = len(response) - header_size(response)
    yield partial(repeat, cluster.members, clients, count, request, size)


@contextlib.contextmanager
def lists(cluster: Cluster, count: int, clients: int, keys: int) -> Iterator[Work]:
    """Each client reads all objects, on a connection of its own."""
    request = with_prefix(OBJECTS)
    size = checked_size(cluster, request, keys)
    members = list(itertools.islice(itertools.cycle(cluster.members), clients))
    yield partial(repeat, members, clients, count, request, size)


def post(connection: HTTPConnection, path: str, body: bytes, headers: dict[str, str]) -> bytes:
    try:
        connection.request("POST", path, body, headers)
        response = connection.getresponse()
        text = response.read()
    except HTTPException as error:
        raise Failed(f"{path} failed: {error!r}") from error
    if response.status != 200:
        raise Failed(f"{path} returned {response.status}: {text[:200]!r}")
    return text


@contextlib.contextmanager
def gateway_range(cluster: Cluster, count: int, clients: int, keys: int) -> Iterator[Work]:
    """Reads data keys as JSON over HTTP/1.1. The gateway knows a user only by a token."""
    leader, turns = cluster.leader, iter(range(max(count, clients)))
    headers = {"Authorization": users.token(leader.client)} if cluster.setup.has_users else {}
    bounds = {"key": data_key(0), "range_end": data_key(keys)}
    body = json.dumps({name: base64.b64encode(key).decode() for name, key in bounds.items()})
    read = partial(post, path="/v3/kv/range", body=body.encode(), headers=headers)
    latencies: list[float] = []

    def client(connection: HTTPConnection, _: threading.Event) -> None:
        for _turn in turns:
            begin = time.monotonic()
            if (size := len(read(connection))) != len(first):
                raise Failed(f"a response of the gateway has {size} bytes, not {len(first)}")
            latencies.append(time.monotonic() - begin)

    def work() -> Load:
        begin = time.monotonic()
        with background(*(partial(client, each) for each in connections)) as tasks:
            for task in tasks:
                task.result()
        return Load(len(latencies), time.monotonic() - begin, percentile(latencies, 99))

    with contextlib.ExitStack() as stack:
        connections = [leader.http() for _ in range(clients)]
        for connection in connections:
            stack.callback(connection.close)
            first = read(connection)
        if (found := len(json.loads(first).get("kvs", []))) != keys:
            raise Failed(f"the gateway returned {found} keys, not {keys}")
        yield work


def leased_keys(cluster: Cluster, count: int, prefix: bytes, ttl: Callable[[], int]) -> list[int]:
    """Grants leases with one key each, and returns their IDs."""
    turns, leases = iter(range(count)), list[int]()

    def client() -> Client:
        for _ in turns:
            response, _size = yield field(1, ttl())
            leases.append(Message(response).numbers[2])

    pipelined([cluster.leader], "Lease/LeaseGrant", [client() for _ in range(200)])
    puts = [pair(prefix + b"%x" % lease, b"") + field(3, lease) for lease in leases]
    send_all([cluster.leader], 8, "KV/Txn", transactions(puts, 100))
    require_keys(cluster.leader.client, prefix, count)
    return leases


@contextlib.contextmanager
def renew(cluster: Cluster, count: int, streams: int) -> Iterator[Work]:
    """The streams are spread over the members, so followers forward most renewals."""
    leases = leased_keys(cluster, 1000, new_prefix(), lambda: HOUR)
    requests = itertools.cycle([field(1, lease) for lease in leases])

    def client(turns: Iterator[int]) -> Client:
        for _ in turns:
            request = next(requests)
            response, _size = yield request
            # The response repeats the ID under another tag.
            if not response.endswith(request[1:] + renewed):
                raise Failed("a lease was not renewed")

    def run(renewals: int) -> Load:
        turns = iter(range(max(renewals, streams)))
        clients = [client(turns) for _ in range(streams)]
        return pipelined(cluster.members, "Lease/LeaseKeepAlive", clients, streaming=True)

    renewed = field(3, HOUR)
    # The followers open their connections to the leader.
    run(streams)
    cluster.settle()
    yield partial(run, count)


@contextlib.contextmanager
def expire(cluster: Cluster, _: int, leases: int) -> Iterator[Work]:
    """From the second in which all leases end until a watch has seen all their keys deleted."""
    prefix, begin = new_prefix(), time.monotonic()
    # A tenth as many show how long the grants will take.
    leased_keys(cluster, 1 + leases // 10, new_prefix(), lambda: HOUR)
    end = time.monotonic() + 15 * (time.monotonic() - begin) + 4
    leased_keys(cluster, leases, prefix, lambda: math.ceil(end - time.monotonic()))

    def work() -> Load:
        deleted = 0
        while deleted < leases:
            deleted += len(Message(connection.receive(stream)).parts[11])
        return Load(1, time.monotonic() - end, None)

    with cluster.leader.client.connect() as connection:
        stream = connection.watch(with_prefix(prefix))
        if (remaining := end - time.monotonic()) < 0:
            raise Failed("the first leases ended before the last were granted")
        time.sleep(remaining)
        yield work
    require_keys(cluster.leader.client, prefix, 0)
