// SPDX-License-Identifier: Apache-2.0

import Disk
import Faults
import RaftCore
import Records
import Replication
import SimulatedDisk
import TestSupport
import Testing

@testable import PartitionRuntime

@Suite("Storage events in the log")
struct StorageEventTests {
    @Test("have a level, a message and fields that scripts can read")
    func lines() throws {
        try TestServer.withShard(on: SimulatedFileSystem()) { shard in
            check(
                Partition(topic: "logs", group: TestServer.group(3), shard: shard, batchSizeMax: 1))
        }
    }

    private func check(_ partition: Partition) {
        let error = FileError(.write, "/data/file", code: 5, reason: .inputOutput)
        let events: [(StorageEvent, String)] = [
            (
                .diskFull(free: 7, Fault(.diskFull, "7 bytes are left")),
                "error: the disk is full: writes are rejected until space is freed "
                    + "err_code=CW-2001 error=7 bytes are left free=7"
            ),
            (.diskHasRoom, "notice: disk space has recovered "),
            (
                .storageFailed(partition, error),
                "critical: storage failed; the partition rejects writes until the server is "
                    + "restarted or the replica is rebuilt err_code=CW-2002 error=\(error) partition=logs-3"
            ),
            (
                .datedInFuture(partition, latest: Timestamp(milliseconds: 9)),
                "warning: record timestamps are in the future; retention uses their "
                    + "arrival time partition=logs-3 timestamp_ms=9 topic=logs"
            ),
            (
                .replica(partition, .woke),
                "debug: replica became active event=woke partition=logs-3"
            ),
        ]
        let lines = LogLines()
        for (event, _) in events { event.log(to: lines.logger) }
        #expect(lines.texts == events.map(\.1))
    }
}
