// SPDX-License-Identifier: Apache-2.0

internal import DequeModule
internal import RaftCore
internal import Sharing

/// Limits the bytes that a node sends to replicas that are being built or are far behind.
///
/// ```
///  reads that wait ──▶ bucket, filled at the rate ──▶ reader threads ──▶ followers
///                          ▲ gets back the bytes that a read did not need
/// ```
///
/// Only reads from logs pass it, so it never delays votes, heartbeats and new records.
struct CopyThrottle {
    private let bucket: Shared<TokenBucket>
    private var waiting: Deque<EntryRead> = []

    init(_ bucket: Shared<TokenBucket>) { self.bucket = bucket }

    func setRate(_ bytesPerSecond: Int?, at now: Int64) {
        bucket.with { $0.setRate(bytesPerSecond, at: now) }
    }

    mutating func add(_ read: EntryRead) { waiting.append(read) }

    /// Removes and returns the next read, if it may begin.
    mutating func next(at now: Int64) -> EntryRead? {
        guard let first = waiting.first, bucket.with({ $0.take(first.request.bytesMax, at: now) })
        else {
            return nil
        }
        return waiting.popFirst()
    }

    /// Removes and returns the reads that have become urgent since they were added.
    mutating func removeUrgent(_ isUrgent: (EntryRead) -> Bool) -> [EntryRead] {
        guard !waiting.isEmpty else { return [] }
        var urgent = waiting.filter(isUrgent)
        waiting.removeAll(where: isUrgent)
        for index in urgent.indices { urgent[index].request.isUrgent = true }
        return Array(urgent)
    }

    /// Counts the bytes that a read has returned instead of the most that it could.
    func end(_ read: EntryRead, bytes: Int) {
        bucket.with { $0.giveBack(read.request.bytesMax - bytes) }
    }

    /// The milliseconds until the next read may begin; `nil` if none waits.
    func delay(at now: Int64) -> Int64? {
        waiting.first.map { read in bucket.with { $0.delay(of: read.request.bytesMax, at: now) } }
    }
}

/// A token bucket: over any time it grants at most the rate, and a small burst.
struct TokenBucket {
    /// `nil` for no limit.
    private var bytesPerSecond: Int?
    /// Thousandths of the bytes that may be taken now; negative after more were used than taken.
    private var level: Int
    /// When ``level`` was counted, in milliseconds.
    private var time: Int64?

    /// The least burst in bytes: a message of the usual size.
    private static let burstMin = 1 << 20
    /// The longest time that is counted at once; it fills any bucket.
    private static let elapsedMax: Int64 = 1_000_000

    /// Creates a full bucket.
    init(bytesPerSecond: Int?) {
        self.bytesPerSecond = bytesPerSecond
        level = 0
        level = 1000 * burst
    }

    /// The bytes that a full bucket holds: those of 20 ms, so that copies never fill a connection.
    private var burst: Int { max(Self.burstMin, (bytesPerSecond ?? 0) / 50) }

    mutating func setRate(_ bytesPerSecond: Int?, at now: Int64) {
        fill(at: now)
        self.bytesPerSecond = bytesPerSecond
        level = min(level, 1000 * burst)
    }

    /// Takes bytes if they are there; an amount above the burst needs a full bucket.
    mutating func take(_ bytes: Int, at now: Int64) -> Bool {
        guard bytesPerSecond != nil else { return true }
        fill(at: now)
        guard level >= 1000 * min(bytes, burst) else { return false }
        level -= 1000 * bytes
        return true
    }

    /// Puts back bytes that were not used; a negative number if more were used than taken.
    mutating func giveBack(_ bytes: Int) {
        guard bytesPerSecond != nil else { return }
        level = min(1000 * burst, level + 1000 * bytes)
    }

    /// The milliseconds until ``take(_:at:)`` grants an amount.
    func delay(of bytes: Int, at now: Int64) -> Int64 {
        guard let bytesPerSecond else { return 0 }
        var filled = self
        filled.fill(at: now)
        let missing = max(0, 1000 * min(bytes, burst) - filled.level)
        return Int64((missing + bytesPerSecond - 1) / bytesPerSecond)
    }

    private mutating func fill(at now: Int64) {
        let elapsed = min(max(0, now - (time ?? now)), Self.elapsedMax)
        // The turn of another shard may have begun later.
        time = max(now, time ?? now)
        level = min(1000 * burst, level + Int(elapsed) * (bytesPerSecond ?? 0))
    }
}
