// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import RaftCore
internal import Records
internal import Replication
internal import Synchronization

/// Notes when records arrive at a replica, once for all that a turn of the log thread has brought.
///
/// Leaders and followers do so, since a follower may lead next.
struct ArrivalWatch {
    /// The end of the log at the last look.
    private var end: Offset
    private var index: LogIndex
    private var truncationCount: UInt64

    /// Begins with the records that the log has.
    init(_ replica: Replica, of partition: Partition) {
        let log = replica.log
        (end, index, truncationCount) = (log.nextOffset, log.lastIndex, log.truncationCount)
        let now = partition.disk.clock.monotonic()
        partition.arrivals.withLock { arrivals in
            arrivals.cut(to: log.nextOffset)
            arrivals.note(log.nextOffset, at: now, isLate: true)
        }
    }

    /// Notes the records that are new since the last look.
    mutating func look(at replica: Replica, of partition: Partition) {
        let log = replica.log
        // Also after entries without records, or a late one would make the next records late.
        defer { index = log.lastIndex }
        guard log.nextOffset != end || log.truncationCount != truncationCount else { return }
        // A follower gets entries that are committed already if it was cut off, or is new.
        var isLate = replica.raft.role != .leader && replica.raft.lateIndex > index
        var kept = end
        if log.truncationCount != truncationCount {
            // Another leader has replaced entries that were not committed.
            kept = min(partition.highWatermark, log.nextOffset)
            isLate = true
        }
        (end, truncationCount) = (log.nextOffset, log.truncationCount)
        let now = partition.disk.clock.monotonic()
        partition.arrivals.withLock { arrivals in
            arrivals.cut(to: kept)
            arrivals.note(log.nextOffset, at: now, isLate: isLate)
        }
    }
}
