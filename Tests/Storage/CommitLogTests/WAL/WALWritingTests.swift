// SPDX-License-Identifier: Apache-2.0

import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

@Suite("Appends to logs with a write-ahead log")
struct WALWritingTests {
    private func isDurable(_ harness: WALHarness) -> Bool {
        harness.logs.values.allSatisfy { $0.syncedIndex == $0.lastIndex }
    }

    private func failSyncs(of path: String, _ trigger: FaultPlan.Trigger, in harness: WALHarness) {
        var plan = FaultPlan()
        (plan.sync, plan.pathPart) = (trigger, path)
        harness.disk.faults = plan
    }

    @Test("share one write and one sync, and outlast a power cut")
    func oneSync() throws {
        let harness = try WALHarness.busy()
        for name in WALHarness.names { try harness.append(2, to: name) }
        harness.turn()
        guard case .batch? = harness.pending.first else { throw LogError.closed }
        let calls = harness.disk.mutatingCalls
        harness.run()
        #expect(!isDurable(harness))
        harness.end()
        #expect(harness.disk.mutatingCalls == calls + 2)
        #expect(isDurable(harness) && harness.logs.values.allSatisfy(\.needsFlush))
        try harness.expectKept()
    }

    @Test("make no files while at most two logs are written")
    func twoLogs() throws {
        let harness = try WALHarness()
        for name in ["a", "b"] { try harness.open(name) }
        for number in 0..<10 { try harness.appendToAll(number) }
        #expect(try isDurable(harness) && !harness.folder.exists)
    }

    @Test("make no files on a full disk, and are synced individually")
    func fullDisk() throws {
        let harness = try WALHarness()
        harness.wal.isDiskFull = true
        for name in WALHarness.names { try harness.open(name) }
        for number in 0..<10 { try harness.appendToAll(number) }
        #expect(isDurable(harness))
        #expect(harness.wal.stats(at: harness.now).fileBytes == 0)
    }

    @Test("do not bring back entries that a truncation has removed")
    func truncation() throws {
        let harness = try WALHarness.busy()
        for number in 2..<5 { try harness.appendToAll(number) }
        let log = try harness.log("a")
        try log.truncate(after: LogIndex(3))
        // As large as the removed ones, and synced by a ticket.
        for number in 13..<15 { try harness.append(number, to: "a") }
        harness.settle()
        try harness.expectKept()
    }

    @Test("are replayed into a store whose raised generation never reached the disk")
    func lowerGenerationOnDisk() throws {
        let harness = try WALHarness.busy()
        let header = try #require(harness.disk.contents(harness.store("a"))).prefix(
            StoreHeader.size)
        try harness.log("a").truncate(after: LogIndex(1))
        for number in 2..<5 { try harness.appendToAll(number) }
        let before = try harness.entries()["a"]
        try harness.loseUnflushed()
        harness.disk.mutate(harness.store("a")) {
            $0.replaceSubrange(..<header.count, with: header)
        }
        try harness.recover()
        #expect(try WALHarness.entries(of: harness.open("a")) == before)
    }

    @Test("are synced by a ticket first after an opening")
    func firstTicket() throws {
        let harness = try WALHarness.busy()
        let log = try harness.open("d")
        try harness.appendToAll(2)
        #expect(try !log.needsFlush && harness.log("a").needsFlush)
    }

    @Test("wait for a ticket after a repair has made their store shorter")
    func afterRepair() throws {
        let harness = try WALHarness.busy()
        try harness.appendToAll(2, size: 600)
        var log = try harness.log("a")
        let lost = try log.entryReader().read(from: LogIndex(3), through: LogIndex(3), bytesMax: 1)
        try log.sync()
        harness.detach("a")
        let size = Int(log.size)
        harness.disk.mutate(harness.store("a")) {
            $0 = $0.prefix(size - 300) + [UInt8](repeating: 7, count: 20_000)
        }
        log = try harness.open(
            "a", vouched: DurableExtent(start: .zero, index: LogIndex(3), end: 3))
        log.checkpointIsDue = true
        try log.sync()
        try log.rewrite(lost[0], at: LogIndex(3))
        try log.sync()
        try #require(log.size == size)
        try harness.append(3, to: "a", size: 5000)
        harness.pending = []
        try harness.appendToAll(4)
        #expect(log.syncedIndex == LogIndex(3))
    }

    @Test("are outdated when their failed log is opened again")
    func reopening() throws {
        let harness = try WALHarness.busy()
        try harness.appendToAll(2)
        try harness.log("a").fail(FileError(.write, "a", code: 0, reason: .noSpace))
        harness.detach("a")
        #expect(harness.wal.holdsRecords(ofLogIn: harness.directory("a")))
        harness.settle()
        let parked = try #require(harness.disk.contents(harness.folder.parkedPath(of: "a")))
        #expect(try harness.open("a").active.header.generation == 1)
        for number in 3..<6 { try harness.appendToAll(number) }
        // As if the file's removal had not reached the disk.
        let file = try harness.disk.open(harness.folder.parkedPath(of: "a"), .create)
        try file.write(parked, at: 0)
        try harness.disk.syncAll(at: "/data/wal")
        try harness.appendToAll(6)
        try harness.expectKept()
    }

    @Test("of a failed log keep it closed if the files have lost them")
    func parkingAfterLoss() throws {
        let harness = try WALHarness.busy()
        try harness.appendToAll(2)
        for number in 0..<2 { try harness.disk.remove(harness.folder.path(ofFile: number)) }
        try harness.log("a").fail(FileError(.sync, "a", code: 0, reason: .inputOutput))
        harness.detach("a")
        harness.settle()
        #expect(!harness.wal.holdsRecords(ofLogIn: harness.directory("a")))
        #expect(throws: WALError.self) { try harness.open("a") }
    }

    @Test("get a new nonce in each use of a file, which both slots of the manifest list")
    func recycling() throws {
        let harness = try WALHarness.busy { ($0.fileSize, $0.fileCountMax) = (8192, 3) }
        var nonces: Set<UInt64> = []
        for number in 2..<30 {
            try harness.appendToAll(number)
            let manifest = try #require(try harness.folder.openManifest(.read)).content
            nonces.formUnion(manifest.files.map(\.nonce))
            let bytes = try #require(harness.disk.contents(harness.folder.manifestPath))
            #expect(bytes.prefix(4096) == bytes.suffix(4096))
        }
        #expect(nonces.count > 6)
        try harness.expectKept()
    }

    @Test(
        "are not acknowledged by a record from before a truncation or a reset",
        arguments: [true, false])
    func lateRecord(truncates: Bool) throws {
        let harness = try WALHarness.busy()
        let log = try harness.log("a")
        try harness.append(2, to: "a")
        harness.turn()
        harness.run()
        if truncates {
            try log.truncate(after: LogIndex(2))
        } else {
            try log.reset(
                after: LogIndex(2), term: log.term, offset: Offset(2), configuration: [1],
                now: ReplicaHarness.now)
        }
        try harness.append(12, to: "a")
        harness.end()
        #expect(log.syncedIndex == LogIndex(2))
    }

    @Test("wait for a ticket of earlier entries")
    func afterBulk() throws {
        let harness = try WALHarness.busy()
        try harness.append(2, to: "a", size: 5000)
        let bulk = harness.pending.removeLast()
        try harness.appendToAll(3)
        #expect(try harness.log("a").syncedIndex == LogIndex(2))
        #expect(try harness.log("b").syncedIndex == LogIndex(3))
        harness.pending.append(bulk)
        harness.settle()
        #expect(try isDurable(harness) && harness.log("a").needsFlush)
        try harness.expectKept()
    }

    @Test(
        "do not wait for a checkpoint that is due, nor for the ticket before it",
        arguments: [false, true])
    func besideCheckpoint(isFlushing: Bool) throws {
        let harness = try WALHarness.busy()
        try harness.appendToAll(2)
        let log = try harness.log("a")
        let sequence = log.checkpointSequence
        if isFlushing { harness.beginTicket(log, isFlush: true) }
        log.commit(upTo: log.lastIndex)
        log.moveLogStart(to: Offset(1))
        try harness.append(3, to: "a")
        let tickets = exchange(&harness.pending, with: [])
        harness.settle()
        #expect(log.syncedIndex == log.lastIndex)
        #expect(log.durableLogStart == .zero)

        harness.pending = tickets
        harness.settle()
        #expect(log.checkpointSequence == sequence + 1 && log.durableLogStart == Offset(1))
        try harness.expectKept()
    }

    @Test("go on during a flush, which does not release them")
    func duringFlush() throws {
        let harness = try WALHarness.busy { $0.fileSize = 8192 }
        try harness.appendToAll(2)
        for log in harness.logs.values { harness.beginTicket(log, isFlush: true) }
        for _ in 0..<3 { harness.run() }
        let flushes = harness.endings
        harness.endings = []
        try harness.appendToAll(3)
        #expect(isDurable(harness))
        harness.endings = flushes
        harness.settle()
        #expect(harness.wal.hasRecords)
        try harness.expectKept()
    }

    @Test(
        "are flushed before a roll's or a close's checkpoint covers them", arguments: [true, false])
    func rollAndClose(rolls: Bool) throws {
        let harness = try WALHarness.busy()
        try harness.appendToAll(2)
        let log = try harness.log("a")
        let size = Int(log.size)
        if rolls {
            try log.roll(now: ReplicaHarness.now)
            try harness.appendToAll(3)
            #expect(!log.needsFlush)
        } else {
            harness.detach("a")
            try log.close()
        }
        let stored = try harness.disk.open(harness.store("a"), .read).bytesOnDisk(
            at: 0, count: size)
        #expect(stored == harness.disk.contents(harness.store("a")).map { Array($0.prefix(size)) })
    }

    @Test("are not replayed into a later store with the same name")
    func reset() throws {
        let harness = try WALHarness.busy()
        try harness.appendToAll(2)
        let log = try harness.log("a")
        for _ in 0..<5 { try harness.appendToAll(3) }
        try log.reset(
            after: LogIndex(9), term: log.term, offset: .zero, configuration: [1],
            now: ReplicaHarness.now)
        // Too large for records, whose replay would undo that of the old ones.
        for number in 10..<12 { try harness.append(number, to: "a", size: 5000) }
        harness.settle()
        try harness.expectKept()
    }

    @Test("are not replayed into a later log with the same name")
    func recreation() throws {
        let harness = try WALHarness.busy()
        for number in 2..<6 { try harness.appendToAll(number) }
        harness.detach("a")
        harness.settle()
        for name in try harness.disk.list(harness.directory("a")) {
            try harness.disk.remove(harness.directory("a") + "/" + name)
        }
        try harness.disk.removeDirectory(harness.directory("a"))
        try harness.open("a")
        // Too large for records, whose replay would undo that of the old ones.
        for number in 10..<12 { try harness.append(number, to: "a", size: 5000) }
        harness.settle()
        try harness.expectKept()
    }

    @Test("outlast a failed sync of their store, a kill and a power cut", arguments: [true, false])
    func failedFlush(readsDirectly: Bool) throws {
        let harness = try WALHarness.busy()
        for number in 2..<6 { try harness.appendToAll(number, size: 600) }
        let before = try harness.entries()
        failSyncs(of: harness.store("a"), .onCall(1), in: harness)
        #expect(throws: LogError.self) { try harness.log("a").sync() }
        var plan = FaultPlan()
        plan.readsDirectly = readsDirectly
        harness.disk.faults = plan
        try harness.restart(losingCache: false)
        try harness.restart()
        #expect(try harness.entries() == before)
    }

    @Test("see no error when the write-ahead log fails, and use it again later")
    func failedBatch() throws {
        let harness = try WALHarness.busy()
        try harness.appendToAll(2)
        failSyncs(of: "/wal/", .onCall(1), in: harness)
        try harness.appendToAll(3)
        #expect(isDurable(harness) && !harness.wal.hasRecords)
        for number in 4..<30 {
            harness.pass(100)
            try harness.appendToAll(number)
        }
        #expect(harness.wal.hasRecords && isDurable(harness))
        try harness.expectKept()
    }

    @Test("use new files after the old ones were removed")
    func removedFiles() throws {
        let harness = try WALHarness.busy { $0.fileSize = 512 << 10 }
        try harness.appendToAll(2)
        for name in try harness.disk.list("/data/wal") {
            try harness.disk.remove("/data/wal/" + name)
        }
        for number in 3..<35 {
            harness.pass(100)
            try harness.appendToAll(number)
        }
        #expect(harness.failures.count == 1 && harness.wal.hasRecords)
        try harness.expectKept()
    }

    @Test("go on while one store hangs")
    func hangingStore() throws {
        let harness = try WALHarness.busy()
        try harness.appendToAll(2)
        harness.beginTicket(try harness.log("a"), isFlush: true)
        harness.pending = []
        try harness.open("d")
        for number in 3..<200 {
            for name in ["b", "c", "d"] { try harness.append(number, to: name) }
            harness.pass(100)
            #expect(isDurable(harness))
        }
        #expect(harness.wal.stats(at: harness.now).fileBytes == harness.settings.size)
        try harness.expectKept()
    }

    @Test("of a failed store are parked, so that the files are reused", arguments: [true, false])
    func parking(hasRoom: Bool) throws {
        let harness = try WALHarness.busy()
        try harness.open("d")
        for number in 2..<6 { try harness.appendToAll(number, size: 600) }
        var plan = FaultPlan()
        (plan.sync, plan.pathPart) = (.onCall(1), harness.store("a"))
        harness.disk.faults = plan
        #expect(throws: LogError.self) { try harness.log("a").sync() }
        plan = FaultPlan()
        (plan.room, plan.pathPart) = (hasRoom ? .never : .always, ".redo")
        harness.disk.faults = plan
        for number in 6..<700 {
            try harness.appendToAll(number)
            harness.pass(10)
        }
        let stats = harness.wal.stats(at: harness.now)
        #expect(isDurable(harness) && stats.parkedCount == (hasRoom ? 1 : 0))
        #expect((stats.recordedBytes > stats.directBytes) == hasRoom)
        harness.disk.faults = FaultPlan()
        try harness.expectKept()
        #expect(try harness.folder.parkedFolders().isEmpty)
    }

    @Test("are flushed one after the other within the flush time, and leave the files in time")
    func pacing() throws {
        let harness = try WALHarness.busy { $0.fileCountMax = 64 }
        try harness.appendToAll(123_456_789)
        var counts: Set<Int> = []
        for _ in 0..<200 {
            harness.pass(100)
            counts.insert(harness.logs.values.count(where: \.needsFlush))
        }
        #expect(counts == [0, 1, 2, 3] && !harness.wal.hasRecords)
        func hasData() throws -> Bool {
            try harness.disk.list("/data/wal").filter { $0 != "manifest" }.contains { name in
                harness.disk.contents("/data/wal/" + name)?.contains { $0 != 0 } == true
            }
        }
        #expect(try hasData())
        harness.pass(600_000)
        #expect(try !hasData())
    }
}
