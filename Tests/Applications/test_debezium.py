# SPDX-License-Identifier: Apache-2.0
"""The guide to Kafka Connect works as written, with Debezium and a real PostgreSQL."""

import os
import pathlib
import shlex
import shutil
import tempfile

import pytest

from guide import Reader
from installation import ROOT, connect_plugins, require

# PostgreSQL does not run as root. The processes that the shell starts die with it.
AS_DATABASE_USER = "setpriv --reuid nobody --regid nogroup --clear-groups --pdeathsig KILL"


@pytest.fixture
def database():
    """A directory for PostgreSQL, whose user cannot enter those of pytest."""
    if os.getuid() != 0:
        pytest.skip("needs root, to start PostgreSQL in a network namespace")
    with tempfile.TemporaryDirectory() as directory:
        shutil.chown(directory, "nobody")
        yield directory


def start_postgresql(reader, directory):
    require("pg_createcluster", "postgresql")
    programs = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin"))
    reader.run(f"{AS_DATABASE_USER} {programs}/initdb --no-sync -U postgres -D {directory}")
    reader.run(f"{AS_DATABASE_USER} {programs}/postgres -D {directory} -k {directory} "
               "-c wal_level=logical -c dynamic_shared_memory_type=mmap &> .postgres.log &")
    reader.run("until pg_isready -h 127.0.0.1; do sleep 0.1; done")


def install_connect(java, home):
    """Stands in for Kafka's start script, which the pinned jars lack."""
    command = shlex.join([*java, "org.apache.kafka.connect.cli.ConnectDistributed"])
    script = home / ".bin/connect-distributed.sh"
    script.write_text(f'#!/bin/sh\nexec setpriv --pdeathsig KILL {command} "$@"\n')
    script.chmod(0o755)
    (home / "plugins").symlink_to(connect_plugins())
    (home / ".worker.log").symlink_to("worker.log")
    (home / "worker.log").touch()


def test_the_guide(binary, java, database, directory):
    page = (ROOT / "docs/guides/kafka-connect.md").read_text()
    with Reader(page, binary, directory, isolated=True) as reader:
        install_connect(java, directory)
        start_postgresql(reader, database)
        reader.finish()
        # A kill would leave PostgreSQL's shared memory behind.
        reader.run(f"server=$(head -1 {database}/postmaster.pid); kill -INT $server; wait $server")
        assert "compact" in reader.run("cordwood topic config connect-offsets | grep cleanup")
