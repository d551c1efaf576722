# SPDX-License-Identifier: Apache-2.0
"""A server with several times more partitions than file descriptors."""

import os

from many_partitions import read_all, write_all
from server import eventually

# The write-ahead log leaves the segments of `fsync` unsynced for 20 s; `os` has no such limit.
TOPICS = {"fsync": 400, "os": 200}


def test_partitions_beyond_the_open_file_limit_are_written_read_recovered_and_deleted(make_server):
    server = make_server(descriptors=200)
    marks = []

    def write_and_read(*new_marks):
        marks.extend(new_marks)
        for topic, count in TOPICS.items():
            for mark in new_marks:
                write_all([server], topic, count, mark)
            read_all([server], topic, count, marks)

    for topic, count in TOPICS.items():
        server.command("topic", "create", topic, "--partitions", count,
                       "--set", f"durability={topic}")
    write_and_read("first", "second")
    server.kill()
    assert "too many open files" not in server.log()

    server.start()
    write_and_read("third", "fourth")
    for topic in TOPICS:
        server.command("topic", "delete", topic, "--yes")
    # The log of consumer groups has a folder too.
    eventually(lambda: len(os.listdir(server.data / "partitions")) <= 1, what="the removal")
    assert server.stop() == 0
    assert "too many open files" not in server.log()
