"""Measures the disk, the store and the database, and judges whether they level off."""

import contextlib
import shutil
from dataclasses import dataclass
from pathlib import Path

from benchmarking import MIB, Failed

from .machine import Machine

# Bytes, by column.
Sizes = dict[str, int]
COLUMNS = ("disk", "trash", "store", "database")
# How far the peak of the second half of the run may exceed that of the first. A month's peak varies
# by about a fifth with the timing of compactions and backups. Trash that is never purged adds half.
TOLERANCE = 1.25


def allocated(directory: Path) -> int:
    total = 0
    # The operator may be purging it.
    with contextlib.suppress(FileNotFoundError):
        for path in directory.rglob("*"):
            total += path.lstat().st_blocks * 512
    return total


def measure(machine: Machine) -> Sizes:
    return {
        "disk": shutil.disk_usage(machine.state).used - machine.binary_bytes,
        "trash": allocated(machine.path("members/trash")),
        "store": shutil.disk_usage(machine.backups).used,
        "database": max(each.get("dbSize", 0) for each in machine.status()["members"]),
    }


@dataclass
class Month:
    # One after each step, replacement and restore.
    readings: list[Sizes]

    def peak(self, column: str) -> int:
        return max(each[column] for each in self.readings)

    def cell(self, column: str) -> str:
        return f"{self.readings[-1][column] / MIB:.1f} ({self.peak(column) / MIB:.1f})"


def header() -> str:
    title = "MiB at the end of each month, and in brackets the month's peak"
    return f"{title}\nmonth" + "".join(f"{column:>16}" for column in COLUMNS)


def row(number: int, month: Month) -> str:
    return f"{number:>5}" + "".join(f"{month.cell(column):>16}" for column in COLUMNS)


def check_level(months: list[Month], column: str) -> None:
    half = len(months) // 2
    first = max(month.peak(column) for month in months[:half])
    second = max(month.peak(column) for month in months[half:])
    if second > first * TOLERANCE:
        raise Failed(
            f"its peak grew from {first / MIB:.1f} MiB in the first {half} months "
            f"to {second / MIB:.1f} MiB in the others"
        )
