// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import KafkaProtocol
internal import Participation
internal import Records
internal import TransactionCore

/// EndTxn: commits or aborts a transaction; the response follows the durable decision.
extension RequestHandlers {
    /// Returns `nil` if the request may have been delayed into a later transaction.
    ///
    /// Its connection is closed then: a live client repeats it on a new one.
    func endTxn(_ request: EndTxnRequest, _ context: RequestContext) async -> EndTxnResponse? {
        var response = EndTxnResponse()
        let transaction: TransactionHandle
        do throws(Refusal) {
            transaction = try self.transaction(request.transactionalId, for: .write, context)
        } catch {
            response.errorCode = error.code
            return response
        }
        let producer = ProducerIdentity(id: request.producerId, epoch: request.producerEpoch)
        let outcome: TransactionOutcome = request.committed ? .commit : .abort
        let reply = await transaction.perform {
            context.apiVersion >= 5
                ? .endEpoch($0, producer, outcome)
                : .end($0, producer, outcome, over: context.connection)
        }
        guard reply.error != .staleConnection else { return nil }
        if case .producer(let next) = reply {
            (response.producerId, response.producerEpoch) = (next.id, next.epoch)
        }
        response.errorCode = code(of: reply, for: transaction.id, fencedSince: 2, context)
        return response
    }
}
