// SPDX-License-Identifier: Apache-2.0

import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

@Suite("Batches that readers share")
struct SharedBatchesTests {
    private static let all = 1 << 20

    private func share(_ snapshot: LogSnapshot, from offset: Offset = .zero) throws -> SharedBatches
    {
        let found = try snapshot.read(from: offset, bytesMax: Self.all, verifying: true).batches
        return try #require(SharedBatches(found, readFrom: snapshot))
    }

    private func bytes(_ batches: FetchedBatches) -> [[UInt8]] {
        var copies: [[UInt8]] = []
        batches.forEachBatch { copies.append(Array($0)) }
        return copies
    }

    private func filled() throws -> CompactionHarness {
        let harness = try CompactionHarness { $0.segmentSizeMax = 1 << 20 }
        try harness.fill(10)
        return harness
    }

    @Test("equal those of a read from the store, for each offset and size")
    func equalsStore() throws {
        let snapshot = try filled().log.snapshot
        let shared = try share(snapshot, from: Offset(4))
        #expect(shared.offsets == Offset(3)..<Offset(30))
        for offset in (0...31).map({ Offset(Int64($0)) }) {
            for size in [1, 300, Self.all] {
                let found = shared.read(from: offset, bytesMax: size, of: snapshot)
                #expect((found != nil) == shared.offsets.contains(offset))
                guard let found else { continue }
                let own = try snapshot.read(from: offset, bytesMax: size, verifying: true).batches
                #expect(bytes(found) == bytes(own) && found.nextOffset == own.nextOffset)
            }
        }
    }

    @Test("are refused once compaction has replaced their store, which they do not keep open")
    func compacted() throws {
        let harness = try filled()
        let shared = try share(harness.log.snapshot)
        weak var store: (any File)?
        store = harness.log.activeFile
        try harness.seal()
        #expect(shared.read(from: .zero, bytesMax: Self.all, of: harness.log.snapshot) != nil)
        try #require(try harness.clean() > 0)
        #expect(shared.read(from: .zero, bytesMax: Self.all, of: harness.log.snapshot) == nil)
        try harness.log.sync()
        _ = harness.log.takeRemoval()?.run()
        #expect(store == nil)
    }

    @Test("are refused below the log start")
    func deleted() throws {
        let log = try filled().log
        let shared = try share(log.snapshot)
        log.moveLogStart(to: Offset(7))
        #expect(shared.read(from: Offset(6), bytesMax: Self.all, of: log.snapshot) == nil)
        let found = try #require(shared.read(from: Offset(7), bytesMax: 1, of: log.snapshot))
        #expect(found.logStartOffset == Offset(7) && found.nextOffset == Offset(9))
    }

    @Test("are refused after a power failure has given their offsets to other records")
    func replaced() throws {
        let harness = try filled()
        let before = harness.log.snapshot
        let shared = try share(before)
        harness.disk.crash()
        try harness.reopen()
        harness.log.beginTerm(Term(2))
        try harness.fill(10)
        #expect(shared.read(from: .zero, bytesMax: Self.all, of: harness.log.snapshot) == nil)
        #expect(shared.read(from: .zero, bytesMax: Self.all, of: before) != nil)
    }

    @Test("are refused while the log is damaged")
    func damaged() throws {
        let log = try filled().log
        let shared = try share(log.snapshot)
        log.damages = [Damage(offsets: 3..<6, path: "store", position: 0, reason: "flipped")]
        #expect(shared.read(from: .zero, bytesMax: Self.all, of: log.snapshot) == nil)
    }

    @Test("end at the last stable offset, and name a transaction that was aborted after their read")
    func transactions() throws {
        let log = try ReplicaHarness.leading().log
        let transaction = TransactionIdentity(7)
        log.put("before")
        log.put("open", in: transaction)
        log.commitAll()
        let shared = try share(log.snapshot)
        func read(from offset: Int64) -> FetchedBatches? {
            shared.read(
                from: Offset(offset), bytesMax: Self.all, of: log.snapshot.limited(to: .committed))
        }
        #expect(read(from: 0)?.nextOffset == Offset(1))
        #expect(read(from: 1) == nil)
        log.end(transaction, .abort)
        log.commitAll()
        let found = try #require(read(from: 0))
        #expect(found.nextOffset == Offset(2) && found.highWatermark == Offset(3))
        #expect(found.abortedTransactions.map(\.firstOffset) == [Offset(1)])
    }
}
