// SPDX-License-Identifier: Apache-2.0

package import Records

extension FetchedBatches {
    /// Copies some of the records, in order, and passes each to `body` until that returns `false`.
    ///
    /// - Parameter isWanted: Selects by offset, and by the size of the encoded record in bytes.
    package func forEachRecord(
        inflatedSizeMax: Int, where isWanted: (Offset, Int) -> Bool, _ body: (Record) -> Bool
    ) throws(BatchError) {
        var continues = true
        try unsafe forEachBatch { batch throws(BatchError) in
            let header = unsafe BatchHeader(reading: batch)
            guard continues, header.recordCount > 0, !header.attributes.isControl else { return }
            try unsafe BatchContent.withRecords(
                RecordBatch.records(of: batch), of: header, sizeMax: inflatedSizeMax
            ) { records throws(BatchError) in
                var cursor = unsafe RecordCursor(records)
                while continues, let view = try cursor.next() {
                    let offset = header.baseOffset.advanced(by: Int(view.offsetDelta))
                    guard isWanted(offset, view.range.count) else { continue }
                    continues = body(unsafe Record(view, in: records, header: header))
                }
            }
        }
    }
}
