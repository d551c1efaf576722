// SPDX-License-Identifier: Apache-2.0

import Disk
import Records
import SimulatedDisk
import TestSupport
import Testing

@testable import CommitLog

@Suite("Older copies of a compacted log's files")
struct StoreVersionTests {
    private let harness: CompactionHarness
    /// The disk before the first pass, and after it.
    private var images: [SimulatedFileSystem] = []
    private let first = LogHarness.store(0)
    private let cleaned = LogHarness.directory + "/cleaned"

    /// A log whose first store had a value, and whose second one its tombstone.
    init() throws {
        harness = try CompactionHarness()
        let large = String(repeating: "x", count: 500)
        try harness.append(["deleted=1", "first=\(large)"])
        try harness.seal()
        images.append(harness.disk.copy(seed: 1))
        try harness.clean()
        images.append(harness.disk.copy(seed: 1))
        try harness.append(["deleted=", "second=\(large)"])
        try harness.clean()
        harness.expireTombstones()
        try harness.clean()
        try #require(try harness.records().count == 2 && harness.stores().count == 3)
    }

    @Test("of a store are damage, and its values are never read", arguments: [0, 1])
    func olderStore(image: Int) throws {
        harness.disk.restore(first, from: images[image])
        let report = try LogVerifier.verify(directory: LogHarness.directory, on: harness.disk)
        #expect(report.damages.contains { $0.path == first })
        try harness.reopen()
        #expect(
            harness.log.isReadOnly && harness.log.recovery.damages.contains { $0.path == first })

        _ = try LogRepair.repair(directory: LogHarness.directory, on: harness.disk)
        try harness.reopen()
        #expect(harness.log.recovery.damages.isEmpty)
        #expect(try harness.records() == harness.history.suffix(1))
    }

    @Test("of a store that was not cleaned are damage without the file cleaned too")
    func uncleanedStore() throws {
        harness.disk.restore(first, from: images[0])
        harness.disk.erase(cleaned)
        try harness.reopen()
        #expect(harness.log.isReadOnly)
    }

    @Test("of the file cleaned are noticed by the owner's record", arguments: [true, false])
    func olderState(isDeleted: Bool) throws {
        let recorded = harness.log.purgeExtent
        try harness.reopen()
        try harness.log.resumeCleaning(from: recorded)
        #expect(!harness.log.mayHaveOlderStores)

        harness.disk.erase(cleaned)
        if !isDeleted { harness.disk.restore(cleaned, from: images[1]) }
        try harness.reopen()
        try harness.log.resumeCleaning(from: recorded)
        #expect(harness.log.mayHaveOlderStores && harness.log.purgeExtent == recorded)
        try harness.clean()
        #expect(!harness.log.mayHaveOlderStores)
    }

    @Test("of any store are noticed if they come from another copy of the log", arguments: [0, 1])
    func foreignStore(index: Int) throws {
        let recorded = harness.log.purgeExtent
        let state = try CleaningState.read(
            in: LogHarness.directory, group: LogHarness.group, on: harness.disk)
        var other = try #require(state)
        other.stores[index].salt ^= 1 << 63
        harness.disk.mutate(cleaned) { $0 = other.encoded(group: LogHarness.group) }
        let report = try LogVerifier.verify(
            directory: LogHarness.directory, group: LogHarness.group, on: harness.disk,
            vouched: .none, purge: recorded)
        try harness.reopen()
        try harness.log.resumeCleaning(from: recorded)
        #expect(report.mayHaveOlderStores && harness.log.mayHaveOlderStores)
        #expect(harness.log.recovery.damages.isEmpty && harness.log.cleanOffset == .zero)
    }

    @Test("are not suspected when a crash undoes a deletion of uncleaned records")
    func undoneDeletion() throws {
        try harness.append(["third=1"])
        try harness.seal()
        let end = harness.log.nextOffset
        try harness.log.deleteRecords(before: end)
        harness.log.noteCleaning(horizon: harness.log.cleanOffset, highest: .zero)
        let recorded = harness.log.purgeExtent
        try #require(recorded.horizon == end)
        harness.disk.crashKeepingCache()
        try harness.reopen()
        try harness.log.resumeCleaning(from: recorded)
        #expect(harness.log.startOffset == .zero && !harness.log.mayHaveOlderStores)
    }

    @Test("of the file cleaned in version 1 are read")
    func versionOne() throws {
        let bytes = try GoldenFiles("../Golden/Files/compaction").bytes("cleaned-1")
        harness.disk.mutate(cleaned) { $0 = bytes }
        let state = try CleaningState.read(
            in: LogHarness.directory, group: LogHarness.group, on: harness.disk)
        #expect(state?.cleanOffset == Offset(5) && state?.horizons.latest == Offset(2))
    }
}
