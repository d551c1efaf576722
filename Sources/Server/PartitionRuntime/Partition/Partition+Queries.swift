// SPDX-License-Identifier: Apache-2.0

package import ArchiveCore
package import ClusterCore
package import CommitLog
public import Faults
internal import HostCore
public import Records
internal import Threading

/// Queries of a partition's log that may wait for the disk, and so run on reader threads.
extension Partition {
    /// Finds the offset for a query, among the records of committed transactions.
    ///
    /// The leader's answer covers all records that were committed before the call.
    public func find(_ query: OffsetQuery) async throws(Fault) -> FoundOffset {
        try await find(query, isolation: .committed)
    }

    /// Finds an offset like ``find(_:)``, for a kind of reader.
    public func find(_ query: OffsetQuery, isolation: Isolation) async throws(Fault) -> FoundOffset
    {
        if isLeading { try await beginConfirmation().wait() }
        let snapshot = try snapshot().limited(to: isolation)
        var found = FoundOffset(
            offset: snapshot.highWatermark, timestamp: nil,
            logStartOffset: snapshot.logStartOffset, highWatermark: snapshot.highWatermark)
        found.uncommittedEnd = snapshot.uncommittedEnd
        switch query {
        case .earliest: found.offset = snapshot.logStartOffset
        case .latest: break
        case .offset(let offset):
            guard offset >= snapshot.logStartOffset, offset <= snapshot.uncommittedEnd else {
                throw Fault(
                    LogError.offsetOutOfRange(
                        offset,
                        valid: snapshot.logStartOffset.rawValue..<snapshot.uncommittedEnd.rawValue),
                    of: name)
            }
            found.offset = offset
        case .last(let count):
            found.offset = try await offset(ofLast: count, in: snapshot, isolation: isolation)
        case .timestamp(let timestamp):
            let record = try await inspect(snapshot) { log, sizeMax throws(UnifiedLogError) in
                try log.firstRecord(atOrAfter: timestamp, inflatedSizeMax: sizeMax)
            }
            if let record {
                found.offset = record.offset
                found.timestamp = record.timestamp
            }
        }
        return found
    }

    /// The record with the highest timestamp, the first by offset among equals; `nil` without
    /// records.
    public func recordWithMaxTimestamp() async throws(Fault) -> (
        offset: Offset, timestamp: Timestamp
    )? {
        try await recordWithMaxTimestamp(isolation: .committed)
    }

    /// The record with the highest timestamp up to the end for a kind of reader.
    package func recordWithMaxTimestamp(isolation: Isolation) async throws(Fault) -> (
        offset: Offset, timestamp: Timestamp
    )? {
        try await inspect { snapshot, sizeMax throws(UnifiedLogError) in
            try snapshot.limited(to: isolation).recordWithMaxTimestamp(inflatedSizeMax: sizeMax)
        }
    }

    /// Runs a query that decompresses batches; after a failure it runs again in turn, with the highest limit.
    package func inspect<Value: Sendable>(
        _ body:
            @escaping @Sendable (UnifiedLog, _ inflatedSizeMax: Int) throws(UnifiedLogError) ->
            Value
    ) async throws(Fault) -> Value {
        try await inspect(snapshot(), body)
    }

    /// Runs such a query on a given snapshot.
    package func inspect<Value: Sendable>(
        _ snapshot: LogSnapshot,
        _ body: @escaping @Sendable (UnifiedLog, Int) throws(UnifiedLogError) -> Value
    ) async throws(Fault) -> Value {
        let small = try await query(snapshot) { log throws(UnifiedLogError) -> Value? in
            do throws(UnifiedLogError) {
                return .some(try body(log, DecompressionQueue.inlineSizeMax))
            } catch {
                switch error {
                case .needsBucket, .bucketUnavailable, .objectUnreadable: throw error
                // The limit may be the cause.
                case .local, .objectLost: return nil
                }
            }
        }
        if let small { return small }
        let (id, sizeMax) = (LogID(group), RecordBatch.openedSizeMax)
        var result = try await disk.decompression.run {
            Result { () throws(UnifiedLogError) in
                try body(UnifiedLog(snapshot, of: id, from: nil), sizeMax)
            }
        }
        if case .failure(.needsBucket) = result, let remote = disk.remote,
            let queue = disk.remoteDecompression
        {
            result = try await queue.run {
                Result { () throws(UnifiedLogError) in
                    try body(UnifiedLog(snapshot, of: id, from: remote.cache), sizeMax)
                }
            }
        }
        return try result.mapError(readFault).get()
    }

    /// The records that retention would delete at once under other limits.
    package func forecast(under limits: RetentionForecast.Limits) async throws(Fault)
        -> RetentionForecast
    {
        try await query(snapshot()) { [now = disk.clock.now] log throws(UnifiedLogError) in
            try log.forecast(under: limits, now: now)
        }
    }

    /// The term of the batch that holds an offset; `nil` if no batch does, as at the end.
    public func term(at offset: Offset) async throws(Fault) -> Term? {
        try await query(snapshot()) { log throws(UnifiedLogError) in try log.term(at: offset) }
    }

    /// The end offset of the records up to and including a term.
    ///
    /// Returns the highest such term that has records, and the first offset of a later term, or the
    /// high watermark.
    public func endOffset(
        ofTerm term: Term
    ) async throws(Fault) -> (term: Term, offset: Offset) {
        try await query(snapshot()) { log throws(UnifiedLogError) in try log.endOffset(ofTerm: term)
        }
    }
}
