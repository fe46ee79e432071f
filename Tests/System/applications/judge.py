"""Compares what an application serves with the writes that it has acknowledged."""

import threading
import time
from collections.abc import Callable

from benchmarking import Failed, progress

from .application import Application, expect, retry


class Stale(Failed):
    """An application serves a write that was undone."""


class Judge:
    def __init__(self, application: Application) -> None:
        self.application = application
        self.kept: set[str] = set()
        self.undone: set[str] = set()
        self.attempts = 0
        self.failures: list[str] = []
        # Held during a write and its check, so that the user's restart does not count as an outage.
        self.busy = threading.Lock()

    def attempt(self, step: "Callable[[Judge], object]") -> None:
        """Records a failure, so that the other applications can continue."""
        if self.failures:
            return
        try:
            step(self)
        except Failed as error:
            progress(f"  {self.application.title} FAILED: {error}")
            self.failures.append(str(error))

    def write(self) -> str:
        """A failed write may have been applied, so no name is used twice."""
        self.attempts += 1
        name = f"write-{self.attempts}"
        self.application.write(name)
        self.kept.add(name)
        return name

    def compare(self) -> None:
        for view, names in self.application.views(self.undone).items():
            if stale := names & self.undone:
                raise Stale(f"{view} serves the undone {sorted(stale)}")
            expect(self.kept <= names, f"{view} lacks the acknowledged {sorted(self.kept - names)}")

    def commit(self) -> None:
        with self.busy:
            retry(self.write)
            retry(self.compare)

    def write_after_backup(self) -> None:
        """Makes a write that a restore of the backup undoes, if it is stored in etcd."""
        self.application.after_backup()
        name = retry(self.write)
        if self.application.keeps_data_in_etcd:
            retry(self.compare)
            self.kept.remove(name)
            self.undone.add(name)

    def verify(self) -> None:
        """Compares first, because a write could refresh a stale cache."""
        retry(self.compare)
        retry(self.application.check_lock)
        self.commit()

    def restart(self, reason: str) -> None:
        with self.busy:
            self.application.note("Restart it in stage 2", reason)
            self.application.stop()
            self.application.start()

    def keep_writing(self, done: threading.Event) -> None:
        while not done.wait(2):
            self.attempt(Judge.commit)

    def watch_holders(self, done: threading.Event) -> None:
        since: float | None = None

        def sample(_: Judge) -> None:
            nonlocal since
            now, holders, ttl = time.monotonic(), self.application.holders(), self.application.ttl
            if len(holders) < 2:
                since = None
            elif since is None:
                since = time.monotonic()
            else:
                expect(now - since <= ttl, f"{holders} held one lock beyond its TTL of {ttl} s")

        while not done.wait(1):
            self.attempt(sample)
