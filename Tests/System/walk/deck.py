"""Turns a seed into rounds. They depend on nothing that happens on the lab."""

import random
import re
from collections.abc import Iterator
from dataclasses import dataclass

from .edits import EDITS, edits_of, first_spec
from .spec import NODES

# These may leave more members, or members that share a node.
NEED_RESET = ("grow", "small-pool")
MISTAKES = (
    "small-pool", "pool-typo", "class-typo", "class-no-driver", "too-large", "over-quota",
    "image-typo", "volume-typo", "account-missing",
)
# The steps of disasters.py. The first two need a node, which they cordon.
NODE_DISASTERS = ("long-drain", "wipe")
DISASTERS = (*NODE_DISASTERS, "restore", "crowded-restore", "work-pod-lost")
# For each deck.
EARLY_REVERTS = 5
CORDONS = 3


@dataclass(frozen=True)
class Round:
    """One step of every cluster. With the same edit, neither waits long for the other."""

    edit: str
    cordon: str | None = None
    # Seconds after which the edit is reverted, whatever the status says.
    revert_after: int | None = None

    def __str__(self) -> str:
        cordon = f"@{self.cordon}" if self.cordon else ""
        return self.edit + cordon + ("" if self.revert_after is None else f"/{self.revert_after}")


def edit(text: str) -> Round:
    """Parses EDIT[@NODE][/SECONDS]."""
    names = "|".join(EDITS + DISASTERS)
    match = re.fullmatch(rf"({names})(?:@({'|'.join(NODES)}))?(?:/(\d+))?", text)
    if not match:
        raise ValueError(text)
    if match[1] in DISASTERS and (match[3] or bool(match[2]) != (match[1] in NODE_DISASTERS)):
        raise ValueError(text)
    return Round(match[1], match[2], int(match[3]) if match[3] else None)


def shuffled(generator: random.Random) -> Iterator[tuple[str, bool, int | None]]:
    """25 steps, each with whether a cordon precedes it, and the time of its revert."""
    names = [name for name in EDITS if name != "reset"]
    early = generator.sample(MISTAKES, EARLY_REVERTS)
    cordoned = generator.sample([name for name in names if name != "move"], CORDONS - 1)
    # Cordoning the old node first is the usual way to move, so every deck has that too.
    cards = [(name, name in cordoned) for name in names] + [("move", True)]
    cards += [(name, name in NODE_DISASTERS) for name in DISASTERS]
    generator.shuffle(cards)
    for name, has_cordon in cards:
        yield name, has_cordon, generator.randint(1, 15) if name in early else None
        if name in NEED_RESET:
            yield "reset", False, None


def rounds(seed: int) -> Iterator[Round]:
    generator = random.Random(seed)
    # Where the single member is expected, so that most cordons matter to both clusters.
    single = first_spec(1)
    while True:
        for name, has_cordon, revert_after in shuffled(generator):
            node = single.pool if name == "move" else generator.choice((single.pool, *NODES))
            yield Round(name, node if has_cordon else None, revert_after)
            if name in ("move", "reset", *NEED_RESET) and revert_after is None:
                single = edits_of(single, 1, "")[name]
