"""Pods, and clients that update them as kube-apiserver does."""

import contextlib
import random
import threading
import time
from collections.abc import Iterator
from functools import partial

from . import MIB, Failed
from .registry import unchanged_since
from .rpc import Connection, Endpoint, Message, field
from .waiting import background, wait

# A transaction of the fill stays below etcd's limits of 128 operations and 1.5 MiB.
BATCH_KEYS, BATCH_BYTES = 128, 900 << 10
FILLERS = 4
CLIENTS = 30


def pod_key(index: int) -> bytes:
    return b"/registry/pods/default/pod-%09d" % index


class Pods:
    """Values have from half to one and a half times `value_bytes`, and compress to half."""

    def __init__(self, count: int, value_bytes: int) -> None:
        noise = random.Random(0)
        self.count = count
        self.batch = max(1, min(BATCH_KEYS, BATCH_BYTES // value_bytes))
        self.revisions = [0] * count
        # The operation that puts a value, before and after its key. Encoding each one anew would
        # make the fill several times slower. Together they exceed a compressor's window.
        self.puts: list[tuple[bytes, bytes]] = []
        for _ in range(1 + 32 * MIB // max(value_bytes, 1024)):
            value = noise.randbytes(round(value_bytes * noise.uniform(0.25, 0.75))).hex().encode()
            put = field(2, field(2, field(1, pod_key(0)) + field(2, value)))
            before, _, after = put.partition(pod_key(0))
            self.puts.append((before, after))

    def put(self, index: int) -> bytes:
        before, after = self.puts[(index + self.revisions[index]) % len(self.puts)]
        return before + pod_key(index) + after

    def fill(self, endpoint: Endpoint, part: slice = slice(None)) -> None:
        indexes = range(self.count)[part]

        def write(filler: int, done: threading.Event) -> None:
            with endpoint.connect() as connection:
                for first in range(filler * self.batch, len(indexes), FILLERS * self.batch):
                    if done.is_set():
                        return
                    batch = indexes[first : first + self.batch]
                    revision = put_patiently(connection, b"".join(map(self.put, batch)))
                    for index in batch:
                        self.revisions[index] = revision

        with background(*(partial(write, filler) for filler in range(FILLERS))) as tasks:
            for task in tasks:
                task.result()

    def update(self, connection: Connection, index: int) -> None:
        """Compares and swaps. A conflict comes from an earlier attempt that seemed to fail."""
        key = pod_key(index)
        branches = self.put(index) + field(3, field(1, field(1, key)))
        while True:
            request = unchanged_since(key, self.revisions[index]) + branches
            reply = Message(connection.call("KV/Txn", request))
            if reply.numbers[2]:
                self.revisions[index] = reply.child(1).numbers[3]
                return
            self.revisions[index] = reply.child(3).child(1).child(2).numbers[3]


def put_patiently(connection: Connection, transaction: bytes) -> int:
    """Returns the revision. A fill saturates the machine, so a member may refuse it for a while."""
    for _ in range(300):
        with contextlib.suppress(Failed):
            return Message(connection.call("KV/Txn", transaction)).child(1).numbers[3]
        time.sleep(0.1)
    raise Failed("a transaction of the fill was refused 300 times")


class Updates:
    """Clients that are spread over the members, and move to the next one after an error."""

    def __init__(self, pods: Pods, endpoints: list[Endpoint], rate: int) -> None:
        self.pods, self.endpoints = pods, endpoints
        self.clients = min(CLIENTS, pods.count)
        self.period = self.clients / rate
        # The seconds from each update's first attempt to its success, and its failed attempts.
        self.results: list[tuple[float, int]] = []
        # When each client began its last completed update.
        self.begun = [0.0] * self.clients

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        with background(*(partial(self._run, each) for each in range(self.clients))) as self.tasks:
            yield

    def drain(self, limit: float) -> None:
        """Returns when the updates that are in flight have succeeded."""
        now = time.monotonic()

        def has_drained() -> bool:
            for task in self.tasks:
                if task.done():
                    task.result()
            return min(self.begun) > now

        wait("every client completes an update", has_drained, limit)

    def _run(self, client: int, done: threading.Event) -> None:
        noise, turn = random.Random(client), client
        own = range(client, self.pods.count, self.clients)
        due = time.monotonic() + self.period * client / self.clients
        connection: Connection | None = None
        while not done.wait(max(0, due - time.monotonic())):
            index, begin, errors = noise.choice(own), time.monotonic(), 0
            while not done.is_set():
                try:
                    connection = connection or self.endpoints[turn % len(self.endpoints)].connect()
                    self.pods.update(connection, index)
                    self.results.append((time.monotonic() - begin, errors))
                    self.begun[client] = begin
                    break
                except (Failed, OSError):
                    if connection:
                        connection.close()
                    connection, turn, errors = None, turn + 1, errors + 1
                    done.wait(0.01)
            # Like a rate limiter, a client makes up for at most a second.
            due = max(due + self.period, time.monotonic() - 1)
        if connection:
            connection.close()
