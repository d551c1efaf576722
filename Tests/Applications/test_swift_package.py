# SPDX-License-Identifier: Apache-2.0
"""The Swift packages of the manual, outside the checkout, with a git URL as their dependency.

They use the committed state of the checkout, and compile it again: `.ci/soak applications`.
"""

import shutil
import subprocess

import pytest

from guide import Reader
from installation import ROOT
from swift_examples import examples_of, manifest_of


@pytest.fixture(scope="module")
def workspace(tmp_path_factory):
    directory = tmp_path_factory.mktemp("swift-package")
    repository = directory / "cordwood"
    subprocess.run(["git", "clone", "--quiet", ROOT, repository], check=True)
    subprocess.run(["git", "-C", repository, "checkout", "--quiet", "-B", "main"], check=True)
    (directory / "example/Sources/example").mkdir(parents=True)
    yield directory
    shutil.rmtree(directory)


@pytest.mark.parametrize("guide", ["embedding", "swift-client"])
def test_the_package_stores_and_reads_a_record(guide, workspace, directory, binary):
    page, package = f"docs/guides/{guide}.md", workspace / "example"
    [example] = examples_of(page)
    (package / "Package.swift").write_text(manifest_of(page).replace("/path/to", str(workspace)))
    (package / "Sources/example/main.swift").write_text(example.source)
    subprocess.run(["swift", "build", "--product", "example", "--disable-index-store",
                    "-debug-info-format", "none", "--disable-dependency-cache"],
                   cwd=package, check=True)

    with Reader("", binary, directory, isolated=True) as user:
        if "CordwoodClient" in example.modules:
            user.start("cordwood dev")
        assert user.run(f"'{package}/.build/debug/example'") == example.output
