// SPDX-License-Identifier: Apache-2.0

package import ArchiveCore
internal import CommitLog
package import GroupCore
package import Records

/// The records of one share partition that wait to be written to the dead-letter topic (KIP-1191).
package struct DeadLetters: Sendable {
    /// The maximum bytes of a dead-letter batch when the original records are copied into it.
    private static let copySizeMax = 8 << 20
    /// The size in bytes at which a batch of dead letters is full.
    private static let batchSize = 256 << 10

    package let key: ShareKey
    /// The name of the dead-letter topic.
    package let deadLetterTopic: String
    /// The name of the topic that the records come from.
    let sourceTopic: String
    /// Whether each dead letter includes the key and the value of the original record.
    let copiesRecords: Bool
    /// The offset ranges of the records that need dead letters; ascending, and not empty.
    let spans: [ShareState.Span]

    /// A batch for the dead-letter topic, ready to be sent.
    package struct Batch: Sendable {
        package var call: DeadLettersCall
        /// The offset after the last original record that has a dead letter in this batch.
        package var end: Int64
    }

    /// Estimates the memory needed to build and send one batch of dead letters, in bytes.
    ///
    /// The estimate covers the log read, the copied records, the batch and its request.
    package func footprint(sizeMax: Int) -> Int {
        guard !copiesRecords else { return 4 * min(sizeMax, Self.copySizeMax) }
        return 3 * min(Self.batchSize, spans.reduce(0) { $0 + $1.offsets.count } * letterOverhead)
    }

    /// An upper bound of a dead letter's size in bytes, without key and value.
    private var letterOverhead: Int { 400 + sourceTopic.utf8.count + key.group.utf8.count }

    /// Builds one batch for the dead-letter topic.
    ///
    /// If the original records are copied, the call blocks while it reads them from the log.
    ///
    /// - Parameter sizeMax: The dead-letter topic's limit for a batch, in bytes.
    package func buildBatch(
        for topic: GroupTopic, sizeMax: Int, from log: UnifiedLog, inflatedSizeMax: Int,
        at time: Timestamp
    ) throws(UnifiedLogError) -> Batch {
        let first = Offset(spans[0].offsets.lowerBound)
        let copySizeLimit = min(sizeMax, Self.copySizeMax) - BatchHeader.size - letterOverhead
        var sourceRecords = SourceRecords()
        if copiesRecords {
            sourceRecords = try readSourceRecords(
                from: first, of: log, sizeMax: copySizeLimit, inflatedSizeMax)
        }
        var builder = BatchBuilder()
        var end = first.rawValue
        for (offset, span) in spans.lazy.flatMap({ span in span.offsets.lazy.map { ($0, span) } }) {
            let record = sourceRecords.records[offset]
            let size =
                builder.size + letterOverhead + (record?.key?.count ?? 0)
                + (record?.value?.count ?? 0)
            let wasRead = sourceRecords.end.map { offset < $0 } ?? true
            guard builder.isEmpty || wasRead && size <= min(sizeMax, Self.batchSize) else { break }
            var message = span.status == .rejected ? Self.rejectedMessage : Self.exhaustedMessage
            if copiesRecords, record == nil {
                let reason =
                    sourceRecords.oversizedOffsets.contains(offset) ? "is too large" : "has expired"
                message += " The record \(reason), and was not copied."
            }
            builder.append(
                key: record?.key, value: record?.value,
                headers: headers(offset, span.deliveries, message), timestamp: time)
            end = offset + 1
        }
        let number = key.partition.partition % Int32(topic.partitionCount)
        let bytes = withExtendedLifetime(builder.finish()) { unsafe Array($0.bytes) }
        return Batch(
            call: DeadLettersCall(
                target: GroupPartition(topicID: topic.id, partition: number), batch: bytes),
            end: end)
    }

    // These messages are the same as Kafka's, because applications match on them.
    private static let rejectedMessage = "Offset rejected by client."
    private static let exhaustedMessage = "Offset delivery count exceeded the threshold."

    private func headers(_ offset: Int64, _ deliveries: Int16, _ message: String) -> [Record.Header]
    {
        let fields: [(String, String)] = [
            ("topic", sourceTopic), ("partition", "\(key.partition.partition)"),
            ("offset", "\(offset)"),
            ("group", key.group), ("delivery.count", "\(deliveries)"), ("message", message),
        ]
        return fields.map { Record.Header("__dlq.errors.\($0)", Array($1.utf8)) }
    }

    // MARK: Copies

    /// The original records to copy into dead letters.
    ///
    /// If an offset before `end` is in neither `records` nor `oversizedOffsets`, retention or
    /// compaction has removed its record.
    private struct SourceRecords {
        /// The offset after the range that was read; `nil` if the records are not copied.
        var end: Int64?
        var records: [Int64: Record] = [:]
        /// The offsets of the records that are too large to copy.
        var oversizedOffsets: Set<Int64> = []
    }

    /// Reads from the log the original records that need dead letters, beginning at `first`.
    private func readSourceRecords(
        from first: Offset, of log: UnifiedLog, sizeMax: Int, _ inflatedSizeMax: Int
    ) throws(UnifiedLogError) -> SourceRecords {
        guard first >= log.logStartOffset else {
            return SourceRecords(end: log.logStartOffset.rawValue)
        }
        let batches = try log.read(from: first, bytesMax: Self.batchSize)
        var found = SourceRecords(end: batches.nextOffset.rawValue)
        var rest = spans[...]
        var total = 0
        do throws(BatchError) {
            try batches.forEachRecord(inflatedSizeMax: inflatedSizeMax) { offset, size in
                rest = rest.drop { $0.offsets.upperBound <= offset.rawValue }
                guard rest.first?.offsets.contains(offset.rawValue) == true else { return false }
                if size > sizeMax {
                    found.oversizedOffsets.insert(offset.rawValue)
                } else {
                    total += size
                }
                return size <= sizeMax
            } _: { record in
                found.records[record.offset.rawValue] = record
                if total >= Self.batchSize { found.end = record.offset.rawValue + 1 }
                return total < Self.batchSize
            }
        } catch {
            let reason = "the record at offset \(first) cannot be read: \(error)"
            throw .local(.unusable(path: sourceTopic, reason: reason))
        }
        return found
    }
}
