// SPDX-License-Identifier: Apache-2.0

import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

@Suite("The log start at a recovery")
struct RecordedStartTests {
    private let harness: CompactionHarness
    private let checkpoint = LogHarness.directory + "/checkpoint"

    /// A log with the segments 0, 3, 6 and 9.
    init() throws {
        harness = try CompactionHarness { $0.compaction = nil }
        for _ in 0..<3 {
            try harness.fill(1)
            try harness.log.roll(now: harness.now)
        }
        try harness.fill(1)
        try harness.log.sync()
    }

    private func deleteRecords(before offset: Int64) throws {
        try harness.log.deleteRecords(before: Offset(offset))
        try harness.log.sync()
        try harness.log.takeRemoval()?.run().get()
    }

    @Test("is not the first store that is left", arguments: [0, 4] as [Int64], [true, false])
    func missingFirstStore(start: Int64, isMended: Bool) throws {
        try deleteRecords(before: start)
        let vouched = harness.log.durable
        harness.settings.isMended = isMended
        harness.disk.erase(try harness.stores()[0])
        harness.disk.erase(checkpoint)
        let lost = start..<(start == 0 ? 3 : 6)
        let report = try LogVerifier.verify(
            directory: LogHarness.directory, on: harness.disk, vouched: vouched)
        #expect(report.damages.map(\.offsets) == [lost])
        for _ in 0..<2 {
            try harness.reopen(vouched: vouched)
            #expect(harness.log.isReadOnly && harness.log.recovery.damages.map(\.offsets) == [lost])
            #expect(harness.log.logStartOffset == Offset(start))
        }
    }

    @Test("lies in a lost store, which only an empty one follows")
    func onlyEmptyStore() throws {
        try deleteRecords(before: 10)
        try harness.log.close()
        let older = harness.disk.copy(seed: 1)
        try harness.reopen()
        try harness.fill(1)
        try harness.log.roll(now: harness.now)
        try harness.log.sync()
        harness.disk.restore(checkpoint, from: older)
        harness.disk.erase(LogHarness.store(9))
        harness.disk.mutate(LogHarness.store(15)) { $0.removeSubrange(StoreHeader.size...) }
        let error = #expect(throws: LogError.self) { try harness.reopen() }
        #expect(error?.description.contains("the first segments are missing") == true)
    }

    @Test("is 0 in a new copy that the journal does not describe yet")
    func newCopy() throws {
        harness.settings.isMended = true
        harness.disk.erase(try harness.stores()[0])
        harness.disk.erase(checkpoint)
        try harness.reopen()
        #expect(harness.log.recovery.damages.map(\.offsets) == [0..<3])
    }

    @Test(
        "stays if the checkpoint is lost or older, even if a deleted store is back",
        arguments: [true, false], [true, false])
    func deletedRecords(isOlder: Bool, returnsStore: Bool) throws {
        let image = harness.disk.copy(seed: 1)
        for _ in 0..<2 {
            try harness.log.roll(now: harness.now)
            try harness.fill(1)
        }
        try deleteRecords(before: 13)
        let vouched = harness.log.durable
        harness.disk.erase(checkpoint)
        if isOlder { harness.disk.restore(checkpoint, from: image) }
        if returnsStore { harness.disk.restore(LogHarness.store(0), from: image) }
        try harness.reopen(vouched: vouched)
        #expect(harness.log.recovery.damages.isEmpty)
        #expect(harness.log.logStartOffset == Offset(13) && harness.log.nextOffset == Offset(18))
    }
}
