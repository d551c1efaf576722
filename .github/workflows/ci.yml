# SPDX-License-Identifier: Apache-2.0
#
# Runs the gate, and on a tag builds the packages. All work is in the scripts, so that it can be repeated
# on any machine. Nothing is published: the packages are only attached to the run.
#
# This file passes actionlint, but has not run at GitHub, and Cordwood has never been built for arm64.
name: CI

on:
  push:
    branches: [main]
    tags: ["*"]
  pull_request:

permissions:
  contents: read

env:
  # The checkout belongs to the runner's user, and the scripts call git as root.
  GIT_CONFIG_COUNT: "1"
  GIT_CONFIG_KEY_0: safe.directory
  GIT_CONFIG_VALUE_0: "*"

jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      # The tools come from Debian 12, and the packages need the glibc of the system that builds them.
      image: swift:6.3.1-bookworm
      # The tests create network namespaces and loop devices, and keep their data in shared memory.
      options: --privileged --init --shm-size 9g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: .ci/run
      - if: failure()
        uses: actions/upload-artifact@v5
        with:
          name: logs
          path: .build/ci-logs
          include-hidden-files: true

  packages:
    if: github.ref_type == 'tag'
    needs: gate
    strategy:
      fail-fast: false
      matrix:
        include:
          - architecture: amd64
            runner: ubuntu-24.04
          - architecture: arm64
            runner: ubuntu-24.04-arm
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    container:
      image: swift:6.3.1-bookworm
      # Buildah mounts the root of the image.
      options: --privileged
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: scripts/package --output packages
      - uses: actions/upload-artifact@v5
        with:
          name: packages-${{ matrix.architecture }}
          path: packages
          if-no-files-found: error
