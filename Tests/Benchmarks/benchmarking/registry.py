"""Data and writes shaped like those of kube-apiserver."""

import random
import threading
import time
import zlib
from functools import partial

from . import Failed
from .rpc import Connection, Endpoint, Message, field
from .waiting import background

# The share of the keys in percent, and the range of their values in KiB.
SIZES = [(70, 1, 2), (24, 2, 6), (5, 6, 16), (1, 16, 30)]
KINDS = [b"events", b"secrets", b"configmaps", b"replicasets", b"endpointslices", *[b"pods"] * 5]
# Kubernetes writes one key in each transaction. That would make the fill many times slower.
BATCH = 100
WRITERS = 3
LEASES = 1000
# Leases must outlive a snapshot that is kept for later runs.
LEASE_SECONDS = 365 * 86400


def key_count(mebibytes: int) -> int:
    return max(1, mebibytes * 2_000_000 // 8192 // BATCH) * BATCH


def object_key(index: int) -> bytes:
    """Consecutive objects are far apart in the order of keys."""
    noise = zlib.crc32(b"%d" % index)
    kind = KINDS[index % len(KINDS)]
    return b"/registry/%s/namespace-%d/object-%08x-%d" % (kind, noise % 500, noise, index)


def unchanged_since(key: bytes, revision: int) -> bytes:
    """A transaction's comparison of the mod revision."""
    return field(1, field(2, 2) + field(3, key) + field(6, revision))


def fill(endpoint: Endpoint, keys: int) -> None:
    """Creates the keys, then updates a fifth of them. A tenth are events, which have leases."""
    noise = random.Random(0)
    # Hexadecimal text compresses to half. The pool is larger than a compressor's window.
    pool = noise.randbytes(16 << 20).hex().encode()
    bounds = [(low << 10, high << 10) for share, low, high in SIZES for _ in range(share)]
    # The count is a prime, so that each kind gets every size.
    sizes = [noise.randint(*noise.choice(bounds)) for _ in range(10_007)]
    revisions: dict[int, int] = {}

    def write(connection: Connection, first: int, step: int) -> None:
        parts, revision = [], revisions.get(first, 0)
        for index in range(first, first + BATCH, step):
            key, start = object_key(index), noise.randrange(len(pool) - (30 << 10))
            put = field(1, key) + field(2, pool[start : start + sizes[index % len(sizes)]])
            if index % len(KINDS) == 0:
                put += field(3, 1 + index * LEASES // keys)
            parts += [unchanged_since(key, revision), field(2, field(2, put))]
        response = Message(connection.call("KV/Txn", b"".join(parts)))
        if not response.numbers[2]:
            raise Failed(f"the comparisons of the batch at key {first} failed")
        revisions[first] = response.child(1).numbers[3]

    def write_share(writer: int, stopped: threading.Event) -> None:
        with endpoint.connect() as connection:
            for lease in range(1 + writer, 1 + LEASES, WRITERS):
                connection.call("Lease/LeaseGrant", field(1, LEASE_SECONDS) + field(2, lease))
            granted.wait(60)
            for step in (1, 5):
                for first in range(writer * BATCH, keys, WRITERS * BATCH):
                    if stopped.is_set():
                        return
                    write(connection, first, step)

    granted = threading.Barrier(WRITERS)
    with background(*(partial(write_share, writer) for writer in range(WRITERS))) as tasks:
        for task in tasks:
            task.result()


def update_until(connection: Connection, done: threading.Event) -> tuple[float, int]:
    """Updates a watched key every 10 ms, and retries after a conflict or an error.

    Returns the longest time until an update succeeded, and the number of errors.
    """
    key = b"/registry/leases/kube-node-lease/node"
    events = connection.watch(field(1, key))
    branches = field(2, field(2, field(1, key) + field(2, bytes(1024))))
    branches += field(3, field(1, field(1, key)))
    longest, errors, revision = 0.0, 0, 0
    while not done.wait(0.01):
        start = time.monotonic()
        while True:
            request = unchanged_since(key, revision) + branches
            try:
                reply = Message(connection.call("KV/Txn", request))
            except Failed:
                errors += 1
                if done.wait(0.01):
                    return max(longest, time.monotonic() - start), errors
                continue
            if reply.numbers[2]:
                break
            revision = reply.child(3).child(1).child(2).numbers[3]
        longest = max(longest, time.monotonic() - start)
        revision = reply.child(1).numbers[3]
        connection.receive(events)
    return longest, errors
