"""Collects failed checks, so that the year continues after one."""

import contextlib
from collections.abc import Iterator

from benchmarking import Failed, progress

# Seconds for anything that must happen by itself. Long waits only delay a run that has failed, so
# they are shorter after any failure, and shortest for a check that has failed itself.
TIMEOUT, TIMEOUT_AFTER_ANY_FAILURE, TIMEOUT_AFTER_OWN_FAILURE = 180, 75, 10


class Checks:
    def __init__(self) -> None:
        self.day = 0
        # The messages, by the name of the check.
        self.failures: dict[str, list[str]] = {}

    def fail(self, name: str, message: str) -> None:
        self.failures.setdefault(name, []).append(f"day {self.day}: {message}")
        progress(f"FAILED {name}, day {self.day}: {message.splitlines()[0]}")

    @contextlib.contextmanager
    def check(self, name: str) -> Iterator[float]:
        """Yields the timeout. A failure ends only the block."""
        timeout = TIMEOUT_AFTER_ANY_FAILURE if self.failures else TIMEOUT
        try:
            yield TIMEOUT_AFTER_OWN_FAILURE if name in self.failures else timeout
        except Failed as failure:
            self.fail(name, str(failure))

    def summary(self) -> str:
        """The first failure of each check."""
        return "\n".join(
            f"FAILED {name} ({len(messages)} in all), first on {messages[0]}"
            for name, messages in self.failures.items()
        )
