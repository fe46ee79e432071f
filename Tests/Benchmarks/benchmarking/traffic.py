"""Fills a cluster with keys, and writes to it beside other work."""

import itertools
import os
import threading
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import partial

from . import MIB, Failed
from .rpc import Connection, Endpoint, Message, field
from .waiting import background, timed

MAX_TXN_OPS = 128
DATA = field(1, b"/data/") + field(2, b"/data0")
SERIALIZABLE, KEYS_ONLY, COUNT_ONLY = field(7, 1), field(8, 1), field(9, 1)
ABSENT = field(1, b"/absent")
WRITERS = 8


def data_key(index: int) -> bytes:
    return b"/data/%09d" % index


def pair(key: bytes, value: bytes) -> bytes:
    return field(1, key) + field(2, value)


def with_prefix(prefix: bytes) -> bytes:
    return pair(prefix, prefix[:-1] + bytes([prefix[-1] + 1]))


def transaction(puts: Iterable[bytes]) -> bytes:
    return b"".join(field(2, field(2, put)) for put in puts)


def takes_writes(endpoint: Endpoint) -> bool:
    # A request that arrives while there is no leader may get no response, so the timeout is short.
    return endpoint.attempt("KV/Put", pair(b"/probe", b"x"), timeout=0.1) is not None


def count_keys(endpoint: Endpoint, options: bytes = b"") -> int | None:
    """The number of data keys, or None if the member does not respond."""
    response = endpoint.attempt("KV/Range", DATA + COUNT_ONLY + options, timeout=60)
    return None if response is None else Message(response).numbers[4]


def require_keys(endpoint: Endpoint, prefix: bytes, expected: int, options: bytes = b"") -> None:
    response = endpoint.call("KV/Range", with_prefix(prefix) + COUNT_ONLY + options)
    if (found := Message(response).numbers[4]) != expected:
        raise Failed(f"{prefix.decode()} has {found} keys, not {expected}")


def call_with_retries(connection: Connection, method: str, request: bytes) -> bytes:
    """A change of any role fails the writes in flight. etcd's Go client retries them too."""
    for _ in range(4):
        try:
            return connection.call(method, request)
        except Failed:
            continue
    return connection.call(method, request)


def fill(
    endpoint: Endpoint,
    indexes: range,
    value: Callable[[], bytes],
    key: Callable[[int], bytes] = data_key,
    batch: int = MAX_TXN_OPS,
    writers: int = 4,
) -> None:
    """Puts a key for each index, `batch` of them in a transaction."""

    def write(writer: int, done: threading.Event) -> None:
        with endpoint.connect() as connection:
            for first in range(writer * batch, len(indexes), writers * batch):
                if done.is_set():
                    return
                puts = (pair(key(index), value()) for index in indexes[first : first + batch])
                call_with_retries(connection, "KV/Txn", transaction(puts))

    with background(*(partial(write, writer) for writer in range(writers))) as tasks:
        for task in tasks:
            task.result()


def fill_with_noise(endpoint: Endpoint, mebibytes: int, batch: int = 1) -> int:
    """Puts incompressible values of 16 KiB, and returns their number."""
    keys = mebibytes * MIB // (16 << 10)
    writers = max(1, 16 // batch)
    fill(endpoint, range(keys), lambda: os.urandom(16 << 10), batch=batch, writers=writers)
    return keys


@dataclass(frozen=True)
class Writes:
    seconds: float
    latencies_ms: list[float]

    @property
    def rate(self) -> float:
        return len(self.latencies_ms) / self.seconds


def writes_beside(
    work: Callable[[], object], endpoint: Endpoint, rate: float | None = None
) -> Writes:
    """Eight clients put 1 KiB values during `work`: `rate` a second, or as fast as they can."""
    latencies: list[float] = []

    def write(writer: int, done: threading.Event) -> None:
        request = pair(b"/load/%d" % writer, bytes(1024))
        slots = itertools.count(time.monotonic(), WRITERS / rate if rate else 0)
        while not done.is_set():
            # A connection's memory grows with each call.
            with endpoint.connect() as connection:
                for due in itertools.islice(slots, 1000):
                    if done.wait(max(0, due - time.monotonic())):
                        return
                    latencies.append(1000 * timed(lambda: connection.call("KV/Put", request)))

    with background(*(partial(write, writer) for writer in range(WRITERS))) as tasks:
        seconds = timed(work)
    for task in tasks:
        task.result()
    return Writes(seconds, latencies)


def writes_for(seconds: float, endpoint: Endpoint, rate: float | None = None) -> Writes:
    return writes_beside(lambda: time.sleep(seconds), endpoint, rate)
