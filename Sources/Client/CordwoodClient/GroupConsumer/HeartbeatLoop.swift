// SPDX-License-Identifier: Apache-2.0

internal import GRPCCore
internal import LogAPI
internal import Logging

/// Sends a member's heartbeats over successive streams, to whichever server is available.
struct HeartbeatLoop: Sendable {
    /// The fields that are the same in every heartbeat.
    let template: Cordwood_V1_HeartbeatRequest
    let state: Monitor<GroupMembership>
    let client: CordwoodClient

    /// Runs until the member has left, a permanent failure, or cancellation.
    func run() async {
        var outage = Outage()
        while !Task.isCancelled, state.read({ $0.phase != .left }) {
            let started = ContinuousClock.now
            do throws(CordwoodError) {
                try await client.servers.read { server, _ in try await stream(to: server) }
            } catch {
                if isPermanent(error) {
                    return state.update {
                        $0.lose()
                        $0.fail(error)
                    }
                }
                client.logger.info(
                    "group heartbeat failed, retrying",
                    metadata: ["group": "\(template.group)", "error": "\(error)"])
                _ = outage.noteLoss(wasServed: state.read { $0.failingSince ?? started } >= started)
                await outage.wait()
            }
        }
    }

    /// Ends sessions on time while the application waits for events; runs until cancellation.
    func watchLease() async {
        while !Task.isCancelled {
            let end = state.read { $0.lease?.end }
            if let end {
                await state.wait(atMost: end - .now) { $0.lease?.end != end }
            } else {
                await state.wait { $0.lease != nil }
            }
            state.update { $0.expire(at: .now) }
        }
    }

    private func isPermanent(_ error: CordwoodError) -> Bool {
        guard error.isRetryable else { return error.code != .memberFenced }
        return state.read { member in
            guard member.lease == nil, let since = member.failingSince else { return false }
            // Like any other call, the first join does not wait for servers that are all down.
            if member.session == 0, error.isUnsent, client.servers.isSingle { return true }
            return .now - since > client.configuration.retryTimeout
        }
    }

    /// Exchanges heartbeats with one server until the member has left.
    private func stream(to server: ServerConnection) async throws(CordwoodError) {
        let (requests, outbox) = AsyncStream<Cordwood_V1_HeartbeatRequest>.makeStream()
        do throws(CordwoodError) {
            try await server.stream {
                try await pace(outbox, to: server)
            } _: { options, acceptance in
                // `pace` limits the wait for every response.
                acceptance.mark()
                try await server.groups.heartbeat(options: options) { writer in
                    for await request in requests { try await writer.write(request) }
                } onResponse: { response in
                    defer { outbox.finish() }
                    for try await message in response.messages {
                        client.servers.noteAnswer(of: server)
                        state.update { $0.receive(.init(message), at: .now) }
                        if state.read({ $0.phase == .left }) { return }
                    }
                    throw CordwoodError(.unreachable, "\(server.address) ended the stream")
                }
            }
        } catch {
            state.update { $0.streamFailed(error, at: .now) }
            throw error
        }
    }

    /// Queues each heartbeat when it is due, and throws when a response is overdue.
    private func pace(
        _ outbox: AsyncStream<Cordwood_V1_HeartbeatRequest>.Continuation,
        to server: ServerConnection
    ) async throws {
        while !Task.isCancelled {
            if let heartbeat = state.update({ $0.startHeartbeat(at: .now) }) {
                outbox.yield(message(for: heartbeat))
                let limit = min(
                    server.requestTimeout, state.read { $0.lease?.waitMax } ?? server.requestTimeout
                )
                await state.wait(atMost: limit) { $0.inFlight == nil }
                guard state.read({ $0.inFlight == nil }) else {
                    throw CordwoodError(.unreachable, "heartbeat to \(server.address) timed out")
                }
            }
            await state.wait(atMost: state.read { $0.interval }) { $0.isHeartbeatUrgent }
        }
    }

    private func message(for heartbeat: GroupMembership.Heartbeat) -> Cordwood_V1_HeartbeatRequest {
        var request = template
        request.memberEpoch = heartbeat.epoch
        request.owned = Dictionary(grouping: heartbeat.owned, by: \.topicID).map { id, owned in
            var topic = Cordwood_V1_AssignedTopic()
            topic.topicID = id
            topic.partitions = owned.map { Int32(clamping: $0.number) }.sorted()
            return topic
        }
        return request
    }
}

extension GroupMembership.Response {
    fileprivate init(_ message: Cordwood_V1_HeartbeatResponse) {
        self.init(
            epoch: message.memberEpoch, interval: .milliseconds(message.heartbeatIntervalMs),
            sessionTimeout: .milliseconds(message.sessionTimeoutMs), assignment: [:])
        for topic in message.assignment {
            for number in topic.partitions {
                assignment[PartitionID(topicID: topic.topicID, number: Int(number))] = topic.topic
            }
        }
    }
}
