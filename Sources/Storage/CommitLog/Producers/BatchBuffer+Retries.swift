// SPDX-License-Identifier: Apache-2.0

package import Records

// A batch that a topic refuses now may have been stored under earlier settings, or at an earlier time. Its
// producer must then get the offset, or it would report stored records as failed. So the batch's header goes
// to the log alone, in the batch's place; the log answers it as a duplicate or refuses it, and never stores it.
extension BatchBuffer {
    /// Whether bytes begin with the header of an idempotent producer's batch.
    package static func mayBeRetry(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard bytes.count >= BatchHeader.size else { return false }
        return unsafe BatchHeader(reading: bytes).producerID >= 0
    }

    /// The header alone; `nil` unless the batch is intact and comes from an idempotent producer.
    package func headerOfRetry(isTransactional: Bool) -> BatchBuffer? {
        // The caller has an error for the batch already.
        guard unsafe Self.mayBeRetry(bytes),
            unsafe (try? RecordBatch.checkHeader(
                bytes, sizeMax: .max, isTransactional: isTransactional)) != nil
        else { return nil }
        return unsafe BatchBuffer(
            copying: UnsafeRawBufferPointer(rebasing: bytes[..<BatchHeader.size]))
    }

    /// Whether this is a ``headerOfRetry(isTransactional:)``; every batch of a producer has a record.
    package var isHeaderOnly: Bool { count == BatchHeader.size }
}
