// SPDX-License-Identifier: Apache-2.0

internal import Logging
internal import Participation
internal import Records
internal import TransactionCore

extension TransactionObservation {
    /// Writes the event to the server's log, unless it is a producer's own decision.
    func log(to logger: Logger) {
        switch self {
        case .decided(_, _, .producer): break
        case .decided(let id, _, let decider):
            logger.info(
                "transaction aborted",
                metadata: ["transactional_id": "\(id)", "cause": "\(decider.rawValue)"])
        case .orphanEnded(let transaction, let outcome, let participant):
            logger.warning(
                """
                ended a transaction unknown to its coordinator; its other partitions and groups \
                may have a different outcome
                """,
                metadata: [
                    "transactional_id": "\(transaction.id)",
                    "producer_id": "\(transaction.producer.id)",
                    "outcome": "\(outcome)", "participant": "\(participant)",
                ])
        }
    }
}
