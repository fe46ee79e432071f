"""The clients that run during a round."""

import os
import random
import threading
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from . import COUNTS, RequestError
from .history import History
from .members import Member


class Load:
    """Through each member: a writer, a reader, a watcher, a swapper and a user of leases."""

    def __init__(self, history: History, members: Sequence[Member]) -> None:
        self.history = history
        self.done = threading.Event()
        self.watched = dict.fromkeys(members, history.audited)

    @contextmanager
    def running(self) -> Iterator[None]:
        jobs = {self.write: 0.02, self.read: 0.04, self.watch: 0.1, self.swap: 0.1, self.lease: 0.3}
        with ThreadPoolExecutor(len(self.watched) * len(jobs)) as pool:
            try:
                clients = [
                    pool.submit(self.repeat, job, member, pause)
                    for member in self.watched
                    for job, pause in jobs.items()
                ]
                yield
            finally:
                self.done.set()
        for client in clients:
            client.result()

    def repeat(self, job: Callable[[Member], None], member: Member, pause: float) -> None:
        while not self.done.wait(pause):
            try:
                job(member)
            except RequestError:
                self.done.wait(0.1)

    def write(self, member: Member) -> None:
        size = random.choice([0, 0, 100, 700, 3000, 12000])
        padding = random.choice([bytes, os.urandom, os.urandom])(size)
        self.history.put(member, f"key/{random.randrange(20)}", padding)

    def read(self, member: Member) -> None:
        self.history.get(member, f"key/{random.randrange(20)}", random.random() < 0.5)

    def swap(self, member: Member) -> None:
        for event in self.history.get(member, "counter"):
            self.history.put(member, "counter", after=event)

    def watch(self, member: Member) -> None:
        for revision, events in member.watch(self.watched[member] + 1, timeout=1):
            if revision != self.watched[member] + 1:
                problem = f"a watch at {member.name} got {revision} after {self.watched[member]}"
                self.history.problems.append(problem)
            self.watched[member] = revision
            for event in events:
                self.history.note("watched", member, event)
            if self.done.is_set():
                return

    def lease(self, member: Member) -> None:
        history, lease = self.history, next(self.history.numbers)
        is_short = random.random() < 0.3
        member.call("lease/grant", {"ID": lease, "TTL": 2 if is_short else 86400})
        COUNTS["leases granted"] += 1
        if not is_short:
            history.granted.add(lease)
        history.put(member, f"lease/{lease}", lease=lease)
        with history.lock:
            if len(history.granted) < 20:
                return
            history.granted.remove(oldest := min(history.granted))
        member.call("lease/revoke", {"ID": oldest})
        history.revoked.add(oldest)
