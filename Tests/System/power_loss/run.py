"""Runs the rounds, or a control, which proves that the checks can fail."""

import itertools
import os
import threading
import time
import traceback
from collections.abc import Iterable
from functools import partial

from benchmarking import Failed, progress
from benchmarking.commands import run

from . import COUNTS, Violation
from .checks import LOST, Auditor
from .cluster import Cluster
from .faults import Fault, bootstrap, everyone
from .load import Load


def start(cluster: Cluster) -> None:
    # An exception in a drive's or a fault's thread fails the next audit.
    threading.excepthook = lambda hook: cluster.history.problems.append(
        "".join(traceback.format_exception(hook.exc_value))
    )
    bootstrap(cluster)
    progress(f"bootstrap: {'; '.join(cluster.notes)}")
    # The ballast makes a snapshot or a defragmentation take several writes.
    for key, size in [("counter", 0), *((f"ballast/{n}", 50_000) for n in range(30))]:
        put = partial(cluster.history.put, cluster.members[0], key, os.urandom(size))
        cluster.retry("a write", put)


def play(cluster: Cluster, auditor: Auditor, faults: Iterable[Fault]) -> None:
    for number, fault in enumerate(faults, 1):
        begin, cluster.notes = time.monotonic(), []
        try:
            with Load(cluster.history, cluster.members).running():
                cluster.pause(0.5, 1.5)
                fault(cluster)
        finally:
            took = time.monotonic() - begin
            progress(f"round {number}, {fault.__name__}, {took:.0f} s: {'; '.join(cluster.notes)}")
        auditor.audit()
        COUNTS[f"rounds of {fault.__name__}"] += 1


def run_rounds(cluster: Cluster, schedule: list[Fault], rounds: int) -> None:
    auditor = Auditor(cluster)
    try:
        start(cluster)
        auditor.audit()
        play(cluster, auditor, itertools.islice(itertools.cycle(schedule), rounds))
        cluster.cut(cluster.members)
    finally:
        for name, count in sorted(COUNTS.items()):
            print(f"{count:8} {name}", flush=True)


def ignore_flushes(cluster: Cluster) -> None:
    for member in cluster.members:
        for drive in member.drives:
            drive.obeys_flushes = False


def skip_syncs(cluster: Cluster) -> None:
    cluster.cut(cluster.members)
    for member in cluster.members:
        member.flags.append("--unsafe-no-fsync")
    cluster.serve(cluster.members)
    run("sync", "--file-system", *(drive.mount for m in cluster.members for drive in m.drives))


# How each control breaks durability, and the violations that show it. Without syncs, a member
# usually finds its database damaged and exits before the lost writes can be counted.
CONTROLS = {
    "no-flush": (ignore_flushes, [LOST]),
    "no-fsync": (skip_syncs, [LOST, "exited with"]),
}


def run_control(cluster: Cluster, name: str) -> None:
    break_durability, symptoms = CONTROLS[name]
    auditor = Auditor(cluster)
    start(cluster)
    break_durability(cluster)
    auditor.audit()
    try:
        play(cluster, auditor, [everyone] * 3)
    except Violation as violation:
        if not any(symptom in str(violation) for symptom in symptoms):
            raise Failed(f"the control {name} failed for another reason: {violation}") from None
        progress(f"the control {name} failed, as it must: {str(violation).splitlines()[0]}")
    else:
        raise Failed(f"the control {name} lost nothing, so the cuts or the checks do not work")
