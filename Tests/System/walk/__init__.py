"""The parts of Tests/System/test-walk."""

import time
from typing import Any

Json = dict[str, Any]
START = time.monotonic()


class Failed(Exception):
    """The operator broke a promise, or the lab did not do what the walk needs."""


def now() -> float:
    """Seconds since the walk began."""
    return time.monotonic() - START


def log(text: str) -> None:
    print(f"{now():5.0f} s  {text}", flush=True)
