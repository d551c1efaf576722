// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import HostCore
internal import KafkaProtocol
package import Records

/// The batches of a fetch response that a `read_committed` consumer gets (KIP-98).
package struct CommittedBatches: Sendable {
    /// The source's log start offset.
    package var start: Offset
    /// The source's last stable offset.
    package var end: Offset
    /// The offset at which the next read continues.
    package private(set) var next: Offset
    /// Whole batches without markers and aborted batches; the first may begin before the read does.
    package private(set) var bytes: [UInt8] = []
    /// The reservation of the response, which also covers `bytes`.
    var memoryReservation: (any Sendable)?

    /// The result of a read that has found no batches.
    init(at offset: Offset, start: Offset, end: Offset) {
        self.start = start
        self.end = end
        next = offset
    }

    /// Adds the committed batches among fetched records.
    ///
    /// - Parameter aborted: The aborted transactions that the response lists.
    mutating func append(
        _ records: UnsafeRawBufferPointer, aborted: [FetchResponse.AbortedTransaction]
    ) throws(Fault) {
        // A batch that begins before the offset is no sign of divergence here.
        let first = unsafe FetchedRecords.firstOffset(in: records) ?? next
        let fetched = unsafe FetchedRecords(
            records, after: max(.zero, min(first, next)), allowsCompaction: true)
        if fetched.batches.isEmpty, case .invalid(let reason) = fetched.rejection {
            throw Fault(.unexpectedAnswer, "at the source, \(reason)")
        }
        var outcomes = TransactionOutcomes(before: end, aborted: aborted)
        for batch in fetched.batches where batch.offsets.lowerBound < end {
            next = max(next, batch.offsets.upperBound)
            guard !outcomes.isAborted(batch), let buffer = batch.buffer,
                unsafe !BatchHeader(reading: buffer.bytes).attributes.isControl
            else { continue }
            unsafe bytes.append(contentsOf: buffer.bytes)
        }
    }
}
