"""The raw results of a run, their JSON form, and ratios between the two servers."""

import json
import statistics
from dataclasses import asdict, dataclass, field
from pathlib import Path


@dataclass
class Sample:
    """One measurement. Values are in seconds, bytes and operations; with an error, none exist."""

    name: str
    members: int
    server: str
    round: int
    values: dict[str, float] = field(default_factory=dict)
    outcome: str | None = None
    error: str | None = None


@dataclass(frozen=True)
class Spread:
    median: float
    low: float
    high: float


@dataclass(frozen=True)
class Row:
    """The samples of one measurement at one cluster size, by round."""

    ours: list[Sample]
    theirs: list[Sample]

    @property
    def failed(self) -> bool:
        return any(sample.error for sample in self.ours + self.theirs)

    def has(self, value: str) -> bool:
        return all(value in sample.values for sample in self.ours + self.theirs)

    @property
    def is_limited_by_client(self) -> bool:
        """With our server, the generator was nearly always busy, or took most of the CPU time."""
        limits = {"generator_busy": 0.8, "generator_share": 0.5}
        return any(self.has(name) and median(self.ours, name) > limits[name] for name in limits)

    def ratio(self, value: str) -> Spread:
        """Each round has its own ratio, so a slow period of the machine affects both sides."""
        ratios = [a.values[value] / b.values[value] for a, b in zip(self.ours, self.theirs)]
        return Spread(statistics.median(ratios), min(ratios), max(ratios))


def median(samples: list[Sample], value: str) -> float:
    return statistics.median(sample.values[value] for sample in samples)


@dataclass
class Results:
    ours: str
    theirs: str
    # The targets apply only against etcd.
    has_targets: bool
    command: str
    machine: str
    tls: bool
    rounds: int
    keys: int
    memory_keys: int
    sync_delay_ms: float = 0
    scale: float = 1
    samples: list[Sample] = field(default_factory=list)

    @property
    def sizes(self) -> list[int]:
        return sorted({sample.members for sample in self.samples})

    @property
    def failures(self) -> list[Sample]:
        return [sample for sample in self.samples if sample.error]

    @property
    def conditions(self) -> str:
        rounds = f"median of {self.rounds} rounds" if self.rounds > 1 else "one round"
        syncs = f"syncs {self.sync_delay_ms:g} ms slower, " if self.sync_delay_ms else ""
        return f"{self.machine}, {syncs}{rounds}"

    def row(self, name: str, members: int) -> Row | None:
        samples = [s for s in self.samples if (s.name, s.members) == (name, members)]
        ours = [sample for sample in samples if sample.server == self.ours]
        theirs = [sample for sample in samples if sample.server == self.theirs]
        return Row(ours, theirs) if ours and theirs else None

    def rows(self, name: str) -> dict[int, Row]:
        """By the sizes at which it was measured."""
        return {size: row for size in self.sizes if (row := self.row(name, size))}

    def save(self, path: Path) -> None:
        path.write_text(json.dumps(asdict(self), indent=1) + "\n")

    @staticmethod
    def load(path: Path) -> "Results":
        stored = json.loads(path.read_text())
        return Results(**stored | {"samples": [Sample(**sample) for sample in stored["samples"]]})
