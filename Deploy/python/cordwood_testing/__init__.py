# SPDX-License-Identifier: Apache-2.0
"""Runs Cordwood servers for tests. The module `fixtures` offers them to pytest.

The package is not called `cordwood`, because it would hide the modules that protoc generates for
`cordwood.v1`.
"""

from .cluster import Cluster
from .program import CordwoodError, find_program
from .server import Server

__all__ = ["Cluster", "CordwoodError", "Server", "find_program"]
