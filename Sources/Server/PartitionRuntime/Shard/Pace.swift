// SPDX-License-Identifier: Apache-2.0

/// Decides whether the append rate is high enough to delay a write and gather more batches.
///
/// With one write per batch, a fast stream pays for two thread switches each time, several times
/// the cost of the write itself. From 64 MiB/s on, a delay of 0.15 ms lets more batches share one
/// write and one response. Slower writers, which would notice the delay, never wait.
struct Pace {
    /// The append rate from which on writes are delayed.
    static let bytesPerMillisecond = 64 << 10
    static let gatherMicroseconds: UInt32 = 150

    private var millisecond: Int64 = 0
    private var bytes = 0
    /// Whether the last full millisecond, or the current one so far, reached that rate.
    private(set) var isHigh = false

    /// Counts appended bytes.
    mutating func note(bytes count: Int, at now: Int64) {
        if now != millisecond {
            isHigh = now == millisecond + 1 && bytes >= Self.bytesPerMillisecond
            millisecond = now
            bytes = 0
        }
        bytes += count
        if bytes >= Self.bytesPerMillisecond { isHigh = true }
    }

    /// Whether to delay the next write.
    func shouldGather(at now: Int64) -> Bool {
        isHigh && now - millisecond <= 1
    }
}
