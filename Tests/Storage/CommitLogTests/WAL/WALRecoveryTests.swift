// SPDX-License-Identifier: Apache-2.0

import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

@Suite("The replay of a write-ahead log")
struct WALRecoveryTests {
    /// Five batches of one block in one file, whose records the stores have lost.
    private struct Crashed {
        let harness: WALHarness
        let entries: [String: [UInt32]]
        let path: String

        init(losesStores: Bool = true) throws {
            harness = try WALHarness.busy()
            for number in 2..<7 { try harness.appendToAll(number) }
            entries = try harness.entries()
            let manifest = try #require(try harness.folder.openManifest(.read)).content
            path = harness.folder.path(ofFile: manifest.files[0].number)
            if losesStores {
                try harness.loseUnflushed()
            } else {
                harness.crash(losingCache: false)
            }
        }

        func damageHeader(ofBatch number: Int) {
            harness.disk.flipBit(path, at: number * 4096 + 40)
        }

        /// Damages the record of the log `c`.
        func damageRecord(ofBatch number: Int) throws {
            let block = try #require(harness.disk.contents(path))[(number * 4096)...].prefix(4096)
            harness.disk.flipBit(path, at: try #require(block.lastIndex { $0 != 0 }))
        }

        /// The numbers of entries that each log lacks; `nil` for one that does not open.
        func missingCounts() throws -> [Int?] {
            try WALHarness.names.map { name in
                guard let log = try? harness.open(name) else { return nil }
                let found = try WALHarness.entries(of: log)
                #expect(entries[name]?.starts(with: found) == true)
                return 7 - found.count
            }
        }
    }

    @Test("restores the stores without copying one, and removes the folder")
    func inPlace() throws {
        let crashed = try Crashed()
        crashed.harness.disk.traceLast(1000)
        try crashed.harness.recover()
        #expect(try crashed.missingCounts() == [0, 0, 0])
        #expect(!crashed.harness.disk.trace.contains { $0.contains(SegmentName.rewritten) })
        #expect(try !crashed.harness.folder.exists)
    }

    @Test("restores 1,000 stores without copying one")
    func manyLogs() throws {
        let harness = try WALHarness { $0.fileSize = 1 << 20 }
        for number in 0..<1000 { try harness.open("log\(number)") }
        for number in 0..<2 { try harness.appendToAll(number) }
        for name in harness.logs.keys.sorted() { try harness.append(2, to: name) }
        harness.turn()
        // Only the batch runs, and no flush.
        harness.run()
        harness.end()
        try #require(harness.logs.values.allSatisfy { $0.needsFlush && !$0.needsSync })
        harness.disk.traceLast(100_000)
        try harness.expectKept()
        #expect(!harness.disk.trace.contains { $0.contains(SegmentName.rewritten) })
    }

    @Test("takes a flawed last batch for a torn one, and its sound records")
    func tornEnd() throws {
        let (record, header) = (try Crashed(), try Crashed())
        try record.damageRecord(ofBatch: 4)
        header.damageHeader(ofBatch: 4)
        for crashed in [record, header] { try crashed.harness.recover() }
        #expect(try record.missingCounts() == [0, 0, 1])
        #expect(try header.missingCounts() == [1, 1, 1])
    }

    @Test("keeps only the log closed whose earlier record is damaged, until the loss is accepted")
    func damagedRecord() throws {
        let crashed = try Crashed()
        try crashed.damageRecord(ofBatch: 3)
        let view = try ReplayedView(WALRecovery(crashed.harness.folder, isExpected: true))
        #expect(Array(view.losses.keys) == ["c"])
        for _ in 0..<2 {
            try crashed.harness.recover()
            #expect(try crashed.missingCounts() == [0, 0, nil])
            crashed.harness.crash(losingCache: true)
        }
        try crashed.harness.recover()
        try LogReplay.replayParked("c", in: crashed.harness.folder, acceptsLoss: true)
        // The later record shows the gap.
        #expect(try !crashed.harness.open("c").recovery.damages.isEmpty)
    }

    @Test(
        "learns from the next batch which logs a damaged header concerns", arguments: [true, false])
    func damagedHeader(losesStores: Bool) throws {
        let crashed = try Crashed(losesStores: losesStores)
        crashed.damageHeader(ofBatch: 2)
        try crashed.harness.recover()
        #expect(try crashed.missingCounts() == (losesStores ? [nil, nil, nil] : [0, 0, 0]))
    }

    @Test("loses no batch but the last one unnoticed, whichever block is lost", arguments: 0..<8)
    func lostBlock(number: Int) throws {
        let crashed = try Crashed()
        crashed.harness.disk.mutate(crashed.path) { bytes in
            for position in (number * 4096)..<((number + 1) * 4096) { bytes[position] = 0xa5 }
        }
        try crashed.harness.recover()
        let missing: Int? = number < 4 ? nil : number == 4 ? 1 : 0
        #expect(try crashed.missingCounts() == [missing, missing, missing])
    }

    @Test(
        "keeps the records of a store with a damaged header for a repair", arguments: [true, false])
    func damagedStoreHeader(isZeroed: Bool) throws {
        let crashed = try Crashed()
        let (harness, path) = (crashed.harness, crashed.harness.store("b"))
        let header = try #require(harness.disk.contents(path)).prefix(StoreHeader.size)
        let damaged = isZeroed ? header.map { _ in 0 } : header.dropLast() + [~header[95]]
        harness.disk.mutate(path) { $0.replaceSubrange(..<header.count, with: damaged) }
        try harness.recover()
        #expect(try crashed.missingCounts() == [0, nil, 0])
        try LogReplay.replayParked("b", in: harness.folder, acceptsLoss: true)
        harness.disk.mutate(path) { $0.replaceSubrange(..<header.count, with: header) }
        #expect(try WALHarness.entries(of: harness.open("b")) == crashed.entries["b"])
    }

    @Test("reads a file again by blocks after an error of the device")
    func readError() throws {
        let crashed = try Crashed()
        var plan = FaultPlan()
        (plan.read, plan.pathPart) = (.onCall(1), crashed.path)
        crashed.harness.disk.faults = plan
        try crashed.harness.recover()
        #expect(try crashed.missingCounts() == [0, 0, 0])
    }

    enum Loss: CaseIterable { case twoHeaders, file, cutFile, unreadableFile, manifest, bothSlots }

    @Test("is refused, and changes nothing, if any log may lack records", arguments: Loss.allCases)
    func unknownVictims(loss: Loss) throws {
        let crashed = try Crashed()
        let (disk, manifest) = (crashed.harness.disk, crashed.harness.folder.manifestPath)
        switch loss {
        case .twoHeaders: for number in 1...2 { crashed.damageHeader(ofBatch: number) }
        case .file: try disk.remove(crashed.path)
        case .cutFile: disk.truncate(crashed.path, to: 8192)
        case .unreadableFile: (disk.faults.read, disk.faults.pathPart) = (.always, crashed.path)
        case .manifest: try disk.remove(manifest)
        case .bothSlots: for position in [9, 4105] { disk.flipBit(manifest, at: position) }
        }
        let calls = disk.mutatingCalls
        #expect(throws: WALError.self) { try crashed.harness.recover() }
        #expect(disk.mutatingCalls == calls)
        try crashed.harness.recover(acceptsLoss: true)
        #expect(try !crashed.harness.folder.exists)
    }

    @Test("needs only one slot of the manifest", arguments: [9, 4105])
    func oneSlot(position: Int) throws {
        let crashed = try Crashed()
        crashed.harness.disk.flipBit(crashed.harness.folder.manifestPath, at: position)
        try crashed.harness.recover()
        #expect(try crashed.missingCounts() == [0, 0, 0])
    }

    @Test("overwrites the only sound slot of the manifest last", arguments: [9, 4105])
    func soundSlotLast(position: Int) throws {
        let crashed = try Crashed()
        let (disk, folder) = (crashed.harness.disk, crashed.harness.folder)
        disk.flipBit(folder.manifestPath, at: position)
        var plan = FaultPlan()
        (plan.write, plan.pathPart) = (.onCall(1), "manifest")
        disk.faults = plan
        #expect(throws: FileError.self) { try crashed.harness.recover() }
        try crashed.harness.recover()
        #expect(try crashed.missingCounts() == [0, 0, 0])
    }

    @Test("can be looked at without changing a file")
    func view() throws {
        let crashed = try Crashed()
        let (disk, directory) = (crashed.harness.disk, crashed.harness.directory("a"))
        let calls = disk.mutatingCalls
        let view = try ReplayedView(WALRecovery(crashed.harness.folder, isExpected: true))
        #expect(try LogVerifier.verify(directory: directory, on: disk).recordCount == 2)
        #expect(try LogVerifier.verify(directory: directory, on: view).recordCount == 7)
        #expect(view.losses.isEmpty && disk.mutatingCalls == calls)
    }

    @Test("does not take a sector of zeros as proof that the disk has it")
    func zerosProveNothing() throws {
        let disk = SimulatedFileSystem()
        let file = try disk.open("/store", .create)
        let bytes = [UInt8](repeating: 1, count: 512) + [0]
        try file.write(bytes, at: 0)
        #expect(!file.secure([WrittenRange(bytes, at: 0)]))
        #expect(file.secure([WrittenRange(bytes.dropLast(), at: 0)]))
    }

    @Test("reads a header whose raise was torn", arguments: [0, 7, 0xff, 0x1_ffff] as [UInt64])
    func tornGeneration(old: UInt64) throws {
        var before = StoreHeader(
            group: 1, salt: 2, baseOffset: .zero, baseIndex: LogIndex(1), previous: nil,
            created: .none)
        before.generation = old
        var after = before
        after.generation += 1
        for written in 0...StoreHeader.size {
            var bytes = Array(after.encoded[..<written] + before.encoded[written...])
            let expected = bytes == after.encoded ? after : before
            #expect(try StoreHeader(checking: bytes, group: 1) == expected)
            bytes[30] ^= 1
            #expect(throws: StoreHeader.Flaw.checksum) {
                try StoreHeader(checking: bytes, group: 1)
            }
        }
    }

    @Test("does not take a failed write that the device serves from a cache as durable")
    func cachedWritesProveNothing() throws {
        final class CachingDevice: ForwardingFile {
            let base: any File

            init(base: any File) { self.base = base }

            func bytesOnDisk(at position: UInt64, count: Int) -> [UInt8]? {
                try? base.bytes(at: position, count: count)
            }
        }
        let disk = SimulatedFileSystem()
        let file = CachingDevice(base: try disk.open("/store", .create))
        try file.write([UInt8](repeating: 0, count: 1024), at: 0)
        try file.sync()
        try disk.syncDirectory("/")
        let bytes = [UInt8](repeating: 1, count: 1024)
        try file.write(bytes, at: 0)
        disk.faults.sync = .onCall(1)
        #expect(throws: FileError.self) { try file.sync() }
        let reopened = CachingDevice(base: try disk.open("/store", .readWrite))
        #expect(reopened.secure([WrittenRange(bytes, at: 0)]))
        disk.crash()
        #expect(try disk.open("/store", .read).bytes(at: 0, count: 1024) == bytes)
    }
}
