"""Starts the members, stalls their drives, cuts their power and restarts them."""

import itertools
import random
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import TypeVar

from benchmarking.commands import run

from . import COUNTS, TIMEOUT, RequestError, Violation
from .drive import Drive
from .history import History
from .members import Member

T = TypeVar("T")


class Cluster:
    def __init__(self, binary: Path, work: Path, rng: random.Random) -> None:
        self.binary, self.work, self.rng = binary, work, rng
        self.history = History()
        self.numbers = itertools.count(1)
        self.members = [
            self.new_member("ext4", has_wal_drive=True),
            self.new_member("xfs", has_wal_drive=True),
            self.new_member("ext4", has_wal_drive=False),
        ]
        self.notes: list[str] = []  # the faults of the current round
        for member in self.members:
            member.flags = [self.initial_cluster()]

    def new_member(self, filesystem: str, has_wal_drive: bool) -> Member:
        return Member(self.binary, next(self.numbers), self.work, filesystem, has_wal_drive)

    def initial_cluster(self) -> str:
        return "--initial-cluster=" + ",".join(f"{m.name}={m.peer_url}" for m in self.members)

    def retry(self, what: str, attempt: Callable[[], T | None]) -> T:
        """Returns the first true result. No member may exit meanwhile."""
        end, last = time.monotonic() + TIMEOUT, ""
        while time.monotonic() < end:
            for member in self.members:
                member.check_alive()
            try:
                if result := attempt():
                    return result
            except RequestError as error:
                last = str(error)
            time.sleep(0.1)
        raise Violation(f"after {TIMEOUT} s, still waiting for {what}: {last}")

    def serve(self, members: Sequence[Member]) -> None:
        for member in members:
            member.start()
        for member in members:
            self.retry(f"a write through {member.name}", partial(self.history.put, member, "up"))

    def roles(self) -> list[Member]:
        """The leader, then the followers in a random order."""

        def leads(member: Member) -> bool:
            status = member.call("maintenance/status", {})
            return bool(status.get("leader") == status["header"]["member_id"])

        leader = self.retry("a leader", lambda: next(filter(leads, self.members), None))
        followers = [member for member in self.members if member is not leader]
        return [leader, *self.rng.sample(followers, len(followers))]

    def pause(self, low: float, high: float) -> None:
        time.sleep(self.rng.uniform(low, high))

    def cut(self, members: Sequence[Member]) -> None:
        """Cuts the power of the members at one instant."""
        for member in members:
            member.check_alive()
        drives = [drive for member in members for drive in member.drives]
        for drive in drives:
            drive.cut()
        for member in members:
            if member.process:
                member.process.kill()
                COUNTS[f"power cuts on {member.data.filesystem}"] += 1
        for drive in drives:
            drive.resume()
        for member in members:
            member.kill()
        for drive in drives:
            drive.power_off(self.rng)
        self.notes.append("cut " + "+".join(member.name for member in members))

    def note_leftovers(self, member: Member) -> None:
        """Counts the files that show what a power cut has interrupted."""
        member.data.power_on()
        for path in run("find", member.data.mount, "-type", "f").split():
            for trace in ("mdb.compact", "store.incoming/data", "store.replaced/data", "snapshot/"):
                if trace in path:
                    self.notes.append(f"found {trace}")
                    COUNTS[f"cuts that left {trace}"] += 1

    def stall_during(
        self,
        drive: Drive,
        flushes: int,
        action: Callable[[], object] = lambda: None,
        cue: tuple[Member, str] | None = None,
    ) -> None:
        """Starts the action, and returns when the drive hangs in a flush, or after a timeout.

        With a cue, the flushes count from when that member has logged that text.
        """

        def act() -> None:
            with suppress(RequestError):
                action()

        def cues() -> int:
            return cue[0].log.read_bytes().count(cue[1].encode()) if cue else 0

        before, end = cues(), time.monotonic() + 40
        drive.stall(0 if cue else flushes)
        threading.Thread(target=act, daemon=True).start()
        while cue and time.monotonic() < end:
            drive.await_stall(1)
            time.sleep(0.02)
            if cues() > before:
                self.notes.append(f"after '{cue[1]}'")
                if flushes:
                    drive.stall(flushes - 1)
                break
            drive.stall()
        reached = flushes if drive.await_stall(15) else "none"
        self.notes.append(f"{drive.mount.name} at flush {reached}")

    def recover(self, first: Sequence[Member] = ()) -> None:
        """Starts a bare majority first, so that a write on too few drives is really lost."""
        for member in self.members:
            for drive in member.drives:
                drive.resume()
        order = [*first, *self.rng.sample(self.members, len(self.members))]
        self.serve(list(dict.fromkeys(order))[: len(self.members) // 2 + 1])
        self.serve(self.members)
