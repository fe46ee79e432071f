"""A client that keeps writing, and knows which writes were acknowledged."""

import itertools
import threading
import time

from .shell import Failed, attempt, run, wait

ETCDCTL = "etcd-operator exec quickstart -- etcdctl --command-timeout=2s"


class Writer:
    def __init__(self) -> None:
        # The monotonic time at which each key's write began.
        self.acknowledged: dict[str, float] = {}
        self.numbers = itertools.count()
        self.is_running = False
        self.thread: threading.Thread | None = None

    def start(self) -> None:
        """Returns after a few writes."""
        goal = len(self.acknowledged) + 3
        if not self.is_running:
            self.is_running = True
            self.thread = threading.Thread(target=self.write, daemon=True)
            self.thread.start()
        wait("the client can write", lambda: len(self.acknowledged) >= goal)

    def stop(self) -> None:
        self.is_running = False
        if self.thread:
            self.thread.join()

    def write(self) -> None:
        while self.is_running:
            key, begun = f"/writer/{next(self.numbers)}", time.monotonic()
            if attempt(f"{ETCDCTL} put {key} x").returncode == 0:
                self.acknowledged[key] = begun
            time.sleep(0.2)

    def check(self, may_lose: tuple[float, float] | None) -> int:
        """Returns how many writes are missing. Only those between two times may be."""
        self.stop()
        found = set(run(f"{ETCDCTL} get /writer/ --prefix --keys-only").split())
        missing = self.acknowledged.keys() - found
        for key in missing:
            begun = self.acknowledged.pop(key)
            if not (may_lose and may_lose[0] <= begun <= may_lose[1]):
                raise Failed(f"the acknowledged write of {key} is lost")
        return len(missing)
