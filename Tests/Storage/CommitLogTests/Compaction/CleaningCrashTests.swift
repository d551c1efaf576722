// SPDX-License-Identifier: Apache-2.0

import Bytes
import Disk
import Records
import SimulatedDisk
import TestSupport
import Testing

@testable import CommitLog

@Suite("The files of a compacted log")
struct CleaningCrashTests {
    /// A log whose next pass merges segments into larger ones, and purges a tombstone.
    private func makeLog(seed: UInt64) throws -> CompactionHarness {
        let harness = try CompactionHarness(seed: seed)
        try harness.append(["deleted=1", "first=1"], producer: (7, 0))
        try harness.fill(8)
        try harness.append(["deleted="])
        try harness.clean()
        harness.expireTombstones()
        for number in 0..<6 {
            try harness.append(["only\(number)=1", "k\(number)=new"])
            try harness.seal()
        }
        return harness
    }

    private func expectTable(of harness: CompactionHarness, _ comment: Comment) throws {
        let found = try harness.records()
        #expect(harness.log.recovery.damages.isEmpty, comment)
        #expect(found == harness.history.filter(found.contains), comment)
        #expect(harness.latest.allSatisfy { $0.value == nil || found.contains($0) }, comment)
        #expect(!found.contains(harness.history[0]), comment)
    }

    @Test(
        "survive a crash at each step of a pass, and another one at the start",
        arguments: [true, false])
    func crashes(isKill: Bool) throws {
        var isComplete = false
        for step in 1... where !isComplete {
            for seed in 0..<4 as Range<UInt64> {
                let harness = try makeLog(seed: seed)
                harness.disk.crashAfter(calls: step)
                isComplete = (try? harness.clean()) != nil && !harness.disk.isStopped
                harness.disk.crashAfter(calls: nil)
                if isKill {
                    harness.disk.crashKeepingCache()
                    try harness.reopen()
                }
                harness.disk.crash()
                try harness.reopen()
                try expectTable(of: harness, "step \(step), seed \(seed)")
                try harness.clean()
                #expect(harness.log.cleanOffset == harness.log.nextOffset)
                #expect(try harness.stores().count == harness.log.segmentCount)
                try expectTable(of: harness, "step \(step), seed \(seed), cleaned")
            }
            if isComplete { return #expect(step > 20) }
        }
    }

    @Test("survive a power cut that keeps any of the name changes of a merge")
    func mergeIsDurableFirst() throws {
        for seed in 0..<100 as Range<UInt64> {
            let harness = try CompactionHarness(seed: seed)
            for number in 0..<3 {
                try harness.append(["only\(number)=1"])
                try harness.seal()
            }
            let pass = try #require(harness.begin())
            try harness.run(pass, passingSwaps: false)
            try pass.step()
            try #require(try harness.stores().count == 2, "the other inputs are removed")
            harness.disk.crash()
            try harness.reopen()
            try harness.expectCorrect("seed \(seed)")
        }
    }

    @Test("stay usable if the disk fills at any point of a pass")
    func fullDisk() throws {
        var failureCount = 0
        for room in stride(from: 0, to: 1600 as UInt64, by: 64) {
            let harness = try makeLog(seed: room)
            harness.limits.stepSize = 1
            let capacity = harness.disk.faults.capacity
            harness.disk.faults.capacity = harness.disk.usedSpace + room
            do { try harness.clean() } catch LogError.diskFull { failureCount += 1 }
            #expect(harness.log.failure == nil)
            #expect(try harness.disk.status(of: LogHarness.directory + "/clean.new") == nil)
            harness.disk.faults.capacity = capacity
            try expectTable(of: harness, "\(room) bytes")
            try harness.clean()
            try harness.reopen()
            try expectTable(of: harness, "\(room) bytes, reopened")
        }
        #expect(failureCount > 0)
    }

    @Test("are damaged if any store is missing, and a repair gives up only its records")
    func missingStore() throws {
        for index in 0..<3 {
            let harness = try makeLog(seed: 1)
            harness.settings.isMended = true
            try harness.clean()
            let stores = try harness.stores()
            try #require(stores.count >= 3)
            let path = [stores[0], stores[1], stores[stores.count - 1]][index]
            try harness.disk.remove(path)
            try harness.reopen()
            #expect(harness.log.isReadOnly, "\(path)")
            _ = try LogRepair.repair(directory: LogHarness.directory, on: harness.disk)
            try harness.reopen()
            #expect(harness.log.recovery.damages.isEmpty, "\(path)")
            try harness.append(["after=1"])
            try harness.clean()
            #expect(try harness.records().last == harness.history.last)
        }
    }

    @Test("let no read pass from removed records over lost ones", arguments: [true, false])
    func lossAfterSkip(isLast: Bool) throws {
        let harness = try CompactionHarness()
        let large = String(repeating: "x", count: 500)
        for texts in [["first=\(large)", "key=1"], ["key=\(large)"]] {
            for text in texts { try harness.append([text]) }
            try harness.seal()
        }
        try harness.append(["last=1"])
        try harness.clean()
        for path in try harness.stores().dropFirst().prefix(isLast ? 9 : 1) {
            harness.disk.erase(path)
        }
        try harness.reopen(commits: false, vouched: harness.log.durable)
        harness.log.showAll()
        #expect(throws: LogError.self) {
            try harness.log.snapshot.read(from: Offset(1), bytesMax: 1000, verifying: true)
        }
    }

    @Test("open with a checkpoint and producers from before the pass, and count as committed")
    func stalePositions() throws {
        let harness = try CompactionHarness { $0.checkpointInterval = 1 }
        try harness.append(["a=1"], producer: (7, 0))
        try harness.fill(2)
        try harness.log.sync()
        let paths = ["checkpoint", "producers"].map { LogHarness.directory + "/" + $0 }
        let old = paths.map(harness.disk.contents)
        try harness.append(["a=2"], producer: (7, 1))
        try harness.fill(20)
        try harness.clean()
        for (path, bytes) in zip(paths, old) { harness.disk.mutate(path) { $0 = bytes ?? [] } }
        try harness.reopen(commits: false)
        #expect(harness.log.highWatermark == Offset(68))
        try harness.expectCorrect()
        #expect(try harness.append(["a=2"], producer: (7, 1)) == .duplicate(Offset(7)))
    }

    @Test("are not repaired in place below the clean offset")
    func damagedCleanedStore() throws {
        let harness = try makeLog(seed: 1)
        let path = LogHarness.store(0)
        harness.disk.flipBit(path, at: Int(harness.log.closed[0].size) - 1)
        let finding = try harness.log.apply(try #require(harness.log.check(ofStore: path)).run())
        #expect(finding == .beyondRepair(FileError(.read, path, code: 0, reason: .inputOutput)))
    }

    @Test("have the same bytes as ever")
    func golden() throws {
        let golden = GoldenFiles("../Golden/Files/compaction")
        let harness = try CompactionHarness()
        try harness.append(["a=1"])
        try harness.append(["b=1"])
        try harness.append(["a=2", "b=2"])
        try harness.append(["b="])
        harness.log.noteCleaning(horizon: Offset(2), highest: .zero)
        try harness.clean()
        for (name, path) in [
            ("store", LogHarness.store(0)), ("cleaned", LogHarness.directory + "/cleaned"),
        ] {
            let bytes = try #require(harness.disk.contents(path))
            #expect(GoldenFiles.text(bytes) == (try golden.text(name, orRewrite: bytes)))
        }
    }
}
