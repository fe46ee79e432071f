"""The kinds of failure that etcd-member may show in a run in which etcd does not."""

import math
from dataclasses import dataclass
from fnmatch import fnmatch


@dataclass(frozen=True)
class Allowance:
    kinds: tuple[str, ...]
    # Shell patterns.
    situations: tuple[str, ...]
    clients: str
    reason: str
    # For each kind and client.
    at_most: float = math.inf

    def covers(self, situation: str, client: str, kind: str, count: int) -> bool:
        applies = fnmatch(client, self.clients) and kind in self.kinds and count <= self.at_most
        return applies and any(fnmatch(situation, each) for each in self.situations)


# etcd has these too, but only in some runs.
CHANCE = (
    Allowance(
        ("connection lost",),
        ("cold-start",),
        "*",
        "a call was in flight when its member stopped",
        at_most=3,
    ),
    Allowance(
        ("leader changed", "server timeout"),
        ("*",),
        "*",
        "a call was in flight during an election",
        at_most=3,
    ),
)
# etcd never has these. Compatibility.md must name each.
DIFFERENCES: tuple[Allowance, ...] = ()
