# SPDX-License-Identifier: Apache-2.0
"""Real Kafka applications on three servers.

`scripts/test` runs the stream processors, and `.ci/soak applications` runs all of these tests.

CORDWOOD_BIN names the server; the default is the newest build. KAFKA_CLASSPATH names the jars of
Kafka's client and of Kafka Connect with its file connectors; the default is a pinned download.
"""

import pathlib
import shutil
import sys
from collections.abc import Iterator

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).parent.parent / "Interop"))

import builds  # noqa: E402
from cluster import Cluster  # noqa: E402
from installation import java_command  # noqa: E402


def pytest_configure(config: pytest.Config) -> None:
    # kafka-python reads its schemas with deprecated functions.
    config.addinivalue_line("filterwarnings", "ignore:(read|open)_text is deprecated")


@pytest.fixture
def directory(tmp_path: pathlib.Path) -> Iterator[pathlib.Path]:
    yield tmp_path
    shutil.rmtree(tmp_path)


@pytest.fixture(scope="session")
def binary() -> pathlib.Path:
    return builds.checked_program()


@pytest.fixture
def cluster(binary: pathlib.Path, directory: pathlib.Path) -> Iterator[Cluster]:
    cluster = Cluster(binary, directory)
    for server in cluster.servers.values():
        server.settings["compaction.interval"] = "100ms"
        server.settings["listen.schemas.address"] = "127.0.0.1:0"
    # Otherwise librdkafka reports each attempt to reach a killed server.
    cluster.client["log_level"] = 0
    try:
        yield cluster.start()
    finally:
        cluster.kill()
        # pytest shows this output if the test has failed.
        for log in sorted(directory.glob("server-*/*.log")):
            print(f"--- {log.relative_to(directory)}\n{log.read_text(errors='replace')[-2000:]}")


@pytest.fixture
def java(directory: pathlib.Path) -> list[str]:
    """The command that starts a JVM with Kafka's jars and keeps its files in the directory."""
    return [*java_command(), f"-Djava.io.tmpdir={directory}", "-XX:-UsePerfData"]
