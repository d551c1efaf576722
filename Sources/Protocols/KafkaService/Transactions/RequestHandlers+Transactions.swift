// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import KafkaProtocol
internal import Participation
internal import Records
internal import TransactionCore

// The steps that the requests of transactional producers share.
extension RequestHandlers {
    /// Returns a transactional id for an operation, or throws the error of the whole request.
    func transaction(
        _ id: String, for operation: Operation, _ context: RequestContext
    ) throws(Refusal) -> TransactionHandle {
        do throws(Fault) {
            return try context.scope.transaction(id, for: operation)
        } catch {
            var refusal = Refusal(error)
            if error.code == .accessDenied {
                refusal.code = .transactionalIdAuthorizationFailed
            } else {
                note(refusal, of: id, context)
            }
            throw refusal
        }
    }

    /// The code of a coordinator's reply; logs an error that the client will not get over by a retry.
    ///
    /// - Parameter fencedSince: The first version of the request that knows `PRODUCER_FENCED`.
    func code(
        of reply: TransactionReply, for id: TransactionalID, fencedSince: Int16,
        _ context: RequestContext
    ) -> KafkaErrorCode {
        guard let error = reply.error else { return .none }
        if !error.isRetriable { note(Refusal(Fault(error, of: id)), of: id.text, context) }
        return error == .fenced && context.apiVersion < fencedSince
            ? .invalidProducerEpoch : KafkaErrorCode(error)
    }
}

extension KafkaErrorCode {
    /// Converts the error of a transaction's coordinator.
    init(_ error: TransactionError) {
        switch error {
        case .unavailable, .staleConnection: self = .coordinatorNotAvailable
        case .notCoordinator: self = .notCoordinator
        case .loading: self = .coordinatorLoadInProgress
        case .concurrent: self = .concurrentTransactions
        case .fenced: self = .producerFenced
        case .unknownProducer: self = .invalidProducerIdMapping
        case .invalidState: self = .invalidTxnState
        case .invalidTimeout: self = .invalidTransactionTimeout
        case .tooManyIDs, .tooManyParticipants: self = .policyViolation
        }
    }
}
