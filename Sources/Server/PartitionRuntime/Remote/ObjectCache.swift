// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import DequeModule
internal import Synchronization
internal import Threading

/// The parts of objects that were used last, in memory.
///
/// Room is made before a GET, and equal requests share one. A reader keeps the part that it has got, so
/// an eviction never makes it start again.
final class ObjectCache: ObjectSource {
    /// A GET that any number of threads wait for.
    private final class Load: Sendable {
        private let result = Mutex<Result<any Sendable, BucketError>?>(nil)
        private let ended = BlockingQueue<Void>()

        func end(_ outcome: Result<any Sendable, BucketError>) {
            result.withLock { $0 = outcome }
            ended.close()
        }

        func wait() throws(BucketError) -> any Sendable {
            _ = ended.takeOne()
            guard let outcome = result.withLock({ $0 }) else {
                preconditionFailure("a load has ended")
            }
            return try outcome.get()
        }
    }

    private struct Entry {
        let load: Load
        let size: Int
        /// The number of the last use; `nil` while the part is being loaded.
        var use: UInt64?
    }

    private struct State {
        var entries: [ObjectPart: Entry] = [:]
        /// The uses in their order, of which only the last of each part counts.
        var uses: Deque<(part: ObjectPart, number: UInt64)> = []
        var useCount: UInt64 = 0
        var size = 0
        var prefetchCount = 0
        /// When each object was last read sequentially.
        var streams: [String: Int64] = [:]

        mutating func use(_ part: ObjectPart) {
            useCount += 1
            entries[part]?.use = useCount
            uses.append((part, useCount))
            guard uses.count > 2 * entries.count + 64 else { return }
            let entries = entries
            uses.removeAll { entries[$0.part]?.use != $0.number }
        }

        /// Evicts parts until another one fits, or only those are left that are being loaded.
        mutating func makeRoom(for needed: Int, in capacity: Int) {
            while size + needed > capacity, let (part, number) = uses.popFirst() {
                guard let entry = entries[part], entry.use == number else { continue }
                (entries[part], size) = (nil, size - entry.size)
            }
        }
    }

    private typealias Decoder = @Sendable ([UInt8]) throws(BucketError) -> any Sendable

    /// The most blocks that are loaded ahead of one reader.
    private static let aheadMax = 32
    /// The most parts that are being loaded ahead of all readers.
    ///
    /// It exceeds one reader's limit, since that reader's requests would otherwise be cut into small ones.
    private static let loadingMax = 2 * aheadMax
    /// The most blocks of one request.
    private static let requestMax = 8
    /// Milliseconds for which a sequential reader keeps its share of the cache.
    private static let streamTime: Int64 = 2000
    /// The bytes of an entry besides its value.
    private static let overhead = 512

    let loaders: JobPool
    private let bucket: any Bucket
    private let capacity: Int
    private let clock: BrokerClock
    private let isBusy: @Sendable () -> Bool
    private let state = Mutex(State())

    /// - Parameter isBusy: Whether readers wait for their turn, so that nothing is loaded ahead.
    init(
        _ bucket: any Bucket, capacity: Int, loaders: JobPool, clock: BrokerClock,
        isBusy: @escaping @Sendable () -> Bool
    ) {
        (self.bucket, self.capacity, self.loaders) = (bucket, capacity, loaders)
        (self.clock, self.isBusy) = (clock, isBusy)
    }

    var usedBytes: Int { state.withLock { $0.size } }

    func block(_ part: ObjectPart) throws(BucketError) -> [UInt8] {
        try value(of: part, size: part.range.count) { $0 }
    }

    func metadata<Value: ObjectMetadata>(_ part: ObjectPart) throws(BucketError) -> Value {
        // Decoded rows are a little larger, and their arrays have spare capacity.
        try value(of: part, size: 3 * part.range.count) { bytes throws(BucketError) in
            try part.decode(bytes) as Value
        }
    }

    private func value<Value>(of part: ObjectPart, size: Int, decode: Decoder) throws(BucketError)
        -> Value
    {
        let (load, isNew) = state.withLock { claim(part, size: size, in: &$0) }
        if isNew { run(load, of: part, decode: decode) }
        guard let value = try load.wait() as? Value else {
            throw .damaged(part.key, "it is listed twice")
        }
        return value
    }

    /// The load of a part, which the caller runs if it is new.
    private func claim(_ part: ObjectPart, size: Int, in state: inout State) -> (Load, isNew: Bool)
    {
        if let entry = state.entries[part] {
            if entry.use != nil { state.use(part) }
            return (entry.load, false)
        }
        let entry = Entry(load: Load(), size: size + Self.overhead)
        state.makeRoom(for: entry.size, in: capacity)
        state.entries[part] = entry
        state.size += entry.size
        return (entry.load, true)
    }

    private func run(_ load: Load, of part: ObjectPart, decode: Decoder) {
        end(
            load, of: part,
            with: Result { () throws(BucketError) in try decode(part.read(from: bucket)) })
    }

    private func end(
        _ load: Load, of part: ObjectPart, with outcome: Result<any Sendable, BucketError>
    ) {
        load.end(outcome)
        state.withLock { state in
            guard case .failure = outcome else { return state.use(part) }
            state.size -= state.entries.removeValue(forKey: part)?.size ?? 0
        }
    }

    // MARK: Loading ahead

    func prefetchBlockCount(in key: String) -> Int {
        guard !isBusy() else { return 0 }
        let now = clock.monotonic()
        let streamCount = state.withLock { state in
            state.streams[key] = now
            if state.streams.values.contains(where: { now - $0 >= Self.streamTime }) {
                state.streams = state.streams.filter { now - $0.value < Self.streamTime }
            }
            return state.streams.count
        }
        return min(Self.aheadMax, (capacity / 2 / streamCount) >> 20)
    }

    /// A fast reader would otherwise count once for each object that it has lately read.
    func endPrefetching(in key: String) { state.withLock { $0.streams[key] = nil } }

    func prefetch(blocks: [ObjectPart]) {
        let claimed = state.withLock { state in
            blocks.map { claimAhead($0, size: $0.range.count, in: &state) }
        }
        for run in claimed.split(whereSeparator: { $0 == nil }) {
            for start in stride(from: run.startIndex, to: run.endIndex, by: Self.requestMax) {
                let positions = start..<min(start + Self.requestMax, run.endIndex)
                inBackground(count: positions.count) { [self] in
                    let results = ObjectPart.read(Array(blocks[positions]), from: bucket)
                    for (index, result) in zip(positions, results) {
                        if let load = claimed[index] {
                            end(load, of: blocks[index], with: result.map { $0 })
                        }
                    }
                }
            }
        }
    }

    func prefetch<Value: ObjectMetadata>(metadata part: ObjectPart) -> Value? {
        let (known, claimed) = state.withLock { state in
            (state.entries[part], claimAhead(part, size: 3 * part.range.count, in: &state))
        }
        if let claimed {
            inBackground(count: 1) { [self] in
                run(claimed, of: part) { bytes throws(BucketError) in
                    try part.decode(bytes) as Value
                }
            }
        }
        // Only a load that has succeeded has a use.
        return known?.use == nil ? nil : (try? known?.load.wait()) as? Value
    }

    /// The load of a part that the caller has to run; `nil` if there is one, or too many are ahead.
    private func claimAhead(_ part: ObjectPart, size: Int, in state: inout State) -> Load? {
        guard state.entries[part] == nil,
            state.prefetchCount < min(Self.loadingMax, (capacity / 2) >> 20)
        else { return nil }
        state.prefetchCount += 1
        return claim(part, size: size, in: &state).0
    }

    /// Has another thread run some claimed loads.
    private func inBackground(count: Int, _ load: @escaping @Sendable () -> Void) {
        let job: @Sendable () -> Void = { [self] in
            load()
            state.withLock { $0.prefetchCount -= count }
        }
        if !loaders.submit(job) { job() }
    }
}

// MARK: - Reading without waiting

extension ObjectCache {
    /// A view of a cache for threads that may not block: a part that is not in memory is an error.
    ///
    /// It loads ahead like the cache itself.
    struct Loaded: ObjectSource {
        fileprivate let cache: ObjectCache

        func block(_ part: ObjectPart) throws(BucketError) -> [UInt8] {
            try cache.loadedValue(part)
        }

        func metadata<Value: ObjectMetadata>(_ part: ObjectPart) throws(BucketError) -> Value {
            try cache.loadedValue(part)
        }

        func prefetchBlockCount(in key: String) -> Int { cache.prefetchBlockCount(in: key) }
        func endPrefetching(in key: String) { cache.endPrefetching(in: key) }
        func prefetch(blocks: [ObjectPart]) { cache.prefetch(blocks: blocks) }

        func prefetch<Value: ObjectMetadata>(metadata part: ObjectPart) -> Value? {
            cache.prefetch(metadata: part)
        }
    }

    var loaded: Loaded { Loaded(cache: self) }

    private func loadedValue<Value>(_ part: ObjectPart) throws(BucketError) -> Value {
        let ended = state.withLock { state -> Load? in
            guard let entry = state.entries[part], entry.use != nil else { return nil }
            state.use(part)
            return entry.load
        }
        guard let value = try ended?.wait() as? Value else {
            throw BucketError(.unavailable, "the part is not in memory")
        }
        return value
    }
}
