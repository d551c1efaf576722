// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import DequeModule
internal import Faults
internal import Records
internal import Replication
internal import Synchronization
internal import Threading

/// Reads of archived records for callers that never wait: a read outlives its fetch, and the next one
/// finds the result.
///
/// ```
/// queued ──room──▶ running ──▶ ready ──taken──▶ delivered
///                                └──── 10 s ────────┴──▶ gone, the delivered one also for room
/// ```
///
/// A result keeps its room until it is delivered, so every reader advances however many there are.
final class RemoteFetches: Sendable {
    struct Key: Hashable {
        var group: RaftGroupID
        var offset: Offset
    }

    typealias Read = @Sendable () -> Result<FetchedBatches, Fault>
    typealias Wake = @Sendable () -> Void

    private struct Fetch {
        let read: Read
        var size: Int
        /// When the read was last asked for, and then when it ended.
        var time: Int64
        var waiters: [Wake] = []
        var result: Result<FetchedBatches, Fault>?
        var isDelivered = false
    }

    private struct State {
        var fetches: [Key: Fetch] = [:]
        var queued: Deque<Key> = []
        /// The fetches with a result, the oldest first.
        var ended: [Key] = []
        var runningCount = 0
        var size = 0
    }

    /// The most bytes that one read asks for.
    static let bytesMax = 2 << 20
    /// Milliseconds for which a result waits for its reader, and a queued read for being asked again.
    private static let (keepTime, queueTime): (Int64, Int64) = (10_000, 60_000)
    /// The most queued reads, and the most waiters of one; other callers ask again when their wait ends.
    private static let (queuedMax, waitersMax) = (100_000, 1000)

    private let capacity: Int
    private let pool: JobPool
    private let clock: BrokerClock
    private let state = Mutex(State())

    init(capacity: Int, on pool: JobPool, clock: BrokerClock) {
        (self.capacity, self.pool, self.clock) = (capacity, pool, clock)
    }

    var usedBytes: Int { state.withLock { $0.size } }
    var hasQueue: Bool { state.withLock { !$0.queued.isEmpty } }

    /// Whether a read is queued or running, or has a result.
    func contains(_ key: Key) -> Bool { state.withLock { $0.fetches[key] != nil } }

    /// Returns the result of a read if it is there; otherwise has it read, and calls back when to ask again.
    func take(_ key: Key, size: Int, waking wake: @escaping Wake, read: @escaping Read)
        -> Result<FetchedBatches, Fault>?
    {
        let now = clock.monotonic()
        let result = state.withLock { state -> Result<FetchedBatches, Fault>? in
            if let result = state.fetches[key]?.result {
                state.fetches[key]?.isDelivered = true
                return result
            }
            if state.fetches[key] == nil, state.queued.count < Self.queuedMax {
                state.fetches[key] = Fetch(read: read, size: size, time: now)
                state.queued.append(key)
            }
            state.fetches[key]?.time = now
            if state.fetches[key]?.waiters.count == Self.waitersMax {
                state.fetches[key]?.waiters = []
            }
            state.fetches[key]?.waiters.append(wake)
            return nil
        }
        advance()
        return result
    }

    /// Drops the results that are not needed, and begins the reads that have room.
    func advance() {
        let now = clock.monotonic()
        let begun = state.withLock { state -> [(Key, Read)] in
            Self.drop(in: &state) { fetch in
                // Another reader must not get an error that has passed.
                if case .failure = fetch.result, fetch.isDelivered { return true }
                return now - fetch.time >= Self.keepTime
            }
            var begun: [(Key, Read)] = []
            while state.runningCount < pool.threadCount, let key = state.queued.first,
                let fetch = state.fetches[key]
            {
                if state.size + fetch.size > capacity {
                    Self.drop(in: &state, where: \.isDelivered)
                }
                guard state.size + fetch.size <= capacity || state.size == 0 else { break }
                state.queued.removeFirst()
                guard now - fetch.time < Self.queueTime else {
                    state.fetches[key] = nil
                    continue
                }
                (state.size, state.runningCount) = (state.size + fetch.size, state.runningCount + 1)
                begun.append((key, fetch.read))
            }
            return begun
        }
        for (key, read) in begun where !pool.submit({ self.end(key, read()) }) {
            end(key, .failure(.stopping))
        }
    }

    private static func drop(in state: inout State, where isUseless: (Fetch) -> Bool) {
        for key in state.ended where state.fetches[key].map(isUseless) == true {
            state.size -= state.fetches.removeValue(forKey: key)?.size ?? 0
        }
        let fetches = state.fetches
        state.ended.removeAll { fetches[$0] == nil }
    }

    private func end(_ key: Key, _ result: Result<FetchedBatches, Fault>) {
        let now = clock.monotonic()
        let waiters = state.withLock { state -> [Wake] in
            guard var fetch = state.fetches[key] else {
                preconditionFailure("a running read is kept")
            }
            // The first batch may be larger than the read has asked for.
            let size = max(fetch.size, (try? result.get())?.byteCount ?? 0)
            (state.size, state.runningCount) = (
                state.size + size - fetch.size, state.runningCount - 1
            )
            let waiters = fetch.waiters
            (fetch.size, fetch.time, fetch.result, fetch.waiters) = (size, now, result, [])
            state.fetches[key] = fetch
            state.ended.append(key)
            return waiters
        }
        for wake in waiters { wake() }
        advance()
    }
}
