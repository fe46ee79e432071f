"""A month in the life of a cluster that an earlier release made with only manual backups."""

from functools import partial
from pathlib import Path

from benchmarking import Failed, Json
from benchmarking.resources import CLUSTER

from . import DAYS_PER_STEP, operations
from .checks import TIMEOUT
from .clock import Clock
from .machine import Machine
from .writer import Writer
from .year import STEPS_PER_MONTH

# The default retention keeps seven. Ten more from a schedule would displace all of these.
MANUAL_BACKUPS = 5


def has_checked_store(machine: Machine, before: object) -> bool:
    looked: object = machine.read("backup/state.json").get("body", {}).get("looked")
    return looked != before


def run_month(machine: Machine, clock: Clock, new: Path) -> None:
    """`machine` begins with the earlier release's operator, and `new` replaces it."""
    backup: Json = {"store": machine.store(), "schedule": "", "continuous": {"enabled": False}}
    spec: Json = {"replicas": 1, "backup": backup}
    machine.bring_up({CLUSTER: spec})
    writer = Writer(machine)
    for _ in range(MANUAL_BACKUPS):
        writer.put()
        machine.run("backup", "create", CLUSTER)
    saved = operations.saved_data(machine)

    if machine.process:
        machine.process.terminate()
        machine.process.wait(TIMEOUT)
    machine.binary = new
    machine.start()
    for _ in range(STEPS_PER_MONTH):
        looked = machine.read("backup/state.json").get("body", {}).get("looked")
        clock.advance(DAYS_PER_STEP)
        writer.put()
        machine.expect("the store is checked", partial(has_checked_store, machine, looked), TIMEOUT)
    if changed := saved ^ operations.saved_data(machine):
        raise Failed(f"the store has gained or lost {len(changed)} objects, such as {min(changed)}")
    print(f"all {MANUAL_BACKUPS} manual backups are kept, and no other was taken")
