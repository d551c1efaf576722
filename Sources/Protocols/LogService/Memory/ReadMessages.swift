// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Faults
internal import Records

/// The messages that carry the first batches of a read, or all of them.
struct ReadMessages<Message: Sendable>: Sendable {
    /// The memory of a decoded record beside its bytes.
    private static var recordOverhead: Int { 192 }

    var messages: [Message] = []
    /// The size of the encoded messages, in bytes.
    var size = 0
    private(set) var recordCount = 0
    /// The first batch that was left out, and the stored bytes before it; `nil` if none was.
    private(set) var rest: (offset: Offset, storedSize: Int)?

    /// The memory of the messages and their encoding.
    var memorySize: Int { 2 * size + recordCount * Self.recordOverhead }

    init() {}

    /// Decodes whole batches, as long as their messages take less than some memory.
    ///
    /// - Parameter add: Adds a record to the messages and returns its size, or returns `nil` to stop.
    init(
        decoding fetched: FetchedBatches, from start: Offset, memoryMax: Int,
        add: (RecordView, UnsafeRawBufferPointer, BatchHeader, inout [Message]) -> Int?
    ) throws(Fault) {
        var (storedSize, goesOn) = (0, true)
        try fetched.forEachBatch { batch throws(Fault) in
            guard goesOn else { return }
            guard recordCount == 0 || memorySize < memoryMax else {
                (rest, goesOn) = ((BatchHeader(reading: batch).baseOffset, storedSize), false)
                return
            }
            storedSize += batch.count
            try BatchOpener.forEachRecord(in: batch, from: start) { view, records, header in
                guard let added = add(view, records, header, &messages) else {
                    goesOn = false
                    return false
                }
                (size, recordCount) = (size + added, recordCount + 1)
                return true
            }
        }
    }
}
