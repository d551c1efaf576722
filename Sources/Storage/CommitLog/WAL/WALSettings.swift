// SPDX-License-Identifier: Apache-2.0

/// The limits and timers of a ``WriteAheadLog``.
package struct WALSettings: Sendable, Equatable {
    /// The total sizes that can be configured, in bytes.
    package static let sizes = (4 << 20)...(1 << 30)

    /// Whether a size can be configured; 0 stands for no write-ahead log.
    package static func isValid(size: Int) -> Bool { size == 0 || sizes.contains(size) }

    /// The size of each file; a multiple of 4 KiB.
    package var fileSize: Int
    package var fileCountMax: Int
    /// The most bytes that wait in one log for a record; more are synced faster in their store.
    package var recordSizeMax = 64 << 10
    /// The most bytes that wait in all logs together.
    package var copyBytesMax = 32 << 20
    /// The time in which a record is flushed: less than the kernel lets a page stay dirty.
    package var flushMilliseconds: Int64 = 20_000
    /// The age of its oldest bytes at which a file is deleted.
    package var ageMilliseconds: Int64 = 600_000
    /// The bytes beyond their checkpoints that all logs together leave for a recovery to scan.
    package var scanBytesMax: UInt64 = 1 << 30

    /// The settings for a total size within ``sizes``.
    package init(size: Int) {
        precondition(Self.sizes.contains(size), "a write-ahead log of \(size) bytes")
        let block = WALBatch.blockSize
        fileSize = max(512 << 10, size / WALManifest.fileCountMax / block * block)
        fileCountMax = min(WALManifest.fileCountMax, size / fileSize)
    }

    /// The most bytes that the files take.
    var size: Int { fileSize * fileCountMax }
    /// The bytes of batches by which a record is flushed under any load.
    ///
    /// The rest is for the files that are being released and listed, and for flushes that are late.
    var unflushedBytesMax: Int { max(size / 2, size - max(size / 8, 4 * fileSize)) }
    /// The time in which all logs are flushed, below which the load counts as a bulk load.
    var bulkFlushMilliseconds: Int64 { flushMilliseconds / 4 }
    var batchSizeMax: Int { min(fileSize, 1 << 20) }
}
