"""What a client is given, and what it records."""

import time
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

from benchmarking import progress

from . import PORTS
from .kinds import kind_of


@dataclass
class Tally:
    successes: int = 0
    # By kind. For a watch or a lease, each failure means that it ended.
    failures: dict[str, int] = field(default_factory=dict)
    connections: int = 0


@dataclass
class Session:
    """One client in one run."""

    name: str
    # The loopback address at which only this client reaches the members.
    host: str
    etcdctl: Path
    # Seconds that a call may take, and that a lease lasts.
    deadline: int
    ttl: int
    tally: Tally = field(default_factory=Tally)
    last_success: float = 0

    @property
    def endpoints(self) -> str:
        return ",".join(f"{self.host}:{port}" for port in PORTS)

    def succeed(self) -> None:
        self.tally.successes += 1
        self.last_success = time.monotonic()

    def fail(self, message: str) -> None:
        progress(f"{self.name}: {message}")
        kind = kind_of(message)
        self.tally.failures[kind] = self.tally.failures.get(kind, 0) + 1


@dataclass(frozen=True)
class Client:
    name: str
    # Makes one call, or keeps one watch, lease or process until it ends. The run repeats it.
    act: Callable[[Session], None]
    # Whether it only holds a stream open, and so has no reason to open many connections.
    is_idle: bool = False
    # Whether minutes may pass between two successes, as between the renewals of a long lease.
    is_slow: bool = False
