# SPDX-License-Identifier: Apache-2.0
"""Promises about metrics: names, types and labels.

The generated reference lists all metrics. A scrape shows that servers export them.
"""

import re
from collections.abc import Iterator

ROW = re.compile(r"^\| `(\w+)` \| (\w+) \|([^|]*)\|", re.MULTILINE)
TYPE = re.compile(r"^# TYPE (\w+) (\w+)$", re.MULTILINE)
LABEL = re.compile(r'(\w+)="(?:\\.|[^"\\])*"')


def documented(reference: str) -> Iterator[str]:
    """The metrics in the text of docs/reference/metrics.md."""
    for name, kind, labels in ROW.findall(reference):
        yield f"{name}  type {kind}"
        for label in re.findall(r"\w+", labels):
            yield f"{name}  label {label}"


def exported(scrape: str) -> Iterator[str]:
    """The metrics that have samples in a page in Prometheus' text format."""
    for name, kind in TYPE.findall(scrape):
        series = name + "_count" if kind == "histogram" else name
        for labels in set(re.findall(rf"^{series}(\{{.*\}})? \S+$", scrape, re.MULTILINE)):
            yield f"{name}  exported as {kind}"
            for label in LABEL.findall(labels):
                yield f"{name}  exported with label {label}"
