// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Faults
internal import LogAPI
internal import Records

/// Extracts the batch from a produce request, which holds records or an encoded batch.
enum BatchRequest {
    /// The batch of a unary request.
    static func batch(
        of request: Cordwood_V1_ProduceRequest, sizeMax: Int, now: Timestamp
    ) throws(Fault) -> BatchBuffer {
        do {
            return try BatchBuffer.carried(
                by: request.records, or: request.encodedBatch,
                sizeMax: limit(for: request.encodedBatch, sizeMax),
                defaultTimestamp: now)
        } catch {
            throw fault(error)
        }
    }

    /// The batch of one request in a stream.
    static func batch(
        of request: Cordwood_V1_ProduceStreamRequest, sizeMax: Int, now: Timestamp
    ) throws(Fault) -> BatchBuffer {
        do {
            return try BatchBuffer.carried(
                by: request.records, or: request.encodedBatch,
                sizeMax: limit(for: request.encodedBatch, sizeMax),
                defaultTimestamp: now)
        } catch {
            throw fault(error)
        }
    }

    /// The limit for the copy of a batch; the partition itself refuses one that it may have stored before.
    private static func limit(for encoded: some Collection<UInt8>, _ sizeMax: Int) -> Int {
        guard encoded.count > sizeMax else { return sizeMax }
        let header = Array(encoded.prefix(BatchHeader.size))
        return header.withUnsafeBytes { BatchBuffer.mayBeRetry($0) } ? encoded.count : sizeMax
    }

    private static func fault(_ error: PayloadError) -> Fault {
        switch error {
        case .empty: Fault(.invalidArgument, "the request has neither records nor a batch")
        case .both: Fault(.invalidArgument, "the request has both records and a batch")
        case .tooLarge(let size, let limit):
            Fault(
                .batchTooLarge, "the batch has at least \(size) bytes, the limit is \(limit)",
                hint: "Send smaller records or batches, or raise max.message.bytes of the topic.")
        }
    }
}
