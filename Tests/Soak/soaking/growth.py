"""Checks that resources level off, and that the stores get no more objects than they need."""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from statistics import median

from . import BACKUP_INTERVAL, FLUSH_INTERVAL
from .history import Level

MEMORY, OPEN_FILES, THREADS, FILES = "MiB of anonymous memory", "open files", "threads", "files"
# What each resource may gain between the last two thirds of its readings, beyond a tenth.
NOISE = {MEMORY: 1, OPEN_FILES: 3, THREADS: 2, FILES: 3}
# Seconds. The first third is for warming up: a member fills its Raft log and its history.
SHORTEST = 9 * 60


@dataclass(frozen=True)
class Trend:
    owner: str
    resource: str
    minutes: float
    # The medians of the second and the last third.
    before: float
    after: float

    @property
    def grows(self) -> bool:
        return self.after > 1.1 * self.before + NOISE[self.resource]

    def __str__(self) -> str:
        change = f"{self.before:.4g}, then {self.after:.4g} {self.resource}"
        return f"{self.owner}, over {self.minutes:.0f} minutes: {change}"


def trends(levels: Iterable[Level]) -> Iterator[Trend]:
    """One for each resource whose owner lived long enough to be judged."""
    series = defaultdict(list)
    for level in levels:
        series[level.owner, level.resource].append(level)
    for (owner, resource), readings in series.items():
        if (seconds := readings[-1].time - readings[0].time) >= SHORTEST:
            amounts, third = [each.amount for each in readings], len(readings) // 3
            before, after = median(amounts[third:-third]), median(amounts[-third:])
            yield Trend(owner, resource, seconds / 60, before, after)


def kind_of(path: str) -> str:
    """Classifies an object by its name, as Formats.md describes it."""
    patterns = {
        "segments": r"/delta-[^/]*\.zst",
        "backups": r"/full-[^/]*\.db\.zst",
        "manifests": r"/full-[^/]*\.(json|deleted)",
        "heartbeats": r"/heartbeats/[^/]+/\d+",
        "markers": r"/(epoch-\d+|timelines/[^/]+|stores/[^/]+|users/[^/]+/[^/]+)",
    }
    return next((kind for kind, end in patterns.items() if re.search(end + "$", path)), "others")


def surplus(paths: Iterable[str], seconds: float, events: int) -> Iterator[str]:
    """A store has what the schedules account for, and a few objects for each event.

    It cannot level off in less than two days. With continuous backup, the last 24 hours stay
    restorable whatever the retention, and expired backups can be recovered for 24 more.
    """
    backups = seconds / BACKUP_INTERVAL + 2 * events + 3
    names = list(paths)
    clusters = {name.rpartition("/")[0] for name in names if kind_of(name) == "heartbeats"}
    limits = {
        "segments": seconds / FLUSH_INTERVAL + 2 * events + 3,
        "backups": backups,
        "manifests": 2 * backups,
        "heartbeats": 100 * len(clusters) + events + 3,
        # The store has one. A cluster begins with an origin, an epoch and a copy of its users,
        # and a promoted one with a fourth. A restore adds an origin and an epoch.
        "markers": 2 * events + 2 * len(clusters) + 2,
        # Uploads that are in progress, or that a kill interrupted.
        "others": events / 4 + 3,
    }
    for kind, count in Counter(map(kind_of, names)).items():
        if count > limits[kind]:
            yield f"has {count} {kind}, but the run accounts for at most {limits[kind]:.0f}"
