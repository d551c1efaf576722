// SPDX-License-Identifier: Apache-2.0

import Buckets
import Bytes
import CommitLog
import Disk
import Faults
import Records
import Replication
import SimulatedDisk
import Synchronization
import Testing
import Threading

@testable import ArchiveCore
@testable import PartitionRuntime

@Suite("Reads from the bucket", .timeLimit(.minutes(10)))
final class RemoteReadsTests: Sendable {
    /// A bucket whose objects all have the same bytes.
    private final class UniformBucket: Bucket {
        static let bytes = [UInt8](repeating: 7, count: 1000)
        let getCount = Atomic(0)
        let isDown = Atomic(false)
        /// Calls wait until this is closed.
        let gate = BlockingQueue<Void>()

        func get(_ key: String, range: Range<Int>) throws(BucketError) -> [UInt8] {
            getCount.add(1, ordering: .relaxed)
            _ = gate.takeOne()
            guard !isDown.load(ordering: .relaxed) else { throw BucketError(.unavailable, "down") }
            return Self.bytes
        }

        func put(_ key: String, _ content: ObjectContent) {}
        func delete(_ key: String) {}
        func list(
            _ prefix: String, folders: Bool, page: ([ListedObject]) throws(BucketError) -> Void
        ) {}
    }

    private static let capacity = 16 << 10
    private let bucket = UniformBucket()
    private let pool = JobPool(threadCount: 4)
    private let cache: ObjectCache
    private let fetches: RemoteFetches
    private let snapshot: LogSnapshot
    private var getCount: Int { bucket.getCount.load(ordering: .relaxed) }

    init() throws {
        let clock = BrokerClock(wall: { .none }, monotonic: { 0 })
        cache = ObjectCache(bucket, capacity: Self.capacity, loaders: pool, clock: clock) { false }
        fetches = RemoteFetches(capacity: Self.capacity, on: pool, clock: clock)
        let disk = SimulatedFileSystem()
        try disk.createDirectory("/log")
        snapshot = try Log(
            directory: "/log", group: 1, on: disk, settings: LogSettings(), now: .none, seed: 1
        ).snapshot
    }

    private func part(_ key: String) -> ObjectPart {
        let bytes = UniformBucket.bytes
        return ObjectPart(key: key, range: bytes.indices, checksum: CRC32C.checksum(bytes))
    }

    /// Asks for a reader's next block; the result has no batches, and ends at the next offset.
    private func take(
        _ reader: Int, at offset: Offset = .zero, waking: @escaping RemoteFetches.Wake
    )
        -> Result<FetchedBatches, Fault>?
    {
        let group = RaftGroupID(high: 1, low: 2, partition: UInt32(reader))
        return fetches.take(.init(group: group, offset: offset), size: 1000, waking: waking) {
            Result { () throws(BucketError) in
                try self.cache.block(self.part("\(reader)/\(offset)"))
            }
            .map { _ in self.snapshot.nothing(at: offset.advanced(by: 1)) }
            .mapError { Fault(.overloaded, $0.description) }
        }
    }

    /// Begins a read, and returns after it has ended.
    private func load(_ reader: Int) async {
        let (wakes, waker) = AsyncStream.makeStream(of: Void.self)
        #expect(take(reader) { waker.finish() } == nil)
        for await _ in wakes {}
    }

    @Test("of the same part share one GET") func shared() {
        let results = Mutex<[[UInt8]?]>([])
        for _ in 0..<8 {
            pool.submit {
                let bytes = try? self.cache.block(self.part("a"))
                results.withLock { $0.append(bytes) }
            }
        }
        bucket.gate.close()
        pool.close()
        #expect(results.withLock { $0 } == Array(repeating: UniformBucket.bytes, count: 8))
        #expect(getCount == 1)
    }

    @Test("that may not wait get only the parts that are in memory") func withoutWaiting() throws {
        let cache = ObjectCache(bucket, capacity: 16 << 20, loaders: pool, clock: .system) { false }
        #expect(throws: BucketError.self) { try cache.loaded.block(part("a")) }
        cache.loaded.prefetch(blocks: [part("a")])
        #expect(throws: BucketError.self) { try cache.loaded.block(part("a")) }
        bucket.gate.close()
        pool.close()
        #expect(try cache.loaded.block(part("a")) == UniformBucket.bytes)
        #expect(getCount == 1)
    }

    @Test("outlive their fetches, and wake all that have asked") func outliving() throws {
        let wakeCount = Atomic(0)
        for _ in 0..<3 { #expect(take(0) { wakeCount.add(1, ordering: .relaxed) } == nil) }
        bucket.gate.close()
        pool.close()
        #expect(wakeCount.load(ordering: .relaxed) == 3)
        for _ in 0..<2 { #expect(try take(0) {}?.get().nextOffset == Offset(1)) }
        #expect(getCount == 1)
    }

    @Test("that have failed are reported once, and not cached") func failure() async throws {
        defer { pool.close() }
        bucket.gate.close()
        bucket.isDown.store(true, ordering: .relaxed)
        await load(0)
        #expect(throws: Fault.self) { try take(0) {}?.get() }
        #expect(cache.usedBytes == 0 && fetches.usedBytes == 0)
        bucket.isDown.store(false, ordering: .relaxed)
        await load(0)
        #expect(try take(0) {}?.get().nextOffset == Offset(1))
    }

    @Test("by a thousand cold readers all advance within the capacity") func cold() async throws {
        defer { pool.close() }
        bucket.gate.close()
        let (wakes, waker) = AsyncStream.makeStream(of: Int.self)
        var (offsets, doneCount) = (Array(repeating: Offset.zero, count: 1000), 0)
        for reader in offsets.indices { waker.yield(reader) }
        for await reader in wakes {
            let result = take(reader, at: offsets[reader]) { waker.yield(reader) }
            try #require(max(cache.usedBytes, fetches.usedBytes) <= Self.capacity)
            guard let result else { continue }
            offsets[reader] = try result.get().nextOffset
            if offsets[reader] < Offset(3) { waker.yield(reader) } else { doneCount += 1 }
            if doneCount == offsets.count { break }
        }
        #expect(doneCount == 1000 && getCount == 3000)
    }

    @Test("a reader gets its whole read-ahead back when the other readers have ended")
    func readAheadReturns() {
        let now = Atomic<Int64>(0)
        let clock = BrokerClock(wall: { .none }, monotonic: { now.load(ordering: .relaxed) })
        let cache = ObjectCache(bucket, capacity: 16 << 20, loaders: pool, clock: clock) { false }
        #expect(["a", "b", "c", "d", "a"].map(cache.prefetchBlockCount) == [8, 4, 2, 2, 2])
        for key in ["c", "d"] { cache.loaded.endPrefetching(in: key) }
        #expect(cache.prefetchBlockCount(in: "a") == 4)
        now.store(2000, ordering: .relaxed)
        #expect(cache.prefetchBlockCount(in: "a") == 8)
        pool.close()
    }
}
