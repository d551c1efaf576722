// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import KafkaProtocol
internal import Participation
internal import Records
internal import TransactionCore

/// DescribeTransactions and ListTransactions: the transactional ids that this server coordinates (KIP-664).
extension RequestHandlers {
    func describeTransactions(
        _ request: DescribeTransactionsRequest, _ context: RequestContext
    ) async -> DescribeTransactionsResponse {
        var response = DescribeTransactionsResponse()
        // Describe each id once: repeats would inflate the response.
        var seen: Set<[UInt8]> = []
        for id in request.transactionalIds where seen.insert(Array(id.utf8)).inserted {
            var row = DescribeTransactionsResponse.DescribedTransaction()
            row.transactionalId = id
            do throws(Refusal) {
                let state = try await state(of: transaction(id, for: .describe, context))
                row.transactionState = state.phase.rawValue
                row.transactionTimeoutMs = state.timeout
                row.transactionStartTimeMs = state.current?.startTime.rawValue ?? -1
                (row.producerId, row.producerEpoch) = (state.producer.id, state.producer.epoch)
                row.topics = context.scope.partitions(among: state.current?.participants ?? []).map
                { found in
                    var topic = DescribeTransactionsResponse.TopicData()
                    (topic.topic, topic.partitions) = found
                    return topic
                }
            } catch {
                row.errorCode = error.code
            }
            response.transactionStates.append(row)
        }
        return response
    }

    private func state(of transaction: TransactionHandle) async throws(Refusal) -> TransactionState
    {
        do throws(TransactionError) {
            if let state = try await transaction.localState() { return state }
        } catch {
            throw Refusal(
                KafkaErrorCode(error), "this server is not the coordinator of the transactional id")
        }
        throw Refusal(.transactionalIdNotFound, "unknown transactional id")
    }

    /// The states of Kafka that no id has here.
    private static let otherStates = ["Dead", "PrepareEpochFence"]

    func listTransactions(_ request: ListTransactionsRequest, _ context: RequestContext) async
        -> ListTransactionsResponse
    {
        var response = ListTransactionsResponse()
        let (states, producers) = (Set(request.stateFilters), Set(request.producerIdFilters))
        response.unknownStateFilters = states.subtracting(
            TransactionState.Phase.allCases.map(\.rawValue)
        )
        .subtracting(Self.otherStates).sorted()
        let (now, duration) = (broker.clusterTime, request.durationFilter)
        do throws(TransactionError) {
            let found = try await context.scope.localTransactions { state in
                (states.isEmpty || states.contains(state.phase.rawValue))
                    && (producers.isEmpty || producers.contains(state.producer.id))
                    && (duration < 0
                        || state.current.map { now.milliseconds(since: $0.startTime) > duration }
                            == true)
            }
            response.transactionStates = found.map { description in
                var row = ListTransactionsResponse.ListedTransaction()
                row.transactionalId = description.id.text
                row.producerId = description.state.producer.id
                row.transactionState = description.state.phase.rawValue
                return row
            }
        } catch {
            response.errorCode = KafkaErrorCode(error)
        }
        return response
    }
}
