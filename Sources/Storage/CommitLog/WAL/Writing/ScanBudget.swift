// SPDX-License-Identifier: Apache-2.0

/// Decides which flushes also write a checkpoint, so that a recovery scans a bounded number of bytes.
///
/// Each log has an equal share of the budget. Logs that stay within their shares use half of it on
/// average. So under bulk load, where checkpoints are frequent, a log may exceed its share until all logs
/// together have used up the budget.
struct ScanBudget {
    private let bytesMax: UInt64
    /// The bytes beyond the checkpoint of each log, as of its last flush; for lookups only.
    private var logBytes: [String: UInt64] = [:]
    private var totalBytes: UInt64 = 0

    init(bytesMax: UInt64) { self.bytesMax = bytesMax }

    mutating func add(_ folder: String) { set(0, of: folder) }

    mutating func remove(_ folder: String) { set(nil, of: folder) }

    /// Notes the flush of a log with some bytes beyond its checkpoint; returns whether it needs a new one.
    mutating func noteFlush(of folder: String, bytes: UInt64, isBulk: Bool) -> Bool {
        set(bytes, of: folder)
        guard bytes >= bytesMax / UInt64(logBytes.count), !isBulk || totalBytes >= bytesMax else {
            return false
        }
        set(0, of: folder)
        return true
    }

    private mutating func set(_ bytes: UInt64?, of folder: String) {
        totalBytes = totalBytes - (logBytes[folder] ?? 0) + (bytes ?? 0)
        logBytes[folder] = bytes
    }
}
