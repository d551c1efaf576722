// SPDX-License-Identifier: Apache-2.0

/// The state of a ``WriteAheadLog``, for metrics.
package struct WALStats: Sendable, Equatable {
    /// The bytes of frames that were synced in the write-ahead log, and in their own stores.
    package var (recordedBytes, directBytes): (UInt64, UInt64) = (0, 0)
    /// The size of the batches from the oldest record that is not flushed on.
    package var usedBytes: UInt64 = 0
    /// The size of the files.
    package var fileBytes: UInt64 = 0
    /// The age of the oldest record that is not flushed.
    package var oldestMilliseconds: Int64 = 0
    package var parkedCount = 0

    package init() {}
}
