"""One cluster under its own operator, on a small disk, with a small directory store."""

import shutil
import subprocess
import time
from datetime import UTC, datetime
from pathlib import Path

from benchmarking import MIB, Failed, Json
from benchmarking.commands import ENVIRONMENT, run
from benchmarking.local import Operator
from benchmarking.resources import CLUSTER, healthy_voters
from benchmarking.waiting import Condition
from mistakes.cluster import describe

from . import QUOTA
from .checks import TIMEOUT

MEMBERS = 3


def mount(directory: Path, size: int) -> None:
    """The mount ends with the run's mount namespace."""
    directory.mkdir(exist_ok=True)
    run("mount", "-t", "tmpfs", "-o", f"size={size},mode=700", "tmpfs", directory)


class Machine(Operator):
    def __init__(self, binary: Path, directory: Path, disk_mib: int, store_mib: int) -> None:
        super().__init__(binary, directory)
        self.environment = ENVIRONMENT
        # The operator copies the member's binary to the disk, and its size depends on the build.
        self.binary_bytes = binary.with_name("etcd-member").stat().st_size
        self.disk_bytes = disk_mib * MIB + self.binary_bytes
        mount(self.state, self.disk_bytes)
        mount(self.backups, store_mib * MIB)

    def apply(self, restore: Json | None = None) -> None:
        """Retention and compaction have their defaults, so no history is compacted by the spec."""
        spec: Json = {
            "replicas": MEMBERS,
            "storage": {"quota": QUOTA},
            # These two intervals pass in real time.
            "maintenance": {"hashCheck": "10s"},
            "backup": {
                "continuous": {"flushInterval": "1s"},
                "schedule": "@daily",
                "store": self.store(),
            },
        }
        self.declare({CLUSTER: spec | ({"restore": restore} if restore else {})})
        if not self.process:
            self.start()

    def refresh(self) -> None:
        """Makes the operator reconcile, which it does only every ten real seconds when idle.

        `up` changes nothing else in a running cluster. It may fail while the operator starts.
        """
        command = self.command("up", CLUSTER)
        subprocess.run(command, env=ENVIRONMENT, capture_output=True, timeout=TIMEOUT, check=False)

    def expect(self, what: str, holds: Condition, limit: float, refreshes: bool = True) -> None:
        """Like `wait`, but it keeps the status current, and a failure includes it."""

        def check() -> object:
            if holds():
                return True
            time.sleep(0.3)
            self.refresh()
            return holds()

        try:
            self.wait(what, check if refreshes else holds, limit)
        except Failed as failure:
            status = self.status()
            lines = [f"{name}: {status.get(name)}" for name in ("restore", "backup", "warnings")]
            raise Failed("\n    ".join([str(failure), *lines]) + f"\n{describe(status)}") from None

    def is_healthy(self) -> bool:
        return self.is_steady() and len(healthy_voters(self.status())) == MEMBERS

    def backup(self) -> Json:
        return dict(self.status().get("backup", {}))

    def log_start(self) -> datetime | None:
        """The time in the name of the current timeline's oldest stored segment."""
        segments = self.backups.rglob(f"{self.backup().get('timeline')}/delta-*")
        times = [int(path.name.split("-")[3]) for path in segments]
        return datetime.fromtimestamp(min(times) / 1000, UTC) if times else None

    def has_logged(self, revision: int, since: datetime) -> bool:
        """Whether the delta log has reached both. Its own file is ahead of the status."""
        log = self.read("backup/log/state.json").get("body", {})
        if log.get("incarnation") != self.status().get("incarnation") or "time" not in log:
            return False
        return log["revision"] >= revision and datetime.fromisoformat(log["time"]) >= since

    def save_logs(self, name: str) -> None:
        """Copies the logs and the state files from the disk, which does not outlast the run."""
        ignored = shutil.ignore_patterns("data", "trash", "spool", "safety", "*.db*", "*.sock")
        if self.path("").exists():
            shutil.copytree(self.path(""), self.directory / name, ignore=ignored)

    def lose(self) -> None:
        """Kills all processes, and replaces the disk with an empty one. The store stays."""
        self.stop()
        self.process = None
        self.save_logs("lost-cluster")
        run("umount", self.state)
        mount(self.state, self.disk_bytes)
