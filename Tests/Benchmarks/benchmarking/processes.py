"""Finds processes, and reads their CPU time and memory."""

import contextlib
import os
import resource
import time
from collections.abc import Iterable, Iterator
from pathlib import Path


def cores() -> int:
    return len(os.sched_getaffinity(0))


def command_lines() -> Iterator[tuple[int, list[str]]]:
    for pid in filter(str.isdigit, os.listdir("/proc")):
        # A process may exit at any time.
        with contextlib.suppress(OSError):
            yield int(pid), os.fsdecode(Path(f"/proc/{pid}/cmdline").read_bytes()).split("\0")


def cpu_seconds(pid: int) -> float:
    # The ID that clock_getcpuclockid(3) returns. /proc counts only in steps of 10 ms.
    return time.clock_gettime(~pid << 3 | 2)


def children_cpu_seconds() -> float:
    """Running members do not count: a child's time is added only after it has exited."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def status_field(pid: int, name: str) -> int:
    """A number from /proc/PID/status, or 0 if the process has exited."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError, IndexError):
        return int(Path(f"/proc/{pid}/status").read_text().split(f"\n{name}:")[1].split()[0])
    return 0


def anonymous_mib(pid: int) -> float:
    return status_field(pid, "RssAnon") / 1024


def total_cpu_seconds(pids: Iterable[int]) -> float:
    """Skips the processes that have exited."""
    total = 0.0
    for pid in pids:
        with contextlib.suppress(OSError):
            total += cpu_seconds(pid)
    return total
