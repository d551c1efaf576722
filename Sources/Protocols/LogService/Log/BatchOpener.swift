// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import CommitLog
internal import Faults
internal import Records

/// Iterates over the records of a batch, and decompresses them if necessary.
enum BatchOpener {
    /// Calls a function for each record from an offset on, until it returns `false`.
    ///
    /// - Throws: ``ErrorCode/dataLoss`` for damaged records, ``ErrorCode/unsupportedCompression``
    ///   for an unsupported codec.
    static func forEachRecord(
        in batch: UnsafeRawBufferPointer, from start: Offset,
        _ body: (RecordView, UnsafeRawBufferPointer, BatchHeader) -> Bool
    ) throws(Fault) {
        let header = BatchHeader(reading: batch)
        let last = header.baseOffset.rawValue &+ Int64(header.lastOffsetDelta)
        guard !header.attributes.isControl, last >= start.rawValue else { return }
        try withRecords(of: batch, header) { records throws(Fault) in
            var cursor = RecordCursor(records)
            while let view = try next(&cursor, header) {
                guard header.baseOffset.rawValue &+ Int64(view.offsetDelta) >= start.rawValue
                else { continue }
                guard body(view, records, header) else { return }
            }
        }
    }

    /// Calls a function with the batch's uncompressed records.
    private static func withRecords(
        of batch: UnsafeRawBufferPointer, _ header: BatchHeader,
        _ body: (UnsafeRawBufferPointer) throws(Fault) -> Void
    ) throws(Fault) {
        let records = RecordBatch.records(of: batch)
        guard header.attributes.codec != CompressionCodec.none else { return try body(records) }
        let opened: [UInt8]
        do {
            opened = try BatchContent.inflate(
                records, of: header, sizeMax: RecordBatch.openedSizeMax)
        } catch {
            throw fault(error, header)
        }
        // `withUnsafeBytes` erases the type of errors, so pass them as a `Result`.
        let result = opened.withUnsafeBytes { bytes in
            Result { () throws(Fault) in try body(bytes) }
        }
        try result.get()
    }

    private static func fault(_ error: BatchError, _ header: BatchHeader) -> Fault {
        let message =
            "the batch at offset \(header.baseOffset.rawValue) cannot be decompressed: \(error)"
        switch error {
        case .unsupportedCodec, .missingLibrary, .decompression(.overLimit):
            return Fault(
                .unsupportedCompression, message,
                hint: "read it with `encoded` and decompress it in the client")
        default:
            return Fault(.dataLoss, message)
        }
    }

    private static func next(
        _ cursor: inout RecordCursor, _ header: BatchHeader
    ) throws(Fault) -> RecordView? {
        do {
            return try cursor.next()
        } catch {
            throw Fault(
                .dataLoss,
                "the batch at offset \(header.baseOffset.rawValue) is invalid: \(error)")
        }
    }
}
