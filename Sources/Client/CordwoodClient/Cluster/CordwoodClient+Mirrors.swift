// SPDX-License-Identifier: Apache-2.0

internal import LogAPI
package import Records

/// Committed records of one partition at the source of a mirror.
package struct SourceRecords: Sendable {
    /// The source's log start offset.
    package var start: Offset
    /// The offset before which the source has no open transaction.
    package var end: Offset
    /// The offset at which the next read continues.
    package var next: Offset
    package var records: [Record]

    package init(start: Offset, end: Offset, next: Offset, records: [Record]) {
        self.start = start
        self.end = end
        self.next = next
        self.records = records
    }
}

extension CordwoodClient {
    /// Reads from the source's side of a mirror's topic; the source's log start applies if it is later
    /// than `offset`.
    package func readSource(of topic: String, partition: Int, from offset: Offset)
        async throws(CordwoodError) -> SourceRecords
    {
        var request = Cordwood_V1_ReadMirrorSourceRequest()
        request.topic = topic
        request.partition = try partitionNumber(partition)
        request.offset = offset.rawValue
        let response = try await read(request, timeout: .mirrorOperation)
        let start = Offset(response.start)
        let wanted = max(offset, start)..<Offset(Int64.max)
        let batches = try response.batchBytes.withUnsafeBytes { bytes in
            Result { () throws(CordwoodError) in try BatchDecoder.batches(in: bytes, wanted: wanted)
            }
        }.get()
        return SourceRecords(
            start: start, end: Offset(response.end), next: Offset(response.next),
            records: batches.flatMap(\.records))
    }
}
