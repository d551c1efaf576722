// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import CommitLog
internal import Faults
internal import GroupCore
internal import KafkaProtocol
internal import NIOCore
internal import ShareCore

/// ShareFetch and ShareAcknowledge: passes the requests of share sessions to the share thread.
extension KafkaConnection {
    /// The limit of a response's records, which the event loop copies.
    private static let shareBytesMax = 4 << 20
    /// Milliseconds for which a client without a session waits; it would ask again at once.
    private static let refusalPause: Int64 = 500

    func shareFetch(_ request: ShareFetchRequest, _ context: RequestContext, _ answer: Answer) {
        let version = context.apiVersion
        guard request.shareAcquireMode == 0 || request.shareAcquireMode == 1,
            !request.isRenewAck || request.maxRecords == 0
        else {
            let error = ShareError.invalid(
                "the acquire mode must be 0 or 1, and a renewal cannot ask for records")
            return finishFetch(ShareResponse(error: error), version, answer)
        }
        var own = ShareRequest(request, context)
        if var fetch = own.fetch {
            fetch.waitMax = min(fetch.waitMax, settings.fetchWaitMax)
            fetch.bytesMax = min(
                fetch.bytesMax, Self.shareBytesMax, settings.fetchBytesMax,
                pace.size(in: responses),
                handlers.broker.usage.answerSizeMax(for: caller, clientID: context.clientID))
            // A throttle time would also hold back acknowledgements, until their locks have ended.
            fetch.throttleTime = handlers.broker.usage.add(
                0, .consumedBytes, of: caller, clientID: context.clientID)
            own.fetch = fetch
        }
        submit(own, context, answer) { $0.finishFetch($1, version, answer) }
    }

    func shareAcknowledge(
        _ request: ShareAcknowledgeRequest, _ context: RequestContext, _ answer: Answer
    ) {
        submit(ShareRequest(request, context), context, answer) { connection, outcome in
            connection.noteFaults(of: outcome, in: .shareAcknowledge, answer.id)
            let full = ShareFetchResponse(outcome, LeaderHints(connection))
            answer.send(ShareAcknowledgeResponse(full), .shareAcknowledge, context.apiVersion)
        }
    }

    private func submit(
        _ request: ShareRequest, _ context: RequestContext, _ answer: Answer,
        then finish: @escaping @Sendable (KafkaConnection, ShareResponse) -> Void
    ) {
        do throws(Fault) {
            try context.scope.share(request) { outcome in
                answer.loop.execute {
                    let connection = answer.connection.value
                    connection.lockDuration = max(connection.lockDuration, outcome.lockDuration)
                    finish(connection, outcome)
                }
            }
            isSharing = true
        } catch {
            finish(self, ShareResponse(error: .fault(error)))
        }
    }

    private func finishFetch(_ outcome: ShareResponse, _ version: Int16, _ answer: Answer) {
        // The fetch may have waited since before the removal.
        guard !closeIfUserIsRemoved() else { return }
        noteFaults(of: outcome, in: .shareFetch, answer.id)
        let batches = outcome.partitions.sorted { $0.key < $1.key }.compactMap(\.value.batches)
        handlers.broker.usage.add(
            batches.reduce(0) { $0 + $1.byteCount }, .consumedBytes, of: caller, clientID: clientID)
        let response = ShareFetchResponse(outcome, LeaderHints(self))
        // The batches are copied, so only their claims last until the socket has taken the response.
        note(answer.id, found: batches.map(\.emptied), waited: outcome.waitTime * 1_000_000)
        answer.send(response, .shareFetch, version, filling: batches)
        let isRefused = [.shareSessionLimitReached, .groupAuthorizationFailed].contains(
            response.errorCode)
        if isRefused { pause(milliseconds: Self.refusalPause) }
    }

    private func noteFaults(of outcome: ShareResponse, in key: ApiKey, _ id: UInt64) {
        let refused = outcome.partitions.compactMap { key, row in
            let fault =
                if case .fault(let fault) = row.acknowledgementError { fault } else {
                    row.fetchFault
                }
            return fault.map {
                Refused(
                    location: "\(TopicID(number: key.topicID).text)-\(key.partition)", fault: $0)
            }
        }
        note(refused, in: key, id)
    }
}
