"""Formats results as Markdown."""

from collections import Counter

from .figures import markdown_table, number
from .results import Results, Row, Sample, median
from .workloads import (
    FAILOVER,
    FAILOVER_TARGET,
    MEMORY_AFTER_LOADS,
    MEMORY_TARGET,
    MEMORY_WITH_KEYS,
    Target,
    workloads,
)

SCALES = {"rate": 1, "p99": 1e3, "cpu": 1e6, "memory": 1 / (1 << 20)}


def comparison(row: Row, value: str) -> list[str]:
    """Two cells: both medians, and their ratio with its range."""
    if not row.has(value):
        return ["", ""]
    both = (number(median(side, value) * SCALES[value]) for side in (row.ours, row.theirs))
    ratio = row.ratio(value)
    spread = f" ({ratio.low:.2f}–{ratio.high:.2f})" if len(row.ours) > 1 else ""
    return [" / ".join(both), f"{ratio.median:.2f}{spread}"]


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


def load_table(results: Results, size: int) -> list[str]:
    rows = []
    for workload in workloads(results.keys):
        row = results.row(workload.name, size)
        if row and row.failed:
            rows.append([workload.title, "**FAILED**"])
        elif row:
            cells = [cell for value in ("rate", "p99", "cpu") for cell in comparison(row, value)]
            generator = f"{median(row.ours, 'generator_share'):.0%}"
            rows.append([workload.title, *cells, generator, verdict(row, workload.target)])
    columns = ["Workload", "Operations/s", "Ratio", "p99, ms", "Ratio", "CPU, µs", "Ratio"]
    return table(results, cluster_size(size), [*columns, "Generator"], rows)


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
                rows.append([title, str(size), *comparison(row, "memory"), met])
    return table(results, "Anonymous memory", ["When", "Members", "MiB per member", "Ratio"], rows)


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
        "CPU is that of all members, per operation. Stored values have 1 KiB unless noted.",
        f"Generator is the load generator's share of all CPU time with {results.ours}.",
        "",
    ]
    for size in results.sizes:
        lines += load_table(results, size)
    return "\n".join(lines + memory_table(results) + failover_table(results))
