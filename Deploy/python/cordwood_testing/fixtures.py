# SPDX-License-Identifier: Apache-2.0
"""The fixtures that pytest finds through the wheel's entry point."""

from collections.abc import Iterator, Mapping

import pytest

from .cluster import Cluster


@pytest.fixture
def cordwood_settings() -> Mapping[str, object]:
    """Further settings of the servers. Override or parametrize this fixture to set some."""
    return {}


@pytest.fixture
def cordwood(
    tmp_path_factory: pytest.TempPathFactory, cordwood_settings: Mapping[str, object]
) -> Iterator[Cluster]:
    """A new, empty Cordwood server for this test."""
    yield from _serve(Cluster(tmp_path_factory.mktemp("cordwood"), 1, cordwood_settings))


@pytest.fixture
def cordwood_cluster(
    tmp_path_factory: pytest.TempPathFactory, cordwood_settings: Mapping[str, object]
) -> Iterator[Cluster]:
    """A new, empty cluster of three Cordwood servers for this test."""
    yield from _serve(Cluster(tmp_path_factory.mktemp("cordwood"), 3, cordwood_settings))


def _serve(cluster: Cluster) -> Iterator[Cluster]:
    with cluster:
        yield cluster
    # pytest shows this output if the test has failed.
    for server in cluster.servers:
        if log := server.log():
            print(f"\nlog of {server.name}:\n{log}", end="")
