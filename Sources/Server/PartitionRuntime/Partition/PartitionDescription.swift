// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
public import Records

/// A partition as users see it.
public struct PartitionDescription: Sendable, Equatable {
    public var number: Int
    public var logStartOffset: Offset
    public var highWatermark: Offset
    public var sizeBytes: UInt64
    public var segmentCount: Int
    /// `online`, `read-only`, `failed`, or `elsewhere` if the replicas are on other servers.
    public var state: String
    /// Ranges of offsets that cannot be read.
    public var damaged: [Range<Int64>]
    /// The offset below which compaction has left one record for each key; 0 if it has not run.
    public var cleanOffset: Offset
    /// `nil` if nothing of the partition was ever uploaded.
    package var tiers: Tiers?

    /// The division of a partition between a replica's disk and the bucket.
    package struct Tiers: Sendable, Equatable {
        /// The first offset on the disk.
        package var localStart: Offset
        /// The offset after the records that can be read from the bucket; at most the log start without any.
        package var tieredEnd: Offset
        /// The offset after all uploaded records, those for restore points included.
        package var uploadedEnd: Offset
        /// The bytes of the partition's current objects.
        package var remoteBytes: UInt64

        package init(
            localStart: Offset, tieredEnd: Offset, uploadedEnd: Offset, remoteBytes: UInt64
        ) {
            (self.localStart, self.tieredEnd) = (localStart, tieredEnd)
            (self.uploadedEnd, self.remoteBytes) = (uploadedEnd, remoteBytes)
        }

        init?(_ snapshot: LogSnapshot) {
            guard let archive = snapshot.archive else { return nil }
            self.init(
                localStart: snapshot.localStart, tieredEnd: archive.end.offset,
                uploadedEnd: archive.tailEnd.offset, remoteBytes: archive.size + archive.tailSize)
        }
    }

    package init(
        number: Int, logStartOffset: Offset, highWatermark: Offset, sizeBytes: UInt64,
        segmentCount: Int, state: String, damaged: [Range<Int64>], cleanOffset: Offset = .zero
    ) {
        self.number = number
        self.logStartOffset = logStartOffset
        self.highWatermark = highWatermark
        self.sizeBytes = sizeBytes
        self.segmentCount = segmentCount
        self.state = state
        self.damaged = damaged
        self.cleanOffset = cleanOffset
    }

    /// Whether the offsets and the size are known: those of a partition that is `elsewhere` are 0.
    public var isKnown: Bool { state != PartitionState.elsewhere.rawValue }
}

/// A position to look up in a partition.
public enum OffsetQuery: Sendable, Equatable {
    case earliest
    case latest
    case offset(Offset)
    /// The first record at or after a time.
    case timestamp(Timestamp)
    /// A number of records before the end.
    case last(Int64)
}

/// An offset that was found, and the bounds of its partition.
public struct FoundOffset: Sendable, Equatable {
    public var offset: Offset
    /// The record's timestamp, when it was found by time.
    public var timestamp: Timestamp?
    public var logStartOffset: Offset
    /// The offset at which reads end: for committed records, the last stable offset.
    public var highWatermark: Offset
    /// The high watermark, whatever the reader; only known at the leader itself.
    package var uncommittedEnd: Offset

    package init(
        offset: Offset, timestamp: Timestamp? = nil, logStartOffset: Offset, highWatermark: Offset
    ) {
        uncommittedEnd = highWatermark
        self.offset = offset
        self.timestamp = timestamp
        self.logStartOffset = logStartOffset
        self.highWatermark = highWatermark
    }
}
