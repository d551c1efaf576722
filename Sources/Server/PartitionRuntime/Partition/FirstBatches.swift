// SPDX-License-Identifier: Apache-2.0

internal import Records

/// The producers that have to send their first batch again, because its schema was undecided.
///
/// A log takes any sequence number from a producer that it does not know. So the batches that are
/// already in flight would overtake the first one.
struct FirstBatches {
    /// Milliseconds for which a retry is awaited; it may go to another leader instead.
    private static let waitMax: Int64 = 10_000
    /// The most producers that are awaited; further ones are not held up.
    private static let countMax = 256

    private var deadlines: [Int64: Int64] = [:]

    /// Notes a validated batch; returns whether it would overtake its producer's first one.
    mutating func isEarly(_ header: BatchHeader, isUndecided: Bool, at now: Int64) -> Bool {
        guard header.producerID >= 0, isUndecided || !deadlines.isEmpty else { return false }
        deadlines = deadlines.filter { now < $0.value }
        guard header.baseSequence == 0 else { return deadlines[header.producerID] != nil }
        deadlines[header.producerID] = nil
        if isUndecided, deadlines.count < Self.countMax {
            deadlines[header.producerID] = now + Self.waitMax
        }
        return false
    }
}
