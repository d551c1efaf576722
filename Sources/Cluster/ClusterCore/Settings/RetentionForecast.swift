// SPDX-License-Identifier: Apache-2.0

/// The records that other settings would delete from logs at once; the figures are upper bounds.
package struct RetentionForecast: Sendable, Equatable {
    /// The settings under which records are deleted.
    package struct Limits: Sendable, Equatable {
        /// The retention time; `nil` for no limit.
        package var milliseconds: Int64?
        /// The retention size; `nil` for no limit.
        package var bytes: Int64?
        /// Whether the records that are only in the bucket are deleted.
        package var deletesEvicted: Bool

        package init(milliseconds: Int64?, bytes: Int64?, deletesEvicted: Bool) {
            (self.milliseconds, self.bytes) = (milliseconds, bytes)
            self.deletesEvicted = deletesEvicted
        }
    }

    /// The offsets that the logs have.
    package var recordCount: Int64
    /// The offsets that are deleted.
    package var deletedCount: Int64
    /// The size of their segments, in one replica.
    package var deletedBytes: Int64

    package init(recordCount: Int64 = 0, deletedCount: Int64 = 0, deletedBytes: Int64 = 0) {
        (self.recordCount, self.deletedCount) = (recordCount, deletedCount)
        self.deletedBytes = deletedBytes
    }

    /// Adds the figures of further logs; they may come from another server, so the sums saturate.
    package mutating func add(_ other: RetentionForecast) {
        recordCount += min(other.recordCount, .max - recordCount)
        deletedCount += min(other.deletedCount, .max - deletedCount)
        deletedBytes += min(other.deletedBytes, .max - deletedBytes)
    }
}
