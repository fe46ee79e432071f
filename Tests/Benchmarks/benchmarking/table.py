"""Formats results as Markdown."""

import itertools
from collections import Counter
from dataclasses import dataclass, replace

from . import MIB
from .figures import markdown_table, number
from .results import Results, Row, Sample, median
from .workloads import (
    FAILOVER,
    FAILOVER_TARGET,
    MEMORY_AFTER_LOADS,
    MEMORY_TARGET,
    MEMORY_WITH_KEYS,
    Target,
    Workload,
    workloads,
)

# The factors that turn seconds into the units of the columns.
LOAD_UNITS = {"rate": 1, "p99": 1e3, "cpu": 1e6}
SECURITY = {True: "with mutual TLS and a user", False: "in plaintext"}


def pair(row: Row, value: str, unit: float) -> str:
    if not row.has(value):
        return ""
    return " / ".join(number(median(side, value) * unit) for side in (row.ours, row.theirs))


def ratio(row: Row, value: str) -> str:
    if not row.has(value):
        return ""
    spread = row.ratio(value)
    extent = f" ({spread.low:.2f}–{spread.high:.2f})" if len(row.ours) > 1 else ""
    return f"{spread.median:.2f}{extent}"


def comparison(row: Row, value: str, unit: float) -> list[str]:
    """Two cells: both medians, and their ratio with its range."""
    return [pair(row, value, unit), ratio(row, value)]


def verdict(row: Row, target: Target) -> str:
    missed = []
    if target.rate and row.ratio("rate").median < target.rate:
        missed.append(f"rate ≥ {target.rate:g}")
    if row.has("p99") and row.ratio("p99").median > 1:
        missed.append("p99 ≤ 1")
    if target.cpu and row.ratio("cpu").median > target.cpu:
        missed.append(f"CPU ≤ {target.cpu:.2f}")
    return "missed: " + ", ".join(missed) if missed else "met"


def table(results: Results, heading: str, columns: list[str], rows: list[list[str]]) -> list[str]:
    """The last cell of each row is its verdict. Short rows are padded."""
    columns = [*columns, "Target"] if results.has_targets else columns
    cells = [(row + [""] * len(columns))[: len(columns)] for row in rows]
    return [f"### {heading}", "", *markdown_table(columns, cells)] if rows else []


def cluster_size(members: int) -> str:
    return f"{members} member{'s' if members > 1 else ''}"


@dataclass(frozen=True)
class Section:
    """The measured rows of one kind, each with its results by cluster size."""

    heading: str
    has_tasks: bool
    rows: list[tuple[Workload, dict[int, Row]]]


def sections(results: Results) -> list[Section]:
    """Those with TLS come first."""
    found = []
    for tls, is_task in itertools.product((True, False), (False, True)):
        rows = []
        for workload in workloads(results.keys, results.scale):
            by_size = results.rows(workload.name)
            if by_size and (workload.has_tls(results.tls), workload.is_task) == (tls, is_task):
                is_short = any(len(row.ours) < results.rounds for row in by_size.values())
                title = workload.title + (" (one round)" if is_short else "")
                rows.append((replace(workload, title=title), by_size))
        heading = f"{'Maintenance' if is_task else 'Requests'} {SECURITY[tls]}"
        if results.tls and not tls:
            heading += ", for comparison"
        if rows:
            found.append(Section(heading, is_task, rows))
    return found


def generator_cell(row: Row) -> str:
    if not row.has("generator_share"):
        return ""
    share = f"{median(row.ours, 'generator_share'):.0%}"
    return f"{share}, the limit" if row.is_limited_by_client else share


def load_cells(row: Row) -> list[str]:
    return [cell for value, unit in LOAD_UNITS.items() for cell in comparison(row, value, unit)]


def task_cells(row: Row) -> list[str]:
    speed = [pair(row, "seconds", 1), ratio(row, "rate")]
    return [*speed, *comparison(row, "cpu", 1), pair(row, "longest_write", 1e3)]


def section_table(results: Results, section: Section) -> list[str]:
    if section.has_tasks:
        columns, cells = ["Seconds", "Speed", "CPU, s", "Ratio", "Longest write, ms"], task_cells
    else:
        columns = ["Operations/s", "Ratio", "p99, ms", "Ratio", "CPU, µs", "Ratio"]
        cells = load_cells
    rows = []
    for workload, by_size in section.rows:
        for size, row in by_size.items():
            rows.append([f"`{workload.name}`", workload.title, str(size)])
            if row.failed:
                rows[-1].append("**FAILED**")
            else:
                rows[-1] += [*cells(row), pair(row, "peak", 1 / MIB), generator_cell(row)]
                rows[-1].append(verdict(row, workload.target))
    columns = ["Name", "Workload", "Members", *columns, "Peak MiB", "Generator"]
    return table(results, section.heading, columns, rows)


def memory_titles(results: Results) -> dict[str, str]:
    return {
        MEMORY_AFTER_LOADS: "After the loads",
        MEMORY_WITH_KEYS: f"With {results.memory_keys:,} keys of 256 B (one round)",
    }


def memory_table(results: Results) -> list[str]:
    rows = []
    for name, title in memory_titles(results).items():
        for size in results.sizes:
            row = results.row(name, size)
            if row and row.failed:
                rows.append([title, str(size), "**FAILED**"])
            elif row:
                is_met = row.ratio("memory").median <= MEMORY_TARGET
                met = "met" if is_met else f"missed: ≤ {MEMORY_TARGET}"
                rows.append([title, str(size), *comparison(row, "memory", 1 / MIB), met])
    heading = f"Anonymous memory {SECURITY[results.tls]}"
    return table(results, heading, ["When", "Members", "MiB per member", "Ratio"], rows)


def failover_cells(samples: list[Sample]) -> list[str]:
    if any(sample.error for sample in samples):
        return ["**FAILED**"]
    cells = []
    for value in ("election", "seconds"):
        values = [sample.values[value] for sample in samples]
        spread = f" ({min(values):.2f}–{max(values):.2f})" if len(values) > 1 else ""
        cells.append(f"{median(samples, value):.2f}{spread}")
    outcomes = Counter(sample.outcome for sample in samples)
    return [*cells, "; ".join(f"{count} × {outcome}" for outcome, count in outcomes.items())]


def failover_table(results: Results) -> list[str]:
    rows = []
    for size in results.sizes:
        if row := results.row(FAILOVER, size):
            ours = [results.ours, str(size), *failover_cells(row.ours)]
            if not row.failed:
                lag = max(s.values["seconds"] - s.values["election"] for s in row.ours)
                late = f"missed: within {FAILOVER_TARGET} s of the election"
                ours.append("met" if lag <= FAILOVER_TARGET else late)
            rows += [ours, [results.theirs, str(size), *failover_cells(row.theirs)]]
    columns = ["Server", "Members", "New leader, s", "Response, s", "Outcome"]
    return table(results, "A write to a follower just after the leader is killed", columns, rows)


def markdown(results: Results) -> str:
    lines = [
        f"`{results.command}`: {results.conditions}.",
        "",
        f"Pairs and ratios are {results.ours} / {results.theirs}; parentheses give the range.",
        "CPU is that of all members, per operation, or that of an offline command.",
        "Peak is the most anonymous memory of one member, or of that command.",
        "Longest write is that of another client, which writes every 10 ms.",
        f"Generator is the load generator's share of all CPU time with {results.ours}.",
        "Where it is the limit, the ratio of the rates is a lower bound.",
        "Sorted ranges and the ten lists read values of 1 to 10 KiB, and other ranges 1 KiB.",
        "A learner of etcd often serves only after a timeout of 7 s, whatever the size.",
        "",
    ]
    for section in sections(results):
        lines += section_table(results, section)
    return "\n".join(lines + memory_table(results) + failover_table(results))
