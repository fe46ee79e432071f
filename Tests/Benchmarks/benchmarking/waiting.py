"""Waits for conditions, times work, and runs tasks beside it."""

import contextlib
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial
from typing import TypeVar

from . import Failed

T = TypeVar("T")
Condition = Callable[[], object]
# Seconds after which anything counts as failed.
LIMIT = 3600


def wait(what: str, holds: Condition, limit: float = 900, step: float = 0.1) -> None:
    deadline = time.monotonic() + limit
    while not holds():
        if time.monotonic() > deadline:
            raise Failed(f"timed out after {limit:g} s: {what}")
        time.sleep(step)


def timed(work: Callable[[], object]) -> float:
    begin = time.monotonic()
    work()
    return time.monotonic() - begin


@contextlib.contextmanager
def background(*tasks: Callable[[threading.Event], T]) -> Iterator[list[Future[T]]]:
    """Runs each task in a thread. The end of the block sets their event, and waits for them."""
    done = threading.Event()
    with ThreadPoolExecutor(len(tasks)) as pool:
        try:
            yield [pool.submit(task, done) for task in tasks]
        finally:
            done.set()


@contextlib.contextmanager
def sampled(read: Callable[[], T], step: float) -> Iterator[list[T]]:
    """Yields a list that gets a reading at once, and then every `step` seconds."""
    readings = [read()]

    def sample(done: threading.Event) -> None:
        while not done.wait(step):
            readings.append(read())

    with background(sample) as [sampler]:
        yield readings
    sampler.result()


def seconds_until(
    conditions: dict[str, Condition], begin: float, limit: float = 120, step: float = 0.005
) -> dict[str, float]:
    """Polls the conditions side by side, and returns how long after `begin` each came true."""

    def poll(what: str, done: threading.Event) -> float:
        wait(what, lambda: done.is_set() or conditions[what](), limit, step)
        return time.monotonic() - begin

    with background(*(partial(poll, what) for what in conditions)) as polls:
        return {f"{what}, s": each.result() for what, each in zip(conditions, polls)}
