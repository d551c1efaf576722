# SPDX-License-Identifier: Apache-2.0
"""The checker of share groups finds each anomaly, and none in a correct history."""

import pathlib
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent))

from deliveries import ACCEPT, REJECT, RELEASE, Delivery, check  # noqa: E402

PLACE, VALUE = (1, 7), b"job"
LOST = "neither accepted nor with a dead letter"
REPEATED = "delivered after a confirmed acknowledgement"

# The moment of the request, the verdict, and the moment of its confirmation.
Step = tuple[float, str, float | None]


def anomalies(steps: list[Step], letter: bytes | None, value: bytes = VALUE) -> list[str]:
    found = check({PLACE: VALUE}, [Delivery(PLACE, value, *step) for step in steps],
                  {PLACE: letter} if letter else {})
    return [line.partition(":")[0] for line in found]


@pytest.mark.parametrize(("steps", "letter"), [
    pytest.param([(1, RELEASE, 2), (3, ACCEPT, 4)], None, id="retried"),
    pytest.param([(1, ACCEPT, None)], None, id="lost confirmation"),
    pytest.param([(1, ACCEPT, None), (3, ACCEPT, 4)], None, id="lost acknowledgement"),
    pytest.param([(2, ACCEPT, 3), (1, ACCEPT, None)], None, id="late response"),
    pytest.param([(1, REJECT, 2)], VALUE, id="rejected"),
    pytest.param([(1, ACCEPT, None)], VALUE, id="exhausted"),
])
def test_a_correct_history_passes(steps: list[Step], letter: bytes | None) -> None:
    assert anomalies(steps, letter) == []


@pytest.mark.parametrize(("steps", "letter", "anomaly"), [
    ([], None, LOST),
    ([(1, RELEASE, 2)], None, LOST),
    ([(1, REJECT, None)], None, LOST),
    ([(1, ACCEPT, None), (2, REJECT, 3)], None, LOST),
    ([(1, ACCEPT, 2), (3, ACCEPT, None)], None, REPEATED),
    ([(3, RELEASE, 4), (1, REJECT, 2)], VALUE, REPEATED),
    ([(1, ACCEPT, 3), (2, ACCEPT, 4)], None, "with two confirmed acknowledgements"),
    ([(1, ACCEPT, 2)], VALUE, "with a confirmed acceptance and a dead letter"),
    ([(1, REJECT, 2)], b"other", "with another value in the dead letter"),
])
def test_an_anomaly_is_found(steps: list[Step], letter: bytes | None, anomaly: str) -> None:
    assert anomalies(steps, letter) == [anomaly]


def test_a_changed_value_is_found() -> None:
    assert anomalies([(1, ACCEPT, 2)], None, b"other") == ["delivered with another value"]
