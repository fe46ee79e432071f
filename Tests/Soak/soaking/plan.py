"""Draws the events from a seed."""

import random
from collections.abc import Iterator
from dataclasses import dataclass

# A member that is killed or stalled is one of those that run at that time.
FAULTS = ("kill_member", "kill_leader", "stall_member", "stall_leader", "stall_majority")
OPERATOR_FAULTS = ("kill_operator", "kill_standby_operator", "kill_backup_jobs")
ROLLOUTS = ("change_setting", "restart")
RESTORES = ("restore_latest", "restore_backup", "restore_time")
# Data is wiped only while the cluster is Ready. Otherwise the manual might allow a greater loss.
WIPES = ("wipe_member", "wipe_majority")

# A leak shows only in a process that lives long. So the second half of a run spares the
# operators, and the last quarter one member too.
EVERYTHING = (*FAULTS, *OPERATOR_FAULTS, *ROLLOUTS, *RESTORES, *WIPES, "fail_over", "fail_over")
SPARING_OPERATORS = (*FAULTS, *ROLLOUTS, *RESTORES, *WIPES)
SPARING_A_MEMBER = (*FAULTS, "wipe_member")
STAGES = ((0.5, EVERYTHING), (0.75, SPARING_OPERATORS), (1.0, SPARING_A_MEMBER))


@dataclass(frozen=True)
class Event:
    name: str
    # Seconds since the previous event of its round.
    delay: float
    # From 0 to 1. They select the victim or backup, and the length of the fault.
    choice: float
    length: float


def rounds(seed: int, names: tuple[str, ...]) -> Iterator[list[Event]]:
    """An event, and up to two faults that overlap it. Each name comes up before any repeats."""
    draw = random.Random(f"{seed} {names}")
    faults = [name for name in names if name in FAULTS + OPERATOR_FAULTS]
    while True:
        for first in draw.sample(names, len(names)):
            chosen = [first, *draw.sample(faults, draw.choice((0, 1, 1, 2)))]
            yield [Event(name, draw.uniform(0, 3), draw.random(), draw.random()) for name in chosen]
