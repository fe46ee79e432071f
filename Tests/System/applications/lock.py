"""Two `etcdctl lock` commands, a holder and a waiter. Names are plain keys beside the lock."""

import re

from benchmarking.commands import last_lines, run

from .application import Application, expect, retry

LOCK, NAMES = "/lock/job", "/lock/names/"
# A lock whose holder has an older lease, like a program that keeps one session for all its locks.
LATE_LOCK = "/lock/late"


class Lock(Application):
    title, user = "`etcdctl lock`", "lock"
    prefix = "/lock/"
    ttl = 30
    started = 0

    def contend(self, role: str, lock: str) -> str:
        self.started += 1
        name = f"{role}-{self.started}"
        self.spawn(name, *self.etcdctl("lock", f"--ttl={self.ttl}", lock))
        return name

    def running(self, role: str) -> list[str]:
        processes = self.processes.copy().items()
        return [name for name, it in processes if name.startswith(role) and it.poll() is None]

    def held(self, role: str) -> dict[str, str]:
        """The key of each holder. etcdctl prints it, and exits when it learns of its loss."""
        logs = {name: self.log(name).read_text() for name in self.running(role)}
        return {name: key[0] for name in logs if (key := re.search("(?m)^/lock/.+", logs[name]))}

    def holders(self) -> list[str]:
        return max([*self.held("job")], [*self.running("session"), *self.held("late")], key=len)

    def check_queue(self) -> str:
        """Returns the holder, if its key and the waiter's exist."""
        for name, process in self.processes.copy().items():
            if process.poll() is not None:
                self.note("Run it again", f"{name} exited: {last_lines(self.log(name), 1)}")
                self.stop(name)
        while len(self.processes) < 2:
            self.contend("job", LOCK)
        held, keys = self.held("job"), self.keys(LOCK)
        is_sound = len(held) == 1 and len(keys) == 2 and set(held.values()) < set(keys)
        expect(is_sound, f"the holders are {held}, and the lock's keys are {keys}")
        return next(iter(held))

    def start(self) -> None:
        retry(self.check_queue)

    def check_lock(self) -> None:
        """The waiter must get the lock when the holder releases it."""
        self.stop(self.check_queue())
        retry(self.check_queue)

    def write(self, name: str) -> None:
        run(*self.etcdctl("put", NAMES + name, ""))

    def views(self, undone: set[str]) -> dict[str, set[str]]:
        return {"etcdctl": {key.removeprefix(NAMES) for key in self.keys(NAMES)}}

    def before_backup(self) -> None:
        self.lease = retry(lambda: run(*self.etcdctl("lease", "grant", str(self.ttl)))).split()[1]
        self.spawn("session", *self.etcdctl("lease", "keep-alive", self.lease))

    def after_backup(self) -> None:
        """`etcdctl lock` cannot use an existing lease, so this writes the key that it would."""
        put = self.etcdctl("put", f"{LATE_LOCK}/{self.lease}", "", f"--lease={self.lease}")
        retry(lambda: run(*put))

    def after_restore(self) -> None:
        self.wait_for_access()
        rival = self.contend("late", LATE_LOCK)

        def has_one_holder() -> None:
            if self.running("session"):
                expect(not self.held("late"), "a holder is not told that it lost the lock")
                expect(len(self.keys(LATE_LOCK)) >= 2, "the second client does not queue")
            else:
                expect(self.held("late"), "the second client does not get the free lock")

        retry(has_one_holder)
        self.stop(rival, "session")
