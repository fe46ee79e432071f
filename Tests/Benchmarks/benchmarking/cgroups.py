"""Limits a process's memory and page cache together, as a Pod's limit does."""

import contextlib
import re
import tempfile
from collections.abc import Iterator
from pathlib import Path

from . import MIB, Failed
from .commands import Command


@contextlib.contextmanager
def memory_limit(mebibytes: int) -> Iterator[Command]:
    """Yields a prefix for commands. Their processes must have exited at the end of the block."""
    own = re.search(r":memory:(.*)", Path("/proc/self/cgroup").read_text())
    if not own:
        raise Failed("a memory limit needs cgroup v1, which this machine does not have")
    group = Path(tempfile.mkdtemp(prefix="measure-", dir=f"/sys/fs/cgroup/memory{own[1]}"))
    try:
        (group / "memory.limit_in_bytes").write_text(str(mebibytes * MIB))
        (group / "memory.swappiness").write_text("0")
        yield ["sh", "-c", 'echo $$ >"$0" && exec "$@"', group / "cgroup.procs"]
    finally:
        group.rmdir()


def oom_kills(prefix: Command) -> int:
    """How many processes the kernel has killed at the limit that `memory_limit` yielded."""
    lines = Path(prefix[-1]).with_name("memory.oom_control").read_text().splitlines()
    return int(dict(line.split() for line in lines)["oom_kill"])
