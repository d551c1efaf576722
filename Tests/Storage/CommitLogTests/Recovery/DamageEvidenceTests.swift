// SPDX-License-Identifier: Apache-2.0

import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

/// Without a checkpoint, only later frames tell damage from a torn tail.
///
/// If they were lost before the repair is complete, the next start would truncate the log at the damage
/// and report nothing.
@Suite("Damage that only later frames reveal")
struct DamageEvidenceTests {
    /// The steps that write a log: `e` an entry, `|` a sync, `m` a mark and `/` a new segment.
    private static let layouts = ["ee|eee", "ee|mee", "ee|e|ee", "ee|/e", "e|/ee|e"]

    /// A stopped replica with damaged frames, which its start can repair in place.
    private struct Case {
        let name: String
        let disk: SimulatedFileSystem
        let entries: [LogEntry]
        /// The last entry after an uninterrupted start.
        let lastIndex: LogIndex
    }

    private func written(_ layout: String) throws -> ReplicaHarness {
        let harness = try ReplicaHarness()
        harness.log.beginTerm(Term(3))
        for (number, step) in layout.enumerated() {
            switch step {
            case "e": try harness.append(number..<(number + 1))
            case "m": try harness.log.markIdle()
            case "/": try harness.log.roll(now: ReplicaHarness.now)
            default: try harness.log.sync()
            }
        }
        try harness.log.sync()
        return harness
    }

    /// The log of a layout with each combination of damaged frame headers.
    private func cases(_ layout: String) throws -> [Case] {
        let harness = try written(layout)
        let entries = try harness.entries()
        let frames = try harness.stopWithoutCheckpoint()
        let cases: [Case] = try (1..<(1 << frames.count)).compactMap { choice in
            let disk = harness.disk.copy(seed: 1)
            let chosen = frames.indices.filter { choice >> $0 & 1 == 1 }
            for number in chosen { disk.flipBit(frames[number].store, at: frames[number].position) }
            let log = try ReplicaHarness(disk: disk.copy(seed: 1)).log
            guard !log.isReadOnly, !log.recovery.damages.isEmpty else { return nil }
            return Case(
                name: "frames \(chosen)", disk: disk, entries: entries, lastIndex: log.lastIndex)
        }
        try #require(!cases.isEmpty)
        return cases
    }

    /// Starts the replica and rewrites its damaged entries.
    private func repair(on disk: SimulatedFileSystem, from entries: [LogEntry]) throws {
        let log = try ReplicaHarness(disk: disk).log
        while let index = log.damagedEntries.first?.first {
            try log.rewrite(entries[Int(index.rawValue) - 1], at: index)
        }
    }

    @Test(
        "shortens no log after a power failure during the start or the repair", arguments: layouts)
    func interrupted(layout: String) throws {
        for each in try cases(layout) {
            var isInterrupted = true
            var calls = 0
            while isInterrupted {
                calls += 1
                let disk = each.disk.copy(seed: UInt64(calls))
                disk.crashAfter(calls: calls)
                do {
                    try repair(on: disk, from: each.entries)
                } catch {
                    try #require(disk.isStopped, "\(each.name): \(error)")
                }
                isInterrupted = disk.isStopped
                disk.crash()
                let log = try ReplicaHarness(disk: disk).log
                try #require(log.lastIndex == each.lastIndex, "\(each.name), call \(calls)")
                try #require(isInterrupted || !log.hasDamagedEntries, "\(each.name)")
            }
        }
    }

    @Test("refuses a truncation after which a start would shorten the log", arguments: layouts)
    func truncated(layout: String) throws {
        for each in try cases(layout) {
            for index in (0..<each.lastIndex.rawValue).map({ LogIndex($0) }) {
                let harness = try ReplicaHarness(disk: each.disk.copy(seed: 1))
                var expected = index
                do throws(LogError) {
                    try harness.log.truncate(after: index)
                } catch {
                    guard case .damaged = error else { throw error }
                    expected = each.lastIndex
                }
                harness.disk.crash()
                let found = try harness.reopened().log.lastIndex
                try #require(found == expected, "\(each.name), after \(index)")
            }
        }
    }

    @Test("loses no entry that was appended behind it", arguments: [80, 100, 8000])
    func appendedBehind(tornBytes: Int) throws {
        let harness = try written("ee")
        let entries = try harness.entries()
        let end = Int(harness.log.active.size)
        try harness.stopWithoutCheckpoint()
        harness.disk.flipBit(LogHarness.store(0), at: end - 1)
        harness.disk.mutate(LogHarness.store(0)) {
            $0.replaceSubrange(end..., with: repeatElement(1, count: tornBytes))
        }
        let vouched = DurableExtent(index: LogIndex(2), end: Offset(2))
        for seed in 0..<96 {
            let (disk, calls) = (harness.disk.copy(seed: UInt64(seed)), seed % 12 + 1)
            let again = try ReplicaHarness(disk: disk, vouched: vouched)
            try again.append(2..<4)
            try again.log.sync()
            disk.crashAfter(calls: calls)
            // The power failure interrupts it.
            try? again.log.rewrite(entries[1], at: LogIndex(2))
            disk.crash()
            let log = try ReplicaHarness(disk: disk, vouched: vouched).log
            try #require(log.lastIndex == LogIndex(4), "seed \(seed)")
            try #require(calls < 12 || log.recovery.damages.isEmpty)
        }
    }

    /// A replica that has started with some of its frames damaged, given by their numbers.
    private func started(
        _ layout: String, damaged: [Int], recorded index: Int = 0
    ) throws -> Log {
        let harness = try written(layout)
        let frames = try harness.stopWithoutCheckpoint()
        for number in damaged {
            harness.disk.flipBit(frames[number].store, at: frames[number].position)
        }
        let vouched = DurableExtent(index: LogIndex(UInt64(index)), end: Offset(Int64(index)))
        return try ReplicaHarness(disk: harness.disk, vouched: vouched).log
    }

    @Test("allows a truncation that keeps such a frame")
    func keptFrame() throws {
        let log = try started("ee|ee", damaged: [0])
        try log.truncate(after: LogIndex(3))
        #expect(throws: LogError.self) { try log.truncate(after: LogIndex(2)) }
        #expect(log.lastIndex == LogIndex(3) && log.hasDamagedEntries)
    }

    @Test("needs no such frame if the owner has recorded the entry")
    func recorded() throws {
        let log = try started("ee|ee", damaged: [0], recorded: 1)
        try log.truncate(after: LogIndex(2))
        #expect(log.lastIndex == LogIndex(2) && log.hasDamagedEntries)
        #expect(try !started("e|me|e", damaged: [1], recorded: 2).isReadOnly)
    }

    @Test("takes no entry behind a damaged head at the end")
    func headAtEnd() throws {
        #expect(try started("ee|/", damaged: [1, 2], recorded: 2).isReadOnly)
        #expect(try !started("ee|/", damaged: [1], recorded: 2).isReadOnly)
    }

    /// Commits and damages an entry of an open log's first store, and lets a check find it.
    private func findDamage(in index: LogIndex, of harness: ReplicaHarness) throws {
        let (log, store) = (harness.log, LogHarness.store(0))
        log.commit(upTo: index)
        let position = try #require(try log.entryReader().find(index)).position
        harness.disk.flipBit(store, at: Int(position) + FrameHeader.size + 30)
        let finding = try log.apply(#require(log.check(ofStore: store)).run())
        try #require(finding == .damaged([.init(first: index, last: index, termsAreKnown: true)]))
    }

    /// Expects that a power failure at any step of a truncation leaves the kept entries.
    private func expectKept(upTo index: LogIndex, in make: () throws -> ReplicaHarness) throws {
        for calls in 1...100 {
            let harness = try make()
            try harness.disk.syncDirectory("/")
            harness.disk.crashAfter(calls: calls)
            do {
                try harness.log.truncate(after: index)
            } catch {
                try #require(harness.disk.isStopped, "\(error)")
            }
            let isComplete = !harness.disk.isStopped
            harness.disk.crash()
            let log = try harness.reopened().log
            try #require(log.lastIndex >= index && !log.isReadOnly, "call \(calls)")
            if isComplete { return }
        }
        Issue.record("the truncation has more steps than were tried")
    }

    @Test("outlasts a truncation if it was found after the start", arguments: [true, false])
    func foundLate(hasCheckpoint: Bool) throws {
        try expectKept(upTo: LogIndex(3)) {
            let harness = try written("eee|e")
            harness.log.checkpointIsDue = hasCheckpoint
            try harness.log.sync()
            try findDamage(in: LogIndex(2), of: harness)
            return harness
        }
    }

    @Test("outlasts a truncation if nothing has found it", arguments: 1...3)
    func notFound(frame: Int) throws {
        try expectKept(upTo: LogIndex(3)) {
            let harness = try written("e|/eee")
            let store = LogHarness.store(1)
            let bytes = try #require(harness.disk.contents(store))
            // The first frame is the head.
            let starts = bytes.indices.filter { bytes[$0...].starts(with: "CWF1".utf8) }
            harness.disk.flipBit(store, at: starts[frame - 1] + FrameHeader.size + 5)
            return harness
        }
    }

    @Test("refuses that truncation while earlier damage holds the checkpoint back")
    func foundLateBehindDamage() throws {
        let stopped = try written("e|e|eee|e")
        let frames = try stopped.stopWithoutCheckpoint()
        stopped.disk.flipBit(frames[0].store, at: frames[0].position)
        let harness = try stopped.reopened()
        try findDamage(in: LogIndex(4), of: harness)
        #expect(throws: LogError.self) { try harness.log.truncate(after: LogIndex(5)) }
        harness.disk.crash()
        #expect(try harness.reopened().log.lastIndex == LogIndex(6))
    }

    @Test(
        "cuts no entry behind a head that the checkpoint covers",
        arguments: [ProducerSnapshot.name, TermHistoryRecovery.name])
    func headBeforeCheckpoint(lost: String) throws {
        let harness = try ReplicaHarness.leading()
        harness.log.put(ProducerHarness.batch(sequence: 0))
        try harness.log.roll(now: ReplicaHarness.now)
        harness.log.checkpointIsDue = true
        try harness.log.sync()
        try harness.append(1..<2)
        try harness.log.sync()
        harness.disk.crash()
        harness.disk.erase(LogHarness.directory + "/" + lost)
        harness.disk.flipBit(LogHarness.store(1), at: StoreHeader.size)
        for _ in 0..<2 {
            let log = try harness.reopened().log
            #expect(log.lastIndex == LogIndex(3) && !log.isReadOnly)
            harness.disk.crash()
        }
    }
}
