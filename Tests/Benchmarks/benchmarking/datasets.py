"""The data that a cluster holds before a row of the benchmark runs on it."""

import os
import random
from collections.abc import Callable
from dataclasses import dataclass

from .cluster import Cluster
from .generators import send_all
from .registry import object_key
from .traffic import fill, pair, require_keys

# Not /registry/, where the client beside a task writes.
OBJECTS = b"/objects/"
# More entries than the members' --snapshot-count.
AGEING_PUTS = 12_000


def key(index: int) -> bytes:
    return OBJECTS + object_key(index).removeprefix(b"/registry/")


def object_value() -> bytes:
    """From 1 to 10 KiB, and 3.9 KiB on average. It does not compress."""
    return os.urandom(int(1024 * 10 ** random.random()))


def small_value() -> bytes:
    return os.urandom(64)


@dataclass(frozen=True)
class DataSet:
    """Keys that are written in scattered order. Every fifth has an older version."""

    keys: int
    value: Callable[[], bytes]
    # It takes too long to write it in each round, so the rounds share a cluster.
    is_large: bool = False

    def load(self, cluster: Cluster) -> None:
        for step in (1, 5):
            fill(cluster.leader.endpoint, range(0, self.keys, step), self.value, key)
        if self.is_large:
            # As in a cluster that has run for a while, a new member then needs a snapshot.
            send_all([cluster.leader], 200, "KV/Put", [pair(b"/age", b"")] * AGEING_PUTS)
        cluster.settle()
        require_keys(cluster.leader.endpoint, OBJECTS, self.keys)
