"""Draws the ratios as SVG bar charts."""

import math
from dataclasses import dataclass
from html import escape

from .results import Results, Row
from .table import SECURITY, cluster_size, sections
from .workloads import MEMORY_AFTER_LOADS

# The chart has its own background: an image cannot know the theme of the page that shows it.
BACKGROUND, STRIPE, BORDER, TEXT, MUTED = "#ffffff", "#f6f8fa", "#d0d7de", "#1f2328", "#59636e"
# By cluster size.
COLORS = {3: "#0969da", 1: "#e16f24", 5: "#1a7f37"}
WIDTH, MARGIN, BAR = 920, 20, 11
# Room for the figure after the longest bar.
FIGURE = 56
# Longer bars are cut, so that one large ratio does not shrink all others.
LONGEST = 5
Rows = list[tuple[str, dict[int, Row]]]


@dataclass(frozen=True)
class Panel:
    x: int
    width: int
    value: str
    heading: str
    hint: str


SPEED = Panel(380, 310, "rate", "Speed", "higher is better")
CPU = Panel(700, 200, "cpu", "Server CPU time", "lower is better")
MEMORY = Panel(700, 200, "memory", "Anonymous memory", "lower is better")


def text(
    x: float, y: float, content: str, size: int = 13, color: str = TEXT, more: str = ""
) -> str:
    style = f'font-size="{size}" fill="{color}" {more}'.strip()
    return f'<text x="{x:.1f}" y="{y:.1f}" {style}>{escape(content)}</text>'


def rectangle(x: float, y: float, width: float, height: float, color: str) -> str:
    size = f'width="{width:.1f}" height="{height:.1f}"'
    return f'<rect x="{x:.1f}" y="{y:.1f}" {size} rx="2" fill="{color}"/>'


def bar(panel: Panel, scale: float, y: float, color: str, row: Row) -> list[str]:
    ratio, longest = row.ratio(panel.value).median, panel.width - FIGURE
    length = min(ratio * scale, longest)
    shapes = [rectangle(panel.x, y, length, BAR, color)]
    if ratio * scale > longest:
        shapes.append(rectangle(panel.x + longest - 12, y - 1, 4, BAR + 2, BACKGROUND))
    mark = "*" if panel == SPEED and row.is_limited_by_client else ""
    figure = f"{ratio:.{2 if ratio < 10 else 0}f}×{mark}"
    # A figure that would cross the dashed line goes behind it.
    x = panel.x + (scale if scale - 44 < length < scale else length) + 4
    return [*shapes, text(x, y + BAR - 1.5, figure, 12)]


def section(
    top: float, heading: str, rows: Rows, scales: dict[Panel, float]
) -> tuple[list[str], float]:
    """Returns the shapes of a group of rows, and where it ends."""
    bold, y = 'font-weight="600"', top + 36
    shapes, bars = [text(MARGIN, top + 26, heading, more=bold)], []
    for index, (title, by_size) in enumerate(rows):
        height = len(by_size) * (BAR + 1) + 9
        if index % 2 == 0:
            shapes.append(rectangle(MARGIN - 8, y, WIDTH - 2 * MARGIN + 16, height, STRIPE))
        shapes.append(text(MARGIN, y + height / 2 + 4.5, title))
        for place, (size, row) in enumerate(by_size.items()):
            for panel, scale in scales.items():
                bars += bar(panel, scale, y + 5 + place * (BAR + 1), COLORS[size], row)
        y += height
    for panel, scale in scales.items():
        shapes.append(text(panel.x, top + 14, panel.heading, 12, more=bold))
        shapes.append(text(panel.x, top + 28, panel.hint, 11, MUTED))
        line = f"M{panel.x + scale:.1f} {top + 36}V{y}"
        shapes.append(f'<path d="{line}" stroke="{MUTED}" stroke-dasharray="3 3"/>')
    return shapes + bars, y + 12


def scale_of(panel: Panel, groups: list[Rows]) -> float:
    """The length of the ratio 1, which is the same in all groups."""
    rows = [row for group in groups for _, by_size in group for row in by_size.values()]
    highest = max((row.ratio(panel.value).median for row in rows), default=1)
    return (panel.width - FIGURE) / min(LONGEST, max(1, math.ceil(2 * highest) / 2))


def svg(results: Results) -> str:
    title = f"{results.ours} relative to {results.theirs}"
    shapes = [
        text(MARGIN, 34, title, 18, more='font-weight="600"'),
        text(MARGIN, 54, f"{results.conditions}. The dashed line is {results.theirs}.", 12, MUTED),
    ]
    for place, size in enumerate(reversed(results.sizes)):
        x = WIDTH - MARGIN - 100 * (len(results.sizes) - place)
        shapes.append(rectangle(x, 23, BAR, BAR, COLORS[size]))
        shapes.append(text(x + BAR + 6, 33, cluster_size(size), 12))
    # A workload without a target for its rate is there for its latency, which is not drawn.
    groups = {
        each.heading: [(load.title, rows) for load, rows in each.rows if load.target.rate]
        for each in sections(results)
    }
    scales = {panel: scale_of(panel, list(groups.values())) for panel in (SPEED, CPU)}
    parts = [(heading, rows, scales) for heading, rows in groups.items() if rows]
    if by_size := results.rows(MEMORY_AFTER_LOADS):
        memory = [("After the requests", by_size)]
        heading = f"Memory {SECURITY[results.tls]}"
        parts.append((heading, memory, {MEMORY: scale_of(MEMORY, [memory])}))
    bottom = 66.0
    for part in parts:
        drawn, bottom = section(bottom, *part)
        shapes += drawn
    measured = (row for rows in groups.values() for _, sizes in rows for row in sizes.values())
    if any(row.is_limited_by_client for row in measured):
        note = "* The load generator was the limit, so this is a lower bound."
        shapes.append(text(MARGIN, bottom + 6, note, 12, MUTED))
        bottom += 20
    height = round(max(bottom, 110))
    fonts = "-apple-system, 'Segoe UI', Helvetica, Arial, sans-serif"
    size_attributes = f'width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}"'
    frame = f'x="0.5" y="0.5" width="{WIDTH - 1}" height="{height - 1}" rx="8"'
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" {size_attributes} font-family="{fonts}">',
        f"<title>{escape(title)}</title>",
        f'<rect {frame} fill="{BACKGROUND}" stroke="{BORDER}"/>',
    ]
    return "\n".join([*lines, *shapes, "</svg>\n"])
