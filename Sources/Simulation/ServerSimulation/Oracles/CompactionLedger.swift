// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import Faults
internal import HostCore
internal import Records
internal import Replication

/// The committed records as they were before compaction; checks what the replicas leave of them.
final class CompactionLedger {
    /// A committed record, and when a replica first showed it.
    struct Entry {
        var record: Record
        var time: Int64
        /// The high watermark of that replica.
        var end: Offset

        var sentTime: Int64 { record.timestamp.rawValue - World.epoch }
    }

    private let timeline: Timeline
    private var logs: [RaftGroupID: [Offset: Entry]] = [:]
    /// The records that were at or behind an open transaction, whatever their own outcome is.
    ///
    /// A deletion may take them before any reader of committed records sees them.
    private var unstable: [RaftGroupID: [Offset: Entry]] = [:]
    /// The time until which each topic was compacted.
    private var ends: [TopicID: Int64] = [:]
    /// The lowest `delete.retention.ms` that each topic has had.
    private var retentions: [TopicID: Int64] = [:]

    init(_ timeline: Timeline) { self.timeline = timeline }

    /// Takes the settings of a committed state.
    func noteSettings(of state: ClusterState) {
        for topic in state.topics {
            let settings = TopicDefaults().settings(of: topic).values
            retentions[topic.id] = min(retentions[topic.id] ?? .max, settings.tombstoneRetention)
            if settings.cleanupPolicy.compacts {
                ends[topic.id] = .max
            } else if ends[topic.id] == .max {
                ends[topic.id] = timeline.now
            }
        }
    }

    /// Takes the committed records of a replica from an offset on, and returns the offset after them.
    func read(_ replica: Replica, from start: Offset, mayDiffer: Bool) -> Offset {
        let (group, highWatermark) = (replica.group, replica.log.highWatermark)
        readUnstable(replica)
        // A damaged log is read again after its repair.
        let end = try? replica.forEachRecord(from: start) { record in
            let known = logs[group]?[record.offset]?.record
            guard known != record else { return }
            if known != nil, !mayDiffer {
                timeline.fail("offset \(record.offset) of \(replica.name) has changed")
            }
            logs[group, default: [:]][record.offset] = Entry(
                record: record, time: timeline.now, end: highWatermark)
        }
        return end ?? start
    }

    private func readUnstable(_ replica: Replica) {
        let (group, log) = (replica.group, replica.log)
        let known = unstable[group]?.keys.max()?.advanced(by: 1) ?? .zero
        // Another replica has the records of a damaged log.
        _ = try? replica.forEachRecord(
            from: max(known, log.lastStableOffset), isolation: .uncommitted
        ) { record in
            unstable[group, default: [:]][record.offset] = Entry(
                record: record, time: timeline.now, end: log.highWatermark)
        }
    }

    /// The records of a partition that a reader of committed records could see at some time.
    func visibleRecords(of group: RaftGroupID) -> [Offset: Entry] { logs[group] ?? [:] }

    /// All records that a partition has had below its high watermark, except some that were aborted.
    func writtenRecords(of group: RaftGroupID) -> [Offset: Entry] {
        visibleRecords(of: group).merging(unstable[group] ?? [:]) { _, earlier in earlier }
    }

    /// Whether a topic was compacted at any time.
    func wasCompacted(_ topic: TopicID) -> Bool { ends[topic] != nil }

    /// Whether a record of a compacted topic is a tombstone or superseded.
    func mayRemove(_ offset: Offset, of group: RaftGroupID) -> Bool {
        guard wasCompacted(group.topic), let log = logs[group], let record = log[offset]?.record
        else {
            return false
        }
        return record.value == nil || log.contains { $0 > offset && $1.record.key == record.key }
    }

    /// Checks that a replica lacks only records that compaction may remove, and returns their serial
    /// numbers.
    ///
    /// - Parameter mayHaveLost: Whether the partition may have lost committed records.
    @discardableResult
    func check(_ replica: Replica, mayHaveLost: Bool) -> [Offset: UInt64] {
        guard let end = ends[replica.group.topic] else { return [:] }
        let snapshot = replica.log.snapshot
        var present: Set<Offset> = []
        // The check of the acknowledged records reports a log that stays unreadable.
        let read = try? replica.forEachRecord(from: .zero) {
            present.insert($0.offset)
        }
        guard read != nil else { return [:] }
        let history = (logs[replica.group] ?? [:]).sorted { $0.key < $1.key }.map(\.value)
        let missing = history.filter { entry in
            let offset = entry.record.offset
            return offset >= snapshot.logStartOffset && offset < snapshot.lastStableOffset
                && !present.contains(offset)
        }
        for entry in missing where !mayHaveLost {
            let others = history.filter { $0.record.key == entry.record.key }.map(\.record.offset)
            let flaw: String? =
                if entry.sentTime > end {
                    "was sent when the topic was not compacted any more"
                } else if others.last != entry.record.offset {
                    nil
                } else if entry.record.value != nil {
                    "is the last record of its key"
                } else if others.contains(where: present.contains) {
                    "is the tombstone of a value that it has"
                } else if timeline.now - entry.time < retentions[replica.group.topic] ?? 0 {
                    "is a tombstone within its retention"
                } else {
                    nil
                }
            if let flaw {
                timeline.fail("\(replica.name) lacks offset \(entry.record.offset), which \(flaw)")
            }
            timeline.mark(others.last == entry.record.offset ? .tombstonePurged : .recordSuperseded)
        }
        return Dictionary(missing.map { ($0.record.offset, $0.record.origin.serial) }) { $1 }
    }
}
