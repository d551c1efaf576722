// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import Bytes
internal import ClusterCore
internal import CommitLog
internal import Faults
internal import GroupCore
internal import HostCore
internal import Participation
internal import Records
internal import TransactionCore

/// The records that a restore copies into one partition of the internal groups topic.
///
/// The records hold committed offsets, the start offsets of share groups, and transactions that are
/// being committed or aborted. Group members, the offsets of open transactions, and all other
/// transaction states are left out, because they belong to clients of the lost cluster.
struct RestoredGroupRecords {
    private typealias KeyValue = (key: [UInt8], value: [UInt8]?)

    /// The size in bytes at which a batch is closed.
    private static let batchSize = 256 << 10

    /// The number of the groups topic's partition that receives the records.
    let partition: Int
    /// The restore point that is being restored.
    let source: RestoreSource
    /// Whether the records of missing and damaged objects are left out.
    let skipsMissing: Bool
    let bucket: any Bucket

    /// Reads the records, and passes them to `body` in batches; blocks.
    func forEachBatch(at now: Timestamp, _ body: (BatchBuffer) throws(Fault) -> Void) throws(Fault)
    {
        var entries: [KeyValue] = []
        for (key, value) in try latestValues(source.point.groupLogs, at: now) {
            if let record = try convertedRecord(key, value) {
                entries.append((record.key, record.value))
            }
        }
        for (key, value) in try latestValues(source.point.laterGroupLogs, at: now)
        where try isEndingTransaction(key, value) {
            entries.append((key, value))
        }
        var builder = BatchBuilder()
        var size = 0
        for (number, entry) in entries.enumerated() {
            builder.append(key: entry.key, value: entry.value, timestamp: now)
            size += entry.key.count + (entry.value?.count ?? 0)
            guard size >= Self.batchSize || number == entries.count - 1 else { continue }
            try body(builder.finish())
            size = 0
        }
    }

    /// Reads an archived consumer group log, and returns the latest value of each key.
    ///
    /// The log is this partition of the groups topic, or the single log of a standalone server.
    private func latestValues(_ rows: [RestorePointRow], at now: Timestamp) throws(Fault) -> [(
        key: [UInt8], value: [UInt8]
    )] {
        var latest: [[UInt8]: [UInt8]] = [:]
        for row in rows where row.log.topic != GroupsTopic.id || row.log.partition == partition {
            guard
                let inventory = try source.inventory(
                    of: row, skipsMissing: skipsMissing, in: bucket, now: now)
            else { continue }
            var tail = TailReader(inventory, in: bucket)
            while case let entries = try convertingBucketError({ () throws(BucketError) in
                try tail.next()
            }),
                !entries.isEmpty
            {
                for entry in entries where entry.kind == .batch {
                    for record in try records(of: entry) { latest[record.key ?? []] = record.value }
                }
            }
        }
        return latest.sorted { $0.key.lexicographicallyPrecedes($1.key) }
    }

    private func records(of entry: LogEntry) throws(Fault) -> [Record] {
        do throws(BatchError) {
            return try unsafe entry.payload.withBytes { bytes throws(BatchError) in
                try unsafe RecordBatch.decode(bytes)
            }
        } catch {
            throw Self.unsupportedRecord
        }
    }

    /// The error for a consumer group record that cannot be decoded.
    private static let unsupportedRecord = Fault(
        .unsupportedFormat,
        "the restore point has a record of consumer groups in an unsupported format")

    /// Converts a group record for the new cluster; returns `nil` if the record is not restored.
    private func convertedRecord(_ key: [UInt8], _ value: [UInt8]) throws(Fault) -> GroupRecord? {
        // Skip transaction records. A malformed key fails below, when it is decoded as a group
        // record.
        guard (try? TransactionState.id(inKey: key)) == nil else { return nil }
        guard let record = try? GroupRecord(key: key, value: value) else {
            throw Self.unsupportedRecord
        }
        // Whether this partition of the groups topic stores the group.
        func storesGroup(_ group: String) -> Bool { GroupsTopic.partition(of: group) == partition }
        switch record {
        case .offset(let group, let partition, var committed?) where storesGroup(group):
            guard let topic = source.point.state.topic(partition.topic),
                [0, topic.id.number].contains(committed.topicID)
            else { return nil }
            let end = endOffset(of: topic.id, partition.partition)
            // If a mirror has imported this offset, reset its `importRound` to 1. Round numbers
            // derive from the controller's term, and terms start over in the new cluster. The old,
            // higher number would therefore keep later imports from overwriting the offset.
            committed.importRound = committed.importRound.map { min($0, 1) }
            if committed.offset > end, !topic.isMirror {
                committed.offset = end
                committed.leaderEpoch = -1
            }
            return .offset(group: group, partition, committed)
        case .shareState(let group, let partition, let state?) where storesGroup(group):
            let id = TopicID(number: partition.topicID)
            let end = endOffset(of: id, partition.partition)
            // An imported start offset is treated like an imported committed offset.
            let isMirror = source.point.state.topic(id: id)?.isMirror == true
            var restored = ShareState(
                start: isMirror ? state.start : min(state.start, end.rawValue))
            restored.origin = state.origin
            restored.importRound = state.importRound.map { min($0, 1) }
            return .shareState(group: group, partition, restored)
        case .consumerGroup(let group, let metadata) where metadata.isShare && storesGroup(group):
            return record
        default: return nil
        }
    }

    /// The end offset of a partition after the restore.
    private func endOffset(of topic: TopicID, _ partition: Int32) -> Offset {
        source.rows[LogID(topic: topic, partition: UInt32(truncatingIfNeeded: partition))]?.end
            ?? .zero
    }

    /// Whether a record describes a transaction that is being committed or aborted.
    ///
    /// Only transactions that belong to this partition of the groups topic count.
    private func isEndingTransaction(_ key: [UInt8], _ value: [UInt8]) throws(Fault) -> Bool {
        do throws(ByteReader.Malformed) {
            guard let id = try TransactionState.id(inKey: key) else { return false }
            var reader = ByteReader(value)
            return try TransactionState(&reader).ending != nil
                && GroupsTopic.partition(of: id.text) == partition
        } catch {
            throw Self.unsupportedRecord
        }
    }
}
