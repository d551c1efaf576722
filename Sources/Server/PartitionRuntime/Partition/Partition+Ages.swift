// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Faults
package import Records
internal import Replication
internal import Synchronization

// How long records have been in a partition, whatever their timestamps say.
extension Partition {
    /// How long ago the record at an offset arrived, in milliseconds.
    ///
    /// Within 50 ms or 2 % if this server's replica saw it arrive. Otherwise the record's timestamp
    /// counts, as far as it agrees with the times that are known.
    package func age(of offset: Offset) async -> Int64 {
        let now = disk.clock.time
        let span = arrivals.withLock { $0.span(of: offset) }
        let (first, last) = (span?.first ?? ArrivalTimes.unknown, span?.last ?? now.milliseconds)
        let least = max(0, now.milliseconds - last)
        if let span, span.isNarrow(at: now.milliseconds) { return least + (last - first) / 2 }
        guard let timestamp = await timestamp(at: offset) else { return least }
        let stated = now.wall.milliseconds(since: timestamp)
        let most = first == ArrivalTimes.unknown ? .max : now.milliseconds - first
        return min(max(stated, least), most)
    }

    /// The timestamp of the first record at or after an offset; `nil` if it has none or cannot be read.
    ///
    /// For an archived record it is that of a later one, since the bucket is not read for a lag.
    private func timestamp(at offset: Offset) async -> Timestamp? {
        do throws(Fault) {
            if case let log = try snapshot(), log.isArchived(offset) {
                return log.archive?.prefixes.first { offset < $0.end }?.newestTime
            }
            return timestamp(at: offset, in: try await read(from: offset, bytesMax: 1))
        } catch {
            // Retention may have deleted the record meanwhile, or it is damaged.
            return nil
        }
    }

    private func timestamp(at offset: Offset, in batches: FetchedBatches) -> Timestamp? {
        var found: Timestamp?
        batches.forEachBatch { bytes in
            guard found == nil else { return }
            let header = BatchHeader(reading: bytes)
            guard header.endOffset > offset else { return }
            let records = RecordBatch.records(of: bytes)
            do throws(BatchError) {
                if header.attributes.codec == CompressionCodec.none {
                    found = try Self.timestamp(at: offset, records, header)
                } else {
                    let inflated = try BatchContent.inflate(
                        records, of: header, sizeMax: DecompressionQueue.inlineSizeMax)
                    let result = inflated.withUnsafeBytes { bytes in
                        Result { () throws(BatchError) in
                            try Self.timestamp(at: offset, bytes, header)
                        }
                    }
                    found = try result.get()
                }
            } catch {
                // The header of a batch that is damaged or very large still has a timestamp.
                found =
                    header.attributes.isLogAppendTime ? header.maxTimestamp : header.baseTimestamp
            }
        }
        return found == Timestamp.none ? nil : found
    }

    private static func timestamp(
        at offset: Offset, _ records: UnsafeRawBufferPointer, _ header: BatchHeader
    ) throws(BatchError) -> Timestamp? {
        if header.attributes.isLogAppendTime { return header.maxTimestamp }
        let first = offset.distance(from: header.baseOffset)
        var cursor = RecordCursor(records)
        while let record = try cursor.next() {
            guard Int(record.offsetDelta) >= first else { continue }
            return header.timestamp(of: record)
        }
        return nil
    }
}
