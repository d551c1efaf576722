// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
public import Faults
internal import HostCore
public import Records
internal import Threading

/// Queries of a partition's log that may wait for the disk, and so run on reader threads.
extension Partition {
    /// The record with the highest timestamp, the first by offset among equals; `nil` without
    /// records.
    public func recordWithMaxTimestamp() async throws(Fault) -> (
        offset: Offset, timestamp: Timestamp
    )? {
        try await query { snapshot throws(LogError) in
            try snapshot.recordWithMaxTimestamp(inflatedSizeMax: RecordBatch.openedSizeMax)
        }
    }

    /// The term of the batch that holds an offset; `nil` if no batch does, as at the end.
    public func term(at offset: Offset) async throws(Fault) -> Term? {
        try await query { snapshot throws(LogError) in try snapshot.term(at: offset) }
    }

    /// The end offset of the records up to and including a term.
    ///
    /// Returns the highest such term that has records, and the first offset of a later term, or the
    /// high watermark.
    public func endOffset(
        ofTerm term: Term
    ) async throws(Fault) -> (term: Term, offset: Offset) {
        try await query { snapshot throws(LogError) in try snapshot.endOffset(ofTerm: term) }
    }

    private func query<Value: Sendable>(
        _ body: @escaping @Sendable (LogSnapshot) throws(LogError) -> Value
    ) async throws(Fault) -> Value {
        let snapshot = try snapshot()
        return try await disk.readers.run { () throws(Fault) in
            do throws(LogError) {
                return try body(snapshot)
            } catch {
                throw self.readFault(for: error)
            }
        }
    }
}
