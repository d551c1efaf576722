// SPDX-License-Identifier: Apache-2.0

import Disk
import Records
import SimulatedDisk
import TestSupport
import Testing

@testable import CommitLog

@Suite("A new segment for which the disk has no room")
struct FailedRollTests {
    /// A synced log, on a disk with room for the header of a store but not for its first frame.
    private func make(seed: UInt64 = 1) throws -> ReplicaHarness {
        let harness = try ReplicaHarness(disk: SimulatedFileSystem(seed: seed))
        try harness.disk.syncDirectory("/")
        try harness.lead(1, 0..<2)
        harness.log.commit(upTo: harness.log.lastIndex)
        try harness.log.active.removeSpareRoom()
        // This saves the index too, so that the roll need not.
        harness.log.checkpointIsDue = true
        try harness.log.sync()
        harness.disk.faults.capacity = harness.disk.usedSpace + UInt64(StoreHeader.size) + 40
        return harness
    }

    @Test("does not come back after a power failure to cut off the records since")
    func powerFailure() throws {
        var returnCount = 0
        for seed in UInt64(1)...200 {
            let harness = try make(seed: seed)
            let error = #expect(throws: LogError.self) {
                try harness.log.roll(now: ReplicaHarness.now)
            }
            guard case .diskFull = error else { throw try #require(error) }
            let disk = harness.disk
            disk.faults = FaultPlan()
            try harness.append(2..<3)
            harness.log.commit(upTo: harness.log.lastIndex)
            try harness.log.sync()
            disk.crash()
            if try disk.status(of: LogHarness.store(2)) != nil { returnCount += 1 }
            let log = try Log(
                directory: LogHarness.directory, group: LogHarness.group, on: disk,
                settings: harness.log.settings, now: ReplicaHarness.now, seed: seed,
                committedHint: harness.log.lastIndex, vouched: harness.log.durable)
            try #require(log.recovery.damages.isEmpty, "seed \(seed)")
            #expect(try LogHarness.numbers(log.snapshot) == [0, 1, 2])
        }
        #expect(returnCount > 0)
    }

    @Test("fails the log if its store cannot be removed")
    func notRemoved() throws {
        let harness = try make()
        harness.disk.faults.sync = .always
        harness.disk.faults.pathPart = LogHarness.store(2)
        #expect(throws: LogError.self) { try harness.log.roll(now: ReplicaHarness.now) }
        #expect(harness.log.failure != nil)
    }
}
