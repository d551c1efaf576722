// SPDX-License-Identifier: Apache-2.0

internal import Records

/// The producers that have to send a batch again, because its schema was undecided.
///
/// A log takes any sequence number from a producer that it does not know, or has forgotten. So the
/// batches that are already in flight would overtake the refused one.
struct FirstBatches {
    /// Milliseconds for which a retry is awaited; it may go to another leader instead.
    private static let waitMax: Int64 = 10_000
    /// The most producers that are awaited; further ones are not held up.
    private static let countMax = 256

    /// The first undecided batch of each producer.
    private var awaited: [Int64: (epoch: Int16, sequence: Int32, deadline: Int64)] = [:]

    /// Notes a validated batch; returns whether it would overtake an undecided one of its producer.
    mutating func isEarly(_ header: BatchHeader, isUndecided: Bool, at now: Int64) -> Bool {
        guard header.producerID >= 0, isUndecided || !awaited.isEmpty else { return false }
        awaited = awaited.filter { now < $0.value.deadline }
        if let first = awaited[header.producerID], first.epoch == header.producerEpoch {
            if header.baseSequence > first.sequence { return true }
            if header.baseSequence < first.sequence, !isUndecided { return false }
        }
        awaited[header.producerID] = nil
        if isUndecided, awaited.count < Self.countMax {
            awaited[header.producerID] = (
                header.producerEpoch, header.baseSequence, now + Self.waitMax
            )
        }
        return false
    }
}
