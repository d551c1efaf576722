// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Faults
internal import Records

/// The memory that decoding the batches of a read may take, in bytes.
struct DecodingLimits {
    /// The memory of the messages, above which no further batch is begun.
    var memory: Int
    /// The decompressed size of one batch.
    var batchSize: Int
}

/// The messages that carry the first records of a read, or all of them.
struct ReadMessages<Message: Sendable>: Sendable {
    /// The memory of a decoded record beside its bytes.
    private static var recordOverhead: Int { 192 }

    var messages: [Message] = []
    /// The size of the encoded messages, in bytes.
    var size = 0
    private(set) var recordCount = 0
    /// The first offset that was left out, and the stored bytes before its batch; `nil` if none was.
    private(set) var rest: (offset: Offset, storedSize: Int)?

    /// The memory of the messages and their encoding.
    var memorySize: Int { 2 * size + recordCount * Self.recordOverhead }

    /// Whether the first batch with records decompresses to more than its limit.
    var needsLargerBatchSize: Bool { rest != nil && recordCount == 0 }

    init() {}

    /// Decodes records, as far as the limits allow.
    ///
    /// - Parameter add: Adds a record to the messages and returns its size, or returns `nil` to stop.
    init(
        decoding fetched: FetchedBatches, from start: Offset, within limits: DecodingLimits,
        add: (RecordView, UnsafeRawBufferPointer, BatchHeader, inout [Message]) -> Int?
    ) throws(Fault) {
        var storedSize = 0
        var goesOn = true
        try fetched.forEachBatch { batch throws(Fault) in
            guard goesOn else { return }
            let base = BatchHeader(reading: batch).baseOffset
            guard recordCount == 0 || memorySize < limits.memory else {
                rest = (base, storedSize)
                goesOn = false
                return
            }
            let memoryMax = memorySize + limits.memory
            let fits = try BatchOpener.forEachRecord(
                in: batch, from: start, sizeMax: limits.batchSize
            ) { view, records, header in
                // Decoded, tiny records take many times their size, so their batch is read again.
                guard memorySize < memoryMax + 2 * records.count else {
                    rest = (base.advanced(by: Int(view.offsetDelta)), storedSize)
                    goesOn = false
                    return false
                }
                guard let added = add(view, records, header, &messages) else {
                    goesOn = false
                    return false
                }
                size += added
                recordCount += 1
                return true
            }
            if !fits {
                rest = (base, storedSize)
                goesOn = false
            }
            storedSize += batch.count
        }
    }
}
