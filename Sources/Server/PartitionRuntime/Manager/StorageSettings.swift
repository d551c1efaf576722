// SPDX-License-Identifier: Apache-2.0

package import HostCore

/// The settings of a server's storage.
package struct StorageSettings: Sendable, Equatable {
    /// Free bytes under which a warning is logged.
    package var diskLowBytes: UInt64 = 1 << 30
    /// Free bytes under which appends are refused.
    package var diskCriticalBytes: UInt64 = 256 << 20
    /// Size of the reserve file, which is deleted when the disk is full.
    package var diskReserveBytes: UInt64 = 16 << 20
    /// The most bytes of the write-ahead log's files; 0 turns it off.
    package var walBytes = 256 << 20
    /// The number of threads that own replicas.
    package var shardCount = 1
    /// Bytes that may wait in one partition's queue.
    package var queueBytesMax: Int = 32 << 20
    /// Whether a read checks each batch against its checksum.
    package var verifyReads: Bool = true
    /// Bytes a second that the scrubber reads; 0 turns it off.
    package var scrubBytesPerSecond: UInt64 = 4 << 20
    /// Milliseconds between checks of retention and segment age.
    package var housekeepingMilliseconds: Int64 = 5000
    /// Bytes a second that are sent to replicas that are being built or are far behind.
    package var copyBytesPerSecond: Int = 100 << 20
    /// Milliseconds for which a partition keeps its leader before the preferred one takes over.
    package var leaderPauseMilliseconds: Int64 = 60_000
    /// The memory, the rate and the interval of compaction.
    package var cleaner = CleanerSettings()
    package var memory = MemorySettings()

    /// The default settings.
    package init() {}
}
