// SPDX-License-Identifier: Apache-2.0

internal import Compression
public import Records

extension BatchContent {
    /// Checks a producer's whole batch, including its records, and repairs its derived fields.
    ///
    /// Like Kafka, the server computes the fields that follow from the rest of a batch, since some
    /// producers set them wrongly: the maximum timestamp, the records' offsets, and unused
    /// attribute bits. A correct batch is left unchanged.
    ///
    /// - Parameters:
    ///   - batch: Exactly one batch.
    ///   - sizeMax: The maximum size of a batch in bytes.
    ///   - codec: The codec for the stored records; `nil` to keep the producer's.
    /// - Returns: The batch to store: `batch` itself, changed in place, or a new one if its records
    ///   had to be encoded again.
    public static func accept(
        _ batch: BatchBuffer, sizeMax: Int, packedBy codec: CompressionCodec? = nil
    ) throws(BatchError) -> BatchBuffer {
        let result = try accept(batch, sizeMax: sizeMax, packedBy: codec, rules: RecordRules())
        guard case .success(let accepted) = result else {
            preconditionFailure("a violation without a rule")
        }
        return accepted
    }

    /// Checks a batch like ``accept(_:sizeMax:packedBy:)``, and its records against a topic's rules.
    ///
    /// - Parameter inflatedSizeMax: Lowers the limit of the decompressed size.
    package static func accept(
        _ batch: BatchBuffer, sizeMax: Int, packedBy codec: CompressionCodec?, rules: RecordRules,
        isTransactional: Bool = false, inflatedSizeMax: Int = .max
    ) throws(BatchError) -> Result<BatchBuffer, RecordRules.Violations> {
        let header = try unsafe RecordBatch.checkHeader(
            batch.bytes, sizeMax: sizeMax, isTransactional: isTransactional)
        return try unsafe withRecords(
            RecordBatch.records(of: batch.bytes), of: header,
            sizeMax: min(openedSizeMax(sizeMax), inflatedSizeMax)
        ) { records throws(BatchError) in
            let summary = try unsafe RecordBatch.summarize(records, of: header)
            if let violations = try unsafe rules.violations(in: records, of: header, summary) {
                return .failure(violations)
            }
            let attributes = BatchAttributes(
                codec: codec ?? header.attributes.codec ?? CompressionCodec.none
            ).with(isTransactional: isTransactional)
            var result = batch
            if let codec = attributes.codec,
                codec != header.attributes.codec || summary.firstIrregular != nil
            {
                let section = try unsafe pack(
                    records, isRegular: summary.firstIrregular == nil, codec)
                result = BatchBuffer(headerOf: batch, records: section)
                guard result.count <= sizeMax else {
                    throw .tooLarge(size: result.count, limit: sizeMax)
                }
            } else if attributes == header.attributes, summary.maxTimestamp == header.maxTimestamp {
                return .success(batch)
            }
            unsafe BatchHeader.seal(
                result.mutableBytes, attributes: attributes, maxTimestamp: summary.maxTimestamp)
            return .success(result)
        }
    }

    /// Compresses checked records, renumbering them first if their offsets are irregular.
    static func pack(
        _ records: UnsafeRawBufferPointer, isRegular: Bool, _ name: CompressionCodec
    ) throws(BatchError) -> [UInt8] {
        guard isRegular else {
            let renumbered = try unsafe RecordBatch.renumbered(records)
            // Wrap the error in a `Result`, since `withUnsafeBytes` does not preserve its type.
            return try unsafe renumbered.withUnsafeBytes { bytes in
                Result { () throws(BatchError) in
                    try unsafe pack(bytes, isRegular: true, name)
                }
            }.get()
        }
        guard let codec = Codec(rawValue: name.rawValue) else {
            throw .unsupportedCodec(name.rawValue)
        }
        do throws(CompressionError) {
            return try unsafe codec.compress(records)
        } catch {
            guard case .unsupported = error, let package = codec.debianPackage else {
                throw .outOfMemory
            }
            throw .missingLibrary(of: name, package: package)
        }
    }
}

extension BatchBuffer {
    /// Creates a batch from another one's header, to be sealed by the caller, and new records.
    fileprivate convenience init(headerOf other: BatchBuffer, records: [UInt8]) {
        self.init(capacity: BatchHeader.size + records.count)
        unsafe room.copyMemory(
            from: UnsafeRawBufferPointer(rebasing: other.bytes[..<BatchHeader.size]))
        unsafe records.withUnsafeBytes { records in
            unsafe UnsafeMutableRawBufferPointer(rebasing: room[BatchHeader.size...])
                .copyMemory(from: records)
        }
        setCount(BatchHeader.size + records.count)
    }
}
