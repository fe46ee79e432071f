"""Draws the ratios as SVG bar charts."""

import math
from dataclasses import dataclass
from html import escape

from .results import Results, Spread
from .table import cluster_size
from .workloads import MEMORY_AFTER_LOADS, workloads

# The chart has its own background: an image cannot know the theme of the page that shows it.
BACKGROUND, STRIPE, BORDER, TEXT, MUTED = "#ffffff", "#f6f8fa", "#d0d7de", "#1f2328", "#59636e"
COLORS = ["#0969da", "#e16f24", "#1a7f37"]
WIDTH, MARGIN, PANEL, BAR = 920, 20, 270, 11
LEFT, RIGHT = WIDTH - MARGIN - 2 * PANEL, WIDTH - MARGIN - PANEL
# Room for the figure after the longest bar.
FIGURE = 56
# The commonest requests, all from etcd's own benchmark tool. The tables have the other workloads.
TYPICAL = ["put-1", "put-100", "get-100", "watch-1000"]


@dataclass(frozen=True)
class Panel:
    x: int
    value: str
    heading: str
    hint: str


def text(
    x: float, y: float, content: str, size: int = 13, color: str = TEXT, more: str = ""
) -> str:
    style = f'font-size="{size}" fill="{color}" {more}'.strip()
    return f'<text x="{x:.1f}" y="{y:.1f}" {style}>{escape(content)}</text>'


def rectangle(x: float, y: float, width: float, height: float, color: str) -> str:
    size = f'width="{width:.1f}" height="{height:.1f}"'
    return f'<rect x="{x:.1f}" y="{y:.1f}" {size} rx="2" fill="{color}"/>'


def section(
    results: Results, top: float, titles: dict[str, str], panels: list[Panel]
) -> tuple[list[str], float]:
    """Returns the shapes of a group of rows, and where it ends."""
    sizes = results.sizes
    names = [name for name in titles if any(results.row(name, size) for size in sizes)]
    if not names:
        return [], top
    height = len(sizes) * (BAR + 1) + 9
    first, bottom = top + 40, top + 40 + height * len(names)
    shapes = []
    for index, name in enumerate(names):
        y = first + index * height
        if index % 2 == 0:
            shapes.append(rectangle(MARGIN - 8, y, WIDTH - 2 * MARGIN + 16, height, STRIPE))
        shapes.append(text(MARGIN, y + height / 2 + 4.5, titles[name]))
    for panel in panels:
        bars: list[tuple[float, str, Spread]] = [
            (first + index * height + 5 + place * (BAR + 1), COLORS[place], row.ratio(panel.value))
            for index, name in enumerate(names)
            for place, size in enumerate(sizes)
            if (row := results.row(name, size))
        ]
        scale = (PANEL - FIGURE) / max(1, math.ceil(2 * max(bar[2].median for bar in bars)) / 2)
        shapes.append(text(panel.x, top + 14, panel.heading, more='font-weight="600"'))
        shapes.append(text(panel.x, top + 30, panel.hint, 11, MUTED))
        line = f"M{panel.x + scale:.1f} {first}V{bottom}"
        shapes.append(f'<path d="{line}" stroke="{MUTED}" stroke-dasharray="3 3"/>')
        for y, color, ratio in bars:
            length = ratio.median * scale
            shapes.append(rectangle(panel.x, y, length, BAR, color))
            # A figure that would cross the dashed line goes behind it.
            x = panel.x + (scale if scale - 38 < length < scale else length) + 4
            shapes.append(text(x, y + BAR - 1.5, f"{ratio.median:.2f}×", 11))
    return shapes, bottom + 14


def load_titles(results: Results) -> dict[str, str]:
    """The typical workloads, and the one with the lowest throughput relative to the rival's."""
    # A workload without a target for its rate is there for its latency, which is not drawn.
    titles = {load.name: load.title for load in workloads(results.keys) if load.target.rate}
    rates = [
        (row.ratio("rate").median, name)
        for name in titles
        for size in results.sizes
        if (row := results.row(name, size))
    ]
    chosen = {name: titles[name] for name in TYPICAL}
    if rates:
        _, worst = min(rates)
        chosen[worst] = "Worst in this run: " + titles[worst].removesuffix(" (h2load)")
    return chosen


def svg(results: Results) -> str:
    title = f"{results.ours} relative to {results.theirs}"
    shapes = [
        text(MARGIN, 34, title, 18, more='font-weight="600"'),
        text(MARGIN, 54, f"{results.conditions}. The dashed line is {results.theirs}.", 12, MUTED),
    ]
    for place, size in enumerate(results.sizes):
        x = MARGIN + 105 * place
        shapes.append(rectangle(x, 85, BAR, BAR, COLORS[place]))
        shapes.append(text(x + BAR + 6, 95, cluster_size(size), 12))
    panels = [
        Panel(LEFT, "rate", "Throughput", "higher is better"),
        Panel(RIGHT, "cpu", "Server CPU per operation", "lower is better"),
    ]
    loads, bottom = section(results, 66, load_titles(results), panels)
    panels = [Panel(LEFT, "memory", "Anonymous memory", "lower is better")]
    memory, bottom = section(results, bottom, {MEMORY_AFTER_LOADS: "After all workloads"}, panels)
    height = max(bottom, 110)
    fonts = "-apple-system, 'Segoe UI', Helvetica, Arial, sans-serif"
    size_attributes = f'width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}"'
    frame = f'x="0.5" y="0.5" width="{WIDTH - 1}" height="{height - 1}" rx="8"'
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" {size_attributes} font-family="{fonts}">',
        f"<title>{escape(title)}</title>",
        f'<rect {frame} fill="{BACKGROUND}" stroke="{BORDER}"/>',
    ]
    return "\n".join([*lines, *shapes, *loads, *memory, "</svg>\n"])
