# SPDX-License-Identifier: Apache-2.0
"""Draws the latency until acknowledged over the number of partitions, as SVG.

There is a panel for each client, number of servers and number of producers. Both axes are
logarithmic, and all panels have the same ones.
"""

import dataclasses
import html
import math

from .cases import OTHER, counted
from .results import Result, Run

# Okabe and Ito's colours, which stay distinct with colour blindness.
COLOURS = {"fsync": "#0072b2", "os": "#009e73", OTHER: "#d55e00"}
DASHES = {"acknowledged_p50_ms": "none", "acknowledged_p99_ms": "5 4"}
COLUMNS = 2
LEGEND_HEIGHT = 36
PANEL_WIDTH, PANEL_HEIGHT = 440, 300
LEFT, RIGHT, TOP, BOTTOM = 70, 410, 36, 250


@dataclasses.dataclass(frozen=True)
class Axis:
    ticks: list[float]
    first_pixel: int
    last_pixel: int

    def pixel(self, value: float) -> float:
        span = math.log(self.ticks[-1] / self.ticks[0])
        part = math.log(value / self.ticks[0]) / span if span else 0.5
        return round(self.first_pixel + part * (self.last_pixel - self.first_pixel), 1)


def draw(run: Run) -> str:
    results = [result for result in run.results if result.case.kind == "latency" and result.rounds]
    if not results:
        raise SystemExit("there is nothing to plot: the run has no latency figures")
    times = [time for result in results for subject in result.rounds for figure in DASHES
             if (time := result.median(subject, figure))]
    decades = range(math.floor(math.log10(min(times))), math.ceil(math.log10(max(times))) + 1)
    x = Axis(sorted({result.case.partitions for result in results}), LEFT, RIGHT)
    y = Axis([10.0 ** decade for decade in decades], BOTTOM, TOP)
    panels: dict[str, list[Result]] = {}
    for result in results:
        case = result.case
        title = (f"{case.client}, {counted(case.servers, 'server')}, "
                 f"{counted(case.producers, 'producer')}, {case.rate:,} records/s")
        panels.setdefault(title, []).append(result)
    width = PANEL_WIDTH * min(COLUMNS, len(panels))
    height = LEGEND_HEIGHT + PANEL_HEIGHT * math.ceil(len(panels) / COLUMNS)
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" '
             f'viewBox="0 0 {width} {height}" font-family="sans-serif" font-size="12">',
             "<title>Latency until acknowledged, by number of partitions</title>",
             '<rect width="100%" height="100%" fill="white"/>', *legend(run, results)]
    for index, (title, members) in enumerate(panels.items()):
        row, column = divmod(index, COLUMNS)
        parts += [f'<g transform="translate({column * PANEL_WIDTH} '
                  f'{LEGEND_HEIGHT + row * PANEL_HEIGHT})">',
                  *frame(title, x, y), *curves(members, x, y), "</g>"]
    return "\n".join([*parts, "</svg>\n"])


def legend(run: Run, results: list[Result]) -> list[str]:
    subjects = [subject for subject in COLOURS if any(subject in each.rounds for each in results)]
    return [text(20 + 125 * index, 22, run.other_name if subject == OTHER
                 else f"Cordwood, {subject}", "start", COLOURS[subject])
            for index, subject in enumerate(subjects)]


def frame(title: str, x: Axis, y: Axis) -> list[str]:
    middle = (LEFT + RIGHT) / 2
    parts = [text(middle, TOP - 16, title),
             text(middle, BOTTOM + 36, "partitions (solid: p50, dashed: p99)")]
    for tick in x.ticks:
        parts += [f'<path d="M{x.pixel(tick)} {TOP}V{BOTTOM}" stroke="#ddd"/>',
                  text(x.pixel(tick), BOTTOM + 18, f"{tick:,}")]
    for tick in y.ticks:
        parts += [f'<path d="M{LEFT} {y.pixel(tick)}H{RIGHT}" stroke="#ddd"/>',
                  text(LEFT - 8, y.pixel(tick) + 4, f"{tick:,g} ms", "end")]
    return parts


def curves(results: list[Result], x: Axis, y: Axis) -> list[str]:
    parts = []
    for subject, colour in COLOURS.items():
        for figure, dashes in DASHES.items():
            points = sorted((x.pixel(result.case.partitions), y.pixel(time)) for result in results
                            if (time := result.median(subject, figure)))
            line = " ".join(f"{left},{top}" for left, top in points)
            parts.append(f'<polyline points="{line}" fill="none" stroke="{colour}" '
                         f'stroke-width="2" stroke-dasharray="{dashes}"/>')
            parts += [f'<circle cx="{left}" cy="{top}" r="3" fill="{colour}"/>'
                      for left, top in points]
    return parts


def text(left: float, top: float, words: str, anchor: str = "middle", colour: str = "#222") -> str:
    return (f'<text x="{left}" y="{top}" text-anchor="{anchor}" fill="{colour}">'
            f"{html.escape(words)}</text>")
