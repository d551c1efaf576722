// SPDX-License-Identifier: Apache-2.0

internal import HostCore
internal import KafkaProtocol
internal import Records

/// The outcomes of the transactions in one partition of a `read_committed` fetch response (KIP-98).
///
/// They hold for the response's batches whether or not the source still has the markers.
struct TransactionOutcomes {
    /// The source's last stable offset; the outcomes of later batches are unknown.
    let end: Offset
    /// The aborted transactions that begin after the batches so far, the earliest first.
    private var upcoming: ArraySlice<FetchResponse.AbortedTransaction>
    /// The producers that are inside an aborted transaction.
    private var aborting: Set<Int64> = []

    /// Takes the response's last stable offset and its list of aborted transactions.
    init(before end: Offset, aborted: [FetchResponse.AbortedTransaction]) {
        self.end = end
        upcoming = aborted.sorted { $0.firstOffset < $1.firstOffset }[...]
    }

    /// Takes the response's next batch, and returns whether it holds aborted records.
    mutating func isAborted(_ batch: SourceBatch) -> Bool {
        while let begun = upcoming.first, begun.firstOffset < batch.offsets.upperBound.rawValue {
            aborting.insert(begun.producerId)
            upcoming.removeFirst()
        }
        guard let buffer = batch.buffer else { return false }
        let header = unsafe BatchHeader(reading: buffer.bytes)
        guard header.attributes.isControl else {
            return header.attributes.isTransactional && aborting.contains(header.producerID)
        }
        if unsafe TransactionOutcome(marker: buffer.bytes) == .abort {
            aborting.remove(header.producerID)
        }
        return false
    }
}
