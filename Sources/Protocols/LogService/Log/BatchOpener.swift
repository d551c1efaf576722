// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import CommitLog
internal import Faults
internal import Records

/// Iterates over the records of a batch, and decompresses them if necessary.
enum BatchOpener {
    /// Calls a function for each record from an offset on, until it returns `false`.
    ///
    /// - Returns: `false`, without any call, if the decompressed records exceed `sizeMax` but not the
    ///   limit of all stored batches.
    /// - Throws: ``ErrorCode/dataLoss`` for damaged records, ``ErrorCode/unsupportedCompression``
    ///   for an unsupported codec.
    static func forEachRecord(
        in batch: UnsafeRawBufferPointer, from start: Offset, sizeMax: Int,
        _ body: (RecordView, UnsafeRawBufferPointer, BatchHeader) -> Bool
    ) throws(Fault) -> Bool {
        let header = BatchHeader(reading: batch)
        let last = header.baseOffset.rawValue &+ Int64(header.lastOffsetDelta)
        guard !header.attributes.isControl, last >= start.rawValue else { return true }
        return try withRecords(of: batch, header, sizeMax: sizeMax) { records throws(Fault) in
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
        of batch: UnsafeRawBufferPointer, _ header: BatchHeader, sizeMax: Int,
        _ body: (UnsafeRawBufferPointer) throws(Fault) -> Void
    ) throws(Fault) -> Bool {
        let records = RecordBatch.records(of: batch)
        guard header.attributes.codec != CompressionCodec.none else {
            try body(records)
            return true
        }
        let opened: [UInt8]
        do {
            opened = try BatchContent.inflate(
                records, of: header, sizeMax: min(sizeMax, RecordBatch.openedSizeMax))
        } catch {
            if case .decompression(.overLimit) = error, sizeMax < RecordBatch.openedSizeMax {
                return false
            }
            throw fault(error, header)
        }
        // `withUnsafeBytes` erases the type of errors, so pass them as a `Result`.
        let result = opened.withUnsafeBytes { bytes in
            Result { () throws(Fault) in try body(bytes) }
        }
        try result.get()
        return true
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
