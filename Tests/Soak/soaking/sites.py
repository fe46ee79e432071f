"""A site: one operator with a state directory, and the cluster and users that it runs."""

import contextlib
import json
import os
import re
import ssl
import time
from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime
from pathlib import Path

from benchmarking import Json
from benchmarking.commands import Command
from benchmarking.local import Operator
from benchmarking.processes import anonymous_mib, command_lines, status_field
from benchmarking.resources import CLUSTER, true_since
from benchmarking.rpc import Endpoint, tls_context

from . import BACKUP_INTERVAL, FLUSH_INTERVAL, USERS
from .growth import FILES, MEMORY, OPEN_FILES, THREADS
from .history import Level, Status

STORES = ("first-store", "second-store")
# Seconds that a client waits for a response.
TIMEOUT = 3
# Crashes and events that nothing in the soak should cause. It kills only with signal 9.
ALARMING = re.compile(
    r"Fatal error.*|\*\*\* Signal.*|\S+ was killed by signal (?!9\b).*"
    r"|  (Failing|DataDiffers|DataDiverged|DataDamaged|OperatorStuck|BackupDamaged)  .*"
)


def seconds(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


def cluster_id(status: Json) -> int:
    return int(status.get("clusterID", "0"), 16)


def saved_point(status: Json) -> tuple[int, float]:
    """The revision and time up to which the status says that the stores have all changes."""
    end = status.get("backup", {}).get("recoverable", {}).get("to", {})
    return (end["revision"], seconds(end["time"])) if "time" in end else (0, 0)


class Site(Operator):
    def __init__(self, binary: Path, root: Path, number: int) -> None:
        (root / f"site-{number}").mkdir()
        super().__init__(binary, root / f"site-{number}")
        self.name, self.number = self.directory.name, number
        # Most hosts have cores for client threads. Every third site is like one that has not.
        self.client_threads = "0" if number % 3 == 2 else "2"
        self.logins: dict[str, ssl.SSLContext] = {}
        self.last_replacement = 0.0
        self.started = 0.0

    def start(self, prefix: Command = ()) -> int:
        self.started = time.time()
        return super().start(prefix)

    def is_current(self, status: Json) -> bool:
        """The operator that wrote this status still runs."""
        return self.process is not None and seconds(status["updated"]) > self.started

    def create(self, standby: Json | None = None) -> None:
        first, second = ({"file": {"path": str(self.directory.parent / each)}} for each in STORES)
        retention = {"policy": "KeepLast", "keepLast": 3}
        spec: Json = {
            "replicas": 3,
            "network": {"basePort": 24000 + 20 * (self.number % 100)},
            "tls": {"mode": "Auto"},
            "auth": {"enabled": True},
            "settings": {
                "snapshotCount": 1000,
                "extraArgs": {"client-threads": self.client_threads},
                "autoCompaction": {"mode": "Periodic", "retention": "2m"},
            },
            # The operator may be killed before it has seen a wipe.
            "healing": {"quorumLoss": {"after": "5s", "policy": "AcceptLoss"}},
            "backup": {
                "schedule": f"@every {BACKUP_INTERVAL}s",
                "continuous": {"enabled": True, "flushInterval": f"{FLUSH_INTERVAL}s"},
                "store": first,
                "retention": retention,
                "secondary": {"store": second, "retention": retention},
            },
        }
        if standby is not None:
            source = {"cluster": f"default/{CLUSTER}", "store": first}
            spec["standby"] = source | {"secondary": {"store": second}} | standby
        for user in USERS:
            permissions = [{"prefix": f"/{user}/", "access": "ReadWrite"}]
            self.declare({user: {"cluster": CLUSTER, "permissions": permissions}}, "EtcdUser")
        self.declare({CLUSTER: spec})
        self.start()

    @contextlib.contextmanager
    def editing(self) -> Iterator[Json]:
        """Commands edit the spec file too, so it is read each time."""
        text = (self.specs / f"{CLUSTER}.json").read_text()
        spec = json.loads(text)["spec"]
        yield spec
        if spec != json.loads(text)["spec"]:
            self.declare({CLUSTER: spec})

    def has_ready_users(self) -> bool:
        users = json.loads(self.run("get", "etcdusers", "--output", "json"))["items"]
        conditions = [each for user in users for each in user["status"].get("conditions", [])]
        ready = [each for each in conditions if (each["type"], each["status"]) == ("Ready", "True")]
        return len(ready) == len(USERS)

    def log_in(self) -> None:
        self.wait("the users are Ready", self.has_ready_users, 60)
        for user in USERS:
            files = self.directory / user
            self.run("credentials", CLUSTER, "--user", user, "--output-dir", files)
            context = tls_context(files / "ca.crt")
            context.load_cert_chain(files / "tls.crt", files / "tls.key")
            self.logins[user] = context

    def endpoints_for(self, user: str) -> list[Endpoint]:
        if not (login := self.logins.get(user)):
            return []
        return [replace(each, tls=login, timeout=TIMEOUT) for each in self.endpoints()]

    def processes(self) -> dict[int, str]:
        """What each of the site's long-running processes is."""
        found, own = {}, self.pids()
        for pid, arguments in command_lines():
            if pid not in own:
                continue
            if names := [each for each in arguments if each.startswith("--name=")]:
                found[pid] = "member " + names[0].removeprefix("--name=")
            elif arguments[1:2] == ["run"]:
                found[pid] = "operator"
            else:
                found[pid] = "job " + " ".join(arguments[1:3])
        return found

    def members(self) -> dict[str, int]:
        """The process of each running member. The status is outdated while no operator runs."""
        found = ((what.split(), pid) for pid, what in self.processes().items())
        return dict(sorted((what[1], pid) for what, pid in found if what[0] == "member"))

    def observe(self) -> Status:
        has_operator = self.process is not None
        status = self.status()
        # A standby is Ready without serving.
        is_ready = true_since(status, "Ready") and status["phase"] != "Standby"
        claims = bool(is_ready or true_since(status, "Available"))
        return Status(time.time(), cluster_id(status), has_operator, claims, *saved_point(status))

    def levels(self) -> Iterator[Level]:
        now = time.time()
        role = "as a standby" if "standby" in self.status() else "serving"
        for pid, what in self.processes().items():
            owner = f"{self.name} {what} (process {pid}), {role}"
            # A process may exit at any time.
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                yield Level(now, owner, OPEN_FILES, len(os.listdir(f"/proc/{pid}/fd")))
                yield Level(now, owner, MEMORY, anonymous_mib(pid))
                yield Level(now, owner, THREADS, status_field(pid, "Threads"))
        # The trash is the administrator's to empty, and a member keeps the logs of four runs.
        count = 0
        for _, directories, names in os.walk(self.state):
            directories[:] = set(directories) - {"trash"}
            count += sum(not re.fullmatch(r"member\.log\.[1-4]", name) for name in names)
        yield Level(now, f"{self.name} state directory, {role}", FILES, count)

    def complaints(self) -> Iterator[str]:
        """Crashes and damage, which healing would otherwise hide, and wrong thread counts."""
        for directory, _, names in os.walk(self.directory):
            for log in (Path(directory, name) for name in names if ".log" in name):
                # Logs are rotated and moved to the trash.
                with contextlib.suppress(FileNotFoundError):
                    text = log.read_text(errors="replace")
                    if line := ALARMING.search(text):
                        yield f"{log} has: {line[0].strip()}"
                    counts = set(re.findall(r"client-threads\W+(\d+)", text))
                    if log.match("members/*/log/*") and counts - {self.client_threads}:
                        yield f"{log} has client threads {counts}, not {self.client_threads}"
