"""Prints the medians and ranges of repeated measurements as Markdown."""

import math
import statistics
from collections.abc import Mapping, Sequence

# What one run measured. A name ends with its unit.
Figures = dict[str, float]


def percentile(values: Sequence[float], percent: int) -> float:
    return sorted(values)[math.ceil(percent * len(values) / 100) - 1] if values else math.nan


def median_of(runs: Sequence[Figures], name: str) -> float:
    return statistics.median(run[name] for run in runs)


def number(value: float) -> str:
    size = abs(value)
    digits = 0 if size >= 100 or value % 1 == 0 else 1 if size >= 10 else 2 if size >= 0.1 else 3
    return f"{value:,.{digits}f}"


def cell(runs: Sequence[Figures], name: str) -> str:
    values = [run[name] for run in runs if not math.isnan(run.get(name, math.nan))]
    if not values:
        return ""
    spread = f" ({number(min(values))}–{number(max(values))})" if len(values) > 1 else ""
    return number(statistics.median(values)) + spread


def markdown_table(columns: Sequence[str], rows: Sequence[Sequence[str]]) -> list[str]:
    lines = ["| " + " | ".join(row) + " |" for row in [columns, *rows]]
    return [lines[0], "|---" * len(columns) + "|", *lines[1:], ""]


def show(title: str, runs: Sequence[Figures]) -> None:
    """Prints a row for each figure."""
    names = dict.fromkeys(name for run in runs for name in run)
    rows = [[name, cell(runs, name)] for name in names]
    print(*markdown_table([title, "Median (range)"], rows), sep="\n")


def show_cases(title: str, cases: Mapping[str, Sequence[Figures]]) -> None:
    """Prints a row for each case, and a column for each figure."""
    names = dict.fromkeys(name for runs in cases.values() for run in runs for name in run)
    rows = [[case, *(cell(runs, name) for name in names)] for case, runs in cases.items()]
    print(*markdown_table([title, *names], rows), sep="\n")


class LiveTable:
    """Prints each row as soon as it is known. The first row has all columns."""

    def __init__(self, title: str) -> None:
        self.title = title
        self.rows: dict[str, Figures] = {}

    def add(self, case: str, figures: Figures) -> None:
        names = next(iter(self.rows.values()), figures)
        row = [case, *(cell([figures], name) for name in names)]
        *heading, line, _ = markdown_table([self.title, *names], [row])
        print(*([] if self.rows else ["", *heading]), line, sep="\n")
        self.rows[case] = figures

    def highest(self, name: str) -> float:
        return max(row[name] for row in self.rows.values())


def show_target(what: str, value: float, most: float) -> None:
    verdict = "met" if value <= most else "MISSED"
    print(f"{verdict}: {what}: {number(value)}, at most {number(most)}")


def by_case(runs: Sequence[Mapping[str, Figures]]) -> dict[str, list[Figures]]:
    return {case: [run[case] for run in runs] for case in runs[0]}


def show_ratio(runs: Sequence[Figures], ours: str, theirs: str) -> None:
    """Prints the ratio of the medians of two durations."""
    title = " / ".join(name.removesuffix(", s") for name in (ours, theirs))
    print(f"{title}: {median_of(runs, ours) / median_of(runs, theirs):.2f}")
