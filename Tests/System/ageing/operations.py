"""What a user does to the cluster: replacements, restores, and the recovery of a lost machine."""

from pathlib import Path

from benchmarking import Failed, Json
from benchmarking.resources import healthy_voters

from .machine import Machine
from .writer import Writer


def start_replacement(machine: Machine, limit: float) -> str:
    """Removes the oldest member, and returns its name."""
    machine.expect("the cluster is healthy", machine.is_healthy, limit)
    member = min(healthy_voters(machine.status()), key=lambda name: int(name.rpartition("-")[2]))
    machine.run("replace", member)
    return member


def finish_replacement(machine: Machine, member: str, limit: float) -> None:
    def is_replaced() -> bool:
        return member not in healthy_voters(machine.status()) and machine.is_healthy()

    machine.expect(f"another member replaces {member}", is_replaced, limit)


def run_restore(machine: Machine, restore: Json, limit: float) -> int:
    """Returns the restored revision. The operator retries, so the phase Failed is not final."""

    def is_done() -> bool:
        status = machine.status().get("restore", {})
        return (status.get("id"), status.get("phase")) == (restore["id"], "Done")

    machine.apply(restore)
    machine.expect(f"the restore {restore} is done", is_done, limit)
    return int(machine.status()["restore"]["revision"])


def wait_for_timeline(machine: Machine, limit: float) -> None:
    def is_backed_up() -> bool:
        is_idle = machine.is_healthy() and "underWay" not in machine.backup()
        has_log = "time" in machine.backup().get("log", {})
        return is_idle and has_log and machine.has_current_backup()

    machine.expect("the cluster is healthy, and its timeline has a backup", is_backed_up, limit)


def restore_point(
    machine: Machine, writer: Writer, name: str, end: str, unit: str, limit: float
) -> None:
    """Restores the `from` or `to` end of the advertised range, by its `time` or `revision`."""
    machine.refresh()
    if not (point := machine.backup().get("recoverable", {}).get(end)):
        raise Failed(f"the status advertises no recoverable range: {machine.backup()}")
    try:
        revision = run_restore(machine, {"id": name, "to": {unit: point[unit]}}, limit)
    except Failed:
        # Cancel it, or it could roll back later writes.
        machine.apply()
        raise
    writer.roll_back(revision)
    wait_for_timeline(machine, limit)
    if revision != point["revision"]:
        raise Failed(f"the {unit} of the advertised point {point} restored revision {revision}")
    writer.verify()


def recover(machine: Machine, writer: Writer, limit: float) -> None:
    """Follows the manual's disaster recovery. The delta log has every write, so none is lost."""
    machine.lose()
    run_restore(machine, {"id": "new-site", "from": {"backup": "latest"}}, limit)
    wait_for_timeline(machine, limit)
    writer.verify()


def saved_data(machine: Machine) -> set[Path]:
    """The store's full backups, with their manifests and markers, and its delta segments."""
    return {*machine.backups.rglob("full-*"), *machine.backups.rglob("delta-*")}
