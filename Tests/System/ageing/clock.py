"""Steps the wall clock of every program that starts in this mount namespace, and ages their files.

Members do not inherit LD_PRELOAD or other variables from the operator. So the library is named in
/etc/ld.so.preload, and cannot be libfaketime, which needs a variable to leave monotonic time alone.
"""

import mmap
import time
from datetime import UTC, datetime
from pathlib import Path

from benchmarking.commands import run

UNUSED = (1 << 63) - 1


class Clock:
    def __init__(self, directory: Path, steps: int) -> None:
        """The caller must have a mount namespace of its own. Its own clock stays real."""
        directory.mkdir()
        # An overlay's upper layer cannot be on every file system.
        run("mount", "-t", "tmpfs", "tmpfs", directory)
        table, library = directory / "steps", directory / "clock.so"
        table.write_bytes(bytes(16 * (steps + 1)))
        with table.open("r+b") as file:
            self.table = memoryview(mmap.mmap(file.fileno(), 0)).cast("q")
        for index in range(steps + 1):
            self.table[2 * index] = UNUSED
        self.steps = self.offset = 0
        source = Path(__file__).with_suffix(".c")
        run("cc", "-O2", "-shared", "-fPIC", f'-DSTEPS="{table}"', "-o", library, source)
        upper, work = directory / "etc", directory / "work"
        upper.mkdir()
        work.mkdir()
        (upper / "ld.so.preload").write_text(f"{library}\n")
        layers = f"lowerdir=/etc,upperdir={upper},workdir={work}"
        run("mount", "-t", "overlay", "-o", layers, "overlay", "/etc")

    def now(self) -> datetime:
        return datetime.fromtimestamp(time.time() + self.offset, UTC)

    def advance(self, days: int) -> None:
        self.offset += days * 86400
        # The offset comes first, because the time puts the entry into use.
        self.table[2 * self.steps + 1] = self.offset
        self.table[2 * self.steps] = time.time_ns()
        self.steps += 1
        # Longer than LAG in clock.c.
        time.sleep(0.1)
