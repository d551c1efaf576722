# SPDX-License-Identifier: Apache-2.0
"""The overload benchmark reports the largest loss of throughput in its sweep."""

import json
import subprocess
import sys

import pytest

from clients import ROOT


def worst_step(throughputs):
    """Runs in another process, since the benchmarks' modules have the names of others."""
    code = f"import json, keyed.mixed; print(json.dumps(keyed.mixed.worst_step({throughputs})))"
    return subprocess.run([sys.executable, "-B", "-c", code], cwd=ROOT / "Benchmarks/Kafka",
                          capture_output=True, text=True)


@pytest.mark.parametrize("throughputs, rate, peak, after", [
    pytest.param({200: 200, 300: 260, 450: 250, 675: 500, 1000: 100}, 675, 500, 100, id="collapse"),
    pytest.param({200: 200, 300: 260, 450: 130, 675: 500, 1000: 490}, 300, 260, 130, id="dip"),
    pytest.param({200: 200, 300: 260, 450: 240, 675: 220, 1000: 200}, 675, 260, 200, id="decline"),
    pytest.param({200: 200, 300: 260, 450: 390, 675: 400, 1000: 600}, 450, 390, 400, id="no loss"),
])
def test_every_saturating_rate_is_judged(throughputs, rate, peak, after):
    assert json.loads(worst_step(throughputs).stdout) == {
        "saturating_records_per_second": rate, "peak_records_per_second": peak,
        "records_per_second": after}


def test_a_sweep_without_a_step_beyond_saturation_fails():
    assert "TrialFailed: no rate below 450" in worst_step({200: 200, 300: 290, 450: 300}).stderr
