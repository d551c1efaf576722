// SPDX-License-Identifier: Apache-2.0

/// The settings of one log; all may change while the log is open.
public struct LogSettings: Sendable, Equatable {
    /// When a record is committed: visible to readers and acknowledged to its producer.
    public enum CommitRule: Sendable, Equatable {
        /// After it was synced to the disk.
        case whenSynced
        /// After it was handed to the operating system.
        case whenWritten
        /// When the owner calls ``Log/commit(upTo:)``: the log is a replica's.
        ///
        /// A log cannot switch to or from this rule while it is open.
        case byCaller
    }

    /// The rule that commits records.
    public var commitRule: CommitRule = .whenSynced
    /// Whether damaged entries that may be committed are repaired from other replicas.
    ///
    /// The log then stays writable, and its owner handles ``Log/damagedEntries`` from the start.
    /// Otherwise, as without replicas, a damaged log accepts no records.
    public var isMended = false
    /// Whether the log start offset moves only to a committed record, never to the end of the log.
    package var startsAtCommittedRecord = false
    /// The size at which a new segment begins, in bytes: 1 KiB to 2 GiB.
    ///
    /// A larger batch gets a segment of its own.
    public var segmentSizeMax: Int = 128 << 20
    /// The age at which a segment with records is closed, in milliseconds since its creation.
    public var segmentAgeMax: Int64 = 7 * 86_400_000
    /// How long records are kept, in milliseconds since their timestamp; `nil` for no limit.
    public var retentionAge: Int64?
    /// The minimum number of bytes to keep; `nil` for no limit by size.
    public var retentionSize: UInt64?
    /// The settings of compaction, which only a replica's log has; `nil` for none.
    package var compaction: CompactionSettings?
    /// The use of object storage, which only a replica's log has.
    package var archive = ArchiveSettings()

    /// Whether the log copies a partition of another cluster, even before it has a mark.
    package var isMirror = false

    /// Whether the log start offset follows that of the mirrored partition.
    package var followsSource = false
    /// Whether the log replaces the records' timestamps with the time of the append.
    public var stampsAppendTime = false
    /// The number of bytes between index entries: 1 KiB to 1 MiB.
    ///
    /// Smaller values make look-ups faster, larger ones make the index smaller.
    public var indexInterval: Int = 4096
    /// The number of synced bytes between checkpoints, which bounds the scan after a crash.
    public var checkpointInterval: UInt64 = 64 << 20
    /// The maximum number of zeros to write behind small frames, so that the next ones are synced
    /// faster; 0 for none.
    package var spareRoomMax = 256 << 10
    /// How long the state of an idle idempotent producer is kept, in milliseconds.
    ///
    /// Seven days, as Kafka keeps transactional ids: longer than any client retries.
    public var producerExpiry: Int64 = 7 * 86_400_000
    /// The maximum number of idempotent producers with state: 1 to ``producersLimit``.
    ///
    /// Each takes about 160 bytes of memory once it has appended, and up to 99 on the disk.
    public var producersMax = LogSettings.producersLimit
    /// The number of recent batches kept for each producer; below five only to check that tests
    /// notice.
    package var producerBatchesMax = ProducerWindow.batchesMax

    /// The default settings.
    public init() {}

    /// The maximum segment size: positions in an index have 32 bits.
    public static let segmentSizeLimit = 2 << 30

    /// The maximum of ``producersMax``: 8 MiB of memory, and a file of 5 MB.
    public static let producersLimit = 50_000

    var producerLimits: ProducerTable.Limits {
        ProducerTable.Limits(
            producersMax: min(max(1, producersMax), Self.producersLimit),
            batchesMax: producerBatchesMax, expiry: producerExpiry)
    }
}
