# SPDX-License-Identifier: Apache-2.0
"""Takes the Swift examples from documentation pages, and builds them."""

import json
import os
import re
import subprocess
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path

import builds
from clients import ROOT

# The build whose modules and objects the examples use.
BUILD = builds.folder()
TEST_RUNNER = "\nawait Testing.__swiftPMEntryPoint() as Never\n"


@dataclass
class Example:
    """A Swift block that starts with an import, and the `text` block after it, if there is one."""

    source: str
    output: str | None

    @property
    def modules(self) -> list[str]:
        return re.findall(r"^import (\w+)$", self.source, re.M)


def blocks_of(page: str) -> list[tuple[str, str]]:
    """The language and content of each fenced block."""
    return re.findall(r"^```(\w*)\n(.*?)^```$", (ROOT / page).read_text(), re.S | re.M)


def examples_of(page: str) -> list[Example]:
    return [Example(code, following if kind == "text" else None)
            for (language, code), (kind, following) in pairwise([*blocks_of(page), ("", "")])
            if language == "swift" and code.startswith("import ")]


def manifest_of(page: str) -> str:
    [manifest] = [code for _, code in blocks_of(page) if code.startswith("// swift-tools-version")]
    return manifest


def build(example: Example, directory: Path) -> Path:
    """Links an example with the existing build. A package of its own would compile all of Cordwood
    and its dependencies again."""
    plan = json.loads((BUILD / "description.json").read_text())
    # The plan has some modules a second time for plugins, which may not be built.
    commands = {command["moduleName"]: command for name, command in plan["swiftCommands"].items()
                if not name.endswith("-tool.module")}
    imported = [name for name in example.modules if name in commands]
    needed = set(imported).union(*(plan["targetDependencyMap"][name] for name in imported))
    objects = []
    for name in sorted(needed):
        is_swift = name in commands
        objects += commands[name]["objects"] if is_swift else (BUILD / f"{name}.build").rglob("*.o")
    (directory / "objects").write_text("".join(f'"{path}"\n' for path in objects))
    # This module depends on all C modules that an example can need.
    options = commands["CordwoodTesting"]["otherArguments"]
    inherited = [word for index, option in enumerate(options) if option == "-Xcc"
                 for word in options[index:index + 2]]
    runner = TEST_RUNNER if "Testing" in example.modules else ""
    (directory / "main.swift").write_text(example.source + runner)
    result = subprocess.run(
        ["swiftc", "-swift-version", "6", "-warnings-as-errors", "-I", BUILD / "Modules",
         "-module-cache-path", directory / "modules", "-use-ld=lld", "-Xlinker", "--strip-all",
         *inherited, "-lstdc++", "main.swift", "@objects", "-o", "example"],
        cwd=directory, env={**os.environ, "TMPDIR": str(directory)}, check=False)
    assert not result.returncode, f"this example does not build:\n{example.source}"
    return directory / "example"
