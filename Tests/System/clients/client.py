"""What a client is given, and what it records."""

import time
from collections.abc import Callable
from dataclasses import dataclass, field
from itertools import pairwise
from pathlib import Path

from benchmarking import progress
from benchmarking.commands import Command, started

from . import PORTS
from .kinds import kind_of


@dataclass
class Tally:
    successes: int = 0
    # By kind. For a watch or a lease, each failure means that it ended.
    failures: dict[str, int] = field(default_factory=dict)
    connections: int = 0
    # The most seconds without a success, in the situations that measure it.
    stall: float | None = None


@dataclass
class Trial:
    """One client in one run."""

    name: str
    # The loopback address at which only this client reaches the members.
    host: str
    etcdctl: Path
    # Seconds that a call may take, and that a lease lasts.
    deadline: int
    ttl: int
    tally: Tally = field(default_factory=Tally)
    success_times: list[float] = field(default_factory=list)
    last_outcome: float = field(default_factory=time.monotonic)

    @property
    def endpoints(self) -> str:
        return ",".join(f"{self.host}:{port}" for port in PORTS)

    def succeed(self) -> None:
        self.tally.successes += 1
        self.last_outcome = time.monotonic()
        self.success_times.append(self.last_outcome)

    def fail(self, message: str) -> None:
        waited = time.monotonic() - self.last_outcome
        self.last_outcome += waited
        progress(f"{self.name}, after {waited:.1f} s: {message}")
        kind = kind_of(message, waited)
        self.tally.failures[kind] = self.tally.failures.get(kind, 0) + 1

    def follow(self, command: Command) -> None:
        """Runs a program that prints a line for each outcome: `ok`, or the error."""
        with started([*command, f"--endpoints={self.endpoints}"]) as process:
            for line in process.stdout or ():
                if line == "ok\n":
                    self.succeed()
                else:
                    self.fail(line.strip())
            self.fail(f"the client exited with {process.wait()}")

    def successes_since(self, begin: float) -> list[float]:
        return [each for each in self.success_times if each > begin]

    def longest_stall(self, begin: float) -> float:
        times = [begin, *self.successes_since(begin), time.monotonic()]
        return max(later - earlier for earlier, later in pairwise(times))


@dataclass(frozen=True)
class Client:
    name: str
    # Makes one call, or keeps one watch, lease or process until it ends. The run repeats it.
    act: Callable[[Trial], None]
    # Whether it only holds a stream open, and so has no reason to open many connections.
    is_idle: bool = False
    # Whether minutes may pass between two successes, as between the renewals of a long lease.
    is_slow: bool = False
