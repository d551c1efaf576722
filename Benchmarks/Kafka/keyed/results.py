# SPDX-License-Identifier: Apache-2.0
"""The figures of all trials of one run, and their JSON form."""

import dataclasses
import json
import pathlib
import statistics
from typing import Self

from .cases import Case

Figures = dict[str, float]


@dataclasses.dataclass
class Result:
    case: Case
    # The figures of each round, by subject.
    rounds: dict[str, list[Figures]] = dataclasses.field(default_factory=dict)
    failures: list[str] = dataclasses.field(default_factory=list)

    def values(self, subject: str, figure: str) -> list[float]:
        return [figures[figure] for figures in self.rounds.get(subject, []) if figure in figures]

    def median(self, subject: str, figure: str) -> float | None:
        values = self.values(subject, figure)
        return statistics.median(values) if values else None

    def medians(self) -> dict[str, dict[str, float | None]]:
        return {subject: {figure: self.median(subject, figure) for figure in rounds[0]}
                for subject, rounds in self.rounds.items()}


@dataclasses.dataclass
class Run:
    machine: str
    other_name: str
    results: list[Result] = dataclasses.field(default_factory=list)

    def write(self, path: pathlib.Path, verdicts: list[dict[str, object]]) -> None:
        """Medians and verdicts are for other readers; `read` derives them from the rounds."""
        results = [{**dataclasses.asdict(result), "medians": result.medians()}
                   for result in self.results]
        document = {"machine": self.machine, "other_name": self.other_name, "results": results,
                    "targets": verdicts}
        path.write_text(json.dumps(document, indent=1) + "\n")

    @classmethod
    def read(cls, path: pathlib.Path) -> Self:
        try:
            document = json.loads(path.read_text())
            return cls(document["machine"], document["other_name"],
                       [Result(Case(**result["case"]), result["rounds"], result["failures"])
                        for result in document["results"]])
        except (OSError, ValueError, KeyError, TypeError) as error:
            raise SystemExit(f"{path} is not the result of a keyed run: {error!r}") from None
