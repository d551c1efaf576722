// SPDX-License-Identifier: Apache-2.0

internal import KafkaProtocol
internal import Synchronization

/// The partitions whose batches were last refused on a connection with a retriable error.
///
/// A batch that was pipelined behind one of them meets a gap in its sequence, which the retry will
/// close. After OUT_OF_ORDER_SEQUENCE_NUMBER, librdkafka would raise its epoch instead, and store
/// the batches with an unknown outcome a second time. So such a batch gets a retriable error too.
final class RetriedBatches: Sendable {
    /// The batches of a partition that an idempotent producer may have in flight behind one.
    ///
    /// Any number of other requests can lie between them.
    private static let window = 4

    /// The refusals that are kept; librdkafka has one batch in each request.
    private static let countMax = 16

    /// The latest refusals, with hashes in place of the names, whose length a client chooses.
    private let refused = Mutex<[(partition: Int, gapsLeft: Int)]>([])

    /// Notes the failure of a batch, and returns the code for the response.
    @discardableResult
    func code(for failure: KafkaErrorCode, of partition: String) -> KafkaErrorCode {
        let hash = partition.hashValue
        return refused.withLock { refused in
            let place = refused.firstIndex { $0.partition == hash }
            switch failure {
            case .outOfOrderSequenceNumber:
                // A gap that stays is reported to a later attempt.
                guard let place, refused[place].gapsLeft > 0 else { return failure }
                refused[place].gapsLeft -= 1
                return .notEnoughReplicas
            case .notLeaderOrFollower, .requestTimedOut, .kafkaStorageError, .notEnoughReplicas,
                .unknownTopicOrPartition:
                if let place { refused.remove(at: place) }
                if refused.count == Self.countMax { refused.removeFirst() }
                refused.append((hash, Self.window))
                return failure
            default: return failure
            }
        }
    }
}
