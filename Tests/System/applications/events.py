"""Carries out the events, as a user who acts only on the operator's warnings."""

import contextlib
import math
import shutil
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from benchmarking import Json
from benchmarking.commands import output_of, started
from benchmarking.local import kill
from benchmarking.resources import CLUSTER
from benchmarking.waiting import background

from .application import expect, retry
from .cluster import Cluster
from .judge import Judge, Stale

STALL_SECONDS = 15
# How long a client may be listed with the old CA, or serve rewound data, before the user acts.
LISTED_SECONDS, STALE_SECONDS = 45, 20


class Events:
    def __init__(self, cluster: Cluster, judges: list[Judge]) -> None:
        self.cluster, self.judges = cluster, judges

    def each(self, step: Callable[[Judge], object]) -> None:
        with ThreadPoolExecutor(len(self.judges)) as pool:
            list(pool.map(lambda judge: judge.attempt(step), self.judges))

    @contextlib.contextmanager
    def meanwhile(self, task: Callable[[Judge, threading.Event], None]) -> Iterator[None]:
        with background(*(partial(task, judge) for judge in self.judges)) as tasks:
            yield
        for each in tasks:
            each.result()

    def leader(self) -> tuple[str, int]:
        name = self.cluster.status()["leader"]
        return name, self.cluster.members()[name]

    def wait_for_restart(self, old: set[int]) -> None:
        cluster = self.cluster
        cluster.settle("the members restart", lambda: len({*cluster.members().values()} - old) == 3)

    def rolling_restart(self) -> None:
        old = set(self.cluster.members().values())
        self.cluster.compact()
        with self.meanwhile(Judge.keep_writing):
            self.cluster.run("rollout", "restart", CLUSTER)
            self.wait_for_restart(old)

    def killed_leader(self) -> None:
        _, pid = self.leader()
        with self.meanwhile(Judge.keep_writing):
            kill([pid])
            self.wait_for_restart({pid})

    def replace(self, name: str) -> None:
        def is_gone() -> bool:
            return all(each["name"] != name for each in self.cluster.status()["members"])

        retry(lambda: is_gone() or self.cluster.run("replace", name))
        self.cluster.settle(f"{name} is replaced", is_gone)

    def replaced_members(self) -> None:
        with self.meanwhile(Judge.keep_writing):
            for name in self.cluster.members():
                self.replace(name)

    def stalled_disk(self) -> None:
        _, pid = self.leader()
        end = time.monotonic() + STALL_SECONDS
        with self.meanwhile(Judge.keep_writing):
            self.cluster.syncs.delay(math.inf, [pid], STALL_SECONDS)
            self.cluster.settle("the stall is over", lambda: time.monotonic() > end)

    def is_warned(self, judge: Judge, status: Json) -> bool:
        if "stage 2" not in status["tls"].get("rotation", ""):
            return False
        if self.cluster.etcd:
            warns = any("restart" in each.lower() for each in status.get("warnings", []))
            return warns and not judge.application.rereads_certificate
        listed = [(each.get("name"), each["reason"]) for each in status["tls"].get("clients", [])]
        return (judge.application.user, "OldCA") in listed

    def follow_rotation(self, judge: Judge, done: threading.Event) -> None:
        """Keeps the files current, and restarts the application once if a warning persists."""
        application, since, is_restarted = judge.application, math.inf, False
        old = (application.files / "tls.crt").read_text()
        delay = 0 if self.cluster.etcd else LISTED_SECONDS
        while not done.wait(3):
            retry(lambda: self.cluster.mount(application.user, application.files))
            is_renewed = (application.files / "tls.crt").read_text() != old
            if is_renewed and not is_restarted and self.is_warned(judge, self.cluster.status()):
                since = min(since, time.monotonic())
                if is_restarted := time.monotonic() >= since + delay:
                    judge.attempt(lambda it: it.restart("the status warns of its certificate"))

    def ca_rotation(self) -> None:
        def stage() -> str:
            return str(self.cluster.status()["tls"].get("rotation", ""))

        with self.meanwhile(Judge.keep_writing), self.meanwhile(self.follow_rotation):
            with self.cluster.editing() as spec:
                spec["tls"]["rotateCA"] = "once"
            self.cluster.wait("the rotation reaches stage 2", lambda: "stage 2" in stage())
            self.cluster.settle("the rotation ends", lambda: not stage())

    def back_up_and_diverge(self) -> str:
        self.each(lambda judge: judge.application.before_backup())
        backup = retry(self.cluster.back_up)
        self.each(Judge.write_after_backup)
        return backup

    def restore(self) -> None:
        cluster = self.cluster
        cluster.run("restore", CLUSTER, "--to", self.back_up_and_diverge())
        cluster.settle(
            "the restore is done",
            lambda: cluster.status().get("restore", {}).get("phase") == "Done",
        )
        self.each(lambda judge: judge.application.after_restore())

    def lost_quorum(self) -> None:
        """The leader survives, so every acknowledged write must too."""
        cluster, (leader, _) = self.cluster, self.leader()
        old = cluster.status()["incarnation"]
        victims = {name: pid for name, pid in cluster.members().items() if name != leader}
        for name in victims:
            cluster.path(f"members/{name}/data").rename(cluster.root / f"lost-{name}")
            shutil.rmtree(cluster.root / f"lost-{name}")
        kill(list(victims.values()))
        cluster.settle("the cluster is recovered", lambda: cluster.status()["incarnation"] > old)

    def prefix_rewind(self) -> None:
        backup, turn = self.back_up_and_diverge(), threading.Lock()

        def rewind(prefix: str, *flags: str) -> str:
            arguments = ["restore", CLUSTER, "--to", backup, "--only-prefix", prefix, *flags]
            with turn, started(self.cluster.command(*arguments)) as process:
                return output_of("the rewind", process)

        def is_stale(judge: Judge) -> bool:
            try:
                retry(judge.compare, STALE_SECONDS)
            except Stale:
                return True
            return False

        def undo(judge: Judge) -> None:
            application = judge.application
            output = rewind(application.prefix)
            application.after_restore()
            if retry(lambda: is_stale(judge)):
                expect("restart" in output.lower(), f"serves undone data, unwarned by {output!r}")
                application.note("Add `--revoke-leases`", "it serves undone data after a warning")
                rewind(application.prefix, "--revoke-leases")

        self.each(undo)


# Each event's name on the command line, its row in the table, and its method.
EVENTS = {
    "restart": ("Rolling restart", Events.rolling_restart),
    "kill": ("Killed leader", Events.killed_leader),
    "replace": ("Replaced members", Events.replaced_members),
    "stall": ("Stalled disk", Events.stalled_disk),
    "rotate": ("CA rotation", Events.ca_rotation),
    "restore": ("Restore", Events.restore),
    "recover": ("Lost quorum", Events.lost_quorum),
    "rewind": ("Prefix rewind", Events.prefix_rewind),
}
