// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore
internal import Coordinators
internal import Faults
internal import HostCore
internal import Participation
internal import PartitionRuntime
internal import Records
internal import Replication
internal import Synchronization
internal import TransactionCore

/// Carries the calls of transactions to their coordinators and participants, here or on other servers.
///
/// Any thread may call.
struct TransactionRouter: Sendable {
    let directory: GroupDirectory

    private var queries: PartitionQueries { directory.queries }
    var local: TransactionCoordinator { TransactionCoordinator(beside: directory.groups) }

    /// The calls that travel together; no transaction waits for the reply to another one.
    private struct Route: Hashable {
        var server: UInt32
        var id: TransactionalID
    }

    // MARK: Sending

    /// Makes calls, and passes on the reply to each.
    func send(
        _ calls: [TransactionCall],
        reply: @escaping @Sendable (TransactionCall, TransactionReply) -> Void
    ) {
        var routes: [Route: [TransactionCall]] = [:]
        for call in calls {
            do throws(Fault) {
                let server = try receiver(of: call)
                if server == queries.view.own {
                    serve(call) { reply(call, $0) }
                } else {
                    routes[Route(server: server, id: call.id), default: []].append(call)
                }
            } catch  where error.code == .topicNotFound {
                confirmDeletion(of: call, reply: reply)
            } catch {
                reply(call, .refused(.unavailable))
            }
        }
        for (route, calls) in routes {
            // Unstructured: the callers are threads that never wait for another server.
            Task {
                // Each fault leaves the outcome unknown.
                let replies = try? await queries.peers.call(
                    route.server, TransactionStepsCall(calls: calls)
                ).replies
                for (index, call) in calls.enumerated() {
                    reply(
                        call,
                        (replies?.count == calls.count ? replies?[index] : nil)
                            ?? .refused(.unavailable))
                }
            }
        }
    }

    /// Makes one call.
    func send(_ call: TransactionCall) async -> TransactionReply {
        await withUnsafeContinuation { continuation in
            send([call]) { continuation.resume(returning: $1) }
        }
    }

    private func receiver(of call: TransactionCall) throws(Fault) -> UInt32 {
        switch call.destination {
        case .leader(let topic, let number):
            return try queries.leader(
                of: queries.catalog.partition(TopicID(number: topic), Int(number)))
        case .coordinator(let subject):
            guard let server = directory.coordinator(of: subject) else {
                throw Fault(.notLeader, "\(subject) currently has no coordinator")
            }
            return server
        }
    }

    /// Counts a transaction as ended in a topic that is deleted, and not merely new to this server.
    private func confirmDeletion(
        of call: TransactionCall,
        reply: @escaping @Sendable (TransactionCall, TransactionReply) -> Void
    ) {
        guard case .leader(let topic, _) = call.destination else {
            return reply(call, .refused(.unavailable))
        }
        // Unstructured, as above. After a failure the coordinator calls again.
        Task {
            let caughtUp: Void? = try? await directory.control.request {
                $0.proposals.catchUp(then: $1)
            }
            let isDeleted = caughtUp != nil && queries.catalog[TopicID(number: topic)] == nil
            reply(call, isDeleted ? .done : .refused(.unavailable))
        }
    }

    func allocateProducerID(then completion: @escaping @Sendable (Int64?) -> Void) {
        // Unstructured, as above. The producer is told to try again, whatever the fault is.
        Task {
            completion(
                try? await directory.control.request { node, done throws(Fault) in
                    try node.producerIDs.allocateTransactional(then: done)
                })
        }
    }

    // MARK: Serving

    private func serve(
        _ call: TransactionCall, then reply: @escaping @Sendable (TransactionReply) -> Void
    ) {
        guard case .end(let transaction, let outcome, .partition(let topic, let number)) = call
        else {
            return local.perform(.call(call), then: reply)
        }
        // This server may not know the topic yet, or no more.
        guard let partition = try? queries.catalog.partition(TopicID(number: topic), Int(number)),
            partition.isHere
        else { return reply(.refused(.unavailable)) }
        partition.end(transaction, outcome, then: reply)
    }

    /// Answers the calls of other servers.
    func registerCalls() {
        queries.peers.register(TransactionStepsCall.self) { call in
            TransactionStepsCall.Response(replies: await serve(call.calls))
        }
        queries.peers.register(TransactionStatesCall.self) { call throws(Fault) in
            do throws(TransactionError) {
                return TransactionStatesCall.Response(found: try await find(call))
            } catch {
                throw Fault(
                    .notLeader,
                    "server \(queries.view.own) is not the coordinator of these transactions")
            }
        }
    }

    private func find(_ call: TransactionStatesCall) async throws(TransactionError)
        -> [TransactionDescription]
    {
        switch call {
        case .list(let part, let openOnly):
            return try await local.list(inPart: Int(part)) { !openOnly || $0.current != nil }
        case .one(let id):
            return try await local.state(of: id).map { [TransactionDescription(id: id, state: $0)] }
                ?? []
        }
    }

    /// Begins all calls at once, and waits for their replies.
    private func serve(_ calls: [TransactionCall]) async -> [TransactionReply] {
        guard !calls.isEmpty else { return [] }
        let state = Mutex((replies: calls.map { _ in TransactionReply.done }, missing: calls.count))
        return await withUnsafeContinuation { continuation in
            for (index, call) in calls.enumerated() {
                serve(call) { reply in
                    let all = state.withLock { state in
                        state.replies[index] = reply
                        state.missing -= 1
                        return state.missing == 0 ? state.replies : nil
                    }
                    if let all { continuation.resume(returning: all) }
                }
            }
        }
    }
}
