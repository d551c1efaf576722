// SPDX-License-Identifier: Apache-2.0

import CommitLog
import Disk
import Records
import SimulatedDisk
import Testing

/// A start after a failed sync, while the page cache has data that is not on the disk.
@Suite("The tail after a failed sync")
struct TailRenewalTests {
    private let leftovers = ["rewrite.new", "checkpoint.new"]

    /// The disk of a log with ten acknowledged records, and more whose sync failed.
    private func failedDisk(_ path: String = ".store", size: Int) throws -> SimulatedFileSystem {
        let harness = try LogHarness()
        try harness.append(0..<10)
        for number in 10..<20 {
            _ = harness.log.append(
                [LogHarness.batch(number, size: size)], now: Timestamp(milliseconds: 1_000_000))
        }
        var plan = FaultPlan()
        plan.sync = .onCall(1)
        plan.pathPart = path
        harness.disk.faults = plan
        #expect(throws: LogError.self) { try harness.log.sync() }
        harness.disk.crashKeepingCache()
        harness.disk.faults = FaultPlan()
        return harness.disk
    }

    /// A disk on which the log's directory outlasts a power cut.
    private func diskWithDirectory(seed: Int) throws -> SimulatedFileSystem {
        let disk = SimulatedFileSystem(seed: UInt64(seed))
        try disk.createDirectory(LogHarness.directory)
        try disk.syncDirectory("/")
        return disk
    }

    @Test("outlasts a power cut once a start has shown it", arguments: [20, 700])
    func outlasts(size: Int) throws {
        let disk = try failedDisk(size: size)
        let second = try LogHarness(disk: disk, seed: 2)
        #expect(try second.numbers() == Array(0..<20))
        try second.append(20..<25)
        disk.crash()
        let third = try LogHarness(disk: disk, seed: 3)
        #expect(try third.numbers() == Array(0..<25))
        #expect(third.log.recovery.damages.isEmpty)
    }

    @Test("is there or was never shown, wherever the start is cut short", arguments: [20, 700])
    func cutShort(size: Int) throws {
        var call = 0
        var isWhole = false
        while !isWhole {
            call += 1
            for losesCache in [false, true] {
                let disk = try failedDisk(size: size)
                disk.crashAfter(calls: call)
                // The interrupted start may succeed or fail.
                isWhole = (try? LogHarness(disk: disk, seed: 2)) != nil && !disk.isStopped
                if losesCache { disk.crash() } else { disk.crashKeepingCache() }
                disk.crashAfter(calls: nil)
                let harness = try LogHarness(disk: disk, seed: 3)
                let numbers = try harness.numbers()
                #expect(numbers.starts(with: 0..<10) && numbers == Array(0..<numbers.count))
                #expect(!losesCache || !isWhole || numbers.count == 20)
                let names = try disk.list(LogHarness.directory)
                #expect(!names.contains { leftovers.contains($0) })
                #expect(harness.log.recovery.damages.isEmpty)
                try harness.append(numbers.count..<(numbers.count + 3))
                disk.crash()
                let last = try LogHarness(disk: disk, seed: 4)
                #expect(try last.numbers() == Array(0..<(numbers.count + 3)))
            }
        }
        #expect(call > 8)
    }

    @Test("needs room, and a start without it changes nothing")
    func needsRoom() throws {
        let disk = try failedDisk(size: 20)
        var plan = FaultPlan()
        plan.capacity = disk.usedSpace + 100
        disk.faults = plan
        #expect(throws: LogError.self) { try LogHarness(disk: disk, seed: 2) }
        let names = try disk.list(LogHarness.directory)
        #expect(!names.contains { leftovers.contains($0) })
        disk.faults = FaultPlan()
        #expect(try LogHarness(disk: disk, seed: 3).numbers() == Array(0..<20))
    }

    @Test("is written anew with the file of the checkpoints, whose first sync may have failed")
    func renewsCheckpoint() throws {
        let disk = SimulatedFileSystem()
        var plan = FaultPlan()
        plan.sync = .onCall(1)
        plan.pathPart = "checkpoint"
        disk.faults = plan
        #expect(throws: LogError.self) { try LogHarness(disk: disk) }
        disk.crashKeepingCache()
        disk.faults = FaultPlan()
        let second = try LogHarness(disk: disk, seed: 2)
        try second.append(0..<5)
        disk.crash()
        let third = try LogHarness(disk: disk, seed: 3)
        #expect(!third.log.recovery.checkpointWasLost)
        #expect(try third.numbers() == Array(0..<5))
    }

    @Test("needs no new checkpoint file, unless the creation of a replica's log has failed")
    func renewsFirstCheckpoint() throws {
        let disk = SimulatedFileSystem()
        disk.faults.sync = .onCall(1)
        disk.faults.pathPart = "checkpoint"
        #expect(throws: LogError.self) { try ReplicaHarness(disk: disk) }
        disk.crashKeepingCache()
        disk.faults = FaultPlan()
        let second = try ReplicaHarness(disk: disk, seed: 2)
        try second.lead(1, 0..<5)
        try second.log.close()
        disk.crash()
        let third = try second.reopened()
        #expect(third.log.recovery.wasClean)
    }

    @Test("leaves the syncs of a replica's first checkpoint after a start to the ticket")
    func firstCheckpointAfterStart() throws {
        let first = try ReplicaHarness()
        try first.lead(1, 0..<5)
        try first.log.sync()
        first.disk.crashKeepingCache()
        let second = try first.reopened { $0.checkpointInterval = 1 }
        try second.lead(2, 5..<6)
        second.disk.traceLast(100)
        let known = second.disk.trace.count
        let ticket = try #require(try second.log.beginSync())
        #expect(!second.disk.trace.dropFirst(known).contains { $0.hasPrefix("sync") })
        second.log.endSync(ticket, ticket.run())
        let syncs = second.disk.trace.dropFirst(known).filter { $0.hasPrefix("sync") }
        #expect(syncs.last?.contains("checkpoint") == true)
    }

    @Test("does not lose a checkpoint with the name of its file", arguments: 1...20)
    func checkpointName(seed: Int) throws {
        let disk = try diskWithDirectory(seed: seed)
        let first = try LogHarness(disk: disk) { $0.commitRule = .whenWritten }
        try first.append(0..<5)
        try first.log.close()
        // The file is replaced, as by a process that was killed before it synced the directory.
        let path = LogHarness.directory + "/checkpoint"
        let copy = try disk.open(path + ".new", .create)
        try copy.write(try #require(disk.contents(path)), at: 0)
        try copy.sync()
        try disk.rename(path + ".new", to: path)
        let second = try LogHarness(disk: disk, seed: 2) { $0.commitRule = .whenWritten }
        try second.append(5..<6)
        try second.log.deleteRecords(before: Offset(3))
        try second.log.sync()
        disk.crash()
        #expect(try LogHarness(disk: disk, seed: 3).log.logStartOffset == Offset(3))
    }

    @Test("does not get a failed append back after a clean start", arguments: 1...50)
    func failedAppendAfterCleanStop(seed: Int) throws {
        let first = try LogHarness(disk: diskWithDirectory(seed: seed))
        try first.append(0..<5)
        try first.log.close()
        // The next process wrote a batch, and was killed after it had truncated the store again.
        let other = try LogHarness(disk: first.disk.copy(seed: 1), seed: 2)
        try other.append(5..<6)
        let (disk, path) = (first.disk, LogHarness.store(0))
        let (size, longer) = (try #require(disk.contents(path)).count, other.disk.contents(path))
        let store = try disk.open(path, .readWrite)
        try store.write(Array(try #require(longer)[size...]), at: UInt64(size))
        try store.truncate(to: UInt64(size))
        #expect(try LogHarness(disk: disk, seed: 3).numbers() == Array(0..<5))
        disk.crash()
        #expect(try LogHarness(disk: disk, seed: 4).numbers() == Array(0..<5))
    }

    /// Turns bytes of the first store into zeros when a start removes a file, which follows its scan.
    private struct Reclaiming: ForwardingFileSystem {
        let disk: SimulatedFileSystem
        let range: Range<Int>
        var base: any FileSystem { disk }

        func remove(_ path: String) throws(FileError) {
            disk.mutate(LogHarness.store(0)) {
                $0.replaceSubrange(range, with: repeatElement(0, count: range.count))
            }
            try disk.remove(path)
        }
    }

    @Test("is not committed if the cache loses a part of it after the scan")
    func reclaimed() throws {
        let disk = try failedDisk(size: 20)
        let bytes = try #require(disk.contents(LogHarness.store(0)))
        let start = try #require(
            bytes.indices.first { bytes[$0...].starts(with: "record 15".utf8) })
        _ = try disk.open(LogHarness.directory + "/rewrite.new", .create)
        #expect(throws: LogError.self) {
            try Log(
                directory: LogHarness.directory, group: LogHarness.group,
                on: Reclaiming(disk: disk, range: start..<(start + 9)), settings: LogSettings(),
                now: Timestamp(milliseconds: 1_000_000), seed: 2)
        }
        let harness = try LogHarness(disk: disk, seed: 3)
        #expect(harness.log.recovery.damages.isEmpty)
        #expect(try harness.numbers() == Array(0..<15))
    }
}
