// SPDX-License-Identifier: Apache-2.0

import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

@Suite("A repair that changes the size of a store")
struct StoreReplacementTests {
    private let store = LogHarness.store(0)
    private let vouched = DurableExtent(index: LogIndex(5), end: Offset(4))

    /// A replica with five entries, started after a change of its store, and these entries.
    private func started(
        after change: (_ bytes: inout [UInt8], _ frames: [Int]) -> Void
    ) throws -> (ReplicaHarness, [LogEntry]) {
        let harness = try ReplicaHarness()
        try harness.lead(3, 0..<4)
        try harness.log.close()
        let entries = try harness.entries()
        let frames = try harness.stopWithoutCheckpoint().map(\.position)
        harness.disk.mutate(store) { change(&$0, frames) }
        return (try ReplicaHarness(disk: harness.disk.copy(seed: 1), vouched: vouched), entries)
    }

    private func withoutSecondFrame(_ bytes: inout [UInt8], _ frames: [Int]) {
        bytes.removeSubrange(frames[1]..<frames[2])
    }

    private func expectIntact(_ harness: ReplicaHarness, _ entries: [LogEntry]) throws {
        #expect(try harness.entries() == entries)
        harness.disk.crash()
        let again = try harness.reopened()
        #expect(again.log.recovery.damages.isEmpty)
        #expect(try again.entries() == entries)
    }

    @Test("moves the later damaged ranges with their frames")
    func laterRegion() throws {
        let (harness, entries) = try started { bytes, frames in
            bytes[frames[3]] ^= 1
            withoutSecondFrame(&bytes, frames)
        }
        try harness.log.rewrite(entries[1], at: LogIndex(2))
        try harness.log.rewrite(entries[3], at: LogIndex(4))
        try expectIntact(harness, entries)
    }

    @Test("leaves no copy on a full disk, and can be repeated", arguments: [2, 5])
    func fullDisk(index: Int) throws {
        let (harness, entries) = try started { bytes, frames in
            bytes.removeSubrange(frames[index - 1]..<(frames + [bytes.count])[index])
        }
        harness.disk.faults.room = .always
        #expect(throws: LogError.self) {
            try harness.log.rewrite(entries[index - 1], at: LogIndex(UInt64(index)))
        }
        #expect(harness.disk.contents(LogHarness.directory + "/" + SegmentName.rewritten) == nil)
        harness.disk.faults.room = .never
        try harness.log.rewrite(entries[index - 1], at: LogIndex(UInt64(index)))
        try expectIntact(harness, entries)
    }

    @Test("fails the log if a sync finds no room", arguments: [true, false])
    func failedSync(isCopied: Bool) throws {
        let (harness, entries) = try started { bytes, frames in
            if isCopied { withoutSecondFrame(&bytes, frames) } else { bytes[frames[1]] ^= 1 }
        }
        (harness.disk.faults.sync, harness.disk.faults.syncLacksRoom) = (.always, true)
        #expect(throws: LogError.self) { try harness.log.rewrite(entries[1], at: LogIndex(2)) }
        #expect(harness.log.failure?.reason == .noSpace)
    }

    @Test("keeps the size if damaged marks follow the entries")
    func marks() throws {
        let harness = try ReplicaHarness()
        try harness.lead(3, 0..<1)
        try harness.log.sync()
        try harness.log.markIdle()
        try harness.append(1..<4)
        try harness.log.close()
        let entries = try harness.entries()
        for frame in try harness.stopWithoutCheckpoint()[1...2] {
            harness.disk.flipBit(frame.store, at: frame.position)
        }
        let again = try ReplicaHarness(disk: harness.disk.copy(seed: 1), vouched: vouched)
        let size = again.log.size
        try again.log.rewrite(entries[1], at: LogIndex(2))
        #expect(again.log.size == size)
        try expectIntact(again, entries)
    }

    @Test("does not remove a head, since other files have the positions of the frames")
    func head() throws {
        let harness = try ReplicaHarness()
        try harness.lead(3, 0..<1)
        try harness.log.roll(now: ReplicaHarness.now)
        try harness.append(1..<4)
        try harness.log.sync()
        for frame in try harness.stopWithoutCheckpoint()[2...3] {
            harness.disk.flipBit(frame.store, at: frame.position)
        }
        #expect(try ReplicaHarness(disk: harness.disk, vouched: vouched).log.isReadOnly)
    }
}
