// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import ClusterCore
internal import Faults
internal import Records

/// The level of confirmation that an operator has given for a change of the bucket.
package enum OperatorConsent: Sendable {
    /// Nothing is changed.
    case preview
    /// The change is made unless records would be lost.
    case confirmed
    /// The change is made even if records are lost.
    case acceptingLoss
}

/// The preview of a change of the bucket, which an operator sees before confirming it.
package struct BucketPlan: Sendable, Equatable {
    /// A range of a partition's offsets that the change would lose, since no other copy is known.
    package struct Loss: Sendable, Equatable {
        package var topic: String
        package var partition: Int
        package var offsets: Range<Int64>
    }

    /// The maximum number of lost offset ranges that an error message lists.
    private static let listedLossesMax = 3

    /// Sentences that tell the operator what the change does; empty if there is nothing to change.
    package var effects: [String] = []
    package var losses: [Loss] = []
    /// The remaining milliseconds for which other clusters must be watched before they count as
    /// stopped.
    package var watchTime: Int64 = 0

    /// Returns whether to make the change now.
    ///
    /// Throws if the operator has confirmed a change that loses records, but has not accepted the
    /// loss.
    ///
    /// - Parameter alternative: A hint on how to keep the records.
    func isApproved(by consent: OperatorConsent, alternative: String) throws(Fault) -> Bool {
        guard consent == .confirmed, !losses.isEmpty else {
            return consent != .preview && !effects.isEmpty
        }
        let named = losses.prefix(Self.listedLossesMax).map {
            "offsets \($0.offsets.lowerBound) to \($0.offsets.upperBound - 1) of "
                + "\($0.topic)-\($0.partition)"
        }
        let more = losses.count > named.count ? ["\(losses.count - named.count) more ranges"] : []
        throw Fault(
            .notConfirmed, "records would be lost: " + (named + more).joined(separator: ", "),
            hint: "\(alternative) To give them up, add --accept-loss.")
    }
}

extension RestorePoint {
    /// The end offset of each partition in the restore point; 0 for a partition without an archive.
    var endOffsets: [LogID: Offset] {
        Dictionary(partitions.map { ($0.log, $0.end) }) { _, later in later }
    }

    /// Returns, for each partition, the offsets that this restore point has beyond the given end
    /// offset.
    ///
    /// The result is sorted by topic and partition.
    func offsets(beyond ends: [LogID: Offset]) -> [BucketPlan.Loss] {
        let names = Dictionary(state.topics.map { ($0.id, $0.name) }) { first, _ in first }
        return partitions.compactMap { row -> BucketPlan.Loss? in
            let first = max(row.start, ends[row.log] ?? .zero)
            guard first < row.end, let name = names[row.log.topic] else { return nil }
            return BucketPlan.Loss(
                topic: name, partition: Int(row.log.partition),
                offsets: first.rawValue..<row.end.rawValue)
        }.sorted { ($0.topic, $0.partition) < ($1.topic, $1.partition) }
    }
}
