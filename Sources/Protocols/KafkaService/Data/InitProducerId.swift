// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import KafkaProtocol
internal import Participation
internal import Records
internal import TransactionCore

/// InitProducerId: assigns an id to an idempotent producer, or the next epoch to a transactional one (KIP-98).
extension RequestHandlers {
    func initProducerId(
        _ request: InitProducerIdRequest, _ context: RequestContext
    ) async -> InitProducerIdResponse {
        var response = InitProducerIdResponse()
        response.producerId = -1
        response.producerEpoch = -1
        if let transactionalID = request.transactionalId {
            do throws(Refusal) {
                let transaction = try transaction(transactionalID, for: .write, context)
                let stated = ProducerIdentity(id: request.producerId, epoch: request.producerEpoch)
                guard (stated.id < 0) == (stated.epoch < 0) else {
                    throw Refusal(
                        .invalidRequest, "specify both the producer id and the epoch, or neither")
                }
                let reply = await transaction.perform {
                    .initialize(
                        $0, timeout: request.transactionTimeoutMs,
                        stated: stated.id < 0 ? nil : stated)
                }
                if case .producer(let next) = reply {
                    (response.producerId, response.producerEpoch) = (next.id, next.epoch)
                }
                response.errorCode = code(of: reply, for: transaction.id, fencedSince: 4, context)
            } catch {
                response.errorCode = error.code
            }
            return response
        }
        do throws(Fault) {
            // Every call returns a new id with epoch 0, instead of the next epoch of an existing
            // id.
            response.producerId = try await context.scope.allocateProducerID()
            response.producerEpoch = 0
        } catch {
            note(Refusal(error), of: "a producer id", context)
            // Producers retry after this code; others make them look up a coordinator or fail.
            switch error.code {
            case .accessDenied: response.errorCode = .clusterAuthorizationFailed
            case .overloaded where broker.refusesProducers: response.errorCode = .policyViolation
            case .diskFull, .overloaded, .notLeader, .unreachable, .deadlineExceeded, .shuttingDown,
                .cancelled:
                response.errorCode = .coordinatorLoadInProgress
            default: response.errorCode = KafkaErrorCode(error)
            }
        }
        return response
    }
}
