"""Runs the operator on this machine, with a state directory of its own."""

import contextlib
import json
import os
import select
import signal
import subprocess
import time
from collections.abc import Iterator, Mapping
from pathlib import Path

from . import Failed, Json, progress
from .commands import Command, daemon, last_lines, run, scratch
from .figures import Figures
from .processes import command_lines
from .resources import CLUSTER, is_steady, manifest
from .rpc import Endpoint
from .traffic import takes_writes
from .waiting import LIMIT, Condition, seconds_until, wait


class Operator:
    """Reads the operator's files, because polling with `get` costs more than what is measured."""

    def __init__(self, binary: Path, directory: Path) -> None:
        self.binary, self.directory = binary, directory
        self.state, self.specs = directory / "state", directory / "specs"
        self.backups, self.log = directory / "backups", directory / "operator.log"
        # Part of the command line of each of its processes.
        self.marker = str(self.state)
        self.process: subprocess.Popen[bytes] | None = None
        self.environment: Mapping[str, str] = os.environ
        self.specs.mkdir()

    def command(self, *arguments: str | Path) -> Command:
        return [self.binary, *arguments, "--state-dir", self.state]

    def run(self, *arguments: str | Path) -> str:
        return run(*self.command(*arguments))

    def start(self, prefix: Command = ()) -> int:
        command = [*prefix, *self.command("run", self.specs)]
        self.process = daemon(command, self.log, self.environment, session=True)
        return self.process.pid

    def declare(self, specs: dict[str, Json], kind: str = "EtcdCluster") -> None:
        for name, spec in specs.items():
            draft = self.directory / "draft"
            draft.write_text(json.dumps(manifest(name, spec, kind)))
            if not self.process:
                # The operator waits half a second before it reads a file that was just written.
                os.utime(draft, (time.time() - 60,) * 2)
            draft.rename(self.specs / f"{name}.json")

    def bring_up(self, specs: dict[str, Json]) -> int:
        """Starts the operator, waits for the clusters, and returns its process ID."""
        self.declare(specs)
        pid = self.start()
        limit = 120 + 1.5 * len(specs)
        self.wait("all clusters are Ready", lambda: all(map(self.is_steady, specs)), limit)
        return pid

    def wait(self, what: str, holds: Condition, limit: float = 900) -> None:
        def check() -> object:
            if self.process and (code := self.process.poll()) is not None:
                raise Failed(f"the operator exited with {code}")
            return holds()

        wait(what, check, limit)

    def pids(self) -> list[int]:
        """The operator, its members and jobs, and the commands that use its state directory."""
        found = []
        for pid, arguments in command_lines():
            if any(self.marker in argument for argument in arguments):
                with contextlib.suppress(OSError):
                    binary = Path(f"/proc/{pid}/exe").readlink()
                    if binary.name.startswith("etcd") or binary.is_relative_to(self.state):
                        found.append(pid)
        return found

    def leave_members(self) -> None:
        """Kills only the operator. Members and backup jobs outlive it."""
        if self.process:
            self.process.kill()
            self.process.wait()

    def stop(self) -> None:
        self.leave_members()
        while pids := self.pids():
            kill(pids)

    def store(self, cluster: str = CLUSTER, capacity: str = "") -> Json:
        """A backup store. All clusters share one directory, which has no capacity of its own."""
        return {"file": {"path": str(self.backups)}}

    def path(self, name: str, cluster: str = CLUSTER) -> Path:
        return self.state / "clusters/default" / cluster / name

    def read(self, name: str, cluster: str = CLUSTER) -> Json:
        """One of a cluster's JSON files, which is empty until the operator has written it."""
        try:
            return dict(json.loads(self.path(name, cluster).read_text()))
        except FileNotFoundError:
            return {}

    def status(self, cluster: str = CLUSTER) -> Json:
        return dict(self.read("status.json", cluster).get("body", {}))

    def statuses(self) -> dict[str, Json]:
        return {path.stem: self.status(path.stem) for path in self.specs.iterdir()}

    def is_steady(self, cluster: str = CLUSTER) -> bool:
        return is_steady(self.status(cluster))

    def events(self, reason: str) -> list[str]:
        """The messages of the events with this reason."""
        lines = self.path("events.jsonl").read_text().split("\n")[:-1]
        return [event["message"] for event in map(json.loads, lines) if event["reason"] == reason]

    def member(self, name: str) -> Json:
        return next(dict(each) for each in self.status()["members"] if each["name"] == name)

    def endpoint(self, member: str) -> Endpoint:
        return Endpoint.parse(self.member(member)["clientURL"])

    def leader(self) -> Endpoint:
        return self.endpoint(self.status()["leader"])

    def endpoints(self) -> list[Endpoint]:
        return [Endpoint.parse(url) for url in self.status().get("endpoints", [])]

    def has_current_backup(self) -> bool:
        """Whether the cluster has a backup from after its last restore."""
        backups = self.read("backup/state.json").get("body", {}).get("backups", [])
        return any(each["incarnation"] == self.status()["incarnation"] for each in backups)

    def time_restore(self, *arguments: str) -> Figures:
        """Runs the `restore` command, and waits for its result."""
        old, begin = self.status()["incarnation"], time.monotonic()
        self.run("restore", CLUSTER, "--force", *arguments)

        def is_new() -> bool:
            return bool(self.status()["incarnation"] > old)

        conditions: dict[str, Condition] = {
            "restore to first write": lambda: is_new() and any(map(takes_writes, self.endpoints())),
            "restore to three members": lambda: is_new() and self.is_steady(),
        }
        return seconds_until(conditions, begin, LIMIT, step=0.02)


def kill(pids: list[int]) -> None:
    """Returns when the processes, which need not be children, have exited."""
    with contextlib.ExitStack() as stack:
        handles = []
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                handles.append(os.pidfd_open(pid))
                stack.callback(os.close, handles[-1])
                signal.pidfd_send_signal(handles[-1], signal.SIGKILL)
        for handle in handles:
            select.select([handle], [], [])


@contextlib.contextmanager
def local_operator(binary: Path) -> Iterator[Operator]:
    """An operator that is not started yet. Its processes and files are gone afterwards."""
    with scratch() as directory:
        operator = Operator(binary, directory)
        try:
            yield operator
        except Failed:
            if operator.log.exists():
                progress(f"the operator's log ends with:\n{last_lines(operator.log, 40)}")
            raise
        finally:
            operator.stop()
