// SPDX-License-Identifier: Apache-2.0

package import Records

// Readers of committed records skip aborted transactions: Kafka's clients by themselves, all others here.
extension FetchedBatches {
    /// The aborted transactions, each with the offset of its first batch among these.
    ///
    /// Kafka's clients drop a producer's batches from that offset to its next abort marker.
    package var abortedTransactions: [(producerID: Int64, firstOffset: Offset)] {
        guard !aborted.isEmpty, let lookup = abortedLookup() else { return [] }
        var found: [(producerID: Int64, firstOffset: Offset)] = []
        var listed: Set<Int64> = []
        for header in slices.lazy.map(header) {
            if header.attributes.isControl {
                listed.remove(header.producerID)
            } else if lookup.contains(header), listed.insert(header.producerID).inserted {
                found.append((header.producerID, header.baseOffset))
            }
        }
        return found
    }

    /// The batches with the records that a reader sees; ``nextOffset`` stays.
    package func filtered(for isolation: Isolation) -> FetchedBatches {
        guard let lookup = abortedLookup() else { return self }
        return keeping(
            slices.filter { slice in
                let header = header(slice)
                return !header.attributes.isControl
                    && (isolation == .uncommitted || !lookup.contains(header))
            })
    }

    /// The aborted ranges among the batches; `nil` if no batch is of a transaction.
    private func abortedLookup() -> AbortedRanges.Lookup? {
        slices.lazy.map(header).first { $0.attributes.isTransactional }
            .map { aborted.lookup(from: $0.baseOffset, to: nextOffset) }
    }
}
