# SPDX-License-Identifier: Apache-2.0
"""TLS 1.3 beside plaintext, on the same port of one server."""

import re
import subprocess
import tempfile

import load
from measured import Standalone

from .cases import RECORD_BYTES, Case
from .clients import TrialFailed
from .results import Figures
from .trial import Setup

# The most that TLS encrypts at once.
TLS_RECORD = 16384
# Turns seconds of a case into records.
RECORDS_PER_SECOND = 200_000


def measure(setup: Setup, case: Case, subject: str) -> Figures:
    figures = {}
    with tempfile.TemporaryDirectory() as folder:
        for kind in ("ca", "server"):
            subprocess.run([setup.cordwood, "cert", kind, "--dir", folder], check=True,
                           capture_output=True)
        settings: dict[str, object] = {
            "tls.cert": f"{folder}/server.pem", "tls.key": f"{folder}/server-key.pem",
            "tls.mode": "optional"}
        ways = {"plain": [],
                "tls": ["-X", "security.protocol=ssl", "-X", f"ssl.ca.location={folder}/ca.pem"]}
        with Standalone(setup.cordwood, setup.directory, settings) as server:
            # The second turn replaces the figures of the warm-up.
            for turn, seconds in enumerate((case.warm_up_seconds, case.seconds)):
                records = max(1, round(seconds * RECORDS_PER_SECOND))
                for way, options in ways.items():
                    topic = f"{way}-{turn}"
                    server.create(topic, subject)
                    for mode in ("produce", "consume"):
                        figures[f"{way}_{mode}_records_per_second"] = rate(
                            server, mode, topic, records, options)
                    server.delete(topic)
            figures["cipher_records_per_second"] = cipher_speed(str(server.kafka)) / RECORD_BYTES
    return figures


def rate(server: Standalone, mode: str, topic: str, records: int, options: list[str]) -> float:
    figures = load.kload(mode, "--brokers", server.kafka, "--topic", topic, "--records", records,
                         "--size", RECORD_BYTES, *options)
    if figures["records"] != records:
        raise TrialFailed(f"{mode}: {figures['records']} of {records} records")
    return float(figures["records_per_second"])


def cipher_speed(address: str) -> float:
    """The bytes a second of the cipher that the server chooses, on one processor."""
    said = subprocess.run(["openssl", "s_client", "-connect", address], input=b"", check=False,
                          capture_output=True, timeout=60).stdout.decode(errors="replace")
    chosen = re.search(r"TLSv1\.3, Cipher is TLS_(\w+)_SHA\d+", said)
    if not chosen:
        raise TrialFailed(f"the server does not speak TLS 1.3:\n{said}")
    words = subprocess.check_output(
        ["openssl", "speed", "-seconds", "1", "-bytes", str(TLS_RECORD), "-evp",
         chosen[1].lower().replace("_", "-")], stderr=subprocess.DEVNULL, text=True).split()
    return float(words[-1].removesuffix("k")) * 1000
