"""The users, who write to their own keys and record what happens."""

import contextlib
import itertools
import random
import threading
import time
from collections.abc import Callable

from benchmarking import Failed
from benchmarking.rpc import Connection, Endpoint, Message, field
from benchmarking.traffic import pair

from . import USERS
from .history import History, Read, Trespass, Write

# A user writes its keys in turn, so the data has a fixed size. It reads them all long before it
# writes one again, so no loss is hidden by the next write.
KEYS, WRITES_PER_READ, READS_PER_CONNECTION = 100, 20, 10
PAUSE = 0.1
# A member's Raft log grows to 5,000 entries or 4 MiB, whichever is more. Smaller values would take
# so long to fill it that its growth would count as a leak.
VALUE_BYTES = 1000


def prefix_of(user: str) -> bytes:
    return field(1, f"/{user}/".encode()) + field(2, f"/{user}0".encode())


def number_in(value: bytes) -> int:
    """Returns -1 for a damaged value; no client writes that number."""
    return int(value) if value.isdigit() and len(value) == VALUE_BYTES else -1


class Client:
    def __init__(
        self, user: str, history: History, endpoints: Callable[[str], list[Endpoint]], seed: int
    ) -> None:
        self.user, self.history, self.endpoints = user, history, endpoints
        self.random = random.Random(f"{seed} {user}")
        self.numbers = itertools.count()
        # The cluster and time of the last read that followed a round of acknowledged writes.
        self.served = 0, 0.0

    def run(self, done: threading.Event) -> None:
        for turn in itertools.count(USERS.index(self.user)):
            if done.wait(PAUSE):
                return
            if endpoints := self.endpoints(self.user):
                # Errors are expected. The checks and the wait for recovery judge their length.
                with (
                    contextlib.suppress(Failed, OSError),
                    endpoints[turn % len(endpoints)].connect() as connection,
                ):
                    self.use(connection, done)

    def use(self, connection: Connection, done: threading.Event) -> None:
        """A connection leads to one process, and so to one cluster."""
        owner = self.random.choice([user for user in USERS if user != self.user])
        try:
            connection.call("KV/Range", prefix_of(owner))
        except Failed:
            cluster = self.read(connection)
            self.history.trespasses.append(Trespass(self.user, owner, time.time(), False))
        else:
            self.history.trespasses.append(Trespass(self.user, owner, time.time(), True))
            return
        for _ in range(READS_PER_CONNECTION):
            begin = time.time()
            for _ in range(WRITES_PER_READ):
                if done.wait(PAUSE):
                    return
                self.write(connection, cluster)
            self.served = self.read(connection), begin

    def read(self, connection: Connection) -> int:
        sent = time.time()
        response = Message(connection.call("KV/Range", prefix_of(self.user)))
        keys = {
            kv.parts[1][0].decode(errors="replace"): (
                number_in(b"".join(kv.parts[5])),
                kv.numbers[3],
            )
            for kv in map(Message, response.parts[2])
        }
        cluster = response.child(1).numbers[1]
        self.history.reads.append(Read(self.user, cluster, sent, keys))
        return cluster

    def write(self, connection: Connection, cluster: int) -> None:
        number = next(self.numbers)
        key = f"/{self.user}/{number % KEYS:03}"
        value = None if self.random.random() < 0.1 else number
        sent, revision = time.time(), None
        try:
            if value is None:
                response = connection.call("KV/DeleteRange", field(1, key.encode()))
            else:
                response = connection.call(
                    "KV/Put", pair(key.encode(), b"%0*d" % (VALUE_BYTES, value))
                )
            revision = Message(response).child(1).numbers[3]
        finally:
            write = Write(self.user, cluster, key, value, sent, time.time(), revision)
            self.history.writes.append(write)
