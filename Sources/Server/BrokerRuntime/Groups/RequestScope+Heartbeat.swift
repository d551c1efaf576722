// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import ClusterCore
internal import Faults
package import GroupCore

// Heartbeats of the consumer protocol (KIP-848), from Kafka clients and over gRPC, and of share groups.
extension RequestScope {
    /// Passes a heartbeat to the group's coordinator, with the group's settings.
    ///
    /// Requires READ on the group and DESCRIBE on each topic that the request names. A pattern
    /// selects only topics that the caller may describe.
    package func consumerHeartbeat(
        _ heartbeat: ConsumerHeartbeat
    ) async throws(HeartbeatRefusal) -> ConsumerHeartbeat.Answer {
        try authorize(heartbeat)
        let gate = heartbeat.isShare ? broker.shareProtocol : broker.consumerProtocol
        guard try await gate.open() else {
            return ConsumerHeartbeat.Answer(error: .coordinatorNotAvailable)
        }
        var heartbeat = heartbeat
        let configs = broker.view.read { $0.state.groupConfigs }
        heartbeat.sessionTimeout = configs.value(.sessionTimeout, of: heartbeat.groupID)
        heartbeat.heartbeatInterval = configs.value(.heartbeatInterval, of: heartbeat.groupID)
        if heartbeat.isShare {
            let settings = ShareSettings(of: heartbeat.groupID, in: configs)
            heartbeat.sessionTimeout = settings.sessionTimeout
            heartbeat.heartbeatInterval = settings.heartbeatInterval
        }
        // Both versions only rise, so their sum changes with either.
        heartbeat.metadataVersion = broker.catalog.version &+ broker.accessRules.version
        let answer = await broker.groups.consumerHeartbeat(heartbeat)
        guard let pattern = answer.patternToResolve else { return answer }
        heartbeat.resolution = try await resolve(pattern)
        return await broker.groups.consumerHeartbeat(heartbeat)
    }

    func authorize(group id: String) throws(HeartbeatRefusal) {
        guard allows(.read, on: Resource(.group, id)) else {
            throw HeartbeatRefusal(reason: .groupAccess, fault: denial(.read, "the group \(id)"))
        }
    }

    private func authorize(_ heartbeat: ConsumerHeartbeat) throws(HeartbeatRefusal) {
        try authorize(group: heartbeat.groupID)
        // A member that has lost access to a topic can still leave.
        guard heartbeat.memberEpoch >= ConsumerHeartbeat.joinEpoch else { return }
        for topic in heartbeat.topics ?? [] where !allows(.describe, on: Resource(.topic, topic)) {
            throw HeartbeatRefusal(
                reason: .topicAccess, fault: denial(.describe, "the topic \(topic)"))
        }
    }

    private func resolve(
        _ pattern: String
    ) async throws(HeartbeatRefusal) -> ConsumerHeartbeat.Resolution {
        let matches: [String]
        do throws(Fault) {
            matches = try await broker.patterns.topics(matching: pattern)
        } catch {
            throw HeartbeatRefusal(reason: .pattern, fault: error)
        }
        return ConsumerHeartbeat.Resolution(
            pattern: pattern,
            topics: matches.filter { allows(.describe, on: Resource(.topic, $0), isSilent: true) })
    }
}
