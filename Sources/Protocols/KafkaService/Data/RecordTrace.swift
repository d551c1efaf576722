// SPDX-License-Identifier: Apache-2.0

internal import Records
internal import Traces

extension TraceContext {
    /// The context in the headers of a batch's first record; `nil` if there is none, or if the batch is
    /// compressed.
    ///
    /// Batches are not opened for a trace.
    init?(ofFirstRecordIn batch: BatchBuffer) {
        let header = BatchHeader(reading: batch.bytes)
        guard header.attributes.codec == CompressionCodec.none else { return nil }
        let records = UnsafeRawBufferPointer(rebasing: batch.bytes[BatchHeader.size...])
        var cursor = RecordCursor(records)
        var first: RecordView?
        do throws(BatchError) {
            first = try cursor.next()
        } catch {
            // The partition refuses the batch.
            return nil
        }
        guard let first, first.headerCount > 0 else { return nil }
        let headers = Record(first, in: records, header: header).headers
        func value(of name: String) -> [UInt8]? { headers.first { $0.name == name }?.value }
        guard let parent = value(of: TraceContext.header), var context = TraceContext(parent)
        else { return nil }
        context.state = value(of: TraceState.header).flatMap { TraceState($0) }
        self = context
    }
}
