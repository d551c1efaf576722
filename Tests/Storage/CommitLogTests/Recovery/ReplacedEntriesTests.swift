// SPDX-License-Identifier: Apache-2.0

import Disk
import Records
import SimulatedDisk
import TestSupport
import Testing

@testable import CommitLog

@Suite("An older copy of a store, with entries that a truncation has replaced")
struct ReplacedEntriesTests {
    /// The other loss.
    enum Beside: CaseIterable { case nothing, checkpoint, lineage, lastStore }

    private let first = LogHarness.store(0)

    /// A log whose entries from the third on were replaced, and its disk before that.
    private func make(
        replacedSizes: [Int], rolls: Bool, rollsAtCut: Bool = false
    ) throws -> (ReplicaHarness, older: SimulatedFileSystem) {
        let harness = try ReplicaHarness()
        try harness.lead(1, 0..<0)
        // Without the file of producers, a start then scans all stores.
        let batch = LogHarness.batch(0, size: 20)
        BatchHeader.number(batch.mutableBytes, producerID: 7, epoch: 0, baseSequence: 0)
        _ = harness.log.append([batch], now: ReplicaHarness.now)
        for size in replacedSizes { try harness.append(100..<101, size: size) }
        try harness.log.sync()
        let older = harness.disk.copy(seed: 1)
        try harness.log.truncate(after: LogIndex(2))
        if rollsAtCut { try harness.log.roll(now: ReplicaHarness.now) }
        try harness.lead(2, 1..<2, size: 200)
        if rolls {
            try harness.log.roll(now: ReplicaHarness.now)
            try harness.append(2..<3)
        }
        harness.log.commit(upTo: harness.log.lastIndex)
        try harness.log.sync()
        harness.disk.crashKeepingCache()
        return (harness, older)
    }

    private func expectNoticed(_ harness: ReplicaHarness) throws {
        let report = try LogVerifier.verify(
            directory: LogHarness.directory, group: LogHarness.group, on: harness.disk,
            vouched: .none, isMended: true)
        let log = try harness.reopened(committedHint: harness.log.lastIndex).log
        #expect(!report.damages.isEmpty && !log.recovery.damages.isEmpty)
        #expect(log.highWatermark <= Offset(1))
    }

    @Test(
        "is noticed if the store was closed since",
        arguments: [[20, 900], [20, 20, 20, 20, 20, 20], [20, 20]], Beside.allCases)
    func closed(sizes: [Int], beside: Beside) throws {
        let (harness, older) = try make(replacedSizes: sizes, rolls: true)
        harness.disk.restore(first, from: older)
        switch beside {
        case .nothing: break
        case .checkpoint: harness.disk.erase(LogHarness.directory + "/checkpoint")
        case .lineage: harness.disk.erase(LogHarness.directory + "/lineage")
        case .lastStore: harness.disk.erase(LogHarness.store(2))
        }
        try expectNoticed(harness)
    }

    @Test("is noticed if the store is active", arguments: [[20, 900], [20, 20]])
    func active(sizes: [Int]) throws {
        let (harness, older) = try make(replacedSizes: sizes, rolls: false)
        harness.disk.restore(first, from: older)
        try expectNoticed(harness)
    }

    @Test("does not displace the store that began at the truncation")
    func closedAtCut() throws {
        let (harness, older) = try make(
            replacedSizes: [20, 20, 20], rolls: false, rollsAtCut: true)
        harness.disk.restore(first, from: older)
        harness.disk.erase(LogHarness.directory + "/checkpoint")
        try expectNoticed(harness)
    }

    @Test(
        "is noticed or harmless beside an older or lost file, once the owner has recorded a later entry",
        arguments: ["checkpoint", "producers", "lineage"],
        [(false, false), (true, false), (false, true)])
    func recorded(file: String, layout: (rolls: Bool, rollsAtCut: Bool)) throws {
        let (harness, older) = try make(
            replacedSizes: [Int](repeating: 20, count: 8), rolls: layout.rolls,
            rollsAtCut: layout.rollsAtCut)
        let (path, log) = (LogHarness.directory + "/" + file, harness.log)
        let vouched = DurableExtent(index: log.lastIndex, end: log.nextOffset)
        harness.disk.restore(first, from: older)
        if file == "checkpoint" {
            harness.disk.restore(path, from: older)
        } else {
            harness.disk.erase(path)
        }
        let report = try LogVerifier.verify(
            directory: LogHarness.directory, group: LogHarness.group, on: harness.disk,
            vouched: vouched, isMended: true)
        let reopened = try ReplicaHarness(
            disk: harness.disk, committedHint: log.lastIndex, vouched: vouched)
        #expect(report.damages.isEmpty == reopened.log.recovery.damages.isEmpty)
        if report.damages.isEmpty {
            #expect(try reopened.numbers() == (layout.rolls ? [0, 1, 2] : [0, 1]))
        }
    }

    @Test("is beyond repair in place if it appears while the log is open")
    func open() throws {
        let (closed, older) = try make(replacedSizes: [20], rolls: false)
        let log = try closed.reopened(committedHint: closed.log.lastIndex).log
        let bytes = try #require(older.contents(first))
        closed.disk.mutate(first) {
            $0 = Array((bytes + $0.dropFirst(bytes.count)).prefix($0.count))
        }
        let finding = try log.apply(#require(log.check(ofStore: first)).run())
        #expect(finding == .beyondRepair(FileError(.read, first, code: 0, reason: .inputOutput)))
    }

    @Test("is harmless if it only goes on after the end, as after a failed write")
    func longer() throws {
        let (harness, older) = try make(replacedSizes: [20], rolls: false, rollsAtCut: true)
        harness.disk.restore(first, from: older)
        #expect(try harness.reopened(committedHint: harness.log.lastIndex).numbers() == [0, 1])
    }

    @Test("is not suspected in a store that a repair has left shorter than stated")
    func shortened() throws {
        let harness = try ReplicaHarness()
        try harness.lead(1, 0..<2)
        try harness.log.sync()
        let size = Int(harness.log.size)
        try harness.log.markIdle()
        try #require(harness.log.size > size)
        try harness.log.roll(now: ReplicaHarness.now)
        try harness.append(2..<3)
        try harness.log.close()
        harness.disk.truncate(first, to: size)
        #expect(try harness.reopened().log.recovery.damages.isEmpty)
    }

    @Test("is not suspected in a sound log", arguments: [false, true])
    func sound(rolls: Bool) throws {
        let (harness, _) = try make(replacedSizes: [20, 900], rolls: rolls)
        // Spare room, whose removal has not reached the disk.
        harness.disk.mutate(first) { $0 += [UInt8](repeating: 0, count: 300) }
        let reopened = try harness.reopened(committedHint: harness.log.lastIndex)
        #expect(try reopened.numbers() == (rolls ? [0, 1, 2] : [0, 1]))
    }
}
